/* Imports a group's offsets from Kafka: R28 (import). An import may span many log entries. Only
 * the last marks the group as imported, so after a failover the next leader starts again. */
#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/containers/key_hash.h"
#include "server/core/state/kafka_cluster.h"
#include "server/gateway/offsets/kafka_group.h"
#include "server/gateway/offsets/ledger.h"
#include "server/system/clock.h"

/* An unchanged offset younger than this is not written again. An older one might expire before the
 * read is served. */
enum { RECENT_MS = 30000 };
enum { STATE_POLL_MS = 20 };

/* Writes offsets from Kafka to the Raft log, one batch for each entry. */
struct copy {
    struct sync_task *task;
    struct offset_batch batch;
    struct table seen; /* struct key; only if the group had offsets before */
    int64_t group;     /* its id; 0: it does not exist yet */
    int32_t offsets;   /* counted for the log line */
    bool merges;       /* it adds to a group that is imported already */
    bool takes; /* its last entry marks the group as imported, and as neither restored nor stale */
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

static void mark_seen(struct copy *copy, struct key key)
{
    if (was_seen(copy, key)) {
        return;
    }
    struct key *kept = arena_alloc(&copy->task->arena, sizeof *kept);
    *kept = key;
    table_put(&copy->seen, key_hash_pair(key.topic, key.partition), kept);
}

/* Warns the operator, and returns false. */
static bool reject(struct sync_task *task, const char *why, const char *what_to_do)
{
    return group_sync_warn(task, "import_blocked", why, what_to_do);
}

static bool reject_open_transaction(struct sync_task *task)
{
    return reject(task, "open-transaction", "wait until Kafka has ended the transaction");
}

/* ---- Writing to the log ---- */

enum batch_position { BATCH_NOT_LAST, BATCH_LAST };

static bool write_batch(struct copy *copy, enum batch_position position)
{
    offset_batch_sort(&copy->batch);
    struct offset_sync_request request = {.group_id = copy->task->group_sync->name,
                                          .known_id = copy->group,
                                          .takes = copy->takes && position == BATCH_LAST,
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

static bool write_batch_if_full(struct copy *copy)
{
    if (!offset_batch_is_full(&copy->batch)) {
        return true;
    }
    return write_batch(copy, BATCH_NOT_LAST);
}

static bool write_last_batch(struct copy *copy)
{
    /* The entry that marks the group is needed even if it has no offsets. */
    if (copy->batch.count == 0 && !copy->takes) {
        return true;
    }
    return write_batch(copy, BATCH_LAST);
}

/* ---- Importing ---- */

static bool is_up_to_date(const struct sync_task *task, const struct kafka_group_offset *offset)
{
    const struct offset_row *row = offset->row;
    if (row == NULL || offset_row_authority(row) != AUTHORITY_ROSTER) {
        return false;
    }
    /* Reads do not advance the state's timestamp. */
    int64_t now_ms = max(state_totals(offset_sync_state(task->sync))->stamp_ms, clock_wall_ms());
    return kafka_group_offset_matches(offset) && now_ms - offset_row_commit_ms(row) < RECENT_MS;
}

/* Whether Roster's offset stands, whatever Kafka has. */
static bool is_authoritative(const struct sync_task *task, const struct kafka_group_offset *offset)
{
    if (offset->row == NULL) {
        return false;
    }
    return sync_task_owned_group(task) != NULL && !sync_task_is_restored(task);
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
        if (offset.item.value.offset < 0) {
            continue;
        }
        if (had_offsets) {
            mark_seen(copy, (struct key){offset.item.topic, offset.item.value.partition});
        }
        copy->offsets++;
        if (!is_up_to_date(task, &offset)) {
            offset_batch_add(&copy->batch, offset.item);
        }
        if (!write_batch_if_full(copy)) {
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
    struct offset_batch_cursor cursor = {.filter = is_unseen, .ctx = copy};
    while (!cursor.has_ended) {
        /* The batch may still have copied offsets. Only the added ones become deletions. */
        int32_t first = batch->count;
        offset_batch_fill(batch, copy->task, &cursor);
        for (int32_t i = first; i < batch->count; i++) {
            batch->items[i].value.offset = -1;
        }

        if (offset_batch_is_full(batch)) {
            if (!write_batch(copy, BATCH_NOT_LAST)) {
                return false;
            }
        } else if (!cursor.has_ended) {
            if (!sync_task_yield(copy->task)) {
                return false;
            }
        }
    }
    return true;
}

static bool reject_undescribed(struct sync_task *task)
{
    /* Kafka withholds a KIP-848 group's whole description if one assigned topic is denied. */
    const char *error = task->group_sync->error;
    if (strcmp(error, kafka_error_name(KAFKA_TOPIC_AUTHORIZATION_FAILED)) == 0) {
        return reject(task, "topic-denied",
                      "the gateway's user may not describe one of the group's topics, and Kafka "
                      "does not say which. Pass them all to rosterctl gateway check --topic, which "
                      "prints the missing grant");
    }
    return reject(task, error, "check that the gateway can describe the group");
}

/* Counts the group's members in Kafka, and rejects a kind of group that cannot be imported. */
static bool describe(struct sync_task *task)
{
    const struct group_sync *group_sync = task->group_sync;
    bool is_described = kafka_group_describe(task);
    /* A share or streams group is described like one without members. */
    if (is_described && group_sync->direct_members == 0) {
        is_described = kafka_group_find_type(task);
    }
    if (!is_described) {
        return reject_undescribed(task);
    }
    if (task->is_share_or_streams) {
        return reject(task, "share_or_streams",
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
    if (!kafka_group_fetch(task, NULL, FETCH_STABLE, offsets)) {
        return reject_unread(task);
    }
    return are_usable(task, *offsets);
}

/* Leaves [offsets] empty if imports are turned off. */
static bool fetch_for_import(struct sync_task *task, struct kafka_group_offsets *offsets)
{
    if (!task->sync->server->config->gateway.imports) {
        return true;
    }
    /* In this order, the offsets include the last member's final commit. */
    if (!is_empty_in_kafka(task)) {
        return false;
    }
    return fetch_all(task, offsets);
}

/* A new cluster gets Kafka's metadata shortly after its first election. */
static bool await_kafka(struct sync_task *task)
{
    int64_t until_ms = sync_tasks_now_ms(task->sync) + LIMIT_IMPORT_MS;
    while (kafka_cluster_of(offset_sync_state(task->sync)) == NULL) {
        bool may_retry = sync_tasks_now_ms(task->sync) < until_ms;
        if (may_retry) {
            may_retry = sync_task_sleep(task, STATE_POLL_MS);
        }
        if (!may_retry) {
            return reject(task, "no-kafka-metadata",
                          "rosterctl gateway status shows why the refresh fails");
        }
    }
    return true;
}

bool import_is_possible(struct sync_task *task)
{
    if (!describe(task)) {
        return false;
    }
    struct kafka_group_offsets offsets = {0};
    bool ok = fetch_all(task, &offsets);
    kafka_group_offsets_close(&offsets);
    return ok;
}

/* Makes the group's offsets for Kafka topics equal to the fetched ones. */
static bool replace_offsets(struct copy *copy, struct kafka_group_offsets *offsets)
{
    /* Looked up after the fetch, during which the group may have been created or deleted. */
    const struct group *group = sync_task_group(copy->task);
    bool had_offsets = group != NULL && group->offsets.count > 0;
    copy->group = group == NULL ? 0 : (int64_t)group->id;

    if (!copy_offsets(copy, offsets, had_offsets)) {
        return false;
    }
    if (had_offsets) {
        if (!drop_unseen(copy)) {
            return false;
        }
    }
    return write_last_batch(copy);
}

static void finish_import(const struct copy *copy)
{
    struct sync_task *task = copy->task;
    struct log_text name;
    task->group_sync->error = NULL;
    task->sync->counters.imports++;
    log_event(LOG_LEVEL_INFO, "group_imported group=%s offsets=%d",
              log_text(&name, task->group_sync->name), copy->offsets);

    /* A group with settings keeps its id during a stay in Kafka, so what is known under that id may
     * be outdated. */
    foreign_changes_forget(task->sync, (uint64_t)copy->group);
    foreign_changes_expect_mirrored(task);
}

static bool fetch_and_replace(struct copy *copy)
{
    struct kafka_group_offsets offsets = {0};
    offset_batch_init(&copy->batch);
    bool ok = fetch_for_import(copy->task, &offsets);
    if (ok) {
        ok = replace_offsets(copy, &offsets);
    }
    if (ok && copy->takes) {
        finish_import(copy);
    }
    kafka_group_offsets_close(&offsets);
    offset_batch_close(&copy->batch);
    table_close(&copy->seen);
    return ok;
}

static bool copy_from_kafka(struct copy *copy)
{
    struct sync_task *task = copy->task;
    if (sync_task_is_upstream(task)) {
        return false;
    }
    /* Roster's offsets are now the authoritative ones, and Kafka's copy may lag behind them. */
    if (sync_task_owned_group(task) != NULL) {
        return sync_task_read_barrier(task) >= 0; /* waits for any pending release */
    }
    if (!copy->takes && !task->sync->server->config->gateway.imports) {
        return true;
    }
    /* The mirror must never write to a ledger: R30 (transactions). */
    if (ledger_is_name(task->group_sync->name)) {
        if (copy->takes) {
            return reject(task, "reserved-name", "use another group name");
        }
        return true;
    }

    if (!await_kafka(task)) {
        return false;
    }
    return fetch_and_replace(copy);
}

bool import_group(struct sync_task *task)
{
    struct copy copy = {.task = task, .takes = true};
    return copy_from_kafka(&copy);
}

bool import_copy(struct sync_task *task)
{
    struct copy copy = {.task = task, .takes = false};
    return copy_from_kafka(&copy);
}

/* ---- Deleting ---- */

static bool delete_in_kafka(struct sync_task *task)
{
    bool is_deleted = false;
    if (sync_task_confirm_leadership(task)) {
        is_deleted = kafka_group_delete_group(task);
    }
    if (!is_deleted && task->group_sync->error != NULL) {
        group_sync_warn(task, "group_deletion_blocked", task->group_sync->error,
                        "check that Kafka can delete its copy of the group");
    }
    return is_deleted;
}

/* Deletes in Kafka first. If the rest fails, Roster still has all offsets and the audit restores
 * Kafka's copy. The reverse order could leave offsets for a later group of this name to import. */
bool import_for_deletion(struct sync_task *task)
{
    bool was_taken = sync_task_owned_group(task) != NULL;
    /* A group that only Kafka has is copied first, so that the coordinator finds it. */
    if (!was_taken) {
        if (!import_copy(task)) {
            return false;
        }
    }
    /* A group that reads only Roster's topics may be named like another group's ledger. */
    if (sync_task_group(task) == NULL || ledger_is_name(task->group_sync->name)) {
        return true;
    }

    bool mirrors = task->sync->server->config->gateway.mirrors;
    bool ok = true;
    if (mirrors) {
        ok = delete_in_kafka(task);
    }
    /* Unmirrored changes no longer matter, so no index limits the release. */
    if (ok && was_taken) {
        ok = conflict_check_release(task, INT64_MAX, RELEASE_AND_KEEP);
    }
    if (!ok && mirrors) {
        group_sync_queue(task->sync, task->group_sync, GROUP_SYNC_AUDIT);
    }
    return ok;
}

/* ---- Offsets that the import could not see ---- */

/* Whether no transaction is open on the batch's partitions. Clears the batch. */
static bool is_batch_stable(struct sync_task *task, struct offset_batch *batch)
{
    struct kafka_group_offsets offsets = {0};
    offset_batch_sort(batch);
    bool ok = kafka_group_fetch(task, batch, FETCH_STABLE, &offsets);
    if (!ok) {
        reject_unread(task);
    }
    for (struct kafka_group_offset offset; kafka_group_next_offset(task, &offsets, &offset);) {
        if (offset.error == KAFKA_UNSTABLE_OFFSET_COMMIT && !is_authoritative(task, &offset)) {
            ok = reject_open_transaction(task);
            break;
        }
    }
    kafka_group_offsets_close(&offsets);
    offset_batch_clear(batch);
    return ok && !task->is_cancelled;
}

/* Adds the topic's partitions to the batch, and checks it whenever it is full. */
static bool check_partitions(struct sync_task *task,
                             struct offset_batch *batch,
                             const struct topic *topic)
{
    /* Copied, since [topic] is invalid after a yield. */
    uint64_t id = topic->id;
    uint64_t count = (uint64_t)topic->partitions_count;
    for (uint64_t partition = 0; partition < count; partition++) {
        offset_batch_add(batch, (struct offset_batch_item){id, {.partition = partition}});
        if (offset_batch_is_full(batch)) {
            if (!is_batch_stable(task, batch)) {
                return false;
            }
        }
    }
    return true;
}

/* A fetch of all offsets omits a partition whose first offset is in an open transaction. Kafka
 * reports it only if the request names it. */
bool import_is_stable(struct sync_task *task, const struct sorted_array *topics)
{
    struct offset_batch batch;
    uint64_t at = 0;
    bool ok = !task->is_cancelled;
    offset_batch_init(&batch);
    while (ok) {
        const struct topic *topic = state_next_topic(offset_sync_state(task->sync), &at);
        if (topic == NULL) {
            break;
        }
        bool is_named = topics == NULL || sorted_array_find(topics, topic->id) != NULL;
        if (topic->is_upstream && is_named) {
            ok = check_partitions(task, &batch, topic);
        }
    }
    if (ok && batch.count > 0) {
        ok = is_batch_stable(task, &batch);
    }
    offset_batch_close(&batch);
    return ok;
}

/* Rejects the import if the probe shows an obstacle. Adds the ids of the known topics to [ids],
 * whose values mean nothing. */
static bool check_probe(struct sync_task *task,
                        struct kafka_group_offsets *offsets,
                        struct sorted_array *ids)
{
    for (struct kafka_group_offset offset; kafka_group_next_offset(task, offsets, &offset);) {
        if (offset.error == KAFKA_TOPIC_AUTHORIZATION_FAILED) {
            return reject(task, "topic-denied", "grant the gateway's user Read on the topic");
        }
        /* import_is_stable() finds the open transactions only in the topics that Roster knows. */
        bool is_known = offset.item.topic != 0;
        if (!is_known && offset.error == KAFKA_UNSTABLE_OFFSET_COMMIT) {
            return reject_open_transaction(task);
        }
        if (is_known && sorted_array_find(ids, offset.item.topic) == NULL) {
            sorted_array_put(ids, offset.item.topic, task);
        }
    }
    return true;
}

/* A fetch of all offsets silently omits the topics that the gateway may not describe, which would
 * look like "no offset". Naming the topics makes Kafka report the denial. */
bool import_covers(struct sync_task *task, struct span topics)
{
    if (topics.len == 0 || !task->sync->server->config->gateway.imports) {
        return true;
    }
    if (!await_kafka(task)) {
        return false;
    }
    struct kafka_group_offsets offsets;
    if (!kafka_group_probe(task, topics, &offsets)) {
        return reject_unread(task);
    }

    struct sorted_array ids = {0};
    bool ok = check_probe(task, &offsets, &ids);
    kafka_group_offsets_close(&offsets);
    if (ok) {
        ok = import_is_stable(task, &ids);
    }
    sorted_array_close(&ids);
    return ok;
}

/* ---- Merging ---- */

static bool is_newer_than_backup(const struct group *group, const struct kafka_group_offset *offset)
{
    const struct offset_row *row = offset->row;
    if (row == NULL) {
        return true;
    }
    /* If the backup's offset was not mirrored, the order is unknown and the higher one wins. */
    if (group_cutover_needs_mirror(group, row)) {
        return offset->item.value.offset > row->offset;
    }
    /* A transactional offset is always replaced, because its series may have ended. */
    if (offset_row_authority(row) != AUTHORITY_ROSTER) {
        return true;
    }
    /* Kafka once had the backup's offset, so any other value was written later. */
    return !kafka_group_offset_matches(offset);
}

static bool is_newer(const struct sync_task *task, const struct kafka_group_offset *offset)
{
    const struct group *group = sync_task_owned_group(task);
    bool is_usable = offset->item.topic != 0 && offset->item.value.offset >= 0;
    if (group == NULL || !is_usable) {
        return false;
    }
    if (sync_task_is_restored(task)) {
        return is_newer_than_backup(group, offset);
    }
    /* Without the mirror, Kafka's offset is not meant to agree with Roster's. */
    if (offset->row != NULL && !task->sync->server->config->gateway.mirrors) {
        return false;
    }
    return group_cutover_accepts(group, state_totals(offset_sync_state(task->sync)), offset->row,
                                 offset->item.value.offset);
}

static const char *merge_reason(const struct sync_task *task)
{
    if (sync_task_is_restored(task)) {
        return "restore";
    }
    return sync_task_is_stale(task) ? "outage" : "missing";
}

static bool write_newer(struct copy *copy, struct kafka_group_offsets *offsets)
{
    ensure(copy->merges);
    for (struct kafka_group_offset offset; kafka_group_next_offset(copy->task, offsets, &offset);) {
        if (is_newer(copy->task, &offset)) {
            copy->offsets++;
            offset_batch_add(&copy->batch, offset.item);
        }
        if (!write_batch_if_full(copy)) {
            return false;
        }
    }
    return write_last_batch(copy);
}

/* After [is_final], the group is neither restored nor stale. */
static bool merge_newer(struct sync_task *task,
                        uint64_t group,
                        struct kafka_group_offsets offsets,
                        bool is_final)
{
    const char *why = merge_reason(task); /* before the merge removes it */
    struct copy copy = {.task = task, .group = (int64_t)group, .merges = true, .takes = is_final};
    offset_batch_init(&copy.batch);
    bool ok = write_newer(&copy, &offsets);
    if (ok && copy.offsets > 0) {
        struct log_text name;
        log_event(LOG_LEVEL_INFO, "offsets_merged group=%s why=%s offsets=%d",
                  log_text(&name, task->group_sync->name), why, copy.offsets);
    }
    offset_batch_close(&copy.batch);
    return ok;
}

/* After a restore, Kafka may have what the old cluster mirrored since the backup: R29 (mirror). */
static bool fetch_after_restore(struct sync_task *task, struct kafka_group_offsets *offsets)
{
    if (!task->sync->server->config->gateway.mirrors) {
        return true;
    }
    /* Clients may have moved back meanwhile, so Kafka is checked for members, as for an import. */
    bool is_empty = is_empty_in_kafka(task);
    if (!is_empty && !task->is_share_or_streams) {
        return false;
    }
    return fetch_all(task, offsets);
}

bool import_merge(struct sync_task *task)
{
    const struct group *group = sync_task_owned_group(task);
    if (group == NULL) {
        return false;
    }
    uint64_t id = group->id;
    bool is_restored = sync_task_is_restored(task);

    struct kafka_group_offsets offsets = {0};
    bool ok = true;
    if (is_restored) {
        ok = fetch_after_restore(task, &offsets);
    } else if (task->sync->server->config->gateway.imports) {
        ok = fetch_all(task, &offsets);
    }
    if (ok) {
        ok = merge_newer(task, id, offsets, is_restored);
    }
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
            if (offset_row_version(offset.row) <= outage) {
                *is_final = false;
            }
        } else if (offset.error == KAFKA_UNSTABLE_OFFSET_COMMIT) {
            return reject_open_transaction(task);
        } else if (offset.error != KAFKA_NONE) {
            return false;
        }
    }
    return true;
}

/* [is_final] tells whether these are the last offsets that the group has to adopt. */
static bool fetch_adoptable(struct sync_task *task,
                            struct kafka_group_offsets *offsets,
                            bool *is_final)
{
    if (!txn_outcome_resolve(task, TXN_OUTCOME_ALL)) {
        return false;
    }
    if (!kafka_group_describe(task)) {
        return false;
    }
    /* Members in Kafka keep committing, so the group stays stale while it has any. They do not
     * block it, since that would also stop the members that never left Roster. */
    *is_final = task->group_sync->direct_members == 0;
    if (!kafka_group_fetch(task, NULL, *is_final ? FETCH_STABLE : FETCH_PLAIN, offsets)) {
        return false;
    }
    return are_adoptable(task, *offsets, is_final);
}

bool import_adopt(struct sync_task *task)
{
    const struct config_gateway *config = &task->sync->server->config->gateway;
    bool reads_kafka = config->imports && config->mirrors;
    if (reads_kafka && sync_task_is_stale(task)) {
        conflict_check_run(task, CONFLICT_CHECK_ONLY); /* may release the group */
        task->warning = SPAN_EMPTY; /* the caller would take it for a reason not to retry */
    }
    if (!sync_task_is_stale(task)) {
        return true;
    }

    /* If Kafka is not read, an empty merge records that the group is no longer stale. */
    uint64_t id = sync_task_group(task)->id;
    struct kafka_group_offsets offsets = {0};
    bool is_final = true;
    bool ok = true;
    if (reads_kafka) {
        ok = fetch_adoptable(task, &offsets, &is_final);
    }
    if (ok) {
        ok = merge_newer(task, id, offsets, is_final);
    }
    kafka_group_offsets_close(&offsets);
    return ok;
}
