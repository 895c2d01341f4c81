/* Makes JSON values of the facts. */
#ifndef SERVER_HTTP_SHAPE_H
#define SERVER_HTTP_SHAPE_H

#include <jansson.h>
#include <stdint.h>

#include "rpc/arena.h"
#include "rpc/buf.h"
#include "rpc/span.h"
#include "rpc/uuid.h"

/* Returns the length of the UTF-8 character at [at], or 0 if there is no valid one. */
size_t shape_character(const uint8_t *at, size_t left);
/* A text of a client may hold any bytes. Each byte that is not valid UTF-8 becomes U+FFFD. */
json_t *shape_text(struct span text);
/* [number] is below 2^63. */
json_t *shape_number(uint64_t number);
/* Gives null for a negative number, which stands for an unknown one. */
json_t *shape_known(int64_t number);
/* Gives "2026-12-01T04:30:00.123Z", or null for a negative time. */
json_t *shape_time(int64_t wall_ms);
/* The place where the next page begins, or null if there is none. */
json_t *shape_next(bool any, uint64_t major, uint64_t minor);
/* Gives 22 characters, as Kafka writes ids. */
json_t *shape_uuid(struct uuid uuid);

/* Both functions take over [value]. */
void shape_set(json_t *object, const char *name, json_t *value);
void shape_add(json_t *array, json_t *value);
json_t *shape_object(void);
json_t *shape_array(void);
/* Appends [value] as text, and frees it. */
void shape_write(struct buf *text, json_t *value);

#endif
