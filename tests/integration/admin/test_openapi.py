"""docs/openapi.json, the table of routes and running nodes agree in every route and method, every
parameter, every status, and every member of every response.
"""

import json
import signal
import threading
import unittest

from tests.harness import base, consumers, groups, http_api
from tests.harness.json_schema import Schemas
from tests.harness.openapi import OpenApiChecks, body_for, needs_security, operations
from tests.harness.programs import ROOT

ACLS_MAX = 20_000


def shape(schemas, part):
    """A part of a document without its prose, and with its references resolved."""
    if isinstance(part, list):
        return [shape(schemas, item) for item in part]
    if not isinstance(part, dict):
        return part
    return {
        key: shape(schemas, value)
        for key, value in schemas.resolve(part).items()
        if key not in ("summary", "description")
    }


class BothPorts(unittest.TestCase):
    def shapes(self, document):
        api = json.loads((ROOT / "docs" / document).read_text())
        return {
            (method, path): shape(Schemas(api), operation)
            for method, path, operation, _ in operations(api)
        }

    def test_a_route_is_the_same_on_both_ports(self):
        admin, workers = self.shapes("openapi.json"), self.shapes("workers.openapi.json")
        shared = admin.keys() & workers.keys()
        self.assertIn(("GET", "/v1/topics/{topic}/shards"), shared)
        for route in shared:
            for part in "operationId", "parameters", "requestBody", "responses":
                self.assertEqual(admin[route].get(part), workers[route].get(part), (route, part))


class Conformance(OpenApiChecks, http_api.AdminTest):
    """Causes each (method, path, status) of the document, and compares the response with its
    schema. Other responses must not come."""

    DOCUMENT, TABLE = "docs/openapi.json", "server/admin/routes.def"

    def request(self, cluster, node, method, path, body=None, query="", headers=None, **names):
        target = path
        for name, value in {
            "group": "g",
            "topic": "jobs",
            "name": "a",
            "file": "app.js",
            "cluster": "none",
            "user": "jobs",
            **names,
        }.items():
            target = target.replace("{%s}" % name, http_api.quote(value))
        return self.check(
            http_api.send(cluster.admin_ports[node], method, target + query, body, headers),
            method,
            path,
        )

    def test_all(self):
        self.limits()
        cluster = self.start(3)
        base.settled(cluster)
        leader = cluster.wait_leader()
        follower = next(i for i in cluster.ids if i != leader)
        self.fill(cluster)
        self.successes(cluster, leader)
        self.names(cluster, leader)
        self.remove_members(cluster, leader)
        self.policies(cluster, leader)
        self.request(cluster, leader, "GET", "/v1/quotas")
        for method, path, operation, _ in list(operations(self.api)):
            if "400" in operation["responses"]:
                query = "?limit=0" if operation.get("parameters") else "?x=1"
                query = "" if method in ("POST", "PUT", "PATCH") else query
                self.request(
                    cluster,
                    leader,
                    method,
                    path,
                    b"[" if method in ("POST", "PUT", "PATCH") else None,
                    query,
                )
            if "421" in operation["responses"]:
                self.request(cluster, leader, method, path, headers={"Host": "other.example"})
            if "403" in operation["responses"] and method != "GET":
                self.request(
                    cluster,
                    leader,
                    method,
                    path,
                    body_for(method, path),
                    headers={"Origin": "http://other.example"},
                )
            if "415" in operation["responses"]:
                self.request(
                    cluster,
                    leader,
                    method,
                    path,
                    body_for(method, path),
                    headers={"Content-Type": "text/plain"},
                )
            if "413" in operation["responses"] and path != "/node/backup":
                limit = 16 << 20 if operation["operationId"] == "syncShards" else 64 << 10
                self.request(cluster, leader, method, path, b"x" * (limit + 1))
            if "409" in operation["responses"] and (method, path, 409) not in self.seen:
                self.request(cluster, leader, method, path, body_for(method, path))
            if "404" in operation["responses"]:
                self.request(
                    cluster,
                    leader,
                    method,
                    path,
                    body_for(method, path, "none"),
                    group="none",
                    topic="none",
                    file="none",
                    user="none",
                )
        leader = self.changes(cluster, leader, follower)
        for i in cluster.ids:
            if i != leader:
                cluster.kill(i, signal.SIGSTOP)
        self.lose_writes(cluster, leader)
        self.wait(lambda: http_api.get(cluster, leader, "/readyz").status == 503, 15, "it is ready")
        for method, path, operation, _ in list(operations(self.api)):
            if "503" in operation["responses"]:
                self.request(cluster, leader, method, path, body_for(method, path))
        for i in cluster.ids:
            if i != leader:
                cluster.kill(i, signal.SIGCONT)
        described = {
            (m, p, int(status))
            for m, p, o, _ in operations(self.api)
            for status in o["responses"]
            # A client's quota can cause 429 on any route. limits() has the cluster's limits.
            if not needs_security(m, status) and status != "429"
        }
        self.assertEqual(described - self.seen, self.NOT_BROUGHT_ABOUT)

    # (method, path, status) that a test cannot cause with this cluster. test_backup.py,
    # test_metrics.py and the tests of tests/integration/security and tests/integration/gateway
    # cause them.
    NOT_BROUGHT_ABOUT = {
        ("GET", "/node/backup", 503),
        ("GET", "/node/gateway/check", 503),
        ("GET", "/metrics", 503),
        ("PUT", "/v1/groups/{group}/start", 409),
        ("PUT", "/v1/topics/{topic}/partitions", 409),
        ("DELETE", "/v1/gateway/clusters/{cluster}", 204),
        *(("POST", "/v1/gateway/groups/{group}/move", s) for s in (200, 202)),
        *(("PUT", "/node/backup", status) for status in (204, 400, 413, 503)),
    }

    def limits(self):
        limits = {"groups": 1, "partitions": 1, "percent.per.ip": 100}
        cluster = self.start(1, {f"coordinator.max.{name}": n for name, n in limits.items()})
        cluster.create_topic("jobs", 1)
        with groups.connect(cluster, 1) as client:
            client.commit("other", {("jobs", 0): 5})
        retired = {"shards": [{"partition": 0, "end": 9, "retired": True}]}
        for status, method, path, body in (
            (429, "PUT", "/v1/groups/{group}/start", {"start_from": "latest"}),
            (429, "PUT", "/v1/topics/{topic}/partitions", {"partition_count": 2}),
            (409, "POST", "/v1/topics/{topic}/shards/seal", retired),
        ):
            self.assertEqual(self.request(cluster, 1, method, path, body).status, status, path)

        grant = {"allow": ["read"], "groups": [f"g{i}" for i in range(100)]}
        for user in range(ACLS_MAX // 100 + 1):
            last = self.request(cluster, 1, "POST", "/v1/acls", {"user": f"u{user}", **grant})
        self.assertEqual(last.status, 429, last)

    def changes(self, cluster, leader, follower):
        """Returns the new leader."""
        for body, status in (
            ({"add": [leader]}, 200),
            ({"add": [4, 5, 6, 7, 8, 9]}, 202),
            ({"remove": [9] * 63}, 200),
            ({"remove": [9] * 64}, 400),
            ({"add": [0]}, 400),
            ({"add": [2**31]}, 400),
            ({"add": 4}, 400),
            ({"add": ["4"]}, 400),
            ({"force": 1}, 400),
            ({"drop": []}, 400),
        ):
            found = self.request(cluster, leader, "POST", "/v1/cluster/nodes", body)
            self.assertEqual(found.status, status, body)
        self.wait(
            lambda: (
                self.request(
                    cluster,
                    cluster.wait_leader(),
                    "POST",
                    "/v1/cluster/leader",
                    {"node_id": follower},
                ).status
                == 200
            ),
            15,
            "it does not lead",
        )
        return cluster.wait_agreed()

    def lose_writes(self, cluster, leader):
        """Sends all requests at once, while the node still believes to lead. Their outcome is
        unknown."""
        problems = []

        def lose(method, path):
            try:
                response = self.request(
                    cluster, leader, method, path, body_for(method, path, "new"), group="idle"
                )
                self.assertEqual(response.status, 504, (method, path, response))
            except Exception as e:  # pylint: disable=broad-except
                problems.append(e)

        threads = [
            threading.Thread(target=lose, args=(method, path))
            for method, path, operation, _ in operations(self.api)
            if "504" in operation["responses"]
        ]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual(problems, [])

    def fill(self, cluster):
        cluster.create_topic("jobs", 4)
        cluster.create_topic("old", 1)
        cluster.create_topic("story", 4)
        http_api.post(
            cluster, cluster.wait_leader(), "/v1/users", {"user": "jobs", "password": "p"}
        )
        members = [self.member(cluster, "g", f"m-{i}") for i in range(2)]
        groups.rebalance(members, [("jobs", p) for p in range(4)])
        members[0].commit({("jobs", 0): 5})
        server_assigned = consumers.Member(cluster, "assigned", "m", ("old",))
        self.addCleanup(server_assigned.close)
        consumers.settle([server_assigned], 1)
        with groups.connect(cluster, cluster.wait_leader()) as client:
            client.commit("idle", {("old", 0): 5, ("story", 0): 1})
            client.commit("gone", {("old", 0): 5})

    def remove_members(self, cluster, leader):
        for topic, partitions, status in ("old", 1, 202), ("missing", 0, 200):
            member = consumers.Member(cluster, topic, "m", (topic,))
            self.addCleanup(member.close)
            member.send_heartbeat()
            consumers.settle([member], partitions)
            found = self.request(
                cluster,
                leader,
                "POST",
                "/v1/groups/{group}/remove-member",
                {"member": member.id},
                group=topic,
            )
            self.assertEqual(found.status, status, found)
            if status == 202:
                route = "/v1/groups/{group}/remove-member"
                by_name = {"member": "n", "force": True}
                found = self.request(cluster, leader, "POST", route, by_name, group=topic)
                self.assertEqual(found.status, 409, found)

    def policies(self, cluster, leader):
        def send_request(method, route, body, group="steered"):
            return self.request(
                cluster,
                leader,
                method,
                "/v1/groups/{group}/" + route,
                body,
                group=group,
                topic="old",
                name="0",
            ).status

        member = consumers.Member(cluster, "steered", "m", ("old",))
        self.addCleanup(member.close)
        consumers.settle([member], 1)
        with groups.connect(cluster, leader) as client:
            client.join(
                "streams",
                instance=member.id,
                session_ms=600_000,
                protocols=[("stream", groups.subscription(["old"]))],
            )
        named, pin = {"member": member.id}, "pins/{topic}/{name}"
        for *request, status in (
            ("PATCH", "settings", {"crash_backoff": True}, 204),
            ("PUT", pin, named, 204),
            ("POST", "pause", {"all": True}, 202),
            ("POST", "drain", named, 202),
        ):
            self.assertEqual(
                (send_request(*request), send_request(*request, "streams")), (status, 409), request
            )
        seek = body_for("POST", "/seek", "old")
        self.assertEqual(
            [
                send_request("POST", "seek", seek),
                send_request("GET", "seek", None),
                send_request("DELETE", "seek", None),
                send_request("POST", "seek", seek, "streams"),
                send_request("POST", "seek", seek, "seeded"),
                send_request("DELETE", "seek", None, "seeded"),
            ],
            [202, 200, 200, 409, 200, 409],
        )
        successor = consumers.Member(cluster, "steered", "successor", ("old",))
        self.addCleanup(successor.close)
        consumers.settle([member, successor], 0)
        for *request, status in (
            ("GET", "policy", None, 200),
            ("POST", "drain", named, 200),
            ("POST", "pause", {"all": True}, 200),
            ("POST", "resume", {"topics": ["old"]}, 409),
            ("POST", "resume", {"all": True}, 204),
            ("POST", "undrain", named, 204),
            ("DELETE", pin, None, 204),
        ):
            self.wait(
                lambda: (member.send_heartbeat(), send_request(*request))[1] == status, 20, request
            )

    def names(self, cluster, leader):
        ends = [{"name": name, "end": 1} for name in "ab"]
        for method, path, body, query, status in (
            ("PUT", "", {"if_version": 0, "names": ["first"]}, "", 200),
            ("PUT", "", {"if_version": 0, "names": ["first"]}, "", 409),
            ("POST", "", {"unlist": ["first"]}, "", 200),
            ("PUT", "/{name}", {}, "", 201),
            ("PUT", "/{name}", {"weight": 2}, "", 200),
            ("POST", "", {"create": ["b"]}, "", 200),
            ("POST", "/split", {"shards": ends[:1], "children": ["b", "c"]}, "", 409),
            ("POST", "/merge", {"shards": ends, "children": ["b"]}, "", 409),
            ("DELETE", "/{name}", None, "?wait_ms=0", 202),
            ("DELETE", "/{name}", None, "", 204),
            ("GET", "", None, "", 200),
        ):
            found = self.request(
                cluster,
                leader,
                method,
                "/v1/topics/{topic}/shards" + path,
                body,
                query,
                topic="named",
            )
            self.assertEqual(found.status, status, found)

    def successes(self, cluster, leader):
        for method, path, _, _ in operations(self.api):
            if method == "GET":
                found = self.request(cluster, leader, method, path, name="0")
                errors = {"/node/backup": 409, "/v1/groups/{group}/seek": 404}
                self.assertEqual(found.status, errors.get(path, 200))
                self.request(cluster, leader, method, path, group="idle", topic="old")
                self.request(cluster, leader, method, path, group="assigned")
        for change, shards in (
            ("end", [(0, 1), (1, 2), (2, 3)]),
            ("split", [(0, 100)]),
            ("merge", [(1, None), (2, 200)]),
            ("seal", [(4, 7)]),
        ):
            shards = [
                {"partition": p, **({} if end is None else {"end": end})} for p, end in shards
            ]
            found = self.request(
                cluster,
                leader,
                "POST",
                "/v1/topics/{topic}/shards/" + change,
                {"shards": shards},
                topic="story",
            )
            self.assertEqual(found.status, 200, found)
        for path in ("/v1/topics/{topic}/shards", "/v1/topics/{topic}/shards/{name}/holders"):
            found = self.request(cluster, leader, "GET", path, topic="story", name="0")
            self.assertEqual(found.status, 200)
        self.request(cluster, leader, "POST", "/v1/groups/{group}/plan", {}, group="assigned")
        path = "/v1/topics/{topic}/shards/plan"
        self.request(cluster, leader, "POST", path, {"shards": []}, topic="story")
        path = "/v1/groups/{group}/offsets"
        self.request(cluster, leader, "GET", path, query="?timestamp_ms=0")
        path = "/v1/groups/{group}/seek"
        self.request(
            cluster, leader, "POST", path, {**body_for("POST", path), "dry_run": True}, group="idle"
        )
        for method, path, status, names in (
            ("PUT", "/v1/cluster/feature-level", 204, {}),
            ("PUT", "/v1/cluster/owner-epoch", 200, {}),
            ("POST", "/v1/topics", 201, {}),
            ("PATCH", "/v1/quotas", 204, {}),
            ("POST", "/v1/acls", 200, {}),
            ("POST", "/v1/acls/delete", 200, {}),
            ("POST", "/v1/users", 201, {}),
            ("PUT", "/v1/users/{user}/password", 204, {"user": "new"}),
            ("DELETE", "/v1/users/{user}", 204, {"user": "new"}),
            ("POST", "/v1/groups/{group}/seek", 200, {"group": "gone"}),
            ("PUT", "/v1/topics/{topic}/partitions", 204, {"topic": "new"}),
            (
                "DELETE",
                "/v1/groups/{group}/offsets/{topic}",
                200,
                {"group": "idle", "topic": "new"},
            ),
            ("DELETE", "/v1/topics/{topic}", 204, {"topic": "new"}),
            ("PUT", "/v1/groups/{group}/start", 204, {"group": "to come"}),
            ("DELETE", "/v1/groups/{group}", 204, {"group": "gone"}),
        ):
            found = self.request(
                cluster, leader, method, path, body_for(method, path, "new"), **names
            )
            self.assertEqual(found.status, status, found)
        unknown_topic = {"start_from": "earliest", "topic": "missing"}
        found = self.request(cluster, leader, "PUT", "/v1/groups/{group}/start", unknown_topic)
        self.assertEqual(found.status, 404, found)
