"""The controls on classic groups with the assignors of real clients."""

import contextlib
from concurrent.futures import ThreadPoolExecutor

import confluent_kafka
import kafka

from tests.harness import groups, http_api
from tests.harness.programs import OK, REJECTED, rosterctl

WAIT_S = 60


class Assignors(http_api.AdminTest):
    def setUp(self):
        super().setUp()
        self.consumers = []
        self.cluster = self.start(
            1, {"group.consumer.assignment.interval.ms": 0, "group.initial.rebalance.delay.ms": 0}
        )
        self.cluster.create_topic("jobs", 4)

    def tearDown(self):
        for consumer in self.consumers:
            consumer.close()
        super().tearDown()

    def poll_until(self, condition, problem):
        def poll():
            for consumer in self.consumers:
                self.assertIsNone(consumer.poll(0.01))
            return condition()

        self.wait(poll, WAIT_S, problem)

    def ctl(self, verb, *args, status=OK):
        with ThreadPoolExecutor() as pool:
            call = pool.submit(
                rosterctl,
                "-b",
                f"127.0.0.1:{self.cluster.admin_ports[1]}",
                "group",
                verb,
                "g",
                *args,
                "--timeout",
                f"{WAIT_S}s",
            )
            self.poll_until(call.done, f"{verb} does not end")
        self.assertEqual(call.result().returncode, status, call.result())
        return call.result().stderr

    def owned(self):
        return sorted(sorted(at.partition for at in each.assignment()) for each in self.consumers)

    def expect(self, *partitions):
        self.poll_until(
            lambda: all(owned := self.owned()) and sorted(sum(owned, [])) == list(partitions),
            f"not {partitions}",
        )

    def described(self):
        """The state and the assignments that a tool gets from DescribeGroups."""
        with contextlib.closing(
            kafka.KafkaAdminClient(bootstrap_servers=self.cluster.bootstrap(), api_version=(2, 1))
        ) as admin:
            group = admin.describe_groups(["g"])["g"]
        assignments = [member["member_assignment"] for member in group["members"]]
        return group["group_state"], sorted(
            [p for topic in assignment["assigned_partitions"] for p in topic["partitions"]]
            for assignment in assignments
        )

    def test_librdkafka_with_cooperative_sticky(self):
        for _ in range(2):  # The assignments have user data from the second generation on.
            self.consumers.append(
                confluent_kafka.Consumer(
                    {
                        "bootstrap.servers": self.cluster.bootstrap(),
                        "group.id": "g",
                        "partition.assignment.strategy": "cooperative-sticky",
                        "heartbeat.interval.ms": 1000,
                        "session.timeout.ms": 60000,
                    }
                )
            )
            self.consumers[-1].subscribe(["jobs"])
            self.expect(0, 1, 2, 3)
        self.ctl("pause", "jobs/0")
        self.expect(1, 2, 3)
        self.ctl("resume", "--all")
        self.expect(0, 1, 2, 3)
        self.ctl("seek", "--to", 7, "jobs/1", "--execute")
        self.expect(0, 1, 2, 3)
        self.poll_until(lambda: self.described() == ("Stable", self.owned()), "not described")

    def test_a_stopped_group_with_a_custom_assignor_accepts_only_a_seek(self):
        with groups.connect(self.cluster, 1) as client:
            joined = client.join(
                "g", protocols=[("stream", groups.subscription(["jobs"]))], version=3
            )
            client.leave("g", [(joined.member, None)])
        self.ctl("seek", "--to", 7, "jobs", "--execute")
        self.assertIn("custom assignor", self.ctl("pause", "--all", status=REJECTED))
