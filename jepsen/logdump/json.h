/* Writes the structs that the tables of rpc/kafka/schema.h describe as JSON. */
#ifndef JEPSEN_LOGDUMP_JSON_H
#define JEPSEN_LOGDUMP_JSON_H

#include <stdint.h>

#include "rpc/base/buf.h"
#include "rpc/base/span.h"
#include "rpc/kafka/schema.h"

/* Appends text, which must be JSON or a part of it. */
void json_print(struct buf *out, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Appends a string if the bytes are UTF-8, otherwise {"hex": ...}, and null for the null span. */
void json_quoted(struct buf *out, struct span text);

/* Returns the name that belongs to an interned id in a field of this name, or the null span. */
typedef struct span json_name_fn(void *ctx, const char *field, uint64_t id);

/* Appends a struct as an object, with the name behind each interned id (README.md). */
void json_struct(struct buf *out,
                 const struct kafka_schema *schema,
                 int version,
                 const void *in,
                 json_name_fn *name,
                 void *ctx);

/* Whether a field with this name and kind contains interned ids. */
bool json_is_id(const struct kafka_field *field);

/* Calls [fn] for each interned id in the struct and in the structs inside it. */
void json_visit_ids(const struct kafka_schema *schema,
                    const void *in,
                    void (*fn)(void *ctx, const char *field, uint64_t id),
                    void *ctx);

#endif
