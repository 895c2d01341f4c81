"""Labels, standbys and requirements in all five workers, with real nodes. Select one with -k.

The conformance suite has the rarer branches of the rule "standby".
"""

import contextlib
import http.server
import json
import os
import subprocess
import threading

import pytest

from tests.harness import base, http_api, timing, worker_api
from tests.harness.cluster import Cluster
from tests.harness.programs import ROOT, ROSTERCTL, ROSTERD
from tests.harness.timing import wait_until
from tests.integration.libraries.projects import PROJECTS, installed

pytestmark = pytest.mark.slow

TIMEOUT_S = 30
POLL_MS = 100
ROUNDS = 5


@pytest.fixture(scope="module", params=[*PROJECTS, "work"])
def counter(request):
    if request.param == "work":
        yield [ROOT / "tests/integration/libraries/work_counter"]
    else:
        with installed(request.param) as project:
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
        response = worker_api.call(self.server.cluster, self.command, self.path, body)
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
    """A counter in the mode `standby`, behind a relay of its own."""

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


@pytest.fixture
def group(counter, tmp_path):
    with Group(counter, tmp_path) as made:
        yield made


def test_a_shard_runs_only_on_a_worker_with_its_labels(group):
    group.start_cluster(1, "plain", {"name": "acme", "requires": ["gpu", "region=eu"]})
    bare = group.start_worker()
    partial = group.start_worker("gpu")
    heartbeats = bare.next_heartbeats() + partial.next_heartbeats()
    wait_until(lambda: bare.worked_on() | partial.worked_on(), TIMEOUT_S, "nobody works")
    full = group.start_worker("region=eu;gpu")
    wait_until(lambda: "acme" in full.worked_on(), TIMEOUT_S, "acme has no owner")

    assert bare.worked_on() | partial.worked_on() == {"plain"}
    # An older node would reject these.
    assert not any("labels" in heartbeat for heartbeat in bare.heartbeats)
    assert not any("standby" in field for heartbeat in heartbeats for field in heartbeat)


def test_a_bad_label_is_rejected_before_the_join(group):
    group.start_cluster(1, "a")
    longest = [letter * 127 for letter in "abcdefg"]
    numbers = [str(number) for number in range(65)]
    for labels, phrase in [
        (["a b"], "without a space or a comma"),
        (["a,b"], "without a space or a comma"),
        (["a" * 128], "1 to 127 bytes"),
        (["rack=a"], "comes from"),
        (numbers, "at most 64 labels"),
        ([*longest, "h" * 64, "i" * 64], "1024 bytes"),
    ]:
        worker = group.start_worker(";".join(labels))
        assert worker.process.wait(TIMEOUT_S * timing.TIMEOUT_FACTOR) > 0
        assert phrase in (worker.folder / "log").read_text()
    for labels in numbers[:64], [*longest, "h" * 64, "i" * 63]:
        group.start_worker(";".join(labels)).next_heartbeats()


def test_a_copy_outlasts_a_failover_and_serves_the_takeover(group):
    workers = group.start_one_owner_for_each(3, "a", "b", "c")
    group.set(standbys=1, standby_refresh_ms=0)
    standbys = group.await_copies(a=True, b=True, c=True)
    calls = [worker.calls() for worker in workers]
    versions = [worker.heartbeats[-1]["standby_version"] for worker in workers]

    leader = group.cluster.wait_leader()
    group.cluster.kill(leader)
    for worker, version in zip(workers, versions, strict=True):
        wait_until(
            lambda worker=worker: worker.heartbeats[-1]["standby_version"],
            TIMEOUT_S,
            "the new leader sends no list",
            accept=lambda found, version=version: found != version,
        )

    def is_quiet():
        heartbeats = [each for worker in workers for each in worker.next_heartbeats()]
        return not any(each.keys() & {"standby_ready", "standby_fetch"} for each in heartbeats)

    wait_until(is_quiet, TIMEOUT_S, "the heartbeats stay large")
    assert group.await_copies(a=True, b=True, c=True) == standbys
    assert [worker.calls() for worker in workers] == calls

    victim = workers[0]
    last_step = (victim.folder / "steps").read_text().split("\n")[-2]
    shard = last_step.split()[0].removeprefix("jobs/")
    heir = standbys[shard]
    (heir.folder / "steps").write_text("")
    before = heir.calls(shard)
    assert before[-1] == "loaded"
    victim.process.kill()
    wait_until(lambda: shard in heir.worked_on(), TIMEOUT_S, "the standby does not take over")
    heir.next_heartbeats()
    assert heir.calls(shard) == before


def test_a_copy_is_retried_refreshed_and_discarded_once(group):
    workers = group.start_one_owner_for_each(1, "a", "b")
    for worker in workers:
        worker.next_heartbeats()
        (worker.folder / "copies").write_text("")  # of the warm-ups
        (worker.folder / "fail").touch()
    group.set(standbys=1, standby_refresh_ms=0)
    standby = group.await_copies(a=False, b=False)["a"]
    wait_until(lambda: standby.calls("a").count("prepare") >= 2, TIMEOUT_S, "no retry")
    for worker in workers:
        (worker.folder / "fail").unlink()
    group.await_copies(a=True, b=True)
    standby.next_heartbeats()
    assert standby.calls("a").count("loaded") == 1

    group.set(standby_refresh_ms=200)
    wait_until(lambda: standby.calls("a").count("loaded") >= 3, TIMEOUT_S, "no refresh")
    assert "discard" not in standby.calls("a")

    group.set(standbys=0)
    wait_until(lambda: "discard" in standby.calls("a"), TIMEOUT_S, "the copy stays")
    standby.next_heartbeats()
    assert standby.calls("a").index("discard") == len(standby.calls("a")) - 1


def test_a_failing_load_does_not_delay_the_takeover(group):
    workers = group.start_one_owner_for_each(1, "a", "b")
    for worker in workers:
        (worker.folder / "fail").touch()
    group.set(standbys=1)
    standbys = group.await_copies(a=False, b=False)
    (standbys["a"].folder / "steps").write_text("")
    standbys["b"].process.kill()
    wait_until(lambda: "a" in standbys["a"].worked_on(), TIMEOUT_S, "the takeover waits")


def test_a_sync_carries_requirements(group, counter):
    if str(counter[0]).endswith("work_counter"):
        pytest.skip("rosterctl work has no sync")
    needy = [{"name": name, "requires": ["gpu"]} for name in ("kept", "cleared")]
    group.start_cluster(1, *needy)
    worker = group.start_worker(mode="requiring")
    wait_until(lambda: worker.worked_on() >= {"plain", "cleared"}, TIMEOUT_S, "nothing is cleared")
    worker.next_heartbeats()
    assert worker.worked_on() == {"plain", "cleared"}

    created, stream, named = worker.changes[:3]
    assert created == {"create": ["made"], "requires": ["gpu"]}
    assert stream["stream_shards"] == [
        {"name": "parent", "parents": []},
        {"name": "child", "parents": ["parent"], "requires": ["gpu"]},
    ]
    assert named["names"] == [
        "plain",
        "kept",
        {"name": "cleared", "requires": []},
        {"name": "acme", "requires": ["gpu"]},
    ]
