"""Losses that end with a restore, as docs/operations/backup.md describes it. All clients keep
running. These faults need the `backups` workload, which takes the backups.
"""

import re
import time

from jepsen import fleet
from jepsen.nemesis.base import DISK, NODES, Fault
from tests.harness import timing
from tests.harness.cluster import ClusterError

CLUSTER_ID = re.compile(r"\s+cluster\.id=(\S+)")
WAIT_S = 30 * timing.TIMEOUT_FACTOR
RETRY_S = 0.5


class Disaster(Fault):
    """In half of the cases some of the new nodes lose power during the restore."""

    claims = frozenset({NODES, DISK})
    majority = False
    seconds = (1, 3)
    command = ("backup", "restore")
    survivors = ()  # ids of the nodes from whose logs the file is made

    def files(self, taken):
        """The paths to choose from. [taken]: see Backups."""
        raise NotImplementedError

    def lost(self):
        """The nodes that lose their data."""
        raise NotImplementedError

    def prepare(self):
        backups = self.running and self.running.backups
        paths = self.files(backups.taken) if backups else []
        self.path = self.rng.choice(paths) if paths else None
        return bool(paths)

    def begin(self):
        lost = self.lost()
        for i in lost:
            self.lab.kill(i)
        for i in lost:
            self.lab.wipe(i)
        self.lab.watch.ask()  # puts the survivors' indexes into the history
        return {
            "targets": list(self.lab.nodes),
            "lost": self.names(lost),
            "file": self.path.name,
            "explains": [r"fatal message="],
        }

    def end(self):
        process, cluster_id = self.begin_command()
        for i in self.lab.ids:
            self.lab.kill(i)
        time.sleep(fleet.SESSION_S)  # the old leases expire
        self.record()
        self.lab.renew(cluster_id)
        for i in self.lab.ids:
            self.lab.run(i)
        interrupted = self.interrupt() if self.rng.random() < 0.5 else []
        error = process.communicate()[1]
        status, error = self.repeat() if interrupted else (process.returncode, error)
        if status != 0:
            raise ClusterError(f"the restore exited with {status}: {' '.join(error.split())}")
        return {"cluster_id": cluster_id, "interrupted": self.names(interrupted)}

    def recover(self):
        self.lab.wait_whole()

    def begin_command(self):
        """Returns the running command and the id that it has printed. A recovery is rejected until
        the survivors have noticed the loss."""
        deadline, line = time.monotonic() + WAIT_S, ""
        while time.monotonic() < deadline:
            process = self.lab.begin_ctl(*self.command, self.path, timeout_s=WAIT_S)
            for line in process.stderr:
                if found := CLUSTER_ID.match(line):
                    return process, found[1]
            process.communicate()
            time.sleep(RETRY_S)
        raise ClusterError(f"{' '.join(self.command)} prints no cluster id: {line}")

    def record(self):
        """Tells the checkers the state with which the next cluster begins."""
        index, _, offsets = self.lab.read_backup(self.path)
        self.lab.observe(
            self.path.name,
            "restored",
            index=index,
            offsets=offsets,
            survivors=self.names(self.survivors),
        )
        if self.running.fleet is not None:
            self.running.fleet.note_restore(offsets)

    def interrupt(self):
        time.sleep(self.between(0, 1.5))
        some = self.victims(self.rng.randint(1, len(self.lab.ids)))
        self.lab.power_off(some, self.rng)
        for i in some:
            self.lab.run(i)
        return some

    def repeat(self):
        process = self.lab.begin_ctl("backup", "restore", self.path, timeout_s=WAIT_S)
        error = process.communicate()[1]
        return process.returncode, error


class LoseCluster(Disaster):
    """No node is left to tell the restore counter, so the backup must be of the lost cluster."""

    name = "lose-cluster"

    def files(self, taken):
        return [path for restores, path in taken if restores == self.lab.restores]

    def lost(self):
        return self.lab.ids


class RollBack(Disaster):
    """A working cluster goes back to any backup, also one from before an earlier restore."""

    name = "roll-back"

    def files(self, taken):
        return [path for _, path in taken]

    def lost(self):
        return []


class LoseMajority(Disaster):
    name = "lose-majority"
    command = ("cluster", "recover")

    def files(self, taken):
        return [self.lab.backups / f"recovered-{self.lab.restores}.backup"]

    def lost(self):
        lost = self.victims(self.majority_size())
        self.survivors = [i for i in self.lab.ids if i not in lost]
        return lost


FAULTS = [LoseCluster, RollBack, LoseMajority]
