#include "server/core/classic/lineup.h"

#include <stdlib.h>

#include "rpc/ensure.h"
#include "server/core/live/brake.h"
#include "server/core/live/join_request.h"
#include "server/core/live/live.h"
#include "server/core/live/seat_view.h"

bool lineup_keeps(const struct seat_view *view)
{
    return view->request != NULL || !span_is_null(view->instance_id);
}

static enum lineup_rank rank_of(const struct coordinator *c,
                                const struct live_group *live,
                                const struct seat_view *view)
{
    if (view->request == NULL) {
        return LINEUP_ABSENT;
    }
    if (brake_distrusts(c, live, view->member)) {
        return LINEUP_DISTRUSTED;
    }
    bool has_led =
        view->member != NULL && view->member->id == group_annex(live->slot->facts)->leader;
    return has_led ? LINEUP_LAST_LEADER : LINEUP_JOINED;
}

struct lineup *lineup_new(const struct live_group *live)
{
    int32_t most = live->slot->facts->members_count + live->candidates_joined;
    struct lineup *lineup = malloc(sizeof *lineup + (size_t)most * VOTE_BALLOT_BYTES);
    ensure(lineup != NULL);
    *lineup = (struct lineup){.generation = live_next_generation(live),
                              .is_large = most > 2 * LIMIT_CHUNK_MEMBERS};
    vote_init(&lineup->vote, lineup->ballots);
    return lineup;
}

static void add(const struct coordinator *c, struct live_group *live, const struct seat_view *view)
{
    struct lineup *lineup = live->lineup;
    enum lineup_rank rank = rank_of(c, live, view);
    if (rank > lineup->rank) {
        lineup->rank = rank;
        lineup->leader = view->seat;
    }
    vote_cast(&lineup->vote, view);
}

struct span lineup_protocol(const struct lineup *lineup)
{
    struct seat_view leader = seat_view_of_join(lineup->leader->join);
    struct span name = vote_result(&lineup->vote, &leader);
    ensure(!span_is_null(name)); /* protocols_accept() has let no other in */
    return name;
}

/* ---- The record ---- */

static size_t bytes_of(const struct record_member *member)
{
    size_t bytes = 64 + member->member_id.len + member->instance_id.len + member->client_id.len +
                   member->client_host.len;
    for (int32_t i = 0; i < member->protocols_count; i++) {
        bytes += 16 + member->protocols[i].name.len + member->protocols[i].metadata.len;
    }
    return bytes;
}

static struct record_member record_of(const struct seat_view *view)
{
    if (view->request == NULL ||
        (view->member != NULL && join_request_keeps_member(view->seat->join, view->member))) {
        return (struct record_member){.id = view->member->id, .is_kept = true};
    }
    uint64_t id = view->member == NULL ? 0 : view->member->id;
    struct record_member record = join_request_record(view->seat->join, seat_id(view->seat), id);
    record.instance_id = view->instance_id; /* a member's own, also where the request has none */
    return record;
}

static bool next_kept(const struct live_group *live, struct seat_walk *walk, struct seat_view *view)
{
    while (seat_walk_next(live, walk, view)) {
        if (lineup_keeps(view)) {
            return true;
        }
    }
    return false;
}

/* To apply a large generation's first or last record goes over all members. So these two records
 * have only one. */
struct record_member *lineup_write(struct coordinator *c, struct live_group *live, int32_t *count)
{
    struct lineup *lineup = live->lineup;
    struct seat_walk ahead = lineup->walk;
    struct seat_view next;
    int32_t left = live->slot->facts->members_count + live->candidates_joined - ahead.passed;
    int32_t most = lineup->is_large && ahead.passed == 0 ? 1 : LIMIT_CHUNK_MEMBERS;
    struct record_member *members =
        arena_alloc_raw(&c->effects.arena, (size_t)(left < most ? left : most) * sizeof *members);
    size_t bytes = 0;
    bool has_next = next_kept(live, &ahead, &next);
    for (*count = 0; has_next && *count < most; ++*count) {
        struct seat_view view = next;
        struct seat_walk walk = ahead;
        has_next = next_kept(live, &ahead, &next);
        members[*count] = record_of(&view);
        bytes += bytes_of(&members[*count]);
        bool is_full = *count > 0 && (bytes > LIMIT_CHUNK_BYTES || (lineup->is_large && !has_next));
        if (is_full) {
            return members;
        }
        add(c, live, &view);
        lineup->walk = walk;
    }
    lineup->is_complete = !has_next;
    return members;
}
