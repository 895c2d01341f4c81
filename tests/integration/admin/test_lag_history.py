"""The leader records each group's lag and progress, whether or not anybody asks."""

from tests.harness import groups, http_api, worker_api


class LagHistory(worker_api.Case):
    def start_work(self, nodes=1):
        self.begin(nodes, {"health.threshold.ms": 240}, shards=2)
        self.node = 1
        self.worker = worker_api.Member(self.cluster, name="w")
        self.settle([self.worker], [2])
        self.post("topics/jobs/shards/end", {"shards": [{"partition": 0, "end": 9000}]})
        self.save(1000)

    def post(self, target, body):
        response = http_api.post(self.cluster, self.node, f"/v1/{target}", body)
        self.assertLess(response.status, 300, response)

    def get(self, target):
        return http_api.get(self.cluster, self.node, f"/v1/groups/{target}").json

    def wait_checked(self, offset):
        self.wait(lambda: self.get("g/health").get("lag") == 9000 - offset, 10, "no check")

    def save(self, offset):
        epoch = self.worker.shards["jobs/0"]["owner_epoch"]
        self.worker.send_heartbeat(offsets={"jobs/0": {"owner_epoch": epoch, "offset": offset}})
        self.wait_checked(offset)

    def assert_history(self, lags, progress):
        samples = self.get("g/lag-history")["samples"]
        known = [sample["lag"] for sample in samples if sample["lag"] is not None]
        self.assertEqual(list(dict.fromkeys(known)), lags)
        total = sum((sample["rate"] or 0) * sample["duration_ms"] / 1000 for sample in samples)
        self.assertAlmostEqual(total, progress, delta=1)

    def test_neither_a_first_commit_nor_a_seek_is_progress(self):
        self.start_work()
        self.save(1300)
        self.assert_history([8000, 7700], 300)

        self.worker.leave()
        self.post("groups/g/seek", {"offsets": [{"topic": "jobs", "partition": 0, "offset": 5000}]})
        self.wait_checked(5000)
        with groups.Coordinator(self.cluster) as coordinator:
            coordinator.request(lambda client: client.commit("g", {("jobs", 0): 6000}))
        self.wait_checked(6000)
        self.assert_history([8000, 7700, 4000, 3000], 300)

        self.worker = worker_api.Member(self.cluster)
        self.settle([self.worker], [2])
        self.save(6050)
        self.assert_history([8000, 7700, 4000, 3000, 2950], 350)

    def test_other_groups_displace_nothing(self):
        self.start_work()
        self.save(1300)
        for i in range(200):
            worker_api.Member(self.cluster, f"other-{i}").send_heartbeat()
        self.wait(lambda: self.get("other-199/lag-history")["samples"], 10, "no history")
        self.assert_history([8000, 7700], 300)

    def test_a_new_leader_starts_anew_but_knows_the_rebalances(self):
        self.start_work(3)
        self.save(1300)
        leader = self.cluster.wait_leader()
        self.cluster.kill(leader)
        self.node = min(set(self.cluster.ids) - {leader, self.cluster.wait_leader()})
        self.wait_checked(1300)
        self.assert_history([7700], 0)
        first = self.get("g/lag-history")["rebalances"][0]
        self.assertEqual((first["cause"], first["member"]), ("join", "w"))
