#include "raftlog/disk/raft_crc.h"

#include <pthread.h>
#ifdef __x86_64__
#include <tmmintrin.h>
#include <wmmintrin.h>
#endif

#include "raftlog/bytes.h"

enum { POLYNOMIAL = 0x04c11db7, BLOCK_LEN = 16 };

/* table[k][b] is the checksum of the byte b with k zeros after it. */
static uint32_t table[8][256];
static uint32_t x_128, x_192; /* these powers of x, modulo the polynomial */
static pthread_once_t once = PTHREAD_ONCE_INIT;

/* Multiplies [rest] by x to the power of [times], modulo the polynomial. */
static uint32_t times_x(uint32_t rest, int times)
{
    for (; times > 0; times--) {
        uint32_t carry = rest >> 31;
        rest <<= 1;
        if (carry != 0) {
            rest ^= POLYNOMIAL;
        }
    }
    return rest;
}

static void fill(void)
{
    for (uint32_t b = 0; b < 256; b++) {
        table[0][b] = times_x(b << 24, 8);
        for (int k = 1; k < 8; k++) {
            table[k][b] = times_x(table[k - 1][b], 8);
        }
    }
    x_128 = times_x(1, 128);
    x_192 = times_x(1, 192);
}

uint32_t raft_crc_by_table(uint32_t sum, const void *data, size_t len)
{
    pthread_once(&once, fill);
    const uint8_t *at = data;
    for (; len >= 8; at += 8, len -= 8) {
        sum ^= bytes_be32(at);
        sum = table[7][sum >> 24] ^ table[6][sum >> 16 & 255] ^ table[5][sum >> 8 & 255] ^
              table[4][sum & 255] ^ table[3][at[4]] ^ table[2][at[5]] ^ table[1][at[6]] ^
              table[0][at[7]];
    }
    for (; len > 0; at++, len--) {
        sum = sum << 8 ^ table[0][sum >> 24 ^ *at];
    }
    return sum;
}

#ifdef __x86_64__
/* The sum is a remainder. So a block may be left out if what it leaves, modulo the polynomial, is
 * added to the next block ("folding", Gopal and others 2009). */
__attribute__((target("pclmul,ssse3"))) static uint32_t by_folding(uint32_t sum,
                                                                   const uint8_t *at,
                                                                   size_t len)
{
    pthread_once(&once, fill);
    const __m128i reverse = _mm_set_epi8(0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15);
    const __m128i powers = _mm_set_epi64x(x_192, x_128);
    __m128i left = _mm_set_epi32((int)sum, 0, 0, 0);
    __m128i block;
    do {
        block = left ^ _mm_shuffle_epi8(_mm_loadu_si128((const void *)at), reverse);
        left = _mm_clmulepi64_si128(block, powers, 0) ^ _mm_clmulepi64_si128(block, powers, 0x11);
        at += BLOCK_LEN;
        len -= BLOCK_LEN;
    } while (len >= BLOCK_LEN);
    block = _mm_shuffle_epi8(block, reverse);
    return raft_crc_by_table(raft_crc_by_table(0, &block, BLOCK_LEN), at, len);
}
#endif

uint32_t raft_crc(uint32_t sum, const void *data, size_t len)
{
#ifdef __x86_64__
    if (len >= 2 * BLOCK_LEN && __builtin_cpu_supports("pclmul")) {
        return by_folding(sum, data, len);
    }
#endif
    return raft_crc_by_table(sum, data, len);
}

unsigned __wrap_byteCrc32(const void *data, size_t len, unsigned sum);

unsigned __wrap_byteCrc32(const void *data, size_t len, unsigned sum)
{
    return raft_crc(sum, data, len);
}
