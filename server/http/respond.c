#include "server/http/respond.h"

#include <stdarg.h>
#include <stdio.h>

#include "rpc/base/ensure.h"
#include "rpc/base/minmax.h"
#include "rpc/kafka/errors.h"
#include "server/http/exchange.h"
#include "server/http/json/json_writer.h"
#include "server/http/port.h"

enum { MESSAGE_BYTES = 1000 };

void respond_written(struct exchange *exchange, unsigned status, const char *type)
{
    ensure(!exchange->has_responded);
    exchange->has_responded = true;
    exchange->status = status;
    exchange->type = type;
}

struct buf *respond_begin_json(struct exchange *exchange)
{
    exchange->text.len = 0;
    exchange->counted_bytes = 0;
    json_writer_begin_object(&exchange->text);
    return &exchange->text;
}

void respond_end_json(struct exchange *exchange, unsigned status)
{
    json_writer_end_object(&exchange->text);
    respond_written(exchange, status, "application/json");
}

void respond_text(struct exchange *exchange, unsigned status, const char *type, struct span text)
{
    buf_append(&exchange->text, text.data, text.len);
    respond_written(exchange, status, type);
}

void respond_no_content(struct exchange *exchange)
{
    respond_written(exchange, HTTP_STATUS_NO_CONTENT, NULL);
}

void respond_error(struct exchange *exchange,
                   unsigned status,
                   int16_t code,
                   const char *format,
                   ...)
{
    char message[MESSAGE_BYTES];
    va_list arguments;
    va_start(arguments, format);
    int len = vsnprintf(message, sizeof message, format, arguments);
    va_end(arguments);
    ensure(len >= 0);
    size_t used = min((size_t)len, sizeof message - 1);
    respond_error_text(exchange, status, code, span_of(message, used));
}

void respond_error_text(struct exchange *exchange,
                        unsigned status,
                        int16_t code,
                        struct span message)
{
    struct buf *out = respond_begin_json(exchange);
    json_writer_set_string(out, "error", kafka_error_name(code));
    json_writer_set_number(out, "error_code", code);
    json_writer_set_text(out, "message", message);
    if (exchange->lacks_route) {
        json_writer_set_string(out, "listener", exchange->port->options.name);
    }
    exchange->error = code;
    struct span logged = span_of(message.data, min(message.len, (size_t)MESSAGE_BYTES));
    exchange->why = arena_copy(&exchange->arena, logged);
    respond_end_json(exchange, status);
}
