#include "server/core/live/seat_view.h"

#include "server/core/facts/expect.h"
#include "server/core/live/join_request.h"
#include "server/core/store/editions.h"

/* Members and requests lie all over the heap. A loop asks for them some rounds ahead. */
enum { AHEAD = 6, AHEAD_BYTES = 320 };

struct seat_view seat_view(struct seat *seat, const struct member *member)
{
    struct seat_view view = {.member = member, .seat = seat};
    if (seat != NULL && seat->join != NULL) {
        view.request = seat->join->request;
    }
    view.instance_id = member != NULL         ? member_instance_id(member)
                       : view.request != NULL ? view.request->group_instance_id
                                              : SPAN_NULL;
    return view;
}

struct span seat_view_id(const struct seat_view *view, struct arena *arena)
{
    return view->member != NULL ? member_id_copy(view->member, arena) : seat_id(view->seat);
}

struct seat_view *seat_views(struct coordinator *c, const struct live_group *live, int32_t *count)
{
    const struct group *group = live->slot->facts;
    size_t most = (size_t)group->members_count + (size_t)live->candidates;
    struct seat_view *views = arena_alloc_raw(&c->effects.arena, most * sizeof *views);
    int32_t n = 0;
    struct seat *seat = NULL;
    for (int32_t i = 0; i < group->members_count; i++) {
        expect_members(group, i);
        seat = seat_find_behind(live, seat, group->members[i]);
        views[n++] = seat_view(seat, group->members[i]);
    }
    for (seat = live->seats; seat != NULL && (size_t)n < most; seat = seat->next) {
        seat_expect(seat);
        if (seat->kind == SEAT_CANDIDATE && seat->join != NULL) {
            views[n++] = seat_view(seat, NULL);
        }
    }
    *count = n;
    return views;
}

static int32_t timeout_ms(const struct seat_view *view)
{
    if (view->request != NULL) {
        return join_request_timeout_ms(view->seat->join);
    }
    return view->member != NULL ? view->member->rebalance_timeout_ms : 0;
}

int32_t seat_views_timeout_ms(const struct seat_view *views, int32_t count)
{
    int32_t longest_ms = 0;
    for (int32_t i = 0; i < count; i++) {
        int32_t view_ms = timeout_ms(&views[i]);
        longest_ms = view_ms > longest_ms ? view_ms : longest_ms;
    }
    return longest_ms;
}

/* ---- Protocols ---- */

void seat_views_expect(const struct seat_view *views, int32_t count, int32_t at)
{
    if (at + 3 * AHEAD >= count) {
        return;
    }
    const struct seat_view *far = &views[at + 3 * AHEAD];
    if (far->request != NULL) {
        memory_fetch(far->request, sizeof *far->request);
    } else {
        memory_fetch(far->member, AHEAD_BYTES);
    }
    const struct join_group_request *request = views[at + 2 * AHEAD].request;
    if (request != NULL) {
        memory_fetch(request->protocols,
                     (size_t)request->protocols_count * sizeof *request->protocols);
    }
    for (int32_t i = 0; i < seat_view_protocols(&views[at + AHEAD]); i++) {
        __builtin_prefetch(seat_view_name(&views[at + AHEAD], i).data);
    }
}

int32_t seat_view_protocols(const struct seat_view *view)
{
    if (view->request != NULL) {
        return view->request->protocols_count;
    }
    return view->member != NULL ? member_protocols(view->member)->count : 0;
}

struct span seat_view_name(const struct seat_view *view, int32_t i)
{
    return view->request != NULL ? view->request->protocols[i].name
                                 : member_protocols(view->member)->at[i].name;
}

struct span seat_view_metadata(const struct seat_view *view, int32_t i)
{
    return view->request != NULL ? view->request->protocols[i].metadata
                                 : member_protocols(view->member)->at[i].metadata;
}

struct span seat_view_metadata_of(const struct seat_view *view, struct span name)
{
    for (int32_t i = 0; i < seat_view_protocols(view); i++) {
        if (span_compare(seat_view_name(view, i), name) == 0) {
            return seat_view_metadata(view, i);
        }
    }
    return SPAN_EMPTY;
}
