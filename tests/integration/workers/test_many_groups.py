"""Groups that save no offsets, and many abandoned ones."""

from tests.harness import worker_api
from tests.harness.programs import OK, REJECTED, rosterctl
from tests.integration.workers import test_health


class ManyGroups(test_health.Case):
    def ctl(self, *args, status=OK):
        done = rosterctl("-b", f"127.0.0.1:{self.cluster.admin_ports[1]}", *args)
        self.assertEqual(done.returncode, status, done)
        return done

    def test_abandoned_groups_are_listed_briefly_and_deleted_together(self):
        self.watch(shards=1)
        names = [f"old{n}" for n in range(20)]
        for name in names:
            member = worker_api.Member(self.cluster, name)
            self.settle([member], [1])
            member.leave()
        self.until("no_members", group=names[-1])
        report = self.doctor().stdout
        self.assertEqual(report.count(": error: no_members"), 4)
        self.assertRegex(report, r"17 more of these: error: no_members\n  Groups:  old3, old4")

        self.settle([worker_api.Member(self.cluster, "live")], [1])
        self.ctl("group", "delete", *names)
        done = self.ctl("group", "delete", "live", *names, "--execute", status=REJECTED)
        self.assertIn("group live", done.stderr)
        self.assertEqual([group["group"] for group in self.get("/v1/groups")["groups"]], ["live"])

    def test_only_a_backup_without_groups_or_after_a_loss_gets_a_warning(self):
        def warning():
            path = self.cluster.directory / "backup"
            path.unlink(missing_ok=True)
            self.ctl("backup", "create", path)
            return self.ctl("backup", "verify", path).stderr

        self.watch(shards=1)
        self.assertIn("another identity", warning())
        self.settle([worker_api.Member(self.cluster)], [1])
        self.assertEqual(warning(), "")
        worker_api.Member(self.cluster, "moved", former_cluster="lost").send()
        self.until("offsets_lost", group="moved")
        self.assertIn("another identity", warning())
