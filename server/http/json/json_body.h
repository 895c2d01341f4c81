/* Parses a JSON request body (RFC 8259) with yyjson, into the exchange's json_arena. A task that
 * parses can therefore be abandoned at any yield.
 *
 * It is stricter than yyjson. Keys are unique and have no NUL, integers fit an int64_t, and other
 * numbers fit a double. yyjson_is_sint() is true for every integer, whatever its sign.
 *
 * yyjson finds a key or an index in linear time. Use its iterators for anything but a fixed number
 * of lookups. */
#ifndef SERVER_HTTP_JSON_JSON_BODY_H
#define SERVER_HTTP_JSON_JSON_BODY_H

#include <yyjson.h>

#include "rpc/base/span.h"

struct exchange;

enum { JSON_BODY_ERROR_BYTES = 200 };

/* The exchange owns the result, which is read-only. Returns NULL and fills [error] if the body is
 * invalid or exceeds an HTTP_JSON_* limit. Values can take dozens of times the memory of their
 * text, so parsing stops when exchange_charge() fails. Check that before using the result. May
 * yield. */
yyjson_val *json_body_parse(struct exchange *exchange, char error[JSON_BODY_ERROR_BYTES]);

/* The bytes of a string or a key, which may include NUL. Null for any other value, and for NULL. */
static inline struct span json_body_text(yyjson_val *value)
{
    if (!yyjson_is_str(value)) {
        return SPAN_NULL;
    }
    return span_of(yyjson_get_str(value), yyjson_get_len(value));
}

#endif
