#include "server/ctl/work/transport.h"

#include <curl/curl.h>
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>

#include "rpc/base/buf.h"
#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "rpc/build.h"
#include "server/ctl/client/addresses.h"
#include "server/ctl/client/credentials.h"
#include "server/ctl/work/backoff.h"
#include "server/ctl/work/last_good.h"
#include "server/ctl/work/log_dedup.h"
#include "server/ctl/work/resolver.h"
#include "server/system/clock.h"
#include "server/system/log/log.h"

enum { PAUSE_FIRST_MS = 2, PAUSE_MAX_MS = 200, RESPONSE_BYTES_MAX = 256 << 20 };
enum { STATUS_UNAUTHORIZED = 401, STATUS_MISDIRECTED = 421 };

/* After this time, a request that may do so uses the name's previous addresses. */
enum { LOOKUP_WAIT_MS = 200 };
enum { PREFETCH_INTERVAL_MS = 30000 };

/* The timeout of a TCP handshake. It starts above the last round-trip time, and grows with each
 * expiry until a request succeeds, so that a distant node is reached, too. libcurl's connect
 * timeout cannot be as short, because it includes the name lookup and the TLS handshake. */
enum { CONNECT_FIRST_MS = 150, CONNECT_STEP_MS = 25 };

struct watched_socket {
    uv_poll_t poll;
    uv_timer_t connect_timer;
};

/* A transfer to a name goes through these stages, unless it finds a connection in the first. */
enum stage {
    STAGE_REUSING,      /* it may only use a connection from the pool */
    STAGE_NEEDS_LOOKUP, /* it has found none */
    STAGE_CONNECTING,   /* it may connect; a transfer to an address begins here */
};

struct transfer {
    CURL *curl; /* NULL: none is under way */
    struct work_transport *transport;
    struct resolver_name *name; /* NULL: the node's host needs no lookup */
    struct curl_slist *resolve; /* for CURLOPT_RESOLVE */
    enum stage stage;
    int64_t timeout_ms; /* for all stages together, without the wait for the lookup */
    int64_t began_ms;
    bool needs_confirmed_address;
    bool follows_redirect; /* the previous response has named its node */
    struct addresses addresses;
    bool keeps_connection; /* although the request has failed */
    struct buf response;
    char error[CURL_ERROR_SIZE];
};

struct work_transport {
    uv_timer_t timer;
    CURLM *multi; /* owns the connections */
    struct resolver *resolver;
    int64_t prefetch_at_ms;
    bool must_reconnect;
    int64_t unavailable_since_ms; /* the first 503 or 504 since the last success, or 0 */
    struct curl_slist *headers;
    const struct nodes *nodes;
    size_t at;                  /* the last one of [nodes] that was tried */
    char node[NODES_URL_BYTES]; /* target of the next request */
    bool is_redirected;         /* the last response has named [node], which has had no request */
    bool has_reconnected;       /* to [node], after the request that has followed the redirect */
    /* A superseded request runs to completion, so that its connection can be reused. */
    struct transfer transfers[2];
    size_t newest;
    struct transport_request request; /* of the newest; only the callbacks and ctx are valid */
    struct backoff pause;
    int64_t timeout_min_ms;
    int64_t timeout_ms;
    int64_t connect_ms;
    int64_t rtt_ms; /* of the connection that was used last */
    struct log_dedup failure_log;
};

/* ---- Remembered addresses ---- */

static bool is_newest(const struct transfer *transfer)
{
    return transfer == &transfer->transport->transfers[transfer->transport->newest];
}

static bool is_configured(const struct work_transport *transport)
{
    for (size_t i = 0; i < transport->nodes->count; i++) {
        if (strcmp(transport->nodes->urls[i], transport->node) == 0) {
            return true;
        }
    }
    return false;
}

/* Whether a node of another cluster may be where the newest transfer is connected. */
static bool is_remembered(const struct transfer *transfer)
{
    const struct work_transport *transport = transfer->transport;
    if (nodes_has_tls(transport->node)) {
        return false; /* the certificate identifies the node */
    }
    /* Each new connection starts a lookup, so the newest is at least as recent as its own. */
    if (transfer->name != NULL) {
        return !resolver_confirms(transfer->name, transfer->addresses.connected.ip);
    }
    return transport->has_reconnected && !is_configured(transport);
}

/* libcurl calls this when it has a connection, new or old, and has sent nothing on it yet. */
static int on_connected(void *ctx, char *ip, char *local_ip, int port, int local_port)
{
    struct transfer *transfer = ctx;
    addresses_on_connected(&transfer->addresses, ip, local_ip, port, local_port);
    long new_connections = 0;
    curl_easy_getinfo(transfer->curl, CURLINFO_NUM_CONNECTS, &new_connections);
    if (new_connections > 0 && !transfer->follows_redirect) {
        transfer->transport->has_reconnected = true;
    }

    if (!transfer->needs_confirmed_address) {
        return CURL_PREREQFUNC_OK;
    }
    if (is_newest(transfer) && !is_remembered(transfer)) {
        return CURL_PREREQFUNC_OK;
    }
    if (transfer->stage == STAGE_REUSING) {
        transfer->stage = STAGE_NEEDS_LOOKUP;
    }
    return CURL_PREREQFUNC_ABORT;
}

/* Whether the response is to be ignored, because another cluster may have sent it. A success shows
 * that the cluster knows the member. */
static bool is_untrusted(const struct transfer *transfer, long status)
{
    return status >= 300 && is_remembered(transfer);
}

/* ---- Responses ---- */

static void end_transfer(struct work_transport *transport, struct transfer *transfer)
{
    if (transfer->curl != NULL) {
        curl_multi_remove_handle(transport->multi, transfer->curl);
        curl_easy_cleanup(transfer->curl);
        curl_slist_free_all(transfer->resolve);
        buf_close(&transfer->response);
        *transfer = (struct transfer){0};
    }
}

static void choose_next_node(struct work_transport *transport)
{
    transport->at = (transport->at + 1) % transport->nodes->count;
    /* After a redirect, the next node of the list may be the one that has just failed. */
    if (strcmp(transport->nodes->urls[transport->at], transport->node) == 0) {
        transport->at = (transport->at + 1) % transport->nodes->count;
    }
    memcpy(transport->node, transport->nodes->urls[transport->at], sizeof transport->node);
}

static void choose_node(struct work_transport *transport, CURL *curl, const json_t *response)
{
    if (nodes_follow(transport->node, curl, response)) {
        transport->is_redirected = true;
        transport->has_reconnected = false;
    } else {
        choose_next_node(transport);
    }
}

/* Moves on from a node that has responded. Another one may be behind the same name or address. */
static void avoid_node(struct work_transport *transport, const struct transfer *transfer)
{
    addresses_demote(&transfer->addresses);
    transport->must_reconnect = true;
    choose_next_node(transport);
}

/* The timeout grows quickly when it expires, and otherwise returns slowly to its minimum. */
static void adapt_timeout(struct work_transport *transport, bool has_timed_out)
{
    int64_t min_ms = transport->timeout_min_ms;
    int64_t ms = has_timed_out ? transport->timeout_ms * 3 / 2 : transport->timeout_ms * 7 / 8;
    transport->timeout_ms = max(min_ms, min(ms, 4 * min_ms));
}

/* Whether to retry on the same connection. During an election every node responds with 503, or
 * 504 for a write in flight. If all workers behind one address reconnected for each retry, their
 * TLS handshakes and logins would outlast it. A node that has no leader for longer than a request's
 * timeout may be partitioned. */
static bool awaits_election(struct work_transport *transport, CURL *curl, CURLcode code)
{
    long status = 0;
    curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
    bool has_no_leader = status == 503 || status == 504;
    bool has_other_address = transport->nodes->count > 1;
    if (code != CURLE_OK || !has_no_leader || has_other_address) {
        return false;
    }
    int64_t now_ms = clock_boottime_ms();
    if (transport->unavailable_since_ms == 0) {
        transport->unavailable_since_ms = now_ms;
    }
    return now_ms - transport->unavailable_since_ms < transport->timeout_min_ms;
}

/* Formats the error and a hint. */
static void describe(char *text,
                     size_t size,
                     const struct transfer *transfer,
                     CURLcode code,
                     const struct transport_response *response)
{
    const char *message = json_string_value(json_object_get(response->body, "message"));
    const char *hint = credentials_hint_on_failure(code, transfer->error);
    const char *name = json_string_value(json_object_get(response->body, "error"));
    if (code == CURLE_ABORTED_BY_CALLBACK) {
        snprintf(text, size, "the address is only remembered, and may be another cluster's");
    } else if (is_untrusted(transfer, response->status)) {
        snprintf(text, size, "HTTP status %ld from an address that is only remembered",
                 response->status);
    } else if (code == CURLE_OK && message == NULL) {
        snprintf(text, size, "HTTP status %ld%s", response->status,
                 response->status / 100 == 2 ? ", but not from Roster" : "");
    } else if (code == CURLE_OK && name == NULL) {
        snprintf(text, size, "%s%s", message, credentials_hint_on_status(response->status));
    } else if (code == CURLE_OK) {
        snprintf(text, size, "%s: %s%s", name, message,
                 credentials_hint_on_status(response->status));
    } else if (hint[0] != '\0') {
        snprintf(text, size, "%s.%s", transfer->error, hint);
    } else {
        snprintf(text, size, "%s", curl_easy_strerror(code));
    }
    for (char *quote = strchr(text, '"'); quote != NULL; quote = strchr(quote, '"')) {
        *quote = '\''; /* the log would write \x22 */
    }
}

/* A rejection (4xx) is not a failure: the request has reached a node that could decide on it. */
static bool is_failure(const struct work_transport *transport,
                       CURLcode code,
                       const struct transport_response *response)
{
    if (code != CURLE_OK || response->status >= 500) {
        return true;
    }
    return response->status / 100 == 2 && !transport->request.is_valid(response);
}

static void note_failure(struct work_transport *transport,
                         const struct transfer *transfer,
                         CURLcode code,
                         const char *message)
{
    /* An idle connection may lead to the same node. */
    bool needs_other_node_at_address = transport->nodes->count == 1 && !transfer->keeps_connection;
    transport->must_reconnect = code == CURLE_OPERATION_TIMEDOUT || needs_other_node_at_address;
    log_dedup_warn(&transport->failure_log, clock_boottime_ms(),
                   "request_failed node=%s reason=\"%s\"", nodes_address(transport->node), message);
}

static void note_success(struct work_transport *transport)
{
    transport->connect_ms = max(CONNECT_FIRST_MS, transport->rtt_ms * 3 / 2);
    transport->unavailable_since_ms = 0;
    backoff_reset(&transport->pause);
    log_dedup_reset(&transport->failure_log);
}

static void deliver_response(struct work_transport *transport,
                             const struct transfer *transfer,
                             CURLcode code)
{
    struct transport_response response = {.node = transport->node};
    struct log_sentence sentence;
    char text[1024];
    const char *location = NULL;
    if (code == CURLE_OK) {
        curl_easy_getinfo(transfer->curl, CURLINFO_RESPONSE_CODE, &response.status);
        curl_easy_getinfo(transfer->curl, CURLINFO_REDIRECT_URL, &location);
        response.body = json_loadb((const char *)transfer->response.data, transfer->response.len,
                                   JSON_ALLOW_NUL, NULL);
    }
    describe(text, sizeof text, transfer, code, &response);
    response.message = log_sentence(&sentence, span_from_cstr(text));
    response.was_closed = code == CURLE_GOT_NOTHING || code == CURLE_RECV_ERROR;
    adapt_timeout(transport, code == CURLE_OPERATION_TIMEDOUT);

    bool is_ignored = is_untrusted(transfer, response.status);
    bool has_failed = is_ignored || is_failure(transport, code, &response);
    if (has_failed) {
        note_failure(transport, transfer, code, response.message);
    }
    /* The caller retries after a redirect too, since it must know when its request was sent. */
    if (has_failed || location != NULL) {
        response.status = 0;
        response.pause_ms = backoff_next(&transport->pause);
    }

    /* The callback comes first, because a change of node overwrites the text of response.node. */
    transport->request.done(transport->request.ctx, &response);
    /* Only this node may have a wrong clock, or not know the name. */
    bool may_be_local =
        response.status == STATUS_UNAUTHORIZED || response.status == STATUS_MISDIRECTED;
    if (is_ignored || may_be_local) {
        avoid_node(transport, transfer);
    } else if (response.status == 0) {
        choose_node(transport, transfer->curl, response.body);
    } else {
        note_success(transport);
    }
    json_decref(response.body);
}

/* ---- Lookups ---- */

/* Gives libcurl the [addresses] of the transfer's name, or with NULL makes it forget them. */
static void set_addresses(struct transfer *transfer, const char *addresses)
{
    char *entry;
    const char *authority = resolver_authority(transfer->name);
    if (addresses == NULL) {
        ensure(asprintf(&entry, "-%s", authority) > 0);
    } else {
        ensure(asprintf(&entry, "%s:%s", authority, addresses) > 0);
    }
    curl_slist_free_all(transfer->resolve);
    transfer->resolve = curl_slist_append(NULL, entry);
    ensure(transfer->resolve != NULL);
    free(entry);
    curl_easy_setopt(transfer->curl, CURLOPT_RESOLVE, transfer->resolve);
}

/* libcurl wants a new connection, also if it has silently given up an old one. The result 1 ends
 * the transfer. */
static int on_resolve(void *state, void *reserved, void *ctx)
{
    struct transfer *transfer = ctx;
    (void)state;
    (void)reserved;
    if (transfer->stage == STAGE_REUSING) {
        transfer->stage = STAGE_NEEDS_LOOKUP;
    }
    return 1;
}

bool transport_is_held_back(const struct work_transport *transport)
{
    const struct transfer *transfer = &transport->transfers[transport->newest];
    if (transfer->stage != STAGE_NEEDS_LOOKUP || !transfer->needs_confirmed_address) {
        return false;
    }
    bool has_addresses = resolver_addresses(transfer->name) != NULL;
    return !nodes_has_tls(transport->node) || !has_addresses;
}

static void await_lookup(struct work_transport *transport, struct transfer *transfer)
{
    curl_multi_remove_handle(transport->multi, transfer->curl);
    /* A connection may have broken late in a long poll. The request must still end in time. */
    int64_t used_ms = clock_boottime_ms() - transfer->began_ms;
    curl_easy_setopt(transfer->curl, CURLOPT_TIMEOUT_MS,
                     (long)max(transfer->timeout_ms - used_ms, 1));
    resolver_await(transfer->name,
                   transport_is_held_back(transport) ? RESOLVER_NO_TIMEOUT : LOOKUP_WAIT_MS);
}

static void on_lookup_wait_end(void *ctx)
{
    struct work_transport *transport = ctx;
    struct transfer *transfer = &transport->transfers[transport->newest];
    const char *addresses = resolver_addresses(transfer->name);
    bool has_failed = transport_is_held_back(transport) && !resolver_is_current(transfer->name);
    if (addresses == NULL || has_failed) {
        deliver_response(transport, transfer, CURLE_COULDNT_RESOLVE_HOST);
        end_transfer(transport, transfer);
        return;
    }
    transfer->stage = STAGE_CONNECTING;
    set_addresses(transfer, addresses);
    curl_easy_setopt(transfer->curl, CURLOPT_FRESH_CONNECT, 1L);
    ensure(curl_multi_add_handle(transport->multi, transfer->curl) == CURLM_OK);
}

/* Looks up the names of the other nodes from time to time, so that a failover needs no DNS. A
 * lookup of the name in use would leave its connection unconfirmed. */
static void prefetch_names(struct work_transport *transport)
{
    int64_t now_ms = clock_boottime_ms();
    if (now_ms < transport->prefetch_at_ms) {
        return;
    }
    transport->prefetch_at_ms = now_ms + PREFETCH_INTERVAL_MS;

    const struct resolver_name *in_use = resolver_find(transport->resolver, transport->node);
    for (size_t i = 0; i < transport->nodes->count; i++) {
        struct resolver_name *name = resolver_find(transport->resolver, transport->nodes->urls[i]);
        if (name != NULL && name != in_use) {
            resolver_start(name);
        }
    }
}

/* ---- libcurl in the loop ---- */

static void finish_transfer(struct work_transport *transport,
                            struct transfer *transfer,
                            CURLcode code)
{
    if (transfer->stage == STAGE_NEEDS_LOOKUP) {
        if (is_newest(transfer)) {
            await_lookup(transport, transfer);
        } else {
            end_transfer(transport, transfer);
        }
        return;
    }

    /* addresses_finish() would drop the connection after a 5xx. */
    bool must_repeat = false;
    transfer->keeps_connection = awaits_election(transport, transfer->curl, code);
    if (!transfer->keeps_connection) {
        must_repeat = addresses_finish(&transfer->addresses, transfer->curl, code);
    }

    if (!is_newest(transfer)) {
        end_transfer(transport, transfer);
    } else if (must_repeat) {
        /* Nothing was sent. Adding the handle again starts it over. */
        curl_multi_remove_handle(transport->multi, transfer->curl);
        ensure(curl_multi_add_handle(transport->multi, transfer->curl) == CURLM_OK);
    } else {
        deliver_response(transport, transfer, code);
        end_transfer(transport, transfer);
    }
}

static void drive_curl(struct work_transport *transport, curl_socket_t socket, int events)
{
    int count;
    curl_multi_socket_action(transport->multi, socket, events, &count);
    const CURLMsg *ended;
    while ((ended = curl_multi_info_read(transport->multi, &count)) != NULL) {
        size_t which = ended->easy_handle == transport->transfers[0].curl ? 0 : 1;
        finish_transfer(transport, &transport->transfers[which], ended->data.result);
    }
}

static void on_ready(uv_poll_t *poll, int status, int events)
{
    uv_os_fd_t socket = -1;
    uv_fileno((uv_handle_t *)poll, &socket);
    if (status < 0) {
        events = UV_READABLE | UV_WRITABLE; /* libcurl then finds the error */
    }
    int in = (events & UV_READABLE) != 0 ? CURL_CSELECT_IN : 0;
    int out = (events & UV_WRITABLE) != 0 ? CURL_CSELECT_OUT : 0;
    drive_curl(poll->data, socket, in | out);
}

static void on_due(uv_timer_t *timer)
{
    drive_curl(timer->data, CURL_SOCKET_TIMEOUT, 0);
}

static void on_closed(uv_handle_t *handle)
{
    free(handle);
}

static void on_connect_timer_closed(uv_handle_t *timer)
{
    free(timer->data);
}

static void on_poll_closed(uv_handle_t *poll)
{
    struct watched_socket *watched = (struct watched_socket *)poll;
    uv_close((uv_handle_t *)&watched->connect_timer, on_connect_timer_closed);
}

/* Aborts an unfinished TCP handshake. libcurl then tries the name's next address, or fails. */
static void on_connect_timeout(uv_timer_t *timer)
{
    struct watched_socket *watched = timer->data;
    struct work_transport *transport = watched->poll.data;
    struct sockaddr peer;
    uv_os_fd_t socket;
    if (uv_fileno((uv_handle_t *)&watched->poll, &socket) != 0) {
        return;
    }
    bool has_peer = getpeername(socket, &peer, &(socklen_t){sizeof peer}) == 0;
    if (!has_peer && errno == ENOTCONN) {
        shutdown(socket, SHUT_RDWR);
        transport->connect_ms += CONNECT_STEP_MS;
    }
}

static void record_rtt(struct work_transport *transport, curl_socket_t socket)
{
    struct tcp_info info;
    int result = getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &(socklen_t){sizeof info});
    if (result == 0 && info.tcpi_rtt > 0) {
        transport->rtt_ms = info.tcpi_rtt / 1000;
    }
}

/* libcurl says which events of a socket it waits for. [assigned] is our handle for that socket, or
 * NULL at first. */
static int watch_socket(CURL *curl, curl_socket_t socket, int what, void *ctx, void *assigned)
{
    struct work_transport *transport = ctx;
    uv_poll_t *poll = assigned;
    (void)curl;
    if (what == CURL_POLL_REMOVE) {
        if (poll != NULL) {
            record_rtt(transport, socket);
            uv_close((uv_handle_t *)poll, on_poll_closed);
        }
        return 0;
    }
    if (poll == NULL) {
        struct watched_socket *watched = memory_alloc(sizeof *watched);
        uv_timer_init(transport->timer.loop, &watched->connect_timer);
        watched->connect_timer.data = watched;
        /* A socket that is connecting waits to become writable. */
        if (what & CURL_POLL_OUT) {
            uv_update_time(transport->timer.loop);
            uv_timer_start(&watched->connect_timer, on_connect_timeout,
                           (uint64_t)transport->connect_ms, 0);
        }
        poll = &watched->poll;
        ensure(uv_poll_init(transport->timer.loop, poll, socket) == 0);
        poll->data = transport;
        curl_multi_assign(transport->multi, socket, poll);
    }
    int readable = (what & CURL_POLL_IN) != 0 ? UV_READABLE : 0;
    int writable = (what & CURL_POLL_OUT) != 0 ? UV_WRITABLE : 0;
    return uv_poll_start(poll, readable | writable, on_ready);
}

static int set_timer(CURLM *multi, long ms, void *ctx)
{
    struct work_transport *transport = ctx;
    (void)multi;
    uv_update_time(transport->timer.loop);
    if (ms < 0) {
        return uv_timer_stop(&transport->timer);
    }
    /* The loop counts whole milliseconds, and libcurl ignores a timer that comes early. */
    uint64_t delay_ms = ms == 0 ? 0 : (uint64_t)ms + 2;
    return uv_timer_start(&transport->timer, on_due, delay_ms, 0);
}

static void open_pool(struct work_transport *transport)
{
    transport->multi = curl_multi_init();
    ensure(transport->multi != NULL);
    curl_multi_setopt(transport->multi, CURLMOPT_SOCKETFUNCTION, watch_socket);
    curl_multi_setopt(transport->multi, CURLMOPT_SOCKETDATA, transport);
    curl_multi_setopt(transport->multi, CURLMOPT_TIMERFUNCTION, set_timer);
    curl_multi_setopt(transport->multi, CURLMOPT_TIMERDATA, transport);
}

static void close_pool(struct work_transport *transport)
{
    end_transfer(transport, &transport->transfers[0]);
    end_transfer(transport, &transport->transfers[1]);
    curl_multi_cleanup(transport->multi);
}

struct work_transport *transport_new(uv_loop_t *loop, const struct nodes *nodes, int64_t timeout_ms)
{
    struct work_transport *transport = memory_alloc(sizeof *transport);
    ensure(curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK);
    *transport = (struct work_transport){
        .timer.data = transport,
        .resolver = resolver_new(loop, on_lookup_wait_end, transport),
        .headers = curl_slist_append(NULL, "Content-Type: application/json"),
        .nodes = nodes,
        .pause = {.first_ms = PAUSE_FIRST_MS, .max_ms = PAUSE_MAX_MS},
        .timeout_min_ms = timeout_ms,
        .timeout_ms = timeout_ms,
        .connect_ms = CONNECT_FIRST_MS,
    };
    ensure(transport->headers != NULL);
    memcpy(transport->node, nodes->urls[0], sizeof transport->node);
    uv_timer_init(loop, &transport->timer);
    open_pool(transport);
    return transport;
}

void transport_free(struct work_transport *transport)
{
    close_pool(transport);
    log_dedup_reset(&transport->failure_log);
    resolver_free(transport->resolver);
    curl_slist_free_all(transport->headers);
    uv_close((uv_handle_t *)&transport->timer, on_closed); /* the timer is the first field */
}

/* ---- Requests ---- */

static size_t on_data(char *data, size_t size, size_t count, void *ctx)
{
    struct buf *response = ctx;
    buf_append(response, data, size * count);
    return response->len > RESPONSE_BYTES_MAX ? 0 : size * count;
}

/* Supersedes the newest transfer, and returns the next one. */
static struct transfer *begin_transfer(struct work_transport *transport,
                                       const struct transport_request *request)
{
    struct transfer *previous = &transport->transfers[transport->newest];
    if (previous->stage == STAGE_NEEDS_LOOKUP) {
        resolver_cancel_wait(transport->resolver);
        end_transfer(transport, previous);
    }
    /* Any pooled connection may lead to the node that has failed: see note_failure(). */
    if (transport->must_reconnect) {
        transport->must_reconnect = false;
        close_pool(transport);
        open_pool(transport);
    }
    /* The request before this one keeps running in the other slot. One that is older still is
     * aborted. */
    transport->request = *request;
    transport->newest = 1 - transport->newest;
    struct transfer *transfer = &transport->transfers[transport->newest];
    end_transfer(transport, transfer);
    *transfer = (struct transfer){
        .curl = curl_easy_init(),
        .transport = transport,
        .name = resolver_find(transport->resolver, transport->node),
        .timeout_ms = request->wait_ms + transport->timeout_ms,
        .began_ms = clock_boottime_ms(),
        .needs_confirmed_address = request->needs_confirmed_address,
        .follows_redirect = transport->is_redirected,
    };
    ensure(transfer->curl != NULL);
    transport->is_redirected = false;
    return transfer;
}

/* Decides how the transfer gets its connection. */
static void set_up_connection(struct transfer *transfer)
{
    CURL *curl = transfer->curl;
    addresses_apply(&transfer->addresses, curl);
    curl_easy_setopt(curl, CURLOPT_PREREQFUNCTION, on_connected);
    curl_easy_setopt(curl, CURLOPT_PREREQDATA, transfer);
    if (transfer->name == NULL) {
        transfer->stage = STAGE_CONNECTING;
        return;
    }
    /* Without addresses, libcurl cannot connect before it has called on_resolve(). */
    transfer->stage = STAGE_REUSING;
    set_addresses(transfer, NULL);
    curl_easy_setopt(curl, CURLOPT_RESOLVER_START_FUNCTION, on_resolve);
    curl_easy_setopt(curl, CURLOPT_RESOLVER_START_DATA, transfer);
}

void transport_send(struct work_transport *transport, const struct transport_request *request)
{
    prefetch_names(transport);
    struct transfer *transfer = begin_transfer(transport, request);
    CURL *curl = transfer->curl;

    char *url;
    ensure(asprintf(&url, "%s%s", transport->node, request->path) > 0);
    curl_easy_setopt(curl, CURLOPT_URL, url);
    free(url);
    curl_easy_setopt(curl, CURLOPT_PATH_AS_IS, 1L); /* libcurl would drop a name such as ".." */
    curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, request->method);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, transport->headers);
    curl_easy_setopt(curl, CURLOPT_USERAGENT, "rosterctl/" ROSTER_VERSION);
    curl_easy_setopt(curl, CURLOPT_PROXY, "");    /* ignores http_proxy and the like */
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L); /* leaves our signal handlers alone */
    curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, (long)transfer->timeout_ms);
    curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, transfer->error);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_data);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, &transfer->response);
    last_good_apply(curl, nodes_has_tls(transport->node));
    set_up_connection(transfer);
    if (request->body != NULL) {
        char *text = json_dumps(request->body, JSON_COMPACT);
        ensure(text != NULL);
        curl_easy_setopt(curl, CURLOPT_COPYPOSTFIELDS, text);
        free(text);
    }
    ensure(curl_multi_add_handle(transport->multi, curl) == CURLM_OK);
}

bool transport_is_no_content(const struct transport_response *response)
{
    return response->status == 204;
}

char *transport_path(const char *before, const char *name, const char *after)
{
    char *path;
    char *escaped = curl_easy_escape(NULL, name, 0);
    ensure(escaped != NULL);
    ensure(asprintf(&path, "%s%s%s", before, escaped, after) > 0);
    curl_free(escaped);
    return path;
}
