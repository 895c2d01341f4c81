/* Consumer groups whose topic has very many sealed shards. The leader scans them in batches, and
 * workers receive the fragmented assignments over several responses. */
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/worker/worker_requests.h"
#include "server/core/state/topic/lineage.h"
#include "tests/unit/server/core/group/consumer/fixture.h"

static uint64_t topic(void)
{
    return state_topic(coordinator_state(core), names[0])->id;
}

/* Seals so many shards, which are [apart] from each other. */
static void seal(int first, int count, int apart, int64_t end, int children)
{
    struct record_shard_end *shards = arena_alloc(&arena, (size_t)count * sizeof *shards);
    for (int i = 0; i < count; i++) {
        shards[i] = (struct record_shard_end){(uint64_t)(first + apart * i), .end = end};
    }
    apply(RECORD_SHARDS_SEALED, &(struct record_shards_sealed){topic(), shards, count, children});
}

static void begin_with(int partitions)
{
    begin(0);
    apply(RECORD_TOPIC_CREATED, &(struct record_topic_created){
                                    .name = names[0], .uuid = {{1}}, .partitions = partitions});
    add_group("g", false);
}

static void add_member(int i)
{
    struct record_consumer_member member = member_of("g", i);
    member.topics = &names[0];
    apply(RECORD_CONSUMER_MEMBER, &member);
}

static struct consumer_runtime *own(void)
{
    return state_group(core->state, SPAN_LITERAL("g"))->runtime->consumer;
}

static struct ranges target(void)
{
    return consumer_target_of(group("g")->members[0]);
}

static void await_target(void)
{
    while (group("g")->consumer->assignment_epoch < group("g")->generation) {
        step();
    }
}

static void pass_ms(int ms)
{
    for (int64_t until_ms = now_ms + ms; now_ms < until_ms;) {
        step();
    }
}

/* The maximum number of shards scanned per input, when all are sealed at this end offset. */
static void check_scan(int64_t end_offset, int most)
{
    begin_with(LIMIT_PARTITIONS);
    seal(0, LIMIT_PARTITIONS, 1, end_offset, 0);
    add_member(0);
    lead();
    step();
    int found = 0;
    for (int seen = 0, now; jobs_count == 0; seen = now, step()) {
        const struct job_subscriptions *scan = own()->scan.subscriptions;
        now = scan == NULL ? 0 : scan->assignable.next;
        found = now - seen > found ? now - seen : found;
    }
    ensure(found > most / 2 && found <= most);
    await_target();
    ensure(ranges_partitions(target().at, target().count) == (end_offset > 0) * LIMIT_PARTITIONS);
    end();
}

static void commit_first_shard(int64_t position)
{
    struct record_offset offset = {.offset = position, .metadata = SPAN_EMPTY};
    struct record_topic_offsets offsets = {topic(), &offset, 1};
    apply(RECORD_OFFSETS, &(struct record_offsets){.group = group("g")->id,
                                                   .member = group("g")->members[0]->id,
                                                   .retention_ms = -1,
                                                   .topics = &offsets,
                                                   .topics_count = 1});
}

/* Shard 0 is consumed after the scan has passed it, and no request triggers another scan. */
static void check_stale_scan(void)
{
    begin_with(LIMIT_PARTITIONS / 4);
    seal(0, LIMIT_PARTITIONS / 4, 1, 5, 0);
    add_member(0);
    lead();
    step();
    ensure(own()->scan.subscriptions->assignable.next > 0);
    commit_first_shard(5);
    ensure(offsets_find(&group("g")->offsets, topic(), 0) != NULL);
    await_target();
    ensure(target().at->first == 0);
    pass_ms(1100);
    ensure(target().at->first == 1);
    end();
}

/* Counts the scans of topic 0, and the maximum number of shards scanned per input. */
static struct {
    int count, most, next;
} scans;

static void count_scan(void)
{
    const struct job_subscriptions *scan = own()->scan.subscriptions;
    int next = scan == NULL ? 0 : scan->assignable.next;
    scans.count += next > 0 && (scans.next == 0 || next < scans.next);
    scans.most = next - scans.next > scans.most ? next - scans.next : scans.most;
    scans.next = next;
}

static void watched_step(void)
{
    step();
    count_scan();
}

static void watch(void)
{
    memset(&scans, 0, sizeof scans);
    lead();
    watched_step();
}

static uint64_t add_other_topic(int i, int partitions)
{
    struct record_topic_created other = {.name = name_of("t", i), .partitions = partitions};
    memcpy(other.uuid.bytes + 1, &i, sizeof i);
    apply(RECORD_TOPIC_CREATED, &other);
    return state_topic(core->state, other.name)->id;
}

/* Topics are created and deleted in each iteration while a large target is computed twice. */
static void check_scan_among_new_topics(void)
{
    enum { RUNS = LIMIT_PARTITIONS / 2 };
    begin_with(2 * RUNS);
    seal(1, RUNS, 2, 0, 0);
    add_member(0);
    watch();
    uint64_t last = add_other_topic(1, 1);
    for (int round = 0, i = 2; round < 2; round++) {
        for (; group("g")->consumer->assignment_epoch < group("g")->generation; i++) {
            ensure(i < 3000);
            apply(RECORD_TOPIC_DELETED, &(struct record_topic_deleted){last});
            count_scan();
            last = add_other_topic(i, 1);
            count_scan();
            watched_step();
            consumer_runtime_check_topics(core, own()->runtime);
        }
        ensure(target().count == RUNS && scans.most <= 2 * LIMIT_SCAN_BATCH);
        watched_step();
        ensure(round > 0 || scans.count == 2); /* the second has begun behind the target */
        apply(RECORD_CONSUMER_REBALANCE,
              &(struct record_consumer_rebalance){group("g")->id, group("g")->generation + 1,
                                                  CAUSE_LOAD, 0});
    }
    end();
}

/* The group's topic is deleted during a scan, or while its loads are copied for a job. */
static void check_deleted_meanwhile(bool is_building)
{
    begin_with(LIMIT_PARTITIONS);
    seal(0, LIMIT_PARTITIONS, 1, 5, 0);
    uint64_t second = add_other_topic(1, 1);
    struct record_consumer_member member = member_of("g", 0);
    member.topics_count = 2;
    apply(RECORD_CONSUMER_MEMBER, &member);
    watch();
    ensure(scans.next > 0);
    own()->balance.loads_valid_until_ms = INT64_MAX;
    while (is_building && own()->building == NULL) {
        step();
    }
    apply(RECORD_TOPIC_DELETED, &(struct record_topic_deleted){is_building ? second : topic()});
    await_target();
    ensure(target().count == 1 + is_building);
    pass_ms(1100);
    ensure(target().count == 1 && (target().at->topic == second) != is_building);
    end();
}

/* A chain of merges has so many children, and all but the last are empty. */
static void check_grants(int children)
{
    begin_with(children + 1);
    for (int i = 0; i < children; i++) {
        seal(i == 0 ? 0 : i + 1, 2, i == 0 ? 1 : children - 1, 0, 1);
    }
    add_member(0);
    lead();
    pass_ms(1100);
    ensure(committed[RECORD_SHARDS_GRANTED] == 1);
    ensure(committed[RECORD_CONSUMER_TARGET] == 1);
    ensure(target().count == 1 && target().at->first == 2 * children);
    end();
}

enum { CHILDREN = 60000, PARENTS = CHILDREN / 2 };

static int64_t targeted(void)
{
    return ranges_partitions(target().at, target().count);
}

/* Two members have so many shards, and then all are split. */
static void begin_split(int parents, int64_t end_offset)
{
    begin_with(parents);
    add_member(0);
    add_member(1);
    watch();
    await_target();
    pass_ms(1100);
    for (int i = 0; i < parents; i++) {
        seal(i, 1, 1, end_offset, 2);
    }
    consumer_runtime_check_topics(core, own()->runtime);
    memset(committed, 0, sizeof committed);
}

/* One scan finds all children, and a second one is for their target. */
static void check_many_children(void)
{
    begin_split(PARENTS, 0);
    while (committed[RECORD_CONSUMER_TARGET] == 0) {
        watched_step();
    }
    ensure(committed[RECORD_SHARDS_GRANTED] == 1 && scans.count == 2);
    ensure(targeted() == CHILDREN / 2);
    end();
}

/* Only the first generations of a long backlog need lookups, so few iterations scan the rest. */
static void check_backlog(void)
{
    enum { SPLITS = 2 * LIMIT_SCAN_BATCH, END = 5 };
    begin_with(1);
    for (int i = 0; i < SPLITS; i++) {
        seal(2 * i, 1, 1, END, 2);
    }
    add_member(0);
    watch();
    await_target();
    ensure(targeted() == 1 && scans.most > LIMIT_SCAN_BATCH);

    commit_first_shard(END);
    pass_ms(3000);
    ensure(targeted() == 2 && target().at->first == 1);
    end();
}

/* Each scan finds new children, which must not starve the target. */
static void check_children_without_end(void)
{
    begin_with(PARENTS);
    seal(0, PARENTS / 2, 1, 5, 0);
    add_member(0);
    watch();
    for (int i = PARENTS / 2; committed[RECORD_CONSUMER_TARGET] == 0; i++) {
        ensure(scans.count <= 2);
        seal(i, 1, 1, 0, 2);
        watched_step();
    }
    end();
}

/* Each scan finds new children, which must not starve a join or a removal. */
static void check_members_among_children(bool joins)
{
    begin_with(PARENTS);
    seal(0, PARENTS / 2, 1, 5, 0);
    add_member(0);
    add_member(1);
    watch();
    if (joins) {
        send_request(API_ConsumerGroupHeartbeat, 1, first_heartbeat(1));
    } else {
        session_schedule_removal(core, session_find(own()->runtime, names[1]), CAUSE_SESSION);
    }
    for (int i = PARENTS / 2; group("g")->members_count == 2; i++) {
        ensure(scans.count <= 1);
        seal(i, 1, 1, 0, 2);
        watched_step();
    }
    end();
}

/* A member holds so many consumed parents, and gives up the last one. */
static void check_awaited(int parents, bool is_cut)
{
    begin_with(parents);
    lead();
    struct consumer_group_heartbeat_request *request = first_heartbeat(1);
    request->member_epoch = send_heartbeat(request)->member_epoch;
    for (int i = 0; i < parents; i++) {
        seal(i, 1, 1, 0, 2);
    }
    consumer_runtime_check_topics(core, own()->runtime);
    pass_ms(1100);
    ensure(target().count == 0 && own()->shards.awaited.is_cut == is_cut);
    ensure(!consumer_shards_is_due(own()->runtime));
    struct record_range rest = {topic(), 0, (uint64_t)parents - 1};
    apply(RECORD_CONSUMER_CURRENT,
          &(struct record_consumer_current){.group = group("g")->id,
                                            .member = group("g")->members[0]->id,
                                            .epoch = request->member_epoch,
                                            .owned = &rest,
                                            .owned_count = 1});
    runtime_mark_dirty(core, own()->runtime);
    pass_ms(1100);
    ensure(targeted() == 2 && target().at->first == 3 * parents - 2);
    end();
}

static void begin_between(int ranges)
{
    begin_with(2 * ranges);
    seal(1, ranges, 2, 0, 0);
}

static void start_latest(void)
{
    apply(RECORD_GROUP_START, &(struct record_group_start){group("g")->id, GROUP_START_LATEST});
}

/* Every second shard is sealed, and the group is to pass over those. */
static void begin_latest(int partitions)
{
    begin_with(partitions);
    seal(0, (partitions + 1) / 2, 2, 5, 0);
    start_latest();
    add_member(0);
    lead();
}

static void check_passed(int partitions)
{
    begin_latest(partitions);
    await_target();
    ensure(committed[RECORD_TOPICS_STARTED] == (partitions - 1) / LIMIT_COMMIT_PARTITIONS + 1);
    ensure(target().count == partitions / 2 && target().at->first == 1);
    end();
}

static void check_new_topics(int topics)
{
    begin(topics);
    add_group("g", false);
    start_latest();
    lead();
    send_heartbeat(first_heartbeat(topics));
    await_target();
    ensure(committed[RECORD_TOPICS_STARTED] == 1 && target().count == topics);
    end();
}

/* Creates a subscribed topic whose first shard is sealed. */
static void add_named_topic(int i)
{
    struct record_shard_end first = {.partition = 0, .end = 5};
    ensure(i < NAMES);
    apply(RECORD_SHARDS_SEALED,
          &(struct record_shards_sealed){add_other_topic(i, 2), &first, 1, 0});
    consumer_runtime_check_topics(core, own()->runtime);
    step();
    for (int k = 0; k < target().count; k++) {
        ensure(group_start_is_fixed(group("g"), target().at[k].topic));
        ensure(target().at[k].first > 0);
    }
}

/* The member names many topics. Only the first exists, and its parent shard is to be skipped. */
static void begin_naming(void)
{
    begin_with(1);
    seal(0, 1, 1, 5, 2);
    start_latest();
    struct record_consumer_member member = member_of("g", 0);
    member.topics_count = NAMES;
    apply(RECORD_CONSUMER_MEMBER, &member);
    lead();
    step();
}

/* Each scan finds new topics. The group still gets targets, with the children of an old topic and a
 * growing number of the new topics. */
static void check_topics_without_end(void)
{
    begin_naming();
    int topics = 1;
    while (target().count == 0 || target().at->topic != topic()) {
        add_named_topic(topics++);
    }
    for (int before = topics; target().count < before;) {
        add_named_topic(topics++);
    }
    end();
}

/* The last ones follow, though nothing changes any more. */
static void check_last_topics(int topics)
{
    begin_naming();
    for (int i = 1; i < topics; i++) {
        add_named_topic(i);
    }
    pass_ms(3000);
    ensure(target().count == topics);
    end();
}

/* A large target is compared with the topics over several iterations. */
static void check_long_target(void)
{
    enum { RUNS = LIMIT_PARTITIONS / 2 };
    begin_between(RUNS);
    add_member(0);
    lead();
    await_target();
    pass_ms(1100);
    seal(2 * RUNS - 2, 1, 1, 0, 0);
    consumer_runtime_shards_changed(core, own()->runtime);
    int compared = 0;
    while (target().count == RUNS) {
        step();
        compared = compared > 0 ? compared : own()->scan.compared_ranges;
    }
    ensure(compared == LIMIT_SCAN_BATCH && target().count == RUNS - 1);
    end();
}

/* The first member then holds exactly these ranges. */
static void hold(struct record_range *ranges, int32_t count)
{
    apply(RECORD_CONSUMER_CURRENT,
          &(struct record_consumer_current){.group = group("g")->id,
                                            .member = group("g")->members[0]->id,
                                            .epoch = group("g")->consumer->assignment_epoch,
                                            .owned = ranges,
                                            .owned_count = count});
    runtime_mark_dirty(core, own()->runtime);
}

/* A reopened shard waits for the release of its child. Only that release makes the check due, and
 * the check must go on although the comparison with a long target takes several iterations. */
static void check_reopened_in_long_target(void)
{
    enum { RUNS = 2 * LIMIT_SCAN_BATCH, CHILD = 2 * RUNS, END = 5 };
    begin_between(RUNS);
    seal(0, 1, 1, END, 2);
    add_member(0);
    commit_first_shard(END);
    lead();
    pass_ms(3000);
    ensure(group_shards_is_granted(group("g"), topic(), CHILD));
    hold(&(struct record_range){topic(), CHILD, 1}, 1);

    uint64_t parent = 0;
    struct record_offsets_deleted reopening = {
        .group = group("g")->id, .topic = topic(), .partitions = &parent, .partitions_count = 1};
    apply(RECORD_OFFSETS_DELETED, &reopening);
    consumer_runtime_shards_changed(core, own()->runtime);
    pass_ms(3000);
    ensure(own()->shards.awaited.count == 1);
    ensure(target().count > LIMIT_SCAN_BATCH && target().at->first != 0);

    hold(NULL, 0);
    pass_ms(3000);
    ensure(target().at->first == 0);
    end();
}

/* ---- Workers ---- */

static struct worker_heartbeat_request *worker;

static const struct worker_heartbeat_response *work(void)
{
    const struct worker_heartbeat_response *response =
        round_trip(WORKER_REQUEST_WorkerHeartbeat, 0, worker);
    ensure(response->error_code == KAFKA_NONE);
    worker->version = response->version;
    worker->released_count = 0;
    return response;
}

static void add_worker(int ranges)
{
    begin_between(ranges);
    lead();
    worker = codec_new(&arena, worker_heartbeat_request_schema(), 1);
    worker->group_id = SPAN_LITERAL("g");
    worker->member_id = worker->name = SPAN_LITERAL("w");
    worker->topics = names;
    worker->topics_count = 1;
    worker->delta = true;
    worker->wait_ms = 0;
    for (int got = 0; got < ranges;) {
        int response = work()->shards_count;
        ensure(response <= LIMIT_HEARTBEAT_SHARDS);
        got += response;
    }
}

/* A worker that has lost its version receives each shard once, in responses of maximum size. */
static void check_resync(void)
{
    add_worker(3 * LIMIT_HEARTBEAT_SHARDS);
    worker->version = 0;
    for (int i = 0; i < 3; i++) {
        const struct worker_heartbeat_response *response = work();
        ensure(response->shards_count == LIMIT_HEARTBEAT_SHARDS);
        ensure(span_equal(response->shards->shard, name_of("t0/", 2 * i * LIMIT_HEARTBEAT_SHARDS)));
    }
    ensure(!work()->has_shards);
    end();
}

/* A worker that is leaving is asked to release as many shards as fit into each response. */
static void check_release_pages(int ranges, int pages)
{
    add_worker(ranges);
    worker->leaving = true;
    work();
    await_target();
    for (int i = 0; i < pages; i++) {
        work();
        const struct worker_heartbeat_response *response = work();
        const struct member *member = group("g")->members[0];
        ensure(consumer_revoking(member).count == ranges &&
               response->release_count <= LIMIT_HEARTBEAT_SHARDS);
        ensure(member->consumer->state == CONSUMER_UNREVOKED);
        worker->released = response->release;
        worker->released_count = response->release_count;
        ranges -= response->release_count;
    }
    ensure(ranges == 0);
    end();
}

/* A consumer gets all its ranges in one response, and then reports so many partitions. */
static void check_report(int count, int16_t error)
{
    enum { RUNS = LIMIT_PARTITIONS / 2 };
    begin_between(RUNS);
    lead();
    struct consumer_group_heartbeat_request *request = first_heartbeat(1);
    const struct consumer_group_heartbeat_response *response = send_heartbeat(request);
    ensure(response->assignment->topic_partitions->partitions_count == RUNS);
    request->member_epoch = response->member_epoch;
    request->topic_partitions = &(struct consumer_group_heartbeat_request_topic){
        .topic_id = {{1}},
        .partitions = arena_alloc(&arena, (size_t)count * sizeof(int32_t)),
        .partitions_count = count};
    request->topic_partitions_count = 1;
    ensure(send_heartbeat(request)->error_code == error);
    end();
}

/* Two heartbeats wait for a confirmation of leadership. Their large responses take two ticks. */
static void check_confirmed_responses(void)
{
    begin_with(LIMIT_PARTITIONS);
    lead();
    struct consumer_group_heartbeat_request *request = first_heartbeat(1);
    request->member_epoch = send_heartbeat(request)->member_epoch;
    send_request(API_ConsumerGroupHeartbeat, 1, request);
    send_request(API_ConsumerGroupHeartbeat, 1, request);
    tick();
    uint64_t before = core->counters.heartbeats;
    while (held_count > 0) {
        commit_next();
    }
    ensure(core->counters.heartbeats == before + 1);
    tick();
    ensure(core->counters.heartbeats == before + 2);
    end();
}

static void check_away(void)
{
    add_worker(LIMIT_HEARTBEAT_SHARDS);
    struct worker_leave_request leave = {worker->group_id, worker->member_id,
                                         .restart_timeout_ms = 1000};
    round_trip(WORKER_REQUEST_WorkerLeave, 0, &leave);
    ensure(committed_bytes < 64 && group("g")->members[0]->consumer->current == NULL);
    ensure(consumer_owner(group("g"), topic(), 0) == NULL);
    end();
}

int main(void)
{
    begin_all();
    check_scan(0, 2 * LIMIT_SCAN_BATCH);
    check_scan(5, LIMIT_SCAN_BATCH / 4);
    check_stale_scan();
    check_scan_among_new_topics();
    check_deleted_meanwhile(false);
    check_deleted_meanwhile(true);
    check_many_children();
    check_backlog();
    check_children_without_end();
    check_members_among_children(true);
    check_members_among_children(false);
    check_awaited(LIMIT_AWAITED_SHARDS, false);
    check_awaited(LIMIT_AWAITED_SHARDS + 1, true);
    check_grants(3000);
    check_passed(LIMIT_PARTITIONS);
    check_new_topics(1000);
    check_topics_without_end();
    for (int topics = 1; topics < 40; topics++) {
        check_last_topics(topics);
    }
    check_long_target();
    check_reopened_in_long_target();
    check_resync();
    check_release_pages(LIMIT_HEARTBEAT_SHARDS, 1);
    check_release_pages(LIMIT_HEARTBEAT_SHARDS + 1, 2);
    check_release_pages(3 * LIMIT_HEARTBEAT_SHARDS, 3);
    check_report(LIMIT_REPORTED_PARTITIONS, KAFKA_NONE);
    check_report(LIMIT_REPORTED_PARTITIONS + 1, KAFKA_INVALID_REQUEST);
    check_confirmed_responses();
    check_away();
    arena_close(&arena);
    puts("pass");
    return 0;
}
