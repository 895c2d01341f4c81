"""Each test is run by ctest, .ci/run or .ci/full, and their workflows have the needed tools."""

import json
import os
import pathlib
import re
import subprocess
import sys

import pytest
import yaml

from tests.harness.programs import BUILD, ROOT

FULL = (ROOT / ".ci/full").read_text()
SCRIPTS = FULL + (ROOT / ".ci/run").read_text() + (ROOT / "tests/run").read_text()


def collect(marker):
    """The ids of the tests with this marker, in the long form, which has all of them."""
    output = subprocess.check_output(
        [sys.executable, "-m", "pytest", "--collect-only", "-q", "-m", marker],
        cwd=ROOT,
        env={**os.environ, "ROSTER_FULL": "1"},
        text=True,
    )
    tests = [line for line in output.splitlines() if "::" in line]
    assert tests
    return tests


def left_out(tests, selections):
    """A selection is a folder, a file or a test, as on pytest's command line."""
    pattern = re.compile(rf"({'|'.join(map(re.escape, selections))})($|/|::|\[)")
    return sorted({test.partition("[")[0] for test in tests if not pattern.match(test)})


def selections_of_steps(scripts):
    calls = re.findall(r'\b(?:slow_test|pytest_slow "\$\w+") ([^;\n]*)', scripts)
    words = subprocess.check_output(["bash", "-c", f"echo {' '.join(calls)}"], text=True).split()
    assert "-k" not in words, "name the tests instead, so that this check can follow"
    return [word for word in words if not word.startswith("-")]


def selections_of_ctest():
    listing = subprocess.check_output(["ctest", "--test-dir", BUILD, "--show-only=json-v1"])
    for test in json.loads(listing)["tests"]:
        command = test.get("command", [])
        if "pytest" in command:
            properties = {each["name"]: each["value"] for each in test["properties"]}
            folder = pathlib.Path(properties["WORKING_DIRECTORY"])
            for argument in command[command.index("pytest") + 1 :]:
                yield os.path.relpath(folder / argument, ROOT)


def test_ctest_runs_each_python_test_that_is_not_slow():
    assert left_out(collect("not slow"), list(selections_of_ctest())) == []


def test_a_step_runs_each_slow_test():
    assert left_out(collect("slow"), selections_of_steps(SCRIPTS)) == []


def test_a_test_without_a_step_is_found():
    scripts = 'a() { slow_test -s t/test_{a,b}.py; }\n    pytest_slow "$dev" t/test_c.py::test_x\n'
    tests = [f"t/test_{name}" for name in ("a.py::x", "b.py::x", "c.py::test_x[1]", "d.py::x")]
    tests.append("t/test_c.py::test_xy")
    missing = left_out(tests, selections_of_steps(scripts))
    assert missing == ["t/test_c.py::test_xy", "t/test_d.py::x"]


def test_a_full_run_has_each_step():
    listed = set(subprocess.check_output([ROOT / ".ci/full", "--list"], text=True).split())
    definitions, _, schedule = FULL.partition("\n# ---- Running the steps ----\n")
    defined = set(re.findall(r"^(\w+)\(\)", definitions, re.MULTILINE)) - {"slow_test"}
    assert listed == defined
    calls = re.findall(r"\b(?:run_steps|recorded_step) ([\w ]+)", schedule)
    assert listed - set(" ".join(calls).split()) == set()


def test_each_test_in_c_is_built():
    commands = json.loads((BUILD / "compile_commands.json").read_text())
    built = {pathlib.Path(command["file"]) for command in commands}
    sources = {path for folder in ("tests", "jepsen") for path in (ROOT / folder).rglob("test_*.c")}
    assert sources
    assert sources - built == set()


@pytest.mark.parametrize(
    "workflow, job", [("test", "test"), ("full", "full"), ("weekly", "report")]
)
def test_a_job_that_runs_the_linters_has_their_toolchains(workflow, job):
    """The official image of Rust has the minimal profile, which lacks Clippy."""
    job = yaml.safe_load((ROOT / f".github/workflows/{workflow}.yml").read_text())["jobs"][job]
    steps = [step.get("uses") or step["run"] for step in job["steps"]]
    assert job["container"]["image"].startswith("rust:")
    assert {"./.github/actions/tools", "rustup component add clippy"} <= set(steps)
