/* Record user, and users in snapshots. */
#include <criterion/criterion.h>

#include "rpc/kafka/errors.h"
#include "server/core/state/security/user.h"
#include "server/core/state/state.h"

static int16_t apply(struct state *state, struct record_user record)
{
    struct buf records = BUF_EMPTY;
    struct apply_result apply_result;
    record_append(&records, RECORD_USER, &record);
    cr_assert_eq(state_apply(state, state_totals(state)->index + 1, 1, 0, buf_span(&records),
                             &apply_result, 1),
                 1);
    state_check(state);
    buf_close(&records);
    return apply_result.error;
}

/* [letter] stands for the password. */
static int16_t set(struct state *state, const char *name, int8_t mechanism, int letter)
{
    uint8_t key[USER_KEY_BYTES_MAX];
    memset(key, letter, sizeof key);
    struct span keys = span_of(key, user_key_bytes(mechanism));
    struct record_credential credential = {mechanism, 4096, SPAN_LITERAL("the salt"), keys, keys};
    return apply(state, (struct record_user){.name = span_from_cstr(name),
                                             .credentials = &credential,
                                             .credentials_count = 1});
}

static int16_t remove_all(struct state *state, const char *name)
{
    return apply(state, (struct record_user){.name = span_from_cstr(name), .removed = 6});
}

Test(users, keep_their_ids_until_they_are_deleted)
{
    struct state *state = state_new();
    cr_assert_eq(set(state, "a", 3, 'x'), KAFKA_INVALID_REQUEST);
    cr_assert_eq(set(state, "", USER_SHA_256, 'x'), KAFKA_INVALID_REQUEST);
    cr_assert_eq(remove_all(state, "a"), KAFKA_RESOURCE_NOT_FOUND);
    cr_assert_eq(set(state, "a", USER_SHA_512, 'x'), KAFKA_NONE);
    struct user first = *user_find(state, SPAN_LITERAL("a"));
    cr_assert_eq(set(state, "a", USER_SHA_512, 'y'), KAFKA_NONE);
    cr_assert_neq(user_find_by_id(state, first.id)->hash, first.hash);
    cr_assert_eq(remove_all(state, "a"), KAFKA_NONE);
    cr_assert_eq(state_totals(state)->stored_size, 0);
    cr_assert_eq(set(state, "a", USER_SHA_512, 'x'), KAFKA_NONE);
    cr_assert_null(user_find_by_id(state, first.id));
    state_free(state);
}

Test(users, a_frozen_version_stays_as_it_was)
{
    struct state *state = state_new();
    struct buf snapshot = BUF_EMPTY;
    set(state, "changed", USER_SHA_512, 'x');
    set(state, "changed", USER_SHA_256, 'x');
    set(state, "deleted", USER_SHA_256, 'x');
    struct state_totals then = *state_totals(state);
    void *frozen = state_freeze(state);
    set(state, "changed", USER_SHA_256, 'y');
    remove_all(state, "deleted");
    set(state, "new", USER_SHA_256, 'x');
    state_encode(frozen, &snapshot);
    state_release(state, frozen);
    uint64_t revocations = user_revocations(state);
    cr_assert_eq(state_restore(state, buf_span(&snapshot)), 0);
    state_check(state);
    cr_assert_eq(state_totals(state)->hash, then.hash);
    cr_assert_leq(snapshot.len, (size_t)then.stored_size);
    cr_assert_eq(user_find(state, SPAN_LITERAL("changed"))->credentials[0].stored_key.data[0], 'x');
    cr_assert_null(user_find(state, SPAN_LITERAL("new")));
    cr_assert(user_revocations(state) != revocations && user_revocations(state) != 0);
    buf_close(&snapshot);
    state_free(state);
}
