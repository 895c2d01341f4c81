#include "server/core/live/vote.h"

void vote_init(struct vote *vote, uint8_t *ballots)
{
    vote->common = 0;
    vote->count = 0;
    vote->ballots = ballots;
}

void vote_cast(struct vote *vote, const struct seat_view *view)
{
    if (vote->count == 0) {
        protocol_set_init_from(&vote->set, view);
        vote->common = UINT32_MAX;
    }
    const uint64_t *keys = seat_view_keys(view);
    uint8_t *ballot = vote->ballots + (size_t)vote->count++ * (size_t)vote->set.count;
    uint32_t open = vote->common;
    for (int32_t i = 0, count = seat_view_protocols(view); i < count; i++) {
        int32_t place = protocol_set_find(&vote->set, keys[i]);
        if (place >= 0 && (open >> place & 1) != 0) {
            open &= ~(UINT32_C(1) << place);
            *ballot++ = (uint8_t)place;
        }
    }
    vote->common &= ~open;
}

struct span vote_result(const struct vote *vote, const struct seat_view *voter)
{
    int32_t votes[LIMIT_PROTOCOLS] = {0};
    if (vote->common == 0) {
        return SPAN_NULL;
    }
    for (int32_t i = 0; i < vote->count; i++) {
        const uint8_t *choice = vote->ballots + (size_t)i * (size_t)vote->set.count;
        while ((vote->common >> *choice & 1) == 0) {
            choice++;
        }
        votes[*choice]++;
    }
    int32_t best = 0;
    for (int32_t k = 1; k < vote->set.count; k++) {
        best = votes[k] > votes[best] ? k : best;
    }
    return seat_view_protocol(voter, vote->set.keys[best]).name;
}

struct span vote_among(struct coordinator *c, const struct seat_view *views, int32_t count)
{
    struct vote vote;
    vote_init(&vote, arena_alloc_raw(&c->effects.arena, (size_t)count * VOTE_BALLOT_BYTES));
    for (int32_t i = 0; i < count; i++) {
        seat_views_expect(views, count, i);
        vote_cast(&vote, &views[i]);
    }
    return vote_result(&vote, views);
}
