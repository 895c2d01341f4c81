#include "server/gateway/upstream/trouble.h"

#include <stdio.h>

/* In LOG_RATE_WINDOW_MS. A few dead brokers must not hide the line about a wrong password. */
enum { LINES_MAX = 50 };

static const struct {
    const char *name, *remedy;
} troubles[TROUBLES] = {
    [TROUBLE_NONE] = {"none", ""},
    [TROUBLE_NAME] = {"name",
                      "this node must be able to resolve gateway.bootstrap.servers and "
                      "the advertised.listeners of all brokers"},
    [TROUBLE_CONNECT] = {"connect",
                         "check that the broker runs, and that this node may reach its "
                         "address"},
    [TROUBLE_TLS] = {"tls",
                     "gateway.ssl.truststore.location must have the broker's authority, and "
                     "its certificate must name its host; if it asks for a certificate, set "
                     "gateway.ssl.keystore.location"},
    [TROUBLE_PROTOCOL] = {"protocol",
                          "gateway.security.protocol must be that of Kafka's listener "
                          "at this address"},
    [TROUBLE_CLOSED] = {"closed",
                        "unless the broker has stopped, read its log; if its listener "
                        "asks for logins, set gateway.security.protocol to match"},
    [TROUBLE_SILENT] = {"silent",
                        "check that the address is Kafka's; if so, check the broker's load and the "
                        "network, or raise gateway.request.timeout.ms"},
    [TROUBLE_LARGE] =
        {"large", "check that the address is Kafka's; if so, raise gateway.response.max.bytes"},
    [TROUBLE_LOGIN] = {"login",
                       "check gateway.sasl.mechanism, and gateway.sasl.username with "
                       "gateway.sasl.password, or gateway.sasl.token.file"},
    [TROUBLE_DENIED] = {"denied",
                        "give the gateway's user in Kafka Describe and Read on topics and groups, "
                        "Delete on groups, and Write on transactional ids"},
    [TROUBLE_VERSION] = {"version",
                         "the gateway needs Kafka 2.8 or later, and the address of a broker, not "
                         "of a controller"},
    [TROUBLE_NO_BROKER] = {"no-broker", "check that Kafka's brokers run"},
    [TROUBLE_ROSTER] = {"roster",
                        "gateway.bootstrap.servers must name Kafka's brokers, and no node of this "
                        "or another Roster"},
};

const char *trouble_name(enum trouble trouble)
{
    return troubles[trouble].name;
}

const char *trouble_remedy(enum trouble trouble)
{
    return troubles[trouble].remedy;
}

void trouble_log(struct hints *hints,
                 int64_t now_ms,
                 enum trouble trouble,
                 const struct endpoint *broker,
                 const char *detail)
{
    char address[ENDPOINT_HOST_BYTES + 16];
    snprintf(address, sizeof address, strchr(broker->host, ':') != NULL ? "[%s]:%u" : "%s:%u",
             broker->host, broker->port);
    uint32_t left_out;
    if (hint_is_due(hints, now_ms, trouble_name(trouble), span_from_cstr(address)) &&
        log_rate_pass(&hints->rate, LINES_MAX, now_ms, &left_out)) {
        struct log_sentence where;
        struct log_sentence reason;
        log_event(LOG_LEVEL_WARN, "kafka_trouble kind=%s broker=%s reason=\"%s\" remedy=\"%s\"",
                  trouble_name(trouble), log_sentence(&where, span_from_cstr(address)),
                  log_sentence(&reason, span_from_cstr(detail)), trouble_remedy(trouble));
    }
}
