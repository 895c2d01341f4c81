"""What an operator sees and can do while a worker without a release timeout keeps a shard."""

import concurrent.futures
import json

from tests.harness import worker_api
from tests.harness.programs import OK, REJECTED, UNKNOWN, rosterctl, rows


class LongRelease(worker_api.Case):
    def setUp(self):
        super().setUp()
        self.begin(shards=3)
        self.slow = worker_api.Member(self.cluster, process="web:42")
        self.settle([self.slow], [3])
        self.successor = worker_api.Member(self.cluster, name="new")
        self.successor.send_heartbeat()
        self.wait(lambda: self.keep_shards().get("release"), 10, "no shard is revoked")
        (self.revoked,) = self.slow.release

    def keep_shards(self):
        return self.slow.send_heartbeat(released={})

    def run_ctl(self, line):
        return rosterctl("-b", f"127.0.0.1:{self.cluster.admin_ports[1]}", *line.split())

    def ctl(self, line, status=OK):
        done = self.run_ctl(line)
        self.assertEqual(done.returncode, status, done)
        return done.stdout + done.stderr

    def describe(self):
        """Returns the last column for each shard."""
        table = rows(self.ctl("group describe g"))
        return {f"jobs/{row[1]}": row[-1] for row in table if row[:1] == ["jobs"]}

    def members(self):
        members = json.loads(self.ctl("group members g -o json"))["members"]
        return {member["member_id"]: member for member in members}

    def test_the_timeout_is_shown(self):
        self.assertIsNone(self.members()[self.slow.id]["rebalance_timeout_ms"])
        self.slow.send_heartbeat(released={}, leaving=True)
        self.assertEqual(self.members()[self.slow.id]["rebalance_timeout_ms"], 60_000)

    def test_a_timeout_must_be_positive(self):
        for release_timeout_ms in -1, 0:
            response = worker_api.Member(self.cluster, release_timeout_ms=release_timeout_ms).send()
            self.assert_rejected(response, 400, "release_timeout_ms")

    def test_only_the_revoked_shard_is_revoking(self):
        expected = dict.fromkeys(self.slow.shards, "stable") | {self.revoked: "revoking"}
        self.assertEqual(self.describe(), expected)

    def test_the_shard_of_a_member_that_waits_for_another_is_stable(self):
        self.settle([self.slow, self.successor], [2, 1])
        self.ctl(f"group pin g {min(self.slow.shards)} new")
        self.ctl(f"group pin g {self.revoked} new")

        def is_waiting():
            self.successor.send_heartbeat()
            return self.members()[self.successor.id]["state"] == "waiting"

        self.wait(is_waiting, 10, "the successor does not wait")
        self.assertEqual(self.describe()[self.revoked], "stable")

    def test_a_seek_that_gives_up_names_the_owner(self):
        """The seek expires, unless the node is slow and the command times out first."""
        done = self.run_ctl(f"group seek g {self.revoked} --to 7 --execute --timeout 5s")
        self.assertIn(done.returncode, (REJECTED, UNKNOWN), done)
        self.assertRegex(done.stderr, f"web:42 has not released {self.revoked}.*--remove-owner")

    def test_a_pause_that_gives_up_names_the_owner_and_stays_in_force(self):
        text = self.ctl(f"group pause g {self.revoked} --timeout 4s", UNKNOWN)
        self.assertIn(f"stays in force, and is waiting for web:42 to release {self.revoked}", text)
        self.assertIn("run rosterctl group remove-member g web:42\n", text)
        self.settle([self.slow, self.successor], [1, 1])
        self.assertEqual(self.describe()[self.revoked], "paused")

    def test_a_drain_that_gives_up_names_the_owner_and_stays_in_force(self):
        text = self.ctl("group drain g web:42 --timeout 4s", UNKNOWN)
        self.assertIn("the drain continues, and is waiting for web:42 to release", text)
        self.assertIn("run rosterctl group remove-member g web:42\n", text)
        self.settle([self.slow, self.successor], [0, 3])

    def test_a_removal_ends_the_wait(self):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            removal = pool.submit(self.ctl, "group remove-member g web:42")
            self.wait(lambda: self.slow.send(released={}).status == 410, 30, "it is not fenced")
            self.assertEqual(set(self.describe().values()), {"leaving"})
            self.slow.leave()
            removal.result()
        self.settle([self.successor], [3])
