"""Builds the example in Rust that guides/all-shards.md links to, and lets it hand over shards."""

import shutil
import signal
import subprocess

import pytest

from tests.harness import toolchains
from tests.harness.programs import ROOT
from tests.integration.work import fixtures

pytestmark = pytest.mark.slow
BUILD = ROOT / ".cache/all-shards"


class RustExample(fixtures.WorkTest):
    session_ms = 600_000

    def test_it_counts_and_confirms_each_stop(self):
        toolchains.require("cargo")
        shutil.copytree(ROOT / "deploy/examples/all-shards", BUILD, dirs_exist_ok=True)
        subprocess.run(["cargo", "build", "--quiet"], cwd=BUILD, check=True)
        node = self.coordinator
        node.offsets["jobs/é"] = 17
        node.assign({"jobs/é": 5, "jobs/b": 6})
        worker = self.work(f"exec '{BUILD}/target/debug/counter'", "--all-shards")
        self.wait(lambda: node.offsets["jobs/é"] > 18, "it does not count")

        node.assign({"jobs/b": 6})
        worker.wait_log("released shard=jobs/é")
        worker.signal(signal.SIGTERM)
        self.assertEqual(worker.wait(), 0)
        lines = worker.out.read_text().splitlines()
        for shard, first in ("jobs/é", 17), ("jobs/b", 0):
            expected = [f"{shard} is at {n}" for n in range(first, node.offsets[shard])]
            self.assertEqual([line for line in lines if line.startswith(shard)], expected)
        self.assertEqual(len(node.of("leave")), 1)
        self.assertEqual(worker.log().count("command_started"), 1)
        self.assertIn("command_ended status=0", worker.log())
