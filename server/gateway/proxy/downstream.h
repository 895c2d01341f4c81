/* The main loop's side of a client connection to a proxied broker. The main loop checks the
 * connection limits and resolves the broker's address. It then hands the socket to a proxy thread,
 * and logs any error that the thread reports.
 *
 * A connection is unauthenticated until its TLS handshake and SASL login are complete. If there are
 * too many, one of the oldest is evicted: the one whose source network has the most. */
#ifndef SERVER_GATEWAY_PROXY_DOWNSTREAM_H
#define SERVER_GATEWAY_PROXY_DOWNSTREAM_H

#include "rpc/kafka/client_info.h"
#include "server/gateway/listener/sasl_observer.h"
#include "server/gateway/proxy/broker_listener.h"
#include "server/gateway/rewrite/rewrite_heartbeat.h"

struct downstream {
    struct broker_listener *endpoint;
    LIST_ENTRY(downstream) in_endpoint;
    const struct config_listener *listener;
    struct address address;
    bool is_tls_done;
    bool is_unauthenticated;
    TAILQ_ENTRY(downstream) in_unauthenticated;

    int fd; /* until the session takes it */
    struct dns_lookup lookup;
    struct proxy_thread *thread;
    struct proxy_session *session; /* message target only; NULL during DNS lookup */
    bool is_closing;               /* MESSAGE_CLOSE has been sent */

    /* downstream_intercept.c */
    struct principal *principal; /* NULL: not authenticated yet */
    struct principal *counted;   /* for the per-user connection limit; may be NULL */
    struct sasl_observer observer;
    struct heartbeat_state heartbeat;
    struct client_info memo;
    struct buf request;
    struct intercept *intercept;
};

/* Takes ownership of [fd], which was accepted on a port of [endpoint]. */
void downstream_accept(struct broker_listener *endpoint,
                       size_t index,
                       int fd,
                       const struct sockaddr *from);
/* Handles a message from a proxy thread. */
void downstream_on_message(struct message *message);

/* [kind] is MESSAGE_CLOSE or MESSAGE_DRAIN. Without a session, frees the connection at once. */
void downstream_close(struct downstream *downstream, enum message_kind kind);
/* Closes the connection because of a client error, and logs [reason]. */
void downstream_reject(struct downstream *downstream, const char *reason);
/* Marks the client as authenticated. An empty [name] means ANONYMOUS. */
void downstream_set_principal(struct downstream *downstream, struct span name);
/* Applies the per-user connection limit after each login; closes the connection if exceeded. */
void downstream_count_user(struct downstream *downstream);
/* Writes a login to the audit log. [why] is the reason for a failure, or NULL on success. */
void downstream_audit(const struct downstream *downstream, const char *mechanism, const char *why);

#endif
