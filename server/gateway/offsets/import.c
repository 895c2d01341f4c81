/* Imports a group's offsets from Kafka: R28 (import). An import may span many log entries. Only
 * the last marks the group as imported, so after a failover the next leader starts again. */
#include <stdio.h>

#include "rpc/kafka/errors.h"
#include "server/core/containers/key_hash.h"
#include "server/core/state/kafka_cluster.h"
#include "server/gateway/offsets/kafka_group.h"
#include "server/gateway/offsets/ledger.h"

/* An unchanged offset younger than this is not written again. An older one might expire before the
 * read is served. */
enum { RECENT_MS = 30000 };
enum { STATE_POLL_MS = 20 };

struct copy {
    struct sync_task *task;
    struct offset_batch batch;
    struct table seen; /* struct key; only if the group had offsets before */
    int64_t group;     /* its id; 0: it does not exist yet */
    int32_t offsets;
    bool merges;
};

struct key {
    uint64_t topic, partition;
};

static bool is_key(const void *item, const void *key)
{
    return memcmp(item, key, sizeof(struct key)) == 0;
}

static bool was_seen(const struct copy *copy, struct key key)
{
    return table_find(&copy->seen, key_hash_pair(key.topic, key.partition), is_key, &key) != NULL;
}

static bool reject(struct sync_task *task, const char *why, const char *what_to_do)
{
    return group_sync_warn(task, "import_blocked", why, what_to_do);
}

static bool reject_open_transaction(struct sync_task *task)
{
    return reject(task, "open-transaction", "wait until Kafka has ended the transaction");
}

static bool write_batch(struct copy *copy, bool takes)
{
    offset_batch_sort(&copy->batch);
    struct offset_sync_request request = {.group_id = copy->task->group_sync->name,
                                          .known_id = copy->group,
                                          .takes = takes,
                                          .merges = copy->merges,
                                          .topics = copy->batch.topics,
                                          .topics_count = copy->batch.topics_count};
    struct offset_sync_response response =
        sync_task_call(copy->task, REQUEST_OFFSET_SYNC_COPY, &request);
    if (copy->merges) {
        foreign_changes_expect(copy->task, &copy->batch);
    }
    offset_batch_clear(&copy->batch);
    copy->group = response.group;
    if (response.error_code == KAFKA_POLICY_VIOLATION) {
        return reject(copy->task, "over-limit",
                      "raise coordinator.max.groups, coordinator.max.offsets or "
                      "coordinator.max.state.bytes, or the client's quota");
    }
    return response.error_code == KAFKA_NONE;
}

static bool is_up_to_date(const struct sync_task *task, const struct kafka_group_offset *offset)
{
    const struct offset_row *row = offset->row;
    return row != NULL && offset_row_authority(row) == AUTHORITY_ROSTER &&
           kafka_group_offset_matches(offset) &&
           state_totals(offset_sync_state(task->sync))->stamp_ms - offset_row_commit_ms(row) <
               RECENT_MS;
}

/* Whether Roster's offset stands, whatever Kafka has. */
static bool is_authoritative(const struct sync_task *task, const struct kafka_group_offset *offset)
{
    return offset->row != NULL && sync_task_owned_group(task) != NULL &&
           !sync_task_is_restored(task);
}

/* Nothing is written unless all of Kafka's offsets can be. A partition that was left out would have
 * no offset, and its consumer would skip or repeat records by auto.offset.reset. */
static bool are_usable(struct sync_task *task, struct kafka_group_offsets offsets)
{
    for (struct kafka_group_offset offset; kafka_group_next_offset(task, &offsets, &offset);) {
        if (is_authoritative(task, &offset)) {
            continue;
        }
        if (offset.error == KAFKA_UNSTABLE_OFFSET_COMMIT) {
            return reject_open_transaction(task);
        }
        if (offset.error != KAFKA_NONE) {
            return reject(task, kafka_error_name(offset.error),
                          "check the logs of Kafka's brokers");
        }
        if (offset.item.topic == 0 && offset.item.value.offset >= 0) {
            return reject(task, "unknown-topic",
                          "wait for a metadata refresh; if this persists, rosterctl gateway status "
                          "shows which topic cannot be declared");
        }
    }
    return !task->is_cancelled;
}

static bool copy_offsets(struct copy *copy, struct kafka_group_offsets *offsets, bool had_offsets)
{
    struct sync_task *task = copy->task;
    for (struct kafka_group_offset offset; kafka_group_next_offset(task, offsets, &offset);) {
        struct key key = {offset.item.topic, offset.item.value.partition};
        if (offset.item.value.offset < 0) {
            continue;
        }
        if (had_offsets && !was_seen(copy, key)) {
            struct key *kept = arena_alloc(&task->arena, sizeof *kept);
            *kept = key;
            table_put(&copy->seen, key_hash_pair(key.topic, key.partition), kept);
        }
        copy->offsets++;
        if (!is_up_to_date(task, &offset)) {
            offset_batch_add(&copy->batch, offset.item);
        }
        if (offset_batch_is_full(&copy->batch) && !write_batch(copy, false)) {
            return false;
        }
    }
    return !task->is_cancelled;
}

static bool is_unseen(const void *ctx, const struct group *group, const struct offset_row *row)
{
    (void)group;
    return !was_seen(ctx, (struct key){row->topic, (uint64_t)row->partition});
}

/* Deletes previously imported offsets that Kafka no longer has. */
static bool drop_unseen(struct copy *copy)
{
    struct offset_batch *batch = &copy->batch;
    for (struct offset_batch_cursor cursor = {.filter = is_unseen, .ctx = copy};
         !cursor.has_ended;) {
        int32_t first = batch->count;
        offset_batch_fill(batch, copy->task, &cursor);
        for (int32_t i = first; i < batch->count; i++) {
            batch->items[i].value.offset = -1;
        }
        if (offset_batch_is_full(batch) ? !write_batch(copy, false)
                                        : !cursor.has_ended && !sync_task_sleep(copy->task, 1)) {
            return false;
        }
    }
    return true;
}

static bool describe(struct sync_task *task)
{
    const struct group_sync *group_sync = task->group_sync;
    if (!kafka_group_describe(task) ||
        (group_sync->direct_members == 0 && !kafka_group_find_type(task))) {
        return reject(task, group_sync->error, "check that the gateway can describe the group");
    }
    if (task->is_share_or_streams) {
        return reject(task, "share-or-streams",
                      "leave it to Kafka, which alone coordinates such groups");
    }
    return true;
}

/* Members still in Kafka would commit after the import, and share partitions with Roster's. */
static bool is_empty_in_kafka(struct sync_task *task)
{
    struct group_sync *group_sync = task->group_sync;
    /* Blocked clients retry rapidly, and not every retry should reach Kafka. */
    if (group_sync->direct_members > 0 &&
        sync_tasks_now_ms(task->sync) < group_sync->direct_members_ms + OFFSET_SYNC_REJECTED_MS) {
        return false;
    }
    if (!describe(task)) {
        return false;
    }
    if (group_sync->direct_members > 0) {
        task->sync->counters.imports_rejected++;
        group_sync_warn_of_direct_members(
            task, "import_blocked",
            "stop the members that Kafka coordinates, or wait until their sessions expire");
        /* This queues no work. The reference keeps the member count for the check above. */
        group_sync_queue(task->sync, group_sync, 0);
    }
    return group_sync->direct_members == 0;
}

static bool reject_unread(struct sync_task *task)
{
    return reject(task, task->group_sync->error, "check that the gateway can read its offsets");
}

/* The fetch is stable (KIP-447). An open transaction could otherwise commit a newer offset in Kafka
 * after the import. */
static bool fetch_all(struct sync_task *task, struct kafka_group_offsets *offsets)
{
    return kafka_group_fetch(task, NULL, true, offsets) ? are_usable(task, *offsets)
                                                        : reject_unread(task);
}

static bool fetch(struct sync_task *task, struct kafka_group_offsets *offsets)
{
    if (!task->sync->server->config->gateway.imports) {
        return true;
    }
    /* In this order, the offsets include the last member's final commit. */
    return is_empty_in_kafka(task) && fetch_all(task, offsets);
}

/* A new cluster gets Kafka's metadata shortly after its first election. */
static bool await_kafka(struct sync_task *task)
{
    int64_t until_ms = sync_tasks_now_ms(task->sync) + LIMIT_IMPORT_MS;
    while (kafka_cluster_of(offset_sync_state(task->sync)) == NULL) {
        if (sync_tasks_now_ms(task->sync) >= until_ms || !sync_task_sleep(task, STATE_POLL_MS)) {
            return reject(task, "no-kafka-metadata",
                          "rosterctl gateway status shows why the refresh fails");
        }
    }
    return true;
}

bool import_is_possible(struct sync_task *task)
{
    struct kafka_group_offsets offsets = {0};
    bool ok = describe(task) && fetch_all(task, &offsets);
    kafka_group_offsets_close(&offsets);
    return ok;
}

/* A read passes [takes] = false, so that merely looking at a group's offsets does not move the
 * group away from Kafka. */
bool import_group(struct sync_task *task, bool takes)
{
    if (sync_task_is_upstream(task)) {
        return false;
    }
    /* Roster's offsets are now the authoritative ones, and Kafka's copy may lag behind them. */
    if (sync_task_owned_group(task) != NULL) {
        return sync_task_read_barrier(task) >= 0; /* waits for any pending release */
    }
    if (!takes && !task->sync->server->config->gateway.imports) {
        return true;
    }
    /* The mirror must never write to a ledger: R30 (transactions). */
    if (ledger_is_name(task->group_sync->name)) {
        return !takes || reject(task, "reserved-name", "use another group name");
    }
    if (!await_kafka(task)) {
        return false;
    }
    struct kafka_group_offsets offsets = {0};
    struct copy copy = {.task = task};
    offset_batch_init(&copy.batch);
    bool ok = fetch(task, &offsets);
    /* Looked up after the fetch, during which the group may have been created or deleted. */
    const struct group *group = sync_task_group(task);
    bool had_offsets = group != NULL && group->offsets.count > 0;
    copy.group = group == NULL ? 0 : (int64_t)group->id;
    /* The last batch marks the group as imported, so with [takes] it is written even if empty. */
    ok = ok && copy_offsets(&copy, &offsets, had_offsets) && (!had_offsets || drop_unseen(&copy)) &&
         ((!takes && copy.batch.count == 0) || write_batch(&copy, takes));
    if (ok && takes) {
        struct log_text name;
        task->group_sync->error = NULL;
        task->sync->counters.imports++;
        log_event(LOG_LEVEL_INFO, "group_imported group=%s offsets=%d",
                  log_text(&name, task->group_sync->name), copy.offsets);
        /* A group with settings keeps its id during a stay in Kafka. */
        foreign_changes_forget(task->sync, (uint64_t)copy.group);
        foreign_changes_expect_mirrored(task);
    }
    kafka_group_offsets_close(&offsets);
    offset_batch_close(&copy.batch);
    table_close(&copy.seen);
    return ok;
}

/* Deletes in Kafka first. If the rest fails, Roster still has all offsets and the audit restores
 * Kafka's copy. The reverse order could leave offsets for a later group of this name to import. */
bool import_for_deletion(struct sync_task *task)
{
    bool was_taken = sync_task_owned_group(task) != NULL;
    if (!was_taken && !import_group(task, false)) {
        return false;
    }
    /* A group that reads only Roster's topics may be named like another group's ledger. */
    if (sync_task_group(task) == NULL || ledger_is_name(task->group_sync->name)) {
        return true;
    }
    if (!task->sync->server->config->gateway.mirrors) {
        return !was_taken || conflict_check_release(task, INT64_MAX, false);
    }
    bool is_deleted = sync_task_read_barrier(task) >= 0 && kafka_group_delete_group(task);
    if (is_deleted && (!was_taken || conflict_check_release(task, INT64_MAX, false))) {
        return true;
    }
    if (!is_deleted && task->group_sync->error != NULL) {
        group_sync_warn(task, "group_deletion_blocked", task->group_sync->error,
                        "check that Kafka can delete its copy of the group");
    }
    group_sync_queue(task->sync, task->group_sync, GROUP_SYNC_AUDIT);
    return false;
}

/* ---- Offsets that the import could not see ---- */

/* Whether no transaction is open on the batch's partitions. Clears the batch. */
static bool is_batch_stable(struct sync_task *task, struct offset_batch *batch)
{
    struct kafka_group_offsets offsets = {0};
    offset_batch_sort(batch);
    bool ok = kafka_group_fetch(task, batch, true, &offsets) || reject_unread(task);
    for (struct kafka_group_offset offset;
         ok && kafka_group_next_offset(task, &offsets, &offset);) {
        ok = offset.error != KAFKA_UNSTABLE_OFFSET_COMMIT || is_authoritative(task, &offset) ||
             reject_open_transaction(task);
    }
    kafka_group_offsets_close(&offsets);
    offset_batch_clear(batch);
    return ok && !task->is_cancelled;
}

/* A fetch of all offsets omits a partition whose first offset is in an open transaction. Kafka
 * reports it only if the request names it. */
bool import_is_stable(struct sync_task *task, const struct sorted_array *topics)
{
    struct offset_batch batch;
    const struct topic *topic;
    uint64_t at = 0;
    bool ok = !task->is_cancelled;
    offset_batch_init(&batch);
    while (ok && (topic = state_next_topic(offset_sync_state(task->sync), &at)) != NULL) {
        struct offset_batch_item item = {.topic = topic->id};
        bool is_named = topics == NULL || sorted_array_find(topics, topic->id) != NULL;
        uint64_t count = topic->is_upstream && is_named ? (uint64_t)topic->partitions_count : 0;
        for (; ok && item.value.partition < count; item.value.partition++) {
            offset_batch_add(&batch, item);
            ok = !offset_batch_is_full(&batch) || is_batch_stable(task, &batch);
        }
    }
    ok = ok && (batch.count == 0 || is_batch_stable(task, &batch));
    offset_batch_close(&batch);
    return ok;
}

/* A fetch of all offsets silently omits the topics that the gateway may not describe, which would
 * look like "no offset". Naming the topics makes Kafka report the denial. */
bool import_covers(struct sync_task *task, struct span topics)
{
    if (topics.len == 0 || !task->sync->server->config->gateway.imports) {
        return true;
    }
    struct kafka_group_offsets offsets = {0};
    struct sorted_array ids = {0};
    bool ok =
        await_kafka(task) && (kafka_group_probe(task, topics, &offsets) || reject_unread(task));
    for (struct kafka_group_offset offset;
         ok && kafka_group_next_offset(task, &offsets, &offset);) {
        if (offset.error == KAFKA_TOPIC_AUTHORIZATION_FAILED) {
            struct log_text name;
            char why[sizeof name.bytes + 32];
            snprintf(why, sizeof why, "topic-denied topic=%s", log_text(&name, offset.topic->name));
            ok = reject(task, why, "grant the gateway's user Describe and Read on the topic");
        } else if (offset.error == KAFKA_UNSTABLE_OFFSET_COMMIT && offset.item.topic == 0) {
            ok = reject_open_transaction(task);
        } else if (offset.item.topic != 0 && sorted_array_find(&ids, offset.item.topic) == NULL) {
            sorted_array_put(&ids, offset.item.topic, task);
        }
    }
    kafka_group_offsets_close(&offsets);
    ok = ok && import_is_stable(task, &ids);
    sorted_array_close(&ids);
    return ok;
}

/* If a backup's offset was mirrored, any other value in Kafka was written later. If not, the order
 * is unknown and the higher one wins. A transactional offset is always replaced, because its series
 * may have ended. */
static bool is_newer(const struct sync_task *task, const struct kafka_group_offset *offset)
{
    const struct group *group = sync_task_owned_group(task);
    const struct offset_row *row = offset->row;
    if (group == NULL || offset->item.topic == 0 || offset->item.value.offset < 0) {
        return false;
    }
    if (!sync_task_is_restored(task)) {
        return (row == NULL || task->sync->server->config->gateway.mirrors) &&
               group_cutover_accepts(group, state_totals(offset_sync_state(task->sync)), row,
                                     offset->item.value.offset);
    }
    if (row == NULL) {
        return true;
    }
    return group_cutover_needs_mirror(group, row) ? offset->item.value.offset > row->offset
                                                  : offset_row_authority(row) != AUTHORITY_ROSTER ||
                                                        !kafka_group_offset_matches(offset);
}

/* After [is_final], the group is neither restored nor stale. */
static bool merge_newer(struct sync_task *task,
                        uint64_t group,
                        struct kafka_group_offsets offsets,
                        bool is_final)
{
    const char *why = sync_task_is_restored(task) ? "restore"
                      : sync_task_is_stale(task)  ? "outage"
                                                  : "missing";
    struct copy copy = {.task = task, .group = (int64_t)group, .merges = true};
    bool ok = true;
    offset_batch_init(&copy.batch);
    for (struct kafka_group_offset offset;
         ok && kafka_group_next_offset(task, &offsets, &offset);) {
        if (is_newer(task, &offset)) {
            copy.offsets++;
            offset_batch_add(&copy.batch, offset.item);
        }
        ok = !offset_batch_is_full(&copy.batch) || write_batch(&copy, false);
    }
    ok = ok && ((!is_final && copy.batch.count == 0) || write_batch(&copy, is_final));
    if (ok && copy.offsets > 0) {
        struct log_text name;
        log_event(LOG_LEVEL_INFO, "offsets_merged group=%s why=%s offsets=%d",
                  log_text(&name, task->group_sync->name), why, copy.offsets);
    }
    offset_batch_close(&copy.batch);
    return ok;
}

bool import_merge(struct sync_task *task)
{
    const struct config_gateway *config = &task->sync->server->config->gateway;
    const struct group *group = sync_task_owned_group(task);
    if (group == NULL) {
        return false;
    }
    bool is_restored = sync_task_is_restored(task);
    struct kafka_group_offsets offsets = {0};
    uint64_t id = group->id;
    /* After a restore, Kafka may have what the old cluster mirrored since the backup: R29 (mirror).
     * Clients may also have moved back meanwhile, so it is checked for members, as for an
     * import. */
    bool ok = is_restored
                  ? !config->mirrors || ((is_empty_in_kafka(task) || task->is_share_or_streams) &&
                                         fetch_all(task, &offsets))
                  : !config->imports || fetch_all(task, &offsets);
    ok = ok && merge_newer(task, id, offsets, is_restored);
    kafka_group_offsets_close(&offsets);
    return ok;
}

/* ---- After an outage: R29 (mirror) ---- */

/* A row that is pending since before the outage can adopt nothing yet, so it clears [is_final]. */
static bool are_adoptable(struct sync_task *task,
                          struct kafka_group_offsets offsets,
                          bool *is_final)
{
    uint64_t outage = state_totals(offset_sync_state(task->sync))->outage;
    for (struct kafka_group_offset offset; kafka_group_next_offset(task, &offsets, &offset);) {
        if (offset.row != NULL && offset_row_authority(offset.row) == AUTHORITY_PENDING) {
            *is_final = *is_final && offset_row_version(offset.row) > outage;
        } else if (offset.error != KAFKA_NONE) {
            return offset.error == KAFKA_UNSTABLE_OFFSET_COMMIT && reject_open_transaction(task);
        }
    }
    return true;
}

/* Members in Kafka keep committing, so the group stays stale while it has any. They do not block
 * it, since that would also stop the members that never left Roster. */
bool import_adopt(struct sync_task *task)
{
    const struct config_gateway *config = &task->sync->server->config->gateway;
    bool reads = config->imports && config->mirrors;
    if (reads && sync_task_is_stale(task)) {
        conflict_check_run(task, false); /* may release the group */
        task->warning = SPAN_EMPTY;
    }
    if (!sync_task_is_stale(task)) {
        return true;
    }
    uint64_t id = sync_task_group(task)->id;
    if (reads && (!txn_outcome_resolve(task, TXN_OUTCOME_ALL) || !kafka_group_describe(task))) {
        return false;
    }
    struct kafka_group_offsets offsets = {0};
    bool is_final = !reads || task->group_sync->direct_members == 0;
    bool ok = (!reads || kafka_group_fetch(task, NULL, is_final, &offsets)) &&
              are_adoptable(task, offsets, &is_final) && merge_newer(task, id, offsets, is_final);
    kafka_group_offsets_close(&offsets);
    return ok;
}
