/* Reads the JSON that `group export` prints. */
#ifndef SERVER_CTL_COMMANDS_OFFSETS_JSON_H
#define SERVER_CTL_COMMANDS_OFFSETS_JSON_H

#include <jansson.h>

#include "rpc/base/span.h"

/* What a file holds, as three arrays. */
struct offsets_file {
    json_t *plan;     /* as in seek_plan.h. The leader checks its items */
    json_t *at_start; /* a plan for the shards that had no offset */
    json_t *started;  /* the body of a request for each topic's start */
};

/* Appends to the arrays of [file]. [name] is the file's. Returns false after printing an error. */
bool offsets_json_read(const char *name, struct span text, const struct offsets_file *file);

#endif
