/* Writes JSON straight into a buffer, for responses that are too frequent or too long for a tree of
 * values. Each function puts a comma first where one is needed. */
#ifndef SERVER_HTTP_JSON_JSON_WRITER_H
#define SERVER_HTTP_JSON_JSON_WRITER_H

#include "rpc/base/buf.h"
#include "rpc/base/span.h"

void json_writer_separate(struct buf *out);
/* A text, as to_json_text() makes it. */
void json_writer_text(struct buf *out, struct span text);
void json_writer_number(struct buf *out, int64_t number);
/* The name of a member; its value comes next. */
void json_writer_name(struct buf *out, struct span name);
void json_writer_begin_object(struct buf *out);
void json_writer_end_object(struct buf *out);

/* The digits alone, without a comma. */
void json_writer_digits(struct buf *out, uint64_t number);

/* A name and its value. */
void json_writer_set_text(struct buf *out, const char *name, struct span text);
void json_writer_set_number(struct buf *out, const char *name, int64_t number);

#endif
