"""Tests each library of rpc/clients as an installed package. Select a language with -k.

The short form leaves out the longest tests.
"""

import contextlib
import http.client
import http.server
import itertools
import json
import os
import re
import shlex
import signal
import socket
import subprocess
import sys
import threading
import time
from pathlib import Path

import pytest
from process_scenarios import is_alive
from roster.testing import Throwaway

from tests.harness import machine, timing
from tests.harness.programs import ROOT, rosterctl
from tests.harness.timing import IS_FULL, wait_until
from tests.integration.libraries.family import family
from tests.integration.libraries.projects import PROJECTS, installed

pytestmark = pytest.mark.slow
only_full = pytest.mark.skipif(not IS_FULL, reason="needs ROSTER_FULL=1")

CONTAINER = ["unshare", "--map-root-user", "--pid", "--fork", "--kill-child"]
SESSION_S = 4
VALID_S, MARGIN_S = 5, 0.2  # The shortest session has that margin.
TIMEOUT_S = 300
LOST_OFFSETS = b"could not commit the last offsets"


@pytest.fixture(scope="module", params=PROJECTS)
def project(request):
    with installed(request.param) as made:
        yield made


@contextlib.contextmanager
def spawn(command):
    """Kills a worker that hangs, so that reading its output ends."""
    with subprocess.Popen(command, stdout=subprocess.PIPE) as worker:
        timer = threading.Timer(TIMEOUT_S, worker.kill)
        timer.start()
        try:
            yield worker
        finally:
            timer.cancel()
            worker.kill()


def child_of(pid):
    for status in Path("/proc").glob("[0-9]*/status"):
        with contextlib.suppress(OSError):
            if b"\nPPid:\t%d\n" % pid in status.read_bytes():
                return int(status.parent.name)
    raise AssertionError("the worker has no watchdog")


def test_lint(project):
    project.lint()


def test_unit(project):
    project.test()


def test_watchdog_holds_no_file_of_the_worker(project, tmp_path):
    lock = tmp_path / "lock"
    with_lock = ["bash", "-c", 'exec "$@" 7>"$0" 99>"$0"', lock]
    with Throwaway() as node:
        node.client.create_shards("jobs", ["a"])
        arguments = [node.workers, "g", "jobs", "45000", "plain"]
        with spawn([*with_lock, *project.counter, *arguments]) as worker:
            assert worker.stdout.readline(), "work begins when the watchdog is ready"
            for descriptor in Path(f"/proc/{child_of(worker.pid)}/fd").iterdir():
                with contextlib.suppress(FileNotFoundError):
                    assert descriptor.readlink() != lock
            worker.terminate()
            worker.communicate()


@contextlib.contextmanager
def logging_counter(project, node, session_ms, mode):
    """Yields a counter that has joined. Its output is its log, from the level INFO."""
    node.client.create_shards("jobs", ["a"])
    with_log = ["bash", "-c", 'NODE_DEBUG=roster exec "$@" 2>&1 >/dev/null', "bash"]
    arguments = [node.workers, "g", "jobs", str(session_ms), mode]
    with spawn([*with_log, *project.counter, *arguments]) as worker:
        assert any(b"assigned" in line for line in worker.stdout)
        yield worker


def test_a_drain_without_a_successor_is_logged(project):
    with Throwaway() as node, logging_counter(project, node, 300000, "drain") as worker:
        worker.terminate()
        assert any(re.search(rb"draining.*(300|5m)", line) for line in worker.stdout)
        assert any(b"still holds" in line for line in worker.stdout)


def test_left_is_logged_only_if_a_node_has_confirmed_it(project):
    with Throwaway() as node, logging_counter(project, node, 300000, "plain") as worker:
        worker.terminate()
        log = worker.stdout.read()
        assert re.search(rb"\bleft\b", log) and LOST_OFFSETS not in log
    with contextlib.ExitStack() as stack:
        with Throwaway() as node:
            # Work that has begun, and is slow to stop, is sure to save after the node has gone.
            worker = stack.enter_context(logging_counter(project, node, SESSION_S * 1000, "slow"))
            while "jobs" not in rosterctl("-b", node.admin, "group", "export", "g").stdout:
                assert worker.poll() is None
        worker.terminate()
        log = worker.stdout.read()
        assert not re.search(rb"\bleft\b", log) and LOST_OFFSETS in log


def test_conformance(project):
    command = [ROOT / "rpc/clients/conformance/run", "--", *project.counter]
    result = subprocess.run(command, stdout=subprocess.PIPE, text=True)
    print(result.stdout)
    assert result.returncode == 0
    location = r"(counter\.py|after counter\.mjs|main\.go|Counter\.java):\d+ in "
    assert re.search(f"stalled +{location}", result.stdout), "a stall names the application's line"


@pytest.mark.parametrize(
    "file", [pytest.param("test_http_clients.py", marks=only_full), "test_rotation.py"]
)
def test_secured_cluster(project, file):
    tests = f"{ROOT}/tests/integration/security/{file}::Library"
    environment = {**os.environ, "LIBRARY": shlex.join(project.counter)}
    subprocess.run(
        [sys.executable, "-m", "pytest", tests], env=environment, check=True, timeout=3 * TIMEOUT_S
    )


@contextlib.contextmanager
def working(project, node):
    """Waits until each bot has counted. Yields the worker, its watchdog's pid and the counts."""
    with spawn([*project.example, node.workers]) as worker:
        starts = {}
        while len(starts) < 4:
            name, offset = worker.stdout.readline().split(b" is at ")
            starts.setdefault(name, int(offset))
        yield worker, child_of(worker.pid), set(starts.values())


@pytest.mark.parametrize("project", ["node", "go", "java"], indirect=True)
def test_a_crash_spares_daemons_other_workers_and_strangers(project, tmp_path):
    """The conformance suite shows that the other processes end."""
    with Throwaway() as node, family(project, node, tmp_path) as pids:
        os.kill(pids["worker"], signal.SIGKILL)
        wait_until(lambda: not next(node.client.watch("crew")), 30, "the shard is not freed")
        alive = {name for name, pid in pids.items() if is_alive(pid)}
        assert alive == {"daemon", "successor", "sibling", "launcher"}
        steps = (tmp_path / "steps").read_text()
        wait_until(lambda: (tmp_path / "steps").read_text() != steps, 30, "the successor rests")


@pytest.mark.parametrize("project", ["node", "go", "java"], indirect=True)
def test_a_crash_of_a_python_worker_ends_a_child_with_another_library(project, monkeypatch):
    program = """if True:
        import roster, subprocess, sys
        def work(shard):
            subprocess.run(["sh", "-c", 'echo $$; exec "$@"', "sh", *sys.argv[2:], sys.argv[1]])
        roster.Worker(roster.Client(sys.argv[1]), "g", ["jobs"], work, session_timeout=300).run()
    """
    monkeypatch.setenv("PYTHONPATH", str(ROOT / "rpc/clients/python"))
    with Throwaway() as node:
        node.client.create_shards("jobs", ["a"])
        with spawn([sys.executable, "-c", program, node.workers, *project.example]) as parent:
            child = int(parent.stdout.readline())
            try:
                assert parent.stdout.readline(), "the child works"
                parent.kill()
                wait_until(lambda: not next(node.client.watch("g")), 30, "the shard is not freed")
                assert not is_alive(child)
            finally:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(child, signal.SIGKILL)


def test_example(project):
    with Throwaway() as node:
        with working(project, node) as (worker, watchdog, _):
            os.kill(watchdog, signal.SIGUSR1)  # as logrotate does with `systemctl kill`
            for pid in (watchdog, worker.pid):  # as systemd does
                os.kill(pid, signal.SIGTERM)
            assert worker.wait() in (0, 128 + signal.SIGTERM), "SIGTERM ends the worker in order"
            assert not next(node.client.watch("crew")), "the worker has left"
        with working(project, node) as (worker, watchdog, starts):
            assert 0 not in starts, "the next worker goes on where the first one has stopped"
            os.kill(watchdog, signal.SIGKILL)
            assert worker.wait() == 1, "a worker does not go on without its watchdog"


@pytest.mark.parametrize("project", ["java"], indirect=True)
@pytest.mark.parametrize("handler, level", [("ConsoleHandler", "INFO"), ("FileHandler", "WARNING")])
def test_java_logs_after_sigterm(project, handler, level, tmp_path):
    """The JVM closes a log file when the shutdown begins. Standard error then replaces it."""
    settings = tmp_path / "logging.properties"
    settings.write_text(
        f"handlers=java.util.logging.{handler}\n.level={level}\n"
        f"java.util.logging.FileHandler.pattern={tmp_path}/log\n"
    )
    java = f"{project.java} -Djava.util.logging.config.file={settings}"
    with Throwaway() as node:
        with spawn(["bash", "-c", f"exec {java} LastBatch {node.workers} 2>&1"]) as worker:
            start = b"".join(itertools.takewhile(lambda line: line != b"working\n", worker.stdout))
            worker.terminate()
            end = worker.stdout.read()
    assert b"WARNING" not in start, "a first start, whose sync creates the topic, warns of nothing"
    assert end.count(b"java.lang.Exception: the last batch fails") == 1
    assert (b"INFO: group crew: left" in end) == (level == "INFO")


@pytest.mark.parametrize("project", ["java"], indirect=True)
def test_java_exits_while_its_join_waits_for_dns(project, tmp_path):
    hosts = tmp_path / "hosts"
    os.mkfifo(hosts)
    java = [*project.java.split(), f"-Djdk.net.hosts.file={hosts}"]
    with spawn([*java, "Counter", "roster.test", "g", "jobs", "45000", "plain"]) as worker:

        def is_joining():
            names = []
            for name in Path(f"/proc/{worker.pid}/task").glob("*/comm"):
                with contextlib.suppress(OSError):
                    names.append(name.read_text())
            return any(name.startswith("roster heartbea") for name in names)  # Linux shortens it.

        # The lookup never ends, since nobody opens the other end of its file.
        wait_until(is_joining, TIMEOUT_S, "the worker does not join")
        worker.terminate()
        assert worker.wait() == 128 + signal.SIGTERM


@pytest.mark.parametrize("project", ["java"], indirect=True)
@pytest.mark.parametrize("mode", ["hold", "task"])
def test_java_exits_when_a_virtual_thread_says_so(project, mode):
    with Throwaway() as node:
        node.client.create_shards("bots", ["alice"])
        with spawn([*project.java.split(), "VirtualExit", node.workers, mode]) as worker:
            assert worker.wait() == 7


@pytest.mark.parametrize("project", ["java"], indirect=True)
@pytest.mark.parametrize("mode", ["late", "handover"])
def test_java_waits_after_sigterm_until_a_virtual_thread_ends_or_exits(project, mode):
    with Throwaway() as node:
        node.client.create_shards("bots", ["alice"])
        with spawn([*project.java.split(), "VirtualExit", node.workers, mode]) as worker:
            assert worker.stdout.readline() == b"working\n"
            worker.terminate()
            # The JVM keeps the status of the signal, which came first.
            assert worker.wait() == 128 + signal.SIGTERM
        export = rosterctl("-b", node.admin, "group", "export", "crew", "-o", "json").stdout
        offsets = [row["offset"] for row in json.loads(export)["offsets"]]
        assert (11 in offsets) == (mode == "handover")


def test_probes_of_the_example(project, monkeypatch):
    def status(path):
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port)) as conn:
            with contextlib.suppress(ConnectionRefusedError):
                conn.request("GET", path)
                return conn.getresponse().status

    with socket.create_server(("", 0)) as unused:
        port = unused.getsockname()[1]
    monkeypatch.setenv("PROBE_PORT", str(port))
    with spawn([*project.example, "127.0.0.1:1"]) as worker:
        wait_until(
            lambda: status("/livez") or worker.poll() is not None,
            TIMEOUT_S,
            "the worker serves no probes",
        )
        assert (status("/livez"), status("/readyz")) == (200, 503)
        assert worker.wait() == 1, "the probes do not keep a failed worker alive"
    with Throwaway() as node, working(project, node):
        assert (status("/livez"), status("/readyz")) == (200, 200)


@only_full
def test_a_stalled_watchdog_reads_pending_deadlines_before_it_kills(project):
    with Throwaway() as node:
        node.client.create_shards("bots", ["alice"])
        command = [*project.counter, node.workers, "crew", "bots", str(SESSION_S * 1000), "plain"]
        with spawn(command) as worker:
            try:
                for _ in range(50):  # Meanwhile the watchdog reads its first time.
                    assert worker.stdout.readline(), "the worker counts"
                watchdog = child_of(worker.pid)
                os.kill(watchdog, signal.SIGSTOP)
                try:
                    time.sleep(SESSION_S)
                finally:
                    os.kill(watchdog, signal.SIGCONT)
                time.sleep(1)
                assert worker.poll() is None, (
                    "a worker with a new lease is not killed for an old one"
                )
            finally:
                worker.terminate()
                worker.communicate()


class Node(http.server.BaseHTTPRequestHandler):
    """Gives one lease, when the client has warmed up with a heartbeat."""

    def do_PUT(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.server.heartbeats += 1
        if self.server.heartbeats != 2:
            return self.send_error(503)
        self.server.lease_end = time.monotonic() + VALID_S
        assignment = {"bots/alice": {"owner_epoch": 1, "offset": 0, "text": ""}}
        self.send_response(200)
        self.end_headers()
        self.wfile.write(
            json.dumps({"version": 1, "valid_ms": VALID_S * 1000, "shards": assignment}).encode()
        )

    def log_message(self, *_):
        pass


@only_full
def test_pid_1_exits_when_its_lease_ends(project):
    """The watchdog cannot kill the first process of a container."""
    if not machine.allows(CONTAINER):
        pytest.skip(machine.NO_NAMESPACES)
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Node) as node:
        node.heartbeats = 0
        threading.Thread(target=node.serve_forever, daemon=True).start()
        arguments = [f"127.0.0.1:{node.server_port}", "crew", "bots", "2000", "stubborn"]
        try:
            with spawn([*CONTAINER, *project.counter, *arguments]) as worker:
                late_s = max(time.monotonic() for _ in worker.stdout) - node.lease_end
                assert worker.wait() != 0, "the worker ends by itself"
        finally:
            node.shutdown()
    print(f"It stopped {late_s * 1000:.0f} ms after the lease.")
    assert late_s < MARGIN_S or not timing.CHECKS_TIMES
