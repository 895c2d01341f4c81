"""consumers.py without a node. Its bytes equal those of another implementation
(tests/compatibility/golden), a member obeys the responses of a fake coordinator, and
the checkers find each fault.
"""

import pathlib
import unittest

from tests.harness import consumers
from tests.harness.consumers import HeartbeatResponse, Member
from tests.harness.groups import int64
from tests.harness.wire import Reader, compact_array, int32, tags

GOLDEN = pathlib.Path(__file__).resolve().parents[1] / "compatibility/golden"
TOPIC, OTHER = b"t" * 16, b"u" * 16


def golden(file, message, version, variant):
    """The bytes of a message as another implementation has encoded it."""
    for line in (GOLDEN / f"{file}.hex").read_text().splitlines():
        if line.startswith(f"{message} {version} {variant} "):
            return bytes.fromhex(line.split(" ")[3])
    raise KeyError((message, version, variant))


class Bytes(unittest.TestCase):
    def test_heartbeat_requests(self):
        ids = (
            bytes.fromhex("4d5a6774818e9ba8b5c2cfdce9f60310"),
            bytes.fromhex("626f7c8996a3b0bdcad7e4f1fe0b1825"),
        )
        for version in (0, 1):
            wanted = golden(
                "consumer_group_heartbeat", "consumer_group_heartbeat_request", version, "full"
            )
            long = "x" * 127
            sent = consumers.heartbeat(
                "s1",
                "s2",
                70003,
                instance=f"s4-{long}",
                rack="s5",
                rebalance_ms=70006,
                names=["s7", f"s8-{long}"],
                regex="s9",
                assignor="s10",
                owned=[(ids[0], 70012), (ids[0], 70013), (ids[1], -70015), (ids[1], 70016)],
                version=version,
            )
            self.assertEqual(sent, wanted)
        self.assertEqual(
            consumers.heartbeat("", "", 0),
            golden("consumer_group_heartbeat", "consumer_group_heartbeat_request", 1, "default"),
        )

    def test_heartbeat_responses(self):
        body = golden("consumer_group_heartbeat", "consumer_group_heartbeat_response", 1, "full")
        reader = Reader(body)
        heartbeat = consumers.read_heartbeat(reader)
        one, other = (
            bytes.fromhex("313e4b5865727f8c99a6b3c0cddae7f4"),
            bytes.fromhex("4653606d7a8794a1aebbc8d5e2effc09"),
        )
        self.assertEqual(reader.at, len(body))
        self.assertEqual(
            (heartbeat.error, heartbeat.message, heartbeat.epoch, heartbeat.interval_ms),
            (1002, "s3", -70005, 70006),
        )
        self.assertEqual(
            heartbeat.assigned, {(one, 70008), (one, 70009), (other, 70011), (other, 70012)}
        )
        self.assertIsNone(heartbeat.owner_epochs)
        empty = golden("consumer_group_heartbeat", "consumer_group_heartbeat_response", 1, "empty")
        self.assertEqual(consumers.read_heartbeat(Reader(empty)).assigned, set())
        null = golden("consumer_group_heartbeat", "consumer_group_heartbeat_response", 1, "null")
        self.assertIsNone(consumers.read_heartbeat(Reader(null)).assigned)
        # The other implementation lacks Roster's tag, so it replaces the empty section of tags.
        owner_epochs = compact_array([TOPIC + int32(7) + int64(9) + tags()])
        tagged = null.removesuffix(tags()) + tags([(100, owner_epochs)])
        self.assertEqual(consumers.read_heartbeat(Reader(tagged)).owner_epochs, {(TOPIC, 7): 9})

    def test_described_groups(self):
        body = golden("consumer_group_describe", "consumer_group_describe_response", 1, "full")
        reader = Reader(body)
        reader.int32()
        groups = reader.compact_array(lambda: consumers.read_described(reader))
        reader.tags()
        self.assertEqual(reader.at, len(body))
        self.assertEqual([len(group["members"]) for group in groups], [2, 2])
        first = groups[0]
        self.assertEqual(
            (first["error"], first["epoch"], first["assignment_epoch"]), (1002, 70006, 70007)
        )
        self.assertEqual(first["members"][0]["assigned"] & first["members"][0]["target"], set())


class FakeCoordinator:
    """A coordinator that gives prepared responses. [requested] collects (epoch, fields)."""

    def __init__(self, *responses):
        self.responses = list(responses)
        self.requested = []
        self.client = self  # it is its own connection
        self.closed = 0

    def find(self):
        self.client = self
        return True

    def close(self):
        self.client = None
        self.closed += 1

    def send_heartbeat(self, group, member, epoch, **fields):
        self.requested.append(
            (epoch, {k: v for k, v in fields.items() if v is not None and v is not False})
        )
        response = self.responses.pop(0)
        if isinstance(response, Exception):
            raise response
        return response


def ok(epoch, assigned=None, numbers=None):
    return HeartbeatResponse(0, None, "m", epoch, 5000, assigned, numbers)


def rejected(error):
    return HeartbeatResponse(error, "no", "m", 0, 5000, None, None)


class Members(unittest.TestCase):
    def member(self, *responses, **kwargs):
        self.coordinator = FakeCoordinator(*responses)
        return Member(None, "g", "m", connect=self.coordinator, **kwargs)

    def test_full_then_what_changed(self):
        member = self.member(
            ok(2, {(TOPIC, 0), (TOPIC, 1)}), ok(2), ok(2), ok(2, {(TOPIC, 1)}), ok(3)
        )
        for _ in range(5):
            self.assertEqual(member.send_heartbeat(), 0)
        self.assertEqual(
            self.coordinator.requested,
            [
                (0, {"names": ["jobs"], "owned": set(), "rebalance_ms": 10_000}),
                (2, {"owned": {(TOPIC, 0), (TOPIC, 1)}}),
                (2, {}),
                (2, {}),
                (2, {"owned": {(TOPIC, 1)}}),
            ],
        )
        self.assertEqual((member.owned, member.epoch), ({(TOPIC, 1)}, 3))
        self.assertTrue(member.is_reported())

    def test_revoked_while_still_held(self):
        seen = []
        member = self.member(
            ok(2, {(TOPIC, 0)}),
            ok(2, {(TOPIC, 1)}),
            on_revoked=lambda m, what: seen.append((set(m.owned), what)),
            on_assigned=lambda m, what: seen.append((set(m.owned), what)),
        )
        member.send_heartbeat()
        member.send_heartbeat()
        zero, one = {(TOPIC, 0)}, {(TOPIC, 1)}
        self.assertEqual(seen, [(zero, zero), (zero, zero), (one, one)])

    def test_all_is_reported_again_after_a_break(self):
        for fault in (OSError(), rejected(16), rejected(15), rejected(14)):
            member = self.member(ok(2, {(TOPIC, 0)}), fault, ok(2, {(TOPIC, 0)}))
            member.send_heartbeat()
            self.assertNotEqual(member.send_heartbeat(), 0)
            self.assertEqual(member.owned, {(TOPIC, 0)})
            member.send_heartbeat()
            self.assertEqual(
                self.coordinator.requested[2],
                (2, {"names": ["jobs"], "owned": {(TOPIC, 0)}, "rebalance_ms": 10_000}),
            )
            self.assertEqual(self.coordinator.closed, 1)

    def test_fenced(self):
        for error in consumers.LOST:
            lost = []
            member = self.member(
                ok(2, {(TOPIC, 0)}),
                rejected(error),
                ok(4, {(OTHER, 0)}),
                on_lost=lambda m, what: lost.append(what),
            )
            member.send_heartbeat()
            self.assertEqual(member.send_heartbeat(), error)
            self.assertEqual((member.owned, member.epoch, lost), (set(), 0, [{(TOPIC, 0)}]))
            member.send_heartbeat()
            epoch, fields = self.coordinator.requested[2]
            self.assertEqual((epoch, fields["owned"]), (0, set()))
            self.assertEqual(member.owned, {(OTHER, 0)})

    def test_a_new_subscription_is_reported_once(self):
        member = self.member(ok(2, set()), ok(2), ok(3))
        member.send_heartbeat()
        member.subscribe(regex="a.*")
        member.send_heartbeat()
        member.send_heartbeat()
        self.assertEqual(
            self.coordinator.requested[1:], [(2, {"names": [], "regex": "a.*"}), (2, {})]
        )

    def test_leave(self):
        member = self.member(ok(2, {(TOPIC, 0)}), ok(-2), instance="i")
        member.send_heartbeat()
        self.assertEqual(member.leave(consumers.LEAVE_FOR_A_WHILE), 0)
        self.assertEqual(self.coordinator.requested[1], (-2, {"instance": "i"}))
        self.assertEqual((member.owned, member.epoch), (set(), 0))


class Checkers(unittest.TestCase):
    def members(self, **histories):
        found = []
        for name, history in histories.items():
            member = Member(None, "g", name, connect=FakeCoordinator())
            member.history = history
            found.append(member)
        return found

    def test_good(self):
        consumers.evaluate(
            self.members(
                a=[
                    (1, "epoch", 2),
                    (1, "numbers", {(TOPIC, 0): 7}),
                    (1, "assigned", {(TOPIC, 0)}),
                    (2, "numbers", {(TOPIC, 0): 7}),
                    (3, "revoked", {(TOPIC, 0)}),
                    (4, "epoch", 3),
                    (8, "numbers", {(TOPIC, 0): 9}),
                    (8, "assigned", {(TOPIC, 0)}),
                ],
                b=[
                    (4, "numbers", {(TOPIC, 0): 8}),
                    (4, "assigned", {(TOPIC, 0)}),
                    (5, "epoch", 9),
                    (6, "lost", {(TOPIC, 0)}),
                    (7, "epoch", 5),
                ],
            )
        )

    def test_held_twice(self):
        for end in (3, 9):
            members = self.members(
                a=[(1, "assigned", {(TOPIC, 0)}), (end, "lost", {(TOPIC, 0)})],
                b=[(2, "assigned", {(TOPIC, 0)})],
            )
            self.assertEqual(consumers.double_owners(members), [((TOPIC, 0), "a", "b")])
            self.assertRaises(AssertionError, consumers.evaluate, members)

    def test_epoch_went_back(self):
        members = self.members(a=[(1, "epoch", 5), (2, "epoch", 4)])
        self.assertRaises(AssertionError, consumers.evaluate, members)

    def test_owner_epochs(self):
        what = {(TOPIC, 0)}
        for first, second in ((7, 7), (7, 6)):  # it does not rise with the next owner
            members = self.members(
                a=[
                    (1, "numbers", {(TOPIC, 0): first}),
                    (1, "assigned", what),
                    (2, "revoked", what),
                ],
                b=[(3, "numbers", {(TOPIC, 0): second}), (3, "assigned", what)],
            )
            self.assertRaises(AssertionError, consumers.evaluate, members)
        for second in (6, 8):  # it changes under one owner
            members = self.members(
                a=[
                    (1, "numbers", {(TOPIC, 0): 7}),
                    (1, "assigned", what),
                    (2, "numbers", {(TOPIC, 0): second}),
                ]
            )
            self.assertRaises(AssertionError, consumers.evaluate, members)
