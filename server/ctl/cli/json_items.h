/* Keeps a long array as the text that will be printed. Parsed JSON needs several times the
 * memory. */
#ifndef SERVER_CTL_CLI_JSON_ITEMS_H
#define SERVER_CTL_CLI_JSON_ITEMS_H

#include <jansson.h>

#include "rpc/base/buf.h"
#include "server/ctl/ctl.h"

struct json_items {
    const char *key;   /* of the array in its object */
    const char *inner; /* if not NULL, [key] has an object with the array as this one member */
    struct buf text;
    size_t count;
};

/* Appends the items of [array]. */
void json_items_extend(struct json_items *items, json_t *array);

/* Appends the items of all pages of a list. [*head] gets the rest of the first page, if there is
 * one, with an empty array. The caller frees it. */
enum ctl_status json_items_fetch(struct json_items *items,
                                 struct client *client,
                                 const char *path,
                                 json_t **head);

/* Gets all pages of the list [key], and prints them as one object. */
enum ctl_status json_items_print_list(struct client *client, const char *path, const char *key);

/* Prints [object] like ctl_print_json(). Each of the [count] [arrays] takes the place of the empty
 * array that has its key. */
void json_items_print_object(json_t *object, const struct json_items *arrays, size_t count);

#endif
