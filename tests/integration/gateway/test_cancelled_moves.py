"""Only an operator cancels a move with starts, and is told how to recover.
scenarios/cancelled_moves.py has real clients."""

import concurrent.futures
import re

from tests.harness.fake_kafka import TOPIC_DENIED
from tests.harness.timing import wait_until
from tests.integration.gateway.test_denials import commit_error, grant
from tests.integration.gateway.test_running_moves import (
    REBALANCING,
    Consumer,
    KafkaConsumerGroup,
    Running,
    both_directions,
)

RESETS = {
    "kafka": "kafka-consumer-groups.sh $KAFKA --group={} --reset-offsets --from-file=starts.csv"
    " --execute",
    "roster": "rosterctl group import --execute {} starts.csv",
}
ARRIVED = {"kafka": "moved_out", "roster": "moving_in"}
STARTS = ["t,1,0", "t,2,4"]  # with --start-from latest
STARTS_BYTES = 3000  # OFFSET_SYNC_STARTS_BYTES


class Cancelled(Running):
    KAFKA, NODE_PORT = {"port": 30100, "wide_partitions": 1}, 30110

    def logged_starts(self):
        lines = self.cluster.logged(1, f"move_starts group={self.group} ")
        return {word for line in lines for word in re.search('offsets="(.*)"', line)[1].split()}

    def assert_logged(self, side, starts):
        reset = RESETS[side].format(self.group)
        self.cluster.wait_logged(1, f"move_cancelled group={self.group} ", "read twice", reset)
        wait_until(lambda: self.logged_starts() == set(starts), 20, self.cluster.tails)

    def command(self, side, starts):
        reset = RESETS[side].format(self.group)
        return f"echo {' '.join(starts)} | xargs -n1 >starts.csv && {reset}"

    def assert_printed(self, output, side, starts):
        self.assertIn("read twice", output)
        self.assertIn(f"Run: {self.command(side, starts)}\n", output)

    def await_held(self, to, reason):
        """The log, the doctor and the move's own response report the wait. Returns the latter."""
        self.cluster.wait_logged(1, f"move_waiting group={self.group} why={reason}")
        finding = f"Group {self.group} reads nothing, and its move to {to.title()} cannot complete"
        wait_until(lambda: finding in self.ctl("doctor"), 20, self.cluster.tails)
        response = self.step(to)
        self.assertEqual(response.status, 202)
        self.assertIn(reason, response.json["message"])
        return response.json["message"]

    def await_moved(self, to):
        """It completes without a request, and stores the starts."""
        self.cluster.wait_logged(1, f"group_routed group={self.group} route={ARRIVED[to]}")
        wait_until(
            lambda: [self.offset_in(to, partition) for partition in (1, 2)] == [0, 4],
            20,
            self.cluster.tails,
        )

    def execute(self, to, *args):
        return self.ctl("gateway", "move", *args, "--to", to, "--execute")


class BeforeTheTimeout(Cancelled):
    @both_directions
    def test_the_opposite_move(self, side, to):
        self.begin(to, self.run_classic(side, 0, 1, 2), start_from="latest")
        preview = self.ctl("gateway", "move", self.group, "--to", side)
        self.assertIn("auto.offset.reset", preview)
        self.assertNotIn("starts.csv", preview)
        self.assertEqual(self.logged_starts(), set())
        self.assert_printed(self.execute(side, self.group), side, STARTS)
        self.assert_logged(side, STARTS)
        self.assertIsNone(self.kafka.offset(self.group, 1))

    @both_directions
    def test_a_bulk_move_after_a_restart(self, side, to):
        self.begin(to, self.run_classic(side, 0, 1, 2), start_from="latest")
        self.cluster.kill(1)
        self.cluster.restart(1)
        self.assert_printed(self.execute(side, "--prefix", self.group), side, STARTS)

    @both_directions
    def test_without_starts_there_are_no_steps(self, side, to):
        self.begin(to, self.run_classic(side, 0))
        self.assertNotIn("recover", self.execute(side, self.group))
        self.assertEqual(self.cluster.logged(1, "move_cancelled", self.group), [])

    def test_a_denied_handover_waits_for_the_grant(self):
        member = self.run_in_kafka(0, 1, 2)
        denied = commit_error(TOPIC_DENIED, name="t", topic_id=self.kafka.topics["t"].id)
        self.kafka.hooks["OffsetCommit"] = lambda _: denied
        self.begin("roster", member, start_from="latest")
        self.kafka.members[self.group] = []
        self.assertIn(f"Run: {grant('topic', 't')}", self.await_held("roster", "topic-denied"))

        del self.kafka.hooks["OffsetCommit"]
        self.await_moved("roster")


class Timeout(Cancelled):
    MORE = {
        **Running.MORE,
        "gateway.move.timeout.ms": 1000,
        "offsets.retention.check.interval.ms": 100,
    }

    @both_directions
    def test_a_move_with_starts_outlasts_it(self, side, to):
        member = self.run_classic(side, 0, 1, 2)
        self.begin(to, member, start_from="latest")
        self.assertIn("no offset in t/1-2", self.await_held(to, "member-timeout"))
        self.assertEqual(member.heartbeat(), REBALANCING)

        self.release(member, 9)
        self.await_moved(to)
        self.assertEqual(self.cluster.logged(1, "move_cancelled", self.group), [])

    @both_directions
    def test_an_operator_ends_the_wait(self, side, to):
        member = self.run_classic(side, 0, 1, 2)
        self.begin(to, member, start_from="latest")
        self.await_held(to, "member-timeout")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            waiting = pool.submit(self.execute, to, self.group)
            self.cluster.wait_logged(1, f"/{self.group}/move ", "status=202", "rosterctl")
            self.assert_printed(self.execute(side, self.group), side, STARTS)
            self.assertIn("another move of the group has ended this one", waiting.result())
        self.assert_logged(side, STARTS)
        self.assertEqual(member.heartbeat(), 0)

    def test_a_new_leader_goes_on_waiting(self):
        self.kafka.offsets[self.group] = {("t", 0): (5, -1, "")}
        self.begin("roster", self.run_in_kafka(0, 1, 2), start_from="latest")
        self.cluster.kill(1)
        self.cluster.restart(1)
        self.await_held("roster", "member-timeout")
        self.kafka.members[self.group] = []
        self.await_moved("roster")

    def test_listed_group_without_offsets_does_not_expire(self):
        self.kafka.offsets[self.group] = {}
        member = self.run_in_roster(1, 2)
        self.begin("kafka", member, start_from="latest")
        denied = commit_error(TOPIC_DENIED, name="t", topic_id=self.kafka.topics["t"].id)
        self.kafka.hooks["OffsetCommit"] = lambda _: denied
        member.rejoin(timeout_ms=1000)
        self.await_held("kafka", "topic-denied")

        del self.kafka.hooks["OffsetCommit"]
        self.await_moved("kafka")

    def cancel_held(self):
        def is_held():
            return "member-timeout" in self.step("roster", start_from="latest").json["message"]

        wait_until(is_held, 20, self.cluster.tails)
        return self.execute("kafka", self.group)

    def test_a_long_list_is_only_logged(self):
        topic = self.kafka.create_topic("many", 1000)
        count = STARTS_BYTES // len("many,100,0 ") + 1
        owned = list(range(100, 100 + count))
        starts = [f"many,{partition},0" for partition in owned]
        KafkaConsumerGroup(self.kafka, self.group, topic, {"a": owned})
        consumer = Consumer(self.connect("kafka"), self.group, "a", topic)
        consumer.heartbeat()
        self.assert_printed(self.cancel_held(), "kafka", starts)

        owned.append(999)
        consumer.heartbeat()
        self.assertIn("move_starts in the leader's log", self.cancel_held())
        self.assert_logged("kafka", [*starts, "many,999,0"])
