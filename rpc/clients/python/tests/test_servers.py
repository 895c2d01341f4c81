"""Workers inside Uvicorn, Gunicorn and FastAPI's test client, and the order of their shutdown."""

import contextlib
import http.client
import os
import re
import signal
import socket
import subprocess
import sys
from pathlib import Path

import pytest
from fastapi import FastAPI
from fastapi.testclient import TestClient
from support import GROUP, LONG_S, idle, new_worker, readme_file, wait_until

import roster
from roster import probes

UVICORN = ["uvicorn", f"--app-dir={Path(__file__).parent}", "hosted:app"]
GUNICORN = ["gunicorn", f"--graceful-timeout={LONG_S}", "site_app:app"]
NO_DRAIN_WARNING = "the server has stopped before the worker could drain"


class Server:
    """A server's process. The test keeps no copy of its listening socket."""

    def __init__(self, command, environment):
        with socket.create_server(("127.0.0.1", 0)) as listener, open("server.log", "w") as log:
            self.address = listener.getsockname()
            option = "--fd=" if command[0] == "uvicorn" else "--bind=fd://"
            self.process = subprocess.Popen(
                [sys.executable, "-m", *command, f"{option}{listener.fileno()}"],
                pass_fds=[listener.fileno()],
                env={**os.environ, **environment},
                stdout=log,
                stderr=log,
                start_new_session=True,
            )

    def get(self, path):
        with contextlib.closing(http.client.HTTPConnection(*self.address, timeout=LONG_S)) as conn:
            conn.request("GET", path)
            response = conn.getresponse()
            return response.status, response.read().decode()

    def await_work(self, processes=1):
        """For hosted.py. A worker drains only if it has already learned of a shard."""

        def workers():
            return set(re.findall(r"process \d+ works in \w+", Path("server.log").read_text()))

        wait_until(lambda: len(workers()) == 2 * processes)

    def await_exit(self):
        """Returns the server's output."""
        self.process.wait(LONG_S)
        return Path("server.log").read_text()

    def kill(self):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)
        print(self.await_exit())


@pytest.fixture
def serve(node, request, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    def start(command, **environment):
        server = Server(command, {"ROSTER": node.workers, "HOME": str(tmp_path), **environment})
        request.addfinalizer(server.kill)
        return server

    return start


def members(client, group):
    return {owner.member_id for owner in next(client.watch(group)).values()}


def is_draining(node, group):
    with contextlib.closing(http.client.HTTPConnection(node.admin)) as conn:
        conn.request("GET", f"/v1/groups/{group}")
        return b'"draining"' in conn.getresponse().read()


def successor(client, group, **options):
    return roster.Worker(client, group, ["bots"], idle, session_timeout=LONG_S, **options)


def test_uvicorn_serves_until_all_workers_have_handed_over(node, client, serve):
    server = serve(UVICORN)
    server.await_work()

    server.process.terminate()
    wait_until(lambda: is_draining(node, "crew") and is_draining(node, "guests"))
    server.process.terminate()  # This one must change nothing.
    assert server.get("/states") == (200, '["active","active"]')

    with successor(client, "crew"):
        wait_until(lambda: server.get("/states") == (200, '["stopped","active"]'))
        with successor(client, "guests"):
            output = server.await_exit()
    assert output.count("the resources are closed") == 1
    assert NO_DRAIN_WARNING not in output


def test_each_process_of_uvicorn_hands_over_before_it_closes_the_port(node, client, serve):
    server = serve([*UVICORN, "--workers=2"])
    server.await_work(processes=2)

    # A service manager signals all processes, so each gets a second signal from Uvicorn's parent.
    os.killpg(server.process.pid, signal.SIGTERM)
    wait_until(lambda: "Terminated child process" in Path("server.log").read_text())
    wait_until(lambda: is_draining(node, "crew") and is_draining(node, "guests"))
    with successor(client, "crew"), successor(client, "guests"):
        output = server.await_exit()
    assert output.count("the port is closed, with 0 shards") == 2
    assert output.count("the resources are closed") == 2


def test_a_second_ctrl_c_ends_the_drain_in_order(node, client, serve):
    server = serve(UVICORN)
    server.await_work()
    server.process.send_signal(signal.SIGINT)
    wait_until(lambda: is_draining(node, "crew"))
    server.process.send_signal(signal.SIGINT)
    assert "Application shutdown complete" in server.await_exit()
    wait_until(lambda: not members(client, "crew"))


def test_a_failed_worker_shuts_the_server_down_after_the_other_has_drained(node, client, serve):
    server = serve(UVICORN, NAME="only")
    server.await_work()
    with successor(client, "crew", name="only"):
        wait_until(lambda: is_draining(node, "guests"))
        assert server.get("/states") == (200, '["failed","active"]')
        with successor(client, "guests"):
            output = server.await_exit()
    assert "FENCED_INSTANCE_ID" in output
    assert "the resources are closed" in output


def test_a_server_that_stops_before_the_drain_causes_a_warning(client, serve):
    server = serve(["hypercorn", f"{Path(__file__).parent}/hosted:app"])
    wait_until(lambda: server.get("/shards") == (200, "[2,2]"))
    server.process.terminate()
    assert server.await_exit().count(NO_DRAIN_WARNING) == 2
    wait_until(lambda: not members(client, "crew"))


def test_a_server_that_cannot_bind_its_port_keeps_no_shard(node, client):
    with socket.create_server(("127.0.0.1", 0)) as taken:
        command = [sys.executable, "-m", *UVICORN, f"--port={taken.getsockname()[1]}"]
        status = subprocess.call(
            command, env={**os.environ, "ROSTER": node.workers}, timeout=LONG_S
        )
    assert status != 0
    wait_until(lambda: not members(client, "crew"))


def test_each_test_client_starts_the_worker_and_stops_it_without_a_drain(client):
    async def work(shard):
        await shard.sleep(3600)

    worker = new_worker(client, work, drain_timeout=3600)
    app = FastAPI(lifespan=worker.lifespan)
    app.mount("/roster", probes.make_asgi_app(worker))
    for starts in 2, 4:
        with TestClient(app) as browser:
            wait_until(lambda: len(worker.shards()) == 2)
            assert browser.get("/roster/readyz").status_code == 200
            with pytest.raises(RuntimeError, match="already running"):
                worker.start()
        assert (worker.status().state, worker.status().start_count) == ("stopped", starts)
        wait_until(lambda: not members(client, GROUP))


def test_a_test_client_needs_no_roster():
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        worker = new_worker(roster.Client(f"127.0.0.1:{unused.getsockname()[1]}"))
        with TestClient(FastAPI(lifespan=worker.lifespan)):
            assert worker.status().state == "joining"


def write_flask_readme(call="worker.start_in_server()"):
    """The drain and the session last so long that no stall of the machine ends them."""
    code = readme_file("site_app.py").replace("worker.start_in_server()", call)
    code = code.replace("drain_timeout=60", f"drain_timeout=3600, session_timeout={LONG_S}")
    Path("site_app.py").write_text(code)
    Path("bots.py").write_text(readme_file("bots.py"))


@pytest.mark.parametrize("option", ["--workers=1", "--worker-class=gevent", "--preload"])
def test_gunicorn_serves_until_the_worker_has_handed_over(node, client, serve, option):
    if option == "--preload":
        write_flask_readme(call="")
        Path("gunicorn.conf.py").write_text(readme_file("gunicorn.conf.py"))
    else:
        write_flask_readme()
    server = serve([*GUNICORN, option])
    wait_until(lambda: re.search(r"_shards\{.*\} 2", server.get("/roster/metrics")[1]))

    server.process.terminate()
    wait_until(lambda: is_draining(node, "crew"))
    assert server.get("/roster/readyz") == (200, "active\n")
    with successor(client, "crew"):
        assert "Traceback" not in server.await_exit()
    assert server.process.returncode == 0


def test_a_worker_that_gunicorn_has_preloaded_works_in_the_master(client, serve):
    write_flask_readme()
    server = serve([*GUNICORN, "--preload", "--workers=4"])
    wait_until(lambda: members(client, "crew"))
    assert server.get("/roster/readyz") == (503, "stopped\n")
    server.process.terminate()
    output = server.await_exit()
    assert "remove --preload" in output
    assert "Traceback" not in output


@pytest.mark.parametrize(
    "command", [["site_app.py"], ["-m", "flask", "--app=site_app", "run", "--debug", "--port=0"]]
)
def test_after_a_reload_of_flask_all_shards_run_the_new_code(
    node, client, tmp_path, monkeypatch, command
):
    monkeypatch.chdir(tmp_path)
    # The worker of the reloader's parent has all shards by the time that the reloader begins.
    write_flask_readme("worker.start_in_server()\nwait_in_parent(worker)")
    app = Path("site_app.py")
    code = app.read_text().replace("import work", "import wait_in_parent, work")
    app.write_text(f'{code}if __name__ == "__main__":\n    app.run(port=0, debug=True)\n')
    bots = """
import os, pathlib, time

def wait_in_parent(worker):
    while "WERKZEUG_RUN_MAIN" not in os.environ and not worker.shards():
        time.sleep(0.01)

def work(shard):
    while shard.sleep(0.01):
        pathlib.Path(f"{shard.name}.VERSION").write_text(str(os.getpid()))
"""
    Path("bots.py").write_text(bots.replace("VERSION", "old"))
    environment = {**os.environ, "ROSTER": node.workers}
    with subprocess.Popen([sys.executable, *command], env=environment, process_group=0) as parent:

        def is_in_child(version):
            pids = [path.read_text() for path in Path().glob(f"*.{version}")]
            return len(pids) == 2 and all(pid not in ("", str(parent.pid)) for pid in pids)

        def has_reloaded():
            if not any(Path().glob("*.loaded")):
                Path("bots.py").touch()  # The reloader misses a change before its first look.
            return is_in_child("newer")

        try:
            wait_until(lambda: is_in_child("old"))
            newer = bots.replace("VERSION", "newer") + 'pathlib.Path("bots.loaded").touch()'
            Path("bots.py").write_text(newer)
            wait_until(has_reloaded)
        finally:
            os.killpg(parent.pid, signal.SIGKILL)


def test_without_a_servers_handler_sigterm_ends_the_process_after_the_handover(node, client):
    program = """
import signal, sys, time, roster

def work(shard):
    signal.raise_signal(signal.SIGTERM)
    shard.sleep(3600)
    print("stopped", flush=True)

client = roster.Client(sys.argv[1])
roster.Worker(client, "crew", ["bots"], work, session_timeout=300).start_in_server()
while True:
    time.sleep(0.01)
"""
    command = [sys.executable, "-c", program, node.workers]
    ended = subprocess.run(command, stdout=subprocess.PIPE, timeout=LONG_S)
    assert ended.returncode == -signal.SIGTERM
    assert b"stopped" in ended.stdout


def test_a_worker_that_starts_after_sigterm_does_not_keep_the_process_alive(node, client):
    program = """
import signal, sys, time, roster

def start(group):
    worker = roster.Worker(
        roster.Client(sys.argv[1]), group, ["bots"], lambda shard: shard.sleep(3600),
        session_timeout=300, drain_timeout=3600,
    )
    worker.start_in_server()
    return worker

first = start("crew")
while not first.shards():
    time.sleep(0.01)
signal.raise_signal(signal.SIGTERM)
print(start("guests").status().state, flush=True)
signal.raise_signal(signal.SIGINT)  # ends the drain of the first
while True:
    time.sleep(0.01)
"""
    command = [sys.executable, "-c", program, node.workers]
    ended = subprocess.run(command, stdout=subprocess.PIPE, text=True, timeout=LONG_S)
    assert ended.stdout.strip() in ("leaving", "stopped")
    assert ended.returncode == -signal.SIGTERM
