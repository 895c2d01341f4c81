"""What conftest.py does when a test fails. `sleep` stands in for a node."""

import os
import subprocess
import sys

import pytest

from tests.harness.programs import ROOT

FAILING = """
import pathlib
from tests.harness.base import ClusterTest

class Failing(ClusterTest):
    def setUp(self):
        super().setUp()
        cluster = self.make(1)
        cluster.command = lambda _: ["sleep", "600"]
        cluster.log(1).write_text("the last line of the log")
        cluster.spawn(1)
        pathlib.Path("pid").write_text(str(cluster.pid(1)))
        assert "in_setup" not in self.id()

    def tearDown(self):
        assert "in_teardown" not in self.id()

    def test_in_setup(self): pass
    def test_in_teardown(self): pass

    def test_in_subtest(self):
        for value in 1, 0, 1:
            with self.subTest(value):
                assert value

    def test_not_built(self):
        self.start(1)
"""


def output_of(name, directory):
    """Runs one test of FAILING in a child pytest, which must fail. Returns its output."""
    (directory / "test_failing.py").write_text(FAILING)
    variables = {"PYTHONPATH": ROOT, "TMPDIR": directory, "ROSTERD": directory / "rosterd"}
    command = [
        sys.executable,
        "-m",
        "pytest",
        "-p",
        "tests.conftest",
        f"test_failing.py::Failing::test_{name}",
    ]
    done = subprocess.run(
        command, cwd=directory, env={**os.environ, **variables}, capture_output=True, text=True
    )
    assert done.returncode != 0, done.stdout
    return done.stdout


@pytest.mark.parametrize("name", ["in_setup", "in_subtest", "in_teardown"])
def test_a_failure_stops_the_nodes_and_shows_their_logs(name, tmp_path):
    assert "\nthe last line of the log" in output_of(name, tmp_path)
    assert list(tmp_path.glob("roster-test-*/node1/log"))
    with pytest.raises(ProcessLookupError):
        os.kill(int((tmp_path / "pid").read_text()), 0)


def test_a_missing_program_is_named(tmp_path):
    assert "rosterd is not built. Run `cmake" in output_of("not_built", tmp_path)
