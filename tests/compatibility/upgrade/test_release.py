"""docs/operations/nodes.md: this build and one with a higher feature level in one cluster."""

import os

from tests.compatibility.upgrade.rolling import UpgradeTest
from tests.harness.programs import ROSTERD

OLD_LEVEL, NEW_LEVEL = 3, 4
OLD, NEW = ROSTERD, os.environ.get("ROSTERD_NEXT", f"{ROSTERD}_next")


class Release(UpgradeTest):
    def test_there_and_back_and_there_for_good(self):
        self.upgrade_roll_back_and_upgrade(OLD, NEW)
        self.assertEqual(self.levels()["feature_level"], NEW_LEVEL)

    def test_a_new_cluster_begins_at_the_level_that_all_support(self):
        for third, level in ((OLD, OLD_LEVEL), (NEW, NEW_LEVEL)):
            cluster = self.make(3)
            cluster.binary = NEW
            cluster.spawn(1)
            cluster.spawn(2)
            self.run_as(third, 3)
            self.assertEqual(self.levels()["feature_level"], level)
