#include "server/core/request/audit_event.h"

#include "rpc/base/minmax.h"

/* Truncates [text] and, unless [texts] is NULL, copies it there at offset [*used]. */
static void copy_text(struct span *text, size_t max, uint8_t *texts, size_t *used)
{
    text->len = min(text->len, max);
    if (texts != NULL && text->len > 0) {
        text->data = memcpy(texts + *used, text->data, text->len);
    }
    *used += text->len;
}

static size_t copy_texts(struct audit_event *event, uint8_t *texts)
{
    struct span *names[] = {&event->claimed, &event->listener,      &event->client,
                            &event->action,  &event->resource_type, &event->resource};
    size_t used = 0;
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        copy_text(names[i], AUDIT_NAME_BYTES, texts, &used);
    }
    copy_text(&event->detail, AUDIT_MESSAGE_BYTES, texts, &used);
    copy_text(&event->why, AUDIT_MESSAGE_BYTES, texts, &used);
    return used;
}

size_t audit_event_bytes(const struct audit_event *event)
{
    struct audit_event copy = *event;
    return copy_texts(&copy, NULL);
}

struct audit_event audit_event_copy(const struct audit_event *event, uint8_t *texts)
{
    struct audit_event copy = *event;
    copy_texts(&copy, texts);
    return copy;
}
