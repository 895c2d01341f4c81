/* Encodes records that are given as JSON, with the server's own encoder.
 *
 * A record is {"type": NUMBER, "body": {FIELD: VALUE, ...}}, with the names of records.def. A
 * missing field has its default. Bytes and uuids are arrays of numbers. Bytes may also be a record,
 * which stands for its encoding. */
#ifndef TESTS_COMPATIBILITY_RELEASES_RECORD_JSON_H
#define TESTS_COMPATIBILITY_RELEASES_RECORD_JSON_H

#include <jansson.h>

#include "rpc/base/buf.h"

/* Aborts on an unknown type or field. */
void record_json_append(struct buf *out, const json_t *record);

#endif
