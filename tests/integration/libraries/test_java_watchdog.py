"""Java's watchdog without a shell, and with a JVM that is slow to start."""

import contextlib
import os
import shutil
import signal
from pathlib import Path

import pytest
from roster.testing import Throwaway

from tests.harness import machine
from tests.integration.libraries import test_libraries
from tests.integration.libraries.test_libraries import TIMEOUT_S, child_of, spawn

pytestmark = [pytest.mark.slow, pytest.mark.parametrize("project", ["java"], indirect=True)]
project = test_libraries.project

OWN_MOUNTS = ["unshare", "--map-root-user", "--mount"]
WITHOUT_SHELL = [*OWN_MOUNTS, "bash", "-ec", 'mount --bind /dev/null /bin/sh; exec "$@"', "bash"]
WITH_LOG = ["bash", "-c", 'exec "$@" 2>&1', "bash"]


@pytest.fixture
def node():
    with Throwaway() as started:
        started.client.create_shards("jobs", ["a"])
        yield started


def counter(project, node, *options, session_ms=300000, mode="plain"):
    arguments = [node.workers, "g", "jobs", str(session_ms), mode]
    return [*project.java.split(), *options, "Counter", *arguments]


def read_until(worker, text):
    """Returns the lines up to the first one that has the text, including that."""
    lines = []
    for line in worker.stdout:
        lines.append(line)
        if text in line:
            return lines
    raise AssertionError(f"{text} is not in {lines}")


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT, signal.SIGHUP])
def test_without_a_shell_the_watchdog_outlasts_a_signal(project, node, number):
    if not machine.allows(OWN_MOUNTS):
        pytest.skip(machine.NO_NAMESPACES)
    # A JVM cannot handle a signal that its parent ignores, as a shell's background job does.
    with_signals = ["env", "--default-signal"]
    with spawn([*with_signals, *WITHOUT_SHELL, *WITH_LOG, *counter(project, node)]) as worker:
        read_until(worker, b"assigned")
        os.kill(child_of(worker.pid), number)
        worker.send_signal(number)
        read_until(worker, b"group g: left")
        assert worker.wait() == 128 + number


@contextlib.contextmanager
def waiting_for_its_watchdog(project, node, directory):
    """Yields a worker that has warned. Its watchdog starts when the file `gate` is written."""
    java = Path(shutil.which("java")).resolve()
    for entry in java.parents[1].iterdir():
        if entry.name != "bin":
            (directory / entry.name).symlink_to(entry)
    os.mkfifo(directory / "gate")
    stand_in = directory / "bin/java"
    stand_in.parent.mkdir()
    stand_in.write_text(
        "#!/bin/sh\n"
        "printf 'ready\\nnot roster-watchdog ready\\na line without an end'\n"
        f"read line <{directory}/gate\n"
        f'exec {java} "$@"\n'
    )
    stand_in.chmod(0o755)

    with spawn([*WITH_LOG, *counter(project, node, f"-Djava.home={directory}")]) as worker:
        for line in worker.stdout:
            assert b"joined" not in line, "other output is no greeting"
            if b"WARNING" in line and b"watchdog is not ready" in line:
                break
        assert worker.poll() is None
        yield worker


def test_a_worker_warns_of_a_slow_watchdog_and_keeps_waiting(project, node, tmp_path):
    with waiting_for_its_watchdog(project, node, tmp_path) as worker:
        (tmp_path / "gate").write_text("\n")
        assert not any(b"not ready" in line for line in read_until(worker, b"assigned"))
        worker.terminate()
        worker.communicate()


def test_sigterm_ends_the_wait_for_the_watchdog(project, node, tmp_path):
    with waiting_for_its_watchdog(project, node, tmp_path) as worker:
        worker.terminate()
        # The output ends only when the watchdog, which shares it, has ended too.
        log, _ = worker.communicate(timeout=TIMEOUT_S)
        assert worker.returncode == 128 + signal.SIGTERM and b"has failed" not in log
