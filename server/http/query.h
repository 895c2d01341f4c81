/* The parameters of a request: "limit=100&after=…&prefix=…". */
#ifndef SERVER_HTTP_QUERY_H
#define SERVER_HTTP_QUERY_H

#include <stdint.h>

#include "rpc/base/arena.h"
#include "rpc/base/span.h"
#include "server/http/search.h"

struct route;

struct query {
    int32_t limit;      /* items of the page */
    uint64_t after[2];  /* `next` of the page before; zeros: the first page */
    struct span prefix; /* null if not given, like the others */
    struct span state;
    struct span type;
    struct span health;
    struct span topic;
    struct span group;
    struct span transactional_id;
    struct span shard;
    struct span cause;
    struct span member;
    struct span status;
    struct span sort;
    struct span cluster;
    const struct search *search; /* NULL: not given */
    bool is_named; /* a topic's shards go by name: without vacant numbers, and with parent_names */
    bool is_stale; /* the node that is asked responds from its own state */
    bool is_forced;
    bool wants_total;     /* the number of items on all pages */
    int64_t timestamp_ms; /* since 1970; -1: not given, like those below */
    int64_t version;
    int32_t wait_ms;
    int32_t restart_timeout_ms;
};

/* [text]: what follows the '?'. Returns false if a parameter is wrong; [*name] is then its name,
 * and [*error] says why. */
bool query_parse(struct query *query,
                 const struct route *route,
                 struct arena *arena,
                 struct span text,
                 const char **error,
                 struct span *name);

#endif
