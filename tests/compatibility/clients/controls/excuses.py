"""The violations that do not fail the test. Each excuse takes the History and a Violation.

An excuse stands for a documented limit, or for something that a client also does on Kafka. It asks
for the cause in the record, so that the same symptom with another cause still fails.
"""

import re

from tests.compatibility.clients.controls.history import HEARTBEATS, NEVER, UNKNOWN_MEMBER_ID
from tests.compatibility.clients.controls.liveness import Settled
from tests.compatibility.clients.controls.sites import SESSION_MS
from tests.compatibility.clients.controls.variants import KIP_848

# The rules that a member breaks if it has a partition that the coordinator takes for free.
KEPT = ("exclusive", "pause", "seek", "drain", "remove", "move")
FENCED = ("error", "lost")
LOAD_IN_PROGRESS, NOT_AVAILABLE, NOT_COORDINATOR = 14, 15, 16
GROUP_ID_NOT_FOUND, UNRELEASED_INSTANCE_ID = 69, 111
# How long after its cause a member may report an error. A slow callback can delay the report.
AFTERMATH_MS = 20_000
# A cut explains a missing response only if it comes this soon after the request.
CUT_WITHIN_MS = 2_000


def _consumer(history, violation):
    return history.consumers[violation.member]


def _follows(violation, began, ended=None):
    """Whether the violation has happened during or soon after something."""
    return began <= violation.time <= (ended or began) + AFTERMATH_MS


def _leader_changed(history, since, until):
    return any(began <= until and since <= ended for _, began, ended in history.leader_changes())


def _cuts(history, member):
    """Returns [(began, ended)] of the member's connections that the proxy has closed, and of the
    stops of nodes."""
    closed = [e["wall_ms"] for e in history.events["disconnected"] if e["member"] == member]
    stops = [(began, ended) for how, began, ended in history.leader_changes() if how != "transfer"]
    return [(time, time) for time in closed] + stops


def _is_cut_at(history, member, time):
    cuts = _cuts(history, member)
    return any(time <= ended and began <= time + CUT_WITHIN_MS for began, ended in cuts)


def _was_lost(history, member, call):
    """Whether the test itself has kept the response to this call from the member."""
    if call.response:
        return False
    is_dropped = any(event.get("call") == call["call"] for event in history.events["disconnected"])
    return is_dropped or _is_cut_at(history, member, call.began)


def removed_by_operator(history, violation):
    """A removed member finds that it is no member (docs/operations/runbook.md)."""
    return violation.rule in FENCED and any(
        removal["target"] == violation.member and _follows(violation, removal.began)
        for removal in history.controls("remove")
    )


def _has_error(history, violation, libraries, pattern):
    """Whether the violation is such an error of such a library, or the loss that comes with it."""
    if violation.rule not in FENCED:
        return False
    if _consumer(history, violation).variant.library not in libraries:
        return False
    if violation.rule == "error":
        return re.search(pattern, violation.text) is not None
    return any(
        re.search(pattern, error["text"]) and abs(error["wall_ms"] - violation.time) < AFTERMATH_MS
        for error in history.events["error"]
        if error["member"] == violation.member
    )


def session_ends_with_node(history, violation):
    """These libraries give up their session if a stopped node refuses their connections, and join
    again (kafka.md)."""
    libraries, pattern = ("franz-go", "sarama", "kafkajs"), "connection refused|ECONNREFUSED|EOF"
    return _has_error(history, violation, libraries, pattern) and any(
        how != "transfer" and _follows(violation, began, ended)
        for how, began, ended in history.leader_changes()
    )


def former_leader_asked(history, violation):
    """After the leader has stopped, kafkajs can overlook a NOT_COORDINATOR. It sends so few
    heartbeats then that its session expires (../README.md)."""
    if violation.rule not in KEPT:
        return False
    consumer = _consumer(history, violation)
    if consumer.variant.library != "kafkajs":
        return False
    for how, began, ended in history.leader_changes():
        if how == "transfer" or not _follows(violation, began + SESSION_MS):
            continue
        calls = [call for call in consumer.calls if began <= call.began < violation.time]
        # Only the node that was stopping may leave a request without a response.
        heard = [call for call in calls if call.response or call.began > ended]
        errors = [call.response.get("error") for call in heard]
        if errors in ([NOT_COORDINATOR], [NOT_COORDINATOR, NOT_COORDINATOR]):
            return True
    return False


def _is_rejected_upgrade(call):
    is_rejected = call.response.get("error") == GROUP_ID_NOT_FOUND
    return is_rejected and call["epoch"] == 0 and call.response["side"] == "kafka"


def upgrade_rejected(history, violation):
    """Kafka rejects a KIP-848 member if it cannot upgrade the classic group. Each attempt also
    fails the JoinGroups that wait then."""
    if violation.rule == "stable":
        answered = [c for c in _consumer(history, violation).calls if c.ended <= violation.time]
        return bool(answered) and _is_rejected_upgrade(answered[-1])
    pattern = "group id does not exist|JoinGroup failed: Broker: Group rebalance"
    if violation.rule != "error" or not re.search(pattern, violation.text):
        return False
    return any(
        _is_rejected_upgrade(call) and call.began <= violation.time <= call.ended + AFTERMATH_MS
        for consumer in history.consumers.values()
        for call in consumer.calls
    )


def first_response_lost(history, violation):
    """franz-go gives up its session if a new connection closes before its first response. It takes
    that for a wrong configuration of TLS or SASL."""
    if not _has_error(history, violation, ["franz-go"], "closed the connection immediately"):
        return False
    return any(_follows(violation, began) for began, _ in _cuts(history, violation.member))


def first_join_lost(history, violation):
    """kafkajs reports a crash and restarts if its connection breaks during its first join."""
    if not _has_error(history, violation, ["kafkajs"], "Closed connection|ECONNRESET"):
        return False
    member = violation.member
    has_joined = any(
        event["member"] == member and event["wall_ms"] < violation.time
        for event in history.events["assigned"]
    )
    return not has_joined and _is_cut_at(history, member, violation.time - CUT_WITHIN_MS)


def instance_unreleased(history, violation):
    """If the response to a static KIP-848 member's join is lost, Kafka rejects its next joins until
    the session of the first one has ended."""
    if not _has_error(history, violation, ["franz-go"], "UNRELEASED_INSTANCE_ID"):
        return False
    calls = [call for call in _consumer(history, violation).calls if call.began < violation.time]
    joins = [call for call in calls if call["epoch"] == 0]
    has_lost_join = any(_was_lost(history, violation.member, join) for join in joins)
    rejections = [call for call in calls if call.response.get("error") == UNRELEASED_INSTANCE_ID]
    return has_lost_join and {call.response["side"] for call in rejections} == {"kafka"}


def long_move(history, violation):
    """These libraries retry a JoinGroup that a move holds back only for a while, and then report
    the error and join again (docs/guides/gateway.md)."""
    libraries, pattern = ("franz-go", "sarama", "kafkajs"), "(?i)not.(the correct )?coordinator"
    return _has_error(history, violation, libraries, pattern) and any(
        _follows(violation, move.began + SESSION_MS, move.ended)
        for move in history.controls("move")
        if move.ended - move.began > SESSION_MS
    )


def join_during_move(history, violation):
    """A group without members moves at once. A consumer that joins it in Kafka just then is fenced,
    and the move is rejected (docs/guides/gateway.md)."""
    if violation.rule not in FENCED:
        return False
    joins = [
        call
        for call in _consumer(history, violation).calls
        if call["api"] == "JoinGroup" or call["epoch"] == 0
        if call.succeeded < violation.time and call.response["side"] == "kafka"
    ]
    return any(
        move.began < join.succeeded < move.ended and _follows(violation, move.began, move.ended)
        for move in history.all_controls()
        if move["to"] == "roster" and move.response.get("status") in ("rejected", "failed")
        for join in joins
    )


def _is_rejected_after_removal(history, call):
    return call.response.get("error") == UNKNOWN_MEMBER_ID and any(
        removal["member_id"] == call["member_id"] and removal.began < call.ended
        for removal in history.controls("remove")
    )


def session_expired(history, violation):
    """A client does not stop its application when its session expires (limitations.md). This is
    the client's doing only if it has not tried to renew it for a whole session."""
    if violation.rule not in (*KEPT, *FENCED):
        return False
    calls = _consumer(history, violation).calls
    beats = [call for call in calls if call["api"] in (*HEARTBEATS, "JoinGroup", "SyncGroup")]
    # A removed member's partitions are kept for the rest of its session, which it cannot renew.
    beats = [call for call in beats if not _is_rejected_after_removal(history, call)]
    starts = [call.began for call in beats[1:]]
    for call, next_began in zip(beats, [*starts, NEVER]):
        expiry = (call.ended if call.response else call.began) + SESSION_MS
        if expiry < next_began and _follows(violation, expiry, next_began):
            return True
    return False


def _has_cancelled_move(history, time):
    """Whether a move to Roster has not completed, and no later one has."""
    moves = [move for move in history.controls("move") if move.began < time]
    arrivals = [move for move in moves if move["to"] == "roster"]
    return bool(arrivals) and arrivals[-1].response.get("status") != "done"


def _stale_reports(history, member, partition):
    """Yields (when the member was granted the partition, a heartbeat whose list lacks it), for each
    such list that comes before the application has finished with on_assign or has given it up."""
    granted = None
    for call in history.consumers[member].calls:
        is_lacking = call["owned"] is not None and partition not in call["owned"]
        if granted is not None and is_lacking:
            yield granted, call
        if partition in (call["owned"] or ()):
            granted = None
        elif granted is None and partition in call.response.get("assignment", ()):
            granted = call.ended


def _reports_stale_by_itself(history, member, partition, until):
    consumer = history.consumers[member]
    for granted, report in _stale_reports(history, member, partition):
        is_slow = any(began < report.began < ended for _, began, ended in consumer.slow_calls)
        if not is_slow or not 0 <= until - report.began <= AFTERMATH_MS:
            continue
        is_from_kafka = report.response.get("side") == "kafka"
        lacks_kept = not set(report.response.get("assignment", ())) <= set(report["owned"])
        if lacks_kept and not is_from_kafka:
            continue  # Roster can tell that this list is stale
        if _leader_changed(history, granted, report.began):
            return True
        if is_from_kafka and _has_cancelled_move(history, report.began):
            return True
        between = [call for call in consumer.calls if granted <= call.began < report.began]
        heartbeats = [call for call in between if call["api"] in HEARTBEATS]
        was_asked = any(call.response.get("error") for call in heartbeats)
        was_cut = not all(call.response for call in heartbeats) or any(
            event["member"] == member and granted <= event["wall_ms"] <= report.began
            for event in history.events["disconnected"]
        )
        if was_cut and not was_asked:
            return True
    return False


def stale_report(history, violation):
    """After a cut heartbeat, a change of leader or a cancelled move, a KIP-848 client lists its
    partitions without those whose on_assign has not ended (kafka.md). Kafka takes that
    for their release, and so does Roster if the list has all that the member is to keep.
    A move then fences the member."""
    if violation.rule not in (*KEPT, "lost"):
        return False
    if _consumer(history, violation).variant.protocol != KIP_848:
        return False
    return _reports_stale_by_itself(history, violation.member, violation.partition, violation.time)


def undone_seek(history, violation):
    """A seek has succeeded early because of a stale report, and the owner that has kept the
    partition commits its old position (kafka.md)."""
    if violation.rule != "start":
        return False
    partition = violation.partition
    seeks = [seek for seek in history.controls("seek") if partition in seek["partitions"]]
    done = max((seek.succeeded for seek in seeks if seek.succeeded < violation.time), default=0)
    return any(
        _reports_stale_by_itself(history, owner.member, partition, done)
        for owner in history.owners(partition, done)
    )


def _is_own_position(consumer, previous, present):
    """Whether an ownership starts where the member's previous one has read or committed last."""
    start = present.uses[0][1]
    if previous.uses:
        return start - previous.uses[-1][1] in (0, 1)
    calls = [call for call in consumer.calls if call.began < present.began and call["offsets"]]
    return bool(calls) and calls[-1]["offsets"].get(present.partition) == start


def _has_missed_assignment(history, previous, present):
    """Whether the member has dropped or lost an assignment between two ownerships. Roster protects
    a seek from that."""
    for seek in history.controls("seek"):
        is_between = previous.began < seek.succeeded < present.began
        if is_between and present.partition in seek["partitions"]:
            return False
    syncs = [
        call
        for call in history.consumers[present.member].calls
        if call["api"] == "SyncGroup" and previous.ended <= call.began < present.began
    ]
    return sum(not sync.response.get("error") for sync in syncs) > 1


def kept_position(history, violation):
    """Eager kafka-python 3 keeps a position until it installs an assignment without the partition
    (kafka.md). It gets none if it comes back as a new member. It also misses one whose
    response is lost, or arrives between two polls."""
    if violation.rule != "start" or _consumer(history, violation).variant.name != "kafka-python":
        return False
    consumer, member = _consumer(history, violation), violation.member
    ownerships = history.ownerships[violation.partition]
    *earlier, present = [o for o in ownerships if o.member == member and o.began <= violation.time]
    if not earlier or not _is_own_position(consumer, earlier[-1], present):
        return False
    previous = earlier[-1]
    has_installed_another = any(
        event["member"] == member and previous.ended <= event["wall_ms"] < present.began
        for event in history.events["assigned"]
    )
    if has_installed_another:
        return False
    is_new_member = consumer.was_unknown(previous.ended, present.began)
    return is_new_member or _has_missed_assignment(history, previous, present)


def leave_rejected(history, violation):
    """sarama's Close() returns the error of its only LeaveGroup, if the coordinator is another."""
    if not _has_error(history, violation, ["sarama"], "not coordinated by this broker"):
        return False
    calls = _consumer(history, violation).calls
    return any(call["api"] == "LeaveGroup" and call.ended <= violation.time for call in calls)


def close_hangs(history, violation):
    """aiokafka looks for no coordinator once it is being closed, and repeats its last commit for
    ever if it has lost the one that it knew (../README.md)."""
    if violation.rule != "alive" or "did not leave" not in violation.text:
        return False
    consumer = _consumer(history, violation)
    if consumer.variant.library != "aiokafka":
        return False
    last = consumer.calls[-1]
    if last.response.get("error") not in (NOT_AVAILABLE, NOT_COORDINATOR):
        return _was_lost(history, violation.member, last)
    has_moved = any(move.began < last.ended for move in history.controls("move"))
    return has_moved or _leader_changed(history, consumer.began, last.ended)


def left_before_revoke(history, violation):
    """If librdkafka is closed with a classic rebalance under way, it can send its LeaveGroup before
    on_revoke has ended, also on Kafka (kafka.md)."""
    if violation.rule not in KEPT:
        return False
    consumer = _consumer(history, violation)
    if consumer.variant.library != "confluent-kafka":
        return False
    return any(
        call["api"] == "LeaveGroup" and consumer.closing <= call.began <= violation.time
        for call in consumer.calls
    )


def _takers(history, violation):
    """The members that could own the partition of a violation at a "settled" event."""
    (event,) = [e for e in history.events["settled"] if e["wall_ms"] == violation.time]
    return Settled(history, event).takers(violation.partition)


def _has_abandoned_rejoin(history, member, time):
    consumer = history.consumers[member]
    calls = [call for call in consumer.calls if call.began < time]
    unknown = [call.ended for call in calls if call.response.get("error") == UNKNOWN_MEMBER_ID]
    if consumer.variant.library != "kafkajs" or not unknown:
        return False
    since = max(unknown)
    joins = [call for call in calls if call["api"] == "JoinGroup" and call.began >= since]
    if any(join.succeeded < time for join in joins):
        return False
    if joins and joins[-1].response.get("error") in (LOAD_IN_PROGRESS, NOT_AVAILABLE):
        return True
    # A JoinGroup that comes after all cuts shows that the client has not given up.
    tried = joins[-1].began if joins else since
    return any(tried <= ended and began < time for began, ended in _cuts(history, member))


def rejoin_abandoned(history, violation):
    """kafkajs forgets its member id after UNKNOWN_MEMBER_ID. If its next JoinGroup meets a broken
    connection or an unavailable coordinator, it sends neither another one nor a heartbeat, also on
    Kafka (kafka.md)."""
    if violation.rule not in ("stable", "unowned", "drained"):
        return False
    concerned = {violation.member} if violation.rule == "stable" else _takers(history, violation)
    return bool(concerned) and all(
        _has_abandoned_rejoin(history, member, violation.time) for member in concerned
    )


def _has_abandoned_sync(history, member, time):
    consumer = history.consumers[member]
    calls = [call for call in consumer.calls if call.began < time]
    rebalancing = [call for call in calls if call["api"] in ("JoinGroup", "SyncGroup")]
    if consumer.variant.library != "kafkajs" or not rebalancing:
        return False
    last = rebalancing[-1]
    if not last.response:
        is_interrupted = _was_lost(history, member, last)
    else:  # The proxy does not see a SyncGroup that meets a closed connection.
        has_joined = last["api"] == "JoinGroup" and last.succeeded < time
        is_interrupted = has_joined and _is_cut_at(history, member, last.ended)
    heartbeats = [call for call in calls if call["api"] == "Heartbeat"]
    return is_interrupted and any(last.began < call.succeeded < time for call in heartbeats)


def sync_abandoned(history, violation):
    """If its connection breaks before it has the response to SyncGroup, kafkajs sends heartbeats in
    the new generation without asking for its assignment, also on Kafka (kafka.md)."""
    return violation.rule in ("unowned", "drained") and any(
        _has_abandoned_sync(history, member, violation.time)
        for member in _takers(history, violation)
    )


def _may_have_downgraded(history, since, until):
    """Whether Roster may have handed the assignment back to the members in this time."""
    if any(since < move.succeeded < until for move in history.controls("move")):
        return False  # the members have founded a new group
    reversals = history.controls("resume", "unpin", "undrain", "configure")
    return any(since < reversal.began < until for reversal in reversals) or any(
        consumer.variant.protocol == KIP_848 and since < consumer.ended < until
        for consumer in history.consumers.values()
    )


def metadata_age(history, violation):
    """In a classic group one member assigns, and it sees new partitions only when it refreshes its
    metadata, by default after five minutes. If that role passes on, a new partition can even lose
    its owner, as on Kafka. But a downgrade must not cause that."""
    if violation.rule != "unowned":
        return False
    created, first_offset = history.created[violation.partition]
    (settled,) = [e for e in history.events["settled"] if e["wall_ms"] == violation.time]
    has_new_member = any(
        consumer.variant.protocol == KIP_848 and consumer.is_running(violation.time)
        for consumer in history.consumers.values()
    )
    is_classic = settled["group_type"] != "consumer" and not has_new_member
    was_owned = any(one.began < violation.time for one in history.ownerships[violation.partition])
    if first_offset != 0 or not is_classic:
        return False
    is_rosters = settled["group_type"] == "classic"
    return not (was_owned and is_rosters and _may_have_downgraded(history, created, violation.time))


EXCUSES = [
    removed_by_operator,
    session_ends_with_node,
    former_leader_asked,
    upgrade_rejected,
    first_response_lost,
    first_join_lost,
    instance_unreleased,
    long_move,
    join_during_move,
    session_expired,
    stale_report,
    undone_seek,
    kept_position,
    leave_rejected,
    close_hangs,
    left_before_revoke,
    rejoin_abandoned,
    sync_abandoned,
    metadata_age,
]
