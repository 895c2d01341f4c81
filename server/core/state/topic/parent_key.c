#include "server/core/state/topic/parent_key.h"

#include <inttypes.h>
#include <stdio.h>

#include "server/core/state/topic/declaration.h"
#include "server/core/state/topic/shard_names.h"

static bool is_linked(const struct topic *topic, const struct shard *child, uint64_t key)
{
    for (int32_t i = 0; i < SHARD_PARENTS && child->parents[i] >= 0; i++) {
        struct shard_label label = shard_names_label(topic, child->parents[i]);
        struct span name = label.phase == SHARD_VACANT ? label.former_name : label.name;
        if (declaration_key(name) == key) {
            return true;
        }
    }
    return false;
}

bool parent_key_needs_export(const struct topic *topic, int32_t partition)
{
    const struct shard *shard = lineage_shard(topic, partition);
    if (!shard->is_stream) {
        return false;
    }
    for (int32_t i = 0; i < SHARD_PARENTS; i++) {
        if (shard->parent_keys[i] != 0 && !is_linked(topic, shard, shard->parent_keys[i])) {
            return true;
        }
    }

    /* An import would take an inherited parent for a declared one, which listings must name. */
    bool has_one_key = (shard->parent_keys[0] != 0) != (shard->parent_keys[1] != 0);
    bool has_two_links = shard->parents[1] >= 0;
    return has_one_key && has_two_links;
}

struct span parent_key_format(uint64_t key, char buffer[static PARENT_KEY_DIGITS + 1])
{
    snprintf(buffer, PARENT_KEY_DIGITS + 1, "%0*" PRIx64, PARENT_KEY_DIGITS, key);
    return span_of(buffer, PARENT_KEY_DIGITS);
}
