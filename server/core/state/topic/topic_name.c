/* The syntax of topic names, which rosterctl checks, too. */
#include "server/core/limits.h"
#include "server/core/state/topic/topic.h"

bool topic_name_is_legal(struct span name)
{
    if (span_is_empty(name) || name.len > LIMIT_TOPIC_NAME_BYTES ||
        span_equal(name, SPAN_LITERAL(".")) || span_equal(name, SPAN_LITERAL(".."))) {
        return false;
    }
    bool is_legal = true;
    for (size_t i = 0; i < name.len; i++) { /* branch-free, to avoid mispredictions */
        uint8_t c = name.data[i];
        is_legal &= ((uint8_t)((c | 32) - 'a') < 26) | ((uint8_t)(c - '0') < 10) | (c == '.') |
                    (c == '_') | (c == '-');
    }
    return is_legal;
}
