"""A lab that an operator manages with rosterctl, on threads of its own and while faults happen
(../operations).
"""

import json
import random
import subprocess
import threading

from jepsen.lab.lab import Lab
from tests.harness.cluster import ClusterError


class ManagedLab(Lab):
    def __init__(self, *args, **kwargs):
        super().__init__(*args, **kwargs)
        # Keeps faults from stopping or starting a node while its disk is being emptied.
        self.machines_lock = threading.RLock()
        self.restores = 0  # rises after a restore is in the history, before the nodes start
        self.backups = self.out / "backups"
        self.backups.mkdir()

    def run(self, i):
        with self.machines_lock:
            super().run(i)

    def kill(self, *args):
        with self.machines_lock:
            return super().kill(*args)

    def power_off(self, *args):
        with self.machines_lock:
            return super().power_off(*args)

    def wipe(self, i):
        """Restarts a node with an empty data directory. One that was down stays down."""
        with self.machines_lock:
            was_up = i in self.supervisor.should_run
            self.kill(i)
            self.disks[i].remove("data")
            if was_up:
                self.run(i)

    def renew(self, cluster_id):
        """Empties the stopped nodes, and makes them those of a restored cluster."""
        self.reconfigure({"cluster.id": cluster_id})
        for disk in self.disks.values():
            disk.remove("data")
            for path in disk.kept.iterdir():
                path.unlink()
        self.restores += 1

    def begin_ctl(self, *words, timeout_s=3):
        """Starts rosterctl with all nodes in random order, and returns the process. No partition
        applies to it, so it also asks a leader that is cut off."""
        nodes = ",".join(random.sample(list(self.nodes), len(self.nodes)))
        return subprocess.Popen(
            [self.programs.rosterctl, "-b", nodes, f"--timeout={timeout_s}s", *map(str, words)],
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        )

    def ctl(self, *words):
        """Returns rosterctl's exit status, and its output or, after a failure, its error."""
        process = self.begin_ctl(*words)
        output, error = process.communicate()
        text = output if process.returncode == 0 else error
        return process.returncode, text.strip()

    def read_backup(self, path):
        """Verifies a backup. Returns its index, its state hash, and {group: [[topic, partition,
        offset, leader epoch, metadata]...]}. Raises ClusterError if it is invalid."""
        status, text = self.ctl("backup", "verify", path)
        dump = subprocess.run(
            [self.programs.logdump, "--backup"],
            input=path.read_bytes(),
            capture_output=True,
            check=False,
        )
        if status or dump.returncode:
            raise ClusterError(f"{path.name} is invalid: {dump.stderr.decode().strip() or text}")
        *rows, end = map(json.loads, dump.stdout.splitlines())
        offsets = {}
        for row in rows:
            if row["row"] != "offsets":
                continue
            topic = row["body"]["topic_name"]
            of_group = offsets.setdefault(row["group"], [])
            for stored in row["body"]["offsets"]:
                partition, offset = stored["partition"], stored["offset"]
                leader_epoch, metadata = stored["leader_epoch"], stored["metadata"]
                of_group.append([topic, partition, offset, leader_epoch, metadata])
        return end["index"], end["hash"], offsets
