"""Makes small changes to the riskiest files, one at a time, and lists those that no test detects.

    python3 -m tests.mutation.mutants SEED COUNT   makes so many random changes
    python3 -m tests.mutation.mutants all          makes every change, without the long tests

A change swaps an operator or leaves out a call. The same seed makes the same changes, as long as
the files stay the same. Read each survivor: either a test is missing, or the change makes no
difference. Exit status 1: one in ten or more have survived.

The tree is built once. In its copy, a function has one body for each of its changes, and the
environment chooses among them. A first run without a change shows which tests reach which
functions. Each change then gets only those that reach it, the quickest first.
"""

import json
import os
import random
import re
import resource
import signal
import subprocess
import sys
import tempfile
import threading
from collections import namedtuple
from pathlib import Path

from tests.mutation import build
from tests.mutation.edits import ROOT

# The files that decide on commits, owners, votes and the order of responses.
FILES = [
    "server/core/state/apply/apply_consumer_current.c",
    "server/core/state/apply/apply_generation.c",
    "server/core/state/apply/apply_offsets.c",
    "server/core/request/read_barrier.c",
    "server/core/group/classic/rebalance_advance.c",
    "server/core/group/classic/sync_group.c",
    "server/core/group/consumer/member/consumer_heartbeat.c",
    "server/core/group/consumer/member/reconcile.c",
    "server/core/group/runtime/pending_write.c",
    "server/core/offsets/commit_check.c",
    "server/net/conn_pipeline.c",
    "raftlog/guard/guard_acks.c",
    "raftlog/guard/guard_transitions.c",
    "raftlog/guard/guard_verified.c",
    "raftlog/guard/guard_votes.c",
    "raftlog/startup/startup.c",
    "raftlog/replication/submission.c",
]
SWAPS = {"&&": "||", "||": "&&", "==": "!=", "!=": "==", "<": "<=", "<=": "<", ">": ">=", ">=": ">"}
OPERATOR = re.compile(r"(?<= )(&&|\|\||[=!]=|[<>]=?)(?= |$)")
CALL = re.compile(r" +\w+\(.*\);")
NO_RULE = re.compile(r"\s*(#|/?\*|for |ensure\(|free\(|\w+_close\()")  # the sanitizers' matter

# The tests as ctest selects them, and the programs that they need.
TESTS = (
    r"^scenario|^core\.(apply|consumer|consumer\.patterns|limits|classic\.large_group)$"
    r"|^core\.random|^raftlog\.(unit|fault|sim)|^server\.unit"
)
LONG_TESTS = r"^admin\.offsets|^random\."
PROGRAMS = [
    "run_scenarios",
    "test_apply",
    "test_consumer",
    "check_patterns",
    "check_limits",
    "check_large_group",
    "sim_random",
    "sim_sliced",
    "test_raftlog",
    "raftlog_sim",
    "raftlog_figure8",
    "test_server",
    "rosterd",
    "rosterctl",
]
TEST_TIMEOUT_S = 200
TEST_BYTES_MAX = 2 << 30

# This stands at the top of each changed file.
CHOOSER = """\
#include <stdio.h>
#include <stdlib.h>
static int mutant;
__attribute__((constructor)) static void choose_mutant(void)
{
    mutant = getenv("MUTANT") == NULL ? -1 : atoi(getenv("MUTANT"));
}
static void note_reached(const char *function)
{
    FILE *notes = getenv("REACHED") == NULL ? NULL : fopen(getenv("REACHED"), "a");
    if (notes != NULL) {
        fprintf(notes, "%s ", function);
        fclose(notes);
    }
}"""

# [at] is the index of the changed line, and [body] that of its function's opening brace.
Change = namedtuple("Change", "file at body line")
Test = namedtuple("Test", "name command folder environment cpu_s reached", defaults=(None, ()))


def lines_of(file):
    return (ROOT / file).read_text(encoding="utf-8").split("\n")


def changes_of(file):
    lines, body = lines_of(file), None
    for at, line in enumerate(lines):
        body = at if line == "{" else body
        if NO_RULE.match(line):
            continue
        if CALL.fullmatch(line) and lines[at - 1].endswith((";", "{", "}")):
            yield Change(file, at, body, "")
        for found in OPERATOR.finditer(line.split("/*")[0]):
            swapped = line[: found.start()] + SWAPS[found[0]] + line[found.end() :]
            yield Change(file, at, body, swapped)


def with_all(changes, file):
    """The text of the file, in which MUTANT=n makes changes[n]."""
    lines = lines_of(file)
    for body in sorted({change.body for change in changes if change.file == file}, reverse=True):
        end = lines.index("}", body)
        choice = [f'{{ static int seen; if (!seen) {{ seen = 1; note_reached("{file}:{body}"); }}']
        for number, change in enumerate(changes):
            if (change.file, change.body) == (file, body):
                choice += [
                    f"if (mutant == {number})",
                    *lines[body : change.at],
                    change.line,
                    *lines[change.at + 1 : end],
                    "} else",
                ]
        lines[body:end] = [*choice, *lines[body:end], "}"]
    return "\n".join([CHOOSER, *lines])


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


def passes(test, **environment):
    """A change may loop forever. Its limit is one of CPU time, so that a busy machine does
    not make it look detected."""

    def set_limits():
        resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
        resource.setrlimit(resource.RLIMIT_DATA, (TEST_BYTES_MAX, TEST_BYTES_MAX))
        if test.cpu_s is not None:
            resource.setrlimit(resource.RLIMIT_CPU, (2 + int(5 * test.cpu_s),) * 2)

    process = subprocess.Popen(
        test.command,
        cwd=test.folder,
        start_new_session=True,
        env=os.environ | test.environment | environment,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
        preexec_fn=set_limits,
    )
    timeout = threading.Timer(TEST_TIMEOUT_S, os.killpg, (process.pid, signal.SIGKILL))
    timeout.daemon = True
    timeout.start()
    status = process.wait()
    timeout.cancel()
    timeout.join()
    return status == 0


def measured(test):
    """Runs the test without a change. Adds its time, and the functions that it reaches."""
    before_s = build.cpu_s()
    with tempfile.NamedTemporaryFile("r") as notes:
        if not passes(test, REACHED=notes.name):
            sys.exit(f"{test.name} fails without any change")
        return test._replace(cpu_s=build.cpu_s() - before_s, reached=set(notes.read().split()))


def survives(number, change, tests):
    near = (test for test in tests if f"{change.file}:{change.body}" in test.reached)
    failure = next((test.name for test in near if not passes(test, MUTANT=str(number))), None)
    what = change.line.strip() or "without " + lines_of(change.file)[change.at].strip()
    print(f"{failure or 'SURVIVED'}: {change.file}:{change.at + 1}: {what}", flush=True)
    return failure is None


def main(seed=None, count=None):
    changes = [change for file in FILES for change in changes_of(file)]
    made = build.build(0, PROGRAMS, texts={file: with_all(changes, file) for file in FILES})
    drawn, selection = range(len(changes)), TESTS
    if seed is not None:
        drawn, selection = sorted(random.Random(seed).sample(drawn, count)), f"{TESTS}|{LONG_TESTS}"
    tests = sorted(map(measured, tests_of(made, selection)), key=lambda test: test.cpu_s)
    survivors = sum(survives(number, changes[number], tests) for number in drawn)
    print(f"changes={len(drawn)} survived={survivors}")
    return int(10 * survivors >= len(drawn))


if __name__ == "__main__":
    if sys.argv[1:] == ["all"]:
        sys.exit(main())
    sys.exit(main(*map(int, sys.argv[1:])) if len(sys.argv) == 3 else __doc__)
