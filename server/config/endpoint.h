/* Addresses in the form in which the configuration has them.
 *
 *   endpoint    host:port, with brackets around an IPv6 address   db1.example:9093  [::1]:9093
 *   listener    NAME://host:port, where the host may be empty     INTERNAL://:9092
 *   peer        id@host:port                                      3@[fd00::3]:9093 */
#ifndef SERVER_ENDPOINT_H
#define SERVER_ENDPOINT_H

#include <stddef.h>
#include <stdint.h>

#include "rpc/base/span.h"

enum { ENDPOINT_HOST_BYTES = 256, ENDPOINT_NAME_BYTES = 64 };

struct endpoint {
    char host[ENDPOINT_HOST_BYTES]; /* without brackets; "" means every address */
    uint16_t port;
};

struct endpoint_listener {
    char name[ENDPOINT_NAME_BYTES]; /* letters, digits, '_', '-' */
    struct endpoint at;
};

struct endpoint_peer {
    uint64_t id;
    struct endpoint at;
};

/* These functions return NULL, or an error message for the operator.
 * endpoint_parse() and endpoint_parse_listener() accept an empty host. */
const char *endpoint_parse(struct span text, struct endpoint *out);
const char *endpoint_parse_listener(struct span text, struct endpoint_listener *out);
const char *endpoint_parse_peer(struct span text, struct endpoint_peer *out);
/* A host alone, in which an IPv6 address has no brackets. Leaves the port as it is. */
const char *endpoint_parse_host(struct span text, struct endpoint *out);

/* Whether the host is "0.0.0.0", "::" or empty: a node can listen there, but nobody can connect to
 * such an address. */
bool endpoint_is_any(const struct endpoint *endpoint);

/* Whether the host is a loopback address or "localhost". Other names are not resolved, because DNS
 * can change while the node runs. */
bool endpoint_is_loopback(const struct endpoint *endpoint);
/* Whether a client that is given this host would connect to its own machine. This includes the
 * other names that systems define for loopback, so it must not decide what is safe to expose. */
bool endpoint_leads_to_loopback(const struct endpoint *endpoint);

/* Returns the endpoint with one spelling of its host: in lower case, without a final dot, with an
 * IPv6 address in its short form, and with 127.0.0.1 for "localhost". Use it only to compare. */
struct endpoint endpoint_normalize(const struct endpoint *endpoint);

/* Whether the hosts differ at most in their spelling. Ignores the ports. */
bool endpoint_has_same_host(const struct endpoint *a, const struct endpoint *b);
/* Whether the hosts are the same, or both are loopback addresses. */
bool endpoint_has_same_machine(const struct endpoint *a, const struct endpoint *b);

/* Returns the text without the blanks around it. */
struct span endpoint_trim(struct span text);

/* Cuts the next item off a list that is separated by commas, and removes the blanks around it.
 * Returns false if the list is at its end. There is an empty item between two commas, but none
 * after the last comma. */
bool endpoint_next_item(struct span *list, struct span *item);

#endif
