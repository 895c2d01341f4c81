#include "server/gateway/metadata/hidden_topics.h"

#include "rpc/base/minmax.h"
#include "server/core/containers/hash.h"
#include "server/core/limits.h"
#include "server/gateway/metadata/limits.h"
#include "server/system/log/log.h"

static const struct {
    const char *name;
    const char *remedy;
} reasons[] = {
    [HIDDEN_OWN] = {"own_topic",
                    "A Roster topic has the same name. Delete it with rosterctl topic delete, or "
                    "use another name in Kafka."},
    [HIDDEN_OVER_LIMIT] = {"over_limit",
                           "Raise coordinator.max.topics, coordinator.max.partitions or "
                           "coordinator.max.state.bytes."},
    [HIDDEN_UNSUPPORTED] =
        {"unsupported", "Roster needs a valid name, a topic id, and at most 100000 partitions."},
    [HIDDEN_REPLACED] = {"replaced",
                         "The topic has a new id in Kafka. Roster adopts it once every listed "
                         "broker confirms that the old id is deleted."},
    [HIDDEN_DENIED] = {"denied",
                       "Allow the gateway's user to describe the topic. Until then Roster keeps it "
                       "as it was."},
};
static_assert(LIMIT_PARTITIONS == 100000, "a text above says so");

const char *hidden_topics_reason_name(enum hidden_reason reason)
{
    return reasons[reason].name;
}

const char *hidden_topics_advice(enum hidden_reason reason)
{
    return reasons[reason].remedy;
}

void hidden_topics_close(struct hidden_topics *hidden)
{
    arena_close(&hidden->arena);
    *hidden = (struct hidden_topics){0};
}

void hidden_topics_add(struct hidden_topics *hidden, struct span name, enum hidden_reason reason)
{
    if (hidden->count == 0) {
        arena_init(&hidden->arena, SIZE_MAX);
        hidden->named =
            arena_alloc(&hidden->arena, METADATA_SYNC_HIDDEN_MAX * sizeof *hidden->named);
    }
    hidden->count++;
    if (hidden->named_count < METADATA_SYNC_HIDDEN_MAX) {
        name.len = min(name.len, LIMIT_TOPIC_NAME_BYTES);
        uint64_t hash = hash_of_span(name) + reason;
        hidden->named[hidden->named_count++] =
            (struct hidden_topic){arena_copy(&hidden->arena, name), reason, hash};
        hidden->hash += hash; /* a sum does not depend on the order */
    }
}

static bool contains(const struct hidden_topics *hidden, const struct hidden_topic *topic)
{
    for (int32_t i = 0; i < hidden->named_count; i++) {
        if (hidden->named[i].hash == topic->hash) {
            return true;
        }
    }
    return false;
}

/* Brokers list topics in different orders, so a truncated list cannot show what is new. Recreated
 * topics are not logged, because they are usually hidden for only milliseconds. */
void hidden_topics_log_new(const struct hidden_topics *hidden, const struct hidden_topics *before)
{
    if (hidden->hash == before->hash || before->count > before->named_count) {
        return;
    }
    for (int32_t i = 0, lines = 0; i < hidden->named_count && lines < LOG_RATE_LINES; i++) {
        const struct hidden_topic *topic = &hidden->named[i];
        struct log_text name;
        if (topic->reason != HIDDEN_REPLACED && !contains(before, topic)) {
            log_event(LOG_LEVEL_WARN,
                      "kafka_topic_hidden topic=%s reason=%s hidden=%d advice=\"%s\"",
                      log_text(&name, topic->name), reasons[topic->reason].name, hidden->count,
                      reasons[topic->reason].remedy);
            lines++;
        }
    }
}
