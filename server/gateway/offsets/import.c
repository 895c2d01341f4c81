/* R28 (takeover). A copy may take many entries. Only the last one says that the group is taken
 * over, so a leader that dies half-way leaves a group that the next one copies anew. */
#include "rpc/errors.h"
#include "server/core/facts/kafka_cluster.h"
#include "server/core/store/key.h"
#include "server/gateway/offsets/ledger.h"
#include "server/gateway/offsets/remote.h"

/* A read does not write a copy again that is equal and younger than this. An older one might expire
 * before the read is answered. */
enum { YOUNG_MS = 30000 };
enum { FACTS_POLL_MS = 20 };

struct copy {
    struct runner *r;
    struct portion portion;
    struct table seen; /* struct key; only if the group had offsets before */
    int64_t group;     /* its id; 0: it does not exist yet */
    int32_t offsets;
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

static bool refuse(struct runner *r, const char *why, const char *what_to_do)
{
    return ward_warn(r, "takeover_waits", why, what_to_do);
}

static bool write_portion(struct copy *copy, bool takes)
{
    portion_order(&copy->portion);
    struct move_request request = {.group_id = copy->r->ward->name,
                                   .known_id = copy->group,
                                   .takes = takes,
                                   .topics = copy->portion.topics,
                                   .topics_count = copy->portion.topics_count};
    struct move_response response = runner_call(copy->r, CALL_MOVE_COPY, &request);
    portion_clear(&copy->portion);
    copy->group = response.group;
    if (response.error_code == KAFKA_POLICY_VIOLATION) {
        return refuse(copy->r, "no-room",
                      "raise coordinator.max.groups, coordinator.max.offsets or "
                      "coordinator.max.state.bytes, or the client's share of them");
    }
    return response.error_code == KAFKA_NONE;
}

static bool is_up_to_date(const struct runner *r, const struct remote_offset *offset)
{
    const struct offset_row *row = offset->row;
    return row != NULL && offset_row_keeper(row) == KEEPER_ROSTER && remote_is_same(offset) &&
           state_totals(errands_state(r->mover))->stamp_ms - offset_row_commit_ms(row) < YOUNG_MS;
}

/* Nothing is written unless all of Kafka's offsets can be. */
static bool are_usable(struct runner *r, struct remote_offsets offsets)
{
    for (struct remote_offset offset; remote_next(r, &offsets, &offset);) {
        if (offset.error == KAFKA_UNSTABLE_OFFSET_COMMIT) {
            return refuse(r, "open-transaction", "wait until Kafka has ended the transaction");
        }
        if (offset.error != KAFKA_NONE) {
            return refuse(r, kafka_error_name(offset.error), "look at the log of Kafka's brokers");
        }
        if (offset.item.topic == 0 && offset.item.is.offset >= 0) {
            return refuse(r, "unknown-topic",
                          "wait for the next look at Kafka; if that does not help, rosterctl "
                          "gateway says which topic cannot be declared");
        }
    }
    return !r->is_void;
}

static bool copy_offsets(struct copy *copy, struct remote_offsets *offsets, bool had_offsets)
{
    struct runner *r = copy->r;
    for (struct remote_offset offset; remote_next(r, offsets, &offset);) {
        struct key key = {offset.item.topic, offset.item.is.partition};
        if (offset.item.is.offset < 0) {
            continue;
        }
        if (had_offsets && !was_seen(copy, key)) {
            struct key *kept = arena_alloc(&r->arena, sizeof *kept);
            *kept = key;
            table_put(&copy->seen, key_hash_pair(key.topic, key.partition), kept);
        }
        copy->offsets++;
        if (!is_up_to_date(r, &offset)) {
            portion_add(&copy->portion, offset.item);
        }
        if (portion_is_full(&copy->portion) && !write_portion(copy, false)) {
            return false;
        }
    }
    return !r->is_void;
}

static bool is_unseen(const void *ctx, const struct group *group, const struct offset_row *row)
{
    (void)group;
    return !was_seen(ctx, (struct key){row->topic, (uint64_t)row->partition});
}

/* Deletes what an earlier copy had, and Kafka has no more. */
static bool drop_unseen(struct copy *copy)
{
    struct portion *portion = &copy->portion;
    for (struct portion_walk walk = {.takes = is_unseen, .ctx = copy}; !walk.has_ended;) {
        int32_t first = portion->count;
        portion_gather(portion, copy->r, &walk);
        for (int32_t i = first; i < portion->count; i++) {
            portion->items[i].is.offset = -1;
        }
        if (portion_is_full(portion) ? !write_portion(copy, false)
                                     : !walk.has_ended && !runner_rest(copy->r, 1)) {
            return false;
        }
    }
    return true;
}

/* Members that are still at Kafka would commit behind the copy, and share partitions with ours. */
static bool is_empty_there(struct runner *r)
{
    struct ward *ward = r->ward;
    if (ward->strays > 0 && runners_now_ms(r->mover) < ward->strays_ms + MOVER_REFUSED_MS) {
        return false;
    }
    if (!remote_members(r)) {
        return refuse(r, ward->trouble, "see to it that the gateway can ask Kafka about the group");
    }
    if (ward->strays > 0) {
        r->mover->counters.takeovers_refused++;
        ward_warn_of_strays(r, "takeover_waits",
                            "stop all members that use Kafka itself; the group moves in when it "
                            "is empty there");
        ward_queue(r->mover, ward, 0);
    }
    return ward->strays == 0;
}

static bool fetch(struct runner *r, struct remote_offsets *offsets)
{
    if (!r->mover->server->config->gateway.takes_over) {
        return true;
    }
    if (!is_empty_there(r)) {
        return false;
    }
    return remote_fetch(r, NULL, true, offsets)
               ? are_usable(r, *offsets)
               : refuse(r, r->ward->trouble, "see to it that the gateway can read its offsets");
}

/* The first leader sees Kafka a moment after its election. */
static bool await_kafka(struct runner *r)
{
    int64_t until_ms = runners_now_ms(r->mover) + LIMIT_WISH_MS;
    while (kafka_cluster_of(errands_state(r->mover)) == NULL) {
        if (runners_now_ms(r->mover) >= until_ms || !runner_rest(r, FACTS_POLL_MS)) {
            return false;
        }
    }
    return true;
}

bool import_group(struct runner *r, bool takes)
{
    if (errands_taken(r) != NULL) {
        return runner_confirm(r) >= 0; /* Its release has failed, or will be applied by then. */
    }
    if (!takes && !r->mover->server->config->gateway.takes_over) {
        return true;
    }
    if (ledger_is_name(r->ward->name)) {
        return !takes || refuse(r, "reserved-name", "give the group another name");
    }
    if (!await_kafka(r)) {
        return refuse(r, "kafka-not-seen", "rosterctl gateway says what keeps the leader from it");
    }
    struct remote_offsets offsets = {0};
    struct copy copy = {.r = r};
    portion_init(&copy.portion);
    bool is_good = fetch(r, &offsets);
    const struct group *group = errands_group(r);
    bool had_offsets = group != NULL && group->offsets.count > 0;
    copy.group = group == NULL ? 0 : (int64_t)group->id;
    is_good = is_good && copy_offsets(&copy, &offsets, had_offsets) &&
              (!had_offsets || drop_unseen(&copy)) &&
              ((!takes && copy.portion.count == 0) || write_portion(&copy, takes));
    if (is_good && takes) {
        struct log_text name;
        r->ward->trouble = NULL;
        r->mover->counters.takeovers++;
        log_event(LOG_LEVEL_INFO, "group_taken_over group=%s offsets=%d",
                  log_text(&name, r->ward->name), copy.offsets);
    }
    remote_close(&offsets);
    portion_close(&copy.portion);
    table_close(&copy.seen);
    return is_good;
}

/* Kafka's group goes first. If the rest fails, Roster still has all, and the audit restores the
 * copy. The other order could leave offsets that a later group of this name would take over. */
bool import_to_erase(struct runner *r)
{
    bool was_taken = errands_taken(r) != NULL;
    if (!was_taken && !import_group(r, false)) {
        return false;
    }
    /* A group that reads only Roster's topics can have a ledger's name. The ledger is not its. */
    if (errands_group(r) == NULL || ledger_is_name(r->ward->name)) {
        return true;
    }
    if (!r->mover->server->config->gateway.mirrors) {
        return !was_taken || visit_release(r, INT64_MAX, false);
    }
    bool is_deleted = runner_confirm(r) >= 0 && remote_delete_group(r);
    if (is_deleted && (!was_taken || visit_release(r, INT64_MAX, false))) {
        return true;
    }
    if (!is_deleted && r->ward->trouble != NULL) {
        ward_warn(r, "group_deletion_waits", r->ward->trouble,
                  "see to it that Kafka can delete its copy of the group");
    }
    ward_queue(r->mover, r->ward, WARD_AUDIT);
    return false;
}
