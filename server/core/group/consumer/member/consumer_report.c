#include "server/core/group/consumer/member/consumer_report.h"

#include "rpc/base/minmax.h"
#include "rpc/kafka/schema.h"
#include "server/core/group/runtime/session.h"
#include "server/core/request/read_barrier.h"

/* ---- Reported partitions ---- */

void consumer_report_begin(struct consumer_report_list *list, struct arena *arena, size_t max)
{
    list->ranges = arena_alloc_raw(arena, max * sizeof *list->ranges);
    list->count = 0;
}

void consumer_report_add(struct consumer_report_list *list,
                         const struct topic *topic,
                         const int32_t *partitions,
                         int32_t count)
{
    if (topic == NULL) {
        return;
    }
    for (int32_t i = 0; i < count; i++) {
        if (partitions[i] < 0 || partitions[i] >= LIMIT_PARTITIONS) {
            continue;
        }
        struct range *last = list->count == 0 ? NULL : &list->ranges[list->count - 1];
        bool is_same_topic = last != NULL && last->topic == topic->id;
        if (is_same_topic && last->first + last->count == partitions[i]) {
            last->count++;
        } else {
            list->ranges[list->count++] = (struct range){topic->id, partitions[i], 1};
        }
    }
}

size_t consumer_report_count(const struct consumer_group_heartbeat_request *request)
{
    size_t count = 0;
    for (int32_t i = 0; i < request->topic_partitions_count; i++) {
        count += (size_t)request->topic_partitions[i].partitions_count;
    }
    return count;
}

struct range_set consumer_report_of(struct coordinator *c, struct request *req)
{
    const struct consumer_group_heartbeat_request *request = req->body;
    if (req->heartbeat.report != NULL) {
        return *req->heartbeat.report;
    }

    struct consumer_report_list list;
    consumer_report_begin(&list, req->arena, consumer_report_count(request));
    for (int32_t i = 0; i < request->topic_partitions_count; i++) {
        const struct consumer_group_heartbeat_request_topic *owned = &request->topic_partitions[i];
        if (owned->partitions_count > 0) {
            consumer_report_add(&list, state_topic_by_uuid(c->state, &owned->topic_id),
                                owned->partitions, owned->partitions_count);
        }
    }

    req->heartbeat.report = arena_alloc_raw(req->arena, sizeof *req->heartbeat.report);
    *req->heartbeat.report = range_set_of_unsorted(req->arena, list.ranges, list.count);
    return *req->heartbeat.report;
}

bool consumer_report_has_deleted_topic(const struct state *state,
                                       const struct consumer_group_heartbeat_request *request)
{
    for (int32_t i = 0; i < request->topic_partitions_count; i++) {
        const struct consumer_group_heartbeat_request_topic *owned = &request->topic_partitions[i];
        if (owned->partitions_count > 0 && state_topic_by_uuid(state, &owned->topic_id) == NULL) {
            return true;
        }
    }
    return false;
}

/* ---- Acknowledgements ---- */

/* The highest owner epoch of the member's reported partitions, or [newest] if that is higher. */
static uint64_t newest_reported(const struct member *member,
                                struct ranges reported,
                                uint64_t newest)
{
    struct assigned_lists lists = consumer_lists(member);
    for (struct assigned_ranges *held = lists.of; held < lists.of + 2; held++) {
        for (int32_t i = 0; i < reported.count && held->count > 0; i++) {
            const struct assigned_range *range;
            while ((range = assigned_ranges_take(held, reported.at[i])) != NULL) {
                newest = max(newest, range->owner_epoch);
            }
        }
    }
    return newest;
}

/* Ignores the member epoch, because a client sends a new epoch while it is still installing the
 * previous assignment. Partitions of deleted topics do not count. */
static bool is_unacknowledged(const struct state *state,
                              const struct client_progress *progress,
                              const struct assigned_range *range,
                              size_t *place)
{
    return range->owner_epoch > progress->acknowledged &&
           state_topic_summary(state, range->topic, place).exists;
}

struct range_set consumer_report_unacknowledged(const struct state *state,
                                                const struct client_progress *progress,
                                                const struct member *member,
                                                struct arena *arena)
{
    struct assigned_lists lists = consumer_lists(member);
    struct range_set sets[2] = {{0}, {0}};
    for (int list = 0; list < 2; list++) {
        size_t place = 0;
        for (int32_t i = 0; i < lists.of[list].count; i++) {
            const struct assigned_range *range = &lists.of[list].at[i];
            if (is_unacknowledged(state, progress, range, &place)) {
                range_set_push(&sets[list], arena, assigned_range_plain(range));
            }
        }
    }
    return range_set_or(arena, &sets[0], &sets[1]);
}

/* The highest owner epoch in [held] that the client has not acknowledged; 0: there is none. */
static uint64_t newest_unacknowledged(const struct state *state,
                                      const struct client_progress *progress,
                                      struct assigned_ranges held)
{
    uint64_t newest = 0;
    size_t place = 0;
    for (int32_t i = 0; i < held.count; i++) {
        if (held.at[i].owner_epoch > newest &&
            is_unacknowledged(state, progress, &held.at[i], &place)) {
            newest = held.at[i].owner_epoch;
        }
    }
    return newest;
}

/* A client installs an assignment atomically, so one reported partition acknowledges all others
 * with the same owner epoch. */
void consumer_report_acknowledge(struct coordinator *c,
                                 struct client_progress *progress,
                                 const struct member *member,
                                 struct request *req)
{
    const struct consumer_group_heartbeat_request *request = req->body;
    if (request->topic_partitions_count <= 0) {
        return;
    }
    bool has_unacknowledged =
        newest_unacknowledged(c->state, progress, consumer_owned(member)) != 0 ||
        newest_unacknowledged(c->state, progress, consumer_revoking(member)) != 0;
    if (has_unacknowledged) {
        struct range_set reported = consumer_report_of(c, req);
        progress->acknowledged = newest_reported(
            member, (struct ranges){reported.ranges, reported.count}, progress->acknowledged);
    }
}

bool consumer_report_needs_resend(struct coordinator *c,
                                  struct client_progress *progress,
                                  const struct member *member)
{
    uint64_t newest = newest_unacknowledged(c->state, progress, consumer_owned(member));
    if (newest == 0) {
        return false;
    }
    if (newest != progress->unacknowledged) {
        progress->unacknowledged = newest;
        progress->unacknowledged_heartbeats = 0;
    }

    uint32_t heartbeats = progress->unacknowledged_heartbeats + 1;
    bool is_due = (heartbeats & (heartbeats - 1)) == 0; /* a power of two */
    /* A heartbeat that waits for a read barrier is handled again, and must then still be due. */
    bool is_handled_again = is_due && read_barrier_is_needed(c);
    if (!is_handled_again) {
        progress->unacknowledged_heartbeats = heartbeats;
    }
    return is_due;
}

/* ---- Missing reports ---- */

/* Whether the client has shown this leader that it has one of the partitions that it must revoke.
 * Its list then changes when it gives them up. */
static bool has_received_revoking(const struct client_progress *progress,
                                  const struct member *member)
{
    struct assigned_ranges revoking = consumer_revoking(member);
    for (int32_t i = 0; i < revoking.count; i++) {
        if (revoking.at[i].owner_epoch <= progress->acknowledged) {
            return true;
        }
    }
    return false;
}

bool consumer_report_is_overdue(struct consumer_session *session,
                                const struct group *group,
                                const struct member *member,
                                const struct request *req)
{
    const struct consumer_group_heartbeat_request *request = req->body;
    bool is_silent =
        member->consumer->state == CONSUMER_UNREVOKED && request->topic_partitions_count < 0;
    /* In an ordinary rebalance, a member revokes at its old epoch. Its client may be silent because
     * its assignment callback still runs. If asked, it would list the partitions from before that
     * callback, and those that it already uses would count as released. */
    bool is_at_old_epoch = member->consumer->epoch != group->consumer->assignment_epoch;
    if (!is_silent || is_at_old_epoch || has_received_revoking(&session->progress, member)) {
        session->was_silent = false;
        return false;
    }

    /* Only every second heartbeat is rejected. A client that is still installing the partitions
     * lists them soon by itself. And franz-go, which lists nothing while its revocation callback
     * runs, ends its session after several errors in a row. */
    bool is_overdue = session->was_silent;
    session->was_silent = !is_overdue;
    return is_overdue;
}
