/* DeleteGroups (42), v0-3: protocol.md, "Admin requests". Version 3 adds error messages.
 *
 * Only an empty group is deleted. Apply repeats the check, because a join may be in flight. Apply
 * also rejects a group with pending member ids, so the handler removes those first; their clients
 * join again.
 *
 * In gateway mode Kafka's copy has already been deleted, which cannot be undone. A client that
 * joins between the two deletions finds no offsets, so it is treated as having created a new group
 * after the deletion. */
#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/core/group/runtime/deletable.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/handlers.h"
#include "server/core/request/authorize.h"
#include "server/core/request/change_set.h"
#include "server/core/request/coordinator_private.h"
#include "server/core/request/import_result.h"
#include "server/core/request/response.h"

static_assert(LIMIT_CHANGES == 1000, "the text below says so");

static struct span text_of(int16_t error)
{
    switch (error) {
        case KAFKA_GROUP_ID_NOT_FOUND:
            return SPAN_LITERAL("Group not found.");
        case KAFKA_NON_EMPTY_GROUP:
            return SPAN_LITERAL(
                "The group is in use. Stop its members, or wait until their sessions expire.");
        case KAFKA_INVALID_REQUEST:
            return SPAN_LITERAL(
                "A request may have at most 1000 groups. Nothing was changed. Split the request.");
        default:
            return SPAN_NULL;
    }
}

static void set_error(struct delete_groups_response_result *result, int16_t error)
{
    result->error_code = error;
    result->error_message = text_of(error);
}

/* Whether the pending member ids can be removed with the group. Not while records that may add
 * members or ids are in flight, since the deletion might then fail. */
static bool can_withdraw(const struct group_slot *slot, const struct change_set *change_set)
{
    if (change_set->records.len > LIMIT_PART_BYTES) {
        return false; /* all deletions of the request must fit into one log entry */
    }
    const struct group_runtime *runtime = slot->runtime;
    if (runtime == NULL) {
        return true;
    }
    return runtime->pending_proposed == 0 && runtime->pending_writes == 0;
}

static int16_t check_group(const struct group_slot *slot, const struct change_set *change_set)
{
    if (slot == NULL) {
        return KAFKA_GROUP_ID_NOT_FOUND;
    }
    /* Kafka still has such a group, or has a new one. */
    bool is_imported = group_cutover_of(slot->committed)->stage == CUTOVER_TAKEN;
    if (is_imported || !deletable_group(slot)) {
        return KAFKA_NON_EMPTY_GROUP;
    }
    if (slot->committed->pending_count > 0 && !can_withdraw(slot, change_set)) {
        return KAFKA_NON_EMPTY_GROUP;
    }
    return KAFKA_NONE;
}

static void withdraw_ids(struct coordinator *c,
                         struct change_set *change_set,
                         const struct group *group)
{
    struct record_pending_removed record = {.group = group->id};
    record.member_ids =
        arena_alloc(&c->effects.arena, (size_t)group->pending_count * sizeof *record.member_ids);
    for (int32_t i = 0; i < group->pending_count; i++) {
        record.member_ids[record.member_ids_count++] = group_ext(group)->pending[i].member_id;
    }
    struct change_event event = {AUDIT_UPDATE, "member_ids_withdrawn", "group", group->name};
    change_set_add(change_set, CHANGE_SET_NO_ITEM, RECORD_PENDING_REMOVED, &record, event,
                   "group=%s count=%d reason=operator", effect_text(&c->effects, group->name),
                   group->pending_count);
}

static void reject_item(struct request *req, void *response, int32_t item, int16_t error)
{
    struct delete_groups_response *deletion = response;
    /* Kafka has deleted the group, so whoever uses it now has begun a new one. */
    bool is_new =
        error == KAFKA_NON_EMPTY_GROUP && import_result_of(req, item) == IMPORT_RESULT_DELETED;
    set_error(&deletion->results[item], is_new ? KAFKA_NONE : error);
}

static void log_rejected(struct coordinator *c, const struct request *req, int32_t item)
{
    const struct delete_groups_response *response = req->deferred.response;
    const struct group_slot *slot = state_group(c->state, response->results[item].group_id);
    if (response->results[item].error_code == KAFKA_NON_EMPTY_GROUP && slot != NULL) {
        runtime_log_in_use(c, slot, req);
    }
}

/* Adds the records that delete one group of the request, or sets its error. */
static void decide_group(struct coordinator *c,
                         struct request *req,
                         struct change_set *change_set,
                         int32_t item)
{
    struct delete_groups_response *response = change_set->response;
    struct delete_groups_response_result *result = &response->results[item];
    struct request_error denial = authorize_item(c, req, ACL_DELETE, ACL_GROUP, result->group_id);
    if (denial.error != KAFKA_NONE) {
        result->error_code = denial.error;
        result->error_message = denial.text;
        return;
    }

    const struct group_slot *slot = state_group(c->state, result->group_id);
    int16_t error = import_result_error(req, item);
    if (error == KAFKA_NONE) {
        error = check_group(slot, change_set);
    }
    if (error != KAFKA_NONE) {
        reject_item(req, response, item, error);
        log_rejected(c, req, item);
        return;
    }

    const struct group *group = slot->committed;
    if (group->pending_count > 0) {
        withdraw_ids(c, change_set, group);
    }
    struct record_group_deleted record = {.group = group->id};
    struct change_event event = {AUDIT_DELETE, "group_deleted", "group", group->name};
    change_set_add(change_set, item, RECORD_GROUP_DELETED, &record, event,
                   "group=%s offsets=%u reason=operator", effect_text(&c->effects, group->name),
                   group->offsets.count);
}

void delete_groups_handle(struct coordinator *c, struct request *req)
{
    const struct delete_groups_request *request = req->body;
    if (change_set_rejects_count(c, req, request->groups_names_count)) {
        return;
    }
    struct delete_groups_response *response = delete_groups_error(req, KAFKA_NONE);
    struct change_set *change_set = change_set_new(c, req, response);
    change_set->counter = &c->counters.groups_deleted;
    change_set->log_rejected = log_rejected;
    req->deferred.response = response; /* for log_rejected() */

    for (int32_t i = 0; i < response->results_count; i++) {
        decide_group(c, req, change_set, i);
    }
    change_set_propose_items(c, change_set, req, reject_item);
}

void *delete_groups_error(struct request *req, int16_t error)
{
    const struct delete_groups_request *request = req->body;
    struct delete_groups_response *response = response_new(req, delete_groups_response_schema());
    response->results_count = request->groups_names_count;
    response->results =
        response_elements(req, delete_groups_response_result_schema(), request->groups_names_count);
    for (int32_t i = 0; i < request->groups_names_count; i++) {
        response->results[i].group_id = request->groups_names[i];
        set_error(&response->results[i], error);
        yield_steps(req->yield, 1);
    }
    return response;
}
