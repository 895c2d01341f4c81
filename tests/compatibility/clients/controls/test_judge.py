"""Tests the rules and the excuses with good and bad records."""

import itertools

import pytest

from tests.compatibility.clients.controls import judge, plans
from tests.compatibility.clients.controls.excuses import GROUP_ID_NOT_FOUND, UNRELEASED_INSTANCE_ID
from tests.compatibility.clients.controls.history import UNKNOWN_MEMBER_ID
from tests.compatibility.clients.controls.stage import Stage

BEAT = "ConsumerGroupHeartbeat"
NOT_AVAILABLE, NOT_COORDINATOR, REBALANCE_IN_PROGRESS = 15, 16, 27


class Script:
    """Writes a record with one event every 10 ms. At first, m1 has t:0 and m2 has t:1."""

    def __init__(self, variant="java-new", topics=("t",)):
        self.events, self.now_ms, self.calls = [], 1000, itertools.count(1)
        for topic in topics:
            self.add("topic", topic=topic, count=2, offset=20)
        for number, member in enumerate(["m1", "m2"]):
            self.add("joining", member=member, variant=variant, topics=topics, instance=None)
            self.call(member, assignment=[f"t:{number}"])
            self.start(member, f"t:{number}")

    def add(self, event, **fields):
        self.now_ms += 10
        self.events.append({"event": event, "wall_ms": self.now_ms, **fields})

    def wait(self, seconds):
        self.now_ms += 1000 * seconds

    def call(self, member, api=BEAT, error=0, assignment=(), side="roster", **fields):
        """With an [error] of None, the request gets no response."""
        call = next(self.calls)
        self.add("request", member=member, call=call, api=api, member_id=member, **fields)
        if error is not None:
            self.add("response", call=call, error=error, assignment=assignment, side=side)

    def control(self, name, status="done", **fields):
        call = next(self.calls)
        self.add("control", call=call, name=name, **fields)
        if status != "rejected":
            self.add("accepted", call=call)
        if status is not None:
            self.add("outcome", call=call, status=status)
        return call

    def fetch(self, member, partition, offset=20):
        self.add("fetching", member=member, offsets={partition: offset})

    def start(self, member, partition, offset=20):
        self.add("assigned", member=member, partitions=[partition])
        self.fetch(member, partition, offset)

    def revoke(self, member, partition):
        self.add("revoked", member=member, partitions=[partition])

    def seek(self, offset):
        """m1 releases t:0 for a seek."""
        call = self.control("seek", None, partitions=["t:0"], offset=offset)
        self.revoke("m1", "t:0")
        self.add("outcome", call=call, status="done")

    def change_leader(self, how="transfer"):
        self.add("leader-changing", how=how)
        self.add("leader-changed")

    def settle(self, group_type="consumer"):
        self.add("settled", group_type=group_type)

    def verdict(self):
        """The broken rules, each with its excuse if it has one."""
        found = judge.judge(self.events)
        return {f"{rule} ({excuse})" if excuse else rule for rule, _, excuse in found}


@pytest.fixture
def script():
    return Script()


def test_a_handover_is_good(script):
    script.call("m1", "OffsetCommit", offsets={"t:0": 25})
    script.revoke("m1", "t:0")
    script.start("m2", "t:0", 25)
    script.settle()
    assert script.verdict() == set()


def test_two_owners(script):
    script.start("m2", "t:0")
    assert script.verdict() == {"exclusive"}


def test_a_killed_member_owns_nothing(script):
    script.add("killed", member="m1")
    script.start("m2", "t:0")
    script.settle()
    assert script.verdict() == set()


@pytest.mark.parametrize(("calls_revoke", "verdict"), [(False, set()), (True, {"exclusive"})])
def test_a_closing_member_owns_until_its_on_revoke_ends(script, calls_revoke, verdict):
    script.add("closing", member="m1")
    script.start("m2", "t:0")
    if calls_revoke:
        script.revoke("m1", "t:0")
    script.add("left", member="m1")
    assert script.verdict() == verdict


@pytest.mark.parametrize(
    ("error", "start", "verdict"),
    [(0, 20, {"start"}), (0, 0, {"start"}), (None, 20, set()), (None, 25, set())],
)
def test_a_new_owner_starts_at_the_last_commit(script, error, start, verdict):
    script.call("m1", "OffsetCommit", error, offsets={"t:0": 25})
    script.revoke("m1", "t:0")
    script.start("m2", "t:0", start)
    assert script.verdict() == verdict


@pytest.mark.parametrize(("start", "verdict"), [(21, set()), (0, {"start"})])
def test_a_member_may_keep_its_position_in_a_rebalance(script, start, verdict):
    script.add("read", member="m1", partition="t:0", offset=20)
    script.revoke("m1", "t:0")
    script.start("m1", "t:0", start)
    assert script.verdict() == verdict


@pytest.mark.parametrize(("start", "verdict"), [(5, set()), (20, {"start"})])
def test_a_member_does_not_keep_its_position_in_a_seek(script, start, verdict):
    script.seek(5)
    script.start("m1", "t:0", start)
    assert script.verdict() == verdict


@pytest.mark.parametrize(("start", "verdict"), [(5, set()), (25, {"start"})])
def test_a_late_commit_does_not_undo_a_seek(script, start, verdict):
    script.seek(5)
    script.call("m1", "OffsetCommit", offsets={"t:0": 25})
    script.start("m2", "t:0", start)
    assert script.verdict() == verdict


def test_a_cancelled_seek_changes_nothing(script):
    script.control("seek", "cancelled", partitions=["t:0"], offset=5)
    script.revoke("m1", "t:0")
    script.start("m2", "t:0", 5)
    assert script.verdict() == {"start"}


def test_a_position_does_not_jump(script):
    script.fetch("m1", "t:0", 0)
    assert script.verdict() == {"position"}


@pytest.mark.parametrize(
    ("event", "fields", "rule"),
    [
        ("exited", {"status": 1}, "alive"),
        ("error", {"text": "it has failed"}, "error"),
        ("lost", {"partitions": ["t:0"]}, "lost"),
    ],
)
def test_no_consumer_fails(script, event, fields, rule):
    script.add(event, member="m1", **fields)
    assert script.verdict() == {rule}


@pytest.mark.parametrize(
    ("name", "fields"),
    [
        ("pause", {"scope": "t:0"}),
        ("pause", {"scope": "t"}),
        ("pause", {"scope": None}),
        ("seek", {"partitions": ["t:0"], "offset": 5}),
        ("drain", {"target": "m1", "member_id": "m1"}),
        ("remove", {"target": "m1", "member_id": "m1"}),
        ("move", {"to": "kafka"}),
    ],
)
def test_a_control_succeeds_only_after_the_release(script, name, fields):
    script.control(name, "rejected", **fields)
    script.control(name, None, **fields)
    assert script.verdict() == set()
    script.control(name, **fields)
    assert script.verdict() == {name}


@pytest.mark.parametrize(("resumed", "verdict"), [("t:0", set()), ("t:1", {"pause"})])
def test_a_pause_lasts_until_its_resume(script, resumed, verdict):
    script.revoke("m1", "t:0")
    script.control("pause", scope="t:0")
    script.settle()
    script.control("resume", scope=resumed)
    script.start("m2", "t:0")
    assert script.verdict() == verdict


def test_a_control_ends(script):
    script.control("pause", "timeout", scope="t:0")
    assert script.verdict() == {"outcome"}


def test_each_partition_has_an_owner(script):
    script.revoke("m1", "t:0")
    script.settle()
    assert script.verdict() == {"unowned"}
    assert not judge.is_settled(script.events)


def test_each_member_fetches_and_sends_heartbeats(script):
    script.wait(13)
    script.settle()
    assert script.verdict() == {"unfetched", "stable"}


def test_a_member_has_only_its_topics(script):
    script.add("subscribed", member="m1", topics=["other"])
    script.settle()
    assert script.verdict() == {"surplus"}


@pytest.mark.parametrize(("member_id", "verdict"), [("m2", {"pinned"}), ("a former id", set())])
def test_a_pin_stays_in_effect(script, member_id, verdict):
    script.control("pin", partition="t:0", target="m2", member_id=member_id)
    script.settle()
    assert script.verdict() == verdict


def test_a_drain_stays_in_effect(script):
    script.revoke("m1", "t:0")
    script.control("drain", target="m1", member_id="m1")
    script.start("m1", "t:0")
    script.settle()
    assert script.verdict() == {"drained"}


def test_a_drain_ends_with_its_member(script):
    script.control("drain", None, target="m1", member_id="m1")
    script.call("m1", error=UNKNOWN_MEMBER_ID)
    script.call("m1")
    script.settle()
    assert script.verdict() == set()


def test_a_drained_member_need_not_take_over(script):
    script.revoke("m1", "t:0")
    script.control("drain", target="m1", member_id="m1")
    script.add("killed", member="m2")
    script.settle()
    assert script.verdict() == set()


def test_the_limit_stays_in_effect(script):
    script.control("configure", setting="max_shards", value=1)
    script.add("topic", topic="t", count=3, offset=0)
    script.settle()
    assert script.verdict() == set()
    script.start("m1", "t:2", 0)
    script.settle()
    assert script.verdict() == {"limit"}


@pytest.mark.parametrize(("owners", "verdict"), [(["m1", "m2"], set()), (["m2", "m1"], {"range"})])
def test_range_keeps_partitions_together(owners, verdict):
    script = Script("java", ("t", "u"))
    script.start(owners[0], "u:0")
    script.start(owners[1], "u:1")
    script.settle()
    assert script.verdict() == verdict


# Excuses


@pytest.mark.parametrize(
    ("target", "verdict"), [("m1", "lost (removed_by_operator)"), ("m2", "lost")]
)
def test_removed_by_operator(script, target, verdict):
    script.control("remove", None, target=target, member_id=target)
    script.add("lost", member="m1", partitions=["t:0"])
    assert script.verdict() == {verdict}


def test_removed_while_it_works(script):
    script.control("remove", target="m1", member_id="m1")
    assert script.verdict() == {"remove"}


def stop_node(script):
    script.change_leader("SIGKILL")


def cut(script):
    script.add("disconnected", member="m1", lost="Heartbeat")


def leave(script):
    script.call("m1", "LeaveGroup", NOT_COORDINATOR)


def move_slowly(script):
    script.control("move", None, to="kafka")
    for _ in range(2):
        script.wait(8)
        script.call("m1", "JoinGroup")


def lose_join(side, is_cut=True):
    def cause(script):
        script.call("m1", error=None, epoch=0)
        if is_cut:
            cut(script)
        script.call("m1", error=UNRELEASED_INSTANCE_ID, side=side, epoch=0)

    return cause


def move_quickly(script):
    script.control("move", to="roster")


@pytest.mark.parametrize(
    ("variant", "cause", "text", "excuse"),
    [
        ("sarama", stop_node, "connection refused", "session_ends_with_node"),
        ("sarama", stop_node, "illegal generation", None),
        ("sarama", Script.change_leader, "connection refused", None),
        ("java", stop_node, "connection refused", None),
        ("franz-go", cut, "closed the connection immediately", "first_response_lost"),
        ("franz-go", Script.change_leader, "closed the connection immediately", None),
        ("sarama", leave, "not coordinated by this broker", "leave_rejected"),
        ("sarama", Script.change_leader, "not coordinated by this broker", None),
        ("franz-go", lose_join("kafka"), "UNRELEASED_INSTANCE_ID", "instance_unreleased"),
        ("franz-go", lose_join("roster"), "UNRELEASED_INSTANCE_ID", None),
        ("franz-go", lose_join("kafka", is_cut=False), "UNRELEASED_INSTANCE_ID", None),
        ("kafkajs", cut, "Closed connection", None),
        ("franz-go", move_slowly, "NOT_COORDINATOR", "long_move"),
        ("franz-go", move_quickly, "NOT_COORDINATOR", None),
    ],
)
def test_an_error_is_excused_by_library_cause_and_text(variant, cause, text, excuse):
    script = Script(variant)
    cause(script)
    script.call("m1", "Heartbeat")
    script.add("error", member="m1", text=text)
    assert script.verdict() == {f"error ({excuse})" if excuse else "error"}


def reject_join(script):
    script.call("m1", "JoinGroup", NOT_AVAILABLE)


def redirect_join(script):
    script.call("m1", "JoinGroup", NOT_COORDINATOR)


def cut_and_ignore_join(script):
    cut(script)
    script.call("m1", "JoinGroup", None)


def join_and_cut(script):
    script.call("m1", "JoinGroup")
    cut(script)


ABANDONED = {"stable (rejoin_abandoned)", "unowned (rejoin_abandoned)"}


@pytest.mark.parametrize(
    ("variant", "cause", "has_other_member", "verdict"),
    [
        ("kafkajs", cut, False, ABANDONED),
        ("kafkajs", reject_join, False, ABANDONED),
        ("kafkajs", cut, True, {"stable (rejoin_abandoned)", "unowned"}),
        ("kafkajs", redirect_join, False, {"stable", "unowned"}),
        ("kafkajs", cut_and_ignore_join, False, {"stable", "unowned"}),
        ("kafkajs", join_and_cut, False, {"stable", "unowned"}),
        ("java", cut, False, {"stable", "unowned"}),
    ],
)
def test_rejoin_abandoned(variant, cause, has_other_member, verdict):
    script = Script(variant)
    if not has_other_member:
        script.add("killed", member="m2")
    script.call("m1", "Heartbeat", UNKNOWN_MEMBER_ID)
    script.revoke("m1", "t:0")
    cause(script)
    script.settle()
    assert script.verdict() == verdict


@pytest.mark.parametrize(
    ("variant", "api", "error", "cut_after_s", "verdict"),
    [
        ("kafkajs", "SyncGroup", None, 0, "unowned (sync_abandoned)"),
        ("kafkajs", "JoinGroup", 0, 0, "unowned (sync_abandoned)"),
        ("kafkajs", "SyncGroup", None, 3, "unowned"),
        ("kafkajs", "SyncGroup", 0, 0, "unowned"),
        ("kafkajs", "SyncGroup", REBALANCE_IN_PROGRESS, 0, "unowned"),
        ("java", "SyncGroup", None, 0, "unowned"),
    ],
)
def test_sync_abandoned(variant, api, error, cut_after_s, verdict):
    script = Script(variant)
    script.revoke("m1", "t:0")
    script.call("m1", api, error)
    script.wait(cut_after_s)
    cut(script)
    script.call("m1", "Heartbeat")
    script.settle()
    assert script.verdict() == {verdict}


@pytest.mark.parametrize(
    ("cut_before_s", "verdict"), [(0, "error (first_join_lost)"), (3, "error")]
)
def test_first_join_lost(script, cut_before_s, verdict):
    script.add("joining", member="m3", variant="kafkajs", topics=["t"], instance=None)
    script.call("m3", "JoinGroup", None)
    script.add("disconnected", member="m3", lost="JoinGroup")
    script.wait(cut_before_s)
    script.add("error", member="m3", text="Closed connection")
    assert script.verdict() == {verdict}


@pytest.mark.parametrize(
    ("variant", "has_new_leader", "error", "verdict"),
    [
        ("aiokafka", True, NOT_COORDINATOR, "alive (close_hangs)"),
        ("aiokafka", False, NOT_COORDINATOR, "alive"),
        ("aiokafka", True, None, "alive"),
        ("java", True, NOT_COORDINATOR, "alive"),
    ],
)
def test_close_hangs(variant, has_new_leader, error, verdict):
    script = Script(variant)
    if has_new_leader:
        script.change_leader()
    script.add("closing", member="m1")
    script.call("m1", "OffsetCommit", error)
    script.add("exited", member="m1", status="did not leave")
    assert script.verdict() == {verdict}


@pytest.mark.parametrize(
    ("variant", "how", "error", "verdict"),
    [
        ("kafkajs", "SIGTERM", NOT_COORDINATOR, "exclusive (former_leader_asked)"),
        ("kafkajs", "SIGTERM", 0, "exclusive"),
        ("kafkajs", "SIGTERM", None, "exclusive"),
        ("kafkajs", "transfer", NOT_COORDINATOR, "exclusive"),
        ("java", "SIGTERM", NOT_COORDINATOR, "exclusive"),
    ],
)
def test_former_leader_asked(variant, how, error, verdict):
    script = Script(variant)
    script.change_leader(how)
    script.wait(8)
    script.call("m1", "Heartbeat", error)
    script.wait(8)
    script.start("m2", "t:0")
    assert script.verdict() == {verdict}


@pytest.mark.parametrize(
    ("side", "member", "text", "verdict"),
    [
        ("kafka", "m1", "The group id does not exist", "error (upgrade_rejected)"),
        ("kafka", "m2", "JoinGroup failed: Broker: Group rebalance", "error (upgrade_rejected)"),
        ("kafka", "m1", "unknown member", "error"),
        ("roster", "m1", "The group id does not exist", "error"),
    ],
)
def test_upgrade_rejected(script, side, member, text, verdict):
    script.call("m1", error=GROUP_ID_NOT_FOUND, side=side, epoch=0)
    script.add("error", member=member, text=text)
    assert script.verdict() == {verdict}


@pytest.mark.parametrize(
    ("variant", "has_left", "verdict"),
    [
        ("confluent-kafka-cooperative", True, "exclusive (left_before_revoke)"),
        ("confluent-kafka-cooperative", False, "exclusive"),
        ("java", True, "exclusive"),
    ],
)
def test_left_before_revoke(variant, has_left, verdict):
    script = Script(variant)
    script.add("closing", member="m1")
    if has_left:
        script.call("m1", "LeaveGroup")
    script.start("m2", "t:0")
    script.revoke("m1", "t:0")
    assert script.verdict() == {verdict}


@pytest.mark.parametrize(
    ("variant", "has_seek", "first_error", "is_excused"),
    [
        ("kafka-python", True, UNKNOWN_MEMBER_ID, True),
        ("kafka-python", True, None, False),
        ("kafka-python", False, None, True),
        ("kafka-python", False, 0, True),
        ("kafka-python", False, REBALANCE_IN_PROGRESS, False),
        ("java", False, None, False),
    ],
)
def test_kept_position(variant, has_seek, first_error, is_excused):
    script = Script(variant)
    if has_seek:
        script.seek(5)
    else:
        script.revoke("m1", "t:0")
        script.start("m2", "t:0")
        script.call("m2", "OffsetCommit", offsets={"t:0": 25})
        script.revoke("m2", "t:0")
    script.call("m1", "SyncGroup", first_error)
    script.call("m1", "SyncGroup")
    script.start("m1", "t:0", 20)
    assert script.verdict() == {"start (kept_position)" if is_excused else "start"}


@pytest.mark.parametrize(
    ("api", "verdict"), [("JoinGroup", "lost (join_during_move)"), ("Heartbeat", "lost")]
)
def test_join_during_move(script, api, verdict):
    move = script.control("move", None, to="roster")
    script.call("m1", api, side="kafka")
    script.add("lost", member="m1", partitions=["t:0"])
    script.add("outcome", call=move, status="failed")
    assert script.verdict() == {verdict}


@pytest.mark.parametrize(
    ("silence_s", "verdict"), [(16, "exclusive (session_expired)"), (14, "exclusive")]
)
def test_session_expired(script, silence_s, verdict):
    script.wait(silence_s)
    script.start("m2", "t:0")
    assert script.verdict() == {verdict}


@pytest.mark.parametrize(
    ("is_removed", "verdict"), [(True, "exclusive (session_expired)"), (False, "exclusive")]
)
def test_a_removed_member_cannot_renew_its_session(script, is_removed, verdict):
    if is_removed:
        script.control("remove", None, target="m1", member_id="m1")
    script.wait(2)
    script.call("m1", error=UNKNOWN_MEMBER_ID)
    script.wait(14)
    script.start("m2", "t:0")
    assert script.verdict() == {verdict}


@pytest.mark.parametrize(
    ("cause", "is_excused"),
    [
        (lambda script: script.call("m1", error=None), True),
        (lambda script: script.change_leader(), True),
        (lambda script: script.call("m1", error=NOT_AVAILABLE), False),
        (lambda script: script.add("disconnected", member="m2", lost=BEAT), False),
    ],
)
def test_stale_report(script, cause, is_excused):
    script.add("slow", member="m1", place="assign")
    cause(script)
    script.call("m1", owned=[])
    script.start("m2", "t:0")
    assert script.verdict() == {"exclusive (stale_report)" if is_excused else "exclusive"}


@pytest.mark.parametrize(("side", "is_excused"), [("roster", False), ("kafka", True)])
def test_stale_report_that_lacks_a_kept_partition(script, side, is_excused):
    script.add("slow", member="m1", place="assign")
    script.change_leader()
    script.call("m1", owned=[], assignment=["t:1"], side=side)
    script.start("m2", "t:0")
    assert script.verdict() == {"exclusive (stale_report)" if is_excused else "exclusive"}


@pytest.mark.parametrize(
    ("to", "side", "is_excused"),
    [("roster", "kafka", True), ("roster", "roster", False), ("kafka", "kafka", False)],
)
def test_stale_report_after_a_cancelled_move(script, to, side, is_excused):
    script.add("slow", member="m1", place="assign")
    script.control("move", "abandoned", to=to)
    script.call("m1", owned=[], side=side)
    script.start("m2", "t:0")
    assert script.verdict() == {"exclusive (stale_report)" if is_excused else "exclusive"}


@pytest.mark.parametrize(
    ("error", "verdict"),
    [(None, {"seek (stale_report)", "start (undone_seek)"}), (NOT_AVAILABLE, {"seek", "start"})],
)
def test_undone_seek(script, error, verdict):
    script.add("slow", member="m1", place="assign")
    script.call("m1", error=error)
    script.call("m1", owned=[])
    script.control("seek", partitions=["t:0"], offset=5)
    script.revoke("m1", "t:0")
    script.start("m2", "t:0", 20)
    assert script.verdict() == verdict


def test_a_report_that_the_server_asks_for_after_a_cut_is_not_excused(script):
    script.add("slow", member="m1", place="assign")
    script.add("disconnected", member="m1", lost=None)
    script.call("m1", error=NOT_AVAILABLE)
    script.call("m1", owned=[])
    script.start("m2", "t:0")
    assert script.verdict() == {"exclusive"}


@pytest.mark.parametrize(
    ("group_type", "is_downgraded", "verdict"),
    [
        ("classic", False, "unowned (metadata_age)"),
        ("classic", True, "unowned"),
        ("consumer", False, "unowned"),
    ],
)
def test_metadata_age(group_type, is_downgraded, verdict):
    script = Script("java")
    script.add("topic", topic="t", count=3, offset=0)
    script.start("m1", "t:2", 0)
    if is_downgraded:
        script.control("resume", scope=None)
    script.revoke("m1", "t:2")
    script.settle(group_type)
    assert script.verdict() == {verdict}


# Plans


def test_a_seed_repeats_its_steps():
    first, again, other = (plans.play("group", ["java"], seed, 3) for seed in (1, 1, 2))
    assert first == again
    assert first.steps != other.steps


def test_the_seeds_draw_every_step():
    plays = [plans.play("group", ["java"], seed, 3) for seed in range(30)]
    drawn = {name for play in plays for name, *_ in play.steps}
    steps = {name for name in vars(Stage) if not name.startswith("_")}
    assert steps - drawn == {"run", "await_loss"}
