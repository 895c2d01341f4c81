#include "server/ctl/client/client.h"

#include <curl/curl.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "rpc/base/buf.h"
#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "rpc/build.h"
#include "server/ctl/cli/duration.h"
#include "server/ctl/cli/time_limit.h"
#include "server/ctl/client/addresses.h"
#include "server/ctl/client/credentials.h"
#include "server/ctl/client/kafka_port.h"
#include "server/system/backup_file.h"
#include "server/system/clock.h"

enum {
    REDIRECTS_MAX = 5,
    CONNECT_TIMEOUT_MS = 2000,
    ATTEMPT_MS = 2000, /* timeout of a read in the first round */
    ROUND_PAUSE_MS = 200,
    POLL_PAUSE_MS = 20, /* the first one; each is a half longer, up to POLL_PAUSE_MS_MAX */
    POLL_PAUSE_MS_MAX = 1000,
    RESPONSE_BYTES_MAX = 256 << 20, /* no JSON is nearly as long as this */
    MESSAGE_BYTES = 1024,
};

_Static_assert((int)ATTEMPT_MS <= (int)TIME_LIMIT_GRACE_MS, "a late write gets this long");

struct client {
    CURL *curl;
    struct addresses addresses;
    struct nodes nodes;
    size_t at;                      /* the node that responded last */
    char endpoint[NODES_URL_BYTES]; /* the last attempt's node, after redirects */
    const char *added;              /* by client_add_last_node() */
    int64_t timeout_ms;
    int64_t probed_ms; /* what client_probe() has used of the next request's time */
    bool was_probe_rejected;
    struct buf response;
    size_t response_bytes_max;
    bool is_too_long;
    bool reconnects;       /* after a failed attempt, so that a load balancer picks another node */
    bool has_timed_out;    /* a node of this round has not responded in time */
    size_t tls_failures;   /* attempts of this round that have failed in TLS */
    bool has_changed;      /* a change was made */
    bool has_response;     /* the message comes from a node */
    bool has_lost_write;   /* an attempt of this request may have made its change */
    bool has_reached_node; /* any node has responded since client_reset_probes() */
    char message[MESSAGE_BYTES];  /* why the request has not succeeded yet */
    char reported[MESSAGE_BYTES]; /* the last one that client_probe_at() has printed */
    char code[64];                /* the admin API's name for that error */
    curl_off_t shown_percent;     /* of a transfer; -1: no progress is shown */
    char error[CURL_ERROR_SIZE];
};

/* ---- Nodes ---- */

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

struct client *client_new(const char *nodes, int64_t timeout_ms, const char **problem)
{
    struct client *client = memory_new(sizeof *client);
    client->timeout_ms = timeout_ms;
    *problem = nodes_parse(&client->nodes, nodes, CLIENT_PORT);
    if (*problem != NULL) {
        client_free(client);
        return NULL;
    }
    ensure(curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK);
    client->curl = curl_easy_init();
    ensure(client->curl != NULL);
    return client;
}

void client_set_timeout(struct client *client, int64_t timeout_ms)
{
    client->timeout_ms = timeout_ms;
}

void client_free(struct client *client)
{
    if (client == NULL) {
        return;
    }
    if (client->curl != NULL) {
        curl_easy_cleanup(client->curl);
        curl_global_cleanup();
    }
    buf_close(&client->response);
    free(client);
}

struct client *client_fork(const struct client *client)
{
    struct client *copy = memory_new(sizeof *copy);
    *copy = (struct client){.nodes = client->nodes, .timeout_ms = client->timeout_ms};
    ensure(curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK);
    copy->curl = curl_easy_init();
    ensure(copy->curl != NULL);
    return copy;
}

void client_join(struct client *client, struct client *copy)
{
    client->has_changed |= copy->has_changed;
    client_free(copy);
}

/* ---- One attempt ---- */

struct request {
    const char *method;
    const char *path;
    const char *body;          /* NULL: none */
    bool is_change;            /* a write that is sent only once */
    bool is_idempotent_change; /* a write that is retried like a read */
    bool is_transfer;
    struct span file; /* to send; null: none */
    bool is_pinned;   /* only the node client->at is queried */
    int64_t wait_ms;  /* how long a healthy node may delay its response */
};

static bool is_upload(const struct request *request)
{
    return !span_is_null(request->file);
}

static bool is_write(const struct request *request)
{
    return request->is_change || request->is_idempotent_change;
}

/* How long --timeout lets a request take that begins now. Only a read may begin after it. */
static int64_t allowed_ms(const struct request *request)
{
    bool is_read = request->is_transfer ? !is_upload(request) : strcmp(request->method, "GET") == 0;
    return is_read ? time_limit_read_ms() : time_limit_left_ms();
}

static void report_error(struct client *client, const char *node, const char *why)
{
    snprintf(client->message, sizeof client->message, "%s: %s", node, why);
}

static int on_progress(void *ctx,
                       curl_off_t to_receive,
                       curl_off_t received,
                       curl_off_t to_send,
                       curl_off_t sent)
{
    struct client *client = ctx;
    long status = 0;
    curl_easy_getinfo(client->curl, CURLINFO_RESPONSE_CODE, &status);
    curl_off_t total = to_send > 0 ? to_send : to_receive;
    curl_off_t done = to_send > 0 ? sent : received;
    if (status < 300 && total > 0 && 100 * done / total != client->shown_percent) {
        client->shown_percent = 100 * done / total;
        fprintf(stderr, "\r%s %s: %3d%% of %.1f MiB", to_send > 0 ? "sending to" : "receiving from",
                nodes_address(client->endpoint), (int)client->shown_percent,
                (double)total / (1 << 20));
    }
    return 0;
}

static void set_up(struct client *client,
                   const struct request *request,
                   const char *url,
                   int64_t max_ms)
{
    CURL *curl = client->curl;
    curl_easy_reset(curl);
    curl_easy_setopt(curl, CURLOPT_URL, url);
    curl_easy_setopt(curl, CURLOPT_USERAGENT, "rosterctl/" ROSTER_VERSION);
    curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, client->error);
    credentials_apply(curl);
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
        int64_t limit_ms = is_upload(request) ? time_limit_write_ms() : time_limit_read_ms();
        int64_t total_ms = time_limit_is_set() ? max(limit_ms, 1) : 0;
        curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, (long)total_ms);
        curl_easy_setopt(curl, CURLOPT_NOPROGRESS, (long)!isatty(STDERR_FILENO));
        curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, on_progress);
        curl_easy_setopt(curl, CURLOPT_XFERINFODATA, client);
        curl_easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT, 1L);
        curl_easy_setopt(curl, CURLOPT_LOW_SPEED_TIME, (long)(client->timeout_ms / 1000));
    }
    if (is_upload(request)) {
        curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, "PUT");
        curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)request->file.len);
        curl_easy_setopt(curl, CURLOPT_POSTFIELDS, (const void *)request->file.data);
    }
    client->response_bytes_max = request->is_transfer ? BACKUP_FILE_BYTES_MAX : RESPONSE_BYTES_MAX;
    client->response.len = 0;
    client->is_too_long = false;
}

enum outcome { DONE, REJECTED, TRY_NEXT, LOST, KAFKA_PORT, WORKERS_PORT, REDIRECTED, TLS_FAILED };

/* Copies the message of a JSON error response, or else the HTTP status. */
static enum outcome explain(struct client *client, const struct request *request, long status)
{
    json_t *json = json_loadb(client->response.len == 0 ? "" : (const char *)client->response.data,
                              client->response.len, 0, NULL);
    const char *message = json_string_value(json_object_get(json, "message"));
    char text[64];
    snprintf(text, sizeof text, "HTTP status %ld; is this a node's admin port?", status);
    if (message != NULL) {
        snprintf(client->message, sizeof client->message, "%s%s", message,
                 credentials_hint_on_status(status));
    } else {
        report_error(client, client->endpoint, text);
    }
    bool is_redirected = nodes_follow(client->endpoint, client->curl, json);
    if (status == 307 && !is_redirected) {
        report_error(
            client, client->endpoint,
            "redirect rejected: it leads from https to http, or is not from a Roster node");
    }
    bool is_for_workers = message != NULL && (status == 404 || status == 405) &&
                          strstr(message, "on this port (workers.listen)") != NULL;
    bool is_from_proxy = message == NULL && (status == 502 || status == 504);
    client->has_response = true;
    snprintf(client->code, sizeof client->code, "%s",
             message != NULL ? ctl_text(json, "error") : "");
    json_decref(json);
    if (is_write(request) && (is_from_proxy || status == 504)) {
        client->has_lost_write = true;
    }
    if (is_from_proxy) {
        return request->is_change ? LOST : TRY_NEXT;
    }
    return is_redirected                    ? REDIRECTED
           : is_for_workers                 ? WORKERS_PORT
           : status == 503 || status == 307 ? TRY_NEXT
           : status == 504                  ? LOST
                                            : REJECTED;
}

/* Handles a transport error. If any byte of a write was sent, its outcome is unknown. */
static enum outcome handle_transport_error(struct client *client,
                                           const struct request *request,
                                           const char *node,
                                           CURLcode code)
{
    long sent = 0;
    curl_easy_getinfo(client->curl, CURLINFO_REQUEST_SIZE, &sent);
    bool is_lost = request->is_change && sent > 0;
    bool was_closed = code == CURLE_GOT_NOTHING || code == CURLE_RECV_ERROR;
    int check_ms = (int)min(time_limit_read_ms(), CONNECT_TIMEOUT_MS);
    if (was_closed && !is_lost && check_ms > 0 && kafka_port_responds(node, check_ms)) {
        return KAFKA_PORT;
    }
    /* An error response is more informative than another node's timeout. */
    const char *hint = credentials_hint_on_failure(code, client->error);
    if (hint[0] != '\0') {
        snprintf(client->message, sizeof client->message, "%s: %s.%s", node, client->error, hint);
        client->tls_failures++;
        client->has_response = true;
    } else if (is_lost || !client->has_response) {
        report_error(client, node, curl_easy_strerror(code));
    }
    /* A node that fails the TLS handshake has not read the request. */
    bool has_failed_in_tls = hint[0] != '\0';
    if (is_write(request) && sent > 0 && !has_failed_in_tls) {
        client->has_lost_write = true;
    }
    client->has_timed_out |= code == CURLE_OPERATION_TIMEDOUT;
    return is_lost ? LOST : TRY_NEXT;
}

static enum outcome perform(struct client *client, const struct request *request, int64_t max_ms)
{
    const char *node = client->endpoint;
    struct curl_slist *headers = NULL;
    char *url;
    long status = 0;
    ensure(asprintf(&url, "%s%s", node, request->path) > 0);
    set_up(client, request, url, max_ms);
    if (request->body != NULL) {
        headers = curl_slist_append(NULL, "Content-Type: application/json");
        curl_easy_setopt(client->curl, CURLOPT_HTTPHEADER, headers);
        curl_easy_setopt(client->curl, CURLOPT_POSTFIELDS, request->body);
    }
    if (is_write(request)) {
        time_limit_note_change();
    }
    CURLcode code;
    do {
        code = curl_easy_perform(client->curl);
    } while (addresses_finish(&client->addresses, client->curl, code));
    curl_easy_getinfo(client->curl, CURLINFO_RESPONSE_CODE, &status);
    curl_slist_free_all(headers);
    free(url);
    client->has_reached_node |= status != 0;
    if (client->is_too_long) {
        report_error(client, node, "the response is too long");
        return request->is_change ? LOST : REJECTED;
    }
    if (code != CURLE_OK) {
        return handle_transport_error(client, request, node, code);
    }
    if (status < 200 || status >= 300) {
        return explain(client, request, status);
    }
    client->message[0] = '\0';
    client->has_changed |= is_write(request);
    return DONE;
}

/* A write that is sent only once follows no redirect, and no write does after the deadline. */
static enum outcome attempt(struct client *client,
                            const struct request *request,
                            const char *node,
                            int64_t max_ms)
{
    int64_t until_ms = clock_monotonic_ms() + max_ms;
    bool had_response = client->has_response;
    snprintf(client->endpoint, sizeof client->endpoint, "%s", node);
    for (int left = request->is_change ? 0 : REDIRECTS_MAX;; left--) {
        enum outcome outcome = perform(client, request, max_ms);
        client->reconnects = outcome == TRY_NEXT;
        max_ms = until_ms - clock_monotonic_ms();
        bool is_too_late = max_ms <= 0 || allowed_ms(request) <= 0;
        if (outcome != REDIRECTED || left == 0 || is_too_late) {
            return outcome == REDIRECTED ? TRY_NEXT : outcome;
        }
        client->has_response = had_response; /* prefer the leader's error */
    }
}

/* Finds the leader and sends the write there, with all the remaining time as its timeout. A write
 * sent just before the deadline gets extra time, since its outcome would be unknown. */
static enum outcome attempt_change(struct client *client,
                                   const struct request *request,
                                   int64_t max_ms,
                                   int64_t until_ms)
{
    const struct request probe = {.method = "GET", .path = "/v1/cluster"};
    char leader[NODES_URL_BYTES];
    enum outcome outcome = attempt(client, &probe, client->nodes.urls[client->at], max_ms);
    int64_t left_ms = until_ms - clock_monotonic_ms();
    if (outcome != DONE || left_ms <= 0) {
        return outcome == DONE ? TRY_NEXT : outcome;
    }
    memcpy(leader, client->endpoint, sizeof leader);
    return attempt(client, request, leader, max(left_ms, ATTEMPT_MS));
}

/* ---- Retries ---- */

static void pause_ms(long ms)
{
    struct timespec wait = {.tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000};
    nanosleep(&wait, NULL);
}

/* Queries each node [rounds] times at most. */
static enum outcome retry(struct client *client, const struct request *request, size_t rounds)
{
    int64_t total_ms = min(client->timeout_ms - client->probed_ms, allowed_ms(request));
    int64_t until_ms = clock_monotonic_ms() + total_ms;
    int64_t max_ms = ATTEMPT_MS + request->wait_ms;
    client->has_response = false;
    client->has_timed_out = false;
    client->tls_failures = 0;
    for (size_t tried = 1;; tried++) {
        int64_t left_ms = until_ms - clock_monotonic_ms();
        if (left_ms <= 0) {
            return TRY_NEXT;
        }
        int64_t share_ms = min(left_ms, max_ms);
        if (request->is_idempotent_change) {
            share_ms = max(share_ms, ATTEMPT_MS); /* the extra time of attempt_change() */
        }
        enum outcome outcome =
            request->is_change ? attempt_change(client, request, share_ms, until_ms)
                               : attempt(client, request, client->nodes.urls[client->at], share_ms);
        if (outcome != TRY_NEXT) {
            return outcome;
        }
        if (client->tls_failures == client->nodes.count) {
            return TLS_FAILED;
        }
        client->at = (client->at + !request->is_pinned) % client->nodes.count;
        if (tried / client->nodes.count == rounds) {
            return TRY_NEXT;
        }
        if (tried % client->nodes.count == 0) {
            max_ms *= client->has_timed_out ? 2 : 1; /* the node may just be slow or far away */
            client->has_timed_out = false;
            client->tls_failures = 0;
            pause_ms(ROUND_PAUSE_MS);
        }
    }
}

bool client_has_changed(const struct client *client)
{
    return client->has_changed;
}

static enum ctl_status read_response(const struct client *client, bool is_change, json_t **response)
{
    json_error_t error;
    if (client->response.len == 0) {
        return CTL_OK;
    }
    *response = json_loadb((const char *)client->response.data, client->response.len,
                           JSON_ALLOW_NUL, &error);
    if (*response == NULL) {
        ctl_error("%s: the response is not JSON: %s", client->nodes.urls[client->at], error.text);
        return is_change ? CTL_UNKNOWN : CTL_UNREACHABLE;
    }
    return CTL_OK;
}

static enum ctl_status report(const struct client *client, enum outcome outcome)
{
    bool has_given_up = outcome == TRY_NEXT || outcome == TLS_FAILED;
    if (has_given_up && client->has_lost_write) {
        outcome = LOST;
    }
    switch (outcome) {
        case DONE:
            return CTL_OK;
        case REJECTED:
            ctl_errors_set_code(client->code);
            ctl_error("%s", client->message);
            return CTL_REJECTED;
        case TLS_FAILED:
            ctl_error("%s", client->message);
            return CTL_UNREACHABLE;
        case KAFKA_PORT:
        case WORKERS_PORT:
            ctl_error(
                "%s is a port for %s. This command needs the admin port (admin.listen, by default "
                "%d).",
                nodes_address(client->nodes.urls[client->at]),
                outcome == KAFKA_PORT ? "Kafka clients" : "workers", CLIENT_PORT);
            return CTL_USAGE;
        case LOST:
            ctl_error("%s\nOutcome unknown: check whether the change was applied before retrying.",
                      client->message);
            return CTL_UNKNOWN;
        default:
            if (client->message[0] == '\0') { /* earlier requests have used up the time */
                ctl_error("timed out after %s", duration_format(client->timeout_ms).text);
            } else if (client->has_response) {
                ctl_error("timed out after %s: %s", duration_format(client->timeout_ms).text,
                          client->message);
            } else {
                ctl_error(
                    "no node responded within %s; last error: %s\nSpecify the nodes with "
                    "--bootstrap or ROSTER_BOOTSTRAP. Other machines reach an admin port only if "
                    "the node's admin.listen allows it.",
                    duration_format(client->timeout_ms).text, client->message);
            }
            return CTL_UNREACHABLE;
    }
}

static bool is_dry_run(const char *method, const char *path, const json_t *body)
{
    return json_is_true(json_object_get(body, "dry_run")) ||
           (strcmp(method, "POST") == 0 && strcmp(strrchr(path, '/'), "/plan") == 0);
}

enum ctl_status client_request(struct client *client,
                               const char *method,
                               const char *path,
                               const json_t *body,
                               json_t **response)
{
    return client_request_ignoring(client, method, path, body, NULL, response);
}

enum ctl_status client_request_ignoring(struct client *client,
                                        const char *method,
                                        const char *path,
                                        const json_t *body,
                                        const char *code,
                                        json_t **response)
{
    char *text = body == NULL ? NULL : json_dumps(body, JSON_COMPACT);
    bool is_change = strcmp(method, "GET") != 0 && !is_dry_run(method, path, body);
    const struct request request = {
        .method = method, .path = path, .body = text, .is_change = is_change};
    client->has_lost_write = false;
    enum outcome outcome = retry(client, &request, SIZE_MAX);
    client->probed_ms = 0;
    free(text);
    *response = NULL;
    if (outcome == REJECTED && code != NULL && !client->is_too_long &&
        strcmp(client->code, code) == 0) {
        return CTL_OK;
    }
    return outcome == DONE ? read_response(client, is_change, response) : report(client, outcome);
}

enum ctl_status client_transfer(struct client *client,
                                size_t node,
                                const char *path,
                                struct span *file)
{
    const struct request request = {.path = path,
                                    .is_idempotent_change = !span_is_null(*file),
                                    .is_transfer = true,
                                    .file = *file,
                                    .is_pinned = node != CLIENT_ANY_NODE};
    client->at = request.is_pinned ? node : client->at;
    client->shown_percent = -1;
    client->has_lost_write = false;
    enum outcome outcome = retry(client, &request, SIZE_MAX);
    if (client->shown_percent >= 0) {
        fputc('\n', stderr);
    }
    *file = buf_span(&client->response);
    return report(client, outcome);
}

const char *client_node(const struct client *client, size_t node)
{
    return node < client->nodes.count ? nodes_address(client->nodes.urls[node]) : NULL;
}

static json_t *peek(const struct client *client, enum outcome outcome)
{
    return outcome != DONE
               ? NULL
               : json_loadb((const char *)client->response.data, client->response.len, 0, NULL);
}

/* [step] is the body of a 202, or JSON null if the response was lost. */
static const char *describe_pending(const json_t *step)
{
    const char *message = json_string_value(json_object_get(step, "message"));
    return json_is_null(step) ? "The leader was lost."
           : message != NULL  ? message
                              : "The group is still rebalancing.";
}

static enum ctl_status post_repeatedly(struct client *client,
                                       const char *path,
                                       const json_t *body,
                                       int64_t wait_ms,
                                       bool polls,
                                       json_t **response)
{
    char *text = json_dumps(body, JSON_COMPACT);
    const struct request request = {.method = "POST",
                                    .path = path,
                                    .body = text,
                                    .is_idempotent_change = !is_dry_run("POST", path, body),
                                    .wait_ms = wait_ms};
    int64_t began_ms = clock_monotonic_ms();
    json_t *pending = NULL;
    enum outcome outcome;
    client->has_lost_write = false;
    for (long ms = POLL_PAUSE_MS;; ms += ms < POLL_PAUSE_MS_MAX ? ms / 2 : 0) {
        outcome = retry(client, &request, SIZE_MAX);
        json_t *step = peek(client, outcome);
        long status = 0;
        curl_easy_getinfo(client->curl, CURLINFO_RESPONSE_CODE, &status);
        bool is_pending = outcome == LOST || (polls && outcome == DONE && status == 202);
        if (is_pending) {
            json_decref(pending);
            pending = step == NULL ? json_null() : json_incref(step);
        }
        json_decref(step);
        if (!is_pending) {
            break;
        }
        pause_ms(min(ms, max(time_limit_left_ms(), 0)));
        client->probed_ms = clock_monotonic_ms() - began_ms;
    }
    free(text);
    client->probed_ms = 0;
    *response = NULL;
    if (polls && outcome == TRY_NEXT && pending != NULL) {
        ctl_error(
            "not complete after %s: %s\n"
            "Run the command again to continue, if necessary with a longer --timeout.",
            duration_format(client->timeout_ms).text, describe_pending(pending));
        *response = pending;
        return CTL_UNKNOWN;
    }
    json_decref(pending);
    return outcome == DONE ? read_response(client, true, response) : report(client, outcome);
}

enum ctl_status client_post_until_done(struct client *client,
                                       const char *path,
                                       const json_t *body,
                                       int64_t wait_ms,
                                       json_t **response)
{
    return post_repeatedly(client, path, body, wait_ms, true, response);
}

enum ctl_status client_post_idempotent(struct client *client,
                                       const char *path,
                                       const json_t *body,
                                       json_t **response)
{
    return post_repeatedly(client, path, body, 0, false, response);
}

static json_t *get_from(struct client *client,
                        const char *host,
                        int port,
                        const char *path,
                        int64_t ms)
{
    char *node;
    ms = min(ms, time_limit_read_ms());
    if (ms <= 0) {
        return NULL;
    }
    ensure(asprintf(&node, strchr(host, ':') != NULL ? "%s://[%s]:%d" : "%s://%s:%d",
                    nodes_has_tls(client->nodes.urls[client->at]) ? "https" : "http", host,
                    port) > 0);
    enum outcome outcome =
        attempt(client, &(struct request){.method = "GET", .path = path}, node, ms);
    free(node);
    return peek(client, outcome);
}

json_t *client_get_from(struct client *client, const char *host, int port, const char *path)
{
    return get_from(client, host, port, path, ATTEMPT_MS);
}

json_t *client_await_from(struct client *client, const char *host, int port, const char *path)
{
    return get_from(client, host, port, path, client->timeout_ms);
}

json_t *client_probe_at(struct client *client, size_t node, const char *path)
{
    const struct request request = {.method = "GET", .path = path};
    /* Hung nodes must leave time for the other nodes, and for the rest of the command. */
    int64_t share_ms = time_limit_left_ms() / (int64_t)(client->nodes.count + 1);
    int64_t timeout_ms = min(max(share_ms, TIME_LIMIT_READ_MS), CLIENT_TIMEOUT_MS);
    timeout_ms = min(timeout_ms, time_limit_read_ms());
    if (timeout_ms <= 0) {
        return NULL;
    }
    long status = 0;
    client->tls_failures = 0;
    enum outcome outcome = attempt(client, &request, client->nodes.urls[node], timeout_ms);
    curl_easy_getinfo(client->curl, CURLINFO_RESPONSE_CODE, &status);
    if ((client->tls_failures > 0 || status >= 400) &&
        strcmp(client->reported, client->message) != 0) {
        memcpy(client->reported, client->message, sizeof client->reported);
        ctl_error("%s", client->reported);
    }
    return peek(client, outcome);
}

json_t *client_probe(struct client *client, const char *path)
{
    int64_t began_ms = clock_monotonic_ms();
    client->has_lost_write = false;
    enum outcome outcome = retry(client, &(struct request){.method = "GET", .path = path}, 1);
    client->probed_ms += clock_monotonic_ms() - began_ms;
    client->was_probe_rejected |= outcome != DONE && outcome != TRY_NEXT;
    return peek(client, outcome);
}

bool client_pause(int64_t began_ms)
{
    if (time_limit_has_passed() || clock_monotonic_ms() - began_ms >= CLIENT_PROBES_MS) {
        return false;
    }
    pause_ms(ROUND_PAUSE_MS);
    return true;
}

bool client_was_rejected(const struct client *client)
{
    return client->was_probe_rejected;
}

bool client_has_reached_node(const struct client *client)
{
    return client->has_reached_node;
}

enum ctl_status client_report_timeout(const struct client *client)
{
    return report(client, TRY_NEXT);
}

void client_add_last_node(struct client *client)
{
    client->at = min(client->nodes.count, (size_t)NODES_MAX - 1);
    client->nodes.count = client->at + 1;
    memcpy(client->nodes.urls[client->at], client->endpoint, sizeof client->endpoint);
    client->added = client->nodes.urls[client->at];
}

const char *client_added_node(const struct client *client)
{
    return client->added;
}

void client_reset_probes(struct client *client)
{
    client->probed_ms = 0;
    client->was_probe_rejected = false;
    client->has_reached_node = false;
}

enum ctl_status client_pages(struct client *client,
                             const char *path,
                             const char *items,
                             json_t **response)
{
    const char *mark = strchr(path, '?') == NULL ? "?" : "&";
    char after[64] = "0";
    *response = NULL;
    for (;;) {
        json_t *page;
        char *url;
        ensure(asprintf(&url, "%s%safter=%s", path, mark, after) > 0);
        enum ctl_status status = client_request(client, "GET", url, NULL, &page);
        free(url);
        if (status != CTL_OK) {
            json_decref(*response);
            *response = NULL;
            return status;
        }
        const char *next = json_string_value(json_object_get(page, "next"));
        bool is_last = next == NULL;
        snprintf(after, sizeof after, "%s", is_last ? "" : next);
        if (*response == NULL) {
            *response = page;
            json_object_del(page, "next");
        } else {
            json_array_extend(json_object_get(*response, items), json_object_get(page, items));
            json_decref(page);
        }
        if (is_last) {
            return CTL_OK;
        }
    }
}

char *client_path(const char *before, const char *segment, const char *after)
{
    static const char digits[] = "0123456789ABCDEF";
    size_t len = strlen(before);
    size_t size = len + 3 * strlen(segment) + strlen(after) + 1;
    bool is_dots = strcmp(segment, ".") == 0 || strcmp(segment, "..") == 0;
    char *path = memory_alloc(size);
    memcpy(path, before, len);
    for (const char *ch = segment; *ch != '\0'; ch++) {
        bool is_plain = (*ch >= 'a' && *ch <= 'z') || (*ch >= 'A' && *ch <= 'Z') ||
                        (*ch >= '0' && *ch <= '9') || strchr("-._~", *ch) != NULL;
        if (is_plain && !is_dots) {
            path[len++] = *ch;
        } else {
            path[len++] = '%';
            path[len++] = digits[(uint8_t)*ch >> 4];
            path[len++] = digits[(uint8_t)*ch & 15];
        }
    }
    memcpy(path + len, after, strlen(after) + 1);
    return path;
}
