/* The log of a transcript with the state's hash after each entry. Each release keeps these logs,
 * and later builds replay them (tests/compatibility/releases/README.md). So the format never
 * changes.
 *
 * An entry has its index, term and stamp, its records as a span of buf_put_span(), and the hash.
 * The four numbers have 64 bits, and are big-endian. */
#ifndef TESTS_SCENARIOS_RUNNER_SAVED_LOG_H
#define TESTS_SCENARIOS_RUNNER_SAVED_LOG_H

#include <stdio.h>

#include "tests/scenarios/runner/world.h"

/* Writes the committed entries. Returns false if that fails. */
bool saved_log_write(const struct world *w, FILE *file);

/* Applies a saved log to an empty state. Returns false at the first entry that does not lead to its
 * hash, and describes that entry on stderr. */
bool saved_log_replay(FILE *file);

#endif
