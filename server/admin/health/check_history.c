/* Finds members that keep dropping out, in a group's rebalance history. The joins and leaves of a
 * deploy do not count, however many they are. */

#include "rpc/base/minmax.h"
#include "server/admin/health/check.h"
#include "server/core/containers/hash.h"
#include "server/core/group/runtime/rebalance_cause.h"
#include "server/core/state/group/rebalance_history.h"

enum {
    ENTRIES = 40, /* the newest are examined */
    DROPOUTS = 5,
    WINDOW_THRESHOLDS = 30,
    BURSTS_PER_THRESHOLD = 12, /* dropouts that are closer together count once */
    DECODE_COST = 8,           /* of a byte, relative to copying it */
};

/* The clients that joined after the present entry. */
struct joins {
    uint64_t clients[ENTRIES];
    int32_t count;
};

static uint64_t client_of(struct span client_id, struct span host)
{
    return hash_span(hash_of_span(client_id), host);
}

/* Whether the client id and host identify one Kafka consumer. May yield. */
static bool is_unique(struct check *check, uint64_t client)
{
    int32_t count = 0;
    for (int32_t i = 0; count < 2 && i < check->slot->committed->members_count; i++) {
        const struct member *member = check->slot->committed->members[i];
        if (client_of(member->client_id, member->client_host) == client) {
            count++;
        }
        check_step(check, member->client_id.len);
    }
    return count < 2 && !check->slot->committed->had_workers;
}

/* A consumer that exceeds max.poll.interval.ms leaves and joins again. So does one that is
 * restarted, so two returns are allowed: a deploy and its rollback. */
static bool is_dropout(struct check *check, const struct rebalance *entry, struct joins *joins)
{
    int8_t cause = entry->cause;
    uint64_t client = client_of(entry->client_id, entry->client_host);
    int32_t returns = 0;
    if (cause == CAUSE_JOIN) {
        joins->clients[joins->count++] = client;
    }
    for (int32_t i = 0; cause == CAUSE_LEAVE && i < joins->count; i++) {
        if (joins->clients[i] == client) {
            returns++;
        }
    }
    return cause == CAUSE_SESSION || cause == CAUSE_REJOIN || cause == CAUSE_SYNC ||
           cause == CAUSE_CRASH || cause == CAUSE_WATCHDOG ||
           (returns > 2 && is_unique(check, client));
}

void check_history(struct check *check)
{
    struct arena *arena = &check->health->arena;
    struct finding *finding = &check->findings[FINDING_FREQUENT_REBALANCES];
    struct joins joins = {0};
    int64_t counted_ms = INT64_MAX;
    int32_t count = 0;
    for (int32_t left = ENTRIES, at = INT32_MAX; left > 0; left--) {
        at = min(at, rebalance_history_count(check->slot->committed));
        if (at == 0 || count + at < DROPOUTS) {
            break;
        }
        struct rebalance entry;
        struct span bytes = rebalance_history_encoded(check->slot->committed, --at, arena);
        check_step(check, bytes.len * DECODE_COST);
        if (!rebalance_history_decode(bytes, arena, &entry) ||
            check->wall_ms - entry.began_ms > WINDOW_THRESHOLDS * check->threshold_ms) {
            break;
        }
        if (!is_dropout(check, &entry, &joins) ||
            entry.began_ms > counted_ms - check->threshold_ms / BURSTS_PER_THRESHOLD) {
            continue;
        }
        counted_ms = entry.began_ms;
        struct span name = entry.instance_id.len > 0 ? entry.instance_id
                           : entry.process.len > 0   ? entry.process
                                                     : entry.client_id;
        if (count++ == 0 && name.len > 0) {
            finding_set_detail(finding, "for example %.*s, with the cause `%s`", (int)name.len,
                               (const char *)name.data,
                               rebalance_cause_name((enum rebalance_cause)entry.cause));
        }
    }
    finding->count = count >= DROPOUTS ? count : 0;
}
