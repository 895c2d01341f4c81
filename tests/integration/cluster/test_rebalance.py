"""Rebalances in real time on one node: what they cost the members of a group when some come, go or
fall silent [leave ends the wait] [no stuck sync] [many joins] [scale down] [member removal]
[empty groups] [rolling restart]. tests/scenarios has the exact sequences.
"""

import contextlib
import itertools
import socket
import threading
import time

from tests.harness import base, groups, timing


class Rebalance(base.ClusterTest):
    def setUp(self):
        super().setUp()
        self.cluster = self.start(1)
        self.cluster.create_topic("jobs", 20)
        self.operator = groups.connect(self.cluster, 1)
        self.addCleanup(self.operator.socket.close)

    def many_members(self, count, group="g", **join):
        return [self.member(self.cluster, group, f"m{n}", **join) for n in range(count)]

    def state(self, group="g"):
        return self.operator.describe_group(group)[1]

    def test_leave_of_the_last_missing_member_ends_the_wait(self):
        """[leave ends the wait] In a rebalance all members but one have joined again, and that one
        leaves. The others get responses at once, and not after the rebalance timeout of 30 s."""
        members = self.many_members(3, session_ms=30_000, rebalance_ms=30_000)
        groups.rebalance(members, [("jobs", n) for n in range(3)])
        leader = next(m for m in members if m.is_leader())
        missing, other = [m for m in members if m is not leader]
        leader.join_begin()
        self.wait(lambda: other.send_heartbeat() == groups.REBALANCE_IN_PROGRESS, 2, "no rebalance")
        other.join_begin()
        self.wait_delayed(self.cluster, 1, 2)
        began = time.monotonic()
        self.assertEqual(missing.leave(), (0, [0]))
        self.assertEqual((leader.join_end(), other.join_end()), (0, 0))
        timing.at_most(
            self, "responses to the others after the leave", time.monotonic() - began, 0.5
        )
        self.assertEqual(groups.assign([leader, other], [("jobs", 0)]), 2)

    def test_a_sync_that_never_comes_costs_the_silent_member_only(self):
        """[no stuck sync] A member does not send its SyncGroup. At the deadline it is removed, and
        the others settle without help."""
        members = self.many_members(3, session_ms=30_000, rebalance_ms=3000)
        for member in members:
            member.obtain_id()
        groups.rejoin(members)
        for member in members:
            self.assertEqual(member.join_end(), 0)
        silent = next(m for m in members if not m.is_leader())
        rest = [m for m in members if m is not silent]
        for member in rest:
            member.sync_begin(
                groups.assignments_of(members, [("jobs", 0)]) if member.is_leader() else None
            )
        for member in rest:
            self.assertEqual(member.sync_end(), 0)
        # The others have what the leader assigned, until the deadline starts another rebalance.
        self.wait(
            lambda: rest[0].send_heartbeat() == groups.REBALANCE_IN_PROGRESS,
            5,
            "nobody was removed",
        )
        self.assertEqual(silent.send_heartbeat(), groups.UNKNOWN_MEMBER_ID)
        self.assertEqual(groups.rebalance(rest, [("jobs", 0)]), 2)
        self.assertEqual(self.state(), "Stable")

    def test_members_that_churn_are_held_back(self):
        """Two members join repeatedly with other metadata, and never send a SyncGroup. One of
        them leads the group at first. A third member gets its partitions all the same."""
        churners = self.many_members(2, session_ms=60_000, rebalance_ms=60_000)
        groups.rebalance(churners, [])
        worker = groups.Worker(
            self.member(self.cluster, "g", "worker", session_ms=60_000),
            [("jobs", n) for n in range(20)],
            every_s=0.01,
        )

        def churn(member):
            with contextlib.suppress(OSError):
                for n in itertools.count():
                    member.join_options["protocols"] = [("range", groups.subscription([f"t{n}"]))]
                    member.join_begin()
                    member.join_end()

        began = time.monotonic()
        threads = [threading.Thread(target=churn, args=(m,), daemon=True) for m in churners]
        for thread in [worker, *threads]:
            thread.start()
        self.wait(lambda: worker.is_settled and worker.member.owned, 20, "the worker got nothing")
        for member in churners:
            self.wait(
                lambda: (
                    f"rebalance_storm group=g member={member.id} " in base.log_text(self.cluster, 1)
                ),
                20,
                f"{member.name} was not named",
            )
        worker.stop()
        for member, thread in zip(churners, threads):
            member.client.socket.shutdown(socket.SHUT_RDWR)
            thread.join()
        # Each churner has ten rebalances, and then at most one a second. A slow machine has fewer.
        # The brake does not count the second round that may follow an assignment, since cooperative
        # members need it.
        counted = churners[0].generation - len(worker.generations)
        self.assertLessEqual(counted, 3 + 2 * (10 + time.monotonic() - began))

    def test_twenty_joins_cost_two_generations(self):
        """[many joins] Twenty members start within two seconds, in an empty group and in a group
        with one member. They send a heartbeat every two seconds; the clients' default is three."""
        for founders in (0, 1):
            with self.subTest(founders=founders):
                members = self.many_members(
                    founders + 20, f"g{founders}", session_ms=30_000, rebalance_ms=30_000
                )
                workers = [
                    groups.Worker(m, [("jobs", n) for n in range(20)], every_s=2.0) for m in members
                ]
                for worker in workers[:founders]:
                    worker.start()
                    self.wait(lambda: workers[0].is_settled, 5, "the founder is not settled")
                # A stall spreads the joins over more than two seconds, or leaves a gap in them.
                # The node waits for members that have their ids, however late they come.
                if not timing.CHECKS_TIMES:
                    for member in members[founders:]:
                        member.obtain_id()
                for worker in workers[founders:]:
                    worker.start()
                    time.sleep(0.09)
                self.wait(lambda: self.is_common(workers), 15, "no common generation")
                generation = members[0].generation
                for worker in workers:
                    worker.leaving.set()
                for worker in workers:
                    worker.stop()
                print(
                    f"\ntwenty joins, {founders} there before: {generation - founders} generations"
                )
                self.assertLessEqual(generation - founders, 2)

    @staticmethod
    def is_common(workers):
        return (
            all(w.is_settled for w in workers) and len({w.member.generation for w in workers}) == 1
        )

    def test_scale_down_is_one_generation_and_no_interruption(self):
        """[scale down] One of ten members leaves, which takes one generation. Until it begins, the
        nine others commit what they own. Afterwards each owns what the assignment says, which
        includes all that it had."""
        members = self.many_members(10, session_ms=30_000)
        partitions = [("jobs", n) for n in range(20)]
        self.assertEqual(groups.rebalance(members, partitions), 1)
        kept = {m.id: set(m.owned) for m in members[:9]}
        freed = sorted(members[9].owned)
        self.assertEqual(members[9].leave(), (0, [0]))
        rest = members[:9]
        for member in rest:
            self.assertEqual(member.send_heartbeat(), groups.REBALANCE_IN_PROGRESS)
            where = min(member.owned)
            self.assertEqual(member.commit({where: 5}), {where: 0})
        for member in rest:
            member.join_begin()
        for member in rest:
            self.assertEqual(member.join_end(), 0)
        self.assertEqual({m.generation for m in rest}, {2})
        for member in rest:
            assignments = {who: sorted(owned) for who, owned in kept.items()}
            assignments[rest[0].id] += freed
            member.sync_begin(assignments if member.is_leader() else None)
        for member in rest:
            self.assertEqual(member.sync_end(), 0)
            self.assertLessEqual(kept[member.id], member.owned)
            self.assertEqual(member.send_heartbeat(), 0)

    def test_an_operator_removes_members(self):
        """[member removal] LeaveGroup removes a static member by its instance id or its member id,
        and a dynamic one by its member id. The response has a result for each."""
        static = [self.member(self.cluster, "g", f"s{n}", instance=f"i{n}") for n in range(2)]
        dynamic = self.many_members(2, session_ms=30_000)
        groups.rebalance(static + dynamic, [("jobs", 0)])
        error, errors = self.operator.leave(
            "g",
            [
                ("", "i0"),
                (static[1].id, "i1"),
                (dynamic[0].id, None),
                ("", "nobody"),
                ("nobody", None),
            ],
        )
        self.assertEqual(error, 0)
        self.assertEqual(errors, [0, 0, 0, groups.UNKNOWN_MEMBER_ID, groups.UNKNOWN_MEMBER_ID])
        self.assertEqual(
            [m["member_id"] for m in self.operator.describe_group("g")[3]], [dynamic[1].id]
        )
        self.assertEqual(static[0].send_heartbeat(), groups.UNKNOWN_MEMBER_ID)

    def test_empty_groups_are_listed_and_deleted(self):
        """[empty groups] Groups without members are listed and can be deleted, with and without
        offsets. A group with members cannot."""
        self.operator.commit("offsets", {("jobs", 0): 1})
        for name in ("emptied", "busy"):
            member = self.member(self.cluster, name, name)
            groups.rebalance([member], [("jobs", 0)])
            if name == "emptied":
                self.assertEqual(member.leave(), (0, [0]))
        self.assertEqual(
            self.operator.list_groups(),
            (0, {"offsets": "", "emptied": "consumer", "busy": "consumer"}),
        )
        self.assertEqual(
            self.operator.delete_groups(["offsets", "emptied", "busy", "none"]),
            {"offsets": 0, "emptied": 0, "busy": 68, "none": 69},
        )
        self.assertEqual(self.operator.list_groups(), (0, {"busy": "consumer"}))
        self.assertEqual(self.operator.fetch("offsets"), (0, {}))

    def test_rolling_restart_of_static_members(self):
        """[rolling restart] Ten static members restart one after the other. There is no new
        generation, and no partition moves."""
        members = [
            self.member(self.cluster, "g", f"s{n}", instance=f"i{n}", session_ms=30_000)
            for n in range(10)
        ]
        partitions = [("jobs", n) for n in range(20)]
        self.assertEqual(self.form_static(members, partitions), 1)
        owned = {m.instance: m.owned for m in members}
        for member in members:
            member.open()
            member.id = ""
            member.join_begin()
            self.assertEqual(member.join_end(), 0)
            member.sync_begin()
            self.assertEqual(member.sync_end(), 0)
            self.assertEqual((member.generation, member.owned), (1, owned[member.instance]))
        for member in members:
            self.assertEqual(member.send_heartbeat(), 0)
        self.assertEqual(self.state(), "Stable")
