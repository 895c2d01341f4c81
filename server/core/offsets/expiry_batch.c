#include "server/core/offsets/expiry_batch.h"

#include "rpc/base/ensure.h"
#include "rpc/kafka/errors.h"

void expiry_batch_init(struct expiry_batch *batch, struct effects *effects)
{
    batch->effects = effects;
    arena_init(&batch->names, SIZE_MAX);
}

void expiry_batch_close(struct expiry_batch *batch)
{
    arena_close(&batch->names);
}

void expiry_batch_clear(struct expiry_batch *batch)
{
    batch->rows_count = 0;
    batch->groups_count = 0;
    batch->is_rejected = false;
    arena_reset(&batch->names, 0);
}

struct expiry_group *expiry_batch_add(struct expiry_batch *batch, const struct group *group)
{
    ensure(batch->groups_count < LIMIT_SCAN_BATCH);
    struct expiry_group *found = &batch->groups[batch->groups_count++];
    *found = (struct expiry_group){
        .id = group->id,
        .name = arena_copy(&batch->names, group->name),
        .rows_first = batch->rows_count,
    };
    return found;
}

static const char *reason_name(int reason)
{
    static const char *const names[EXPIRY_REASONS] = {
        [EXPIRY_RETENTION] = "retention",
        [EXPIRY_EXPLICIT] = "commit_retention",
        [EXPIRY_TOPIC_DELETED] = "topic_deleted",
    };
    return names[reason];
}

/* Counts only rows that were removed. The others were committed again in the meantime. */
static void log_rows(struct coordinator *c,
                     const struct expiry_batch *batch,
                     const struct expiry_group *group)
{
    const struct group_slot *slot = state_group_by_id(c->state, group->id);
    int32_t gone[EXPIRY_REASONS] = {0};
    for (int32_t i = 0; i < group->rows_count; i++) {
        const struct expiry_row *row = &batch->rows[group->rows_first + i];
        if (slot == NULL ||
            offsets_find(&slot->committed->offsets, row->topic, row->partition) == NULL) {
            gone[row->reason]++;
        }
    }
    for (int reason = EXPIRY_KEEP + 1; reason < EXPIRY_REASONS; reason++) {
        if (gone[reason] > 0) {
            c->counters.offsets_expired += (uint64_t)gone[reason];
            effects_log(&c->effects, EFFECT_INFO, "offsets_expired group=%s count=%d reason=%s",
                        effect_text(&c->effects, group->name), gone[reason], reason_name(reason));
        }
    }
}

bool expiry_batch_log(struct coordinator *c,
                      const struct expiry_batch *batch,
                      const struct apply_result *apply_results,
                      int count,
                      uint64_t id)
{
    bool is_rejected = false;
    int at = 0;
    /* A group has up to two records, and so two results: for its offsets, then for itself. */
    for (int32_t i = 0; i < batch->groups_count; i++) {
        const struct expiry_group *group = &batch->groups[i];
        if (group->rows_count > 0) {
            if (apply_results[at].error == KAFKA_NONE) {
                log_rows(c, batch, group);
            } else if (group->id == id) {
                is_rejected = true;
            }
            at++;
        }
        if (group->is_deleted) {
            if (apply_results[at].error == KAFKA_NONE) {
                c->counters.groups_deleted++;
                effects_log(&c->effects, EFFECT_INFO, "group_deleted group=%s reason=nothing_left",
                            effect_text(&c->effects, group->name));
            }
            at++;
        }
    }
    ensure(at == count);
    return is_rejected;
}

void expiry_batch_log_unknown(const struct expiry_batch *batch)
{
    for (int32_t i = 0; i < batch->groups_count; i++) {
        const struct expiry_group *group = &batch->groups[i];
        effects_log(batch->effects, EFFECT_INFO,
                    "offsets_expired group=%s count=%d deletes_group=%s outcome=unknown",
                    effect_text(batch->effects, group->name), group->rows_count,
                    group->is_deleted ? "yes" : "no");
    }
}
