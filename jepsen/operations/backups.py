"""Backups. In the history, a backup is a fetch of each group that lasts as long as the
command, so the checkers of reads find a commit that it lacks or invents. Its state hash is
compared with the nodes' at the same index, which covers the rest of the state.
"""

import itertools

from jepsen import kafka_errors
from jepsen.operations import UNREACHABLE, Operator
from tests.harness.cluster import ClusterError


class Backups(Operator):
    rest_s = 3

    def __init__(self, lab, seed, recorder, groups):
        """[groups]: the names of those whose commits are in the history."""
        self.readers = {group: recorder.process("rosterctl") for group in groups}
        self.paths = (lab.backups / f"{number}.backup" for number in itertools.count(1))
        self.taken = []  # (the number of restores before it, path)
        super().__init__(lab, seed)

    def step(self):
        path = next(self.paths)
        restores = self.lab.restores
        for group, reader in self.readers.items():
            reader.invoke("fetch", {"group": group, "parts": None}, path.name)
        status, text = self.lab.ctl("backup", "create", path)
        if status not in (0, UNREACHABLE):
            raise ClusterError(f"backup create exited with {status}: {text}")
        may_be_of_either_cluster = restores != self.lab.restores
        if status != 0 or may_be_of_either_cluster:
            for reader in self.readers.values():
                reader.complete("fail", {}, path.name, "refused")
            return
        index, state_hash, offsets = self.lab.read_backup(path)
        for group, reader in self.readers.items():
            parts = [[*part, kafka_errors.NONE] for part in offsets.get(group, [])]
            reader.complete("ok", {"parts": parts}, path.name)
        self.lab.observe(path.name, "backup", index=index, hash=state_hash)
        self.taken.append((restores, path))
