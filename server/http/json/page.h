/* Paginated lists. A page is a JSON response (respond_begin_json()) that ends with an array and the
 * cursor of the next page. */
#ifndef SERVER_HTTP_JSON_PAGE_H
#define SERVER_HTTP_JSON_PAGE_H

#include <stdint.h>

struct exchange;

/* Call this after each item. It counts what was written, and may yield (rpc/base/yield.h). */
void page_yield(struct exchange *exchange);

/* Ends the open array, and responds. "next" is "major.minor", or null on the last page. */
void page_respond(struct exchange *exchange, bool has_more, uint64_t major, uint64_t minor);

#endif
