/* Mutation 2: acknowledges log appends immediately and writes them on the next tick, so a power
 * failure loses acknowledged entries. */
#ifndef TESTS_MUTATION_LAZY_DISK_H
#define TESTS_MUTATION_LAZY_DISK_H

#include <raft.h>

/* Takes over the writing of entries through [io]. Call this before guard_attach() does the same. */
void lazy_disk_attach(struct raft_io *io);

#endif
