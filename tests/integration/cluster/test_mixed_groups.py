"""Members of both protocols in one group [mixed groups], in all orders. The group becomes
server-assigned when the first member of the new protocol joins, and classic again when the last one
has left. Leaders die meanwhile. In either state no partition has two owners, and when nothing
changes any more each has one.
"""

import collections
import itertools
import os
import random
import time

from tests.harness import consumers, groups, http_api, worker_api
from tests.integration.cluster.test_consumer_groups import PARTITIONS, ConsumerGroupsTest

SLOW_S = 0.4  # how long a member works on a partition after it was instructed to stop
EVERY = [("jobs", number) for number in range(PARTITIONS)]


class ClassicWorker(groups.Worker):
    """A classic member with the eager protocol. It keeps a history like the members of the new
    protocol."""

    def __init__(self, member, ids):
        super().__init__(member, EVERY, every_s=0.2)
        self.ids, self.held, self.history = ids, set(), []

    @property
    def name(self):
        return self.member.name

    @property
    def owned(self):
        return self.held

    def _note(self, what, partitions):
        self.history.append((time.monotonic(), what, partitions))

    def give_up(self, what="revoked"):
        if self.held:
            self._note(what, self.held)
        self.held = set()

    def _join_and_sync(self):
        if self.held:
            time.sleep(SLOW_S)
        self.give_up()
        error = super()._join_and_sync()
        if error == 0:
            self.held = {(self.ids[topic], number) for topic, number in self.member.owned}
            self._note("assigned", self.held)
        return error

    def _recover(self, error):
        if error in (groups.UNKNOWN_MEMBER_ID, groups.FENCED_INSTANCE_ID):
            self.give_up("lost")
        super()._recover(error)

    def end(self):
        self.stop()
        self.give_up()
        try:
            self.member.open().leave()
        except OSError:
            pass  # it notified nobody
        self.member.close()


class NewWorker:
    """A member of the new protocol, with the same methods."""

    def __init__(self, test, name):
        self.member = test.join(name, on_revoked=lambda *_: time.sleep(SLOW_S))
        self.runner = test.run_members([self.member])[0]
        self.test = test

    @property
    def owned(self):
        return self.member.owned

    @property
    def is_settled(self):
        return self.member.is_reported()

    def end(self):
        self.runner.stop()
        self.test.runners.remove(self.runner)
        try:
            self.member.leave()
        except OSError:
            pass


class MixedGroups(ConsumerGroupsTest):
    def test_members_of_both_kinds_come_and_go_while_leaders_die(self):
        """Runs for twenty seconds (ROSTER_CHURN_S). ROSTER_SEED is the seed of the random
        choices."""
        seconds = float(os.environ.get("ROSTER_CHURN_S", "20"))
        rng = random.Random(int(os.environ.get("ROSTER_SEED", "1")))
        self.begin()
        self.alive, self.classics, self.kinds = [], [], collections.Counter()
        self.names = itertools.count()
        for _ in range(2):
            self.start_classic()
        actions = [
            self.start_classic,
            self.start_new,
            self.start_new,
            self.end_any,
            self.end_any,
            self.end_new,
            self.kill,
        ]
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            few, many = len(self.alive) < 2, len(self.alive) > 6
            action = rng.choice(actions[:3] if few else actions[3:] if many else actions)
            action(rng)
            self.kinds[self.kind()] += 1
            time.sleep(rng.random() * 2)
        for kind in ("consumer", "classic"):
            self.become(kind)
            self.kinds[kind] += 1
        print(f"\n{next(self.names)} members; seen as {dict(self.kinds)}")
        for worker in self.classics:
            worker.stop()
        self.end_runners()
        self.members += self.classics
        self.finish()

    def start_classic(self, _dice=None):
        member = groups.Member(self.cluster, "g", f"old{next(self.names)}", session_ms=20_000)
        worker = ClassicWorker(member, self.ids)
        self.addCleanup(worker.leaving.set)
        worker.start()
        self.classics.append(worker)
        self.alive.append(worker)

    def start_new(self, _dice=None):
        self.alive.append(NewWorker(self, f"new{next(self.names)}"))

    def end_any(self, rng):
        self.alive.pop(rng.randrange(len(self.alive))).end()

    def end_new(self, _dice=None):
        """When the last member of the new protocol leaves, the group becomes classic again."""
        for worker in [w for w in self.alive if isinstance(w, NewWorker)]:
            self.alive.remove(worker)
            worker.end()

    def kill(self, _dice):
        leader = self.cluster.wait_leader()
        self.cluster.kill(leader)
        self.cluster.restart(leader)

    def kind(self):
        """Returns the kind of the group, which may change right after the response."""

        def describe(client):
            row = client.describe("g")[0]
            return row["error"], row

        error, _ = self.operator.request(describe)
        return {0: "consumer", consumers.GROUP_ID_NOT_FOUND: "classic"}[error]

    def become(self, kind):
        """Waits until nothing changes in a group with members of this kind. Each partition then has
        one owner."""
        if kind == "classic":
            self.end_new()
        if not any(isinstance(worker, ClassicWorker) for worker in self.alive):
            self.start_classic()
        if kind == "consumer":
            self.start_new()
        self.wait(
            lambda: all(w.is_settled for w in self.alive) and self.owners() == [1] * PARTITIONS,
            40,
            f"not settled as {kind}: "
            + str([(type(w).__name__, len(w.owned)) for w in self.alive]),
        )

    def owners(self):
        found = collections.Counter(p for worker in self.alive for p in worker.owned)
        return [found[partition] for partition in sorted(found)]


class DisabledMigration(worker_api.Case):
    def test_classic_members_can_rejoin_a_group_that_has_stayed_server_assigned(self):
        cluster = self.begin()
        member = self.member(cluster, "g", "m", session_ms=600_000)
        groups.rebalance([member], [("jobs", number) for number in range(4)])
        port = cluster.admin_ports[1]
        response = http_api.send(port, "PATCH", "/v1/groups/g/settings", {"max_shards": 4})
        self.assertLess(response.status, 300, response)

        cluster.reconfigure({"group.consumer.migration.policy": "disabled"})
        cluster.kill(1)
        cluster.start()
        member.close()
        member.open()

        def rejoin():
            member.join_begin()
            return member.join_end()

        error = self.wait(rejoin, 20, "no join", accept=lambda error: error not in groups.RETRIABLE)
        self.assertEqual(error, 0)
