#include "server/core/facts/consumer_owners.h"

#include <stdlib.h>
#include <string.h>

#include "rpc/buf.h"
#include "rpc/ensure.h"
#include "server/core/store/editions.h"
#include "server/core/store/key.h"
#include "server/core/store/table.h"

struct row {
    uint64_t topic;
    uint64_t *members;
    int32_t count; /* of members */
    int32_t held;  /* how many of them are not 0 */
    size_t place;  /* in rows */
};

struct consumer_owners {
    struct table by_topic;
    struct row **rows; /* in no order */
    size_t count;
    size_t cap;
    struct buf noted; /* struct run */
};

struct consumer_owners *consumer_owners_new(void)
{
    return memory_new(sizeof(struct consumer_owners));
}

void consumer_owners_free(struct consumer_owners *owners)
{
    if (owners == NULL) {
        return;
    }
    for (size_t i = 0; i < owners->count; i++) {
        free(owners->rows[i]->members);
        free(owners->rows[i]);
    }
    free(owners->rows);
    buf_close(&owners->noted);
    table_close(&owners->by_topic);
    free(owners);
}

static bool has_topic(const void *item, const void *key)
{
    return ((const struct row *)item)->topic == *(const uint64_t *)key;
}

static struct row *find_row(const struct consumer_owners *owners, uint64_t topic)
{
    return owners == NULL ? NULL
                          : table_find(&owners->by_topic, key_hash_id(topic), has_topic, &topic);
}

static struct row *add_row(struct consumer_owners *owners, uint64_t topic)
{
    if (owners->count == owners->cap) {
        owners->cap = owners->cap == 0 ? 4 : 2 * owners->cap;
        owners->rows = memory_resize(owners->rows, owners->cap * sizeof(struct row *));
    }
    struct row *row = memory_new(sizeof *row);
    row->topic = topic;
    row->place = owners->count;
    owners->rows[owners->count++] = row;
    table_put(&owners->by_topic, key_hash_id(topic), row);
    return row;
}

static void remove_row(struct consumer_owners *owners, struct row *row)
{
    table_remove(&owners->by_topic, key_hash_id(row->topic), row);
    struct row *last = owners->rows[--owners->count];
    owners->rows[row->place] = last;
    last->place = row->place;
    free(row->members);
    free(row);
}

struct consumer_owners_row consumer_owners_row(const struct consumer_owners *owners, uint64_t topic)
{
    const struct row *row = find_row(owners, topic);
    return row == NULL ? (struct consumer_owners_row){NULL, 0}
                       : (struct consumer_owners_row){row->members, row->count};
}

uint64_t consumer_owners_find(const struct consumer_owners *owners,
                              uint64_t topic,
                              int32_t partition)
{
    struct consumer_owners_row row = consumer_owners_row(owners, topic);
    return partition >= 0 && partition < row.count ? row.members[partition] : 0;
}

int64_t consumer_owners_count(const struct consumer_owners *owners)
{
    int64_t count = 0;
    for (size_t i = 0; i < owners->count; i++) {
        count += owners->rows[i]->held;
    }
    return count;
}

/* Makes room for half as much again as is needed, so that not every further partition costs a copy.
 */
static void make_room(struct row *row, int32_t needed)
{
    if (needed <= row->count) {
        return;
    }
    int32_t count = row->count == 0 ? needed : needed + needed / 2;
    row->members = memory_resize(row->members, (size_t)count * sizeof *row->members);
    memset(row->members + row->count, 0, (size_t)(count - row->count) * sizeof *row->members);
    row->count = count;
}

void consumer_owners_move(struct consumer_owners *owners,
                          const struct held_run *run,
                          uint64_t from,
                          uint64_t to)
{
    struct row *row = find_row(owners, run->topic);
    row = row == NULL ? add_row(owners, run->topic) : row;
    make_room(row, run->first + run->count);
    for (int32_t p = run->first; p < run->first + run->count; p++) {
        ensure(row->members[p] == from); /* promise 3 */
        row->members[p] = to;
    }
    row->held += (to != 0) * run->count;
    row->held -= (from != 0) * run->count;
    if (row->held == 0) {
        remove_row(owners, row);
    }
}

void consumer_owners_note(struct consumer_owners *owners, struct run run)
{
    buf_append(&owners->noted, &run, sizeof run);
}

const struct run *consumer_owners_noted(const struct consumer_owners *owners, size_t *count)
{
    *count = owners->noted.len / sizeof(struct run);
    return (const void *)owners->noted.data;
}

void consumer_owners_clear_noted(struct consumer_owners *owners)
{
    buf_close(&owners->noted);
}

uint64_t *consumer_owners_topics(const struct consumer_owners *owners,
                                 struct arena *arena,
                                 size_t *count)
{
    uint64_t *topics = arena_alloc_raw(arena, owners->count * sizeof *topics);
    for (size_t i = 0; i < owners->count; i++) {
        topics[i] = owners->rows[i]->topic;
    }
    *count = owners->count;
    return topics;
}
