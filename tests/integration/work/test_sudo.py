"""A command that runs as another user through sudo ends with its worker and with its lease,
although the worker may not signal it."""

import contextlib
import ctypes
import os
import pathlib
import re
import shutil
import signal
import subprocess
import unittest
import uuid

import psutil

from tests.harness.programs import ROSTER_SHIM, ROSTERCTL, need
from tests.integration.work import fixtures

PTRACE_SEIZE, PTRACE_INTERRUPT = 0x4206, 0x4207
# Each script writes the id of a process that must end.
WORK = "echo $$ >$1/pid; exec sleep 600"
SCRIPTS = {
    "plain": WORK,
    "deaf to all signals": "trap '' TERM HUP INT QUIT; " + WORK,
    "a child": f"sh -c '{WORK}' sh $1; true",
    "a child that only SIGQUIT ends": f"sh -c \"trap '' TERM HUP INT; \"'{WORK}' sh $1; true",
}


@unittest.skipUnless(os.geteuid() == 0, "only root can add users and a rule for sudo")
class Sudo(fixtures.WorkTest):
    sudo = "sudo"

    @classmethod
    def setUpClass(cls):
        need("sudo")
        suffix = uuid.uuid4().hex[:8]
        cls.worker_user, cls.command_user = f"roster-w-{suffix}", f"roster-c-{suffix}"
        for user in cls.worker_user, cls.command_user:
            subprocess.run(["useradd", "--system", "--no-create-home", user], check=True)
            cls.addClassCleanup(subprocess.run, ["userdel", "--force", user], check=True)
        rule = pathlib.Path("/etc/sudoers.d", cls.worker_user)
        cls.addClassCleanup(rule.unlink, missing_ok=True)
        rule.touch(mode=0o440)
        rule.write_text(f"{cls.worker_user} ALL=({cls.command_user}) NOPASSWD: /bin/sh\n")

    def setUp(self):
        super().setUp()
        # The users may be unable to read the build.
        self.folder = pathlib.Path(self.directory)
        self.folder.chmod(0o755)
        for program in ROSTERCTL, ROSTER_SHIM:
            shutil.copy(program, self.folder)
        (self.folder / "traces").mkdir()
        shutil.chown(self.folder / "traces", self.command_user)
        self.coordinator.assign({"jobs/0": 1})

    def start(self, script, form="exec {}"):
        """Returns the worker, and the id of the script's process."""
        (self.folder / "script").write_text(script)
        (self.folder / "script").chmod(0o644)
        sudo = f"{self.sudo} -n -u {self.command_user} /bin/sh {self.folder}/script $T"
        user = self.worker_user
        worker = self.work(
            form.format(sudo),
            "--stop-timeout=1h",
            under=("setpriv", "--reuid", user, "--regid", user, "--clear-groups"),
            program=self.folder / "rosterctl",
        )
        pid = int(worker.wait_trace("pid"))
        self.addCleanup(self.kill, pid)
        self.assertEqual(pathlib.Path(f"/proc/{pid}").owner(), self.command_user)
        return worker, pid

    def kill(self, pid):
        """Only this test's commands have that user, so a reused id is not hit."""
        with contextlib.suppress(ProcessLookupError, FileNotFoundError):
            if pathlib.Path(f"/proc/{pid}").owner() == self.command_user:
                os.kill(pid, signal.SIGKILL)

    def check_killed_worker(self, script, form="exec {}"):
        worker, pid = self.start(SCRIPTS[script], form)
        worker.signal(signal.SIGKILL)
        self.wait_dead(pid)
        self.wait(lambda: self.coordinator.of("leave"), "the shards are not released")

    def check_ended_lease(self, script):
        worker, pid = self.start(SCRIPTS[script])
        worker.signal(signal.SIGSTOP)
        self.wait_dead(pid)

    def test_the_worker_is_killed(self):
        self.check_killed_worker("plain")

    def test_the_worker_of_a_script_that_calls_sudo_is_killed(self):
        self.check_killed_worker("plain", "{}; true")

    def test_the_worker_of_a_command_that_ignores_signals_is_killed(self):
        self.check_killed_worker("deaf to all signals")

    def test_the_worker_of_a_command_with_a_child_is_killed(self):
        self.check_killed_worker("a child")

    def test_the_lease_of_a_command_that_ignores_signals_ends(self):
        self.check_ended_lease("deaf to all signals")

    def test_the_lease_of_a_command_with_a_stubborn_child_ends(self):
        self.check_ended_lease("a child that only SIGQUIT ends")

    def test_a_sudo_that_does_not_reap_its_command_is_killed(self):
        worker, pid = self.start(SCRIPTS["plain"])
        sudo = psutil.Process(pid).ppid()
        for request in PTRACE_SEIZE, PTRACE_INTERRUPT:  # SIGCONT does not end this kind of stop.
            self.assertEqual(ctypes.CDLL(None).ptrace(request, sudo, None, None), 0)
        self.addCleanup(os.waitpid, sudo, 0)
        self.addCleanup(os.kill, sudo, signal.SIGKILL)
        os.waitpid(sudo, 0)
        self.kill(pid)
        worker.signal(signal.SIGKILL)
        self.wait_dead(sudo)

    def test_the_shim_is_killed(self):
        worker, pid = self.start(SCRIPTS["deaf to all signals"])
        worker.wait_log("shim=")
        (self.folder / "script").write_text("exit")  # for the next run
        os.kill(int(re.search(r"shim=(\d+)", worker.log())[1]), signal.SIGKILL)
        self.wait_dead(pid)
        worker.wait_log("shim_died")
