"""The scripts choose the required Python and CMake, and never an older one."""

import os
import shutil
import subprocess
import sys

import pytest

from tests.harness.pins import PYTHON_VERSION
from tests.harness.programs import ROOT

COPIED = (
    ".python-version",
    "deploy/demo",
    "deploy/dependencies.sh",
    "deploy/make-venv",
    "tests/harness/builds.sh",
    "tests/run",
)


def write_script(path, body):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(f"#!/bin/sh\n{body}\n")
    path.chmod(0o755)


@pytest.fixture
def tree(tmp_path):
    """A small copy of the tree. Its folder bin is first on the PATH."""
    for name in COPIED:
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / name, tmp_path / name)
    for name in "build", "need", "source":
        write_script(tmp_path / "deploy" / name, "touch has-begun")
    return tmp_path


def run(tree, script):
    path = f"{tree}/bin:{os.path.dirname(sys.executable)}:{os.environ['PATH']}"
    return subprocess.run(
        ["bash", "-ec", script], cwd=tree, env={"PATH": path}, capture_output=True, text=True
    )


@pytest.mark.parametrize("command", ["deploy/demo", "tests/run"])
def test_without_its_python_a_command_stops_at_once(tree, command):
    write_script(tree / f"bin/python{PYTHON_VERSION}", "exit 127")
    (tree / "tests/pins").mkdir()
    (tree / "tests/pins/requirements.txt").touch()
    done = run(tree, command)
    assert done.returncode == 1
    assert f"needs Python {PYTHON_VERSION}. Install it" in done.stderr
    assert not (tree / "has-begun").exists()


def test_an_environment_is_made_again_only_if_its_list_changes(tree):
    def is_kept(requirements):
        (tree / "list").write_text(requirements)
        (tree / "venv/mark").touch()
        done = run(tree, "PATH=$PWD/venv/bin:$PATH deploy/make-venv venv list")
        assert done.returncode == 0, done.stderr
        return (tree / "venv/mark").exists()

    (tree / "venv").mkdir()
    assert is_kept("# one"), "a folder that is no environment is not cleared"
    assert is_kept("# one")
    assert not is_kept("# two")


@pytest.mark.parametrize(
    ("installed", "chosen"),
    [
        ("exit 127", "pinned"),
        ("echo cmake version 3.31.6", "pinned"),
        ("echo cmake version 4.3.9", "pinned"),
        ("echo cmake version 4.4.0", "bin"),
        ("echo cmake version 4.10.1", "bin"),
    ],
)
def test_the_pinned_cmake_replaces_only_an_older_one(tree, installed, chosen):
    write_script(tree / "bin/cmake", installed)
    write_script(tree / "pinned/cmake", "")
    write_script(tree / "deploy/install-cmake", f"echo {tree}/pinned")
    done = run(tree, ". deploy/dependencies.sh; command -v cmake")
    assert done.stdout == f"{tree}/{chosen}/cmake\n"
