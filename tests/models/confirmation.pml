/* A leader confirms a read with one round trip to a majority: R37 (confirmed reads).
 *
 * The leader has term 1, and never learns of another. The other voters may elect a leader for term
 * 2. A learner has the log, but no vote. Any message may be delayed forever, or lost. There is no
 * clock.
 *
 * It leaves out:
 *
 * - The log. A serving leader has applied all that was acknowledged, unless a later term was won.
 * - Later terms, and later configuration epochs, whose terms are higher. Term 2 stands for them.
 * - A second read. Each round has only the requests that were sent after its own reads. */
#include "checks.pml"

/* Rules. searches.py names the property that is violated without each. */
mtype = {
    /* Only answers to requests of the read's round count.
     * In the code: raftlog_confirmation_has_majority(). */
    ask_after_arrival,
    /* A majority must answer. In the code: raftlog_confirmation_has_majority(). */
    majority_answers,
    /* A learner does not count. In the code: raftlog_confirmation_has_majority(). */
    only_voters,
    /* An answer must have the leader's term. In the code: raftlog_confirmation_on_response(). */
    same_term,
    /* A node that has lost its disk does not count. In the code: has_intact_disk(). */
    intact_disk
};

/* Properties */
mtype = {
    /* No later term had been won when a confirmed read arrived. */
    no_stale_read
};

/* run.py sets the number of VOTERS and of DISK_LOSSES. The leader has no index. */
#define LEARNER (VOTERS - 1)
#define MAJORITY (VOTERS / 2 + 1)

mtype = { ASKED, ANSWERED }; /* where a request is; 0: there is none */

typedef Node {
    bool has_later_term;
    bool has_voted; /* in term 2. The vote stays valid when its voter forgets it */
    bool has_lost_disk;

    /* The leader's last request to it */
    mtype place;
    bool is_of_round;
    bool says_later_term;
    bool says_lost_disk;

    bool is_counted
};

Node nodes[VOTERS];
byte votes;
byte disk_losses;

bool has_read;
bool is_read_stale;
byte counted;

/* A voter takes term 2, and gives its vote.
 * In the code: libraft. */
inline step_vote(i) {
    i != LEARNER && !nodes[i].has_voted && !nodes[i].has_lost_disk ->
    nodes[i].has_later_term = true;
    nodes[i].has_voted = true;
    votes++
}

/* A node comes back with an empty disk, and may learn term 1 from the leader.
 * In the code: startup_decide(). */
inline step_lose_disk(i) {
    disk_losses < DISK_LOSSES ->
    disk_losses++;
    nodes[i].has_later_term = false;
    nodes[i].has_lost_disk = true
}

/* It has caught up, at a term that covers any vote that it may have given.
 * In the code: on_rejoined(). */
inline step_rejoin(i) {
    nodes[i].has_lost_disk ->
    nodes[i].has_later_term = votes > 0;
    nodes[i].has_lost_disk = false
}

/* A read arrives, and its round begins.
 * In the code: raftlog_propose_read(), raftlog_confirmation_ask(). */
inline step_read() {
    !has_read ->
    has_read = true;
    is_read_stale = votes >= MAJORITY
}

/* The leader asks for a status, with or without a read. That voids its earlier request.
 * In the code: request_status(). */
inline step_ask(i) {
    nodes[i].place = ASKED;
    nodes[i].is_of_round = has_read;
    nodes[i].says_later_term = false;
    nodes[i].says_lost_disk = false
}

/* A node answers.
 * In the code: raftlog_peer_exchange_fill_status(). */
inline step_answer(i) {
    nodes[i].place == ASKED ->
    nodes[i].place = ANSWERED;
    nodes[i].says_later_term = nodes[i].has_later_term;
    nodes[i].says_lost_disk = nodes[i].has_lost_disk
}

/* The leader gets an answer.
 * In the code: raftlog_confirmation_on_response(). */
inline step_count(i) {
    (has_read && nodes[i].place == ANSWERED && !nodes[i].is_counted &&
     implies(rule(ask_after_arrival), nodes[i].is_of_round) &&
     implies(rule(only_voters), i != LEARNER) &&
     implies(rule(same_term), !nodes[i].says_later_term) &&
     implies(rule(intact_disk), !nodes[i].says_lost_disk)) ->
    nodes[i].is_counted = true;
    counted++
}

/* The leader confirms the read.
 * In the code: raftlog_submission_confirm(). */
inline step_confirm() {
    has_read && implies(rule(majority_answers), 1 + counted >= MAJORITY) ->
    property(no_stale_read, !is_read_stale);
    witness(election_after_the_answers, votes >= MAJORITY);
    witness(read_confirmed_beside_a_lost_disk, disk_losses > 0)
}

#define STEPS_OF(i)                     \
    :: d_step { step_vote(i) }          \
    :: d_step { step_lose_disk(i) }     \
    :: d_step { step_rejoin(i) }        \
    :: d_step { step_ask(i) }           \
    :: d_step { step_answer(i) }        \
    :: d_step { step_count(i) }

active proctype System() {
    do
    :: d_step { step_read() }
    :: d_step { step_confirm() }
    STEPS_OF(0)
    STEPS_OF(1)
    STEPS_OF(2)
#if VOTERS == 5
    STEPS_OF(3)
    STEPS_OF(4)
#endif
    od
}
