/* GET /v1/topics/{topic}/shards: a page of a topic's partitions with their lineage
 * (docs/reference/shards.md). */
#include "rpc/base/minmax.h"
#include "server/admin/handlers.h"
#include "server/admin/health/report.h"
#include "server/admin/lag.h"
#include "server/admin/routes/placement_fields.h"
#include "server/admin/routes/topic_page.h"
#include "server/core/coordinator.h"
#include "server/core/state/state.h"
#include "server/core/state/topic/lineage.h"
#include "server/core/state/topic/lineage_walk.h"
#include "server/core/state/topic/parent_key.h"
#include "server/core/state/topic/shard_names.h"
#include "server/core/state/topic/topic.h"
#include "server/http/exchange.h"
#include "server/http/json/json_writer.h"
#include "server/server.h"

static void write_parent_keys(struct buf *out, const struct shard *shard)
{
    json_writer_set_array(out, "parent_keys");
    for (int32_t i = 0; i < SHARD_PARENTS; i++) {
        if (shard->parent_keys[i] != 0) {
            char buffer[PARENT_KEY_DIGITS + 1];
            json_writer_text(out, parent_key_format(shard->parent_keys[i], buffer));
        }
    }
    json_writer_end_array(out);
}

static void write_parent_names(struct buf *out,
                               const struct topic *topic,
                               const struct shard *shard)
{
    json_writer_set_array(out, "parent_names");
    for (int32_t i = 0; i < SHARD_PARENTS && shard->parents[i] >= 0; i++) {
        struct shard_digits digits;
        bool is_deleted = shard_names_phase(topic, shard->parents[i]) == SHARD_VACANT;
        struct span name = shard_names_of(topic, shard->parents[i], &digits);
        json_writer_text(out, is_deleted ? SPAN_NULL : name);
    }
    json_writer_end_array(out);
}

/* Whether the number is vacant, and has neither a former name nor relatives. */
static bool is_unused(const struct topic *topic, int32_t partition)
{
    struct shard_label label = shard_names_label(topic, partition);
    bool is_linked = lineage_is_linked(lineage_shard(topic, partition));
    return label.phase == SHARD_VACANT && label.former_name.len == 0 && !is_linked;
}

static void write_label(struct buf *out,
                        const struct exchange *exchange,
                        const struct shard_label *label)
{
    static const char *const phases[SHARD_PHASES] = {
        [SHARD_VACANT] = "vacant",
        [SHARD_LIVE] = "live",
        [SHARD_ENDING] = "deleting",
        [SHARD_UNLISTED] = "unlisted",
    };
    json_writer_set_string(out, "phase", phases[label->phase]);
    json_writer_set_number(out, "weight", label->weight);
    if (label->former_name.len > 0) {
        json_writer_set_text(out, "former_name", label->former_name);
    }
    if (label->phase == SHARD_UNLISTED) {
        const struct coordinator *c = exchange->server->driver.coordinator;
        json_writer_set_number(out, "retention_left_ms",
                               coordinator_retention_left_ms(c, label->unlisted_ms));
    }
}

static void write_shard(struct buf *out,
                        const struct exchange *exchange,
                        const struct topic *topic,
                        int32_t partition,
                        const void *index)
{
    const struct shard *shard = lineage_shard(topic, partition);
    json_writer_begin_object(out);
    topic_page_set_partition(out, topic, partition);
    if (is_unused(topic, partition)) {
        /* What the last shard has left here means nothing, and an import does not restore it. */
        json_writer_set_string(out, "state", lineage_state_name(SHARD_ACTIVE));
        json_writer_set_optional(out, "end", -1);
    } else {
        json_writer_set_string(out, "state", lineage_state_name(shard->state));
        json_writer_set_optional(out, "end", lag_end(health_of(exchange), topic, partition));
    }
    json_writer_set_array(out, "parents");
    for (int32_t i = 0; i < SHARD_PARENTS && shard->parents[i] >= 0; i++) {
        json_writer_number(out, shard->parents[i]);
    }
    json_writer_end_array(out);
    if (exchange->query.is_named) {
        write_parent_names(out, topic, shard);
    }
    if (parent_key_needs_export(topic, partition)) {
        write_parent_keys(out, shard);
    }

    json_writer_set_array(out, "children");
    struct lineage_children children = lineage_index_children(index, partition);
    for (int32_t i = 0; i < children.count; i++) {
        json_writer_number(out, children.at[i]);
    }
    json_writer_end_array(out);
    struct shard_label label = shard_names_label(topic, partition);
    if (topic->labels != NULL) {
        write_label(out, exchange, &label);
    }
    placement_fields_set_requires(out, topic, partition);
    if (shard->is_stream) {
        json_writer_set_bool(out, "stream", true);
    }
    if (shard->is_unlisted || label.phase == SHARD_UNLISTED) {
        json_writer_set_bool(out, "unlisted", true);
    }
    json_writer_end_object(out);
}

void shards_respond(struct exchange *exchange, const void *response)
{
    (void)response;
    const struct topic *topic = state_topic(exchange_state(exchange), exchange->parts[0]);
    struct lineage_index index = {0};
    if (topic != NULL) {
        index = lineage_index_build(topic, &exchange->arena);
    }
    topic_page_respond(exchange, "shards", write_shard, &index);
}
