#include "server/gateway/metadata/broker_slots.h"

#include <stdlib.h>

#include "rpc/kafka/schema.h"
#include "server/core/limits.h"
#include "server/gateway/metadata/limits.h"

struct absence {
    int32_t misses;   /* absences since another broker last listed it */
    int64_t since_ms; /* when this leader marked it unlisted */
};

void broker_slots_close(struct broker_slots *slots)
{
    arena_close(&slots->arena);
    *slots = (struct broker_slots){0};
}

static void allocate(struct broker_slots *slots, int32_t count)
{
    arena_init(&slots->arena, SIZE_MAX);
    slots->brokers = arena_alloc(&slots->arena, (size_t)count * sizeof *slots->brokers);
    slots->absences = arena_alloc(&slots->arena, (size_t)count * sizeof *slots->absences);
}

static void add(struct broker_slots *slots,
                struct record_kafka_broker broker,
                struct absence absence)
{
    broker.host = arena_copy(&slots->arena, broker.host);
    broker.rack = arena_copy(&slots->arena, broker.rack);
    slots->brokers[slots->count] = broker;
    slots->absences[slots->count++] = absence;
}

static void begin(struct broker_slots *slots, const struct kafka_cluster *known, int64_t now_ms)
{
    allocate(slots, known->record.brokers_count);
    for (int32_t i = 0; i < known->record.brokers_count; i++) {
        add(slots, known->record.brokers[i], (struct absence){.since_ms = now_ms});
    }
}

static void add_missed(struct broker_slots *next,
                       const struct broker_slots *old,
                       int32_t at,
                       int64_t now_ms)
{
    struct record_kafka_broker broker = old->brokers[at];
    struct absence absence = old->absences[at];
    if (broker.is_listed) {
        absence.misses++;
        if (absence.misses >= METADATA_SYNC_MISSES) {
            broker.is_listed = false;
            absence.since_ms = now_ms;
        }
    }
    /* An unlisted broker is remembered only for its slot, whose port clients may have cached. */
    bool keeps_slot = broker.slot >= 0 && now_ms - absence.since_ms < METADATA_SYNC_SLOT_KEPT_MS;
    if (broker.is_listed || keeps_slot) {
        add(next, broker, absence);
    }
}

static int compare_ids(const void *a, const void *b)
{
    int32_t x = ((const struct metadata_response_broker *)a)->node_id;
    int32_t y = ((const struct metadata_response_broker *)b)->node_id;
    if (x == y) {
        return 0;
    }
    return x < y ? -1 : 1;
}

/* Fills [next] by walking through the old and the reported brokers together, in the order of their
 * ids. */
static void merge(struct broker_slots *next,
                  const struct broker_slots *old,
                  const struct metadata_response *list,
                  int32_t source_id,
                  int64_t now_ms)
{
    size_t bytes = (size_t)list->brokers_count * sizeof *list->brokers;
    struct metadata_response_broker *sorted = arena_alloc(&next->arena, bytes);
    memcpy(sorted, list->brokers, bytes);
    qsort(sorted, (size_t)list->brokers_count, sizeof *sorted, compare_ids);

    int32_t at = 0;
    for (int32_t i = 0; i < list->brokers_count; i++) {
        const struct metadata_response_broker *reported = &sorted[i];
        while (at < old->count && old->brokers[at].id < reported->node_id) {
            add_missed(next, old, at++, now_ms);
        }

        struct record_kafka_broker broker = {
            .id = reported->node_id,
            .slot = -1,
            .host = reported->host,
            .port = reported->port,
            .rack = reported->rack,
            .is_listed = true,
        };
        struct absence absence = {0};
        if (at < old->count && old->brokers[at].id == broker.id) {
            /* A fenced broker keeps listing itself, so its own response does not reset its misses.
             * A sole broker is the exception, since no other one could list it. */
            bool is_self_report = broker.id == source_id && list->brokers_count > 1;
            if (is_self_report && old->brokers[at].is_listed) {
                absence.misses = old->absences[at].misses;
            }
            broker.slot = old->brokers[at].slot;
            at++;
        }
        add(next, broker, absence);
    }
    while (at < old->count) {
        add_missed(next, old, at++, now_ms);
    }
}

/* Takes the slot of the longest-unlisted broker. Returns -1 if none is reclaimable yet. */
static int32_t reclaim_slot(struct broker_slots *slots,
                            const struct broker_slots_rules *rules,
                            int64_t now_ms)
{
    struct record_kafka_broker *oldest = NULL;
    int64_t latest_ms = now_ms - rules->reclaim_ms;
    for (int32_t i = 0; i < slots->count; i++) {
        struct record_kafka_broker *broker = &slots->brokers[i];
        bool has_usable_slot = broker->slot >= 0 && broker->slot < rules->slots;
        if (broker->is_listed || !has_usable_slot) {
            continue;
        }
        if (slots->absences[i].since_ms <= latest_ms) {
            oldest = broker;
            latest_ms = slots->absences[i].since_ms;
        }
    }
    if (oldest == NULL) {
        return -1;
    }
    int32_t slot = oldest->slot;
    oldest->slot = -1;
    return slot;
}

static void assign_slots(struct broker_slots *slots,
                         const struct broker_slots_rules *rules,
                         int64_t now_ms)
{
    bool is_taken[LIMIT_KAFKA_BROKERS] = {false};
    for (int32_t i = 0; i < slots->count; i++) {
        if (slots->brokers[i].slot >= 0) {
            is_taken[slots->brokers[i].slot] = true;
        }
    }

    int32_t slot = 0;
    for (int32_t i = 0; i < slots->count; i++) {
        struct record_kafka_broker *broker = &slots->brokers[i];
        bool needs_slot = broker->is_listed && broker->slot < 0;
        if (!needs_slot || broker->id >= rules->id_end) {
            continue;
        }
        while (slot < rules->slots && is_taken[slot]) {
            slot++;
        }
        if (slot < rules->slots) {
            broker->slot = slot++;
        } else {
            broker->slot = reclaim_slot(slots, rules, now_ms);
        }
        if (broker->slot < 0) {
            return;
        }
    }
}

/* Removes unlisted brokers without a slot. */
static void compact(struct broker_slots *slots)
{
    int32_t kept = 0;
    for (int32_t i = 0; i < slots->count; i++) {
        if (slots->brokers[i].is_listed || slots->brokers[i].slot >= 0) {
            slots->brokers[kept] = slots->brokers[i];
            slots->absences[kept++] = slots->absences[i];
        }
    }
    slots->count = kept;
}

bool broker_slots_update(struct broker_slots *slots,
                         const struct kafka_cluster *known,
                         const struct metadata_response *list,
                         int32_t source_id,
                         const struct broker_slots_rules *rules,
                         int64_t now_ms)
{
    if (list->brokers_count < 1 || list->brokers_count > LIMIT_KAFKA_BROKERS) {
        return false;
    }
    if (slots->brokers == NULL && known != NULL) {
        begin(slots, known, now_ms);
    }

    /* The new list is built apart, so that an invalid one changes nothing. */
    struct broker_slots next = {0};
    allocate(&next, slots->count + list->brokers_count);
    merge(&next, slots, list, source_id, now_ms);
    assign_slots(&next, rules, now_ms);
    compact(&next);
    bool is_valid = kafka_cluster_is_valid(&(struct record_kafka_cluster){
        .cluster_id = list->cluster_id, .brokers = next.brokers, .brokers_count = next.count});
    if (!is_valid) {
        broker_slots_close(&next);
        return false;
    }
    broker_slots_close(slots);
    *slots = next;
    return true;
}

bool broker_slots_has_missing(const struct broker_slots *slots)
{
    for (int32_t i = 0; i < slots->count; i++) {
        if (slots->brokers[i].is_listed && slots->absences[i].misses > 0) {
            return true;
        }
    }
    return false;
}
