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
from tests.mutation.build import BUILD, PLACE, build, cpu_s

SOUND = PLACE / "sound"  # the same programs without a bug
SOUND_SEEDS = 30  # seeds of each suite that must pass without a bug


def run_seed(name, build, seed, options, bad):
    """Returns the suite's message. Returns None if it has passed, or says the same without the
    bug."""
    words = SUITES[name].run(build, seed, 4 * options.budget)
    if words is not None:
        without = SUITES[name].run(SOUND, seed, 4 * options.budget)
        if without is not None:
            bad[name, seed] = without
            return None
    return words


def hunt(bug, name, options, bad):
    """Returns a result, or the number of seeds that did not notice."""
    began, seed = cpu_s(), 0
    while cpu_s() - began < options.budget and seed != SUITES[name].seeds_max:
        seed += 1
        words = run_seed(name, BUILD, seed, options, bad)
        seconds = round(cpu_s() - began, 1)
        if words is not None and seconds <= options.budget:
            return {"bug": bug, "suite": name, "seeds": seed, "seconds": seconds, "words": words}
    return seed


def report(bug, name, result):
    is_found, must = isinstance(result, dict), name in BUGS[bug].suites
    found = (
        f"seed {result['seeds']}, {result['seconds']} s: {result['words'][:100]}"
        if is_found
        else f"not noticed in {result} seeds"
    )
    print(
        f"{'ok' if is_found else 'FAILED' if must else '-':7}bug {bug:2} {name:13} {found}",
        flush=True,
    )


def hunt_all(plan, options, bad):
    """Returns (results, missing results)."""
    results, missed = [], 0
    for bug in dict.fromkeys(bug for bug, _ in plan):
        names = [name for other, name in plan if other == bug]
        build(bug, {SUITES[name].program for name in names})
        for name in names:
            result = hunt(bug, name, options, bad)
            report(bug, name, result)
            is_found = isinstance(result, dict)
            missed += not is_found and name in BUGS[bug].suites
            results += [result] if is_found else []
    return results, missed


def build_sound(names):
    """Builds the programs without a bug, and moves them away."""
    build(0, {SUITES[name].program for name in names})
    for name in names:
        [program] = SUITES[name].programs(BUILD)
        place = SOUND / program.relative_to(BUILD)
        place.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy2(program, place)


def check_sound(names, options, bad):
    for name in names:
        for seed in range(1, min(SOUND_SEEDS, SUITES[name].seeds_max or SOUND_SEEDS) + 1):
            words = SUITES[name].run(SOUND, seed, 4 * options.budget)
            if words is not None:
                bad[name, seed] = words


def parse(arguments):
    parser = argparse.ArgumentParser(
        description="Applies each mutation and expects the tests to find it."
    )
    parser.add_argument("--bugs", help="numbers, with commas")
    parser.add_argument("--suites", help=", ".join(SUITES))
    parser.add_argument(
        "--budget", type=float, default=60.0, help="seconds of one core per bug and suite"
    )
    parser.add_argument("--short", action="store_true", help="a few bugs of different layers")
    parser.add_argument("--rules", action="store_true", help="rules that are taken out, not bugs")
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
    missing = {name for _, name in plan if not SUITES[name].exists()}
    for name in sorted(missing):
        print(f"suite {name} is not in this tree")
    return [(bug, name) for bug, name in plan if name not in missing]


def main(*arguments):
    options = parse(arguments)
    if options.rules:
        return run_rules.main(options)
    plan = plan_of(options)
    if not plan:
        print("nothing to do")
        return 2
    names = sorted({name for _, name in plan})
    bad = {}
    build_sound(names)
    results, missed = hunt_all(plan, options, bad)
    if not options.short:
        check_sound(names, options, bad)
    for (name, seed), words in sorted(bad.items()):
        print(f"FAILED without a bug: {name}, seed {seed}: {words[:100]}")
    print(
        f"{len(results)} of {len(plan)} noticed, {missed} missing;"
        f" {len(bad)} seeds fail without a bug"
    )
    return 1 if missed or bad else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
