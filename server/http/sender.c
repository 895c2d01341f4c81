#include "server/http/sender.h"

#include <arpa/inet.h>
#include <microhttpd.h>
#include <string.h>
#include <strings.h>

#include "rpc/errors.h"
#include "server/config/endpoint.h"
#include "server/http/answer.h"
#include "server/http/exchange.h"
#include "server/http/port.h"
#include "server/http/route.h"

static const char *header(const struct exchange *exchange, const char *name)
{
    return MHD_lookup_connection_value(exchange->connection, MHD_HEADER_KIND, name);
}

/* Whoever owns a name can let it lead to this node, and serve a page under the same name. To the
 * browser that page and this port are then one site. Nobody can do so with an address. */
static bool is_own_host(const struct exchange *exchange, const char *host)
{
    struct endpoint at;
    unsigned char address[sizeof(struct in6_addr)];
    struct span text = span_from_cstr(host);
    if (endpoint_parse(text, &at) != NULL && endpoint_parse_host(text, &at) != NULL) {
        return false;
    }
    return inet_pton(AF_INET, at.host, address) == 1 ||
           inet_pton(AF_INET6, at.host, address) == 1 || strcasecmp(at.host, "localhost") == 0 ||
           strcasecmp(at.host, exchange->port->options.advertised->host) == 0;
}

/* An origin is "scheme://host:port", or "null" for a page that has none. */
static bool is_own_origin(const struct exchange *exchange, const char *origin)
{
    const char *host = header(exchange, MHD_HTTP_HEADER_HOST);
    const char *mark = strstr(origin, "://");
    return mark != NULL && host != NULL && strcasecmp(mark + 3, host) == 0 &&
           is_own_host(exchange, host);
}

static bool is_from_other_site(const struct exchange *exchange)
{
    const char *origin = header(exchange, MHD_HTTP_HEADER_ORIGIN);
    const char *site = header(exchange, "Sec-Fetch-Site");
    return (origin != NULL && !is_own_origin(exchange, origin)) ||
           (site != NULL && strcasecmp(site, "same-origin") != 0 && strcasecmp(site, "none") != 0);
}

static bool is_json(const char *type)
{
    static const char json[] = "application/json";
    size_t len = sizeof json - 1;
    return type != NULL && strncasecmp(type, json, len) == 0 &&
           (type[len] == '\0' || strchr("; \t", type[len]) != NULL);
}

static bool has_body(const struct exchange *exchange)
{
    const char *length = header(exchange, MHD_HTTP_HEADER_CONTENT_LENGTH);
    return (length != NULL && strcmp(length, "0") != 0) ||
           header(exchange, MHD_HTTP_HEADER_TRANSFER_ENCODING) != NULL;
}

bool sender_is_refused(struct exchange *exchange)
{
    if (is_from_other_site(exchange)) {
        answer_error(exchange, MHD_HTTP_FORBIDDEN, KAFKA_INVALID_REQUEST,
                     "A browser has sent this request for a page of another site, so nothing was "
                     "changed. Make changes with rosterctl, or with a program that sends neither "
                     "Origin nor Sec-Fetch-Site.");
    } else if (exchange->route->kind != ROUTE_UPLOAD && route_has_body(exchange->route) &&
               has_body(exchange) && !is_json(header(exchange, MHD_HTTP_HEADER_CONTENT_TYPE))) {
        answer_error(exchange, MHD_HTTP_UNSUPPORTED_MEDIA_TYPE, KAFKA_INVALID_REQUEST,
                     "The body must be JSON and be declared as such. Send the header "
                     "\"Content-Type: application/json\".");
    }
    return exchange->is_answered;
}
