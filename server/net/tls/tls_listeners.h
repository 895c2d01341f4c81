/* The current TLS context of each listener. Every ssl.reload.interval.ms, a thread checks the
 * certificate files. If they have changed, new connections get a new context. If loading fails, the
 * old one stays in use.
 *
 * Without a TLS listener, this module uses neither OpenSSL nor threads. */
#ifndef SERVER_NET_TLS_TLS_LISTENERS_H
#define SERVER_NET_TLS_TLS_LISTENERS_H

#include <stdio.h>

#include "server/config/config.h"
#include "server/net/tls/tls_context.h"
#include "server/net/tls/tls_session.h"
#include "server/system/alarm.h"
#include "server/system/tasks/thread_pool.h"

struct principal;

/* The files of a listener as stat() shows them. */
struct tls_stamp {
    int64_t numbers[3][4]; /* for each file: inode, size, and ctime in seconds and nanoseconds */
};

struct tls_listener {
    struct tls_listeners *listeners;
    const struct config_listener *config;
    SSL_CTX *context; /* NULL: the listener has no TLS. A reload replaces it, so keep no pointer. */
    struct tls_info info;
    uint64_t reloads, reloads_failed;
    uint64_t handshakes, handshakes_failed; /* tls_handshake.h counts these */
    struct log_rate failures, plaintext_clients;

    struct tls_stamp stamp;    /* at the last try to load */
    uint64_t is_stale;         /* 1: that try has failed */
    struct tls_reload *reload; /* the running job, or NULL */
    bool must_load;            /* reload even if the files are unchanged */
};

struct tls_listeners {
    const struct config *config;
    struct thread_pool *threads;
    struct tls_listener listener[CONFIG_LISTENER_SLOTS]; /* as config->listener */
    struct alarm alarm;
    bool has_any;
};

/* Loads all contexts. If one fails, returns false, and [message] says why and what to do. */
bool tls_listeners_open(struct tls_listeners *listeners,
                        const struct config *config,
                        struct thread_pool *threads,
                        char *message,
                        size_t message_len);
/* Call this before thread_pool_close(). Sessions may live on. */
void tls_listeners_close(struct tls_listeners *listeners);
/* Reloads all contexts in the thread pool. Call this after a configuration reload. */
void tls_listeners_reload(struct tls_listeners *listeners);
/* For --check-config: appends to [errors] what would keep a node from starting, and prints what it
 * would warn of. */
void tls_listeners_check(const struct config *config, struct buf *errors, FILE *warnings);

/* Writes the audit event of a TLS authentication. [failure] is NULL on success. */
void tls_listeners_audit(const struct tls_listener *listener,
                         const struct principal *who,
                         const char *failure);
/* Logs that [client] sent a TLS handshake to a plaintext listener. */
void tls_listeners_log_unexpected(const struct config_listener *listener,
                                  struct log_rate *rate,
                                  const char *client);

#endif
