"""A running worker outlives the rotation of each of its credentials, and so does its watchdog.
tests/integration/libraries/test_libraries.py runs the class Library for the other libraries."""

import contextlib
import signal
import threading

from tests.harness import base, certificates
from tests.harness.certificates import read
from tests.harness.https_api import PASSWORDS, bearer, token
from tests.harness.programs import ROSTERCTL
from tests.integration.security.test_http_clients import LIBRARY, Case

SESSION_MS = "9000"  # The libraries send their offsets about three times in a session.
COUNT = (
    'n=$ROSTER_OFFSET; while :; do n=$((n + 1)); echo "$ROSTER_CONTROL offset $n"; sleep 0.1; done'
)


class Rotations:
    """Subclasses have command(nodes). Its worker keeps raising the offset of its shard."""

    def begin_cluster(self, protocol="SASL_SSL"):
        """The nodes' certificate and trust store, and the clients' CA, are files to replace."""
        self.prepare(3, {"listener.name.workers.ssl.client.auth": "requested"}, ["bob"])
        self.new_ca = certificates.Authority(self.files / "certificates", "New CA")
        self.context.load_verify_locations(self.new_ca.ca)
        self.cluster.reconfigure(
            {
                "workers.security.protocol": protocol,
                "ssl.keystore.location": self.file("node.pem", read(self.ca.node().pem)),
                "ssl.truststore.location": self.trust("nodes-ca.pem", self.ca),
            }
        )
        self.ca_file = self.trust("ca.pem", self.ca)
        self.node = self.cluster.start()
        self.wait_ready(self.cluster.ids)
        self.as_root("PUT", "/v1/topics/t/shards/a", {})
        self.grant(("bob", "read", "group", "g"), ("bob", "read", "topic", "t"))

    def begin_worker(self, **login):
        nodes = ",".join(map(self.cluster.workers, self.cluster.ids))
        self.worker = self.run_worker(self.command(nodes), ROSTER_CA_FILE=self.ca_file, **login)
        threading.Thread(target=self.worker.stdout.read, daemon=True).start()
        self.wait_progress("the worker does not start")

    def trust(self, name, *authorities):
        return self.file(name, "".join(read(authority.ca) for authority in authorities))

    def use_certificate(self, certificate):
        return {
            "ROSTER_CERT_FILE": self.file("client.crt", read(certificate.cert)),
            "ROSTER_KEY_FILE": self.file("client.key", read(certificate.key)),
        }

    def wait_ready(self, nodes):
        def is_ready(node):
            with contextlib.suppress(ConnectionError):
                return self.send("GET", "/readyz", node=node).status == 200

        self.wait(lambda: all(map(is_ready, nodes)), 20, "the nodes are not ready")

    def restart_nodes(self):
        """Restarts them in turn, so the worker loses every connection that it had."""
        for node in self.cluster.ids:
            self.cluster.kill(node, signal.SIGTERM)
            self.cluster.restart(node)
            self.wait_ready([node])
            self.node = self.cluster.wait_agreed()

    def offset(self):
        response = self.send("GET", "/v1/groups/g/offsets", who=bearer("root"))
        rows = response.json["offsets"] if response.status == 200 else []
        return rows[0]["committed"] if rows else None

    def is_empty(self):
        return self.as_root("GET", "/v1/groups/g").json["members"] == []

    def wait_progress(self, problem):
        """Waits until the cluster has accepted two different offsets."""
        seen = set()

        def has_progressed():
            self.assertIsNone(self.worker.poll(), "the worker has exited")
            seen.add(self.offset())
            return len(seen - {None}) >= 2

        self.wait(has_progressed, 15, problem)

    def wait_rejection(self):
        """Waits until a node has rejected a login."""
        audit = self.files / "audit"
        known = audit.stat().st_size
        self.wait(lambda: b"Failure" in audit.read_bytes()[known:], 15, "no login is rejected")

    def reported_crashes(self):
        statuses = [base.status(self.cluster, node) for node in self.cluster.ids]
        return sum(int(status["core_workers_crashed"]) for status in statuses)

    def check_worker_and_watchdog(self):
        self.wait_progress("work does not go on")
        self.worker.kill()
        self.wait(lambda: self.reported_crashes() > 0, 15, "the watchdog is not accepted")

    def test_the_ca_and_all_certificates(self):
        """As docs/operations/security.md says."""
        self.begin_cluster()
        self.begin_worker(**self.use_certificate(self.ca.client("bob")))
        for name in "ca.pem", "nodes-ca.pem":
            self.trust(name, self.ca, self.new_ca)
        self.restart_nodes()
        self.file("node.pem", read(self.new_ca.node().pem))
        self.use_certificate(self.new_ca.client("bob"))
        self.restart_nodes()
        self.wait_progress("work does not go on with the new certificates")
        for name in "ca.pem", "nodes-ca.pem":
            self.trust(name, self.new_ca)
        self.restart_nodes()
        self.check_worker_and_watchdog()

    def test_a_key_that_arrives_after_its_certificate(self):
        self.begin_cluster()
        self.begin_worker(**self.use_certificate(self.ca.client("bob")))
        renewed = self.ca.client("bob")
        self.file("client.crt", read(renewed.cert))
        self.restart_nodes()
        self.use_certificate(renewed)
        self.check_worker_and_watchdog()

    def test_a_certificate_that_arrives_before_the_nodes_trust_it(self):
        self.check_early_certificate("SASL_SSL")

    def test_such_a_certificate_on_a_port_without_logins(self):
        self.check_early_certificate("SSL")

    def check_early_certificate(self, protocol):
        """Go and Java then connect without it. That connection must not outlast the mistake."""
        self.begin_cluster(protocol)
        self.begin_worker(**self.use_certificate(self.ca.client("bob")))
        self.use_certificate(self.new_ca.client("bob"))
        self.restart_nodes()
        self.wait(self.is_empty, 15, "the session does not expire")
        self.trust("nodes-ca.pem", self.ca, self.new_ca)
        for node in self.cluster.ids:
            self.cluster.processes[node].send_signal(signal.SIGHUP)
        self.check_worker_and_watchdog()

    def test_a_certificate_of_the_wrong_user_that_is_corrected(self):
        self.begin_cluster()
        self.begin_worker(**self.use_certificate(self.ca.client("bob")))
        self.use_certificate(self.ca.client("eve"))
        self.restart_nodes()
        self.wait(self.is_empty, 15, "the session does not expire")
        self.use_certificate(self.ca.client("bob"))
        self.check_worker_and_watchdog()

    def test_a_password(self):
        self.begin_cluster()
        self.begin_worker(
            ROSTER_USER="bob", ROSTER_PASSWORD_FILE=self.file("password", PASSWORDS["bob"])
        )
        self.as_root("PUT", "/v1/users/bob/password", {"password": "another secret"})
        self.wait_rejection()
        self.file("password", "another secret\n")
        self.check_worker_and_watchdog()

    def test_a_token(self):
        self.begin_cluster()
        self.begin_worker(ROSTER_TOKEN_FILE=self.file("token", token("bob")))
        self.list_tokens(renewed="bob")
        for node in self.cluster.ids:
            self.cluster.processes[node].send_signal(signal.SIGHUP)
        self.wait_rejection()
        self.file("token", token("renewed"))
        self.check_worker_and_watchdog()

    def test_files_that_are_missing_or_empty_for_a_while(self):
        self.begin_cluster()
        self.begin_worker(
            **self.use_certificate(self.ca.client("bob")),
            ROSTER_TOKEN_FILE=self.file("token", token("bob")),
        )
        contents = {
            name: read(self.files / name)
            for name in ("ca.pem", "client.crt", "client.key", "token")
        }
        for name in contents:
            (self.files / name).unlink()
        self.restart_nodes()
        self.wait_progress("work does not go on without the files")
        for name in contents:
            self.file(name, "")
        self.restart_nodes()
        self.wait_progress("work does not go on with empty files")
        for name, content in contents.items():
            self.file(name, content)
        self.check_worker_and_watchdog()


class Library(Rotations, Case):
    def command(self, nodes):
        return [*LIBRARY, nodes, "g", "t", SESSION_MS, "plain"]


class Work(Rotations, Case):
    def command(self, nodes):
        options = f"-b {nodes} --group g --topic t --session-timeout {SESSION_MS}ms"
        return [
            ROSTERCTL,
            "work",
            *options.split(),
            "--commit-interval=200ms",
            "--",
            "sh",
            "-c",
            COUNT,
        ]

    def test_the_watchdog_has_the_last_good_files(self):
        self.begin_cluster()
        self.begin_worker(**self.use_certificate(self.ca.client("bob")))
        for name in "ca.pem", "client.crt", "client.key":
            (self.files / name).unlink()
        self.check_worker_and_watchdog()


class Watch(Case):
    def test_rosterctl_follows_a_new_ca(self):
        self.begin()
        self.as_root("POST", "/v1/topics", {"topic": "old"})
        ca_file = self.file("ca.pem", read(self.ca.ca))
        watch = self.run_worker(
            [ROSTERCTL, "-b", f"127.0.0.1:{self.port()}", "topic", "list", "--watch"],
            ROSTER_CA_FILE=ca_file,
            ROSTER_TOKEN_FILE=self.file("token", token("root")),
        )
        lines = []
        threading.Thread(target=lambda: lines.extend(watch.stdout), daemon=True).start()
        self.wait(lambda: any(line.startswith("old") for line in lines), 15, "no topic is listed")

        new_ca = certificates.Authority(self.files / "certificates", "New CA")
        self.file("ca.pem", read(self.ca.ca) + read(new_ca.ca))
        self.context.load_verify_locations(new_ca.ca)
        self.cluster.kill(self.node, signal.SIGTERM)
        self.cluster.reconfigure(new_ca.node().settings())
        self.cluster.start()
        self.as_root("POST", "/v1/topics", {"topic": "new"})
        self.wait(lambda: any(line.startswith("new") for line in lines), 15, "the watch is stuck")
