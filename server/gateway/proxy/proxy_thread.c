#include "server/gateway/proxy/proxy_thread.h"

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"

/* Not uv_now(), which would miss a pause in the middle of a loop iteration. */
static int64_t precise_clock_ms(void)
{
    return (int64_t)(uv_hrtime() / 1000000);
}

void proxy_thread_check_pause(struct proxy_thread *thread)
{
    int64_t now_ms = precise_clock_ms();
    int64_t pause_ms = now_ms - thread->ran_ms;
    thread->ran_ms = now_ms;
    if (pause_ms <= thread->all->pause_max_ms) {
        return;
    }
    while (!LIST_EMPTY(&thread->sessions)) {
        proxy_session_end(LIST_FIRST(&thread->sessions), SESSION_END_PAUSE,
                          "the node has not run for %lld ms, which exceeds gateway.pause.max.ms",
                          (long long)pause_ms);
    }
}

static void on_tick(void *ctx)
{
    struct proxy_thread *thread = ctx;
    proxy_thread_check_pause(thread);
    alarm_schedule(&thread->tick, (int64_t)uv_now(&thread->context.loop) + PROXY_TICK_MS);
}

static void on_message(void *ctx, struct message *message)
{
    struct proxy_thread *thread = ctx;
    proxy_thread_check_pause(thread);
    if (message->kind == MESSAGE_BROKER_MAP) {
        broker_map_release(thread->broker_map);
        thread->broker_map = message->target;
    } else if (message->kind == MESSAGE_QUIT) {
        while (!LIST_EMPTY(&thread->sessions)) {
            proxy_session_end(LIST_FIRST(&thread->sessions), SESSION_END_NORMAL,
                              "the node is shutting down");
        }
        alarm_close(&thread->tick);
        thread_pool_close(&thread->context.handshakes);
        /* This lets the loop end, while the mailbox stays open for MESSAGE_FREE. */
        uv_unref((uv_handle_t *)&thread->mailbox.wakeup.poll);
    } else {
        proxy_session_on_message(message);
    }
}

static void *thread_main(void *ctx)
{
    struct proxy_thread *thread = ctx;
    thread_deprioritize();
    on_tick(thread);
    uv_run(&thread->context.loop, UV_RUN_DEFAULT);
    return NULL;
}

struct proxy_thread *proxy_thread_new(struct proxy_threads *all)
{
    struct proxy_thread *thread = memory_new(sizeof *thread);
    ensure(uv_loop_init(&thread->context.loop) == 0);
    thread->all = all;
    thread->ran_ms = precise_clock_ms();
    alarm_init(&thread->tick, &thread->context.loop, on_tick, thread);
    mailbox_init(&thread->mailbox, &thread->context.loop, on_message, thread);
    /* This loop already has a low priority. A still lower one would starve the handshakes. */
    thread_pool_init(&thread->context.handshakes, &thread->context.loop, 1, THREAD_POOL_AS_LOOP);
    thread->handle = thread_spawn(thread_main, thread, "records");
    return thread;
}

void proxy_thread_stop(struct proxy_thread *thread)
{
    mailbox_post(&thread->mailbox, (struct message){.kind = MESSAGE_QUIT});
    ensure(pthread_join(thread->handle, NULL) == 0);
}

void proxy_thread_free(struct proxy_thread *thread)
{
    mailbox_close(&thread->mailbox);
    uv_run(&thread->context.loop, UV_RUN_DEFAULT);
    ensure(uv_loop_close(&thread->context.loop) == 0);
    pipe_pool_close(&thread->context.pipes);
    broker_map_release(thread->broker_map);
    free(thread);
}

static struct proxy_session *largest_session(const struct proxy_thread *thread)
{
    struct proxy_session *largest = LIST_FIRST(&thread->sessions);
    struct proxy_session *each;
    LIST_FOREACH (each, &thread->sessions, link) {
        if (each->held > largest->held) {
            largest = each;
        }
    }
    return largest;
}

void proxy_thread_charge(struct proxy_session *session, size_t held)
{
    struct proxy_thread *thread = session->thread;
    struct proxy_threads *all = thread->all;
    size_t limit = (size_t)session->config.memory_bytes_max;
    bool has_grown = held > session->held;
    if (held != session->held) {
        thread->held += held - session->held;
        all->held += held - session->held;
        session->held = held;
    }
    thread->context.is_short_of_memory = all->held > limit / 2;

    /* Ending a session calls this function again, which then stops here. */
    if (!has_grown) {
        return;
    }
    while (all->held > limit && thread->held > limit / all->count) {
        struct proxy_session *largest = largest_session(thread);
        proxy_session_end(largest, SESSION_END_MEMORY,
                          "queued.max.bytes is exhausted, and it holds %zu bytes", largest->held);
    }
}
