/* Names for the fields that hold an error code or the value of an enum, so that a transcript says
 * "error=UNKNOWN_MEMBER_ID" and "cause=session". A value that has no name stays a number. */
#ifndef TESTS_SCENARIOS_RUNNER_ENUMS_H
#define TESTS_SCENARIOS_RUNNER_ENUMS_H

#include <stdint.h>

#include "rpc/base/span.h"

/* The name of [value] in [field] of the struct called [schema], or NULL. The keys of the `config`
 * command are the fields of the schema "config". */
const char *enums_name(const char *schema, const char *field, int64_t value);

/* The inverse. Returns false if no value of the field has this name. */
bool enums_value(const char *schema, const char *field, struct span name, int64_t *value);

#endif
