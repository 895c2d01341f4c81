/* Keeps the key set of sasl.oauthbearer.jwks.endpoint.url up to date. It fetches the set at the
 * start, at intervals, and when a token names a key that it lacks. If a fetch fails, the old set
 * stays. */
#ifndef SERVER_LOGIN_KEY_SOURCE_H
#define SERVER_LOGIN_KEY_SOURCE_H

#include "server/config/config.h"
#include "server/login/download.h"
#include "server/login/key_set.h"
#include "server/system/alarm.h"
#include "server/system/threads.h"

struct key_source {
    struct threads_job job;
    struct threads *threads;
    const struct config *config;
    struct download download;
    struct key_set *fetched; /* the result of the job */
    struct key_set *keys;    /* NULL: no fetch has succeeded yet */
    int64_t keys_ms;         /* when the fetch of [keys] began, by the loop's clock */
    int64_t began_ms;        /* when the last fetch began */
    uint64_t failures;
    bool is_fetching;
    struct alarm alarm;
    struct log_rate complaints;
    void (*arrived)(void *ctx); /* a fetch has succeeded */
    void *ctx;
};

/* The caller has set [threads], [config], [arrived] and [ctx]. False: [message] says why the node
 * cannot start. */
bool key_source_open(struct key_source *source, char *message, size_t message_len);
/* Ends a fetch soon. Call this before threads_close(), and key_source_close() after it. */
void key_source_stop(struct key_source *source);
void key_source_close(struct key_source *source);

/* Fetches as soon as LOGIN_FETCH_PAUSE_MS allows. */
void key_source_ask(struct key_source *source);

#endif
