"""The cluster on which the scenarios play, and the arguments with which a member reaches it.

    PLAINTEXT   through a proxy; the harness comes this way, too, as a super user
    SASL_SSL    every mechanism
    SSL         demands a certificate, whose common name is the user's name
    BRIEF       SASL without TLS, through a proxy; a login ends after LOGIN_S
    BRIEF_SSL   the same with TLS

A PlainCluster has the first of these listeners only, and no rules.
"""

import asyncio
import dataclasses

from tests.compatibility.clients import families
from tests.compatibility.clients.provider import Provider
from tests.compatibility.clients.proxy import Proxy
from tests.harness import acls, logins, quotas
from tests.harness.certificates import Authority
from tests.harness.cluster import Cluster, ClusterError

NODES = 3
HOST = "127.0.0.1"
ADMIN_PORTS = 80
PROXY_PORTS = 100  # a proxy listens on the node's port plus this
PROVIDER_PORT = 90
LOGIN_S = 20
# scenarios of secure.py whose programs start at one time; more would starve others
STARTING_MAX = 6
# The protocol of each listener, and what its ports add to those of the first.
LISTENERS = {
    "PLAINTEXT": ("PLAINTEXT", 0),
    "SASL_SSL": ("SASL_SSL", 10),
    "SSL": ("SSL", 20),
    "BRIEF": ("SASL_PLAINTEXT", 30),
    "BRIEF_SSL": ("SASL_SSL", 40),
}
JAVA_SECURITY = "org.apache.kafka.common.security"
JAVA_MODULES = {
    "PLAIN": "plain.PlainLoginModule",
    "SCRAM-SHA-256": "scram.ScramLoginModule",
    "SCRAM-SHA-512": "scram.ScramLoginModule",
    "OAUTHBEARER": "oauthbearer.OAuthBearerLoginModule",
}


@dataclasses.dataclass(frozen=True)
class Login:
    listener: str = "PLAINTEXT"
    user: str = ""  # without a mechanism, the name in its certificate
    mechanism: str = ""
    password: str = ""
    is_expired: bool = False  # its certificate
    has_tls: bool = True  # False: it speaks plain text, whatever the listener wants

    def protocol(self):
        return LISTENERS[self.listener][0] if self.has_tls else "PLAINTEXT"

    def is_tls(self):
        return self.protocol().endswith("SSL")


class PlainCluster(Cluster):
    listeners = ["PLAINTEXT"]
    environment = {}  # of members

    def __init__(self, binary, base_port, directory, settings):
        self.base_port = base_port
        super().__init__(
            NODES,
            binary,
            base_port,
            directory,
            settings,
            {i: (HOST, self.advertised_port(i, "PLAINTEXT")) for i in range(1, NODES + 1)},
            admin_base=base_port + ADMIN_PORTS,
        )
        self.proxies = {
            i: Proxy(
                {
                    self.advertised_port(i, name): self.port(i, name)
                    for name in self.listeners
                    if not Login(name).is_tls()
                }
            )
            for i in self.ids
        }

    def port(self, i, listener):
        return self.base_port + LISTENERS[listener][1] + i

    def advertised_port(self, i, listener):
        """The port that clients see."""
        return self.port(i, listener) + (0 if Login(listener).is_tls() else PROXY_PORTS)

    def _configure(self, i):
        for key, port in (("listeners", self.port), ("advertised.listeners", self.advertised_port)):
            self.settings[key] = ",".join(
                f"{name}://{HOST}:{port(i, name)}" for name in self.listeners
            )
        super()._configure(i)

    def addresses(self, login, nodes=None):
        return ",".join(
            f"{HOST}:{self.advertised_port(i, login.listener)}" for i in nodes or self.ids
        )

    def args(self, login, _client):
        """The arguments of a program (README.md) that say where and how it connects."""
        return {"bootstrap": self.addresses(login)}


class SecuredCluster(PlainCluster):
    listeners = list(LISTENERS)

    def __init__(self, binary, base_port, directory, settings, relogin_s):
        self.relogin_s = relogin_s  # how long the scenario "relogin" lasts
        self.starting = asyncio.Semaphore(STARTING_MAX)
        self.authority, self.certificates = Authority(directory / "keys"), {}
        self.provider = Provider(directory / "keys", base_port + PROVIDER_PORT)
        self.environment = {
            "no_proxy": HOST,
            "JAVA_TOOL_OPTIONS": (
                f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={self.provider.url}"
            ),
        }
        super().__init__(
            binary,
            base_port,
            directory,
            {
                **settings,
                **self.authority.node().settings(),
                **self.provider.settings,
                **acls.RULES,
                "listener.security.protocol.map": ",".join(
                    f"{name}:{protocol}" for name, (protocol, _) in LISTENERS.items()
                ),
                "listener.name.ssl.ssl.client.auth": "required",
                "ssl.principal.mapping.rules": "RULE:^CN=(.*)$/$1/",
                "sasl.enabled.mechanisms": ",".join(JAVA_MODULES),
                "listener.name.brief.connections.max.reauth.ms": LOGIN_S * 1000,
                "listener.name.brief_ssl.connections.max.reauth.ms": LOGIN_S * 1000,
                "super.users": "User:ANONYMOUS;User:admin",
            },
        )

    def stop(self):
        self.provider.close()
        return super().stop()

    def admit(self, login, group=None, topics=None):
        """Makes what the login needs. Its user may consume, as a member of [group], from topics
        whose names begin with [topics]."""
        if not login.mechanism:
            days = -1 if login.is_expired else 90
            self.certificates[login] = self.authority.client(login.user, days=days).pem
        with self.connect(self.wait_leader()) as leader:
            if login.password:
                logins.set_user(leader, login.user, login.password)
            if group and any(
                acls.create(
                    leader,
                    [  # those of kafka-acls --consumer
                        acls.allow(login.user, acls.READ, acls.GROUP, group),
                        acls.allow(login.user, acls.READ, acls.TOPIC, f"{topics}*"),
                        acls.allow(login.user, acls.DESCRIBE, acls.TOPIC, f"{topics}*"),
                    ],
                )
            ):
                raise ClusterError(f"the rules of {login.user} were rejected")

    def throttle(self, login):
        """Gives the login's user a quota that one request exceeds."""
        with self.connect(self.wait_leader()) as leader:
            if any(quotas.alter(leader, [({"user": login.user}, {"request_percentage": 0.0001})])):
                raise ClusterError(f"the quota of {login.user} was rejected")

    def args(self, login, client):
        given = super().args(login, client)
        if login.protocol() == "PLAINTEXT":
            return given
        if kind := families.of(client).properties:
            found = self.java(login) if kind == "java" else self.librdkafka(login)
            return {**given, **{f"set.{name}": value for name, value in found.items()}}
        return _given(
            {
                **given,
                "security": login.protocol(),
                "ca": self._trusted(login),
                "certificate": self.certificates.get(login),
                "mechanism": login.mechanism,
                "user": login.user,
                "password": login.password,
            }
        )

    def java(self, login):
        """The properties of Java's clients and tools."""
        found = {"security.protocol": login.protocol(), "sasl.mechanism": login.mechanism}
        for store, path in (
            ("truststore", self._trusted(login)),
            ("keystore", self.certificates.get(login)),
        ):
            if path:
                found |= {f"ssl.{store}.type": "PEM", f"ssl.{store}.location": path}
        options = ""
        if login.mechanism == "OAUTHBEARER":
            found |= {
                "sasl.login.callback.handler.class": (
                    f"{JAVA_SECURITY}.oauthbearer.OAuthBearerLoginCallbackHandler"
                ),
                "sasl.oauthbearer.token.endpoint.url": self.provider.url,
                "sasl.oauthbearer.client.credentials.client.id": login.user,
                "sasl.oauthbearer.client.credentials.client.secret": "any",
            }
        elif login.mechanism:
            password = login.password.replace('"', r"\"")
            options = f' username="{login.user}" password="{password}"'
        if login.mechanism:
            found["sasl.jaas.config"] = (
                f"{JAVA_SECURITY}.{JAVA_MODULES[login.mechanism]} required{options};"
            )
        return _given(found)

    def librdkafka(self, login):
        own = self.certificates.get(login)
        found = {
            "security.protocol": login.protocol(),
            "ssl.ca.location": self._trusted(login),
            "ssl.certificate.location": own,
            "ssl.key.location": own,
            "sasl.mechanisms": login.mechanism,
        }
        if login.mechanism == "OAUTHBEARER":
            found |= {
                "sasl.oauthbearer.method": "oidc",
                "sasl.oauthbearer.token.endpoint.url": self.provider.url,
                "sasl.oauthbearer.client.id": login.user,
                "sasl.oauthbearer.client.secret": "any",
            }
        elif login.mechanism:
            found |= {"sasl.username": login.user, "sasl.password": login.password}
        return _given(found)

    def _trusted(self, login):
        return self.authority.ca if login.is_tls() else None


def _given(values):
    return {name: value for name, value in values.items() if value}
