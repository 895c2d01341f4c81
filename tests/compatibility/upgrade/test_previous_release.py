"""A rolling upgrade from the previous release to this build, and its rollback.

ROSTER_PREVIOUS_RELEASE is the path of that release's roster-VERSION-linux-ARCH.tar.gz.
"""

import os
import pathlib
import subprocess
import tempfile
from unittest import mock

import pytest

from tests.compatibility.upgrade.rolling import UpgradeTest
from tests.harness import programs

pytestmark = pytest.mark.slow


def unpack(tarball, directory):
    """Returns the folder of the programs. They expect their loader and libraries in /opt/roster,
    so they are pointed at the unpacked ones."""
    programs.need("patchelf")
    subprocess.run(["tar", "-xf", tarball, "--strip-components=1", "-C", directory], check=True)
    home = directory / "opt/roster"
    (loader,) = home.glob("lib/ld-linux-*")
    for program in home.glob("bin/*"):
        subprocess.run(["patchelf", "--set-interpreter", loader, program], check=True)
        subprocess.run(
            ["patchelf", "--force-rpath", "--set-rpath", loader.parent, program], check=True
        )
    return home / "bin"


class PreviousRelease(UpgradeTest):
    def test_with_snapshots(self):
        self.check(takes_snapshots=True)

    def test_without_snapshots(self):
        self.check(takes_snapshots=False)

    def check(self, takes_snapshots):
        tarball = os.environ.get("ROSTER_PREVIOUS_RELEASE", "")
        if not os.path.isfile(tarball):
            self.fail(
                f"ROSTER_PREVIOUS_RELEASE={tarball!r} is not a file. Set it to the path of the "
                "previous release's roster-VERSION-linux-ARCH.tar.gz."
            )
        directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        previous = unpack(tarball, directory)

        # Operators upgrade rosterctl after the nodes.
        with mock.patch.object(programs, "ROSTERCTL", str(previous / "rosterctl")):
            old = str(previous / "rosterd")
            self.upgrade_roll_back_and_upgrade(old, programs.ROSTERD, takes_snapshots)
