/* Keeps the key set of sasl.oauthbearer.jwks.endpoint.url up to date. It fetches the set at the
 * start, at intervals, and when a token names a key that it lacks. If a fetch fails, the old set
 * stays. A copy in data.dir serves a node that starts while the provider is down. */
#ifndef SERVER_AUTH_JWKS_FETCHER_H
#define SERVER_AUTH_JWKS_FETCHER_H

#include "server/auth/download.h"
#include "server/auth/jwks.h"
#include "server/config/config.h"
#include "server/system/alarm.h"
#include "server/system/tasks/thread_pool.h"

struct jwks_fetcher {
    struct thread_pool_job job;
    struct thread_pool *threads;
    const struct config *config;
    struct download download;
    struct jwks *fetched; /* the result of the job */
    bool has_failed;      /* so [fetched] is the saved set, or NULL */
    int save_error;       /* an errno of the job */
    uint64_t saved_hash;
    struct jwks *keys; /* NULL: there are none yet */
    int64_t keys_ms;   /* when the fetch of [keys] began, by the loop's clock; 0: saved ones */
    int64_t began_ms;  /* when the last fetch began */
    uint64_t failures;
    bool is_fetching;
    struct alarm alarm;
    struct log_rate failure_log;
    void (*arrived)(void *ctx); /* [keys] was replaced */
    void *ctx;
};

/* The caller has set [threads], [config], [arrived] and [ctx]. False: [message] says why the node
 * cannot start. */
bool jwks_fetcher_open(struct jwks_fetcher *fetcher, char *message, size_t message_len);
/* Ends a fetch soon. Call this before thread_pool_close(), and jwks_fetcher_close() after it. */
void jwks_fetcher_stop(struct jwks_fetcher *fetcher);
void jwks_fetcher_close(struct jwks_fetcher *fetcher);

/* Fetches as soon as LOGIN_FETCH_PAUSE_MS allows. */
void jwks_fetcher_refresh(struct jwks_fetcher *fetcher);

#endif
