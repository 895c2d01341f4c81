/* Prints messages and records as lines of a transcript. */
#ifndef TESTS_SCENARIOS_RUNNER_PRINT_H
#define TESTS_SCENARIOS_RUNNER_PRINT_H

#include "rpc/base/buf.h"
#include "rpc/kafka/schema.h"
#include "tests/scenarios/runner/names.h"

void print_format(struct buf *out, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Prints all fields that the version has and that are not null: " name=value name=value". If this
 * gets long, each element of an array is on a line of its own. */
void print_struct(struct buf *out,
                  struct names *names,
                  const struct kafka_schema *schema,
                  int version,
                  const void *value);

/* Prints each record of a proposal on a line of its own, behind [prefix]. */
void print_records(struct buf *out, struct names *names, const char *prefix, struct span records);

#endif
