/* Writes a page of a list as JSON, item by item, in the task of an exchange.
 *
 * page_add() may yield (rpc/base/yield.h), and the other functions do not. All of them free the
 * values that they get, so no tree of JSON is left behind if the task is not continued. */
#ifndef SERVER_HTTP_JSON_PAGE_H
#define SERVER_HTTP_JSON_PAGE_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

struct exchange;

/* Begins the page itself, or an item of the open list, with the members of [head]. */
void page_begin_object(struct exchange *exchange, json_t *head);
void page_end_object(struct exchange *exchange);
/* These two add a member to the open object. */
void page_set(struct exchange *exchange, const char *name, json_t *value);
void page_begin_list(struct exchange *exchange, const char *name);
void page_end_list(struct exchange *exchange);
void page_add(struct exchange *exchange, json_t *item);

/* Ends the page's list and the page, and responds. The arguments are those of to_json_cursor(). */
void page_respond(struct exchange *exchange, bool any, uint64_t major, uint64_t minor);

#endif
