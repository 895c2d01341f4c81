#include "server/core/group/consumer/subscription/child_grants.h"

void child_grants_close(struct child_grants *grants)
{
    buf_close(&grants->topics);
    buf_close(&grants->children);
}

bool child_grants_is_empty(const struct child_grants *grants)
{
    return grants->topics.len + grants->children.len == 0;
}

void child_grants_add_topic(struct child_grants *grants, struct new_topic_start topic)
{
    buf_close(&grants->children);
    buf_append(&grants->topics, &topic, sizeof topic);
}

void child_grants_add_child(struct child_grants *grants, uint64_t topic, int32_t child)
{
    struct buf *children = &grants->children;
    if (children->len > 0) {
        struct range *last = (void *)(children->data + children->len - sizeof *last);
        if (last->topic == topic && last->first + last->count == child) {
            last->count++;
            return;
        }
    }
    if (grants->topics.len == 0) {
        buf_append(children, &(struct range){topic, child, 1}, sizeof(struct range));
    }
}

struct ranges child_grants_children(const struct child_grants *grants)
{
    return (struct ranges){(const void *)grants->children.data,
                           (int32_t)(grants->children.len / sizeof(struct range))};
}
