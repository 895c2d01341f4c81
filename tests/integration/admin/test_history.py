"""The last rebalances of a group, in the admin port's responses and in rosterctl's tables."""

from tests.harness import apis, consumers, groups, http_api, worker_api
from tests.harness.lifecycle import LifecycleTest


def moves(rebalance):
    return {
        partition: (move["from"], move["to"])
        for move in rebalance["moves"]
        for partition in range(move["partition"], move["partition"] + move["count"])
    }


class Classic(http_api.SingleNodeTest):
    def newest(self, group="g"):
        return http_api.get(self.cluster, 1, f"/v1/groups/{group}/history").json["rebalances"][0]

    def test_a_rebalance_is_shown_while_it_waits_and_keeps_its_beginning(self):
        self.begin()
        partitions = [("jobs", p) for p in range(4)]
        a, b = (
            groups.Member(self.cluster, "g", name, session_ms=600_000, rebalance_ms=600_000)
            for name in "ab"
        )
        for member in (a, b):
            self.addCleanup(member.open().close)
        groups.rebalance([a], partitions)
        b.join_begin()
        self.wait(
            lambda: (r := self.newest())["outcome"] == "running" and r["duration_ms"] > 200,
            10,
            "no rebalance waits for a",
        )
        self.assertEqual(self.newest()["waited_for"], {"member": a.id, "shard": None})
        a.join_begin()
        self.assertEqual((a.join_end(), b.join_end()), (0, 0))
        groups.assign([a, b], partitions)
        found = self.newest()
        self.assertEqual((found["epoch"], found["outcome"], found["cause"]), (2, "done", "join"))
        self.assertEqual((found["member"]["member_id"], found["member"]["client_id"]), (b.id, "b"))
        self.assertEqual([phase["phase"] for phase in found["phases"]], ["join", "sync"])
        self.assertEqual(found["waited_for"], {"member": a.id, "shard": None})
        self.assertGreater(found["phases"][0]["duration_ms"], 100)
        self.assertEqual(moves(found), {1: (a.id, b.id), 3: (a.id, b.id)})
        a.leave()
        groups.rebalance([b], partitions)
        self.assertEqual(moves(self.newest()), {0: (a.id, b.id), 2: (a.id, b.id)})
        b.leave()
        found = self.newest()
        self.assertEqual(
            (found["cause"], found["member"]["client_id"], found["member_count_after"]),
            ("leave", "b", 0),
        )

    def test_the_reason_of_a_join_is_kept_up_to_its_limit(self):
        self.begin(partitions=1)
        consumer = consumers.Member(self.cluster, "mixed", "c")
        self.addCleanup(consumer.close)
        consumers.settle([consumer], 1)
        for group, length in ("g", 255), ("h", 256), ("mixed", 256):
            apis.call(
                self.client,
                "JoinGroup",
                8,
                group_id=group,
                group_instance_id="i",
                session_timeout_ms=600_000,
                rebalance_timeout_ms=600_000,
                protocol_type="consumer",
                reason="x" * length,
                protocols=[{"name": "range", "metadata": groups.subscription(["jobs"])}],
            )
            self.assertEqual(self.newest(group)["reason"], "x" * 255, group)


class Workers(worker_api.Case):
    def setUp(self):
        super().setUp()
        self.begin(settings={"group.consumer.assignment.interval.ms": 0}, shards=2)
        self.old = worker_api.Member(self.cluster, name="w0")
        self.settle([self.old], [2])

    def history(self, query=""):
        return http_api.get(self.cluster, 1, "/v1/groups/g/history" + query).json["rebalances"]

    def test_it_names_who_is_awaited_also_after_a_release_or_a_removal(self):
        for releases in True, False:
            new = worker_api.Member(self.cluster)
            new.send_heartbeat()
            self.wait(lambda: self.old.send_heartbeat().get("release"), 10, "nothing to release")
            awaited = {"member": "w0", "shard": min(self.old.release)}
            self.assertEqual(self.history()[0]["waited_for"], awaited)
            if releases:
                self.settle([self.old, new], [1, 1])
                new.leave()
                self.settle([self.old], [2])
            else:
                self.old.leave()
            self.assertEqual(self.history()[1]["waited_for"], awaited)

    def test_a_deploy_is_kept_and_lists_each_leave_once(self):
        old, expected = self.old, [("join", "w0", 1)]
        for i in range(30):
            new = worker_api.Member(self.cluster, name=f"w{i + 1}")
            self.settle([old, new], [1, 1])
            old.about["leaving"] = True
            self.settle([old, new], [0, 2])
            old.leave()
            old = new
            expected += [("join", f"w{i + 1}", 2), ("leave", f"w{i}", 1)]
        self.assertEqual(
            [
                (r["cause"], r["member"]["name"], r["member_count_after"])
                for r in reversed(self.history())
            ],
            expected,
        )
        self.assertEqual(len(self.history("?limit=3")), 3)


class Assigned(LifecycleTest):
    def test_it_outlasts_the_leader_and_a_restart_of_all(self):
        cluster = self.start(3, {"group.consumer.assignment.interval.ms": 0})
        cluster.create_topic("jobs", 4)
        self.ctl("upgrade", "finish")
        a, b = (
            consumers.Member(cluster, "g", name, instance=name, rebalance_ms=600_000)
            for name in ("first", "second")
        )
        for member in (a, b):
            self.addCleanup(member.close)
        consumers.settle([a], 4)
        self.wait(
            lambda: (b.send_heartbeat(), b.epoch > 0)[1], 10, "the second member does not join"
        )
        cluster.kill(cluster.wait_leader())
        consumers.settle([a, b], 4)
        output = self.ctl("group", "history", "g", "-o", "wide")
        self.assertRegex(output, r"MEMBERS +MOVES +OUTCOME")
        self.assertRegex(output, r"join +second +second +\S+ +1->2 ")
        self.assertRegex(output, r" 2 +done +\d+ +plan=\d+,release=\d+,take=\d+")
        self.assertRegex(output, r"jobs/\d-\d +first +second")
        for i in cluster.alive():
            cluster.kill(i)
        cluster.start()
        self.assertEqual(self.ctl("group", "history", "g", "-o", "wide"), output)
