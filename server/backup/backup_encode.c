#include "server/backup/backup_encode.h"

#include <stdio.h>
#include <string.h>

#include "rpc/base/memory.h"
#include "rpc/build.h"
#include "server/core/state/group/lost_offsets.h"
#include "server/core/state/records/feature_level.h"
#include "server/system/backup_file.h"
#include "server/system/crash.h"

static bool has_lost_offsets(const struct snapshot_view *frozen)
{
    const void **groups = memory_new((frozen->groups.used + 1) * sizeof *groups);
    size_t count = cow_array_list(&frozen->groups, groups);
    bool has_lost = false;
    for (size_t i = 0; i < count && !has_lost; i++) {
        has_lost = lost_offsets_pause(groups[i]) != NULL;
    }
    free(groups);
    return has_lost;
}

void backup_encode(const struct backup_origin *origin,
                   struct snapshot_view *frozen,
                   struct buf *file)
{
    const struct state_totals *totals = &frozen->totals;
    char hash[20];
    char made[32];
    struct tm fields;
    snprintf(hash, sizeof hash, "%016llx", (unsigned long long)totals->hash);
    strftime(made, sizeof made, "%Y-%m-%dT%H:%M:%SZ", gmtime_r(&origin->made_s, &fields));
    json_t *about = json_pack("{ss ss ss ss si sI ss sI sI sI}", "cluster_id", origin->cluster_id,
                              "cluster_identity", origin->identity.text, "made", made, "version",
                              ROSTER_VERSION, "feature_level", totals->feature_level, "index",
                              (json_int_t)totals->index, "state_hash", hash, "topics",
                              (json_int_t)totals->topics, "groups", (json_int_t)totals->groups,
                              "offsets", (json_int_t)totals->offsets);
    json_object_set_new(about, "has_lost_offsets", json_boolean(has_lost_offsets(frozen)));
    backup_file_begin(file, about);
    state_encode(frozen, file);
    backup_file_end(file);
    json_decref(about);
}

/* The buffer has for each proposal its struct raftlog_entry, and then its bytes. */
void backup_tail_append(void *tail, const struct raftlog_entry *entry)
{
    struct buf *proposals = &((struct backup_tail *)tail)->proposals;
    buf_append(proposals, entry, sizeof *entry);
    buf_append(proposals, entry->data.data, entry->data.len);
}

/* Applies the proposals from the offset [*at] on, up to and including the batch [last_index]. */
static bool apply_until(struct state *state,
                        const struct buf *proposals,
                        size_t *at,
                        uint64_t last_index)
{
    while (*at < proposals->len) {
        struct raftlog_entry entry;
        memcpy(&entry, proposals->data + *at, sizeof entry);
        if (entry.index > last_index) {
            break;
        }
        struct span records = span_of(proposals->data + *at + sizeof entry, entry.data.len);

        crash_set_entry(entry.raft_index);
        int count = state_apply(state, entry.index, entry.term, entry.stamp_ms, records, NULL, 0);
        crash_set_entry(0);

        if (count < 0 || state_totals(state)->feature_level > feature_level_highest) {
            return false;
        }
        *at += sizeof entry + records.len;
    }
    return true;
}

static enum backup_result apply_tail(struct state *state, const struct backup_tail *tail)
{
    const struct raftlog_saved_hash *required = &tail->required_hash;
    size_t at = 0;
    if (required->index != 0) {
        if (!apply_until(state, &tail->proposals, &at, required->index)) {
            return BACKUP_UNREADABLE;
        }
        /* A tail that ends too early fails too: nothing shows that its state is the right one. */
        const struct state_totals *totals = state_totals(state);
        if (totals->index != required->index || totals->hash != required->hash) {
            return BACKUP_MISMATCH;
        }
    }
    if (!apply_until(state, &tail->proposals, &at, UINT64_MAX)) {
        return BACKUP_UNREADABLE;
    }
    return BACKUP_OK;
}

enum backup_result backup_encode_with_tail(const struct backup_origin *origin,
                                           struct state *state,
                                           const struct backup_tail *tail,
                                           struct buf *file)
{
    /* This may be a thread of libuv's pool, which has no stack for the handlers. */
    struct crash_stack *stack = crash_stack_new();
    enum backup_result result = apply_tail(state, tail);
    crash_stack_free(stack);
    if (result != BACKUP_OK) {
        return result;
    }

    struct snapshot_view *frozen = state_freeze(state);
    backup_encode(origin, frozen, file);
    state_release(state, frozen);
    return BACKUP_OK;
}
