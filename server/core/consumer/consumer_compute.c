#include "server/core/consumer/consumer_compute.h"

#include "server/core/consumer/batch.h"
#include "server/core/consumer/consumer_live.h"
#include "server/core/consumer/consumer_shards.h"
#include "server/core/consumer/job.h"
#include "server/core/consumer/patterns.h"
#include "server/core/consumer/target.h"
#include "server/core/consumer/topic_changes.h"
#include "server/core/live/live.h"

void consumer_compute_turn(struct coordinator *c, struct live_group *live)
{
    struct consumer_live *own = live->consumer;
    const struct group *group = live->slot->facts;
    patterns_look(c, live);
    if (own->building != NULL) {
        target_build(c, live);
    }
    if (live->gates > 0 || own->batch.records.len > 0) {
        return; /* the records in the batch suppose that the group stays as it is */
    }
    if (own->target != NULL) {
        target_propose(c, live);
        return;
    }
    if (own->target_job != 0 || group->members_count == 0) {
        return;
    }
    if (own->patterns != NULL && !patterns_propose(c, live)) {
        return; /* a target now would know only some of the topics */
    }
    if (live->gates == 0 && own->patterns_job == 0 &&
        (own->topics_version != state_totals(c->state)->topics_version ||
         consumer_shards_is_due(live))) {
        if (!topic_changes_may_look(c, live)) {
            return; /* no target before that: it might be void at once */
        }
        if (!consumer_shards_look(c, live)) {
            topic_changes_look(c, live);
        }
    }
    if (live->gates == 0) {
        target_look(c, live);
    }
    if (live->gates == 0) {
        target_try(c, live);
    }
    census_end_turn(c, live);
}

void consumer_compute_done(struct coordinator *c, struct job *job)
{
    struct group_slot *slot = state_group_by_id(c->state, job->group);
    struct live_group *live = slot == NULL ? NULL : slot->live;
    struct consumer_live *own = live == NULL ? NULL : live->consumer;
    bool is_wanted = c->role != ROLE_FOLLOWING && job->term == c->term && own != NULL;
    if (is_wanted && job->number == own->target_job) {
        own->target = job;
        live_mark(c, live);
    } else if (is_wanted && job->number == own->patterns_job) {
        patterns_computed(c, live, job);
        live_mark(c, live);
    } else {
        job_free(job); /* nobody waits for it any more (R14, computed results) */
    }
}
