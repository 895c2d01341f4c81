#include "tests/benchmarks/loadgen/member.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "rpc/kafka/api.h"
#include "rpc/kafka/codec.h"
#include "rpc/kafka/errors.h"
#include "tests/benchmarks/loadgen/link.h"
#include "tests/benchmarks/loadgen/population.h"
#include "tests/benchmarks/loadgen/requests.h"

static void proceed(struct load_member *member);
static void find(struct load_member *member);
static void on_heartbeat_due(uv_timer_t *timer);
static void send_commit(struct load_member *member);

static struct population *population_of(const struct load_member *member)
{
    return member->group->population;
}

static struct run_metrics *run_metrics_of(const struct load_member *member)
{
    return &member->group->population->watch;
}

static bool is_settled(const struct load_member *member)
{
    return member->group->settled_at >= 0;
}

static void set_phase(struct load_member *member, enum member_phase phase)
{
    bool was_stable = member->phase == MEMBER_STABLE;
    member->phase = phase;
    if (was_stable != (phase == MEMBER_STABLE)) {
        population_member_stable(member, !was_stable);
    }
}

static void uncaused(struct load_member *member, int error, const char *request)
{
    fprintf(stderr, "uncaused error=%s request=%s group=%s generation=%d member=%.*s\n",
            kafka_error_name(error), request, member->group->name, (int)member->generation,
            (int)member->id_len, member->id);
    run_metrics_uncaused(run_metrics_of(member), error);
}

/* The only timer of a member. What it waits for depends on the phase. */
static void after(struct load_member *member, unsigned ms, uv_timer_cb then)
{
    uv_timer_start(&member->timer, then, ms, 0);
}

/* ---- Losing and finding the coordinator ---- */

static void on_backoff(uv_timer_t *timer)
{
    find(timer->data);
}

static void back_off(struct load_member *member)
{
    const struct population_options *options = &population_of(member)->options;
    unsigned ms = member->backoff_ms;
    member->backoff_ms = ms * 2 < options->backoff_max_ms ? ms * 2 : options->backoff_max_ms;
    run_metrics_of(member)->retries++;
    after(member, ms + population_chance(population_of(member), ms / 2 + 1), on_backoff);
}

static void drop_link(struct load_member *member, enum link_end end)
{
    if (member->link != NULL && end == LINK_TIMEOUT) {
        link_linger(member->link);
    } else if (member->link != NULL) {
        link_close(member->link);
    }
    member->link = NULL;
    member->heartbeat_in_flight = false;
    member->commit.is_sent = false;
}

/* The coordinator is gone, or another node leads. */
static void lose(struct load_member *member, enum link_end end)
{
    drop_link(member, end);
    uv_timer_stop(&member->timer);
    if (member->phase == MEMBER_DELAYING) {
        set_phase(member, MEMBER_SYNCING);
    }
    back_off(member);
}

static void on_found(void *ctx, int error, const struct sockaddr_in *address)
{
    struct load_member *member = ctx;
    member->is_asking = false;
    if (error != 0) {
        back_off(member);
        return;
    }
    member->link = directory_take_link(&population_of(member)->directory, address);
    proceed(member);
}

static void find(struct load_member *member)
{
    ensure(member->link == NULL && !member->is_asking);
    member->is_asking = true;
    member->question.found = on_found;
    member->question.ctx = member;
    directory_ask(&population_of(member)->directory, &member->question,
                  span_of(member->group->name, GROUP_NAME_BYTES));
}

/* Returns true if a working coordinator has responded. Otherwise the member already looks for the
 * coordinator. */
static bool has_response(struct load_member *member, const struct link_outcome *outcome)
{
    if (outcome->end != LINK_RESPONSE) {
        lose(member, outcome->end);
        return false;
    }
    return true;
}

static bool is_served(struct load_member *member, int error)
{
    if (error == KAFKA_NOT_COORDINATOR || error == KAFKA_COORDINATOR_NOT_AVAILABLE ||
        error == KAFKA_COORDINATOR_LOAD_IN_PROGRESS) {
        lose(member, LINK_RESPONSE);
        return false;
    }
    member->backoff_ms = population_of(member)->options.backoff_min_ms;
    return true;
}

/* ---- Joining ---- */

static void rejoin(struct load_member *member)
{
    uv_timer_stop(&member->timer);
    set_phase(member, MEMBER_JOINING);
    if (member->link != NULL) {
        proceed(member);
    }
}

/* Handles an error that ends the membership or the generation. A consumer cannot handle any other
 * error, so it behaves as if the coordinator were gone. */
static void on_evicted(struct load_member *member, int error)
{
    if (error == KAFKA_UNKNOWN_MEMBER_ID) {
        member->id_len = 0;
        rejoin(member);
    } else if (error == KAFKA_REBALANCE_IN_PROGRESS || error == KAFKA_ILLEGAL_GENERATION) {
        rejoin(member);
    } else {
        set_phase(member, MEMBER_JOINING);
        lose(member, LINK_RESPONSE);
    }
}

static void keep_others(struct load_member *member, const struct join_group_response *response)
{
    size_t bytes = 0;
    for (int32_t i = 0; i < response->members_count; i++) {
        bytes += response->members[i].member_id.len;
    }
    size_t spans = (size_t)response->members_count * sizeof *member->others;
    free(member->others);
    member->others = malloc(spans + bytes + 1);
    ensure(member->others != NULL);
    member->others_count = response->members_count;
    uint8_t *at = (uint8_t *)member->others + spans;
    for (int32_t i = 0; i < response->members_count; i++) {
        struct span id = response->members[i].member_id;
        memcpy(at, id.data, id.len);
        member->others[i] = span_of(at, id.len);
        at += id.len;
    }
}

/* A generation has one leader and one set of members forever (guarantee 2). */
static void check_generation(struct load_member *member, int32_t generation, struct span leader)
{
    struct population_group *group = member->group;
    uint64_t hash = UINT64_C(14695981039346656037);
    for (size_t i = 0; i < leader.len; i++) {
        hash = (hash ^ leader.data[i]) * UINT64_C(1099511628211);
    }
    if (generation > group->generation) {
        run_metrics_of(member)->rounds++;
        group->generation = generation;
        group->leader_hash = hash;
    } else if (generation == group->generation && hash != group->leader_hash) {
        run_metrics_of(member)->generation_conflicts++;
    }
    if (is_settled(member) && generation != group->settled_at) {
        run_metrics_of(member)->generations_changed++;
        group->settled_at = generation;
    }
}

static void take_id(struct load_member *member, struct span id)
{
    ensure(id.len <= sizeof member->id);
    memcpy(member->id, id.data, id.len);
    member->id_len = id.len;
}

static void on_delay(uv_timer_t *timer)
{
    struct load_member *member = timer->data;
    set_phase(member, MEMBER_SYNCING);
    if (member->link != NULL) {
        proceed(member);
    }
}

static void joined(struct load_member *member, const struct join_group_response *response)
{
    check_generation(member, response->generation_id, response->leader);
    take_id(member, response->member_id);
    member->generation = response->generation_id;
    member->is_leader = span_equal(response->leader, member_id(member));
    if (member->commit.is_open && member->commit.generation != member->generation) {
        member->commit.is_open = false;
        run_metrics_of(member)->commits_dropped++;
    }
    unsigned delay_ms = population_of(member)->options.sync_delay_ms;
    if (member->is_leader) {
        keep_others(member, response);
    }
    if (member->is_leader && member->group->churns && delay_ms > 0) {
        set_phase(member, MEMBER_DELAYING);
        after(member, population_chance(population_of(member), delay_ms), on_delay);
        return;
    }
    set_phase(member, MEMBER_SYNCING);
    proceed(member);
}

static void on_join(void *ctx, const struct link_outcome *outcome)
{
    struct load_member *member = ctx;
    const struct join_group_response *response = outcome->response;
    if (!has_response(member, outcome) || !is_served(member, response->error_code)) {
        return;
    }
    switch (response->error_code) {
        case KAFKA_NONE:
            joined(member, response);
            break;
        case KAFKA_MEMBER_ID_REQUIRED:
            if (member->id_len > 0) {
                uncaused(member, response->error_code, "join");
            }
            take_id(member, response->member_id);
            proceed(member);
            break;
        case KAFKA_REBALANCE_IN_PROGRESS:
            rejoin(member);
            break;
        default:
            uncaused(member, response->error_code, "join");
            on_evicted(member, response->error_code);
    }
}

static void synced(struct load_member *member, struct span assignment)
{
    member->partitions_count = requests_parse_assignment(assignment, member->partitions);
    set_phase(member, MEMBER_STABLE);
    if (member->link == NULL) {
        return; /* parked by what this completed */
    }
    unsigned heartbeat_ms = population_of(member)->options.heartbeat_ms;
    after(member, population_chance(population_of(member), heartbeat_ms), on_heartbeat_due);
    if (member->commit.is_open && !member->commit.is_sent) {
        send_commit(member);
    }
}

static void on_sync(void *ctx, const struct link_outcome *outcome)
{
    struct load_member *member = ctx;
    const struct sync_group_response *response = outcome->response;
    if (!has_response(member, outcome) || !is_served(member, response->error_code)) {
        return;
    }
    int error = response->error_code;
    if (error == KAFKA_NONE) {
        synced(member, response->assignment);
        return;
    }
    if (error != KAFKA_REBALANCE_IN_PROGRESS || is_settled(member)) {
        uncaused(member, error, "sync");
    }
    on_evicted(member, error);
}

/* ---- Heartbeats ---- */

static void on_heartbeat(void *ctx, const struct link_outcome *outcome)
{
    struct load_member *member = ctx;
    const struct heartbeat_response *response = outcome->response;
    member->heartbeat_in_flight = false;
    if (!has_response(member, outcome) || !is_served(member, response->error_code)) {
        return;
    }
    int error = response->error_code;
    if (error == KAFKA_NONE) {
        const struct watch_fault *fault = run_metrics_last_fault(run_metrics_of(member));
        bool is_first = fault != NULL && is_settled(member) && member->heard_ns < fault->at_ns;
        run_metrics_heartbeat(run_metrics_of(member), outcome->sent_ns,
                              link_opened_ns(member->link), is_first);
        member->heard_ns = uv_hrtime();
        return;
    }
    if (member->phase != MEMBER_STABLE) {
        return; /* it crossed a rejoin */
    }
    if (error != KAFKA_REBALANCE_IN_PROGRESS || is_settled(member)) {
        uncaused(member, error, "heartbeat");
    }
    on_evicted(member, error);
}

static void send_heartbeat(struct load_member *member)
{
    member->heartbeat_in_flight = true;
    requests_heartbeat(member, on_heartbeat);
}

static void on_heartbeat_due(uv_timer_t *timer)
{
    struct load_member *member = timer->data;
    after(member, population_of(member)->options.heartbeat_ms, on_heartbeat_due);
    if (!member->heartbeat_in_flight) {
        send_heartbeat(member);
    }
}

/* ---- Committing ---- */

static void rejected_commit(struct load_member *member, int error)
{
    bool is_over = error == KAFKA_ILLEGAL_GENERATION || error == KAFKA_REBALANCE_IN_PROGRESS;
    if (is_over && !is_settled(member)) {
        run_metrics_of(member)->commits_fenced++;
    } else {
        uncaused(member, error, "commit");
    }
    member->commit.is_open = false;
}

static void on_commit(void *ctx, const struct link_outcome *outcome)
{
    struct load_member *member = ctx;
    const struct offset_commit_response *response = outcome->response;
    member->commit.is_sent = false;
    if (!has_response(member, outcome)) {
        return;
    }
    ensure(response->topics_count == 1 && response->topics[0].partitions_count == 1);
    int error = response->topics[0].partitions[0].error_code;
    if (error == KAFKA_REQUEST_TIMED_OUT) {
        /* the outcome is unknown, so the commit is repeated, as after our own timeout */
        lose(member, LINK_RESPONSE);
        return;
    }
    if (!is_served(member, error)) {
        return;
    }
    struct member_commit *commit = &member->commit;
    if (error != KAFKA_NONE) {
        rejected_commit(member, error);
        return;
    }
    struct population_offset *offset = &member->group->offsets[commit->partition];
    if (commit->offset > offset->acked) {
        offset->acked = commit->offset;
    }
    commit->is_open = false;
    run_metrics_commit(run_metrics_of(member), commit->begun_ns, link_opened_ns(member->link));
}

static void send_commit(struct load_member *member)
{
    member->commit.is_sent = true;
    requests_commit(member, on_commit);
}

bool member_commit(struct load_member *member)
{
    struct member_commit *commit = &member->commit;
    if (member->phase != MEMBER_STABLE || commit->is_open || member->partitions_count == 0) {
        return false;
    }
    unsigned pick = population_chance(population_of(member), (unsigned)member->partitions_count);
    commit->partition = member->partitions[pick];
    commit->offset = ++member->group->offsets[commit->partition].attempted;
    commit->generation = member->generation;
    commit->begun_ns = uv_hrtime();
    commit->is_open = true;
    if (member->link != NULL) {
        send_commit(member);
    }
    return true;
}

/* ---- Leaving ---- */

static void on_leave(void *ctx, const struct link_outcome *outcome)
{
    struct load_member *member = ctx;
    const struct leave_group_response *response = outcome->response;
    if (!has_response(member, outcome) || !is_served(member, response->error_code)) {
        return;
    }
    drop_link(member, LINK_RESPONSE);
    uv_timer_stop(&member->timer);
    member->commit.is_open = false;
    member->id_len = 0;
    set_phase(member, MEMBER_AWAY);
}

/* ---- The way on ---- */

static void resume(struct load_member *member)
{
    send_heartbeat(member);
    after(member, population_of(member)->options.heartbeat_ms, on_heartbeat_due);
    if (member->commit.is_open && member->commit.generation == member->generation) {
        send_commit(member);
    }
}

/* Sends the request of the present phase. The member must have a link. */
static void proceed(struct load_member *member)
{
    switch (member->phase) {
        case MEMBER_JOINING:
            run_metrics_of(member)->joins++;
            requests_join(member, on_join);
            break;
        case MEMBER_SYNCING:
            requests_sync(member, on_sync);
            break;
        case MEMBER_STABLE:
            resume(member);
            break;
        case MEMBER_LEAVING:
            requests_leave(member, on_leave);
            break;
        case MEMBER_DELAYING:
        case MEMBER_AWAY:
            break;
    }
}

void member_init(struct load_member *member, struct population_group *group, int number)
{
    *member = (struct load_member){
        .group = group,
        .number = number,
        .generation = -1,
        .backoff_ms = group->population->options.backoff_min_ms,
    };
    uv_timer_init(group->population->loop, &member->timer);
    member->timer.data = member;
}

void member_start(struct load_member *member)
{
    ensure(member->phase == MEMBER_AWAY && member->link == NULL);
    member->id_len = 0;
    set_phase(member, MEMBER_JOINING);
    find(member);
}

void member_leave(struct load_member *member)
{
    ensure(member->phase == MEMBER_STABLE);
    set_phase(member, MEMBER_LEAVING);
    if (member->link != NULL) {
        uv_timer_stop(&member->timer);
        proceed(member);
    }
}

void member_park(struct load_member *member)
{
    ensure(member->phase == MEMBER_STABLE);
    uv_timer_stop(&member->timer);
    if (member->link != NULL && !member->heartbeat_in_flight && !member->commit.is_sent) {
        directory_give_link(&population_of(member)->directory, member->link);
    } else if (member->link != NULL) {
        link_close(member->link);
    }
    member->link = NULL;
}
