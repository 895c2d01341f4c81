/* The entries of tests/compatibility/golden. README.md there describes their form. */
#ifndef TESTS_UNIT_RPC_GOLDEN_H
#define TESTS_UNIT_RPC_GOLDEN_H

#include "rpc/base/buf.h"
#include "rpc/kafka/schema.h"

struct golden {
    char name[64]; /* of the message's struct */
    int version;
    char variant[16];
    struct buf bytes;
    struct buf text; /* the values */
    const struct kafka_schema *schema;
};

/* Reads the entries of all files one by one. Returns false after the last one. Start with a
 * zeroed struct; its buffers are reused, and closed at the end. The test fails if a file cannot
 * be read. */
struct golden_cursor;
struct golden_cursor *golden_open(void);
bool golden_next(struct golden_cursor *cursor, struct golden *entry);
void golden_close(struct golden_cursor *cursor, struct golden *entry);

/* Finds a message by the name of its struct, "join_group_request". NULL: there is none. */
const struct kafka_schema *golden_schema(const char *name);

/* All messages in the order of the tables, followed by NULL. */
const struct kafka_schema *golden_message(unsigned i);

#endif
