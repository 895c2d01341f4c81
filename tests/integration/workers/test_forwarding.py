"""Followers forward requests to the leader, so one address in front of the nodes is enough."""

import itertools
import signal
import socket
import subprocess
import uuid

from tests.harness import base, http_api, https_api, machine, proxies, worker_api
from tests.harness.metrics import Metrics
from tests.harness.programs import OK, rosterctl

PROXY_PORTS = 70
# No stall causes an election.
SETTINGS = {
    "raft.election.timeout.ms": 2000,
    "group.min.session.timeout.ms": 40_000,
    "shutdown.linger.ms": 0,
}
HIDDEN = {"workers.advertised": "192.0.2.1:9095", "admin.advertised": "192.0.2.1:9094"}


def has_dialed(cluster, node, peer):
    return f"pid={cluster.processes[node].pid}," in subprocess.check_output(
        ["ss", "-Htnp", "state", "established", f"dport = :{cluster.peer_ports[peer]}"], text=True
    )


class Case(worker_api.Case):
    def serve(self, settings=None, shards=4):
        cluster = self.begin(3, {**SETTINGS, **HIDDEN, **(settings or {})}, shards)
        base.settled(cluster)
        self.leader = cluster.wait_leader()
        self.follower, self.other = (i for i in cluster.ids if i != self.leader)
        return cluster

    def join(self, shards=4, **about):
        member = worker_api.Member(self.cluster, **about)
        self.settle([member], [shards])
        return member


class Forwarding(Case):
    def test_long_polls(self):
        cluster = self.serve()
        members = [self.join(group=f"g{i}") for i in range(4)]
        held = [member.hold(self.follower) for member in members[:3]]
        victims = members[3].hold(self.other)
        self.wait_held(4, self.leader)
        held[0].close()
        self.wait_held(3, self.leader)
        worker_api.Member(cluster, "g1").send_heartbeat()
        self.assertEqual(len(held[1].read_response().json["release"]), 2)
        cluster.kill(self.other)
        victims.close()
        self.wait_held(1, self.leader)
        cluster.restart(self.other)
        base.settled(cluster)
        self.assertEqual(cluster.kill(self.follower, signal.SIGTERM), 0)
        response = held[2].read_response()
        self.assertEqual((response.status, response.headers["Connection"]), (200, "close"))

    def test_a_failover_while_names_do_not_resolve(self):
        if not machine.allows(["unshare", "-rm"]):
            self.skipTest(machine.NO_NAMESPACES)
        cluster = self.serve()
        hosts = cluster.directory / "hosts"
        hosts.write_text("127.0.0.1 peer.invalid\n")
        command = cluster.command
        cluster.command = lambda i: [
            "unshare",
            "-rm",
            "sh",
            "-c",
            'mount --bind "$0" /etc/hosts && exec "$@"',
            hosts,
            *command(i),
        ]
        cluster.reconfigure(
            {
                "cluster.nodes": ",".join(
                    f"{i}@peer.invalid:{port}" for i, port in cluster.peer_ports.items()
                )
            }
        )
        for i in cluster.ids:
            cluster.kill(i)
        cluster.start()
        self.wait(
            lambda: all(
                has_dialed(cluster, i, peer) for i, peer in itertools.permutations(cluster.ids, 2)
            ),
            20,
            "the peers are not connected",
        )
        base.settled(cluster)
        hosts.write_text("")
        cluster.kill(cluster.wait_leader())
        cluster.wait_agreed()
        self.wait(
            lambda: all(
                http_api.get(cluster, i, "/v1/topics").status == 200 for i in cluster.alive()
            ),
            20,
            "the follower does not forward",
        )

    def test_large_messages(self):
        cluster = self.serve(shards=2000)
        member = self.join(2000)
        text, names = "x" * 4000, list(member.shards)
        for i in range(0, 2000, 200):
            offsets = {
                name: {**member.shards[name], "offset": 1, "text": text}
                for name in names[i : i + 200]
            }
            response = member.hold(self.follower, offsets=offsets, wait_ms=0).read_response()
            self.assertEqual((response.status, response.json.get("rejected")), (200, None))
        unread = member.hold(self.follower, version=0)
        unread.sock.recv(1, socket.MSG_PEEK)
        shards = member.hold(self.follower, version=0).read_response().json["shards"]
        self.assertEqual([at["text"] for at in shards.values()], [text] * 2000)
        unread.close()
        self.wait_held(0, self.leader)
        backup = http_api.get(cluster, self.follower, "/v1/backup")
        self.assertEqual(backup.headers["Content-Type"], "application/octet-stream")

    def test_a_write_is_not_repeated(self):
        cluster = self.serve()
        member = self.join()
        self.assertEqual(http_api.get(cluster, self.follower, "/v1/topics").status, 200)
        held = member.hold(self.follower)
        self.wait_held(1, self.leader)
        cluster.kill(self.leader, signal.SIGSTOP)
        unsent = worker_api.Held(cluster.admin_ports[self.other], "DELETE", "/v1/topics/jobs")
        self.assert_rejected(
            http_api.delete(cluster, self.follower, "/v1/topics/jobs"), 504, "Outcome unknown"
        )
        self.assertEqual((unsent.read_response().status, held.read_response().status), (503, 503))
        cluster.kill(self.leader)
        self.wait(
            lambda: http_api.get(cluster, self.follower, "/v1/topics/jobs").status == 200,
            20,
            "the topic is gone",
        )
        self.settle([member], [4])

    def test_an_abandoned_write_is_dropped(self):
        cluster = self.serve()
        cluster.kill(self.follower, signal.SIGSTOP)
        held = worker_api.Held(cluster.admin_ports[self.follower], "DELETE", "/v1/topics/jobs")
        held.sock.shutdown(socket.SHUT_WR)
        cluster.kill(self.follower, signal.SIGCONT)
        self.assertEqual(held.read_response().status, 503)
        self.assertEqual(http_api.get(cluster, self.leader, "/v1/topics/jobs").status, 200)

    def test_the_leader_limits_the_original_address(self):
        cluster = self.serve({"workers.max.connections.per.ip": 4})
        members = [self.join(group=f"g{i}") for i in range(5)]

        def send(node, source, member, **more):
            return worker_api.Held(
                cluster.workers_ports[node], "PUT", member.path, member.body(**more), source
            )

        for member in members[:4]:
            self.addCleanup(send(self.follower, "127.0.0.2", member).close)
        self.wait_held(4, self.leader)
        for source, status in ("127.0.0.2", 429), ("127.0.0.3", 200):
            self.assertEqual(
                send(self.other, source, members[4], wait_ms=0).read_response().status, status
            )


class Identity(https_api.Case):
    def test_the_leader_authorizes_and_audits_the_client(self):
        self.begin(3, SETTINGS, tokens=["ann"])
        follower = self.node % 3 + 1
        self.grant(
            *(
                (user, "read", *on)
                for user in ("ann", "bob")
                for on in (("group", "g"), ("topic", "jobs"))
            )
        )
        self.as_root(
            "POST",
            "/v1/topics",
            {"topic": "jobs", "partition_count": 1},
            node=follower,
            source="127.0.0.7",
        )

        def events():
            return [
                line
                for line in (self.files / "audit").read_text().splitlines()
                if "127.0.0.7" in line and "jobs" in line
            ]

        self.wait(events, 10, "the write is not audited")
        path = f"/v1/groups/g/members/{uuid.uuid4()}"
        link = self.link("workers", follower)
        for who, status in (
            (https_api.basic("bob"), 200),
            (https_api.bearer("ann"), 403),
            (None, 401),
        ):
            body = {"topics": ["jobs"], "wait_ms": 0, "session_timeout_ms": 600_000}
            response = link.put("PUT", path, body, who, {"X-Forwarded-User": "bob"}).read_response()
            self.assertEqual(response.status, status, response)
        self.assertEqual(['"root"' in line for line in events()], [True])

    def test_an_open_follower_does_not_bypass_authentication(self):
        self.begin(3, SETTINGS)
        follower = self.node % 3 + 1
        self.cluster.kill(follower)
        config = self.cluster.config(follower)
        config.write_text(
            config.read_text().replace(
                "admin.security.protocol=SASL_SSL", "admin.security.protocol=SSL"
            )
        )
        self.cluster.restart(follower)
        self.wait(lambda: self.send("GET", "/readyz", node=follower).status == 200, 20, "not ready")
        self.assertEqual(self.send("GET", "/node", node=follower).status, 200)
        self.assertEqual(self.send("GET", "/v1/cluster", node=follower).status, 401)


def responds(port):
    try:
        with socket.create_connection(("127.0.0.1", port), timeout=1) as sock:
            sock.sendall(b"GET /readyz HTTP/1.0\r\nHost: localhost\r\n\r\n")
            return b" 200 " in sock.recv(4096)
    except TimeoutError:
        return False


class LoadBalancer(Case):
    def run_behind(self, configure):
        cluster = self.serve()
        workers, admin = (self.ports.base + PROXY_PORTS + i for i in (0, 1))
        routes = {
            port: [f"127.0.0.1:{node}" for node in nodes.values()]
            for port, nodes in ((workers, cluster.workers_ports), (admin, cluster.admin_ports))
        }
        command = configure(cluster.directory, "127.0.0.1", routes)
        self.addCleanup(self.enterContext(subprocess.Popen(command)).terminate)
        done = rosterctl("-b", f"127.0.0.1:{admin}", "topic", "list")
        self.assertEqual((done.returncode, "jobs" in done.stdout), (OK, True), done)
        member = self.join()

        def is_stable():
            return all(responds(port) for port in (workers, admin) * 6)

        def save(offsets):
            """No request needs a retry."""
            for offset in offsets:
                response = http_api.send(
                    workers,
                    "PUT",
                    member.path,
                    member.body(
                        wait_ms=0, offsets={"jobs/0": {**member.shards["jobs/0"], "offset": offset}}
                    ),
                )
                self.assertEqual(response.status, 200, response)
                response = http_api.send(admin, "GET", "/v1/groups/g/offsets")
                self.assertEqual(response.json["offsets"][0]["committed"], offset)

        save(range(1, 7))
        for node in self.follower, self.other:
            self.assertGreater(Metrics(cluster, node)("roster_workers_forwarded_total"), 0)
        cluster.kill(self.follower, signal.SIGSTOP)
        self.wait(is_stable, 25, "the frozen node still gets requests")
        cluster.kill(self.follower, signal.SIGCONT)
        cluster.kill(self.leader)
        cluster.wait_agreed(cluster.alive())
        self.wait(is_stable, 25, "no node is healthy")
        save(range(7, 13))

    def test_nginx(self):
        self.run_behind(proxies.nginx)

    def test_haproxy(self):
        self.run_behind(proxies.haproxy)
