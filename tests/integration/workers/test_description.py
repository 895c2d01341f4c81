"""docs/workers.openapi.json, the table of routes and running nodes agree."""

import uuid

from tests.harness import groups, http_api, worker_api
from tests.harness.openapi import OpenApiChecks, needs_security, operations

MEMBER = "/v1/groups/{group}/members/{member}"
OWNERS = "/v1/groups/{group}/owners"
SHARDS = "/v1/topics/{topic}/shards"
FIRST_LIST = {"if_version": 0, "names": ["a"]}
DRAIN = "/v1/groups/{group}/drain"


class Conformance(OpenApiChecks, worker_api.Case):
    DOCUMENT, TABLE = "docs/workers.openapi.json", "server/workers/routes.def"

    def request(self, status, method, path, body=None, query="", headers=None, **names):
        """[status] None: any that the document has."""
        names = {"group": "g", "member": uuid.uuid4(), "topic": "bots", "name": "a", **names}
        response = http_api.send(self.port, method, path.format(**names) + query, body, headers)
        self.assertIn(status, (None, response.status), response)
        if body and response.status < 300:
            content = self.api["paths"][path][method.lower()]["requestBody"]["content"]
            self.assertFalse([*self.schemas.errors(content["application/json"]["schema"], body)])
        return self.check(response, method, path)

    def having(self, status):
        return [
            (method, path)
            for method, path, operation, _ in operations(self.api)
            if str(status) in operation["responses"] and not needs_security(method, status)
        ]

    def test_all(self):
        self.begin(settings={"group.consumer.migration.policy": "disabled"}, shards=8)
        self.request_members()
        self.request_shards()
        self.request_invalid()
        self.request_throwaway()
        self.request_follower()
        described = {
            (method, path, int(status))
            for method, path, operation, _ in operations(self.api)
            for status in operation["responses"]
            if not needs_security(method, status)
        }
        # The admin port has the same routes, and its test causes these.
        self.assertEqual(
            [
                row
                for row in sorted(described - self.seen)
                if not (row[1].startswith((SHARDS, DRAIN)) and row[2] in (404, 409, 504))
            ],
            [],
        )

    def request_members(self):
        for status in 201, 200:
            self.request(status, "PUT", SHARDS + "/{name}")
        about = {
            "topics": ["bots"],
            "address": "h:80",
            "name": "n",
            "capacity": 2,
            "rack": "r",
            "release_timeout_ms": 600_000,
            "start_from": "latest",
            "delta": True,
            "leaving": False,
        }
        one = worker_api.Member(self.cluster, **about)
        self.settle([one], [1])
        at = {**one.shards["bots/a"], "offset": 1, "timestamp_ms": 2}
        self.request(
            200,
            "PUT",
            MEMBER,
            one.body(
                version=0, offsets={"bots/a": at, "bots/b": at}, load={"bots/a": 0.5}, finished={}
            ),
            member=one.secret,
        )
        version = self.request(200, "GET", OWNERS).json["version"]
        self.request(200, "GET", OWNERS + "/{topic}/{name}")
        self.request(202, "DELETE", SHARDS + "/{name}", query="?wait_ms=0")
        self.assertIn(
            "release", self.request(200, "PUT", MEMBER, one.body(), member=one.secret).json
        )
        self.request(204, "DELETE", MEMBER, query="?restart_timeout_ms=0", member=one.secret)
        self.request(200, "GET", OWNERS, query=f"?version={version}")
        self.request(410, "PUT", MEMBER, one.body(), member=one.secret)
        self.request(404, "PUT", MEMBER, {"topics": ["none"]})
        groups.rebalance([self.member(self.cluster, "classic", "c", session_ms=600_000)], [])
        self.request(409, "PUT", MEMBER, {"topics": ["jobs"]}, group="classic")
        last = worker_api.Member(self.cluster, "draining")
        self.settle([last], [8])
        self.request(202, "POST", DRAIN, {"member": last.id}, group="draining")
        idle = worker_api.Member(self.cluster, "idle", topics=["bots"])
        idle.send_heartbeat()
        self.request(200, "POST", DRAIN, {"host": "127.0.0.1"}, group="idle")

    def request_shards(self):
        self.request(204, "DELETE", SHARDS + "/{name}", name="unknown")
        self.request(200, "POST", SHARDS, {"create": ["b"]})
        version = self.request(200, "PUT", SHARDS, FIRST_LIST, topic="synced").json["version"]
        listing = {"if_version": version, "stream_shards": [{"name": "b", "parents": ["old"]}]}
        self.request(200, "PUT", SHARDS, listing, topic="synced")
        self.request(200, "GET", SHARDS, topic="synced")
        self.request(200, "PUT", SHARDS + "/{name}", topic="synced")
        self.assertIn("b", [s.get("name") for s in self.request(200, "GET", SHARDS).json["shards"]])
        for change, numbers in ("split", [0]), ("merge", [1, 2]), ("seal", [3]), ("end", [4]):
            self.request(
                200,
                "POST",
                f"{SHARDS}/{change}",
                {"shards": [{"partition": n, "end": 5} for n in numbers]},
                topic="jobs",
            )

    def request_invalid(self):
        for status, how in (
            (400, {"query": "?what=1"}),
            (403, {"headers": {"Origin": "null"}}),
            (413, {"body": b"", "headers": {"Content-Length": 1 << 30}}),
            (421, {"headers": {"Host": "other.example"}}),
            (415, {"headers": {"Content-Length": 2}}),
        ):
            for method, path in self.having(status):
                self.request(status, method, path, **how)
        for path in "/leaderz", "/readyz":
            self.request(200, "GET", path)
        self.assertEqual(self.request(200, "GET", "/openapi.json").json, self.api)

    def request_throwaway(self):
        flags = [f"--{key}={value}" for key, value in worker_api.ALONE.items()]
        with worker_api.Throwaway("--workers.max.connections.per.ip=8", *flags) as self.cluster:
            self.port = self.cluster.workers_ports[1]
            self.request(201, "PUT", SHARDS + "/{name}", topic="jobs")
            one = worker_api.Member(self.cluster)
            one.send_heartbeat()
            for status in 204, 404:
                self.request(status, "POST", "/v1/expire/{member}", member=one.id)
            kept = []

            def is_full():
                kept.append(worker_api.Held(self.port, "GET", "/leaderz"))
                if kept[-1].read_response().status == 429:
                    kept.pop()
                return len(kept) == 8

            self.wait(is_full, 5, "the address does not get its connections")
            for method, path in self.having(429):
                self.request(429, method, path)

    def request_follower(self):
        cluster = self.make(3)
        cluster.spawn(1)
        self.wait_log(cluster, 1, "listener=workers")
        self.port = cluster.workers_ports[1]
        for method, path in self.having(503):
            self.request(503, method, path)
