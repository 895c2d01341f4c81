"""Applies mutations (tests/mutation) and expects runs of real nodes with faults to reveal them.

    deploy/python -m jepsen.mutation [--bugs 4,18] [--time SECONDS] [--runs N]

Each bug meets only the faults that it needs to show. Runs that have detected a bug are kept below
.build/chaos as mutation-BUG. The exit status is 1 if a bug was not detected.
"""

import argparse
import fcntl
import json
import pathlib
import shutil
import subprocess
import sys
import time

from tests.mutation.bugs import BUGS
from tests.mutation.build import PLACE, Inconclusive, build

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parent


# the folder in which all bugs are built in turn; each binary is moved away
BINARIES = PLACE / "chaos"
TOOLS = ROOT / ".build/jepsen"  # the other programs of the lab, which have no bug
RESULTS = ROOT / ".build/chaos"
# The checkers, the most specific first.
CHECKERS = (
    "access",
    "delivery",
    "owners",
    "generations",
    "ownership",
    "sessions",
    "liveness",
    "log",
    "registers",
    "replicas",
    "health",
    "porcupine",
    "procedures",
    "format",
)

PARTITIONS = "isolate-leader,partition-with-clients,isolate-one"
KILLS = "kill-leader,kill-all,kill-in-rebalance"
# The number of a bug in tests/mutation/bugs.py -> (the suite, the faults that reveal it).
PLAN = {
    1: ("crash", f"{PARTITIONS},kill-leader,kill-majority"),
    2: ("crash", "power-all,power-majority"),
    3: ("crash", "restart-storm,partition-halves,flaky-loss"),
    4: ("partition", "isolate-leader"),
    5: ("crash", "kill-leader,flaky-loss,isolate-leader"),
    6: ("calm", ""),
    7: ("churn", f"{KILLS},isolate-leader"),
    8: ("churn", "kill-leader,isolate-leader,pause-leader"),
    9: ("clock", "clock-step,clock-offsets,clock-strobe"),
    10: ("calm", ""),
    11: ("crash", "kill-one,kill-all,power-one,lose-directory"),
    12: ("churn", "reset-once,reset-storm,kill-in-rebalance"),
    13: ("churn", "kill-in-rebalance,reset-once"),
    14: ("partition", f"{PARTITIONS},partition-one-way"),
    15: ("churn", "isolate-leader,partition-one-way,pause-leader"),
    17: ("disk", "disk-write-error,disk-full"),
    18: ("disk", "flip-segment,truncate-segment"),
    19: ("flaky", "partition-random,partition-one-way,flaky-loss,kill-leader,isolate-leader"),
    20: ("partition", "partition-random,partition-one-way,partition-ring,isolate-leader"),
    22: ("churn", "client-churn"),
    50: ("workers", "kill-leader"),
    51: ("workers", "kill-leader"),
    52: ("workers", "partition-with-clients"),
    53: ("workers", "kill-leader"),
    54: ("workers", "partition-with-clients,power-all"),
    55: ("workers", "kill-leader"),
    56: ("workers", "isolate-leader"),
    57: ("workers", "kill-leader"),
    58: ("workers", "kill-leader"),
    59: ("workers", "kill-leader"),
    80: ("gateway", "kill-leader"),
    99: ("crash", "kill-leader,partition-random,flaky-loss,isolate-leader,restart-storm"),
}


def parse_options(argv):
    parser = argparse.ArgumentParser(
        prog="deploy/python -m jepsen.mutation", description=__doc__.splitlines()[0]
    )
    parser.add_argument("--bugs", default=",".join(map(str, PLAN)), help="numbers, with commas")
    parser.add_argument("--time", type=float, default=150)
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--seed", type=int, default=1, help="of the first run")
    parser.add_argument("--build", type=pathlib.Path, help="a build tree without bugs, as it is")
    options = parser.parse_args(argv)
    options.bugs = [int(word) for word in options.bugs.split(",")]
    unknown = [bug for bug in options.bugs if bug not in PLAN]
    if unknown:
        parser.error(f"no plan for {unknown}")
    return options


def programs_with(bug):
    """The paths of rosterd and rosterctl. Several processes may call this at the same time."""
    names = ("rosterd", "rosterctl")
    BINARIES.mkdir(parents=True, exist_ok=True)
    with open(BINARIES / "lock", "w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        build_tree = build(bug, set(names), BINARIES)
        folder = BINARIES / f"bug-{bug}"
        folder.mkdir(exist_ok=True)
        shutil.copy2(build_tree / "server/roster-shim", folder)  # rosterctl looks beside itself
        return [shutil.copy2(build_tree / "server" / name, folder) for name in names]


def message_of(out):
    """The most specific violation of a run."""
    results, lab = out / "results.json", out / "lab.json"
    if results.exists():
        violations = json.loads(results.read_text(encoding="utf-8"))["violations"]
        if violations:
            best = min(violations, key=lambda violation: CHECKERS.index(violation["checker"]))
            return f"{best['invariant']} ({best['checker']}): {best['text']}"
    if lab.exists():
        problems = json.loads(lab.read_text(encoding="utf-8"))["problems"]
        if problems:
            return problems[0]
    return "the lab ended without a verdict"


def detect(bug, options):
    """Returns {suite, seeds, seconds, message} once a run has detected the bug, or else None."""
    suite, faults = PLAN[bug]
    binary, rosterctl = programs_with(bug)
    began_s = time.monotonic()
    for run in range(1, options.runs + 1):
        out = RESULTS / f"mutation-{bug}"
        command = [
            HERE / "run",
            suite,
            "--build",
            options.build,
            "--binary",
            binary,
            "--out",
            out,
            "--rosterctl",
            rosterctl,
            "--time",
            str(options.time),
            "--seed",
            str(options.seed + run - 1),
        ]
        if faults:
            command += ["--faults-only", faults]
        done = subprocess.run(
            command,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            errors="replace",
            check=False,
        )
        (out / "output.log").write_text(done.stdout, encoding="utf-8")
        if done.returncode == 1:
            return {
                "suite": f"chaos: {suite}",
                "seeds": run,
                "seconds": round(time.monotonic() - began_s),
                "message": message_of(out),
            }
        if done.returncode != 0:
            print(f"        run {run}: status {done.returncode}: {done.stdout[-300:]}", flush=True)
        shutil.rmtree(out, ignore_errors=True)
    return None


def main(argv):
    options = parse_options(argv)
    if options.build is None:
        options.build = TOOLS
        subprocess.run([HERE / "run", "--prepare"], check=True)
    RESULTS.mkdir(parents=True, exist_ok=True)
    missed = 0
    for bug in options.bugs:
        try:
            result = detect(bug, options)
        except Inconclusive as error:
            print(f"FAILED  bug {bug:2}: {error}", flush=True)
            missed += 1
            continue
        if result is None:
            missed += 1
            print(
                f"FAILED  bug {bug:2} {BUGS[bug].what}: not detected in {options.runs} runs",
                flush=True,
            )
            continue
        print(
            f"ok      bug {bug:2} {result['suite']}: run {result['seeds']}, "
            f"{result['seconds']} s: {result['message'][:160]}",
            flush=True,
        )
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
