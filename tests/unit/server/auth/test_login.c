/* The parts of server/auth that need no node. tests/integration/security has the rest. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "server/auth/auth_cache.h"
#include "server/auth/base64.h"
#include "server/auth/jwks.h"
#include "server/auth/scram.h"
#include "server/system/tasks/fair_queue.h"

#define NONCE "rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0"

Test(scram, the_example_of_rfc_7677)
{
    struct scram scram = {0};
    struct scram_keys keys = {.mechanism = USER_SHA_256, .rounds = 4096, .salt_len = 16};
    struct buf bytes = BUF_EMPTY;
    cr_assert(base64_read(&bytes, SPAN_LITERAL("W22ZaJ0SNY7soEsUEjb6gQ==")));
    memcpy(keys.salt, bytes.data, bytes.len);
    scram_keys_from_password(&keys, SPAN_LITERAL("pencil"));
    cr_assert_null(scram_begin(&scram, SPAN_LITERAL("n,,n=user,r=rOprNGfwEbeRWgbNEkqO")));
    cr_assert(
        span_equal(scram_challenge(&scram, &keys, SPAN_LITERAL("%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0")),
                   SPAN_LITERAL("r=" NONCE ",s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096")));
    bytes.len = 0;
    cr_assert_null(scram_finish(
        &scram, SPAN_LITERAL("c=biws,r=" NONCE ",p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="),
        &bytes));
    cr_assert(span_equal(buf_span(&bytes),
                         SPAN_LITERAL("v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=")));
    buf_close(&bytes);
    scram_close(&scram);
}

Test(fair_queue, addresses_and_ipv6_networks_take_turns)
{
    static const uint8_t addresses[][PRINCIPAL_ADDRESS_BYTES] = {
        {0xfd, [15] = 1},
        {0xfd, [15] = 2},
        {0xfd, [15] = 3},
        {[10] = 0xff, 0xff, 10, 0, 0, 1},
        {[10] = 0xff, 0xff, 10, 0, 0, 1},
        {[10] = 0xff, 0xff, 10, 0, 0, 2},
        {0xfd, [7] = 1},
    };
    static const size_t order[] = {0, 3, 5, 6, 2, 4};
    struct fair_queue_entry places[7];
    struct fair_queue queue;
    fair_queue_init(&queue);
    for (size_t i = 0; i < 7; i++) {
        fair_queue_push(&queue, addresses[i], &places[i]);
    }
    fair_queue_remove(&queue, &places[1]);
    for (size_t i = 0; i < 6; i++) {
        cr_assert_eq(fair_queue_pop(&queue), &places[order[i]], "turn %zu", i);
    }
    cr_assert_null(fair_queue_pop(&queue));
    fair_queue_close(&queue);
}

static struct login_credentials claim_of(const int *number)
{
    return (struct login_credentials){LOGIN_PASSWORD, SPAN_LITERAL("a"),
                                      span_of(number, sizeof *number)};
}

Test(auth_cache, forgets_the_oldest_at_its_limit)
{
    static const int first = 0, second = 1;
    const struct login_credentials oldest = claim_of(&first), next = claim_of(&second);
    struct auth_cache auth_cache;
    auth_cache_init(&auth_cache);
    for (int i = 0; i <= LOGIN_CACHE_ENTRIES; i++) {
        struct login_credentials claim = claim_of(&i);
        cr_assert(i != LOGIN_CACHE_ENTRIES || auth_cache_find(&auth_cache, &oldest) != NULL);
        auth_cache_put(&auth_cache, &claim, &(struct login_result){.name = claim.name}, 1);
    }
    cr_assert_null(auth_cache_find(&auth_cache, &oldest));
    cr_assert_not_null(auth_cache_find(&auth_cache, &next));
    cr_assert_null(auth_cache_find(
        &auth_cache, &(struct login_credentials){LOGIN_TOKEN, next.name, next.secret}));
    auth_cache_close(&auth_cache);
}

Test(auth_cache, distinguishes_name_and_secret)
{
    const struct login_credentials right = {LOGIN_PASSWORD, SPAN_LITERAL("ab"), SPAN_LITERAL("c")};
    const struct login_credentials moved = {LOGIN_PASSWORD, SPAN_LITERAL("a"), SPAN_LITERAL("bc")};
    struct auth_cache auth_cache;
    auth_cache_init(&auth_cache);
    cr_assert_null(auth_cache_find(&auth_cache, &right));
    auth_cache_put(&auth_cache, &right, &(struct login_result){.name = right.name}, 1);
    cr_assert_not_null(auth_cache_find(&auth_cache, &right));
    cr_assert_null(auth_cache_find(&auth_cache, &moved));
    auth_cache_close(&auth_cache);
}

Test(jwks, has_a_limit)
{
    for (int count = LOGIN_KEYS; count <= LOGIN_KEYS + 1; count++) {
        struct buf text = BUF_EMPTY;
        const char *why;
        buf_append(&text, "{\"keys\":[{}", 11);
        for (int i = 1; i < count; i++) {
            buf_append(&text, ",{}", 3);
        }
        buf_append(&text, "]}", 2);
        struct jwks *set = jwks_new(buf_span(&text), &why);
        cr_assert_eq(set != NULL, count == LOGIN_KEYS);
        jwks_release(set);
        buf_close(&text);
    }
}
