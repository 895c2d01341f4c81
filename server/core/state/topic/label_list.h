/* A *label* is a plain string that a member has, or that a shard requires (requirements.h).
 * Requests and records carry a set of them as one text, separated by commas. rosterctl uses this
 * header, too, and does not link the core. */
#ifndef SERVER_CORE_STATE_TOPIC_LABEL_LIST_H
#define SERVER_CORE_STATE_TOPIC_LABEL_LIST_H

#include "rpc/base/span.h"
#include "server/core/limits.h"

/* Every member with a rack has the label of this prefix and that rack. */
#define LABEL_RACK SPAN_LITERAL("rack=")

/* For messages. */
#define LABEL_FORM "1 to 127 bytes without a space or a comma, such as gpu or region=eu"
static_assert(LIMIT_LABEL_BYTES == 127, "LABEL_FORM names the limit");

static inline bool label_is_legal(struct span label)
{
    for (size_t i = 0; i < label.len; i++) {
        uint8_t c = label.data[i];
        if (c <= ' ' || c == 0x7f || c == ',') {
            return false;
        }
    }
    return label.len > 0 && label.len <= LIMIT_LABEL_BYTES;
}

static inline bool label_is_rack(struct span label)
{
    return label.len >= LABEL_RACK.len && memcmp(label.data, LABEL_RACK.data, LABEL_RACK.len) == 0;
}

/* Moves the first label of [*list] to [*label]. Returns false if none is left. */
static inline bool label_list_next(struct span *list, struct span *label)
{
    if (list->len == 0) {
        return false;
    }
    const uint8_t *comma = memchr(list->data, ',', list->len);
    *label = span_of(list->data, comma == nullptr ? list->len : (size_t)(comma - list->data));
    size_t taken = comma == nullptr ? label->len : label->len + 1;
    *list = span_of(list->data + taken, list->len - taken);
    return true;
}

static inline bool label_list_is_legal(struct span list)
{
    struct span label;
    while (label_list_next(&list, &label)) {
        if (!label_is_legal(label)) {
            return false;
        }
    }
    return true;
}

static inline bool label_list_has(struct span list, struct span wanted)
{
    struct span label;
    while (label_list_next(&list, &label)) {
        if (span_equal(label, wanted)) {
            return true;
        }
    }
    return false;
}

/* Whether a member with these [labels] and this [rack] has [wanted]. */
static inline bool label_is_offered(struct span labels, struct span rack, struct span wanted)
{
    if (!label_is_rack(wanted)) {
        return label_list_has(labels, wanted);
    }
    struct span wanted_rack = span_of(wanted.data + LABEL_RACK.len, wanted.len - LABEL_RACK.len);
    return rack.len > 0 && span_equal(rack, wanted_rack);
}

#endif
