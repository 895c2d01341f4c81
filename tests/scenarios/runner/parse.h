/* Parses the text form of requests (README.md), using the message schemas. */
#ifndef TESTS_SCENARIOS_RUNNER_PARSE_H
#define TESTS_SCENARIOS_RUNNER_PARSE_H

#include <stdint.h>

#include "rpc/base/arena.h"
#include "rpc/kafka/schema.h"
#include "tests/scenarios/runner/names.h"

struct parser {
    const char *at; /* within a line that ends with a NUL */
    const struct names *names;
    struct arena *arena; /* of all that is parsed */
    int version;
    char error[200]; /* "": none so far */
};

void parse_fail(struct parser *p, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Returns the next word, or a null span at the end of the line. */
struct span parse_word(struct parser *p);
/* Returns the next word without moving on. */
struct span parse_peek(struct parser *p);
/* If the next characters are [prefix], directly followed by a value ("client="), moves on and
 * returns true. */
bool parse_prefix(struct parser *p, const char *prefix);
bool parse_is_number(struct span word, int64_t *number);
/* Reads a text in any of its forms. */
struct span parse_text(struct parser *p);

/* Reads FIELD=VALUE up to the end of the line, into a struct that has its defaults. */
void parse_struct(struct parser *p, const struct kafka_schema *schema, void *out);

/* Reads a number, or the name of a value of this field (enums.h). It fails on a number that has a
 * name. */
int64_t parse_enum(struct parser *p, const char *schema, const char *field);

#endif
