/* TxnOffsetCommit (28), v0-5: R30 (transactions). Only Kafka hears how a transaction ends, so Kafka
 * keeps its offsets.
 *
 *   1. The coordinator looks whether the member may commit.
 *   2. The mirror writes what it owes, since at home an abort goes back to Kafka's copy.
 *   3. If a partition has no series, an entry of the log begins one.
 *   4. The group's ledger gets the offsets, without a member, and then its namesake does. From now
 *      on Kafka says that they are pending. Roster reads the first; the second is for going home.
 *   5. An entry of the log checks the member and the series, and marks the partitions.
 *
 * The client hears of success only after the last step. A client that is refused there aborts. */
#include "rpc/codec.h"
#include "rpc/errors.h"
#include "server/gateway/offsets/errands.h"
#include "server/gateway/offsets/ledger.h"
#include "server/local/txn_offset_commit.h"

enum { WAIT_POLL_MS = 2 };

struct commit {
    struct call *call;
    mover_done *done;
};

/* The request as move_calls.h wants it. survey() fills in the series. */
static struct offset_commit_request *plain_of(struct runner *r,
                                              const struct txn_offset_commit_request *from)
{
    struct offset_commit_request *plain = codec_new(&r->arena, offset_commit_request_schema(), 1);
    plain->group_id = from->group_id;
    plain->generation_id_or_member_epoch = from->generation_id_or_member_epoch;
    plain->member_id = from->member_id;
    plain->group_instance_id = from->group_instance_id;
    plain->topics_count = from->topics_count;
    plain->topics = codec_new(&r->arena, offset_commit_request_topic_schema(), from->topics_count);
    for (int32_t i = 0; i < from->topics_count; i++) {
        struct offset_commit_request_topic *topic = &plain->topics[i];
        topic->name = from->topics[i].name;
        topic->partitions_count = from->topics[i].partitions_count;
        topic->partitions =
            codec_new(&r->arena, offset_commit_request_partition_schema(), topic->partitions_count);
        for (int32_t k = 0; k < topic->partitions_count; k++) {
            topic->partitions[k].partition_index = from->topics[i].partitions[k].partition_index;
        }
    }
    return plain;
}

/* What keeps a commit from Kafka. The later one counts. */
enum hitch { HITCH_NONE, HITCH_NO_SERIES, HITCH_OWED };

static enum hitch survey(const struct runner *r,
                         const struct group *group,
                         struct offset_commit_request *plain)
{
    enum hitch hitch = HITCH_NONE;
    for (int32_t i = 0; i < plain->topics_count; i++) {
        const struct topic *topic = state_topic(errands_state(r->mover), plain->topics[i].name);
        for (int32_t k = 0; k < plain->topics[i].partitions_count; k++) {
            struct offset_commit_request_partition *asked = &plain->topics[i].partitions[k];
            const struct offset_row *row =
                topic == NULL ? NULL
                              : offsets_find(&group->offsets, topic->id, asked->partition_index);
            if (group_move_owes(group, row)) {
                return HITCH_OWED;
            }
            asked->committed_offset = row == NULL ? 0 : (int64_t)offset_row_series(row);
            hitch = asked->committed_offset == 0 ? HITCH_NO_SERIES : hitch;
        }
    }
    return hitch;
}

static void turn_to_ledger(struct ask *ask, const struct offset_commit_request *plain)
{
    struct txn_offset_commit_request *request = ask->request;
    const struct txn_offset_commit_request_topic *from = request->topics;
    request->group_id = ledger_name(&ask->arena, request->group_id);
    request->topics = arena_alloc(&ask->arena, (size_t)request->topics_count * sizeof *from);
    for (int32_t i = 0; i < request->topics_count; i++) {
        struct txn_offset_commit_request_topic *topic = &request->topics[i];
        *topic = from[i];
        topic->partitions =
            arena_alloc(&ask->arena, (size_t)topic->partitions_count * sizeof *topic->partitions);
        for (int32_t k = 0; k < topic->partitions_count; k++) {
            uint64_t series = (uint64_t)plain->topics[i].partitions[k].committed_offset;
            topic->partitions[k] = from[i].partitions[k];
            topic->partitions[k].committed_metadata =
                ledger_seal(&ask->arena, series, from[i].partitions[k].committed_metadata);
        }
    }
}

/* Gives the offsets to the ledger if [series] has theirs, and else to the namesake. Returns the
 * first error of Kafka's answer. The version is the client's, because from v5 on Kafka also adds
 * the group to the transaction. */
static int16_t relay(struct runner *r,
                     const struct call *call,
                     const struct offset_commit_request *series)
{
    if (!runner_is_fresh(r) && (runner_confirm(r) < 0 || !runner_is_fresh(r))) {
        return KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
    }
    struct ask *ask = ask_new(r->mover->upstream, API_TxnOffsetCommit);
    struct txn_offset_commit_request *request = ask->request;
    *request = *(const struct txn_offset_commit_request *)call->request;
    request->generation_id_or_member_epoch = -1;
    request->member_id = SPAN_EMPTY;
    request->group_instance_id = SPAN_NULL;
    if (series != NULL) {
        turn_to_ledger(ask, series);
    }
    ask->min_version = ask->max_version = call->api_version;
    ask->timeout_ms = LIMIT_WISHES_MS;
    const struct txn_offset_commit_response *response = runner_ask(r, ask);
    int16_t error = response == NULL ? KAFKA_COORDINATOR_LOAD_IN_PROGRESS : KAFKA_NONE;
    for (int32_t i = 0; response != NULL && i < response->topics_count; i++) {
        const struct txn_offset_commit_response_topic *topic = &response->topics[i];
        for (int32_t k = 0; k < topic->partitions_count && error == KAFKA_NONE; k++) {
            error = topic->partitions[k].error_code;
        }
    }
    ask_free(ask);
    return error;
}

static int16_t relay_and_mark(struct runner *r,
                              const struct call *call,
                              const struct offset_commit_request *plain)
{
    r->ward->relays++;
    int16_t error = relay(r, call, plain);
    if (error == KAFKA_GROUP_AUTHORIZATION_FAILED) { /* The client will blame its own rights. */
        ward_warn(r, "transaction_refused", kafka_error_name(error),
                  "give the gateway's user Read at Kafka on the group's ledger");
    }
    if (error == KAFKA_NONE) {
        error = relay(r, call, NULL);
    }
    if (error == KAFKA_NONE) {
        error = runner_call(r, CALL_MOVE_TXN_MARK, plain).error_code;
    }
    r->ward->relays--;
    return error;
}

static bool flush(struct runner *r)
{
    if (!ward_lock(r)) {
        return false;
    }
    bool is_good = mirror_write(r, MIRROR_FORCED);
    r->ward->is_locked = false;
    return is_good;
}

static int16_t commit_offsets(struct runner *r, const struct call *call)
{
    struct offset_commit_request *plain = plain_of(r, call->request);
    int64_t until_ms = runners_now_ms(r->mover) + LIMIT_WISHES_MS;
    for (bool goes_on = true; goes_on && !call->gone && runners_now_ms(r->mover) < until_ms;) {
        int16_t error = runner_call(r, CALL_MOVE_TXN_CHECK, plain).error_code;
        const struct group *group = errands_taken(r);
        if (error != KAFKA_NONE) {
            return error;
        }
        if (group == NULL || r->ward->is_writing) {
            goes_on = runner_rest(r, WAIT_POLL_MS);
            continue;
        }
        enum hitch hitch = survey(r, group, plain);
        if (hitch == HITCH_OWED) {
            goes_on = flush(r);
            continue;
        }
        error = hitch == HITCH_NONE ? relay_and_mark(r, call, plain)
                                    : runner_call(r, CALL_MOVE_TXN_MARK, plain).error_code;
        /* UNSTABLE_OFFSET_COMMIT says that a plain commit has come between. */
        if (error == KAFKA_NONE ? hitch == HITCH_NONE : error != KAFKA_UNSTABLE_OFFSET_COMMIT) {
            return error;
        }
    }
    return r->is_void ? KAFKA_NOT_COORDINATOR : KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
}

static void run(struct runner *r)
{
    const struct commit *commit = r->data;
    int16_t error = commit_offsets(r, commit->call);
    if (error == KAFKA_STALE_MEMBER_EPOCH || error == KAFKA_GROUP_ID_NOT_FOUND) {
        error = KAFKA_ILLEGAL_GENERATION; /* as Kafka says it before v6 */
    }
    r->mover->commits--;
    r->mover->counters.transactions += error == KAFKA_NONE;
    commit->done(commit->call, txn_offset_commit_error(commit->call, error));
}

/* Roster's own topics have no transactions, and without both settings Kafka's copy is not ours. */
static int16_t refusal_of(struct mover *mover, const struct txn_offset_commit_request *request)
{
    const struct config_gateway *config = &mover->server->config->gateway;
    const char *why = config->takes_over && config->mirrors
                          ? NULL
                          : "a client commits offsets in a transaction: set "
                            "gateway.offsets.takeover and gateway.offsets.mirror to true";
    for (int32_t i = 0; i < request->topics_count; i++) {
        const struct topic *topic = state_topic(errands_state(mover), request->topics[i].name);
        if (topic != NULL && !topic->is_kafkas) {
            why =
                "a client commits offsets of Roster's own topic in a transaction: commit them "
                "without one";
        }
    }
    if (why != NULL) {
        hint_give(&mover->hints, runners_now_ms(mover), "transaction_refused",
                  request->transactional_id, why);
        return KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
    }
    if (request->group_id.len > LIMIT_GROUP_ID_BYTES || ledger_is_name(request->group_id)) {
        return KAFKA_INVALID_GROUP_ID;
    }
    if (mover->term == 0) {
        return KAFKA_NOT_COORDINATOR;
    }
    return mover->commits < MOVER_COMMITS ? KAFKA_NONE : KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
}

void txn_begin(struct mover *mover, struct call *call, mover_done *done)
{
    const struct txn_offset_commit_request *request = call->request;
    int16_t error = refusal_of(mover, request);
    if (error != KAFKA_NONE || request->topics_count <= 0) {
        done(call, txn_offset_commit_error(call, error));
        return;
    }
    struct runner *r = runner_new(mover, ward_hold(mover, request->group_id), run);
    struct commit *commit = r->data = arena_alloc(&r->arena, sizeof *commit);
    *commit = (struct commit){call, done};
    r->call.principal = principal_hold(call->principal);
    r->call.client_id = call->client_id;
    r->call.client_host = call->client_host;
    mover->commits++;
}
