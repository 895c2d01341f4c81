/* Records that change SCRAM users, ACLs and client quotas. */
#include "rpc/kafka/errors.h"
#include "server/core/limits.h"
#include "server/core/state/apply/apply.h"
#include "server/core/state/security/user_edit.h"

/* Returns the user's credential for [mechanism] after the record, or NULL. */
static const struct record_credential *resulting_credential(const struct record_user *record,
                                                            const struct user *old,
                                                            int8_t mechanism)
{
    for (int32_t i = 0; i < record->credentials_count; i++) {
        if (record->credentials[i].mechanism == mechanism) {
            return &record->credentials[i];
        }
    }
    bool is_removed = (record->removed >> mechanism & 1) != 0;
    if (is_removed) {
        return NULL;
    }
    return user_credential(old, mechanism);
}

static int16_t check_user(const struct state *state,
                          const struct record_user *record,
                          const struct user *old)
{
    if (!user_name_is_legal(record->name)) {
        return KAFKA_INVALID_REQUEST;
    }
    for (int32_t i = 0; i < record->credentials_count; i++) {
        if (!user_credential_is_valid(&record->credentials[i])) {
            return KAFKA_INVALID_REQUEST;
        }
    }

    if (old != NULL) {
        return record->must_be_new ? KAFKA_DUPLICATE_RESOURCE : KAFKA_NONE;
    }
    if (record->must_exist || record->credentials_count == 0) {
        return KAFKA_RESOURCE_NOT_FOUND;
    }
    return user_count(state) < LIMIT_USERS ? KAFKA_NONE : KAFKA_POLICY_VIOLATION;
}

void apply_user(struct apply *apply, const void *body)
{
    const struct record_user *record = body;
    struct state *state = apply->state;
    const struct user *old = user_find(state, record->name);
    apply->result.error = check_user(state, record, old);
    if (apply->result.error != KAFKA_NONE) {
        return;
    }

    struct user fields = {.name = record->name};
    if (old != NULL) {
        fields.id = old->id;
    } else {
        fields.id = state->next_id++;
    }
    for (int8_t mechanism = 1; mechanism <= USER_MECHANISMS; mechanism++) {
        const struct record_credential *credential = resulting_credential(record, old, mechanism);
        if (credential != NULL) {
            fields.credentials[fields.credentials_count++] = *credential;
        }
    }

    /* A user is deleted with its last credential. A new user has one: see check_user(). */
    if (fields.credentials_count > 0) {
        user_put(state, &fields);
    } else {
        user_remove(state, old);
    }
}

void apply_acl(struct apply *apply, const void *body)
{
    const struct record_acl *record = body;
    struct state *state = apply->state;
    struct acl acl = ACL_OF(record);
    if (acl_validate(&acl) != NULL) {
        apply->result.error = KAFKA_INVALID_REQUEST;
    } else if (record->is_deleted) {
        acls_remove(state, &acl);
    } else if (!acls_add(state, &acl)) {
        apply->result.error = KAFKA_POLICY_VIOLATION;
    }
}

void apply_quota(struct apply *apply, const void *body)
{
    const struct record_quota *record = body;
    struct state *state = apply->state;
    if (record->values_count != QUOTA_KEYS) {
        apply->result.error = KAFKA_INVALID_REQUEST;
        return;
    }

    /* A negative value keeps that quota, and 0 removes it. */
    struct quotas_row row = {.entity = QUOTA_ENTITY_OF(record)};
    const struct quotas_row *old = quotas_find(state, &row.entity);
    for (int key = 0; key < QUOTA_KEYS; key++) {
        double kept = old == NULL ? 0 : old->values[key];
        row.values[key] = record->values[key] < 0 ? kept : record->values[key];
    }
    if (!quotas_row_is_valid(&row)) {
        apply->result.error = KAFKA_INVALID_REQUEST;
        return;
    }

    if (old != NULL) {
        row.id = old->id;
        quotas_put(state, &row);
        return;
    }
    if (quotas_row_is_empty(&row)) {
        return; /* an entity without quotas has no row */
    }
    if (quotas_count(state) >= LIMIT_QUOTAS) {
        apply->result.error = KAFKA_POLICY_VIOLATION;
        return;
    }
    row.id = state->next_id++;
    quotas_put(state, &row);
}
