/* Confirms that this node still leads, without a log entry: R37 (confirmed reads). This is the
 * confirmation of ReadIndex (Raft thesis, section 6.4).
 *
 * A *round* asks the other voters for their status (peer_control.h). It ends when a majority has
 * answered a request of this round with the leader's term. No node had then won a later term when
 * the round began. */
#ifndef RAFTLOG_REPLICATION_CONFIRMATION_H
#define RAFTLOG_REPLICATION_CONFIRMATION_H

#include <stdint.h>

struct peer;
struct peer_status;
struct raftlog;

/* All zero: there is no round. */
struct confirmation {
    uint64_t first_request; /* the number of the round's first status request */
    uint64_t due_ms;        /* by the loop's clock */
};

static inline bool confirmation_is_active(const struct confirmation *round)
{
    return round->first_request != 0;
}

/* Begins a round unless one is active, and asks the voters that have not answered in it. Call it
 * in each loop iteration while reads wait, since a voter gets only one request at a time. */
void raftlog_confirmation_ask(struct raftlog *log);

/* Takes a [response] to one of this node's requests. */
void raftlog_confirmation_on_response(const struct raftlog *log,
                                      struct peer *peer,
                                      const struct peer_status *response);

/* Whether a round is active, and has its majority. */
bool raftlog_confirmation_has_majority(const struct raftlog *log);

/* Whether a round has been active for so long that an entry is the quicker way. The status has its
 * own connections, which may be broken while those of Raft work. */
bool raftlog_confirmation_is_overdue(const struct raftlog *log);

#endif
