/* The security protocol and the settings of each listener. */
#include <string.h>
#include <strings.h>

#include "rpc/base/span_split.h"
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
        struct span rest = item;
        struct span name = span_take_until(&rest, ':');
        name = endpoint_trim(name);
        struct span protocol = endpoint_trim(rest);
        struct config_listener unused;
        bool is_protocol = set_protocol(&unused, protocol);
        if (name.len == 0 || !is_protocol) {
            config_item_error(errors, MAP, item, "expected NAME:PROTOCOL, with " PROTOCOLS);
            continue;
        }

        /* The map ignores letter case, so one name may match several listeners. */
        for (struct config_listener *listener = find_listener(config, name, 0); listener != NULL;
             listener = find_listener(config, name, listener->index + 1)) {
            if (listener->protocol != NULL) {
                config_error(errors, MAP ": the listener %s is listed twice", listener->name);
            }
            set_protocol(listener, protocol);
        }
    }
}

static bool suggests_security(const char *name)
{
    return strcasestr(name, "SSL") != NULL || strcasestr(name, "TLS") != NULL ||
           strcasestr(name, "SASL") != NULL;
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
    if (config->protocol_map[0] != '\0' || suggests_security(listener->name)) {
        config_error(errors, MAP ": the listener %s is missing; add %s:PROTOCOL, with " PROTOCOLS,
                     listener->name, listener->name);
    }
}

static void add_port(struct config *config,
                     struct config_listener port,
                     const char *protocol,
                     struct buf *errors)
{
    /* An HTTP port follows the first listener, so that securing that one leaves no port open. */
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
    /* The name must mean exactly one of the two. */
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

    /* As in Kafka, a listener with SASL takes ssl.client.auth only with its own prefix. */
    if (field == &listener->ssl_client_auth && listener->has_sasl) {
        listener->ignores_client_auth =
            own == NULL && strcasecmp(listener->ssl_client_auth, "none") != 0;
        listener->ssl_client_auth = own == NULL ? "none" : own->text;
    }
}

/* The value of the row's key with [prefix], or the row's default if no such key is defined. */
static const char *prefixed_text(struct config *config,
                                 const char *prefix,
                                 const struct config_row *row)
{
    size_t len = strlen(prefix);
    for (size_t i = 0; i < config_rows_count; i++) {
        const char *key = config_rows[i].key;
        bool has_prefix = key != NULL && strncmp(key, prefix, len) == 0;
        if (has_prefix && strcmp(key + len, row->key) == 0) {
            return *config_text(config, &config_rows[i]);
        }
    }
    return row->text;
}

/* Uses [prefix]key or the default, never the unprefixed key: a CA that is trusted for clients must
 * not be trusted for peers or brokers. */
static void fill_from_prefix(struct config *config,
                             struct config_listener *listener,
                             const char *prefix)
{
    for (size_t i = 0; i < config_rows_count; i++) {
        const struct config_row *row = &config_rows[i];
        void *field = (char *)listener + row->listener_offset;
        if (row->listener_offset == 0) {
            continue;
        }
        if (row->text == NULL) {
            *(int64_t *)field = row->initial;
        } else {
            *(const char **)field = prefixed_text(config, prefix, row);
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
    /* The slots from the peers' on take no unprefixed key: see fill_from_prefix(). */
    for (size_t i = 0; i < CONFIG_LISTENER_PEERS; i++) {
        if (config->listener[i].name == NULL) {
            continue;
        }
        for (size_t k = 0; k < config_rows_count; k++) {
            if (config_rows[k].listener_offset != 0) {
                fill_key(config, &config->listener[i], &config_rows[k]);
            }
        }
    }
}

static bool is_required(const char *client_auth)
{
    return strcasecmp(client_auth, "required") == 0;
}

static bool is_client_auth(const char *text)
{
    return is_required(text) || strcasecmp(text, "requested") == 0 || strcasecmp(text, "none") == 0;
}

/* Whether the listener has the key without a prefix. fill_key() does not copy a value. */
static bool inherits_client_auth(const struct config *config,
                                 const struct config_listener *listener)
{
    return listener->ssl_client_auth == config->ssl_client_auth;
}

static void check_own_client_auth(const struct config *config,
                                  const struct config_listener *listener,
                                  struct buf *errors)
{
    const char *mode = listener->ssl_client_auth;
    if (listener->has_tls) {
        if (!is_client_auth(mode)) {
            config_error(errors,
                         "TLS of %s: ssl.client.auth=%.60s: must be none, requested or required",
                         listener->name, mode);
        }
    } else if (is_required(mode) && !inherits_client_auth(config, listener)) {
        config_error(errors,
                     "ssl.client.auth=required cannot apply to %s, whose protocol %s has no TLS; "
                     "use SSL or SASL_SSL there, or remove the key",
                     listener->name, listener->protocol);
    }
}

/* A demand for certificates that has no effect would admit clients without one. */
static void check_client_auth(const struct config *config, struct buf *errors)
{
    bool is_applied = false;
    for (size_t i = 0; i < CONFIG_LISTENER_PEERS; i++) {
        const struct config_listener *listener = &config->listener[i];
        if (listener->name != NULL) {
            check_own_client_auth(config, listener, errors);
            is_applied |= listener->has_tls && inherits_client_auth(config, listener);
        }
    }
    if (is_applied) {
        return;
    }
    if (is_required(config->ssl_client_auth)) {
        config_error(errors,
                     "ssl.client.auth=required applies to no listener: without a prefix, it is "
                     "only for the protocol SSL. Remove it, and set " CONFIG_LISTENER_PREFIX
                     "NAME.ssl.client.auth=required for each listener with SASL_SSL that needs "
                     "certificates, including admin and workers");
    } else if (!is_client_auth(config->ssl_client_auth)) {
        config_error(errors, "ssl.client.auth=%.60s: must be none, requested or required",
                     config->ssl_client_auth);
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

    /* The other ports come second, since HTTP ports default to the first listener's protocol. */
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

    /* The settings come last, since ssl.client.auth depends on the protocol. */
    for (const struct config_override *at = config->overrides; at != NULL; at = at->next) {
        check_override(config, at, errors);
    }
    config_security_fill(config);
    check_client_auth(config, errors);
}
