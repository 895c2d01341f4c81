"""Faults that are timed to interrupt a membership change. They need the `membership` workload."""

import time

from jepsen.nemesis import crash, partition

DELAY_S = 0.2  # about as long as a change takes


class InChange:
    """A mixin that delays a fault until the next change is under way."""

    def prepare(self):
        if self.running is None or self.running.changes is None:
            return False
        changes = self.running.changes
        changes.begun.clear()
        has_begun = changes.begun.wait(crash.MAX_WAIT_S)
        time.sleep(self.random_between(0, DELAY_S))
        return has_begun


class KillInChange(InChange, crash.KillLeader):
    name = "kill-in-change"


class PowerInChange(InChange, crash.PowerAll):
    name = "power-in-change"


class PartitionInChange(InChange, partition.Halves):
    name = "partition-in-change"


FAULTS = [KillInChange, PowerInChange, PartitionInChange]
