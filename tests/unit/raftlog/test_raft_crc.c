#include <criterion/criterion.h>

#include "raftlog/disk/raft_crc.h"

/* libraft's own function has the first name only where the second one has been replaced. */
unsigned __real_byteCrc32(const void *data, size_t len, unsigned sum);
unsigned byteCrc32(const void *data, size_t len, unsigned sum);

Test(raft_crc, is_that_of_the_library_on_every_cpu)
{
    uint8_t bytes[300];
    uint32_t chance = 1;
    for (size_t i = 0; i < sizeof bytes; i++) {
        chance = chance * 1664525 + 1013904223;
        bytes[i] = (uint8_t)(chance >> 24);
    }
    uint32_t before = 0;
    for (size_t at = 0; at <= 16; at++) {
        for (size_t len = 0; at + len <= sizeof bytes; len++) {
            uint32_t sum = __real_byteCrc32(bytes + at, len, before);
            cr_assert(byteCrc32(bytes + at, len, before) == sum &&
                      raft_crc_by_table(before, bytes + at, len) == sum);
            before = sum;
        }
    }
}
