"""Permissions that the gateway's own user lacks. scenarios/new_topic.py has a real Kafka."""

import json
import struct

from tests.harness import worker_api
from tests.harness.fake_kafka import GROUP_DENIED, TOPIC_DENIED
from tests.harness.timing import wait_until
from tests.integration.gateway.test_offsets import LEDGER, NO_TRANSACTION
from tests.integration.gateway.test_running_moves import Running, subscribe

LOCK_OUT = "allow.everyone.if.no.acl.found=true"
SUSPECTS = 32  # OFFSET_SYNC_SUSPECTS


def grant(resource, name, operation="Read"):
    options = f"--operation={operation} --{resource}={name} --allow-principal=User:ANONYMOUS"
    return f"kafka-acls.sh $KAFKA --add {options}"


def commit_error(error, **topic):
    return {"topics": [{**topic, "partitions": [{"error_code": error}]}]}


class Denials(Running):
    """Kafka denies the topic n, and so does not list it. A class may cause five denials, which is
    the rate limit of the log."""

    KAFKA, NODE_PORT = {"port": 30020, "wide_partitions": 1}, 30030
    OPTIONS = {"workers_base": 30090}
    MORE = {**Running.MORE, "health.threshold.ms": 1000}

    def setUp(self):
        super().setUp()
        self.kafka.denied = {"n"}

    def findings(self):
        output = self.ctl("doctor", self.group, "-o", "json")
        report, _ = json.JSONDecoder().raw_decode(output)
        return {found["code"]: found for found in report.get("findings", [])}

    def assert_reported(self, resource, name, operation="Read", repeat=lambda: None):
        def find():
            repeat()
            found = self.findings().get("kafka_denied")
            return found and found["command"] and found

        command = grant(resource, name, operation)
        found = wait_until(find, 20, self.cluster.tails)
        self.assertIn(f"{operation} on the {resource} {name}", found["message"])
        self.assertIn(LOCK_OUT, found["advice"])
        self.assertEqual(found["command"], command)
        self.cluster.wait_logged(1, f"kafka_denied group={self.group} ", LOCK_OUT, command)

    def assert_move_prints(self, to, command):
        self.assert_rejected(to, "-denied")
        for selection in [self.group], [self.group, "exact"]:
            output = self.ctl("gateway", "move", *selection, "--to", to, "--execute")
            self.assertIn(LOCK_OUT, output)
            self.assertIn(f" {command}\n", output)


class Subscriptions(Denials):
    def setUp(self):
        super().setUp()
        self.move("roster")

    def test_a_classic_member(self):
        self.run_in_roster(0, topic=b"n")
        self.assert_reported("topic", "n")

    def test_a_topic_is_either_missing_or_denied(self):
        def await_only(code):
            codes = {"missing_topic", "kafka_denied"}
            wait_until(lambda: codes & set(self.findings()) == {code}, 60, self.findings)

        self.kafka.denied = set()
        wait_until(lambda: subscribe(self.client(), "n") == 0, 20, self.cluster.tails)
        await_only("missing_topic")
        self.assertEqual(self.cluster.logged(1, self.group, "kafka-acls.sh"), [])
        self.kafka.denied = {"n"}
        self.assert_reported("topic", "n")
        await_only("kafka_denied")
        self.kafka.denied = set()
        await_only("missing_topic")

    def test_a_worker(self):
        worker = worker_api.Member(self.cluster, self.group, topics=["t", "n"])
        self.assert_reported("topic", "n", repeat=lambda: self.addCleanup(worker.hold().close))

    def test_the_limit_of_unknown_topics(self):
        def probed_counts():
            calls = self.kafka.calls("OffsetFetch")
            return {repr(call.request).count("'absent-") for call in calls}

        names = [f"absent-{n}" for n in range(SUSPECTS + 1)]
        wait_until(lambda: subscribe(self.client(), *names) == 0, 20, self.cluster.tails)
        wait_until(lambda: SUSPECTS in probed_counts(), 20, probed_counts)
        self.assertEqual(max(probed_counts()), SUSPECTS)

    def test_a_client_cannot_ask_for_a_wildcard_grant(self):
        self.kafka.denied = {"*"}
        self.run_in_roster(0, topic=b"*")
        self.cluster.wait_logged(1, f"kafka_denied group={self.group} ", 'command=""')


class Offsets(Denials):
    def setUp(self):
        super().setUp()
        self.move("roster")

    def deny(self, api, response, prefix=""):
        group = prefix + self.group
        self.kafka.hooks[api] = lambda call: response if repr(group) in repr(call.request) else None

    def test_describe_without_read(self):
        topic_id = self.kafka.topics["t"].id
        self.deny("OffsetCommit", commit_error(TOPIC_DENIED, name="t", topic_id=topic_id))
        self.client().commit(6)
        self.assert_reported("topic", "t")
        self.assertIn("may be rejected", self.ctl("gateway", "move", self.group, "--to", "kafka"))
        self.assert_move_prints("kafka", grant("topic", "t"))

    def test_a_group(self):
        self.deny("OffsetCommit", commit_error(GROUP_DENIED))
        self.client().commit(6)
        self.assert_reported("group", self.group)

    def test_a_deletion(self):
        self.deny("OffsetDelete", {"error_code": GROUP_DENIED})
        self.client().delete()
        self.assert_reported("group", self.group, "Delete")

    def test_a_ledger(self):
        self.deny("TxnOffsetCommit", commit_error(GROUP_DENIED), LEDGER)
        client = self.client()
        self.assert_reported("group", LEDGER + self.group, repeat=lambda: client.transact({0: 6}))

    def test_a_transactional_id(self):
        self.deny("TxnOffsetCommit", commit_error(NO_TRANSACTION), LEDGER)
        client = self.client()
        self.assert_reported("transactional-id", "ann", "Write", lambda: client.transact({0: 6}))


class MovesToRoster(Denials):
    def test_an_assigned_topic(self):
        self.run_in_kafka(0)
        (member,) = self.kafka.members[self.group]
        member["member_assignment"] = struct.pack(">hihciii", 0, 1, 1, b"n", 1, 0, 0)
        self.assert_move_prints("roster", grant("topic", "n"))
        self.kafka.denied = set()
        self.assert_rejected("roster", "unknown-topic")
        self.assertNotIn("kafka-acls.sh", self.ctl("gateway", "move", self.group, "--to", "roster"))

    def test_a_grant_is_not_logged_with_broken_quotes(self):
        topic = b"'"
        self.kafka.denied = {topic.decode()}
        self.move("roster")
        self.run_in_roster(0, topic=topic)
        self.cluster.wait_logged(1, f"kafka_denied group={self.group} ", 'command=""')

    def test_a_topic_that_kafka_does_not_name(self):
        response = {"groups": [{"error_code": TOPIC_DENIED}]}
        self.kafka.hooks["ConsumerGroupDescribe"] = lambda _: response
        self.assert_rejected("roster", "rosterctl gateway check --topic")

    def test_a_group(self):
        denied = {"error_code": GROUP_DENIED}
        self.kafka.hooks["FindCoordinator"] = lambda call: (
            denied if self.group in repr(call.request) else None
        )
        self.assert_move_prints("roster", grant("group", self.group))
