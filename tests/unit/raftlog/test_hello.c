/* The handshake's messages and the status messages. */
#include <criterion/criterion.h>

#include "raftlog/peer/hello.h"
#include "raftlog/peer/peer_status.h"
#include "raftlog/peer/security_params.h"
#include "tests/unit/rpc/leaks.h"

TestSuite(hello, .fini = leaks_abort);
TestSuite(status, .fini = leaks_abort);

#define SECRET SPAN_LITERAL("a secret of 16 bytes and more")

static struct hello sample(void)
{
    struct hello hello = {.node_id = 1,
                          .peer_id = 2,
                          .boot_id = 3,
                          .term = 4,
                          .last_index = 5,
                          .acked_index = 6,
                          .wall_ms = -7,
                          .join_state = HELLO_REJOINING,
                          .cluster_id = SPAN_LITERAL("cluster"),
                          .registration = SPAN_LITERAL("a registration"),
                          .disk = 8,
                          .epoch = SPAN_LITERAL("an epoch")};
    return hello;
}

static struct hello_transcript transcript(void)
{
    struct hello_transcript result = {.message = BUF_EMPTY};
    struct hello_opening opening = {.version = HELLO_VERSION, .purpose = HELLO_RAFT};
    memset(opening.nonce, 1, sizeof opening.nonce);
    hello_encode_opening(&opening, result.dialer);
    memset(opening.nonce, 2, sizeof opening.nonce);
    hello_encode_opening(&opening, result.acceptor);
    return result;
}

static struct buf message_of(enum hello_role role, const struct hello_transcript *passed)
{
    struct hello hello = sample();
    struct buf out = BUF_EMPTY;
    hello_encode(role, SECRET, passed, HELLO_OK, &hello, &out);
    return out;
}

static enum hello_status decode(enum hello_role sender,
                                struct span secret,
                                const struct hello_transcript *passed,
                                const struct buf *message)
{
    struct hello hello;
    enum hello_status reported = HELLO_OK;
    return hello_decode(sender, secret, passed, span_of(message->data + 4, message->len - 4),
                        &hello, &reported);
}

Test(hello, opening_round_trip)
{
    struct hello_opening opening = {.version = HELLO_VERSION, .purpose = HELLO_CONTROL};
    opening.nonce[31] = 5;
    uint8_t bytes[HELLO_OPENING_LEN];
    hello_encode_opening(&opening, bytes);
    struct hello_opening back;
    cr_assert_eq(hello_decode_opening(bytes, &back), HELLO_OK);
    cr_assert_eq(back.purpose, HELLO_CONTROL);
    cr_assert_eq(memcmp(back.nonce, opening.nonce, sizeof back.nonce), 0);
    bytes[5] = HELLO_VERSION + 1;
    cr_assert_eq(hello_decode_opening(bytes, &back), HELLO_BAD_VERSION);
    bytes[5] = HELLO_VERSION;
    bytes[6] = HELLO_PROBE + 1;
    cr_assert_eq(hello_decode_opening(bytes, &back), HELLO_MALFORMED);
    memset(bytes, 0, sizeof bytes);
    bytes[0] = 1; /* the first bytes of libraft's AppendEntries */
    cr_assert_eq(hello_decode_opening(bytes, &back), HELLO_MALFORMED);
}

Test(hello, message_round_trip)
{
    struct hello_transcript passed = transcript();
    struct buf message = message_of(HELLO_DIALER, &passed);
    struct hello hello;
    enum hello_status reported = HELLO_MALFORMED;
    cr_assert_eq(hello_decode(HELLO_DIALER, SECRET, &passed,
                              span_of(message.data + 4, message.len - 4), &hello, &reported),
                 HELLO_OK);
    cr_assert_eq(reported, HELLO_OK);
    struct hello ours = sample();
    cr_assert_eq(hello.node_id, ours.node_id);
    cr_assert_eq(hello.acked_index, ours.acked_index);
    cr_assert_eq(hello.wall_ms, ours.wall_ms);
    cr_assert_eq(hello.join_state, ours.join_state);
    cr_assert(span_equal(hello.cluster_id, ours.cluster_id));
    cr_assert(span_equal(hello.registration, ours.registration));
    cr_assert(hello.disk == ours.disk && span_equal(hello.epoch, ours.epoch));
    buf_close(&message);
}

Test(hello, proof_binds_all_that_passed)
{
    struct hello_transcript passed = transcript();
    struct buf message = message_of(HELLO_DIALER, &passed);
    cr_assert_eq(decode(HELLO_DIALER, SECRET, &passed, &message), HELLO_OK);
    cr_assert_eq(
        decode(HELLO_DIALER, SPAN_LITERAL("another secret of the same"), &passed, &message),
        HELLO_BAD_PROOF);
    cr_assert_eq(decode(HELLO_ACCEPTOR, SECRET, &passed, &message), HELLO_BAD_PROOF,
                 "it must not be good in the other direction");
    for (size_t i = 0; i < HELLO_OPENING_LEN; i++) {
        passed.dialer[i] ^= 1;
        cr_assert_eq(decode(HELLO_DIALER, SECRET, &passed, &message), HELLO_BAD_PROOF);
        passed.dialer[i] ^= 1;
        passed.acceptor[i] ^= 1;
        cr_assert_eq(decode(HELLO_DIALER, SECRET, &passed, &message), HELLO_BAD_PROOF);
        passed.acceptor[i] ^= 1;
    }
    for (size_t bit = 32; bit < message.len * 8; bit++) {
        message.data[bit / 8] ^= (uint8_t)(1 << bit % 8);
        cr_assert_eq(decode(HELLO_DIALER, SECRET, &passed, &message), HELLO_BAD_PROOF);
        message.data[bit / 8] ^= (uint8_t)(1 << bit % 8);
    }
    buf_close(&message);
}

Test(hello, response_binds_the_dialers_message)
{
    struct hello_transcript passed = transcript();
    buf_append(&passed.message, "what the dialer said", 20);
    struct buf response = message_of(HELLO_ACCEPTOR, &passed);
    cr_assert_eq(decode(HELLO_ACCEPTOR, SECRET, &passed, &response), HELLO_OK);
    passed.message.data[3] ^= 1;
    cr_assert_eq(decode(HELLO_ACCEPTOR, SECRET, &passed, &response), HELLO_BAD_PROOF);
    buf_close(&passed.message);
    buf_close(&response);
}

Test(hello, rejection_is_reported_and_proven)
{
    struct hello_transcript passed = transcript();
    struct buf out = BUF_EMPTY;
    hello_encode(HELLO_ACCEPTOR, SECRET, &passed, HELLO_WRONG_CLUSTER, NULL, &out);
    struct hello hello;
    enum hello_status reported = HELLO_OK;
    cr_assert_eq(hello_decode(HELLO_ACCEPTOR, SECRET, &passed, span_of(out.data + 4, out.len - 4),
                              &hello, &reported),
                 HELLO_OK);
    cr_assert_eq(reported, HELLO_WRONG_CLUSTER);
    buf_close(&out);
}

Test(hello, registration_limit)
{
    static uint8_t bytes[HELLO_REGISTRATION_MAX];
    struct hello_transcript passed = transcript();
    struct hello hello = sample();
    hello.registration = span_of(bytes, HELLO_REGISTRATION_MAX);
    hello.epoch = span_of(bytes, CONFIG_EPOCH_BYTES_MAX);
    hello.cluster_id = span_of(bytes, HELLO_CLUSTER_ID_MAX);
    hello.host = span_of(bytes, CONFIG_EPOCH_HOST_BYTES_MAX);
    struct buf out = BUF_EMPTY;
    hello_encode(HELLO_DIALER, SECRET, &passed, HELLO_OK, &hello, &out);
    cr_assert_leq(out.len - 4 + HELLO_APPENDED_MAX, HELLO_MESSAGE_MAX);
    cr_assert_eq(decode(HELLO_DIALER, SECRET, &passed, &out), HELLO_OK);
    buf_close(&out);
}

Test(status, round_trip_and_limits)
{
    struct peer_status status = {.kind = PEER_STATUS_RESPONSE,
                                 .number = 1,
                                 .term = 2,
                                 .last_index = 3,
                                 .acked_index = 4,
                                 .applied_index = 5,
                                 .wall_ms = -6,
                                 .join_state = HELLO_BOOTSTRAPPED,
                                 .is_disk_low = true,
                                 .is_catching_up = true,
                                 .mtu = PEER_STATUS_MTU_BLACK_HOLE,
                                 .disk_stall = {70000, 900},
                                 .checkpoints_count = PEER_STATUS_CHECKPOINTS_MAX};
    status.checkpoints[PEER_STATUS_CHECKPOINTS_MAX - 1].hash = 77;
    struct buf out = BUF_EMPTY;
    peer_status_encode(&status, &out);
    struct peer_status back;
    cr_assert(peer_status_decode(span_of(out.data + 4, out.len - 4), &back));
    cr_assert_eq(back.applied_index, 5);
    cr_assert_eq(back.wall_ms, -6);
    cr_assert(back.is_disk_low);
    cr_assert(back.disk_stall.longest_ms == 70000 && back.disk_stall.recent_ms == 900);
    cr_assert_eq(back.mtu, PEER_STATUS_MTU_BLACK_HOLE);
    cr_assert_eq(back.checkpoints[PEER_STATUS_CHECKPOINTS_MAX - 1].hash, 77);
    cr_assert(back.is_catching_up);
    for (size_t len = 0; len < out.len - 4; len++) {
        cr_assert_not(peer_status_decode(span_of(out.data + 4, len), &back));
    }
    out.data[4 + PEER_STATUS_FIXED_LEN - 1]++; /* one checkpoint more than the limit */
    buf_append(&out, "0123456789abcdef", 16);
    cr_assert_not(peer_status_decode(span_of(out.data + 4, out.len - 4), &back));
    buf_close(&out);
}

Test(status, with_the_largest_epoch)
{
    static const uint8_t record[CONFIG_EPOCH_BYTES_MAX];
    struct peer_status status = {.kind = PEER_STATUS_RESPONSE,
                                 .checkpoints_count = PEER_STATUS_CHECKPOINTS_MAX,
                                 .disk = 8,
                                 .epoch = span_of(record, sizeof record)};
    struct peer_status back;
    struct buf out = BUF_EMPTY;
    peer_status_encode(&status, &out);
    cr_assert(peer_status_decode(span_of(out.data + 4, out.len - 4), &back));
    cr_assert(back.disk == 8 && back.epoch.len == sizeof record);
    cr_assert_not(peer_status_decode(span_of(out.data + 4, out.len - 6), &back));

    /* A later release has room for more fields. */
    static const uint8_t appended[HELLO_APPENDED_MAX - 1];
    buf_append(&out, appended, sizeof appended);
    cr_assert_eq(out.len - 4, PEER_STATUS_LEN_MAX);
    cr_assert(peer_status_decode(span_of(out.data + 4, out.len - 4), &back));
    cr_assert(back.disk == 8 && back.epoch.len == sizeof record);
    buf_close(&out);
}

/* Each pair of offers, as it comes out of two openings. */
Test(hello, params)
{
    static const struct hello_offer offers[] = {
        {RAFTLOG_TLS_NEVER, false},   {RAFTLOG_TLS_ACCEPT, false}, {RAFTLOG_TLS_PREFER, false},
        {RAFTLOG_TLS_REQUIRE, false}, {RAFTLOG_TLS_ACCEPT, true},  {RAFTLOG_TLS_PREFER, true},
        {RAFTLOG_TLS_REQUIRE, true}};
    /* Plain, by secret, by certificates; T and C: rejected for lack of TLS, or of a certificate. */
    static const char *const wanted[] = {"pppTppT", "ppsspsC", "psssssC", "TsssssC",
                                         "ppsspcc", "psssccc", "TCCCccc"};
    for (size_t i = 0; i < 7; i++) {
        for (size_t k = 0; k < 7; k++) {
            struct hello_opening theirs = {HELLO_VERSION, HELLO_RAFT, offers[k], {0}};
            struct hello_opening read;
            uint8_t bytes[HELLO_OPENING_LEN];
            hello_encode_opening(&theirs, bytes);
            cr_assert_eq(hello_decode_opening(bytes, &read), HELLO_OK);
            enum raftlog_protection protection;
            enum hello_status status =
                security_params_negotiate(offers[i], read.offer, &protection);
            int found = status == HELLO_OK ? "psc"[protection] : status == HELLO_NO_TLS ? 'T' : 'C';
            cr_assert_eq(found, wanted[i][k], "%zu and %zu", i, k);
        }
    }
}
