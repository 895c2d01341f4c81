"""R37 (confirmed reads): reads, and renewals that store nothing, add one entry a second at most."""

from tests.harness import groups, http_api, worker_api
from tests.harness.metrics import Metrics


class Reads(worker_api.Case):
    def entries_for(self, action):
        """A read gets an entry once a second, or after a stall of the machine. So this is the
        least of a few attempts."""
        counts = []
        for _ in range(10):
            before = Metrics(self.cluster, self.leader)("roster_log_batches_total")
            action()
            counts.append(Metrics(self.cluster, self.leader)("roster_log_batches_total") - before)
        return min(counts)

    def check(self, nodes):
        cluster = self.begin(nodes)
        member = worker_api.Member(cluster)
        self.settle([member], [4])
        self.leader = cluster.wait_leader()
        client = self.enterContext(groups.connect(cluster, self.leader))
        client.commit("h", {("jobs", 0): 7})

        def fetch():
            self.assertEqual(client.fetch("h"), (0, {("jobs", 0): 7}))

        def get(path):
            return lambda: self.assertEqual(http_api.get(cluster, 1, path).status, 200)

        for name, action in {
            "a renewal": member.send_heartbeat,
            "OffsetFetch": fetch,
            "the list of groups": get("/v1/groups"),
            "a group's offsets": get("/v1/groups/h/offsets"),
            "a topic's shards": get("/v1/topics/jobs/shards"),
        }.items():
            self.assertEqual(self.entries_for(action), 0, name)
        self.assertEqual(self.entries_for(lambda: client.commit("h", {("jobs", 0): 7})), 1)

    def test_one_node(self):
        self.check(1)

    def test_three_nodes(self):
        self.check(3)
