"""Fixtures for the tests of packages, containers and the chart: commands, waiting, namespaces."""

import argparse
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

ROOT = pathlib.Path(__file__).resolve().parents[3]
CACHE = ROOT / ".cache"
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
    """Returns the first true result of probe()."""
    deadline = time.monotonic() + WAIT_S
    while not (result := probe()):
        assert time.monotonic() < deadline, f"waited in vain until {what}"
        time.sleep(0.5)
    return result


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
            sys.exit(f"This test gets {', '.join(packages)} from conda-forge. Install micromamba.")
        run(
            f"rm -rf {home}; micromamba create -qy -p {home} --override-channels -c conda-forge "
            + " ".join(packages)
        )
        stamp.touch()
    return home


def main(description, prepare, play, cgroups):
    """Calls prepare(build), which may download. Then calls play() in namespaces of its own, so that
    no process, address or mount outlives it. Both run in a temporary directory, which stays if they
    fail. [cgroups] are the names of the control groups that play() leaves empty."""
    parser = argparse.ArgumentParser(
        description=description, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument(
        "--build", type=pathlib.Path, help="a finished build; without it, deploy/build makes one"
    )
    parser.add_argument("--inside", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.inside:
        run("ip link set lo up; mount -t tmpfs tmpfs /run")
        play()
        log_progress("all is well")
        return
    if os.geteuid() != 0:
        sys.exit("This test must run as root: it makes namespaces.")
    program = os.path.abspath(sys.argv[0])
    build = (options.build or pathlib.Path(run(f"{ROOT}/deploy/build")).parents[1]).resolve()
    os.environ["PATH"] = f"{build}/server:{os.environ['PATH']}"
    run(f"{ROOT}/deploy/need iproute2 python3-confluent-kafka tini")
    work = tempfile.mkdtemp(prefix="roster-deploy.", dir="/var/tmp")
    os.chdir(work)
    log_progress(f"files and logs are in {work}")
    prepare(build)
    status = subprocess.call(
        "unshare --mount --net --pid --ipc --uts --fork --kill-child --mount-proc tini --".split()
        + [program, "--inside"]
    )
    for name in cgroups:
        attempt(f"find /sys/fs/cgroup -depth -type d -path '*/{name}*' -delete")
    if status != 0:
        sys.exit(f"The test has failed; {work} is kept.")
    shutil.rmtree(work)
