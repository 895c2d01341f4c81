#include "server/system/log/audit_dedup.h"

#include "rpc/base/memory.h"
#include "rpc/base/minmax.h"
#include "rpc/base/network.h"
#include "server/core/containers/key_hash.h"

/* An event with its repeats, or a source with its omitted events. */
struct audit_dedup_entry {
    uint64_t hash; /* keyed, so collisions cannot be forced; serves as the key */
    struct audit_dedup_entry *next;
    int64_t began_ms;
    uint64_t count;
    bool is_source;
    int32_t events_count; /* of a source */
    struct principal who;
    struct audit_event event;
    uint8_t texts[];
};

/* These stand in for the hash of a source. */
enum { OVERFLOW_SOURCE = 0, NO_PRINCIPAL = 1 };

static uint64_t add_name(uint64_t hash, struct span name)
{
    name.len = min(name.len, AUDIT_NAME_BYTES);
    return key_hash_pair(hash, key_hash(name.len == 0 ? SPAN_EMPTY : name));
}

static uint64_t hash_of_who(const struct principal *who)
{
    if (who == NULL) {
        return NO_PRINCIPAL;
    }
    return add_name(key_hash(span_of(who->address, sizeof who->address)), who->name);
}

/* Unauthenticated clients count by network, so that one host cannot exhaust the sources. */
static uint64_t hash_of_source(const struct principal *who)
{
    if (who == NULL || principal_is_user(who)) {
        return hash_of_who(who);
    }
    uint8_t network[NETWORK_BYTES];
    memcpy(network, who->address, sizeof network);
    network_from_address(network);
    return key_hash(span_of(network, sizeof network));
}

static uint64_t hash_of_event(uint64_t who, const struct audit_event *event)
{
    struct span names[] = {event->claimed, event->listener, event->action, event->resource_type,
                           event->resource};
    uint64_t hash = key_hash_pair(
        who, (uint64_t)(uint16_t)event->error << 16 | (uint64_t)event->kind << 8 | event->outcome);
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        hash = add_name(hash, names[i]);
    }
    return hash;
}

static bool has_hash(const void *entry, const void *hash)
{
    return ((const struct audit_dedup_entry *)entry)->hash == *(const uint64_t *)hash;
}

static struct audit_dedup_entry *find(const struct audit_dedup *dedup, uint64_t hash)
{
    return table_find(&dedup->by_hash, hash, has_hash, &hash);
}

static struct audit_dedup_entry *add(struct audit_dedup *dedup,
                                     uint64_t hash,
                                     const struct audit_event *whole,
                                     int64_t now_ms)
{
    /* The entry only reports a count. The first occurrence was written with its details. */
    struct audit_event brief = *whole;
    brief.detail = SPAN_NULL;
    brief.why.len = min(brief.why.len, AUDIT_NAME_BYTES);
    struct span name = brief.who == NULL ? SPAN_EMPTY : brief.who->name;
    name.len = min(name.len, AUDIT_NAME_BYTES);

    struct audit_dedup_entry *entry =
        memory_alloc(sizeof *entry + name.len + audit_event_bytes(&brief));
    *entry = (struct audit_dedup_entry){.hash = hash, .began_ms = now_ms};
    entry->event = audit_event_copy(&brief, entry->texts + name.len);
    if (brief.who != NULL) {
        memcpy(entry->texts, name.data, name.len);
        entry->who.name = span_of(entry->texts, name.len);
        memcpy(entry->who.address, brief.who->address, sizeof entry->who.address);
        entry->event.who = &entry->who;
    }

    if (dedup->oldest == NULL) {
        dedup->oldest = entry;
    } else {
        dedup->newest->next = entry;
    }
    dedup->newest = entry;
    table_put(&dedup->by_hash, hash, entry);
    return entry;
}

static struct audit_dedup_entry *add_source(struct audit_dedup *dedup,
                                            uint64_t hash,
                                            const struct principal *who,
                                            int64_t now_ms)
{
    struct audit_event omitted = {
        .kind = AUDIT_REQUEST,
        .outcome = AUDIT_UNKNOWN,
        .who = who,
        .action = SPAN_LITERAL("events_omitted"),
        .why = SPAN_LITERAL("There were too many different logins or rejections in a minute.")};
    struct audit_dedup_entry *source = add(dedup, hash, &omitted, now_ms);
    source->is_source = true;
    dedup->sources_count++;
    return source;
}

static struct audit_dedup_entry *source_of(struct audit_dedup *dedup,
                                           const struct principal *who,
                                           int64_t now_ms)
{
    uint64_t hash = hash_of_source(who);
    struct audit_dedup_entry *source = find(dedup, hash);
    if (source != NULL) {
        return source;
    }
    if (dedup->sources_count < AUDIT_SOURCES) {
        return add_source(dedup, hash, who, now_ms);
    }

    /* Further sources share one that starts at its limit, so their events are only counted. */
    source = find(dedup, OVERFLOW_SOURCE);
    if (source == NULL) {
        source = add_source(dedup, OVERFLOW_SOURCE, NULL, now_ms);
        source->events_count = AUDIT_DEDUP_EVENTS_PER_SOURCE;
    }
    return source;
}

bool audit_dedup_pass(struct audit_dedup *dedup, const struct audit_event *event, int64_t now_ms)
{
    uint64_t hash = hash_of_event(hash_of_who(event->who), event);
    struct audit_dedup_entry *entry = find(dedup, hash);
    if (entry != NULL) {
        entry->count++;
        return false;
    }
    struct audit_dedup_entry *source = source_of(dedup, event->who, now_ms);
    /* Even in a flood each source gets one event, so that the flood cannot hide it. */
    bool is_flooded = dedup->events_count >= AUDIT_DEDUP_EVENTS;
    int32_t events_max = is_flooded ? 1 : AUDIT_DEDUP_EVENTS_PER_SOURCE;
    if (source->events_count >= events_max) {
        source->count++;
        dedup->omitted++;
        return false;
    }
    source->events_count++;
    dedup->events_count++;
    add(dedup, hash, event, now_ms);
    return true;
}

bool audit_dedup_expire_one(struct audit_dedup *dedup,
                            int64_t now_ms,
                            void (*emit)(const struct audit_event *event, uint64_t count))
{
    struct audit_dedup_entry *entry = dedup->oldest;
    if (entry == NULL || entry->began_ms + AUDIT_DEDUP_WINDOW_MS > now_ms) {
        return false;
    }
    if (entry->count > 0) {
        emit(&entry->event, entry->count);
    }
    dedup->oldest = entry->next;
    if (entry->is_source) {
        dedup->sources_count--;
    } else {
        dedup->events_count--;
    }
    table_remove(&dedup->by_hash, entry->hash, entry);
    free(entry);
    if (dedup->oldest == NULL) {
        table_close(&dedup->by_hash);
        dedup->by_hash = (struct table){0};
    }
    return true;
}
