/* Counts each member's recent restarts.
 *
 * A restarted process joins with a new member id, but keeps its *identity*: its name, or else its
 * client id and host. So a member's restarts are the former members of the rebalance history that
 * had its identity. */

#include "rpc/base/minmax.h"
#include "server/admin/health/history_cursor.h"
#include "server/core/containers/hash.h"

/* The history shortens a long text in the middle, and keeps more than this at each end. */
enum { TEXT_END_BYTES = REBALANCE_HISTORY_TEXT_BYTES * 2 / 5 };

/* A member that has recently caused a rebalance. */
struct known_member {
    uint64_t member_id;  /* a hash */
    uint64_t identity;   /* a hash */
    uint64_t last_entry; /* the id of the newest such rebalance */
    int32_t holders;     /* present members with this identity */
    bool is_present;
    bool has_left; /* by its own request */
};

struct known_members {
    struct known_member *at;
    int32_t count;
};

static uint64_t hash_text(uint64_t hash, struct span text)
{
    if (text.len == 0) {
        return hash;
    }
    size_t len = min(text.len, (size_t)TEXT_END_BYTES);
    hash = hash_span(hash, span_of(text.data, len));
    return hash_span(hash, span_of(text.data + text.len - len, len));
}

static uint64_t identity_of(struct span instance_id,
                            struct span process,
                            struct span client_id,
                            struct span client_host)
{
    if (instance_id.len > 0) {
        return hash_text(0, instance_id);
    }
    /* Workers behind a proxy share an address, but not a host name. */
    struct span host = process.len > 0 ? history_cursor_host(process) : client_host;
    return hash_text(hash_text(0, client_id), host);
}

static uint64_t identity_of_member(const struct member *member)
{
    struct span process =
        consumer_is_worker(member) ? member->consumer->worker->process : SPAN_NULL;
    return identity_of(member->instance_id, process, member->client_id, member->client_host);
}

/* [entry] is older than all that were added before. */
static void add_trigger(struct known_members *known, const struct rebalance *entry)
{
    uint64_t member_id = hash_text(0, entry->member_id);
    int32_t i = 0;
    while (i < known->count && known->at[i].member_id != member_id) {
        i++;
    }
    if (i == known->count) {
        known->at[known->count++] = (struct known_member){.member_id = member_id,
                                                          .last_entry = entry->id,
                                                          .has_left = entry->cause == CAUSE_LEAVE};
    }
    /* The oldest entry decides, because a replaced worker has lost its name when it leaves. */
    known->at[i].identity =
        identity_of(entry->instance_id, entry->process, entry->client_id, entry->client_host);
}

/* May yield. */
static struct known_members read_known_members(struct check *check)
{
    int32_t capacity = rebalance_history_count(check->slot->committed);
    struct known_members known = {
        .at = arena_alloc_raw(&check->health->arena, (size_t)capacity * sizeof *known.at),
    };
    struct history_cursor cursor = history_cursor_newest(capacity);
    struct rebalance entry;
    while (history_cursor_read(check, &cursor, &entry)) {
        if (!history_cursor_is_recent(check, &entry)) {
            break;
        }
        if (entry.member_id.len > 0) {
            add_trigger(&known, &entry);
        }
    }
    return known;
}

static void note_present(struct known_members *known, const struct member *member)
{
    uint64_t member_id = hash_text(0, member->member_id);
    uint64_t identity = identity_of_member(member);
    for (int32_t i = 0; i < known->count; i++) {
        if (known->at[i].member_id == member_id) {
            known->at[i].is_present = true;
        }
        if (known->at[i].identity == identity) {
            known->at[i].holders++;
        }
    }
}

static int32_t count_restarts(const struct known_members *known, const struct member *member)
{
    uint64_t identity = identity_of_member(member);
    int32_t count = 0;
    for (int32_t i = 0; i < known->count; i++) {
        const struct known_member *former = &known->at[i];
        if (former->is_present || former->identity != identity) {
            continue;
        }
        /* Of several members on one host, those that ran beside it are not its successors. Members
         * and rebalances take their ids from one counter: R7 (interned ids). */
        bool has_joined_later = member->id > former->last_entry;
        /* A successor joins first if it takes over a name, or if a crash is noticed late. */
        bool may_have_joined_first = member->instance_id.len > 0 || !former->has_left;
        if (has_joined_later || (former->holders == 1 && may_have_joined_first)) {
            count++;
        }
    }
    return count;
}

void check_restarts(struct check *check)
{
    struct known_members known = read_known_members(check);
    if (known.count == 0) {
        return;
    }
    size_t step_bytes = (size_t)known.count * sizeof *known.at;
    for (int32_t i = 0; i < check->slot->committed->members_count; i++) {
        note_present(&known, check->slot->committed->members[i]);
        check_step(check, step_bytes);
    }
    for (int32_t i = 0; i < check->result.members.count; i++) {
        struct member_health *totals = &check->result.members.at[i];
        const struct member *member = group_member_by_id(check->slot->committed, totals->id);
        if (member != NULL) {
            totals->restarts = count_restarts(&known, member);
        }
        check_step(check, step_bytes);
    }
}
