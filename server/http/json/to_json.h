/* Converts values to Jansson's JSON types. The caller owns each result. */
#ifndef SERVER_HTTP_JSON_TO_JSON_H
#define SERVER_HTTP_JSON_TO_JSON_H

#include <jansson.h>
#include <stdint.h>

#include "rpc/base/arena.h"
#include "rpc/base/buf.h"
#include "rpc/base/span.h"
#include "rpc/kafka/uuid.h"

/* Returns the length of the UTF-8 character at [at], or 0 if there is no valid one. */
size_t to_json_utf8_len(const uint8_t *at, size_t left);
/* A text of a client may hold any bytes. Each byte that is not valid UTF-8 becomes U+FFFD. */
json_t *to_json_text(struct span text);
/* [number] is below 2^63. */
json_t *to_json_number(uint64_t number);
/* Gives null for a negative number, which stands for an unknown one. */
json_t *to_json_optional(int64_t number);
/* Gives "2026-12-01T04:30:00.123Z", or null for a negative time. */
json_t *to_json_time(int64_t wall_ms);
/* The pagination cursor, or null if there is no further page. */
json_t *to_json_cursor(bool any, uint64_t major, uint64_t minor);
/* Gives 22 characters, as Kafka writes ids. */
json_t *to_json_uuid(struct uuid uuid);

/* Both functions take ownership of [value]. */
void to_json_set(json_t *object, const char *name, json_t *value);
void to_json_add(json_t *array, json_t *value);
json_t *to_json_object(void);
json_t *to_json_array(void);
/* Appends [value] as text, and frees it. */
void to_json_write(struct buf *text, json_t *value);

#endif
