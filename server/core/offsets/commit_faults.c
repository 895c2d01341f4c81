/* Finds out why a Kafka consumer's commit was not stored, for rejected_commits.h. */
#include "rpc/base/minmax.h"
#include "rpc/kafka/api.h"
#include "rpc/kafka/errors.h"
#include "rpc/kafka/schema.h"
#include "server/core/offsets/commit.h"

/* Returns false for an error that is retried, or that has a finding of its own, such as
 * REBALANCE_IN_PROGRESS and FENCED_INSTANCE_ID. */
static bool find_fault(int16_t error, enum commit_fault *fault)
{
    switch (error) {
        case KAFKA_TOPIC_AUTHORIZATION_FAILED:
            *fault = COMMIT_FAULT_DENIED;
            return true;
        case KAFKA_UNSUPPORTED_VERSION:
            *fault = COMMIT_FAULT_UNSUPPORTED;
            return true;
        case KAFKA_OFFSET_METADATA_TOO_LARGE:
        case KAFKA_INVALID_COMMIT_OFFSET_SIZE:
            *fault = COMMIT_FAULT_TOO_LARGE;
            return true;
        case KAFKA_POLICY_VIOLATION:
            *fault = COMMIT_FAULT_QUOTA;
            return true;
        case KAFKA_UNKNOWN_MEMBER_ID:
            *fault = COMMIT_FAULT_LATE;
            return true;
        case KAFKA_ILLEGAL_GENERATION:
        case KAFKA_STALE_MEMBER_EPOCH:
            *fault = COMMIT_FAULT_STALE;
            return true;
        case KAFKA_UNKNOWN_TOPIC_OR_PARTITION:
        case KAFKA_UNKNOWN_TOPIC_ID:
            *fault = COMMIT_FAULT_UNKNOWN_SHARD;
            return true;
        default:
            return false;
    }
}

static const struct group *group_of(const struct coordinator *c, const struct request *req)
{
    const struct offset_commit_request *request = req->body;
    const struct group_slot *slot = state_group(c->state, request->group_id);
    return slot == NULL ? NULL : slot->committed;
}

static void note(struct coordinator *c,
                 const struct request *req,
                 const struct group *group,
                 struct rejected_commit rejected)
{
    const struct offset_commit_request *request = req->body;

    /* Tools and standalone consumers have no generation. Their other errors say nothing about the
     * work of the members. */
    if (request->generation_id_or_member_epoch < 0 && req->api_key == API_OffsetCommit) {
        if (rejected.fault != COMMIT_FAULT_LATE) {
            return;
        }
        if (request->member_id.len == 0) {
            rejected.fault = COMMIT_FAULT_NOT_MEMBER;
        } else {
            /* A KIP-848 client makes up its own member id. It has no epoch after it has left, but
             * neither has librdkafka with assign(), which never joins. */
            rejected.lacks_epoch = true;
        }
    }

    const struct member *member = group_find_member(group, request->member_id);
    rejected.member = member == NULL ? 0 : member->id;
    rejected_commits_put(&c->rejected_commits, group->id, &rejected, req->client_id,
                         req->client_host, c->now_ms);
}

void commit_faults_note_error(struct coordinator *c, const struct request *req, int16_t error)
{
    const struct group *group = group_of(c, req);
    struct rejected_commit rejected = {0};
    if (group != NULL && find_fault(error, &rejected.fault)) {
        note(c, req, group, rejected);
    }
}

/* Sets the fault of an entry that has got [error]. Returns false if nothing was lost. */
static bool judge_entry(struct rejected_commit *entry,
                        int16_t error,
                        const struct apply_result *applied)
{
    /* Apply has ignored some entry. rewind.c notes those that are lower, so a higher one is for
     * another member's partition. */
    if (error == KAFKA_NONE) {
        entry->fault = COMMIT_FAULT_NOT_OWNER;
        return applied != NULL && applied->ignored > 0 && entry->offset > entry->stored_offset;
    }

    /* In apply, this error is offsets.rewind.policy, and one lower offset fails all entries. An
     * entry with another error has not reached apply, and its partition may not exist. */
    if (applied != NULL && applied->error == KAFKA_POLICY_VIOLATION && error == applied->error) {
        entry->fault = COMMIT_FAULT_LOWER_OFFSET;
        return entry->offset < entry->stored_offset;
    }

    /* Many clients repeat their last commit when they close. */
    bool is_repetition = entry->topic != 0 && entry->offset == entry->stored_offset;
    return !is_repetition && find_fault(error, &entry->fault);
}

void commit_faults_note_entries(struct coordinator *c,
                                const struct request *req,
                                const struct commit *commit,
                                const struct apply_result *applied)
{
    const struct offset_commit_request *request = req->body;
    const struct group *group = group_of(c, req);
    if (group == NULL) {
        return;
    }

    for (int32_t i = 0; i < request->topics_count; i++) {
        for (int32_t k = 0; k < request->topics[i].partitions_count; k++) {
            const struct offset_commit_request_partition *from = &request->topics[i].partitions[k];
            const struct offset_row *row =
                offsets_find(&group->offsets, commit->topics[i], from->partition_index);
            struct rejected_commit entry = {
                .topic = commit->topics[i],
                .partition = from->partition_index,
                .offset = from->committed_offset,
                .stored_offset = row == NULL ? 0 : max(row->offset, 0),
            };
            if (judge_entry(&entry, commit->response->topics[i].partitions[k].error_code,
                            applied)) {
                note(c, req, group, entry);
                return;
            }
        }
    }
}
