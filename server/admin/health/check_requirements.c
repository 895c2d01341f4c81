/* Finds requirements that no member meets, that a group does not follow, or that void a pin. */

#include "server/admin/health/check.h"
#include "server/core/state/group/group_policy.h"

constexpr int32_t MASKS_PER_STEP = 64;

void check_requirements_topic(struct check *check, const struct topic_track *track)
{
    check->has_offers = false;
    const struct group *group = check->slot->committed;
    const struct topic *topic = state_topic_by_id(check->state, track->id);
    if (topic == nullptr || !track->is_subscribed || !group_requirements_apply(group, topic)) {
        return;
    }
    if (group->consumer == nullptr) {
        check->unfollowed_topic = topic->id;
    } else {
        check_find_offers(check, topic);
        check->has_offers = true;
    }
}

static void describe_missing(struct finding *finding, const struct offers *offers, uint64_t missing)
{
    struct span labels[LIMIT_TOPIC_LABELS];
    int32_t count = offers_list(offers, missing, labels);
    bool is_combination = count > 1 && (missing & ~offers->any) == 0;
    const char *separator = is_combination ? " together with " : " or ";
    struct buf text = BUF_EMPTY;
    for (int32_t i = 0; i < count; i++) {
        if (i > 0) {
            buf_append(&text, separator, strlen(separator));
        }
        buf_append(&text, labels[i].data, labels[i].len);
    }
    finding_set_detail(finding, "no available member has %.*s", (int)text.len,
                       (const char *)text.data);
    buf_close(&text);
}

bool check_requirements_shard(struct check *check,
                              const struct topic *topic,
                              const struct sample *sample)
{
    const struct offers *offers = check->offers;
    uint64_t required = requirements_of(topic, sample->partition);
    if (!check->has_offers || required == 0 || !offers_are_current(offers, topic)) {
        return false;
    }
    check->yield->steps += offers->count / MASKS_PER_STEP;
    uint64_t missing =
        offers_missing(offers, check->slot->committed, topic, sample->partition, required);
    if (missing == 0) {
        return false;
    }

    /* The only member with a label may be restarting. */
    if (check_lasts(check, FINDING_MISSING_LABEL, sample->track->status_ms, check->threshold_ms)) {
        bool is_first = check_report(check, FINDING_MISSING_LABEL, sample);
        if (is_first) {
            describe_missing(&check->findings[FINDING_MISSING_LABEL], offers, missing);
        }
    }
    return true;
}

/* A group that can become server-assigned needs a rebalance for that. */
static void check_unfollowed(struct check *check)
{
    struct group_track *track = check->track;
    if (check->unfollowed_topic == 0) {
        track->followed_ms = track->now_ms;
        return;
    }
    const struct topic *topic = state_topic_by_id(check->state, check->unfollowed_topic);
    if (topic == nullptr) {
        return;
    }
    if (check_lasts(check, FINDING_REQUIREMENTS_IGNORED, track->followed_ms, check->brief_ms)) {
        struct finding *finding = &check->findings[FINDING_REQUIREMENTS_IGNORED];
        finding->count = 1;
        finding->topic = topic->id;
        finding_set_detail(finding, "shards of %.*s may run on members that lack their labels",
                           (int)topic->name.len, (const char *)topic->name.data);
    }
}

static void check_pin(struct check *check, const struct policy_rule *pin)
{
    const struct group *group = check->slot->committed;
    const struct topic *topic = state_topic_by_id(check->state, pin->subject);
    const struct member *member = group_policy_member(group, pin->text);
    if (topic == nullptr || member == nullptr || member->consumer == nullptr) {
        return;
    }
    uint64_t lacking =
        group_requirements_lacking(group, member, topic) & requirements_of(topic, pin->partition);
    if (lacking == 0) {
        return;
    }

    struct finding *finding = &check->findings[FINDING_PIN_IGNORED];
    if (finding->count == 0) {
        struct span labels[LIMIT_TOPIC_LABELS];
        requirements_list(topic, lacking, labels);
        finding_set_detail(finding, "the member lacks %.*s", (int)labels[0].len,
                           (const char *)labels[0].data);
        /* The command removes one pin. Successive checks name the others. */
        finding_add_shard(finding, topic->id, pin->partition);
        finding_add_member(finding, member->id);
    }
    finding->count++;
}

void check_requirements(struct check *check)
{
    check_unfollowed(check);

    /* The policy may change during a yield, so each step finds the pins anew. */
    for (int32_t i = 0; i < group_policy_rules(check->slot->committed, POLICY_PIN).count; i++) {
        check_pin(check, &group_policy_rules(check->slot->committed, POLICY_PIN).at[i]);
        check_step(check, 0);
    }
}
