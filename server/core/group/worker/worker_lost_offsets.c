/* Pauses a group whose workers come from a lost cluster: state/group/lost_offsets.h. */
#include "server/core/group/consumer/batch.h"
#include "server/core/group/consumer/consumer_runtime.h"
#include "server/core/group/consumer/wait.h"
#include "server/core/group/worker/worker_heartbeat.h"
#include "server/core/state/group/group_policy.h"
#include "server/core/state/group/lost_offsets.h"

static void log_pause(const struct worker_heartbeat *hb)
{
    struct effects *effects = &hb->c->effects;
    effects_log(effects, EFFECT_WARN,
                "offsets_lost group=%s former_cluster=%s host=%s effect=\"the group is paused\" "
                "advice=\"restore a backup, or import the offsets and resume the group\"",
                effect_text(effects, hb->request->group_id),
                effect_text(effects, hb->request->former_cluster),
                effect_host(effects, hb->req->client_host));
}

static void propose_pause(struct worker_heartbeat *hb)
{
    struct policy_rule pause = {
        .kind = POLICY_PAUSE,
        .partition = -1,
        .value = hb->request->wall_ms,
        .text = response_text(hb->req, "a worker had offsets on cluster %.*s",
                              RESPONSE_SPAN(hb->request->former_cluster)),
        .user = principal_user_name(hb->req->principal),
        .is_for_loss = true,
    };
    struct record_group_policy record = {
        .group = hb->runtime->slot->committed->id,
        .epoch = batch_next_epoch(hb->runtime),
        .rules = &pause,
        .rules_count = 1,
    };
    if (!batch_add(hb->c, hb->runtime, hb->req, NULL, RECORD_GROUP_POLICY, &record)) {
        return;
    }
    hb->runtime->consumer->batch.cause = CAUSE_PAUSE;
    hb->has_proposed_pause = true;
    /* At once, so that the other workers of the lost cluster wait for this pause instead of adding
     * their own. */
    batch_propose(hb->c, hb->runtime);
}

/* The join follows in a later batch than the pause, so no target gives the worker a shard. */
bool worker_lost_offsets_delays(struct worker_heartbeat *hb)
{
    const struct group *group = hb->runtime->slot->committed;
    /* Only now is it known whether the pause has taken effect. */
    if (hb->has_proposed_pause && lost_offsets_pause(group) != NULL) {
        log_pause(hb);
    }
    hb->has_proposed_pause = false;

    bool is_from_other_cluster = !span_is_empty(hb->request->former_cluster);
    if (!is_from_other_cluster || !lost_offsets_need_pause(hb->c->state, group)) {
        return false;
    }
    if (batch_may_bump_epoch(hb->runtime)) {
        propose_pause(hb);
    } else {
        wait_for_epoch(hb->c, hb->runtime, hb->req);
    }
    return true;
}
