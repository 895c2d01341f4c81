/* Finds members that keep dropping out, in a group's rebalance history. The joins and leaves of a
 * deploy do not count, however many they are. */

#include "rpc/base/minmax.h"
#include "server/admin/health/history_cursor.h"
#include "server/core/containers/hash.h"

enum {
    ENTRIES = 40,              /* the newest are examined; but see entries_to_search() */
    DROPOUTS = 5,              /* this many recent ones are a finding */
    HARMLESS_RETURNS = 2,      /* of one consumer: a deploy and its rollback */
    WORKER_CRASHES = 3,        /* in a row single out a worker, whatever preceded them */
    BURSTS_PER_THRESHOLD = 12, /* dropouts that are closer together count once */
};

/* The clients that joined after the present entry. */
struct joins {
    uint64_t clients[REBALANCE_HISTORY_ENTRIES];
    int32_t count;
    int32_t members_max; /* the largest size of the group since that entry */
};

static uint64_t client_of(struct span client_id, struct span host)
{
    return hash_span(hash_of_span(client_id), host);
}

/* Whether at least [needed] members have this client id and host. May yield. */
static bool has_members(struct check *check, uint64_t client, int32_t needed)
{
    int32_t count = 0;
    for (int32_t i = 0; count < needed && i < check->slot->committed->members_count; i++) {
        const struct member *member = check->slot->committed->members[i];
        if (client_of(member->client_id, member->client_host) == client) {
            count++;
        }
        check_step(check, member->client_id.len);
    }
    return count >= needed;
}

/* A rebalance has one entry, however many members join and leave until it is planned. This
 * tells whether one member has taken the place of another. */
static bool hides_replacement(const struct rebalance *entry)
{
    if (entry->planned_ms < 0) {
        return false;
    }
    if (entry->cause == CAUSE_JOIN) {
        return entry->members <= entry->members_before;
    }
    return entry->cause == CAUSE_LEAVE && entry->members >= entry->members_before;
}

/* A killed consumer often restarts before its session expires. The rebalance then begins with a
 * join, waits for the dead member, and ends without growth. */
static bool hides_timeout(const struct rebalance *entry)
{
    if (!entry->is_classic || entry->cause != CAUSE_JOIN) {
        return false;
    }
    if (!hides_replacement(entry) || entry->session_timeout_ms <= 0) {
        return false;
    }
    /* Live members learn of a rebalance by a heartbeat, normally within a third of the timeout. */
    return entry->planned_ms - entry->began_ms > entry->session_timeout_ms / 3;
}

/* Whether a shard is stalled, and was not advancing at the time of the entry either. */
static bool is_during_stall(const struct check *check, const struct rebalance *entry)
{
    int64_t stall_ms = check->longest_stall_ms;
    return stall_ms > 0 && check->wall_ms - entry->began_ms <= stall_ms;
}

/* Whether a member has left against its will. May yield. */
static bool is_dropout(struct check *check,
                       const struct rebalance *entry,
                       const struct joins *joins)
{
    if (history_cursor_is_failure(entry) || hides_timeout(entry)) {
        return true;
    }
    if (check->slot->committed->had_workers) {
        return false; /* a worker leaves only when it is stopped */
    }

    /* A deploy does not keep a shard from advancing, so then no replacement is harmless. */
    bool is_replaced =
        hides_replacement(entry) || (entry->cause == CAUSE_LEAVE && joins->count > 0);
    if (is_replaced && is_during_stall(check, entry)) {
        return true;
    }
    if (entry->cause != CAUSE_LEAVE) {
        return false;
    }

    /* A periodic job leaves after each run. It interrupts nobody, and its work gets done. */
    if (entry->members_before == 1 && check_has_processed(check, entry->began_ms)) {
        return false;
    }

    /* A consumer that exceeds max.poll.interval.ms leaves and joins again. So does one that is
     * restarted, but less often. */
    uint64_t client = client_of(entry->client_id, entry->client_host);
    int32_t returns = 0;
    for (int32_t i = 0; i < joins->count; i++) {
        if (joins->clients[i] == client) {
            returns++;
        }
    }
    if (returns <= HARMLESS_RETURNS) {
        return false;
    }
    /* Consumers that share a client id and a host cannot be told apart, so their returns add up. */
    int32_t needed = (returns + HARMLESS_RETURNS - 1) / HARMLESS_RETURNS;
    /* If the group has been scaled down since, only a part of those that returned are left. */
    int32_t members = check->slot->committed->members_count;
    if (members > 0 && members < joins->members_max) {
        needed -= joins->members_max - members;
    }
    return !has_members(check, client, needed);
}

/* [stay_ms]: at most how long the member had been in the group. */
static enum remedy_id remedy_of(const struct check *check,
                                const struct rebalance *entry,
                                int64_t stay_ms)
{
    /* A consumer that left sooner cannot have exceeded max.poll.interval.ms. */
    int32_t poll_ms = check->track->poll_ms;
    bool may_be_slow = poll_ms > 0 && stay_ms >= poll_ms;
    switch (entry->cause) {
        case CAUSE_JOIN: /* which hides how the other member has departed */
            return may_be_slow ? REMEDY_POLL_INTERVAL : REMEDY_SESSION_TIMEOUT;
        case CAUSE_SESSION:
            /* A slow static member does not leave, but stops its heartbeats. */
            if (may_be_slow && entry->instance_id.len > 0 && is_during_stall(check, entry)) {
                return REMEDY_POLL_INTERVAL;
            }
            return REMEDY_SESSION_TIMEOUT;
        case CAUSE_WATCHDOG:
        case CAUSE_SYNC:
            return REMEDY_SESSION_TIMEOUT;
        case CAUSE_REJOIN:
            return check->slot->committed->had_workers ? REMEDY_SLOW_RELEASE : REMEDY_POLL_INTERVAL;
        case CAUSE_LEAVE:
            return may_be_slow ? REMEDY_POLL_INTERVAL : REMEDY_FREQUENT_REBALANCES;
        default:
            return REMEDY_FREQUENT_REBALANCES;
    }
}

/* ---- Better remedies for the findings of check_shards() ---- */

/* If the last member to depart has failed, its topic is probably still needed. */
static void check_last_departure(struct check *check)
{
    struct finding *finding = &check->findings[FINDING_NO_SUBSCRIBER];
    if (finding->remedy != REMEDY_LEFT_TOPIC) {
        return;
    }

    struct history_cursor cursor = history_cursor_newest(ENTRIES);
    struct rebalance entry;
    while (history_cursor_read(check, &cursor, &entry)) {
        if (entry.cause == CAUSE_LEAVE) {
            return;
        }
        if (history_cursor_is_failure(&entry) || entry.cause == CAUSE_OPERATOR) {
            finding->remedy = REMEDY_LOST_SUBSCRIBER;
            return;
        }
    }
}

/* The name by which the entry's worker is best recognized across restarts. */
static struct span worker_of(const struct group *group, const struct rebalance *entry)
{
    if (entry->instance_id.len > 0) {
        return entry->instance_id;
    }
    if (entry->process.len == 0) {
        return entry->member_id;
    }

    /* A restart changes the process, so the host is used, unless all workers share it. */
    struct span host = history_cursor_host(entry->process);
    for (int32_t i = 0; i < min(group->members_count, ENTRIES); i++) {
        const struct member *member = group->members[i];
        if (consumer_is_worker(member) &&
            !span_equal(history_cursor_host(member->consumer->worker->process), host)) {
            return host;
        }
    }
    return entry->process;
}

/* The group's latest crashes and timeouts, as far back as they are all of one worker. */
struct crash_run {
    struct span worker;
    int32_t count;    /* at most check->strikes */
    bool had_peers;   /* the worker was not always the only member */
    int64_t other_ms; /* the wall time of the crash before them, of another worker; 0: none */
};

/* May yield. */
static struct crash_run find_crash_run(struct check *check)
{
    struct crash_run run = {.worker = SPAN_NULL};
    struct history_cursor cursor = history_cursor_newest(ENTRIES);
    while (run.count < check->strikes && run.other_ms == 0) {
        struct rebalance entry;
        if (!history_cursor_read(check, &cursor, &entry)) {
            break;
        }
        if (!history_cursor_is_failure(&entry)) {
            continue;
        }
        struct span worker = worker_of(check->slot->committed, &entry);
        if (run.count == 0 || span_equal(worker, run.worker)) {
            run.worker = worker;
            run.had_peers = run.had_peers || entry.members_before > 1;
            run.count++;
        } else {
            run.other_ms = entry.began_ms;
        }
    }
    return run;
}

/* Whether the shard with the most strikes is what crashes its owners. */
static bool is_poison_shard(const struct check *check, const struct crash_run *run)
{
    if (check->waiting_count + check->finished_count <= 1) {
        return false; /* there is no other shard to compare it with */
    }
    if (check->strikes - check->second_most_strikes <= run->count) {
        return false; /* one faulty worker would explain its lead */
    }
    if (check->saved_ms >= run->other_ms) {
        return false; /* no other worker has crashed since it last advanced */
    }
    /* In an outage every shard crashes its owner, and the one that is tried first gains a lead. So
     * the others must have no strikes, or advance. */
    return check->second_most_strikes == 0 || check->any_saved_ms > run->other_ms;
}

/* Strikes do not tell a faulty shard from a faulty worker that keeps getting it back. */
static void attribute_crashes(struct check *check)
{
    struct finding *finding = &check->findings[FINDING_BACKING_OFF];
    finding->members_count = 0; /* the present owners have not crashed */

    struct crash_run run = find_crash_run(check);
    bool is_one_of_several = run.had_peers && run.worker.len > 0;
    if (is_one_of_several && run.count >= min(check->strikes, WORKER_CRASHES)) {
        finding->remedy = REMEDY_CRASHING_WORKER;
        finding_set_detail(finding, "the last %d crashes or timeouts were all on %.*s", run.count,
                           (int)run.worker.len, (const char *)run.worker.data);
    } else if (is_poison_shard(check, &run)) {
        finding->remedy = REMEDY_POISON_SHARD;
    }
}

/* ---- Frequent rebalances ---- */

/* The recent dropouts. Times are on the wall clock. */
struct dropouts {
    int32_t count;
    struct rebalance latest;
    int64_t oldest_ms;     /* of those counted so far */
    int64_t gap_ms;        /* the longer of the gaps between the last three */
    int64_t stay_ms;       /* of the member that has departed in [latest]; -1: unknown */
    int64_t last_leave_ms; /* whether or not that leave counts as a dropout */
};

/* [entry] is older than all that were added before. */
static void add_dropout(const struct check *check,
                        struct dropouts *dropouts,
                        const struct rebalance *entry)
{
    int64_t burst_ms = check->brief_ms / BURSTS_PER_THRESHOLD;
    if (entry->began_ms > dropouts->oldest_ms - burst_ms) {
        return; /* it is part of a burst that has been counted */
    }

    if (dropouts->count == 0) {
        dropouts->latest = *entry;
    } else if (dropouts->count < 3) {
        dropouts->gap_ms = max(dropouts->gap_ms, dropouts->oldest_ms - entry->began_ms);
    }
    dropouts->oldest_ms = entry->began_ms;
    dropouts->count++;
}

/* Whether the member that has departed in [dropout] got its work in the older [entry], at the
 * earliest. */
static bool begins_stay(const struct rebalance *entry, const struct rebalance *dropout)
{
    if (!dropout->is_classic) {
        /* A member that joins after its leave has not departed again, but replaced another. */
        bool is_return = entry->cause == CAUSE_LEAVE && dropout->cause == CAUSE_JOIN;
        return !is_return && span_equal(entry->member_id, dropout->member_id);
    }
    /* Its own join may be hidden in the rebalance of another member with its client id. */
    return span_equal(entry->client_id, dropout->client_id) &&
           span_equal(entry->client_host, dropout->client_host);
}

/* A rebalance that began with a join has waited for the departure. */
static int64_t departure_ms(const struct rebalance *dropout)
{
    return dropout->cause == CAUSE_JOIN ? dropout->planned_ms : dropout->began_ms;
}

/* Consumers that share a client id and a host fill four entries each with their harmless returns,
 * so their dropouts lie further back. */
static int32_t entries_to_search(const struct group *group)
{
    bool has_several_consumers = !group->had_workers && group->members_count > 1;
    return has_several_consumers ? REBALANCE_HISTORY_ENTRIES : ENTRIES;
}

/* May yield. */
static struct dropouts find_dropouts(struct check *check)
{
    struct dropouts dropouts = {.oldest_ms = INT64_MAX, .stay_ms = -1};
    struct joins joins = {0};
    struct history_cursor cursor = history_cursor_newest(entries_to_search(check->slot->committed));

    /* A single dropout never matters, so the search ends when it cannot find two. */
    while (dropouts.count + history_cursor_count_older(check, &cursor) >= 2) {
        struct rebalance entry;
        if (!history_cursor_read(check, &cursor, &entry)) {
            break;
        }
        if (!history_cursor_is_recent(check, &entry)) {
            break;
        }

        joins.members_max = max(joins.members_max, entry.members_before);
        if (entry.cause == CAUSE_JOIN || hides_replacement(&entry)) {
            joins.clients[joins.count++] = client_of(entry.client_id, entry.client_host);
        }
        if (entry.cause == CAUSE_LEAVE) {
            dropouts.last_leave_ms = max(dropouts.last_leave_ms, entry.began_ms);
        }

        bool needs_stay = dropouts.count > 0 && dropouts.stay_ms < 0;
        if (needs_stay && begins_stay(&entry, &dropouts.latest)) {
            dropouts.stay_ms = departure_ms(&dropouts.latest) - entry.began_ms;
        }
        if (is_dropout(check, &entry, &joins)) {
            add_dropout(check, &dropouts, &entry);
        }
    }

    /* The member's join may be hidden in another entry, or older than those that were examined. */
    if (dropouts.stay_ms < 0) {
        dropouts.stay_ms = INT64_MAX;
    }
    return dropouts;
}

static bool are_frequent(const struct check *check, const struct dropouts *dropouts)
{
    /* Two are enough if consumers are stalled, because the dropouts may be the reason. */
    bool has_stalled_consumers =
        !check->slot->committed->had_workers && check->longest_stall_ms > 0;
    int32_t needed = has_stalled_consumers ? 2 : DROPOUTS;
    if (dropouts->count < needed) {
        return false;
    }

    /* A leave counts only after several returns, so the newest of a series do not count yet. */
    const struct rebalance *latest = &dropouts->latest;
    int64_t last_ms = latest->cause == CAUSE_LEAVE ? dropouts->last_leave_ms : latest->began_ms;
    /* The series is over when two more dropouts would have been due. */
    return check->wall_ms - last_ms < max(check->brief_ms, 2 * dropouts->gap_ms);
}

static void report_dropouts(struct check *check, const struct dropouts *dropouts)
{
    const struct rebalance *latest = &dropouts->latest;
    struct finding *finding = &check->findings[FINDING_FREQUENT_REBALANCES];
    finding->count = dropouts->count;
    finding->remedy = remedy_of(check, latest, dropouts->stay_ms);

    struct span name = history_cursor_name(latest);
    if (name.len > 0) {
        finding_set_detail(finding, "for example %.*s, with the cause `%s`", (int)name.len,
                           (const char *)name.data,
                           rebalance_cause_name((enum rebalance_cause)latest->cause));
    }
}

void check_history(struct check *check)
{
    attribute_crashes(check);
    check_last_departure(check);

    struct dropouts dropouts = find_dropouts(check);
    if (are_frequent(check, &dropouts)) {
        report_dropouts(check, &dropouts);
    }

    /* A new leader has no strikes, and needs two crashes to find a crash loop again. */
    bool may_be_crash_loop = dropouts.count > 1 && check->slot->committed->consumer != NULL;
    if (may_be_crash_loop && check->strikes == 0) {
        check_await_after_failover(check, FINDING_BACKING_OFF, 2 * check->brief_ms);
    }
}
