/* Reads entries from the segment files of a running node. Thread-safe.
 *
 * An open segment's name does not give its indexes, and libraft renames and removes files
 * concurrently. So entries are matched by content: a search may miss an entry, but never returns a
 * wrong one. */
#ifndef RAFTLOG_LOG_SEARCH_H
#define RAFTLOG_LOG_SEARCH_H

#include <stddef.h>
#include <stdint.h>

struct log_search_entry {
    uint64_t term;
    uint64_t fingerprint; /* batch_fingerprint() */
    size_t len;           /* 0: skip this entry */
    uint8_t *to;          /* output buffer of [len] bytes */
};

/* Searches libraft's directory for [count] entries in a row, from index [first] on. Returns 0, a
 * negative errno, or -ENODATA if one of them is missing or damaged. */
int log_search(const char *dir,
               uint64_t first,
               const struct log_search_entry *entries,
               size_t count);

#endif
