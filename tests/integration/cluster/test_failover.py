"""The leader dies. The tests look at members, at clients that commit, and at clients that look for
the coordinator [all members vanish] [fast failover] [failover keeps members]
[commits during failover] [coordinator discovery] [minority down] [failover keeps instance ids]
[coordinator change].
"""

import concurrent.futures
import datetime
import re
import threading
import time

from tests.harness import base, groups, timing

SESSION_S = timing.SESSION_MS / 1000
# The time from the leader's death to the next leader: two election timeouts, and several rounds of
# votes on a busy machine.
ELECTION_S = 2.0


class Heartbeater(threading.Thread):
    """Keeps members alive as their clients would: each member sends a heartbeat to the leader every
    [every_s]. [wrong] collects errors that no member has caused."""

    def __init__(self, cluster, members, every_s=0.3):
        super().__init__(daemon=True)
        self.cluster, self.members, self.every_s = cluster, members, every_s
        self.wrong = []
        self.stopping = threading.Event()

    def run(self):
        with groups.Coordinator(self.cluster) as coordinator:
            while not self.stopping.is_set():
                began = time.monotonic()
                for member in self.members:
                    error = coordinator.request(member.send_heartbeat)
                    if error != 0:
                        self.wrong.append((member.group, member.name, error))
                self.stopping.wait(max(0.0, self.every_s - (time.monotonic() - began)))


class Committer(threading.Thread):
    """Commits for one member, one offset after the other. Like a client, it repeats each commit
    until it is accepted. [slowest_s] is the longest time that a commit took."""

    def __init__(self, cluster, member):
        super().__init__(daemon=True)
        self.cluster, self.member = cluster, member
        self.wrong, self.count, self.slowest_s = [], 0, 0.0
        self.stopping = threading.Event()

    def run(self):
        with groups.Coordinator(self.cluster) as coordinator:
            while not self.stopping.wait(0.01):
                began = time.monotonic()
                self.count += 1
                errors = coordinator.request(
                    lambda c: self.member.commit({("jobs", 0): self.count}, c)
                )
                self.slowest_s = max(self.slowest_s, time.monotonic() - began)
                if groups.error_of(errors) != 0:
                    self.wrong.append(errors)


def group_of(cluster, name, size, partitions, **join):
    """Makes a stable group, and closes the members' connections."""
    members = [groups.Member(cluster, name, f"{name}-{n}", **join).open() for n in range(size)]
    groups.rebalance(members, partitions)
    for member in members:
        member.close()
    return members


def form(cluster, count, size, partitions, **join):
    """Makes many groups at once. One after the other, the first sessions would end on a slow disk
    before the last group stands. Returns {name: members}."""
    names = [f"g{n}" for n in range(count)]
    with concurrent.futures.ThreadPoolExecutor(count) as pool:
        made = pool.map(lambda name: group_of(cluster, name, size, partitions, **join), names)
        return dict(zip(names, made))


def describe(cluster, group):
    """Asks the leader for the group. Returns (error, state, protocol, members)."""
    with groups.Coordinator(cluster) as coordinator:
        return coordinator.request(lambda client: client.describe_group(group))


class Heartbeating(base.ClusterTest):
    def test_nobody_is_evicted(self):
        """[failover keeps members] [commits during failover] [coordinator change] Members send
        heartbeats and commit while the leader dies, twice. No member is removed and no generation
        changes. Members see only the errors that send a client to the new leader, and no commit
        takes longer than the 5 s for which clients retry."""
        cluster = self.start(3)
        cluster.create_topic("jobs", 4)
        many_members = form(
            cluster, 30, 2, [("jobs", n) for n in range(4)], session_ms=timing.SESSION_MS
        )
        everybody = [member for members in many_members.values() for member in members]
        heartbeater, committer = Heartbeater(cluster, everybody), Committer(cluster, everybody[0])
        heartbeater.start()
        committer.start()
        for _ in range(2):
            time.sleep(1.0)
            leader = cluster.wait_leader()
            cluster.kill(leader)
            cluster.wait_leader(other_than=leader)
            # longer than a session: a member whose session was not renewed is gone by now
            time.sleep(SESSION_S + 0.5)
            cluster.restart(leader)
        committer.stopping.set()
        committer.join()
        timing.at_most(self, f"slowest of {committer.count} commits", committer.slowest_s, 5)
        for name, members in many_members.items():
            error, state, _, found = describe(cluster, name)
            self.assertEqual((error, state), (0, "Stable"))
            self.assertEqual({m["member_id"] for m in found}, {m.id for m in members})
        # the old generation is still the current one
        with groups.Coordinator(cluster) as coordinator:
            for member in everybody[:10]:
                errors = coordinator.request(lambda c, m=member: m.commit({("jobs", 0): 1}, c))
                self.assertEqual(errors, {("jobs", 0): 0})
        heartbeater.stopping.set()
        heartbeater.join()
        self.assertEqual(heartbeater.wrong + committer.wrong, [])

    def test_who_is_silent_is_evicted_a_session_after_the_failover(self):
        """[all members vanish] [coordinator change] The new leader gives silent members one full
        session, and no more."""
        cluster = self.start(3)
        cluster.create_topic("jobs", 4)
        group_of(cluster, "g", 3, [("jobs", 0)], session_ms=timing.SESSION_MS)
        leader = cluster.wait_leader()
        killed = time.monotonic()
        cluster.kill(leader)
        cluster.wait_leader(other_than=leader)
        self.assertEqual(describe(cluster, "g")[1], "Stable")
        self.wait(
            lambda: describe(cluster, "g")[1] == "Empty", SESSION_S + 2.5, "the group is not Empty"
        )
        self.assertGreater(time.monotonic() - killed, SESSION_S, "no full session was granted")

    def test_cut_sockets_empty_the_group(self):
        """[all members vanish] All members vanish, from a stable group and in the middle of a
        rebalance. The group is Empty within the session timeout or the rebalance timeout, and one
        tick."""
        cluster = self.start(1)
        cluster.create_topic("jobs", 4)
        group_of(cluster, "stable", 3, [("jobs", 0)], session_ms=timing.SESSION_MS)
        began = time.monotonic()
        members = [
            self.member(cluster, "joining", name, session_ms=timing.SESSION_MS, rebalance_ms=3000)
            for name in "abc"
        ]
        groups.rebalance(members, [("jobs", 0)])
        next(m for m in members if m.is_leader()).join_begin()
        self.wait(
            lambda: describe(cluster, "joining")[1] == "PreparingRebalance", 2, "no rebalance"
        )
        for member in members:
            member.close()
        cut = time.monotonic()
        self.wait(lambda: describe(cluster, "stable")[1] == "Empty", 10, "it is not Empty")
        timing.at_most(self, "a stable group is Empty", time.monotonic() - began, SESSION_S + 1)
        # The member that has joined again is the only member of the next generation, for one
        # session.
        self.wait(lambda: describe(cluster, "joining")[1] == "Empty", 10, "it is not Empty")
        timing.at_most(self, "a joining group is Empty", time.monotonic() - cut, 3 + SESSION_S + 1)


class Rounds(base.ClusterTest):
    """The leader dies in the middle of a rebalance."""

    def kill_leader(self, cluster):
        leader = cluster.wait_leader()
        cluster.kill(leader)
        return cluster.wait_leader(other_than=leader)

    def test_an_id_that_was_handed_out_is_known_to_the_next_leader(self):
        """A client got MEMBER_ID_REQUIRED from the old leader. The new leader accepts its second
        JoinGroup."""
        cluster = self.start(3)
        cluster.create_topic("jobs", 1)
        member = self.member(cluster, "g", "m")
        member.obtain_id()
        member.open(self.kill_leader(cluster))
        self.assertEqual(groups.rebalance([member], [("jobs", 0)]), 1)

    def test_death_between_generation_and_assignment(self):
        """The leader responds to all JoinGroups and dies before it has the assignment. Then the
        generation stays the same, or there is one more."""
        cluster = self.start(3)
        cluster.create_topic("jobs", 2)
        members = [self.member(cluster, "g", name) for name in "ab"]
        for member in members:
            member.obtain_id()
        for member in members:
            member.join_begin()
        for member in members:
            self.assertEqual(member.join_end(), 0)
        self.assertEqual([m.generation for m in members], [1, 1])
        follower = next(m for m in members if not m.is_leader())
        follower.sync_begin()
        following = self.kill_leader(cluster)
        for member in members:
            member.open(following)
            member.sync_begin(
                groups.assignments_of(members, [("jobs", 0), ("jobs", 1)])
                if member.is_leader()
                else None
            )
        errors = [member.sync_end() for member in members]
        if errors != [0, 0]:
            self.assertLessEqual(set(errors), {0, groups.REBALANCE_IN_PROGRESS})
            groups.rebalance(members, [("jobs", 0), ("jobs", 1)])
        self.assertLessEqual(max(m.generation for m in members), 2)
        self.assertEqual(sorted(p for m in members for p in m.owned), [("jobs", 0), ("jobs", 1)])
        for member in members:
            self.assertEqual(member.send_heartbeat(), 0)

    def test_death_while_members_join(self):
        """Calls wait in JoinGroup when the leader dies. The clients repeat them at the next leader,
        and this takes at most one generation more than the rebalance itself."""
        cluster = self.start(3)
        cluster.create_topic("jobs", 3)
        members = [self.member(cluster, "g", name) for name in "abc"]
        groups.rebalance(members, [("jobs", n) for n in range(3)])
        rejoining = next(m for m in members if m.is_leader())
        rejoining.join_begin()
        self.wait_delayed(cluster, cluster.wait_leader(), 1)
        following = self.kill_leader(cluster)
        for member in members:
            member.open(following)
        # The log does not know of the rebalance that was under way, so the old generation is still
        # valid.
        for member in members:
            self.assertEqual(member.send_heartbeat(), 0)
        self.assertLessEqual(groups.rebalance(members, [("jobs", n) for n in range(3)]), 3)

    def test_static_members_survive_exactly(self):
        """[failover keeps instance ids] The next leader has the same map from instance ids to
        members, including a member that was replaced. The members go on, and calls with the
        replaced id are fenced."""
        cluster = self.start(3)
        cluster.create_topic("jobs", 3)
        members = [self.member(cluster, "g", f"m{n}", instance=f"i{n}") for n in range(3)]
        self.form_static(members, [("jobs", n) for n in range(3)])
        old = members[1].id
        members[1].id = ""  # a client that restarts joins without a member id
        members[1].join_begin()
        self.assertEqual(members[1].join_end(), 0)
        self.assertNotEqual(members[1].id, old)
        before = describe(cluster, "g")
        self.kill_leader(cluster)
        with groups.Coordinator(cluster) as coordinator:
            for member in members:
                self.assertEqual(coordinator.request(member.send_heartbeat), 0)
            self.assertEqual(
                coordinator.request(lambda c: c.heartbeat("g", members[1].generation, old, "i1")),
                groups.FENCED_INSTANCE_ID,
            )
        self.assertEqual(describe(cluster, "g"), before)


class Discovery(base.ClusterTest):
    def test_who_coordinates(self):
        """[coordinator discovery] After the leader's death every surviving node responds to
        FindCoordinator. No node names the dead one for longer than an election takes, and none
        names a node that then denies being the leader."""
        cluster = self.start(3)
        leader = cluster.wait_leader()
        cluster.kill(leader)
        died = time.monotonic()
        last_named, denied = {}, {}
        agreed = None
        while time.monotonic() - died < 3 * ELECTION_S * (1 if agreed else timing.TIMEOUT_FACTOR):
            named = {}
            for i in cluster.alive():
                with cluster.connect(i) as connection:
                    error, named[i], _, _ = connection.find_coordinator("g")
                self.assertIn(error, (0, 15))
                if named[i] == leader:
                    last_named[i] = time.monotonic() - died
                elif named[i] > 0 and self.denies(cluster, named[i]):
                    denied[i] = time.monotonic() - died
            if (
                agreed is None
                and len(set(named.values())) == 1
                and leader not in named.values()
                and -1 not in named.values()
            ):
                agreed = time.monotonic() - died
            time.sleep(0.05)
        timing.at_most(
            self, "the dead leader was named", max(last_named.values(), default=0), ELECTION_S
        )
        timing.at_most(
            self,
            "a node was named that denied it",
            max(denied.values(), default=0),
            ELECTION_S + 2 * timing.ELECTION_MS / 1000,
        )
        self.assertIsNotNone(agreed, "the survivors never agreed")

    @staticmethod
    def denies(cluster, node):
        with groups.connect(cluster, node) as client:
            return client.heartbeat("nobody", 1, "nobody") == groups.NOT_COORDINATOR

    def test_all_groups_are_served_without_a_minority(self):
        """[minority down] Two of three nodes serve all groups, and so do three of five."""
        for n, deaths in ((3, 1), (5, 2)):
            with self.subTest(nodes=n):
                cluster = self.start(n)
                cluster.create_topic("jobs", 4)
                names = [f"g{k}" for k in range(20)]
                with groups.Coordinator(cluster) as coordinator:
                    for offset in range(deaths + 1):
                        for name in names:
                            commit = {("jobs", 0): 100 + offset}
                            errors = coordinator.request(lambda c, g=name, o=commit: c.commit(g, o))
                            self.assertEqual(errors, {("jobs", 0): 0})
                            self.assertEqual(
                                coordinator.request(lambda c, g=name: c.fetch(g)), (0, commit)
                            )
                        if offset < deaths:
                            cluster.kill(cluster.wait_leader())
                error, listed = self.list_groups(cluster)
                self.assertEqual(error, 0)
                self.assertLessEqual(set(names), set(listed))
                cluster.stop()

    @staticmethod
    def list_groups(cluster):
        with groups.connect(cluster, cluster.wait_leader()) as client:
            return client.list_groups()


def times_of(cluster, node, event):
    """The time at which the node logged [event], in seconds."""
    found = re.findall(rf"^(\S+)Z \w+ {event}\b", base.log_text(cluster, node), re.M)
    return [datetime.datetime.fromisoformat(text).timestamp() for text in found]


class Failover(base.ClusterTest):
    GROUPS, PARTITIONS, COMMITS = 60, 1000, 2

    def test_ready_however_much_there_is(self):
        """[fast failover] A new leader serves as soon as its barrier is committed, with 60,000
        offsets (and as many overwritten ones in the log) as quickly as with none."""
        took = {}
        for load in (0, self.GROUPS):
            cluster = self.start(3)
            cluster.create_topic("jobs", self.PARTITIONS)
            with groups.Coordinator(cluster) as coordinator:
                for offset in range(self.COMMITS):
                    for n in range(load):
                        rows = {("jobs", p): offset for p in range(self.PARTITIONS)}
                        errors = coordinator.request(lambda c, g=f"g{n}", o=rows: c.commit(g, o))
                        self.assertEqual(groups.error_of(errors), 0)
            base.settled(cluster)
            leader = cluster.wait_leader()
            cluster.kill(leader)
            killed = time.monotonic()
            with groups.Coordinator(cluster) as coordinator:
                errors = coordinator.request(lambda c: c.commit("after", {("jobs", 0): 1}))
                self.assertEqual(errors, {("jobs", 0): 0})
                following = cluster.wait_leader()
            won = times_of(cluster, following, "raftlog_election_won")[-1]
            ready = times_of(cluster, following, "leading")[-1]
            took[load] = ready - won
            if load:
                self.assertEqual(
                    int(base.status(cluster, following)["offsets"]), load * self.PARTITIONS + 1
                )
            print(
                f"\n{load * self.PARTITIONS} offsets: {1000 * took[load]:.0f} ms from election "
                f"to service, {time.monotonic() - killed:.2f} s from the death to a commit"
            )
            cluster.stop()
        timing.at_most(self, "more time with 60,000 offsets", took[self.GROUPS] - took[0], 0.25)
