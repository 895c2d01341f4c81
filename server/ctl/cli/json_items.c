#include "server/ctl/cli/json_items.h"

#include <stdlib.h>
#include <string.h>

#include "rpc/base/ensure.h"
#include "server/ctl/cli/terminal.h"
#include "server/ctl/client/client.h"

/* Appends the text of [wrapper] without [before] and [after], and frees it. So what it wraps is
 * indented as in the whole document. */
static void append_inside(struct buf *out, json_t *wrapper, const char *before, const char *after)
{
    char *text = json_dumps(wrapper, JSON_INDENT(2));
    ensure(text != NULL);
    buf_append(out, text + strlen(before), strlen(text) - strlen(before) - strlen(after));
    free(text);
    json_decref(wrapper);
}

void json_items_extend(struct json_items *items, json_t *array)
{
    if (json_array_size(array) == 0) {
        return;
    }
    if (items->text.len > 0) {
        buf_put_u8(&items->text, ',');
    }
    if (items->inner == NULL) {
        append_inside(&items->text, json_pack("[O]", array), "[\n  [", "\n  ]\n]");
    } else {
        append_inside(&items->text, json_pack("[[O]]", array), "[\n  [\n    [", "\n    ]\n  ]\n]");
    }
    items->count += json_array_size(array);
}

struct fetch {
    struct json_items *items;
    json_t *head;
};

static void take_page(void *ctx, json_t *page)
{
    struct fetch *fetch = ctx;
    json_t *array = json_object_get(page, fetch->items->key);
    json_items_extend(fetch->items, array);
    if (fetch->head == NULL) {
        fetch->head = json_incref(page);
        json_object_del(page, "next");
        json_array_clear(array);
    }
}

enum ctl_status json_items_fetch(struct json_items *items,
                                 struct client *client,
                                 const char *path,
                                 json_t **head)
{
    struct fetch fetch = {.items = items};
    enum ctl_status status =
        client_visit_pages(client, path, (struct client_visitor){take_page, &fetch});
    *head = fetch.head;
    return status;
}

enum ctl_status json_items_print_list(struct client *client, const char *path, const char *key)
{
    json_t *head;
    struct json_items items = {.key = key};
    enum ctl_status status = json_items_fetch(&items, client, path, &head);
    if (status == CTL_OK) {
        json_items_print_object(head, &items, 1);
    }
    json_decref(head);
    buf_close(&items.text);
    return status;
}

static void print_items(const struct json_items *items)
{
    terminal_print("\n  \"%s\": ", items->key);
    if (items->inner != NULL) {
        terminal_print("{\n    \"%s\": ", items->inner);
    }
    terminal_print("[");
    terminal_print_document(stdout, buf_span(&items->text));
    if (items->inner != NULL) {
        terminal_print("\n    ]\n  }");
    } else {
        terminal_print("\n  ]");
    }
}

static void print_member(const char *key,
                         json_t *value,
                         const struct json_items *arrays,
                         size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (strcmp(key, arrays[i].key) == 0 && arrays[i].text.len > 0) {
            print_items(&arrays[i]);
            return;
        }
    }
    struct buf text = BUF_EMPTY;
    append_inside(&text, json_pack("{sO}", key, value), "{", "\n}");
    terminal_print_document(stdout, buf_span(&text));
    buf_close(&text);
}

void json_items_print_object(json_t *object, const struct json_items *arrays, size_t count)
{
    const char *separator = "";
    const char *key;
    json_t *value;
    terminal_print("{");
    json_object_foreach(object, key, value)
    {
        terminal_print("%s", separator);
        print_member(key, value, arrays, count);
        separator = ",";
    }
    terminal_print("\n}\n");
}
