#include "server/core/live/protocols.h"

#include <stdlib.h>

#include "rpc/ensure.h"
#include "server/core/live/join_request.h"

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

/* Keeps those of the names that [view] supports; returns how many. */
static int32_t narrow(struct span *names, int32_t count, const struct seat_view *view)
{
    int32_t kept = 0;
    for (int32_t i = 0; i < count; i++) {
        if (seat_view_supports(view, names[i])) {
            names[kept++] = names[i];
        }
    }
    return kept;
}

/* Lists the names that all support, in the order of the first view. [names] has room for
 * LIMIT_PROTOCOLS. */
static int32_t in_common(const struct seat_view *views, int32_t count, struct span *names)
{
    int32_t n = seat_view_protocols(&views[0]);
    n = n < LIMIT_PROTOCOLS ? n : LIMIT_PROTOCOLS;
    for (int32_t i = 0; i < n; i++) {
        names[i] = seat_view_name(&views[0], i);
    }
    for (int32_t i = 1; i < count && n > 0; i++) {
        seat_views_expect(views, count, i);
        n = narrow(names, n, &views[i]);
    }
    return n;
}

/* Remembers the names that all support. They are copied, since views borrow from calls. */
static void find_common(struct coordinator *c, struct live_group *live)
{
    struct span names[LIMIT_PROTOCOLS];
    int32_t count;
    struct seat_view *views = seat_views(c, live, &count);
    int32_t n = count == 0 ? 0 : in_common(views, count, names);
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
    for (int32_t i = 0; i < live->common_count; i++) {
        for (int32_t k = 0; k < request->protocols_count; k++) {
            if (span_compare(request->protocols[k].name, live->common[i]) == 0) {
                return true;
            }
        }
    }
    return false;
}

/* For each protocol of the client the first member that does not support it. */
static void find_blockers(struct coordinator *c,
                          const struct live_group *live,
                          const struct join_group_request *request,
                          char blockers[JOIN_REQUEST_BLOCKERS_BYTES])
{
    int32_t count;
    const struct seat_view *views = seat_views(c, live, &count);
    for (int32_t k = 0; k < request->protocols_count && k < BLOCKED_SHOWN; k++) {
        int32_t i = 0;
        while (i < count && seat_view_supports(&views[i], request->protocols[k].name)) {
            i++;
        }
        if (i < count) {
            join_request_add_blocker(c, blockers, request->protocols[k].name,
                                     seat_view_id(&views[i], &c->effects.arena));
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
        struct seat_view view = {.request = request};
        live->common_count = narrow(live->common, live->common_count, &view);
    }
}

/* ---- The vote ---- */

struct span protocols_elect(const struct seat_view *views, int32_t count)
{
    struct span names[LIMIT_PROTOCOLS];
    int32_t votes[LIMIT_PROTOCOLS] = {0};
    int32_t n = count == 0 ? 0 : in_common(views, count, names);
    if (n <= 1) {
        return n == 0 ? SPAN_NULL : names[0];
    }
    for (int32_t v = 0; v < count; v++) {
        for (int32_t i = 0; i < seat_view_protocols(&views[v]); i++) {
            int32_t k = 0;
            while (k < n && span_compare(names[k], seat_view_name(&views[v], i)) != 0) {
                k++;
            }
            if (k < n) { /* the first choice that all support */
                votes[k]++;
                break;
            }
        }
    }
    int32_t best = 0;
    for (int32_t k = 1; k < n; k++) {
        best = votes[k] > votes[best] ? k : best;
    }
    return names[best];
}
