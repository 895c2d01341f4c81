"""G20 (held compaction) on real nodes: a follower needs a snapshot over a slow link, while commits
go on. They are paced by the bytes that the link has carried, so a busy machine changes no count."""

import base64
import itertools
import os
import shutil

import pytest

from tests.harness import groups, http_api
from tests.harness.metrics import Metrics
from tests.harness.programs import rosterctl
from tests.integration.admin.peer_faults import PeerFaults
from tests.integration.cluster.test_disk import mounted, unmount

pytestmark = pytest.mark.slow

ROWS, ROW_BYTES = 500, 4000
STATE_BYTES = ROWS * ROW_BYTES
THRESHOLD_BYTES = 65536
LINK_BYTES_PER_S = 200_000
FREE_BYTES_MIN = 32 << 20


class SlowLink(http_api.AdminTest):
    def setUp(self):
        super().setUp()
        settings = {
            "raft.snapshot.threshold.bytes": THRESHOLD_BYTES,
            "raft.snapshot.trailing.bytes": 16384,
            "disk.free.min.bytes": FREE_BYTES_MIN,
        }
        self.cluster = self.make(3, settings)
        self.links = PeerFaults(self, self.cluster)
        self.rows = itertools.cycle(range(ROWS))
        self.written = 0

    def begin(self):
        """Returns when a follower has begun to get the state over its slow link."""
        self.leader = self.cluster.start()
        self.follower = min(set(self.cluster.ids) - {self.leader})
        self.cluster.create_topic("jobs", ROWS)
        self.client = self.enterContext(groups.connect(self.cluster, self.leader, 100))
        self.cluster.kill(self.follower)
        self.commit(2 * STATE_BYTES)

        self.link = self.links.relays[self.leader, self.follower]
        self.link.captured.clear()
        self.link.bytes_per_s = LINK_BYTES_PER_S
        self.written = 0
        self.cluster.restart(self.follower)
        self.wait(lambda: self.carried() > THRESHOLD_BYTES, 30, "no snapshot is sent")

    def commit(self, count):
        """Commits so many bytes, which LZ4 cannot compress."""
        for _ in range(count // ROW_BYTES):
            text = base64.b64encode(os.urandom(ROW_BYTES * 3 // 4)).decode()
            errors = self.client.commit("g", {("jobs", next(self.rows)): (1, -1, text)})
            self.assertEqual(set(errors.values()), {0})
            self.written += ROW_BYTES

    def carried(self):
        return sum(len(sent) for sent, _ in list(self.link.captured))

    def fill_link_until(self, share, condition, problem):
        def is_met():
            self.commit(int(share * self.carried()) - self.written)
            return condition()

        self.wait(is_met, 120, problem)

    def snapshots(self, node, what):
        return Metrics(self.cluster, node)(f"roster_snapshots_{what}_total")

    def is_ready(self):
        return http_api.get(self.cluster, self.follower, "/readyz").status == 200

    def test_the_follower_catches_up_with_one_snapshot_and_is_not_ready_before(self):
        self.begin()
        self.fill_link_until(0.4, self.is_ready, "the follower does not catch up")
        self.assertEqual(self.snapshots(self.follower, "installed"), 1)
        # The snapshot alone does not make it current. It needs the older commits since then.
        self.assertGreater(self.carried(), 1.05 * STATE_BYTES)

    def test_beyond_the_bound_the_leader_compacts_and_the_doctor_names_the_link(self):
        self.begin()
        taken = self.snapshots(self.leader, "taken")
        address = f"127.0.0.1:{self.cluster.admin_ports[self.leader]}"

        def is_reported():
            self.assertFalse(self.is_ready())
            report = rosterctl("-b", address, "doctor").stdout
            return "node_behind" in report and "link" in report

        def has_compacted():
            return self.snapshots(self.leader, "taken") > taken

        self.fill_link_until(1.5, has_compacted, "the log grows without bound")
        self.assertGreater(self.written, 0.9 * STATE_BYTES)
        self.fill_link_until(1.5, is_reported, "the doctor is silent")

    def test_the_hold_ends_while_the_next_snapshot_still_fits(self):
        for node in self.cluster.ids:
            disk = self.cluster.node_dir(node) / "data"
            disk.mkdir()
            if problem := mounted(disk, "size=160m,mode=700"):
                self.skipTest(problem)
            self.addCleanup(unmount, disk)
        self.begin()
        self.link.bytes_per_s //= 10
        taken = self.snapshots(self.leader, "taken")
        self.commit(3 * THRESHOLD_BYTES)
        self.assertEqual(self.snapshots(self.leader, "taken"), taken)

        disk = self.cluster.node_dir(self.leader) / "data"
        spare_bytes = shutil.disk_usage(disk).free - FREE_BYTES_MIN
        with open(disk / "ballast", "wb") as ballast:
            os.posix_fallocate(ballast.fileno(), 0, spare_bytes - STATE_BYTES)

        def has_compacted():
            self.commit(ROW_BYTES)
            return self.snapshots(self.leader, "taken") > taken

        self.wait(has_compacted, 30, "the leader holds its log on a full disk")
        self.assertLess(self.written, STATE_BYTES / 2)
        self.assertEqual(self.cluster.wait_leader(), self.leader)
