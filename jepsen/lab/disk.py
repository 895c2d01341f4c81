"""A node's disk, which is a mount of lossfs."""

import os
import pathlib
import shutil
import subprocess

from jepsen.lab import control
from tests.harness import timing

START_S = 10


def sync_directory(path):
    fd = os.open(path, os.O_RDONLY)
    try:
        os.fsync(fd)
    finally:
        os.close(fd)


def sync_file(path):
    with open(path, "rb") as file:
        os.fsync(file.fileno())


class Disk:
    """A running lossfs. disk/lossfs.c describes the commands that the methods send."""

    def __init__(self, binary, directory):
        """Makes [directory], with mount, store and socket in it."""
        directory = pathlib.Path(directory)
        self.mount, self.store = directory / "mount", directory / "store"
        self.kept = self.store / "kept"  # removed files, after keep(): NUMBER.NAME
        self.socket = directory / "socket"
        for path in (self.mount, self.store):
            path.mkdir(parents=True)
        self.process = subprocess.Popen(
            [str(binary), str(self.mount), str(self.store), str(self.socket)]
        )
        timing.wait_until(
            self._is_mounted, START_S, "lossfs does not start", factor=1, error=RuntimeError
        )

    def _is_mounted(self):
        if self.process.poll() is not None:
            raise RuntimeError(f"lossfs has exited with {self.process.returncode}")
        return os.path.ismount(self.mount)

    def _ask(self, line):
        return control.numbers(control.ask(self.socket, line))

    def crash(self):
        """Loses all that was not synced. Call it when nobody uses the disk. Returns {pages, names}:
        how much was lost."""
        return self._ask("crash")

    def torn(self, seed):
        """Like crash(), but a random part of what was not synced has reached the disk."""
        return self._ask(f"torn {seed}")

    def cut(self, torn=None):
        """The power fails now, while programs use the disk. Nothing works until heal(). With a
        seed, a part is torn, also of what is written in the next moments."""
        return self._ask("cut" if torn is None else f"cut {torn}")

    def fail(self, operation, times="always"):
        """The next [times] calls of [operation] fail with EIO: "read", "write", "sync" or
        "name"."""
        self._ask(f"fail {operation} {times}")

    def limit_space(self, size_bytes, hard=False):
        """Leaves this much free. If [hard], a full disk rejects even overwrites."""
        self._ask(f"space {size_bytes}{' hard' if hard else ''}")

    def delay(self, us):
        self._ask(f"delay {us}")

    def stall(self):
        """Writes and syncs hang until heal()."""
        self._ask("stall")

    def lose_syncs(self):
        """Syncs succeed without making anything durable."""
        self._ask("lose 1")

    def keep(self):
        """From now on, removed files are kept in self.kept."""
        self._ask("keep 1")

    def heal(self):
        self._ask("heal")

    def counters(self):
        return self._ask("stat")

    def replace(self, name, source):
        """Durably replaces the directory [name] by [source], which is also a directory."""
        self.remove(name)
        shutil.copytree(source, self.mount / name, copy_function=self._copy)
        for folder, _, _ in os.walk(self.mount, topdown=False):
            sync_directory(folder)

    @staticmethod
    def _copy(source, target):
        with open(source, "rb") as read, open(target, "wb") as write:
            shutil.copyfileobj(read, write)
            write.flush()
            os.fsync(write.fileno())

    def remove(self, name):
        """Durably removes a directory."""
        if (self.mount / name).exists():
            shutil.rmtree(self.mount / name)
            sync_directory(self.mount)

    def close(self):
        self.process.terminate()
        try:
            self.process.wait(5)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()
