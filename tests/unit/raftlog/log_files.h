/* Writes a log as libraft leaves it, into a directory of its own (directory.h). A batch says which
 * entry it is, so that a test can see whether each one is in its place. */
#ifndef TESTS_UNIT_RAFTLOG_LOG_FILES_H
#define TESTS_UNIT_RAFTLOG_LOG_FILES_H

#include <stdint.h>

/* Makes a new directory with a term in it. */
void log_files_new(void);

/* A segment with the entries [first] to [last] of a term. */
void log_files_write_closed(uint64_t term, int first, int last);
void log_files_write_open(int counter, uint64_t term, int first, int last);

/* An open segment that holds nothing yet. */
void log_files_write_prepared(int counter);

void log_files_write_snapshot(uint64_t term, uint64_t index);

#endif
