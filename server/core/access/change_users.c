#include "server/core/access/change_users.h"

#include "rpc/kafka/errors.h"
#include "server/core/access/acl_change.h"
#include "server/core/handlers.h"
#include "server/core/request/change_set.h"
#include "server/core/request/coordinator_private.h"
#include "server/core/request/read_barrier.h"
#include "server/core/request/response.h"
#include "server/core/state/security/user.h"

/* The combined changes for one user. */
struct change_users_plan {
    struct record_user record;
    struct record_credential credentials[USER_MECHANISMS];
    unsigned named; /* bitmask of the mechanisms that the request changes */
};

static struct request_error explain(struct request *req, int16_t error)
{
    switch (error) {
        case KAFKA_NONE:
            return REQUEST_ERROR_NONE;
        case KAFKA_DUPLICATE_RESOURCE:
            return (struct request_error){
                error, SPAN_LITERAL("The user already exists. Use rosterctl user passwd.")};
        case KAFKA_RESOURCE_NOT_FOUND:
            return (struct request_error){error, SPAN_LITERAL("User not found.")};
        case KAFKA_POLICY_VIOLATION:
            return response_format_error(req, error, "A cluster may have at most %d users.",
                                         LIMIT_USERS);
        case KAFKA_INVALID_REQUEST:
            return response_format_error(req, error, "A request may change at most %d credentials.",
                                         LIMIT_USER_CHANGES);
        default:
            return (struct request_error){error, SPAN_NULL};
    }
}

static bool has_credential(const struct coordinator *c, struct span name, int8_t mechanism)
{
    return user_credential(user_find(c->state, name), mechanism) != NULL;
}

static struct request_error check(const struct coordinator *c,
                                  struct request *req,
                                  const struct user_change *change)
{
    const struct change_users_request *request = req->body;
    int8_t mechanism = change->credential.mechanism;
    if (!user_name_is_legal(change->name)) {
        return response_format_error(
            req, KAFKA_UNACCEPTABLE_CREDENTIAL,
            "A user name must be 1 to %d bytes of UTF-8 without control characters, must not be * "
            "or ANONYMOUS, and must not begin with \"kafka:\".",
            LIMIT_USER_NAME_BYTES);
    }
    if (user_key_bytes(mechanism) == 0) {
        return (struct request_error){
            KAFKA_UNSUPPORTED_SASL_MECHANISM,
            SPAN_LITERAL("The mechanism must be SCRAM-SHA-256 or SCRAM-SHA-512.")};
    }

    bool needs_credential = change->is_removal && !request->must_exist;
    if (needs_credential && !has_credential(c, change->name, mechanism)) {
        return response_format_error(req, KAFKA_RESOURCE_NOT_FOUND,
                                     "This user has no credential for %s.",
                                     user_mechanism_name(mechanism));
    }
    if (!change->is_removal && !user_credential_is_valid(&change->credential)) {
        return response_format_error(
            req, KAFKA_UNACCEPTABLE_CREDENTIAL,
            "A credential must have %d to %d iterations, a salt of %d to %d bytes, and a salted "
            "password as long as the hash.",
            LIMIT_ROUNDS_MIN, LIMIT_ROUNDS_MAX, LIMIT_SALT_BYTES_MIN, LIMIT_SALT_BYTES_MAX);
    }
    return REQUEST_ERROR_NONE;
}

/* Overlong names are compared by address, to bound the cost of the quadratic search. */
static bool is_same_name(struct span a, struct span b)
{
    if (a.len > LIMIT_USER_NAME_BYTES) {
        return a.data == b.data;
    }
    return span_equal(a, b);
}

static struct request_error add_change(struct change_users_plan *plan,
                                       const struct user_change *change)
{
    unsigned bit = 1U << change->credential.mechanism;
    if ((plan->named & bit) != 0) {
        return (struct request_error){KAFKA_DUPLICATE_RESOURCE,
                                      SPAN_LITERAL("Duplicate credential in the request.")};
    }
    plan->named |= bit;
    if (change->is_removal) {
        plan->record.removed |= bit;
    } else {
        plan->credentials[plan->record.credentials_count++] = change->credential;
    }
    return REQUEST_ERROR_NONE;
}

/* Collects the changes of one user. */
static struct request_error make_plan(const struct coordinator *c,
                                      struct request *req,
                                      struct change_users_plan *plan)
{
    const struct change_users_request *request = req->body;
    struct request_error failure = REQUEST_ERROR_NONE;
    for (int32_t i = 0; i < request->count && failure.error == KAFKA_NONE; i++) {
        const struct user_change *change = &request->changes[i];
        if (is_same_name(change->name, plan->record.name)) {
            failure = check(c, req, change);
            if (failure.error == KAFKA_NONE) {
                failure = add_change(plan, change);
            }
        }
    }
    return failure;
}

static const char *list_mechanisms(uint64_t bits)
{
    static const char *const lists[] = {"-", "SCRAM-SHA-256", "SCRAM-SHA-512",
                                        "SCRAM-SHA-256,SCRAM-SHA-512"};
    return lists[bits >> 1]; /* mechanisms are numbered from 1 */
}

static void set_error(struct alter_users_response_result *result, struct request_error failure)
{
    result->error_code = failure.error;
    result->error_message = failure.text;
}

static void reject_item(struct request *req, void *response, int32_t item, int16_t error)
{
    struct alter_users_response *message = response;
    set_error(&message->results[item], explain(req, error));
}

/* A user is deleted with its last credential. */
static bool deletes_user(const struct coordinator *c, const struct record_user *record)
{
    if (record->credentials_count > 0 || user_find(c->state, record->name) == NULL) {
        return false;
    }
    for (int8_t mechanism = 1; mechanism <= USER_MECHANISMS; mechanism++) {
        bool is_removed = (record->removed & (1U << mechanism)) != 0;
        if (!is_removed && has_credential(c, record->name, mechanism)) {
            return false;
        }
    }
    return true;
}

static bool is_permission_of(const struct acl_row *row, struct span user)
{
    bool is_for_user = span_equal(row->kind, SPAN_LITERAL("User")) && span_equal(row->user, user);
    return is_for_user && row->acl.permission == ACL_ALLOW;
}

static int32_t count_permissions(const struct acls *acls, struct span user)
{
    int32_t count = 0;
    for (int32_t i = 0; i < acls->count; i++) {
        count += is_permission_of(acls_row(acls, i), user);
    }
    return count;
}

/* Otherwise the next user of that name would inherit them. Denials stay, because a
 * certificate or a token may have the same name. */
static void remove_permissions(const struct acls *acls,
                               struct change_set *change_set,
                               struct span user)
{
    for (int32_t i = 0; i < acls->count; i++) {
        const struct acl_row *row = acls_row(acls, i);
        if (is_permission_of(row, user)) {
            acl_change_add(change_set, CHANGE_SET_NO_ITEM, &row->acl, /* is_deleted */ true);
        }
    }
}

/* [users_left] is the number of users after the request's earlier changes. */
static struct request_error check_deletion(const struct coordinator *c,
                                           struct request *req,
                                           struct span user,
                                           size_t users_left)
{
    if (users_left == 1 && c->limits.has_bootstrap_users) {
        return response_format_error(
            req, KAFKA_POLICY_VIOLATION,
            "This is the last user. Without it, the users of scram.bootstrap.file would return, "
            "with their first passwords. Remove that key from all nodes first.");
    }
    const struct change_users_request *request = req->body;
    if (request->removes_acls && count_permissions(acls_of(c->state), user) > LIMIT_CHANGES) {
        return response_format_error(
            req, KAFKA_POLICY_VIOLATION,
            "This user has more than %d ACLs. Remove some with rosterctl acl remove first.",
            LIMIT_CHANGES);
    }
    return REQUEST_ERROR_NONE;
}

/* Warns if a deleted user still has ACLs. As in Kafka, they would apply to the next user of that
 * name. A request scans at most LIMIT_ACLS rows, which is enough for one user; once that budget is
 * spent it warns without checking. */
static void warn_of_acls(struct coordinator *c, struct span user, int32_t *scan_budget)
{
    const struct acls *acls = acls_of(c->state);
    for (int32_t i = 0; i < acls->count; i++) {
        (*scan_budget)--;
        if (*scan_budget < 0 || span_equal(acls_row(acls, i)->user, user)) {
            effects_log(&c->effects, EFFECT_WARN,
                        "orphaned_acls name=%s advice=\"rosterctl acl remove NAME deletes them\"",
                        effect_text(&c->effects, user));
            return;
        }
    }
}

static bool removes_credentials(const struct change_users_request *request)
{
    for (int32_t i = 0; i < request->count; i++) {
        if (request->changes[i].is_removal) {
            return true;
        }
    }
    return false;
}

/* check_deletion() counts the users in the state, which does not show a removal in flight. So
 * removals take turns. Returns true if the request is delayed. */
static bool waits_for_earlier_removal(struct coordinator *c, struct request *req)
{
    if (!c->limits.has_bootstrap_users || !removes_credentials(req->body)) {
        return false;
    }
    bool is_in_flight = c->applied < c->last_user_removal && c->last_user_removal < c->next_number;
    if (is_in_flight) {
        read_barrier_then(c, req, ready_decide_again);
        return true;
    }
    c->last_user_removal = c->next_number;
    return false;
}

void change_users_handle(struct coordinator *c, struct request *req)
{
    const struct change_users_request *request = req->body;
    if (request->count > LIMIT_USER_CHANGES) {
        c->counters.limit_changes++;
        request_reject(c, req, KAFKA_INVALID_REQUEST);
        return;
    }
    if (waits_for_earlier_removal(c, req)) {
        return;
    }

    /* The response has one result per user, so it also serves as the list of distinct users. */
    struct alter_users_response *response = change_users_error(req, KAFKA_NONE);
    struct change_set *change_set = change_set_new(c, req, response);
    int32_t scan_budget = LIMIT_ACLS;
    size_t users_left = user_count(c->state);
    for (int32_t i = 0; i < response->results_count; i++) {
        struct alter_users_response_result *result = &response->results[i];
        struct change_users_plan plan = {.record = {.name = result->user,
                                                    .must_be_new = request->must_be_new,
                                                    .must_exist = request->must_exist,
                                                    .credentials = plan.credentials}};
        struct request_error failure = make_plan(c, req, &plan);
        bool is_deletion = deletes_user(c, &plan.record);
        if (failure.error == KAFKA_NONE && is_deletion) {
            failure = check_deletion(c, req, result->user, users_left);
        }
        set_error(result, failure);
        if (failure.error != KAFKA_NONE) {
            continue;
        }

        struct change_event event = {AUDIT_UPDATE, "user_changed", "user", result->user};
        change_set_add(change_set, i, RECORD_USER, &plan.record, event, "user=%s set=%s removed=%s",
                       effect_text(&c->effects, result->user),
                       list_mechanisms(plan.named & ~plan.record.removed),
                       list_mechanisms(plan.record.removed));
        if (!is_deletion) {
            continue;
        }
        users_left--;
        if (request->removes_acls) {
            remove_permissions(acls_of(c->state), change_set, result->user);
        } else {
            warn_of_acls(c, result->user, &scan_budget);
        }
    }
    change_set_propose_items(c, change_set, req, reject_item);
}

static bool has_result(const struct alter_users_response *response, struct span name)
{
    for (int32_t i = 0; i < response->results_count; i++) {
        if (is_same_name(response->results[i].user, name)) {
            return true;
        }
    }
    return false;
}

/* Results are deduplicated by user, except in an oversized request, where that is too slow. */
void *change_users_error(struct request *req, int16_t error)
{
    const struct change_users_request *request = req->body;
    struct alter_users_response *response = response_new(req, alter_users_response_schema());
    struct request_error failure = explain(req, error);
    response->results =
        response_elements(req, alter_users_response_result_schema(), request->count);
    response->results_count = 0;
    for (int32_t i = 0; i < request->count; i++) {
        struct span name = request->changes[i].name;
        if (request->count > LIMIT_USER_CHANGES || !has_result(response, name)) {
            struct alter_users_response_result *result =
                &response->results[response->results_count++];
            result->user = name;
            set_error(result, failure);
        }
        yield_steps(req->yield, 1);
    }
    return response;
}
