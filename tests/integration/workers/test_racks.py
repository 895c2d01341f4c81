"""Kafka consumers and the shards that require a rack (docs/guides/stateful.md)."""

from tests.harness import consumers, http_api, worker_api

TOPIC = "tenants"


class Racks(worker_api.Case):
    def require(self, name, *labels):
        body = {"create": [name], "requires": labels}
        leader = self.cluster.wait_leader()
        response = http_api.post(self.cluster, leader, f"/v1/topics/{TOPIC}/shards", body)
        self.assertEqual(response.status, 200, response)

    def consumer(self, name, rack, **options):
        member = consumers.Member(self.cluster, "g", name, [TOPIC], rack=rack, **options)
        self.addCleanup(member.close)
        return member

    def expect(self, members, partitions):
        def held():
            for member in members:
                member.send_heartbeat()
            return [sorted(partition for _, partition in member.owned) for member in members]

        self.wait(held, 20, "the assignment differs", accept=lambda found: found == partitions)

    def test_a_rack_overrides_range_and_another_label_is_never_met(self):
        self.begin(1)
        for name, label in ("p", "rack=b"), ("q", "rack=a"), ("r", "gpu"), ("s", "rack=b"):
            self.require(name, label)
        members = [self.consumer(rack, rack, assignor="range") for rack in "ab"]
        self.expect(members, [[1], [0, 3]])
        self.require("p", "rack=a")
        self.expect(members, [[0, 1], [3]])

    def test_a_static_member_that_returns_in_another_rack_gets_that_rack_s_shards(self):
        self.begin(1)
        self.require("p", "rack=a")
        self.require("q", "rack=b")
        before = self.consumer("before", "a", instance="pod")
        self.expect([before], [[0]])
        before.leave(consumers.LEAVE_FOR_A_WHILE)

        after = self.consumer("after", "b", instance="pod")
        self.expect([after], [[1]])
        assigned = [detail for _, what, detail in after.history if what == "assigned"]
        self.assertNotIn((TOPIC, 0), set().union(*assigned))
