"""The program roster-shim: what it loads, and how a worker finds the one of its own version."""

import pathlib
import re
import shutil
import signal
import subprocess

from tests.harness.programs import REJECTED, ROSTER_SHIM, ROSTERCTL
from tests.integration.work import fixtures

COMMAND = "echo $PPID >$T/shim; exec sleep 600"
SANITIZERS = {"libasan", "libubsan", "libtsan"}


class Shim(fixtures.WorkTest):
    session_ms = 300_000  # no session ends here

    def install(self):
        """Copies both programs into a folder, and returns their paths."""
        folder = pathlib.Path(self.directory).resolve() / "a folder"
        folder.mkdir()
        return [pathlib.Path(shutil.copy(program, folder)) for program in (ROSTERCTL, ROSTER_SHIM)]

    def of_another_version(self, shim):
        """Returns the program's bytes, with another digest of the sources."""
        version = subprocess.check_output([ROSTERCTL, "--version"]).split()[1]
        self.assertIn(version, shim.read_bytes())
        return shim.read_bytes().replace(version, version[:-1] + b"x")

    def check_rejected(self, rosterctl, reason):
        worker = self.work(COMMAND, program=rosterctl)
        self.assertEqual(worker.wait(), REJECTED)
        shim = rosterctl.with_name("roster-shim")
        self.assertIn(f"cannot run {shim}: {reason}. Install roster-shim of version", worker.log())
        self.assertEqual(self.coordinator.of("heartbeat"), [])

    def test_a_shim_needs_only_the_c_library(self):
        """Each library takes private memory in each shim."""
        self.coordinator.assign({"jobs/0": 1})
        shim = self.work(COMMAND).wait_trace("shim")
        self.assertEqual(pathlib.Path(f"/proc/{shim}/comm").read_text(), "roster-shim\n")
        dynamic = subprocess.check_output(["readelf", "--dynamic", f"/proc/{shim}/exe"], text=True)
        needed = set(re.findall(r"\(NEEDED\).*\[(lib.*)\.so", dynamic))
        self.assertEqual(needed - SANITIZERS, {"libc"})

    def test_it_is_found_beside_the_target_of_a_link(self):
        """The tarball links only rosterctl into /usr/local/bin."""
        link = pathlib.Path(self.directory, "rosterctl")
        link.symlink_to(ROSTERCTL)
        self.coordinator.assign({"jobs/0": 1})
        self.work(COMMAND, program=link).wait_trace("shim")

    def test_a_worker_without_its_shim_does_not_join(self):
        rosterctl, shim = self.install()
        for content in self.of_another_version(shim), b"":
            shim.write_bytes(content)
            self.check_rejected(rosterctl, "it is damaged, or of another version")
        shim.chmod(0o644)
        self.check_rejected(rosterctl, "Permission denied")
        shim.unlink()
        self.check_rejected(rosterctl, "No such file or directory")

    def test_a_worker_keeps_its_shim_through_an_upgrade(self):
        rosterctl, shim = self.install()
        worker = self.work(COMMAND, program=rosterctl)
        worker.wait_log("joined")
        upgraded = self.of_another_version(shim)
        rosterctl.unlink()
        shim.unlink()
        shim.write_bytes(upgraded)
        shim.chmod(0o755)
        self.coordinator.assign({"jobs/0": 1})
        worker.wait_trace("shim")

    def test_a_shim_that_was_overwritten_in_place_starts_no_command(self):
        """It might misread its deadlines."""
        rosterctl, shim = self.install()
        worker = self.work(COMMAND, program=rosterctl)
        worker.wait_log("joined")
        shim.write_bytes(self.of_another_version(shim))
        self.coordinator.assign({"jobs/0": 1})
        worker.wait_log("only rosterctl work of version")
        worker.wait_log("ended shard=jobs/0")
        self.assertIsNone(worker.trace("shim"))

    def test_a_worker_that_inherits_a_blocked_sigchld_sees_its_shims_end(self):
        self.coordinator.assign({"jobs/0": 1})
        worker = self.work("exit 3", under=("env", f"--block-signal={signal.SIGCHLD.value}"))
        worker.wait_log("ended shard=jobs/0 status=3")
