"""A rolling upgrade from the previous release to this build, its rollback, and a restore with each
of the two. The workers of the previous release run throughout. The same follows for each other
patch of the previous minor release.

The release is built from its commit. If ROSTER_PREVIOUS_RELEASE is the path of its
roster-VERSION-linux-ARCH.tar.gz, rosterd and rosterctl are taken from there.
"""

import json
import os
import pathlib
import signal
import tempfile
from unittest import mock

import pytest

from tests.compatibility.upgrade import old_workers, previous_release
from tests.compatibility.upgrade.load import JOB
from tests.compatibility.upgrade.rolling import UpgradeTest
from tests.harness import programs

pytestmark = pytest.mark.slow

COUNTED = (old_workers.TOPIC, 0)
TARBALL = os.environ.get("ROSTER_PREVIOUS_RELEASE")


class PreviousRelease(UpgradeTest):
    version = previous_release.versions()[-1]

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        scratch = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        if TARBALL:
            tree = previous_release.tree_of(TARBALL)
            folder = previous_release.unpack(TARBALL, scratch)
        else:
            tree = previous_release.build(cls.version)
            folder = tree / ".build/release/server"
        cls.old, cls.old_rosterctl = str(folder / "rosterd"), str(folder / "rosterctl")
        cls.worker_programs = old_workers.install(tree, scratch)

    def setUp(self):
        super().setUp()
        # Operators upgrade rosterctl after the nodes.
        self.enterContext(mock.patch.object(programs, "ROSTERCTL", self.old_rosterctl))
        self.counters, self.backups = [], []

    def start_clients_and_nodes(self, binary, takes_snapshots):
        super().start_clients_and_nodes(binary, takes_snapshots)
        self.ctl("shard", "create", old_workers.TOPIC, old_workers.SHARD)
        for program in self.worker_programs:
            self.counters.append(old_workers.Counter(program, self.cluster, self.old_rosterctl))
            self.addCleanup(self.counters[-1].stop)

    def work(self):
        super().work()
        self.wait_saved()
        for counter in self.counters:
            steps = counter.steps()
            uninterrupted = [(steps[0].owner_epoch, n + 1) for n in range(len(steps))]
            self.assertTrue(steps == uninterrupted, f"{counter.group} has lost its shard")
        if self.cluster.binary == self.old and self.step in (1, 4):  # all nodes run it
            self.back_up()

    def wait_saved(self):
        """Waits until the cluster has stored a step that each counter has yet to make."""
        made = {
            counter.group: self.wait(counter.steps, 20, f"{counter.group} makes no step")[-1].offset
            for counter in self.counters
        }
        self.wait(
            lambda: [group for group in made if self.stored(group).get(COUNTED, 0) <= made[group]],
            20,
            "some workers save nothing",
            accept=lambda groups: not groups,
            interval_s=0.5,
        )

    def back_up(self):
        path = self.cluster.directory / f"step{self.step}.backup"
        with self.load.paused:
            self.ctl("backup", "create", path)
            offsets = {**self.load.acknowledged, "first": self.step}
        self.backups.append((path, offsets))

    def restore(self, binary, path, offsets):
        """The steps of docs/operations/backup.md, for an operator who cannot stop the workers."""
        cluster = self.cluster
        last_epochs = [counter.steps()[-1].owner_epoch for counter in self.counters]
        about = self.ctl("backup", "verify", path, "-o", "json", nodes=cluster.alive())
        for i in cluster.alive():
            self.assertEqual(cluster.kill(i, signal.SIGTERM), 0)
            if binary == self.old:  # it rejects a directory of a higher feature level
                cluster.wipe(i)
        cluster.reconfigure({"cluster.id": json.loads(about)["restore_as"]})
        cluster.binary = binary
        for i in cluster.ids:
            cluster.spawn(i)
        self.ctl("backup", "restore", path)

        self.assertEqual({group: self.stored(group).get(JOB) for group in offsets}, offsets)
        for counter, last_epoch in zip(self.counters, last_epochs, strict=True):
            self.wait(
                counter.steps,
                old_workers.SESSION_MS / 1000,
                f"{counter.group} does not get its shard again",
                accept=lambda steps, former=last_epoch: steps[-1].owner_epoch > former,
                interval_s=1,
            )
        self.wait_saved()

    def test_with_snapshots(self):
        self.upgrade_roll_back_and_upgrade(self.old, programs.ROSTERD)

        before_the_upgrade, after_the_rollback = self.backups
        self.restore(programs.ROSTERD, *before_the_upgrade)
        self.restore(self.old, *after_the_rollback)  # the rollback of a finished upgrade

    def test_without_snapshots(self):
        self.upgrade_roll_back_and_upgrade(self.old, programs.ROSTERD, takes_snapshots=False)


for patch in filter(previous_release.allows_rolling_upgrade, previous_release.versions()[:-1]):
    if not TARBALL:
        name = "Release_" + patch.replace(".", "_")
        globals()[name] = type(name, (PreviousRelease,), {"version": patch})
