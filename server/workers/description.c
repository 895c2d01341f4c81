/* GET /openapi.json: docs/workers.openapi.json as this build has it. */
#include "server/http/answer.h"
#include "server/http/exchange.h"
#include "server/workers/views.h"

/* Made by the build (http/embed.cmake). */
extern const unsigned char description_file[];
extern const unsigned long description_file_len;

void description_show(struct exchange *exchange, const void *response)
{
    (void)response;
    answer_text(exchange, 200, "application/json", span_of(description_file, description_file_len));
}
