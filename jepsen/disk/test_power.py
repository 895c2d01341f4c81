"""A single node loses power while it commits, on each of its write paths. No peer can make up for a
write that was not synced, or for a torn one that is mistaken for damage."""

import contextlib
import pathlib
import subprocess
import tempfile
import threading
import unittest

from jepsen import kafka_errors
from jepsen.lab import sandbox
from jepsen.lab.disk import Disk
from jepsen.testing import IN_SANDBOX, PROGRAMS
from tests.harness import groups, timing
from tests.harness.cluster import WITHOUT_DIRECT_IO

pytestmark = IN_SANDBOX

PORT = 25999
SHARDS = 1000  # so that a commit spans many sectors
OUTAGES = 15


class PowerLoss(unittest.TestCase):
    def test_with_direct_io(self):
        self.assertNotIn("raftlog_write_fallback", self.survive_outages([]))

    def test_with_the_fallback(self):
        self.assertIn("raftlog_write_fallback", self.survive_outages([WITHOUT_DIRECT_IO]))

    def survive_outages(self, prefix):
        """Runs a node, with [prefix] before its command, through all outages. Returns its log."""
        home = pathlib.Path(tempfile.mkdtemp(dir=sandbox.scratch()))
        self.log = home / "log"
        self.disk = Disk(PROGRAMS.lossfs, home)
        self.addCleanup(self.disk.close)
        acknowledged = 0
        for seed in range(OUTAGES + 1):
            with open(self.log, "ab") as log:
                node = subprocess.Popen(
                    [
                        *prefix,
                        PROGRAMS.rosterd,
                        "--config=/dev/null",
                        "--node.id=1",
                        "--cluster.id=power",
                        f"--data.dir={self.disk.mount}/data",
                        "--admin.listen=",
                        f"--listeners=PLAINTEXT://127.0.0.1:{PORT}",
                    ],
                    stderr=log,
                )
            self.addCleanup(node.kill)
            with self.connect(node) as client:
                error, offsets = client.fetch("g")
                stored = offsets.get(("jobs", 1), 0)
                self.assertIn((error, stored), [(0, acknowledged), (0, acknowledged + 1)])
                acknowledged = self.commit_until_outage(client, stored, seed)
            node.kill()
            node.wait()
            self.disk.heal()
        return self.log.read_text()

    def connect(self, node):
        """Waits until the node serves and has the topic. Returns a new connection."""

        def problem():
            return "the node does not serve:\n" + self.log.read_text()

        def try_connect():
            if node.poll() is not None:
                self.fail(problem())
            with contextlib.suppress(OSError), groups.Client("127.0.0.1", PORT) as client:
                error = client.create_topic("jobs", SHARDS)
                if error in (kafka_errors.NONE, kafka_errors.TOPIC_ALREADY_EXISTS):
                    return groups.Client("127.0.0.1", PORT)
            return None

        return timing.wait_until(try_connect, 20, problem)

    def commit_until_outage(self, client, offset, seed):
        """Returns the last offset of partition 1 that was acknowledged."""

        def commit(n):
            return not groups.error_of(
                client.commit("g", {("jobs", p): n * p**4 for p in range(SHARDS)})
            )

        offset += 1
        self.assertTrue(commit(offset))
        outage = threading.Timer(0.2, self.disk.cut, [seed])
        outage.start()
        try:
            while commit(offset + 1):
                offset += 1
        except OSError:
            pass
        outage.join()
        return offset
