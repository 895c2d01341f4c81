"""The size of the stress tests, and the load that they share."""

import contextlib
import subprocess
import time

from tests.benchmarks.generator import Generator, Programs, pairs
from tests.harness.programs import BUILD, ROSTERCTL

ONE_ADDRESS = {"coordinator.max.percent.per.ip": 100}  # all clients share a quota


def generate(mode, bootstrap, **settings):
    return Generator(Programs(BUILD), mode, bootstrap, **settings)


def rosterctl(cluster, *arguments):
    nodes = ",".join(f"127.0.0.1:{port}" for port in cluster.admin_ports.values())
    return subprocess.check_output([ROSTERCTL, "-b", nodes, *arguments], text=True)


def offsets(cluster, groups, **settings):
    """Commits ten offsets in each of [groups] groups. With check=True, verifies them instead."""
    if groups == 0:
        return
    with generate("offsets", cluster.bootstrap(), groups=groups, run=1, **settings) as generator:
        result = pairs(generator.wait_for("done"))
        assert not result["wrong"] and generator.end() == 0, result


@contextlib.contextmanager
def active_members(cluster, members, **settings):
    """Runs members that send heartbeats and commit. At the end, the counts in README.md must be
    0."""
    groups = members // 5
    settings = {"groups": groups, "churning": groups // 20, "forming": groups, **settings}
    with generate("failover", cluster.bootstrap(), members=members, **settings) as generator:
        generator.wait_for("ready")
        try:
            yield generator
            generator.tell("finish")
            counts = {}
            for line in generator.lines():
                print(line, flush=True)
                if line.startswith("must_be_zero"):
                    counts.update(pairs(line))
            assert generator.end() == 0 and counts and not any(counts.values()), counts
        except Exception:
            print(cluster.tails())
            raise


@contextlib.contextmanager
def measured_fault(generator, kind):
    """The body injects a fault. Waits until all members have recovered, and then fills the yielded
    dict with the generator's measurements."""
    fault = {}
    generator.tell(f"fault {kind} {time.monotonic_ns()}")
    yield fault
    line = generator.wait_for("fault")
    print(line, flush=True)
    fault.update(pairs(line))
