/* Entry point of the state machine: decodes a proposal and dispatches its records in order. */
#include <stdlib.h>

#include "rpc/base/ensure.h"
#include "rpc/kafka/errors.h"
#include "server/core/state/apply/apply.h"
#include "server/core/state/apply/rebalance_edit.h"
#include "server/core/state/consumer/owner_epoch.h"
#include "server/core/state/group/owner_history.h"
#include "server/core/state/restore_fence.h"

enum { ARENA_RETAINED_BYTES = 256 << 10 };

static apply_fn *const appliers[RECORD_TYPES_END] = {
    [RECORD_GROUP_CREATED] = apply_group_created,
    [RECORD_MEMBER_PENDING] = apply_member_pending,
    [RECORD_PENDING_REMOVED] = apply_pending_removed,
    [RECORD_GENERATION] = apply_generation,
    [RECORD_ASSIGNMENT] = apply_assignment,
    [RECORD_PART] = apply_part,
    [RECORD_MEMBERS_REMOVED] = apply_members_removed,
    [RECORD_MEMBERS_LATE] = apply_members_late,
    [RECORD_MEMBER_REPLACED] = apply_member_replaced,
    [RECORD_OFFSETS] = apply_offsets,
    [RECORD_OFFSETS_DELETED] = apply_offsets_deleted,
    [RECORD_OFFSETS_EXPIRED] = apply_offsets_expired,
    [RECORD_GROUP_DELETED] = apply_group_deleted,
    [RECORD_TOPIC_CREATED] = apply_topic_created,
    [RECORD_TOPIC_GROWN] = apply_topic_grown,
    [RECORD_TOPIC_DELETED] = apply_topic_deleted,
    [RECORD_NODE] = apply_node,
    [RECORD_KAFKA_CLUSTER] = apply_kafka_cluster,
    [RECORD_KAFKA_TOPIC] = apply_kafka_topic,
    [RECORD_KAFKA_FORGOTTEN] = apply_kafka_forgotten,
    [RECORD_ACL] = apply_acl,
    [RECORD_OFFSETS_COPIED] = apply_offsets_copied,
    [RECORD_GROUP_MIRRORED] = apply_group_mirrored,
    [RECORD_GROUP_RELEASED] = apply_group_released,
    [RECORD_GROUP_ROUTED] = apply_group_routed,
    [RECORD_OFFSETS_PENDING] = apply_offsets_pending,
    [RECORD_OFFSETS_RESOLVED] = apply_offsets_resolved,
    [RECORD_QUOTA] = apply_quota,
    [RECORD_FEATURE_LEVEL] = apply_feature_level,
    [RECORD_OWNER_EPOCH] = apply_owner_epoch,
    [RECORD_SHARDS_SEALED] = apply_shards_sealed,
    [RECORD_ENDS_REPORTED] = apply_ends_reported,
    [RECORD_SHARDS_RETIRED] = apply_shards_retired,
    [RECORD_SHARDS_GRANTED] = apply_shards_granted,
    [RECORD_GROUP_START] = apply_group_start,
    [RECORD_USER] = apply_user,
    [RECORD_TOPICS_STARTED] = apply_topics_started,
    [RECORD_SHARDS_NAMED] = apply_shards_named,
    [RECORD_SHARDS_DELETED] = apply_shards_deleted,
    [RECORD_SHARDS_CLEARED] = apply_shards_cleared,
    [RECORD_SHARDS_FREED] = apply_shards_freed,
    [RECORD_SHARDS_RESHARDED] = apply_shards_resharded,
    [RECORD_CONSUMER_REBALANCE] = apply_consumer_rebalance,
    [RECORD_GROUP_UPGRADED] = apply_group_upgraded,
    [RECORD_CONSUMER_MEMBER] = apply_consumer_member,
    [RECORD_CONSUMER_REMOVED] = apply_consumer_removed,
    [RECORD_CONSUMER_FENCED] = apply_consumer_fenced,
    [RECORD_WORKER_HEARTBEAT] = apply_worker_heartbeat,
    [RECORD_CONSUMER_TARGET] = apply_consumer_target,
    [RECORD_CONSUMER_CURRENT] = apply_consumer_current,
    [RECORD_CONSUMER_PATTERNS] = apply_consumer_patterns,
    [RECORD_GROUP_DOWNGRADED] = apply_group_downgraded,
    [RECORD_GROUP_POLICY] = apply_group_policy,
    [RECORD_SEEK_BEGUN] = apply_seek_begun,
    [RECORD_SEEK_ENDED] = apply_seek_ended,
    [RECORD_OUTAGE_ENDED] = apply_outage_ended,
    [RECORD_SHARDS_UNLISTED] = apply_shards_unlisted,
    [RECORD_UNLISTED_EXPIRED] = apply_unlisted_expired,
    [RECORD_GROUP_CLAIMED] = apply_group_claimed,
};

static void begin(struct state *state, uint64_t index, uint64_t term, int64_t stamp_ms)
{
    /* Only the leader that began a split proposal could finish it: R8 (large decisions). */
    if (term > state->totals.term) {
        state_drop_staged(state, 0);
    }

    /* The first batch after a bootstrap or a restore. A base from its timestamp keeps owner epochs
     * above those that an earlier cluster has left in external stores: R15 (owner epochs). */
    if (fence_batches(state->totals.index) == 0) {
        state->totals.epoch_base = owner_epoch_base(stamp_ms, state->totals.epoch_base);
        state->totals.owner_epoch = state->totals.epoch_base;
    }

    state->totals.index = index;
    state->totals.term = term;
    state->totals.stamp_ms = stamp_ms;
    state->topics_version_before = state->totals.topics_version;
}

/* The state had [offsets_before] offsets before the proposal. */
static void finish(struct state *state, uint64_t offsets_before)
{
    /* Freeing one offset of a deleted group for each new one bounds the memory, even if the
     * background sweep falls behind. */
    if (state->totals.offsets > offsets_before) {
        state_sweep_offsets(state, &state->cow, (uint32_t)(state->totals.offsets - offsets_before));
    }
    table_rehash_step(&state->groups_by_name);

    /* The flush can take the history over its limit, and both steps change hashed rows. */
    rebalance_edit_flush(state);
    rebalance_history_trim(state);
    owner_history_trim(state);
    state_update_hash(state);
}

int state_apply(struct state *state,
                uint64_t index,
                uint64_t term,
                int64_t stamp_ms,
                struct span records,
                struct apply_result *apply_results,
                int apply_results_max)
{
    struct reader reader = reader_of(records);
    struct apply apply = {.state = state};
    struct record record;
    uint8_t *reassembled = NULL;
    uint64_t offsets_before = state->totals.offsets;
    int count = 0;
    int result;

    begin(state, index, term, stamp_ms);
    while ((result = record_read(&reader, &state->arena, &record)) > 0) {
        apply.result = (struct apply_result){.error = KAFKA_NONE};
        ensure(appliers[record.type] != NULL);
        appliers[record.type](&apply, record.body);
        arena_reset(&state->arena, ARENA_RETAINED_BYTES);

        /* After the last part of a split proposal, continue with the reassembled records, whose
         * results replace its own. A part is the only record of its proposal, so none is
         * skipped. */
        if (apply.reassembled != NULL) {
            free(reassembled);
            reassembled = apply.reassembled;
            apply.reassembled = NULL;
            reader = reader_of(span_of(reassembled, apply.reassembled_len));
            continue;
        }
        if (count < apply_results_max) {
            apply_results[count] = apply.result;
        }
        count++;
    }
    apply_offsets_finish(&apply);
    arena_reset(&state->arena, ARENA_RETAINED_BYTES); /* a failed read may have used it */
    free(reassembled);

    finish(state, offsets_before);
    return result < 0 ? -1 : count;
}
