#include "server/gateway/metadata/deletion_check.h"

#include "rpc/base/memory.h"
#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/core/containers/key_hash.h"
#include "server/core/state/kafka_cluster.h"
#include "server/gateway/metadata/limits.h"

static uint64_t hash_of(const struct uuid *uuid)
{
    return key_hash(span_of(uuid->bytes, sizeof uuid->bytes));
}

static bool has_uuid(const void *item, const void *key)
{
    return uuid_equal(((const struct missing_topic *)item)->uuid, *(const struct uuid *)key);
}

static struct missing_topic *find(const struct deletion_check *check, const struct uuid *uuid)
{
    return table_find(&check->by_uuid, hash_of(uuid), has_uuid, uuid);
}

void deletion_check_close(struct deletion_check *check)
{
    for (struct missing_topic *missing = check->first, *next; missing != NULL; missing = next) {
        next = missing->next;
        free(missing);
    }
    table_close(&check->by_uuid);
    *check = (struct deletion_check){0};
}

/* ---- Refreshes ---- */

const struct missing_topic *deletion_check_add(struct deletion_check *check,
                                               const struct uuid *uuid,
                                               bool is_recreated)
{
    struct missing_topic *missing = find(check, uuid);
    if (missing == NULL) {
        missing = memory_new(sizeof *missing);
        *missing = (struct missing_topic){.next = check->first, .uuid = *uuid, .gone_ms = -1};
        check->first = missing;
        table_put(&check->by_uuid, hash_of(uuid), missing);
    }
    missing->refresh = check->refresh;
    missing->is_recreated = is_recreated;
    missing->is_due = true;
    check->is_any_due = true;
    return missing;
}

void deletion_check_end_refresh(struct deletion_check *check)
{
    for (struct missing_topic **link = &check->first; *link != NULL;) {
        struct missing_topic *missing = *link;
        if (missing->refresh == check->refresh) {
            link = &missing->next;
        } else {
            *link = missing->next;
            table_remove(&check->by_uuid, hash_of(&missing->uuid), missing);
            free(missing);
        }
    }
    check->refresh++;
}

void deletion_check_retry_all(struct deletion_check *check)
{
    for (struct missing_topic *missing = check->first; missing != NULL; missing = missing->next) {
        missing->is_due = true;
        check->is_any_due = true;
    }
}

/* ---- Probes ---- */

void deletion_check_begin_probe(struct deletion_check *check,
                                const struct state *state,
                                bool by_id,
                                int64_t now_ms,
                                struct arena *arena,
                                struct metadata_request *request)
{
    *request = (struct metadata_request){0};
    request->topics = arena_alloc(arena, METADATA_SYNC_PROBE_MAX * sizeof *request->topics);
    struct missing_topic *missing = check->first;
    for (; missing != NULL && request->topics_count < METADATA_SYNC_PROBE_MAX;
         missing = missing->next) {
        if (!missing->is_due) {
            continue;
        }
        missing->is_due = false;
        const struct topic *topic = state_topic_by_uuid(state, &missing->uuid);
        if (topic == NULL) {
            continue; /* dropped meanwhile */
        }

        missing->is_probed = true;
        missing->unknown_count = 0;
        missing->last_broker = -1;
        struct metadata_request_topic *requested = &request->topics[request->topics_count++];
        if (by_id) {
            requested->topic_id = topic->uuid;
        } else {
            requested->name = arena_copy(arena, topic->name);
        }
    }
    check->is_any_due = missing != NULL; /* the request was full before the list ended */
    check->probe_ms = now_ms;
}

static bool matches_cluster(const struct state *state, const struct metadata_response *response)
{
    const struct kafka_cluster *known = kafka_cluster_of(state);
    if (known == NULL || response->error_code != KAFKA_NONE) {
        return false;
    }
    if (response->brokers_count <= 0 ||
        !span_equal(known->record.cluster_id, response->cluster_id)) {
        return false;
    }
    /* A broker that Roster does not list was not probed, and may still know the topic. */
    for (int32_t i = 0; i < response->brokers_count; i++) {
        const struct record_kafka_broker *broker =
            kafka_cluster_broker(known, response->brokers[i].node_id);
        if (broker == NULL || !broker->is_listed) {
            return false;
        }
    }
    return true;
}

/* The response identifies the topic as the request did: by id or by name. */
static struct missing_topic *missing_of(const struct deletion_check *check,
                                        const struct state *state,
                                        const struct metadata_response_topic *reported)
{
    struct missing_topic *missing = find(check, &reported->topic_id);
    if (missing != NULL) {
        return missing;
    }
    const struct topic *topic = state_topic(state, reported->name);
    if (topic == NULL) {
        return NULL;
    }
    return find(check, &topic->uuid);
}

static bool reports_deleted(const struct metadata_response_topic *reported,
                            const struct missing_topic *missing)
{
    if (reported->error_code == KAFKA_NONE) {
        /* The name belongs to another topic now. */
        return !uuid_is_zero(reported->topic_id) && !uuid_equal(reported->topic_id, missing->uuid);
    }
    return reported->error_code == KAFKA_UNKNOWN_TOPIC_ID ||
           reported->error_code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
}

void deletion_check_on_response(struct deletion_check *check,
                                const struct state *state,
                                int32_t broker_id,
                                const struct metadata_response *response)
{
    if (response->topics_count > METADATA_SYNC_PROBE_MAX || !matches_cluster(state, response)) {
        return;
    }
    for (int32_t i = 0; i < response->topics_count; i++) {
        const struct metadata_response_topic *reported = &response->topics[i];
        struct missing_topic *missing = missing_of(check, state, reported);
        if (missing == NULL || !missing->is_probed) {
            continue;
        }
        /* A broker counts once, even if its response repeats the topic. */
        if (missing->last_broker != broker_id) {
            missing->last_broker = broker_id;
            if (reports_deleted(reported, missing)) {
                missing->unknown_count++;
            }
            missing->is_denied = reported->error_code == KAFKA_TOPIC_AUTHORIZATION_FAILED;
        }
    }
}

void deletion_check_end_probe(struct deletion_check *check,
                              int32_t brokers,
                              int64_t delay_ms,
                              int64_t now_ms,
                              struct buf *gone)
{
    for (struct missing_topic *missing = check->first; missing != NULL; missing = missing->next) {
        if (!missing->is_probed) {
            continue;
        }
        missing->is_probed = false;
        if (brokers == 0 || missing->unknown_count < brokers) {
            missing->gone_ms = -1;
            continue;
        }
        if (missing->gone_ms < 0) {
            missing->gone_ms = now_ms;
        }
        /* The delay runs from the end of the first probe to the start of this one, so that slow
         * responses do not shorten it. */
        if (missing->is_recreated || check->probe_ms - missing->gone_ms >= delay_ms) {
            buf_append(gone, &missing->uuid, sizeof missing->uuid);
        }
    }
}
