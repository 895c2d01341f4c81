"""A group moves to an older cluster, and its owner epochs keep rising (operations/sizing.md)."""

from tests.harness import worker_api
from tests.harness.programs import OK, REJECTED, USAGE, rosterctl


class OwnerEpochs(worker_api.Case):
    def mark(self, cluster, *epoch, status=OK):
        done = rosterctl(
            "-b", f"127.0.0.1:{cluster.admin_ports[1]}", "cluster", "owner-epoch", *epoch
        )
        self.assertEqual(done.returncode, status, done)
        return int(done.stdout) if status == OK else done.stderr

    def grant(self, cluster):
        member = worker_api.Member(cluster)
        self.settle([member], [1])
        member.leave()
        return member.shards["jobs/0"]["owner_epoch"]

    def test_a_move_to_an_older_cluster(self):
        older, newer = self.begin(shards=1), self.begin(shards=1)
        bystander = worker_api.Member(older, "other")
        self.settle([bystander], [1])
        shards, last = bystander.shards, self.grant(newer)
        self.assertLess(self.grant(older), last)

        self.assertIn("ahead of the cluster's clock", self.mark(older, 2**53, status=REJECTED))
        self.mark(older, "", status=USAGE)
        self.assertEqual(self.mark(older, self.mark(newer)), last)
        self.assertEqual(self.mark(older, 1), last)
        older.kill(1)
        older.restart(1)
        self.assertGreater(self.grant(older), last)
        bystander.send_heartbeat()
        self.assertEqual(bystander.shards, shards)
