"""Measures how long a shard is unowned after its owner gets SIGTERM, while a successor waits.

Each program of workers/ takes a node and a group. When its work starts or ends, it prints a line
`start|end NANOSECONDS OWNER_EPOCH OFFSET`, with the time of CLOCK_MONOTONIC. Roster's workers save
the next offset before they end.
"""

import contextlib
import dataclasses
import os
import select
import statistics
import subprocess
import sys
import time
from typing import Self

import psutil

from tests.benchmarks.compare import samples
from tests.benchmarks.compare.build import JAVA_CLASS_PATH, WORKERS
from tests.benchmarks.compare.peers import Etcd
from tests.benchmarks.compare.systems import CACHE, Roster
from tests.benchmarks.generator import ROOT, cpu_s
from tests.harness.timing import wait_until

LOG = CACHE / "workers.log"
WAIT_S = 120
QUIET_S, QUIET_CORES = 0.1, 0.05
PROGRAMS = {
    "Go": [CACHE / "library"],
    "Python": [sys.executable, WORKERS / "worker.py"],
    "Java": ["java", "-cp", JAVA_CLASS_PATH, "JavaWorker"],
    "Node": ["node", WORKERS / "worker.mjs"],
    "etcd": [CACHE / "lock"],
}


@dataclasses.dataclass(frozen=True)
class Event:
    time_ns: int
    epoch: int
    offset: int


class Worker(subprocess.Popen):
    def __init__(self, command: list) -> None:
        with LOG.open("a") as log:
            super().__init__(
                command,
                stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                stderr=log,
                bufsize=0,
                env={**os.environ, "PYTHONPATH": str(ROOT / "rpc/clients/python")},
            )

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *error: object) -> None:
        self.kill()
        super().__exit__(*error)

    def event(self, name: str) -> Event:
        has_output = select.select([self.stdout], [], [], WAIT_S)[0]
        words = self.stdout.readline().decode().split() if has_output else []
        if words[:1] != [name]:
            sys.exit(f"{self.args[0]} has printed {words} instead of its {name}. See {LOG}.")
        return Event(*map(int, words[1:]))


def command_of(system: Roster | Etcd, label: str, group: str) -> list:
    (port,) = system.target(True)["ports"]
    node = f"127.0.0.1:{port}"
    if label in PROGRAMS:
        return [*PROGRAMS[label], node, group]
    rosterctl = system.programs.rosterd.with_name("rosterctl")
    options = ["--bootstrap", node, "--group", group, "--topic", "single", "--no-prefix"]
    return [rosterctl, "work", *options, "--", CACHE / "command"]


def wait_until_quiet(*workers: Worker) -> None:
    """A runtime that is still starting would compete with the handover."""

    def is_quiet() -> bool:
        tree = [psutil.Process(worker.pid) for worker in workers]
        tree += [child for parent in tree for child in parent.children(recursive=True)]
        before = samples.total(lambda process: cpu_s(process.pid), tree)
        time.sleep(QUIET_S)
        after = samples.total(lambda process: cpu_s(process.pid), tree)
        return after - before < QUIET_S * QUIET_CORES

    wait_until(is_quiet, WAIT_S, "the workers do not come to rest", interval_s=0, factor=1)


def hand_over(old: Worker, new: Worker) -> float:
    """Returns the time without an owner, in milliseconds."""
    old.terminate()
    start = new.event("start")  # first, so that this process sleeps during the handover
    end = old.event("end")
    old.wait(WAIT_S)
    is_exclusive = start.time_ns > end.time_ns and start.epoch > end.epoch
    if not is_exclusive or start.offset != end.offset:
        sys.exit(f"{old.args[0]}: the old work has ended with {end}, but the new has {start}.")
    return (start.time_ns - end.time_ns) / 1e6


def sample(system: Roster | Etcd, label: str, handovers: int) -> dict[str, float]:
    """Each successor is the next one to be stopped, as in a series of deploys."""
    group = next(samples.names)
    command = command_of(system, label, group)
    times = []
    with contextlib.ExitStack() as stack:
        owner = stack.enter_context(Worker(command))
        owner.event("start")
        for _ in range(handovers):
            successor = stack.enter_context(Worker(command))
            problem = f"the successor has not joined. See {LOG}"
            wait_until(lambda: system.count_workers(group) == 2, WAIT_S, problem, factor=1)
            wait_until_quiet(owner, successor)
            times.append(hand_over(owner, successor))
            owner = successor
        owner.terminate()
        owner.wait(WAIT_S)
    return {"p50_ms": statistics.median(times)}
