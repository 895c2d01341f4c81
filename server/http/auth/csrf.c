#include "server/http/auth/csrf.h"

#include <arpa/inet.h>
#include <string.h>
#include <strings.h>

#include "rpc/kafka/errors.h"
#include "server/config/config.h"
#include "server/http/exchange.h"
#include "server/http/port.h"
#include "server/http/port_env.h"
#include "server/http/respond.h"
#include "server/http/route.h"

/* Nobody can register a name below these. Kubernetes has its services in svc and cluster.local. */
static const char private_names[] = "*.localhost,*.local,*.internal,*.svc,*.home.arpa";

/* A pattern is a name, or a star and the end of a name. */
static bool matches(struct span pattern, const char *name)
{
    size_t len = strlen(name);
    bool has_star = pattern.len > 0 && pattern.data[0] == '*';
    if (has_star && pattern.len - 1 <= len) {
        pattern = span_of(pattern.data + 1, pattern.len - 1);
        name += len - pattern.len;
        len = pattern.len;
    }
    return pattern.len == len && strncasecmp((const char *)pattern.data, name, len) == 0;
}

static bool is_listed(const char *patterns, const char *name)
{
    struct span list = span_from_cstr(patterns);
    for (struct span pattern; endpoint_next_item(&list, &pattern);) {
        if (matches(pattern, name)) {
            return true;
        }
    }
    return false;
}

static bool is_advertised(const struct config *config, const char *name)
{
    const char *http_hosts[] = {config->workers_redirect.host, config->admin_redirect.host,
                                config->workers.host, config->admin.host};
    for (size_t i = 0; i < sizeof http_hosts / sizeof http_hosts[0]; i++) {
        if (strcasecmp(name, http_hosts[i]) == 0) {
            return true;
        }
    }
    for (size_t i = 0; i < config->listeners_count; i++) {
        if (strcasecmp(name, config->advertised[i].at.host) == 0) {
            return true;
        }
    }
    for (size_t i = 0; i < config->peers_count; i++) {
        if (strcasecmp(name, config->peers[i].at.host) == 0) {
            return true;
        }
    }
    return false;
}

/* Validates the Host header, as a defense against DNS rebinding.
 *
 * The owner of a public name can point it at this node and serve a page under the same name. A
 * browser treats both as one origin, so the page could read and change anything. Only the Host
 * header distinguishes such requests.
 *
 * Whether [header] is an IP address, a name that cannot be registered, or a configured name. */
static bool host_is_allowed(const struct config *config, const char *header)
{
    if (header[0] == '[') { /* a browser sends this only for an IPv6 address */
        return true;
    }

    /* Neither the port nor the final dot of a fully qualified name is compared. */
    char name[sizeof config->admin.host];
    size_t len = strcspn(header, ":");
    if (len > 0 && header[len - 1] == '.') {
        len--;
    }
    if (len >= sizeof name) {
        return false;
    }
    memcpy(name, header, len);
    name[len] = '\0';

    struct in_addr address;
    bool is_single_label = strchr(name, '.') == NULL;
    if (is_single_label || inet_pton(AF_INET, name, &address) == 1) {
        return true;
    }
    if (is_advertised(config, name)) {
        return true;
    }
    return is_listed(private_names, name) || is_listed(config->http_allowed_hosts, name);
}

bool csrf_reject_host(struct exchange *exchange)
{
    const char *host = exchange->headers[HEADER_HOST]; /* every browser sends it */
    if (host == NULL || host_is_allowed(exchange->env->config, host)) {
        return false;
    }
    struct log_text shown;
    log_limited(
        &exchange->port->hosts, LOG_LEVEL_WARN,
        "unknown_host listener=%s host=%s client=%s advice=\"if the name is yours, add it to "
        "http.allowed.hosts\"",
        exchange->port->options.name, log_text(&shown, span_from_cstr(host)),
        exchange->client_host);
    respond_error(exchange, HTTP_STATUS_MISDIRECTED_REQUEST, KAFKA_INVALID_REQUEST,
                  "The host \"%.*s\" is not allowed, to prevent DNS rebinding. If the name is "
                  "yours, add it to http.allowed.hosts.",
                  (int)strcspn(host, ":"), host);
    return true;
}

/* An origin is "scheme://host:port", or "null" for a page that has none. */
static bool is_own_origin(const struct exchange *exchange, const char *origin)
{
    const char *host = exchange->headers[HEADER_HOST];
    const char *mark = strstr(origin, "://");
    if (mark == NULL || host == NULL) {
        return false;
    }
    return strcasecmp(mark + strlen("://"), host) == 0;
}

static bool is_from_other_site(const struct exchange *exchange)
{
    const char *origin = exchange->headers[HEADER_ORIGIN];
    if (origin != NULL && !is_own_origin(exchange, origin)) {
        return true;
    }

    const char *site = exchange->headers[HEADER_SEC_FETCH_SITE];
    if (site == NULL) {
        return false;
    }
    /* "none" means that the user has started the request, and not a page. */
    return strcasecmp(site, "same-origin") != 0 && strcasecmp(site, "none") != 0;
}

static bool is_media_type(const char *type, const char *expected)
{
    size_t len = strlen(expected);
    if (type == NULL || strncasecmp(type, expected, len) != 0) {
        return false;
    }
    /* Parameters may follow, such as "; charset=utf-8". */
    return type[len] == '\0' || strchr("; \t", type[len]) != NULL;
}

/* A browser sends neither type to another site without asking. Tools for PATCH use the second one
 * (RFC 7396). */
static bool is_json(const char *type)
{
    return is_media_type(type, "application/json") ||
           is_media_type(type, "application/merge-patch+json");
}

static bool has_body(const struct exchange *exchange)
{
    const char *length = exchange->headers[HEADER_CONTENT_LENGTH];
    bool has_length = length != NULL && strcmp(length, "0") != 0;
    return has_length || exchange->headers[HEADER_TRANSFER_ENCODING] != NULL;
}

static bool has_wrong_content_type(const struct exchange *exchange)
{
    bool takes_json = exchange->route->kind != ROUTE_UPLOAD && route_has_body(exchange->route);
    if (!takes_json || !has_body(exchange)) {
        return false;
    }
    return !is_json(exchange->headers[HEADER_CONTENT_TYPE]);
}

bool csrf_reject_write(struct exchange *exchange)
{
    if (is_from_other_site(exchange)) {
        respond_error(exchange, HTTP_STATUS_FORBIDDEN, KAFKA_INVALID_REQUEST,
                      "Cross-site request rejected. Nothing was changed. Make changes with "
                      "rosterctl, or with a program that sends neither Origin nor Sec-Fetch-Site.");
    } else if (has_wrong_content_type(exchange)) {
        respond_error(exchange, HTTP_STATUS_UNSUPPORTED_MEDIA_TYPE, KAFKA_INVALID_REQUEST,
                      "The body must be JSON. Send the header \"Content-Type: application/json\".");
    }
    return exchange->has_responded;
}
