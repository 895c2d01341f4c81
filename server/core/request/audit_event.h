/* One event of the audit log: who did what, on what, from where, and with which outcome.
 *
 * The coordinator emits an event with effects_audit(). The daemon writes one with
 * audit_log_write() (system/log/audit_log.h). Both copy what they keep. Texts may be any bytes that
 * a client has sent, and each may be left out. No field may hold a password, a key or a token. */
#ifndef SERVER_CORE_REQUEST_AUDIT_EVENT_H
#define SERVER_CORE_REQUEST_AUDIT_EVENT_H

#include <stdint.h>

#include "rpc/base/span.h"
#include "server/core/request/principal.h"

enum audit_kind {
    AUDIT_LOGIN,
    AUDIT_CREATE, /* these five are requests */
    AUDIT_READ,
    AUDIT_UPDATE,
    AUDIT_DELETE,
    AUDIT_REQUEST, /* any other request */
    AUDIT_START,   /* these three are actions of the node itself */
    AUDIT_STOP,
    AUDIT_NODE /* it has loaded a certificate, a secret or its settings, or made a backup */
};

enum audit_outcome {
    AUDIT_DONE,
    AUDIT_FAILED, /* also a wrong password, and a limit */
    AUDIT_DENIED, /* denied by the authorizer */
    AUDIT_UNKNOWN /* it may or may not have taken effect */
};

/* Longer strings are truncated. */
enum { AUDIT_NAME_BYTES = 256, AUDIT_MESSAGE_BYTES = 3072 };

struct audit_event {
    enum audit_kind kind;
    enum audit_outcome outcome;
    const struct principal *who; /* NULL: the node itself */
    struct span claimed;         /* the user name of a failed login */
    struct span listener;        /* the name of a listener, or "admin", "workers" or "peer" */
    struct span client;          /* the client id, or the User-Agent */
    struct span action;          /* "topic_created", "JoinGroup"; of a login, the mechanism */
    struct span resource_type;   /* "group" */
    struct span resource;        /* its name */
    struct span detail;          /* parameters of the request */
    struct span why;             /* the reason for a failure, or the matching ACL */
    int16_t error;               /* Kafka error code, or 0 */
    bool is_frequent;            /* deduplicated like logins and failures, even on success */
};

/* The bytes that audit_event_copy() needs for the texts. */
size_t audit_event_bytes(const struct audit_event *event);
/* Returns the event with its strings truncated and copied to [texts]. [who] is not copied. */
struct audit_event audit_event_copy(const struct audit_event *event, uint8_t *texts);

#endif
