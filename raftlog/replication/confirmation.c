#include "raftlog/replication/confirmation.h"

#include "raftlog/raftlog_state.h"

void raftlog_confirmation_ask(struct raftlog *log)
{
    struct confirmation *round = &log->submission.round;
    if (!confirmation_is_active(round)) {
        round->first_request = log->control.last_request + 1;
        round->due_ms = uv_now(log->loop) + log->options.election_timeout_ms / 2;
    }
    for (size_t i = 0; i < log->peers.count; i++) {
        const struct peer *peer = &log->peers.items[i];
        if (peer->answered_request < round->first_request) {
            peer_control_request_status(&log->control, peer->id);
        }
    }
}

/* A node that has lost its disk may have voted in a later term, and forgotten it: R18 (lost
 * disks). */
static bool has_intact_disk(const struct raftlog *log,
                            uint64_t id,
                            const struct peer_status *response)
{
    if (log->epoch.number > 0) {
        return config_epoch_has_voter(&log->epoch, id, response->disk);
    }
    return response->join_state == HELLO_VOTER;
}

void raftlog_confirmation_on_response(const struct raftlog *log,
                                      struct peer *peer,
                                      const struct peer_status *response)
{
    peer->answered_request = response->number;
    /* The term includes the configuration epoch. */
    bool is_of_term = response->term == log->raft.current_term;
    if (is_of_term && has_intact_disk(log, peer->id, response)) {
        peer->confirmed_request = response->number;
    }
}

bool raftlog_confirmation_has_majority(const struct raftlog *log)
{
    const struct confirmation *round = &log->submission.round;
    if (!confirmation_is_active(round)) {
        return false;
    }
    size_t count = 1; /* this node */
    for (size_t i = 0; i < log->peers.count; i++) {
        if (log->peers.items[i].confirmed_request >= round->first_request) {
            count++;
        }
    }
    size_t voters = log->peers.count + 1;
    return count > voters / 2;
}

bool raftlog_confirmation_is_overdue(const struct raftlog *log)
{
    const struct confirmation *round = &log->submission.round;
    return confirmation_is_active(round) && uv_now(log->loop) >= round->due_ms;
}
