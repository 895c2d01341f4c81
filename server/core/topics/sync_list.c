#include "server/core/topics/sync_list.h"

#include "rpc/base/ensure.h"
#include "rpc/kafka/errors.h"
#include "server/core/containers/sort.h"
#include "server/core/state/topic/shard_names.h"
#include "server/core/topics/shard_parents.h"
#include "server/core/topics/shard_requirements.h"

/* ---- Finding a name in the request ----
 *
 * Tenants may choose their names, and one that was mistaken for another would stop that one's
 * shard. So this compares the names themselves, and not their hashes. */

struct sync_list_entry {
    struct span name;
    int32_t position;
};

/* Any total order will do. */
static bool is_before(struct span a, struct span b)
{
    if (a.len != b.len || a.len == 0) {
        return a.len < b.len;
    }
    return memcmp(a.data, b.data, a.len) < 0;
}

static bool is_entry_before(const void *a, const void *b, struct yield *yield)
{
    const struct sync_list_entry *x = a;
    const struct sync_list_entry *y = b;
    yield_step(yield, x->name.len);
    return is_before(x->name, y->name);
}

static void sort_names(struct request *req, struct sync_list *list)
{
    const struct shard_sync_request *request = req->body;
    size_t count = (size_t)request->names_count;
    struct sync_list_entry *entries = arena_alloc_raw(req->arena, count * sizeof *entries);
    for (int32_t i = 0; i < request->names_count; i++) {
        entries[i] = (struct sync_list_entry){request->names[i], i};
    }
    /* The sort is stable, so the first position of a name comes first. */
    list->sorted =
        sort_items(entries, count, sizeof *entries, is_entry_before, req->arena, req->yield);
    list->sorted_count = request->names_count;
}

/* The first position of [name] in the request, or -1. */
static int32_t position_of(const struct sync_list *list, struct span name)
{
    int32_t low = 0;
    int32_t high = list->sorted_count;
    while (low < high) {
        int32_t middle = (low + high) / 2;
        if (is_before(list->sorted[middle].name, name)) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    bool is_found = low < list->sorted_count && span_equal(list->sorted[low].name, name);
    return is_found ? list->sorted[low].position : -1;
}

/* Counts the steps of [searches] calls of position_of(), and may yield. */
static void count_searches(struct request *req, int32_t searches, struct span name)
{
    enum { COMPARISONS = 16 };
    yield_steps(req->yield, searches * COMPARISONS * (1 + (int64_t)name.len / YIELD_STEP_BYTES));
}

/* ---- A list of names ---- */

static struct request_error read_names(struct request *req, struct sync_list *list)
{
    const struct shard_sync_request *request = req->body;
    list->invalid = arena_alloc_raw(req->arena, (size_t)request->names_count * sizeof(struct span));
    for (int32_t i = 0; i < request->names_count; i++) {
        struct span name = request->names[i];
        count_searches(req, 1, name);
        if (position_of(list, name) != i) {
            continue;
        }
        if (shard_names_is_legal(name)) {
            list->names[list->count++] = name;
        } else {
            list->invalid[list->invalid_count++] = name;
        }
    }
    if (list->count > 0) {
        return REQUEST_ERROR_NONE;
    }
    struct request_error failure = shard_requests_check_names(req, list->invalid, 1);
    return response_format_error(req, KAFKA_INVALID_REQUEST,
                                 "The list has no valid name. Nothing was changed. %.*s",
                                 (int)failure.text.len, (const char *)failure.text.data);
}

/* ---- A stream's listing ---- */

enum visit { NOT_VISITED, ON_STACK, VISITED };

/* A shard of the listing, at the first position of its name. */
struct listed_shard {
    struct span parents[SHARD_PARENTS];
    int32_t parents_count;
    enum visit visit;
};

/* Returns false if the shard has no room for another parent. */
static bool add_parent(struct listed_shard *shard, struct span parent)
{
    for (int32_t i = 0; i < shard->parents_count; i++) {
        if (span_equal(shard->parents[i], parent)) {
            return true;
        }
    }
    if (shard->parents_count == SHARD_PARENTS) {
        return false;
    }
    shard->parents[shard->parents_count++] = parent;
    return true;
}

/* Checks the names of item [i], and adds its parents to the first item with its name. A paged
 * listing may have a shard twice, and the later page may omit a parent that has expired. */
static struct request_error merge_item(struct request *req,
                                       const struct sync_list *list,
                                       struct listed_shard *shards,
                                       int32_t i)
{
    const struct shard_sync_request *request = req->body;
    struct span name = request->names[i];
    const struct shard_sync_request_parents *parents = &request->parents[i];
    struct request_error failure = shard_requests_check_names(req, &name, 1);
    if (failure.error == KAFKA_NONE) {
        failure = shard_requests_check_names(req, parents->names, parents->names_count);
    }
    if (failure.error != KAFKA_NONE) {
        return failure;
    }

    struct listed_shard *shard = &shards[position_of(list, name)];
    count_searches(req, 1, name);
    for (int32_t k = 0; k < parents->names_count; k++) {
        if (!add_parent(shard, parents->names[k])) {
            return shard_parents_reject(req, name, SHARD_PARENTS_TOO_MANY);
        }
        yield_step(req->yield, parents->names[k].len);
    }
    return REQUEST_ERROR_NONE;
}

/* The position of a listed parent that is not in the result yet, or -1. */
static int32_t find_pending_parent(const struct sync_list *list,
                                   const struct listed_shard *shards,
                                   const struct listed_shard *child)
{
    for (int32_t i = 0; i < child->parents_count; i++) {
        int32_t parent = position_of(list, child->parents[i]);
        if (parent >= 0 && shards[parent].visit != VISITED) {
            return parent;
        }
    }
    return -1;
}

/* Appends the shard at [first] to the result, after its ancestors. A chain may be as long as the
 * listing, so this depth-first search has its own [stack]. */
static struct request_error append_with_ancestors(struct request *req,
                                                  struct sync_list *list,
                                                  struct listed_shard *shards,
                                                  int32_t *stack,
                                                  int32_t first)
{
    const struct shard_sync_request *request = req->body;
    int32_t depth = 0;
    stack[depth++] = first;
    while (depth > 0) {
        struct span name = request->names[stack[depth - 1]];
        struct listed_shard *shard = &shards[stack[depth - 1]];
        shard->visit = ON_STACK;
        count_searches(req, SHARD_PARENTS, name);

        int32_t parent = find_pending_parent(list, shards, shard);
        if (parent < 0) {
            list->names[list->count] = name;
            list->declarations[list->count++] =
                (struct shard_declaration){.is_stream = true,
                                           .parents = shard->parents,
                                           .parents_count = shard->parents_count};
            shard->visit = VISITED;
            depth--;
        } else if (shards[parent].visit == ON_STACK) {
            return shard_parents_reject(req, name, "is its own ancestor: the parents form a cycle");
        } else {
            stack[depth++] = parent;
        }
    }
    return REQUEST_ERROR_NONE;
}

static struct request_error read_stream(struct request *req, struct sync_list *list)
{
    const struct shard_sync_request *request = req->body;
    size_t count = (size_t)request->names_count;
    struct listed_shard *shards = arena_alloc(req->arena, count * sizeof *shards);
    for (int32_t i = 0; i < request->names_count; i++) {
        struct request_error failure = merge_item(req, list, shards, i);
        if (failure.error != KAFKA_NONE) {
            return failure;
        }
    }

    list->declarations = arena_alloc_raw(req->arena, count * sizeof *list->declarations);
    int32_t *stack = arena_alloc_raw(req->arena, count * sizeof *stack);
    for (int32_t i = 0; i < request->names_count; i++) {
        count_searches(req, 1, request->names[i]);
        bool is_duplicate = position_of(list, request->names[i]) != i;
        if (is_duplicate || shards[i].visit == VISITED) {
            continue;
        }
        struct request_error failure = append_with_ancestors(req, list, shards, stack, i);
        if (failure.error != KAFKA_NONE) {
            return failure;
        }
    }
    return REQUEST_ERROR_NONE;
}

/* ---- Either kind ---- */

static struct request_error check_length(struct request *req)
{
    const struct shard_sync_request *request = req->body;
    if (request->names_count == 0) {
        return response_format_error(
            req, KAFKA_INVALID_REQUEST,
            "The list is empty, which is usually a failure of its source. Nothing was changed. To "
            "remove the last shards, delete them.");
    }
    bool is_stream = request->parents_count > 0;
    if (is_stream && request->parents_count != request->names_count) {
        return response_format_error(req, KAFKA_INVALID_REQUEST,
                                     "Each stream shard needs one list of parents.");
    }
    int32_t count_max = is_stream ? LIMIT_SYNC_STREAM_SHARDS : LIMIT_SYNC_NAMES;
    if (request->names_count > count_max) {
        return response_format_error(
            req, KAFKA_INVALID_REQUEST,
            "The list has %d %s, and the limit is %d. Nothing was changed. Divide the shards among "
            "several topics.",
            request->names_count, is_stream ? "stream shards" : "names", count_max);
    }
    return REQUEST_ERROR_NONE;
}

static bool is_subset(struct span list, struct span other)
{
    struct span label;
    while (label_list_next(&list, &label)) {
        if (!label_list_has(other, label)) {
            return false;
        }
    }
    return true;
}

/* Stores the requirement of item [i] at the first position of its name in [merged]. */
static struct request_error merge_requirement(const struct coordinator *c,
                                              struct request *req,
                                              const struct sync_list *list,
                                              struct span *merged,
                                              int32_t i)
{
    const struct shard_sync_request *request = req->body;
    struct span name = request->names[i];
    struct span labels = request->requirements[i].labels;
    if (span_is_null(labels) || !shard_names_is_legal(name)) {
        return REQUEST_ERROR_NONE;
    }
    struct request_error failure = shard_requirements_check(c, req, name, labels);
    if (failure.error != KAFKA_NONE) {
        return failure;
    }

    struct span *first = &merged[position_of(list, name)];
    if (!span_is_null(*first) && !(is_subset(*first, labels) && is_subset(labels, *first))) {
        return response_format_error(
            req, KAFKA_INVALID_REQUEST,
            "The list has the shard \"%.*s\" twice, with different requirements. Nothing was "
            "changed.",
            RESPONSE_SPAN(name));
    }
    *first = labels;
    return REQUEST_ERROR_NONE;
}

/* Call it when the list has its names. */
static struct request_error read_requirements(const struct coordinator *c,
                                              struct request *req,
                                              struct sync_list *list)
{
    const struct shard_sync_request *request = req->body;
    ensure(request->requirements_count == request->names_count);
    struct span *merged = arena_alloc(req->arena, (size_t)request->names_count * sizeof *merged);
    for (int32_t i = 0; i < request->names_count; i++) {
        struct request_error failure = merge_requirement(c, req, list, merged, i);
        if (failure.error != KAFKA_NONE) {
            return failure;
        }
        count_searches(req, 1, request->names[i]);
        yield_step(req->yield, request->requirements[i].labels.len);
    }

    list->requirements =
        arena_alloc_raw(req->arena, (size_t)list->count * sizeof *list->requirements);
    for (int32_t i = 0; i < list->count; i++) {
        list->requirements[i] =
            (struct shard_requirement){merged[position_of(list, list->names[i])]};
        count_searches(req, 1, list->names[i]);
    }
    return REQUEST_ERROR_NONE;
}

struct request_error sync_list_read(const struct coordinator *c,
                                    struct request *req,
                                    struct sync_list *list)
{
    const struct shard_sync_request *request = req->body;
    struct request_error failure = check_length(req);
    if (failure.error != KAFKA_NONE) {
        return failure;
    }

    /* A list that is sure to make this a long task does so before anything is allocated. Many such
     * tasks may wait for their turn, and no limit counts their memory. */
    count_searches(req, request->names_count, SPAN_EMPTY);

    *list = (struct sync_list){0};
    list->names = arena_alloc_raw(req->arena, (size_t)request->names_count * sizeof *list->names);
    sort_names(req, list);
    if (request->parents_count > 0) {
        failure = read_stream(req, list);
    } else {
        failure = read_names(req, list);
    }
    if (failure.error != KAFKA_NONE || request->requirements_count == 0) {
        return failure;
    }
    return read_requirements(c, req, list);
}
