#include "server/ctl/work/link.h"

#include <curl/curl.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "rpc/buf.h"
#include "rpc/build.h"
#include "rpc/ensure.h"
#include "server/ctl/credentials.h"
#include "server/ctl/work/backoff.h"
#include "server/ctl/work/reminder.h"
#include "server/system/clock.h"
#include "server/system/log.h"

enum { PAUSE_FIRST_MS = 2, PAUSE_MAX_MS = 200, ANSWER_BYTES_MAX = 256 << 20 };

struct transfer {
    CURL *curl; /* NULL: none is under way */
    struct buf answer;
    char error[CURL_ERROR_SIZE];
};

struct link {
    uv_timer_t timer;
    CURLM *multi;
    struct curl_slist *headers;
    const struct nodes *nodes;
    size_t at;                  /* the last one of [nodes] that was tried */
    char node[NODES_URL_BYTES]; /* whom to ask */
    /* A request that was overtaken runs to its end, so that its connection can be used again. */
    struct transfer transfers[2];
    size_t newest;
    struct link_request request; /* of the newest; only done and ctx are valid */
    struct backoff pause;
    int64_t patience_min_ms;
    int64_t patience_ms;
    struct reminder misses;
};

/* ---- Answers ---- */

static void end_transfer(struct link *link, struct transfer *transfer)
{
    if (transfer->curl != NULL) {
        curl_multi_remove_handle(link->multi, transfer->curl);
        curl_easy_cleanup(transfer->curl);
        buf_close(&transfer->answer);
        *transfer = (struct transfer){0};
    }
}

static void choose_node(struct link *link, CURL *curl, const json_t *answer)
{
    if (nodes_follow(link->node, curl, answer)) {
        return;
    }
    link->at = (link->at + 1) % link->nodes->count;
    if (strcmp(link->nodes->urls[link->at], link->node) == 0) {
        link->at = (link->at + 1) % link->nodes->count;
    }
    memcpy(link->node, link->nodes->urls[link->at], sizeof link->node);
}

static void adapt_patience(struct link *link, bool is_late)
{
    int64_t least_ms = link->patience_min_ms;
    int64_t ms = is_late ? link->patience_ms * 3 / 2 : link->patience_ms * 7 / 8;
    link->patience_ms = ms < least_ms ? least_ms : ms > 4 * least_ms ? 4 * least_ms : ms;
}

/* What has gone wrong, and what to do about it. */
static void describe(char *text,
                     size_t size,
                     const struct transfer *transfer,
                     CURLcode code,
                     const struct link_answer *answer)
{
    const char *message = json_string_value(json_object_get(answer->body, "message"));
    const char *advice = credentials_advice_on_failure(code, transfer->error);
    if (code == CURLE_OK) {
        snprintf(text, size, "%s%s", message == NULL ? "" : message,
                 credentials_advice_on_status(answer->status));
    } else if (advice[0] != '\0') {
        snprintf(text, size, "%s.%s", transfer->error, advice);
    } else {
        snprintf(text, size, "%s", curl_easy_strerror(code));
    }
    for (char *quote = text; (quote = strchr(quote, '"')) != NULL;) {
        *quote = '\''; /* the log would write \x22 */
    }
}

static void give_answer(struct link *link, const struct transfer *transfer, CURLcode code)
{
    struct link_answer answer = {.node = link->node};
    struct log_sentence sentence;
    char text[1024];
    const char *location = NULL;
    if (code == CURLE_OK) {
        curl_easy_getinfo(transfer->curl, CURLINFO_RESPONSE_CODE, &answer.status);
        curl_easy_getinfo(transfer->curl, CURLINFO_REDIRECT_URL, &location);
        answer.body = json_loadb((const char *)transfer->answer.data, transfer->answer.len,
                                 JSON_ALLOW_NUL, NULL);
    }
    describe(text, sizeof text, transfer, code, &answer);
    answer.message = log_sentence(&sentence, span_from_cstr(text));
    answer.was_closed = code == CURLE_GOT_NOTHING || code == CURLE_RECV_ERROR;
    adapt_patience(link, code == CURLE_OPERATION_TIMEDOUT);
    if (code != CURLE_OK || answer.status >= 500) {
        reminder_warn(&link->misses, clock_boottime_ms(), "no_answer node=%s reason=\"%s\"",
                      nodes_address(link->node), answer.message);
    }
    if (code != CURLE_OK || answer.status >= 500 || location != NULL) {
        answer.status = 0;
        answer.pause_ms = backoff_take(&link->pause);
    }
    link->request.done(link->request.ctx, &answer);
    if (answer.status == 0) {
        choose_node(link, transfer->curl, answer.body);
    } else {
        backoff_reset(&link->pause);
        reminder_forget(&link->misses);
    }
    json_decref(answer.body);
}

/* ---- libcurl in the loop ---- */

static void act(struct link *link, curl_socket_t socket, int events)
{
    int count;
    curl_multi_socket_action(link->multi, socket, events, &count);
    for (const CURLMsg *ended; (ended = curl_multi_info_read(link->multi, &count)) != NULL;) {
        size_t which = ended->easy_handle == link->transfers[0].curl ? 0 : 1;
        if (which == link->newest) {
            give_answer(link, &link->transfers[which], ended->data.result);
        }
        end_transfer(link, &link->transfers[which]);
    }
}

static void on_ready(uv_poll_t *poll, int status, int events)
{
    uv_os_fd_t socket = -1;
    uv_fileno((uv_handle_t *)poll, &socket);
    events = status < 0 ? UV_READABLE | UV_WRITABLE : events; /* libcurl then finds the error */
    act(poll->data, socket,
        (events & UV_READABLE ? CURL_CSELECT_IN : 0) |
            (events & UV_WRITABLE ? CURL_CSELECT_OUT : 0));
}

static void on_due(uv_timer_t *timer)
{
    act(timer->data, CURL_SOCKET_TIMEOUT, 0);
}

static void on_closed(uv_handle_t *handle)
{
    free(handle);
}

static int watch_socket(CURL *curl, curl_socket_t socket, int what, void *ctx, void *assigned)
{
    struct link *link = ctx;
    uv_poll_t *poll = assigned;
    (void)curl;
    if (what == CURL_POLL_REMOVE) {
        if (poll != NULL) {
            uv_close((uv_handle_t *)poll, on_closed);
        }
        return 0;
    }
    if (poll == NULL) {
        poll = malloc(sizeof *poll);
        ensure(poll != NULL && uv_poll_init(link->timer.loop, poll, socket) == 0);
        poll->data = link;
        curl_multi_assign(link->multi, socket, poll);
        fcntl(socket, F_SETFD, FD_CLOEXEC); /* a command must not keep the connection open */
    }
    return uv_poll_start(
        poll, (what & CURL_POLL_IN ? UV_READABLE : 0) | (what & CURL_POLL_OUT ? UV_WRITABLE : 0),
        on_ready);
}

static int set_timer(CURLM *multi, long ms, void *ctx)
{
    struct link *link = ctx;
    (void)multi;
    uv_update_time(link->timer.loop);
    /* The loop counts whole milliseconds, and libcurl ignores a timer that comes early. */
    return ms < 0 ? uv_timer_stop(&link->timer)
                  : uv_timer_start(&link->timer, on_due, ms == 0 ? 0 : (uint64_t)ms + 2, 0);
}

struct link *link_new(uv_loop_t *loop, const struct nodes *nodes, int64_t patience_ms)
{
    struct link *link = malloc(sizeof *link);
    ensure(link != NULL && curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK);
    *link = (struct link){
        .timer.data = link,
        .multi = curl_multi_init(),
        .headers = curl_slist_append(NULL, "Content-Type: application/json"),
        .nodes = nodes,
        .pause = {.first_ms = PAUSE_FIRST_MS, .most_ms = PAUSE_MAX_MS},
        .patience_min_ms = patience_ms,
        .patience_ms = patience_ms,
    };
    ensure(link->multi != NULL && link->headers != NULL);
    memcpy(link->node, nodes->urls[0], sizeof link->node);
    uv_timer_init(loop, &link->timer);
    curl_multi_setopt(link->multi, CURLMOPT_SOCKETFUNCTION, watch_socket);
    curl_multi_setopt(link->multi, CURLMOPT_SOCKETDATA, link);
    curl_multi_setopt(link->multi, CURLMOPT_TIMERFUNCTION, set_timer);
    curl_multi_setopt(link->multi, CURLMOPT_TIMERDATA, link);
    return link;
}

void link_free(struct link *link)
{
    end_transfer(link, &link->transfers[0]);
    end_transfer(link, &link->transfers[1]);
    reminder_forget(&link->misses);
    curl_multi_cleanup(link->multi);
    curl_slist_free_all(link->headers);
    uv_close((uv_handle_t *)&link->timer, on_closed); /* the link begins with its timer */
}

/* ---- Requests ---- */

static size_t on_data(char *data, size_t size, size_t count, void *ctx)
{
    struct buf *answer = ctx;
    buf_append(answer, data, size * count);
    return answer->len > ANSWER_BYTES_MAX ? 0 : size * count;
}

void link_send(struct link *link, const struct link_request *request)
{
    char *url;
    link->request = *request;
    link->newest = 1 - link->newest;
    struct transfer *transfer = &link->transfers[link->newest];
    end_transfer(link, transfer);
    CURL *curl = transfer->curl = curl_easy_init();
    ensure(curl != NULL && asprintf(&url, "%s%s", link->node, request->path) > 0);
    curl_easy_setopt(curl, CURLOPT_URL, url);
    free(url);
    curl_easy_setopt(curl, CURLOPT_PATH_AS_IS, 1L);
    curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, request->method);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, link->headers);
    curl_easy_setopt(curl, CURLOPT_USERAGENT, "rosterctl/" ROSTER_VERSION);
    curl_easy_setopt(curl, CURLOPT_PROXY, "");
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_QUICK_EXIT, 1L);        /* never waits for a name server */
    curl_easy_setopt(curl, CURLOPT_DNS_CACHE_TIMEOUT, 1L); /* a pod comes back at another address */
    curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, (long)(request->wait_ms + link->patience_ms));
    curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, transfer->error);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_data);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, &transfer->answer);
    credentials_apply(curl);
    if (request->body != NULL) {
        char *text = json_dumps(request->body, JSON_COMPACT);
        ensure(text != NULL);
        curl_easy_setopt(curl, CURLOPT_COPYPOSTFIELDS, text);
        free(text);
    }
    ensure(curl_multi_add_handle(link->multi, curl) == CURLM_OK);
}

char *link_path(const char *before, const char *name, const char *after)
{
    char *path;
    char *escaped = curl_easy_escape(NULL, name, 0);
    ensure(escaped != NULL && asprintf(&path, "%s%s%s", before, escaped, after) > 0);
    curl_free(escaped);
    return path;
}
