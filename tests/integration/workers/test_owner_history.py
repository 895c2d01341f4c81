"""Who has owned a shard, and why it moved: in the admin API, in rosterctl and in the log."""

import json
import os
import re
import signal
import subprocess

from tests.harness import base, consumers, http_api, worker_api
from tests.harness.programs import OK, rosterctl
from tests.harness.timing import wait_until


class OwnerHistory(worker_api.Case):
    def ctl(self, line):
        nodes = ",".join(f"127.0.0.1:{port}" for port in self.cluster.admin_ports.values())
        done = rosterctl("-b", nodes, *line.split())
        self.assertEqual(done.returncode, OK, done)
        return done.stdout

    def get(self, path):
        return http_api.get(self.cluster, self.cluster.wait_leader(), path)

    def history(self, shard, group="g"):
        return self.get(f"/v1/groups/{group}/owner-history/{shard}").json

    def story(self, shard, group="g"):
        """Returns (member, cause, end cause) for each owner, the oldest first."""
        owners = reversed(self.history(shard, group)["owners"])
        return [(owner["member"], owner["cause"], owner["end_cause"]) for owner in owners]

    def rebalances(self):
        """Returns (cause, member's name) for each rebalance, the oldest first."""
        entries = reversed(self.get("/v1/groups/g/history").json["rebalances"])
        return [(entry["cause"], (entry["member"] or {}).get("name")) for entry in entries]

    def worker(self, name, **about):
        return worker_api.Member(self.cluster, name=name, process=f"vm:{name}", **about)

    def test_each_shard_of_a_large_crash_has_its_owners_after_a_failover(self):
        self.begin(3)
        self.ctl("shard create bots " + " ".join(f"b{n}" for n in range(2000)))
        one, two = self.worker("one", topics=["bots"]), self.worker("two", topics=["bots"])
        self.settle([one], [2000])
        self.settle([one, two], [1000, 1000])
        moved = dict(two.shards)
        worker_api.call(self.cluster, "DELETE", two.path + "?cause=crash")
        self.settle([one], [2000])

        leader = self.cluster.wait_leader()

        def logged():
            pattern = r"shards_owned group=g member=one \S+ cause=crash caused_by=two shards=(\S+)"
            return ",".join(re.findall(pattern, base.log_text(self.cluster, leader))).split(",")

        self.wait(lambda: sorted(logged()) == sorted(moved), 10, "the log lacks some shards")
        self.assertNotIn("shards_owned", base.log_text(self.cluster, 1 + leader % 3))

        self.cluster.kill(leader, signal.SIGKILL)
        for shard in sorted(moved)[::50]:
            self.assertEqual(
                self.story(shard),
                [("one", "join", "join"), ("two", "join", "crash"), ("one", "crash", None)],
            )
            now, crashed, _ = self.history(shard)["owners"]
            self.assertEqual(now["owner_epoch"], one.shards[shard]["owner_epoch"])
            self.assertEqual(crashed["owner_epoch"], moved[shard]["owner_epoch"])
            self.assertLessEqual(crashed["ended_at"], now["began_at"])
        self.assertRegex(
            self.ctl(f"shard describe g {shard}"),
            rf"Z +two +released +\d+ +crash\n{now['began_at']} +one +owned +\d+ +crash of two\n"
            r"\nThe record begins at 2\S+Z\.\n$",
        )

    def test_a_shard_keeps_eight_owners_and_says_where_they_begin(self):
        self.begin(shards=1)
        for n in range(11):
            member = self.worker(f"w{n}")
            self.settle([member], [1])
            member.leave()
        self.assertEqual(self.story("jobs/0"), [(f"w{n}", "join", "leave") for n in range(3, 11)])
        history = json.loads(self.ctl("shard describe g jobs/0 -o json"))["owner_history"]
        self.assertEqual(history["complete_since_at"], history["owners"][-1]["began_at"])

    def test_a_seek_and_a_pause_have_their_own_causes(self):
        self.begin(shards=1)
        member = self.worker("a")
        self.settle([member], [1])
        seek = {"offsets": [{"topic": "jobs", "partition": 0, "offset": 0}], "force": True}
        self.assertLess(http_api.post(self.cluster, 1, "/v1/groups/g/seek", seek).status, 300)
        self.wait(lambda: member.send_heartbeat() and len(self.story("jobs/0")) == 2, 10, "no seek")
        http_api.post(self.cluster, 1, "/v1/groups/g/pause", {"all": True})
        self.settle([member], [0])
        self.ctl("group resume g --all")
        self.settle([member], [1])
        self.assertEqual(
            self.story("jobs/0"),
            [("a", "join", "seek"), ("a", "seek", "pause"), ("a", "resume", None)],
        )
        causes = [cause for cause, _ in self.rebalances()]
        self.assertEqual(causes, ["join", "seek", "seek", "pause", "resume"])

    def test_a_removed_member_keeps_its_name_and_the_cause(self):
        self.begin(shards=2)
        removed, other = self.worker("removed"), self.worker("other")
        self.settle([removed, other], [1, 1])
        (shard,) = removed.shards
        body = {"member": removed.id}
        http_api.post(self.cluster, 1, "/v1/groups/g/remove-member", body)
        self.assertEqual(removed.send().status, 410)
        removed.leave()
        self.settle([other], [2])
        self.assertEqual(
            self.story(shard)[-2:], [("removed", "join", "operator"), ("other", "operator", None)]
        )
        self.assertEqual(self.rebalances()[-1], ("operator", "removed"))
        self.assertIn("removal of removed\n", self.ctl(f"shard describe g {shard}"))
        self.assertNotIn("vm:removed", self.ctl("group history g"))

    def test_scaling_names_its_member(self):
        self.begin(shards=2)
        old, new = self.worker("old"), self.worker("new")
        self.settle([old], [2])
        self.ctl("group set g --rebalance-delay 200ms")
        self.settle([old, new], [1, 1])
        (shard,) = new.shards
        self.assertEqual(self.rebalances()[-1], ("scale_up", "new"))
        http_api.post(
            self.cluster, 1, "/v1/groups/g/drain", {"member": "new", "wait_for_spare": True}
        )
        self.settle([old, new], [2, 0])
        self.assertEqual(self.rebalances()[-1], ("scale_down", "new"))
        self.assertEqual(
            self.story(shard)[1:], [("new", "scale_up", "drain"), ("old", "scale_down", None)]
        )

    def test_a_kafka_consumer_has_its_label(self):
        self.begin(shards=1)
        member = consumers.Member(self.cluster, "k", "billing")
        self.addCleanup(member.close)
        consumers.settle([member], 1)
        self.assertEqual(
            self.story("jobs/0", "k"), [(f"billing@127.0.0.1#{member.id[-6:]}", "join", None)]
        )

    def test_a_request_needs_an_existing_shard(self):
        self.begin(shards=1)
        self.settle([self.worker("a")], [1])
        for shard, status in ("jobs/0", 200), ("jobs/1", 404), ("missing/0", 404):
            self.assertEqual(self.get(f"/v1/groups/g/owner-history/{shard}").status, status)


def test_moves_leave_room_for_other_events_in_a_log_that_is_not_read():
    names = [f"{'t' * 60}{n}" for n in range(5000)]
    with worker_api.Throwaway("--log.level=info", stderr=subprocess.PIPE) as node:
        worker_api.call(node, "POST", "/v1/topics/jobs/shards", {"create": names})
        worker = worker_api.Member(node)
        wait_until(lambda: worker.send_heartbeat().get("shards"), 10, "it has no shards")
        for _ in range(10):  # meanwhile the moves would fill the pipe several times
            worker.send_heartbeat(wait_ms=200)
        for n in range(50):
            worker_api.call(node, "PUT", f"/v1/topics/topic{n}/shards/a")
        worker.leave()

        os.set_blocking(node.stderr.fileno(), False)
        log = bytearray()

        def read():
            log.extend(node.stderr.read() or b"")
            return log

        assert read().count(b"shards_created topic=topic") == 50
        wait_until(lambda: read().count(b"jobs/t") == 2 * len(names), 20, "some moves are missing")
