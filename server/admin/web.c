/* GET / and /web/{file}: the web page. */
#include "rpc/kafka/errors.h"
#include "server/admin/handlers.h"
#include "server/admin/web_files.h"
#include "server/http/exchange.h"
#include "server/http/respond.h"

/* The page loads only from this port, and no other page may frame it. The browser also refuses to
 * turn any text into HTML, so an error in a script cannot run what a client has chosen as a name.
 */
static const char policy[] =
    "default-src 'none'; script-src 'self'; style-src 'self'; "
    "img-src 'self'; connect-src 'self'; base-uri 'none'; "
    "form-action 'none'; frame-ancestors 'none'; "
    "require-trusted-types-for 'script'; trusted-types 'none'";

void web_respond(struct exchange *exchange, const void *response)
{
    (void)response;
    struct span name =
        span_is_null(exchange->parts[0]) ? SPAN_LITERAL("index.html") : exchange->parts[0];
    const struct web_file *file = web_files_find(name);
    if (file == NULL) {
        respond_error(exchange, 404, KAFKA_INVALID_REQUEST, "File not found. The web UI is at /.");
        return;
    }
    exchange->policy = policy;
    respond_text(exchange, 200, file->type, span_from_cstr((const char *)file->text));
}

/* GET /logout. A browser keeps the credentials of its last request that has succeeded, and the page
 * sends this one with credentials that stand for none. */
void web_logout_respond(struct exchange *exchange, const void *response)
{
    (void)response;
    respond_text(exchange, 200, "text/plain; charset=utf-8",
                 SPAN_LITERAL("To log out, press \"Log out\" in the web UI.\n"));
}

/* GET /openapi.json: docs/openapi.json as this build has it. */
void openapi_respond(struct exchange *exchange, const void *response)
{
    (void)response;
    respond_text(exchange, 200, "application/json", web_files_openapi());
}
