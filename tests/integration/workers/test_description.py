"""docs/workers.openapi.json, the table of routes and running nodes agree."""

import uuid

import groups
import http_api
import worker_api
from openapi import OpenApiChecks, needs_security, operations

MEMBER = "/v1/groups/{group}/members/{member}"
OWNERS = "/v1/groups/{group}/owners"
SHARDS = "/v1/topics/{topic}/shards"
DRAIN = "/v1/groups/{group}/drain"


class Conformance(OpenApiChecks, worker_api.Case):
    DOCUMENT, TABLE = "docs/workers.openapi.json", "server/workers/routes.def"

    def ask(self, status, method, path, body=None, query="", headers=None, **names):
        """[status] None: any that the document has."""
        names = {"group": "g", "member": uuid.uuid4(), "topic": "bots", "name": "a", **names}
        answer = http_api.send(self.port, method, path.format(**names) + query, body, headers)
        self.assertIn(status, (None, answer.status), answer)
        if body and answer.status < 300:
            content = self.api["paths"][path][method.lower()]["requestBody"]["content"]
            self.assertFalse([*self.schemas.errors(content["application/json"]["schema"], body)])
        return self.check(answer, method, path)

    def having(self, status):
        return [
            (method, path)
            for method, path, operation, _ in operations(self.api)
            if str(status) in operation["responses"] and not needs_security(method, status)
        ]

    def test_all(self):
        self.begin(settings={"group.consumer.migration.policy": "disabled"}, shards=8)
        self.ask_of_members()
        self.ask_of_shards()
        self.ask_wrongly()
        self.ask_throwaway()
        self.ask_follower()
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

    def ask_of_members(self):
        for status in 201, 200:
            self.ask(status, "PUT", SHARDS + "/{name}")
        about = {
            "topics": ["bots"],
            "address": "h:80",
            "name": "n",
            "capacity": 2,
            "rack": "r",
            "release_ms": 600_000,
            "start": "latest",
            "delta": True,
            "leaving": False,
        }
        one = worker_api.Member(self.cluster, **about)
        self.settle([one], [1])
        at = {**one.shards["bots/a"], "offset": 1, "time": 2}
        self.ask(
            200,
            "PUT",
            MEMBER,
            one.body(
                version=0, offsets={"bots/a": at, "bots/b": at}, load={"bots/a": 0.5}, finished={}
            ),
            member=one.secret,
        )
        version = self.ask(200, "GET", OWNERS).json["version"]
        self.ask(200, "GET", OWNERS + "/{topic}/{name}")
        self.ask(202, "DELETE", SHARDS + "/{name}", query="?wait_ms=0")
        self.assertIn("release", self.ask(200, "PUT", MEMBER, one.body(), member=one.secret).json)
        self.ask(
            200,
            "PUT",
            "/v1/heartbeats",
            {
                "heartbeats": [
                    one.body(group=group, member=one.secret, wait_ms=0) for group in ("g", "other")
                ]
            },
        )
        self.ask(204, "DELETE", MEMBER, query="?back_ms=0", member=one.secret)
        self.ask(200, "GET", OWNERS, query=f"?version={version}")
        self.ask(410, "PUT", MEMBER, one.body(), member=one.secret)
        self.ask(404, "PUT", MEMBER, {"topics": ["none"]})
        groups.rebalance([self.member(self.cluster, "classic", "c", session_ms=600_000)], [])
        self.ask(409, "PUT", MEMBER, {"topics": ["jobs"]}, group="classic")
        last = worker_api.Member(self.cluster, "draining")
        self.settle([last], [8])
        self.ask(202, "POST", DRAIN, {"member": last.id}, group="draining")
        idle = worker_api.Member(self.cluster, "idle", topics=["bots"])
        idle.send_heartbeat()
        self.ask(200, "POST", DRAIN, {"host": "127.0.0.1"}, group="idle")

    def ask_of_shards(self):
        self.ask(204, "DELETE", SHARDS + "/{name}", name="unknown")
        self.ask(200, "POST", SHARDS, {"create": ["b"]})
        self.assertIn("b", [s.get("name") for s in self.ask(200, "GET", SHARDS).json["shards"]])
        for change, numbers in ("split", [0]), ("merge", [1, 2]), ("seal", [3]), ("end", [4]):
            self.ask(
                200,
                "POST",
                f"{SHARDS}/{change}",
                {"shards": [{"partition": n, "end": 5} for n in numbers]},
                topic="jobs",
            )

    def ask_wrongly(self):
        for status, how in (
            (400, {"query": "?what=1"}),
            (403, {"headers": {"Origin": "null"}}),
            (413, {"body": b"", "headers": {"Content-Length": 1 << 30}}),
            (421, {"headers": {"Host": "other.example"}}),
            (415, {"headers": {"Content-Length": 2}}),
        ):
            for method, path in self.having(status):
                self.ask(status, method, path, **how)
        for path in "/leaderz", "/readyz":
            self.ask(200, "GET", path)
        self.assertEqual(self.ask(200, "GET", "/openapi.json").json, self.api)

    def ask_throwaway(self):
        flags = [f"--{key}={value}" for key, value in worker_api.ALONE.items()]
        with worker_api.Throwaway("--workers.max.connections.per.ip=8", *flags) as self.cluster:
            self.port = self.cluster.workers_ports[1]
            self.ask(201, "PUT", SHARDS + "/{name}", topic="jobs")
            one = worker_api.Member(self.cluster)
            one.send_heartbeat()
            for status in 204, 404:
                self.ask(status, "POST", "/v1/expire/{member}", member=one.id)
            kept = []

            def is_full():
                kept.append(worker_api.Held(self.port, "GET", "/leaderz"))
                if kept[-1].answer().status == 429:
                    kept.pop()
                return len(kept) == 8

            self.wait(is_full, 5, "the address does not get its connections")
            for method, path in self.having(429):
                self.ask(429, method, path)

    def ask_follower(self):
        cluster = self.make(3)
        cluster.spawn(1)
        self.wait_log(cluster, 1, "listener=workers")
        self.port = cluster.workers_ports[1]
        for method, path in self.having(503):
            self.ask(503, method, path)
