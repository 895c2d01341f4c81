"""Mistakes that the operator's guide warns against. Only a suite of its own has them."""

import shutil
import time

from jepsen.nemesis.base import DISK, NODES, Restarting


class OldCopy(Restarting):
    """A node gets back a copy of its directory that is some seconds old. The others remember what
    the node has acknowledged since, and it has to rejoin: R18 (lost disks)."""

    name = "restore-old-copy"
    claims = frozenset({DISK, NODES})
    seconds = (1, 3)
    age_s = 6

    def prepare(self):
        self.node = self.victim()
        self.copy = self.lab.scratch / f"copy-{self.node}"
        self.lab.kill(self.node)
        shutil.copytree(self.lab.data(self.node), self.copy)
        self.lab.run(self.node)
        self.lab.recovery.wait_back(self.node)
        time.sleep(self.age_s)
        return True

    def begin(self):
        self.target_ids = [self.node]
        self.lab.kill(self.node)
        self.lab.disks[self.node].replace("data", self.copy)
        shutil.rmtree(self.copy)
        return {"targets": self.names(self.target_ids), "age_s": self.age_s}

    def end(self):
        self.lab.run(self.node)


FAULTS = [OldCopy]
