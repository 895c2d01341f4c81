"""Kills, stops and cuts off workers under `rosterctl work` at random, on three healthy nodes.

Prints how long it takes until others work on all of a worker's shards. Fails if two commands ever
ran on one shard, if an owner epoch did not rise, or if progress was lost. With ROSTER_TIMES=judge
it also fails if a takeover after kill -9 took more than a second. Needs root.
"""

import argparse
import pathlib
import shutil
import sys

from jepsen import fleet
from jepsen.checkers import owners
from jepsen.checkers.verdict import MS, S
from jepsen.lab import sandbox
from jepsen.lab.lab import Lab
from jepsen.lab.programs import Programs
from jepsen.main import build_programs
from tests.harness import timing

HERE = pathlib.Path(__file__).resolve().parent


GROUPS_MAX = 20  # each worker takes one of the switch's 64 ports


def parse():
    parser = argparse.ArgumentParser(prog="deploy/python -m jepsen.takeover", description=__doc__)
    parser.add_argument("--faults", type=int, default=1000)
    parser.add_argument(
        "--groups",
        type=int,
        default=16,
        choices=range(1, GROUPS_MAX + 1),
        metavar="N",
        help="side by side, with three workers each (16)",
    )
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--build", help="a build tree that is used as it is")
    return parser.parse_args()


def evaluate(groups):
    """Prints violations and takeover times. [groups]: owners.read(). Returns the exit status."""
    violations = list(owners.check(groups))
    counts = owners.count(groups)
    for violation in violations[:20]:
        print(f"{violation.invariant}: {violation.text}")
    takeovers = owners.takeovers(groups)
    for fault, times in sorted(takeovers.items()):
        ms = sorted(time // MS for time in times)
        print(
            f"{fault:5} {len(ms):4} takeovers: least {ms[0]} ms, median {ms[len(ms) // 2]}, "
            f"99 % {ms[len(ms) * 99 // 100]}, most {ms[-1]}"
        )
    print(
        f"{counts['worker_faults']} faults, {counts['handovers']} handovers, "
        f"{counts['offsets_read']} offsets read, {len(violations)} violations"
    )
    is_slow = timing.CHECKS_TIMES and max(takeovers["kill"], default=0) > S
    has_tested = counts["handovers"] > 0 and counts["offsets_read"] > 0
    has_passed = has_tested and not violations and not is_slow
    return 0 if has_passed else 1


def main():
    options = parse()
    if not sandbox.is_inside():
        sandbox.require_root()
        build = build_programs(options.build)
        sandbox.enter([*sys.orig_argv[1:], "--build", str(build)])
    sandbox.enter()
    out = HERE.parent / ".build/chaos" / f"takeover-{options.seed}"
    shutil.rmtree(out, ignore_errors=True)
    out.mkdir(parents=True)
    print(f"sessions of {fleet.SESSION_S} s; journals and logs in {out}", flush=True)
    places = options.groups * fleet.WORKERS  # so that each worker can be cut off alone
    with Lab(3, Programs(options.build), out, options.seed, clients=places) as lab:
        workers = fleet.Fleet(
            lab,
            options.seed,
            out,
            kinds=["shards"] * options.groups,
            faults=("kill", "kill", "stop", "cut"),
            count=options.faults,
            rest_s=0.4,
        )
        workers.finish()
    return evaluate(owners.read(out))


if __name__ == "__main__":
    sys.exit(main())
