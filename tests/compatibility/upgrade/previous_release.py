"""The sources and the programs of the earlier releases."""

import fcntl
import pathlib
import subprocess

from tests.compatibility.releases import released
from tests.compatibility.releases.fixtures import current_version
from tests.harness.programs import ROOT, need

CACHE = ROOT / ".cache/releases"


def versions():
    """Oldest first."""
    return [each for each in released.releases() if each != current_version()]


def allows_rolling_upgrade(version):
    """Whether the release is a patch of this minor release, or of the one before."""
    current = minor_of(current_version())
    previous = [minor for minor in map(minor_of, versions()) if minor != current][-1]
    return minor_of(version) in (previous, current)


def minor_of(version):
    return version.rpartition(".")[0]


def build(version):
    """Builds the release's commit as its README says. Returns the root of its tree."""
    commit = released.commit_of(version)
    tree = CACHE / commit
    tree.mkdir(parents=True, exist_ok=True)
    with open(CACHE / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        # The files get the time of the commit, so a second run compiles nothing.
        archive = subprocess.check_output(["git", "-C", ROOT, "archive", commit])
        subprocess.run(["tar", "-x", "-C", tree], input=archive, check=True)
        subprocess.run([tree / "deploy/build"], check=True)
    return tree


def tree_of(tarball):
    """The sources that match its programs. A rehearsal passes a tarball of this version."""
    is_current = pathlib.Path(tarball).name.startswith(f"roster-{current_version()}-")
    return ROOT if is_current else build(versions()[-1])


def unpack(tarball, directory):
    """Returns the folder of the programs. They expect their loader and libraries in /opt/roster,
    so they are pointed at the unpacked ones."""
    need("patchelf")
    subprocess.run(["tar", "-xf", tarball, "--strip-components=1", "-C", directory], check=True)
    home = pathlib.Path(directory, "opt/roster")
    (loader,) = home.glob("lib/ld-linux-*")
    for program in home.glob("bin/*"):
        subprocess.run(["patchelf", "--set-interpreter", loader, program], check=True)
        subprocess.run(
            ["patchelf", "--force-rpath", "--set-rpath", loader.parent, program], check=True
        )
    return home / "bin"
