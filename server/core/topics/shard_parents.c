#include "server/core/topics/shard_parents.h"

#include "rpc/kafka/errors.h"
#include "server/core/request/coordinator_private.h"
#include "server/core/state/topic/declaration.h"
#include "server/core/state/topic/shard_names.h"

/* The same for equal sets of parents, whatever their order. */
static uint64_t sum_of_keys(const struct shard_declaration *declaration)
{
    uint64_t sum = 0;
    for (int32_t i = 0; i < declaration->parents_count; i++) {
        sum += declaration_key(declaration->parents[i]);
    }
    return sum;
}

/* Returns what is wrong with the item at [position] whatever the topic has, or NULL. */
static const char *find_problem(const struct shard_batch *batch,
                                const struct declaration_index *index,
                                int32_t position)
{
    const struct shard_declaration *declaration = &batch->declarations[position];
    if (declaration->parents_count > SHARD_PARENTS) {
        return SHARD_PARENTS_TOO_MANY;
    }
    bool may_have_keys = declaration->is_stream && declaration->parents_count == 0;
    if (declaration_is_by_keys(declaration) && !may_have_keys) {
        return "has parent keys, so it must be a stream shard and must not name its parents";
    }
    if (declaration->parents_count == 2 &&
        span_equal(declaration->parents[0], declaration->parents[1])) {
        return "has the same parent twice";
    }
    for (int32_t i = 0; i < declaration->parents_count; i++) {
        int32_t parent = declaration_index_find(index, declaration_key(declaration->parents[i]));
        if (parent == position) {
            return "is its own parent";
        }
        if (parent > position) {
            return "comes before its parent, but parents must come first";
        }
    }

    int32_t first = declaration_index_find(index, declaration_key(batch->names[position]));
    const struct shard_declaration *earlier = &batch->declarations[first];
    bool has_same_names = sum_of_keys(earlier) == sum_of_keys(declaration);
    bool has_same_keys = earlier->parent_key == declaration->parent_key &&
                         earlier->other_parent_key == declaration->other_parent_key;
    if (earlier->is_stream != declaration->is_stream || !has_same_names || !has_same_keys) {
        return "is declared twice, in different ways";
    }
    return NULL;
}

bool shard_parents_contradict(const struct topic *topic,
                              struct span name,
                              const struct shard_declaration *declaration,
                              const struct declaration_index *index,
                              bool is_conditional)
{
    int32_t partition = declaration_find(topic, name, declaration->is_stream);
    if (partition < 0 || declaration_adopts(topic, partition, declaration)) {
        return false;
    }

    /* A sync is conditional, and unlists a dropped parent only after its listing was accepted. If
     * the child had to name that parent until then, no listing would ever be accepted again. */
    const struct declaration_index *listing = is_conditional ? index : NULL;
    if (declaration_omits_parent(topic, partition, declaration, listing)) {
        return true;
    }

    enum declaration_effect effect = declaration_compare(topic, partition, declaration);
    if (effect != DECLARATION_EXTENDS) {
        return effect == DECLARATION_CONFLICTS;
    }

    /* Only an unknown parent may be added, and one that this request creates is not unknown. */
    for (int32_t i = 0; i < declaration->parents_count; i++) {
        struct span parent = declaration->parents[i];
        bool is_created = declaration_index_find(index, declaration_key(parent)) >= 0 &&
                          declaration_find(topic, parent, /*is_stream=*/true) < 0;
        if (is_created && !declaration_has_parent(topic, partition, parent)) {
            return true;
        }
    }
    return false;
}

/* Keys make no links to existing parents, so such a shard would not wait for them. */
static bool is_created_by_keys(const struct shard_batch *batch,
                               const struct topic *topic,
                               int32_t position)
{
    bool is_new = declaration_find(topic, batch->names[position], /*is_stream=*/true) < 0;
    return is_new && declaration_is_by_keys(&batch->declarations[position]);
}

struct request_error shard_parents_reject(struct request *req,
                                          struct span name,
                                          const char *problem)
{
    return response_format_error(req, KAFKA_INVALID_REQUEST,
                                 "The shard \"%.*s\" %s. Nothing was changed.", RESPONSE_SPAN(name),
                                 problem);
}

struct request_error shard_parents_check(struct request *req,
                                         const struct shard_batch *batch,
                                         const struct topic *topic,
                                         struct arena *arena)
{
    if (batch->declarations == NULL) {
        return REQUEST_ERROR_NONE;
    }

    struct declaration_index index =
        declaration_index_build(batch->names, batch->count, arena, NULL);
    for (int32_t i = 0; i < batch->count; i++) {
        const struct shard_declaration *declaration = &batch->declarations[i];
        struct request_error failure =
            shard_requests_check_names(req, declaration->parents, declaration->parents_count);
        if (failure.error != KAFKA_NONE) {
            return failure;
        }
        const char *problem = find_problem(batch, &index, i);
        if (problem == NULL && is_created_by_keys(batch, topic, i)) {
            problem = "has parent keys, so it must exist already";
        }
        if (problem == NULL && shard_parents_contradict(topic, batch->names[i], declaration, &index,
                                                        batch->is_conditional)) {
            problem = SHARD_PARENTS_CONTRADICT;
        }
        if (problem != NULL) {
            return shard_parents_reject(req, batch->names[i], problem);
        }
    }
    return REQUEST_ERROR_NONE;
}

/* ---- Late parents ---- */

/* Whether the batch declares a parent that may not be linked as its child is created: the parent
 * is unknown, or the child exists already. */
static bool declares_unlinked_parent(const struct shard_batch *batch, const struct topic *topic)
{
    if (batch->declarations == NULL) {
        return false;
    }
    for (int32_t i = 0; i < batch->count; i++) {
        const struct shard_declaration *declaration = &batch->declarations[i];
        int32_t child = declaration_find(topic, batch->names[i], declaration->is_stream);
        if (child >= 0) {
            if (declaration_compare(topic, child, declaration) == DECLARATION_EXTENDS) {
                return true;
            }
            continue;
        }
        if (declaration_is_by_keys(declaration)) {
            return true;
        }
        for (int32_t k = 0; k < declaration->parents_count; k++) {
            if (declaration_find(topic, declaration->parents[k], /*is_stream=*/true) < 0) {
                return true;
            }
        }
    }
    return false;
}

/* Whether a shard remembers the key of a name that the batch creates, and has no link to it. */
static bool names_missing_parent(const struct shard_batch *batch,
                                 const struct topic *topic,
                                 struct arena *arena)
{
    struct declaration_index index =
        declaration_index_build(batch->names, batch->count, arena, NULL);
    for (int32_t child = 0; child < topic->partitions_count; child++) {
        const struct shard *shard = lineage_shard(topic, child);
        for (int32_t i = 0; i < SHARD_PARENTS; i++) {
            if (shard->parent_keys[i] == 0) {
                continue;
            }
            int32_t position = declaration_index_find(&index, shard->parent_keys[i]);
            if (position < 0) {
                continue;
            }
            int32_t parent = shard_names_find(topic, batch->names[position]);
            if (parent < 0 || !lineage_has_parent(shard, parent)) {
                return true;
            }
        }
    }
    return false;
}

bool shard_parents_may_be_late(struct coordinator *c,
                               const struct shard_batch *batch,
                               const struct topic *topic)
{
    /* The state does not show the children in flight, for which any name may be the parent. */
    bool is_unlinked_in_flight = c->applied < c->last_unlinked && c->last_unlinked < c->next_number;
    return is_unlinked_in_flight || declares_unlinked_parent(batch, topic) ||
           names_missing_parent(batch, topic, &c->effects.arena);
}

void shard_parents_note_proposal(struct coordinator *c,
                                 const struct shard_batch *batch,
                                 const struct topic *topic)
{
    if (declares_unlinked_parent(batch, topic)) {
        c->last_unlinked = c->next_number;
    }
}
