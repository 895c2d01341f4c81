"""Two workers of Kafka Connect copy a file through a topic; Roster's leader and a worker die.

The kills come when all is committed, so each line must arrive once.
"""

import json
import urllib.request

from tests.harness import brokers
from tests.integration.gateway.testbed import FREE_PORTS, expect

IS_SHORT = True
LINES = 300
SESSION_MS = 15_000
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class Connect:
    def __init__(self, testbed):
        self.testbed, self.written = testbed, []
        self.source, self.sink = testbed.directory / "source.txt", testbed.directory / "sink.txt"
        self.source.touch()
        self.sink.touch()
        self.workers = dict(self.start(testbed.mark + FREE_PORTS + i) for i in range(2))

    def start(self, port):
        converter = "org.apache.kafka.connect.storage.StringConverter"
        settings = {
            "bootstrap.servers": self.testbed.bootstrap,
            "group.id": self.testbed.name("workers"),
            "listeners": f"http://127.0.0.1:{port}",
            "plugin.discovery": "service_load",
            "key.converter": converter,
            "value.converter": converter,
            "offset.flush.interval.ms": 500,
            "scheduled.rebalance.max.delay.ms": 0,
            "session.timeout.ms": SESSION_MS,
            "consumer.session.timeout.ms": SESSION_MS,
            "offset.storage.partitions": 1,
            "status.storage.partitions": 1,
        }
        for store in "config", "offset", "status":
            settings |= {
                f"{store}.storage.topic": self.testbed.name(store),
                f"{store}.storage.replication.factor": 1,
            }
        file = self.testbed.directory / f"worker-{port}.properties"
        file.write_text("".join(f"{name}={value}\n" for name, value in settings.items()))
        return f"127.0.0.1:{port}", self.testbed.spawn(
            file.stem,
            brokers.java("org.apache.kafka.connect.cli.ConnectDistributed", file, level="info"),
        )

    def request(self, path, body=None, worker=None):
        request = urllib.request.Request(
            f"http://{worker or min(self.workers)}/{path}",
            body and json.dumps(body).encode(),
            {"Content-Type": "application/json"},
            method="PUT" if body else "GET",
        )
        with HTTP.open(request, timeout=60) as response:
            return json.load(response)

    def create(self, name, kind, **settings):
        settings["connector.class"] = f"org.apache.kafka.connect.file.FileStream{kind}Connector"
        self.testbed.until(
            lambda: self.request(f"connectors/{name}/config", settings), f"{name} exists"
        )

    def committed(self, name, field):
        rows = self.request(f"connectors/{name}/offsets")["offsets"]
        return sum(row["offset"][field] for row in rows)

    def copy(self, source, sink):
        """Adds lines to the file, and waits until they have arrived and are committed."""
        lines = [f"line {len(self.written) + i}" for i in range(LINES)]
        self.written += lines
        with self.source.open("a") as file:
            file.write("\n".join(lines) + "\n")
        self.testbed.until(
            lambda: set(self.written) <= set(self.sink.read_text().splitlines()),
            f"{len(self.written)} lines have arrived",
        )
        self.testbed.until(
            lambda: (
                self.committed(source, "position") == self.source.stat().st_size
                and self.committed(sink, "kafka_offset") >= len(self.written)
            ),
            "source and sink have committed",
        )


def play(testbed):
    topic, source = testbed.create_topic("lines", 3), testbed.name("source")
    sink = testbed.name("sink")
    connect = Connect(testbed)
    for worker in connect.workers:
        testbed.until(
            lambda at=worker: connect.request("health", worker=at), f"{worker} has joined"
        )
    connect.create(source, "Source", file=str(connect.source), topic=topic)
    connect.create(sink, "Sink", file=str(connect.sink), topics=topic)
    connect.copy(source, sink)
    with testbed.leader_killed():
        connect.copy(source, sink)
    (task,) = connect.request(f"connectors/{sink}/status")["tasks"]
    testbed.kill(connect.workers.pop(task["worker_id"]))
    connect.copy(source, sink)
    arrived = connect.sink.read_text().splitlines()
    expect(
        sorted(arrived) == sorted(connect.written),
        f"{len(connect.written)} lines were written, and {len(arrived)} have arrived.",
    )
    testbed.log_progress(f"{len(arrived)} lines have arrived, each once")
