"""Takes out each rule and expects its tests to fail; python3 -m tests.mutation.run --rules.

First it makes sure that the same tests pass while nothing is missing. Each test has a budget of
CPU time.
"""

import os
import re
import subprocess
import sys

from tests.mutation.bugs import ROOT
from tests.mutation.build import BUILD, PLACE, build, cpu_s
from tests.mutation.rules import RULES, SHORT, program_of

# The lines of output that say what is wrong, by the kind of test. The first match counts.
SAID = tuple(
    re.compile(pattern, re.M)
    for pattern in (
        r"(\w+\.c:\d+: )Assertion Failed\n\[----\] *\n\[----\] +(.+)$",  # a unit test
        r"(\w+\.c:\d+: Unexpected signal)",
        r"^\S*?(\w+\.txt:\d+: .+)$",  # a transcript
        r"^([\w.]*(?:Error|Exception|Expired): .+)$",  # a test of real nodes
        r"^(?:FAILED )?(seed[ =]\d+.*)$",  # a simulation
        r"^.*?(broken_invariant .*)$",
        r"^.*(Subprocess aborted)",
    )
)


def first_difference(output):
    """The first line of a transcript that is there and should not be, or is missing."""
    found = re.search(
        r"^\S*?(\w+\.txt:\d+): not as expected\nexpected:\n(.*?)^got:\n(.*?)\n\n",
        output + "\n\n",
        re.M | re.S,
    )
    if found is None:
        return None
    place, expected, got = found.group(1), found.group(2).split("\n"), found.group(3).split("\n")
    for said, due in zip(got + [""] * len(expected), expected):
        if said != due:
            return f"{place}: {said.strip() or 'nothing'!r} for {due.strip() or 'nothing'!r}"
    return f"{place}: {got[len(expected)]!r} for 'nothing'"


def words_of(output):
    words = first_difference(output)
    for pattern in SAID:
        found = None if words else pattern.search(output)
        words = "".join(found.groups()) if found else words
    plain = (words or "fails").replace(f"{PLACE}/tree/", "").replace(f"{ROOT}/", "")
    return " ".join(plain.split())


def command_of(check):
    """Returns (command, folder), which run the test."""
    name, _, one = check.partition(" ")
    if not one:
        return ["ctest", "--output-on-failure", "-R", f"^{re.escape(name)}$"], BUILD
    area, _, file = name.partition(".")
    folder = ROOT / "tests/integration" / ("node" if area == "server" else area)
    test = f"test_{file}.py::{one.replace('.', '::')}"
    return [sys.executable, "-m", "pytest", "--tb=native", test], folder


def run(check, timeout_s, **more):
    """Returns None if the test passes, and otherwise its message."""
    command, folder = command_of(check)
    environment = {
        **os.environ,
        "ROSTERD": str(BUILD / "server/rosterd"),
        "ROSTER_BUILD": str(BUILD),
        **more,
    }
    try:
        done = subprocess.run(
            command,
            cwd=folder,
            env=environment,
            capture_output=True,
            text=True,
            errors="replace",
            timeout=timeout_s,
        )
    except subprocess.TimeoutExpired:
        return "does not end"
    output = done.stdout + "\n" + done.stderr
    if any(
        words in output
        for words in (
            "No tests were found",
            "Not Run",
            "ModuleNotFoundError",
            "no tests ran",
            "ERROR collecting",
        )
    ):
        raise SystemExit(f"{check}: there is no such test\n{output}")
    return None if done.returncode == 0 else words_of(output)


def try_part(bug, budget_s):
    """Returns (results, tests that did not notice)."""
    results, missed = [], []
    build(bug, {program_of(check) for check in RULES[bug].checks})
    for check in RULES[bug].checks:
        began = cpu_s()
        words = run(check, 4 * budget_s, ROSTER_TIMES="judge")  # does not wait long in vain
        seconds = round(cpu_s() - began, 1)
        is_found = words is not None and seconds <= budget_s
        print(
            f"{'ok' if is_found else 'FAILED':7}{RULES[bug].rule:4}{bug} {check}: "
            f"{words[:100] if is_found else 'not noticed'}",
            flush=True,
        )
        if is_found:
            results.append({"bug": bug, "suite": check, "seconds": seconds, "words": words})
        else:
            missed.append(check)
    return results, missed


def failing_without(checks, budget_s):
    """Returns the tests that fail although nothing is missing."""
    build(0, {program_of(check) for check in checks})
    return [check for check in sorted(checks) if run(check, 40 * budget_s) is not None]


def main(options):
    bugs = list(SHORT) if options.short else list(RULES)
    if options.bugs:
        bugs = [bug for bug in bugs if str(bug) in options.bugs.split(",")]
    bad = failing_without({check for bug in bugs for check in RULES[bug].checks}, options.budget)
    for check in bad:
        print(f"FAILED without a bug: {check}")
    missed = 0
    for bug in bugs:
        results, unnoticed = try_part(bug, options.budget)
        missed += len(unnoticed)
    print(
        f"{len(bugs)} parts of {len({RULES[bug].rule for bug in bugs})} rules taken out, "
        f"{missed} tests did not notice; {len(bad)} tests fail without a bug"
    )
    return 1 if missed or bad else 0
