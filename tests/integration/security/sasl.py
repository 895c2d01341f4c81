"""Fixtures for the tests of logins: nodes with a plain listener, by which a test finds the leader
and sets users, and with further listeners that have SASL."""

from tests.harness import base, groups, http_api, logins, timing
from tests.harness.metrics import Metrics
from tests.harness.wire import WireError

ALL = "SCRAM-SHA-256,SCRAM-SHA-512,PLAIN"
# All listeners of a node have the same port, on different addresses.
HOSTS = {"PLAINTEXT": "127.0.0.1", "LOGIN": "127.0.0.2", "BRIEF": "127.0.0.3"}
BRIEF_MS = 300  # a session on the listener BRIEF
UNSUPPORTED, ILLEGAL, FAILED = 33, 34, 58


class SaslTest(http_api.AdminTest):
    def make(self, n, settings=None, **options):
        cluster = super().make(
            n,
            {
                "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,LOGIN:SASL_PLAINTEXT,"
                "BRIEF:SASL_PLAINTEXT",
                "listener.name.brief.connections.max.reauth.ms": BRIEF_MS,
                "connection.failed.authentication.delay.ms": 5,
                "sasl.enabled.mechanisms": ALL,
                **(settings or {}),
            },
            **options,
        )
        self.cluster = cluster
        self.configure({})
        return cluster

    def configure(self, settings):
        self.cluster.reconfigure(settings)
        for i in self.cluster.ids:
            listeners = ",".join(
                f"{name}://{host}:{self.cluster.ports[i]}" for name, host in HOSTS.items()
            )
            config = self.cluster.config(i)
            lines = [line for line in config.read_text().splitlines() if "listeners=" not in line]
            config.write_text("\n".join([*lines, f"listeners={listeners}\n"]))

    def begin(self, n=1, settings=None):
        """Starts a cluster in which alice has the password "secret"."""
        self.start(n, settings)
        self.tool = self.connect(self.cluster.wait_leader(), "PLAINTEXT")
        logins.set_user(self.tool, "alice", "secret")

    def connect(self, node=1, listener="LOGIN"):
        return self.enterContext(
            groups.Client(HOSTS[listener], self.cluster.ports[node], timing.RESPONSE_S)
        )

    def logged_in(self, *claim, node=1, listener="LOGIN", **options):
        client = self.connect(node, listener)
        client.lifetime_ms = logins.login(client, *(claim or ("alice", "secret")), **options)
        return client

    def outcome(self, *claim, node=1, **options):
        """0, the error, or "closed"."""
        with groups.Client(HOSTS["LOGIN"], self.cluster.ports[node], timing.RESPONSE_S) as client:
            return self.outcome_of(lambda: logins.login(client, *claim, **options))

    @staticmethod
    def outcome_of(act):
        try:
            act()
        except logins.Rejected as rejection:
            return rejection.error
        except WireError, ConnectionError:
            return "closed"
        return 0

    def assert_closed(self, client):
        self.assertTrue(client.is_closed_by_node(timing.RESPONSE_S))

    def metric(self, name, node=1):
        return Metrics(self.cluster, node)(name)

    def log(self, node=1):
        return base.log_text(self.cluster, node)
