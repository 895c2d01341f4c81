"""A lab with TLS, logins and ACLs on all ports, and with certificates between the nodes.

The lab itself logs in as a super user. The test client and the workers log in as a user that
depends on its ACLs. Each node writes audit.log beside its log.
"""

import base64
import collections
import http.client

from jepsen.lab import sandbox
from jepsen.lab.lab import ADMIN_PORT, CLIENT_PORT, Lab
from jepsen.lab.net import address
from tests.harness import certificates, logins

Login = collections.namedtuple("Login", "tls user password")
PASSWORDS = {"admin": "admin-secret", "app": "app-secret"}
SETTINGS = {
    "authorizer.class.name": "StandardAuthorizer",
    "super.users": "User:admin",
    "peer.tls": "require",
}


def basic_authorization(user, password):
    return "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()


class SecureLab(Lab):
    packages = ("openssl",)

    def __init__(self, *args, settings, **kwargs):
        self.keys = sandbox.scratch() / "keys"
        self.authority = certificates.Authority(self.keys)
        self.login = Login(self.authority.context(), "app", PASSWORDS["app"])
        certificates.write(self.keys / "password", self.login.password)
        certificates.write(
            self.keys / "users",
            "".join(f"{user}:{password}\n" for user, password in PASSWORDS.items()),
        )
        super().__init__(
            *args,
            **kwargs,
            settings={**SETTINGS, "scram.bootstrap.file": self.keys / "users", **settings},
        )

    def settings_of(self, i):
        name = self.names[i]
        certificate = self.authority.node(name, [name])
        return {
            **super().settings_of(i),
            **certificate.settings(),
            **certificate.settings("peer."),
            "listeners": f"SASL_SSL://{address(name)}:{CLIENT_PORT}",
            "advertised.listeners": f"SASL_SSL://{name}:{CLIENT_PORT}",
            "audit.log.file": self.node_dir(i) / "audit.log",
        }

    def worker_options(self, rng):
        return [
            *super().worker_options(rng),
            "--ca-file",
            self.authority.ca,
            "--user",
            self.login.user,
            "--password-file",
            self.keys / "password",
        ]

    def connect(self, i, timeout_s=5.0, credentials=("admin", PASSWORDS["admin"])):
        """[credentials] are the arguments of logins.login(). Raises logins.Rejected."""
        client = super().connect(i, timeout_s)
        try:
            client.socket = self.login.tls.wrap_socket(client.socket, server_hostname=self.names[i])
            logins.login(client, *credentials)
        except BaseException:
            client.socket.close()
            raise
        return client

    def http_connection(self, host, port, timeout_s):
        return http.client.HTTPSConnection(host, port, timeout=timeout_s, context=self.login.tls)

    def http(self, *args, credentials=("admin", PASSWORDS["admin"]), **kwargs):
        return super().http(*args, **kwargs, Authorization=basic_authorization(*credentials))

    def start(self, timeout_s=20.0):
        leader = super().start(timeout_s)
        grant = {"user": self.login.user, "allow": ["all"], "groups": ["*"], "topics": ["*"]}

        def try_grant():
            status, _ = self.http("n1", ADMIN_PORT, "POST", "acls", grant)
            return status == 200

        self.wait_until(try_grant, timeout_s, "the ACLs cannot be created")
        return leader
