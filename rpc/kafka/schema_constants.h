/* Constants used in schema definitions. Only files that expand schemas include this. */
#ifndef RPC_KAFKA_SCHEMA_CONSTANTS_H
#define RPC_KAFKA_SCHEMA_CONSTANTS_H

#include <stdint.h>

/* [replicated] */
enum {
    LAST = INT8_MAX,
    NEVER = INT8_MAX,
    EMPTY = 0,
    NIL = -1,
};

#endif
