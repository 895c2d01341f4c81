"""The incidents that need TLS, logins or a faulty peer network. Each has a cluster of its own."""

import pathlib
import subprocess

import pytest

from tests.harness import certificates, https_api, timing
from tests.harness.programs import ROSTERCTL
from tests.integration.admin import peer_faults, reports
from tests.integration.admin.reports import alarms

pytestmark = pytest.mark.slow


class Nodes(reports.Case):
    def begin(self):
        self.prepare(3, {"ssl.reload.interval.ms": 100})
        self.pems = {i: self.ca.node(f"node{i}").pem for i in self.cluster.ids}
        for i, pem in self.pems.items():
            self.configure_node(i, {"ssl.keystore.location": pem})
        self.faults = peer_faults.PeerFaults(self, self.cluster)
        self.node = self.cluster.start()
        self.until_alarms()
        return self.followers()

    def test_a_follower_gets_no_entries(self):
        victim, _ = self.begin()
        self.faults.block(self.cluster.ids, [victim], [peer_faults.RAFT])
        self.as_root("POST", "/v1/topics", {"topic": "jobs", "partition_count": 1})
        for node in self.cluster.ids:
            self.until_alarms(("node_behind", str(victim)), node=node)
        self.faults.repair()
        self.until_alarms()

    def test_a_follower_does_not_report(self):
        victim, _ = self.begin()
        self.faults.block(self.cluster.ids, [victim], [peer_faults.CHANNEL])
        self.until_alarms(("node_not_reporting", str(victim)))
        self.faults.repair()
        self.until_alarms()

    def test_the_followers_cannot_reach_each_other(self):
        followers = self.begin()
        self.faults.block(followers, followers)
        report = self.until_alarms(*[("peer_unreachable", str(node)) for node in followers])
        self.assertNotIn("raftlog_peer_unreachable", str(report["warnings"]))
        self.faults.repair()
        self.until_alarms()

    def test_the_certificate_of_a_follower_expires(self):
        def install(days):
            pem = pathlib.Path(self.ca.node(days=days).pem)
            certificates.write(self.pems[victim], pem.read_text())

        victim, _ = self.begin()
        install(days=(10 + timing.TIMEOUT_FACTOR) / 86400)
        self.until(lambda report: set(alarms(report)) == {("certificate_expired", str(victim))})
        install(days=90)
        self.until_alarms()


class Workers(reports.Case):
    def begin(self):
        super().begin(3, {"health.threshold.ms": 3000})
        self.as_root("POST", "/v1/topics", {"topic": "jobs", "partition_count": 1})
        self.grant(("bob", "read", "group", "g"), ("bob", "read", "topic", "jobs"))
        command = [ROSTERCTL, "work", "-b", self.cluster.workers(self.followers()[0])]
        command += ["--ca-file", self.ca.cert, "--user", "bob", "--password-file"]
        command += [self.file("password", https_api.PASSWORDS["bob"])]
        command += ["--group", "g", "--topic", "jobs", "--", "sleep", "3600"]
        self.addCleanup(self.enterContext(subprocess.Popen(command)).terminate)
        self.recovers()

    def recovers(self):
        self.until(lambda report: report["group_counts"]["healthy"] == 1)

    def diagnose(self, code, words):
        report = self.until(lambda report: ("no_members", "g") in alarms(report))
        self.assertEqual(alarms(report)[0], (code, "g"))
        self.assertIn(f"bob at 127.0.0.1 gets {words}", report["findings"][0]["message"])
        text = self.run_doctor().stdout
        print(text)
        self.assertNotIn("must be started", text)

    def test_a_password_is_rotated(self):
        self.begin()
        self.as_root("PUT", "/v1/users/bob/password", {"password": "the next password"})
        self.diagnose("no_members", "SASL_AUTHENTICATION_FAILED")
        self.file("password", "the next password")
        self.recovers()

    def test_an_acl_is_pruned(self):
        self.begin()
        self.as_root("POST", "/v1/acls/delete", {"user": "bob", "allow": ["read"], "groups": ["g"]})
        self.diagnose("rejected", "GROUP_AUTHORIZATION_FAILED")
        self.grant(("bob", "read", "group", "g"))
        self.recovers()

    def test_a_topic_is_misspelt(self):
        self.begin()
        command = [ROSTERCTL, "work", "-b", self.cluster.workers(1), "--ca-file", self.ca.cert]
        command += ["--token-file", self.file("root's token", https_api.token("root"))]
        command += ["--group", "new", "--topic", "jbos", "--", "sleep", "3600"]
        worker = self.enterContext(subprocess.Popen(command))
        self.addCleanup(worker.terminate)
        report = self.until_alarms(("rejected", "new"))
        self.assertIn("Topic jbos not found", report["findings"][0]["message"])
        worker.terminate()
        self.until_alarms()
