"""Clients ask a gateway for the Metadata of 100,000 topics, all at once, at its listener and at an
endpoint, and then with Kafka gone. Prints the longest loop iteration for each, and
before that for learning the topics and for refreshes that find nothing new.

No loop iteration may take more than 50 ms of CPU time, and no client may lose its connection.
It needs a build without sanitizers: ROSTER_BUILD=.build/release.
"""

import concurrent.futures
import os
import time

import pytest

from tests.benchmarks import status
from tests.harness import apis, wire
from tests.harness.base import Ports
from tests.harness.fake_kafka import FakeKafka, GatewayCluster
from tests.harness.metrics import Metrics
from tests.harness.programs import ROSTERD
from tests.harness.timing import IS_FULL, wait_until

pytestmark = pytest.mark.slow

PARTITIONS, CLIENTS = 3, 16
ITERATION_US_MAX = 50_000
LISTING = apis.APIS["Metadata"].encode_request(13, {"topics": None})


def play_listing(kafka, names, partitions):
    """Python takes seconds to encode a listing, so each version is made once."""
    rows = [
        {"partition_index": i, "leader_id": 1, "replica_nodes": [1, 2, 3], "isr_nodes": [1, 2, 3]}
        for i in range(partitions)
    ]
    topics = [{"name": name, "topic_id": os.urandom(16), "partitions": rows} for name in names]
    bodies = {}

    def respond(call):
        if call.request["topics"] is not None:
            return None
        if call.version not in bodies:
            listing = {**kafka.respond(call), "topics": topics}
            bodies[call.version] = call.api.encode_response(call.version, listing)
        return bodies[call.version]

    kafka.hooks["Metadata"] = respond


def listed_bytes(port):
    with wire.Connection("127.0.0.1", port, timeout_s=300) as client:
        client.send(3, 13, LISTING, True)
        return len(client.receive(True).data)


def burst(node, what, port, clients):
    """Returns the longest loop iteration."""
    listed_bytes(port)
    status.ask(node, 1)
    began = time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(clients) as pool:
        sizes = set(pool.map(listed_bytes, [port] * clients))
    iteration_us = status.ask(node, 1)["longest_iteration_cpu_us"]
    print(
        f"{what}: {clients} responses of {sizes} bytes in {time.monotonic() - began:.1f} s, "
        f"longest loop iteration {iteration_us} us",
        flush=True,
    )
    return iteration_us


def knows(port, name):
    with wire.Connection("127.0.0.1", port) as client:
        topics = [{"name": name, "partitions": [{}]}]
        response = apis.call(client, "OffsetCommit", 8, group_id="g", topics=topics)
    return response["topics"][0]["partitions"][0]["error_code"] == 0


def idle_refreshes(node):
    """A commit to a topic that does not exist makes the leader refresh four times."""

    def stats():
        time.sleep(0.5)
        now = Metrics(node, 1)
        return now("roster_gateway_refreshes_total"), now("process_cpu_seconds_total")

    learning_us = status.ask(node, 1)["longest_iteration_cpu_us"]
    refreshes, cpu_s = stats()
    knows(node.ports[1], "missing")
    now = wait_until(lambda: (now := stats())[0] >= refreshes + 4 and now, 120, node.tails)
    iteration_us = status.ask(node, 1)["longest_iteration_cpu_us"]
    print(
        f"learning: longest loop iteration {learning_us} us; an idle refresh: "
        f"{(now[1] - cpu_s) / (now[0] - refreshes) * 1000:.1f} ms, "
        f"longest loop iteration {iteration_us} us"
    )
    return max(learning_us, iteration_us)


def test_listings_do_not_block_the_event_loop():
    ports = Ports()
    settings = {
        "gateway.refresh.interval.ms": 3600_000,
        "gateway.metadata.timeout.ms": 600_000,
        "gateway.request.timeout.ms": 600_000,
        "gateway.offsets.import": "false",
    }
    with ports.file, FakeKafka(1, ports.base) as kafka:
        names = [f"topic-{i}" for i in range(100_000 if IS_FULL else 1000)]
        play_listing(kafka, names, PARTITIONS)
        with GatewayCluster(kafka, 1, ROSTERD, ports.base + 10, settings) as node:
            wait_until(lambda: knows(node.ports[1], names[-1]), 120, node.tails)
            iterations = [
                idle_refreshes(node),
                burst(node, "listener", node.ports[1], CLIENTS),
                burst(node, "endpoint", node.first_ports[1], CLIENTS),
            ]
            kafka.brokers[1].stop()
            iterations.append(burst(node, "Kafka gone", node.ports[1], CLIENTS))
    assert max(iterations) <= ITERATION_US_MAX
