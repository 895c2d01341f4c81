/* ListGroups (16), v0-5: protocol.md, "Admin requests". A linearizable read
 * (request/read_barrier.h).
 *
 * Version notes: v4 states and a filter for them; v5 types and a filter for them. A filter with
 * nothing but unknown words matches no group. */
#include "rpc/base/ensure.h"
#include "rpc/kafka/schema.h"
#include "server/core/group/admin/group_state.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/handlers.h"
#include "server/core/request/authorize.h"
#include "server/core/request/coordinator_private.h"
#include "server/core/request/read_barrier.h"
#include "server/core/request/response.h"
#include "server/core/state/group_routes.h"

static uint8_t lower(uint8_t ch)
{
    return ch >= 'A' && ch <= 'Z' ? (uint8_t)(ch - 'A' + 'a') : ch;
}

static bool equal_ignoring_case(struct span a, struct span b)
{
    if (a.len != b.len) {
        return false;
    }
    for (size_t i = 0; i < a.len; i++) {
        if (lower(a.data[i]) != lower(b.data[i])) {
            return false;
        }
    }
    return true;
}

/* An empty filter matches every value. */
static bool matches(const struct span *filter,
                    int32_t count,
                    struct span value,
                    struct yield *yield)
{
    for (int32_t i = 0; i < count; i++) {
        yield_steps(yield, 1);
        if (equal_ignoring_case(filter[i], value)) {
            return true;
        }
    }
    return count <= 0;
}

/* A filter may be long, but there are few states and types, so the result is cached for each. */
enum { VALUES_MAX = 8 };

struct filter {
    const struct span *words;
    int32_t count;
    struct {
        struct span value; /* null: this entry and the later ones are unused */
        bool passes;
    } known[VALUES_MAX];
};

static bool passes(struct filter *filter, struct span value, struct yield *yield)
{
    int at = 0;
    for (; !span_is_null(filter->known[at].value); at++) {
        if (span_equal(filter->known[at].value, value)) {
            return filter->known[at].passes;
        }
        ensure(at + 1 < VALUES_MAX);
    }
    filter->known[at].value = value;
    filter->known[at].passes = matches(filter->words, filter->count, value, yield);
    return filter->known[at].passes;
}

static bool is_listed(const struct coordinator *c,
                      const struct request *req,
                      struct span group,
                      bool sees_all)
{
    /* Roster has at most a copy of the offsets of Kafka's groups, which Kafka's brokers list. */
    if (group_routes_is_upstream(c->state, group)) {
        return false;
    }
    return sees_all || authorize_allows(c, req, ACL_DESCRIBE, ACL_GROUP, group);
}

/* Groups that are created during the scan come last, so they displace no older group. */
static const void *list(struct coordinator *c, struct request *req)
{
    const struct list_groups_request *request = req->body;
    struct list_groups_response *response = response_new(req, list_groups_response_schema());
    int32_t max = (int32_t)state_totals(c->state)->groups;
    struct filter states = {.words = request->states_filter, .count = request->states_filter_count};
    struct filter types = {.words = request->types_filter, .count = request->types_filter_count};
    bool sees_all = authorize_allows(c, req, ACL_DESCRIBE, ACL_CLUSTER, ACL_CLUSTER_NAME);
    uint64_t at = 0;
    response->groups = response_elements(req, list_groups_response_group_schema(), max);

    while (response->groups_count < max) {
        const struct group_slot *slot = state_next_group(c->state, &at);
        if (slot == NULL) {
            break;
        }
        if (!is_listed(c, req, slot->committed->name, sees_all)) {
            yield_steps(req->yield, ACCESS_STEPS);
            continue;
        }

        /* The filters may yield, so the group is copied first. If it does not pass them, the next
         * one overwrites it. */
        struct list_groups_response_group *out = &response->groups[response->groups_count];
        out->group_id = arena_copy(req->arena, slot->committed->name);
        out->protocol_type = arena_copy(req->arena, group_protocol_type(slot->committed));
        out->group_state = group_state_name(slot);
        out->group_type =
            slot->committed->consumer == NULL ? SPAN_LITERAL("classic") : SPAN_LITERAL("consumer");
        yield_step(req->yield, out->group_id.len);
        if (!passes(&states, out->group_state, req->yield)) {
            continue;
        }
        if (passes(&types, out->group_type, req->yield)) {
            response->groups_count++;
        }
    }
    return response;
}

void list_groups_handle(struct coordinator *c, struct request *req)
{
    read_barrier_read(c, req, list);
}

void *list_groups_error(struct request *req, int16_t error)
{
    struct list_groups_response *response = response_new(req, list_groups_response_schema());
    response->error_code = error;
    return response;
}
