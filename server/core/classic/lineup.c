#include "server/core/classic/lineup.h"

#include "server/core/live/brake.h"
#include "server/core/live/gate.h"
#include "server/core/live/join_request.h"
#include "server/core/live/live.h"
#include "server/core/live/seat_view.h"

bool lineup_keeps(const struct seat_view *view)
{
    return view->request != NULL || !span_is_null(view->instance_id);
}

/* The first member of the highest rank leads the generation. */
enum rank { RANK_ABSENT, RANK_DISTRUSTED, RANK_JOINED, RANK_LAST_LEADER };

static enum rank rank_of(const struct coordinator *c,
                         const struct live_group *live,
                         const struct seat_view *view)
{
    if (view->request == NULL) {
        return RANK_ABSENT;
    }
    if (brake_distrusts(c, live, view->member)) {
        return RANK_DISTRUSTED;
    }
    bool has_led = view->member != NULL && view->member->id == live->slot->facts->leader;
    return has_led ? RANK_LAST_LEADER : RANK_JOINED;
}

struct lineup lineup_make(struct coordinator *c, const struct live_group *live)
{
    struct lineup lineup = {.leader = -1};
    int32_t count;
    lineup.views = seat_views(c, live, &count);
    enum rank highest = RANK_ABSENT;
    for (int32_t i = 0; i < count; i++) {
        if (!lineup_keeps(&lineup.views[i])) {
            continue;
        }
        lineup.views[lineup.count] = lineup.views[i];
        enum rank rank = rank_of(c, live, &lineup.views[lineup.count]);
        if (rank > highest) {
            highest = rank;
            lineup.leader = lineup.count;
        }
        lineup.count++;
    }
    return lineup;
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
    struct record_member record = join_request_record(view->seat->join, view->member_id, id);
    record.instance_id = view->instance_id; /* a member's own, also where the request has none */
    return record;
}

void lineup_write(struct coordinator *c,
                  struct live_group *live,
                  const struct lineup *lineup,
                  struct record_generation *record)
{
    struct record_member *members =
        arena_alloc(&c->effects.arena, (size_t)lineup->count * sizeof *members);
    size_t bytes = 0;
    record->members = members;
    for (int32_t i = 0; i < lineup->count; i++) {
        members[i] = record_of(&lineup->views[i]);
        size_t more = bytes_of(&members[i]);
        bool is_full = bytes > 0 && bytes + more > LIMIT_CHUNK_BYTES;
        if (is_full) {
            struct record_members_staged staged = {
                .group = record->group,
                .generation = record->generation,
                .members = record->members,
                .members_count = record->members_count,
            };
            struct buf records = BUF_EMPTY;
            record_append(&records, RECORD_MEMBERS_STAGED, &staged);
            gate_propose(c, live, &records, NULL, NULL);
            live->generation_tried = record->generation;
            record->members += record->members_count;
            record->members_count = 0;
            bytes = 0;
        }
        bytes += more;
        record->members_count++;
    }
}
