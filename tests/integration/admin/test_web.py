"""What the web page needs of the port. tests/integration/web/test_ui.py tries the page itself in a
browser."""

from tests.harness import http_api
from tests.harness.lifecycle import LifecycleTest
from tests.harness.programs import ROOT


class Web(LifecycleTest):
    def test_a_node_without_a_leader_serves_the_page_and_what_it_reads(self):
        cluster = self.start(3)
        cluster.create_topic("jobs", 4)
        member = self.assigned("g", 4)

        def get(target):
            return http_api.get(cluster, 1, target)

        self.wait(
            lambda: len(get("/v1/groups/g/ownerships?stale=true").json.get("ownerships", [])) == 4,
            10,
            "node 1 has no owners",
        )
        cluster.kill(2)
        cluster.kill(3)
        self.wait_probe(1, "/v1/groups?stale=false", 503)
        self.assertEqual(get("/v1/groups?stale=1").status, 400)
        self.assertEqual(get("/v1/groups/g?stale=true").json["members"][0]["member_id"], member.id)
        for name in "ownerships", "offsets":
            for shard, found in ("0", [0]), ("3", [3]), ("4", []), ("x", []), ("", []):
                rows = get(f"/v1/groups/g/{name}?stale=true&shard={shard}").json[name]
                self.assertEqual([row["partition"] for row in rows], found)
        for file in (ROOT / "server/admin/web").iterdir():
            response = get("/" if file.name == "index.html" else f"/web/{file.name}")
            self.assertEqual(response.body, file.read_bytes())
            self.assertIn("default-src 'none'", response.headers["Content-Security-Policy"])

    def test_a_node_that_has_not_caught_up_does_not_report_that_a_group_is_missing(self):
        cluster = self.start(3)
        cluster.create_topic("jobs", 4)
        self.assigned("g", 4)
        for node in cluster.ids:
            cluster.kill(node)
        cluster.spawn(1)
        self.wait_probe(1, "/livez", 200)
        for target in "/v1/groups", "/v1/groups/g":
            response = http_api.get(cluster, 1, target + "?stale=true")
            self.assertEqual(response.status, 503, response.body)
            self.assertIn(b"has not caught up", response.body)
