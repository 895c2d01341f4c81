/* Finds the coordinator as clients do: sends FindCoordinator to the nodes of the bootstrap list,
 * one after the other, until one names a coordinator.
 *
 * For this all members share one connection to each node. Each member sends its own requests over a
 * link of its own, from directory_take_link(). */
#ifndef TESTS_BENCHMARKS_LOADGEN_DIRECTORY_H
#define TESTS_BENCHMARKS_LOADGEN_DIRECTORY_H

#include <uv.h>

#include "rpc/base/span.h"
#include "tests/benchmarks/loadgen/link.h"

enum { DIRECTORY_NODES_MAX = 8 };

struct directory_node {
    struct sockaddr_in address;
    struct link *link; /* NULL: none open */
};

struct directory {
    uv_loop_t *loop;
    struct directory_node nodes[DIRECTORY_NODES_MAX];
    int nodes_count;
    int next;           /* whom to ask */
    struct link **idle; /* links that no member uses now */
    size_t idle_count;
    size_t idle_cap;
    unsigned timeout_ms; /* of one question */
};

/* [bootstrap]: "host:port,host:port", with hosts as numbers. Returns false if it is no such
 * list. */
bool directory_init(struct directory *directory,
                    uv_loop_t *loop,
                    const char *bootstrap,
                    unsigned timeout_ms);
void directory_close(struct directory *directory);

/* If [error] is 0, the coordinator is at [address]. Otherwise it is Kafka's error code, or -1 if
 * the node did not respond; the member asks again after a pause. */
typedef void directory_found(void *ctx, int error, const struct sockaddr_in *address);

struct directory_question {
    directory_found *found;
    void *ctx;
    struct directory_node *node; /* that was asked */
    struct link *link;           /* over this link */
};

/* The caller owns [question] and must keep it until found() was called, which happens later. */
void directory_ask(struct directory *directory,
                   struct directory_question *question,
                   struct span group);

/* Returns an idle link to the address, or a new one. */
struct link *directory_take_link(struct directory *directory, const struct sockaddr_in *address);
/* Gives the link back. It has nothing on it, and others may use it. */
void directory_give_link(struct directory *directory, struct link *link);

#endif
