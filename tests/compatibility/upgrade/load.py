"""Clients that keep changing the state while the nodes are upgraded."""

import contextlib
import itertools
import threading

from tests.harness import groups
from tests.harness.cluster import ClusterError

JOB = ("jobs", 0)
SESSION_MS = 1_800_000  # no session ends during a test


def leave_during_a_rebalance(cluster, group):
    """Forms a classic group of three. One member's leave starts a rebalance, and another leaves
    before it ends. Raises an error if the leader changes meanwhile."""
    with contextlib.ExitStack() as stack:
        members = []
        for name in "abc":
            member = groups.Member(
                cluster, group, name, session_ms=SESSION_MS, rebalance_ms=SESSION_MS
            )
            stack.callback(member.close)
            members.append(member.open())
        groups.rebalance(members, [JOB])
        for member in members[:2]:
            response = member.leave()
            if response != (0, [0]):
                raise groups.Rejected(f"{member.name}: LeaveGroup", response)


class Load(threading.Thread):
    """Each round has a rebalance, and then gives a new group an offset of its own. A node that
    draws other ids than the rest would give it to another group. Hold [paused] to stop the rounds.
    """

    def __init__(self, test):
        super().__init__(daemon=True)
        self.test = test
        self.paused = threading.Lock()
        self.ending = threading.Event()
        self.acknowledged = {}  # {group: offset}
        self.fault = None

    def run(self):
        try:
            for number in itertools.count(1):
                if self.ending.wait(0.05):
                    return
                with self.paused:
                    self.run_round(number)
        except Exception as fault:  # stop() raises it in the test's thread
            self.fault = fault

    def run_round(self, number):
        # A restart of the leader may interrupt a rebalance, but must not fail a commit.
        with contextlib.suppress(OSError, ClusterError, groups.Rejected):
            leave_during_a_rebalance(self.test.cluster, f"rebalancing{number}")

        group = f"committing{number}"
        for offset in (0, number):  # the first commit names the group, the second its id
            self.test.assertEqual(self.test.commit(group, {JOB: offset}), {0})
        self.acknowledged[group] = number

    def stop(self):
        self.ending.set()
        self.join()
        if self.fault:
            raise self.fault
