"""A lab whose nodes are the gateway of a real Kafka, with TLS, SCRAM and ACLs.

Brokers k1 and k2 have a namespace each, and both have every partition. The controller runs in k1,
so Kafka fails over when k2 is away, and only waits when k1 is. Their logs go to kafka/ in [out].

The nodes keep the lab's plaintext listener, which does not expose Kafka.
"""

import shutil

from jepsen.lab import sandbox
from jepsen.lab.lab import CLIENT_PORT, Lab
from jepsen.lab.net import Net, address
from tests.harness import acls, brokers
from tests.harness.certificates import Authority
from tests.harness.wire import Connection

BROKERS = {1: "k1", 2: "k2"}
KAFKA_PORTS, GATEWAY_PORT = 9100, 9096
PROTOCOL, MECHANISM = "SASL_SSL", "SCRAM-SHA-256"
LOGIN_MODULE = "org.apache.kafka.common.security.scram.ScramLoginModule required"
USERS = {"roster": "roster-secret", "app": "app-secret"}
TRANSACTIONAL_ID = 5  # a resource type of ACLs

# Timeouts are shorter than most faults, so that these cause failovers.
SESSIONS = {
    "group.consumer.session.timeout.ms": 10_000,
    "group.consumer.min.session.timeout.ms": 10_000,
    "group.consumer.heartbeat.interval.ms": 1000,
    "group.consumer.min.heartbeat.interval.ms": 1000,
}
KAFKA_SETTINGS = {
    **SESSIONS,
    "broker.session.timeout.ms": 6000,
    "broker.heartbeat.interval.ms": 1000,
    "replica.lag.time.max.ms": 6000,
    "leader.imbalance.check.interval.seconds": 10,
    "transaction.abort.timed.out.transaction.cleanup.interval.ms": 1000,
    "num.partitions": 4,
    "default.replication.factor": len(BROKERS),
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
    "ssl.keystore.type": "PEM",
    "sasl.enabled.mechanisms": MECHANISM,
    f"listener.name.{PROTOCOL}.{MECHANISM}.sasl.jaas.config".lower(): f"{LOGIN_MODULE};",
}
NODE_SETTINGS = {
    **SESSIONS,
    "gateway.security.protocol": PROTOCOL,
    "gateway.sasl.mechanism": MECHANISM,
    "gateway.sasl.username": "roster",
    "gateway.sasl.password": USERS["roster"],
    "gateway.groups": "*",
    "gateway.threads": 1,
    "gateway.request.timeout.ms": 5000,
    "gateway.offsets.mirror.interval.ms": 2000,
    "admin.security.protocol": "PLAINTEXT",
    "gateway.allow.wider.access": "true",  # the lab uses ports without a login
}


class Kafka(brokers.Kafka):
    """The brokers, each in its own network namespace."""

    def __init__(self, logs, keystore):
        super().__init__(
            len(BROKERS),
            KAFKA_PORTS,
            sandbox.scratch() / "kafka",
            {**KAFKA_SETTINGS, "ssl.keystore.location": keystore},
            {PROTOCOL: PROTOCOL},
            USERS,
        )
        self.logs = logs
        logs.mkdir()

    def host_of(self, i):
        return BROKERS[i]

    def log(self, i):
        return self.logs / f"{BROKERS[i]}.log"

    def command(self, i):
        return [*Net.inside(BROKERS[i]), *super().command(i)]

    def grant_permissions(self):
        permissions = [
            acls.allow(user, acls.ALL, resource, "*")
            for user in USERS
            for resource in (acls.TOPIC, acls.GROUP, TRANSACTIONAL_ID)
        ]
        with Connection(self.host_of(1), self.port(1), brokers.START_S) as connection:
            errors = acls.create(connection, permissions)
            if any(errors):
                raise brokers.KafkaError(f"Kafka rejects the ACLs: {errors}")


class GatewayLab(Lab):
    other_places = tuple(BROKERS.values())

    def __init__(self, n, programs, out, *args, settings, **kwargs):
        self.authority = Authority(sandbox.scratch() / "keys")
        self.kafka = Kafka(out / "kafka", self.authority.node(hosts=self.other_places).pem)
        super().__init__(
            n,
            programs,
            out,
            *args,
            **kwargs,
            settings={
                **NODE_SETTINGS,
                **settings,
                "gateway.bootstrap.servers": self.kafka.bootstrap(PROTOCOL),
                "gateway.ssl.truststore.location": self.authority.ca,
            },
        )

    def settings_of(self, i):
        def listeners(host):
            return f"{PROTOCOL}://{host}:{GATEWAY_PORT},PLAINTEXT://{host}:{CLIENT_PORT}"

        name = self.names[i]
        return {
            **super().settings_of(i),
            "listeners": listeners(address(name)),
            "advertised.listeners": listeners(name),
            "ssl.keystore.location": self.authority.node(hosts=[name]).pem,
        }

    def client_settings(self):
        """What a Java client needs to use the gateway."""
        return {
            "bootstrap.servers": ",".join(f"{name}:{GATEWAY_PORT}" for name in self.nodes),
            "security.protocol": PROTOCOL,
            "sasl.mechanism": MECHANISM,
            "sasl.jaas.config": f'{LOGIN_MODULE} username="app" password="{USERS["app"]}";',
            "ssl.truststore.type": "PEM",
            "ssl.truststore.location": self.authority.ca,
        }

    def start(self, timeout_s=20.0):
        leader = super().start(timeout_s)
        self.kafka.start()
        self.kafka.grant_permissions()
        return leader

    def stop(self):
        codes = super().stop()
        self.kafka.stop()
        return codes

    def keep_data(self):
        super().keep_data()
        shutil.copytree(
            self.kafka.directory,
            self.kafka.logs,
            dirs_exist_ok=True,
            ignore=shutil.ignore_patterns("*index"),
        )
