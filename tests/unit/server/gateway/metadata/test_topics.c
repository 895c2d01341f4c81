/* Which topics are added and dropped, when brokers' metadata is of different age.
 *
 * A view is a text such as "a1 b2": a letter is a topic's name, and the digit its id. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/core/limits.h"
#include "server/core/state/kafka_cluster.h"
#include "server/gateway/metadata/limits.h"
#include "server/gateway/metadata/refresh_backoff.h"
#include "server/gateway/metadata/topic_diff.h"
#include "tests/unit/server/core/state/apply/state_fixture.h"

enum { DELAY_MS = 1000, BROKERS = 3 };
#define SILENT NULL
#define DENIED "denied"

static struct state_fixture t;
static struct deletion_check check;
static struct topic_diff diff;
static struct arena arena;
static bool by_id;
static struct metadata_response response;

static void begin(void)
{
    struct record_kafka_broker brokers[BROKERS];
    state_fixture_init(&t);
    arena_init(&arena, SIZE_MAX);
    for (int32_t i = 0; i < BROKERS; i++) {
        brokers[i] = (struct record_kafka_broker){i, i, text("host"), 9092, SPAN_NULL, true};
    }
    state_fixture_put(&t, RECORD_KAFKA_CLUSTER,
                      &(struct record_kafka_cluster){
                          .cluster_id = text("one"), .brokers = brokers, .brokers_count = BROKERS});
    response = (struct metadata_response){.cluster_id = text("one"), .brokers_count = 1};
    response.brokers = arena_alloc(&arena, sizeof *response.brokers);
    response.topics = arena_alloc(&arena, (METADATA_SYNC_PROBE_MAX + 1) * sizeof *response.topics);
}

static void end(void)
{
    topic_diff_close(&diff);
    deletion_check_close(&check);
    arena_close(&arena);
    state_fixture_close(&t);
}

TestSuite(topics, .init = begin, .fini = end);

static struct metadata_response_topic topic_at(const char *at)
{
    return (struct metadata_response_topic){
        .name = span_of(at, 1), .topic_id = {{0xee, (uint8_t)at[1]}}, .partitions_count = 1};
}

static void refresh_at_response(void)
{
    topic_diff_close(&diff);
    topic_diff_compute(&diff, t.state, &response, &check, NULL);
    const struct record_kafka_topic *added = (const void *)diff.added.data;
    for (size_t i = 0; i < diff.added.len / sizeof *added; i++) {
        cr_assert_eq(state_fixture_put(&t, RECORD_KAFKA_TOPIC, &added[i]).error, KAFKA_NONE);
    }
}

static void refresh(const char *view)
{
    response.topics_count = 0;
    for (size_t i = 0; i < strlen(view); i += 3) {
        response.topics[response.topics_count++] = topic_at(view + i);
    }
    refresh_at_response();
}

static struct metadata_response_topic topic_response(const struct metadata_request_topic *requested,
                                                     const char *view)
{
    struct metadata_response_topic none = {
        .name = requested->name,
        .topic_id = requested->topic_id,
        .error_code = by_id ? KAFKA_UNKNOWN_TOPIC_ID : KAFKA_UNKNOWN_TOPIC_OR_PARTITION};
    if (strcmp(view, DENIED) == 0) {
        none.error_code = KAFKA_TOPIC_AUTHORIZATION_FAILED;
        return none;
    }
    for (size_t i = 0; i < strlen(view); i += 3) {
        struct metadata_response_topic has = topic_at(view + i);
        if (by_id ? uuid_equal(has.topic_id, requested->topic_id)
                  : span_equal(has.name, requested->name)) {
            return has;
        }
    }
    return none;
}

/* Refreshes from the first view and probes all three. Returns the number of dropped topics. */
static size_t round_at(int64_t now_ms, const char *first, const char *second, const char *third)
{
    const char *views[] = {first, second, third};
    struct metadata_request request;
    struct buf gone = BUF_EMPTY;
    refresh(strcmp(first, DENIED) == 0 ? "" : first);
    deletion_check_begin_probe(&check, t.state, by_id, now_ms, &arena, &request);
    for (int32_t i = 0; i < BROKERS; i++) {
        response.topics_count = views[i] == SILENT ? 0 : request.topics_count;
        for (int32_t k = 0; k < response.topics_count; k++) {
            response.topics[k] = topic_response(&request.topics[k], views[i]);
        }
        deletion_check_on_response(&check, t.state, i, &response);
        deletion_check_on_response(&check, t.state, i, &response); /* a duplicate counts once */
    }
    deletion_check_end_probe(&check, BROKERS, DELAY_MS, now_ms, &gone);
    size_t count = gone.len / sizeof(struct uuid);
    for (size_t i = 0; i < count; i++) {
        uint64_t id = state_topic_by_uuid(t.state, (const struct uuid *)gone.data + i)->id;
        state_fixture_put(&t, RECORD_TOPIC_DELETED, &(struct record_topic_deleted){id});
    }
    buf_close(&gone);
    return count;
}

#define BOTH_WAYS(name)             \
    static void name##_plays(void); \
    Test(topics, name##_by_name)    \
    {                               \
        name##_plays();             \
    }                               \
    Test(topics, name##_by_id)      \
    {                               \
        by_id = true;               \
        name##_plays();             \
    }                               \
    static void name##_plays(void)

BOTH_WAYS(a_topic_goes_when_all_have_lacked_it_for_the_delay)
{
    refresh("a1 b2");
    cr_assert_eq(round_at(5000, "b2", "b2", "b2"), 0);
    cr_assert_eq(round_at(5000 + DELAY_MS - 1, "b2", "b2", "b2"), 0);
    cr_assert_eq(round_at(5000 + DELAY_MS, "b2", "b2", "b2"), 1);
    cr_assert(state_topic(t.state, text("a")) == NULL && state_topic(t.state, text("b")) != NULL);
}

BOTH_WAYS(one_broker_that_knows_is_silent_or_denies_starts_the_delay_anew)
{
    const char *others[] = {"a1", SILENT, DENIED};
    int64_t now_ms = 0;
    refresh("a1");
    for (int i = 0; i < 3; i++) {
        cr_assert_eq(round_at(now_ms += DELAY_MS, "", "", ""), 0);
        cr_assert_eq(round_at(now_ms += DELAY_MS, "", "", others[i]), 0);
        cr_assert_eq(round_at(now_ms += DELAY_MS, "", others[i], ""), 0);
    }
    cr_assert_eq(round_at(now_ms += DELAY_MS, "", "", ""), 0);
    refresh("a1");
    cr_assert_eq(round_at(now_ms += DELAY_MS, "", "", ""), 0);
    deletion_check_close(&check); /* a new leader */
    cr_assert_eq(round_at(now_ms += DELAY_MS, "", "", ""), 0);
    cr_assert_eq(round_at(now_ms + DELAY_MS, "", "", ""), 1);
}

BOTH_WAYS(a_name_gets_its_new_id_only_when_all_lack_the_old_one)
{
    refresh("a1");
    cr_assert_eq(round_at(0, "a2", "a2", "a1"), 0);
    cr_assert_eq(round_at(9000, "a2", "a2", SILENT), 0);
    cr_assert(diff.hidden.count == 1 && diff.hidden.named->reason == HIDDEN_REPLACED);
    cr_assert_eq(round_at(9001, "a2", "a2", ""), 1);
    refresh("a2");
    cr_assert_eq(round_at(9002, "a1", "a2", "a2"), 0); /* an old view does not turn it back */
    cr_assert_eq(round_at(99000, "a1", "a1", "a2"), 0);
    cr_assert_eq(state_topic(t.state, text("a"))->uuid.bytes[1], '2');
}

BOTH_WAYS(a_denied_topic_stays_and_is_named)
{
    refresh("a1");
    cr_assert_eq(round_at(0, DENIED, DENIED, DENIED) + round_at(9000, DENIED, DENIED, DENIED), 0);
    cr_assert(diff.hidden.count == 1 && diff.hidden.named->reason == HIDDEN_DENIED);
}

Test(topics, another_cluster_and_an_unknown_broker_drop_nothing)
{
    refresh("a1");
    response.cluster_id = text("two");
    cr_assert_eq(round_at(0, "", "", "") + round_at(9000, "", "", ""), 0);
    response.cluster_id = text("one");
    response.brokers->node_id = BROKERS;
    cr_assert_eq(round_at(20000, "", "", "") + round_at(29000, "", "", ""), 0);
}

Test(topics, a_response_without_brokers_or_with_an_error_drops_nothing)
{
    refresh("a1");
    response.brokers_count = 0;
    cr_assert_eq(round_at(0, "", "", "") + round_at(9000, "", "", ""), 0);
    response.brokers_count = 1;
    response.error_code = KAFKA_UNKNOWN_SERVER_ERROR;
    cr_assert_eq(round_at(20000, "", "", "") + round_at(29000, "", "", ""), 0);
}

Test(topics, unsupported_topics_are_hidden_and_counts_only_grow)
{
    state_fixture_topic(&t, "o", 1);
    refresh("a1 o2 ?3");
    cr_assert_eq(diff.hidden.count, 2);
    cr_assert(diff.hidden.named[0].reason == HIDDEN_OWN &&
              diff.hidden.named[1].reason == HIDDEN_UNSUPPORTED);
    response.topics_count = 1;
    const int32_t reported[] = {3, 2, LIMIT_PARTITIONS + 1, LIMIT_PARTITIONS};
    const int32_t known[] = {3, 3, 3, LIMIT_PARTITIONS};
    for (int i = 0; i < 4; i++) {
        response.topics->partitions_count = reported[i];
        refresh_at_response();
        cr_assert_eq(state_topic(t.state, text("a"))->partitions_count, known[i]);
        cr_assert(check.first == NULL && diff.listed.cap == 0);
    }
}

Test(topics, sync_limits)
{
    struct metadata_request request;
    struct hidden_topics hidden = {0};
    for (int i = 0; i <= METADATA_SYNC_PROBE_MAX; i++) {
        char name[16];
        snprintf(name, sizeof name, "t%d", i);
        record_append(
            &t.records, RECORD_KAFKA_TOPIC,
            &(struct record_kafka_topic){text(name), {{1, (uint8_t)i, (uint8_t)(i >> 8)}}, 1});
        if (i % 16 == 0 || i == METADATA_SYNC_PROBE_MAX) {
            state_fixture_apply(&t);
        }
    }
    refresh("");
    deletion_check_begin_probe(&check, t.state, true, 0, &arena, &request);
    cr_assert(request.topics_count == METADATA_SYNC_PROBE_MAX && check.is_any_due);
    deletion_check_begin_probe(&check, t.state, true, 0, &arena, &request);
    cr_assert(request.topics_count == 1 && !check.is_any_due);
    while (hidden.count <= METADATA_SYNC_HIDDEN_MAX) {
        hidden_topics_add(&hidden, text("a"), HIDDEN_OWN);
    }
    cr_assert_eq(hidden.named_count, METADATA_SYNC_HIDDEN_MAX);
    hidden_topics_close(&hidden);
}

/* Counts the refreshes in a minute without changes. */
static int count_refreshes(bool is_pestered)
{
    struct refresh_backoff backoff = {0};
    int refreshes = 0;
    refresh_backoff_trigger(&backoff);
    for (int64_t now_ms = 0; now_ms < 60000;
         now_ms = refresh_backoff_due_ms(&backoff), refreshes++) {
        refresh_backoff_begin_refresh(&backoff);
        if (is_pestered) {
            refresh_backoff_trigger(&backoff);
        }
        refresh_backoff_end_refresh(&backoff, false, 3600000, now_ms);
    }
    return refreshes;
}

Test(topics, triggers_that_lead_to_nothing_cause_few_refreshes)
{
    cr_assert_eq(count_refreshes(false), METADATA_SYNC_EARLY_REFRESHES);
    cr_assert(count_refreshes(true) >= 60 && count_refreshes(true) <= 65);
}
