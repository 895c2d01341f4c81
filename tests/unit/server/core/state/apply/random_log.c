#include "tests/unit/server/core/state/apply/random_log.h"

#include <stdio.h>

#include "server/core/state/records/record.h"
#include "server/core/state/topic/lineage.h"
#include "tests/unit/server/core/state/apply/random_log_consumer.h"

enum { GROUPS = 6, TOPICS = 4, MEMBERS = 40 };

void random_log_init(struct random_log *history, uint64_t seed)
{
    *history = (struct random_log){.random = seed, .term = 1, .stamp_ms = 1000000};
}

/* splitmix64 */
uint64_t random_log_random(struct random_log *history, uint64_t below)
{
    uint64_t z = history->random += UINT64_C(0x9e3779b97f4a7c15);
    z = (z ^ z >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    z = (z ^ z >> 27) * UINT64_C(0x94d049bb133111eb);
    return (z ^ z >> 31) % below;
}

/* Texts must live until the record is appended. */
struct texts {
    char bytes[4096];
    size_t used;
};

static struct span make_text(struct texts *texts, const char *kind, uint64_t n)
{
    char *at = texts->bytes + texts->used;
    int len = snprintf(at, sizeof texts->bytes - texts->used, "%s-%u", kind, (unsigned)n);
    texts->used += (size_t)len + 1;
    return span_of(at, (size_t)len);
}

/* Mostly a group that exists; NULL if there is none. */
static const struct group *pick_group(struct random_log *h, const struct state *state)
{
    uint64_t at = 0;
    const struct group *chosen = NULL;
    uint64_t skip = random_log_random(h, state_totals(state)->groups + 1);
    for (struct group_slot *slot; (slot = state_next_group(state, &at)) != NULL;) {
        chosen = slot->committed;
        if (skip-- == 0) {
            break;
        }
    }
    return chosen;
}

static uint64_t pick_topic(struct random_log *h, const struct state *state)
{
    uint64_t at = 0;
    uint64_t chosen = 1;
    uint64_t skip = random_log_random(h, state_totals(state)->topics + 1);
    for (const struct topic *topic; (topic = state_next_topic(state, &at)) != NULL;) {
        chosen = topic->id;
        if (skip-- == 0) {
            break;
        }
    }
    return chosen;
}

static struct record_member new_member(struct random_log *h,
                                       struct texts *texts,
                                       struct record_member_protocol *protocol)
{
    uint64_t n = random_log_random(h, MEMBERS);
    return (struct record_member){
        .member_id = make_text(texts, "member", n),
        .instance_id = n % 3 == 0 ? make_text(texts, "instance", n / 3) : SPAN_NULL,
        .client_id = SPAN_EMPTY,
        .client_host = SPAN_LITERAL("/::1"),
        .session_timeout_ms = (int32_t)random_log_random(h, 90000),
        .rebalance_timeout_ms = (int32_t)random_log_random(h, 90000),
        .joined_without_id = n % 2 == 0,
        .protocols = protocol,
        .protocols_count = 1,
    };
}

/* Some of the current members, unchanged or updated, and some new members. */
static int32_t choose_members(struct random_log *h,
                              const struct group *group,
                              struct texts *texts,
                              struct record_member_protocol *protocol,
                              struct record_member *members,
                              int32_t room)
{
    int32_t count = 0;
    for (int32_t i = 0; i < group->members_count && count < room; i++) {
        uint64_t fate = random_log_random(h, 4);
        if (fate != 0) {
            members[count] = new_member(h, texts, protocol);
            members[count].id = group->members[i]->id;
            members[count++].is_kept = fate != 1;
        }
    }
    for (uint64_t more = random_log_random(h, 16); more > 0 && count < room; more--) {
        members[count++] = new_member(h, texts, protocol);
    }
    return count;
}

static void put_generation(struct random_log *h, const struct group *group, struct buf *out)
{
    struct texts texts = {.used = 0};
    struct record_member_protocol protocol = {SPAN_LITERAL("range"),
                                              make_text(&texts, "meta", h->index)};
    struct record_member members[30];
    int32_t generation = group->generation + (int32_t)random_log_random(h, 6);
    bool is_emptied = random_log_random(h, 8) == 0;
    if (random_log_random(h, 3) == 0) {
        struct record_part unfinished = {group->id, h->index % 2 == 0, false, protocol.metadata};
        record_append(out, RECORD_PART, &unfinished);
    }
    struct record_generation record = {
        .group = group->id,
        .generation = generation,
        .protocol_type = SPAN_LITERAL("consumer"),
        .protocol_name = SPAN_LITERAL("range"),
        .members = members,
        .members_count = is_emptied ? 0 : choose_members(h, group, &texts, &protocol, members, 30),
    };
    record.leader = record.members_count > 0 ? members[0].member_id : SPAN_EMPTY;
    if (random_log_random(h, 5) != 0) {
        record_append(out, RECORD_GENERATION, &record);
    }
}

static void put_assignment(struct random_log *h, const struct group *group, struct buf *out)
{
    struct texts texts = {.used = 0};
    struct record_member_assignment list[60];
    int32_t count = 0;
    for (int32_t i = 0; i < group->members_count && count < 60; i++) {
        if (random_log_random(h, 5) != 0) {
            list[count].member = group->members[i]->id;
            list[count++].assignment = make_text(&texts, "own", random_log_random(h, 9));
        }
    }
    if (random_log_random(h, 4) != 0) {
        struct record_assignment record = {group->id, group->generation, list, count};
        record_append(out, RECORD_ASSIGNMENT, &record);
    }
}

static void put_member_change(struct random_log *h, const struct group *group, struct buf *out)
{
    struct texts texts = {.used = 0};
    if (group->members_count == 0) {
        return;
    }
    uint64_t chosen = group->members[random_log_random(h, (uint64_t)group->members_count)]->id;
    if (random_log_random(h, 2) == 0) {
        uint64_t ids[2] = {chosen, random_log_random(h, 50)};
        struct record_members_removed record = {group->id, ids, 2, CAUSE_LEAVE};
        record_append(out, RECORD_MEMBERS_REMOVED, &record);
        ids[0] = group->members[0]->id;
        struct record_members_late late = {group->id, group->generation, ids, 2, 5000};
        record_append(out, RECORD_MEMBERS_LATE, &late);
    } else {
        struct record_member_protocol protocol = {SPAN_LITERAL("range"), SPAN_LITERAL("m")};
        struct record_member member = new_member(h, &texts, &protocol);
        struct record_member_replaced record = {group->id, chosen, &member, 1};
        record_append(out, RECORD_MEMBER_REPLACED, &record);
    }
}

static void put_offsets(struct random_log *h,
                        const struct state *state,
                        const struct group *group,
                        struct buf *out)
{
    struct texts texts = {.used = 0};
    struct record_offset rows[8];
    for (size_t i = 0; i < 8; i++) {
        rows[i] = (struct record_offset){
            .partition = random_log_random(h, 40),
            .offset = (int64_t)random_log_random(h, 1000) - 1,
            .leader_epoch = (int64_t)random_log_random(h, 4) - 1,
            .commit_ms = random_log_random(h, 9) == 0 ? 77 : -1,
            .metadata =
                random_log_random(h, 2) == 0 ? SPAN_EMPTY : make_text(&texts, "note", h->index),
        };
        rows[i].is_finished = rows[i].offset % 5 == 0;
        rows[i].kind = (int8_t)(rows[i].offset % POSITION_KINDS);
    }
    uint64_t member = 0;
    int32_t generation = group->generation;
    if (group->members_count > 0 && random_log_random(h, 10) != 0) {
        const struct member *chosen =
            group->members[random_log_random(h, (uint64_t)group->members_count)];
        member = chosen->id;
        generation = chosen->consumer == NULL ? generation : chosen->consumer->epoch;
    }
    int32_t first = 1 + (int32_t)random_log_random(h, 4);
    struct record_topic_offsets topics[] = {
        {.topic = pick_topic(h, state), .offsets = rows, .offsets_count = first},
        {.topic = pick_topic(h, state),
         .offsets = rows + first,
         .offsets_count = (int32_t)random_log_random(h, 4)},
    };
    struct record_offsets record = {
        .group = group->id,
        .member = member,
        .generation = generation - (random_log_random(h, 10) == 0),
        .retention_ms = random_log_random(h, 5) == 0 ? 5000 : -1,
        .topics = topics,
        .topics_count = 2,
    };
    record_append(out, RECORD_OFFSETS, &record);
}

static void put_offsets_gone(struct random_log *h, const struct group *group, struct buf *out)
{
    struct record_expired_offset expired[4];
    uint64_t partitions[4];
    int32_t count = 0;
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    /* The order of a hash table may differ between replicas. */
    const struct offset_row **sorted = offsets_sorted(&group->offsets, &arena);
    while (count < 4 && count < (int32_t)group->offsets.count) {
        const struct offset_row *row = sorted[count];
        expired[count].topic = row->topic;
        expired[count].partition = (uint64_t)row->partition;
        expired[count].version = offset_row_version(row) - (random_log_random(h, 4) == 0);
        partitions[count] = (uint64_t)row->partition;
        count++;
    }
    arena_close(&arena);
    if (count == 0) {
        return;
    }
    if (random_log_random(h, 2) == 0) {
        struct record_offsets_deleted record = {group->id, expired[0].topic, partitions, count,
                                                .leaves_topic = count < 4};
        record_append(out, RECORD_OFFSETS_DELETED, &record);
    } else {
        struct record_offsets_expired record = {group->id, group->version, expired, count};
        record_append(out, RECORD_OFFSETS_EXPIRED, &record);
    }
}

/* Seals, splits, merges, reported ends and retirements, also of shards that are sealed or retired
 * already. */
static void put_shards(struct random_log *h, const struct topic *topic, struct buf *out)
{
    uint64_t count = (uint64_t)topic->partitions_count;
    struct record_shard_end ends[2];
    int32_t named = 1 + (int32_t)random_log_random(h, 2);
    for (int32_t i = 0; i < 2; i++) {
        ends[i].partition = random_log_random(h, count + (random_log_random(h, 8) == 0));
        ends[i].end = (int64_t)random_log_random(h, 30);
        ends[i].is_retired = ends[i].end % 10 == 9;
    }
    if (ends[1].partition < ends[0].partition) {
        struct record_shard_end first = ends[1];
        ends[1] = ends[0];
        ends[0] = first;
    }
    uint64_t kind = random_log_random(h, 4);
    if (kind == 0) {
        struct record_ends_reported record = {topic->id, ends, named};
        record_append(out, RECORD_ENDS_REPORTED, &record);
    } else if (kind == 1) {
        struct record_shard_seen seen[2];
        for (int32_t i = 0; i < 2; i++) {
            uint64_t p = ends[i].partition;
            seen[i].partition = p;
            seen[i].version = p < count ? lineage_shard(topic, (int32_t)p)->version : 0;
        }
        struct record_shards_retired record = {topic->id, seen, named};
        record_append(out, RECORD_SHARDS_RETIRED, &record);
    } else {
        int32_t children = kind == 2 ? 0 : 3 - named;
        struct record_shards_sealed record = {topic->id, ends, named, children};
        record_append(out, RECORD_SHARDS_SEALED, &record);
    }
}

/* A group's shard state. Records name children whether or not they are ready. */
static void put_group_shards(struct random_log *h,
                             const struct state *state,
                             const struct group *group,
                             struct buf *out)
{
    uint64_t picked = pick_topic(h, state);
    uint64_t kind = random_log_random(h, 6);
    if (kind == 0) {
        struct record_group_start record = {group->id, (int8_t)random_log_random(h, GROUP_STARTS)};
        record_append(out, RECORD_GROUP_START, &record);
    } else if (kind < 3) {
        struct record_offset offset = {.partition = random_log_random(h, 4), .offset = 5};
        struct record_topic_start start = {.topic = picked,
                                           .first = random_log_random(h, 2),
                                           .is_latest = kind == 1,
                                           .offsets = &offset,
                                           .offsets_count = 1};
        struct record_topics_started record = {group->id, &start, 1};
        record_append(out, RECORD_TOPICS_STARTED, &record);
    } else {
        struct record_range ranges[64];
        struct record_shards_granted record = {group->id, group->generation, ranges, 0};
        for (uint64_t i = 0; i < 64; i++) {
            if (random_log_random(h, 4) > 0) {
                ranges[record.shards_count++] = (struct record_range){picked, i, 1};
            }
        }
        record.epoch += (int32_t)random_log_random(h, 3);
        record_append(out, RECORD_SHARDS_GRANTED, &record);
    }
}

static void put_topic_change(struct random_log *h, const struct state *state, struct buf *out)
{
    struct texts texts = {.used = 0};
    uint64_t kind = random_log_random(h, 10);
    uint64_t picked = pick_topic(h, state);
    const struct topic *topic = state_topic_by_id(state, picked);
    if (kind >= 6 && topic != NULL) {
        put_shards(h, topic, out);
    } else if (kind == 0) {
        struct record_topic_deleted record = {picked};
        record_append(out, RECORD_TOPIC_DELETED, &record);
    } else if (kind < 3) {
        struct record_topic_grown record = {picked, (int32_t)random_log_random(h, 60)};
        record_append(out, RECORD_TOPIC_GROWN, &record);
    } else {
        struct record_topic_created record = {
            .name = make_text(&texts, "topic", random_log_random(h, TOPICS)),
            .partitions = (int32_t)random_log_random(h, 40),
        };
        for (size_t i = 0; i < sizeof record.uuid.bytes; i++) {
            record.uuid.bytes[i] = (uint8_t)random_log_random(h, 256);
        }
        record_append(out, RECORD_TOPIC_CREATED, &record);
    }
}

static void put_node(struct random_log *h, struct buf *out)
{
    struct texts texts = {.used = 0};
    struct buf registration = BUF_EMPTY;
    struct node_listener listener = {SPAN_LITERAL("PLAINTEXT"), make_text(&texts, "host", h->index),
                                     (int32_t)random_log_random(h, 65536), 0, 0};
    struct node node = {.listeners = &listener, .listeners_count = 1};
    node_encode_registration(&node, &registration);
    struct record_node record = {1 + random_log_random(h, 5), buf_span(&registration)};
    record_append(out, RECORD_NODE, &record);
    buf_close(&registration);
}

static void put_pending(struct random_log *h, const struct group *group, struct buf *out)
{
    struct texts texts = {.used = 0};
    struct span name = make_text(&texts, "member", random_log_random(h, MEMBERS));
    if (random_log_random(h, 3) != 0) {
        struct record_member_pending record = {group->id, name, 6000};
        record_append(out, RECORD_MEMBER_PENDING, &record);
    } else {
        struct record_pending_removed record = {group->id, &name, 1};
        record_append(out, RECORD_PENDING_REMOVED, &record);
    }
}

/* Deletes, unlists or expires some of two [names] and four [partitions]. */
static void put_removal(struct random_log *h,
                        const struct topic *topic,
                        struct span *names,
                        uint64_t *partitions,
                        struct buf *out)
{
    uint64_t kind = random_log_random(h, 4);
    int64_t leader_time_ms = (int64_t)random_log_random(h, 1000);
    if (kind < 2) {
        struct record_shards_deleted record = {
            .topic = topic->id, .names = names, .names_count = 2, .is_forced = kind == 0};
        record_append(out, RECORD_SHARDS_DELETED, &record);
    } else if (kind == 2) {
        struct record_shards_unlisted record = {
            .topic = topic->id, .names = names, .names_count = 2, .leader_time_ms = leader_time_ms};
        record_append(out, RECORD_SHARDS_UNLISTED, &record);
    } else {
        struct record_unlisted_expired record = {
            .topic = topic->id,
            .partitions = partitions,
            .partitions_count = 4,
            .leader_time_ms = leader_time_ms,
            .if_version = topic->shards_version + random_log_random(h, 4) / 3,
        };
        record_append(out, RECORD_UNLISTED_EXPIRED, &record);
    }
}

/* Creates and deletes named shards in a separate topic, regardless of their phase. */
static void put_names(struct random_log *h,
                      const struct state *state,
                      const struct group *group,
                      struct buf *out)
{
    struct texts texts = {.used = 0};
    const struct topic *topic = state_topic(state, SPAN_LITERAL("named"));
    uint64_t kind = topic == NULL ? 0 : random_log_random(h, 6);
    struct span names[2];
    uint64_t partitions[4];
    for (int i = 0; i < 4; i++) {
        names[i / 2] = make_text(&texts, "shard", random_log_random(h, 12));
        partitions[i] = random_log_random(h, 12);
    }
    if (kind < 2) {
        int32_t weight = (int32_t)random_log_random(h, 4) - 1;
        struct record_shards_named record = {
            .topic = SPAN_LITERAL("named"),
            .uuid = {{1}},
            .creator = 7,
            .growth = 1 + (int32_t)kind,
            .weight = weight,
            .names = names,
            .names_count = 2,
        };
        struct span parents[3];
        for (int i = 0; i < 3; i++) {
            parents[i] = make_text(&texts, "shard", random_log_random(h, 12));
        }
        struct shard_declaration declarations[2] = {0};
        record.declarations = declarations;
        record.declarations_count = 2 * (int32_t)random_log_random(h, 2);
        for (int i = 0; i < record.declarations_count; i++) {
            declarations[i].is_stream = random_log_random(h, 4) > 0;
            declarations[i].parents = &parents[i];
            declarations[i].parents_count = (int32_t)random_log_random(h, 3);
        }
        static const char *const lists[] = {NULL, "", "", "gpu", "eu,gpu", "us", "a,,b"};
        struct shard_requirement requirements[2];
        record.requirements = requirements;
        record.requirements_count = 2 * (int32_t)random_log_random(h, 2);
        for (int i = 0; i < record.requirements_count; i++) {
            requirements[i].labels = span_from_cstr(lists[random_log_random(h, 7)]);
        }
        record_append(out, RECORD_SHARDS_NAMED, &record);
    } else if (kind == 2) {
        put_removal(h, topic, names, partitions, out);
    } else if (kind < 5) {
        record_append(out, RECORD_SHARDS_CLEARED,
                      &(struct record_shards_cleared){group->id, topic->id, partitions, 4});
        record_append(out, RECORD_SHARDS_FREED,
                      &(struct record_shards_freed){topic->id, partitions, 4});
    } else {
        struct record_shard_end parent = {.partition = partitions[0], .end = 9};
        record_append(out, RECORD_SHARDS_RESHARDED,
                      &(struct record_shards_resharded){topic->id, &parent, 1, names, 2, 0});
    }
}

static void put_one(struct random_log *h, const struct state *state, struct buf *out)
{
    struct texts texts = {.used = 0};
    const struct group *group = pick_group(h, state);
    uint64_t kind = random_log_random(h, 108);
    if (group != NULL && kind >= 100) {
        put_names(h, state, group, out);
    } else if (group == NULL || kind < 6) {
        struct record_group_created record = {
            .name = make_text(&texts, "group", random_log_random(h, GROUPS))};
        record_append(out, RECORD_GROUP_CREATED, &record);
    } else if (kind < 16) {
        put_topic_change(h, state, out);
    } else if (kind < 18) {
        put_node(h, out);
    } else if (kind < 22) {
        put_group_shards(h, state, group, out);
    } else if (group->consumer != NULL && kind < 80) {
        random_log_consumer_next(h, state, group, out);
    } else if (kind < 28) {
        put_pending(h, group, out);
    } else if (kind < 38) {
        put_generation(h, group, out);
    } else if (kind < 48) {
        put_assignment(h, group, out);
    } else if (kind < 54) {
        put_member_change(h, group, out);
    } else if (kind < 60) {
        put_offsets_gone(h, group, out);
    } else if (kind >= 95) {
        random_log_consumer_begin(h, group, out);
    } else if (kind < 62) {
        struct record_group_deleted record = {group->id, kind == 60};
        record_append(out, RECORD_GROUP_DELETED, &record);
    } else {
        put_offsets(h, state, group, out);
    }
}

void random_log_next(struct random_log *history, const struct state *state, struct buf *records)
{
    history->index += 1;
    history->stamp_ms += (int64_t)random_log_random(history, 50);
    history->term += random_log_random(history, 20) == 0;
    for (uint64_t n = random_log_random(history, 4); n > 0; n--) {
        put_one(history, state, records);
    }
}

int random_log_step(struct random_log *history, struct state *state, struct buf *records)
{
    struct buf own = BUF_EMPTY;
    random_log_next(history, state, &own);
    int count = state_apply(state, history->index, history->term, history->stamp_ms, buf_span(&own),
                            NULL, 0);
    if (records != NULL) {
        buf_append(records, own.data, own.len);
    }
    buf_close(&own);
    return count;
}
