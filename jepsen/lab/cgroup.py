"""The cgroups of a lab, which throttle a node's CPU and freeze it.

The lab uses version 2. A machine in systemd's hybrid mode has bound the cpu controller to a
hierarchy of version 1, so there the lab uses that one as well. A sandbox has a cgroup in each of
these hierarchies, and each node has one below it. Without a writable hierarchy the lab still runs,
and can_throttle() and can_freeze() say what it cannot do.
"""

import contextlib
import os
import pathlib

from tests.harness import timing

PERIOD_US = 100_000
FREEZE_S = 5
BUSY_S = 5  # time for the kernel to end the processes of a sandbox


def _hierarchies():
    """The mount points of version 2, and of version 1's cpu controller, where they are writable."""
    found = {}
    for line in pathlib.Path("/proc/self/mounts").read_text(encoding="utf-8").splitlines():
        _, path, kind, options, *_ = line.split()
        is_useful = kind == "cgroup2" or (kind == "cgroup" and "cpu" in options.split(","))
        # A later mount may hide this one.
        if is_useful and os.access(f"{path}/cgroup.procs", os.W_OK):
            found[kind] = pathlib.Path(path)
    return list(found.values())


def paths_of(name):
    """The directories of a cgroup, one in each hierarchy. They need not exist."""
    return [top / name for top in _hierarchies()]


def _find(paths, *files):
    """The first of these files that one of the directories has, or None."""
    candidates = (path / file for path in paths for file in files)
    return next((candidate for candidate in candidates if candidate.exists()), None)


def _quota_file(paths):
    return _find(paths, "cpu.max", "cpu.cfs_quota_us")


def can_throttle(sandbox):
    return _quota_file(paths_of(sandbox)) is not None


def can_freeze(sandbox):
    return _find(paths_of(sandbox), "cgroup.freeze") is not None


def create(sandbox):
    """Creates a sandbox's cgroups. Call it outside of the sandbox."""
    for path in paths_of(sandbox):
        path.mkdir()
        controllers = path.parent / "cgroup.controllers"
        has_cpu = controllers.exists() and "cpu" in controllers.read_text(encoding="ascii").split()
        if not has_cpu:
            continue
        is_vacant = _vacate(path.parent)
        if is_vacant:
            for parent in (path.parent, path):
                (parent / "cgroup.subtree_control").write_text("+cpu", encoding="ascii")


def _vacate(top):
    """In version 2, only the machine's root cgroup may both hold processes and pass a controller
    on. The top of a container's hierarchy is not that root, so its processes move to a child, as
    they do when systemd or Docker starts in a container. Returns whether that was possible."""
    is_root = not (top / "cgroup.type").exists()
    if is_root:
        return True
    while pids := (top / "cgroup.procs").read_text(encoding="ascii").split():
        if "0" in pids:
            return False  # a process of another PID namespace, which cannot be named here
        (top / "init").mkdir(exist_ok=True)
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                (top / "init/cgroup.procs").write_text(pid, encoding="ascii")
    return True


def remove(sandbox):
    """Removes a sandbox's cgroups, once the kernel has ended their processes."""
    for top in paths_of(sandbox):
        for path, _, _ in os.walk(top, topdown=False):
            _remove_when_empty(path)


def _remove_when_empty(path):
    def try_remove():
        """Returns the error, or None."""
        try:
            os.rmdir(path)
        except OSError as error:
            return error
        return None

    timing.wait_until(
        try_remove,
        BUSY_S,
        f"{path} cannot be removed",
        accept=lambda error: error is None,
        factor=1,
        error=OSError,
    )


class Cgroup:
    """The cgroup of one node."""

    def __init__(self, sandbox, name):
        self.paths = paths_of(f"{sandbox}/{name}")
        for path in self.paths:
            path.mkdir()
        self.quota_file = _quota_file(self.paths)
        self.freeze_file = _find(self.paths, "cgroup.freeze")

    def command_prefix(self):
        """The words before a command that run it in the group, without a process in between."""
        script = "".join(f"echo 0 >{path}/cgroup.procs && " for path in self.paths)
        return ["sh", "-c", script + 'exec "$@"', "sh"]

    def limit(self, share):
        """Limits the group to this share of one CPU; None: no limit. Needs can_throttle(). Both
        versions count the quota in periods of PERIOD_US, unless they are told otherwise."""
        unlimited = "max" if self.quota_file.name == "cpu.max" else "-1"
        quota = unlimited if share is None else str(int(share * PERIOD_US))
        self.quota_file.write_text(quota, encoding="ascii")

    def freeze(self, is_frozen):
        """Returns when all processes have stopped, or run again. Needs can_freeze()."""
        self.freeze_file.write_text(str(int(is_frozen)), encoding="ascii")
        events = self.freeze_file.with_name("cgroup.events")
        wanted = f"frozen {int(is_frozen)}"
        timing.wait_until(
            lambda: wanted in events.read_text(encoding="ascii").splitlines(),
            FREEZE_S,
            f"{events} does not say {wanted}",
            interval_s=0.01,
            factor=1,
            error=RuntimeError,
        )

    def heal(self):
        if self.quota_file is not None:
            self.limit(None)
        if self.freeze_file is not None:
            self.freeze(False)
