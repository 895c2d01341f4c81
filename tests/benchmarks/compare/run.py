"""Measures Roster beside Kafka, etcd, Redis and PostgreSQL, and the capacity of one cluster.

On Debian 12 it installs and builds what it needs, and leaves no service behind. It writes
benchmarks.json, plots, and pages with tables. It fails if a request fails or an acknowledged offset
is not stored, and checks no time. docs/reference/benchmarks.md describes the method.
"""

import argparse
import contextlib
import datetime
import functools
import json
import os
import pathlib
import platform
import re
import signal
import subprocess
import sys
import time

HERE = pathlib.Path(__file__).resolve().parent

from tests.benchmarks.generator import ROOT, Generator, Programs, need, pairs
from tests.harness import toolchains

toolchains.require("go")
need("ca-certificates")

import psutil

from tests.benchmarks.compare import report, rounds, samples
from tests.benchmarks.compare.systems import (
    CACHE,
    DATA,
    SHARDS,
    SYSTEMS,
    PolledRoster,
    Roster,
    output,
)

HEARTBEAT = {"shards": SHARDS, "renew": True}
WORKLOADS = {
    "heartbeat": {**HEARTBEAT, "clients": 100, "rate": 1000},
    "commit-1": {"clients": 1},
    "commit-64": {"clients": 64},
}
PARTS = [*SYSTEMS, "capacity"]
FULL = {"samples": 3, "seconds": 2, "warm_up": 240, "workers": 2000, "offsets": 500_000}
SHORT = {"samples": 1, "seconds": 0.5, "warm_up": 1, "workers": 100, "offsets": 10_000}


def parse():
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("--only", nargs="+", choices=PARTS, default=PARTS, metavar="PART", help=" ".join(PARTS))
    workloads = [*WORKLOADS, "failover"]
    add(
        "--workloads",
        nargs="+",
        choices=workloads,
        default=workloads,
        metavar="NAME",
        help=" ".join(workloads),
    )
    add("--short", action="store_true", help="shows that it works; the figures mean little")
    add("--samples", type=int, help="of each figure: the number of rounds")
    add("--seconds", type=float, help="of each sample")
    add("--warm-up", type=float, help="seconds of load for Kafka's JVMs")
    add("--workers", type=int, help="of the part capacity")
    add("--offsets", type=int, help="of the part capacity")
    add("--build", default=os.environ.get("ROSTER_BUILD"), help="instead of making .build/shipped")
    add("--out", type=pathlib.Path, default=ROOT / ".build/compare", help="default: .build/compare")
    add("--results", type=pathlib.Path, help="reports this benchmarks.json instead of measuring")
    add("--write", action="store_true", help="also refreshes the tables and plots in docs/")
    parser.set_defaults(**(SHORT if parser.parse_args().short else FULL))
    options = parser.parse_args()
    if options.write and (options.short or (options.only, options.workloads) != (PARTS, workloads)):
        parser.error("--write needs a full run")
    return options


def build(folder):
    CACHE.mkdir(parents=True, exist_ok=True)
    subprocess.run(
        ["go", "build", "-buildvcs=false", "-o", samples.LOAD, "."],
        cwd=HERE / "load",
        check=True,
    )
    if not folder:
        subprocess.run(
            [
                "bash",
                "-ec",
                ". tests/harness/builds.sh; configure shipped; ninja -C "
                '"$shipped" rosterd roster_load floor_echo floor_commit',
            ],
            cwd=ROOT,
            check=True,
        )
    return Programs(folder or ROOT / ".build/shipped")


def describe_machine():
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


def record(results, workload, label, sample):
    sample = {name: round(value, 4) for name, value in sample.items()}
    results["samples"].setdefault(workload, {}).setdefault(label, []).append(sample)
    print(
        f"{workload}, {label}:",
        *(f"{name}={report.number(value)}" for name, value in sample.items()),
        flush=True,
    )


def warm_up(system, seconds):
    print(f"Warming up {system.label} for {seconds:g} s", flush=True)
    loads = [(label, flags) for label in system.variants() for flags in WORKLOADS.values()]
    for label, flags in loads:
        system.select(label)
        samples.steady(system, flags, lambda: time.sleep(seconds / len(loads)))


def compare(systems, options, results):
    """All systems run at once, and one at a time is under load."""
    for system in systems:
        system.start()
        for label, durability in system.variants().items():
            results["systems"][label] = {
                "version": system.version,
                "copies": system.copies,
                "durability": durability,
            }
    for system in systems:
        if system.needs_warm_up:
            warm_up(system, options.warm_up)
    print("Measuring. Keep the machine otherwise idle from now on.", flush=True)
    for name in (name for name in WORKLOADS if name in options.workloads):
        rows = [(s, label) for s in systems if name in s.workloads for label in s.variants()]
        for system, label in rounds.turns(rows, options.samples):
            system.select(label)
            sample = samples.steady(system, WORKLOADS[name], lambda: time.sleep(options.seconds))
            record(results, name, label, sample)
    if "failover" in options.workloads:
        for system in rounds.turns([s for s in systems if s.has_failover], options.samples):
            system.select(system.label)
            record(results, "failover", system.label, samples.failover(system))


def capacity(roster, options, results):
    """Raises the rate of heartbeats until the cluster is saturated, then enlarges its state."""
    watch = functools.partial(samples.saturation, roster.cluster, roster.leader())
    flags = {**HEARTBEAT, "clients": options.workers, "name": "capacity"}
    record(results, "state", "empty", watch(0))
    for _ in range(options.samples):
        for rate in (1000, 4000, 8000, 0):
            record(
                results,
                "capacity",
                f"{rate:,}" if rate else "unlimited",
                samples.steady(roster, {**flags, "rate": rate}, lambda: watch(options.seconds)),
            )
    record(
        results,
        "state",
        f"{options.workers:,} workers, after that load",
        results["samples"]["capacity"]["unlimited"][-1],
    )
    groups = options.offsets // SHARDS
    with Generator(
        roster.programs, "offsets", roster.cluster.bootstrap(), groups=groups, connections=256
    ) as generator:
        if pairs(generator.wait_for("done"))["wrong"]:
            sys.exit("Commits were rejected.\n" + roster.cluster.tails())
    record(results, "state", f"also {options.offsets:,} offsets in {groups:,} groups", watch(0))


def measure(options):
    programs, begun = build(options.build), time.monotonic()
    if options.short:
        PolledRoster.load = {"clients": 1000}  # with sessions that outlast any stall
    results = {
        "date": str(datetime.date.today()),
        "machine": describe_machine(),
        "build": output(programs.rosterd, "--version"),
        "options": {name: getattr(options, name) for name in FULL},
        "systems": {},
        "samples": {},
    }
    with contextlib.ExitStack() as stack:
        kinds = [SYSTEMS[part] for part in options.only if part in SYSTEMS]
        systems = [stack.enter_context(kind(programs, i)) for i, kind in enumerate(kinds)]
        compare(systems, options, results)
    if "capacity" in options.only:
        with Roster(programs) as roster:
            roster.start()
            capacity(roster, options, results)
    print(f"Done after {time.monotonic() - begun:.0f} s", flush=True)
    return results


def main():
    options = parse()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # stops the servers, like Ctrl-C
    results = json.loads(options.results.read_text()) if options.results else measure(options)
    for folder in [options.out] + [ROOT / "docs"] * options.write:
        report.write(results, folder)
        print(f"The results are in {folder}/reference/benchmarks.md")
    print(report.ratio_table(results))
    print(report.verdict(results))


if __name__ == "__main__":
    main()
