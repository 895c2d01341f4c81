/* The internal request that raises the feature level (state/records/feature_level.h; compare
 * KIP-584). It fails with OPERATION_NOT_ATTEMPTED unless every node supports the level. */
#ifndef SERVER_CORE_RAISE_LEVEL_H
#define SERVER_CORE_RAISE_LEVEL_H

#include <stddef.h>
#include <stdint.h>

/* The API key. The response is a struct request_error (request/response.h). */
enum { REQUEST_RAISE_LEVEL = 20100 };

struct raise_level_node {
    uint64_t id;
    bool is_up; /* a node that is down may come back with another build */
};

struct raise_level_request {
    int32_t level;
    struct raise_level_node *nodes; /* all nodes of the cluster */
    size_t nodes_count;
};

#endif
