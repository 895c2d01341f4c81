/* A proxy worker thread: an event loop that runs the sessions assigned to it by the main loop. It
 * has a lower priority than the main loop, and neither reads the configuration nor logs. */
#ifndef SERVER_GATEWAY_PROXY_PROXY_THREAD_H
#define SERVER_GATEWAY_PROXY_PROXY_THREAD_H

#include "server/gateway/proxy/proxy_session.h"
#include "server/gateway/rewrite/broker_map.h"

/* State shared by all proxy threads. */
struct proxy_threads {
    struct mailbox main;
    size_t count;
    int64_t pause_max_ms;
    _Atomic size_t held; /* bytes buffered by all sessions */
};

struct proxy_thread {
    /* Owned by the main loop. */
    pthread_t handle;
    size_t downstreams;

    struct mailbox mailbox;
    struct proxy_threads *all;

    /* Owned by the thread. */
    struct proxy_socket_context context;
    struct broker_map *broker_map;
    LIST_HEAD(, proxy_session) sessions;
    size_t held; /* bytes buffered by its sessions */
    struct alarm tick;
    int64_t ran_ms; /* time of the last proxy_thread_check_pause() */
};

/* Starts the thread. */
struct proxy_thread *proxy_thread_new(struct proxy_threads *all);
/* Ends all sessions and joins the thread. The caller must then drain the main mailbox before
 * proxy_thread_free(), because handling those messages posts to this thread's mailbox. */
void proxy_thread_stop(struct proxy_thread *thread);
void proxy_thread_free(struct proxy_thread *thread);

/* Records that the session now buffers [held] bytes. Above half of queued.max.bytes, reads become
 * small. Above the limit, a thread that exceeds its fair share ends its largest session, which may
 * be this one. */
void proxy_thread_charge(struct proxy_session *session, size_t held);

/* Ends all sessions if the thread has not run for gateway.pause.max.ms. Call it before forwarding.
 *
 * A frozen broker loses its partitions, and so rejects the requests that have waited for it. A
 * frozen node's broker still leads, and clients have gone on through other nodes. An old Produce
 * would then break its producer's sequence, an old commit rewind its group, and an old EndTxn end a
 * later transaction. */
void proxy_thread_check_pause(struct proxy_thread *thread);

#endif
