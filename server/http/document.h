/* Parses a body into an arena. So the parser may pause and never go on, and it takes no time to
 * free the values. */
#ifndef SERVER_HTTP_DOCUMENT_H
#define SERVER_HTTP_DOCUMENT_H

#include <jansson.h>

struct exchange;

/* Nobody may change or free the result. Returns NULL if the body is no JSON or is nested deeper
 * than HTTP_JSON_DEPTH; [error] then says why. Values can take eighty times the memory of their
 * text, so the parser stops when exchange_charge() fails. Ask that before you use the result. */
json_t *document_parse(struct exchange *exchange, json_error_t *error);

#endif
