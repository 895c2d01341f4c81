#include "server/core/state/security/user.h"

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "rpc/base/utf8.h"
#include "server/core/containers/hash.h"
#include "server/core/containers/key_hash.h"
#include "server/core/limits.h"
#include "server/core/state/row_hash.h"
#include "server/core/state/security/user_edit.h"
#include "server/core/state/state_size.h"

size_t user_key_bytes(int8_t mechanism)
{
    switch (mechanism) {
        case USER_SHA_256:
            return 256 / 8;
        case USER_SHA_512:
            return 512 / 8;
        default:
            return 0;
    }
}

const char *user_mechanism_name(int8_t mechanism)
{
    return mechanism == USER_SHA_256 ? "SCRAM-SHA-256" : "SCRAM-SHA-512";
}

bool user_name_is_legal(struct span name)
{
    if (name.len == 0 || name.len > LIMIT_USER_NAME_BYTES) {
        return false;
    }

    /* These names already have a meaning in ACLs, whose permissions such a user would share. */
    if (span_equal(name, SPAN_LITERAL("*")) || span_equal(name, SPAN_LITERAL("ANONYMOUS"))) {
        return false;
    }
    const struct span relayed = SPAN_LITERAL("kafka:"); /* PRINCIPAL_RELAYED */
    if (name.len >= relayed.len && memcmp(name.data, relayed.data, relayed.len) == 0) {
        return false;
    }

    for (size_t i = 0; i < name.len; i++) {
        bool is_control = name.data[i] < ' ' || name.data[i] == 0x7f;
        if (is_control) {
            return false;
        }
    }
    return utf8_is_valid(name);
}

bool user_credential_is_valid(const struct record_credential *credential)
{
    size_t key_bytes = user_key_bytes(credential->mechanism);
    if (key_bytes == 0) {
        return false;
    }
    bool has_keys =
        credential->stored_key.len == key_bytes && credential->server_key.len == key_bytes;
    bool has_valid_rounds =
        credential->rounds >= LIMIT_ROUNDS_MIN && credential->rounds <= LIMIT_ROUNDS_MAX;
    bool has_valid_salt = credential->salt.len >= LIMIT_SALT_BYTES_MIN &&
                          credential->salt.len <= LIMIT_SALT_BYTES_MAX;
    return has_keys && has_valid_rounds && has_valid_salt;
}

/* ---- Lookup ---- */

static bool has_name(const void *item, const void *key)
{
    return span_equal(((const struct user *)item)->name, *(const struct span *)key);
}

const struct user *user_find(const struct state *state, struct span name)
{
    if (name.len > LIMIT_USER_NAME_BYTES) {
        return NULL;
    }
    return table_find(&state->users_by_name, key_hash(name), has_name, &name);
}

const struct user *user_find_by_id(const struct state *state, uint64_t id)
{
    return sorted_array_find(&state->users, id);
}

const struct record_credential *user_credential(const struct user *user, int8_t mechanism)
{
    for (int32_t i = 0; user != NULL && i < user->credentials_count; i++) {
        if (user->credentials[i].mechanism == mechanism) {
            return &user->credentials[i];
        }
    }
    return NULL;
}

const struct user *user_next(const struct state *state, uint64_t *at)
{
    return sorted_array_next(&state->users, at);
}

size_t user_count(const struct state *state)
{
    return state->users.count;
}

uint64_t user_revocations(const struct state *state)
{
    return state->user_revoked_at;
}

uint64_t user_hash_all(const struct state *state)
{
    return state->users_hash;
}

/* ---- Changes ---- */

static uint64_t hash_credential(uint64_t hash, const struct record_credential *credential)
{
    hash = hash_word(hash, (uint64_t)credential->rounds);
    hash = hash_span(hash, credential->salt);
    hash = hash_span(hash, credential->stored_key);
    return hash_span(hash, credential->server_key);
}

uint64_t user_credential_hash(const struct record_credential *credential)
{
    return hash_end(hash_credential(hash_begin(ROW_HASH_USER), credential));
}

static uint64_t hash_of(const struct user *user)
{
    uint64_t hash = hash_begin(ROW_HASH_USER);
    hash = hash_word(hash, user->id);
    hash = hash_span(hash, user->name);
    for (int32_t i = 0; i < user->credentials_count; i++) {
        hash = hash_credential(hash, &user->credentials[i]);
    }
    return hash_end(hash);
}

static size_t bytes_of(const struct user *user)
{
    size_t bytes = user->name.len;
    for (int32_t i = 0; i < user->credentials_count; i++) {
        const struct record_credential *credential = &user->credentials[i];
        bytes += credential->salt.len + credential->stored_key.len + credential->server_key.len;
    }
    return bytes;
}

/* Copies the bytes of [span] to [to], repoints it, and returns the end of the copy. */
static uint8_t *move(struct span *span, uint8_t *to)
{
    span->data = memcpy(to, span->data, span->len);
    return to + span->len;
}

static void account(struct state *state, const struct user *user, int sign)
{
    state->rows_hash += (uint64_t)sign * user->hash;
    state->users_hash += (uint64_t)sign * user->hash;
    state->totals.stored_size += sign * user->size;
}

static void drop(struct state *state, const struct user *user)
{
    account(state, user, -1);
    table_remove(&state->users_by_name, key_hash(user->name), user);
    cow_drop(&state->cow, (void *)(uintptr_t)user, user->cow_epoch);
}

void user_put(struct state *state, const struct user *fields)
{
    struct user *user = memory_new(sizeof *user + bytes_of(fields));
    *user = *fields;
    uint8_t *at = move(&user->name, (uint8_t *)(user + 1));
    for (int32_t i = 0; i < user->credentials_count; i++) {
        at = move(&user->credentials[i].salt, at);
        at = move(&user->credentials[i].stored_key, at);
        at = move(&user->credentials[i].server_key, at);
    }
    user->hash = hash_of(user);
    user->size = STATE_SIZE_USER + (int64_t)bytes_of(user);
    user->cow_epoch = state->cow.current;

    /* [fields] may borrow from the old user, so that is dropped after the copy. */
    const struct user *old = user_find_by_id(state, user->id);
    if (old == NULL) {
        sorted_array_put(&state->users, user->id, user);
    } else {
        sorted_array_replace(&state->users, user->id, user);
        drop(state, old);
        state->user_revoked_at = state->totals.index;
    }
    table_put(&state->users_by_name, key_hash(user->name), user);
    account(state, user, 1);
}

void user_remove(struct state *state, const struct user *user)
{
    sorted_array_remove(&state->users, user->id);
    drop(state, user);
    state->user_revoked_at = state->totals.index;
}

void user_clear(struct state *state, struct cow *cow)
{
    uint64_t at = 0;
    struct user *user;
    while ((user = sorted_array_next(&state->users, &at)) != NULL) {
        cow_drop(cow, user, user->cow_epoch);
    }
    sorted_array_close(&state->users);
    table_close(&state->users_by_name);
}

uint64_t user_check(const struct state *state, int64_t *size)
{
    uint64_t hash = 0;
    uint64_t at = 0;
    const struct user *user;
    while ((user = user_next(state, &at)) != NULL) {
        ensure(user->id == at - 1 && user->id < state->next_id && user->credentials_count > 0);
        ensure(user_find(state, user->name) == user);
        hash += hash_of(user);
        *size += STATE_SIZE_USER + (int64_t)bytes_of(user);
    }
    ensure(hash == state->users_hash);
    return hash;
}
