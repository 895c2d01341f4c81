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
    const struct quota_entity *a = &((const struct quotas_row *)row)->entity, *b = entity;
    bool is_equal = a->types == b->types;
    for (int type = 0; type < QUOTA_TYPES; type++) {
        is_equal = is_equal && span_equal(a->names[type], b->names[type]);
    }
    return is_equal;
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
    for (int type = 0; type < QUOTA_TYPES; type++) {
        client.names[type] = quota_entity_has(entity, type) ? client.names[type] : SPAN_NULL;
    }
    client.types = entity->types;
    return (struct quotas_match){row->values[key],
                                 key_hash_pair(key_of(&client) + key, bits_of(row->values[key]))};
}

enum form { NAMED, DEFAULT, ABSENT, FORMS };

/* Returns false if no row can have the name. */
static bool set_entity_type(struct quota_entity *entity, int type, int form, struct span name)
{
    entity->types = (int8_t)(entity->types | (form != ABSENT) << type);
    entity->names[type] = form == NAMED ? name : SPAN_NULL;
    return form != NAMED || (name.len > 0 && name.len <= LIMIT_QUOTA_NAME_BYTES);
}

struct quotas_match quotas_of_client(const struct state *state,
                                     enum quota_key key,
                                     struct span user,
                                     struct span client_id)
{
    struct quotas_match match = {0};
    for (int i = 0; state->quotas.counts[key] > 0 && i < FORMS * FORMS - 1 && match.value <= 0;
         i++) {
        struct quota_entity entity = {0};
        if (set_entity_type(&entity, QUOTA_USER, i / FORMS, user) &&
            set_entity_type(&entity, QUOTA_CLIENT_ID, i % FORMS, client_id)) {
            match =
                match_of(state, key, &entity, (struct quota_entity){.names = {user, client_id}});
        }
    }
    return match;
}

struct quotas_match quotas_of_address(const struct state *state, const uint8_t *address)
{
    if (state->quotas.counts[QUOTA_CONNECTION_RATE] == 0) {
        return (struct quotas_match){0};
    }
    struct quota_entity any = {.types = 1 << QUOTA_IP}, own = any;
    own.names[QUOTA_IP] = span_of(address, ACL_HOST_BYTES);
    struct quotas_match match = match_of(state, QUOTA_CONNECTION_RATE, &own, own);
    return match.value > 0 ? match : match_of(state, QUOTA_CONNECTION_RATE, &any, own);
}

/* ---- Changes ---- */

bool quotas_row_is_valid(const struct quotas_row *row)
{
    bool is_valid = quota_entity_validate(&row->entity) == NULL;
    for (int key = 0; key < QUOTA_KEYS && is_valid; key++) {
        is_valid = bits_of(row->values[key]) == 0 ||
                   quota_entity_validate_value(&row->entity, key, row->values[key]) == NULL;
    }
    return is_valid;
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
        state->quotas.counts[key] += row->values[key] > 0 ? sign : 0;
    }
}

static struct quotas_row *copy_of(const struct state *state, const struct quotas_row *row)
{
    struct quotas_row *copy = memory_new(sizeof *copy + bytes_of(row));
    uint8_t *at = (uint8_t *)(copy + 1);
    *copy = *row;
    copy->cow_epoch = state->cow.current;
    for (struct span *name = copy->entity.names; name < copy->entity.names + QUOTA_TYPES; name++) {
        if (name->len > 0) {
            name->data = memcpy(at, name->data, name->len);
            at += name->len;
        }
    }
    return copy;
}

void quotas_put(struct state *state, const struct quotas_row *row)
{
    struct quotas *quotas = &state->quotas;
    struct quotas_row *old = sorted_array_find(&quotas->rows, row->id);
    struct quotas_row *copy = quotas_row_is_empty(row) ? NULL : copy_of(state, row);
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
