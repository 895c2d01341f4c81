/* The log records and snapshot rows of Kafka's metadata, and a node registration's gateway
 * fields. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "rpc/kafka/errors.h"
#include "server/core/limits.h"
#include "server/core/state/group_routes.h"
#include "server/core/state/kafka_cluster.h"
#include "server/core/state/restore_fence.h"
#include "tests/unit/server/core/state/apply/state_fixture.h"

static struct state_fixture t;
static struct record_kafka_broker brokers[LIMIT_KAFKA_BROKERS + 1];
static struct record_kafka_api apis[LIMIT_KAFKA_APIS + 1];
static struct record_kafka_feature features[LIMIT_KAFKA_FEATURES + 1];
static struct record_kafka_cluster cluster;

static void begin(void)
{
    state_fixture_init(&t);
    for (int32_t i = 0; i <= LIMIT_KAFKA_BROKERS; i++) {
        brokers[i] = (struct record_kafka_broker){i, -1, text("host"), 9092, SPAN_NULL, true};
        apis[i % (LIMIT_KAFKA_APIS + 1)].key = (int16_t)(i % (LIMIT_KAFKA_APIS + 1));
        features[i % (LIMIT_KAFKA_FEATURES + 1)].name = text("feature");
    }
    cluster = (struct record_kafka_cluster){.cluster_id = text("one"),
                                            .apis = apis,
                                            .apis_count = 3,
                                            .features = features,
                                            .features_count = 1,
                                            .brokers = brokers,
                                            .brokers_count = 3};
}

static void end(void)
{
    state_fixture_close(&t);
}

TestSuite(committed, .init = begin, .fini = end);

static int16_t put_cluster(void)
{
    return state_fixture_put(&t, RECORD_KAFKA_CLUSTER, &cluster).error;
}

static int16_t put_topic(const char *name, int id, int32_t partitions)
{
    struct record_kafka_topic record = {text(name), {{0xee, (uint8_t)id}}, partitions};
    return state_fixture_put(&t, RECORD_KAFKA_TOPIC, &record).error;
}

static int16_t forget(const char *id)
{
    return state_fixture_put(&t, RECORD_KAFKA_FORGOTTEN, &(struct record_kafka_forgotten){text(id)})
        .error;
}

static void assert_most(int32_t *count, int32_t limit)
{
    *count = limit + 1;
    cr_assert_eq(put_cluster(), KAFKA_INVALID_REQUEST);
    *count = limit;
    cr_assert_eq(put_cluster(), KAFKA_NONE);
}

Test(committed, kafka_limits)
{
    static const uint8_t bytes[LIMIT_KAFKA_TEXT_BYTES + 1];
    struct span *texts[] = {&cluster.cluster_id, &brokers[0].host, &brokers[0].rack,
                            &features->name};
    for (size_t i = 0; i < 4; i++) {
        *texts[i] = span_of(bytes, sizeof bytes);
        cr_assert_eq(put_cluster(), KAFKA_INVALID_REQUEST);
        texts[i]->len--;
        cr_assert_eq(put_cluster(), KAFKA_NONE);
    }
    assert_most(&cluster.brokers_count, LIMIT_KAFKA_BROKERS);
    assert_most(&cluster.apis_count, LIMIT_KAFKA_APIS);
    assert_most(&cluster.features_count, LIMIT_KAFKA_FEATURES);
}

Test(committed, brokers_share_no_slot_and_another_cluster_is_rejected)
{
    brokers[0].slot = brokers[2].slot = 5;
    cr_assert_eq(put_cluster(), KAFKA_INVALID_REQUEST);
    brokers[0].slot = 4;
    cr_assert_eq(put_cluster(), KAFKA_NONE);
    cluster.cluster_id = text("two");
    cr_assert_eq(put_cluster(), KAFKA_INCONSISTENT_CLUSTER_ID);
    cr_assert_eq(kafka_cluster_broker(kafka_cluster_of(t.state), 2)->slot, 5);
    cr_assert_null(kafka_cluster_broker(kafka_cluster_of(t.state), 3));
}

Test(committed, topics_only_grow_and_leave_own_ones_alone)
{
    cr_assert_eq(put_topic("a", 1, 2), KAFKA_INCONSISTENT_CLUSTER_ID);
    put_cluster();
    state_fixture_topic(&t, "own", 1);
    cr_assert_eq(put_topic("own", 1, 2), KAFKA_TOPIC_ALREADY_EXISTS);
    cr_assert_eq(put_topic("a", 1, 2), KAFKA_NONE);
    cr_assert_eq(put_topic("a", 2, 9), KAFKA_TOPIC_ALREADY_EXISTS);
    cr_assert_eq(put_topic("b", 1, 9), KAFKA_TOPIC_ALREADY_EXISTS);
    cr_assert_eq(put_topic("a", 1, 4), KAFKA_NONE);
    cr_assert_eq(put_topic("a", 1, 3), KAFKA_NONE);
    cr_assert_eq(state_topic(t.state, text("a"))->partitions_count, 4);
    cr_assert_not(state_topic(t.state, text("own"))->is_upstream);
}

Test(committed, kafka_is_forgotten_in_portions)
{
    state_fixture_topic(&t, "own", 1);
    int64_t weight = state_totals(t.state)->stored_size;
    put_cluster();
    for (int i = 0; i <= LIMIT_KAFKA_BATCH; i++) {
        char name[16];
        snprintf(name, sizeof name, "t%d", i);
        cr_assert_eq(put_topic(name, i, 1), KAFKA_NONE);
    }
    cr_assert_eq(forget("two"), KAFKA_INCONSISTENT_CLUSTER_ID);
    cr_assert_eq(forget("one"), KAFKA_NONE);
    cr_assert(state_totals(t.state)->kafka_topics == 1 && kafka_cluster_of(t.state) != NULL);
    cr_assert_eq(forget("one"), KAFKA_NONE);
    cr_assert_null(kafka_cluster_of(t.state));
    cr_assert_eq(state_totals(t.state)->stored_size, weight);
}

Test(committed, a_frozen_version_keeps_kafka_and_so_does_a_restore)
{
    struct buf bytes = BUF_EMPTY;
    put_cluster();
    put_topic("a", 1, 2);
    uint64_t hash = state_totals(t.state)->hash;
    void *frozen = state_freeze(t.state);
    brokers[1].port++;
    put_cluster();
    put_topic("a", 1, 3);
    state_encode(frozen, &bytes);
    state_release(t.state, frozen);
    cr_assert(state_topic(t.state, text("a"))->is_upstream);
    cr_assert_eq(state_restore(t.state, buf_span(&bytes)), 0);
    cr_assert_eq(state_totals(t.state)->hash, hash);
    cr_assert(state_fence(t.state, 1));
    state_check(t.state);
    cr_assert_eq(kafka_cluster_broker(kafka_cluster_of(t.state), 1)->port, 9092);
    cr_assert(state_topic(t.state, text("a"))->is_upstream);
    buf_close(&bytes);
}

Test(committed, a_registration_reports_ports_and_unserved_brokers)
{
    static int32_t ids[LIMIT_KAFKA_BROKERS + 1];
    struct node_listener listener = {text("L"), text("h"), 9092, 19200, 2};
    struct node node = {.listeners = &listener, .listeners_count = 1, .unserved = ids};
    for (int32_t i = 0; i <= LIMIT_KAFKA_BROKERS; i++) {
        ids[i] = 2 * i + 1;
    }
    for (int beyond = 0; beyond < 2; beyond++) {
        struct buf registration = BUF_EMPTY;
        node.unserved_count = LIMIT_KAFKA_BROKERS + beyond;
        node_encode_registration(&node, &registration);
        struct node *read = node_new(1, buf_span(&registration));
        brokers[0].slot = brokers[1].slot = 1;
        brokers[2].slot = 2;
        cr_assert_eq(read == NULL, beyond);
        for (int i = 0; read != NULL && i < 3; i++) {
            cr_assert_eq(node_serves(read, read->listeners, &brokers[i]), i == 0);
        }
        free(read);
        for (size_t len = 0; len < 40; len++) {
            cr_assert_null(node_new(1, span_of(registration.data, len)));
        }
        buf_close(&registration);
    }
}

static int16_t route(const char *name, enum group_route_kind kind, uint64_t index)
{
    return state_fixture_put(&t, RECORD_GROUP_ROUTED,
                             &(struct record_group_routed){text(name), kind, index, SPAN_EMPTY})
        .error;
}

Test(committed, a_group_with_members_or_native_offsets_does_not_move_to_kafka)
{
    cr_assert_eq(put_cluster(), KAFKA_NONE);
    uint64_t group = state_fixture_group(&t, "g");
    struct record_offsets_copied import = {.group = group, .is_final = true};
    cr_assert_eq(state_fixture_put(&t, RECORD_OFFSETS_COPIED, &import).error, KAFKA_NONE);
    state_fixture_generation(&t, group, 1, (const char *[]){"m", NULL});
    cr_assert_eq(route("g", GROUP_ROUTE_KAFKA, t.index), KAFKA_NON_EMPTY_GROUP);
    group = state_fixture_group(&t, "native");
    state_fixture_commit(&t, group, 0, -1, state_fixture_topic(&t, "own", 1), 0, 5, "");
    cr_assert_eq(route("native", GROUP_ROUTE_KAFKA, t.index), KAFKA_NON_EMPTY_GROUP);
}

Test(committed, group_list)
{
    static const uint8_t bytes[LIMIT_GROUP_LIST_BYTES + 1];
    cluster.groups = span_of(bytes, sizeof bytes);
    cr_assert_eq(put_cluster(), KAFKA_INVALID_REQUEST);
    cluster.groups.len--;
    cr_assert_eq(put_cluster(), KAFKA_NONE);
    cluster.groups = SPAN_EMPTY;
    cr_assert_eq(put_cluster(), KAFKA_NONE);
    cr_assert(group_routes_is_upstream(t.state, text("a")));
    cr_assert_eq(route("a", GROUP_ROUTE_MOVING_IN, 0), KAFKA_NONE);
    cr_assert_not(group_routes_is_upstream(t.state, text("a")));
}

static void restore_from_snapshot(void)
{
    void *frozen = state_freeze(t.state);
    struct buf snapshot = BUF_EMPTY;
    state_encode(frozen, &snapshot);
    state_release(t.state, frozen);
    cr_assert_eq(state_restore(t.state, buf_span(&snapshot)), 0);
    buf_close(&snapshot);
}

Test(committed, the_starts_of_a_move_last_as_long_as_its_route)
{
    cr_assert_eq(put_cluster(), KAFKA_NONE);
    struct record_group_routed leaving = {text("g"), GROUP_ROUTE_LEAVING_KAFKA, 0, text("starts")};
    cr_assert_eq(state_fixture_put(&t, RECORD_GROUP_ROUTED, &leaving).error, KAFKA_NONE);
    restore_from_snapshot();
    cr_assert(span_equal(group_routes_starts(t.state, text("g")), leaving.starts));
    cr_assert_eq(route("g", GROUP_ROUTE_KAFKA, 0), KAFKA_NONE);
    cr_assert_eq(group_routes_starts(t.state, text("g")).len, 0);
}

static void list_groups(const char *list)
{
    cluster.groups = text(list);
    cr_assert_eq(put_cluster(), KAFKA_NONE);
}

Test(committed, a_cancelled_move_is_remembered_but_does_not_affect_routing)
{
    list_groups("other");
    cr_assert_eq(route("g", GROUP_ROUTE_KAFKA, 0), KAFKA_NONE);
    cr_assert_not(group_routes_was_leaving_kafka(t.state, text("g")));

    cr_assert_eq(route("g", GROUP_ROUTE_LEAVING_KAFKA, 0), KAFKA_NONE);
    cr_assert_eq(route("g", GROUP_ROUTE_KAFKA, 0), KAFKA_NONE);
    cr_assert_eq(route("g", GROUP_ROUTE_KAFKA, 0), KAFKA_NONE);
    restore_from_snapshot();
    cr_assert(group_routes_was_leaving_kafka(t.state, text("g")));
    cr_assert(group_routes_is_upstream(t.state, text("g")));
    list_groups("g");
    cr_assert_not(group_routes_is_upstream(t.state, text("g")));
}

Test(committed, a_cancelled_move_is_forgotten_when_the_group_has_left_kafka)
{
    list_groups("other");
    cr_assert_eq(route("g", GROUP_ROUTE_LEAVING_KAFKA, 0), KAFKA_NONE);
    cr_assert_eq(route("g", GROUP_ROUTE_KAFKA, 0), KAFKA_NONE);
    cr_assert_eq(route("g", GROUP_ROUTE_MOVING_IN, 0), KAFKA_NONE);
    cr_assert_not(group_routes_was_leaving_kafka(t.state, text("g")));
    cr_assert_eq(route("g", GROUP_ROUTE_KAFKA, 0), KAFKA_NONE);
    cr_assert_null(group_routes_next(t.state, &(uint64_t){0}));
}

Test(committed, routes_and_marks_have_separate_limits)
{
    cr_assert_eq(put_cluster(), KAFKA_NONE);
    struct buf records = BUF_EMPTY;
    for (int i = 2; i < 2 * LIMIT_GROUP_ROUTES; i++) {
        char name[16];
        snprintf(name, sizeof name, "%d", i);
        record_append(
            &records, RECORD_GROUP_ROUTED,
            &(struct record_group_routed){
                text(name), i % 2 == 0 ? GROUP_ROUTE_KAFKA : GROUP_ROUTE_MARKED, 0, SPAN_EMPTY});
    }
    const struct state_totals *totals = state_totals(t.state);
    state_apply(t.state, totals->index, totals->term, totals->stamp_ms, buf_span(&records), NULL,
                0);
    buf_close(&records);
    cr_assert_eq(route("a", GROUP_ROUTE_MARKED, 0), KAFKA_NONE);
    cr_assert_eq(route("b", GROUP_ROUTE_MARKED, 0), KAFKA_POLICY_VIOLATION);
    cr_assert_eq(route("b", GROUP_ROUTE_KAFKA, 0), KAFKA_NONE);
    restore_from_snapshot();
    cr_assert_eq(route("c", GROUP_ROUTE_KAFKA, 0), KAFKA_POLICY_VIOLATION);
    cr_assert_eq(route("b", GROUP_ROUTE_MOVING_IN, 0), KAFKA_NONE);
    cr_assert_eq(forget("one"), KAFKA_NONE);
    cr_assert_null(group_routes_next(t.state, &(uint64_t){0}));
}
