/* Lookups in the gateway's routing table, routes.def. Thread-safe. */
#ifndef SERVER_GATEWAY_REWRITE_ROUTES_H
#define SERVER_GATEWAY_REWRITE_ROUTES_H

#include <stdint.h>

/* API keys, including those that rpc/ does not know. */
enum {
#define ROUTE(key, name, ...) ROUTE_KEY_##name = key,
#include "server/gateway/rewrite/routes.def"
#undef ROUTE
};

enum route_action {
    ROUTE_CLOSE,   /* close the connection */
    ROUTE_LOCAL,   /* serve it as without a gateway */
    ROUTE_PASS,    /* forward it to a broker */
    ROUTE_REWRITE, /* modify the request or response, or respond locally (rewrite.h) */
    ROUTE_DECLINE, /* respond with an empty result */
    ROUTE_GROUP,   /* depends on who coordinates the groups that it names */
};

/* What a listener advertises: Kafka's versions, capped at max_version, or Roster's own. An endpoint
 * always advertises its broker's. */
enum route_versions { ROUTE_VERSIONS_KAFKA, ROUTE_VERSIONS_ROSTER };

struct route {
    const char *name; /* Kafka's: "JoinGroup" */
    int16_t key;
    int16_t max_version;
    int16_t flexible_since;
    enum route_versions versions;
    enum route_action at_listener, at_endpoint;
};

/* Returns NULL if the API has no row. */
const struct route *routes_find(int key);
/* Iterates by ascending key: NULL gives the first, the last gives NULL. */
const struct route *routes_next(const struct route *route);

/* The lowest version that the gateway supports. */
int16_t routes_min_version(const struct route *route);

/* Both return ROUTE_CLOSE for an unsupported API or version, except that ApiVersions is accepted in
 * any version (KIP-511). */
enum route_action routes_at_listener(int key, int version);
enum route_action routes_at_endpoint(int key, int version);

#endif
