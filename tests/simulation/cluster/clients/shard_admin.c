#include "tests/simulation/cluster/clients/shard_admin.h"

#include <stdio.h>

#include "server/core/state/state.h"
#include "server/core/state/topic/lineage.h"
#include "server/core/topics/shard_requests.h"
#include "tests/simulation/cluster/oracle/oracle.h"

enum { SHARDS_MAX = 14 /* shards of a topic; subscribers have to read them all */, AHEAD = 40 };

/* Offsets are the numbers of commits (commit.h). A group reaches an end that is still ahead when
 * that many more commits have been made. */
static int64_t random_end(struct sim *sim)
{
    int64_t now = (int64_t)sim->oracle->ops_count;
    return rng_per_mille(&sim->rng, 150) ? 0 : now / 2 + rng_below(&sim->rng, now / 2 + AHEAD);
}

/* Mostly an active one. */
static int32_t random_shard(struct sim *sim, const struct topic *topic)
{
    int32_t shard = 0;
    for (int tries = 0; tries < 5; tries++) {
        shard = (int32_t)rng_below(&sim->rng, topic->partitions_count);
        if (lineage_shard(topic, shard)->state == SHARD_ACTIVE) {
            break;
        }
    }
    return shard;
}

static void set_start(struct sim *sim, struct channel *channel, message_fn *done, void *owner)
{
    char name[TEXT];
    snprintf(name, sizeof name, "c%d", (int)rng_below(&sim->rng, sim->options.server_groups_count));
    bool is_latest = rng_per_mille(&sim->rng, 700);
    struct group_start_request request = {.group_id = span_from_cstr(name),
                                          .at = is_latest ? GROUP_START_LATEST : GROUP_START_UNSET,
                                          .topic = SPAN_NULL};
    message_send(sim, message_new(sim, channel, SHARD_REQUEST_GroupStart, 0, "sharder"), &request,
                 done, owner, 0);
}

void shard_admin_act(struct sim *sim, struct channel *channel, message_fn *done, void *owner)
{
    static const int16_t keys[] = {SHARD_REQUEST_ShardEnd, SHARD_REQUEST_ShardSplit,
                                   SHARD_REQUEST_ShardMerge, SHARD_REQUEST_ShardSeal};
    if (sim->options.has_starts && rng_per_mille(&sim->rng, 250)) {
        set_start(sim, channel, done, owner);
        return;
    }
    char name[TEXT];
    snprintf(name, sizeof name, "t%d", (int)rng_below(&sim->rng, TOPICS));
    const struct topic *topic =
        state_topic(coordinator_state(sim->reference), span_from_cstr(name));
    if (topic == NULL) {
        return;
    }
    bool is_full = topic->partitions_count >= SHARDS_MAX;
    int16_t key = is_full ? SHARD_REQUEST_ShardEnd : keys[rng_below(&sim->rng, 4)];
    struct message *message = message_new(sim, channel, key, 0, "sharder");
    struct shard_request_end ends[2] = {0};
    struct shard_request request = {
        .topic = span_from_cstr(name),
        .shards = ends,
        .shards_count = key == SHARD_REQUEST_ShardMerge ? 2 : 1,
    };
    for (int32_t i = 0; i < request.shards_count; i++) {
        bool is_reported = key != SHARD_REQUEST_ShardEnd && rng_per_mille(&sim->rng, 300);
        ends[i].partition = random_shard(sim, topic);
        ends[i].end_offset = is_reported ? -1 : random_end(sim);
    }
    message_send(sim, message, &request, done, owner, 0);
}
