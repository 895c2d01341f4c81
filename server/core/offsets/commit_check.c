/* Validates the member and generation of a commit: protocol.md, "OffsetCommit". */
#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/core/group/runtime/rejection_log.h"
#include "server/core/group/runtime/runtime.h"
#include "server/core/offsets/commit.h"
#include "server/core/state/group/group_policy.h"

static int16_t check_member(struct coordinator *c,
                            struct group_slot *slot,
                            const struct offset_commit_request *request,
                            const struct member **member)
{
    struct span instance_id = request->group_instance_id;
    const struct member *found = group_find_member(slot->committed, request->member_id);
    if (found != NULL && session_matches_instance(found, instance_id)) {
        *member = found;
        /* A worker stores its offsets with its heartbeats, which name the owner epochs. */
        if (consumer_is_fenced(found) || consumer_is_worker(found)) {
            return KAFKA_UNKNOWN_MEMBER_ID;
        }
        return KAFKA_NONE;
    }

    /* A client that waits for its first generation must not get UNKNOWN_MEMBER_ID, which would make
     * it discard its member id. */
    struct member_session *candidate;
    int16_t error = session_identify(c, slot, instance_id, request->member_id, &candidate);
    return error == KAFKA_NONE ? KAFKA_ILLEGAL_GENERATION : error;
}

int16_t commit_check_group(struct coordinator *c,
                           const struct request *req,
                           struct group_slot *slot,
                           const struct member **member)
{
    const struct offset_commit_request *request = req->body;
    const struct group *group = slot->committed;
    int32_t generation = request->generation_id_or_member_epoch;
    enum group_phase phase = runtime_phase(slot);
    *member = NULL;

    /* Admin tools and standalone consumers commit without a generation. */
    if (generation < 0) {
        if (phase == GROUP_EMPTY) {
            return KAFKA_NONE; /* the request's member id is ignored */
        }
        bool names_member = request->member_id.len > 0 || !span_is_null(request->group_instance_id);
        if (!names_member && group_policy_rules(group, POLICY_PAUSE).count > 0) {
            return KAFKA_NONE; /* apply checks the partitions: R31 (seeks) */
        }
    }

    int16_t error = check_member(c, slot, request, member);
    if (error != KAFKA_NONE) {
        return error;
    }
    if (group->consumer != NULL) { /* Apply compares the epochs. */
        bool knows_epochs =
            req->api_version >= COMMIT_MEMBER_EPOCHS_SINCE || (*member)->consumer->is_classic;
        return knows_epochs ? KAFKA_NONE : KAFKA_UNSUPPORTED_VERSION;
    }

    if (generation != group->generation) {
        return KAFKA_ILLEGAL_GENERATION;
    }
    /* During PreparingRebalance, members still commit for the old generation. That holds even if it
     * never got an assignment, because cooperative members keep their partitions. */
    return phase == GROUP_COMPLETING ? KAFKA_REBALANCE_IN_PROGRESS : KAFKA_NONE;
}

void commit_check_log_limit(struct coordinator *c, const struct request *req, const char *limit)
{
    const struct offset_commit_request *request = req->body;
    effects_log(&c->effects, EFFECT_WARN, "commit_rejected group=%s limit=%s client_id=%s host=%s",
                effect_text(&c->effects, request->group_id), limit,
                effect_text(&c->effects, req->client_id),
                effect_host(&c->effects, req->client_host));
}

/* Admin tools commit without a member id, which is rejected while members may hold a partition. */
static void log_non_member(struct coordinator *c,
                           const struct request *req,
                           const struct group *group)
{
    struct effects *effects = &c->effects;
    const struct member *member = group->members[0];
    effects_log(effects, EFFECT_WARN,
                "commit_rejected group=%s members=%d used_by=%s used_at=%s by=%s host=%s "
                "advice=\"pause the partitions with rosterctl group pause, or stop the members\"",
                effect_text(effects, group->name), group->members_count,
                effect_text(effects, member->member_id), effect_host(effects, member->client_host),
                effect_text(effects, req->client_id), effect_host(effects, req->client_host));
}

void commit_check_log_fenced(struct coordinator *c, const struct request *req, int16_t error)
{
    const struct offset_commit_request *request = req->body;
    c->counters.commits_fenced++;
    if (error == KAFKA_NONE || error == KAFKA_FENCED_INSTANCE_ID) {
        return; /* its topics were deleted, or session_check_instance() has logged it */
    }
    const struct group_slot *slot = state_group(c->state, request->group_id);
    bool has_members = slot != NULL && slot->committed->members_count > 0;
    /* A consumer that has left may omit its member id too, but still sends its generation. */
    bool is_from_tool = request->member_id.len == 0 && request->generation_id_or_member_epoch < 0;
    if (is_from_tool && has_members) {
        log_non_member(c, req, slot->committed);
        return;
    }
    effects_log(&c->effects, EFFECT_WARN,
                "commit_fenced group=%s member=%s epoch=%d client_id=%s host=%s error=%s "
                "advice=\"" REJECTION_LOG_FENCED_HINT "\"",
                effect_text(&c->effects, request->group_id),
                effect_text(&c->effects, request->member_id),
                request->generation_id_or_member_epoch, effect_text(&c->effects, req->client_id),
                effect_host(&c->effects, req->client_host), kafka_error_name(error));
}

int16_t commit_check_missing_group(struct coordinator *c, const struct request *req)
{
    const struct offset_commit_request *request = req->body;
    if (request->generation_id_or_member_epoch >= 0) {
        bool knows_epochs = req->api_version >= COMMIT_MEMBER_EPOCHS_SINCE;
        return knows_epochs ? KAFKA_GROUP_ID_NOT_FOUND : KAFKA_ILLEGAL_GENERATION;
    }
    if (state_totals(c->state)->groups >= (uint64_t)c->limits.groups_max) {
        c->counters.limit_groups++;
        commit_check_log_limit(c, req, "coordinator.max.groups");
        return KAFKA_POLICY_VIOLATION;
    }
    return KAFKA_NONE;
}
