#include "raftlog/shed.h"

#include <string.h>

#include "raftlog/batch.h"
#include "rpc/ensure.h"

struct raft_entry *shed_entry(const struct raft_log *log, raft_index index)
{
    return &log->entries[(log->front + (size_t)(index - log->offset - 1)) % log->size];
}

uint64_t shed_mark(const struct shed *shed, raft_index index)
{
    uint64_t mark;
    size_t behind = (size_t)(shed->last - index + 1) * sizeof mark;
    ensure(index <= shed->last && behind <= shed->marks.len);
    memcpy(&mark, shed->marks.data + shed->marks.len - behind, sizeof mark);
    return mark;
}

/* Forgets the entries that a snapshot has taken out of the log. */
static void follow(struct shed *shed, const struct raft_log *log)
{
    shed->last = shed->last > log->offset ? shed->last : log->offset;
    size_t len = (size_t)(shed->last - log->offset) * sizeof(uint64_t);
    if (len < shed->marks.len) {
        memmove(shed->marks.data, shed->marks.data + shed->marks.len - len, len);
        shed->marks.len = len;
    }
}

/* The first entry that stays whole. It is in the log, unless there is nothing to shed. */
static raft_index find_kept(const struct shed *shed, const struct raft *raft)
{
    raft_index kept =
        raft->last_applied < raft->last_stored ? raft->last_applied : raft->last_stored;
    for (size_t bytes = 0; kept > shed->last; kept--) {
        bytes += shed_entry(&raft->log, kept)->buf.len;
        if (bytes >= SHED_KEPT_BYTES) {
            break;
        }
    }
    for (unsigned i = 0; raft->state == RAFT_LEADER && i < raft->configuration.n; i++) {
        raft_index lacked = raft->leader_state.progress[i].match_index + 1;
        if (raft->configuration.servers[i].id != raft->id && lacked < kept) {
            kept = lacked;
        }
    }
    return kept;
}

/* Whether a message or a write has a copy of the entry, or of one that was truncated at its place.
 * The library counts them in a table by index; the log itself counts as one. */
static bool is_lent(const struct raft_log *log, raft_index index)
{
    const struct raft_entry_ref *ref = &log->refs[(index - 1) % log->refs_size];
    return ref->count != 1 || ref->next != NULL;
}

/* Counts the next entry as shed, and returns whether its bytes can go. Those of entries that are no
 * commands stay. */
static bool note_next(struct shed *shed, const struct raft_entry *entry)
{
    bool is_command = entry->type == RAFT_COMMAND;
    uint64_t mark = is_command ? batch_mark(span_of(entry->buf.base, entry->buf.len)) : 0;
    buf_append(&shed->marks, &mark, sizeof mark);
    shed->last++;
    return is_command;
}

static void *copy_of(const struct raft_buffer *bytes)
{
    void *copy = raft_malloc(bytes->len > 0 ? bytes->len : 1);
    ensure(copy != NULL);
    return memcpy(copy, bytes->base, bytes->len);
}

void shed_begin(struct shed *shed, struct raft *raft)
{
    const struct raft_log *log = &raft->log;
    follow(shed, log);
    raft_index kept = find_kept(shed, raft);
    void *file = NULL;
    for (raft_index index = log->offset + 1; index <= raft->last_stored; index++) {
        struct raft_entry *entry = shed_entry(log, index);
        if (entry->batch != file) {
            raft_free(file);
            file = entry->batch;
        }
        entry->buf.base = index < kept && note_next(shed, entry) ? NULL : copy_of(&entry->buf);
        entry->batch = NULL;
    }
    raft_free(file);
}

void shed_step(struct shed *shed, struct raft *raft)
{
    const struct raft_log *log = &raft->log;
    follow(shed, log);
    raft_index kept = find_kept(shed, raft);
    raft_index end = shed->last + SHED_STEP_ENTRIES;
    while (shed->last < end && shed->last + 1 < kept && !is_lent(log, shed->last + 1)) {
        struct raft_entry *entry = shed_entry(log, shed->last + 1);
        ensure(entry->batch == NULL);
        if (note_next(shed, entry)) {
            raft_free(entry->buf.base);
            entry->buf.base = NULL;
        }
    }
    shed->is_due = shed->last == end;
}

void shed_close(struct shed *shed)
{
    buf_close(&shed->marks);
}
