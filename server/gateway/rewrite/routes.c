#include "server/gateway/rewrite/routes.h"

#include <stddef.h>

#include "rpc/kafka/api.h"

enum { NEVER = INT16_MAX };

static const struct route routes[] = {
#define ROUTE(key, name, max, flexible, versions, at_listener, at_endpoint) \
    [key] = {#name,                                                         \
             key,                                                           \
             max,                                                           \
             flexible,                                                      \
             ROUTE_VERSIONS_##versions,                                     \
             ROUTE_##at_listener,                                           \
             ROUTE_##at_endpoint},
#include "server/gateway/rewrite/routes.def"
#undef ROUTE
};

enum { KEYS = sizeof routes / sizeof routes[0] };

const struct route *routes_find(int key)
{
    if (key < 0 || key >= KEYS) {
        return NULL;
    }
    return routes[key].name != NULL ? &routes[key] : NULL;
}

const struct route *routes_next(const struct route *route)
{
    for (int key = route == NULL ? 0 : route->key + 1; key < KEYS; key++) {
        if (routes[key].name != NULL) {
            return &routes[key];
        }
    }
    return NULL;
}

/* Version 0 of these APIs, the early access of Kafka 4.0, has another layout. */
int16_t routes_min_version(const struct route *route)
{
    bool had_early_access =
        route->key >= ROUTE_KEY_ShareGroupHeartbeat && route->key <= ROUTE_KEY_ShareAcknowledge;
    return had_early_access ? 1 : 0;
}

static bool is_supported(const struct route *route, int version)
{
    if (route == NULL) {
        return false;
    }
    if (route->key == API_ApiVersions) {
        return true;
    }
    return version >= routes_min_version(route) && version <= route->max_version;
}

enum route_action routes_at_listener(int key, int version)
{
    const struct route *route = routes_find(key);
    return is_supported(route, version) ? route->at_listener : ROUTE_CLOSE;
}

enum route_action routes_at_endpoint(int key, int version)
{
    const struct route *route = routes_find(key);
    return is_supported(route, version) ? route->at_endpoint : ROUTE_CLOSE;
}
