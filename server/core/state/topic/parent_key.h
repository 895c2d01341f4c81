/* The keys of a stream shard's parents (declaration.h), as the export of a topic has them. They are
 * hexadecimal text, since many JSON tools would round a number of 64 bits. */
#ifndef SERVER_CORE_STATE_TOPIC_PARENT_KEY_H
#define SERVER_CORE_STATE_TOPIC_PARENT_KEY_H

#include <string.h>

#include "rpc/base/span.h"
#include "server/core/state/topic/lineage.h"

/* [replicated] */
enum { PARENT_KEY_DIGITS = 16 };

/* Whether the partition is a stream shard whose keys do not follow from its links. It has no link
 * to a declared parent, or has inherited a link besides those to its declared parents. */
bool parent_key_needs_export(const struct topic *topic, int32_t partition);

/* Returns the text, which is stored in [buffer]. */
struct span parent_key_format(uint64_t key, char buffer[static PARENT_KEY_DIGITS + 1]);

/* Returns 0 if the text is no key. Inline, because rosterctl does not link the core. */
static inline uint64_t parent_key_parse(struct span text)
{
    static const char digits[] = "0123456789abcdef";
    if (text.len != PARENT_KEY_DIGITS) {
        return 0;
    }
    uint64_t key = 0;
    for (size_t i = 0; i < text.len; i++) {
        const char *digit = memchr(digits, text.data[i], sizeof digits - 1);
        if (digit == NULL) {
            return 0;
        }
        key = key << 4 | (uint64_t)(digit - digits);
    }
    return key;
}

#endif
