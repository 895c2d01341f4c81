#include "server/ctl/commands/shard_order.h"

#include <stdlib.h>
#include <string.h>

#include "rpc/base/memory.h"
#include "server/ctl/ctl.h"

static const char *id_of(const json_t *item)
{
    return json_is_string(item) ? json_string_value(item) : ctl_text(item, "shard");
}

static int compare(const void *a, const void *b)
{
    return strverscmp(id_of(*(json_t *const *)a), id_of(*(json_t *const *)b));
}

void shard_order_by_name(json_t *shards)
{
    size_t count = json_array_size(shards);
    json_t **items = memory_new_array(count + 1, sizeof(json_t *));
    for (size_t i = 0; i < count; i++) {
        items[i] = json_incref(json_array_get(shards, i));
    }
    qsort((void *)items, count, sizeof(json_t *), compare);
    for (size_t i = 0; i < count; i++) {
        json_array_set_new(shards, i, items[i]);
    }
    free((void *)items);
}
