#include "server/core/containers/hash.h"

/* Little-endian loads. Compilers do not turn a loop over bytes into a single load. */
static uint64_t load_le64(const uint8_t *at)
{
    uint64_t word;
    memcpy(&word, at, sizeof word);
    return __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__ ? word : __builtin_bswap64(word);
}

static uint64_t load_le32(const uint8_t *at)
{
    uint32_t word;
    memcpy(&word, at, sizeof word);
    return __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__ ? word : __builtin_bswap32(word);
}

/* Loads 1 to 7 bytes, zero-extended. Overlapping loads are faster than memcpy(). */
static uint64_t load_rest(const uint8_t *at, size_t len)
{
    if (len >= 4) {
        return load_le32(at) | load_le32(at + len - 4) << 8 * (len - 4);
    }
    size_t middle = len / 2;
    size_t last = len - 1;
    return at[0] | (uint64_t)at[middle] << (8 * middle) | (uint64_t)at[last] << (8 * last);
}

uint64_t hash_piece(uint64_t hash, struct span bytes)
{
    const uint8_t *at = bytes.data;
    size_t left = bytes.len;
    for (; left >= 8; left -= 8, at += 8) {
        hash = hash_word(hash, load_le64(at));
    }
    if (left > 0) {
        hash = hash_word(hash, load_rest(at, left));
    }
    return hash;
}

uint64_t hash_span(uint64_t hash, struct span bytes)
{
    if (span_is_null(bytes)) {
        return hash_word(hash, UINT64_MAX);
    }
    hash = hash_word(hash, bytes.len);
    return hash_piece(hash, bytes);
}
