#include "server/ctl/client/attempt.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "rpc/build.h"
#include "server/ctl/cli/interrupt.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/cli/time_limit.h"
#include "server/ctl/client/ca_store.h"
#include "server/ctl/client/credentials.h"
#include "server/ctl/client/kafka_port.h"
#include "server/system/backup_file.h"
#include "server/system/clock.h"

enum {
    REDIRECTS_MAX = 5,
    CONNECT_TIMEOUT_MS = 2000,
    RESPONSE_BYTES_MAX = 256 << 20, /* no JSON is nearly as long as this */
};

static size_t on_data(char *data, size_t size, size_t count, void *ctx)
{
    struct client *client = ctx;
    size_t len = size * count;
    if (client->response.len + len > client->response_bytes_max) {
        client->is_too_long = true;
        return 0;
    }
    buf_append(&client->response, data, len);
    return len;
}

static bool is_upload(const struct client_request *request)
{
    return !span_is_null(request->file);
}

static bool is_write(const struct client_request *request)
{
    return request->is_change || request->is_idempotent_change;
}

/* A dry run is neither a read nor a write. */
static bool is_read(const struct client_request *request)
{
    if (request->is_transfer) {
        return !is_upload(request);
    }
    return strcmp(request->method, "GET") == 0;
}

int64_t attempt_allowed_ms(const struct client_request *request)
{
    return is_read(request) ? time_limit_read_ms() : time_limit_left_ms();
}

/* Keeps an error that does not come from the admin API, and so has no code. */
static void note_error(struct client *client, const char *node, const char *why)
{
    snprintf(client->message, sizeof client->message, "%s: %s", node, why);
    client->code[0] = '\0';
}

long attempt_status(const struct client *client)
{
    long status = 0;
    curl_easy_getinfo(client->curl, CURLINFO_RESPONSE_CODE, &status);
    return status;
}

static int on_progress(void *ctx,
                       curl_off_t to_receive,
                       curl_off_t received,
                       curl_off_t to_send,
                       curl_off_t sent)
{
    struct client *client = ctx;
    long status = attempt_status(client);
    bool is_sending = to_send > 0;
    curl_off_t total = is_sending ? to_send : to_receive;
    curl_off_t done = is_sending ? sent : received;
    /* The body of a redirect or an error is not the file. */
    if (status >= 300 || total <= 0) {
        return 0;
    }

    curl_off_t percent = 100 * done / total;
    if (percent != client->shown_percent) {
        client->shown_percent = percent;
        terminal_print_to(
            stderr, "\r%s %s: %3d%% of %.1f MiB", is_sending ? "sending to" : "receiving from",
            nodes_address(client->endpoint), (int)client->shown_percent, (double)total / (1 << 20));
    }
    return 0;
}

/* A large file may take any time. So the client's timeout limits only a stall, and the total time
 * is unlimited unless --timeout was given. */
static void set_up_transfer(struct client *client, const struct client_request *request)
{
    CURL *curl = client->curl;
    int64_t limit_ms = is_upload(request) ? time_limit_write_ms() : time_limit_read_ms();
    int64_t total_ms = time_limit_is_set() ? max(limit_ms, 1) : 0; /* 0: no limit */
    curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, (long)total_ms);
    curl_easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT, 1L);
    curl_easy_setopt(curl, CURLOPT_LOW_SPEED_TIME, (long)(client->timeout_ms / 1000));

    curl_easy_setopt(curl, CURLOPT_NOPROGRESS, (long)!isatty(STDERR_FILENO));
    curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, on_progress);
    curl_easy_setopt(curl, CURLOPT_XFERINFODATA, client);

    if (is_upload(request)) {
        curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, "PUT");
        curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)request->file.len);
        curl_easy_setopt(curl, CURLOPT_POSTFIELDS, (const void *)request->file.data);
    }
}

static void set_up(struct client *client,
                   const struct client_request *request,
                   const char *url,
                   int64_t max_ms)
{
    CURL *curl = client->curl;
    curl_easy_reset(curl);
    curl_easy_setopt(curl, CURLOPT_URL, url);
    curl_easy_setopt(curl, CURLOPT_USERAGENT, "rosterctl/" ROSTER_VERSION);
    curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, client->error);
    credentials_apply(curl);
    ca_store_apply(curl, url);
    addresses_apply(&client->addresses, curl);
    curl_easy_setopt(curl, CURLOPT_PROXY, "");
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, (long)max_ms);
    curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT_MS, (long)(min(max_ms, CONNECT_TIMEOUT_MS)));
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_data);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, client);
    curl_easy_setopt(curl, CURLOPT_MAXCONNECTS, 1L);
    curl_easy_setopt(curl, CURLOPT_FRESH_CONNECT, (long)client->reconnects);
    if (request->is_change) {
        /* If an old connection breaks, libcurl would send the change a second time. */
        curl_easy_setopt(curl, CURLOPT_FRESH_CONNECT, 1L);
    }
    curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, request->method);
    if (request->is_transfer) {
        set_up_transfer(client, request);
    }
    client->response_bytes_max = request->is_transfer ? BACKUP_FILE_BYTES_MAX : RESPONSE_BYTES_MAX;
    client->response.len = 0;
    client->is_too_long = false;
}

/* Keeps the message and the code of an error response, or else its HTTP status. */
static void note_error_response(struct client *client, const json_t *body, long status)
{
    const char *message = json_string_value(json_object_get(body, "message"));
    client->has_response = true;
    if (message != NULL) {
        snprintf(client->message, sizeof client->message, "%s%s", message,
                 credentials_hint_on_status(status));
        snprintf(client->code, sizeof client->code, "%s", ctl_text(body, "error"));
    } else {
        char text[64];
        snprintf(text, sizeof text, "HTTP status %ld; is this a node's admin port?", status);
        note_error(client, client->endpoint, text);
    }
}

static enum attempt_outcome handle_status(struct client *client,
                                          const struct client_request *request,
                                          const json_t *body,
                                          long status)
{
    const char *message = json_string_value(json_object_get(body, "message"));
    bool is_from_node = message != NULL;

    /* A proxy may have forwarded the request before it gave up. */
    bool is_gateway_error = status == STATUS_BAD_GATEWAY || status == STATUS_GATEWAY_TIMEOUT;
    if (is_gateway_error && !is_from_node) {
        client->has_lost_write |= is_write(request);
        return request->is_change ? ATTEMPT_LOST : ATTEMPT_TRY_NEXT;
    }

    switch (status) {
        case STATUS_TEMPORARY_REDIRECT:
            if (nodes_follow(client->endpoint, client->curl, body)) {
                return ATTEMPT_REDIRECTED;
            }
            note_error(
                client, client->endpoint,
                "redirect rejected: it leads from https to http, or is not from a Roster node");
            return ATTEMPT_TRY_NEXT;
        case STATUS_NOT_FOUND:
        case STATUS_METHOD_NOT_ALLOWED:
            if (ctl_text_is(body, "listener", "workers")) {
                return ATTEMPT_WORKERS_PORT;
            }
            return ATTEMPT_REJECTED;
        case STATUS_UNAVAILABLE:
            return ATTEMPT_TRY_NEXT;
        case STATUS_GATEWAY_TIMEOUT:
            /* The node itself does not know the outcome. */
            client->has_lost_write |= is_write(request);
            return ATTEMPT_LOST;
        default:
            return ATTEMPT_REJECTED;
    }
}

static enum attempt_outcome handle_error_response(struct client *client,
                                                  const struct client_request *request,
                                                  long status)
{
    const char *text = client->response.len == 0 ? "" : (const char *)client->response.data;
    json_t *body = json_loadb(text, client->response.len, 0, NULL);
    note_error_response(client, body, status);
    enum attempt_outcome outcome = handle_status(client, request, body, status);
    json_decref(body);
    return outcome;
}

/* A port for Kafka clients closes the connection when it receives HTTP. After such an error this
 * connects again, and tries Kafka's protocol. */
static bool detect_kafka_port(const char *node, CURLcode code)
{
    bool was_closed = code == CURLE_GOT_NOTHING || code == CURLE_RECV_ERROR;
    int timeout_ms = (int)min(time_limit_read_ms(), CONNECT_TIMEOUT_MS);
    if (!was_closed || timeout_ms <= 0) {
        return false;
    }
    return kafka_port_responds(node, timeout_ms);
}

/* Handles a transport error. If any byte of a write was sent, its outcome is unknown. */
static enum attempt_outcome handle_transport_error(struct client *client,
                                                   const struct client_request *request,
                                                   const char *node,
                                                   CURLcode code)
{
    long sent = 0;
    curl_easy_getinfo(client->curl, CURLINFO_REQUEST_SIZE, &sent);
    bool is_lost = request->is_change && sent > 0;
    if (!is_lost) {
        if (detect_kafka_port(node, code)) {
            return ATTEMPT_KAFKA_PORT;
        }
    }

    const char *hint = credentials_hint_on_failure(code, client->error);
    bool has_failed_in_tls = hint[0] != '\0';
    if (has_failed_in_tls) {
        snprintf(client->message, sizeof client->message, "%s: %s.%s", node, client->error, hint);
        client->tls_failures++;
        client->has_response = true;
    } else if (is_lost || !client->has_response) {
        /* An earlier error response says more than a timeout, so only a lost write replaces it. */
        note_error(client, node, curl_easy_strerror(code));
    }

    /* A node that fails the TLS handshake has not read the request. */
    bool may_have_arrived = sent > 0 && !has_failed_in_tls;
    if (is_write(request) && may_have_arrived) {
        client->has_lost_write = true;
    }
    if (code == CURLE_OPERATION_TIMEDOUT) {
        client->has_timed_out = true;
        client->may_await_login |= may_have_arrived && credentials_have_login();
    }
    return is_lost ? ATTEMPT_LOST : ATTEMPT_TRY_NEXT;
}

/* One HTTP exchange with client->endpoint. */
static enum attempt_outcome perform(struct client *client,
                                    const struct client_request *request,
                                    int64_t max_ms)
{
    const char *node = client->endpoint;
    struct curl_slist *headers = NULL;
    char *url;
    ensure(asprintf(&url, "%s%s", node, request->path) > 0);
    set_up(client, request, url, max_ms);
    if (request->body != NULL) {
        headers = curl_slist_append(NULL, "Content-Type: application/json");
        curl_easy_setopt(client->curl, CURLOPT_HTTPHEADER, headers);
        curl_easy_setopt(client->curl, CURLOPT_POSTFIELDS, request->body);
    }
    if (is_write(request)) {
        interrupt_note_change();
    }
    /* Repeats only if no connection was made, and addresses of the node's name were skipped. */
    CURLcode code;
    do {
        code = curl_easy_perform(client->curl);
    } while (addresses_finish(&client->addresses, client->curl, code));
    long status = attempt_status(client);
    curl_slist_free_all(headers);
    free(url);

    client->has_reached_node |= status != 0;
    /* This comes first, because libcurl reports the abort by on_data() as a transport error. */
    if (client->is_too_long) {
        note_error(client, node, "the response is too long");
        return request->is_change ? ATTEMPT_LOST : ATTEMPT_REJECTED;
    }
    if (code != CURLE_OK) {
        return handle_transport_error(client, request, node, code);
    }
    if (status < 200 || status >= 300) {
        return handle_error_response(client, request, status);
    }
    client->message[0] = '\0';
    client->has_changed |= is_write(request);
    return ATTEMPT_DONE;
}

enum attempt_outcome attempt_run(struct client *client,
                                 const struct client_request *request,
                                 const char *node,
                                 int64_t max_ms)
{
    int64_t until_ms = clock_monotonic_ms() + max_ms;
    bool had_response = client->has_response;
    snprintf(client->endpoint, sizeof client->endpoint, "%s", node);
    /* A write that is sent only once follows no redirect, and no write does after the deadline. */
    int redirects_max = request->is_change ? 0 : REDIRECTS_MAX;
    for (int redirects = 0;; redirects++) {
        enum attempt_outcome outcome = perform(client, request, max_ms);
        client->reconnects = outcome == ATTEMPT_TRY_NEXT;
        if (outcome != ATTEMPT_REDIRECTED) {
            return outcome;
        }

        max_ms = until_ms - clock_monotonic_ms();
        bool is_too_late = max_ms <= 0 || attempt_allowed_ms(request) <= 0;
        if (redirects == redirects_max || is_too_late) {
            return ATTEMPT_TRY_NEXT;
        }
        client->has_response = had_response; /* prefer the leader's error */
    }
}

json_t *attempt_json(const struct client *client, enum attempt_outcome outcome)
{
    if (outcome != ATTEMPT_DONE) {
        return NULL;
    }
    return json_loadb((const char *)client->response.data, client->response.len, 0, NULL);
}

void attempt_await_all(CURLM *multi, int timeout_ms)
{
    for (;;) {
        int running = 0;
        CURLMcode code = curl_multi_perform(multi, &running);
        if (code != CURLM_OK || running == 0) {
            return;
        }
        curl_multi_poll(multi, NULL, 0, timeout_ms, NULL);
    }
}
