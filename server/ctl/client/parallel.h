/* Many requests at once. The client blocks, so each thread of a pool has its own. */
#ifndef SERVER_CTL_CLIENT_PARALLEL_H
#define SERVER_CTL_CLIENT_PARALLEL_H

#include "server/ctl/client/client.h"

struct parallel_jobs {
    size_t count;
    size_t threads;
    /* Its errors are not printed, but collected for ctl_errors_take(). */
    void (*run)(void *ctx, struct client *client, size_t index);
    void *ctx;
};

/* Starts the jobs in their order, and returns when all have ended. */
void parallel_run(struct client *client, struct parallel_jobs jobs);

/* The first four are the arguments of client_request_ignoring(). */
struct parallel_request {
    const char *method;
    char *path;
    json_t *body;
    const char *ignored_code;

    bool is_sent;
    enum ctl_status status;
    json_t *error; /* of a failure; the caller frees it */
    char error_code[CLIENT_CODE_BYTES];
};

struct parallel_batch {
    struct parallel_request *requests;
    size_t count;
    /* Is called in the order of the requests, by one thread at a time. */
    void (*on_success)(void *ctx, size_t index);
    void *ctx;
};

/* Sends the requests, and discards their responses. None is started after one has failed. A few
 * requests are sent one by one; otherwise they must not depend on each other. */
void parallel_send(struct client *client, struct parallel_batch batch);
/* Reports the error of a request that has failed, as client_request() would have. */
void parallel_report(const struct parallel_request *request);

#endif
