"""Share consumers, Streams' own protocol and their admin calls work, under a SCRAM login.

java/KafkasGroups.java has the steps. They include groups that have only used Kafka directly, and an
exactly-once application that changes from the classic protocol.
"""

from tests.harness import brokers, logins
from tests.integration.gateway import messages
from tests.integration.gateway.testbed import CLASSES, expect

NEEDS_ROSTER = True
SINCE_RELEASE = "4.2"
MODULE = "org.apache.kafka.common.security.scram.ScramLoginModule required"
KAFKA = {
    "n": 2,
    "listeners": {"SASL_PLAINTEXT": "SASL_PLAINTEXT"},
    "scram_users": {name: f"{name}-secret" for name in ("roster", "sue", "eve")},
    "settings": {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:ANONYMOUS;User:roster;User:sue",
        "sasl.enabled.mechanisms": "SCRAM-SHA-512",
        "listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config": f"{MODULE};",
    },
}
SETTINGS = {
    "gateway.security.protocol": "SASL_PLAINTEXT",
    "gateway.sasl.username": "roster",
    "gateway.sasl.password": "roster-secret",
}
LOGIN = [
    "security.protocol=SASL_PLAINTEXT",
    "sasl.mechanism=SCRAM-SHA-512",
    f'sasl.jaas.config={MODULE} username="sue" password="sue-secret";',
]
DENIED = 30


def reject_unauthorized(testbed):
    """Also checks Roster's error responses against Kafka's definitions."""
    fields = {
        "GroupId": "g",
        "GroupIds": ["g", "h"],
        "Groups": [
            {"GroupId": name, "Topics": [{"TopicName": "t", "Partitions": [1]}]} for name in "gh"
        ],
    }
    with testbed.roster.connect(testbed.roster.wait_leader()) as connection:
        logins.login(connection, "eve", "eve-secret", "SCRAM-SHA-512")
        for key, version in (
            (76, 1),
            (77, 1),
            (88, 0),
            (88, 1),
            (89, 0),
            (89, 1),
            (90, 0),
            (90, 1),
            (91, 0),
            (92, 0),
            (93, 0),
        ):
            response = messages.call(connection, messages.name_of(key), version, fields)
            errors = {group["ErrorCode"] for group in response.get("Groups", [response])}
            expect(
                errors == {DENIED},
                f"API {key} has responded to a user without permissions: {response}",
            )


def play(testbed):
    for way, bootstrap, login in (
        ("direct", testbed.upstream, []),
        ("gateway", testbed.bootstrap, LOGIN),
    ):
        client = testbed.spawn(
            way,
            brokers.java(
                "KafkasGroups",
                way,
                testbed.name("t"),
                f"bootstrap.servers={bootstrap}",
                *login,
                f"state.dir={testbed.directory / way}",
                classes=[CLASSES],
                level="info",
            ),
            is_guarded=way == "gateway",
        )
        testbed.until(lambda process=client: process.poll() is not None, f"the {way} run ends")
        expect(client.returncode == 0, f"See {way}.log.")
    reject_unauthorized(testbed)
