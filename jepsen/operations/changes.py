"""Membership changes and leadership transfers, as docs/operations/nodes.md describes them.

At least three of the lab's nodes are members. The others run as learners, with their old data or
emptied. A change is repeated until it succeeds, since a fault may interrupt it or be a reason to
reject it. At the end all nodes are members again.
"""

import json
import threading
import time

from jepsen.lab.lab import ADMIN_PORT
from jepsen.operations import REJECTED, UNKNOWN, UNREACHABLE, Operator
from tests.harness import timing
from tests.harness.cluster import ClusterError

MEMBERS_MIN = 3
WAIT_S = 60 + 10 * timing.TIMEOUT_FACTOR  # far longer than any fault lasts
RETRY_S = 0.3


class Changes(Operator):
    rest_s = 4

    def __init__(self, lab, seed):
        self.members = set(lab.ids)
        self.remaining = []  # the changes that have not come yet in this round
        self.begun = threading.Event()  # set whenever a change starts; faults clear it
        super().__init__(lab, seed)

    def step(self):
        """Each kind of change comes once before any comes twice."""
        if not self.remaining:
            self.remaining = [
                self.remove,
                self.add,
                self.replace,
                self.replace_machine,
                self.transfer,
            ]
            self.rng.shuffle(self.remaining)
        change = self.remaining.pop()
        # Another change may have to make this one possible.
        if change in (self.add, self.replace) and not self.learners():
            self.remove()
        if change == self.remove and len(self.members) == MEMBERS_MIN:
            self.add()
        change()

    def conclude(self):
        if learners := self.learners():
            self.command("add", added=learners)
        self.wait_voters()

    def learners(self):
        """The ids of the nodes that are no members, in random order."""
        others = sorted(set(self.lab.ids) - self.members)
        return self.rng.sample(others, len(others))

    def victims(self, count):
        """This many members, with the leader in at least half of the cases."""
        order = self.rng.sample(sorted(self.members), len(self.members))
        if self.rng.random() < 0.5:
            order.sort(key=lambda i: i != self.lab.watch.last_leader)  # moves it to the front
        return order[:count]

    # The changes

    def remove(self):
        count = self.rng.randint(1, len(self.members) - MEMBERS_MIN)
        self.command("remove", removed=self.victims(count))

    def add(self):
        self.command("add", added=self.learners()[: self.rng.randint(1, 2)])

    def replace(self):
        self.command("replace", removed=self.victims(1), added=self.learners()[:1])

    def replace_machine(self):
        """A member keeps its id and loses its data, which only one at a time may do."""
        self.wait_voters()
        replaced = self.victims(1)
        self.lab.wipe(*replaced)
        self.command("replace", removed=replaced, added=replaced)

    def transfer(self):
        """Is not repeated: waiting for a faulty node would keep all changes out of the fault."""
        follower = self.rng.choice(sorted(self.members - {self.lab.watch.last_leader}))
        status, _ = self.lab.ctl("cluster", "transfer", follower)
        if status == 0:
            self.lab.observe(self.lab.names[follower], "transferred")

    def command(self, verb, removed=(), added=()):
        """Runs `rosterctl cluster VERB` until it succeeds, and records the change."""
        words = ["cluster", verb, *map(str, (*removed, *added))]
        began = time.monotonic_ns()
        leader = self.lab.watch.last_leader
        self.begun.set()
        result, errors = self.repeat(words)
        self.lab.observe(
            None,
            "changed",
            command=" ".join(words),
            began=began,
            leader=leader,
            errors=errors,
            removed=removed,
            added=added,
            members=[int(node.split("@")[0]) for node in result["cluster_nodes"].split(",")],
        )
        self.members = self.members.difference(removed).union(added)
        for i in removed:
            if i not in added and self.rng.random() < 0.5:  # the cluster must not need it any more
                self.lab.wipe(i)

    def repeat(self, words):
        """Returns the command's JSON, and the different errors of the attempts that failed."""
        errors = []

        def attempt():
            status, text = self.lab.ctl(*words, "-o", "json")
            if status == 0:
                return json.loads(text), sorted(set(errors))
            if status not in (REJECTED, UNREACHABLE, UNKNOWN):
                raise ClusterError(f"{' '.join(words)} exited with {status}: {text}")
            errors.append(text)
            return None

        return timing.wait_until(
            attempt,
            WAIT_S,
            lambda: f"{' '.join(words)} still fails: {errors[-1]}",
            interval_s=RETRY_S,
            factor=1,
            error=ClusterError,
        )

    def voters(self):
        """The ids of the nodes that the leader sees vote, or None if it does not respond."""
        leader = self.lab.names[self.lab.watch.last_leader]
        status, view = self.lab.http(leader, ADMIN_PORT, "GET", "cluster")
        if status != 200:
            return None
        return {node["id"] for node in view["nodes"] if node["may_vote"]}

    def wait_voters(self):
        """Waits until the leader sees exactly the members vote."""
        timing.wait_until(
            lambda: self.voters() == self.members,
            WAIT_S,
            lambda: f"the voters are not {sorted(self.members)}: {self.voters()}",
            interval_s=RETRY_S,
            factor=1,
            error=ClusterError,
        )
