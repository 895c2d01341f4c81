#include "tests/simulation/cluster/clients/fuzzer.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "rpc/kafka/api.h"
#include "rpc/kafka/codec.h"
#include "tests/simulation/cluster/clients/message_frame.h"
#include "tests/simulation/cluster/runner/time.h"
#include "tests/simulation/cluster/world/network.h"
#include "tests/simulation/cluster/world/node.h"

enum { FUZZERS = 2 };

static struct fuzzer {
    struct sim *sim;
    int number;
    struct network_conn *conn;
} fuzzers[FUZZERS];

/* ---- Frames ---- */

static void random_bytes(struct sim *sim, struct buf *out, size_t len)
{
    uint8_t *at = buf_reserve(out, len);
    for (size_t i = 0; i < len; i++) {
        at[i] = (uint8_t)rng_next(&sim->rng);
    }
    out->len += len;
}

/* Names a group that nobody else uses, and never commits, since the oracle has to know all
 * commits. */
static void good_frame(struct sim *sim, struct buf *out)
{
    static const int16_t keys[] = {API_Heartbeat,       API_LeaveGroup,     API_DescribeGroups,
                                   API_ApiVersions,     API_ListGroups,     API_Metadata,
                                   API_FindCoordinator, API_DescribeCluster};
    const struct api *api = api_find(keys[rng_below(&sim->rng, 8)]);
    int16_t version = (int16_t)rng_between(&sim->rng, api->min_version, api->max_version);
    struct message *message = message_alloc(sim, api->key, version, "fuzzer");
    void *request = arena_alloc(&message->arena, api->request()->size);
    codec_set_defaults(api->request(), request);
    codec_encode(api->request(), version, request, &message->bytes);
    message->correlation_id = -1;
    message_frame(message, out);
    message_unref(message);
}

static void bad_frame(struct sim *sim, struct buf *out)
{
    size_t start = out->len;
    good_frame(sim, out);
    switch (rng_below(&sim->rng, 5)) {
        case 0: /* some other length */
            buf_set_be32(out, start, (uint32_t)rng_next(&sim->rng));
            break;
        case 1: { /* changes some other byte, but not the API key */
            size_t at = 6 + (size_t)rng_below(&sim->rng, (int64_t)(out->len - start - 6));
            /* with another client's correlation id, the response would be taken for that client's
             */
            bool is_id = at >= 8 && at < 12;
            out->data[start + at] = is_id ? out->data[start + at] : (uint8_t)rng_next(&sim->rng);
            break;
        }
        case 2: /* cut off */
            out->len = start + (size_t)rng_below(&sim->rng, (int64_t)(out->len - start));
            break;
        case 3:
            out->len = start;
            buf_put_be32(out, (uint32_t)rng_between(&sim->rng, 0, 40));
            buf_put_be16(out, (uint16_t)rng_between(&sim->rng, 61, 30000)); /* no such API */
            random_bytes(sim, out, 40);
            break;
        default:
            out->len = start;
            buf_put_be32(out, INT32_MAX); /* only the beginning of the frame ever arrives */
            buf_put_be16(out, API_Metadata);
            random_bytes(sim, out, (size_t)rng_below(&sim->rng, 300));
            break;
    }
}

/* ---- Scheduling ---- */

static void wake(struct sim *sim, void *who, uint64_t what);

static void opened(void *ctx, struct network_conn *conn)
{
    (void)ctx;
    (void)conn;
}

static void on_bytes(void *ctx, struct network_conn *conn, const uint8_t *bytes, size_t len)
{
    (void)ctx;
    (void)conn;
    (void)bytes;
    (void)len;
}

static void closed(void *ctx, struct network_conn *conn, enum network_closing closing)
{
    struct fuzzer *fuzzer = ctx;
    (void)conn;
    (void)closing;
    fuzzer->conn = NULL;
}

static void drop(struct sim *sim, struct fuzzer *fuzzer)
{
    if (rng_per_mille(&sim->rng, 500)) {
        network_reset(fuzzer->conn);
    } else {
        network_close(fuzzer->conn);
    }
    fuzzer->conn = NULL;
}

static void send(struct sim *sim, struct fuzzer *fuzzer)
{
    struct buf bytes = BUF_EMPTY;
    for (int64_t n = rng_between(&sim->rng, 1, 20); n > 0; n--) {
        good_frame(sim, &bytes);
    }
    if (rng_per_mille(&sim->rng, 500)) {
        bad_frame(sim, &bytes);
    }
    network_write(fuzzer->conn, bytes.data, bytes.len);
    network_pause(fuzzer->conn, rng_per_mille(&sim->rng, 300));
    buf_close(&bytes);
}

static void wake(struct sim *sim, void *who, uint64_t what)
{
    static const struct network_events events = {opened, on_bytes, closed};
    struct fuzzer *fuzzer = who;
    char host[TEXT];
    (void)what;
    if (sim->stage != STAGE_CHAOS || sim->is_over) {
        return;
    }
    events_add(sim, sim->now_ms + rng_between(&sim->rng, 50, 3000), wake, fuzzer, 0);
    if (fuzzer->conn != NULL && rng_per_mille(&sim->rng, 300)) {
        drop(sim, fuzzer);
    } else if (fuzzer->conn != NULL) {
        send(sim, fuzzer);
    } else {
        snprintf(host, sizeof host, "n%d", (int)rng_between(&sim->rng, 1, sim->machines_count));
        fuzzer->conn = network_connect(FUZZER_HOST + fuzzer->number, host, NODE_CLIENT_PORT, 0,
                                       &events, fuzzer);
    }
}

void fuzzers_start(struct sim *sim)
{
    for (int i = 0; i < FUZZERS; i++) {
        fuzzers[i] = (struct fuzzer){.sim = sim, .number = i};
        events_add(sim, sim->now_ms + rng_below(&sim->rng, 10000), wake, &fuzzers[i], 0);
    }
}

void fuzzers_close(void)
{
    for (int i = 0; i < FUZZERS; i++) {
        if (fuzzers[i].conn != NULL) {
            network_reset(fuzzers[i].conn);
            fuzzers[i].conn = NULL;
        }
    }
}
