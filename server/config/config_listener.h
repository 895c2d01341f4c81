/* The security settings of one listener: a Kafka listener, the admin port or the workers' port.
 * Each has a security protocol and its own value of every LISTENER_INT and LISTENER_TEXT key in
 * config.def: listener.name.<name>.<key> if that is set, otherwise <key> (KIP-103).
 *
 * The same struct holds the settings of the peer port if it has a certificate (peer.<key>), and
 * those of the gateway's client connections to Kafka (gateway.<key>). */
#ifndef SERVER_CONFIG_CONFIG_LISTENER_H
#define SERVER_CONFIG_CONFIG_LISTENER_H

#include <stddef.h>
#include <stdint.h>

#include "server/config/endpoint.h"

#define CONFIG_LISTENER_PREFIX "listener.name."

/* Of SASL. */
enum config_mechanism {
    CONFIG_SCRAM_SHA_256,
    CONFIG_SCRAM_SHA_512,
    CONFIG_PLAIN,
    CONFIG_OAUTHBEARER,
    CONFIG_MECHANISMS /* how many; as a mechanism it is "unknown" */
};
const char *config_mechanism_name(enum config_mechanism mechanism);

struct config_listener {
    /* As in the key listeners, or "admin", "workers", "peers" or "gateway". NULL: no such
     * listener. */
    const char *name;
    size_t index;         /* index in config->listener */
    const char *host;     /* the advertised host */
    const char *protocol; /* PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL */
    bool has_tls;
    bool has_sasl;
    unsigned mechanisms; /* of a listener with SASL: a bit for each enum config_mechanism */
    /* As in Kafka, a listener with SASL takes ssl.client.auth only with its prefix. This says that
     * the plain key asks for certificates in vain. */
    bool ignores_client_auth;
    /* gateway.shared.host. Empty: it is not set, or does not apply to this listener. */
    char shared_host[ENDPOINT_HOST_BYTES];

    /* The texts belong to the configuration. A reload may replace them, so keep no pointer. */
#define SECTION(title)
#define EXPERIMENTAL_SECTION(title)
#define INT(field, key, initial, min, max, help)
#define TEXT(field, key, initial, help)
#define LISTENER_INT(field, key, initial, min, max, help) int64_t field;
#define LISTENER_TEXT(field, key, initial, help) const char *field;
#include "server/config/config.def"
#undef SECTION
#undef EXPERIMENTAL_SECTION
#undef INT
#undef TEXT
#undef LISTENER_INT
#undef LISTENER_TEXT
};

/* Whether clients reach Kafka's brokers through a load balancer in front of all nodes. */
static inline bool config_listener_has_shared_host(const struct config_listener *listener)
{
    return listener->shared_host[0] != '\0';
}

/* One key of the form listener.name.<name>.<key>. */
struct config_override {
    struct config_override *next;
    char listener[ENDPOINT_NAME_BYTES]; /* in lower case */
    const struct config_row *row;
    char *text; /* the value, also if it is a number */
    int64_t number;
};

#endif
