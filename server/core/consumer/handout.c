#include "server/core/consumer/handout.h"

#include "server/core/facts/lineage.h"
#include "server/core/facts/state.h"
#include "server/core/records/record.h"

/* A new topic, or its children among the 64 partitions from [first] on. */
struct entry {
    uint64_t topic;
    uint64_t bits;
    int32_t first;
};

static size_t count_of(const struct handout *handout)
{
    return handout->entries.len / sizeof(struct entry);
}

static struct entry *entry_at(const struct handout *handout, size_t at)
{
    return (struct entry *)(void *)handout->entries.data + at;
}

void handout_close(struct handout *handout)
{
    buf_close(&handout->entries);
    *handout = (struct handout){0};
}

bool handout_is_empty(const struct handout *handout)
{
    return handout->taken == count_of(handout);
}

/* ---- Adding ---- */

void handout_add_topic(struct handout *handout, uint64_t topic)
{
    if (!handout->passes) {
        handout_close(handout);
        handout->passes = true;
    }
    buf_append(&handout->entries, &(struct entry){.topic = topic}, sizeof(struct entry));
}

void handout_add_child(struct handout *handout, uint64_t topic, int32_t child)
{
    if (handout->passes) {
        return;
    }
    struct entry entry = {topic, UINT64_C(1) << child % 64, child - child % 64};
    struct entry *last = count_of(handout) == 0 ? NULL : entry_at(handout, count_of(handout) - 1);
    if (last != NULL && last->topic == topic && last->first == entry.first) {
        last->bits |= entry.bits;
    } else {
        buf_append(&handout->entries, &entry, sizeof entry);
    }
    handout->children++;
}

/* ---- Taking ---- */

struct taking {
    struct handout *handout;
    const struct group *group;
    struct arena *arena;
    struct handout_portion *portion;
    int32_t cost;         /* in partitions that apply goes over */
    int32_t looked;       /* children */
    uint64_t *partitions; /* of all records */
    int32_t partitions_count;
};

static bool goes_on(const struct taking *taking)
{
    return !handout_is_empty(taking->handout) && taking->cost < LIMIT_PARTITIONS &&
           taking->looked < LIMIT_HANDED_SHARDS;
}

static void add_record(struct handout_portion *portion, uint64_t topic, int32_t children)
{
    portion->of[portion->count].topic = topic;
    portion->of[portion->count++].children = children;
}

static void take_topic(struct taking *taking, const struct topic *topic)
{
    taking->handout->taken++;
    if (group_shards_is_new_to(taking->group, topic->id)) {
        struct record_shards_passed record = {.group = taking->group->id, .topic = topic->id};
        record_append(&taking->portion->records, RECORD_SHARDS_PASSED, &record);
        add_record(taking->portion, topic->id, 0);
        taking->cost += topic->lineage == NULL ? 0 : topic->partitions_count;
    }
}

/* A child of an earlier portion has been handed out by now, or else its descendants are left out
 * here. So apply need not look at ancestors beyond the record. */
static void take_children(struct taking *taking, const struct topic *topic)
{
    struct handout *handout = taking->handout;
    uint64_t *ready = lineage_new_bits(topic, taking->arena);
    struct entry *entry = entry_at(handout, handout->taken);
    int32_t before = taking->partitions_count;
    int32_t first = entry->first;
    int32_t child;
    do {
        child = entry->first + __builtin_ctzll(entry->bits);
        if (lineage_is_ready(taking->group, topic, child, ready)) {
            lineage_mark(ready, child);
            taking->partitions[taking->partitions_count++] = (uint64_t)child;
        }
        taking->looked++;
        entry->bits &= entry->bits - 1;
        handout->taken += entry->bits == 0;
        entry = entry_at(handout, handout->taken);
    } while (goes_on(taking) && entry->topic == topic->id);
    taking->cost += child - first;
    if (taking->partitions_count > before) {
        add_record(taking->portion, topic->id, taking->partitions_count - before);
    }
}

static void write_children(const struct taking *taking, int32_t epoch)
{
    struct handout_portion *portion = taking->portion;
    struct record_shards_handed_out record = {
        .group = taking->group->id, .epoch = epoch, .partitions = taking->partitions};
    for (int32_t i = 0; i < portion->count; i++) {
        record.topic = portion->of[i].topic;
        record.partitions_count = portion->of[i].children;
        record_append(&portion->records, RECORD_SHARDS_HANDED_OUT, &record);
        record.partitions += record.partitions_count;
    }
}

void handout_take(struct handout *handout,
                  const struct state *state,
                  const struct group *group,
                  int32_t last_epoch,
                  struct arena *arena,
                  struct handout_portion *portion)
{
    struct taking taking = {.handout = handout, .group = group, .arena = arena, .portion = portion};
    taking.partitions = arena_alloc_raw(arena, LIMIT_HANDED_SHARDS * sizeof *taking.partitions);
    portion->records = BUF_EMPTY;
    portion->count = 0;
    for (; goes_on(&taking); taking.cost += HANDOUT_TOPIC_COST) {
        const struct topic *topic =
            state_topic_by_id(state, entry_at(handout, handout->taken)->topic);
        if (topic == NULL) {
            handout->taken++;
        } else if (handout->passes) {
            take_topic(&taking, topic);
        } else {
            take_children(&taking, topic);
        }
    }
    if (!handout->passes) {
        write_children(&taking, handout_is_empty(handout) ? last_epoch : group->generation);
    }
    if (handout_is_empty(handout)) {
        handout_close(handout);
    }
}
