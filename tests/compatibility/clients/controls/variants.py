"""The consumers under test: each independent implementation, in each protocol that it has."""

import dataclasses

from tests.compatibility.clients import clients

EAGER, COOPERATIVE, KIP_848 = "eager", "cooperative", "KIP-848"
STRATEGY = "set.partition.assignment.strategy"
JAVA_COOPERATIVE = "org.apache.kafka.clients.consumer.CooperativeStickyAssignor"

# What a program can do beyond joining, closing and committing: be a "static" member, "subscribe"
# anew while it runs, and be slow in "assign", in "revoke" or between two calls of "poll".
ALL = frozenset({"static", "subscribe", "assign", "revoke", "poll"})


@dataclasses.dataclass(frozen=True)
class Variant:
    name: str
    client: clients.Client
    protocol: str
    args: dict = dataclasses.field(default_factory=dict)  # further arguments of the program
    can: frozenset = ALL
    uses_range: bool = False  # its assignor keeps the same partition of two topics together

    @property
    def library(self):
        return self.client.place().name


def _variant(name, protocol, args=None, **more):
    """[name] is that of a client, which a cooperative variant extends."""
    client = next(client for client in clients.EVERY if client.name == name)
    suffix = "-cooperative" if protocol == COOPERATIVE else ""
    return Variant(name + suffix, client, protocol, args or {}, **more)


_STICKY = {"assignor": "cooperative-sticky"}
_NO_POLL = ALL - {"poll"}
VARIANTS = {
    variant.name: variant
    for variant in [
        _variant("java", EAGER, uses_range=True),
        _variant("java", COOPERATIVE, {STRATEGY: JAVA_COOPERATIVE}),
        _variant("java-new", KIP_848),
        _variant("confluent-kafka", EAGER, uses_range=True),
        _variant("confluent-kafka", COOPERATIVE, {STRATEGY: "cooperative-sticky"}),
        _variant("confluent-kafka-new", KIP_848),
        _variant("franz-go", EAGER, {"assignor": "range"}, uses_range=True),
        _variant("franz-go", COOPERATIVE),
        _variant("franz-go-new", KIP_848),
        _variant("sarama", EAGER, can=_NO_POLL, uses_range=True),
        _variant("sarama", COOPERATIVE, _STICKY, can=_NO_POLL),
        _variant("kafka-go", EAGER, can=frozenset({"assign", "revoke"}), uses_range=True),
        _variant("kafkajs", EAGER, {"report_joins": "true"}, can=frozenset()),
        _variant("aiokafka", EAGER),
        _variant("kafka-python", EAGER, uses_range=True),
        _variant("kafka-python", COOPERATIVE, _STICKY),
    ]
}

# Variants that share a group. It begins with the first one, so the others upgrade or downgrade it.
MIXES = {
    "upgrade-eager": ["java", "java-new"],
    "upgrade-cooperative": ["confluent-kafka-cooperative", "confluent-kafka-new", "franz-go-new"],
    "downgrade": ["franz-go-new", "franz-go-cooperative"],
    "libraries": ["confluent-kafka", "sarama", "kafka-python", "franz-go"],
}
