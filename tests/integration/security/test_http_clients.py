"""rosterctl and a library for workers, with secured nodes.
tests/integration/libraries/test_libraries.py sets LIBRARY to the command of each other library's
counter."""

import contextlib
import http.server
import json
import os
import re
import shlex
import signal
import ssl
import subprocess
import sys
import threading
from pathlib import Path
from unittest import mock

from tests.harness import certificates, https_api
from tests.harness.https_api import PASSWORDS, token
from tests.harness.programs import REJECTED, ROOT, ROSTERCTL, UNREACHABLE, USAGE, rosterctl

PYTHON = ROOT / "rpc/clients/python"
COUNTER = f"env PYTHONPATH={PYTHON} {sys.executable} {PYTHON}/tests/counter.py"
LIBRARY = shlex.split(os.environ.get("LIBRARY", COUNTER))


class DecoyServer(http.server.BaseHTTPRequestHandler):
    """Notes each request, and redirects it to the server's `to`, with its `body`."""

    def do_GET(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.requested.append(self.path)
        self.send_response(307)
        self.send_header("Location", self.server.to + self.path)
        self.send_header("Content-Length", len(self.server.body))
        self.end_headers()
        self.wfile.write(self.server.body)

    do_PUT = do_DELETE = do_GET

    def log_message(self, *_):
        pass


class Case(https_api.Case):
    def run_worker(self, command, **environment):
        process = self.enterContext(
            subprocess.Popen(
                command,
                stdout=subprocess.PIPE,
                text=True,
                env={**os.environ, "ROSTER_CA_FILE": self.ca.ca, **environment},
            )
        )
        self.addCleanup(process.kill)
        return process

    def owners(self):
        return self.as_root("GET", "/v1/groups/g/owners", listener="workers").json["owners"]

    def decoy(self, certificate, to="", body=None):
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), DecoyServer)
        server.requested, server.to, server.body = [], to, json.dumps(body or {}).encode()
        server.url = f"http{'s' if certificate else ''}://127.0.0.1:{server.server_port}"
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificate.pem)
            server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=[0.02], daemon=True).start()
        self.addCleanup(server.shutdown)
        return server


class Workers:
    """Subclasses have command(nodes, session_ms)."""

    def test_each_login_through_a_follower(self):
        self.begin(3, {"listener.name.workers.ssl.client.auth": "requested"}, ["bob"])
        self.as_root("PUT", "/v1/topics/t/shards/a", {})
        self.grant(("bob", "read", "group", "g"), ("bob", "read", "topic", "t"))
        # With such a session, only a watchdog can free a shard in time.
        command = self.command(self.cluster.workers(self.node % 3 + 1), "600000")
        bob = self.ca.client("bob")
        bare_key = self.file("key", Path(bob.key).read_text().strip())
        ca_and_key = self.file("mixed", Path(bob.key).read_text() + Path(self.ca.ca).read_text())
        for login in (
            {"ROSTER_USER": "bob", "ROSTER_PASSWORD": PASSWORDS["bob"]},
            {
                "ROSTER_USER": "bob",
                "ROSTER_PASSWORD_FILE": self.file("password", PASSWORDS["bob"] + "\n"),
            },
            {"ROSTER_CERT_FILE": bob.cert, "ROSTER_KEY_FILE": bare_key},
            {"ROSTER_CERT_FILE": bob.pem, "ROSTER_CA_FILE": ca_and_key},
            {"ROSTER_TOKEN_FILE": self.file("token", token("bob") + "\nline 2\n")},
        ):
            worker = self.run_worker(command, **login)
            self.assertRegex(worker.stdout.readline(), "t/a")
            threading.Thread(target=worker.stdout.read, daemon=True).start()
            if "ROSTER_TOKEN_FILE" in login:
                self.file("token", token("renewed"))
                self.list_tokens("ann", renewed="bob")
                self.wait_log(self.cluster, self.node % 3 + 1, "tokens_loaded count=3", 2)
            worker.kill()
            self.wait(lambda: not self.owners(), 30, "the watchdog has not freed the shard")
        wrong = self.run_worker(command, ROSTER_USER="bob", ROSTER_PASSWORD="wrong")
        self.assertEqual(wrong.wait(60), 1)

    def test_credentials_go_to_no_outsider(self):
        self.prepare()
        node, foreign = self.ca.node(), certificates.Authority(self.files / "other").node()
        traps = self.decoy(None), self.decoy(node), self.decoy(foreign)
        redirectors = [
            self.decoy(node, trap.url, body)
            for trap, body in zip(
                traps, ({"error_code": 41}, {"of": "a gateway"}, {"error_code": 41})
            )
        ]
        self.run_worker(
            self.command(",".join(decoy.url for decoy in redirectors), "2000"),
            ROSTER_TOKEN_FILE=self.file("token", "x"),
        )
        self.wait(
            lambda: all(len(decoy.requested) > 2 for decoy in redirectors), 30, "they are not asked"
        )
        self.assertEqual([trap.requested for trap in traps], [[], [], []])

    def test_a_ca_needs_no_key_usage(self):
        """A plain `openssl req -x509` makes the first one. RFC 5280 allows neither."""
        self.prepare()
        for constraints in "critical,CA:true", "CA:true":
            extensions = [f"basicConstraints = {constraints}"]
            ca = certificates.Authority(self.files / "plain", "Plain", extensions=extensions)
            wrong, right = self.decoy(self.ca.node()), self.decoy(ca.node())
            worker = self.run_worker(
                self.command(f"{wrong.url},{right.url}", "2000"), ROSTER_CA_FILE=ca.cert
            )
            self.wait(lambda: len(right.requested) > 2, 30, "the CA's node is not asked")
            worker.kill()
            self.assertEqual(wrong.requested, [])


class Library(Workers, Case):
    def command(self, nodes, session_ms):
        return [*LIBRARY, nodes, "g", "t", session_ms, "plain"]

    def test_pkcs1_and_sec1_keys_with_a_chain(self):
        self.begin(settings={"listener.name.workers.ssl.client.auth": "requested"})
        self.as_root("PUT", "/v1/topics/t/shards/a", {})
        issuer = certificates.Authority(self.files / "issuer", "Intermediate", issuer=self.ca)
        with mock.patch("tests.harness.certificates.NEW_KEY", ("-newkey", "rsa:2048", "-nodes")):
            rsa = issuer.client("root")
        parameters = certificates.openssl("ecparam", "-name", "prime256v1")
        for own, prefix in (rsa, ""), (issuer.client("root"), parameters):
            key = prefix + certificates.openssl("pkey", "-traditional", "-in", own.key)
            worker = self.run_worker(
                self.command(self.cluster.workers(self.node), "600000"),
                ROSTER_CERT_FILE=own.cert,
                ROSTER_KEY_FILE=self.file("key", key.replace("\n", "\r\n")),
            )
            self.assertRegex(worker.stdout.readline(), "t/a")
            worker.terminate()
            worker.communicate()

    def test_the_certificate_must_match_the_host_of_the_url(self):
        self.prepare()
        for host, other in ("localhost", "127.0.0.1"), ("127.0.0.1", "localhost"):
            wrong, right = (self.decoy(self.ca.node(hosts=[name])) for name in (other, host))
            worker = self.run_worker(
                self.command(f"{host}:{wrong.server_port},{host}:{right.server_port}", "2000")
            )
            self.wait(lambda: len(right.requested) > 2, 30, "the matching node is not asked")
            worker.kill()
            self.assertEqual(wrong.requested, [])

    def test_a_ca_file_with_only_an_intermediate(self):
        self.prepare()
        trusted, sibling = (
            certificates.Authority(self.files / name, name, issuer=self.ca) for name in "AB"
        )
        wrong, right = self.decoy(sibling.node()), self.decoy(trusted.node())
        worker = self.run_worker(
            self.command(f"{wrong.url},{right.url}", "2000"), ROSTER_CA_FILE=trusted.cert
        )
        self.wait(lambda: len(right.requested) > 2, 30, "the intermediate's node is not asked")
        worker.kill()
        self.assertEqual(wrong.requested, [])

    def test_a_file_that_cannot_be_read_is_named_and_ends_the_worker(self):
        self.prepare()
        bob, decoy = self.ca.client("bob"), self.decoy(self.ca.node())
        missing, folder = str(self.files / "missing"), str(self.files)
        for name, path in (
            ("PASSWORD", missing),
            ("PASSWORD", folder),
            ("TOKEN", missing),
            ("CA", missing),
            ("CERT", missing),
            ("KEY", missing),
        ):
            ended = subprocess.run(
                self.command(decoy.url, "600000"),
                stderr=subprocess.PIPE,
                text=True,
                timeout=120,
                env={
                    **os.environ,
                    "ROSTER_CA_FILE": self.ca.ca,
                    "ROSTER_USER": "bob",
                    "ROSTER_CERT_FILE": bob.pem,
                    f"ROSTER_{name}_FILE": path,
                },
            )
            self.assertEqual(ended.returncode, 1, ended)
            self.assertRegex(ended.stderr, f"401: unreadable credentials: .*{re.escape(path)}")
            self.assertNotRegex(ended.stderr, r"no leader|Answer\[")
        self.assertEqual(decoy.requested, [])


class Work(Workers, Case):
    def command(self, nodes, session_ms):
        return [
            ROSTERCTL,
            "work",
            "-b",
            nodes,
            "--group",
            "g",
            "--topic",
            "t",
            "--quiet",
            "--session-timeout",
            f"{session_ms}ms",
            "--",
            "sh",
            "-c",
            "env | grep -qE '^ROSTER_(PASSWORD|TOKEN|KEY|USER)' && kill $PPID; "
            "echo t/a; exec sleep 600",
        ]


class Rosterctl(Case):
    def test_messages(self):
        self.begin(settings={"workers.security.protocol": "SASL_PLAINTEXT"})
        ca = "--ca-file", self.ca.ca
        bob = *ca, "--user", "bob", "--password-file", self.file("password", PASSWORDS["bob"])
        at = f"127.0.0.1:{self.port()}"
        for args, nodes, status, phrase in (
            (ca, at, REJECTED, "--password-file"),
            ((*ca, "--token-file", self.files / "password"), at, REJECTED, "Authentication failed"),
            (bob, at, REJECTED, '"bob" needs "describe" on the topic "t". A super'),
            ((), at, UNREACHABLE, "--ca-file"),
            (bob, f"http://{at}", REJECTED, "use https://"),
            (bob, self.cluster.workers(1), UNREACHABLE, "with http://"),
            (("--user", "bob"), at, USAGE, "requires a password"),
            (("--ca-file", "/no/file"), at, USAGE, "/no/file: No such file"),
        ):
            self.assertIn(phrase, self.ctl("shard", "list", "t", *args, nodes=nodes, status=status))

    def test_a_path_in_an_error_shows_no_secret(self):
        for command in (
            "topic list --user bob --password the-secret",
            "topic list --token the-secret",
            "topic list --cert-file /dev/null --key-file the-secret",
            "user add bob --new-password the-secret",
            "work --single job --token the-secret -- true",
        ):
            done = rosterctl(*command.split())
            self.assertEqual(done.returncode, USAGE, done)
            self.assertNotIn("the-secret", done.stderr)
            self.assertIn("must name a readable file: No such file", done.stderr)

    def test_a_node_that_is_down_hides_no_tls_error(self):
        self.begin()
        nodes = f"https://127.0.0.1:{self.port()},https://127.0.0.1:1"
        self.wait(
            lambda: (
                "--ca-file"
                in self.ctl("topic", "list", "--timeout", "5s", nodes=nodes, status=UNREACHABLE)
            ),
            5,
            "no hint at the CA",
        )

    def test_key_formats_and_token_sizes(self):
        self.begin(settings={"listener.name.admin.ssl.client.auth": "requested"})
        root, key = self.ca.client("root"), self.files / "converted"
        topics = "topic", "list", "--ca-file", self.ca.ca
        for form, status in (
            (["-traditional"], 0),
            (["-text"], 0),
            (["-aes128", "-passout", "pass:secret"], UNREACHABLE),
        ):
            pem = subprocess.check_output(["openssl", "pkey", "-in", root.key, *form])
            key.write_bytes(pem.replace(b"\n", b"\r\n"))
            output = self.ctl(*topics, "--cert-file", root.cert, "--key-file", key, status=status)
        self.assertIn("without a passphrase", output)
        for size, status in (32768, REJECTED), (32769, USAGE):
            self.ctl(*topics, "--token-file", self.file("large", "x" * size), status=status)

    def listens(self):
        with contextlib.suppress(ConnectionRefusedError):
            return self.send("GET", "/livez").status == 200

    def test_a_node_without_a_leader_gives_no_backup_for_a_password_or_an_acl(self):
        self.begin(3, tokens=["ann"])
        self.grant(("ann", "alter", "cluster", "kafka-cluster"))
        for i in set(self.cluster.ids) - {self.node}:
            self.cluster.kill(i)

        def fetch(who):
            return self.send("GET", "/node/backup", who=who).status

        self.wait(lambda: fetch(https_api.bearer("root")) == 200, 20, "it still has a leader")
        self.assertEqual(fetch(https_api.basic("root")), 403)
        self.assertEqual(fetch(https_api.bearer("ann")), 403)

    def test_a_recovery_takes_the_token_of_a_super_user(self):
        self.begin(3, tokens=["ann"])
        self.grant(("ann", "alter", "cluster", "kafka-cluster"), ("bob", "create", "topic", "t"))
        saved = self.as_root("GET", "/v1/acls").json
        survivor, path = self.node, self.files / "saved"
        for i in self.cluster.ids:
            self.cluster.kill(i)
        self.cluster.spawn(survivor)
        self.wait(self.listens, 20, "the node does not listen")
        trust = "--ca-file", self.ca.ca
        ann = "--token-file", self.file("ann", token("ann"))
        for who, why in ((), "Authentication required"), (ann, "super.users"):
            self.assertIn(
                why, self.ctl("cluster", "recover", path, *trust, *who, status=UNREACHABLE)
            )
            self.assertFalse(path.exists())
        nodes = ",".join(f"127.0.0.1:{port}" for port in self.cluster.admin_ports.values())
        recover = self.enterContext(
            subprocess.Popen(
                [
                    ROSTERCTL,
                    "-b",
                    nodes,
                    "cluster",
                    "recover",
                    path,
                    *trust,
                    "--token-file",
                    self.file("root", token("root")),
                ],
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
                text=True,
            )
        )
        self.addCleanup(recover.kill)
        named = next(line for line in recover.stdout if "cluster.id=" in line)
        self.cluster.kill(survivor)
        self.cluster.reconfigure({"cluster.id": named.split("=")[1].strip()})
        for i in self.cluster.ids:
            self.cluster.wipe(i)
            self.cluster.spawn(i)
        output = recover.communicate(timeout=120)[0]
        self.assertEqual(recover.returncode, 0, output)
        self.node = self.cluster.wait_agreed()
        self.wait(
            lambda: self.send("GET", "/v1/acls", who=https_api.basic("root")).json == saved,
            20,
            "the rules or the users are not back",
        )
        for topic, status in ("t", 201), ("u", 403):
            response = self.send("POST", "/v1/topics", {"topic": topic}, https_api.basic("bob"))
            self.assertEqual(response.status, status, response)

    def test_a_failed_write_of_the_output_keeps_its_reason(self):
        """Closing a TLS connection resets errno."""
        self.begin()
        root = "--ca-file", self.ca.ca, "--token-file", self.file("token", token("root"))
        node = f"localhost:{self.cluster.admin_ports[1]}"
        with open("/dev/full", "wb") as full:
            done = rosterctl("-b", node, *root, "backup", "create", "-", stdout=full)
        self.assertRegex(done.stderr, "cannot write the output: .*(No space left|a full disk)")

    def test_a_restore_into_empty_nodes(self):
        """They know no user, so it takes a token. Afterwards all is as in the backup."""
        self.begin(tokens=["ann"])
        root = "--ca-file", self.ca.ca, "--token-file", self.file("token", token("root"))
        self.grant(("bob", "create", "topic", "t*"), ("ann", "alter", "cluster", "kafka-cluster"))
        self.as_root(
            "POST",
            "/v1/acls",
            {"user": "*", "deny": ["all"], "topics": ["taboo"], "host": "127.0.0.0/8"},
        )
        self.as_root("PATCH", "/v1/quotas", {"user": "bob", "controller_mutation_rate": 0.5})
        self.as_root("DELETE", "/v1/users/root")

        def lists():
            return [self.as_root("GET", f"/v1/{what}").json for what in ("users", "acls", "quotas")]

        saved = lists()
        self.ctl("backup", "create", self.files / "backup", *root)
        self.cluster.kill(1)
        self.cluster.wipe(1)
        restore = self.enterContext(
            subprocess.Popen(
                [
                    ROSTERCTL,
                    "-b",
                    f"127.0.0.1:{self.port()}",
                    "backup",
                    "restore",
                    self.files / "backup",
                    *root,
                ],
                stderr=subprocess.PIPE,
                text=True,
            )
        )
        self.addCleanup(restore.kill)
        named = next(line for line in restore.stderr if "cluster.id=" in line)
        restore.send_signal(signal.SIGSTOP)
        self.cluster.reconfigure(
            {"cluster.id": named.split("=")[1].strip(), "allow.everyone.if.no.acl.found": "true"}
        )
        self.cluster.spawn(1)
        self.wait(self.listens, 20, "the node does not listen")
        backup = (self.files / "backup").read_bytes()
        self.assertEqual(
            [
                self.send("PUT", "/node/backup", backup, who).status
                for who in (None, https_api.basic("root"), https_api.bearer("ann"))
            ],
            [401, 503, 503],
        )
        restore.send_signal(signal.SIGCONT)
        self.assertEqual(restore.wait(60), 0)
        self.wait(
            lambda: self.send("GET", "/v1/cluster", who=https_api.bearer("root")).status == 200,
            20,
            "the restored node does not lead",
        )
        self.assertEqual(lists(), saved)
        for user, topic, status in ("bob", "t", 201), ("bob", "taboo", 403), ("root", "u", 401):
            response = self.send("POST", "/v1/topics", {"topic": topic}, https_api.basic(user))
            self.assertEqual(response.status, status, response)
