/* The part of terminal.h that needs jansson, which roster-shim does not load. */
#include <stdlib.h>

#include "server/ctl/cli/terminal.h"

void terminal_print_json(FILE *stream, const json_t *json, size_t flags)
{
    char *text = json_dumps(json, flags);
    if (text != NULL) { /* a response without a body has no JSON */
        terminal_print_document(stream, span_from_cstr(text));
    }
    free(text);
}
