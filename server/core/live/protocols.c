#include "server/core/live/protocols.h"

#include <stdlib.h>

#include "rpc/ensure.h"
#include "server/core/live/join_request.h"
#include "server/core/live/protocol_set.h"

enum { BLOCKED_SHOWN = 4 /* protocols of a refused client that a log line has */ };

/* A candidate counts only while its JoinGroup is waiting, since the protocols are in the request.
 * Others can exist while the record that makes them members is in flight, if their calls were
 * answered because of a deadline: R11 (deadlines). */
struct span protocols_type(const struct live_group *live)
{
    const struct group *group = live->slot->facts;
    return group->members_count > 0 || live->candidates_joined == 0
               ? group_protocol_type(group)
               : buf_span(&live->candidates_type);
}

/* ---- What all have in common ---- */

/* Finds the names that all support, in the order of the first view. */
static void in_common(const struct seat_view *views, int32_t count, struct protocol_set *set)
{
    protocol_set_init_from(set, count == 0 ? &(struct seat_view){0} : &views[0]);
    for (int32_t i = 1; i < count && set->count > 0; i++) {
        seat_views_expect(views, count, i);
        protocol_set_narrow(set, &views[i]);
    }
}

/* Remembers the names that all support. They are copied, since views borrow from calls. */
static void find_common(struct coordinator *c, struct live_group *live)
{
    struct protocol_set set;
    int32_t count;
    struct seat_view *views = seat_views(c, live, &count);
    in_common(views, count, &set);
    const struct span *names = set.names;
    int32_t n = set.count;
    size_t bytes = (size_t)n * sizeof *live->common;
    for (int32_t i = 0; i < n; i++) {
        bytes += names[i].len;
    }
    free(live->common);
    live->common = malloc(bytes + 1);
    ensure(live->common != NULL);
    uint8_t *text = (uint8_t *)(live->common + n);
    for (int32_t i = 0; i < n; i++) {
        live->common[i] = span_of(memcpy(text, names[i].data, names[i].len), names[i].len);
        text += names[i].len;
    }
    live->common_count = n;
    live->common_is_known = true;
}

/* Finds those of the common names that the request has. */
static void keep_common(const struct live_group *live,
                        const struct join_group_request *request,
                        struct protocol_set *set)
{
    protocol_set_init(set, live->common, live->common_count);
    protocol_set_narrow(set, &(struct seat_view){.request = request});
}

bool protocols_accept(struct coordinator *c,
                      const struct group_slot *slot,
                      const struct join_group_request *request)
{
    struct live_group *live = slot->live;
    if (slot->facts->members_count == 0 && (live == NULL || live->candidates_joined == 0)) {
        return request->protocol_type.len > 0 && request->protocols_count > 0;
    }
    ensure(live != NULL);
    if (span_compare(request->protocol_type, protocols_type(live)) != 0) {
        return false;
    }
    if (!live->common_is_known) {
        find_common(c, live);
    }
    struct protocol_set set;
    keep_common(live, request, &set);
    return set.count > 0;
}

/* For each protocol of the client the first member that does not support it. */
static void find_blockers(struct coordinator *c,
                          const struct live_group *live,
                          const struct join_group_request *request,
                          char blockers[JOIN_REQUEST_BLOCKERS_BYTES])
{
    int32_t count;
    const struct seat_view *views = seat_views(c, live, &count);
    struct protocol_blockers first = {0};
    struct protocol_set set;
    protocol_set_init_from(&set, &(struct seat_view){.request = request});
    protocol_set_init(&set, set.names, set.count < BLOCKED_SHOWN ? set.count : BLOCKED_SHOWN);
    for (int32_t i = 0; i < count && !protocol_set_block(&set, &views[i], i, &first); i++) {
        seat_views_expect(views, count, i);
    }
    for (int32_t k = 0; k < set.count; k++) {
        if ((first.found >> k & 1) != 0) {
            join_request_add_blocker(c, blockers, set.names[k],
                                     seat_view_id(&views[first.at[k]], &c->effects.arena));
        }
    }
}

void protocols_log_misfit(struct coordinator *c,
                          const struct group_slot *slot,
                          const struct call *call)
{
    const struct join_group_request *request = call->request;
    const struct live_group *live = slot->live;
    char blockers[JOIN_REQUEST_BLOCKERS_BYTES] = "";
    if (request->protocol_type.len == 0 || request->protocols_count == 0) {
        join_request_log_misfit(c, call, "It names no protocol.", "");
    } else if (live != NULL && span_compare(request->protocol_type, protocols_type(live)) != 0) {
        join_request_log_misfit(c, call, "The group's members use another protocol type.", "");
    } else {
        if (live != NULL) {
            find_blockers(c, live, request, blockers);
        }
        join_request_log_misfit(c, call,
                                "No assignor of this client is supported by all members: configure "
                                "a common one.",
                                blockers);
    }
}

void protocols_changed(struct live_group *live,
                       const struct member *member,
                       const struct join_group_request *request,
                       bool had_join)
{
    if (!live->common_is_known) {
        return;
    }
    bool is_first = live->candidates + live->slot->facts->members_count == 1;
    if (had_join || is_first || (member != NULL && !join_request_has_same_names(request, member))) {
        live->common_is_known = false;
    } else if (member == NULL) {
        struct protocol_set set;
        keep_common(live, request, &set);
        live->common_count = set.count;
        memcpy(live->common, set.names, (size_t)set.count * sizeof *set.names);
    }
}

/* ---- The vote ---- */

struct span protocols_elect(const struct seat_view *views, int32_t count)
{
    struct protocol_set set;
    int32_t votes[LIMIT_PROTOCOLS] = {0};
    in_common(views, count, &set);
    if (set.count <= 1) {
        return set.count == 0 ? SPAN_NULL : set.names[0];
    }
    for (int32_t v = 0; v < count; v++) {
        seat_views_expect(views, count, v);
        int32_t choice = -1; /* its first one that all support */
        for (int32_t i = 0; choice < 0; i++) {
            choice = protocol_set_find(&set, seat_view_name(&views[v], i));
        }
        votes[choice]++;
    }
    int32_t best = 0;
    for (int32_t k = 1; k < set.count; k++) {
        best = votes[k] > votes[best] ? k : best;
    }
    return set.names[best];
}
