/* The security protocol and the settings of each listener. */
#include <string.h>
#include <strings.h>

#include "server/config/config_check.h"

#define PROTOCOLS "PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL"
#define MAP "listener.security.protocol.map"

static bool is_named(struct span text, const char *name)
{
    return text.len == strlen(name) && strncasecmp((const char *)text.data, name, text.len) == 0;
}

/* Returns false if [name] is no protocol. */
static bool set_protocol(struct config_listener *listener, struct span name)
{
    static const char *const protocols[] = {"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"};
    for (size_t i = 0; i < sizeof protocols / sizeof protocols[0]; i++) {
        if (is_named(name, protocols[i])) {
            listener->protocol = protocols[i];
            listener->has_tls = strstr(protocols[i], "SSL") != NULL;
            listener->has_sasl = strstr(protocols[i], "SASL") != NULL;
            return true;
        }
    }
    return false;
}

static struct config_listener *find_listener(struct config *config, struct span name, size_t from)
{
    for (size_t i = from; i < config->listeners_count; i++) {
        if (is_named(name, config->listener[i].name)) {
            return &config->listener[i];
        }
    }
    return NULL;
}

/* Kafka's map often names listeners that a node does not have, so that is no error. */
static void read_map(struct config *config, struct buf *errors)
{
    struct span list = span_from_cstr(config->protocol_map);
    struct span item;
    while (endpoint_next_item(&list, &item)) {
        const uint8_t *colon = item.len == 0 ? NULL : memchr(item.data, ':', item.len);
        size_t len = colon == NULL ? 0 : (size_t)(colon - item.data);
        struct span name = endpoint_trim(span_of(item.data, len));
        struct span protocol =
            colon == NULL ? SPAN_EMPTY : endpoint_trim(span_of(colon + 1, item.len - len - 1));
        struct config_listener unused;
        if (name.len == 0 || !set_protocol(&unused, protocol)) {
            config_item_error(errors, MAP, item, "expected NAME:PROTOCOL, with " PROTOCOLS);
            continue;
        }
        for (struct config_listener *listener = find_listener(config, name, 0); listener != NULL;
             listener = find_listener(config, name, listener->index + 1)) {
            if (listener->protocol != NULL) {
                config_error(errors, MAP ": the listener %s is listed twice", listener->name);
            }
            set_protocol(listener, protocol);
        }
    }
}

/* A listener that is not named after a protocol defaults to PLAINTEXT. That is an error if its name
 * suggests TLS or SASL, or if there is a protocol map that omits it. */
static void protocol_from_name(const struct config *config,
                               struct config_listener *listener,
                               struct buf *errors)
{
    if (set_protocol(listener, span_from_cstr(listener->name))) {
        return;
    }
    set_protocol(listener, SPAN_LITERAL("PLAINTEXT"));
    if (config->protocol_map[0] != '\0' || strcasestr(listener->name, "SSL") != NULL ||
        strcasestr(listener->name, "TLS") != NULL || strcasestr(listener->name, "SASL") != NULL) {
        config_error(errors, MAP ": the listener %s is missing; add %s:PROTOCOL, with " PROTOCOLS,
                     listener->name, listener->name);
    }
}

static void add_port(struct config *config,
                     struct config_listener port,
                     const char *protocol,
                     struct buf *errors)
{
    if (protocol[0] == '\0') {
        protocol = config->listeners_count == 0 ? "PLAINTEXT" : config->listener[0].protocol;
    }
    if (!set_protocol(&port, span_from_cstr(protocol))) {
        config_error(errors, "%s.security.protocol: \"%.60s\": must be " PROTOCOLS, port.name,
                     protocol);
        set_protocol(&port, SPAN_LITERAL("PLAINTEXT"));
    }
    config->listener[port.index] = port;
}

static void check_override(struct config *config,
                           const struct config_override *override,
                           struct buf *errors)
{
    struct span name = span_from_cstr(override->listener);
    bool is_listener = find_listener(config, name, 0) != NULL;
    bool is_port = is_named(name, "admin") || is_named(name, "workers");
    if (is_listener == is_port) {
        config_error(errors, CONFIG_LISTENER_PREFIX "%s.%s: %s", override->listener,
                     override->row->key,
                     is_port ? "a listener and an HTTP port have this name; rename the listener"
                             : "unknown listener; expected a name from listeners, admin or "
                               "workers");
    }
}

static void fill_key(struct config *config,
                     struct config_listener *listener,
                     const struct config_row *row)
{
    const struct config_override *own = config_override(config, listener->name, row);
    void *field = (char *)listener + row->listener_offset;
    if (row->text == NULL) {
        *(int64_t *)field = own != NULL ? own->number : *config_number(config, row);
        return;
    }
    *(const char **)field = own != NULL ? own->text : *config_text(config, row);
    if (field == &listener->ssl_client_auth && listener->has_sasl) {
        listener->ignores_client_auth =
            own == NULL && strcasecmp(listener->ssl_client_auth, "none") != 0;
        listener->ssl_client_auth = own == NULL ? "none" : own->text;
    }
}

/* Uses [prefix]key or the default, never the unprefixed key: a CA that is trusted for clients must
 * not be trusted for peers or brokers. */
static void fill_from_prefix(struct config *config,
                             struct config_listener *listener,
                             const char *prefix)
{
    const struct config_row *end = config_rows + config_rows_count;
    size_t len = strlen(prefix);
    for (const struct config_row *row = config_rows; row < end; row++) {
        void *field = (char *)listener + row->listener_offset;
        if (row->listener_offset == 0) {
            continue;
        }
        if (row->text == NULL) {
            *(int64_t *)field = row->initial;
            continue;
        }
        *(const char **)field = row->text;
        for (const struct config_row *own = config_rows; own < end; own++) {
            if (own->key != NULL && strncmp(own->key, prefix, len) == 0 &&
                strcmp(own->key + len, row->key) == 0) {
                *(const char **)field = *config_text(config, own);
            }
        }
    }
}

static void add_peers(struct config *config)
{
    struct config_listener *listener = &config->listener[CONFIG_LISTENER_PEERS];
    *listener =
        (struct config_listener){.name = "peers", .index = CONFIG_LISTENER_PEERS, .host = ""};
    set_protocol(listener, SPAN_LITERAL("SSL"));
    for (size_t i = 0; i < config->peers_count; i++) {
        if (config->peers[i].id == (uint64_t)config->node_id) {
            listener->host = config->peers[i].at.host;
        }
    }
    fill_from_prefix(config, listener, "peer.");
    listener->ssl_client_auth = "required";
    listener->ssl_protocols = "TLSv1.3";
}

static void add_upstream(struct config *config, struct buf *errors)
{
    const char *protocol = config->gateway_protocol;
    add_port(config, (struct config_listener){.name = "gateway", .index = CONFIG_LISTENER_KAFKA},
             protocol[0] == '\0' ? "PLAINTEXT" : protocol, errors);
    fill_from_prefix(config, &config->listener[CONFIG_LISTENER_KAFKA], "gateway.");
}

void config_security_fill(struct config *config)
{
    for (size_t i = 0; i < CONFIG_LISTENER_PEERS; i++) {
        for (size_t k = 0; config->listener[i].name != NULL && k < config_rows_count; k++) {
            if (config_rows[k].listener_offset != 0) {
                fill_key(config, &config->listener[i], &config_rows[k]);
            }
        }
    }
}

static void check_client_auth(const struct config_listener *listener, struct buf *errors)
{
    const char *mode = listener->ssl_client_auth;
    if (listener->has_tls && strcasecmp(mode, "none") != 0 && strcasecmp(mode, "requested") != 0 &&
        strcasecmp(mode, "required") != 0) {
        config_error(errors,
                     "TLS of %s: ssl.client.auth=%.60s: must be none, requested or required",
                     listener->name, mode);
    }
}

void config_security_check(struct config *config, struct buf *errors)
{
    memset(config->listener, 0, sizeof config->listener);
    for (size_t i = 0; i < config->listeners_count; i++) {
        config->listener[i] = (struct config_listener){
            .name = config->bound[i].name, .index = i, .host = config->advertised[i].at.host};
    }
    read_map(config, errors);
    for (size_t i = 0; i < config->listeners_count; i++) {
        if (config->listener[i].protocol == NULL) {
            protocol_from_name(config, &config->listener[i], errors);
        }
    }
    if (config->has_admin) {
        struct config_listener port = {
            .name = "admin", .index = CONFIG_LISTENER_ADMIN, .host = config->admin_redirect.host};
        add_port(config, port, config->admin_protocol, errors);
    }
    if (config->has_workers) {
        struct config_listener port = {.name = "workers",
                                       .index = CONFIG_LISTENER_WORKERS,
                                       .host = config->workers_redirect.host};
        add_port(config, port, config->workers_protocol, errors);
    }
    if (config->peers_count > 1 && config->peer_ssl_keystore_location[0] != '\0') {
        add_peers(config);
    }
    if (config->gateway_servers[0] != '\0') {
        add_upstream(config, errors);
    }
    for (const struct config_override *at = config->overrides; at != NULL; at = at->next) {
        check_override(config, at, errors);
    }
    config_security_fill(config);
    for (size_t i = 0; i < CONFIG_LISTENER_PEERS; i++) {
        check_client_auth(&config->listener[i], errors);
    }
}
