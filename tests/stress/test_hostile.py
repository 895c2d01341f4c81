"""Sends the costliest requests of every API and HTTP route (attacks.py), 16 at once, to nodes with
default limits and a large state (large_state.py). A bystander sends heartbeats and commits
meanwhile.

Prints a row for each attack: the longest iteration of any node's loop in CPU time, the
changes of the term, and the bystander's longest wait. A busy machine lengthens loop iterations now
and then, so times are those of the best round. Iterations above the goal of 50 ms are bold. A
virtual machine's host may stop a CPU in the middle of a loop iteration, which counts as the
loop iteration's time. So the row also tells how much of the CPUs' time the host has stolen in
that round. TestGateway runs attacks_gateway.py.

A test fails if a node exits, nodes differ, a proposal is too large for the log, the bystander is
evicted, long work is not sliced, or an API has no attack. It also fails if the term changes
unexpectedly, or a loop iteration takes half an election timeout. The short form checks no times: it
attacks one node with a tenth of the state and of each request, and omits the longest attacks.
"""

import contextlib
import itertools
import multiprocessing
import pathlib
import re
import time

import pytest

from tests.benchmarks import status
from tests.benchmarks.generator import ROOT
from tests.benchmarks.large_state import MAX_WAIT_S, LargeState
from tests.harness import groups
from tests.harness.cluster import Cluster
from tests.harness.programs import ROSTERD
from tests.harness.timing import IS_FULL
from tests.stress import (
    attacks_gateway,
    attacks_workers,  # noqa: F401 (adds to ATTACKS)
)
from tests.stress.attacks import ATTACKS
from tests.stress.load import ONE_ADDRESS

pytestmark = pytest.mark.slow

PORT = 24600
GOAL_MS, MAX_MS = 50, 150
REQUEST_TIMED_OUT = 7
NODES, DIVISOR = (3, 1) if IS_FULL else (1, 10)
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


def problems_of(attack, fixture, bystander):
    """Prints the attack's row. Yields what is wrong."""
    meter = Meter(fixture, bystander)
    fixture.closed = 0
    try:
        for _ in range(3 if IS_FULL else 1):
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
    if IS_FULL and (meter.terms > attack.terms * len(meter.iterations_ms) or iteration_ms > MAX_MS):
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


def test_every_api_has_an_attack():
    assert not unattacked(), "add them to attacks.py"
    assert not attacks_gateway.unattacked(), "add them to attacks_gateway.py"


def settings_for(nodes):
    settings = {
        **ONE_ADDRESS,
        "group.initial.rebalance.delay.ms": 0,
        "authorizer.class.name": "StandardAuthorizer",
        "allow.everyone.if.no.acl.found": "true",
        "admin.request.timeout.ms": MAX_WAIT_S * 1000,  # long pages wait for each other
    }
    if nodes == 1:  # so that it does not step down on a busy machine
        settings |= {"raft.election.timeout.ms": 10_000, "group.min.session.timeout.ms": 40_000}
    if not IS_FULL:  # the largest generation is still larger than this
        settings["raft.queue.max.bytes"] = 3 << 20
    return settings


def parameters(attacks, nodes):
    return [
        pytest.param(attack, id=f"{attack.api}, {attack.what}")
        for attack in sorted(attacks, key=lambda attack: attack.api)
        if (IS_FULL or not attack.is_long) and attack.terms < nodes
    ]


@pytest.fixture(scope="class")
def bystander(state):
    """Fills the cluster, and checks it after the last attack."""
    cluster = state.cluster
    state.fill()
    member = Bystander(state)
    member.process.start()
    print(HEAD)
    yield member
    member.process.kill()
    member.process.join()
    status.wait_equal(cluster)
    assert member.error.value == 0
    state.check_alive()
    assert not any(b"proposal_too_large" in cluster.log(i).read_bytes() for i in cluster.ids)


class TestCluster:
    @pytest.fixture(scope="class")
    def state(self):
        with Cluster(
            NODES,
            ROSTERD,
            PORT,
            settings=settings_for(NODES),
            admin_base=PORT + 70,
            workers_base=PORT + 80,
        ) as cluster:
            yield LargeState(cluster, DIVISOR)

    @pytest.mark.parametrize("attack", parameters(ATTACKS, NODES))
    def test_attack(self, attack, state, bystander):
        assert not list(problems_of(attack, state, bystander))


class TestGateway:
    @pytest.fixture(scope="class")
    def state(self):
        with attacks_gateway.fixture(ROSTERD, PORT, settings_for(1), DIVISOR) as state:
            yield state

    @pytest.mark.parametrize("attack", parameters(attacks_gateway.ATTACKS, 1))
    def test_attack(self, attack, state, bystander):
        assert not list(problems_of(attack, state, bystander))
