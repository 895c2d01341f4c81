"""What the libraries do about security. Clients that are built on one library do the same."""

import dataclasses


@dataclasses.dataclass(frozen=True)
class Family:
    # For each flaw of the scenario "rejected", a regular expression. It must match an error that
    # the application gets, or else the library's log. What it has matched goes into clients.md.
    rejections: dict
    # When a login ends, it "keeps" its connection, is "cut" without harm, or "rejoins" its group.
    relogin: str = "keeps"
    properties: str = ""  # "java" or "librdkafka", if its programs take that library's properties
    escapes_names: bool = True  # for SCRAM, so that a user's name may have "," and "="


def _rejections(password, certificate, group, topic, **more):
    return {
        "password": password,
        "certificate": certificate,
        "group": group,
        "topic": topic,
        **more,
    }


JAVA = Family(
    _rejections(
        "SaslAuthenticationException",
        "SslAuthenticationException",
        "GroupAuthorizationException",
        "TopicAuthorizationException",
        # It would take a TLS alert for the length of a response, and run out of memory.
        plaintext="Bootstrap broker .*? disconnected",
    ),
    properties="java",
)
LIBRDKAFKA = Family(
    _rejections(
        "SASL authentication error|Authentication failure",
        "alert certificate expired",
        "Group authorization failed",
        "Topic authorization failed",
    ),
    properties="librdkafka",
)
KAFKA_PYTHON = Family(
    _rejections(
        r"SaslAuthenticationFailed\w*",
        "SSLV3_ALERT_CERTIFICATE_EXPIRED",
        "GroupAuthorizationFailedError",
        "TopicAuthorizationFailedError|is not authorized for this client",
    ),
    escapes_names=False,
)

FAMILIES = {
    **dict.fromkeys(("java", "java-3.9"), JAVA),
    **dict.fromkeys(
        (
            "librdkafka",
            "confluent-kafka",
            "kcat",
            "confluent-kafka-javascript",
            "node-rdkafka",
            "rust-rdkafka",
        ),
        LIBRDKAFKA,
    ),
    "kafka-python": KAFKA_PYTHON,
    "kafka-python-2.0.2": Family(
        {
            **KAFKA_PYTHON.rejections,
            "password": "NoBrokersAvailable",
            "certificate": "SSLV3_ALERT_CERTIFICATE_EXPIRED|SSLEOFError",  # if it writes first
            "topic": "is not authorized for this client|No partition metadata for topic",
        },
        "cut",
        escapes_names=False,
    ),
    "aiokafka": Family({**KAFKA_PYTHON.rejections, "certificate": "Unable to bootstrap"}, "cut"),
    "kafkajs": Family(
        _rejections(
            "KafkaJSSASLAuthenticationError",
            "alert certificate expired",
            "Not authorized to access group",
            "Not authorized to access topics",
        )
    ),
    "platformatic": Family(
        _rejections(
            "SASL authentication failed",
            "Connection closed",
            "Group authorization failed",
            "Topic authorization failed",
        )
    ),
    "franz-go": Family(
        _rejections(
            "SASL_AUTHENTICATION_FAILED",
            "tls: expired certificate",
            "GROUP_AUTHORIZATION_FAILED",
            "TOPIC_AUTHORIZATION_FAILED",
        )
    ),
    "sarama": Family(
        _rejections(
            "SASL Authentication failed",
            "tls: expired certificate",
            "not authorized to access this group",
            "not authorized to access this topic",
        )
    ),
    "kafka-go": Family(
        _rejections(
            "SASL Authentication Failed",
            "tls: expired certificate",
            "Group Authorization Failed",
            "Topic Authorization Failed",
        ),
        relogin="rejoins",
    ),
}


def of(client):
    """The family of a client, or None if it is not tested with security."""
    return FAMILIES.get(client.name.removesuffix("-new"))
