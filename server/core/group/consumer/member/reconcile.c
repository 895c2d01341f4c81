#include "server/core/group/consumer/member/reconcile.h"

/* A heartbeat without a list of partitions means "unchanged", not "none". */
static bool has_released(const struct reconcile_input *input, const struct range_set *ranges)
{
    return ranges->count == 0 ||
           (input->is_reported && range_set_is_disjoint(ranges, &input->reported));
}

/* Whether the list may be from before an assignment that the client already uses. A client lists
 * new partitions only when its assignment callback has returned, but a failed heartbeat makes it
 * send its former list meanwhile: R13 (lost responses).
 *
 * Such a list shows when it also lacks a part of [kept]. Ignoring it cannot hang the revocation,
 * even if the response was lost instead: each response repeats [kept], so the list will change. */
static bool is_report_stale(const struct reconcile_input *input,
                            const struct range_set *kept,
                            const struct range_set *in_flight)
{
    return in_flight->count > 0 && !range_set_is_subset(kept, &input->reported);
}

static struct range_set take_free(const struct reconcile_input *input,
                                  const struct range_set *wanted,
                                  struct arena *arena)
{
    struct range_set taken = range_set_new(arena, wanted->count);
    for (int32_t i = 0; i < wanted->count; i++) {
        const struct range *range = &wanted->ranges[i];
        for (int32_t at = range->first, last = at + range->count, end; at < last; at = end) {
            end = last;
            if (input->is_free(input->ctx, range->topic, at, &end)) {
                range_set_push(&taken, arena, (struct range){range->topic, at, end - at});
            }
        }
    }
    return taken;
}

/* The member keeps its epoch, and revokes the owned partitions [lost] in addition to [pending]. */
static struct reconcile_outcome revoke(const struct reconcile_input *input,
                                       const struct range_set *lost,
                                       const struct range_set *pending,
                                       struct arena *arena)
{
    return (struct reconcile_outcome){
        .is_changed = lost->count > 0,
        .state = CONSUMER_UNREVOKED,
        .epoch = input->epoch,
        .owned = range_set_minus(arena, &input->owned, lost),
        .revoking = range_set_or(arena, pending, lost),
        .is_reassigned = lost->count > 0,
    };
}

/* The member moves to the target's epoch, loses [lost], and gains the free part of its target. It
 * revokes those partitions of [pending] that it does not gain. */
static struct reconcile_outcome advance(const struct reconcile_input *input,
                                        const struct range_set *lost,
                                        const struct range_set *pending,
                                        struct arena *arena)
{
    struct range_set kept = range_set_minus(arena, &input->owned, lost);
    struct range_set wanted = range_set_minus(arena, &input->target, &kept);
    struct range_set gained = take_free(input, &wanted, arena);
    struct reconcile_outcome outcome = {
        .state = CONSUMER_STABLE,
        .epoch = input->target_epoch,
        .owned = range_set_or(arena, &kept, &gained),
        .revoking = range_set_minus(arena, pending, &gained),
        .is_reassigned = gained.count + lost->count > 0,
    };
    if (outcome.revoking.count > 0) {
        outcome.state = CONSUMER_UNREVOKED;
    } else if (range_set_partitions(&gained) < range_set_partitions(&wanted)) {
        outcome.state = CONSUMER_UNRELEASED;
    }
    outcome.is_changed = outcome.epoch != input->epoch || outcome.state != input->state ||
                         outcome.is_reassigned || input->revoking.count > 0;
    return outcome;
}

/* Revocation comes before assignment (KIP-848): the member stays at its epoch until the client has
 * reported giving up what is not in its target. A partition is free for others as soon as it is in
 * neither list of the outcome, so it must stay in one while the client might use it. */
struct reconcile_outcome reconcile(const struct reconcile_input *input, struct arena *arena)
{
    const struct range_set none = {0};
    /* A join reports no partitions, but it may be a delayed duplicate from a client that has some
     * by now. So its report releases nothing. */
    if (input->epoch == 0) {
        return advance(input, &none, &input->revoking, arena);
    }
    /* Only by acknowledging a new epoch can the client show that it will not use a partition that
     * it has never reported. So a member that unsubscribes keeps those until the next target. */
    bool has_new_epoch = input->target_epoch != input->epoch;
    const struct range_set *deferred = has_new_epoch ? &none : &input->unacknowledged;
    const struct range_set *revoking = input->is_revoked ? &none : &input->revoking;
    if (!has_released(input, revoking)) {
        /* Unsubscribed topics are revoked now, because a classic client rejects an assignment that
         * has one. [deferred] is always empty for such a client. */
        struct range_set lost = range_set_minus(arena, &input->unsubscribed, deferred);
        return revoke(input, &lost, revoking, arena);
    }
    struct range_set surplus = range_set_minus(arena, &input->owned, &input->target);
    surplus = range_set_minus(arena, &surplus, deferred);
    struct range_set released = range_set_or(arena, &surplus, revoking);
    /* The absence of a partition that the client has never reported is ambiguous: it may have been
     * released, or the response that assigns it may be yet to be processed. */
    struct range_set in_flight = range_set_and(arena, &released, &input->unacknowledged);
    struct range_set kept = range_set_and(arena, &input->owned, &input->target);
    if (!has_released(input, &surplus) || is_report_stale(input, &kept, &in_flight)) {
        return revoke(input, &surplus, &in_flight, arena);
    }
    struct reconcile_outcome outcome =
        advance(input, &surplus, has_new_epoch ? &in_flight : &none, arena);
    outcome.awaits_epoch_ack = outcome.revoking.count > 0;
    return outcome;
}
