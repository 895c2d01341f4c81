/* Requests to the workers' port of the leader, by libcurl inside our loop.
 *
 * The link remembers whom to ask: the node that answered last, the one that a redirection has
 * named, or the next one of --bootstrap. It repeats nothing itself, because a promise counts from
 * the sending of the very beat that was accepted. */
#ifndef CTL_WORK_LINK_H
#define CTL_WORK_LINK_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "server/ctl/nodes.h"

struct link;

/* Valid during done(). */
struct link_answer {
    long status;         /* 0: no leader has answered; ask again after pause_ms */
    json_t *body;        /* NULL: there was no JSON */
    const char *node;    /* the URL of the node that was asked */
    const char *message; /* of an error, fit for a log line */
    int64_t pause_ms;
    bool was_closed; /* the node closed the connection without a word */
};

struct link_request {
    const char *method;
    const char *path;
    const json_t *body; /* NULL: none */
    int64_t wait_ms;    /* how long the node may hold the answer */
    /* Called from the loop, and never from inside link_send(). It must not call the link. */
    void (*done)(void *ctx, const struct link_answer *answer);
    void *ctx;
};

/* Borrows [nodes]. A node has [patience_ms] for an answer, and up to four times as long after nodes
 * have been late. */
struct link *link_new(uv_loop_t *loop, const struct nodes *nodes, int64_t patience_ms);
/* The loop must run once more afterwards. */
void link_free(struct link *link);

/* Copies [request]. If the request before has no answer yet, its done() is not called any more. */
void link_send(struct link *link, const struct link_request *request);

/* Returns [before], the escaped [name] and [after] as one string, which the caller frees. */
char *link_path(const char *before, const char *name, const char *after);

#endif
