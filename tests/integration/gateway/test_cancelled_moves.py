"""A cancelled move says how to recover. scenarios/cancelled_moves.py follows the steps."""

import re

from tests.harness.fake_kafka import TOPIC_DENIED
from tests.harness.timing import wait_until
from tests.integration.gateway.test_denials import commit_error, grant
from tests.integration.gateway.test_running_moves import (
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

    def test_a_denied_handover_needs_a_grant_too(self):
        member = self.run_in_kafka(0, 1, 2)
        members = self.kafka.members[self.group]
        describe = self.kafka.hooks["DescribeGroups"]

        def describe_released(call):
            """The member is gone only during a move, so a repeated move fails alike."""
            routes = self.cluster.logged(1, f"group_routed group={self.group} ")
            is_moving = routes and "route=leaving_kafka" in routes[-1]
            self.kafka.members[self.group] = [] if is_moving else members
            return describe(call)

        def is_rejected():
            member.heartbeat()
            message = self.step("roster", start_from="latest").json["message"]
            return all(command in message for command in commands)

        denied = commit_error(TOPIC_DENIED, name="t", topic_id=self.kafka.topics["t"].id)
        self.kafka.hooks.update(DescribeGroups=describe_released, OffsetCommit=lambda _: denied)
        commands = f"`{grant('topic', 't')}`", f"Run: {self.command('kafka', STARTS)}"
        wait_until(is_rejected, 20, self.cluster.tails)
        self.assert_logged("kafka", STARTS)


class Timeout(Cancelled):
    MORE = {**Running.MORE, "gateway.move.timeout.ms": 1000}

    def time_out(self, to):
        def attempt():
            output = self.execute(to, self.group, "--start-from", "latest")
            return "member-timeout" in output and output

        return wait_until(attempt, 20, self.cluster.tails)

    @both_directions
    def test_a_hung_member(self, side, to):
        self.run_classic(side, 0, 1, 2)
        self.assert_printed(self.time_out(to), side, STARTS)
        self.assert_logged(side, STARTS)

    def test_a_long_list_is_only_logged(self):
        topic = self.kafka.create_topic("many", 1000)
        count = STARTS_BYTES // len("many,100,0 ") + 1
        owned = list(range(100, 100 + count))
        starts = [f"many,{partition},0" for partition in owned]
        KafkaConsumerGroup(self.kafka, self.group, topic, {"a": owned})
        consumer = Consumer(self.connect("kafka"), self.group, "a", topic)
        consumer.heartbeat()
        self.assert_printed(self.time_out("roster"), "kafka", starts)

        owned.append(999)
        consumer.heartbeat()
        self.assertIn("move_starts in the leader's log", self.time_out("roster"))
        self.assert_logged("kafka", [*starts, "many,999,0"])
