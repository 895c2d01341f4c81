#include "server/core/topics/shard_batch.h"

#include <inttypes.h>

#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/request/read_barrier.h"
#include "server/core/request/state_quota.h"
#include "server/core/state/records/feature_level.h"
#include "server/core/state/topic/shard_names.h"
#include "server/core/topics/reclaim.h"
#include "server/core/topics/shard_parents.h"
#include "server/core/topics/shard_requirements.h"
#include "server/core/topics/topics.h"
#include "server/core/topics/unlisted_expiry.h"

struct request_error shard_batch_version_conflict(struct request *req)
{
    return response_format_error(
        req, KAFKA_INVALID_UPDATE_VERSION,
        "Another request has changed the topic's shards. Read their version again.");
}

struct request_error shard_batch_find_topic(struct coordinator *c,
                                            struct request *req,
                                            const struct shard_batch *batch,
                                            const struct topic **topic)
{
    struct request_error failure = topics_find_own(c, batch->topic, topic);
    if (failure.error == KAFKA_OPERATION_NOT_ATTEMPTED) {
        return failure;
    }
    if (*topic != NULL && (*topic)->labels == NULL) {
        return response_format_error(
            req, KAFKA_TOPIC_ALREADY_EXISTS,
            "This topic's shards are numbered. Create named shards in a new topic.");
    }
    if (batch->is_conditional && topic_shards_version(*topic) != batch->if_version) {
        return shard_batch_version_conflict(req);
    }
    return REQUEST_ERROR_NONE;
}

/* ---- Creations ---- */

/* Returns the partition of name [i] of the creations, or -1. [topic] may be NULL. */
static int32_t find_created(const struct shard_batch *batch, const struct topic *topic, int32_t i)
{
    return declaration_find(topic, batch->names[i], shard_batch_declaration(batch, i)->is_stream);
}

bool shard_batch_is_deleted_parent(const struct shard_batch *batch,
                                   const struct topic *topic,
                                   int32_t i)
{
    if (topic == NULL || shard_batch_declaration(batch, i)->is_stream) {
        return false;
    }
    /* A stream shard comes from a listing, so to create it by name is an operator's choice. */
    int32_t former = shard_names_find_former(topic, batch->names[i]);
    return former >= 0 && !lineage_shard(topic, former)->is_stream;
}

bool shard_batch_is_repeated(const struct shard_batch *batch, const struct topic *topic, int32_t i)
{
    int32_t partition = find_created(batch, topic, i);
    if (partition < 0) {
        return false;
    }
    const struct shard_declaration *declaration = shard_batch_declaration(batch, i);
    return declaration_compare(topic, partition, declaration) == DECLARATION_REPEATS;
}

/* Reserves partitions and state quota for [count] names of [bytes] in total. [topic] may be
 * NULL. */
static struct request_error reserve_quota(struct coordinator *c,
                                          struct request *req,
                                          const struct topic *topic,
                                          struct record_shards_named *record,
                                          int32_t count,
                                          int64_t bytes)
{
    if (topic == NULL) {
        record->uuid = topics_make_uuid(req, 0);
        record->creator = state_quota_account(c, req);
        record->growth = max(count, 1); /* a topic has at least one partition */
        bytes += STATE_SIZE_LABELS;
    } else {
        record->growth =
            declaration_partitions_needed(topic, record, state_totals(c->state)->stamp_ms);
    }

    if (topic != NULL && record->growth > LIMIT_PARTITIONS - topic->partitions_count) {
        /* The request is decided again after the barrier, and must be counted only once. */
        if (!read_barrier_is_needed(c)) {
            c->counters.limit_partitions++;
        }
        struct shard_counts counts = shard_names_counts(topic);
        struct request_error failure = response_format_error(
            req, KAFKA_POLICY_VIOLATION,
            "A topic has at most %d shard numbers, and the number of a deleted one is reserved for "
            "an hour. This topic has %" PRId32 " shards. Delete some, wait, or use another topic.",
            LIMIT_PARTITIONS, counts.live + counts.unlisted);
        return topics_mention_unlisted(c, req, failure, counts.unlisted);
    }

    bytes += (int64_t)record->growth * STATE_SIZE_LABEL;
    bytes += shard_requirements_size(topic, record);
    if (bytes == 0) {
        return REQUEST_ERROR_NONE;
    }
    return topics_reserve(c, req, record->topic, record->growth, bytes);
}

static bool changes_weight(const struct shard_batch *batch,
                           const struct topic *topic,
                           int32_t partition)
{
    struct shard_label label = shard_names_label(topic, partition);
    return batch->weight >= 0 && label.phase != SHARD_VACANT && batch->weight != label.weight;
}

bool shard_batch_changes_requirements(const struct shard_batch *batch,
                                      const struct topic *topic,
                                      int32_t i)
{
    if (batch->requirements == NULL) {
        return false;
    }
    int32_t partition = find_created(batch, topic, i);
    return partition >= 0 &&
           shard_requirements_change(topic, partition, batch->requirements[i].labels);
}

/* The names of a batch of creations that change something. */
struct creations {
    struct record_shards_named record;
    int32_t new_count;
    int64_t new_bytes;
    struct span *resumed; /* the names of the unlisted shards */
    int32_t resumed_count;
    bool changes_listing;      /* of a shard that exists */
    bool changes_requirements; /* the same */
};

static struct creations select_creations(struct coordinator *c,
                                         const struct shard_batch *batch,
                                         const struct topic *topic)
{
    struct arena *arena = &c->effects.arena;
    size_t count = (size_t)batch->count;
    struct creations creations = {
        .record = {.topic = batch->topic,
                   .weight = batch->weight,
                   .is_conditional = batch->is_conditional,
                   .if_version = batch->if_version},
        .resumed = arena_alloc_raw(arena, count * sizeof *creations.resumed),
    };
    struct record_shards_named *record = &creations.record;
    record->names = arena_alloc_raw(arena, count * sizeof *record->names);
    if (batch->declarations != NULL) {
        record->declarations = arena_alloc_raw(arena, count * sizeof *record->declarations);
    }
    /* At a lower level, all requirements are empty and change nothing. */
    bool is_supported = state_totals(c->state)->feature_level >= FEATURE_LEVEL_PLACEMENT;
    if (batch->requirements != NULL && is_supported) {
        record->requirements = arena_alloc_raw(arena, count * sizeof *record->requirements);
    }

    for (int32_t i = 0; i < batch->count; i++) {
        if (shard_batch_is_deleted_parent(batch, topic, i)) {
            continue;
        }
        struct span name = batch->names[i];
        int32_t partition = find_created(batch, topic, i);
        if (partition < 0) {
            creations.new_count++;
            creations.new_bytes += (int64_t)name.len;
        } else if (shard_names_phase(topic, partition) == SHARD_UNLISTED) {
            creations.resumed[creations.resumed_count++] = name;
        } else if (!shard_batch_is_repeated(batch, topic, i)) {
            creations.changes_listing = true;
        } else if (shard_batch_changes_requirements(batch, topic, i)) {
            creations.changes_requirements = true;
        } else if (!changes_weight(batch, topic, partition)) {
            continue;
        }
        record->names[record->names_count++] = name;
        if (batch->declarations != NULL) {
            record->declarations[record->declarations_count++] = batch->declarations[i];
        }
        if (record->requirements != NULL) {
            record->requirements[record->requirements_count++] = batch->requirements[i];
        }
    }
    return creations;
}

static struct change_event event_of(const struct creations *creations,
                                    const struct topic *topic,
                                    struct span name)
{
    if (topic == NULL || creations->new_count > 0) {
        return (struct change_event){AUDIT_CREATE, "shards_created", "topic", name};
    }
    if (creations->changes_listing || creations->resumed_count > 0) {
        return (struct change_event){AUDIT_UPDATE, "shards_listed", "topic", name};
    }
    if (creations->changes_requirements) {
        return (struct change_event){AUDIT_UPDATE, "shard_requirements_changed", "topic", name};
    }
    return (struct change_event){AUDIT_UPDATE, "shard_weights_changed", "topic", name};
}

static struct request_error add_creations(struct coordinator *c,
                                          struct request *req,
                                          const struct shard_batch *batch,
                                          const struct topic *topic,
                                          struct change_set *change_set)
{
    struct creations creations = select_creations(c, batch, topic);
    struct record_shards_named *record = &creations.record;
    if (topic != NULL && record->names_count == 0) {
        return REQUEST_ERROR_NONE;
    }

    struct request_error failure = REQUEST_ERROR_NONE;
    if (topic == NULL) {
        failure = topics_check_new(c, req, batch->topic);
    }
    if (failure.error == KAFKA_NONE) {
        failure = shard_requirements_fit(req, topic, record);
    }
    if (failure.error == KAFKA_NONE) {
        failure = reserve_quota(c, req, topic, record, creations.new_count, creations.new_bytes);
    }
    if (failure.error != KAFKA_NONE) {
        return failure;
    }

    /* These shards have offsets, which a caller that means a new tenant does not expect. */
    bool has_resumed = creations.resumed_count > 0;
    const char *resumed = topics_join_names(c, creations.resumed, creations.resumed_count);
    change_set_add(change_set, SHARD_BATCH_CREATE, RECORD_SHARDS_NAMED, record,
                   event_of(&creations, topic, batch->topic),
                   "topic=%s names=%s count=%" PRId32 "%s%s",
                   effect_text(&c->effects, batch->topic),
                   topics_join_names(c, record->names, record->names_count), record->names_count,
                   has_resumed ? " resumed=" : "", has_resumed ? resumed : "");
    return REQUEST_ERROR_NONE;
}

/* ---- Unlisting and deletion ---- */

/* Copies the names for which [find] returns a partition to [*selected], and returns their count. */
static int32_t select_names(struct coordinator *c,
                            const struct shard_batch *batch,
                            const struct topic *topic,
                            int32_t (*find)(const struct topic *topic, struct span name),
                            struct span **selected)
{
    struct span *names = arena_alloc_raw(&c->effects.arena, (size_t)batch->count * sizeof *names);
    int32_t count = 0;
    for (int32_t i = 0; i < batch->count; i++) {
        if (find(topic, batch->names[i]) >= 0) {
            names[count++] = batch->names[i];
        }
    }
    *selected = names;
    return count;
}

static void add_unlisting(struct coordinator *c,
                          const struct shard_batch *batch,
                          const struct topic *topic,
                          struct change_set *change_set)
{
    struct record_shards_unlisted record = {
        .topic = topic->id,
        .leader_time_ms = unlisted_expiry_leader_time_ms(c),
        .is_conditional = batch->is_conditional,
        .if_version = batch->if_version,
    };
    record.names_count = select_names(c, batch, topic, declaration_find_listed, &record.names);
    if (record.names_count > 0) {
        struct change_event event = {AUDIT_UPDATE, "shards_unlisted", "topic", topic->name};
        change_set_add(change_set, SHARD_BATCH_UNLIST, RECORD_SHARDS_UNLISTED, &record, event,
                       "topic=%s names=%s count=%" PRId32, effect_text(&c->effects, topic->name),
                       topics_join_names(c, record.names, record.names_count), record.names_count);
    }
}

static struct request_error add_deletion(struct coordinator *c,
                                         struct request *req,
                                         const struct shard_batch *batch,
                                         const struct topic *topic,
                                         struct change_set *change_set)
{
    int32_t listed = declaration_find_listed_stream(topic, batch->names, batch->count);
    if (listed >= 0 && !batch->is_forced) {
        return response_format_error(
            req, KAFKA_OPERATION_NOT_ATTEMPTED,
            "The stream still lists the shard \"%.*s\". Once it is deleted, no group reads the "
            "rest of it, and no listing creates it again. No shard was deleted. To read it again, "
            "seek it instead. To delete it anyway, use force.",
            RESPONSE_SPAN(batch->names[listed]));
    }

    struct record_shards_deleted record = {
        .topic = topic->id,
        .is_conditional = batch->is_conditional,
        .if_version = batch->if_version,
        .is_forced = batch->is_forced,
    };
    record.names_count = select_names(c, batch, topic, declaration_find_deletable, &record.names);
    if (record.names_count > 0) {
        struct change_event event = {AUDIT_DELETE, "shards_deleted", "topic", topic->name};
        change_set_add(change_set, SHARD_BATCH_DELETE, RECORD_SHARDS_DELETED, &record, event,
                       "topic=%s names=%s count=%" PRId32, effect_text(&c->effects, topic->name),
                       topics_join_names(c, record.names, record.names_count), record.names_count);
    }
    return REQUEST_ERROR_NONE;
}

struct request_error shard_batch_add(struct coordinator *c,
                                     struct request *req,
                                     const struct shard_batch *batch,
                                     const struct topic *topic,
                                     struct change_set *change_set)
{
    if (batch->kind == SHARD_BATCH_CREATE) {
        return add_creations(c, req, batch, topic, change_set);
    }
    if (batch->kind == SHARD_BATCH_DELETE) {
        return add_deletion(c, req, batch, topic, change_set);
    }
    add_unlisting(c, batch, topic, change_set);
    return REQUEST_ERROR_NONE;
}

/* ---- The proposal ---- */

/* The cost of the batch's record (request/costly_writes.h). In a topic with links, apply may visit
 * every shard. For a late parent, it may also revoke them in every group. [topic] may be NULL. */
static int64_t apply_cost(struct coordinator *c,
                          const struct shard_batch *batch,
                          const struct topic *topic)
{
    if (topic == NULL || batch->kind == SHARD_BATCH_DELETE) {
        return 0;
    }
    if (topic->lineage == NULL && batch->declarations == NULL) {
        return 0;
    }

    /* The search for a late parent visits the topic too. Spare it if the request waits anyway. */
    int64_t cost = topic->partitions_count;
    if (batch->kind == SHARD_BATCH_UNLIST || costly_writes_must_wait(c, cost)) {
        return cost;
    }
    if (!shard_parents_may_be_late(c, batch, topic)) {
        return cost;
    }
    return cost * (1 + (int64_t)state_totals(c->state)->groups);
}

void shard_batch_propose(struct coordinator *c,
                         struct request *req,
                         const struct shard_batch *batch,
                         struct change_set *change_set,
                         proposal_fn *done)
{
    const struct topic *topic = state_topic(c->state, batch->topic);
    int64_t cost = change_set->count == 0 ? 0 : apply_cost(c, batch, topic);
    if (costly_writes_delay(c, req, cost)) {
        change_set_free(change_set);
        return;
    }
    if (batch->kind == SHARD_BATCH_CREATE) {
        shard_parents_note_proposal(c, batch, topic);
    }
    change_set_propose(c, change_set, req, done);
}

static void count_shards(struct coordinator *c,
                         enum shard_batch_kind kind,
                         const struct apply_result *result)
{
    if (kind == SHARD_BATCH_CREATE) {
        c->counters.shards_created += result->id;
        c->counters.shards_relisted += (uint64_t)result->relisted;
    } else if (kind == SHARD_BATCH_UNLIST) {
        c->counters.shards_unlisted += result->id;
    } else {
        c->counters.shards_deleted += result->id;
    }
}

struct apply_result shard_batch_settle(struct coordinator *c,
                                       const struct proposal *proposal,
                                       const struct apply_result *apply_results,
                                       int count)
{
    struct change_set *change_set = proposal->data;
    struct apply_result result = {0};
    if (count > 0) {
        result = apply_results[0];
        count_shards(c, (enum shard_batch_kind)change_set->changes[0].item, &result);
    }
    change_set_log(change_set, apply_results, count);
    change_set_free(change_set);
    reclaim_start(c);
    return result;
}

void shard_batch_warn_of_late_parents(struct coordinator *c,
                                      struct span topic,
                                      const struct apply_result *result)
{
    if (result->late_links == 0) {
        return;
    }
    effects_log(
        &c->effects, EFFECT_WARN,
        "parents_listed_late topic=%s links=%" PRId32
        " advice=\"an earlier listing lacked these parents; their descendants now wait, but "
        "may have been read too early\"",
        effect_text(&c->effects, topic), result->late_links);
}
