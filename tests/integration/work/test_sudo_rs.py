"""The cases of test_sudo.py with sudo-rs, which Ubuntu has as its `sudo`."""

import shutil
import signal
import subprocess
import time

import pytest

from tests.harness import timing, toolchains
from tests.harness.programs import ROOT, need
from tests.integration.work import test_sudo

pytestmark = [pytest.mark.slow, pytest.mark.root]
VERSION = "0.2.16"
BUILD = ROOT / ".cache/sudo-rs"


def setUpModule():
    toolchains.require("cargo")
    need("libpam0g-dev")
    install = ["cargo", "install", "--quiet", "--locked", "--debug", "--bin=sudo"]
    subprocess.run([*install, f"--root={BUILD}", f"sudo-rs@{VERSION}"], check=True)


class SudoRs(test_sudo.Sudo):
    def setUp(self):
        super().setUp()
        self.sudo = self.folder / "sudo"
        shutil.copy(BUILD / "bin/sudo", self.sudo)
        shutil.chown(self.sudo, group=self.worker_user)
        self.sudo.chmod(0o4750)

    def test_the_shards_are_released_soon_after_the_kill(self):
        worker, pid = self.start(test_sudo.SCRIPTS["deaf to all signals"])
        worker.signal(signal.SIGKILL)
        self.wait_dead(pid)
        died_at = time.monotonic()
        self.wait(lambda: self.coordinator.of("leave"), "the shards are not released")
        timing.at_most(self, "the release after the kill", time.monotonic() - died_at, 1)
