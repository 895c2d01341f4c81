/* Parses JSON into an arena. So the parser may pause and never go on, and it takes no time to free
 * the values. */
#ifndef SERVER_HTTP_DOCUMENT_H
#define SERVER_HTTP_DOCUMENT_H

#include <jansson.h>

#include "rpc/arena.h"

/* Nobody may change or free the result. Returns NULL if [text] is no JSON or is nested deeper than
 * HTTP_JSON_DEPTH; [error] then says why. */
json_t *document_parse(struct span text,
                       struct arena *arena,
                       struct pace *pace,
                       json_error_t *error);

#endif
