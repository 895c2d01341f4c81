"""Fixtures for tests of secured HTTP ports. The port for Kafka's clients stays plain.

    class Example(https_api.Case):
        def test_x(self):
            self.begin(tokens=["ann"])
            self.grant(("ann", "read", "group", "crew"))
            self.send("GET", "/v1/groups/crew", who=https_api.bearer("ann")).status

The users root (a super user) and bob have passwords. root has a token, too.
"""

import base64
import hashlib
import http.client
import json

from tests.harness import certificates, http_api, timing
from tests.harness.programs import OK, rosterctl

WORKERS_PORTS = 80  # how far these are from the ports for Kafka clients
PASSWORDS = {"root": "a secret", "bob": "with:a colon"}


def token(user):
    return "token-" + user.encode().hex()


def bearer(user):
    return "Bearer " + token(user)


def basic(user, password=None):
    return "Basic " + base64.b64encode(f"{user}:{password or PASSWORDS[user]}".encode()).decode()


class Link(http.client.HTTPSConnection):
    """An HTTPS connection on which sending and receiving are separate steps."""

    def put(self, method, target, body=None, who=None, headers=None):
        """Sends a request, with [who] as its Authorization. read_response() gets the response."""
        defaults = {"Content-Type": "application/json"}
        if who:
            defaults["Authorization"] = who
        if body is not None and not isinstance(body, bytes):
            body = json.dumps(body).encode()
        self.request(method, target, body, {**defaults, **(headers or {})})
        return self

    def read_response(self):
        response = self.getresponse()
        return http_api.Response(response, response.read())


class Case(http_api.AdminTest):
    def prepare(self, n=1, settings=None, tokens=()):
        """Configures self.cluster without starting it. [tokens] are the users who get a token."""
        workers_base = self.ports.base + 10 * len(self.clusters) + WORKERS_PORTS
        self.cluster = self.make(n, workers_base=workers_base)
        self.files = self.cluster.directory
        self.ca = certificates.Authority(self.files / "certificates")
        self.context = self.ca.context()
        self.list_tokens(*tokens)
        self.cluster.reconfigure(
            {
                **self.ca.node().settings(),
                "admin.security.protocol": "SASL_SSL",
                "workers.security.protocol": "SASL_SSL",
                "http.tokens.file": self.files / "tokens",
                "scram.bootstrap.file": self.file(
                    "users", "".join(f"{user}:{password}\n" for user, password in PASSWORDS.items())
                ),
                "authorizer.class.name": "StandardAuthorizer",
                "super.users": "User:root",
                "ssl.principal.mapping.rules": "RULE:CN=(.*)/$1/",
                "shutdown.linger.ms": 0,
                "connection.failed.authentication.delay.ms": 0,
                "admin.request.timeout.ms": 600_000,
                "group.consumer.assignment.interval.ms": 0,
                "audit.log.file": self.files / "audit",
                **(settings or {}),
            }
        )

    def begin(self, n=1, settings=None, tokens=()):
        """Like prepare(), and waits until all nodes are ready. self.node is the leader."""
        self.prepare(n, settings, tokens)
        self.node = self.cluster.start()
        for i in self.cluster.ids:
            self.wait(lambda: self.send("GET", "/readyz", node=i).status == 200, 20, "not ready")

    def file(self, name, text):
        """Writes a file that only its owner can read, and returns its path."""
        certificates.write(self.files / name, text)
        return str(self.files / name)

    def list_tokens(self, *users, **aliases):
        """Writes the nodes' file of tokens, for root and [users]. With the alias old="ann",
        token("old") is a token of ann."""
        owners = {user: user for user in ("root", *users)} | aliases
        text = "# a comment\n"
        for name, user in owners.items():
            digest = hashlib.sha256(token(name).encode()).hexdigest()
            text += f"{digest} {user}\n"
        self.file("tokens", text)

    def port(self, listener="admin", node=None):
        ports = self.cluster.admin_ports if listener == "admin" else self.cluster.workers_ports
        return ports[node or self.node]

    def link(self, listener="admin", node=None, context=None, source="127.0.0.1"):
        link = Link(
            "127.0.0.1",
            self.port(listener, node),
            timeout=timing.RESPONSE_S,
            context=context or self.context,
            source_address=(source, 0),
        )
        self.addCleanup(link.close)
        return link

    def send(self, method, target, body=None, who=None, headers=None, **where):
        """Sends one request on a connection of its own. [where] are arguments of link()."""
        link = self.link(**where)
        try:
            return link.put(method, target, body, who, headers).read_response()
        finally:
            link.close()

    def as_root(self, method, target, body=None, **where):
        response = self.send(method, target, body, bearer("root"), **where)
        self.assertLess(response.status, 300, response)
        return response

    def grant(self, *permissions):
        """Each permission is (user, operation, type of resource, its name). All requests are sent
        before the first response is read, which saves time."""
        links = []
        for user, operation, kind, name in permissions:
            resource = {"cluster": True} if kind == "cluster" else {kind + "s": [name]}
            body = {"user": user, "allow": [operation], **resource}
            link = self.link()
            link.put("POST", "/v1/acls", body, bearer("root"))
            links.append(link)
        for link in links:
            response = link.read_response()
            self.assertEqual(response.status, 200, response)
            link.close()

    def ctl(self, *args, status=OK, nodes=None, **environment):
        """Runs rosterctl, which must exit with [status]. Returns all output."""
        nodes = nodes or f"127.0.0.1:{self.port()}"
        done = rosterctl("-b", nodes, "--timeout", "150s", *args, timeout=400, **environment)
        self.assertEqual(done.returncode, status, done)
        return done.stdout + done.stderr
