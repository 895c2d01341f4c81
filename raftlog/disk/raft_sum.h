/* The checksum in the raft library's files: CRC-32 with the polynomial 0x04c11db7, not reflected,
 * from zero.
 *
 * The library computes it byte by byte on the loop's thread, which takes 5 ms for the largest
 * entry. So it is linked from its archive, and the linker leads its calls here (--wrap). */
#ifndef RAFTLOG_RAFT_SUM_H
#define RAFTLOG_RAFT_SUM_H

#include <stddef.h>
#include <stdint.h>

/* Continues [sum] (0 at the start) over [len] bytes. */
uint32_t raft_sum(uint32_t sum, const void *data, size_t len);
/* The same as a processor computes it that cannot multiply without carries. */
uint32_t raft_sum_by_table(uint32_t sum, const void *data, size_t len);

#endif
