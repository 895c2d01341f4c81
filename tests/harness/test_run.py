"""What tests/run and .ci/full print, and their exit status, on a small CMake project."""

import collections
import os
import pathlib
import re
import shutil
import subprocess
import sys

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
COPIED = (
    ".ci/full",
    "CMakePresets.json",
    "deploy/dependencies.sh",
    "tests/run",
    "tests/harness/builds.sh",
    "tests/harness/results.sh",
    "tests/harness/steps.sh",
    "tests/harness/summary.py",
)
PROJECT = """
cmake_minimum_required(VERSION 4.4)
project(small NONE)
enable_testing()
add_custom_target(rosterd test ! -e ${PROJECT_SOURCE_DIR}/broken)
add_custom_target(rosterctl)
function(test name label)
    add_test(NAME ${name} COMMAND ${ARGN})
    set_tests_properties(${name} PROPERTIES LABELS ${label})
endfunction()
test(any.name unit true)
test(scenario.one scenario true)
test(lint.one lint true)
test(core.random.classic simulation true)
test(sim.long simulation true)
test(cluster.rebalance integration true)
test(cluster.long integration true)
test(cluster.longer integration true)
"""
FAKED = (
    "deploy/make-venv",
    "deploy/need",
    "deploy/source",
    "tests/simulation/cluster/agree.py",
    ".build/dev/tests/simulation/core/sim_random",
    ".build/shipped/tests/simulation/core/sim_random",
)

FullRun = collections.namedtuple("FullRun", "status ran results")


@pytest.fixture
def run(tmp_path):
    """Returns a function that runs a script in a small copy of the tree. That returns the exit
    status and the lines of output, without durations."""
    for name in COPIED + FAKED:
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
    for name in COPIED:
        shutil.copy(ROOT / name, tmp_path / name)
    for name in FAKED:
        (tmp_path / name).symlink_to("/bin/echo" if name.endswith("sim_random") else "/bin/true")
    (tmp_path / "deploy/python").symlink_to(os.path.realpath(sys.executable))
    with open(tmp_path / "tests/harness/builds.sh", "a") as builds:
        builds.write("pytest_slow() { true; }\n")

    def run(*arguments, tests="", script="tests/run"):
        (tmp_path / "CMakeLists.txt").write_text(PROJECT + tests)
        done = subprocess.run(
            [tmp_path / script, *arguments],
            env={"PATH": os.environ["PATH"]},
            stdout=subprocess.PIPE,
            text=True,
        )
        return done.returncode, re.sub(r"( in)? +\d+ s\b", "", done.stdout).splitlines()

    return run


def test_a_line_for_each_step_and_the_total(run):
    status, (*steps, last) = run()
    assert status == 0
    assert [line.split()[0] for line in steps] == ["ok"] * 8
    assert (
        last
        == "PASSED: 5 passed of 8 tests. Not run: 2 integration, 1 simulation (tests/run --all)."
    )


def test_all_failures_are_shown_and_each_test_counts_once(run):
    status, lines = run(
        "--all",
        tests="""
        test(cluster.bad integration sh -c "echo the reason && false")
        test(core.dev_only unit test ${ROSTER_SANITIZE})
        test(missing unit /no/program)
        """,
    )
    assert status == 1
    assert "    the reason" in lines
    assert not any("cluster.long" in line for line in lines)
    assert {line.split()[1] for line in lines[:-1] if line.startswith("FAILED")} == {
        "integration_tests",
        "shipped_tests",
        "unit_tests",
    }
    assert lines[-1].endswith(
        "8 passed, 3 failed of 11 tests. Not run: the slower suites (.ci/full)."
    )


def test_a_step_fails_with_its_first_command(run, tmp_path):
    (tmp_path / "tests/simulation/cluster/agree.py").unlink()
    status, lines = run("--all")
    assert status == 1
    assert lines[-1].startswith("FAILED (builds_agree): 8 passed")


def test_a_failed_build_ends_the_run(run, tmp_path):
    (tmp_path / "broken").touch()
    status, lines = run()
    assert (status, lines[-1]) == (1, "FAILED (build_programs): no test results.")


def test_a_selection_builds_only_what_its_tests_use(run, tmp_path):
    tests = """
    foreach(name used unused)
        add_custom_command(OUTPUT ${name} COMMAND touch ${name})
        add_custom_target(make_${name} DEPENDS ${name})
        test(has.${name} unit test -e ${PROJECT_BINARY_DIR}/${name})
    endforeach()
    """
    status, _ = run("has.used", tests=tests)
    assert status == 0
    assert not (tmp_path / ".build/dev/unused").exists()


def test_a_selection_must_match(run):
    assert run("nothing") == (2, [])


def test_the_full_run_resumes_on_the_same_code(run, tmp_path):
    def full(*arguments):
        """Returns the exit status, the steps that ran, and their results in the final table."""
        status, lines = run(*arguments, "web", "churn", script=".ci/full")
        ran, results = [], []
        for line in lines:
            if step := re.match(r"(?:ok|FAILED) +(web|churn)\b", line):
                ran.append(step[1])
            elif row := re.match(r"(?:web|churn|site) +(ok|FAILED|not run)", line):
                results.append(row[1])
        return FullRun(status, ran, results)

    with open(tmp_path / "tests/harness/builds.sh", "a") as builds:
        builds.write("pytest_slow() { [[ $2 != */web || -e .build/repaired ]]; }\n")
    (tmp_path / ".gitignore").write_text(".build\n")
    commit = "git -c user.name=test -c user.email=test@localhost commit -q --allow-empty -m test"
    subprocess.run(f"git init -q && {commit}", shell=True, cwd=tmp_path, check=True)
    assert full() == (1, ["web", "churn"], ["FAILED", "ok", "not run"])
    (tmp_path / ".build/repaired").touch()
    assert full("--resume") == (0, ["web"], ["ok", "ok", "not run"])
    assert full().ran == ["web", "churn"]
    (tmp_path / "changed").touch()
    assert full("--resume").ran == ["web", "churn"]
