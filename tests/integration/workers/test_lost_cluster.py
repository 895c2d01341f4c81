"""All disks are lost, and a cluster with the same configuration is formed: R35 (lost offsets)."""

import json
import signal

from tests.harness import http_api, worker_api
from tests.harness.programs import OK, rosterctl
from tests.integration.work.fixtures import Worker

SETTINGS = {"health.threshold.ms": 240}


class LostCluster(worker_api.Case):
    def ctl(self, *args, status=OK):
        nodes = ",".join(f"127.0.0.1:{port}" for port in self.cluster.admin_ports.values())
        done = rosterctl("-b", nodes, *args)
        if status is not None:
            self.assertEqual(done.returncode, status, done)
        return done

    def work_until(self, offset):
        """Saves the offset as a worker, and returns the cluster that it would name later."""
        member = worker_api.Member(self.cluster)
        self.settle([member], [1])
        self.assertNotIn("has_offsets", member.send_heartbeat())
        saved = {"jobs/0": {**member.shards["jobs/0"], "offset": offset}}
        response = member.send_heartbeat(offsets=saved)
        self.assertIs(response["has_offsets"], True)
        member.leave()
        return response["cluster"]

    def lose_all_disks(self):
        for node in self.cluster.ids:
            self.cluster.kill(node)
            self.cluster.wipe(node)
        self.cluster.start()
        self.cluster.create_topic("jobs", 1)

    def is_paused(self, group="g"):
        policy = http_api.get(
            self.cluster, self.cluster.wait_leader(), f"/v1/groups/{group}/policy"
        )
        return bool(policy.json["pauses"])

    def test_only_a_new_worker_joins_before_the_old_leases_end(self):
        self.begin(shards=1)
        session = {"session_timeout_ms": 1_800_000}
        standby = worker_api.Member(self.cluster, "g")
        response = worker_api.call(
            self.cluster, "PUT", standby.path, standby.body(rejoin=True, **session)
        )
        self.assert_rejected(response, 409, "This cluster is new")
        response = worker_api.call(self.cluster, "PUT", standby.path, standby.body(**session))
        self.assertEqual(response.status, 200)

        returning = worker_api.Member(self.cluster, "g", former_cluster=response.json["cluster"])
        returning.send_heartbeat(rejoin=True, **session)
        for is_rejoin in False, True:
            worker = worker_api.Member(self.cluster, "g", process="vm:1", **session)
            worker.send_heartbeat(rejoin=is_rejoin)
            worker.leave()
        self.cluster.create_topic("mail", 1)
        for other in {"process": "vm:2"}, {"process": "vm:1", "topics": ["mail"]}:
            worker = worker_api.Member(self.cluster, "g", rejoin=True, **other, **session)
            self.assert_rejected(worker.send(), 409, "This cluster is new")

    def test_a_running_worker_waits_for_the_import(self):
        self.begin(settings=SETTINGS, shards=1)
        lost = self.work_until(5)
        script = (
            'echo $ROSTER_OFFSET >>$T/starts; echo "$ROSTER_CONTROL offset 70"; exec sleep 1000'
        )
        worker = Worker(self.cluster.directory, f"127.0.0.1:{self.port}", script)
        self.addCleanup(worker.wait)
        self.addCleanup(worker.signal, signal.SIGTERM)
        self.wait(
            lambda: (
                self.ctl("group", "export", "g", "--csv", status=None).stdout.strip() == "jobs,0,70"
            ),
            10,
            "the offset is not saved",
        )
        export = self.cluster.directory / "offsets.json"
        export.write_text(self.ctl("group", "export", "g", "-o", "json").stdout)

        self.lose_all_disks()
        worker.wait_log(" joined ", 2)
        self.assertTrue(self.is_paused())

        def diagnose():
            report = self.ctl("doctor", status=None).stdout
            return "offsets_lost" in report and report

        report = self.wait(diagnose, 10, "the doctor does not report the loss")
        self.assertRegex(report, f"(?s)cluster {lost}.*backup restore.*group import.*group resume")
        self.assertNotIn("rosterctl group resume g", report)

        self.ctl("group", "import", "g", export, "--execute")
        self.assertTrue(self.is_paused())
        self.ctl("group", "resume", "g", "--all")
        self.wait(lambda: len(worker.trace("starts").split()) == 2, 10, "the work does not resume")
        self.assertEqual(worker.trace("starts").split(), ["5", "70"])
        self.wait(lambda: not diagnose(), 10, "the finding stays")

    def test_all_nodes_have_one_identity_and_pause_once(self):
        self.begin(3, shards=1)
        lost = self.work_until(70)
        self.lose_all_disks()
        first = worker_api.Member(self.cluster, former_cluster=lost)
        response = first.send_heartbeat()
        self.assertEqual(first.shards, {})
        self.assertNotEqual(response["cluster"], lost)
        self.ctl("group", "resume", "g", "--all")
        first.leave()

        leader = self.cluster.wait_leader()
        self.cluster.kill(leader)
        self.cluster.wait_leader(other_than=leader)
        late = worker_api.Member(self.cluster, former_cluster=lost)
        self.settle([late], [1])
        self.assertEqual(late.send_heartbeat()["cluster"], response["cluster"])

    def test_paused_workers_keep_their_former_cluster(self):
        """Otherwise a second installation would be told to restore the empty cluster's backup."""
        self.begin(shards=1)
        lost = self.work_until(70)
        self.lose_all_disks()
        self.work_until(3)
        member = worker_api.Member(self.cluster, former_cluster=lost)
        self.assertNotIn("has_offsets", member.send_heartbeat())
        self.ctl("group", "resume", "g", "--all")
        self.assertIs(member.send_heartbeat()["has_offsets"], True)

    def test_the_workers_of_a_deleted_group_go_on(self):
        self.begin(shards=1)
        cluster = self.work_until(70)
        self.assertEqual(http_api.delete(self.cluster, 1, "/v1/groups/g").status, 204)
        self.cluster.kill(1)
        self.cluster.start()
        self.settle([worker_api.Member(self.cluster, former_cluster=cluster)], [1])

    def test_a_backup_without_the_groups_offsets_pauses_it(self):
        """It may be the wrong one, such as that of the empty cluster."""
        self.begin(shards=1)
        backup = self.cluster.directory / "backup"
        self.ctl("backup", "create", backup)
        former = self.work_until(70)
        about = json.loads(self.ctl("backup", "verify", backup, "-o", "json").stdout)
        self.cluster.kill(1)
        self.cluster.reconfigure({"cluster.id": about["restore_as"]})
        self.cluster.spawn(1)
        self.ctl("backup", "restore", backup)
        self.work_until(3)  # a newly started worker must not hide the loss
        member = worker_api.Member(self.cluster, former_cluster=former)
        self.settle([member], [0])
        self.assertTrue(self.is_paused())
        self.ctl("group", "resume", "g", "--all")
        self.settle([member], [1])
        self.assertNotEqual(member.send_heartbeat()["cluster"], former)

    def test_the_empty_cluster_has_its_own_backups(self):
        self.begin(shards=1)
        lost, folder = self.work_until(70), self.cluster.directory / "backups"
        self.cluster.kill(1)
        self.cluster.reconfigure({"backup.dir": folder, "backup.keep": 1})
        self.cluster.start()
        self.wait(lambda: list(folder.glob("*.backup")), 15, "no backup is written")
        (good,) = folder.glob("*.backup")
        self.assertIn(f"-{lost}-node1-", good.name)

        # The predecessor's recent backup neither postpones the first one, nor is it pruned.
        self.lose_all_disks()
        self.wait(lambda: len(list(folder.glob("*.backup"))) == 2, 15, "no backup is written")
        (empty,) = set(folder.glob("*.backup")) - {good}
        self.assertNotIn(lost, empty.name)
        verified = self.ctl("backup", "verify", good)
        self.assertIn(f"identity {lost}", verified.stdout)
        self.assertEqual(verified.stderr, "")
        self.assertIn("has no offsets", self.ctl("backup", "verify", empty).stderr)
