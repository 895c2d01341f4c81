"""Tests the switch: an idle line is fast, each rule does what it should, and ends."""

import contextlib
import pathlib
import socket
import subprocess
import tempfile
import threading
import time
import unittest

from jepsen.lab import control
from jepsen.lab.net import Net, address
from jepsen.testing import IN_SANDBOX, PROGRAMS
from tests.harness import timing

pytestmark = IN_SANDBOX

QUIET_S = 0.2


class Switch(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.directory = tempfile.TemporaryDirectory()
        path = pathlib.Path(cls.directory.name)
        cls.net = Net(PROGRAMS.chaosnet, ["n1", "n2", "n3"], path / "net", path / "hosts", seed=7)

    @classmethod
    def tearDownClass(cls):
        cls.net.close()
        for name in ("n1", "n2", "n3"):
            subprocess.run(["ip", "netns", "del", name], check=True)
        cls.directory.cleanup()

    def tearDown(self):
        self.net.clear()

    def receive(self, receiver, is_enough):
        """Yields datagrams until is_enough() is true and nothing more comes."""
        deadline = time.monotonic() + timing.RESPONSE_S
        receiver.settimeout(QUIET_S)
        while True:
            was_enough = is_enough()
            try:
                yield int.from_bytes(receiver.recv(100), "big")
            except socket.timeout:
                if was_enough:
                    return
                self.assertLess(time.monotonic(), deadline, self.net.counters())

    def ping(self, source="n1", target="n2", count=20, interval_s=0.01, until=None):
        """Returns (responses, fastest round trip in ms) of datagrams that are sent back. Waits for
        all responses, or until until(responses) is true."""
        until = until or (lambda responses: responses == count)
        with self.net.entered(target):
            echo = socket.socket(type=socket.SOCK_DGRAM)
        with self.net.entered(source):
            out = socket.socket(type=socket.SOCK_DGRAM)
        with echo, out:
            echo.bind((address(target), 7))
            times = []
            over = threading.Event()
            responder = threading.Thread(target=self.respond, args=(echo, over))
            responder.start()
            sender = threading.Thread(
                target=self.send_times, args=(out, (address(target), 7), count, interval_s)
            )
            sender.start()
            for sent_ns in self.receive(out, lambda: not sender.is_alive() and until(len(times))):
                times.append((time.monotonic_ns() - sent_ns) / 1e6)
            over.set()
            responder.join()
        return len(times), min(times, default=None)

    @staticmethod
    def respond(echo, over):
        echo.settimeout(QUIET_S)
        while not over.is_set():
            with contextlib.suppress(socket.timeout):
                echo.sendto(*echo.recvfrom(100))

    @staticmethod
    def send_times(out, target, count, interval_s):
        for _ in range(count):
            out.sendto(time.monotonic_ns().to_bytes(8, "big"), target)
            time.sleep(interval_s)

    def change(self, key, before, pair=("n1", "n2")):
        """How much a link's counter [key] has grown since the counters [before]."""
        return self.net.counters()[pair][key] - before.get(pair, {}).get(key, 0)

    def send(self, size_bytes, target="n2", source="n1"):
        """Returns how many seconds a TCP transfer takes, and whether the bytes arrived
        unchanged."""
        data = bytes(range(256)) * (size_bytes // 256)
        received = bytearray()
        with self.net.entered(target):
            listener = socket.create_server((address(target), 5000), reuse_port=True)
        with self.net.entered(source):
            out = socket.socket()
        with listener, out:

            def read():
                connection = listener.accept()[0]
                with connection:
                    while part := connection.recv(1 << 18):
                        received.extend(part)

            reader = threading.Thread(target=read)
            reader.start()
            began_s = time.monotonic()
            out.connect((address(target), 5000))
            out.sendall(data)
            out.shutdown(socket.SHUT_WR)
            reader.join()
        return time.monotonic() - began_s, bytes(received) == data

    def test_an_idle_line_is_fast(self):
        received, ms = self.ping(count=100)
        self.assertEqual(received, 100)
        timing.at_most(self, "round trip", ms / 1000, 0.003)
        seconds, is_same = self.send(16 << 20)
        self.assertTrue(is_same)
        timing.at_most(self, "16 MiB", seconds, 3)

    def test_drop_is_one_way_and_ends(self):
        before = self.net.counters()
        self.net.set(["n1"], ["n2"], drop=1)
        for ends, dropped in ((("n1", "n2"), 3), (("n2", "n1"), 6)):
            responses, _ = self.ping(
                *ends, count=3, until=lambda _: self.change("dropped", before) >= dropped
            )
            self.assertEqual(responses, 0)
        self.assertEqual(self.ping("n1", "n3", count=3)[0], 3)
        # The requests from n2 arrive, and the responses do not.
        self.assertEqual(self.change("dropped", before, ("n2", "n1")), 0)
        self.assertEqual(self.change("dropped", before), 6)
        self.assertFalse(self.net.is_clear("n2", "n1"))
        self.net.clear()
        self.assertTrue(self.net.is_clear("n2", "n1"))
        self.assertEqual(self.ping(count=3)[0], 3)

    def test_loss(self):
        self.net.set(["n1"], ["n2"], loss=300_000)
        received, _ = self.ping(
            count=300, interval_s=0.002, until=lambda responses: responses > 170
        )
        self.assertTrue(170 < received < 250, received)

    def test_delay_and_jitter_keep_the_order(self):
        self.net.both(["n1"], ["n2"], delay_us=20_000, jitter_us=20_000)
        received, ms = self.ping(count=20)
        self.assertEqual(received, 20)
        self.assertGreater(ms, 39)
        timing.at_most(self, "round trip with 40 to 80 ms of delay", ms / 1000, 0.09)
        seconds, is_same = self.send(1 << 18)
        self.assertTrue(is_same)
        self.assertGreater(seconds, 0.05)
        self.net.clear()
        _, healed_ms = self.ping()
        timing.at_most(self, "round trip once healed", healed_ms / 1000, 0.005)

    def test_order_and_duplicates(self):
        sent = 120  # with their duplicates, they must fit into the buffer of a socket
        for rule, is_sorted, is_single in (
            ({"jitter_us": 5000, "delay_us": 1000}, True, True),
            ({"reorder": 300_000, "reorder_us": 8000}, False, True),
            ({"duplicate": 300_000}, True, False),
        ):
            with self.subTest(rule=rule):
                self.net.set(["n1"], ["n2"], **rule)
                got = self.datagrams(sent)
                self.net.clear()
                self.assertEqual(set(got), set(range(sent)))
                self.assertEqual(got == sorted(got), is_sorted)
                self.assertEqual(len(got) == sent, is_single)

    def datagrams(self, count, pause_s=0.0005, until=None):
        """The numbers of datagrams in the order in which they arrive in n2. Waits for all of them,
        or until until() is true."""
        with self.net.entered("n2"):
            receiver = socket.socket(type=socket.SOCK_DGRAM)
        with self.net.entered("n1"):
            out = socket.socket(type=socket.SOCK_DGRAM)
        with receiver, out:
            receiver.bind((address("n2"), 5001))
            for number in range(count):
                out.sendto(number.to_bytes(4, "big"), (address("n2"), 5001))
                time.sleep(pause_s)
            got = []
            for number in self.receive(receiver, until or (lambda: len(set(got)) == count)):
                got.append(number)
            return got

    def test_rate(self):
        self.net.set(["n1"], ["n2"], rate_bytes=500_000)
        seconds, is_same = self.send(500_000 // 256 * 256)
        self.assertTrue(is_same)
        self.assertGreater(seconds, 0.8)
        timing.at_most(self, "500 kB at 500 kB/s", seconds, 4)

    def test_hold_and_release(self):
        before = self.net.counters()
        self.net.set(["n1"], ["n2"], hold=1)
        self.assertEqual(self.datagrams(100, until=lambda: self.change("held", before) >= 100), [])
        self.net.clear()
        self.net.set(["n1"], ["n2"], hold=1)
        holder = threading.Timer(0.2, self.net.clear)
        holder.start()
        got = self.datagrams(100, 0.001)
        holder.join()
        self.assertEqual(got, list(range(100)))

    def test_corruption_never_passes_the_checksum(self):
        before = self.net.counters()
        self.net.set(["n1"], ["n2"], corrupt=100_000)
        _, is_same = self.send(1 << 18)
        self.assertTrue(is_same)
        self.assertGreater(self.change("corrupted", before), 3)

    def test_clear_sends_what_was_delayed(self):
        self.net.set(["n1"], ["n2"], delay_us=3_600_000_000)
        threading.Timer(0.2, self.net.clear).start()
        self.assertEqual(self.datagrams(50, 0.001), list(range(50)))

    def test_reset_kills_connections(self):
        with self.net.entered("n2"):
            listener = socket.create_server((address("n2"), 5002), reuse_port=True)
        with self.net.entered("n1"):
            out = socket.socket()
        with listener, out:
            out.connect((address("n2"), 5002))
            peer = listener.accept()[0]
            self.assertGreaterEqual(self.net.reset_connections("n1"), 1)
            peer.settimeout(timing.RESPONSE_S)
            with self.assertRaises(ConnectionError):
                peer.recv(1)
            peer.close()

    def test_wrong_commands_change_nothing(self):
        for line in (
            "set n1 n9 drop=1",
            "set n1 n2 drop=2",
            "set n1 n2 loss=1000001",
            "set n1",
            "set n1 n2 drop",
            "set n1 n2 drop=1 nonsense=1",
            "nothing",
            "",
        ):
            with self.subTest(line=line), self.assertRaises(control.Rejected):
                control.ask(self.net.socket, line)
        self.assertEqual(self.ping(count=3)[0], 3)
