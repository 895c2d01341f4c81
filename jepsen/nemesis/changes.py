"""Faults that are timed to interrupt a membership change. They need the `membership` workload."""

import time

from jepsen.nemesis import crash, partition

DELAY_S = 0.2  # about as long as a change takes


class InChange:
    def prepare(self):
        changes = self.running and self.running.changes
        if not changes:
            return False
        changes.begun.clear()
        has_begun = changes.begun.wait(crash.MAX_WAIT_S)
        time.sleep(self.between(0, DELAY_S))
        return has_begun


class KillInChange(InChange, crash.KillLeader):
    name = "kill-in-change"


class PowerInChange(InChange, crash.PowerAll):
    name = "power-in-change"


class PartitionInChange(InChange, partition.Halves):
    name = "partition-in-change"


FAULTS = [KillInChange, PowerInChange, PartitionInChange]
