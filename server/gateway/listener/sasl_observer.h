/* Observes a SASL exchange between a client and a broker, to learn whether the broker accepted the
 * client and as which user. Supports PLAIN, SCRAM, OAUTHBEARER, raw tokens after SaslHandshake v0,
 * and re-authentication (KIP-368).
 *
 * Pass it every request until the client is authenticated, and at least the SASL requests
 * afterwards. After SASL_OBSERVER_RELAY, pass it the response before the next request. Frames
 * include the length prefix. No clock or I/O. */
#ifndef SERVER_GATEWAY_LISTENER_SASL_OBSERVER_H
#define SERVER_GATEWAY_LISTENER_SASL_OBSERVER_H

#include "rpc/base/buf.h"
#include "server/config/config_listener.h"

enum sasl_observer_state {
    SASL_OBSERVER_NEW,
    SASL_OBSERVER_HANDSHAKING, /* SaslHandshake is in flight */
    SASL_OBSERVER_EXCHANGING,
    SASL_OBSERVER_ACCEPTED,
    SASL_OBSERVER_REJECTED /* final */
};

/* Initialize with zeros. */
struct sasl_observer {
    enum sasl_observer_state state;
    enum config_mechanism mechanism;
    /* The claimed user name, to be trusted only once accepted. Empty if the messages do not reveal
     * it, as with opaque or delegation tokens. A bearer token is parsed only after acceptance, so
     * that unauthenticated clients cannot make the main loop parse JSON. */
    struct buf name;
    int64_t ends_ms; /* session expiry on the caller's clock; INT64_MAX: never */
    const char *why; /* reason for the last CLOSE or RESPOND, for the log */

    struct buf bearer, claim; /* saved OAUTHBEARER message and name_claim */
    bool is_bare;             /* after SaslHandshake v0, messages have no Kafka header */
    int messages;             /* client messages in this exchange */
    int16_t version;
    int32_t correlation_id;
};

struct sasl_observer_config {
    unsigned mechanisms;    /* bit set of enum config_mechanism */
    const char *name_claim; /* the JWT claim with the user name */
};

enum sasl_observer_action {
    SASL_OBSERVER_RELAY,   /* part of the exchange: forward it unchanged */
    SASL_OBSERVER_OTHER,   /* serve it normally; before login, only ApiVersions */
    SASL_OBSERVER_RESPOND, /* unsupported mechanism: send [response] to the client */
    SASL_OBSERVER_CLOSE
};

void sasl_observer_close(struct sasl_observer *observer);

enum sasl_observer_action sasl_observer_request(struct sasl_observer *observer,
                                                const struct sasl_observer_config *rules,
                                                struct span frame,
                                                int64_t now_ms,
                                                struct buf *response);
/* Observes the broker's response, which the caller forwards unchanged. */
void sasl_observer_response(struct sasl_observer *observer, struct span frame, int64_t now_ms);

#endif
