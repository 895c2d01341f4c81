/* The syntax of topic names, which rosterctl checks, too. */
#include "server/core/limits.h"
#include "server/core/state/topic/topic.h"

bool topic_name_is_legal(struct span name)
{
    if (span_is_empty(name) || name.len > LIMIT_TOPIC_NAME_BYTES) {
        return false;
    }
    if (span_equal(name, SPAN_LITERAL(".")) || span_equal(name, SPAN_LITERAL(".."))) {
        return false;
    }

    /* Bitwise operators instead of branches, which would often be mispredicted. */
    bool is_legal = true;
    for (size_t i = 0; i < name.len; i++) {
        uint8_t c = name.data[i];
        uint8_t lower_case = c | 0x20;
        bool is_letter = (uint8_t)(lower_case - 'a') < 26;
        bool is_digit = (uint8_t)(c - '0') < 10;
        is_legal &= is_letter | is_digit | (c == '.') | (c == '_') | (c == '-');
    }
    return is_legal;
}
