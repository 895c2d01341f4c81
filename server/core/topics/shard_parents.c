#include "server/core/topics/shard_parents.h"

#include "rpc/kafka/errors.h"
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
static const char *find_problem(const struct shard_names_request *request,
                                const struct declaration_index *index,
                                int32_t position)
{
    const struct shard_declaration *declaration = &request->declarations[position];
    if (declaration->parents_count > SHARD_PARENTS) {
        return "has more than two parents";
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

    int32_t first = declaration_index_find(index, declaration_key(request->create[position]));
    const struct shard_declaration *earlier = &request->declarations[first];
    bool has_same_names = sum_of_keys(earlier) == sum_of_keys(declaration);
    bool has_same_keys = earlier->parent_key == declaration->parent_key &&
                         earlier->other_parent_key == declaration->other_parent_key;
    if (earlier->is_stream != declaration->is_stream || !has_same_names || !has_same_keys) {
        return "is declared twice, in different ways";
    }
    return NULL;
}

static bool has_other_parents(const struct shard_names_request *request,
                              const struct topic *topic,
                              const struct declaration_index *index,
                              int32_t position)
{
    const struct shard_declaration *declaration = &request->declarations[position];
    int32_t partition = declaration_find(topic, request->create[position], declaration->is_stream);
    if (partition < 0 || declaration_adopts(topic, partition, declaration)) {
        return false;
    }

    /* A sync is conditional, and unlists a dropped parent only after its listing was accepted. If
     * the child had to name that parent until then, no listing would ever be accepted again. */
    const struct declaration_index *listing = request->is_conditional ? index : NULL;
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
static bool is_created_by_keys(const struct shard_names_request *request,
                               const struct topic *topic,
                               int32_t position)
{
    bool is_new = declaration_find(topic, request->create[position], /*is_stream=*/true) < 0;
    return is_new && declaration_is_by_keys(&request->declarations[position]);
}

struct request_error shard_parents_check(struct request *req,
                                         const struct topic *topic,
                                         struct arena *arena)
{
    const struct shard_names_request *request = req->body;
    if (request->declarations_count == 0) {
        return REQUEST_ERROR_NONE;
    }
    if (request->declarations_count != request->create_count) {
        return response_format_error(req, KAFKA_INVALID_REQUEST,
                                     "Each shard to create needs one declaration.");
    }

    struct declaration_index index =
        declaration_index_build(request->create, request->create_count, arena);
    for (int32_t i = 0; i < request->create_count; i++) {
        const struct shard_declaration *declaration = &request->declarations[i];
        struct request_error failure =
            shard_requests_check_names(req, declaration->parents, declaration->parents_count);
        if (failure.error != KAFKA_NONE) {
            return failure;
        }
        const char *problem = find_problem(request, &index, i);
        if (problem == NULL && is_created_by_keys(request, topic, i)) {
            problem = "has parent keys, so it must exist already";
        }
        if (problem == NULL && has_other_parents(request, topic, &index, i)) {
            problem = "exists with other parents, and a different shard needs a different name";
        }
        if (problem != NULL) {
            return response_format_error(req, KAFKA_INVALID_REQUEST,
                                         "The shard \"%.*s\" %s. Nothing was changed.",
                                         RESPONSE_SPAN(request->create[i]), problem);
        }
    }
    return REQUEST_ERROR_NONE;
}
