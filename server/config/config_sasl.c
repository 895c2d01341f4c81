/* The keys of SASL and of tokens. */
#include <string.h>

#include "server/config/config_check.h"

#define URL "sasl.oauthbearer.jwks.endpoint.url"

const char *config_mechanism_name(enum config_mechanism mechanism)
{
    static const char *const names[] = {"SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN", "OAUTHBEARER",
                                        "unknown"};
    return names[mechanism];
}

enum config_mechanism config_mechanism_find(struct span name)
{
    for (enum config_mechanism i = 0; i < CONFIG_MECHANISMS; i++) {
        if (span_equal(name, span_from_cstr(config_mechanism_name(i)))) {
            return i;
        }
    }
    return CONFIG_MECHANISMS;
}

/* On a gateway listener, Kafka validates the tokens. */
static bool accepts_tokens(const struct config *config, const struct config_listener *listener)
{
    return config->jwks_url[0] != '\0' || config->gateway.ports[listener->index].count > 0;
}

/* PLAIN and OAUTHBEARER transmit the secret, so without TLS they must be enabled explicitly. */
static unsigned default_mechanisms(const struct config *config,
                                   const struct config_listener *listener)
{
    unsigned mechanisms = (1U << CONFIG_SCRAM_SHA_256) | (1U << CONFIG_SCRAM_SHA_512);
    if (listener->has_tls) {
        mechanisms |= 1U << CONFIG_PLAIN;
        if (accepts_tokens(config, listener)) {
            mechanisms |= 1U << CONFIG_OAUTHBEARER;
        }
    }
    return mechanisms;
}

static void read_mechanisms(const struct config *config,
                            struct config_listener *listener,
                            struct buf *errors)
{
    struct span list = span_from_cstr(listener->sasl_mechanisms);
    for (struct span item; endpoint_next_item(&list, &item);) {
        enum config_mechanism mechanism = config_mechanism_find(item);
        if (mechanism == CONFIG_MECHANISMS) {
            config_item_error(errors, "sasl.enabled.mechanisms", item,
                              "must be SCRAM-SHA-256, SCRAM-SHA-512, PLAIN or OAUTHBEARER");
        } else if (mechanism == CONFIG_OAUTHBEARER && !accepts_tokens(config, listener)) {
            config_item_error(errors, "sasl.enabled.mechanisms", item, "it requires " URL);
        }
        listener->mechanisms |= 1U << mechanism;
    }
    if (listener->mechanisms == 0) {
        listener->mechanisms = default_mechanisms(config, listener);
    }
}

static bool begins_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

static void check_tokens(const struct config *config, struct buf *errors)
{
    const char *url = config->jwks_url;
    if (url[0] == '\0') {
        return;
    }

    bool is_remote = begins_with(url, "https://") || begins_with(url, "http://");
    if (!is_remote && !begins_with(url, "file:/")) {
        config_error(errors, URL ": must begin with https://, http:// or file:/");
    }
    bool has_token = config->jwks_token_file[0] != '\0';
    if (has_token && !begins_with(url, "https://")) {
        config_error(errors, "sasl.oauthbearer.jwks.token.file: requires https:// in " URL);
    }

    /* The expected issuer defaults to that of the node's own token. */
    bool knows_issuer = config->token_issuer[0] != '\0' || has_token;
    if (!knows_issuer || config->token_audience[0] == '\0') {
        config_error(errors, URL
                     ": set sasl.oauthbearer.expected.issuer and "
                     "sasl.oauthbearer.expected.audience, too; otherwise a token for any other "
                     "service of this provider would be accepted");
    }
}

void config_sasl_check(struct config *config, struct buf *errors)
{
    for (size_t i = 0; i < config->listeners_count; i++) {
        if (config->listener[i].has_sasl) {
            read_mechanisms(config, &config->listener[i], errors);
        }
    }
    check_tokens(config, errors);
    bool overwrites = strcmp(config->bootstrap_overwrite, "true") == 0;
    if (!overwrites && strcmp(config->bootstrap_overwrite, "false") != 0) {
        config_error(errors, "scram.bootstrap.overwrite: must be true or false");
    } else if (overwrites && config->bootstrap_file[0] == '\0') {
        config_error(errors, "scram.bootstrap.overwrite: requires scram.bootstrap.file");
    }
}
