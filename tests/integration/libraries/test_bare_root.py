"""Runs each library as in a distroless image: in a read-only root that has only its runtime,
without a shell, a temporary folder or privileges. Select a language with -k."""

import contextlib
import os
import re
import shutil
import signal
import subprocess
from pathlib import Path

import pytest
from roster.testing import Throwaway

from tests.harness import machine
from tests.harness.programs import ROSTERCTL, need
from tests.harness.timing import wait_until
from tests.integration.libraries import projects, test_libraries
from tests.integration.libraries.test_libraries import TIMEOUT_S, child_of, spawn

pytestmark = pytest.mark.slow
project = test_libraries.project

SANDBOX = "bwrap --unshare-user --uid 65534 --gid 65534 --cap-drop ALL --dev /dev".split()
ENDLESS_SESSION_MS = 300_000  # only a watchdog can free the shard before the test gives up
SHORT_SESSION_MS = 4000


def libraries_of(*programs):
    """The shared libraries that they need, with the loader and its list of where they are."""
    listing = subprocess.run(["ldd", *programs], capture_output=True, text=True).stdout
    found = re.findall(r"(/\S+) \(0x", listing)
    return {"/etc/ld.so.cache", *map(os.path.normpath, found)}


def runtime_of(project):
    """Returns the program that runs the counter, and the folders that it needs."""
    if isinstance(project, projects.Python):
        # This environment has the library, and nothing else.
        python = Path("bare/bin/python").absolute()
        ask = [python, "-c", "import sysconfig; print(sysconfig.get_path('stdlib'))"]
        return python, [Path(subprocess.check_output(ask, text=True).strip())]

    program = Path(shutil.which(project.counter[0])).resolve()
    if isinstance(project, projects.Java):
        return program, [program.parents[1], *Path("/etc").glob("java-*")]
    return program, []


def links_to(program):
    """The path, and each one through which it leads to its file."""
    yield program
    while program.is_symlink():
        program = program.parent / program.readlink()
        yield program


def command_in_bare_root(project, has_entrypoint):
    program, folders = runtime_of(project)
    modules = [module for folder in folders for module in folder.rglob("*.so")]
    paths = {*links_to(program), *libraries_of(program, *modules), *folders}
    command = [program, *project.counter[1:]]
    options = []
    if has_entrypoint:
        paths |= {ROSTERCTL, *libraries_of(ROSTERCTL)}
        command = [ROSTERCTL, "entrypoint", "--", *command]
        options = ["--unshare-pid", "--as-pid-1"]

    # The project and the copy of the libraries are mounted last, as they are.
    scratch = Path.cwd().parent
    folders.append(scratch)
    files = [
        path for path in map(Path, paths) if not any(path.is_relative_to(each) for each in folders)
    ]
    for path in [*files, *folders]:
        options += ["--ro-bind", path, path]
    return [*SANDBOX, *options, "--proc", "/proc", "--remount-ro", "/", *command]


@contextlib.contextmanager
def working(project, has_entrypoint, session_ms):
    """Yields a node, the sandbox, and the pid of a worker in it that has begun to work."""
    need("bubblewrap")
    if not machine.allows([*SANDBOX, "--ro-bind", "/", "/"]):
        pytest.skip(machine.NO_NAMESPACES)
    with Throwaway() as node:
        node.client.create_shards("jobs", ["a"])
        arguments = [node.workers, "g", "jobs", str(session_ms), "plain"]
        with spawn([*command_in_bare_root(project, has_entrypoint), *arguments]) as sandbox:
            assert sandbox.stdout.readline(), "the worker starts"
            first = child_of(sandbox.pid)
            try:
                assert not Path(f"/proc/{first}/root/bin/sh").exists()
                yield node, sandbox, child_of(first) if has_entrypoint else first
            finally:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(first, signal.SIGKILL)


@pytest.mark.parametrize("has_entrypoint", [False, True], ids=["plain", "entrypoint"])
class TestBareRoot:
    def test_a_killed_worker_hands_over_at_once(self, project, has_entrypoint):
        with working(project, has_entrypoint, ENDLESS_SESSION_MS) as (node, _, worker):
            os.kill(worker, signal.SIGKILL)
            wait_until(lambda: not next(node.client.watch("g")), 20, "the shard keeps its owner")

    def test_a_frozen_worker_is_killed(self, project, has_entrypoint):
        with working(project, has_entrypoint, SHORT_SESSION_MS) as (_, sandbox, worker):
            os.kill(worker, signal.SIGSTOP)
            assert sandbox.wait(TIMEOUT_S / 2) == 128 + signal.SIGKILL
