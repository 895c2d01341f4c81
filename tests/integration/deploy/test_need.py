"""deploy/need waits for another package manager, and for nothing else."""

import os
import pathlib
import subprocess

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[3]
LOCKED = "E: Could not get lock /var/lib/dpkg/lock-frontend. It is held by process 812 (apt-get)"


def run_need(folder, command, error):
    """Runs deploy/need with an apt-get whose first call of that command fails with the error."""
    scripts = {
        "id": "echo 0",
        "apt-get": f"""
            if [[ $* = *{command}* && ! -e failed ]]; then
                touch failed
                echo '{error}' >&2
                exit 100
            fi""",
    }
    for name, script in scripts.items():
        (folder / name).write_text(f"#!/bin/bash\n{script}\n")
        (folder / name).chmod(0o755)
    # The script locks its own file. A copy does not wait for the installations of other tests.
    (folder / "need").write_bytes((ROOT / "deploy/need").read_bytes())
    return subprocess.run(
        ["bash", "need", "no-such-package"],
        cwd=folder,
        env={**os.environ, "PATH": f"{folder}:{os.environ['PATH']}"},
        capture_output=True,
        text=True,
        check=False,
    )


@pytest.mark.parametrize("command", ["update", "install"])
def test_waits_for_a_lock(tmp_path, command):
    result = run_need(tmp_path, command, LOCKED)
    assert result.returncode == 0, result.stderr
    assert "Waiting for another package manager" in result.stderr
    assert "process 812" in result.stderr


def test_other_errors_are_final(tmp_path):
    result = run_need(tmp_path, "install", "E: Unable to locate package no-such-package")
    assert result.returncode == 1
    assert "Unable to locate package" in result.stderr
