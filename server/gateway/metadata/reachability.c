#include "server/gateway/metadata/reachability.h"

#include "rpc/base/memory.h"
#include "server/core/state/kafka_cluster.h"
#include "server/core/state/state.h"
#include "server/gateway/metadata/limits.h"

/* Returns unbound_count if the broker is not among the unbound ones. */
static int32_t index_of(const struct reachability *reachability, int32_t broker_id)
{
    int32_t at = 0;
    while (at < reachability->unbound_count && reachability->unbound[at] != broker_id) {
        at++;
    }
    return at;
}

void reachability_set_unbound(struct reachability *reachability, int32_t broker_id, bool is_unbound)
{
    int32_t at = index_of(reachability, broker_id);
    bool was_unbound = at < reachability->unbound_count;
    if (was_unbound == is_unbound) {
        return;
    }
    if (was_unbound) {
        reachability->unbound[at] = reachability->unbound[--reachability->unbound_count];
    } else if (reachability->unbound_count < LIMIT_KAFKA_BROKERS) {
        reachability->unbound[reachability->unbound_count++] = broker_id;
    }
}

bool reachability_is_stale(const struct reachability *reachability)
{
    const struct kafka_cluster *known =
        kafka_cluster_of(driver_state(&reachability->server->driver));
    return reachability->cluster_hash != (known == NULL ? 0 : known->hash);
}

static void update_client(struct reachability *reachability, const struct kafka_cluster *known)
{
    int32_t limit = known == NULL ? 0 : known->record.brokers_count;
    struct kafka_client_broker *brokers = memory_new(((size_t)limit + 1) * sizeof *brokers);
    size_t count = 0;
    for (int32_t i = 0; i < limit; i++) {
        const struct record_kafka_broker *broker = &known->record.brokers[i];
        if (!broker->is_listed) {
            continue;
        }
        const char *problem = endpoint_parse_host(broker->host, &brokers[count].at);
        if (problem == NULL) {
            brokers[count].id = broker->id;
            brokers[count++].at.port = (uint16_t)broker->port;
        }
    }
    kafka_client_set_brokers(reachability->kafka, brokers, count);
    reachability->cluster_hash = known == NULL ? 0 : known->hash;
    free(brokers);
}

static bool is_unserved(const struct reachability *reachability,
                        const struct record_kafka_broker *broker)
{
    bool is_unbound = index_of(reachability, broker->id) < reachability->unbound_count;
    if (is_unbound) {
        return true;
    }
    if (!broker->is_listed) {
        return false;
    }
    /* update_client() leaves out a broker whose host is invalid. */
    enum upstream_error error = kafka_client_status(reachability->kafka, broker->id).error;
    return error == UPSTREAM_ERROR_NO_BROKER ||
           kafka_client_has_lost(reachability->kafka, broker->id);
}

static bool lists(const struct node *node, const int32_t *ids, int32_t count)
{
    return node->unserved_count == count &&
           memcmp(node->unserved, ids, (size_t)count * sizeof *ids) == 0;
}

/* A registration can be lost, so it is resent until the state has it. */
static void update_registration(struct reachability *reachability,
                                const struct kafka_cluster *known,
                                int64_t now_ms)
{
    struct server *server = reachability->server;
    const struct node *registered = state_node(driver_state(&server->driver), server->self->id);
    struct node *reported = node_new(server->self->id, buf_span(&server->registration));
    int32_t ids[LIMIT_KAFKA_BROKERS];
    int32_t count = 0;
    for (int32_t i = 0; known != NULL && i < known->record.brokers_count; i++) {
        if (is_unserved(reachability, &known->record.brokers[i])) {
            ids[count++] = known->record.brokers[i].id;
        }
    }
    bool has_changed = !lists(reported, ids, count);
    bool state_differs = registered != NULL && !lists(registered, ids, count);
    bool is_lost = state_differs && driver_leader_id(&server->driver) != 0;
    if (has_changed) {
        int32_t first = count > 0 ? ids[0] : -1;
        log_event(count > 0 ? LOG_LEVEL_WARN : LOG_LEVEL_INFO,
                  "kafka_brokers_unserved count=%d first=%d", count, first);
    }
    if (has_changed || is_lost) {
        registration_announce_unserved(server, ids, count);
        reachability->next_update_ms = now_ms + METADATA_SYNC_REGISTRATION_GAP_MS;
    }
    free(reported);
}

int64_t reachability_step(struct reachability *reachability)
{
    const struct kafka_cluster *known =
        kafka_cluster_of(driver_state(&reachability->server->driver));
    int64_t now_ms = driver_now_ms(&reachability->server->driver);
    if (reachability_is_stale(reachability)) {
        update_client(reachability, known);
    }
    if (now_ms >= reachability->next_update_ms) {
        reachability->next_update_ms = now_ms + KAFKA_CLIENT_LOST_MS / 4;
        update_registration(reachability, known, now_ms);
    }
    return reachability->next_update_ms;
}

void reachability_withdraw(struct reachability *reachability)
{
    const struct kafka_cluster *known =
        kafka_cluster_of(driver_state(&reachability->server->driver));
    int32_t ids[LIMIT_KAFKA_BROKERS];
    if (known == NULL) {
        return;
    }
    for (int32_t i = 0; i < known->record.brokers_count; i++) {
        ids[i] = known->record.brokers[i].id;
    }
    registration_announce_unserved(reachability->server, ids, known->record.brokers_count);
}
