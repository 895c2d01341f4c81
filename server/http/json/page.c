#include "server/http/json/page.h"

#include "server/http/exchange.h"
#include "server/http/json/json_writer.h"
#include "server/http/json/to_json.h"
#include "server/http/respond.h"

/* To make and write so many bytes of JSON takes about as long as other steps. */
enum { STEP_BYTES = 4 };

static void put(struct exchange *exchange, json_t *value)
{
    size_t before = exchange->text.len;
    json_writer_separate(&exchange->text);
    to_json_write(&exchange->text, value);
    if (exchange->yield != NULL) {
        exchange->yield->steps += (int64_t)(exchange->text.len - before) / STEP_BYTES;
    }
}

static void put_name(struct exchange *exchange, const char *name)
{
    put(exchange, json_string(name));
    buf_put_u8(&exchange->text, ':');
}

void page_begin_object(struct exchange *exchange, json_t *head)
{
    put(exchange, head);
    exchange->text.len--; /* its closing brace */
}

void page_end_object(struct exchange *exchange)
{
    buf_put_u8(&exchange->text, '}');
}

void page_set(struct exchange *exchange, const char *name, json_t *value)
{
    put_name(exchange, name);
    put(exchange, value);
}

void page_begin_list(struct exchange *exchange, const char *name)
{
    put_name(exchange, name);
    buf_put_u8(&exchange->text, '[');
}

void page_end_list(struct exchange *exchange)
{
    buf_put_u8(&exchange->text, ']');
}

void page_add(struct exchange *exchange, json_t *item)
{
    put(exchange, item);
    yield_steps(exchange->yield, 1);
}

void page_respond(struct exchange *exchange, bool any, uint64_t major, uint64_t minor)
{
    page_end_list(exchange);
    page_set(exchange, "next", to_json_cursor(any, major, minor));
    page_end_object(exchange);
    respond_written(exchange, 200, "application/json");
}
