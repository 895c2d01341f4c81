#include "server/ctl/client/parallel.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "server/ctl/client/attempt.h"

enum {
    SENDERS_MAX = 32,        /* half the default of admin.max.requests */
    REQUESTS_PER_SENDER = 8, /* fewer would not pay for its connection */
};

struct pool {
    struct parallel_jobs jobs;
    atomic_size_t taken_count;
};

struct runner {
    struct pool *pool;
    struct client *client;
    pthread_t thread;
};

static void *run_jobs(void *arg)
{
    const struct runner *runner = arg;
    struct pool *pool = runner->pool;
    ctl_errors_as_json();
    for (size_t i = pool->taken_count++; i < pool->jobs.count; i = pool->taken_count++) {
        pool->jobs.run(pool->jobs.ctx, runner->client, i);
    }
    return NULL;
}

void parallel_run(struct client *client, struct parallel_jobs jobs)
{
    struct pool pool = {.jobs = jobs};
    size_t count = min(jobs.count, jobs.threads);
    struct runner *runners = memory_new_array(count + 1, sizeof *runners);
    for (size_t i = 0; i < count; i++) {
        runners[i] = (struct runner){.pool = &pool, .client = client_fork(client)};
        ensure(pthread_create(&runners[i].thread, NULL, run_jobs, &runners[i]) == 0);
    }
    for (size_t i = 0; i < count; i++) {
        ensure(pthread_join(runners[i].thread, NULL) == 0);
        client_join(client, runners[i].client);
    }
    free(runners);
}

struct sending {
    struct parallel_request *requests;
    atomic_bool has_failed;
};

static void send_one(void *ctx, struct client *client, size_t index)
{
    struct sending *sending = ctx;
    struct parallel_request *request = &sending->requests[index];
    if (sending->has_failed) {
        return;
    }
    json_t *response;
    request->is_sent = true;
    request->status = client_request_ignoring(client, request->method, request->path, request->body,
                                              request->ignored_code, &response);
    json_decref(response);
    if (request->status != CTL_OK) {
        sending->has_failed = true;
        request->error = ctl_errors_take();
        memcpy(request->error_code, client->code, sizeof request->error_code);
    }
}

void parallel_send(struct client *client, struct parallel_request *requests, size_t count)
{
    struct sending sending = {.requests = requests};
    size_t senders = min(count / REQUESTS_PER_SENDER, (size_t)SENDERS_MAX);
    parallel_run(client,
                 (struct parallel_jobs){count, max(senders, (size_t)1), send_one, &sending});
}

void parallel_report(const struct parallel_request *request)
{
    if (request->error == NULL) {
        return;
    }
    ctl_errors_set_code(request->error_code);
    char *text = memory_strdup(json_string_value(request->error));
    char *rest = text;
    ctl_error("%s", strsep(&rest, "\n"));
    while (rest != NULL) {
        ctl_error_continue("%s", strsep(&rest, "\n"));
    }
    free(text);
}
