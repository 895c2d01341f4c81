#include "server/gateway/client/upstream_error.h"

#include <stdio.h>

/* Per LOG_RATE_WINDOW_MS. High enough that a few dead brokers do not hide a wrong password. */
enum { LINES_MAX = 50 };

static const struct {
    const char *name, *remedy;
} errors[UPSTREAM_ERRORS] = {
    [UPSTREAM_ERROR_NONE] = {"none", ""},
    [UPSTREAM_ERROR_DNS] = {"dns",
                            "this node must be able to resolve gateway.bootstrap.servers and "
                            "the advertised.listeners of all brokers"},
    [UPSTREAM_ERROR_CONNECT] = {"connect",
                                "check that the broker is running, and that this node can reach "
                                "its address"},
    [UPSTREAM_ERROR_TLS] = {"tls",
                            "gateway.ssl.truststore.location must have the broker's CA, and its "
                            "certificate must match its host; if it asks for a certificate, set "
                            "gateway.ssl.keystore.location"},
    [UPSTREAM_ERROR_PROTOCOL] = {"protocol",
                                 "gateway.security.protocol must be that of Kafka's listener "
                                 "at this address"},
    [UPSTREAM_ERROR_CLOSED] = {"closed",
                               "unless the broker has stopped, read its log; if its listener "
                               "requires authentication, set gateway.security.protocol to match"},
    [UPSTREAM_ERROR_TIMEOUT] =
        {"timeout",
         "check that the address is Kafka's; if so, check the broker's load and the "
         "network, or raise gateway.request.timeout.ms"},
    [UPSTREAM_ERROR_TOO_LARGE] =
        {"too-large", "check that the address is Kafka's; if so, raise gateway.response.max.bytes"},
    [UPSTREAM_ERROR_LOGIN] = {"login",
                              "check gateway.sasl.mechanism, and gateway.sasl.username with "
                              "gateway.sasl.password, or gateway.sasl.token.file"},
    [UPSTREAM_ERROR_DENIED] =
        {"denied",
         "grant the gateway's user in Kafka Describe and Read on topics and groups, Delete on "
         "groups, and Write on transactional ids"},
    [UPSTREAM_ERROR_VERSION] =
        {"version",
         "the gateway needs Kafka 2.8 or later, and the address of a broker, not "
         "of a controller"},
    [UPSTREAM_ERROR_NO_BROKER] = {"no-broker", "check that Kafka's brokers are running"},
    [UPSTREAM_ERROR_ROSTER] =
        {"roster", "gateway.bootstrap.servers must list Kafka brokers, not Roster nodes"},
};

const char *upstream_error_name(enum upstream_error error)
{
    return errors[error].name;
}

const char *upstream_error_advice(enum upstream_error error)
{
    return errors[error].remedy;
}

void upstream_error_log(struct log_hints *hints,
                        int64_t now_ms,
                        enum upstream_error error,
                        const struct endpoint *broker,
                        const char *detail)
{
    char address[ENDPOINT_HOST_BYTES + 16];
    bool is_ipv6 = strchr(broker->host, ':') != NULL;
    snprintf(address, sizeof address, is_ipv6 ? "[%s]:%u" : "%s:%u", broker->host, broker->port);
    if (!log_hint_is_due(hints, now_ms, upstream_error_name(error), span_from_cstr(address))) {
        return;
    }
    uint32_t left_out;
    if (log_rate_pass(&hints->rate, LINES_MAX, now_ms, &left_out)) {
        struct log_sentence where;
        struct log_sentence reason;
        log_event(LOG_LEVEL_WARN, "upstream_error kind=%s broker=%s reason=\"%s\" advice=\"%s\"",
                  upstream_error_name(error), log_sentence(&where, span_from_cstr(address)),
                  log_sentence(&reason, span_from_cstr(detail)), upstream_error_advice(error));
    }
}
