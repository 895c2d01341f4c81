"""docs/operations/security.md: TLS between nodes, and the rotation of their secret.

Tests the limit PEER_LISTENER_PENDING_MAX.
"""

import contextlib
import hmac
import json
import os
import pathlib
import re
import signal
import socket
import ssl
import struct
import subprocess
import threading
import time

from tests.harness import base, certificates, fake_peer, groups, http_api, timing
from tests.harness.lifecycle import LifecycleTest
from tests.harness.programs import ROSTERD
from tests.integration.security import tap

OLD, NEW, THIRD = "a secret that only this test cluster knows", "n" * 16, "t" * 16
PRE_SHARED_KEY, SUPPORTED_VERSIONS, KEY_SHARE = 41, 43, 51
PENDING_MAX = 64
FIRST_TIMEOUT_S = 2  # HANDSHAKE_TIMEOUT_MS_MIN
TAP_PORTS = 20  # behind the ports for peers
# A handshake gets an election timeout, and sessions must be longer than that.
LONG_HANDSHAKES = {
    "raft.election.timeout.ms": 60_000,
    "group.min.session.timeout.ms": 240_000,
    "group.consumer.session.timeout.ms": 240_000,
    "group.consumer.max.session.timeout.ms": 240_000,
}


class PeersTest(LifecycleTest):
    def make(self, n, settings=None, **options):
        cluster = super().make(n, {"ssl.reload.interval.ms": 50, **(settings or {})}, **options)
        for i in cluster.ids:
            self.give_secrets(i, OLD)
            self.set(i, {"peer.secret.file": cluster.node_dir(i) / "secret"})
        return cluster

    def set(self, i, settings):
        path = self.cluster.config(i)
        lines = {**dict(line.split("=", 1) for line in path.read_text().splitlines()), **settings}
        path.write_text("".join(f"{key}={value}\n" for key, value in lines.items()))

    def text(self, i):
        return base.log_text(self.cluster, i)

    @contextlib.contextmanager
    def logs(self, i, *texts):
        counts = [self.text(i).count(text) for text in texts]
        yield
        for text, count in zip(texts, counts):
            self.wait_log(self.cluster, i, text, count + 1)

    def reload(self, i, settings):
        self.set(i, settings)
        with self.logs(i, "INFO reloaded"):
            os.kill(self.cluster.pid(i), signal.SIGHUP)

    def give_secrets(self, i, *secrets):
        certificates.write(
            self.cluster.node_dir(i) / "secret", "\n--- next secret ---\n".join(secrets) + "\n"
        )

    def put_taps(self, tamper=None):
        """Each node reaches each other one through a tap."""
        ports = self.cluster.peer_ports
        taps = {i: tap.Tap(port + TAP_PORTS, port, tamper) for i, port in ports.items()}
        for i in ports:
            self.addCleanup(taps[i].close)
            self.set(
                i,
                {
                    "cluster.nodes": ",".join(
                        f"{j}@127.0.0.1:{ports[j] if j == i else taps[j].port}" for j in ports
                    )
                },
            )
        return list(taps.values())

    def wait_protection(self, i, wanted):
        """[wanted] has a word for each node, and None for node i."""
        self.wait(
            lambda: (
                [node["peer_tls"] for node in http_api.get(self.cluster, i, "/node").json["nodes"]]
                == wanted
            ),
            10,
            f"node {i} does not show {wanted}",
        )

    def wait_all(self, word):
        for i in self.cluster.ids:
            self.wait_protection(i, [None if j == i else word for j in self.cluster.ids])

    def replicate(self):
        """Commits random bytes, and returns them when all nodes that run have them."""
        mark = os.urandom(8).hex()
        self.assertEqual(self.commit("marks", {("jobs", 0): (1, -1, mark)}), {0})
        index = http_api.get(self.cluster, self.cluster.wait_leader(), "/node").json["index"]
        self.wait(
            lambda: all(
                http_api.get(self.cluster, i, "/node").json["index"] >= index
                for i in self.cluster.alive()
            ),
            10,
            "a node does not follow",
        )
        return mark.encode()

    def shown(self, column):
        rows = [
            line.split() for line in self.ctl("cluster", "status", "-o", "wide").splitlines()[4:]
        ]
        return [row[rows[0].index(column)] for row in rows[1:]]

    @contextlib.contextmanager
    def commits(self):
        """Commits go on without an error, on one connection, and the leader keeps its term."""

        def work():
            with groups.connect(self.cluster, leader, 100) as client:
                while not is_over.wait(0.005):
                    errors.update(client.commit("load", {("jobs", 0): 1}).values())
            errors.add("ended well")

        leader = self.cluster.wait_leader()
        term = http_api.get(self.cluster, leader, "/v1/cluster").json["term"]
        errors, is_over = set(), threading.Event()
        thread = threading.Thread(target=work)
        thread.start()
        try:
            yield
        finally:
            is_over.set()
            thread.join()
        self.assertEqual(errors, {0, "ended well"})
        self.assertEqual(http_api.get(self.cluster, leader, "/v1/cluster").json["term"], term)


class Running(PeersTest):
    def set_all(self, mode):
        for i in self.cluster.ids:
            self.reload(i, {"peer.tls": mode})
            self.replicate()

    def rotate(self, old, new):
        for secrets in (old, new), (new, old), (new,):
            for i in self.cluster.ids:
                with self.logs(i, f"peer_secrets_changed count={len(secrets)}"):
                    self.give_secrets(i, *secrets)
                self.replicate()

    def test_tls_is_turned_on_and_secrets_rotate_under_commits(self):
        def is_overheard():
            mark = self.replicate()
            return any(one.has_captured(mark) for one in taps)

        cluster = self.make(3, {"peer.tls": "accept"})
        taps = self.put_taps()
        cluster.start()
        cluster.create_topic("jobs", 1)
        with self.commits():
            self.assertTrue(is_overheard())
            self.assertIn("raftlog_peer_not_encrypted node=2", self.text(1))
            self.rotate(OLD, NEW)
            self.reload(1, {"peer.tls": "prefer"})
            self.wait_protection(1, [None, "secret", "secret"])
            self.wait_protection(2, ["secret", None, "none"])
            self.wait_protection(3, ["secret", "none", None])
            self.assertEqual(self.shown("PEER-TLS"), ["secret", "none", "none"])
            self.set_all("prefer")
            self.wait_all("secret")
            self.assertFalse(is_overheard())
            for one in taps:
                one.captured.clear()
            self.set_all("require")
            self.rotate(NEW, THIRD)
            self.assertFalse(is_overheard())
            self.assertFalse(any(one.has_captured(b"roster-test") for one in taps), "a hello")
            data = next(data for one in taps for _, data in one.captured if len(data) > 200)
            self.assertEqual(
                tap.server_hello(data), {PRE_SHARED_KEY, SUPPORTED_VERSIONS, KEY_SHARE}
            )
            with self.logs(1, "peer_secrets_rejected"):
                self.give_secrets(1, THIRD, "short")
            self.replicate()
        self.assertNotIn("bad-", self.text(1) + self.text(2) + self.text(3))
        follower = cluster.wait_leader() % 3 + 1
        with self.logs(follower, "reason='bad-tls-record'"):
            taps[follower - 1].flips = True
        taps[follower - 1].flips = False
        self.replicate()

    def test_a_dead_leader_is_noticed_and_a_large_snapshot_arrives(self):
        cluster = self.make(
            3, {"raft.snapshot.threshold.bytes": 3 << 20, "raft.snapshot.trailing.bytes": 4096}
        )
        first = cluster.start()
        cluster.create_topic("jobs", 200)
        self.wait_all("secret")
        cluster.kill(first)
        second = cluster.wait_leader(other_than=first)
        self.wait_log(cluster, second, f"raftlog_peer_died node={first}")
        for group in range(100):
            self.commit(
                f"g{group}", {("jobs", p): (1, -1, os.urandom(1500).hex()) for p in range(200)}
            )
            if self.text(second).count("raftlog_snapshot_taken") > 1:
                break
        cluster.wipe(first)
        cluster.restart(first)
        self.assertEqual(len(set(base.settled(cluster).values())), 1)
        sizes = re.findall(r"snapshot_restored .* bytes=(\d+) installed=1", self.text(first))
        self.assertGreater(int(sizes[0]), 2 << 20)


class Certificates(PeersTest):
    def test_unfit_nodes_get_instructions(self):
        def try_third(settings, *texts):
            self.set(3, settings)
            with self.logs(3, *texts):
                cluster.spawn(3)
            self.assertEqual(cluster.kill(3, signal.SIGTERM), 0)

        cluster = self.make(3)
        ca = certificates.Authority(cluster.directory)
        # Some authorities leave the subject empty.
        own = {
            i: ca.issue("/" if i == 2 else "/CN=x", ["127.0.0.1"], days=10.5 * i)
            for i in cluster.ids
        }
        for i in 1, 2:
            self.set(i, own[i].settings("peer."))
        cluster.start()
        cluster.create_topic("jobs", 1)
        self.wait_protection(1, [None, "certificates", "secret"])
        cluster.kill(3, signal.SIGTERM)
        for i in 1, 2:
            self.reload(i, {"peer.tls": "require"})
        self.assertNotIn("bad-tls", self.text(1))
        met = self.text(3).count("raftlog_peer_connected")
        try_third({}, "reason='no-certificate'", "set peer.ssl.keystore.location there")
        foreign = certificates.Authority(cluster.directory, "Other CA").node()
        key = "peer.ssl.keystore.location"
        try_third(
            {**own[3].settings("peer."), key: foreign.pem},
            "reason='bad-tls: ",
            "raftlog_peer_incompatible",
            "raftlog_peer_rejected",
            "signed by a CA",
        )
        self.set(3, {key: ca.issue("/CN=x", ["127.0.0.1"], usage="serverAuth").pem})
        self.assertIn(
            "needs the usage clientAuth",
            subprocess.run(
                [ROSTERD, "--config", cluster.config(3), "--check-config"],
                capture_output=True,
                text=True,
                check=False,
            ).stderr,
        )
        try_third(
            {key: ca.node("127.0.0.1", hosts=["elsewhere"]).pem},
            "reason='wrong-name'",
            "subject alternative names",
            "reason='bad-tls: ",
        )
        self.give_secrets(3, NEW)
        try_third({key: own[3].pem}, "reason='bad-proof'", "peer.secret.file")
        self.assertEqual(self.text(3).count("raftlog_peer_connected"), met)

        self.give_secrets(3, OLD)
        cluster.restart(3)
        self.wait_all("certificates")
        self.assertEqual(self.shown("CERTIFICATE"), ["10d", "20d", "31d"])
        with self.commits():
            certificates.write(own[1].pem, certificates.read(ca.node(days=50.5).pem))
            self.wait(lambda: self.shown("CERTIFICATE")[0] == "50d", 10, "no new certificate")
            self.replicate()
        self.assertEqual(
            json.loads(self.ctl("cluster", "status", "-o", "json"))["nodes"][0]["own"][
                "certificates"
            ][0]["listener"],
            "peers",
        )


class Attackers(PeersTest):
    def check_rejected(self):
        for i in self.cluster.ids:
            self.cluster.spawn(i)
        for i in self.cluster.ids:
            self.wait(
                lambda: "bad-proof" in self.text(i) or "peer_connected" in self.text(i),
                10,
                "the nodes do not speak",
            )
            self.assertNotIn("peer_connected", self.text(i))

    def test_offers_cannot_be_taken_out(self):
        self.make(2)
        self.put_taps(tap.strip_offers)
        self.check_rejected()

    def test_hellos_cannot_be_passed_between_two_sessions(self):
        ca = certificates.Authority(self.make(2).directory)
        node = ca.node()
        taps = self.put_taps(tap.between_sessions(ca, node))
        for i in 1, 2:
            self.set(i, node.settings("peer."))
        self.check_rejected()
        self.assertTrue(any(one.has_captured(b"roster-test") for one in taps), "TLS was not broken")

    def test_a_dropped_secret_ends_its_connections_and_require_rejects_plain_ones(self):
        def dial(secret):
            epoch = fake_peer.first_epoch([1, 2, 3], self.text(1))
            return self.enterContext(
                fake_peer.connect(
                    cluster.peer_ports[1], 3, 1, epoch, secret.encode(), b"roster-test"
                )
            )

        cluster = self.make(3, {"ssl.reload.interval.ms": 86400000})
        self.give_secrets(1, OLD, NEW)
        cluster.start()
        cluster.kill(3)
        self.wait_log(cluster, 1, "raftlog_peer_died node=3")
        intruder = dial(NEW)
        self.give_secrets(1, OLD)
        self.reload(1, {})
        self.assertTrue(fake_peer.is_closed(intruder))
        self.assertRaises(ConnectionError, dial, NEW)
        plain = dial(OLD)
        self.reload(1, {"peer.tls": "require"})
        self.assertTrue(fake_peer.is_closed(plain))
        self.assertRaises(ConnectionError, dial, OLD)

    def test_outsiders_do_not_push_a_peer_out(self):
        """A handshake gets an election timeout, so only a flood can end one here."""

        def dial(source):
            connection = self.enterContext(
                socket.create_connection(("127.0.0.1", cluster.peer_ports[1]), 60, (source, 0))
            )
            connection.sendall(opening)
            return connection

        def flood(source):
            """The node accepts in order, so the response to the last one stands for all."""
            fake_peer.take([dial(source) for _ in range(PENDING_MAX + 1)][-1], tap.OPENING)

        cluster = self.make(2, LONG_HANDSHAKES)
        ca = certificates.Authority(cluster.directory)
        node = ca.node()
        context = ca.context(node)
        self.set(1, node.settings("peer."))
        cluster.spawn(1)
        self.wait_probe(1, "/livez")
        opening = struct.pack(">IHBB32x", fake_peer.MAGIC, 1, 1, 6)
        peer = dial("127.0.0.1")
        theirs = fake_peer.take(peer, tap.OPENING)
        flood("127.0.0.9")
        peer.sendall(hmac.digest(OLD.encode(), b"roster peer knock\n" + opening + theirs, "sha256"))
        peer = self.enterContext(context.wrap_socket(peer, server_hostname="127.0.0.1"))
        self.assertEqual(peer.version(), "TLSv1.3")
        flood("127.0.0.1")
        peer.setblocking(False)
        self.assertRaises(ssl.SSLWantReadError, peer.recv, 1)
        self.assertRegex(self.text(1), r"raftlog_peer_rejected from=\S*127.0.0.9:")

    def test_the_node_does_other_work_between_accepts(self):
        """If it emptied the backlog first, a flood would keep it from everything else. Here it
        would then evict the first connections before it has read from them."""
        cluster = self.make(2, LONG_HANDSHAKES)
        cluster.spawn(1)
        self.wait_probe(1, "/livez")
        address = ("127.0.0.1", cluster.peer_ports[1])
        opening = struct.pack(">IHBB32x", fake_peer.MAGIC, 1, 1, 0)

        cluster.kill(1, signal.SIGSTOP)
        try:
            backlog = [
                self.enterContext(socket.create_connection(address, timing.RESPONSE_S))
                for _ in range(PENDING_MAX + 40)
            ]
            for connection in backlog:
                connection.sendall(opening)
        finally:
            cluster.kill(1, signal.SIGCONT)

        for connection in backlog:
            magic = fake_peer.take(connection, tap.OPENING)[:4]
            self.assertEqual(magic, opening[:4])


class Starvation(PeersTest):
    """A machine that lacks CPU delays the steps of TLS most."""

    def test_a_cluster_forms_although_tls_outlasts_the_first_timeout(self):
        def delay(dialer, acceptor):
            acceptor.sendall(tap.take(dialer, tap.OPENING))
            dialer.sendall(tap.take(acceptor, tap.OPENING))
            acceptor.sendall(tap.take(dialer, tap.KNOCK))
            time.sleep(FIRST_TIMEOUT_S + 0.5)
            return dialer, acceptor

        self.make(2)
        self.put_taps(delay)
        self.cluster.start()

    def test_handshakes_with_peers_have_the_priority_of_the_loop(self):
        self.make(2).start()
        pid = self.cluster.pid(1)
        priorities = [
            os.getpriority(os.PRIO_PROCESS, int(task.name))
            for task in pathlib.Path(f"/proc/{pid}/task").iterdir()
            if (task / "comm").read_text() == "handshakes\n"
        ]
        self.assertEqual(priorities, [os.getpriority(os.PRIO_PROCESS, pid)])

    def test_the_log_tells_a_stalled_handshake_from_a_missing_node(self):
        def give_up(dialer, _):
            dialer.sendall(tap.take(dialer, tap.OPENING))
            tap.take(dialer, tap.KNOCK)
            raise ConnectionError

        cluster = self.make(4)
        self.enterContext(socket.create_server(("127.0.0.1", cluster.peer_ports[2])))
        impatient = tap.Tap(cluster.peer_ports[3], cluster.peer_ports[2], give_up)
        self.addCleanup(impatient.close)
        cluster.spawn(1)
        for node, by in (2, "handshake"), (3, "handshake"), (4, "network"):
            line = rf"raftlog_peer_unreachable node={node} .* by={by} "
            self.wait(lambda: re.search(line, self.text(1)), 10, f"no {line}")


class Exposure(PeersTest):
    def warnings(self, settings, event="not_secured"):
        self.set(1, settings)
        before = len(self.text(1))
        with self.logs(1, "raftlog_peer_unreachable"):
            self.cluster.spawn(1)
        self.cluster.kill(1, signal.SIGTERM)
        return [line for line in self.text(1)[before:].splitlines() if event in line]

    def test_loopback_listener_with_a_network_address_is_logged(self):
        self.make(2)
        self.assertEqual(self.warnings({}, "loopback_only"), [])
        settings = {"advertised.listeners": "PLAINTEXT://192.0.2.1:9092"}
        (line,) = self.warnings(settings, "loopback_only")
        self.assertIn("set listeners", line)

    def test_one_line_names_all_open_listeners(self):
        cluster = self.make(2)
        node = certificates.Authority(cluster.directory).node()
        self.assertEqual(self.warnings({}), [])
        (line,) = self.warnings(
            {
                "listeners": f"PLAINTEXT://:{cluster.ports[1]}",
                "peer.tls": "accept",
                "admin.listen": f"0.0.0.0:{cluster.admin_ports[1]}",
            }
        )
        self.assertIn(
            'listeners="PLAINTEXT (no TLS, no login), admin (no TLS, no login), peers (no TLS)"',
            line,
        )
        self.assertRegex(line, "advice=.*SASL_SSL.*peer.tls=prefer")
        (line,) = self.warnings(
            {
                "listener.security.protocol.map": "PLAINTEXT:SSL",
                "peer.tls": "prefer",
                **node.settings(),
            }
        )
        self.assertIn('listeners="PLAINTEXT (no login), admin (no login)"', line)
        self.assertEqual(self.warnings({"ssl.client.auth": "required"}), [])
