"""Fixtures for the tests of packages, containers and the chart: commands, waiting, namespaces."""

import contextlib
import importlib
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import textwrap
import time
from unittest import mock

from tests.harness.timing import wait_until

ROOT = pathlib.Path(__file__).resolve().parents[3]
CACHE = ROOT / ".cache"
UNSHARE = "unshare --mount --net --pid --ipc --uts --fork --kill-child --mount-proc tini --"
WAIT_S = 300
BEGAN = time.monotonic()


def attempt(command, stdin=""):
    """Runs a line of the shell, which may fail."""
    return subprocess.run(
        ["bash", "-ec", command],
        input=stdin,
        capture_output=True,
        text=True,
        errors="replace",
        timeout=6 * WAIT_S,
        check=False,
    )


def run(command, stdin=""):
    """Runs a line of the shell, which must succeed. Returns its output."""
    done = attempt(command, stdin)
    assert done.returncode == 0, f"{command}: status {done.returncode}\n{done.stdout}{done.stderr}"
    return done.stdout.strip()


def rejected(command, reason, stdin=""):
    """Runs a line of the shell, which must fail for this reason."""
    done = attempt(command, stdin)
    assert done.returncode != 0 and reason in done.stdout + done.stderr, done


def spawn(command, log):
    with open(log, "ab") as file:
        return subprocess.Popen(
            shlex.split(command), stdin=subprocess.DEVNULL, stdout=file, stderr=file
        )


def wait(what, probe):
    """Returns the first true result of probe(). It polls slowly, since probes start programs."""
    return wait_until(probe, WAIT_S, f"waited in vain until {what}", interval_s=0.5, factor=1)


def wait_for(command):
    wait(f"this succeeds: {command}", lambda: attempt(command).returncode == 0)


def log_progress(text):
    print(f"{time.monotonic() - BEGAN:4.0f} s  {text}", flush=True)


def listing(page, beginning):
    """The indented lines of a page, from the one that has this beginning."""
    return textwrap.dedent(re.search(rf"^( +){re.escape(beginning)}.*\n(\1.*\n)*", page, re.M)[0])


def conda(*packages):
    """Returns a directory with these packages of conda-forge, which stays for the next run."""
    home = CACHE / packages[0].replace("=", "-")
    stamp = home / ",".join(packages)
    if not stamp.exists():
        if shutil.which("micromamba") is None:
            raise RuntimeError(f"Install micromamba, to get {packages} from conda-forge.")
        run(
            f"rm -rf {home}; micromamba create -qy -p {home} --override-channels -c conda-forge "
            + " ".join(packages)
        )
        stamp.touch()
    return home


def unpack(*packages):
    """Returns a directory with the files of these Debian packages, which stays for the next run.
    Installing them could start services, or replace the machine's own container runtime."""
    home = CACHE / packages[0]
    stamp = home / ",".join(packages)
    if not stamp.exists():
        run(f"""apt-get update
            apt-get download {" ".join(packages)}
            rm -rf {home}; mkdir -p {home}
            for package in *.deb; do dpkg -x $package {home}; rm $package; done""")
        stamp.touch()
    return home


@contextlib.contextmanager
def outbound_network(pid):
    """Connects the network namespace that process [pid] creates to the outside.
    slirp4netns uses ordinary sockets, so the host needs no route or firewall rule."""
    ours = os.readlink("/proc/self/ns/net")
    wait("the namespace exists", lambda: os.readlink(f"/proc/{pid}/ns/net") != ours)
    with spawn(f"slirp4netns --configure {pid} tap0", "slirp4netns.log") as relay:
        try:
            yield
        finally:
            relay.kill()


def run_isolated(prepare, play, cgroups, network=contextlib.nullcontext):
    """Calls prepare(build), which may download. Then calls play() in namespaces of its own, so that
    no process, address or mount outlives it. Both run in a temporary directory, which stays if they
    fail. [cgroups] are the names of the control groups that play() leaves empty. play() is offline,
    unless [network] is outbound_network."""
    assert os.geteuid() == 0, "This test must run as root: it creates namespaces."
    # The build of the preset `dev` has sanitizers, and cannot be packaged.
    build = os.environ.get("ROSTER_BUILD") or pathlib.Path(run(f"{ROOT}/deploy/build")).parents[1]
    build = pathlib.Path(build).resolve()
    run(f"{ROOT}/deploy/need iproute2 tini")
    work = tempfile.mkdtemp(prefix="roster-deploy.", dir="/var/tmp")
    log_progress(f"files and logs are in {work}")
    path = f"{build}/server:{os.environ['PATH']}"
    with contextlib.chdir(work), mock.patch.dict(os.environ, PATH=path, PYTHONPATH=str(ROOT)):
        prepare(build)
        command = [*UNSHARE.split(), sys.executable, "-m", __name__, play.__module__]
        child = subprocess.Popen(command)
        try:
            with network(child.pid):
                status = child.wait()
        finally:
            child.kill()  # after an interrupt or a timeout
            child.wait()
            for name in cgroups:
                attempt(f"find /sys/fs/cgroup -depth -type d -path '*/{name}*' -delete")
    assert status == 0, f"The test has failed; {work} is kept."
    shutil.rmtree(work)


if __name__ == "__main__":  # the child of run_isolated()
    run("ip link set lo up; mount -t tmpfs tmpfs /run")
    importlib.import_module(sys.argv[1]).play()
