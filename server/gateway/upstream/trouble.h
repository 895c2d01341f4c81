/* What can go wrong between the gateway and Kafka, and the log line that says what to do. */
#ifndef SERVER_GATEWAY_UPSTREAM_TROUBLE_H
#define SERVER_GATEWAY_UPSTREAM_TROUBLE_H

#include "server/config/endpoint.h"
#include "server/system/hint.h"

enum trouble {
    TROUBLE_NONE,
    TROUBLE_NAME,      /* the host has no address */
    TROUBLE_CONNECT,   /* the connection was refused, or not made in time */
    TROUBLE_TLS,       /* the handshake has failed, mostly for a certificate */
    TROUBLE_PROTOCOL,  /* what the broker sends is not what gateway.security.protocol expects */
    TROUBLE_CLOSED,    /* the broker has ended the connection */
    TROUBLE_SILENT,    /* a reply has not come in time */
    TROUBLE_LARGE,     /* a reply is larger than its limit */
    TROUBLE_LOGIN,     /* the gateway's own login has failed */
    TROUBLE_DENIED,    /* the gateway's own user lacks a right */
    TROUBLE_VERSION,   /* the broker has none of the versions that a request may have */
    TROUBLE_NO_BROKER, /* no broker has this id, or Kafka names no coordinator */
    TROUBLE_ROSTER,    /* a node of Roster answers at the address */
    TROUBLES
};

/* One word for logs and JSON, such as "tls". */
const char *trouble_name(enum trouble trouble);
/* What the operator should do, as a sentence without quotes. */
const char *trouble_remedy(enum trouble trouble);

/* Logs kafka_trouble, once a minute for each broker and kind. [detail] may hold Kafka's words. */
void trouble_log(struct hints *hints,
                 int64_t now_ms,
                 enum trouble trouble,
                 const struct endpoint *broker,
                 const char *detail);

#endif
