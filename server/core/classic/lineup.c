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
    bool has_led =
        view->member != NULL && view->member->id == group_annex(live->slot->facts)->leader;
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
    struct record_member record = join_request_record(view->seat->join, seat_id(view->seat), id);
    record.instance_id = view->instance_id; /* a member's own, also where the request has none */
    return record;
}

struct lineup_writer *lineup_writer_new(const struct lineup *lineup,
                                        int32_t generation,
                                        struct span protocol_name)
{
    struct lineup_writer *writer =
        malloc(sizeof *writer + (size_t)lineup->count * sizeof(struct seat *) + protocol_name.len);
    ensure(writer != NULL);
    void *name = memcpy(writer->seats + lineup->count, protocol_name.data, protocol_name.len);
    writer->generation = generation;
    writer->leader = lineup->leader;
    writer->written = 0;
    writer->count = lineup->count;
    writer->protocol_name = span_of(name, protocol_name.len);
    for (int32_t i = 0; i < lineup->count; i++) {
        writer->seats[i] = lineup->views[i].seat;
    }
    return writer;
}

/* The turns of a large generation's first and last record go over all members. So these two records
 * have only one. */
static int32_t most_members(const struct lineup_writer *writer)
{
    int32_t left = writer->count - writer->written;
    if (writer->count > 2 * LIMIT_CHUNK_MEMBERS) {
        left = writer->written == 0 || left == 1 ? 1 : left - 1;
    }
    return left < LIMIT_CHUNK_MEMBERS ? left : LIMIT_CHUNK_MEMBERS;
}

struct record_member *lineup_write(struct coordinator *c,
                                   struct lineup_writer *writer,
                                   int32_t *count)
{
    int32_t most = most_members(writer);
    struct record_member *members =
        arena_alloc_raw(&c->effects.arena, (size_t)most * sizeof *members);
    size_t bytes = 0;
    for (*count = 0; *count < most; ++*count, writer->written++) {
        struct seat *seat = writer->seats[writer->written];
        struct seat_view view = seat_view(seat, seat_member(seat));
        members[*count] = record_of(&view);
        bytes += bytes_of(&members[*count]);
        bool is_full = *count > 0 && bytes > LIMIT_CHUNK_BYTES;
        if (is_full) {
            break;
        }
    }
    return members;
}
