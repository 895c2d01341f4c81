"""What an operator sees of running workers, and does to them, on the admin port."""

from tests.harness import http_api, worker_api
from tests.harness.programs import USAGE, rosterctl


class Operator(worker_api.Case):
    def test_a_running_worker_is_shown_and_follows_a_seek(self):
        cluster = self.begin(shards=1)
        port = cluster.admin_ports[1]
        member = worker_api.Member(cluster, name="n", address="10.0.0.7:80", capacity=2)
        self.settle([member], [1])
        shown = http_api.send(port, "GET", "/v1/groups/g").json["members"][0]
        self.assertEqual(
            [shown[key] for key in ("protocol", "name", "instance_id", "address", "capacity")],
            ["worker", "n", None, "10.0.0.7:80", 2],
        )

        epoch = member.shards["jobs/0"]["owner_epoch"]
        seek = {"offsets": [{"topic": "jobs", "partition": 0, "offset": 7}]}

        def post(action, body):
            return http_api.send(port, "POST", f"/v1/groups/g/{action}", body).status

        self.assertEqual(post("pause", {"all": True}), 202)
        self.assertEqual(post("seek", {**seek, "id": "once"}), 202)
        self.settle([member], [0])
        self.wait(lambda: post("seek", {**seek, "id": "once"}) == 200, 10, "the seek waits")
        self.assertEqual(post("resume", {"all": True}), 204)
        response = member.send_heartbeat(offsets={"jobs/0": {"owner_epoch": epoch, "offset": 50}})
        self.assertEqual(list(response["rejected"]), ["jobs/0"])
        self.settle([member], [1])
        self.assertEqual(member.shards["jobs/0"]["offset"], 7)
        self.assertGreater(member.shards["jobs/0"]["owner_epoch"], epoch)

    def test_a_position_is_shown_as_a_worker_gets_it(self):
        cluster = self.begin(shards=2)
        saved = {"topic": "jobs", "partition": 0, "offset": 7, "metadata": "ts=1234 page 5"}
        response = http_api.post(cluster, 1, "/v1/groups/g/seek", {"offsets": [saved]})
        self.assertEqual(response.status, 200)
        rows = http_api.get(cluster, 1, "/v1/groups/g/shards?sort=name").json["shards"]
        self.assertEqual(
            [(row["text"], row["timestamp_ms"]) for row in rows], [("page 5", 1234), (None, None)]
        )

    def test_rosterctl_names_the_mistake_if_it_gets_the_port_for_workers(self):
        port = self.begin(shards=1).workers(1)
        for args in (("cluster", "status"), ("group", "list"), ("topic", "create", "t")):
            done = rosterctl("-b", port, *args)
            self.assertEqual(done.returncode, USAGE, done)
            self.assertIn(f"{port} is a port for workers", done.stderr)
