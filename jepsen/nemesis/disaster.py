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
        if self.running is None or self.running.backups is None:
            return False
        paths = self.files(self.running.backups.taken)
        if not paths:
            return False
        self.path = self.rng.choice(paths)
        return True

    def begin(self):
        lost = self.lost()
        for i in lost:
            self.lab.kill(i)
        for i in lost:
            self.lab.wipe(i)
        self.lab.watch.request_states()  # puts the survivors' indexes into the history
        return {
            "targets": list(self.lab.nodes),
            "lost": self.names(lost),
            "file": self.path.name,
            "explains": [r"fatal message="],
        }

    def end(self):
        """Restores the cluster. The command prints the new cluster's id, and then waits for empty
        nodes with that id."""
        process, cluster_id = self.begin_command()
        for i in self.lab.ids:
            self.lab.kill(i)
        time.sleep(fleet.SESSION_S)  # the old leases expire
        self.record()
        self.lab.renew(cluster_id)
        for i in self.lab.ids:
            self.lab.run(i)
        interrupted = []
        if self.rng.random() < 0.5:
            interrupted = self.interrupt()
        _, error = process.communicate()
        status = process.returncode
        if interrupted:
            status, error = self.repeat()
        if status != 0:
            raise ClusterError(f"the restore exited with {status}: {' '.join(error.split())}")
        return {"cluster_id": cluster_id, "interrupted": self.names(interrupted)}

    def recover(self):
        self.lab.recovery.wait_whole()

    def begin_command(self):
        """Returns the running command and the id that it has printed. A recovery is rejected until
        the survivors have noticed the loss."""
        last_line = ""

        def attempt():
            nonlocal last_line
            process = self.lab.begin_ctl(*self.command, self.path, timeout_s=WAIT_S)
            for line in process.stderr:
                last_line = line
                if match := CLUSTER_ID.match(line):
                    return process, match[1]
            process.communicate()
            return None

        return timing.wait_until(
            attempt,
            WAIT_S,
            lambda: f"{' '.join(self.command)} prints no cluster id: {last_line}",
            interval_s=RETRY_S,
            factor=1,
            error=ClusterError,
        )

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
        """Some nodes lose power, and start again. Returns their ids."""
        time.sleep(self.random_between(0, 1.5))
        victims = self.victims(self.rng.randint(1, len(self.lab.ids)))
        self.lab.power_off(victims, self.rng)
        for i in victims:
            self.lab.run(i)
        return victims

    def repeat(self):
        """Runs the restore again. Returns its exit status and its standard error."""
        process = self.lab.begin_ctl("backup", "restore", self.path, timeout_s=WAIT_S)
        _, error = process.communicate()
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
    """The cluster is recovered from the logs of the remaining minority."""

    name = "lose-majority"
    command = ("cluster", "recover")

    def files(self, taken):
        return [self.lab.backups / f"recovered-{self.lab.restores}.backup"]

    def lost(self):
        lost = self.victims(self.majority_size())
        self.survivors = [i for i in self.lab.ids if i not in lost]
        return lost


FAULTS = [LoseCluster, RollBack, LoseMajority]
