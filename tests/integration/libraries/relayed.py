"""Runs any of the five workers on real nodes, each behind a relay that sees its requests."""

import contextlib
import http.server
import json
import os
import subprocess
import threading

from tests.harness import base, http_api, timing, worker_api
from tests.harness.cluster import Cluster
from tests.harness.programs import ROOT, ROSTERCTL, ROSTERD
from tests.harness.timing import wait_until
from tests.integration.libraries.projects import PROJECTS, installed

KINDS = [*PROJECTS, "work"]
TIMEOUT_S = 30
POLL_MS = 100
ROUNDS = 5


@contextlib.contextmanager
def counter_of(kind):
    """Yields the command of the kind's counter."""
    if kind == "work":
        yield [ROOT / "tests/integration/libraries/work_counter"]
    else:
        with installed(kind) as project:
            yield project.counter


class Relay(http.server.BaseHTTPRequestHandler):
    """Notes each request that the leader accepts. Short polls make long sessions quick."""

    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def serve(self):
        body = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or "null")
        is_heartbeat = self.command == "PUT" and "/members/" in self.path
        if is_heartbeat:
            body["wait_ms"] = min(body["wait_ms"], POLL_MS)
        response = self.server.forward(self.command, self.path, body)
        if response.status == 200 and body:
            (self.server.heartbeats if is_heartbeat else self.server.changes).append(body)
        content = b"" if response.status == 204 else json.dumps(response.json).encode()
        with contextlib.suppress(OSError):  # The worker has abandoned the poll.
            self.send_response(response.status)
            self.send_header("Content-Type", "application/json")
            self.send_header("Content-Length", str(len(content)))
            self.end_headers()
            self.wfile.write(content)

    do_GET = do_PUT = do_POST = do_DELETE = serve  # noqa: N815 (The base class chooses these.)

    def log_message(self, *_):
        pass


class Worker(http.server.ThreadingHTTPServer):
    """A counter of the conformance suite, behind a relay of its own."""

    def __init__(self, cluster, counter, folder, labels, mode):
        super().__init__(("127.0.0.1", 0), Relay)
        self.cluster, self.folder = cluster, folder
        self.heartbeats, self.changes = [], []
        threading.Thread(target=self.serve_forever, args=[0.05], daemon=True).start()
        folder.mkdir()
        (folder / "copies").touch()
        variables = {"SCENARIO": str(folder), "LABELS": labels, "ROSTERCTL": ROSTERCTL}
        arguments = [f"127.0.0.1:{self.server_port}", "g", "jobs", str(worker_api.SESSION_MS), mode]
        with open(folder / "steps", "a") as steps, open(folder / "log", "a") as log:
            self.process = subprocess.Popen(
                [*counter, *arguments], stdout=steps, stderr=log, env=os.environ | variables
            )

    def __exit__(self, *_):
        self.process.terminate()
        try:
            self.process.wait(TIMEOUT_S * timing.TIMEOUT_FACTOR)
        finally:
            self.process.kill()
            self.shutdown()
            self.server_close()
            print((self.folder / "log").read_text())

    def forward(self, method, path, body):
        return worker_api.call(self.cluster, method, path, body)

    def worked_on(self):
        lines = (self.folder / "steps").read_text().split("\n")[:-1]
        return {line.split()[0].removeprefix("jobs/") for line in lines}

    def calls(self, name=""):
        lines = map(str.split, (self.folder / "copies").read_text().split("\n")[:-1])
        return [call for call, shard in lines if name in ("", shard)]

    def copies(self):
        """The readiness that it has reported for its latest list."""
        heartbeats = list(self.heartbeats)
        version = max((each.get("standby_version", 0) for each in heartbeats), default=0)
        return {
            shard.removeprefix("jobs/"): is_ready
            for each in heartbeats
            if each.get("standby_version") == version
            for shard, is_ready in each.get("standby_ready", {}).items()
        }

    def next_heartbeats(self):
        first = len(self.heartbeats)
        wait_until(lambda: len(self.heartbeats) >= first + ROUNDS, TIMEOUT_S, "no heartbeats")
        return self.heartbeats[first:]


class Group(contextlib.ExitStack):
    def __init__(self, counter, folder):
        super().__init__()
        self.counter, self.folder, self.workers = counter, folder, []

    def start_cluster(self, nodes, *shards):
        ports = base.Ports()
        self.callback(ports.file.close)
        settings = {
            **base.QUICK,
            "raft.election.timeout.ms": timing.ELECTION_MS,
            "group.min.session.timeout.ms": 40_000,
            "group.max.rebalances.per.minute": 0,
        }
        bases = {"admin_base": ports.base + 70, "workers_base": ports.base + 80}
        cluster = Cluster(nodes, ROSTERD, ports.base, settings=settings, **bases)
        self.cluster = self.enter_context(cluster)
        self.call("POST", "/v1/topics/jobs/shards", {"create": shards})

    def call(self, method, target, body=None):
        response = worker_api.call(self.cluster, method, target, body)
        assert response.status < 300, response
        return response.json

    def set(self, **settings):
        def patch():
            port = self.cluster.admin_ports[self.cluster.wait_leader()]
            return http_api.send(port, "PATCH", "/v1/groups/g/settings", settings)

        response = wait_until(patch, TIMEOUT_S, "no leader", accept=lambda r: r.status != 503)
        assert response.status < 300, response

    def start_worker(self, labels="", mode="standby"):
        folder = self.folder / f"worker{len(self.workers)}"
        worker = self.enter_context(Worker(self.cluster, self.counter, folder, labels, mode))
        self.workers.append(worker)
        return worker

    def start_one_owner_for_each(self, nodes, *shards):
        self.start_cluster(nodes, *shards)
        workers = [self.start_worker() for _ in shards]

        def is_spread():
            owners = worker_api.call(self.cluster, "GET", "/v1/groups/g/owners").json
            ids = {owner["member_id"] for owner in owners.get("owners", {}).values() if owner}
            return len(ids) == len(shards) and all(worker.worked_on() for worker in workers)

        wait_until(is_spread, TIMEOUT_S, "the shards are not spread")
        return workers

    def await_copies(self, **expected):
        """Returns the standby of each shard."""

        def reported():
            return sorted(item for worker in self.workers for item in worker.copies().items())

        wanted = sorted(expected.items())
        wait_until(reported, TIMEOUT_S, "other copies", accept=lambda found: found == wanted)
        return {name: worker for worker in self.workers for name in worker.copies()}
