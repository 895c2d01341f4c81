#include "server/admin/routes/placement_fields.h"

#include "server/core/state/group/group_policy.h"
#include "server/core/state/group/rebalance_history.h"
#include "server/core/view/member_view.h"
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

int32_t placement_fields_set_standbys(struct buf *out,
                                      const struct group_slot *slot,
                                      uint64_t topic,
                                      int32_t partition)
{
    const struct group *group = slot->committed;
    if (group_policy_setting(group, GROUP_SETTING_STANDBYS, 0) == 0) {
        return 0;
    }
    json_writer_set_array(out, "standby_members");
    for (int32_t i = 0; i < group->members_count; i++) {
        const struct member *member = group->members[i];
        struct standby_view view = member_view_standby(slot, member);
        if (ranges_find(view.shards.ranges, view.shards.count, topic, partition) == nullptr) {
            continue;
        }
        const struct range *copy =
            ranges_find(view.ready.ranges, view.ready.count, topic, partition);
        json_writer_begin_object(out);
        json_writer_set_text(out, "display_name", rebalance_history_recorded_name(member));
        json_writer_set_text(out, "member_id", member->member_id);
        json_writer_set_bool(out, "ready", copy != nullptr);
        json_writer_end_object(out);
    }
    json_writer_end_array(out);
    return group->members_count;
}
