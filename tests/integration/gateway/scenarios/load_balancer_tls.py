"""load_balancer.py with TLS and SASL, where a client might take a connection that HAProxy closes
for a failed handshake or login."""

from tests.integration.gateway import advice
from tests.integration.gateway.scenarios import load_balancer, logins
from tests.integration.gateway.testbed import CACHE

NEEDS_ROSTER = True
SINCE_RELEASE = load_balancer.SINCE_RELEASE
KAFKA = logins.KAFKA | load_balancer.KAFKA
KAFKA["settings"] = {
    **logins.KAFKA["settings"],
    **load_balancer.KAFKA["settings"],
    "allow.everyone.if.no.acl.found": "true",
}
SETTINGS = load_balancer.SETTINGS | {
    "gateway.security.protocol": "SASL_SSL",
    "gateway.sasl.username": "roster",
    "gateway.sasl.password": "roster-secret",
}
KEYS = {}


def install(options):
    load_balancer.install(options)
    hosts = ["127.0.0.1", load_balancer.HOST]
    folder = CACHE / "load_balancer_keys"
    KEYS["nodes"] = logins.issue_certificates(folder, KAFKA["settings"], SETTINGS, hosts)


def login_of(client):
    # Kafka 4 rejects the SCRAM of Debian's librdkafka, and chdb is built without it.
    lacks_scram = client.name in ("confluent-kafka-1.7", "clickhouse")
    mechanism = "PLAIN" if lacks_scram else "SCRAM-SHA-256"
    user = logins.MECHANISMS[mechanism]
    password, ca = f"{user}-secret", KEYS["nodes"].ca
    properties = {"set.security.protocol": "SASL_SSL", "set.sasl.mechanism": mechanism}
    library = advice.library_of(client)
    if library == "java":
        return properties | {
            "set.ssl.truststore.type": "PEM",
            "set.ssl.truststore.location": ca,
            "set.sasl.jaas.config": f"{logins.SECURITY}.scram.ScramLoginModule required "
            f'username="{user}" password="{password}";',
        }
    if library == "librdkafka":
        return properties | {
            "set.ssl.ca.location": ca,
            "set.sasl.username": user,
            "set.sasl.password": password,
        }
    return {
        "security": "SASL_SSL",
        "ca": ca,
        "mechanism": mechanism,
        "user": user,
        "password": password,
    }


def play(testbed):
    load_balancer.play(testbed, login_of)
