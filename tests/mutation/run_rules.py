"""Disables each part of a rule, and requires its tests to fail. Implements run.py --rules.

First it makes sure that the same tests pass while nothing is missing. Each test has a budget of
CPU time.
"""

import os
import re
import subprocess
import sys

from tests.mutation.bugs import ROOT
from tests.mutation.build import BUILD, PLACE, Inconclusive, build, cpu_s
from tests.mutation.rules import RULES, SHORT, program_of

# The lines of output that say what is wrong, by the kind of test. The first match counts.
FAILURES = tuple(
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
    for actual, wanted in zip(got + [""] * len(expected), expected):
        if actual != wanted:
            return f"{place}: {actual.strip() or 'nothing'!r} for {wanted.strip() or 'nothing'!r}"
    return f"{place}: {got[len(expected)]!r} for 'nothing'"


def message_of(output):
    message = first_difference(output)
    for pattern in FAILURES:
        found = None if message else pattern.search(output)
        message = "".join(found.groups()) if found else message
    plain = (message or "fails").replace(f"{PLACE}/tree/", "").replace(f"{ROOT}/", "")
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
        return "timed out"
    output = done.stdout + "\n" + done.stderr
    if any(
        message in output
        for message in (
            "No tests were found",
            "Not Run",
            "ModuleNotFoundError",
            "no tests ran",
            "ERROR collecting",
        )
    ):
        raise Inconclusive(f"{check}: there is no such test\n{output}")
    return None if done.returncode == 0 else message_of(output)


def targets_of(checks):
    targets = {program_of(check) for check in checks}
    return targets | {"rosterctl"} if "rosterd" in targets else targets


def detects(bug, check, budget_s):
    began = cpu_s()
    message = run(check, 4 * budget_s, ROSTER_TIMES="judge")  # shortens the timeouts
    is_found = message is not None and cpu_s() - began <= budget_s
    print(
        f"{'ok' if is_found else 'FAILED':7}{RULES[bug].rule:4}{bug} {check}: "
        f"{message[:100] if is_found else 'not detected'}",
        flush=True,
    )
    return is_found


def is_detected(bug, budget_s):
    """Whether each test of this part fails without it."""
    try:
        build(bug, targets_of(RULES[bug].checks))
        return all([detects(bug, check, budget_s) for check in RULES[bug].checks])
    except Inconclusive as error:
        print(f"FAILED {RULES[bug].rule:4}{bug}: {error}", flush=True)
        return False


def passes_unmutated(check, budget_s):
    try:
        message = run(check, 40 * budget_s)
    except Inconclusive as error:
        message = str(error)
    if message is not None:
        print(f"FAILED without a mutation: {check}: {message}", flush=True)
    return message is None


def main(options):
    bugs = list(SHORT) if options.short else list(RULES)
    if options.bugs:
        bugs = [bug for bug in bugs if str(bug) in options.bugs.split(",")]
    if not bugs:
        print("no mutation matches these options")
        return 2
    checks = sorted({check for bug in bugs for check in RULES[bug].checks})
    build(0, targets_of(checks))
    bad = [check for check in checks if not passes_unmutated(check, options.budget)]
    missed = [bug for bug in bugs if not is_detected(bug, options.budget)]
    print(
        f"{len(bugs) - len(missed)} of {len(bugs)} mutations detected, missed: {missed}; "
        f"{len(bad)} tests fail without a mutation"
    )
    return 1 if missed or bad else 0
