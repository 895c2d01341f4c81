/* Per-broker metrics of the gateway. May yield after each broker. */
#include <string.h>

#include "server/admin/gateway_status.h"
#include "server/admin/metrics/family.h"
#include "server/gateway/proxy/proxy.h"

enum { BROKER_STEPS = 4 };

static uint64_t value_of(const struct server *server,
                         const struct broker_map_broker *broker,
                         enum family_broker what,
                         size_t field)
{
    struct proxy_counters counters;
    uint64_t value;
    switch (what) {
        case FAMILY_BROKER_SERVED:
            return !gateway_status_is_unserved(server, broker);
        case FAMILY_BROKER_REACHED:
            return kafka_client_status(server->to_kafka->kafka, broker->id).is_reachable;
        default:
            counters = proxy_counters(server->to_kafka->proxy, broker->id);
            memcpy(&value, (const char *)&counters + field, sizeof value);
            return value;
    }
}

/* The broker map may be replaced during a yield, so iteration resumes by broker id. */
void family_kafka_brokers(struct exposition *out,
                          const struct server *server,
                          enum family_broker what,
                          size_t field)
{
    const struct broker_map *broker_map = gateway_status_frontend(server)->broker_map;
    int32_t last_id = -1;
    for (int32_t i = 0; broker_map != NULL && i < broker_map->brokers_count; i++) {
        const struct broker_map_broker *broker = &broker_map->brokers[i];
        /* A broker that Kafka no longer lists keeps its counters, but has no status. */
        bool is_shown = broker->is_listed || what == FAMILY_BROKER_COUNTER;
        if (broker->id <= last_id || !is_shown) {
            continue;
        }

        last_id = broker->id;
        const char *labels = exposition_print(out->arena, "broker=\"%d\"", broker->id);
        exposition_whole(out, labels, value_of(server, broker, what, field));
        if (yield_steps(out->yield, BROKER_STEPS)) {
            broker_map = gateway_status_frontend(server)->broker_map;
            i = -1; /* start over, and skip those up to [last_id] */
        }
    }
}
