"""Makes small changes to the riskiest files, one at a time, and lists those that no test detects.

    deploy/python -m tests.mutation.mutants SEED COUNT [AREA...]
        makes so many random changes
    deploy/python -m tests.mutation.mutants all [AREA...]
        makes all, without the long tests
    deploy/python -m tests.mutation.mutants rerun OUTPUT
        repeats the survivors of a saved run

areas.py lists the files and their tests. A change swaps an operator or leaves out a call. The
same seed makes the same changes, as long as the files stay the same. Read each survivor: either a
test is missing, or the change makes no difference.
Exit status 1: one in ten or more have survived.

The tree is built once. In its copy, a function has one body for each of its changes, and the
environment chooses among them. A first run without a change shows which tests reach which
changes. Each change then gets only those that reach it, the quickest first. A test detects a change
if it fails with it, passes without it, and fails with it again.
"""

import json
import os
import random
import re
import signal
import subprocess
import sys
import tempfile
import threading
from collections import namedtuple
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.harness import machine
from tests.mutation import build
from tests.mutation.areas import AREAS, PROGRAMS
from tests.mutation.edits import ROOT

SWAPS = {"&&": "||", "||": "&&", "==": "!=", "!=": "==", "<": "<=", "<=": "<", ">": ">=", ">=": ">"}
OPERATOR = re.compile(r"(?<= )(&&|\|\||[=!]=|[<>]=?)(?= |$)")
CALL = re.compile(r" +\w+\(.*\);")
NO_RULE = re.compile(r"\s*(#|/?\*|for |ensure\(|free\(|\w+_close\()")  # the sanitizers' matter
STATEMENT = re.compile(r" +(if|for|while|switch|return) ")

TEST_TIMEOUT_S = 900
TEST_BYTES_MAX = 2 << 30
# Integration tests mostly wait, so many run at once. Their fixed ports need network namespaces.
JOBS = 12
ISOLATE = ["unshare", "-rn", "sh", "-c", 'ip link set lo up && exec "$@"', "-"]

# This stands at the top of each changed file.
CHOOSER = """\
#include <stdio.h>
#include <stdlib.h>
static int mutant;
__attribute__((constructor)) static void choose_mutant(void)
{
    mutant = getenv("MUTANT") == NULL ? -1 : atoi(getenv("MUTANT"));
}
static void note_reached(int change)
{
    FILE *notes = getenv("REACHED") == NULL ? NULL : fopen(getenv("REACHED"), "a");
    if (notes != NULL) {
        fprintf(notes, "%d %s\\n", change, getenv("PYTEST_CURRENT_TEST") ?: "");
        fclose(notes);
    }
}
#define REACH(change) { static int seen; if (!seen) { seen = 1; note_reached(change); } }"""

# [at] is the index of the changed line, and [body] that of its function's opening brace.
Change = namedtuple("Change", "area file at body line description")
# [reached] maps the number of a change to the pytest cases that reach it; a C program has none.
Test = namedtuple("Test", "name command folder environment cpu_s reached", defaults=(None, ()))


def lines_of(file):
    return (ROOT / file).read_text(encoding="utf-8").split("\n")


def changes_of(area, file):
    lines, body = lines_of(file), None
    for at, line in enumerate(lines):
        body = {"{": at, "}": None}.get(line, body)
        if body is None or NO_RULE.match(line):
            continue
        if is_call(lines, at):
            yield Change(area, file, at, body, "", f"{file}:{at + 1}: without {line.strip()}")
        for found in OPERATOR.finditer(line.split("/*")[0]):
            swapped = line[: found.start()] + SWAPS[found[0]] + line[found.end() :]
            yield Change(area, file, at, body, swapped, f"{file}:{at + 1}: {swapped.strip()}")


def is_call(lines, at):
    return CALL.fullmatch(lines[at]) and lines[at - 1].endswith((";", "{", "}"))


def dominator(lines, change):
    """The index of a nearby statement that begins on every path to the change."""
    depth = sys.maxsize
    for at in range(change.at, change.body, -1):
        indent = len(lines[at]) - len(lines[at].lstrip())
        if lines[at] and indent <= depth:
            depth = indent
            if STATEMENT.match(lines[at]) or is_call(lines, at):
                return at
    return change.body + 1


def with_all(changes, file):
    """The text of the file, in which MUTANT=n makes changes[n]."""
    lines, result = lines_of(file), lines_of(file)
    for number, change in enumerate(changes):
        if change.file != file:
            continue
        end, at = lines.index("}", change.body), dominator(lines, change)
        changed = [*lines[change.body : change.at], change.line, *lines[change.at + 1 : end]]
        result[at] = f"REACH({number}) {result[at]}"
        result[change.body] += "\n".join([f"if (mutant == {number})", *changed, "} else {"])
        result[end] += "}"
    return "\n".join([CHOOSER, *result])


def tests_of(made, selection):
    """Yields ctest's tests. Each suite of a program with unit tests counts as a test."""
    listing = subprocess.check_output(
        ["ctest", "--test-dir", made, "--show-only=json-v1", "-R", selection]
    )
    for found in json.loads(listing)["tests"]:
        properties = {item["name"]: item["value"] for item in found["properties"]}
        test = Test(
            found["name"],
            found["command"],
            properties["WORKING_DIRECTORY"],
            dict(pair.split("=", 1) for pair in properties.get("ENVIRONMENT", [])),
        )
        program = test.command[0]
        if not Path(program).name.startswith("test_"):
            yield test
            continue
        suites = subprocess.check_output([program, "--list"], text=True)
        for suite in re.findall(r"^(\w+): \d+ test", suites, re.M):
            yield test._replace(
                name=f"{test.name} {suite}",
                command=[program, "--fail-fast", "--filter", f"{suite}/*"],
            )


def run(test, cases=(), **environment):
    """Returns whether the test passed, its output and its CPU time. A change may loop forever.
    Its limit is one of CPU time, so that a busy machine does not make it look detected."""
    limits, command = ["prlimit", "--core=0", f"--data={TEST_BYTES_MAX}"], test.command
    if test.cpu_s is not None:
        limits.append(f"--cpu={2 + int(5 * test.cpu_s)}")
        environment["ROSTER_PATIENCE"] = "1"  # many changes are detected only by a timeout
    if cases:
        command = [*command[:-1], "-x", *(f"{command[-1]}::{case}" for case in sorted(cases))]
    with tempfile.TemporaryFile("w+", errors="replace") as output:
        process = subprocess.Popen(
            [*ISOLATE, *limits, *command],
            cwd=test.folder,
            start_new_session=True,
            env=os.environ | test.environment | environment,
            stdout=output if "pytest" in command else subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
        )
        timeout = threading.Timer(TEST_TIMEOUT_S, os.killpg, (process.pid, signal.SIGKILL))
        timeout.daemon = True
        timeout.start()
        _, process.returncode, used = os.wait4(process.pid, 0)
        timeout.cancel()
        output.seek(0)
        return process.returncode == 0, output.read(), used.ru_utime + used.ru_stime


def failed_cases(output):
    return set(re.findall(r"^(?:FAILED|ERROR) \S+?\.py::(\S+)", output, re.M))


def measured(test):
    """Runs the test without a change. Adds its time, and the changes that it reaches."""
    reached = {}
    with tempfile.NamedTemporaryFile("r") as notes:
        has_passed, output, cpu_s = run(test, REACHED=notes.name)
        if not has_passed:
            print(f"{test.name} fails without any change", *failed_cases(output), flush=True)
        for number, case, phase in re.findall(r"(\d+) (?:\S+?::(.+) (\S+))?\n", notes.read()):
            cases = reached.setdefault(int(number), set())
            if case:  # a node that starts during the setup serves the whole class
                cases.add(case.split("::")[0] if phase == "(setup)" else case)
    return test._replace(cpu_s=cpu_s, reached=reached)


def detects(test, number, unreliable=frozenset()):
    """pytest stops at the first failure. If that is not confirmed, the other cases still run."""
    others = " and ".join(f"not {case.split('::')[-1]}" for case in unreliable)
    has_passed, output, _ = run(
        test, test.reached[number], MUTANT=str(number), PYTEST_ADDOPTS=f"-k '{others}'"
    )
    if has_passed:
        return False
    failed = failed_cases(output)
    cases = failed or test.reached[number]
    if run(test, cases)[0] and not run(test, cases, MUTANT=str(number))[0]:
        return True
    return not failed <= unreliable and detects(test, number, unreliable | failed)


def try_all(changes, with_long_tests=True):
    def selection(name):
        area = AREAS[name]
        return f"{area.tests}|{area.long_tests}" if with_long_tests else area.tests

    def survives(number, change):
        own = (test for test in tests if re.search(selection(change.area), test.name.split()[0]))
        near = (test for test in own if number in test.reached)
        failure = next((test.name for test in near if detects(test, number)), None)
        print(f"{failure or 'SURVIVED'}: {change.description}\n", end="", flush=True)
        return failure is None

    files, areas = {c.file for c in changes}, sorted({c.area for c in changes})
    programs = {*PROGRAMS, *(program for area in areas for program in AREAS[area].programs)}
    made = build.build(0, programs, texts={file: with_all(changes, file) for file in files})
    tests = {test.name: test for area in areas for test in tests_of(made, selection(area))}
    tests = sorted(tests.values(), key=lambda test: "pytest" not in test.command)
    with ThreadPoolExecutor(JOBS) as pool:
        tests = sorted(pool.map(measured, tests), key=lambda t: ("pytest" in t.command, t.cpu_s))
        results = list(pool.map(survives, range(len(changes)), changes))
    for area in areas:
        own = [result for result, change in zip(results, changes) if change.area == area]
        print(f"{area}: changes={len(own)} survived={sum(own)}")
    print(f"changes={len(changes)} survived={sum(results)}")
    return int(10 * sum(results) >= len(changes))


def changes_in(areas):
    if not set(areas) <= set(AREAS):
        sys.exit(f"unknown area; choose from: {', '.join(AREAS)}")
    files = [(area, file) for area in areas or AREAS for file in AREAS[area].files]
    return [change for area, file in files for change in changes_of(area, file)]


def survivors_in(output):
    wanted = re.findall(r"^SURVIVED: (.*)", Path(output).read_text(encoding="utf-8"), re.M)
    known = {change.description: change for change in changes_in([])}
    for gone in sorted(set(wanted) - set(known)):
        print(f"skipped, because the line has changed or moved: {gone}")
    return [known[description] for description in wanted if description in known]


def main():
    if not machine.allows(ISOLATE):
        return machine.NO_NAMESPACES
    match sys.argv[1:]:
        case ["all", *areas]:
            return try_all(changes_in(areas), with_long_tests=False)
        case ["rerun", output]:
            return try_all(survivors_in(output))
        case [seed, count, *areas]:
            return try_all(sorted(random.Random(int(seed)).sample(changes_in(areas), int(count))))
    return __doc__


if __name__ == "__main__":
    sys.exit(main())
