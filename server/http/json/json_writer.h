/* Writes JSON directly into a buffer. Each function puts a comma first where one is needed. */
#ifndef SERVER_HTTP_JSON_JSON_WRITER_H
#define SERVER_HTTP_JSON_JSON_WRITER_H

#include "rpc/base/buf.h"
#include "rpc/base/span.h"
#include "rpc/kafka/uuid.h"

void json_writer_separate(struct buf *out);
/* A string, or null for the null span. Each byte that is not valid UTF-8 becomes U+FFFD. */
void json_writer_text(struct buf *out, struct span text);
void json_writer_number(struct buf *out, int64_t number);
/* The name of a member; its value comes next. */
void json_writer_name(struct buf *out, struct span name);
void json_writer_begin_object(struct buf *out);
void json_writer_end_object(struct buf *out);
void json_writer_end_array(struct buf *out);

/* The digits alone, without a comma. */
void json_writer_digits(struct buf *out, uint64_t number);

/* A name and its value. */
void json_writer_set_text(struct buf *out, const char *name, struct span text);
void json_writer_set_number(struct buf *out, const char *name, int64_t number);
/* NULL is written as null. */
void json_writer_set_string(struct buf *out, const char *name, const char *text);
void json_writer_set_null(struct buf *out, const char *name);
void json_writer_set_bool(struct buf *out, const char *name, bool value);
void json_writer_set_unsigned(struct buf *out, const char *name, uint64_t number);
/* A negative number means unknown, and is written as null. */
void json_writer_set_optional(struct buf *out, const char *name, int64_t number);
/* [number] must be finite. */
void json_writer_set_real(struct buf *out, const char *name, double number);
/* "2026-12-01T04:30:00.123Z", or null for a negative time. */
void json_writer_set_time(struct buf *out, const char *name, int64_t wall_ms);
/* 22 characters, as Kafka writes ids. */
void json_writer_set_uuid(struct buf *out, const char *name, struct uuid uuid);
/* These two begin a value, which the caller fills and ends. */
void json_writer_set_object(struct buf *out, const char *name);
void json_writer_set_array(struct buf *out, const char *name);

#endif
