"""R33 (no wider access): Kafka's ACLs hold for the groups that Roster coordinates.

Tests the limits KAFKA_AUTHZ_BYTES and KAFKA_AUTHZ_KEPT.
"""

import json
import time
import unittest
import urllib.request

from tests.harness import logins, worker_api
from tests.harness.acls import CLUSTER, DELETE, DESCRIBE, GROUP, READ, RULES, TOPIC
from tests.harness.apis import call, receive, send
from tests.harness.fake_kafka import (
    GROUP_DENIED,
    GROUP_ID_NOT_FOUND,
    NOT_COORDINATOR,
    SILENCE,
    TOPIC_DENIED,
    UNKNOWN_MEMBER,
    FakeKafka,
    GatewayCluster,
)
from tests.harness.metrics import Metrics
from tests.harness.programs import ROSTERD
from tests.harness.timing import wait_until
from tests.integration.gateway.test_routing import SHARE_HEARTBEAT, describe, heartbeat

KAFKA_PORT, NODE_PORT, WORKERS_PORT = 31540, 31545, 31570
LOADING, NOT_AVAILABLE, UNSUPPORTED_VERSION = 14, 15, 35


class Case(unittest.TestCase):
    """In Kafka, root may do everything, and admin has [permissions]. Roster's admin is a super
    user."""

    CACHE_MS = 3_600_000
    MORE = RULES

    @classmethod
    def setUpClass(cls):
        cls.kafka = cls.enterClassContext(
            FakeKafka(2, KAFKA_PORT, users={"root": "x", "admin": "x"})
        )
        cls.ids = {name: cls.kafka.create_topic(name, 1).id for name in ("open", "closed")}
        cls.node = cls.enterClassContext(
            GatewayCluster(
                cls.kafka,
                1,
                ROSTERD,
                NODE_PORT,
                protocol="SASL_PLAINTEXT",
                workers_base=WORKERS_PORT,
                settings={
                    "workers.security.protocol": "PLAINTEXT",
                    "gateway.security.protocol": "SASL_PLAINTEXT",
                    "gateway.sasl.username": "root",
                    "gateway.sasl.password": "x",
                    "sasl.enabled.mechanisms": "PLAIN",
                    "super.users": "User:admin;User:ANONYMOUS",
                    "gateway.offsets.mirror": "false",
                    "gateway.acl.cache.ms": cls.CACHE_MS,
                    **cls.MORE,
                },
            )
        )
        wait_until(lambda: "closed" in cls.http("topics"), 20, cls.node.tails)

    @classmethod
    def tearDownClass(cls):
        assert cls.node.kill(1, 15) == 0, cls.node.tails()

    @classmethod
    def http(cls, path, **body):
        with urllib.request.urlopen(
            urllib.request.Request(
                f"http://127.0.0.1:{cls.node.admin_ports[1]}/v1/{path}",
                json.dumps(body).encode() if body else None,
                {"Content-Type": "application/json"},
            )
        ) as response:
            return response.read().decode()

    def setUp(self):
        self.group = self._testMethodName
        self.permissions = {
            (operation, *resource)
            for operation in (READ, DESCRIBE)
            for resource in ((GROUP, self.group), (TOPIC, "open"))
        }
        self.kafka.hooks = {}
        self.kafka.allows = lambda user, *right: user == "root" or right in self.permissions
        self.client = self.log_in()

    def log_in(self, user="admin"):
        def attempt():
            try:
                logins.login(client := self.enterContext(self.node.connect(1)), user, "x", "PLAIN")
            except OSError:
                return None
            return client

        return wait_until(attempt, 20, self.node.tails)

    def heartbeat(self, group=None):
        return call(self.client, "Heartbeat", 4, group_id=group or self.group, member_id="m")[
            "error_code"
        ]

    def offsets(self, *topics, offset=1):
        return [
            {
                "name": name,
                "topic_id": self.ids.get(name, bytes(16)),
                "partitions": [{"committed_offset": offset}],
            }
            for name in topics
        ]

    def commit(self, *topics, version=8, group=None, client=None):
        def attempt():
            response = call(
                client or self.client,
                "OffsetCommit",
                version,
                group_id=group or self.group,
                topics=self.offsets(*topics),
            )
            errors = [topic["partitions"][0]["error_code"] for topic in response["topics"]]
            return LOADING not in errors and errors

        return wait_until(attempt, 20, self.node.tails)

    def fetch(self):
        def attempt():
            response = call(self.client, "OffsetFetch", 7, group_id=self.group, topics=None)
            return response["error_code"] != LOADING and response

        return {
            topic["name"]: topic["partitions"][0]["committed_offset"]
            for topic in wait_until(attempt, 20, self.node.tails)["topics"]
        }


class Decisions(Case):
    def test_the_doctor_learns_that_kafka_has_denied(self):
        self.assertEqual(self.heartbeat("pruned"), GROUP_DENIED)
        rejections = json.loads(self.http("cluster"))["rejections"]
        (rejection,) = [one for one in rejections if one["group"] == "pruned"]
        self.assertIn("denied by Kafka's ACLs", rejection["reason"])

    def test_commits_by_name_and_by_id(self):
        for version in (8, 10):
            self.client = self.log_in()
            self.assertEqual(self.commit("open", "closed", version=version), [0, TOPIC_DENIED])
            self.assertEqual(self.commit("open", version=version, group="other"), [GROUP_DENIED])
        self.node.wait_logged(1, 'access_denied user="kafka:admin"', "Kafka does not allow it")

    def test_a_commit_that_waits_is_not_overtaken(self):
        self.commit("open")
        for topics in (self.offsets("open", "closed", offset=2), self.offsets("open", offset=3)):
            send(self.client, "OffsetCommit", 8, group_id=self.group, topics=topics)
        for _ in range(2):
            receive(self.client, "OffsetCommit", 8)
        self.assertEqual(self.fetch(), {"open": 3})

    def test_all_offsets_of_a_group_that_is_still_in_kafka(self):
        self.kafka.offsets[self.group] = {(name, 0): (7, -1, "") for name in self.ids}
        self.assertEqual(self.fetch(), {"open": 7})

    def test_listing_and_deleting(self):
        def listed():
            return {each["group_id"] for each in call(self.log_in(), "ListGroups", 4)["groups"]}

        def delete():
            response = call(self.log_in(), "DeleteGroups", 2, groups_names=[self.group])
            return response["results"][0]["error_code"]

        for group in (self.group, "secret"):
            self.commit("open", group=group, client=self.log_in("root"))
        self.assertEqual((listed(), delete()), ({self.group}, GROUP_DENIED))
        self.permissions |= {(DESCRIBE, CLUSTER, ""), (DELETE, GROUP, self.group)}
        self.assertIn("secret", listed())
        self.assertEqual(delete(), 0)

    def test_rosters_acls_decide_on_its_topics_and_otherwise_only_deny(self):
        self.http("topics", topic="own", partition_count=1)
        self.assertEqual(self.commit("own", client=self.log_in("root")), [TOPIC_DENIED])
        self.assertEqual(self.commit("own"), [TOPIC_DENIED])
        self.http("acls", user="kafka:admin", allow=["read"], topics=["own", "closed"])
        self.assertEqual(self.commit("own", "closed"), [0, TOPIC_DENIED])
        self.http("acls", user="kafka:admin", deny=["read"], groups=[self.group])
        self.assertEqual(self.heartbeat(), GROUP_DENIED)

    def test_deleting_workers_of_rosters_topics_needs_both_permissions(self):
        def delete(user):
            response = call(self.log_in(user), "DeleteGroups", 2, groups_names=[self.group])
            return response["results"][0]["error_code"]

        self.http("topics", topic="crawl", partition_count=1)
        worker = worker_api.Member(self.node, self.group, topics=["crawl"])
        wait_until(lambda: worker.send_heartbeat() and worker.shards, 20, "it gets no shard")
        worker.leave()
        asked = len(self.kafka.calls("DeleteGroups"))
        self.assertEqual(delete("root"), GROUP_DENIED)
        self.assertEqual(len(self.kafka.calls("DeleteGroups")), asked)
        for user in "kafka:admin", "kafka:root":
            self.http("acls", user=user, allow=["delete"], groups=[self.group])
        self.assertEqual((delete("admin"), delete("root")), (GROUP_DENIED, 0))

    def test_a_share_member_needs_upstream_permission_and_no_deny_rule(self):
        self.http("acls", user="kafka:root", deny=["all"], groups=[self.group])
        for client, group in ((self.client, "other"), (self.log_in("root"), self.group)):
            self.assertEqual(heartbeat(client, SHARE_HEARTBEAT, group), GROUP_DENIED)
            self.assertEqual(describe(client, [group]), GROUP_DENIED)
        self.kafka.hooks["Heartbeat"] = lambda _: {"error_code": UNSUPPORTED_VERSION}
        self.assertEqual(heartbeat(self.client, SHARE_HEARTBEAT, self.group), NOT_AVAILABLE)
        self.kafka.hooks = {}
        wait_until(
            lambda: describe(self.client, [self.group]) == GROUP_ID_NOT_FOUND, 20, "it is marked"
        )
        wait_until(
            lambda: heartbeat(self.client, SHARE_HEARTBEAT, self.group) == NOT_COORDINATOR,
            20,
            "no mark",
        )

    def test_leaving_a_group_without_workers_does_not_ask_for_delete(self):
        before = len(self.kafka.calls("OffsetDelete"))
        for _ in range(2):  # the commit creates the group
            response = call(self.client, "LeaveGroup", 0, group_id=self.group, member_id="m")
            self.assertEqual(response["error_code"], UNKNOWN_MEMBER)
            self.commit("open")
        self.assertEqual(len(self.kafka.calls("OffsetDelete")), before)

    def test_heartbeats_ask_kafka_once(self):
        before = len(self.kafka.calls("Heartbeat"))
        self.assertEqual({self.heartbeat() for _ in range(20)}, {UNKNOWN_MEMBER})
        self.assertEqual(len(self.kafka.calls("Heartbeat")), before + 1)

    def test_a_new_login_asks_again(self):
        self.kafka.lifetime_ms = 3_600_000
        self.client = self.log_in()
        self.assertEqual(self.heartbeat(), UNKNOWN_MEMBER)
        self.permissions.clear()
        logins.login(self.client, "admin", "x", "PLAIN")
        self.assertEqual(self.heartbeat(), GROUP_DENIED)

    def test_an_unclear_response_allows_nothing(self):
        for response in ({"error_code": -1}, b""):
            self.kafka.hooks["Heartbeat"] = lambda _, received=response: received
            self.client = self.log_in()
            self.assertRaises(OSError, self.heartbeat)

    def test_a_client_leaves_while_it_waits(self):
        self.kafka.hooks["OffsetDelete"] = lambda _: self.client.socket.close() or SILENCE
        send(self.client, "DeleteGroups", 2, groups_names=[self.group])
        wait_until(lambda: self.client.socket.fileno() < 0, 20, "Kafka is not asked")

    def test_the_cache_is_bounded(self):
        names = [f"{i:032640}" for i in range(1024)]  # each counts as 32 KiB
        for at in range(0, len(names), 16):
            call(self.client, "DescribeGroups", 5, groups=names[at : at + 16])
        self.assertRaises(OSError, self.heartbeat)
        self.node.wait_logged(1, "access_undecided", "too-many-names")


class Expiry(Case):
    """Kafka's ACLs hold even without an authorizer in Roster."""

    CACHE_MS = 100
    MORE = {}

    def test_a_change_reaches_an_open_connection(self):
        self.assertEqual(self.heartbeat(), UNKNOWN_MEMBER)
        self.permissions.clear()
        wait_until(lambda: self.heartbeat() == GROUP_DENIED, 20, "the right stays")

    def test_expired_decisions_make_room(self):
        for at in range(0, 4096, 16):  # twice the cache's size
            call(self.client, "DescribeGroups", 5, groups=[f"{at + i:016256}" for i in range(16)])
            if at % 512 == 0:
                time.sleep(2 * self.CACHE_MS / 1000)

    def test_a_regex_follows_the_permissions(self):
        member = {"member_epoch": 0, "topic_partitions": []}

        def owns(*topics):
            first = {"subscribed_topic_regex": ".*", "rebalance_timeout_ms": 300_000}
            response = call(
                self.client,
                "ConsumerGroupHeartbeat",
                1,
                group_id=self.group,
                member_id="m",
                **member,
                **({} if member["member_epoch"] else first),
            )
            self.assertIn(response["error_code"], (0, LOADING))
            member.update(response["assignment"] or {}, member_epoch=response["member_epoch"])
            return {topic["topic_id"] for topic in member["topic_partitions"]} == {
                self.ids[name] for name in topics
            }

        wait_until(lambda: owns("open"), 20, lambda: member)
        self.permissions ^= {(READ, TOPIC, "open"), *((DESCRIBE, TOPIC, name) for name in self.ids)}
        wait_until(lambda: owns("closed"), 20, lambda: member)
        for error in (0, TOPIC_DENIED):
            response = call(self.log_in(), "ConsumerGroupDescribe", 1, group_ids=[self.group])
            self.assertEqual(response["groups"][0]["error_code"], error)
            self.permissions.discard((DESCRIBE, TOPIC, "closed"))

    def test_without_kafka_the_last_decisions_stay(self):
        self.assertEqual(self.commit("open", "closed"), [0, TOPIC_DENIED])
        try:
            for broker in self.kafka.brokers.values():
                broker.stop()
            wait_until(
                lambda: all(
                    self.node.logged(1, "upstream_error", "kind=connect", str(each.port))
                    for each in self.kafka.brokers.values()
                ),
                20,
                self.node.tails,
            )
            time.sleep(2 * self.CACHE_MS / 1000)
            self.assertEqual(self.commit("open", "closed"), [0, TOPIC_DENIED])
            self.assertEqual(self.heartbeat("other"), LOADING)
            for _ in range(100):  # these reads run before they fail, and must return their memory
                call(self.client, "DescribeGroups", 5, groups=["x" * 4000])
            self.assertLess(Metrics(self.node, 1)("roster_queued_bytes"), 100 * 4000)
        finally:
            for broker in self.kafka.brokers.values():
                broker.start()
        with self.assertRaises(OSError):
            wait_until(
                lambda: self.heartbeat() != UNKNOWN_MEMBER, 20, "an expired decision is still used"
            )
