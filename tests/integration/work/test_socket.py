"""The socket of `rosterctl work --all-shards`: who reaches it, where it is, and what is left."""

import json
import os
import pathlib
import shlex
import signal
import socket
import stat
import sys
import unittest

from tests.harness import machine
from tests.integration.work.test_all_shards import LISTEN, PUPPET, A, AllShards, B, connected

NOTE_PATH = 'echo "$ROSTER_SOCKET" >>"$T/paths"; '
AWAIT_GO = 'until [ -e "$T/go" ]; do sleep 0.05; done; '
NAMESPACE = ("unshare", "--mount")
IS_ROOT = os.geteuid() == 0


def read_only(*folders):
    """A command that runs another one, for which the folders are read-only, except for $T."""
    mounts = ['mount --bind "$T" "$T"']
    for folder in folders:
        mounts += [f"mount --rbind {folder} {folder}", f"mount -o remount,bind,ro {folder}"]
    script = " && ".join([*mounts, 'exec "$@"'])
    return (*NAMESPACE, "env", "-u", "TMPDIR", "sh", "-c", script, "sh")


class Socket(AllShards):
    session_ms = 600_000

    def path(self):
        return pathlib.Path(self.worker.wait_trace("paths").split()[-1])

    def test_the_standard_streams_do_not_reach_the_protocol(self):
        script = 'cat; readlink /proc/self/fd/0 >"$T/stdin"; cat "$T/print" & '
        os.makedirs(f"{self.directory}/traces")
        os.mkfifo(f"{self.directory}/traces/print")
        worker = self.launch({A: 5}, script + connected(PUPPET))
        start = self.event("start")
        (worker.traces / "print").write_text(f"{start['control']} offset 6200\n")
        worker.wait_log("write the line to the socket")
        self.say(start, "offset 6")
        self.assertEqual(self.wait_sent("offsets")["offset"], 6)
        self.wait(lambda: "offset 6200\n" in worker.out.read_text(), "the output is lost")
        self.assertEqual(worker.trace("stdin"), "/dev/null")

    def test_a_program_that_reads_its_input_fails_with_the_name_of_the_socket(self):
        worker = self.launch({A: 5}, "cat")
        self.assertIn("ROSTER_SOCKET", self.wait_sent("failures")["last_error"])
        worker.wait_log('status=0" pause_ms=1000')

    def test_a_second_connection_is_rejected(self):
        second = f"({AWAIT_GO} {connected('cat >$T/second')}) & "
        worker = self.launch({A: 5}, second + connected(PUPPET))
        start = self.event("start")
        (worker.traces / "go").touch()
        self.assertIn("forks", json.loads(worker.wait_trace("second"))["reason"])
        self.assertRegex(worker.log(), "connection_rejected .* forks")
        self.say(start, "offset 6")
        self.wait_sent("offsets")

    def test_a_process_that_the_command_has_not_started_is_rejected(self):
        worker = self.launch({A: 5}, NOTE_PATH + AWAIT_GO + connected(PUPPET))
        with socket.socket(socket.AF_UNIX) as stranger:
            stranger.connect(str(self.path()))
            with stranger.makefile() as lines:
                self.assertEqual([json.loads(line)["event"] for line in lines], ["rejected"])
        (worker.traces / "go").touch()
        self.event("start")

    def test_an_orphan_of_the_command_may_connect(self):
        self.launch({A: 5}, f"(({AWAIT_GO} {connected(PUPPET)}) &); touch $T/go; sleep 999")
        self.event("start")

    def test_other_users_cannot_find_the_path(self):
        self.launch({}, NOTE_PATH + connected(PUPPET))
        self.assertEqual(stat.S_IMODE(self.path().parent.stat().st_mode), 0o711)
        self.assertNotIn(self.path().name.encode(), pathlib.Path("/proc/net/unix").read_bytes())

    @unittest.skipUnless(IS_ROOT, "only root can switch to another user")
    def test_the_command_may_switch_to_another_user(self):
        program = """import os, socket
os.setuid(65534)
roster = socket.socket(socket.AF_UNIX)
roster.connect(os.environ["ROSTER_SOCKET"])
print(roster.recv(1000).decode(), end="")
roster.recv(1)"""
        script = shlex.join([sys.executable, "-c", program])
        worker = self.launch({A: 5}, script, under=("env", "-u", "TMPDIR"))
        self.wait(lambda: '"start"' in worker.out.read_text(), "no start")

    def test_shards_wait_for_the_connection_as_stalled_and_can_move(self):
        node = self.coordinator
        node.extra = {"stall_threshold_ms": 200}
        address, probe = self.new_probe()
        worker = self.launch({A: 5, B: 6}, AWAIT_GO + connected(PUPPET), address)
        self.assertIn("ROSTER_SOCKET", self.wait_sent("stalled")["location"])
        self.assertIn("has not connected", probe())
        node.assign({A: 5})
        self.wait_sent("released", B)

        (worker.traces / "go").touch()
        self.event("start")
        self.wait(lambda: "stalled" not in node.of("heartbeat")[-1].body, "it stays stalled")
        self.assertEqual((probe(), self.events("start", B)), ("ok\n", []))

    def test_restart_stalled_ends_a_process_that_does_not_connect(self):
        self.coordinator.extra = {"stall_threshold_ms": 200}
        self.launch({A: 5}, "sleep 999", "--restart-stalled", "--stop-timeout=100ms")
        self.assertRegex(self.wait_sent("failures")["last_error"], "killed.*has not connected")

    def test_restart_stalled_waits_longer_each_time_for_a_process_to_connect(self):
        self.coordinator.extra = {"stall_threshold_ms": 700}
        options = "--restart-stalled", "--stop-timeout=0s", "--restart-backoff-max=50ms"
        worker = self.launch({A: 5}, "sleep 1; " + connected(PUPPET), *options)
        worker.wait_log("command_killed")
        self.event("start")

    def test_a_shutdown_terminates_a_process_that_has_not_connected(self):
        worker = self.launch({A: 5}, "sleep 999", "--stop-timeout=1h")
        worker.wait_log("assigned")
        worker.signal(signal.SIGTERM)
        self.assertEqual(worker.wait(), 0)
        self.assertNotIn("command_failed", worker.log())

    def test_a_process_that_connects_in_a_shutdown_meets_the_end(self):
        script = """trap '' TERM; echo >"$T/started"; """ + AWAIT_GO + connected(LISTEN)
        worker = self.launch({A: 5}, script, "--stop-timeout=1h")
        worker.wait_trace("started")
        worker.wait_log("assigned")
        worker.signal(signal.SIGTERM)
        worker.wait_log("left group=g")
        (worker.traces / "go").touch()
        self.assertEqual((worker.wait(), self.events("start")), (0, []))

    def test_a_crash_leaves_a_folder_only_until_the_next_start(self):
        place = pathlib.Path(self.directory)
        paths = place / "traces/paths"

        def start(count):
            script = NOTE_PATH + connected("cat")
            worker = self.work(script, "--all-shards", under=("env", f"TMPDIR={place}"))
            self.wait(lambda: paths.exists() and paths.read_text().count("\n") == count, "no path")
            return worker, pathlib.Path(paths.read_text().split()[-1])

        crashed, leftover = start(1)
        neighbour, in_use = start(2)
        if not leftover.is_relative_to(place):
            self.skipTest("the tests' folder is too long for a socket")
        crashed.signal(signal.SIGKILL)
        crashed.wait()
        self.assertTrue(leftover.is_socket())
        successor, newest = start(3)
        self.assertEqual(set(place.glob("roster-socket-*/*")), {in_use, newest})
        for worker in neighbour, successor:
            worker.signal(signal.SIGTERM)
            self.assertEqual(worker.wait(), 0)
        self.assertEqual(list(place.glob("roster-socket-*")), [])

    def test_a_long_tmpdir_is_passed_over(self):
        place = pathlib.Path(self.directory, "x" * 60)
        place.mkdir()
        self.launch({A: 5}, NOTE_PATH + connected(PUPPET), under=("env", f"TMPDIR={place}"))
        self.event("start")
        self.assertEqual(self.path().parent.parent, pathlib.Path("/tmp"))

    @unittest.skipUnless(machine.allows(NAMESPACE), machine.NO_NAMESPACES)
    def test_a_read_only_tmp_is_passed_over(self):
        self.launch({A: 5}, NOTE_PATH + connected(PUPPET), under=read_only("/tmp"))
        self.event("start")
        self.assertEqual(self.path().parent.parent, pathlib.Path("/dev/shm"))
        self.worker.signal(signal.SIGTERM)
        self.say(self.event("stop"), "stopped")
        self.assertEqual(self.worker.wait(), 0)

    @unittest.skipUnless(machine.allows(NAMESPACE), machine.NO_NAMESPACES)
    def test_without_a_place_for_the_socket_each_shard_fails(self):
        self.launch({A: 5}, connected(PUPPET), under=read_only("/tmp", "/dev/shm"))
        self.assertRegex(self.wait_sent("failures")["last_error"], "TMPDIR.*read-only")
