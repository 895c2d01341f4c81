"""Tests the test client: its state machine, its events, and both with a node that gives prepared
responses.
"""

import asyncio
import time
import unittest

from jepsen import kafka_errors, workloads
from jepsen.history import DEFINITE, PROCESS_STEP
from jepsen.workloads import link as links
from jepsen.workloads import ops
from jepsen.workloads.fake import (
    HANG_UP,
    NOISE,
    SILENCE,
    FakeHistory,
    Node,
    committed,
    heartbeat_ack,
    joined,
    left,
    synced,
    unpaired,
)
from jepsen.workloads.group_workload import GroupWorkload
from jepsen.workloads.member import GroupSpec, Member, assign_evenly
from jepsen.workloads.member_state import ACTIONS, MemberState, Next
from jepsen.workloads.probe import EVERY_S, Probe
from jepsen.workloads.recorder import Recorder
from jepsen.workloads.world import World
from tests.harness import groups
from tests.harness.wire import array, int16, int32

COMMIT, JOIN, HEARTBEAT, LEAVE, SYNC = (
    groups.OFFSET_COMMIT,
    groups.JOIN_GROUP,
    groups.HEARTBEAT,
    groups.LEAVE_GROUP,
    groups.SYNC_GROUP,
)
ROW = ("t", 0, 7, -1, "c-1")
IDENTITY = (3, "m", None)
TICK_S = 0.002


class MemberStateTest(unittest.TestCase):
    def settled(self):
        member_state = MemberState()
        member_state.joined(4, "m")
        member_state.synced({("t", 0)})
        return member_state

    def test_what_each_response_leads_to(self):
        for error, (action, is_settled, member) in {
            0: (Next.GO_ON, True, "m"),
            kafka_errors.REBALANCE_IN_PROGRESS: (Next.JOIN, False, "m"),
            kafka_errors.ILLEGAL_GENERATION: (Next.JOIN, False, "m"),
            kafka_errors.UNKNOWN_MEMBER_ID: (Next.JOIN, False, ""),
            kafka_errors.FENCED_INSTANCE_ID: (Next.STOP, False, ""),
            kafka_errors.COORDINATOR_LOAD_IN_PROGRESS: (Next.RETRY, True, "m"),
            kafka_errors.REQUEST_TIMED_OUT: (Next.RETRY, True, "m"),
            kafka_errors.COORDINATOR_NOT_AVAILABLE: (Next.FIND, True, "m"),
            kafka_errors.NOT_COORDINATOR: (Next.FIND, True, "m"),
            "timeout": (Next.FIND, True, "m"),
            "closed": (Next.FIND, True, "m"),
            "refused": (Next.FIND, True, "m"),
            "garbled": (Next.FIND, True, "m"),
            kafka_errors.INVALID_SESSION_TIMEOUT: (Next.STOP, False, "m"),
        }.items():
            with self.subTest(error=error):
                member_state = self.settled()
                self.assertEqual(member_state.on_response(error), action)
                self.assertEqual((member_state.is_settled, member_state.id), (is_settled, member))

    def test_unknown_member_forgets_generation_and_partitions(self):
        member_state = self.settled()
        member_state.on_response(kafka_errors.UNKNOWN_MEMBER_ID)
        self.assertEqual(member_state.identity(), (-1, "", None))
        self.assertEqual(member_state.owned, frozenset())

    def test_keeps_its_instance(self):
        member_state = MemberState("i")
        member_state.joined(4, "m")
        member_state.on_response(kafka_errors.UNKNOWN_MEMBER_ID)
        self.assertEqual(member_state.identity(), (-1, "", "i"))

    def test_given_id(self):
        member_state = MemberState()
        self.assertEqual(member_state.on_response(kafka_errors.MEMBER_ID_REQUIRED), Next.JOIN)
        member_state.named("m")
        self.assertEqual(member_state.identity(), (-1, "m", None))

    def test_knows_all_errors_of_a_lost_link(self):
        for reason in ("timeout", "closed", "refused", "garbled"):
            self.assertIn(reason, ACTIONS)


class RecorderTest(unittest.TestCase):
    def setUp(self):
        self.history = FakeHistory()
        self.recorder = Recorder(self.history)

    def test_a_number_is_retired_after_info_alone(self):
        process = self.recorder.process()
        for type_ in ("ok", "fail", "info", "ok"):
            process.invoke("fetch", {}, "n1")
            process.complete(type_, {}, "n1")
        numbers = [event["process"] for event in self.history.events if event["type"] == "invoke"]
        self.assertEqual(numbers, [0, 0, 0, PROCESS_STEP])
        self.assertEqual(unpaired(self.history.events), [])

    def test_one_request_at_a_time(self):
        process = self.recorder.process()
        process.invoke("fetch", {}, "n1")
        with self.assertRaises(AssertionError):
            process.invoke("fetch", {}, "n1")
        with self.assertRaises(AssertionError):
            process.release()
        process.complete("ok", {}, "n1")
        with self.assertRaises(AssertionError):
            process.complete("ok", {}, "n1")

    def test_a_released_number_is_used_again_but_no_retired_one(self):
        process = self.recorder.process()
        process.invoke("fetch", {}, "n1")
        process.complete("info", {}, "n1")
        process.release()
        self.assertEqual(self.recorder.process().number, PROCESS_STEP)
        self.assertEqual(self.recorder.process().number, 1)

    def test_op_ids_differ(self):
        self.assertEqual(len({self.recorder.op_id("c") for _ in range(100)}), 100)

    def test_unpaired_sees_what_is_wrong(self):
        def event(process, type_):
            return {"process": process, "type": type_, "f": "fetch"}

        good = [event(1, "invoke"), event(1, "ok")]
        self.assertEqual(unpaired(good), [])
        for bad in (
            good[:1],
            good[1:],
            good + good[1:],
            [good[0], good[0], good[1]],
            [good[0], event(1, "info"), *good],
        ):
            self.assertNotEqual(unpaired(bad), [])


class PartsTest(unittest.TestCase):
    def test_one_good_part_makes_it_ok(self):
        self.assertEqual(ops.classify_parts([("t", 0, 3), ("t", 1, 0)]).type, "ok")

    def test_all_definite_is_fail(self):
        for code in DEFINITE:
            outcome = ops.classify_parts([("t", 0, code), ("t", 1, 3)])
            self.assertEqual((outcome.type, outcome.error), ("fail", code))

    def test_one_open_part_leaves_all_open(self):
        outcome = ops.classify_parts([("t", 0, 3), ("t", 1, kafka_errors.NOT_COORDINATOR)])
        self.assertEqual((outcome.type, outcome.error), ("info", kafka_errors.NOT_COORDINATOR))

    def test_no_parts_is_no_response(self):
        self.assertEqual(ops.classify_parts([]).type, "info")

    def test_partitions_are_assigned_evenly(self):
        pairs = [("t", index) for index in range(5)]
        assignments = assign_evenly(["b", "a"], pairs)
        self.assertEqual(sorted(sum(assignments.values(), [])), pairs)
        self.assertEqual(assignments["a"], [("t", 0), ("t", 2), ("t", 4)])


class Scripted(unittest.IsolatedAsyncioTestCase):
    """With a node that gives prepared responses."""

    async def asyncSetUp(self):
        """Gives the loop a clock that leaves out stalls of the machine. The node runs in the same
        loop, so a request times out only if the node is silent."""
        loop = asyncio.get_running_loop()
        now = seen = time.monotonic()

        def clock():
            nonlocal now, seen
            before = seen
            seen = time.monotonic()
            now += min(seen - before, 2 * TICK_S)
            return now

        def tick():
            loop.call_later(TICK_S, tick)

        loop.time = clock
        tick()

    async def begin(self, script):
        self.node = await Node(script).start()
        self.addAsyncCleanup(self.node.stop)
        self.history = FakeHistory()
        self.world = World({"n1": self.node.address}, [None], self.history, 1, workloads.Settings())
        self.link = await links.connect(self.world.place(0), "n1", self.node.address, 1.0)
        self.addCleanup(self.link.drop)
        self.process = self.world.recorder.process()


class LinkTest(Scripted):
    async def commit(self):
        return await ops.commit(self.process, self.link, "g", IDENTITY, [ROW], 0.3)

    async def test_commit_that_succeeds(self):
        await self.begin({COMMIT: [committed({("t", 0): 0})]})
        outcome = await self.commit()
        self.assertEqual(outcome.type, "ok")
        invoke, ok = self.history.events
        self.assertEqual(
            invoke["value"],
            {
                "group": "g",
                "gen": 3,
                "member": "m",
                "instance": None,
                "parts": [["t", 0, 7, -1, "c-1"]],
            },
        )
        self.assertEqual((ok["type"], ok["value"]), ("ok", {"parts": [["t", 0, 0]]}))

    async def test_how_a_commit_ends(self):
        for response, wanted in (
            (
                committed({("t", 0): kafka_errors.ILLEGAL_GENERATION}),
                ("fail", kafka_errors.ILLEGAL_GENERATION),
            ),
            (
                committed({("t", 0): kafka_errors.NOT_COORDINATOR}),
                ("info", kafka_errors.NOT_COORDINATOR),
            ),
            (SILENCE, ("info", "timeout")),
            (HANG_UP, ("info", "closed")),
            (NOISE, ("info", "garbled")),
        ):
            with self.subTest(wanted=wanted):
                await self.begin({COMMIT: [response]})
                outcome = await self.commit()
                self.assertEqual((outcome.type, outcome.error), wanted)
                self.assertEqual(self.history.outcomes(), [(wanted[0], "commit", wanted[1])])
                self.assertEqual(unpaired(self.history.events), [])

    async def test_what_was_never_sent_is_no_event(self):
        await self.begin({COMMIT: [SILENCE]})
        await self.commit()
        self.assertTrue(self.link.is_lost)
        self.assertEqual((await self.commit()).type, "unsent")
        self.assertEqual(len(self.history.events), 2)

    async def test_nobody_listens(self):
        await self.begin({})
        await self.node.stop()
        with self.assertRaises(links.Lost):
            await links.connect(self.world.place(0), "n1", self.node.address, 0.5)

    async def test_cancelled_in_the_middle(self):
        await self.begin({COMMIT: [SILENCE]})
        task = asyncio.create_task(self.commit())
        await asyncio.sleep(0.05)
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)
        self.assertEqual(self.history.outcomes(), [("info", "commit", "closed")])

    async def test_responses_find_their_requests(self):
        """Two requests are on one link, and the caller gives up the first."""
        await self.begin(
            {
                COMMIT: [
                    committed({("t", 0): kafka_errors.ILLEGAL_GENERATION}),
                    committed({("t", 0): 0}),
                ]
            }
        )
        other = self.world.recorder.process()
        first = asyncio.create_task(self.commit())
        second = asyncio.create_task(ops.commit(other, self.link, "g", IDENTITY, [ROW], 0.3))
        await asyncio.sleep(0)
        first.cancel()
        self.assertEqual((await second).type, "ok")
        self.assertEqual(unpaired(self.history.events), [])

    async def test_pipelined(self):
        codes = [0, kafka_errors.ILLEGAL_GENERATION, 0, kafka_errors.UNKNOWN_MEMBER_ID, 0]
        await self.begin({COMMIT: [committed({("t", 0): code}) for code in codes]})
        processes = [self.world.recorder.process() for _ in codes]
        outcome = await asyncio.gather(
            *(ops.commit(process, self.link, "g", IDENTITY, [ROW], 0.3) for process in processes)
        )
        self.assertEqual([f.error or 0 for f in outcome], codes)


class MemberTest(Scripted):
    async def run_member(self, script, instance=None, until=None, work=None, **spec):
        """A member uses this node until [until] is true, and then leaves."""
        script.setdefault(LEAVE, [left(0)])
        await self.begin(script)
        spec = GroupSpec(
            "g",
            {"t": 2},
            session_ms=400,
            rebalance_ms=400,
            heartbeat_s=0.02,
            request_s=0.3,
            **spec,
        )
        self.member = Member(self.world, "w", spec, self.world.place(0), instance, work).start()
        for _ in range(200):
            await asyncio.sleep(0.01)
            if until():
                break
        else:
            self.fail(f"did not happen; the node saw {self.node.keys()}")
        await self.member.leave()
        self.assertEqual(unpaired(self.history.events), [])
        self.assertEqual(self.world.failures, [])

    def joins(self):
        """The member ids in the JoinGroups that came."""
        ids = []
        for key, body in self.node.seen:
            if key == JOIN:
                reader = groups.Reader(body)
                reader.string()  # the group
                reader.int32()  # the session timeout
                reader.int32()  # the rebalance timeout
                ids.append(reader.string())
        return ids

    ENTER = {
        JOIN: [joined(kafka_errors.MEMBER_ID_REQUIRED, member="m"), joined(0, 1, "m", "m", ["m"])],
        SYNC: [synced(0, [("t", 0)])],
    }

    async def test_enters_heartbeats_and_leaves(self):
        await self.run_member(
            {**self.ENTER, HEARTBEAT: [heartbeat_ack(0)]},
            until=lambda: self.node.keys().count(HEARTBEAT) > 2,
        )
        self.assertEqual(self.node.keys()[:3], [JOIN, JOIN, SYNC])
        self.assertEqual(self.joins(), ["", "m"])
        self.assertEqual(self.node.keys()[-1], LEAVE)
        self.assertEqual(
            self.history.outcomes("join"),
            [("fail", "join", kafka_errors.MEMBER_ID_REQUIRED), ("ok", "join", None)],
        )
        syncs = [
            event
            for event in self.history.events
            if event["f"] == "sync" and event["type"] == "invoke"
        ]
        self.assertEqual(syncs[0]["value"]["assignments"], {"m": [["t", [0, 1]]]})

    async def test_joins_again_under_its_id(self):
        for error in (kafka_errors.REBALANCE_IN_PROGRESS, kafka_errors.ILLEGAL_GENERATION):
            with self.subTest(error=error):
                await self.run_member(
                    {
                        **self.ENTER,
                        HEARTBEAT: [heartbeat_ack(0), heartbeat_ack(error), heartbeat_ack(0)],
                    },
                    until=lambda: len(self.joins()) > 2,
                )
                self.assertEqual(self.joins()[2], "m")
                self.assertIn(("fail", "heartbeat", error), self.history.outcomes())

    async def test_begins_again_when_unknown(self):
        await self.run_member(
            {
                **self.ENTER,
                HEARTBEAT: [heartbeat_ack(kafka_errors.UNKNOWN_MEMBER_ID), heartbeat_ack(0)],
            },
            until=lambda: len(self.joins()) > 2,
        )
        self.assertEqual(self.joins()[2], "")

    async def test_continues_after_another_coordinator(self):
        """The member finds the coordinator again, and its group has noticed nothing."""
        for response in (
            heartbeat_ack(kafka_errors.NOT_COORDINATOR),
            heartbeat_ack(kafka_errors.COORDINATOR_NOT_AVAILABLE),
            HANG_UP,
            SILENCE,
        ):
            with self.subTest(response=response):
                await self.run_member(
                    {**self.ENTER, HEARTBEAT: [response, heartbeat_ack(0)]},
                    until=lambda: self.node.keys().count(HEARTBEAT) > 3,
                )
                self.assertEqual(len(self.joins()), 2)

    async def test_stops_when_fenced(self):
        await self.run_member(
            {
                JOIN: [joined(0, 1, "m", "m", ["m"])],
                SYNC: [synced(0)],
                HEARTBEAT: [heartbeat_ack(kafka_errors.FENCED_INSTANCE_ID)],
            },
            instance="i",
            until=lambda: self.member.task.done(),
        )
        self.assertEqual(self.joins(), [""])
        self.assertNotIn(LEAVE, self.node.keys())

    async def test_stops_when_its_commit_is_fenced(self):
        async def work(member):
            while member.is_settled:
                await member.commit([ROW])

        await self.run_member(
            {
                JOIN: [joined(0, 1, "m", "m", ["m"])],
                SYNC: [synced(0)],
                HEARTBEAT: [heartbeat_ack(0)],
                COMMIT: [committed({("t", 0): kafka_errors.FENCED_INSTANCE_ID})],
            },
            instance="i",
            work=work,
            until=lambda: self.member.task.done(),
        )
        self.assertEqual(self.joins(), [""])
        self.assertEqual(self.node.keys().count(COMMIT), 1)

    async def test_joins_only_after_its_work_has_ended(self):
        order = []

        async def work(member):
            while member.is_settled:
                await asyncio.sleep(0.01)
            await asyncio.sleep(0.1)
            order.append(len(self.joins()))

        await self.run_member(
            {
                **self.ENTER,
                HEARTBEAT: [heartbeat_ack(kafka_errors.REBALANCE_IN_PROGRESS), heartbeat_ack(0)],
            },
            work=work,
            until=lambda: len(self.joins()) > 2,
        )
        self.assertEqual(order[0], 2)

    async def test_static_members_send_no_leave(self):
        await self.run_member(
            {
                JOIN: [joined(0, 1, "m", "m", ["m"])],
                SYNC: [synced(0)],
                HEARTBEAT: [heartbeat_ack(0)],
            },
            instance="i",
            until=lambda: self.node.keys().count(HEARTBEAT) > 1,
        )
        self.assertNotIn(LEAVE, self.node.keys())

    async def test_paused_it_asks_nothing(self):
        await self.run_member(
            {**self.ENTER, HEARTBEAT: [heartbeat_ack(0)]},
            until=lambda: self.node.keys().count(HEARTBEAT) > 1,
        )
        lives = [event["value"]["what"] for event in self.history.events if event["f"] == "life"]
        self.assertEqual(lives, ["start", "close"])
        await self.begin({**self.ENTER, HEARTBEAT: [heartbeat_ack(0)]})
        member = Member(self.world, "w", self.member.spec, self.world.place(0)).start()
        await asyncio.sleep(0.2)
        member.pause()
        await asyncio.sleep(0.1)
        count = len(self.node.seen)
        await asyncio.sleep(0.2)
        self.assertEqual(len(self.node.seen), count)
        member.resume()
        await asyncio.sleep(0.1)
        self.assertGreater(len(self.node.seen), count)
        await member.kill()
        self.assertNotIn(LEAVE, self.node.keys())
        self.assertEqual(unpaired(self.history.events), [])

    async def test_killed_in_a_join(self):
        await self.begin({JOIN: [SILENCE]})
        member = Member(self.world, "w", GroupSpec("g", {"t": 1}), self.world.place(0)).start()
        async with asyncio.timeout(60):
            while JOIN not in self.node.keys():
                await asyncio.sleep(0.01)
        await member.kill()
        self.assertEqual(self.history.outcomes("join"), [("info", "join", "closed")])
        self.assertEqual(unpaired(self.history.events), [])
        self.assertEqual(self.world.members, {})


class ProbeTest(Scripted):
    async def test_a_node_that_is_silent_delays_nobody(self):
        fetched = int32(0) + array([]) + int16(0)
        await self.begin({groups.OFFSET_FETCH: [fetched], COMMIT: [committed({("probe", 0): 0})]})
        silent = await Node({groups.OFFSET_FETCH: [SILENCE]}).start()
        self.addAsyncCleanup(silent.stop)
        self.world.nodes["n2"] = silent.address
        Probe(self.world).start()
        await asyncio.sleep(10 * EVERY_S)
        self.assertGreater(sum(event["type"] == "ok" for event in self.history.events), 6)
        self.assertEqual(set(self.node.keys()), {groups.OFFSET_FETCH, COMMIT})
        self.assertEqual(set(silent.keys()), {groups.OFFSET_FETCH})
        self.assertIn(("info", "fetch", "timeout"), self.history.outcomes("fetch"))
        self.assertEqual(self.world.failures, [])


class RngTest(unittest.TestCase):
    def draws(self, seed):
        world = World({"n1": ("127.0.0.1", 1)}, [None], FakeHistory(), seed, workloads.Settings())
        return [world.rng("a").random(), world.rng("b").random()]

    def test_the_seed_decides(self):
        self.assertEqual(self.draws(1), self.draws(1))
        self.assertNotEqual(self.draws(1), self.draws(2))
        self.assertEqual(len(set(self.draws(1))), 2)

    def test_offsets_rise_whoever_asks(self):
        world = World({"n1": ("127.0.0.1", 1)}, [None], FakeHistory(), 1, workloads.Settings())
        self.assertEqual([world.offset("g", "t", 0) for _ in range(3)], [1, 2, 3])
        self.assertEqual(world.offset("g", "t", 1), 1)

    def test_every_workload_can_be_made(self):
        world = World({"n1": ("127.0.0.1", 1)}, [None], FakeHistory(), 1, workloads.Settings())
        for name, load in workloads.WORKLOADS.items():
            if load is not None:
                made = load(world)
                self.assertTrue(made.topics, name)
                if isinstance(made, GroupWorkload):
                    self.assertEqual(made.name, name)
