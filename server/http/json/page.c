#include "server/http/json/page.h"

#include <stdio.h>

#include "server/http/exchange.h"
#include "server/http/json/json_writer.h"
#include "server/http/respond.h"

/* To make and write so many bytes of JSON takes about as long as other steps. */
enum { STEP_BYTES = 4 };

static void count_steps(struct exchange *exchange)
{
    if (exchange->yield != NULL) {
        exchange->yield->steps +=
            (int64_t)(exchange->text.len - exchange->counted_bytes) / STEP_BYTES;
    }
    exchange->counted_bytes = exchange->text.len;
}

void page_yield(struct exchange *exchange)
{
    count_steps(exchange);
    yield_steps(exchange->yield, 1);
}

void page_respond(struct exchange *exchange, bool has_more, uint64_t major, uint64_t minor)
{
    char cursor[48];
    snprintf(cursor, sizeof cursor, "%llu.%llu", (unsigned long long)major,
             (unsigned long long)minor);
    json_writer_end_array(&exchange->text);
    json_writer_set_string(&exchange->text, "next", has_more ? cursor : NULL);
    count_steps(exchange);
    respond_end_json(exchange, HTTP_STATUS_OK);
}
