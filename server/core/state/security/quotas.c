#include "server/core/state/security/quotas.h"

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "server/core/containers/hash.h"
#include "server/core/containers/key_hash.h"
#include "server/core/limits.h"
#include "server/core/state/row_hash.h"
#include "server/core/state/state_edit.h"
#include "server/core/state/state_size.h"

static uint64_t bits_of(double value)
{
    uint64_t bits;
    memcpy(&bits, &value, sizeof bits);
    return bits;
}

/* ---- Lookup ---- */

static uint64_t key_of(const struct quota_entity *entity)
{
    uint64_t key = (uint64_t)entity->types;
    for (int type = 0; type < QUOTA_TYPES; type++) {
        if (entity->names[type].len > 0) {
            key = key_hash_pair(key + (uint64_t)type * 8, key_hash(entity->names[type]));
        }
    }
    return key_hash_pair(key, 0);
}

static bool has_entity(const void *row, const void *entity)
{
    const struct quota_entity *stored = &((const struct quotas_row *)row)->entity;
    const struct quota_entity *wanted = entity;
    if (stored->types != wanted->types) {
        return false;
    }
    for (int type = 0; type < QUOTA_TYPES; type++) {
        if (!span_equal(stored->names[type], wanted->names[type])) {
            return false;
        }
    }
    return true;
}

const struct quotas_row *quotas_find(const struct state *state, const struct quota_entity *entity)
{
    return table_find(&state->quotas.by_entity, key_of(entity), has_entity, entity);
}

const struct quotas_row *quotas_next(const struct state *state, uint64_t *at)
{
    return sorted_array_next(&state->quotas.rows, at);
}

int32_t quotas_count(const struct state *state)
{
    return (int32_t)state->quotas.rows.count;
}

/* [client] has the client's own names for all types. */
static struct quotas_match match_of(const struct state *state,
                                    enum quota_key key,
                                    const struct quota_entity *entity,
                                    struct quota_entity client)
{
    const struct quotas_row *row = quotas_find(state, entity);
    if (row == NULL || row->values[key] <= 0) {
        return (struct quotas_match){0};
    }

    /* The bucket is named after the client, not the row. Under a quota for the default user, for
     * example, each user has one bucket for all its client ids. */
    for (int type = 0; type < QUOTA_TYPES; type++) {
        if (!quota_entity_has(entity, type)) {
            client.names[type] = SPAN_NULL;
        }
    }
    client.types = entity->types;
    uint64_t bucket = key_hash_pair(key_of(&client) + key, bits_of(row->values[key]));
    return (struct quotas_match){.value = row->values[key], .bucket = bucket};
}

/* How a row can refer to a user or a client id, from the most specific to the least. */
enum form { NAMED, DEFAULT, ABSENT, FORMS };

/* The most specific form in which a row can refer to [name]. */
static enum form first_form(struct span name)
{
    bool can_be_stored = name.len > 0 && name.len <= LIMIT_QUOTA_NAME_BYTES;
    return can_be_stored ? NAMED : DEFAULT;
}

static void set_entity_type(struct quota_entity *entity, int type, enum form form, struct span name)
{
    if (form != ABSENT) {
        entity->types = (int8_t)(entity->types | 1 << type);
    }
    entity->names[type] = form == NAMED ? name : SPAN_NULL;
}

struct quotas_match quotas_of_client(const struct state *state,
                                     enum quota_key key,
                                     struct span user,
                                     struct span client_id)
{
    if (state->quotas.counts[key] == 0) {
        return (struct quotas_match){0};
    }

    struct quota_entity client = {.names = {[QUOTA_USER] = user, [QUOTA_CLIENT_ID] = client_id}};
    for (enum form user_form = first_form(user); user_form < FORMS; user_form++) {
        for (enum form id_form = first_form(client_id); id_form < FORMS; id_form++) {
            if (user_form == ABSENT && id_form == ABSENT) {
                continue; /* an entity has at least one type */
            }
            struct quota_entity entity = {0};
            set_entity_type(&entity, QUOTA_USER, user_form, user);
            set_entity_type(&entity, QUOTA_CLIENT_ID, id_form, client_id);
            struct quotas_match match = match_of(state, key, &entity, client);
            if (match.value > 0) {
                return match;
            }
        }
    }
    return (struct quotas_match){0};
}

struct quotas_match quotas_of_address(const struct state *state, const uint8_t *address)
{
    if (state->quotas.counts[QUOTA_CONNECTION_RATE] == 0) {
        return (struct quotas_match){0};
    }
    struct quota_entity any = {.types = 1 << QUOTA_IP};
    struct quota_entity own = any;
    own.names[QUOTA_IP] = span_of(address, ACL_HOST_BYTES);
    struct quotas_match match = match_of(state, QUOTA_CONNECTION_RATE, &own, own);
    if (match.value > 0) {
        return match;
    }
    return match_of(state, QUOTA_CONNECTION_RATE, &any, own);
}

/* ---- Changes ---- */

bool quotas_row_is_valid(const struct quotas_row *row)
{
    if (quota_entity_validate(&row->entity) != NULL) {
        return false;
    }
    for (int key = 0; key < QUOTA_KEYS; key++) {
        bool is_set = bits_of(row->values[key]) != 0;
        if (is_set && quota_entity_validate_value(&row->entity, key, row->values[key]) != NULL) {
            return false;
        }
    }
    return true;
}

bool quotas_row_is_empty(const struct quotas_row *row)
{
    uint64_t any = 0;
    for (int key = 0; key < QUOTA_KEYS; key++) {
        any |= bits_of(row->values[key]);
    }
    return any == 0;
}

static size_t bytes_of(const struct quotas_row *row)
{
    const struct span *names = row->entity.names;
    return names[QUOTA_USER].len + names[QUOTA_CLIENT_ID].len + names[QUOTA_IP].len;
}

static uint64_t hash_of(const struct quotas_row *row)
{
    uint64_t hash = hash_begin(ROW_HASH_QUOTA);
    hash = hash_word(hash, row->id);
    hash = hash_word(hash, (uint64_t)row->entity.types);
    for (int type = 0; type < QUOTA_TYPES; type++) {
        hash = hash_span(hash, row->entity.names[type]);
    }
    for (int key = 0; key < QUOTA_KEYS; key++) {
        hash = hash_word(hash, bits_of(row->values[key]));
    }
    return hash_end(hash);
}

static void account(struct state *state, const struct quotas_row *row, int sign)
{
    state->rows_hash += (uint64_t)sign * hash_of(row);
    state->totals.stored_size += sign * (STATE_SIZE_QUOTA + (int64_t)bytes_of(row));
    for (int key = 0; key < QUOTA_KEYS; key++) {
        if (row->values[key] > 0) {
            state->quotas.counts[key] += sign;
        }
    }
}

static struct quotas_row *copy_of(const struct state *state, const struct quotas_row *row)
{
    struct quotas_row *copy = memory_new(sizeof *copy + bytes_of(row));
    uint8_t *at = (uint8_t *)(copy + 1);
    *copy = *row;
    copy->cow_epoch = state->cow.current;
    for (int type = 0; type < QUOTA_TYPES; type++) {
        copy->entity.names[type] = memory_put(&at, row->entity.names[type]);
    }
    return copy;
}

void quotas_put(struct state *state, const struct quotas_row *row)
{
    struct quotas *quotas = &state->quotas;
    struct quotas_row *old = sorted_array_find(&quotas->rows, row->id);
    struct quotas_row *copy = NULL;
    if (!quotas_row_is_empty(row)) {
        copy = copy_of(state, row);
    }

    if (old != NULL && copy != NULL) {
        sorted_array_replace(&quotas->rows, row->id, copy);
    } else if (old != NULL) {
        sorted_array_remove(&quotas->rows, row->id);
    } else if (copy != NULL) {
        sorted_array_put(&quotas->rows, row->id, copy);
    }

    if (old != NULL) {
        account(state, old, -1);
        table_remove(&quotas->by_entity, key_of(&old->entity), old);
        cow_drop(&state->cow, old, old->cow_epoch);
    }
    if (copy != NULL) {
        account(state, copy, 1);
        table_put(&quotas->by_entity, key_of(&copy->entity), copy);
    }
}

void quotas_drop(struct cow *cow, struct quotas *quotas)
{
    uint64_t at = 0;
    struct quotas_row *row;
    while ((row = sorted_array_next(&quotas->rows, &at)) != NULL) {
        cow_drop(cow, row, row->cow_epoch);
    }
    sorted_array_close(&quotas->rows);
    table_close(&quotas->by_entity);
}

void quotas_check(const struct state *state, int64_t *size, uint64_t *hash)
{
    int32_t counts[QUOTA_KEYS] = {0};
    uint64_t at = 0;
    const struct quotas_row *row;
    while ((row = quotas_next(state, &at)) != NULL) {
        ensure(row->id == at - 1 && row->id < state->next_id);
        ensure(quotas_row_is_valid(row) && !quotas_row_is_empty(row));
        ensure(quotas_find(state, &row->entity) == row);
        *size += STATE_SIZE_QUOTA + (int64_t)bytes_of(row);
        *hash += hash_of(row);
        for (int key = 0; key < QUOTA_KEYS; key++) {
            if (row->values[key] > 0) {
                counts[key]++;
            }
        }
    }
    ensure(memcmp(counts, state->quotas.counts, sizeof counts) == 0);
}
