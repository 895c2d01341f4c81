/* Finds members that keep dropping out, in a group's rebalance history. The joins and leaves of a
 * deploy do not count, however many they are. */

#include <string.h>

#include "rpc/base/minmax.h"
#include "server/admin/health/check.h"
#include "server/core/containers/hash.h"
#include "server/core/group/runtime/rebalance_cause.h"
#include "server/core/state/group/rebalance_history.h"

enum {
    ENTRIES = 40, /* the newest are examined */
    DROPOUTS = 5,
    WORKER_CRASHES = 3, /* in a row single out a worker, whatever preceded them */
    WINDOW_THRESHOLDS = 30,
    BURSTS_PER_THRESHOLD = 12, /* dropouts that are closer together count once */
    DECODE_COST = 8,           /* of a byte, relative to copying it */
};

/* The clients that joined after the present entry. */
struct joins {
    uint64_t clients[ENTRIES];
    int32_t count;
};

static uint64_t client_of(struct span client_id, struct span host)
{
    return hash_span(hash_of_span(client_id), host);
}

/* Whether the client id and host identify one Kafka consumer. May yield. */
static bool is_unique(struct check *check, uint64_t client)
{
    int32_t count = 0;
    for (int32_t i = 0; count < 2 && i < check->slot->committed->members_count; i++) {
        const struct member *member = check->slot->committed->members[i];
        if (client_of(member->client_id, member->client_host) == client) {
            count++;
        }
        check_step(check, member->client_id.len);
    }
    return count < 2 && !check->slot->committed->had_workers;
}

/* A killed consumer often restarts before its session expires. The rebalance then begins with a
 * join, waits for the dead member, and ends without growth. */
static bool hides_timeout(const struct rebalance *entry)
{
    return entry->is_classic && entry->cause == CAUSE_JOIN &&
           entry->members <= entry->members_before && entry->session_timeout_ms > 0 &&
           entry->planned_ms - entry->began_ms > entry->session_timeout_ms / 3;
}

static bool is_failure(int8_t cause)
{
    return cause == CAUSE_SESSION || cause == CAUSE_REJOIN || cause == CAUSE_SYNC ||
           cause == CAUSE_CRASH || cause == CAUSE_WATCHDOG;
}

/* A consumer that exceeds max.poll.interval.ms leaves and joins again. So does one that is
 * restarted, so two returns are allowed: a deploy and its rollback. */
static bool is_dropout(struct check *check, const struct rebalance *entry, struct joins *joins)
{
    int8_t cause = entry->cause;
    uint64_t client = client_of(entry->client_id, entry->client_host);
    int32_t returns = 0;
    if (cause == CAUSE_JOIN) {
        joins->clients[joins->count++] = client;
    }
    for (int32_t i = 0; cause == CAUSE_LEAVE && i < joins->count; i++) {
        if (joins->clients[i] == client) {
            returns++;
        }
    }
    return is_failure(cause) || (returns > 2 && is_unique(check, client));
}

/* [stay_ms]: at most how long the member had been in the group. */
static enum remedy_id remedy_of(const struct check *check, int8_t cause, int64_t stay_ms)
{
    int32_t poll_ms = check->track->poll_ms;
    if (cause == CAUSE_SESSION || cause == CAUSE_WATCHDOG || cause == CAUSE_SYNC) {
        return REMEDY_SESSION_TIMEOUT;
    }
    if (cause == CAUSE_REJOIN) {
        return check->slot->committed->had_workers ? REMEDY_SLOW_RELEASE : REMEDY_POLL_INTERVAL;
    }
    return cause == CAUSE_LEAVE && poll_ms > 0 && stay_ms >= poll_ms ? REMEDY_POLL_INTERVAL
                                                                     : REMEDY_FREQUENT_REBALANCES;
}

/* May yield. */
static bool read_entry(struct check *check, int32_t at, struct rebalance *entry)
{
    struct arena *arena = &check->health->arena;
    struct span bytes = rebalance_history_encoded(check->slot->committed, at, arena);
    check_step(check, bytes.len * DECODE_COST);
    return rebalance_history_decode(bytes, arena, entry);
}

/* If the last member to depart has failed, its topic is probably still needed. */
static void check_last_departure(struct check *check)
{
    struct finding *finding = &check->findings[FINDING_NO_SUBSCRIBER];
    struct rebalance entry;
    for (int32_t left = ENTRIES, at = INT32_MAX; left > 0 && finding->remedy == REMEDY_LEFT_TOPIC;
         left--) {
        at = min(at, rebalance_history_count(check->slot->committed));
        if (at == 0 || !read_entry(check, --at, &entry) || entry.cause == CAUSE_LEAVE) {
            return;
        }
        if (is_failure(entry.cause) || entry.cause == CAUSE_OPERATOR) {
            finding->remedy = REMEDY_LOST_SUBSCRIBER;
        }
    }
}

static struct span host_of(struct span process)
{
    const uint8_t *colon = process.len == 0 ? NULL : memchr(process.data, ':', process.len);
    return colon == NULL ? process : span_of(process.data, (size_t)(colon - process.data));
}

/* A restart changes the process of an unnamed worker, so its host is used if there are several. */
static struct span worker_of(const struct group *group, const struct rebalance *entry)
{
    if (entry->instance_id.len > 0 || entry->process.len == 0) {
        return entry->instance_id.len > 0 ? entry->instance_id : entry->member_id;
    }
    for (int32_t i = 0; i < min(group->members_count, ENTRIES); i++) {
        if (consumer_is_worker(group->members[i]) &&
            !span_equal(host_of(group->members[i]->consumer->worker->process),
                        host_of(entry->process))) {
            return host_of(entry->process);
        }
    }
    return entry->process;
}

/* Strikes do not tell a faulty shard from a faulty worker that keeps getting it back. */
static void attribute_crashes(struct check *check)
{
    struct finding *finding = &check->findings[FINDING_BACKING_OFF];
    finding->members_count = 0; /* the present owners have not crashed */
    struct rebalance entry;
    struct span worker = SPAN_NULL;
    int32_t run = 0;      /* the latest crashes, all of [worker] */
    int64_t other_ms = 0; /* the last crash of another worker */
    bool has_peers = false;
    for (int32_t left = ENTRIES, at = INT32_MAX; left > 0 && run < check->strikes && other_ms == 0;
         left--) {
        at = min(at, rebalance_history_count(check->slot->committed));
        if (at == 0 || !read_entry(check, --at, &entry)) {
            break;
        }
        if (!is_failure(entry.cause)) {
            continue;
        }
        struct span name = worker_of(check->slot->committed, &entry);
        if (run == 0 || span_equal(name, worker)) {
            worker = name;
            has_peers |= entry.members_before > 1;
            run++;
        } else {
            other_ms = entry.began_ms;
        }
    }
    /* In an outage every shard crashes its owner, and the one that is tried first gains a lead. */
    bool others_work = check->most_strikes[1] == 0 || check->any_saved_ms > other_ms;
    if (has_peers && worker.len > 0 && run >= min(check->strikes, WORKER_CRASHES)) {
        finding->remedy = REMEDY_CRASHING_WORKER;
        finding_set_detail(finding, "the last %d crashes or timeouts were all on %.*s", run,
                           (int)worker.len, (const char *)worker.data);
    } else if (check->strikes > check->most_strikes[1] + run && check->saved_ms < other_ms &&
               others_work && check->waiting_count + check->finished_count > 1) {
        finding->remedy = REMEDY_POISON_SHARD; /* one worker does not explain its lead */
    }
}

void check_history(struct check *check)
{
    attribute_crashes(check);
    check_last_departure(check);
    struct finding *finding = &check->findings[FINDING_FREQUENT_REBALANCES];
    struct joins joins = {0};
    int64_t counted_ms = INT64_MAX;
    struct rebalance latest = {0}; /* dropout */
    int64_t stay_ms = -1;
    int64_t left_ms = 0; /* the last leave, which is not yet counted as a dropout */
    int64_t gap_ms = 0;  /* the longer one between the last three dropouts */
    int32_t count = 0;
    for (int32_t left = ENTRIES, at = INT32_MAX; left > 0; left--) {
        at = min(at, rebalance_history_count(check->slot->committed));
        if (count + at < 2 || at == 0) {
            break;
        }
        struct rebalance entry;
        if (!read_entry(check, --at, &entry) ||
            check->wall_ms - entry.began_ms > WINDOW_THRESHOLDS * check->brief_ms) {
            break;
        }
        if (hides_timeout(&entry)) {
            entry.cause = CAUSE_SESSION;
        }
        if (count > 0 && stay_ms < 0 && span_equal(entry.client_id, latest.client_id) &&
            span_equal(entry.client_host, latest.client_host)) {
            stay_ms = latest.began_ms - entry.began_ms;
        }
        if (entry.cause == CAUSE_LEAVE) {
            left_ms = max(left_ms, entry.began_ms);
        }
        if (!is_dropout(check, &entry, &joins) ||
            entry.began_ms > counted_ms - check->brief_ms / BURSTS_PER_THRESHOLD) {
            continue;
        }
        if (count == 0) {
            latest = entry;
        } else if (count < 3) {
            gap_ms = max(gap_ms, counted_ms - entry.began_ms);
        }
        counted_ms = entry.began_ms;
        struct span name = entry.instance_id.len > 0 ? entry.instance_id
                           : entry.process.len > 0   ? entry.process
                                                     : entry.client_id;
        if (count++ == 0 && name.len > 0) {
            finding_set_detail(finding, "for example %.*s, with the cause `%s`", (int)name.len,
                               (const char *)name.data,
                               rebalance_cause_name((enum rebalance_cause)entry.cause));
        }
    }
    /* The series is over when two more dropouts would have been due. */
    int64_t quiet_ms = check->wall_ms - (latest.cause == CAUSE_LEAVE ? left_ms : latest.began_ms);
    bool explains_stall = count > 1 && !check->slot->committed->had_workers &&
                          check->findings[FINDING_STALLED].count > 0;
    finding->count =
        (count >= DROPOUTS || explains_stall) && quiet_ms < max(check->brief_ms, 2 * gap_ms) ? count
                                                                                             : 0;
    finding->remedy = remedy_of(check, latest.cause, stay_ms);
    /* A new leader has no strikes, and needs two crashes to find a crash loop again. */
    if (count > 1 && check->slot->committed->consumer != NULL && check->strikes == 0) {
        check_lasts(check, FINDING_BACKING_OFF, 0, 2 * check->brief_ms);
    }
}
