"""Sends the costliest requests of every API and HTTP route (attacks.py), 16 at once, to nodes with
default limits and a large state (large_state.py). A bystander sends heartbeats and commits
meanwhile.

    hostile [--binary ROSTERD] [--short] [--nodes N | --gateway] [--rounds N]
            [--only REGEX]

Prints a row for each attack: the longest iteration of any node's loop in CPU time, the
changes of the term, and the bystander's longest wait. A busy machine lengthens loop iterations now
and then, so times are those of the best round. Iterations above the goal of 50 ms are bold. A
virtual machine's host may stop a CPU in the middle of a loop iteration, which counts as the
loop iteration's time. So the row also tells how much of the CPUs' time the host has stolen in
that round. --gateway plays attacks_gateway.py instead.

The exit status is 1 if a node ends, nodes differ, a proposal is too large for the log, the
bystander loses its place, long work is not sliced, or an API has no attack. It is also 1 if the
term changes unasked, or a loop iteration takes half an election timeout. --short checks no times:
it attacks one node with a tenth of the state and of each request, and leaves out the longest
attacks.
"""

import argparse
import contextlib
import itertools
import multiprocessing
import os
import pathlib
import re
import resource
import subprocess
import sys
import time

from tests.benchmarks import attacks_gateway, attacks_workers, status  # noqa: F401
from tests.benchmarks.attacks import ATTACKS
from tests.benchmarks.generator import ROOT, default_build
from tests.benchmarks.large_state import MAX_WAIT_S, LargeState
from tests.harness import groups
from tests.harness.cluster import Cluster

PORT = int(os.environ.get("ROSTER_LOAD_PORT", "24600"))
GOAL_MS, MAX_MS = 50, 150
REQUEST_TIMED_OUT = 7
QUOTA = "coordinator.max.percent.per.ip"
HEAD = (
    "| API | request | longest iteration, ms | stolen, % | new terms | bystander's wait, ms "
    "| closed |\n|---|---|---|---|---|---|---|"
)


def stolen_ticks():
    """Returns the ticks that the host has taken from this machine's CPUs, and all ticks."""
    ticks = [int(word) for word in pathlib.Path("/proc/stat").read_text().split()[1:9]]
    return ticks[7], sum(ticks)


class Bystander:
    """It is a process of its own. A thread would also wait while an attack holds Python's lock."""

    def __init__(self, fixture):
        self.ports, self.partition = list(fixture.cluster.ports.values()), (fixture.wide[0], 0)
        joined = fixture.gather("bystanders", 1, b"")
        fixture.assign("bystanders", joined, b"")
        self.who = joined.generation, joined.member, "i0"
        self.served_at = multiprocessing.RawValue("d", time.monotonic())
        self.longest_s = multiprocessing.RawValue("d", 0)
        self.error = multiprocessing.RawValue("i", 0)  # the last one that no client would retry
        self.process = multiprocessing.get_context("fork").Process(target=self.run, daemon=True)

    def is_served(self, client):
        errors = {
            client.heartbeat("bystanders", *self.who),
            *client.commit("bystanders", {self.partition: 1}, *self.who).values(),
        }
        for error in errors - {0, REQUEST_TIMED_OUT, *groups.RETRIABLE}:
            self.error.value = error
        return errors == {0}

    def run(self):
        for port in itertools.cycle(self.ports):
            with (
                contextlib.suppress(OSError),
                groups.Client("127.0.0.1", port, MAX_WAIT_S) as client,
            ):
                while self.is_served(client):
                    waited_s = time.monotonic() - self.served_at.value
                    self.longest_s.value = max(self.longest_s.value, waited_s)
                    time.sleep(0.01)
                    self.served_at.value = time.monotonic()
            time.sleep(0.005)


class Meter:
    """The metrics of one attack, over all its rounds."""

    def __init__(self, fixture, bystander):
        self.fixture, self.cluster, self.bystander = fixture, fixture.cluster, bystander
        self.iterations_ms, self.waits_ms, self.stolen, self.terms, self.pauses = [], [], [], 0, 0

    def ask(self):
        now = time.monotonic()
        self.fixture.until(
            lambda: self.bystander.served_at.value > now, "the bystander is not served"
        )
        return [status.ask(self.cluster, i, MAX_WAIT_S) for i in self.cluster.ids]

    @contextlib.contextmanager
    def measured(self, counts=True):
        if not counts:
            yield
            return
        before, ticks = self.ask(), stolen_ticks()
        self.bystander.longest_s.value = self.fixture.iteration_us = 0
        try:
            yield
        finally:
            after = self.ask()
            iterations_us = [
                self.fixture.iteration_us,
                *(node["longest_iteration_cpu_us"] for node in after),
            ]
            self.iterations_ms.append(max(iterations_us) / 1000)
            stolen, passed = (now - then for now, then in zip(stolen_ticks(), ticks))
            self.stolen.append(stolen / max(passed, 1))
            self.waits_ms.append(self.bystander.longest_s.value * 1000)
            self.terms += max(n["term"] for n in after) - max(n["term"] for n in before)
            self.pauses += sum(
                a.get("task_yields", 0) - b.get("task_yields", 0) for a, b in zip(after, before)
            )


def play(attack, fixture, bystander, arguments):
    """Prints the attack's row. Yields what is wrong."""
    meter = Meter(fixture, bystander)
    fixture.closed = 0
    try:
        for _ in range(arguments.rounds or (1 if arguments.short else 3)):
            attack.run(fixture, meter.measured)
            if min(meter.iterations_ms) <= GOAL_MS:
                break
    except (RuntimeError, OSError) as error:
        yield str(error)
    if not meter.iterations_ms:
        return
    iteration_ms = min(meter.iterations_ms)
    shown = f"{iteration_ms:.1f}" if iteration_ms <= GOAL_MS else f"**{iteration_ms:.1f}**"
    stolen = meter.stolen[meter.iterations_ms.index(iteration_ms)]
    print(
        f"| {attack.api} | {attack.what} | {shown} | {100 * stolen:.0f} | "
        f"{meter.terms} | {min(meter.waits_ms):.0f} | {fixture.closed} |",
        flush=True,
    )
    if attack.is_sliced and meter.pauses == 0:
        yield "the work was not sliced"
    if not arguments.short and (
        meter.terms > attack.terms * len(meter.iterations_ms) or iteration_ms > MAX_MS
    ):
        yield f"an iteration took {iteration_ms:.0f} ms, and the term changed {meter.terms} times"


def unattacked():
    apis = re.findall(r"^API\(\d+, +(\w+)", (ROOT / "rpc/kafka/api.def").read_text(), re.M)
    routes = re.findall(
        r'^\w+\((?:"(\w+)", )?"(/[^"]*)"',
        "".join(table.read_text() for table in ROOT.glob("server/*/routes.def")),
        re.M,
    )
    known = {
        attack.what.partition(",")[0] if attack.api in ("admin", "workers") else attack.api
        for attack in ATTACKS
    }
    return {*apis, *(f"{method or 'GET'} {path}" for method, path in routes)} - known


def run_attack(fixture, attacks, arguments):
    """Yields what is wrong."""
    cluster = fixture.cluster
    fixture.fill()
    bystander = Bystander(fixture)
    bystander.process.start()
    print(HEAD)
    for attack in sorted(attacks, key=lambda attack: attack.api):
        name = f"{attack.api}, {attack.what}"
        fits = not (attack.is_long and arguments.short) and attack.terms < len(cluster.ids)
        if fits and re.search(arguments.only, name):
            yield from (f"{name}: {why}" for why in play(attack, fixture, bystander, arguments))
    bystander.process.kill()
    bystander.process.join()
    status.wait_equal(cluster)
    if bystander.error.value:
        yield f"the bystander got the error {bystander.error.value}"
    fixture.check_alive()
    if any(b"proposal_too_large" in cluster.log(i).read_bytes() for i in cluster.ids):
        yield "a proposal was too large for the log"


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--binary", default=pathlib.Path(default_build()) / "server/rosterd")
    parser.add_argument("--short", action="store_true")
    parser.add_argument("--nodes", type=int)
    parser.add_argument("--gateway", action="store_true")
    parser.add_argument("--rounds", type=int, help="at most; one that meets the goal is the last")
    parser.add_argument("--only", default="", help="attacks whose rows match this expression")
    arguments = parser.parse_args()
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    nodes = 1 if arguments.gateway else arguments.nodes or (1 if arguments.short else 3)
    settings = {"group.initial.rebalance.delay.ms": 0}
    settings |= {
        "authorizer.class.name": "StandardAuthorizer",
        "allow.everyone.if.no.acl.found": "true",
    }
    settings["admin.request.timeout.ms"] = MAX_WAIT_S * 1000  # long pages wait for each other
    usage = subprocess.run([arguments.binary, "--help"], capture_output=True, text=True, check=True)
    if QUOTA in usage.stdout:  # one address plays all that have filled the cluster together
        settings[QUOTA] = 100
    if nodes == 1:  # so that a busy machine does not make it think that it has been replaced
        settings |= {"raft.election.timeout.ms": 10_000, "group.min.session.timeout.ms": 40_000}
    if arguments.short:  # the largest generation is still larger than this
        settings["raft.queue.max.bytes"] = 3 << 20
    wrong = [
        f"{name} has no attack in tests/benchmarks/attacks.py" for name in sorted(unattacked())
    ]
    wrong += [
        f"{name} has no attack in tests/benchmarks/attacks_gateway.py"
        for name in sorted(attacks_gateway.unattacked())
    ]
    divisor = 10 if arguments.short else 1
    if arguments.gateway:
        with attacks_gateway.fixture(arguments.binary, PORT, settings, divisor) as fixture:
            wrong += run_attack(fixture, attacks_gateway.ATTACKS, arguments)
    else:
        with Cluster(
            nodes,
            arguments.binary,
            PORT,
            settings=settings,
            admin_base=PORT + 70,
            workers_base=PORT + 80,
        ) as cluster:
            wrong += run_attack(LargeState(cluster, divisor), ATTACKS, arguments)
    print("\n".join(f"FAIL {why}" for why in wrong) or "pass")
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
