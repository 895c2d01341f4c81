/* Marks each shard and member with the worst finding that names it. A finding lists only a few
 * examples, but the lists of the API must lead to all that are affected.
 *
 * A later stage may still withdraw a finding. So the stages only collect codes, and the marks are
 * chosen at the end. Until then, readers see those of the previous check. */

#include "server/admin/health/check.h"

enum { SHARDS_PER_STEP = 16 };

static_assert(FINDING_CODES <= 64, "a set of findings has one bit for each code");

static uint64_t bit_of(enum finding_code code)
{
    return UINT64_C(1) << code;
}

bool check_names(uint64_t named_by, enum finding_code code)
{
    return (named_by & bit_of(code)) != 0;
}

static void note_shard(struct check *check, enum finding_code code, struct range shard)
{
    struct topic_track *topic = sorted_array_find(&check->track->topics, shard.topic);
    bool is_tracked = topic != NULL && shard.first >= 0 && shard.first < topic->count;
    if (is_tracked) {
        topic->shards[shard.first].named_by |= bit_of(code);
    }
}

static void note_member(struct check *check, enum finding_code code, uint64_t id)
{
    struct member_health *member = member_health_find(&check->result.members, id);
    if (member != NULL) {
        member->named_by |= bit_of(code);
    }
}

void check_name_shard(struct check *check,
                      enum finding_code code,
                      uint64_t topic,
                      int32_t partition)
{
    finding_add_shard(&check->findings[code], topic, partition);
    note_shard(check, code, (struct range){topic, partition, 1});
}

void check_name_member(struct check *check, enum finding_code code, uint64_t member)
{
    finding_add_member(&check->findings[code], member);
    note_member(check, code, member);
}

/* Among equally severe findings the first wins, because causes precede their symptoms. */
static struct finding_mark choose_mark(uint64_t codes)
{
    struct finding_mark worst = FINDING_NO_MARK;
    for (enum finding_code code = 0; codes != 0; code++) {
        enum severity severity = finding_kinds[code].severity;
        if ((codes & bit_of(code)) != 0 && severity > worst.severity) {
            worst = (struct finding_mark){.code = (uint8_t)code, .severity = (uint8_t)severity};
        }
        codes &= ~bit_of(code);
    }
    return worst;
}

/* `backing_off` starts over at each shard with more strikes. It has thereby dropped all shards that
 * were checked before the one that is now its first. */
static bool is_dropped_by_backing_off(const struct check *check, uint64_t topic, int32_t partition)
{
    struct range first = check->findings[FINDING_BACKING_OFF].shards[0];
    return topic < first.topic || (topic == first.topic && partition < first.first);
}

static void mark_shards(struct check *check, struct topic_track *topic, uint64_t standing)
{
    for (int32_t i = 0; i < topic->count; i++) {
        struct shard_track *shard = &topic->shards[i];
        uint64_t codes = shard->named_by & standing;
        if (is_dropped_by_backing_off(check, topic->id, i)) {
            codes &= ~bit_of(FINDING_BACKING_OFF);
        }
        shard->mark = choose_mark(codes);
        shard->named_by = 0;
        if (i % SHARDS_PER_STEP == 0) {
            check_step(check, 0);
        }
    }
}

void check_marks(struct check *check)
{
    /* The findings that will be published, and have not withdrawn their shards or their members. */
    uint64_t about_shards = 0;
    uint64_t about_members = 0;
    for (enum finding_code code = 0; code < FINDING_CODES; code++) {
        const struct finding *finding = &check->findings[code];
        if (finding->count == 0 || check->is_disabled[code]) {
            continue;
        }
        /* A finding that has nothing but its examples adds them directly. */
        for (int32_t i = 0; i < finding->shards_count; i++) {
            note_shard(check, code, finding->shards[i]);
            about_shards |= bit_of(code);
        }
        for (int32_t i = 0; i < finding->members_count; i++) {
            note_member(check, code, finding->members[i]);
            about_members |= bit_of(code);
        }
    }

    uint64_t at = 0;
    struct topic_track *topic;
    while ((topic = sorted_array_next(&check->track->topics, &at)) != NULL) {
        mark_shards(check, topic, about_shards);
    }
    for (int32_t i = 0; i < check->result.members.count; i++) {
        struct member_health *member = &check->result.members.at[i];
        member->mark = choose_mark(member->named_by & about_members);
        check_step(check, 0);
    }
}
