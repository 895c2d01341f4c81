/* Each round scans all committed offsets for their topics, then queries Kafka in batches. */
#include "server/gateway/metadata/log_ends.h"

#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/core/containers/key_hash.h"
#include "server/core/containers/table.h"
#include "server/core/state/state.h"
#include "server/gateway/metadata/limits.h"
#include "server/gateway/metadata/offset_query.h"
#include "server/kafka/latest_offset.h"

struct bounds {
    struct metadata_sync_bounds value;
    int64_t until_ms; /* expiry */
};

struct watched {
    struct watched *next;
    uint64_t topic;
    int64_t wanted_ms; /* a round that begins later forgets it */
    struct bounds *partitions;
    int32_t count;
};

struct log_ends {
    struct server *server;
    struct kafka_client *kafka;
    struct alarm *alarm;
    struct watched *first;
    struct table by_topic;

    /* The current round. */
    int64_t due_ms; /* start of the next round */
    int64_t began_ms, took_ms;
    struct scheduler_task *task;
    struct watched **at; /* start of the next batch; NULL: not querying */
    int32_t at_partition;
    struct offset_query *query;
};

static bool has_topic(const void *item, const void *key)
{
    return ((const struct watched *)item)->topic == *(const uint64_t *)key;
}

static struct watched *find(const struct log_ends *ends, uint64_t topic)
{
    return table_find(&ends->by_topic, key_hash_id(topic), has_topic, &topic);
}

static int64_t clock_ms(const struct log_ends *ends)
{
    return driver_now_ms(&ends->server->driver);
}

struct metadata_sync_bounds log_ends_find(const struct log_ends *ends,
                                          uint64_t topic,
                                          int32_t partition)
{
    const struct watched *watched = find(ends, topic);
    bool is_watched = watched != NULL && partition < watched->count;
    bool is_fresh = is_watched && clock_ms(ends) < watched->partitions[partition].until_ms;
    return is_fresh ? watched->partitions[partition].value : (struct metadata_sync_bounds){-1, -1};
}

/* ---- Which topics have offsets ---- */

void log_ends_watch(struct log_ends *ends, const struct topic *topic, int64_t for_ms)
{
    if (topic == NULL || !topic->is_upstream) {
        return;
    }
    struct watched *watched = find(ends, topic->id);
    if (watched == NULL) {
        watched = memory_new(sizeof *watched);
        *watched = (struct watched){.next = ends->first, .topic = topic->id};
        ends->first = watched;
        if (ends->at == &ends->first) {
            ends->at = &watched->next; /* [at_partition] belongs to that topic */
        }
        table_put(&ends->by_topic, key_hash_id(topic->id), watched);
    }
    watched->wanted_ms = max(watched->wanted_ms, clock_ms(ends) + for_ms);
    if (watched->count < topic->partitions_count) {
        size_t size = sizeof *watched->partitions;
        watched->partitions =
            memory_resize(watched->partitions, (size_t)topic->partitions_count * size);
        memset(watched->partitions + watched->count, 0,
               (size_t)(topic->partitions_count - watched->count) * size);
        watched->count = topic->partitions_count;
    }
}

static void search(void *data, struct yield *yield)
{
    struct log_ends *ends = data;
    const struct state *state = driver_state(&ends->server->driver);
    uint64_t at = 0, last_topic = 0;
    for (const struct group_slot *slot; (slot = state_next_group(state, &at)) != NULL;) {
        uint64_t id = slot->committed->id;
        uint32_t place = slot->committed->offsets.count;
        while (slot != NULL) {
            const struct offset_row *row = offsets_previous(&slot->committed->offsets, &place);
            if (row == NULL) {
                break;
            }
            if (row->topic != last_topic) {
                last_topic = row->topic;
                log_ends_watch(ends, state_topic_by_id(state, row->topic), 0);
            }
            /* The group may change or be deleted during a yield. */
            if (yield_steps(yield, 1)) {
                slot = state_group_by_id(state, id);
            }
        }
        yield_steps(yield, 1);
    }
}

static void on_yield(void *data)
{
    (void)data;
}

static void on_searched(void *data, bool is_complete)
{
    struct log_ends *ends = data;
    if (is_complete) { /* otherwise [ends] has been freed */
        ends->task = NULL;
        ends->at = &ends->first;
        alarm_schedule(ends->alarm, clock_ms(ends) + 1);
    }
}

/* ---- Queries ---- */

static void on_batch(void *ctx)
{
    struct log_ends *ends = ctx;
    const struct config *config = ends->server->config;
    /* A round may take longer than the interval, and values must not expire between two rounds. */
    int64_t period_ms = max(config->gateway_ends_ms, ends->took_ms);
    int64_t until_ms =
        clock_ms(ends) + METADATA_SYNC_FRESH_ROUNDS * period_ms + config->gateway_metadata_ms;
    for (int32_t i = 0; i < ends->query->ranges_count; i++) {
        const struct offset_query_range *range = &ends->query->ranges[i];
        struct watched *watched = find(ends, range->topic);
        for (const struct offset_query_partition *part = range->parts;
             part < range->parts + range->count; part++) {
            if (part->error == KAFKA_NONE && part->partition < watched->count) {
                watched->partitions[part->partition] =
                    (struct bounds){{part->offsets[0], part->offsets[1]}, until_ms};
            }
        }
    }
    offset_query_free(ends->query);
    ends->query = NULL;
    alarm_schedule(ends->alarm, clock_ms(ends) + 1);
}

static void forget(struct log_ends *ends, struct watched **link)
{
    struct watched *watched = *link;
    *link = watched->next;
    table_remove(&ends->by_topic, key_hash_id(watched->topic), watched);
    free(watched->partitions);
    free(watched);
}

/* Adds the round's next partitions, and forgets the topics that are no longer wanted. A large topic
 * may span several queries. */
static void fill_query(struct log_ends *ends, struct offset_query *query)
{
    const struct state *state = driver_state(&ends->server->driver);
    while (query->capacity > 0 && query->ranges_count < METADATA_SYNC_QUERY_TOPICS) {
        struct watched *watched = *ends->at;
        if (watched == NULL) {
            return;
        }
        const struct topic *topic = state_topic_by_id(state, watched->topic);
        if (topic == NULL || watched->wanted_ms < ends->began_ms) {
            forget(ends, ends->at);
            ends->at_partition = 0;
            continue;
        }
        ends->at_partition +=
            offset_query_add(query, topic, ends->at_partition, topic->partitions_count);
        if (ends->at_partition == topic->partitions_count) {
            ends->at = &watched->next;
            ends->at_partition = 0;
        }
    }
}

static void query_batch(struct log_ends *ends)
{
    struct offset_query *query = offset_query_new(
        ends->server, ends->kafka, METADATA_SYNC_QUERY_TOPICS, METADATA_SYNC_QUERY_PARTS);
    fill_query(ends, query);
    if (query->ranges_count == 0) { /* the round has ended */
        offset_query_free(query);
        ends->at = NULL;
        ends->took_ms = clock_ms(ends) - ends->began_ms;
        return;
    }
    query->times[query->times_count++] = TIMESTAMP_EARLIEST;
    query->times[query->times_count++] = TIMESTAMP_LATEST;
    query->timeout_ms = ends->server->config->gateway_metadata_ms;
    ends->query = query;
    offset_query_begin(query, on_batch, ends);
}

/* ---- Lifecycle ---- */

void log_ends_step(struct log_ends *ends)
{
    static const struct task_kind searching = {search, on_yield, on_searched};
    if (ends->at != NULL && ends->query == NULL) {
        query_batch(ends);
    }
    bool is_in_round = ends->at != NULL || ends->task != NULL;
    if (is_in_round) {
        return;
    }
    if (clock_ms(ends) < ends->due_ms) {
        alarm_schedule(ends->alarm, ends->due_ms);
        return;
    }
    ends->began_ms = clock_ms(ends);
    ends->due_ms = ends->began_ms + ends->server->config->gateway_ends_ms;
    ends->task = scheduler_add(&ends->server->dispatch.scheduler, &searching, ends);
}

struct log_ends *log_ends_new(struct server *server,
                              struct kafka_client *kafka,
                              struct alarm *alarm)
{
    struct log_ends *ends = memory_new(sizeof *ends);
    *ends = (struct log_ends){.server = server, .kafka = kafka, .alarm = alarm};
    return ends;
}

void log_ends_free(struct log_ends *ends)
{
    if (ends == NULL) {
        return;
    }
    if (ends->task != NULL) {
        scheduler_cancel(&ends->server->dispatch.scheduler, ends->task);
    }
    offset_query_free(ends->query);
    while (ends->first != NULL) {
        forget(ends, &ends->first);
    }
    table_close(&ends->by_topic);
    free(ends);
}
