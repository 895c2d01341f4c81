"""A real change goes through an upgrade and a rollback.

next_release.txt turns a copy of the tree into a next release, by the recipes of
docs/internals/contributing.md. It has the syntax of tests/mutation/edits.py.
"""

import pathlib

import pytest

from tests.compatibility.upgrade.rolling import UpgradeTest
from tests.harness.programs import ROOT, ROSTERD
from tests.mutation import build, edits

pytestmark = pytest.mark.slow

PATCH = pathlib.Path(__file__).with_name("next_release.txt")


class NextRelease(UpgradeTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        texts = edits.apply(edits.parse(PATCH.read_text()))
        made = build.build(0, ["rosterd"], ROOT / ".build/next_release", texts)
        cls.next_rosterd = str(made / "server/rosterd")

    def check(self, takes_snapshots):
        self.upgrade_roll_back_and_upgrade(ROSTERD, self.next_rosterd, takes_snapshots)

        # The test calls work() four times before it raises the level, and twice after.
        old_length = self.history_lengths[0]
        self.assertEqual(self.history_lengths, [old_length] * 4 + [old_length + 1] * 2)

    def test_with_snapshots(self):
        self.check(takes_snapshots=True)

    def test_without_snapshots(self):
        self.check(takes_snapshots=False)
