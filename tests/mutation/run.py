"""Applies each mutation, and requires the tests to detect it. See README.md.

A suite runs seed after seed, until one fails that passes without the mutation. The exit status is 1
if a required suite (bugs.py) exceeds its budget first, or if a seed fails without a mutation.

With --rules, it disables parts of the safety rules instead (rules.py, run_rules.py).
"""

import argparse
import shutil
import sys

from tests.mutation import run_rules
from tests.mutation.bugs import BUGS, SHORT, SUITES
from tests.mutation.build import BUILD, PLACE, Inconclusive, build, cpu_s

BASELINE = PLACE / "baseline"  # the same programs without a mutation
BASELINE_SEEDS = 30  # seeds of each suite that must pass without a mutation


def run_seed(name, build, seed, options, bad):
    """Returns the suite's message. Returns None if it has passed, or says the same without the
    bug."""
    message = SUITES[name].run(build, seed, 4 * options.budget)
    if message is not None:
        without = SUITES[name].run(BASELINE, seed, 4 * options.budget)
        if without is not None:
            bad[name, seed] = without
            return None
    return message


def search(name, options, bad):
    """Runs seeds until one detects the mutation. Returns (whether one did, a description)."""
    began, seed = cpu_s(), 0
    while cpu_s() - began < options.budget and seed != SUITES[name].seeds_max:
        seed += 1
        message = run_seed(name, BUILD, seed, options, bad)
        seconds = cpu_s() - began
        if message is not None and seconds <= options.budget:
            return True, f"seed {seed}, {seconds:.1f} s: {message[:100]}"
    return False, f"not detected in {seed} seeds"


def is_detected(bug, names, options, bad):
    """Whether all required suites among [names] detect the mutation."""
    verdicts = []
    try:
        build(bug, {SUITES[name].program for name in names})
        for name in names:
            is_found, detail = search(name, options, bad)
            verdicts.append("ok" if is_found else "FAILED" if name in BUGS[bug].suites else "-")
            print(f"{verdicts[-1]:7}bug {bug:2} {name:13} {detail}", flush=True)
    except Inconclusive as error:
        print(f"FAILED bug {bug:2}: {error}", flush=True)
        return False
    return "FAILED" not in verdicts


def build_baseline(names):
    """Builds the programs without a mutation, and moves them away."""
    build(0, {SUITES[name].program for name in names})
    for name in names:
        [program] = SUITES[name].programs(BUILD)
        place = BASELINE / program.relative_to(BUILD)
        place.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy2(program, place)


def check_baseline(names, options, bad):
    for name in names:
        for seed in range(1, min(BASELINE_SEEDS, SUITES[name].seeds_max or BASELINE_SEEDS) + 1):
            message = SUITES[name].run(BASELINE, seed, 4 * options.budget)
            if message is not None:
                bad[name, seed] = message


def parse(arguments):
    parser = argparse.ArgumentParser(
        description="Applies each mutation and expects the tests to find it."
    )
    parser.add_argument("--bugs", help="numbers, with commas")
    parser.add_argument("--suites", help=", ".join(SUITES))
    parser.add_argument("--budget", type=float, default=60.0, help="CPU seconds per bug and suite")
    parser.add_argument("--short", action="store_true", help="a few bugs of different layers")
    parser.add_argument(
        "--required", action="store_true", help="skip the optional suites and the baseline seeds"
    )
    parser.add_argument("--rules", action="store_true", help="disable safety rules instead")
    return parser.parse_args(arguments)


def plan_of(options):
    plan = (
        list(SHORT)
        if options.short
        else [(bug, name) for bug, what in BUGS.items() for name in (*what.suites, *what.also)]
    )
    if options.bugs:
        wanted = {int(word) for word in options.bugs.split(",")}
        plan = [(bug, name) for bug, name in plan if bug in wanted]
    if options.suites:
        plan = [(bug, name) for bug, name in plan if name in options.suites.split(",")]
    if options.required:
        plan = [(bug, name) for bug, name in plan if name in BUGS[bug].suites]
    return plan


def main(*arguments):
    options = parse(arguments)
    if options.rules:
        return run_rules.main(options)
    plan = plan_of(options)
    if not plan:
        print("no mutation matches these options")
        return 2
    names = sorted({name for _, name in plan})
    bad = {}
    build_baseline(names)
    bugs = {bug: [name for other, name in plan if other == bug] for bug, _ in plan}
    missed = [bug for bug in bugs if not is_detected(bug, bugs[bug], options, bad)]
    if not (options.short or options.required):
        check_baseline(names, options, bad)
    for (name, seed), message in sorted(bad.items()):
        print(f"FAILED without a mutation: {name}, seed {seed}: {message[:100]}")
    print(
        f"{len(bugs) - len(missed)} of {len(bugs)} mutations detected, missed: {missed};"
        f" {len(bad)} seeds fail without a mutation"
    )
    return 1 if missed or bad else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
