"""Runs the programs of docs/guides/records.md through deploys, a crash and an outage.

Each run of a job is a request to the test, which decides when and how it ends.
"""

import collections
import contextlib
import http.client
import http.server
import json
import os
import subprocess
import threading
import time
import urllib.request

import pytest
import roster
from roster.testing import Throwaway

from tests.harness import timing
from tests.harness.programs import ROSTERD, rosterctl
from tests.harness.timing import wait_until
from tests.integration.libraries.schedulers import SCHEDULERS

pytestmark = pytest.mark.slow

GROUP, TOPIC = "scheduler", "jobs"
EVERY_SECOND = "* * * * * *"
CATCH_UP_INTERVAL_S = 5
START_S = 4  # A replica is usually up by then. If it is not, it must still catch up.
TIMEOUT_S = 30

Program = collections.namedtuple("Program", "directory as_printed with_test_jobs")
Run = collections.namedtuple("Run", "job scheduled pid")


def daily_at(unix_time):
    at = time.gmtime(unix_time)
    return f"{at.tm_sec} {at.tm_min} {at.tm_hour} * * *"


def sleep_until(unix_time):
    time.sleep(max(unix_time - time.time(), 0))


class Server(http.server.ThreadingHTTPServer):
    def __init__(self, handler):
        super().__init__(("127.0.0.1", 0), handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


class Handler(http.server.BaseHTTPRequestHandler):
    def respond(self, status, body=b""):
        with contextlib.suppress(OSError):  # The replica may have been killed.
            self.send_response(status)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    def log_message(self, *_):
        pass


class RunHandler(Handler):
    def do_GET(self):
        job, scheduled, pid = self.path.split("/")[1:]
        self.server.perform(Run(job, int(scheduled), int(pid)))
        self.respond(500 if job == "broken" else 200)


class Runs(Server):
    """Records the runs. A run lasts until `may_end` is set."""

    def __init__(self):
        super().__init__(RunHandler)
        self.lock = threading.Lock()
        self.begun, self.running, self.overlaps = [], [], []
        self.may_end = threading.Event()
        self.may_end.set()

    def perform(self, run):
        with self.lock:
            self.overlaps += [(other, run) for other in self.running if other.job == run.job]
            self.begun.append(run)
            self.running.append(run)
        self.may_end.wait()
        with self.lock:
            self.running.remove(run)

    def times_of(self, job):
        return [run.scheduled for run in self.begun if run.job == job]

    def await_run(self, job, replica):
        def has_run():
            return any(run.job == job and run.pid == replica.pid for run in self.begun)

        wait_until(has_run, TIMEOUT_S, f"the replica does not run {job}")


class OutageHandler(Handler):
    def do_PUT(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.server.is_down.is_set():
            return self.respond(503)
        is_heartbeat = self.command == "PUT" and "/members/" in self.path
        if is_heartbeat:
            body = json.dumps({**json.loads(body), "session_timeout_ms": 300000})
        with contextlib.closing(http.client.HTTPConnection(self.server.node)) as node:
            node.request(self.command, self.path, body, {"Content-Type": "application/json"})
            response = node.getresponse()
            content = response.read()
        if is_heartbeat and response.status == 200:
            content = self.server.begin_if_assigned(content)
        self.respond(response.status, content)

    do_POST = do_DELETE = do_PUT


class Outage(Server):
    """A proxy that fails from the first assignment on. It makes the session outlast the outage."""

    def __init__(self, node):
        super().__init__(OutageHandler)
        self.node = node
        self.has_begun = False
        self.is_down = threading.Event()

    def begin_if_assigned(self, content):
        response = json.loads(content)
        if self.has_begun or not response.get("shards"):
            return content
        self.has_begun = True
        self.is_down.set()
        # Without the rest of its lease, the replica is paused for all of the outage.
        return json.dumps({**response, "valid_ms": 1}).encode()


class Deployment(contextlib.ExitStack):
    """A node, and the replicas of a program."""

    def __init__(self, program):
        super().__init__()
        self.program = program
        self.node = self.enter_context(Throwaway(ROSTERD))
        self.runs = self.enter_context(Runs())
        self.callback(self.runs.may_end.set)

    def spawn(self, command, variables, **options):
        environment = {**os.environ, "ROSTER": self.node.workers, **variables}
        replica = subprocess.Popen(command, cwd=self.program.directory, env=environment, **options)
        self.enter_context(replica)
        self.callback(replica.kill)
        return replica

    def start(self, jobs, **variables):
        variables.update(JOBS=json.dumps(jobs), RUNS_URL=self.runs.url)
        return self.spawn(self.program.with_test_jobs, variables)

    def stop(self, replica):
        replica.terminate()
        assert replica.wait(TIMEOUT_S * timing.TIMEOUT_FACTOR) == 0

    def await_members(self, count):
        def members():
            table = rosterctl("-b", self.node.admin, "group", "members", GROUP).stdout
            return len(table.splitlines()[1:])

        wait_until(lambda: members() == count, TIMEOUT_S, f"there are not {count} members")

    def await_catch_up(self, replica):
        """Lets the last replica check its jobs. Its job `clock` shows that it has their shards."""
        self.runs.await_run("clock", replica)
        time.sleep(CATCH_UP_INTERVAL_S + 1)

    @contextlib.contextmanager
    def previous_owner(self, job):
        """Yields a worker of the test, and its hold on the job's shard."""
        self.node.client.create_shards(TOPIC, [job])
        with roster.Worker(self.node.client, GROUP, [TOPIC], release_timeout=600) as worker:
            wait_until(lambda: f"{TOPIC}/{job}" in worker.shards(), TIMEOUT_S, "it has no shard")
            with worker.hold(f"{TOPIC}/{job}") as shard:
                yield worker, shard


@pytest.fixture(scope="module", params=SCHEDULERS)
def program(request, tmp_path_factory):
    directory = tmp_path_factory.mktemp(request.param)
    return Program(directory, *SCHEDULERS[request.param](directory))


@pytest.fixture
def deployment(program):
    with Deployment(program) as deployment:
        yield deployment


def test_the_program_runs_as_printed(deployment, tmp_path):
    path = tmp_path / "output"
    with path.open("w") as output:
        replica = deployment.spawn(deployment.program.as_printed, {}, stdout=output)
    wait_until(lambda: "refreshing at" in path.read_text(), TIMEOUT_S, "no job runs")
    deployment.stop(replica)


def test_no_run_overlaps_or_repeats_in_rolling_deploys(deployment):
    runs = deployment.runs
    jobs = {"clock": EVERY_SECOND, "other": EVERY_SECOND}
    old = deployment.start(jobs)
    for _ in range(4):
        runs.await_run("clock", old)
        runs.may_end.clear()
        wait_until(lambda: len(runs.running) >= len(jobs), TIMEOUT_S, "not all jobs run")

        # Scheduled times pass during these runs: in a rebalance, and then in a shutdown.
        new = deployment.start(jobs)
        deployment.await_members(2)
        time.sleep(1.5)
        old.terminate()
        time.sleep(1.5)
        assert runs.overlaps == []
        assert old.poll() is None, "the replica waits for its runs"

        runs.may_end.set()
        assert old.wait(TIMEOUT_S * timing.TIMEOUT_FACTOR) == 0
        old = new

    for job in jobs:
        runs.await_run(job, old)
        times = runs.times_of(job)
        assert times == sorted(set(times))
    assert runs.overlaps == []


def test_the_cluster_lets_a_leaving_replica_finish_a_long_run(deployment):
    deployment.runs.may_end.clear()
    replica = deployment.start({"clock": EVERY_SECOND})
    deployment.runs.await_run("clock", replica)
    replica.terminate()
    url = f"http://{deployment.node.admin}/v1/groups/{GROUP}"

    def release_timeout_ms():
        with urllib.request.urlopen(url) as response:
            return json.load(response)["members"][0].get("rebalance_timeout_ms")

    assert wait_until(release_timeout_ms, TIMEOUT_S, "it does not leave") == 24 * 3600 * 1000


def test_a_time_that_falls_into_a_handover_runs_once(deployment):
    runs = deployment.runs
    with deployment.previous_owner("report") as (worker, shard):
        scheduled = int(time.time()) + START_S
        shard.save(scheduled - 24 * 3600)
        worker.stop()  # The handover lasts until the hold ends.
        jobs = {"report": daily_at(scheduled), "clock": EVERY_SECOND}
        replicas = [deployment.start(jobs), deployment.start(jobs)]
        deployment.await_members(3)
        sleep_until(scheduled + 2)
        assert runs.times_of("report") == []
    wait_until(lambda: runs.times_of("report"), TIMEOUT_S, "the day's report is skipped")

    successor = deployment.start(jobs)
    for replica in replicas:
        deployment.stop(replica)
    deployment.await_catch_up(successor)
    assert runs.times_of("report") == [scheduled]


def test_a_time_that_falls_into_an_outage_runs_without_a_new_assignment(deployment):
    runs = deployment.runs
    with deployment.previous_owner("report") as (_, shard):
        scheduled = int(time.time()) + START_S
        shard.save(scheduled - 24 * 3600)
    outage = deployment.enter_context(Outage(deployment.node.workers))
    deployment.start({"report": daily_at(scheduled)}, ROSTER=outage.url)
    wait_until(outage.is_down.is_set, TIMEOUT_S, "the replica gets no shard")
    owner = deployment.node.client.owner(GROUP, "jobs/report")
    sleep_until(scheduled + 2)
    assert runs.begun == []

    outage.is_down.clear()
    wait_until(lambda: runs.begun, TIMEOUT_S, "the day's report is skipped")
    assert runs.times_of("report") == [scheduled]
    assert deployment.node.client.owner(GROUP, "jobs/report") == owner


def test_only_the_latest_missed_time_runs_and_a_crash_repeats_it(deployment):
    runs = deployment.runs
    scheduled = int(time.time()) - 3600
    with deployment.previous_owner("report") as (_, shard):
        shard.save(scheduled - 3 * 24 * 3600)
    jobs = {"report": daily_at(scheduled)}
    runs.may_end.clear()
    first = deployment.start(jobs)
    runs.await_run("report", first)
    first.kill()
    runs.await_run("report", deployment.start(jobs))
    assert runs.times_of("report") == [scheduled, scheduled]


def test_a_run_that_stops_early_is_repeated_by_the_next_owner(deployment):
    runs = deployment.runs
    scheduled = int(time.time()) - 3600
    with deployment.previous_owner("endless") as (_, shard):
        shard.save(scheduled - 24 * 3600)
    jobs = {"endless": daily_at(scheduled)}
    first = deployment.start(jobs)
    runs.await_run("endless", first)
    deployment.stop(first)
    with deployment.previous_owner("endless") as (_, shard):
        assert shard.offset < scheduled, "the interrupted run counts as done"

    runs.await_run("endless", deployment.start(jobs))
    assert runs.times_of("endless") == [scheduled, scheduled]


def test_a_new_job_skips_the_past_and_a_failed_run_is_not_repeated(deployment):
    runs = deployment.runs
    scheduled = int(time.time()) - 3600
    with deployment.previous_owner("broken") as (_, shard):
        shard.save(scheduled - 24 * 3600)
    started_at = int(time.time())
    daily = daily_at(scheduled)
    replica = deployment.start({"new": daily, "broken": daily, "clock": EVERY_SECOND})
    runs.await_run("broken", replica)
    deployment.await_catch_up(replica)
    deployment.stop(replica)
    assert runs.times_of("new") == []
    assert runs.times_of("broken") == [scheduled]

    with deployment.previous_owner("broken") as (_, shard):
        assert shard.offset == scheduled, "the offset is the scheduled time, and not the clock's"
    with deployment.previous_owner("new") as (_, shard):
        assert shard.offset >= started_at, "a deploy at its first time would skip the new job"
