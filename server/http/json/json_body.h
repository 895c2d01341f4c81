/* Parses a JSON request body into an arena. The parser can therefore yield and be abandoned, and
 * the values need not be freed one by one. */
#ifndef SERVER_HTTP_JSON_JSON_BODY_H
#define SERVER_HTTP_JSON_JSON_BODY_H

#include <jansson.h>

struct exchange;

/* The exchange owns the result, which is read-only. Returns NULL and fills [error] if the body is
 * invalid or exceeds an HTTP_JSON_* limit. Values can take eighty times the memory of their text,
 * so parsing stops when exchange_charge() fails. Check that before using the result. */
json_t *json_body_parse(struct exchange *exchange, json_error_t *error);

#endif
