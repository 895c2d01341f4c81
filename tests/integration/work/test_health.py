"""Crashes and checks of `rosterctl work` with a real node, whose leader decides where shards go."""

import os
import signal
import subprocess
import sys

import pytest

from tests.harness import worker_api
from tests.harness.programs import ROSTERCTL
from tests.harness.timing import wait_until
from tests.integration.libraries.relayed import TIMEOUT_S, Group
from tests.integration.work.fixtures import ENVIRONMENT

# It writes its events to the file that its argument names. A start of "poison" crashes it.
SERVICE = """
import json, os, socket, sys
roster = socket.socket(socket.AF_UNIX)
roster.connect(os.environ["ROSTER_SOCKET"])
journal = open(sys.argv[1], "a", buffering=1)
for event in map(json.loads, roster.makefile()):
    journal.write(f"{os.getpid()} {event['event']} {event['shard']}\\n")
    if (event["event"], event["shard"]) == ("start", "jobs/poison"):
        os._exit(1)
    if answer := {"start": "alive", "prepare": "ready", "stop": "stopped"}.get(event["event"]):
        roster.sendall(f"{event['control']} {answer}\\n".encode())
"""


class Fleet(Group):
    def start(self, name, *arguments):
        nodes = ",".join(map(self.cluster.workers, self.cluster.ids))
        options = ["-b", nodes, f"--name={name}", f"--session-timeout={worker_api.SESSION_MS}ms"]
        process = subprocess.Popen(
            [ROSTERCTL, "work", *options, *arguments], cwd=self.folder, env=ENVIRONMENT
        )
        self.enter_context(process)
        self.callback(process.terminate)

    def start_service(self, name, *options):
        (self.folder / name).touch()
        command = [sys.executable, "-ISc", SERVICE, name]
        self.start(name, "--group=g", "--topic=jobs", "--all-shards", *options, "--", *command)

    def events(self, name):
        return [line.split() for line in (self.folder / name).read_text().split("\n")[:-1]]

    def shards(self, name, event):
        return {shard for _, kind, shard in self.events(name) if kind == event}

    def owners(self):
        owners = worker_api.call(self.cluster, "GET", "/v1/groups/g/owners").json.get("owners", {})
        return {shard: owner["name"] for shard, owner in owners.items() if owner}


@pytest.fixture
def fleet(tmp_path):
    with Fleet(None, tmp_path) as made:
        yield made


def wait(probe, problem):
    return wait_until(probe, TIMEOUT_S, problem)


def test_the_standby_takes_over_from_a_process_that_has_crashed(fleet):
    fleet.start_cluster(1, "a")
    fleet.start_service("one", "--warm-up")
    wait(lambda: fleet.shards("one", "start"), "nothing starts")
    fleet.set(standbys=1)
    fleet.start_service("two", "--warm-up")
    wait(lambda: fleet.shards("two", "prepare"), "no copy")
    os.kill(int(fleet.events("one")[0][0]), signal.SIGKILL)
    wait(lambda: fleet.shards("two", "start"), "no takeover")
    wait(lambda: fleet.shards("one", "prepare"), "the worker does not return as the standby")
    assert fleet.owners() == {"jobs/a": "two"}


def test_a_lone_worker_serves_the_neighbours_of_a_shard_that_crashes_it(fleet):
    fleet.start_cluster(1, "poison", "a", "b")
    fleet.start_service("one")
    neighbours = {"jobs/a": "one", "jobs/b": "one"}

    def serves_only_the_neighbours():
        events = fleet.events("one")
        started = {shard for pid, kind, shard in events if (pid, kind) == (events[-1][0], "start")}
        return started == neighbours.keys() and fleet.owners() == neighbours

    wait_until(serves_only_the_neighbours, 4 * TIMEOUT_S, "the neighbours starve")


def start_job(fleet, name):
    (fleet.folder / name).touch()
    (fleet.folder / f"{name}.well").touch()
    check = f"--check=cat {name}.well && touch {name}.passed"
    times = ["--check-interval=100ms", "--check-timeout=1h"]
    script = f"echo $$ start leader >>{name}; exec sleep 999"
    fleet.start(name, "--single=g", check, *times, "--", "sh", "-c", script)


def test_a_job_that_fails_its_check_moves(fleet):
    fleet.start_cluster(1, "unused")
    start_job(fleet, "one")
    wait((fleet.folder / "one.passed").exists, "no check passes")
    start_job(fleet, "two")
    (fleet.folder / "one.well").unlink()
    wait((fleet.folder / "two.passed").exists, "the job does not move")
    assert fleet.owners() == {"single.g/leader": "two"}


def test_a_lone_worker_restarts_a_job_that_fails_its_check(fleet):
    fleet.start_cluster(1, "unused")
    start_job(fleet, "one")
    wait((fleet.folder / "one.passed").exists, "no check passes")
    (fleet.folder / "one.well").unlink()
    wait(lambda: len(fleet.events("one")) == 2, "the job does not restart")
