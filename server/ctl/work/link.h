/* A connection to a node, for one request at a time. */
#ifndef CTL_WORK_LINK_H
#define CTL_WORK_LINK_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>
#include <uv.h>

struct link;

/* How a request ended. After LINK_LOST and LINK_TIMEOUT the connection cannot be used any more. */
enum link_end { LINK_REPLY, LINK_LOST, LINK_TIMEOUT };

/* Called once for each request, from the loop and never from inside link_send(). [response] is the
 * API's struct …_response, valid during the call, or NULL without LINK_REPLY. The function may
 * close the link. */
typedef void link_done(void *ctx, enum link_end end, const void *response);

struct link_request {
    int16_t api_key;
    int16_t version;
    const void *body; /* the API's struct …_request; only read during link_send() */
    int64_t timeout_ms;
    link_done *done;
    void *ctx;
};

/* Begins to connect; a request may be sent at once. */
struct link *link_open(uv_loop_t *loop, const struct sockaddr *address, const char *client_id);

/* done() of an unanswered request is not called any more. */
void link_close(struct link *link);

/* The request before must have been answered. */
void link_send(struct link *link, const struct link_request *request);

/* In place of link_send() on a new link: sends a request of HTTP. link_speaks_http() becomes true
 * when an answer of that protocol has come. */
void link_try_http(struct link *link);
bool link_speaks_http(const struct link *link);

#endif
