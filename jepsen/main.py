"""Runs a suite: real nodes with faults, clients that record their responses, and a verdict.

    jepsen/run SUITE [--time S] [--seed N] [--nodes N] [--binary ROSTERD] [--out DIR]
    jepsen/run --list         lists the suites
    jepsen/run --faults       lists the faults
    jepsen/run --clean        removes what killed runs have left behind

The exit status is 0 if the run is valid, 1 if a guarantee was violated, and 2 if the run proves
nothing because too little happened. README.md describes the results. Needs root. No process
outlives the command.
"""

import argparse
import concurrent.futures
import dataclasses
import json
import os
import pathlib
import platform
import random
import shutil
import subprocess
import sys
import time
import traceback

from jepsen import clients, history, nemesis, records, workloads
from jepsen.checkers import check
from jepsen.lab import clock, sandbox
from jepsen.lab import lab as labs
from jepsen.lab.dump import dump_nodes
from jepsen.lab.programs import Programs
from jepsen.nemesis.schedule import SETTLE_S, STEADY_S, Schedule
from jepsen.suites import SHORT_FLOORS, SUITES

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parent


BUILD = ROOT / ".build/jepsen"
PACKAGES = (
    "fuse3",
    "libfuse3-dev",
    "libfaketime",
    "iproute2",
    "util-linux",
    "procps",
)
VALID, VIOLATION, INVALID = 0, 1, 2
VERDICTS = {VALID: "valid", VIOLATION: "VIOLATION", INVALID: "INVALID RUN"}
BUILD_TARGETS = ("rosterd", "chaosnet", "lossfs", "logdump", "rosterctl", "shard_command")


def parse_options(argv):
    parser = argparse.ArgumentParser(prog="jepsen/run", description=__doc__.splitlines()[0])
    parser.add_argument("suite", nargs="?", choices=sorted(SUITES))
    parser.add_argument("--time", type=float, help="seconds of the phase with faults")
    parser.add_argument("--seed", type=int, help="decides the faults; if absent, it is printed")
    parser.add_argument("--nodes", type=int, choices=(3, 5), help="number of nodes")
    parser.add_argument(
        "--commits", type=int, metavar="N", help="target rate of the commits workload, per second"
    )
    parser.add_argument(
        "--faults-only",
        default="",
        metavar="NAME,...",
        help="these faults or families instead of the suite's; * matches any part of a name",
    )
    parser.add_argument("--build", type=pathlib.Path, help="a build tree that is used as it is")
    parser.add_argument("--binary", type=pathlib.Path, help="another rosterd")
    parser.add_argument("--rosterctl", type=pathlib.Path, help="another rosterctl")
    parser.add_argument("--out", type=pathlib.Path, help="the folder for the results")
    parser.add_argument(
        "--keep", action="store_true", help="keep the nodes' directories of a valid run"
    )
    parser.add_argument("--no-clients", action="store_true", help="faults alone, to test the lab")
    parser.add_argument("--prepare", action="store_true", help="install and build, no more")
    parser.add_argument("--list", action="store_true", help="describe the suites")
    parser.add_argument("--faults", action="store_true", help="list the faults of each family")
    parser.add_argument("--clean", action="store_true", help="remove what a killed run has left")
    options = parser.parse_args(argv)
    has_other_action = options.list or options.faults or options.clean or options.prepare
    if not options.suite and not has_other_action:
        parser.error("which suite? --list names them")
    try:
        nemesis.named(filter(None, options.faults_only.split(",")))
    except KeyError as word:
        parser.error(f"there is no fault or family {word}; --faults names them")
    return options


# These steps run outside of the sandbox, because they need the network or other users' files


def install_packages(*packages):
    if subprocess.run([ROOT / "deploy/need", *packages], check=False).returncode != 0:
        sys.exit(1)


def build_programs(build=None):
    """Installs and builds what is missing. A given [build] tree is used as it is. Returns the
    tree."""
    if build is None:
        build = BUILD
        install_packages(*PACKAGES)
        script = """
            . tests/harness/builds.sh
            configure release -B "$0" -DROSTER_TESTS=ON
            cmake --build "$0" --target "$@" >/dev/null"""
        subprocess.run(["bash", "-ec", script, build, *BUILD_TARGETS], cwd=ROOT, check=True)
    return pathlib.Path(build).resolve()


def prepare(options, suite=None):
    """Installs and builds what every run needs, and what [suite] needs. Returns the build tree."""
    build = build_programs(options.build)
    missing = Programs(build, options.binary).missing()
    if missing or clock.library() is None:
        sys.exit(f"missing: {' '.join(missing) or 'libfaketime'}")
    if not options.no_clients:
        verdict = check.prepare()
        if verdict != VALID:
            sys.exit(INVALID)
    if suite is None:
        return build
    if suite.clients and not options.no_clients:
        clients.prepare(suite.clients)
    if suite.has_kafka:
        records.prepare()
    if suite.lab.packages:
        install_packages(*suite.lab.packages)
    return build


def describe_run(options, suite, seed, extra):
    """The content of options.json, which tells the checkers what to expect of the run."""

    def output_of(*command):
        done = subprocess.run(command, capture_output=True, text=True, check=False, cwd=ROOT)
        return done.stdout.strip() or None

    binary = Programs(options.build, options.binary).rosterd
    return {
        "suite": suite.name,
        "seed": seed,
        "seconds": options.time or suite.seconds,
        "git": output_of("git", "describe", "--always", "--dirty"),
        "binary": str(binary),
        "version": output_of(str(binary), "--version"),
        "machine": platform.platform(),
        "nodes": [f"n{i}" for i in range(1, (options.nodes or suite.nodes) + 1)],
        "election_timeout_ms": suite.settings.get("raft.election.timeout.ms", 300),
        "settings": {**labs.SETTINGS, **suite.settings},
        "workloads": list(suite.workloads),
        "commits_per_s": suite.commits_per_s,
        "clients": list(suite.clients),
        "faults": [fault.name for fault in faults_of(options, suite)],
        "skipped": skipped_faults(options, suite),
        "floors": floors_of(options, suite),
        "timed": is_timed(options, suite),
        "each_client": suite.checks_each_client,
        "observe_lag_ms": 2000 if is_short(options, suite) else 500,
        "calm": not faults_of(options, suite),
        **extra,
    }


def wanted_faults(options, suite):
    """The classes of the suite's faults, or of those that --faults-only names."""
    return nemesis.named(options.faults_only.split(",") if options.faults_only else suite.faults)


def faults_of(options, suite):
    """The wanted faults that this machine can inject."""
    return [fault for fault in wanted_faults(options, suite) if fault.missing() is None]


def skipped_faults(options, suite):
    """Returns {name: what this machine lacks} for the wanted faults that it cannot inject."""
    missing = {fault.name: fault.missing() for fault in wanted_faults(options, suite)}
    return {name: what for name, what in missing.items() if what is not None}


def is_short(options, suite):
    """Whether this is a short run, as in .ci/full. Its machine may be busy, so it checks no
    times."""
    return options.time is not None and options.time < suite.seconds


def is_timed(options, suite):
    return suite.is_timed and not is_short(options, suite)


def floors_of(options, suite):
    """Returns {count: its minimum}. A run with less proves nothing (checkers/vacuity.py)."""
    if is_short(options, suite):
        names = [name for workload in suite.workloads for name in SHORT_FLOORS.get(workload, ())]
        return dict.fromkeys(("ok_per_s_calm", *names), 1)
    if options.faults_only:  # the other floors count on the suite's own faults
        return {name: floor for name, floor in suite.floors.items() if name == "ok_per_s_calm"}
    return suite.floors


# These steps run inside the sandbox


def run_suite(options, suite, seed, out):
    """Runs the suite and checks it. Returns the problems that no checker sees, as lines of text,
    and the exit status."""
    problems = []
    load = [machine_load()]
    with history.Writer(out / "history.jsonl") as writer:
        programs = Programs(options.build, options.binary, options.rosterctl)
        lab = suite.lab(
            options.nodes or suite.nodes,
            programs,
            out,
            seed,
            writer,
            clients=suite.places,
            settings=suite.settings,
        )
        with lab:
            running = start_clients(options, lab, suite, seed, writer, out)
            write_options(options, suite, seed, out, running)
            faults = faults_of(options, suite)
            schedule = Schedule(
                lab, faults, seed, writer, running, is_timed=is_timed(options, suite)
            )
            schedule.run(options.time or suite.seconds, each_once=suite.has_each_fault_once)
            load.append(machine_load())
            if running is not None:
                problems += final_reads(running)
            schedule.phase("end")
            if running is not None:
                running.stop()
            problems += schedule.problems
            problems += lab.recovery.compare_states()
            problems += stop_nodes(lab)
            write_counters(lab, out)
            # The lab is still open, so that the nodes' directories can be copied from its disks.
            status = evaluate(options, out, problems, lab, load)
            return problems, status


def machine_load():
    last_minute, _, _ = os.getloadavg()
    return last_minute


def write_counters(lab, out):
    """Saves what the network and the disks have counted."""
    by_link = {" ".join(ends): counters for ends, counters in lab.net.counters().items()}
    (out / "net.json").write_text(json.dumps(by_link, indent=1))
    by_node = {lab.names[i]: disk.counters() for i, disk in lab.disks.items()}
    (out / "disks.json").write_text(json.dumps(by_node, indent=1))


def final_reads(running):
    """Has the workloads read everything once more. Returns a list of problems."""
    try:
        running.final_reads()
    except concurrent.futures.TimeoutError:
        return ["after the last heal not everybody could read everything"]
    return []


def start_clients(options, lab, suite, seed, writer, out):
    if options.no_clients:
        return None
    return workloads.start(lab, suite, seed, writer, out)


def write_options(options, suite, seed, out, running):
    topics = dict(getattr(running, "topics", {}))
    text = json.dumps(describe_run(options, suite, seed, {"topics": topics}), indent=1)
    (out / "options.json").write_text(text + "\n", encoding="utf-8")


def stop_nodes(lab):
    """Stops the nodes and decodes their directories. Returns a list of problems."""
    codes = lab.stop()
    problems = [
        f"{lab.names[i]} ended with {code} when it was asked to end"
        for i, code in codes.items()
        if code != 0
    ]
    unreadable = dump_nodes(lab)
    return problems + [f"logdump cannot read {name}'s directory" for name in unreadable]


def evaluate(options, out, problems, lab, load):
    """Runs the checkers. Keeps the nodes' directories if something is wrong."""
    status = VALID
    if not options.no_clients:
        status = check.main([str(out)])
    if problems:
        status = VIOLATION
    (out / "lab.json").write_text(
        json.dumps({"problems": problems, "status": status, "load": load}, indent=1)
    )
    if status != VALID or options.keep:
        lab.keep_data()
    return status


def main(argv):
    options = parse_options(argv)
    if options.list or options.faults:
        print_lists(options)
        return VALID
    if options.clean:
        print("removed: " + (" ".join(sandbox.clean()) or "nothing"))
        return VALID
    if options.prepare:
        sandbox.require_root()
        prepare(options)
        return VALID
    suite = SUITES[options.suite]
    if options.commits:
        suite = dataclasses.replace(suite, commits_per_s=options.commits)
    seed = options.seed if options.seed is not None else random.SystemRandom().randrange(1 << 32)
    if not sandbox.is_inside():
        restart_in_sandbox(argv, options, suite, seed)
    sandbox.enter()
    return run_and_report(options, suite, seed)


def restart_in_sandbox(argv, options, suite, seed):
    """Prepares the run, and repeats this command in a sandbox. Does not return."""
    sandbox.require_root()
    build = prepare(options, suite)
    out = options.out or ROOT / ".build/chaos" / f"{suite.name}-{seed}-{int(time.time())}"
    shutil.rmtree(out, ignore_errors=True)
    out.mkdir(parents=True)
    # The second process must not choose these anew.
    chosen = ["--seed", str(seed), "--out", str(out.resolve()), "--build", str(build)]
    sandbox.enter(["-m", "jepsen.main", *argv, *chosen])


def run_and_report(options, suite, seed):
    """Runs the suite and prints its verdict. Returns the exit status."""
    print(
        f"suite {suite.name}, seed {seed}, {options.time or suite.seconds:.0f} s of faults, "
        f"about {STEADY_S + SETTLE_S + 20} s more; results in {options.out}",
        flush=True,
    )
    skipped = skipped_faults(options, suite)
    for name, what in skipped.items():
        print(f"SKIPPED {name}: it needs {what}, which this machine lacks")
    if skipped and not faults_of(options, suite):
        print("INVALID RUN: no fault is left")
        return INVALID
    try:
        problems, status = run_suite(options, suite, seed, options.out)
    except Exception:  # an error of the lab or of a checker, so the run proves nothing
        traceback.print_exc(file=sys.stdout)
        problems = []
        status = INVALID
    for problem in problems:
        print(f"PROBLEM {problem}")
    print(f"{VERDICTS[status]} seed={seed} results={options.out}")
    return status


def print_lists(options):
    if options.list:
        for suite in SUITES.values():
            print(f"{suite.name:12} {suite.about} ({suite.nodes} nodes, {suite.seconds} s)")
    else:
        for family, faults in nemesis.FAMILIES.items():
            print(f"{family}: {' '.join(fault.name for fault in faults)}")


if __name__ == "__main__":
    sys.stdout.reconfigure(line_buffering=True)
    sys.exit(main(sys.argv[1:]))
