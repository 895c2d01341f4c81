"""Server-assigned groups (KIP-848) on real nodes. Members join, hand partitions over, leave and
come back, while leaders and whole clusters die. The members' histories are checked
(harness/consumers.py): no partition has two owners, and epochs and owner epochs never go back.
Another test puts classic members into such a group [group upgrade].
"""

import itertools
import os
import random
import signal
import socket
import threading
import time

from tests.harness import base, consumers, groups, timing

PARTITIONS = 12

SETTINGS = {
    "group.consumer.session.timeout.ms": 6000,
    "group.consumer.min.session.timeout.ms": 1200,
    "group.consumer.heartbeat.interval.ms": 500,
    "group.consumer.min.heartbeat.interval.ms": 100,
}


class ConsumerGroupsTest(base.ClusterTest):
    def begin(self, nodes=3, **settings):
        self.cluster = self.start(nodes, {**SETTINGS, **settings})
        self.cluster.create_topic("jobs", PARTITIONS)
        self.members, self.runners = [], []
        self.operator = groups.Coordinator(self.cluster, "operator", consumers.Client)
        self.addCleanup(self.operator.close)
        self.ids = self.operator.request(lambda c: (0, c.topic_ids(["jobs"])))[1]

    def join(self, name, **kwargs):
        member = consumers.Member(self.cluster, "g", name, asks_owner_epochs=True, **kwargs)
        self.addCleanup(member.close)
        self.members.append(member)
        return member

    def run_members(self, members):
        """Runs each member in a thread until the test ends."""
        found = [consumers.Runner(member) for member in members]
        for runner in found:
            self.addCleanup(runner.ending.set)
            runner.start()
        self.runners += found
        return found

    def end_runners(self):
        for runner in self.runners:
            runner.stop()

    def described(self):
        def describe(client):
            group = client.describe("g")[0]
            return group["error"], group

        error, group = self.operator.request(describe)
        self.assertEqual(error, 0)
        return group

    def numbers(self, members):
        """Returns {partition: owner epoch} of all partitions that the members hold."""
        return {
            partition: member.numbers[partition] for member in members for partition in member.owned
        }

    def named(self, partitions):
        names = {found: name for name, found in self.ids.items()}
        return {(names[topic], number) for topic, number in partitions}

    def finish(self):
        """Checks the histories of all members, and that the nodes agree."""
        consumers.evaluate(self.members)
        hashes = {found for _, found in base.settled(self.cluster).values()}
        self.assertEqual(len(hashes), 1)

    def wait_settled(self, members, count=PARTITIONS, timeout_s=20):
        def check():
            for runner in self.runners:
                if runner.fault:
                    raise runner.fault
            return consumers.is_settled(members, count)

        self.wait(
            check,
            timeout_s,
            "not settled: " + str({m.name: (m.epoch, len(m.owned)) for m in members}),
        )


class ConsumerGroups(ConsumerGroupsTest):
    def test_a_join_whose_connection_closes_holds_nothing(self):
        """The node stalls until the connection is closed, so it cannot respond before."""
        self.begin(1, **{"group.consumer.session.timeout.ms": 60000})
        self.cluster.kill(1, signal.SIGSTOP)
        with consumers.Client("127.0.0.1", self.cluster.ports[1]) as client:
            client.consumer_heartbeat_begin(
                "g", "gone", 0, rebalance_ms=60000, names=["jobs"], owned=set()
            )
            client.socket.shutdown(socket.SHUT_WR)
            self.cluster.kill(1, signal.SIGCONT)
            client.socket.settimeout(60)
            self.assertEqual(client.socket.recv(1), b"")
        consumers.settle([self.join("m")], PARTITIONS)

    def test_join_hand_over_and_leave(self):
        self.begin()
        one, two, three = (self.join(f"m{n}") for n in range(3))
        consumers.settle([one], PARTITIONS)
        first = one.epoch
        self.assertGreater(first, 0)
        consumers.settle([one, two], PARTITIONS)
        consumers.settle([one, two, three], PARTITIONS)
        self.assertGreater(one.epoch, first)
        group = self.described()
        self.assertEqual(
            (group["state"], group["epoch"], group["assignment_epoch"]),
            ("Stable", one.epoch, one.epoch),
        )
        for row in group["members"]:
            member = next(m for m in (one, two, three) if m.id == row["member_id"])
            self.assertEqual(
                (row["epoch"], row["type"], row["names"], row["client_id"]),
                (member.epoch, 1, ["jobs"], member.name),
            )
            self.assertEqual(row["assigned"], self.named(member.owned))
            self.assertEqual(row["target"], row["assigned"])
        kept = set(one.owned)
        self.assertEqual(two.leave(), 0)
        consumers.settle([one, three], PARTITIONS)
        self.assertLessEqual(kept, one.owned, "nobody gives up what it may keep")
        for member in (one, three):
            self.assertEqual(member.leave(), 0)
        group = self.described()
        self.assertEqual((group["state"], group["members"]), ("Empty", []))
        self.finish()

    def test_commits_are_fenced_by_the_epoch_of_the_owner(self):
        """A commit is accepted if the member owned the partition at the named epoch and owns it
        still (KIP-1251)."""
        self.begin()
        one, two = self.join("m0"), self.join("m1")
        consumers.settle([one], PARTITIONS)
        old = one.epoch
        consumers.settle([one, two], PARTITIONS)
        kept, given = min(one.owned), min(two.owned)
        kept, given = ("jobs", kept[1]), ("jobs", given[1])
        self.assertEqual(one.commit({kept: 1}), {kept: 0})
        self.assertEqual(one.commit({kept: 2}, epoch=old), {kept: 0})
        self.assertEqual(one.commit({given: 3}, epoch=old), {given: consumers.STALE_MEMBER_EPOCH})
        self.assertEqual(
            one.commit({kept: 4}, epoch=one.epoch + 1), {kept: consumers.STALE_MEMBER_EPOCH}
        )
        self.assertEqual(two.commit({given: 5}), {given: 0})
        self.assertEqual(self.operator.request(lambda c: c.fetch("g")), (0, {kept: 2, given: 5}))
        self.finish()

    def test_a_static_member_comes_back(self):
        """A static member that restarts keeps its place. Nobody else notices: no epoch and no owner
        changes."""
        self.begin()
        names = ("i0", "i1", "i2")
        members = [self.join(f"m-{name}", instance=name) for name in names]
        consumers.settle(members, PARTITIONS)
        epoch = self.described()["epoch"]
        owned, numbers = set(members[0].owned), self.numbers(members[1:])
        self.assertEqual(members[0].leave(consumers.LEAVE_FOR_A_WHILE), 0)
        for _ in range(5):
            self.assertEqual([member.send_heartbeat() for member in members[1:]], [0, 0])
            time.sleep(0.1)
        back = self.join("m-back", instance="i0")
        now = [back, *members[1:]]
        consumers.settle(now, PARTITIONS)
        self.assertEqual(back.owned, owned)
        self.assertEqual(self.numbers(members[1:]), numbers)
        self.assertEqual(self.described()["epoch"], epoch)
        self.assertEqual(members[0].send_heartbeat(), consumers.UNRELEASED_INSTANCE_ID)
        self.finish()

    def test_a_silent_member_is_fenced(self):
        self.begin(**{"group.consumer.session.timeout.ms": timing.SESSION_MS})
        silent, other = self.join("m0"), self.join("m1")
        consumers.settle([silent, other], PARTITIONS)
        silent.lose()  # it knows that it must stop working
        epoch, silent.epoch = other.epoch, other.epoch
        consumers.settle([other], PARTITIONS)
        self.assertGreater(other.epoch, epoch)
        self.assertIn(silent.send_heartbeat(), consumers.LOST)
        consumers.settle([silent, other], PARTITIONS)
        self.finish()

    def test_the_leader_dies_in_mid_reconciliation(self):
        """The leader is killed repeatedly while one member has not yet given up partitions for
        which others wait."""
        self.begin()
        may_go = threading.Event()  # until this is set, no member gives anything up
        may_go.set()
        slow = lambda member, partitions: may_go.wait(10)  # noqa: E731
        first = [self.join("m0", on_revoked=slow), self.join("m1", on_revoked=slow)]
        self.run_members(first)
        self.wait_settled(first)
        members = list(first)
        for turn in range(3):
            may_go.clear()
            late = self.join(f"late{turn}", on_revoked=slow)
            members.append(late)
            self.run_members([late])
            self.wait(lambda m=late: m.epoch > 0, 10, "nobody joins")
            time.sleep(0.3)
            leader = self.cluster.wait_leader()
            self.assertFalse(consumers.is_settled(members, PARTITIONS))
            self.cluster.kill(leader)
            may_go.set()
            self.wait_settled(members)
            self.cluster.restart(leader)
        self.end_runners()
        for member in members:
            self.assertEqual(set(member.errors) & set(consumers.LOST), set(), member.name)
        self.finish()

    def test_all_nodes_die(self):
        """After a power loss, the members hold the same partitions with the same ownership
        epochs."""
        self.begin()
        members = [self.join(f"m{n}") for n in range(3)]
        consumers.settle(members, PARTITIONS)
        epoch = self.described()["epoch"]
        owned = [set(member.owned) for member in members]
        numbers = self.numbers(members)
        for node in self.cluster.ids:
            self.cluster.kill(node)
        self.cluster.start()
        for member in members:
            member.reported = None  # sends a full request, and so gets a full response
        consumers.settle(members, PARTITIONS)
        self.assertEqual([set(member.owned) for member in members], owned)
        self.assertEqual(self.numbers(members), numbers)
        self.assertEqual({member.epoch for member in members}, {epoch})
        self.assertEqual(self.described()["epoch"], epoch)
        where = ("jobs", min(members[0].owned)[1])
        self.assertEqual(members[0].commit({where: 9}), {where: 0})
        self.finish()

    def test_old_and_new_members_in_one_group(self):
        """A classic group becomes server-assigned when a member of the new protocol joins, and
        classic again when that member has left. The leader is killed in between. No member is
        fenced."""
        self.begin()
        every = [("jobs", n) for n in range(PARTITIONS)]
        old = [self.member(self.cluster, "g", f"old{n}", session_ms=20_000) for n in range(2)]
        workers = [groups.Worker(member, every, every_s=0.2) for member in old]
        for worker in workers:
            self.addCleanup(worker.leaving.set)
            worker.start()

        def assignments(*wanted):
            return sorted(len(m.owned) for m in old) == list(wanted) and all(
                w.is_settled for w in workers
            )

        self.wait(lambda: assignments(6, 6), 15, "the classic group does not settle")
        new = self.join("new")
        runner = self.run_members([new])[0]
        self.wait(lambda: assignments(4, 4) and len(new.owned) == 4, 20, "not upgraded")
        self.cluster.kill(self.cluster.wait_leader())
        group = self.described()
        self.assertEqual(sorted(row["type"] for row in group["members"]), [0, 0, 1])
        self.assertEqual(set.union(*(m.owned for m in old), self.named(new.owned)), set(every))
        for member in old:
            where = min(member.owned)
            self.assertEqual(
                self.operator.request(lambda c, m=member, w=where: m.commit({w: 3}, c)), {where: 0}
            )
        runner.stop()
        self.runners.remove(runner)
        self.assertEqual(new.leave(), 0)
        self.wait(lambda: assignments(6, 6), 20, "not downgraded")
        self.wait(
            lambda: self.operator.request(lambda c: c.describe_group("g"))[1] == "Stable",
            10,
            "not a stable classic group",
        )
        for worker in workers:
            worker.stop()
            self.assertEqual({e for e in worker.errors if e in (22, 25, 82)}, set())
        self.finish()

    def test_a_regular_expression_finds_new_topics(self):
        self.begin()
        self.cluster.create_topic("logs-a", 2)
        member = self.join("m0", names=[], regex="logs-.*")
        consumers.settle([member], 2)
        epoch = member.epoch
        self.cluster.create_topic("logs-b", 3)
        consumers.settle([member], 5, timeout_s=30)
        self.assertGreater(member.epoch, epoch)
        bad = self.join("m1", names=[], regex="logs-(")
        self.assertEqual(bad.send_heartbeat(), 128)
        self.finish()


class Worker(consumers.Member):
    """Commits what the member holds, with the owner epoch as the offset. Now and then it also
    commits what the member held earlier, under the epoch of that time. No commit may ever
    replace one of a later owner."""

    def __init__(self, *args, rng, **kwargs):
        super().__init__(*args, asks_owner_epochs=True, **kwargs)
        self.rng, self.past = rng, {}
        self.committed, self.rejected = 0, 0

    def send_heartbeat(self):
        error = super().send_heartbeat()
        try:
            if error == 0 and self.owned:
                partition = self.rng.choice(sorted(self.owned))
                self.past[partition] = self.id, self.epoch, self.numbers[partition]
                self.commit_again(partition)
            if self.past and self.rng.random() < 0.2:
                self.commit_again(self.rng.choice(sorted(self.past)))
        except OSError:
            self.coordinator.close()
            self.reported = None
        return error

    def commit_again(self, partition):
        member, epoch, number = self.past[partition]
        errors = self.client().commit_at(
            self.group, member, epoch, {("jobs", partition[1]): number}, self.instance
        )
        if list(errors.values()) == [0]:
            self.committed += 1
        else:
            self.rejected += 1


class Churn(ConsumerGroupsTest):
    def test_members_come_and_go_while_leaders_die(self):
        """For 15 seconds (ROSTER_CHURN_S) members join, leave, fall silent and return, and the
        leader is killed. Then all must settle. ROSTER_SEED is the seed of the random choices."""
        seconds = float(os.environ.get("ROSTER_CHURN_S", "15"))
        rng = random.Random(int(os.environ.get("ROSTER_SEED", "1")))
        self.begin(**{"group.consumer.session.timeout.ms": timing.SESSION_MS})
        alive, latest, names = {}, {}, itertools.count()

        def start(instance=None):
            name = f"w{next(names)}"
            worker = Worker(self.cluster, "g", name, instance=instance, rng=random.Random(name))
            self.members.append(worker)
            alive[name] = self.run_members([worker])[0]

        def end():
            name = rng.choice(sorted(alive))
            runner = alive.pop(name)
            runner.stop()
            self.runners.remove(runner)
            return runner.member

        def leave():
            try:
                end().leave()
            except OSError:
                pass  # it notified nobody

        def move():
            member = end()
            if member.instance is None:
                member.lose()
                return
            try:
                member.leave(consumers.LEAVE_FOR_A_WHILE)
            except OSError:
                pass
            start(member.instance)

        def kill():
            leader = self.cluster.wait_leader()
            self.cluster.kill(leader)
            self.check_offsets(latest)
            self.cluster.restart(leader)

        for n in range(3):
            start(f"i{n}")
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            actions = [start] if len(alive) < 3 else [start, leave, move, move, kill]
            rng.choice(actions if len(alive) < 8 else actions[1:])()
            for _ in range(rng.randrange(8)):
                self.check_offsets(latest)
                time.sleep(0.1)
        members = [runner.member for runner in alive.values()]
        self.wait_settled(members, timeout_s=30)
        self.check_offsets(latest)
        self.end_runners()
        self.speak_after_leaving(*members)
        total = sum(m.committed for m in self.members), sum(m.rejected for m in self.members)
        print(f"\n{len(self.members)} members, {total[0]} commits taken, {total[1]} rejected")
        self.assertGreater(total[0], 0)
        self.finish()

    def speak_after_leaving(self, gone, *others):
        """Commits for a partition that another member owns by now. The random test above may not
        have done this."""
        held = {
            partition: (gone.id, gone.epoch, gone.numbers[partition]) for partition in gone.owned
        }
        self.assertTrue(held)
        self.assertEqual(gone.leave(), 0)
        consumers.settle(others, PARTITIONS)
        taken, rejected, gone.past = gone.committed, gone.rejected, held
        for partition in held:
            gone.commit_again(partition)
        self.assertEqual((gone.committed, gone.rejected), (taken, rejected + len(held)))
        gone.close()

    def check_offsets(self, latest):
        """No commit of an earlier owner replaces one of a later owner."""
        _, offsets = self.operator.request(lambda c: c.fetch("g"), again=(*groups.RETRIABLE, 69))
        for partition, number in offsets.items():
            self.assertGreaterEqual(number, latest.get(partition, 0), partition)
            latest[partition] = number
