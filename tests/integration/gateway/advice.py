"""The client settings that the documentation advises, as arguments of the client programs.

scenarios/node_loss.py tests that they help, and scenarios/slow_rebalance.py that they do no harm.
"""

# docs/guides/gateway.md, "Client timeouts"
GATEWAY = {
    "java": {"set.request.timeout.ms": 10_000},
    "librdkafka": {"set.socket.timeout.ms": 10_000},
    "franz-go": {"request_ms": 3000},
    "kafkajs": {
        "request_ms": 5000,
        "metadata_ms": 10_000,
        "fetch_wait_ms": 500,
        "max_retry_ms": 500,
        "session_ms": 10_000,
        "busy_heartbeats": "true",
    },
}
IDLE_PRODUCER = {"set.connections.max.idle.ms": 10_000}  # librdkafka, if it commits offsets
# What docs/getting-started/kafka.md adds, under "Timeouts"
GETTING_STARTED = {
    "franz-go": {"dial_ms": 2000},
    "platformatic": {"request_ms": 10_000},
}
# docs/guides/gateway.md, "One address for the brokers"
LOAD_BALANCER = {"franz-go": {"retry_eof": "true"}}

WITH_LIBRDKAFKA = "confluent-kafka", "confluent-kafka-1.7", "renamed", "clickhouse"


def library_of(client):
    name = client.name.removesuffix("-new")
    return "librdkafka" if name in WITH_LIBRDKAFKA else name


def arguments(table, client):
    return table.get(library_of(client), {})
