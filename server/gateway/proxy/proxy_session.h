/* A client connection and its broker connection, on a proxy thread. downstream.h is the main loop's
 * side of the same client.
 *
 *   HANDSHAKING --> CONNECTING --> OPEN --> ENDED
 *
 * The client's TLS handshake comes first, so that a failed one costs the broker nothing. The
 * session connects to the broker before it reads a request, so that a dead broker's endpoint looks
 * dead. It then resets the connection: franz-go treats a clean close before the first response as a
 * configuration error, and fails its records.
 *
 * When the client half-closes, pending bytes are flushed and the broker connection is half-closed.
 * When the broker closes, pending bytes are flushed and the client connection is closed. */
#ifndef SERVER_GATEWAY_PROXY_PROXY_SESSION_H
#define SERVER_GATEWAY_PROXY_PROXY_SESSION_H

#include <stdatomic.h>

#include "server/gateway/client/dns_lookup.h"
#include "server/gateway/proxy/mailbox.h"
#include "server/gateway/proxy/proxy_socket.h"
#include "server/gateway/proxy/request_head.h"
#include "server/gateway/proxy/response_tail.h"
#include "server/system/alarm.h"

/* Why a session ended. */
enum proxy_session_end {
    SESSION_END_NORMAL,          /* closed by a peer or by the main loop */
    SESSION_END_IDLE,            /* the next four are client errors */
    SESSION_END_UNAUTHENTICATED, /* TLS and SASL timed out */
    SESSION_END_CLIENT_TLS,
    SESSION_END_REQUEST, /* too large, malformed or not allowed */
    SESSION_END_MEMORY,
    SESSION_END_PAUSE,   /* the node was frozen */
    SESSION_END_FILES,   /* no file descriptor for the broker connection */
    SESSION_END_CONNECT, /* this and the rest are broker errors */
    SESSION_END_BROKER_TLS,
    SESSION_END_RESPONSE, /* malformed or unsolicited response */
    SESSION_END_TIMEOUT,  /* no response to an intercepted request */
    SESSION_END_LARGE_RESPONSE
};

/* Bytes received from clients and from the broker, including TLS overhead. */
struct proxy_session_traffic {
    _Atomic uint64_t request_bytes, response_bytes;
};

/* Settings that the main loop copies for a session. */
struct proxy_session_config {
    void *downstream; /* the target of the session's messages */
    int fd;
    size_t listener;
    SSL_CTX *client_tls, *broker_tls; /* owned by the session; NULL: plaintext */
    bool is_crowded;                  /* its network has many unauthenticated connections */
    bool needs_login;
    char host[ENDPOINT_HOST_BYTES]; /* the broker's */
    bool checks_host;               /* TLS hostname verification */
    union dns_lookup_address address[DNS_LOOKUP_ADDRESSES];
    int addresses;
    struct proxy_session_traffic *traffic;
    int64_t request_bytes_max, unauthenticated_bytes_max, held_response_bytes_max, memory_bytes_max;
    int64_t login_ms, connect_ms, idle_ms, request_ms;
};

enum proxy_session_phase { SESSION_HANDSHAKING, SESSION_CONNECTING, SESSION_OPEN, SESSION_ENDED };
/* Where the intercepted request is, if there is one. */
enum proxy_session_intercept_state {
    SESSION_INTERCEPT_NONE,
    SESSION_INTERCEPT_AT_MAIN,
    SESSION_INTERCEPT_AT_BROKER
};

struct proxy_session {
    struct proxy_session_config config;
    struct proxy_thread *thread;
    LIST_ENTRY(proxy_session) link;
    struct proxy_socket client, broker;
    int open_sockets;
    enum proxy_session_phase phase;
    enum proxy_session_intercept_state intercept;
    bool is_authenticated;  /* false before and during a SASL exchange */
    bool has_login_timeout; /* until TLS and the first login are complete */
    bool is_draining;

    /* request_path.c */
    size_t request_left; /* bytes of the current request still to forward */
    bool is_stalled;     /* the next request waits for earlier responses */
    /* response_path.c */
    struct request_head in_flight[PROXY_IN_FLIGHT_MAX]; /* ring buffer */
    unsigned in_flight_first, in_flight_count;
    size_t response_left; /* bytes of the current response still to forward */
    bool is_scanning;     /* [tail] is parsing them */
    struct response_tail tail;

    struct alarm alarm;
    int64_t opened_ms, connect_began_ms, intercepted_ms, forwarded_ms, active_ms;
    int tried; /* broker addresses tried */
    int connect_errno;
    size_t intercepted_bytes; /* size of the frame that is at the main loop */
    size_t held;              /* bytes charged to the thread */
    enum proxy_session_end end;
    struct buf why;
};

/* Called on the main loop. Posting MESSAGE_OPEN then passes ownership to the thread. */
struct proxy_session *proxy_session_new(struct proxy_thread *thread,
                                        const struct proxy_session_config *config);
/* Handles a message from the main loop. MESSAGE_FREE frees the session. */
void proxy_session_on_message(struct message *message);

/* Closes both connections, and posts MESSAGE_ENDED later in the loop iteration. Further calls have
 * no effect. */
void proxy_session_end(struct proxy_session *session,
                       enum proxy_session_end end,
                       const char *format,
                       ...) __attribute__((format(printf, 3, 4)));
/* Copies a complete frame to the main loop, and pauses requests until it responds. */
void proxy_session_intercept(struct proxy_session *session,
                             enum message_kind kind,
                             struct span frame);

#endif
