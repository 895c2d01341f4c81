/* Looks at the namesake in Kafka of a group that has been taken over. If somebody uses it while the
 * group is in use here too, he goes round the gateway. If the group is idle here and Kafka has all
 * its offsets or later ones, it has gone home, and nothing is lost by giving it back: R29
 * (mirror). */
#include "rpc/errors.h"
#include "server/gateway/offsets/remote.h"

enum { RELEASE_POLL_MS = 5 };

bool visit_release(struct runner *r, int64_t index, bool deletes)
{
    struct move_request request = {.group_id = r->ward->name, .index = index, .deletes = deletes};
    int64_t until_ms = runners_now_ms(r->mover) + LIMIT_WISH_MS;
    int16_t error;
    do {
        error = runner_call(r, CALL_MOVE_RELEASE, &request).error_code;
    } while (error == KAFKA_CONCURRENT_TRANSACTIONS && runners_now_ms(r->mover) < until_ms &&
             runner_rest(r, RELEASE_POLL_MS) && runner_confirm(r) >= 0);
    if (error == KAFKA_NONE) {
        ward_set_owed(r->mover, r->ward, -1);
    }
    return error == KAFKA_NONE;
}

static bool is_empty(const struct runner *r)
{
    const struct group *group = errands_taken(r);
    return group != NULL && r->mover->server->config->gateway.takes_over &&
           group->members_count == 0 && group->pending_count == 0;
}

static bool is_idle(const struct runner *r)
{
    return is_empty(r) && group_move_is_mirrored(group_move_of(errands_taken(r)));
}

static bool is_none(const void *ctx, const struct group *group, const struct offset_row *row)
{
    (void)ctx;
    (void)group;
    (void)row;
    return false;
}

/* The group stays here only if it has something that Kafka has not. */
static bool send_home(struct runner *r, int64_t index, const char *why)
{
    struct portion_walk walk = {.takes = is_none};
    struct portion nothing = {0};
    do {
        portion_gather(&nothing, r, &walk);
    } while (!walk.has_ended && runner_rest(r, 1));
    const struct group *group = errands_taken(r);
    if (group == NULL ||
        !visit_release(r, index, !walk.has_own && group_annex(group)->shards == NULL)) {
        return false;
    }
    struct log_text name, client_id, host;
    r->mover->counters.releases++;
    log_event(LOG_LEVEL_INFO, "group_gone_home group=%s why=%s client_id=\"%s\" host=\"%s\"",
              log_text(&name, r->ward->name), why,
              log_text(&client_id, ward_text(&r->ward->client_id)),
              log_text(&host, ward_text(&r->ward->client_host)));
    ward_set_strays(r->mover, r->ward, 0, SPAN_EMPTY, SPAN_EMPTY);
    return true;
}

/* An offset that is lower at Kafka proves nothing: it may be a late write of an earlier leader.
 * Nor does a higher one of a pending row, which may be that of its transaction. */
static bool find_progress(struct runner *r, bool *is_ahead)
{
    struct remote_offsets offsets;
    bool is_good = remote_fetch(r, NULL, false, &offsets);
    for (struct remote_offset offset; is_good && remote_next(r, &offsets, &offset);) {
        *is_ahead |= offset.row != NULL && offset_row_keeper(offset.row) != KEEPER_PENDING &&
                     offset.row->offset >= 0 && offset.item.is.offset > offset.row->offset;
    }
    remote_close(&offsets);
    return is_good;
}

static bool is_owed(const void *ctx, const struct group *group, const struct offset_row *row)
{
    (void)ctx;
    return group_move_owes(group, row);
}

/* Whether Kafka has reached each of these offsets, and none of them was committed lately. */
static bool are_reached(struct runner *r, struct portion *owed)
{
    int64_t quiet_ms = state_totals(errands_state(r->mover))->stamp_ms -
                       MOVER_QUIET_INTERVALS * r->mover->server->config->gateway_mirror_ms;
    struct remote_offsets offsets;
    int32_t reached = 0;
    portion_order(owed);
    bool is_good = remote_fetch(r, owed, false, &offsets);
    for (struct remote_offset offset; is_good && remote_next(r, &offsets, &offset);) {
        reached += offset.error == KAFKA_NONE && offset.row != NULL &&
                   offset_row_commit_ms(offset.row) <= quiet_ms &&
                   offset.item.is.offset >= offset.row->offset;
    }
    remote_close(&offsets);
    return reached == owed->count;
}

/* Members may go home before the mirror has written their last commits, and Kafka then refuses
 * these. If the group stayed here, the mirror would write them over far newer offsets as soon as
 * the members pause. So the group goes home too, once they have read past all that is owed. */
static bool send_home_late(struct runner *r, const char *why)
{
    int64_t index = runner_confirm(r);
    bool is_good = index >= 0 && is_empty(r) && !group_move_owes(errands_taken(r), NULL);
    struct portion owed;
    portion_init(&owed);
    for (struct portion_walk walk = {.takes = is_owed}; is_good && !walk.has_ended;) {
        portion_gather(&owed, r, &walk);
        is_good = owed.count > 0 ? are_reached(r, &owed) : runner_rest(r, 1);
        portion_clear(&owed);
    }
    portion_close(&owed);
    return is_good && send_home(r, index, why);
}

bool visit_group(struct runner *r, bool repairs)
{
    const struct group *group = errands_taken(r);
    if (group == NULL) {
        return true;
    }
    /* Any later change makes the release fail. */
    int64_t index = (int64_t)group_move_of(group)->mirrored;
    bool is_ahead = false;
    if ((group_move_of(group)->transacts && !learn_offsets(r, LEARN_KAFKAS)) ||
        !remote_members(r)) {
        return false;
    }
    if (r->ward->strays > 0) {
        bool is_home = is_idle(r) ? send_home(r, index, "members")
                                  : is_empty(r) && send_home_late(r, "members");
        if (!is_home) {
            ward_warn_of_strays(r, "group_goes_round",
                                "give these clients the gateway as bootstrap.servers; until then "
                                "both sides read all records, and the mirror stands still");
            ward_queue(r->mover, r->ward, WARD_VISIT);
        }
        return true;
    }
    if (is_empty(r) && !group_move_overrules(group_move_of(errands_taken(r))) &&
        !find_progress(r, &is_ahead)) {
        return false;
    }
    if (is_ahead) {
        return is_idle(r) ? send_home(r, index, "offsets") : send_home_late(r, "offsets");
    }
    return !repairs || !r->mover->server->config->gateway.mirrors || mirror_write(r, MIRROR_ALL);
}
