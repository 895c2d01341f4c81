"""What one user or address may have. All users come from one address, and are known by their
certificates."""

import socket
import time

from tests.harness import quotas, timing
from tests.harness.wire import FIND_COORDINATOR
from tests.integration.security.tls_node import TlsTest

COORDINATOR_NOT_AVAILABLE, POLICY_VIOLATION, MEMBER_ID_REQUIRED = 15, 44, 79


def is_throttled(client):
    """Asks for many topics, and then for a coordinator, whose response has a throttle time."""
    client.metadata([f"t{i}" for i in range(500)])
    return client.call(FIND_COORDINATOR, 1, b"\0\1g\0").int32() > 0


class Caps(TlsTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.users = {name: cls.ca.context(cls.ca.client(name)) for name in ("alice", "bob")}

    def begin(self, settings):
        self.start(
            **{"ssl.client.auth": "required", "ssl.truststore.location": self.ca.cert, **settings}
        )
        return self.client(self.users["alice"]), self.client(self.users["bob"])

    def plain_from(self, address):
        client = self.plain()
        client.socket.close()
        client.socket = self.enterContext(
            socket.create_connection(("127.0.0.1", self.port + 2), timing.RESPONSE_S, (address, 0))
        )
        return client

    def hits(self, limit):
        return self.metric("roster_limit_hits_total", limit=limit)

    def wait_unauthenticated(self, count):
        self.wait_metric("roster_limit_used", count, limit="max.connections.unauthenticated")

    def test_each_user_has_a_part_of_the_state_and_the_address_keeps_its_own(self):
        alice, bob = self.begin(
            {
                "coordinator.max.topics": 10,
                "coordinator.max.partitions": 100,
                "coordinator.max.state.bytes": 100_000,
                "coordinator.max.percent.per.user": 20,
                "coordinator.max.percent.per.ip": 10,
                "coordinator.max.groups.per.user": 2,
            }
        )
        self.assertEqual([alice.create_topic(name, 1) for name in "abc"], [0, 0, POLICY_VIOLATION])
        self.assertEqual(
            [bob.create_topic("d", count) for count in (21, 20)], [POLICY_VIOLATION, 0]
        )
        self.assertEqual(
            [self.plain().create_topic(name, 1) for name in "ef"], [0, POLICY_VIOLATION]
        )

        def commit(client, group, partition=0, metadata=""):
            return client.commit(group, {("d", partition): (1, -1, metadata)})["d", partition]

        self.assertEqual([commit(alice, group) for group in "ghi"], [0, 0, POLICY_VIOLATION])
        self.assertEqual(
            [commit(alice, "g", i, "x" * 4000) for i in range(1, 6)], [0, 0, 0, 0, POLICY_VIOLATION]
        )
        self.assertEqual(commit(bob, "i", 1, "x" * 4000), 0)
        self.assertEqual((self.hits("user_quota"), self.hits("address_quota")), (4, 1))
        self.assertEqual(self.metric("roster_quota_used_ratio", limit="coordinator.max.groups"), 1)
        self.node.wait_for(
            "state_quota_exceeded limit=coordinator.max.groups.per.user "
            "of=coordinator.max.groups name=i client_id=test host=127.0.0.1 "
            'user="CN=alice"'
        )
        alice.delete_groups(["h"])
        self.assertEqual(commit(alice, "j"), 0)

    def test_offsets(self):
        alice, bob = self.begin({"coordinator.max.offsets.per.user": 3})
        self.assertEqual(bob.create_topic("t", 9), 0)

        def commit(client, group, *partitions):
            errors = client.commit(group, {("t", one): (1, -1, "") for one in partitions})
            return [errors["t", one] for one in partitions]

        self.assertEqual(commit(alice, "g", 0, 1), [0, 0])
        self.assertEqual(commit(alice, "h", 0, 1), [0, POLICY_VIOLATION])
        self.assertEqual(commit(alice, "g", 2, 0), [POLICY_VIOLATION, 0])
        self.assertEqual(commit(bob, "i", 0, 1, 2), [0, 0, 0])
        self.assertEqual(commit(self.plain(), "j", 0, 1, 2, 3), [0, 0, 0, 0])
        self.assertEqual(self.metric("roster_quota_used_ratio", limit="coordinator.max.offsets"), 1)
        self.node.wait_for(
            "state_quota_exceeded limit=coordinator.max.offsets.per.user "
            "of=coordinator.max.offsets name=h"
        )
        alice.delete_groups(["g"])
        self.assertEqual(commit(alice, "h", 1, 2, 3), [0, 0, POLICY_VIOLATION])

    def test_offsets_of_an_address(self):
        alice, _ = self.begin(
            {"coordinator.max.offsets.per.ip": 3, "coordinator.max.percent.per.ip": 100}
        )
        self.assertEqual(alice.create_topic("t", 9), 0)

        def commit(client, group, *partitions):
            errors = client.commit(group, {("t", one): (1, -1, "") for one in partitions})
            return [errors["t", one] for one in partitions]

        self.assertEqual(commit(self.plain(), "g", 0, 1), [0, 0])
        self.assertEqual(commit(self.plain(), "h", 0, 1), [0, POLICY_VIOLATION])
        self.assertEqual(commit(self.plain(), "g", 2, 0), [POLICY_VIOLATION, 0])
        self.assertEqual(commit(self.plain_from("127.0.0.5"), "i", 0, 1, 2), [0, 0, 0])
        self.assertEqual(commit(alice, "j", 0, 1, 2, 3), [0, 0, 0, 0])
        self.assertEqual(self.metric("roster_quota_used_ratio", limit="coordinator.max.offsets"), 1)
        self.node.wait_for(
            "state_quota_exceeded limit=coordinator.max.offsets.per.ip "
            "of=coordinator.max.offsets name=h"
        )

    def test_requests_of_an_address(self):
        alice, _ = self.begin({"max.request.percentage.per.ip": 1})
        greedy, neighbour = self.plain(), self.plain_from("127.0.0.5")
        rounds = next(i for i in range(1, 2000) if is_throttled(greedy))
        self.assertEqual(neighbour.call(FIND_COORDINATOR, 1, b"\0\1g\0").int32(), 0)
        self.assertFalse(any(is_throttled(alice) for _ in range(2 * rounds)))
        self.node.wait_for("limit key=max.request.percentage.per.ip effect=throttled quota=1 ")

    def test_new_client_ids_are_no_way_round_the_cap_of_an_address(self):
        alice, _ = self.begin({"max.request.percentage.per.ip": 2})
        self.assertEqual(
            quotas.alter(alice, [({"client-id": None}, {"request_percentage": 1.9})]), [0]
        )
        greedy = self.plain()
        line = "limit key=max.request.percentage.per.ip effect=throttled quota=2 "
        for i in range(2000):
            greedy.client_id = f"id-{i}"
            # On a busy machine one request may be slow enough to use up the quota of its client id.
            if is_throttled(greedy) and line in self.node.text():
                break
        self.assertIn(line, self.node.text())

    def test_connections(self):
        alice, bob = self.begin({"max.connections.per.user": 2})
        second = self.client(self.users["alice"])
        self.wait_unauthenticated(0)
        third = self.client(self.users["alice"])
        self.assertRaises(OSError, third.metadata)  # although the others have been silent
        alice.metadata()
        second.metadata()
        bob.metadata()
        self.assertEqual(self.hits("max.connections.per.user"), 1)
        second.socket.close()
        self.wait_metric("roster_client_connections_closed_total", 2)
        self.client(self.users["alice"]).metadata()

    def test_a_silent_connection_beyond_the_cap_stays_an_outsider(self):
        self.begin({"max.connections.per.user": 1})
        self.wait_unauthenticated(0)
        self.client(self.users["alice"])
        self.wait_metric("roster_limit_hits_total", 1, limit="max.connections.per.user")
        self.wait_unauthenticated(1)

    def test_first_joins(self):
        alice, bob = self.begin({"coordinator.max.first.joins.per.user": 1})
        began = time.monotonic()
        errors = [alice.join("g").error for _ in range(40)]
        self.assertEqual(set(errors), {MEMBER_ID_REQUIRED, COORDINATOR_NOT_AVAILABLE})
        self.assertIn(
            errors.count(MEMBER_ID_REQUIRED), range(10, 11 + int(time.monotonic() - began))
        )
        self.assertEqual(bob.join("g").error, MEMBER_ID_REQUIRED)
        self.assertEqual(
            self.hits("coordinator.max.first.joins.per.user"),
            errors.count(COORDINATOR_NOT_AVAILABLE),
        )
