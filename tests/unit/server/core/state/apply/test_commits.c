/* Offsets, topics and nodes: what each record does and returns. */
#include <criterion/criterion.h>

#include "rpc/kafka/errors.h"
#include "server/core/limits.h"
#include "server/core/state/consumer/owner_epoch.h"
#include "tests/unit/rpc/leaks.h"
#include "tests/unit/server/core/state/apply/state_fixture.h"

static struct state_fixture t;

static void begin(void)
{
    state_fixture_init(&t);
}

static void end(void)
{
    state_fixture_close(&t);
    leaks_abort();
}

TestSuite(commits, .init = begin, .fini = end);
TestSuite(topics, .init = begin, .fini = end);
TestSuite(nodes, .init = begin, .fini = end);

#define NAMES(...) ((const char *const[]){__VA_ARGS__, NULL})

Test(commits, are_judged_by_the_group_as_it_is)
{
    uint64_t topic = state_fixture_topic(&t, "topic", 4);
    uint64_t g = state_fixture_group(&t, "g");
    cr_assert_eq(state_fixture_commit(&t, g, 0, -1, topic, 0, 1, "").error, 0, "a simple consumer");
    state_fixture_generation(&t, g, 1, NAMES("a"));
    uint64_t a = state_fixture_member(&t, g, "a")->id;
    cr_assert_eq(state_fixture_commit(&t, g, 0, -1, topic, 0, 2, "").error,
                 KAFKA_UNKNOWN_MEMBER_ID);
    cr_assert_eq(state_fixture_commit(&t, g, a + 9, 1, topic, 0, 2, "").error,
                 KAFKA_UNKNOWN_MEMBER_ID);
    cr_assert_eq(state_fixture_commit(&t, g, a, 1, topic, 0, 1, "").error, 0,
                 "without an assignment");
    state_fixture_assign(&t, g, 1);
    cr_assert_eq(state_fixture_commit(&t, g, a, 0, topic, 0, 2, "").error,
                 KAFKA_ILLEGAL_GENERATION);
    cr_assert_eq(state_fixture_commit(&t, g, a, 2, topic, 0, 2, "").error,
                 KAFKA_ILLEGAL_GENERATION);
    cr_assert_eq(state_fixture_offset(&t, g, topic, 0)->offset, 1);
    cr_assert_eq(state_fixture_commit(&t, g, a, 1, topic, 0, 2, "").error, 0);
    cr_assert_eq(state_fixture_offset(&t, g, topic, 0)->offset, 2);
    cr_assert_eq(state_fixture_commit(&t, g, a, 1, topic + 77, 0, 3, "").error, 0, "skipped");
    cr_assert_null(state_fixture_offset(&t, g, topic + 77, 0));
    cr_assert_eq(state_fixture_commit(&t, g + 77, a, 1, topic, 0, 3, "").error,
                 KAFKA_UNKNOWN_MEMBER_ID);
}

Test(commits, without_topics_leave_nothing_for_the_mirror)
{
    uint64_t topic = state_fixture_topic(&t, "topic", 1);
    uint64_t g = state_fixture_group(&t, "g");
    state_fixture_put(&t, RECORD_KAFKA_CLUSTER,
                      &(struct record_kafka_cluster){.cluster_id = text("k")});
    struct record_offsets_copied import = {.group = g, .is_final = true};
    state_fixture_put(&t, RECORD_OFFSETS_COPIED, &import);
    struct record_offsets nothing = {.group = g, .generation = -1, .retention_ms = -1};
    cr_assert_eq(state_fixture_put(&t, RECORD_OFFSETS, &nothing).error, 0);
    cr_assert(group_cutover_is_mirrored(group_cutover_of(state_fixture_facts(&t, g))));
    state_fixture_commit(&t, g, 0, -1, topic, 0, 1, "");
    cr_assert_not(group_cutover_is_mirrored(group_cutover_of(state_fixture_facts(&t, g))));
}

Test(commits, of_a_rebalance_and_of_a_dead_incarnation)
{
    uint64_t topic = state_fixture_topic(&t, "topic", 4);
    uint64_t g = state_fixture_group(&t, "g");
    state_fixture_generation(&t, g, 1, NAMES("a", "b"));
    state_fixture_assign(&t, g, 1);
    uint64_t a = state_fixture_member(&t, g, "a")->id;
    uint64_t b = state_fixture_member(&t, g, "b")->id;
    struct record_members_removed removed = {g, &b, 1, CAUSE_LEAVE};
    state_fixture_put(&t, RECORD_MEMBERS_REMOVED, &removed);
    cr_assert_eq(state_fixture_commit(&t, g, a, 1, topic, 0, 1, "").error, 0, "PreparingRebalance");
    cr_assert_eq(state_fixture_commit(&t, g, b, 1, topic, 0, 1, "").error, KAFKA_UNKNOWN_MEMBER_ID);
    struct record_member again = {.member_id = text("a2")};
    struct record_member_replaced replaced = {g, a, &again, 1};
    uint64_t a2 = state_fixture_put(&t, RECORD_MEMBER_REPLACED, &replaced).id;
    cr_assert_eq(state_fixture_commit(&t, g, a, 1, topic, 0, 2, "").error, KAFKA_UNKNOWN_MEMBER_ID);
    cr_assert_eq(state_fixture_commit(&t, g, a2, 1, topic, 0, 2, "").error, 0);
}

Test(commits, write_all_of_the_row)
{
    uint64_t topic = state_fixture_topic(&t, "topic", 4);
    uint64_t g = state_fixture_group(&t, "g");
    struct record_offset rows[3] = {
        {.partition = 1, .offset = -1, .leader_epoch = 7, .commit_ms = -1, .metadata = text("x")},
        {.partition = 2, .offset = 9, .leader_epoch = INT64_MAX, .commit_ms = 500},
        {.partition = 4, .offset = 9},
    };
    struct record_topic_offsets offsets = {topic, rows, 3};
    struct record_offsets record = {g, 0, -1, 60, &offsets, .topics_count = 1};
    cr_assert_eq(state_fixture_put(&t, RECORD_OFFSETS, &record).error, 0);
    const struct offset_row *one = state_fixture_offset(&t, g, topic, 1);
    cr_assert_eq(one->offset, -1);
    cr_assert_eq(offset_row_leader_epoch(one), 7);
    cr_assert_eq(offset_row_commit_ms(one), t.stamp_ms);
    cr_assert_eq(offset_row_expire_ms(one), t.stamp_ms + 60);
    cr_assert_eq(offset_row_version(one), t.index);
    cr_assert(span_equal(offset_row_metadata(one), text("x")));
    const struct offset_row *two = state_fixture_offset(&t, g, topic, 2);
    cr_assert_eq(offset_row_leader_epoch(two), -1);
    cr_assert_eq(offset_row_commit_ms(two), 500);
    cr_assert_eq(offset_row_expire_ms(two), 560);
    cr_assert(span_equal(offset_row_metadata(two), SPAN_EMPTY));
    cr_assert_null(state_fixture_offset(&t, g, topic, 4), "beyond the topic's partitions");
    cr_assert_eq(state_totals(t.state)->offsets, 2);
    record.retention_ms = INT64_MAX;
    state_fixture_put(&t, RECORD_OFFSETS, &record);
    cr_assert_eq(offset_row_expire_ms(state_fixture_offset(&t, g, topic, 1)), INT64_MAX);
    cr_assert_eq(state_totals(t.state)->offsets, 2);
}

Test(commits, keep_the_lowest_and_highest_numbers)
{
    uint64_t topic = state_fixture_topic(&t, "topic", 2);
    uint64_t g = state_fixture_group(&t, "g");
    struct record_offset rows[2] = {
        {.partition = 0, .leader_epoch = 0, .commit_ms = 500},
        {.partition = 1, .leader_epoch = INT32_MAX},
    };
    struct record_topic_offsets offsets = {topic, rows, 2};
    struct record_offsets record = {g, 0, -1, 0, &offsets, .topics_count = 1};
    cr_assert_eq(state_fixture_put(&t, RECORD_OFFSETS, &record).error, 0);
    cr_assert_eq(offset_row_leader_epoch(state_fixture_offset(&t, g, topic, 0)), 0);
    cr_assert_eq(offset_row_leader_epoch(state_fixture_offset(&t, g, topic, 1)), INT32_MAX);
    cr_assert_eq(offset_row_expire_ms(state_fixture_offset(&t, g, topic, 0)), 500);
    rows[0].leader_epoch = -2;
    rows[1].leader_epoch++;
    state_fixture_put(&t, RECORD_OFFSETS, &record);
    cr_assert_eq(offset_row_leader_epoch(state_fixture_offset(&t, g, topic, 0)), -1);
    cr_assert_eq(offset_row_leader_epoch(state_fixture_offset(&t, g, topic, 1)), -1);
}

Test(commits, leave_the_groups_version_alone)
{
    uint64_t topic = state_fixture_topic(&t, "topic", 4);
    uint64_t g = state_fixture_group(&t, "g");
    uint64_t version = state_fixture_facts(&t, g)->version;
    state_fixture_commit(&t, g, 0, -1, topic, 0, 1, "");
    cr_assert_eq(state_fixture_facts(&t, g)->version, version);
}

Test(commits, go_by_an_operators_act)
{
    uint64_t topic = state_fixture_topic(&t, "topic", 4);
    uint64_t g = state_fixture_group(&t, "g");
    state_fixture_commit(&t, g, 0, -1, topic, 0, 1, "x");
    state_fixture_commit(&t, g, 0, -1, topic, 1, 1, "y");
    uint64_t partitions[3] = {0, 2, UINT64_MAX};
    struct record_offsets_deleted record = {g, topic, partitions, .partitions_count = 3};
    cr_assert_eq(state_fixture_put(&t, RECORD_OFFSETS_DELETED, &record).error, 0);
    cr_assert_null(state_fixture_offset(&t, g, topic, 0));
    cr_assert_not_null(state_fixture_offset(&t, g, topic, 1));
    record.group = 999;
    cr_assert_eq(state_fixture_put(&t, RECORD_OFFSETS_DELETED, &record).error,
                 KAFKA_GROUP_ID_NOT_FOUND);
}

Test(commits, expire_only_as_they_were_seen)
{
    uint64_t topic = state_fixture_topic(&t, "topic", 4);
    uint64_t g = state_fixture_group(&t, "g");
    state_fixture_commit(&t, g, 0, -1, topic, 0, 1, "");
    struct record_expired_offset seen = {topic, 0,
                                         offset_row_version(state_fixture_offset(&t, g, topic, 0))};
    struct record_offsets_expired record = {g, state_fixture_facts(&t, g)->version, &seen, 1};
    state_fixture_commit(&t, g, 0, -1, topic, 0, 2, "");
    cr_assert_eq(state_fixture_put(&t, RECORD_OFFSETS_EXPIRED, &record).error, 0);
    cr_assert_not_null(state_fixture_offset(&t, g, topic, 0), "committed again meanwhile");
    seen.version = offset_row_version(state_fixture_offset(&t, g, topic, 0));
    state_fixture_generation(&t, g, 1, NAMES("a"));
    cr_assert_eq(state_fixture_put(&t, RECORD_OFFSETS_EXPIRED, &record).error,
                 KAFKA_REBALANCE_IN_PROGRESS);
    cr_assert_not_null(state_fixture_offset(&t, g, topic, 0), "the group changed meanwhile");
    record.version = state_fixture_facts(&t, g)->version;
    cr_assert_eq(state_fixture_put(&t, RECORD_OFFSETS_EXPIRED, &record).error, 0);
    cr_assert_null(state_fixture_offset(&t, g, topic, 0));
    record.group = 999;
    cr_assert_eq(state_fixture_put(&t, RECORD_OFFSETS_EXPIRED, &record).error,
                 KAFKA_GROUP_ID_NOT_FOUND);
}

Test(topics, are_made_once)
{
    struct record_topic_created record = {.name = text("topic"), .partitions = 3};
    cr_assert_eq(state_fixture_put(&t, RECORD_TOPIC_CREATED, &record).error, KAFKA_INVALID_REQUEST,
                 "no uuid");
    record.uuid.bytes[3] = 1;
    struct apply_result made = state_fixture_put(&t, RECORD_TOPIC_CREATED, &record);
    cr_assert_eq(made.error, 0);
    const struct topic *topic = state_topic(t.state, text("topic"));
    cr_assert_eq(topic->id, made.id);
    cr_assert_eq(state_topic_by_id(t.state, made.id), topic);
    cr_assert_eq(state_topic_by_uuid(t.state, &record.uuid), topic);
    cr_assert_eq(state_totals(t.state)->partitions, 3);
    cr_assert_eq(topic->version, t.index);
    cr_assert_eq(state_fixture_put(&t, RECORD_TOPIC_CREATED, &record).error,
                 KAFKA_TOPIC_ALREADY_EXISTS);
    record.name = text("other");
    cr_assert_eq(state_fixture_put(&t, RECORD_TOPIC_CREATED, &record).error,
                 KAFKA_TOPIC_ALREADY_EXISTS);
    record.uuid.bytes[3] = 2;
    record.partitions = 0;
    cr_assert_eq(state_fixture_put(&t, RECORD_TOPIC_CREATED, &record).error,
                 KAFKA_INVALID_PARTITIONS);
    record.partitions = LIMIT_PARTITIONS + 1;
    cr_assert_eq(state_fixture_put(&t, RECORD_TOPIC_CREATED, &record).error,
                 KAFKA_INVALID_PARTITIONS);
    record.partitions = LIMIT_PARTITIONS;
    record.name = text("no/name");
    cr_assert_eq(state_fixture_put(&t, RECORD_TOPIC_CREATED, &record).error,
                 KAFKA_INVALID_TOPIC_EXCEPTION);
    record.name = text("other");
    cr_assert_eq(state_fixture_put(&t, RECORD_TOPIC_CREATED, &record).error, 0);
}

Test(topics, names)
{
    char name[LIMIT_TOPIC_NAME_BYTES + 1];
    memset(name, 'x', sizeof name);
    cr_assert(topic_name_is_legal(span_of(name, LIMIT_TOPIC_NAME_BYTES)));
    cr_assert_not(topic_name_is_legal(span_of(name, LIMIT_TOPIC_NAME_BYTES + 1)));
    cr_assert(topic_name_is_legal(text("a-Z_0.9")));
    cr_assert(topic_name_is_legal(text("...")));
    cr_assert_not(topic_name_is_legal(text(".")));
    cr_assert_not(topic_name_is_legal(text("..")));
    cr_assert_not(topic_name_is_legal(SPAN_EMPTY));
    cr_assert_not(topic_name_is_legal(SPAN_NULL));
    cr_assert_not(topic_name_is_legal(text("a b")));
}

Test(topics, grow_and_remember_the_highest_offset)
{
    uint64_t id = state_fixture_topic(&t, "topic", 2);
    uint64_t g = state_fixture_group(&t, "g");
    struct record_topic_grown grown = {id, 2};
    cr_assert_eq(state_fixture_put(&t, RECORD_TOPIC_GROWN, &grown).error, KAFKA_INVALID_PARTITIONS);
    grown.partitions = 5;
    cr_assert_eq(state_fixture_put(&t, RECORD_TOPIC_GROWN, &grown).error, 0);
    cr_assert_eq(state_totals(t.state)->partitions, 5);
    state_fixture_commit(&t, g, 0, -1, id, 4, 100, "");
    state_fixture_commit(&t, g, 0, -1, id, 4, 50, "");
    state_fixture_commit(&t, g, 0, -1, id, 3, -1, "");
    const struct topic *topic = state_topic_by_id(t.state, id);
    cr_assert_eq(topic_high_offset(topic, 4), 100);
    cr_assert_eq(topic_high_offset(topic, 3), 0);
    grown.partitions = LIMIT_PARTITIONS + 1;
    cr_assert_eq(state_fixture_put(&t, RECORD_TOPIC_GROWN, &grown).error, KAFKA_INVALID_PARTITIONS);
    grown.topic = 999;
    cr_assert_eq(state_fixture_put(&t, RECORD_TOPIC_GROWN, &grown).error,
                 KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
}

Test(topics, made_again_have_no_offsets)
{
    uint64_t id = state_fixture_topic(&t, "topic", 2);
    uint64_t g = state_fixture_group(&t, "g");
    state_fixture_commit(&t, g, 0, -1, id, 0, 100, "");
    struct record_topic_deleted deleted = {id};
    cr_assert_eq(state_fixture_put(&t, RECORD_TOPIC_DELETED, &deleted).error, 0);
    cr_assert_null(state_topic(t.state, text("topic")));
    cr_assert_eq(state_fixture_put(&t, RECORD_TOPIC_DELETED, &deleted).error,
                 KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    uint64_t again = state_fixture_topic(&t, "topic", 2);
    cr_assert_neq(again, id);
    cr_assert_null(state_fixture_offset(&t, g, again, 0));
    cr_assert_eq(topic_high_offset(state_topic_by_id(t.state, again), 0), 0);
    uint64_t version = offset_row_version(state_fixture_offset(&t, g, id, 0));
    cr_assert_eq(state_fixture_commit(&t, g, 0, -1, id, 0, 1, "").error, 0, "skipped");
    cr_assert_eq(offset_row_version(state_fixture_offset(&t, g, id, 0)), version);
    /* The sweep removes the rows of a deleted topic. */
    struct record_expired_offset dead = {id, 0,
                                         offset_row_version(state_fixture_offset(&t, g, id, 0))};
    struct record_offsets_expired expired = {g, state_fixture_facts(&t, g)->version, &dead, 1};
    state_fixture_put(&t, RECORD_OFFSETS_EXPIRED, &expired);
    cr_assert_eq(state_totals(t.state)->offsets, 0);
}

static struct apply_result put_node(uint64_t id, struct span registration)
{
    struct record_node record = {id, registration};
    return state_fixture_put(&t, RECORD_NODE, &record);
}

Test(nodes, report_where_clients_reach_them)
{
    struct buf registration = BUF_EMPTY;
    struct node_listener listeners[2] = {
        {text("PLAINTEXT"), text("one.example"), 9092, 0, 0},
        {text("INTERNAL"), text("::1"), 65535, 0, 0},
    };
    struct node committed = {.rack = text("r"), .listeners = listeners, .listeners_count = 2};
    node_encode_registration(&committed, &registration);
    cr_assert_eq(put_node(3, buf_span(&registration)).error, 0);
    committed.listeners_count = 0;
    committed.rack = SPAN_NULL;
    struct buf bare = BUF_EMPTY;
    node_encode_registration(&committed, &bare);
    buf_append(&bare, "later", 5);
    cr_assert_eq(put_node(1, buf_span(&bare)).error, 0);
    const struct node *node = state_node(t.state, 3);
    cr_assert(span_equal(node->rack, text("r")));
    cr_assert(span_equal(node->registration, buf_span(&registration)));
    cr_assert_eq(node_listener(node, text("INTERNAL"))->port, 65535);
    cr_assert(span_equal(node_listener(node, text("PLAINTEXT"))->host, text("one.example")));
    cr_assert_null(node_listener(node, text("TLS")));
    cr_assert(span_is_null(node->admin_host));
    cr_assert(span_is_null(state_node(t.state, 1)->admin_host));
    uint64_t at = 0;
    cr_assert_eq(state_next_node(t.state, &at)->id, 1);
    cr_assert_eq(state_next_node(t.state, &at)->id, 3);
    cr_assert_null(state_next_node(t.state, &at));
    cr_assert_eq(put_node(3, buf_span(&bare)).error, 0, "it changed");
    cr_assert(span_is_null(state_node(t.state, 3)->rack));
    committed.admin_host = text("admin.example");
    committed.admin_port = 9094;
    bare.len = 0;
    node_encode_registration(&committed, &bare);
    size_t known = bare.len;
    buf_append(&bare, "later", 5);
    cr_assert_eq(put_node(3, buf_span(&bare)).error, 0);
    cr_assert(span_equal(state_node(t.state, 3)->admin_host, text("admin.example")));
    cr_assert_eq(state_node(t.state, 3)->admin_port, 9094);
    cr_assert_eq(put_node(4, span_of(bare.data, known - 1)).error, KAFKA_INVALID_REQUEST, "half");
    buf_close(&registration);
    buf_close(&bare);
}

Test(nodes, registrations_that_cannot_be_read_change_nothing)
{
    struct buf registration = BUF_EMPTY;
    struct node_listener listeners[NODE_LISTENERS_MAX];
    char host[NODE_NAME_BYTES_MAX + 1];
    memset(host, 'h', sizeof host);
    for (int i = 0; i < NODE_LISTENERS_MAX; i++) {
        listeners[i] =
            (struct node_listener){text("L"), span_of(host, NODE_NAME_BYTES_MAX), 1, 0, 0};
    }
    struct node committed = {.listeners = listeners, .listeners_count = NODE_LISTENERS_MAX};
    node_encode_registration(&committed, &registration);
    cr_assert_eq(put_node(1, buf_span(&registration)).error, 0);
    for (size_t len = 0; len < registration.len; len += 97) {
        cr_assert_eq(put_node(2, span_of(registration.data, len)).error, KAFKA_INVALID_REQUEST);
    }
    cr_assert_eq(put_node(0, buf_span(&registration)).error, KAFKA_INVALID_REQUEST);
    registration.len = 0;
    listeners[0].host = span_of(host, NODE_NAME_BYTES_MAX + 1);
    node_encode_registration(&committed, &registration);
    cr_assert_eq(put_node(2, buf_span(&registration)).error, KAFKA_INVALID_REQUEST);
    cr_assert_null(state_node(t.state, 2));
    listeners[0] = listeners[1];
    listeners[0].port = 65536;
    registration.len = 0;
    node_encode_registration(&committed, &registration);
    cr_assert_eq(put_node(2, buf_span(&registration)).error, KAFKA_INVALID_REQUEST);
    registration.len = 0;
    buf_put_u8(&registration, 0);
    buf_put_span(&registration, SPAN_NULL);
    buf_put_uvarint(&registration, NODE_LISTENERS_MAX + 1);
    for (int i = 0; i <= NODE_LISTENERS_MAX; i++) {
        buf_put_span(&registration, text("L"));
        buf_put_span(&registration, text("h"));
        buf_put_uvarint(&registration, 1);
        buf_put_be16(&registration, 0); /* no gateway ports */
    }
    buf_put_be32(&registration, 0); /* the fields behind the listeners */
    cr_assert_eq(put_node(2, buf_span(&registration)).error, KAFKA_INVALID_REQUEST);
    registration.len = 0;
    listeners[0].port = 1;
    node_encode_registration(&committed, &registration);
    cr_assert_eq(put_node(2, buf_span(&registration)).error, 0);
    memset(buf_reserve(&registration, NODE_REGISTRATION_BYTES_MAX), 0, NODE_REGISTRATION_BYTES_MAX);
    registration.len = NODE_REGISTRATION_BYTES_MAX;
    cr_assert_eq(put_node(2, buf_span(&registration)).error, 0);
    registration.len = NODE_REGISTRATION_BYTES_MAX + 1;
    cr_assert_eq(put_node(2, buf_span(&registration)).error, KAFKA_INVALID_REQUEST);
    buf_close(&registration);
}

Test(nodes, the_feature_level_never_falls)
{
    struct record_feature_level record = {2};
    cr_assert_eq(state_fixture_put(&t, RECORD_FEATURE_LEVEL, &record).error, 0);
    record.level = 1;
    cr_assert_eq(state_fixture_put(&t, RECORD_FEATURE_LEVEL, &record).error, KAFKA_INVALID_REQUEST);
    cr_assert_eq(state_totals(t.state)->feature_level, 2);
}

static int16_t raise_epoch(int64_t now_ms, uint64_t epoch)
{
    struct buf records = BUF_EMPTY;
    struct apply_result result;
    record_append(&records, RECORD_OWNER_EPOCH, &(struct record_owner_epoch){epoch});
    state_apply(t.state, state_totals(t.state)->index + 1, 1, now_ms, buf_span(&records), &result,
                1);
    buf_close(&records);
    return result.error;
}

Test(nodes, owner_epochs_rise_within_a_bound_and_never_fall)
{
    int64_t now_ms = INT64_C(1800000000000);
    uint64_t max = owner_epoch_base(now_ms + LIMIT_EPOCH_AHEAD_DAYS * INT64_C(86400000), 0);
    cr_assert_eq(raise_epoch(now_ms, max + 1), KAFKA_POLICY_VIOLATION);
    cr_assert_eq(raise_epoch(now_ms, max), 0);
    cr_assert_eq(raise_epoch(now_ms, max - 1), 0);
    cr_assert_eq(owner_epoch_next(state_totals(t.state)), max + 1);
}

Test(commits, bytes_that_are_no_records_stop_the_process)
{
    static const uint8_t unknown_type[] = {200, 0};
    static const uint8_t unknown_version[] = {RECORD_GROUP_CREATED, 1, 2, 'g', 0};
    static const uint8_t cut[] = {RECORD_GROUP_CREATED, 0, 2};
    struct apply_result v;
    cr_assert_eq(state_apply(t.state, 1, 1, 1, span_of(unknown_type, 2), &v, 1), -1);
    cr_assert_eq(state_apply(t.state, 1, 1, 1, span_of(unknown_version, 5), &v, 1), -1);
    cr_assert_eq(state_apply(t.state, 1, 1, 1, span_of(cut, 3), &v, 1), -1);
    cr_assert_eq(state_apply(t.state, 1, 1, 1, SPAN_EMPTY, &v, 1), 0, "a read's marker");
}
