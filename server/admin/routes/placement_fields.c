#include "server/admin/routes/placement_fields.h"

#include "server/http/json/json_writer.h"

static void set_texts(struct buf *out, const char *name, const struct span *texts, int32_t count)
{
    json_writer_set_array(out, name);
    for (int32_t i = 0; i < count; i++) {
        json_writer_text(out, texts[i]);
    }
    json_writer_end_array(out);
}

void placement_fields_set_requires(struct buf *out, const struct topic *topic, int32_t partition)
{
    uint64_t mask = requirements_of(topic, partition);
    if (mask != 0) {
        struct span labels[LIMIT_TOPIC_LABELS];
        int32_t count = requirements_list(topic, mask, labels);
        set_texts(out, "requires", labels, count);
    }
}

void placement_fields_set_missing(struct buf *out, const struct offers *offers, uint64_t missing)
{
    if (missing != 0) {
        struct span labels[LIMIT_TOPIC_LABELS];
        int32_t count = offers_list(offers, missing, labels);
        set_texts(out, "missing_labels", labels, count);
    }
}

void placement_fields_set_labels(struct buf *out, struct span list)
{
    if (list.len == 0) {
        return;
    }
    json_writer_set_array(out, "labels");
    struct span label;
    while (label_list_next(&list, &label)) {
        json_writer_text(out, label);
    }
    json_writer_end_array(out);
}
