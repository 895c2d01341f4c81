"""The sandbox in which a lab runs: new namespaces for processes, mounts and the network.

enter() starts the calling program again in the sandbox, as its first process. When this process
ends in any way, the kernel kills every process in the sandbox. Their mounts, namespaces and TAP
devices disappear with them. Cgroups and scratch files remain. They are recorded, and removed at
the orderly end or by clean().

Two sandboxes can exist at the same time: each has its own network, mounts and scratch directory.
"""

import fcntl
import os
import pathlib
import secrets
import shutil
import signal
import subprocess
import sys

from jepsen.lab import cgroup
from tests.harness import machine

SCRATCH = pathlib.Path("/var/tmp/roster-jepsen")
DEVICES = (pathlib.Path("/dev/fuse"), pathlib.Path("/dev/net/tun"))
ENTERED = "ROSTER_JEPSEN_SANDBOX"
NEEDED = ("setpriv", "unshare", "nsenter", "ip", "mount", "fusermount3")


def is_inside():
    return ENTERED in os.environ


def name():
    """The name of this sandbox, and of its cgroups."""
    return os.environ[ENTERED]


def scratch():
    return SCRATCH / name()


def require_root():
    """If a lab cannot run here, says what is missing and ends."""
    missing = ["root"] if os.geteuid() != 0 else []
    missing += [str(path) for path in DEVICES if not path.exists()]
    if missing:
        sys.exit(
            "the lab makes namespaces, FUSE mounts and TAP devices, for which it needs root; "
            f"missing: {' '.join(missing)}"
        )


def enter(argv=None):
    """Outside of a sandbox this does not return, and ends with the status of the program inside."""
    if is_inside():
        _set_up()
        return
    require_root()
    missing = [program for program in NEEDED if not shutil.which(program)]
    if missing:
        sys.exit(f"the lab needs {', '.join(NEEDED)}; missing: {' '.join(missing)}")
    sandbox = f"roster-jepsen-{os.getpid()}-{secrets.token_hex(3)}"
    directory = SCRATCH / sandbox
    directory.mkdir(parents=True)
    # The lock tells clean() that this sandbox is in use.
    lock = open(directory / "lock", "w", encoding="utf-8")
    fcntl.flock(lock, fcntl.LOCK_EX)
    cgroup.create(sandbox)
    machine.raise_open_files()
    # The sandbox must die with this process, and its first process with unshare.
    with_parent = ["setpriv", "--pdeathsig", "KILL"]
    own_mounts = ["--mount", "--propagation", "private"]
    own_processes = ["--pid", "--fork", "--kill-child", "--mount-proc"]
    program = [sys.executable, *(argv or sys.orig_argv[1:])]
    inside = subprocess.Popen(
        [*with_parent, "unshare", *own_mounts, "--net", *own_processes, *program],
        env={**os.environ, ENTERED: sandbox},
    )
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda *_: inside.kill())
    try:
        status = inside.wait()
    except KeyboardInterrupt:
        status = _await_end(inside)
    _remove_leftovers(directory)
    # A negative status is a signal. Report it as a shell does.
    sys.exit(status if status >= 0 else 128 - status)


def _await_end(inside):
    """After Ctrl-C, gives the program time to end. A second Ctrl-C kills it."""
    try:
        return inside.wait(30)
    except subprocess.TimeoutExpired, KeyboardInterrupt:
        inside.kill()
        return inside.wait()


def _set_up():
    """Called once inside. Makes a loopback device, a folder for the names of network namespaces,
    and one for the shared memory that libfaketime leaves behind when a node is killed."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(128 + signal.SIGTERM))
    for folder in ("/run", "/dev/shm"):
        subprocess.run(["mount", "-t", "tmpfs", "tmpfs", folder], check=True)
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)


def _remove_leftovers(directory):
    """Removes what the kernel does not remove."""
    cgroup.remove(directory.name)
    shutil.rmtree(directory, ignore_errors=True)


def clean():
    """Removes what is left of sandboxes whose program was killed, and leaves sandboxes in use
    alone. Returns the names of the removed ones."""
    removed = []
    for directory in sorted(SCRATCH.glob("roster-jepsen-*")):
        try:
            with open(directory / "lock", encoding="utf-8") as lock:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
                _remove_leftovers(directory)
        except FileNotFoundError:
            _remove_leftovers(directory)
        except BlockingIOError:
            continue
        removed.append(directory.name)
    return removed


if __name__ == "__main__":  # deploy/python -m jepsen.lab.sandbox COMMAND...
    enter()
    sys.exit(subprocess.call(sys.argv[1:]))
