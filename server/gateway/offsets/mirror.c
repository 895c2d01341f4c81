/* R29 (mirror). The facts say what Kafka lacks: the rows that are newer than group_move.mirrored.
 * So any leader can go on where another one has stopped. */
#include "rpc/errors.h"
#include "server/gateway/offsets/remote.h"

enum { DRAIN_POLL_MS = 1 };
static const char *const AHEAD = "kafka-is-ahead";

/* One pass over a group's offsets. */
struct pass {
    bool refreshes;  /* It also writes those that Kafka should have already. */
    bool is_wary;    /* It looks first whether Kafka has higher ones, and leaves those. */
    bool has_spared; /* It has found one. */
};

static bool delete_portion(struct runner *r, struct portion *portion)
{
    portion_order(portion);
    bool is_good =
        portion->count == 0 || (runner_confirm(r) >= 0 && remote_delete_offsets(r, portion));
    portion_clear(portion);
    return is_good;
}

/* Deletes the offsets that Kafka has and the group has not. One that is committed meanwhile is owed
 * afterwards. */
static bool prune(struct runner *r, struct portion *portion)
{
    struct remote_offsets offsets;
    bool is_good = remote_fetch(r, NULL, false, &offsets);
    for (struct remote_offset offset; is_good && remote_next(r, &offsets, &offset);) {
        if (offset.item.topic != 0 && offset.row == NULL) {
            portion_add(portion, offset.item);
        }
        is_good = !portion_is_full(portion) || delete_portion(r, portion);
    }
    remote_close(&offsets);
    return is_good && delete_portion(r, portion) && runner_confirm(r) >= 0;
}

static bool is_due(const void *ctx, const struct group *group, const struct offset_row *row)
{
    const struct pass *pass = ctx;
    bool is_settled = offset_row_keeper(row) != KEEPER_PENDING && row->offset >= 0;
    return group_move_of(group)->stage == MOVE_TAKEN &&
           (group_move_owes(group, row) || (pass->refreshes && is_settled));
}

/* Takes the offsets out of the portion that somebody has passed at Kafka. */
static bool spare(struct runner *r, struct portion *portion, struct pass *pass)
{
    struct remote_offsets offsets;
    portion_order(portion);
    bool is_good = remote_fetch(r, portion, false, &offsets);
    for (struct remote_offset offset; is_good && remote_next(r, &offsets, &offset);) {
        pass->has_spared |= portion_drop_below(portion, &offset.item);
    }
    remote_close(&offsets);
    return is_good && runner_confirm(r) >= 0;
}

static bool write_portion(struct runner *r, struct portion *portion, struct pass *pass)
{
    if (pass->is_wary && !spare(r, portion, pass)) {
        return false;
    }
    portion_order(portion);
    if (portion->count > 0 && !remote_commit(r, portion)) {
        return false;
    }
    r->mover->counters.offsets_mirrored += (uint64_t)portion->count;
    portion_clear(portion);
    return true;
}

static bool write_rows(struct runner *r, struct portion *portion, struct pass *pass)
{
    for (struct portion_walk walk = {.takes = is_due, .ctx = pass};;) {
        portion_gather(portion, r, &walk);
        if (portion->count > 0 && (walk.has_ended || portion_is_full(portion)) &&
            !write_portion(r, portion, pass)) {
            return false;
        }
        if (walk.has_ended || runner_confirm(r) < 0) {
            return walk.has_ended;
        }
    }
}

/* Kafka's copy may have gone on without Roster while no leader has written it: before this one, who
 * may have a restored state, or since a try has failed. Unless a reset is owed, the mirror has
 * written nothing that is higher than the rows. So a higher offset is somebody else's progress. */
static bool write_all(struct runner *r, enum mirror_scope scope, bool had_failed)
{
    int64_t index = runner_confirm(r);
    const struct group *group = errands_taken(r);
    if (index < 0 || group == NULL) {
        return index >= 0;
    }
    const struct group_move *move = group_move_of(group);
    bool was_behind = !group_move_is_mirrored(move);
    struct pass pass = {.refreshes = scope == MIRROR_ALL,
                        .is_wary = scope != MIRROR_FORCED && !group_move_overrules(move) &&
                                   (had_failed || move->mirrored <= r->mover->term_index)};
    struct portion portion;
    portion_init(&portion);
    bool is_good =
        (!group_move_owes(group, NULL) || prune(r, &portion)) && write_rows(r, &portion, &pass);
    portion_close(&portion);
    if (is_good && pass.has_spared) {
        r->ward->trouble = AHEAD;
        return false;
    }
    struct move_request request = {.group_id = r->ward->name, .index = index};
    return is_good &&
           (!was_behind || runner_call(r, CALL_MOVE_MIRRORED, &request).error_code == KAFKA_NONE);
}

/* Kafka refuses a commit without a member while the group has members there. */
static void complain(struct runner *r)
{
    const char *trouble = r->ward->trouble;
    r->mover->counters.mirror_failures++;
    if (trouble == AHEAD || strcmp(trouble, kafka_error_name(KAFKA_UNKNOWN_MEMBER_ID)) == 0) {
        r->ward->needs |= WARD_VISIT;
    }
    ward_warn(
        r, "mirror_failed", trouble,
        trouble == AHEAD
            ? "the group has got further at Kafka than here; stop its members to go on from "
              "Kafka's offsets, or reset it to overwrite them"
            : "see to it that the gateway can commit for the group at Kafka; it goes on trying");
}

bool mirror_write(struct runner *r, enum mirror_scope scope)
{
    struct ward *ward = r->ward;
    int64_t began_ms = runners_now_ms(r->mover);
    /* At Kafka a commit replaces the offset of an open transaction: R30 (transactions). */
    ward->is_writing = true;
    while (ward->relays > 0 && runner_rest(r, DRAIN_POLL_MS)) {
    }
    const char *trouble = ward->trouble;
    ward->trouble = NULL;
    bool is_good = write_all(r, scope, trouble != NULL);
    ward->is_writing = false;
    if (!is_good && ward->trouble != NULL) {
        complain(r);
    } else if (!is_good) {
        ward->trouble = trouble;
    }
    const struct group *group = errands_taken(r);
    bool is_behind = group != NULL && !group_move_is_mirrored(group_move_of(group));
    if (is_good || !is_behind) {
        ward_set_owed(r->mover, ward, is_behind ? began_ms : -1);
    }
    if (is_behind) {
        ward_queue(r->mover, ward, WARD_WRITE);
    }
    return is_good;
}
