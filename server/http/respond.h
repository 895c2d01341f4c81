/* Sets the response of an exchange. A route handler responds exactly once.
 *
 * An error body is JSON: "error" is the Kafka error name, "error_code" its number, and "message"
 * says what is wrong and what to do. If the port has no such route, "listener" is the port's name,
 * from which a client can tell that it has the wrong one. */
#ifndef SERVER_HTTP_RESPOND_H
#define SERVER_HTTP_RESPOND_H

#include <llhttp.h> /* names the statuses */
#include <stdint.h>

#include "rpc/base/buf.h"
#include "rpc/base/span.h"

struct exchange;

/* Replaces the body with an open JSON object, and returns it for json/json_writer.h. */
struct buf *respond_begin_json(struct exchange *exchange);
/* Ends that object, and responds. */
void respond_end_json(struct exchange *exchange, unsigned status);
void respond_text(struct exchange *exchange, unsigned status, const char *type, struct span text);
/* The handler has written the body into exchange->text. */
void respond_written(struct exchange *exchange, unsigned status, const char *type);
/* Status 204, without a body. */
void respond_no_content(struct exchange *exchange);
/* [code]: Kafka's number of the error. */
void respond_error(struct exchange *exchange,
                   unsigned status,
                   int16_t code,
                   const char *format,
                   ...) __attribute__((format(printf, 4, 5)));
/* The same for a message that must not be shortened. */
void respond_error_text(struct exchange *exchange,
                        unsigned status,
                        int16_t code,
                        struct span message);

#endif
