/* A worker's lease on a shard, across changes of leader: R24 (worker leases), R25 (unordered
 * heartbeats) and R15 (owner epochs).
 *
 * The model follows one worker and one shard. A rival stands for all other workers: it may take the
 * shard the moment that it is free. Timers count ticks, and any step may be delayed forever. So the
 * worker may freeze at any point, and its work need never stop. Only the watchdog acts on time,
 * unless it is frozen too.
 *
 * The worker's functions are those of rosterctl work. The watchdog is whatever kills work when
 * its lease ends: a library's watchdog process, or the shim of a command. It may freeze with the
 * worker, as in a paused VM. The shard then gets another owner. If the work thaws before the
 * watchdog, it runs beside that owner, and no protocol can prevent it. The model checks that
 * this ends as soon as the watchdog runs.
 *
 * Without renew_only_covered, the watchdog gets the newest lease whenever anything runs. One
 * search shows that this is safe as long as the watchdog never freezes. Another finds that it is
 * not safe otherwise:
 *
 * 1. The worker and its watchdog freeze. The session expires, and the rival takes the shard.
 * 2. The worker thaws first, and joins again with version 0. It gets a lease, and no shards.
 * 3. The watchdog thaws, and finds a deadline in the future. The old work goes on beside the
 *    rival.
 *
 * There is one deposed leader at a time. The number of heartbeats, duplicates, failovers and
 * ticks is unlimited. VERSIONS limits the changes of assignment. With MAY_FREEZE, the watchdog
 * may freeze any number of times, and for any time.
 *
 * The model makes two assumptions about time. Where one fails, only the owner epoch protects an
 * external store.
 *
 * - Clocks run at the same rate. Only that of a deposed leader may stop, for any time. A frozen
 *   worker's clock goes on.
 * - A watchdog that runs kills at once. It knows each deadline before the work starts or goes on
 *   under it.
 *
 * It assumes nothing about the delay of messages. A deposed leader may stay in office forever.
 *
 * It leaves out:
 *
 * - Raft. The model has one committed state, and a deposed leader has an old copy.
 * - Offsets, finishing, seeks, deltas, warm-up, reservations by name, deleted topics and
 *   restores.
 * - Batches and the assignor. One record is in flight at a time, and the target may change at
 *   any moment.
 * - Error responses and the pacing of long polls. A response may take any time, or never come.
 * - That a heartbeat waits for a removal in flight. Its read barrier follows the removal anyway.
 * - A worker's other shards. Each has its own deadline, and a library's watchdog gets the
 *   earliest.
 * - The request to stop that precedes a kill, and a library's on_lease_expired, which replaces
 *   the kill.
 * - That a library sends version 0 only when no work runs. The model's worker sends it as soon
 *   as its lease has ended, as rosterctl work does.
 * - Kafka consumers, which have no lease. */
#include "checks.pml"

/* Rules. searches.py names the property that is violated without each. */
mtype = {
    /* The lease counts from the sending of the heartbeat. In the code: lease_of(). */
    count_from_sending,
    /* The watchdog kills work when its lease ends. In the code: enforce_deadlines(). */
    kill_at_expiry,
    /* A lease renews only the work whose shard it covers. In the code: update_task(). */
    renew_only_covered,
    /* A lease covers the shard only under the owner epoch that it names. In the code:
     * is_covered(). */
    cover_by_epoch,
    /* A lease also covers a shard in release. In the code: is_covered(). */
    cover_release,
    /* A lease also renews work whose last lease has ended, if that work still runs. In the code:
     * task_renew(). */
    renew_after_expiry,
    /* Work ends before its release is sent. In the code: is_to_release(). */
    stop_before_release,
    /* Work ends before the DELETE is sent. In the code: can_leave(). */
    stop_before_leave,
    /* A release frees only the owner epoch that it names. In the code: shard_id_held(). */
    release_by_epoch,
    /* A member that is removed by force keeps its shard. In the code: fencing_is_needed(). */
    fence_first,
    /* A fenced member gets no lease. In the code: worker_heartbeat_handle(). */
    no_lease_if_fenced,
    /* A new leader waits for a full session timeout. In the code: consumer_session_arm(). */
    restart_session,
    /* A changed assignment needs a read barrier. In the code: worker_poll(). */
    barrier_if_changed,
    /* A mere renewal needs one too, however long its poll was. In the code: worker_poll(). */
    barrier_if_unchanged,
    /* All owner epochs come from one sequence. In the code: owner_epoch_next(). */
    high_water_mark
};

/* Properties */
mtype = {
    /* While work runs and its watchdog is not frozen, the committed state gives the shard to
     * this worker alone, under the same owner epoch. */
    one_owner,
    /* The watchdog kills no work while the worker has a lease that covers its owner epoch, as
     * assigned or in release. */
    covered_work_lives,
    /* Each new owner begins its work under a higher owner epoch. */
    epochs_rise
};

mtype = { WORKER, RIVAL };                                     /* holders */
mtype = { JOIN, EMPTY, GAIN, REVOKE, RELEASE, FENCE, REMOVE }; /* records */
mtype = { SENT, AT_LEADER, AT_DEPOSED, RESPONDED };            /* where a heartbeat is */
#define NONE 0

/* run.py sets the bound VERSIONS, the SESSION timeout, and whether the watchdog MAY_FREEZE. Clocks
 * are exact here, so the lease needs no margin. */
#define LEASE SESSION

/* The replicated state of the worker's member. An owner epoch of 0 means "no shard". */
typedef Member {
    bool exists;
    bool is_fenced;
    byte version;
    byte owned;   /* the owner epoch, while the shard is assigned */
    byte revoking /* the owner epoch, while its release is awaited */
};

/* The committed state */
Member member;
bool rival_holds;
byte mark; /* the highest version or owner epoch so far */

/* The leader's memory */
byte session;  /* ticks until it expires */
mtype pending; /* the record in flight */

/* A deposed leader that has not noticed it yet. It can commit nothing new. Delayed acks or a frozen
 * clock may keep it in office for any time. */
Member stale;

/* The worker */
Member known; /* from the last response */
byte lease;   /* ticks until that of the last response expires */
byte running; /* the owner epoch under which work runs */
bool has_left;

/* The watchdog. Both are 0 while no work runs. */
byte deadline; /* ticks until the work's own lease expires */
bool is_watchdog_frozen;

/* The heartbeat whose response the worker awaits */
mtype place;
byte age; /* ticks since it was sent */
bool is_confirmed;
Member response;

/* Every heartbeat ever sent may arrive again at any time. So the leader may always renew, join or
 * reconcile, and may see the release of any owner epoch in this set. */
byte released;
#define was_released(epoch) ((released >> (epoch)) & 1)

/* An external store, which remembers the last owner that began to work */
mtype last_owner;
byte last_epoch;

#define held(m) (m.owned + m.revoking) /* at most one is set */
#define is_free (held(member) == 0 && !rival_holds)
#define count_down(timer) timer = (timer > 0 -> timer - 1 : 0)
#define count_up(timer, limit) timer = (timer < (limit) -> timer + 1 : timer)

Member nobody; /* never changes */

inline copy(to, from) {
    to.exists = from.exists;
    to.is_fenced = from.is_fenced;
    to.version = from.version;
    to.owned = from.owned;
    to.revoking = from.revoking
}

inline drop_heartbeat_if(condition) {
    if
    :: condition ->
        place = NONE;
        age = 0;
        is_confirmed = false;
        copy(response, nobody)
    :: else
    fi
}

inline begin_work(owner, epoch) {
    property(epochs_rise, epoch > last_epoch || (epoch == last_epoch && owner == last_owner));
    last_owner = owner;
    last_epoch = epoch
}

inline end_work() {
    running = 0;
    deadline = 0;
    is_watchdog_frozen = false
}

/* ---- The watchdog ---- */

/* Killing the whole worker is this step, followed by step_leave(). */
inline enforce_deadline() {
    if
    :: running != 0 && deadline == 0 && rule(kill_at_expiry) ->
        property(covered_work_lives, lease == 0 || held(known) != running);
        witness(watchdog_thaws_first, rival_holds && lease == 0);
        witness(worker_thaws_first, rival_holds && lease > 0);
        end_work()
    :: else
    fi
}

/* A freeze that begins before the work has the same effect as one that begins with it.
 * In the code: enforce_deadlines(). */
inline step_freeze() {
    MAY_FREEZE && running != 0 -> is_watchdog_frozen = true
}

/* The watchdog runs again.
 * In the code: enforce_deadlines(). */
inline step_thaw() {
    is_watchdog_frozen ->
    is_watchdog_frozen = false;
    enforce_deadline()
}

/* ---- The worker ---- */

/* A new heartbeat supersedes the last one, whose response is then ignored.
 * In the code: send_heartbeat(), assignment_report(). */
inline step_send() {
    !has_left ->
    drop_heartbeat_if(true);
    place = SENT;
    if
    :: lease == 0 -> known.version = 0
    :: else
    fi;
    if
    :: known.revoking != 0 && implies(rule(stop_before_release), running == 0) ->
        released = released | (1 << known.revoking)
    :: else
    fi
}

#define is_running_epoch(epoch) (epoch != 0 && implies(rule(cover_by_epoch), epoch == running))
#define is_covered \
    (is_running_epoch(known.owned) || (rule(cover_release) && is_running_epoch(known.revoking)))
#define may_renew \
    (implies(rule(renew_only_covered), is_covered) && (rule(renew_after_expiry) || deadline > 0))

/* Without renew_only_covered, the watchdog gets the newest lease if anything runs. */
inline renew_work() {
    if
    :: running != 0 && may_renew ->
        witness(thawed_work_is_covered, deadline == 0 && lease > 0 && known.owned == running);
        witness(thawed_release_is_covered, deadline == 0 && lease > 0 && known.revoking == running);
        deadline = lease
    :: else
    fi
}

/* The worker gets an assignment and a lease, which renews the work that it covers.
 * In the code: handle_heartbeat(), worker_renew(), task_renew(). */
inline step_receive() {
    place == RESPONDED ->
    witness(response_after_its_lease, age == LEASE);
    witness(release_of_unseen_shard, response.revoking != 0 && !known.exists);
    witness(rejoin_beside_old_work,
            known.version == 0 && running != 0 && rival_holds && age < LEASE);
    witness(new_epoch_beside_old_work, running != 0 && response.owned > running && age < LEASE);
    copy(known, response);
    lease = (rule(count_from_sending) -> LEASE - age : LEASE);
    renew_work();
    drop_heartbeat_if(true)
}

/* Work starts.
 * In the code: add_assigned(), lease_is_valid(), task_stop(). */
inline step_start() {
    !has_left && running == 0 && known.owned != 0 && lease > 0 ->
    witness(takeover_from_rival, last_owner == RIVAL);
    running = known.owned;
    deadline = lease;
    begin_work(WORKER, running)
}

/* Work stops.
 * In the code: add_assigned(), lease_is_valid(), task_stop(). */
inline step_stop() {
    running != 0 -> end_work()
}

/* DELETE, at a shutdown or after a 410. With its next UUID, the worker is one of the rivals.
 * In the code: member_tick(). */
inline step_leave() {
    !has_left && implies(rule(stop_before_leave), running == 0) ->
    has_left = true;
    lease = 0;
    copy(known, nobody);
    drop_heartbeat_if(true)
}

/* ---- A heartbeat on a node ---- */

/* Any heartbeat, however old, renews the session.
 * In the code: renew_session(). */
inline step_renew() {
    member.exists -> session = (member.is_fenced -> session : SESSION)
}

/* The awaited heartbeat reaches the leader.
 * In the code: worker_heartbeat_handle(). */
inline step_arrive() {
    place == SENT && member.exists ->
    step_renew();
    place = AT_LEADER
}

/* The awaited heartbeat reaches a deposed leader.
 * In the code: worker_heartbeat_handle(). */
inline step_arrive_at_deposed() {
    place == SENT && stale.exists -> place = AT_DEPOSED
}

/* The leadership is confirmed after the heartbeat arrived, by an entry or as in confirmation.pml.
 * If a failover follows, the deposed leader may learn of that from delayed answers, and respond at
 * any later time.
 * In the code: read_barrier_delays(). */
inline step_read_barrier() {
    place == AT_LEADER && pending == NONE ->
    is_confirmed = true
}

#define needs_barrier(m) \
    (m.version != known.version -> rule(barrier_if_changed) : rule(barrier_if_unchanged))

/* A node responds with a lease.
 * In the code: worker_poll(), worker_response(). */
inline step_respond(is_here, m) {
    (is_here && m.version != 0 && implies(rule(no_lease_if_fenced), !m.is_fenced) &&
     implies(needs_barrier(m), is_confirmed)) ->
    witness(deposed_leader_renews, place == AT_DEPOSED && running && age < LEASE);
    copy(response, m);
    place = RESPONDED;
    is_confirmed = false
}

/* ---- The leader's records. The target assignment may change at any time ---- */

#define may_propose (pending == NONE && member.exists)
#define may_step (may_propose && mark < VERSIONS)

/* A heartbeat with version 0 creates the member, also again with the UUID of one that has
 * expired.
 * In the code: worker_join(). */
inline step_join() {
    pending == NONE && !member.exists -> pending = JOIN
}

/* The leader grants or revokes the shard.
 * In the code: worker_reconcile(), take_free(). */
inline step_reconcile(condition, record) {
    may_step && !member.is_fenced && condition -> pending = record
}

/* The leader accepts a release.
 * In the code: released_of(). */
inline step_release() {
    (may_step && held(member) != 0 && released != 0 &&
     implies(rule(release_by_epoch), was_released(held(member)))) ->
    pending = RELEASE
}

/* An operator removes the member, its release is overdue, or another worker takes its name.
 * In the code: consumer_session_remove(). */
inline step_fence() {
    may_propose && !member.is_fenced ->
    pending = (rule(fence_first) && held(member) != 0 -> FENCE : REMOVE)
}

/* The leader removes a member that has expired or left.
 * In the code: session_expire(), worker_leave_handle(). */
inline step_remove() {
    may_propose && (session == 0 || has_left) ->
    witness(holder_expires, !has_left && held(member) != 0 && held(member) == last_epoch);
    pending = REMOVE
}

inline next_version() {
    if
    :: !member.is_fenced ->
        mark++;
        member.version = (rule(high_water_mark) -> mark : member.version + 1)
    :: else
    fi
}

/* A record is committed and applied.
 * In the code: state_apply(), worker_step_apply(). */
inline step_apply() {
    if
    :: pending == JOIN -> member.exists = true; session = SESSION
    :: pending == EMPTY -> next_version()
    :: pending == GAIN -> next_version(); member.owned = member.version
    :: pending == REVOKE -> next_version(); member.revoking = member.owned; member.owned = 0
    :: pending == RELEASE -> next_version(); member.revoking = 0; member.owned = 0
    :: pending == FENCE -> member.is_fenced = true
    :: pending == REMOVE ->
        copy(member, nobody);
        session = 0;
        drop_heartbeat_if(place == AT_LEADER)
    fi;
    pending = NONE
}

/* The leader grants the shard to the rival.
 * In the code: worker_reconcile(), take_free(). */
inline step_rival_gains() {
    pending == NONE && is_free && mark < VERSIONS ->
    witness(handover_within_lease, was_released(last_epoch) && member.exists && lease > 0);
    mark++;
    rival_holds = true;
    begin_work(RIVAL, mark)
}

/* The leader accepts the rival's release.
 * In the code: released_of(). */
inline step_rival_releases() {
    rival_holds -> rival_holds = false
}

/* ---- Failovers and time ---- */

/* A deposed leader notices it.
 * In the code: libraft, guard_poll_step_down(). */
inline step_down() {
    copy(stale, nobody);
    drop_heartbeat_if(place == AT_DEPOSED)
}

/* The old leader crashes, or [keeps_running]. Its record in flight is lost, or [is_inherited].
 * One that has fenced the member grants no further lease.
 * In the code: group_loading_scan(). */
inline step_failover(keeps_running, is_inherited) {
    if
    :: keeps_running && member.exists && !member.is_fenced ->
        step_down(); /* the previous one */
        copy(stale, member);
        place = (place == AT_LEADER -> AT_DEPOSED : place)
    :: else -> drop_heartbeat_if(place == AT_LEADER)
    fi;
    if
    :: is_inherited && pending != NONE -> step_apply()
    :: else -> pending = NONE
    fi;
    session = (member.exists && rule(restart_session) -> SESSION : 0)
}

/* Time passes. Unless the watchdog is frozen, it kills work whose lease has ended.
 * In the code: enforce_deadlines(). */
inline step_tick() {
    count_down(session);
    count_down(lease);
    count_down(deadline);
    if
    :: !is_watchdog_frozen -> enforce_deadline()
    :: else
    fi;
    if
    :: place != NONE -> count_up(age, LEASE)
    :: else
    fi
}

/* ---- What holds in every state ---- */

inline check_invariants() {
    /* Nothing can stop work that runs while its watchdog does not. That overlap must be over as
     * soon as the watchdog has run again. */
    property(one_owner, implies(running != 0 && !is_watchdog_frozen,
                                running == held(member) && !rival_holds));
    witness(overlap_until_thaw, running != 0 && rival_holds);
    witness(fenced_worker_runs, running != 0 && member.is_fenced);
    witness(regained_after_release, running != 0 && released != 0);
    witness(deposed_leader_has_old_owner, stale.owned != 0 && rival_holds && place == AT_DEPOSED)
}

active proctype System() {
    do
    :: d_step { check_invariants() }
    :: d_step { step_freeze() }
    :: d_step { step_thaw() }
    :: d_step { step_send() }
    :: d_step { step_receive() }
    :: d_step { step_start() }
    :: d_step { step_stop() }
    :: d_step { step_leave() }
    :: d_step { step_renew() }
    :: d_step { step_arrive() }
    :: d_step { step_arrive_at_deposed() }
    :: d_step { step_read_barrier() }
    :: d_step { step_respond(place == AT_LEADER && member.exists, member) }
    :: d_step { step_respond(place == AT_DEPOSED, stale) }
    :: d_step { step_join() }
    :: d_step { step_reconcile(member.version == 0, EMPTY) }
    :: d_step { step_reconcile(is_free, GAIN) }
    :: d_step { step_reconcile(member.owned != 0, REVOKE) }
    :: d_step { step_release() }
    :: d_step { step_fence() }
    :: d_step { step_remove() }
    :: d_step { step_apply() }
    :: d_step { step_rival_gains() }
    :: d_step { step_rival_releases() }
    :: d_step { step_failover(false, false) }
    :: d_step { step_failover(true, false) }
    :: d_step { step_failover(true, true) }
    :: d_step { step_down() }
    :: d_step { step_tick() }
    od
}
