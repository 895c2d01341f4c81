#include "server/core/facts/heads.h"

#include "server/core/facts/state_internal.h"
#include "server/core/store/hash.h"

/* Shorter metadata is hashed at once. */
enum { LONG_BYTES = 1024, WORD_BYTES = 8 };

/* Goes on up to the next long metadata. Returns false if the member is done instead. */
static bool advance(struct heads *heads, struct heads_lane *lane)
{
    const struct member_protocols *protocols = member_protocols(lane->member);
    while (lane->protocol < protocols->count) {
        const struct record_member_protocol *protocol = &protocols->at[lane->protocol++];
        lane->hash = hash_span(lane->hash, protocol->name);
        if (protocol->metadata.len >= LONG_BYTES) {
            lane->hash = hash_word(lane->hash, protocol->metadata.len);
            lane->rest = protocol->metadata;
            return true;
        }
        lane->hash = hash_span(lane->hash, protocol->metadata);
    }
    heads->change -= member_hash(lane->member);
    lane->member->hashed = lane->hash;
    heads->change += member_hash(lane->member);
    return false;
}

/* Reads up to a word, as hash_span() does. */
static uint64_t load(const uint8_t *at, size_t bytes)
{
    uint64_t word = 0;
    memcpy(&word, at, bytes);
    return __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__ ? word : __builtin_bswap64(word);
}

static void hash_words(struct heads_lane lanes[HEADS_LANES], size_t bytes)
{
    uint64_t a = lanes[0].hash, b = lanes[1].hash, c = lanes[2].hash, d = lanes[3].hash;
    for (size_t at = 0; at < bytes; at += WORD_BYTES) {
        a = hash_word(a, load(lanes[0].rest.data + at, WORD_BYTES));
        b = hash_word(b, load(lanes[1].rest.data + at, WORD_BYTES));
        c = hash_word(c, load(lanes[2].rest.data + at, WORD_BYTES));
        d = hash_word(d, load(lanes[3].rest.data + at, WORD_BYTES));
    }
    lanes[0].hash = a;
    lanes[1].hash = b;
    lanes[2].hash = c;
    lanes[3].hash = d;
}

/* Works until some metadata ends. Lanes that are not busy repeat the first one. */
static void run(struct heads *heads)
{
    size_t bytes = SIZE_MAX;
    for (int i = 0; i < HEADS_LANES; i++) {
        heads->lanes[i] = heads->lanes[i < heads->busy ? i : 0];
        bytes = heads->lanes[i].rest.len < bytes ? heads->lanes[i].rest.len : bytes;
    }
    bytes -= bytes % WORD_BYTES;
    hash_words(heads->lanes, bytes);
    for (int i = heads->busy - 1; i >= 0; i--) {
        struct heads_lane *lane = &heads->lanes[i];
        lane->rest = span_of(lane->rest.data + bytes, lane->rest.len - bytes);
        if (lane->rest.len >= WORD_BYTES) {
            continue;
        }
        if (lane->rest.len > 0) {
            lane->hash = hash_word(lane->hash, load(lane->rest.data, lane->rest.len));
        }
        if (!advance(heads, lane)) {
            *lane = heads->lanes[--heads->busy];
        }
    }
}

void heads_add(struct heads *heads, struct member *member)
{
    struct heads_lane *lane = &heads->lanes[heads->busy];
    *lane = (struct heads_lane){.member = member,
                                .hash = member_hash_before_protocols(member, heads->group)};
    heads->busy += advance(heads, lane);
    while (heads->busy == HEADS_LANES) {
        run(heads);
    }
}

uint64_t heads_end(struct heads *heads)
{
    while (heads->busy > 0) {
        run(heads);
    }
    return heads->change;
}
