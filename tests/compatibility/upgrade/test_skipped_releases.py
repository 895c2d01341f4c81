"""From each release that is too old for a rolling upgrade, all nodes restart together."""

import signal
from unittest import mock

import pytest

from tests.compatibility.upgrade import previous_release
from tests.compatibility.upgrade.rolling import UpgradeTest
from tests.harness import programs

pytestmark = pytest.mark.slow

VERSIONS = [
    version
    for version in previous_release.versions()
    if not previous_release.allows_rolling_upgrade(version)
]


class SkippedReleases(UpgradeTest):
    def restart_together(self, binary, stop=signal.SIGTERM):
        with self.load.paused:
            for node in self.cluster.alive():
                self.cluster.kill(node, stop)
            self.cluster.binary = binary
            for node in self.cluster.ids:
                self.cluster.spawn(node)
            for node in self.cluster.ids:
                self.wait_probe(node)

    def work_with(self, folder):
        with mock.patch.object(programs, "ROSTERCTL", str(folder / "rosterctl")):
            self.work()

    def upgrade_roll_back_and_upgrade_together(self, version, takes_snapshots):
        folder = previous_release.build(version) / ".build/release/server"
        old, new = str(folder / "rosterd"), programs.ROSTERD
        new_level = self.highest_level(new)
        self.start_clients_and_nodes(old, takes_snapshots)
        self.work_with(folder)

        self.restart_together(new)
        self.work()
        self.restart_together(old)
        self.work_with(folder)

        # Even a crash of all nodes loses nothing.
        self.restart_together(new, signal.SIGKILL)
        self.wait(lambda: self.finish().returncode == 0, 10, "the upgrade cannot be finished")
        self.assertEqual(self.levels()["feature_level"], new_level)
        self.work()
        self.restart_together(new)
        self.work()
        self.check_load()

    def upgrade_from_each(self, takes_snapshots):
        for version in VERSIONS:
            self.upgrade_roll_back_and_upgrade_together(version, takes_snapshots)
            self.tearDown()
            self.clusters.clear()  # the next ones reuse their ports

    def test_with_snapshots(self):
        self.upgrade_from_each(takes_snapshots=True)

    def test_without_snapshots(self):
        self.upgrade_from_each(takes_snapshots=False)

    def test_a_rolling_upgrade_from_the_first_release_is_rejected_with_advice(self):
        cluster = self.make(3)
        cluster.binary = str(previous_release.build("0.1.0") / ".build/release/server/rosterd")
        cluster.start()
        cluster.create_topic("jobs", 1)
        cluster.kill(3, signal.SIGTERM)
        cluster.binary = programs.ROSTERD
        cluster.spawn(3)
        self.wait_log(cluster, 3, "stop all nodes, and start them with the newer release")
        self.wait_log(cluster, 1, "bad-version")
        self.assertEqual(self.commit("g", {("jobs", 0): 1}), {0})
