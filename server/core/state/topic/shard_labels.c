#include "server/core/state/topic/shard_labels.h"

#include "rpc/base/ensure.h"
#include "rpc/base/memory.h"
#include "server/core/containers/hash.h"
#include "server/core/containers/key_hash.h"
#include "server/core/limits.h"
#include "server/core/state/row_hash.h"
#include "server/core/state/topic/topic.h"

static_assert(LIMIT_SHARD_NAME_BYTES <= UINT8_MAX, "packed_label.len holds a name's length");
static_assert(PAGE_LABELS == 64, "label_page_ref.live has a bit for each label");

static size_t size_of(int32_t pages_count)
{
    return sizeof(struct shard_labels) + (size_t)pages_count * sizeof(struct label_page_ref);
}

/* Distinguishes the hash of a named topic without names from that of a numbered topic. */
static uint64_t first_hash(const struct topic *topic)
{
    return hash_end(hash_word(hash_begin(ROW_HASH_NAMED_TOPIC), topic->id));
}

static struct span text_of(const struct shard_label *label)
{
    return label->phase == SHARD_VACANT ? label->former_name : label->name;
}

static uint64_t hash_of(const struct topic *topic,
                        int32_t partition,
                        const struct shard_label *label)
{
    bool was_never_used =
        label->phase == SHARD_VACANT && label->from_ms == 0 && label->former_name.len == 0;
    if (was_never_used) {
        return 0; /* so new, unused numbers do not change the hash */
    }
    uint64_t hash = hash_begin(ROW_HASH_SHARD_LABEL);
    hash = hash_word(hash, topic->id);
    hash = hash_word(hash, (uint64_t)partition << 8 | label->phase);
    hash = hash_word(hash, (uint32_t)label->weight);
    hash = hash_word(hash, (uint64_t)label->from_ms);
    if (label->phase == SHARD_UNLISTED) {
        hash = hash_word(hash, (uint64_t)label->unlisted_ms);
    }
    hash = hash_span(hash, text_of(label));
    return hash_end(hash);
}

/* Adds a partition's label to the sums, or subtracts it ([sign] -1). */
static void count(struct shard_labels *sums, const struct topic *topic, int32_t partition, int sign)
{
    struct shard_label label = shard_names_label(topic, partition);
    if (label.phase == SHARD_LIVE) {
        sums->counts.live += sign;
    }
    if (label.phase == SHARD_UNLISTED) {
        sums->counts.unlisted += sign;
    }
    if (label.phase == SHARD_ENDING) {
        sums->counts.ending += sign;
    }
    if (label.weight > 0) {
        sums->counts.weighted += sign;
    }
    if (label.former_name.len > 0) {
        sums->counts.former_names += sign;
    }
    sums->counts.name_bytes += sign * (int64_t)text_of(&label).len;
    sums->hash += (uint64_t)(int64_t)sign * hash_of(topic, partition, &label);
}

void shard_labels_grow(const struct cow *cow, struct topic *topic)
{
    int32_t pages_count = (topic->partitions_count + PAGE_LABELS - 1) / PAGE_LABELS;
    struct shard_labels *labels = memory_resize(topic->labels, size_of(pages_count));
    if (topic->labels == NULL) {
        *labels = (struct shard_labels){.hash = first_hash(topic)};
    }
    while (labels->pages_count < pages_count) {
        struct label_page *page = memory_new(sizeof *page);
        page->cow_epoch = cow->current;
        labels->pages[labels->pages_count++] = (struct label_page_ref){.page = page};
    }
    topic->labels = labels;
}

/* ---- One label ---- */

static int64_t find_reusable_ms(const struct label_page *page)
{
    int64_t min_ms = INT64_MAX;
    for (int i = 0; i < PAGE_LABELS; i++) {
        if (page->labels[i].phase == SHARD_VACANT && page->labels[i].from_ms < min_ms) {
            min_ms = page->labels[i].from_ms;
        }
    }
    return min_ms;
}

/* Removes a label's name from the page's text and appends [name]. Returns the reallocated page. */
static struct label_page *rename_label(struct label_page *page, int32_t line, struct span name)
{
    struct packed_label old = page->labels[line];
    if (old.len > 0) {
        page->text_len -= old.len;
        memmove(page->text + old.at, page->text + old.at + old.len, page->text_len - old.at);
        for (int i = 0; i < PAGE_LABELS; i++) {
            uint16_t at = page->labels[i].at;
            if (at > old.at) {
                page->labels[i].at = (uint16_t)(at - old.len);
            }
        }
    }

    page = memory_resize(page, sizeof *page + page->text_len + name.len);
    page->labels[line].at = (uint16_t)(name.len > 0 ? page->text_len : 0);
    page->labels[line].len = (uint8_t)name.len;
    if (name.len > 0) {
        memcpy(page->text + page->text_len, name.data, name.len);
        page->text_len += (uint32_t)name.len;
    }
    return page;
}

struct span shard_labels_text(const struct topic *topic, int32_t partition)
{
    const struct label_page *page = topic->labels->pages[partition / PAGE_LABELS].page;
    const struct packed_label *label = &page->labels[partition % PAGE_LABELS];
    return span_of(page->text + label->at, label->len);
}

uint64_t shard_labels_set(struct cow *cow,
                          struct topic *topic,
                          int32_t partition,
                          const struct shard_label *label)
{
    struct shard_labels *labels = topic->labels;
    struct label_page_ref *ref = &labels->pages[partition / PAGE_LABELS];
    struct span old = shard_labels_text(topic, partition);
    struct span text = text_of(label);
    void *item = (void *)(uintptr_t)(partition + 1); /* the index cannot store NULL */
    uint64_t hash_before = labels->hash;
    count(labels, topic, partition, -1);

    if (cow_is_frozen(cow, ref->page->cow_epoch)) {
        /* A frozen page is not freed yet, so it can be copied, and [old] stays valid. */
        cow_drop(cow, ref->page, ref->page->cow_epoch);
        ref->page = memory_copy(ref->page, sizeof *ref->page + ref->page->text_len);
        ref->page->cow_epoch = cow->current;
    }

    /* The index is updated first, since renaming overwrites the bytes of [old]. */
    if (!span_equal(old, text)) {
        if (old.len > 0) {
            table_remove(&labels->by_name, key_hash(old), item);
        }
        if (text.len > 0) {
            table_put(&labels->by_name, key_hash(text), item);
        }
        ref->page = rename_label(ref->page, partition % PAGE_LABELS, text);
    }

    struct packed_label *packed = &ref->page->labels[partition % PAGE_LABELS];
    packed->phase = (uint8_t)label->phase;
    packed->weight = label->weight;
    packed->from_ms = label->from_ms;
    packed->unlisted_ms = label->phase == SHARD_UNLISTED ? label->unlisted_ms : 0;

    /* These summaries let searches skip whole pages. */
    ref->reusable_ms = find_reusable_ms(ref->page);
    uint64_t bit = UINT64_C(1) << partition % PAGE_LABELS;
    if (label->phase == SHARD_LIVE) {
        ref->live |= bit;
    } else {
        ref->live &= ~bit;
    }

    count(labels, topic, partition, 1);
    return labels->hash - hash_before;
}

/* ---- Versions ---- */

struct shard_labels *shard_labels_copy(const struct topic *topic)
{
    const struct shard_labels *labels = topic->labels;
    if (labels == NULL) {
        return NULL;
    }
    return memory_copy(labels, size_of(labels->pages_count));
}

void shard_labels_drop(struct cow *cow, struct topic *topic)
{
    struct shard_labels *labels = topic->labels;
    if (labels == NULL) {
        return;
    }
    for (int32_t i = 0; i < labels->pages_count; i++) {
        cow_drop(cow, labels->pages[i].page, labels->pages[i].page->cow_epoch);
    }
    table_close(&labels->by_name);
}

void shard_labels_check(const struct topic *topic)
{
    const struct shard_labels *labels = topic->labels;
    if (labels == NULL) {
        return;
    }
    struct shard_labels sums = {.hash = first_hash(topic)};
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        struct shard_label label = shard_names_label(topic, i);
        count(&sums, topic, i, 1);
        bool has_live_bit = shard_names_live_end(topic, i, i + 1) > i;
        ensure(has_live_bit == (label.phase == SHARD_LIVE));
        int32_t expected = label.phase == SHARD_VACANT ? -1 : i;
        ensure(shard_names_find(topic, label.name) == expected);
        ensure(label.former_name.len == 0 ||
               shard_names_find_former(topic, label.former_name) == i);
    }
    for (int32_t i = 0; i < labels->pages_count; i++) {
        ensure(labels->pages[i].reusable_ms == find_reusable_ms(labels->pages[i].page));
    }

    ensure(sums.hash == labels->hash && sums.counts.name_bytes == labels->counts.name_bytes);
    ensure(sums.counts.live == labels->counts.live && sums.counts.ending == labels->counts.ending);
    ensure(sums.counts.weighted == labels->counts.weighted);
    ensure(sums.counts.former_names == labels->counts.former_names);
    ensure(sums.counts.unlisted == labels->counts.unlisted);
    int32_t names = sums.counts.live + sums.counts.unlisted + sums.counts.ending;
    ensure((int32_t)labels->by_name.count == names + sums.counts.former_names);
}
