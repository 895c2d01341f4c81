"""Disks: when a node refuses to start and what it says, damaged files and their remedy, and a disk
that fills up under the leader. docs/internals/storage-format.md describes the files.
"""

import contextlib
import ctypes
import itertools
import os
import pathlib
import shutil
import subprocess
import tempfile
import time

from tests.harness import base, groups
from tests.harness.programs import ROSTERD
from tests.harness.segments import flip, flip_first_entry, last_batch, open_segment, raft_files
from tests.harness.cluster import WITHOUT_DIRECT_IO

EXIT_CANNOT_START, EXIT_LOG_FAILED, EXIT_CONFIG = 1, 70, 78
EXITS_AFTER_DAMAGE = (EXIT_CANNOT_START, EXIT_LOG_FAILED)
NOBODY = 65534
REMEDY = "remove this node's data directory"
MIB = 1 << 20
SECTOR = 512


def mounted(where, options, kind="tmpfs"):
    """Mounts a file system in memory there. Returns an error message if that is not possible."""
    if os.geteuid() != 0:
        return "needs root, to mount a file system"
    done = subprocess.run(
        ["mount", "-t", kind, "-o", options, "roster-test", str(where)],
        capture_output=True,
        text=True,
    )
    return None if done.returncode == 0 else "cannot mount: " + done.stderr.strip()


def unmount(where):
    subprocess.run(["umount", "-l", str(where)], capture_output=True)


class SingleNode(base.ClusterTest):
    def setUp(self):
        super().setUp()
        self.home = pathlib.Path(tempfile.mkdtemp(prefix="roster-test-"))
        self.addCleanup(shutil.rmtree, self.home, True)
        self.home.chmod(0o755)
        self.data = self.home / "data"
        self.port = self.ports.base + 90

    def command(self, **settings):
        values = {
            "node.id": 1,
            "cluster.id": "disk",
            "data.dir": self.data,
            "listeners": f"PLAINTEXT://127.0.0.1:{self.port}",
            "admin.listen": "",
            **settings,
        }
        return [ROSTERD, "--config", "/dev/null"] + [
            f"--{k.replace('_', '.')}={v}" for k, v in values.items()
        ]

    def rejected(self, *phrases, user=None, status=EXIT_CANNOT_START, **settings):
        done = subprocess.run(
            self.command(**settings), capture_output=True, text=True, timeout=20, user=user
        )
        self.assertEqual(done.returncode, status, done.stderr)
        for phrase in phrases:
            self.assertIn(phrase, done.stderr)

    def make_data(self):
        """Makes a directory in which a node has written a little."""
        process = subprocess.Popen(self.command(), stderr=subprocess.DEVNULL)
        try:
            self.wait(self.commits, 15, "the node does not serve")
        finally:
            process.terminate()
            self.assertEqual(process.wait(20), 0)

    def commits(self):
        try:
            with groups.Client("127.0.0.1", self.port) as client:
                return client.create_topic("jobs", 4) in (0, 36) and client.commit(
                    "g", {("jobs", 0): 1}
                ) == {("jobs", 0): 0}
        except OSError:
            return False


class Rejections(SingleNode):
    """A single node starts on a directory with some fault. It ends with status 1 and one line,
    which says what is wrong and what to do."""

    def test_no_permission(self):
        if os.geteuid() != 0:
            self.skipTest("needs root, to run a node as somebody else")
        self.data.mkdir(mode=0o700)
        self.rejected(
            str(self.data), "Permission denied", "the user that runs rosterd", user=NOBODY
        )

    def test_parent_is_missing(self):
        self.rejected("its parent must exist", data_dir=self.home / "a" / "b")

    def test_read_only(self):
        self.data.mkdir()
        problem = mounted(self.data, "ro")
        if problem:
            self.skipTest(problem)
        self.addCleanup(unmount, self.data)
        self.rejected(str(self.data), "read-only")

    def test_a_second_process(self):
        process = subprocess.Popen(self.command(), stderr=subprocess.DEVNULL)
        try:
            self.wait(self.commits, 15, "the node does not serve")
            self.rejected(
                "another rosterd uses this directory",
                "its own data.dir",
                listeners=f"PLAINTEXT://127.0.0.1:{self.port + 1}",
            )
        finally:
            process.terminate()
            self.assertEqual(process.wait(20), 0)

    def test_a_newer_format(self):
        self.make_data()
        written = self.data / "format"
        written.write_text("roster-data 99\n" + written.read_text().split("\n", 1)[1])
        self.rejected(
            "written by a newer rosterd (format 99", "use that version", status=EXIT_CONFIG
        )

    def test_another_nodes_directory(self):
        self.make_data()
        self.rejected(
            "belongs to another node", "correct node.id", status=EXIT_CONFIG, cluster_id="other"
        )

    def test_a_directory_that_is_not_ours(self):
        self.data.mkdir()
        (self.data / "notes").write_text("somebody's")
        self.rejected("not empty and has no file 'format'", "empty directory")

    def test_a_lone_node_does_not_start_without_what_it_acknowledged(self):
        """In a cluster this node would get the data from the others (tests below). Here there are
        none."""
        self.make_data()
        self.flip_in_last_segment()
        self.rejected("lost entries", "restore a backup")

    def test_a_truncated_segment_is_damage(self):
        self.make_data()
        segment = [f for f in raft_files(self.data) if f.name.startswith("000")][-1]
        for size in (segment.stat().st_size - 8, 4, 0):
            os.truncate(segment, size)
            self.rejected(segment.name, "restore a backup")

    def flip_in_last_segment(self):
        # Segments are open while a node runs, and an orderly end closes them. So the test damages
        # an open one.
        process = subprocess.Popen(self.command(), stderr=subprocess.DEVNULL)
        self.wait(self.commits, 15, "the node does not serve")
        self.assertTrue(self.commits() and self.commits())
        process.kill()
        process.wait()
        flip_first_entry(open_segment(self.data))


class Environment(SingleNode):
    """The data is intact, but the machine lacks something."""

    SNAPSHOTS = {"raft.snapshot.threshold.bytes": 65536, "raft.snapshot.trailing.bytes": 4096}

    def log(self):
        return (self.home / "log").read_text()

    @contextlib.contextmanager
    def process(self, *prefix, **settings):
        with open(self.home / "log", "w") as log:
            process = subprocess.Popen([*prefix, *self.command(**settings)], stderr=log)
        try:
            yield process
        finally:
            process.kill()
            process.wait()

    @contextlib.contextmanager
    def serving(self, *prefix, **settings):
        with self.process(*prefix, **settings) as process:
            self.wait(lambda: process.poll() is not None or self.commits(), 15, "no commit")
            self.assertIsNone(process.poll(), self.log())
            yield process

    def failing(self, call, error, *options):
        """A prefix for a command, in which a system call then fails."""
        return [
            "strace",
            "-Df",
            "-o",
            self.home / "trace",
            f"--trace={call}",
            f"--inject={call}:error={error}",
            *options,
        ]

    def commit_until(self, condition):
        """Returns the last offsets."""
        with groups.Client("127.0.0.1", self.port) as client:
            self.assertIn(client.create_topic("wide", 5000), (0, 36))
            for _ in range(1000):
                rows = {("wide", p): int.from_bytes(os.urandom(7)) for p in range(5000)}
                self.assertEqual(groups.error_of(client.commit("wide", rows)), 0)
                if condition():
                    return rows
        self.fail(self.log())

    def assert_stored(self, rows):
        with self.serving(), groups.Client("127.0.0.1", self.port) as client:
            self.assertTrue(client.fetch("wide") == (0, rows), "offsets are lost")

    def assert_falls_back(self, prefix):
        with self.serving(*prefix):
            rows = self.commit_until(lambda: "raftlog_write_fallback" in self.log())
            time.sleep(1.2)  # a repeated warning would come every second
        self.assertEqual(self.log().count("raftlog_write_fallback"), 1)
        self.assert_stored(rows)

    def test_no_aio_is_needed(self):
        with self.serving(*self.failing("io_setup", "ENOSYS"), **self.SNAPSHOTS):
            rows = self.commit_until(lambda: any(self.data.rglob("snapshot-*[0-9]")))
        self.assertNotIn("io_setup", (self.home / "trace").read_text())
        self.assert_stored(rows)

    def test_no_direct_io(self):
        self.assert_falls_back([WITHOUT_DIRECT_IO])

    def test_a_file_system_without_direct_io_and_size(self):
        problem = mounted(self.home, "rw", "ramfs")
        if problem:
            self.skipTest(problem)
        self.addCleanup(unmount, self.home)
        self.assert_falls_back([])
        with self.serving(backup_dir=self.home / "backups"):
            self.wait(lambda: "backup_written" in self.log(), 15, "no backup")

    def test_failed_system_calls_are_not_damage(self):
        with self.serving(**self.SNAPSHOTS):
            rows = self.commit_until(lambda: any(self.data.rglob("snapshot-*[0-9]")))
        intact = shutil.copytree(self.data, self.home / "intact")
        errors = itertools.cycle(["EACCES", "EMFILE", "ENOMEM", "ENOSPC", "EROFS", "EIO", "EDQUOT"])
        faults = [
            (call, next(errors), "-P", path)
            for path in sorted(self.data.rglob("*"))
            for call in ("openat", "read" if path.is_file() else "getdents64")
        ]
        faults += [
            (call, next(errors))
            for call in ("fallocate", "fsync", "ftruncate", "/^rename", "/^unlink")
        ]
        rejections = 0
        for fault in faults:
            with self.subTest(fault=fault):
                shutil.rmtree(self.data)
                shutil.copytree(intact, self.data)
                with self.process(*self.failing(*fault)) as process:
                    self.wait(lambda: process.poll() is not None or self.commits(), 15, "it hangs")
                rejections += "cannot_start" in self.log()
                self.assertNotRegex(self.log(), f"restore a backup|damaged|{REMEDY}")
                self.assertIn(
                    process.returncode, (EXIT_CANNOT_START, EXIT_LOG_FAILED, -9), self.log()
                )
                self.assert_stored(rows)
        self.assertGreater(rejections, len(faults) // 2)

    def hang(self, folder):
        """Mounts a FUSE file system that nobody serves. Returns a function that tells whether a
        process waits for it."""
        if os.geteuid() != 0 or not os.path.exists("/dev/fuse"):
            self.skipTest("needs root and FUSE")
        libc, fd = ctypes.CDLL(None), os.open("/dev/fuse", os.O_RDWR)
        self.addCleanup(unmount, folder)
        self.addCleanup(os.close, fd)
        options = b"fd=%d,rootmode=40000,user_id=0,group_id=0" % fd
        if libc.mount(b"roster-test", bytes(folder), b"fuse", 0, options) != 0:
            self.skipTest("cannot mount")
        return lambda process: (
            b"fuse" in subprocess.check_output(["ps", "-Lo", "wchan:40", str(process.pid)])
        )

    def test_a_hung_backup_dir_does_not_block_the_shutdown(self):
        def assert_stops(process):
            self.wait(lambda: waits(process), 15, "the node does not use backup.dir")
            self.assertTrue(self.commits())
            process.terminate()
            self.assertEqual(process.wait(30), 0)
            self.assertRegex(self.log(), "threads_abandoned .*\n.* stopped")

        folder = self.home / "backups"
        with self.serving(backup_dir=folder, backup_interval_ms=1000) as process:
            self.wait(lambda: "backup_written" in self.log(), 15, "no backup")
            waits = self.hang(folder)
            assert_stops(process)  # while it writes a backup
        with self.serving(backup_dir=folder) as process:
            assert_stops(process)  # while it looks for the newest one


class Damage(base.ClusterTest):
    def start_filled(self, **settings):
        cluster = self.start(3, settings)
        cluster.create_topic("jobs", 100)
        with groups.Coordinator(cluster) as coordinator:
            for n in range(120):
                rows = {("jobs", p): n + p for p in range(100)}
                errors = coordinator.request(lambda c, o=rows, g=f"g{n % 40}": c.commit(g, o))
                self.assertEqual(groups.error_of(errors), 0)
        base.settled(cluster)
        leader = cluster.wait_leader()
        return cluster, next(i for i in cluster.ids if i != leader)

    def data(self, cluster, i):
        return cluster.node_dir(i) / "data"

    def assert_remedy_works(self, cluster, i, *phrases, remedy=REMEDY, statuses=EXITS_AFTER_DAMAGE):
        """The node does not start and says what to do. Doing that works."""
        start = len(base.log_text(cluster, i))
        cluster.spawn(i)
        self.assertIn(cluster.processes[i].wait(20), statuses)
        output = base.log_text(cluster, i)[start:]
        for phrase in (remedy, *phrases):
            self.assertIn(phrase, output)
        cluster.wipe(i)
        cluster.restart(i)
        self.assert_equal_replicas(cluster)

    def assert_equal_replicas(self, cluster):
        self.assertEqual(len(set(base.settled(cluster).values())), 1)
        self.assertEqual(len(cluster.alive()), len(cluster.ids))

    def test_closed_segment(self):
        cluster, node = self.start_filled()
        cluster.kill(node)
        cluster.restart(node)  # the orderly end closes the open segments
        base.settled(cluster)
        cluster.kill(node)
        closed = [f for f in raft_files(self.data(cluster, node)) if f.name[:3] == "000"]
        largest = max(closed, key=lambda f: f.stat().st_size)
        flip(largest, largest.stat().st_size // 2)
        self.assert_remedy_works(cluster, node)

    def test_snapshot(self):
        cluster, node = self.start_filled(
            **{"raft.snapshot.threshold.bytes": 65536, "raft.snapshot.trailing.bytes": 4096}
        )
        self.wait_log(cluster, node, "raftlog_snapshot_taken")
        cluster.kill(node)
        snapshots = [
            f
            for f in raft_files(self.data(cluster, node))
            if f.name.startswith("snapshot-") and not f.name.endswith(".meta")
        ]
        self.assertTrue(snapshots, "no snapshot was taken: the test shows nothing")
        for path in snapshots:
            flip(path, path.stat().st_size // 2)
        self.assert_remedy_works(cluster, node, "snapshot")

    def assert_noticed_whose(self, name, **expected):
        cluster, node = self.start_filled()
        cluster.kill(node)
        path = self.data(cluster, node) / name
        # changes the last letter of the node's or the cluster's name
        flip(path, len(path.read_bytes()) - 2)
        self.assert_remedy_works(cluster, node, "belongs to another node", **expected)

    def test_format(self):
        """This looks like a swapped volume, so it does not prove damage."""
        self.assert_noticed_whose("format", remedy="keep this directory", statuses=[EXIT_CONFIG])

    def test_identity(self):
        self.assert_noticed_whose("raft/identity", statuses=[EXIT_CONFIG])

    def test_marker(self):
        cluster, node = self.start_filled()
        cluster.kill(node)
        (self.data(cluster, node) / "raft" / "voter").write_text("perhaps\n")
        self.assert_remedy_works(cluster, node, "voter")

    def test_open_segment_with_entries_behind_the_damage(self):
        """R18 (lost disks): this is damage and not a torn end. The node starts by itself, says what
        it has lost, and catches up before it votes. Afterwards all replicas are equal."""
        cluster, node = self.start_filled()
        cluster.kill(node)
        flip_first_entry(open_segment(self.data(cluster, node)))
        cluster.restart(node)
        self.wait_log(cluster, node, "raftlog_entries_damaged")
        self.assert_equal_replicas(cluster)

    def test_torn_tail(self):
        """The last write was cut short. Nobody was notified of it, so the node starts and has
        everything else."""
        cluster, node = self.start_filled()
        cluster.kill(node)
        path = open_segment(self.data(cluster, node))
        content = path.read_bytes()
        start, end = last_batch(content)
        # the length of one more such batch without its last sector
        written = (2 * end - start - 1) // SECTOR * SECTOR - end
        self.assertGreater(written, 0)
        with open(path, "r+b") as file:
            file.seek(end)
            file.write(content[start : start + written])
        cluster.restart(node)
        self.assert_equal_replicas(cluster)
        self.assertNotIn("raftlog_entries_damaged", base.log_text(cluster, node))

    def test_a_damaged_last_entry(self):
        """No sector of the batch is missing, so this is not a torn end, and the batch may have been
        acknowledged (R18)."""
        cluster, node = self.start_filled()
        cluster.kill(node)
        path = open_segment(self.data(cluster, node))
        flip(path, len(path.read_bytes().rstrip(b"\0")) - 3)
        cluster.restart(node)
        self.wait_log(cluster, node, "raftlog_entries_damaged")
        self.assert_equal_replicas(cluster)

    def test_the_last_acknowledged_entry_was_never_written(self):
        """The disk has lost a batch that it had confirmed, and no trace is left on it. But the
        leader remembers the acknowledgement (R18), so the node ends. When it is started again,
        it catches up before it votes."""
        cluster, node = self.start_filled()
        cluster.kill(node)
        path = open_segment(self.data(cluster, node))
        start, end = last_batch(path.read_bytes())
        with open(path, "r+b") as file:
            file.seek(start)
            file.write(bytes(end - start))
        cluster.spawn(node)
        self.assertEqual(cluster.processes[node].wait(20), EXIT_LOG_FAILED)
        self.assertIn("raftlog_entries_lost", base.log_text(cluster, node))
        cluster.restart(node)
        self.assert_equal_replicas(cluster)
        self.assertIn("raftlog_rejoined", base.log_text(cluster, node))


class FullDisk(base.ClusterTest):
    def test_leadership_goes_before_the_disk_is_full(self):
        """The leader's disk fills up. The leader transfers leadership while there is still room,
        and commits go on. Nothing is lost when the disk is full to the last byte. When there is
        room again, the node works like the others."""
        cluster = self.make(3, {"disk.free.min.bytes": 32 * MIB})
        for i in cluster.ids:
            data = cluster.node_dir(i) / "data"
            data.mkdir()
            problem = mounted(data, "size=96m")
            if problem:
                self.skipTest(problem)
            self.addCleanup(unmount, data)
        cluster.start()
        cluster.create_topic("jobs", 4)
        member = self.member(cluster, "members", "m", session_ms=30_000)
        groups.rebalance([member], [("jobs", 0)])
        leader = cluster.wait_leader()
        filler = cluster.node_dir(leader) / "data" / "lost+found"
        with groups.Coordinator(cluster) as coordinator:
            self.commit(coordinator, 1)
            self.fill(filler, leave=24 * MIB)
            self.wait(lambda: cluster.leader() not in (None, leader), 5, "leadership was kept")
            self.assertIn("raftlog_disk_low", base.log_text(cluster, leader))
            self.commit(coordinator, 2)
            self.assertTrue(cluster.is_alive(leader))
            self.fill(filler, leave=0)
            for offset in range(3, 40):
                self.commit(coordinator, offset, size=4096)
                self.assertEqual(coordinator.request(member.send_heartbeat), 0)
            # the node may have ended because the disk was full
            cluster.expected_exits.add(EXIT_LOG_FAILED)
            filler.unlink()
            if not cluster.is_alive(leader):
                cluster.restart(leader)
            self.wait(lambda: base.status(cluster, leader)["rejoining"] == "0", 10, "no rejoin")
            self.commit(coordinator, 41)
            self.assertEqual(coordinator.request(lambda c: c.fetch("g")), (0, {("jobs", 0): 41}))
        self.assertEqual(len(set(base.settled(cluster).values())), 1)
        self.assertEqual(set(coordinator.seen) - {0, 15, 16, "broken"}, set())

    def commit(self, coordinator, offset, size=1):
        rows = {("jobs", 0): offset}
        for _ in range(max(1, size // 100)):
            errors = coordinator.request(lambda c: c.commit("g", rows))
            self.assertEqual(errors, {("jobs", 0): 0})

    @staticmethod
    def fill(path, leave):
        found = os.statvfs(path.parent)
        count = found.f_bavail * found.f_frsize - leave
        with open(path, "ab") as file:
            while count > 0:
                try:
                    count -= os.write(file.fileno(), bytes(min(count, MIB)))
                except OSError:
                    return
        time.sleep(0.1)
