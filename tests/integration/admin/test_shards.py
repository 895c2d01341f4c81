"""A split among ten shards on real nodes. The members of a KIP-848 group read
shards, which are split through the admin port. Each step moves only what balance requires, and
no shard has two owners. This also holds if the leader dies after the parent's end and before the
children are handed out.
"""

from tests.harness import consumers, http_api

SETTINGS = {
    "group.consumer.session.timeout.ms": 6000,
    "group.consumer.min.session.timeout.ms": 1200,
    "group.consumer.heartbeat.interval.ms": 500,
    "group.consumer.min.heartbeat.interval.ms": 100,
    "group.consumer.assignment.interval.ms": 100,
}


class Shards(http_api.AdminTest):
    def begin(self):
        self.cluster = self.start(3, SETTINGS)
        self.cluster.create_topic("jobs", 10)
        self.members = []

    def join(self, name):
        member = consumers.Member(self.cluster, "g", name, asks_owner_epochs=True)
        self.addCleanup(member.close)
        self.members.append(member)
        return member

    def assignments(self, *members):
        return sorted((len(member.owned) for member in members), reverse=True)

    def split(self, partition, end):
        response = http_api.post(
            self.cluster,
            self.cluster.wait_leader(),
            "/v1/topics/jobs/shards/split",
            {"shards": [{"partition": partition, "end": end}]},
        )
        self.assertEqual(response.status, 200, response)

    def finish_shard(self, member, partition, end):
        self.assertEqual(member.commit({("jobs", partition): end}), {("jobs", partition): 0})

    def test_the_example_of_ten_shards(self):
        self.begin()
        one, two, three = self.join("A"), self.join("B"), self.join("C")
        consumers.settle([one], 10)
        consumers.settle([one, two, three], 10)
        self.assertEqual(self.assignments(one, two, three), [4, 3, 3])
        most = next(m for m in self.members if len(m.owned) == 4)
        before = {member.name: set(member.owned) for member in self.members}
        topic, partition = min(most.owned)
        self.split(partition, 100)
        for _ in range(5):
            for member in self.members:
                self.assertEqual(member.send_heartbeat(), 0)
        self.assertEqual({m.name: m.owned for m in self.members}, before, "it is not consumed")
        self.finish_shard(most, partition, 100)
        consumers.settle(self.members, 11)
        self.assertEqual(self.assignments(*self.members), [4, 4, 3])
        for member in self.members:
            kept = before[member.name] - {(topic, partition)}
            self.assertLessEqual(kept, member.owned, f"{member.name} keeps what it has")
        self.assertEqual(
            {number for member in self.members for _, number in member.owned},
            set(range(12)) - {partition},
        )
        gone = next(m for m in self.members if len(m.owned) == 3)
        rest = [member for member in self.members if member is not gone]
        before = {member.name: set(member.owned) for member in rest}
        self.assertEqual(gone.leave(), 0)
        consumers.settle(rest, 11)
        self.assertEqual(self.assignments(*rest), [6, 5])
        for member in rest:
            self.assertLessEqual(before[member.name], member.owned)
        consumers.evaluate(self.members)

    def test_the_leader_dies_before_the_children_are_handed_out(self):
        self.begin()
        one, two = self.join("A"), self.join("B")
        consumers.settle([one, two], 10)
        _, partition = min(one.owned)
        self.split(partition, 7)
        self.finish_shard(one, partition, 7)
        self.cluster.kill(self.cluster.wait_leader())
        consumers.settle([one, two], 11, timeout_s=30)
        self.assertNotIn(partition, {number for m in (one, two) for _, number in m.owned})
        consumers.evaluate(self.members)
