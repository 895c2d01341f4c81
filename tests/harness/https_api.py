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

WORKERS_PORTS = 80
PASSWORDS = {"root": "a secret", "bob": "with:a colon"}


def token(user):
    return "token-" + user.encode().hex()


def bearer(user):
    return "Bearer " + token(user)


def basic(user, password=None):
    return "Basic " + base64.b64encode(f"{user}:{password or PASSWORDS[user]}".encode()).decode()


class Link(http.client.HTTPSConnection):
    def put(self, method, target, body=None, who=None, headers=None):
        """Sends a request. read_response() waits for its response."""
        head = {"Content-Type": "application/json", **({"Authorization": who} if who else {})}
        content = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
        self.request(method, target, content, {**head, **(headers or {})})
        return self

    def read_response(self):
        response = self.getresponse()
        return http_api.Response(response, response.read())


class Case(http_api.AdminTest):
    def prepare(self, n=1, settings=None, tokens=()):
        at = self.ports.base + 10 * len(self.clusters) + WORKERS_PORTS
        self.cluster = self.make(n, workers_base=at)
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
        self.prepare(n, settings, tokens)
        self.node = self.cluster.start()
        for i in self.cluster.ids:
            self.wait(lambda: self.send("GET", "/readyz", node=i).status == 200, 20, "not ready")

    def file(self, name, text):
        certificates.write(self.files / name, text)
        return str(self.files / name)

    def list_tokens(self, *users, **aliases):
        """Each of [aliases] makes token(key) a token of the user that is its value."""
        self.file(
            "tokens",
            "# a comment\n"
            + "".join(
                f"{hashlib.sha256(token(name).encode()).hexdigest()} {user}\n"
                for name, user in {**{user: user for user in ("root", *users)}, **aliases}.items()
            ),
        )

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
        """Each right is (user, operation, type of resource, its name)."""
        links = [
            self.link().put(
                "POST",
                "/v1/acls",
                {
                    "user": user,
                    "allow": [operation],
                    **({"cluster": True} if kind == "cluster" else {kind + "s": [name]}),
                },
                bearer("root"),
            )
            for user, operation, kind, name in permissions
        ]
        for link in links:
            response = link.read_response()
            self.assertEqual(response.status, 200, response)
            link.close()

    def ctl(self, *args, status=OK, nodes=None, **environment):
        """Returns all output."""
        nodes = nodes or f"127.0.0.1:{self.port()}"
        done = rosterctl("-b", nodes, "--timeout", "150s", *args, timeout=400, **environment)
        self.assertEqual(done.returncode, status, done)
        return done.stdout + done.stderr
