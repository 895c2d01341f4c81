#include "server/ctl/client/parallel.h"

#include <malloc.h>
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
    STACK_BYTES = 1 << 20,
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

/* Returns false if the process is at a limit of threads or memory. */
static bool start_runner(struct runner *runner)
{
    pthread_attr_t attributes;
    ensure(pthread_attr_init(&attributes) == 0);
    ensure(pthread_attr_setstacksize(&attributes, STACK_BYTES) == 0);
    int error = pthread_create(&runner->thread, &attributes, run_jobs, runner);
    pthread_attr_destroy(&attributes);
    return error == 0;
}

void parallel_run(struct client *client, struct parallel_jobs jobs)
{
    mallopt(M_ARENA_MAX, 1); /* each thread's arena would reserve 64 MB of address space */
    struct pool pool = {.jobs = jobs};
    size_t count = min(jobs.count, jobs.threads);
    struct runner *runners = memory_new_array(count + 1, sizeof *runners);
    size_t started = 0;
    for (; started < count; started++) {
        runners[started] = (struct runner){.pool = &pool, .client = client_fork(client)};
        if (!start_runner(&runners[started])) {
            ensure(started > 0); /* the others do its share */
            client_join(client, runners[started].client);
            break;
        }
    }
    for (size_t i = 0; i < started; i++) {
        ensure(pthread_join(runners[i].thread, NULL) == 0);
        client_join(client, runners[i].client);
    }
    free(runners);
}

struct sending {
    struct parallel_batch batch;
    atomic_bool has_failed;
    pthread_mutex_t lock; /* of the two below, and for on_success() */
    bool *has_ended;      /* for each request */
    size_t announced_count;
};

/* An interrupt ends the process at once, so the successes do not wait for the last request. */
static void announce_in_order(struct sending *sending, size_t ended)
{
    const struct parallel_batch *batch = &sending->batch;
    ensure(pthread_mutex_lock(&sending->lock) == 0);
    sending->has_ended[ended] = true;
    while (sending->announced_count < batch->count &&
           sending->has_ended[sending->announced_count]) {
        size_t index = sending->announced_count++;
        if (batch->requests[index].is_sent && batch->requests[index].status == CTL_OK) {
            batch->on_success(batch->ctx, index);
        }
    }
    ensure(pthread_mutex_unlock(&sending->lock) == 0);
}

static void send_one(void *ctx, struct client *client, size_t index)
{
    struct sending *sending = ctx;
    struct parallel_request *request = &sending->batch.requests[index];
    if (!sending->has_failed) {
        json_t *response;
        request->is_sent = true;
        request->status = client_request_ignoring(client, request->method, request->path,
                                                  request->body, request->ignored_code, &response);
        json_decref(response);
    }
    if (request->status != CTL_OK) {
        sending->has_failed = true;
        request->error = ctl_errors_take();
        memcpy(request->error_code, client->code, sizeof request->error_code);
    }
    announce_in_order(sending, index);
}

void parallel_send(struct client *client, struct parallel_batch batch)
{
    struct sending sending = {
        .batch = batch,
        .lock = PTHREAD_MUTEX_INITIALIZER,
        .has_ended = memory_new_array(batch.count + 1, sizeof(bool)),
    };
    size_t senders = min(batch.count / REQUESTS_PER_SENDER, (size_t)SENDERS_MAX);
    parallel_run(client,
                 (struct parallel_jobs){batch.count, max(senders, (size_t)1), send_one, &sending});
    free(sending.has_ended);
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
