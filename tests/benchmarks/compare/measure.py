"""Runs the systems side by side, and takes the samples of all workloads in turns."""

import argparse
import contextlib
import datetime
import functools
import os
import platform
import re
import sys
import time
from typing import Any

import psutil

from tests.benchmarks.compare import build, handover, rounds, samples
from tests.benchmarks.compare.peers import Etcd, Kafka
from tests.benchmarks.compare.slow_disk import DELAY_MS, SlowDisk
from tests.benchmarks.compare.stores import PostgreSQL, Redis, SyncedRedis
from tests.benchmarks.compare.systems import (
    DATA,
    SHARDS,
    Floor,
    PolledRoster,
    Roster,
    SingleRoster,
    System,
    output,
)
from tests.benchmarks.compare.tables import number
from tests.benchmarks.compare.workloads import BRIEF, FAST, HEARTBEAT, SLOW, WORKERS, Kind, Workload
from tests.benchmarks.generator import Generator, Programs, pairs

SYSTEMS = {
    "roster": Roster,
    "roster-long-poll": PolledRoster,
    "floor": Floor,
    "kafka": Kafka,
    "etcd": Etcd,
    "roster-single": SingleRoster,
    "postgresql": PostgreSQL,
    "redis-synced": SyncedRedis,
    "redis": Redis,
}
SIZES = "samples", "seconds", "handovers", "warm_up", "workers", "offsets"
CAPACITY_LENGTH = 0.5  # of a sample, relative to the option --seconds


def describe_machine() -> dict[str, Any]:
    cpu = output("lscpu", env={**os.environ, "LC_ALL": "C"})
    return {
        "cpu": re.search(r"Model name: *(.*)", cpu)[1],
        "cores": os.cpu_count(),
        "is_virtual": "Hypervisor vendor" in cpu,
        "memory_gib": round(psutil.virtual_memory().total / 2**30),
        "os": platform.freedesktop_os_release()["PRETTY_NAME"],
        "kernel": platform.release().split("-")[0],
        "file_system": output("df", "--output=fstype", DATA).split()[-1],
    }


def rows_of(kind: type[System], workload: Workload) -> list[str]:
    labels = [*kind.variants(), *(WORKERS if kind is Roster else ())]
    return [label for label in workload.rows if label in labels]


class Comparison:
    """All systems of a phase run at once, and one at a time is under load."""

    def __init__(self, programs: Programs, options: argparse.Namespace) -> None:
        self.programs, self.options, self.begun = programs, options, time.monotonic()
        self.disk = SlowDisk(programs.build)
        self.results: dict[str, Any] = {
            "date": str(datetime.date.today()),
            "machine": describe_machine(),
            "build": build.describe(programs),
            "options": {
                **{name: getattr(options, name) for name in SIZES},
                "brief_seconds": BRIEF * options.seconds,
                "delay_ms": DELAY_MS,
            },
            "systems": {},
            "samples": {},
        }

    def log(self, *words: str) -> None:
        minutes, seconds = divmod(round(time.monotonic() - self.begun), 60)
        print(f"{minutes:2}:{seconds:02}", *words, flush=True)

    def record(self, workload: str, label: str, sample: dict[str, float]) -> None:
        sample = {name: round(value, 4) for name, value in sample.items()}
        series = self.results["samples"].setdefault(workload, {}).setdefault(label, [])
        series.append(sample)
        figures = (f"{name}={number(value)}" for name, value in sample.items())
        self.log(f"{workload}, round {len(series)}, {label}:", *figures)

    def start(self, stack: contextlib.ExitStack, kind: type[System], is_slow: bool) -> System:
        self.log(f"Starting {kind.label}")
        system = stack.enter_context(kind(self.programs, list(SYSTEMS.values()).index(kind)))
        if is_slow:
            self.disk.start(system)
        else:
            system.start()
        for label, durability in kind.variants().items():
            facts = {"version": system.version, "copies": kind.copies, "durability": durability}
            self.results["systems"][label] = facts
        return system

    def warm_up(self, system: System) -> None:
        """The second pass lets the JIT compilers redo what a later load has invalidated."""
        self.log(f"Warming up {system.label} for {self.options.warm_up:g} s")
        steady = [workload for workload in FAST.values() if workload.kind is Kind.STEADY]
        loads = [(each, label) for each in steady for label in rows_of(type(system), each)]
        for workload, label in loads * 2:
            system.select(label)
            seconds = self.options.warm_up / (2 * len(loads))
            samples.steady(system, workload.flags, functools.partial(time.sleep, seconds))

    def sample(self, workload: Workload, system: System, label: str) -> dict[str, float]:
        system.select(label)
        if workload.kind is Kind.HANDOVER:
            return handover.sample(system, label, self.options.handovers)
        if workload.kind is Kind.FAILOVER:
            return samples.failover(system)
        wait = self.disk.watch if workload.is_slow else time.sleep
        seconds = self.options.seconds * workload.length
        return samples.steady(system, workload.flags, lambda: wait(seconds))

    def run_phase(self, workloads: dict[str, Workload], warm: list[System], is_slow: bool) -> None:
        """Starts the systems that the workloads need, besides the warm ones."""
        workloads = {name: workloads[name] for name in workloads if name in self.options.workloads}
        with contextlib.ExitStack() as stack:
            systems = list(warm)
            for kind in self.kinds():
                is_needed = any(rows_of(kind, workload) for workload in workloads.values())
                if is_needed and not kind.needs_warm_up:
                    systems.append(self.start(stack, kind, is_slow))
            if is_slow:
                stack.enter_context(self.disk.delaying())
            for i, (name, workload) in enumerate(workloads.items(), 1):
                self.log(f"Measuring {name}, {i} of the {len(workloads)} workloads of this phase")
                by_label = {row: it for it in systems for row in rows_of(type(it), workload)}
                rows = [label for label in workload.rows if label in by_label]
                for label in rounds.turns(rows, self.options.samples):
                    self.record(name, label, self.sample(workload, by_label[label], label))

    def kinds(self) -> list[type[System]]:
        return [kind for part, kind in SYSTEMS.items() if part in self.options.only]

    def check_delays(self) -> None:
        """A commit that is faster than a sync has escaped the delay, or is not durable. A busy
        machine cannot cause that."""
        for label, series in self.results["samples"].get("slow-commit-1", {}).items():
            is_durable = self.results["systems"][label]["durability"].startswith("synced")
            if is_durable and any(sample["p50_ms"] < DELAY_MS for sample in series):
                sys.exit(f"{label} has acknowledged commits without waiting for a slow sync.")

    def compare(self) -> None:
        """The filter that delays syncs costs time even without a delay, so each phase has its own
        servers. Only Kafka serves in both, since its warm-up takes minutes."""
        with contextlib.ExitStack() as stack:
            kinds = [kind for kind in self.kinds() if kind.needs_warm_up]
            warm = [self.start(stack, kind, is_slow=True) for kind in kinds]
            for system in warm:
                self.warm_up(system)
            self.log("Keep the machine otherwise idle from now on. Phase 1 has slow syncs.")
            self.run_phase(SLOW, warm, is_slow=True)
            self.check_delays()
            self.log("Phase 2 has the disk's own speed.")
            self.run_phase(FAST, warm, is_slow=False)

    def capacity(self) -> None:
        """Raises the rate of heartbeats until a cluster is saturated, then enlarges its state."""
        options = self.options
        self.log("Phase 3 measures Roster's capacity.")
        with contextlib.ExitStack() as stack:
            roster = self.start(stack, Roster, is_slow=False)
            watch = functools.partial(samples.saturation, roster.cluster, roster.leader())
            during = functools.partial(watch, options.seconds * CAPACITY_LENGTH)
            flags = {**HEARTBEAT, "clients": options.workers, "name": "capacity"}
            self.record("state", "empty", watch(0))
            for rate in (1000, 4000, 8000, 0) * options.samples:
                sample = samples.steady(roster, {**flags, "rate": rate}, during)
                self.record("capacity", f"{rate:,}" if rate else "unlimited", sample)
            self.record("state", f"{options.workers:,} workers, after that load", sample)

            groups, nodes = options.offsets // SHARDS, roster.cluster.bootstrap()
            with Generator(self.programs, "offsets", nodes, groups=groups, connections=256) as fill:
                if pairs(fill.wait_for("done"))["wrong"]:
                    sys.exit("Commits were rejected.\n" + roster.cluster.tails())
            self.record("state", f"also {options.offsets:,} offsets in {groups:,} groups", watch(0))


def measure(options: argparse.Namespace) -> dict[str, Any]:
    if options.short:
        PolledRoster.load = {"clients": 1000}  # with sessions that outlast any stall
    print("Building", flush=True)
    comparison = Comparison(build.build(options.build), options)
    comparison.compare()
    if "capacity" in options.only:
        comparison.capacity()
    comparison.log("Done")
    results = comparison.results
    # The systems have started in the order of the phases.
    labels = [label for kind in SYSTEMS.values() for label in kind.variants()]
    results["systems"] = dict(sorted(results["systems"].items(), key=lambda x: labels.index(x[0])))
    return results
