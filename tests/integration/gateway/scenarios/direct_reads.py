"""The examples of direct reads (docs/guides/gateway.md), whose records do not pass through Roster.

No record may be skipped, and only a killed worker's records may be processed twice.
"""

import collections
import json
import re
import subprocess

from tests.compatibility.clients import clients
from tests.harness import brokers
from tests.integration.gateway.testbed import CACHE, ROOT, WAIT_S, expect

NEEDS_ROSTER = True
SETTINGS = {"gateway.groups": "", "gateway.offsets.mirror.interval.ms": 200}
LIBRARIES = ROOT / "rpc/clients"
CLASSES = CACHE / "direct-classes"
PARTITIONS = range(4)
BACKLOG = 6000  # per partition: more than a worker's buffers and its output pipe hold
COMMANDS = {
    "python": [clients.CONFLUENT.place() / "bin/python", LIBRARIES / "python/example_kafka.py"],
    "java": brokers.java("KafkaExample", classes=[CLASSES, f"{CLASSES}/*"]),
}


def install(_):
    clients.install(clients.CONFLUENT)
    java = LIBRARIES / "java"
    copy = [
        "dependency:copy-dependencies",
        "-DincludeScope=runtime",
        f"-DoutputDirectory={CLASSES}",
    ]
    subprocess.run(["mvn", "--batch-mode", "--quiet", "-f", java, *copy], check=True)
    javac = ["javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-d", CLASSES]
    sources = [java / "KafkaExample.java", *java.glob("src/main/java/roster/*.java")]
    subprocess.run([*javac, "-cp", f"{brokers.JARS}/*:{CLASSES}/*", *sources], check=True)


class Application:
    def __init__(self, testbed, language, what):
        self.testbed, self.language = testbed, language
        self.group = self.topic = testbed.create_topic(f"{language}-{what}", len(PARTITIONS))
        self.output = testbed.directory / f"{self.group}.records"
        self.output.touch()
        self.end = self.checked = 0
        self.produce(10)

    def produce(self, count, *options):
        for partition in PARTITIONS:
            kcat = ["kcat", "-P", "-b", self.testbed.bootstrap, "-X", "enable.idempotence=true"]
            kcat += ["-t", self.topic, "-p", str(partition), *options]
            self.testbed.run("kcat", kcat, "record\n" * count)
        self.end += count

    def move(self, to):
        self.testbed.rosterctl(
            "gateway", "move", self.group, "--to", to, "--execute", "--timeout", "60s"
        )

    def consume_in_kafka(self):
        """Returns the offsets that an ordinary consumer of the group reads."""
        kcat = ["kcat", "-b", self.testbed.bootstrap, "-G", self.group, "-q", "-e", "-f", "%o "]
        output = self.testbed.run("kcat", [*kcat, "-X", "auto.offset.reset=earliest", self.topic])
        return set(map(int, output.split()))

    def ctl(self, verb, *args):
        return json.loads(
            self.testbed.rosterctl(
                "group", verb, self.group, *args, "-o", "json", "--timeout", "60s"
            )
        )

    def start(self, start="earliest"):
        """The worker blocks once its output pipe is full, until follow() is called."""
        nodes = ",".join(map(self.testbed.roster.workers, self.testbed.roster.ids))
        arguments = [nodes, self.testbed.upstream, self.group, self.topic, start]
        command = [*COMMANDS[self.language], *arguments]
        return self.testbed.spawn(self.language, command, is_guarded=False, stdout=subprocess.PIPE)

    def follow(self, worker):
        with self.output.open("ab") as output, worker.stdout:
            copy_lines = ["grep", "--line-buffered", ""]
            self.testbed.spawn("grep", copy_lines, stdin=worker.stdout, stdout=output)
        return worker

    def stop(self, worker):
        worker.terminate()
        worker.wait(WAIT_S)

    def committed(self):
        return {row["committed"] for row in self.ctl("describe")["offsets"]}

    def await_commits(self, offset):
        self.testbed.until(lambda: self.committed() == {offset}, f"{self.group} is at {offset}")

    def block(self):
        """Returns a worker that is in the middle of a backlog."""
        first = self.end
        self.produce(BACKLOG)
        worker = self.start()
        self.testbed.until(lambda: max(self.committed()) > first, "the backlog has begun")
        return worker

    def await_members(self, count):
        self.testbed.until(
            lambda: len(self.ctl("describe")["members"]) == count, f"there are {count} workers"
        )

    def processed(self):
        lines = re.findall(r"/(\d+) offset (\d+) epoch (\d+)\n", self.output.read_text())
        return [tuple(map(int, line)) for line in lines[self.checked :]]

    def expect_processed(self, what, first, may_repeat=False):
        wanted = {(p, offset) for p in PARTITIONS for offset in range(first, self.end)}
        self.testbed.until(
            lambda: {row[:2] for row in self.processed()} >= wanted, f"{what} skips no record"
        )
        self.await_commits(self.end)
        rows = self.processed()
        self.checked += len(rows)
        expect({row[:2] for row in rows} == wanted, f"{what} has processed records below {first}.")
        expect(may_repeat or len(rows) == len(wanted), f"{what} has repeated records.")
        by_owner = collections.defaultdict(list)
        for partition, offset, epoch in rows:
            by_owner[partition, epoch].append(offset)
        for offsets in by_owner.values():
            expect(offsets == list(range(offsets[0], offsets[-1] + 1)), f"{what} is out of order.")
        self.testbed.log_progress(
            f"{self.language}, {what}: {len(by_owner)} owners, {len(rows) - len(wanted)} repeats"
        )


def moved_group(app):
    app.consume_in_kafka()
    app.produce(10)
    app.move("roster")
    worker = app.follow(app.start("latest"))
    app.expect_processed("a moved group", 10)
    app.stop(worker)

    first, old = app.end, app.block()
    new = app.follow(app.start())
    app.await_members(2)
    app.follow(old)
    app.expect_processed("a handover", first)
    app.stop(old)
    app.ctl("seek", "--to", "5", app.topic, "--execute")
    app.expect_processed("a seek", 5)
    app.stop(new)

    first, old = app.end, app.block()
    old.kill()
    old.wait()
    app.follow(old)
    new = app.follow(app.start())
    app.expect_processed("a kill", first, may_repeat=True)

    app.produce(1, "-X", f"transactional.id={app.group}")
    app.end += 1  # the commit marker
    app.await_commits(app.end)
    app.stop(new)
    app.produce(1)
    app.move("kafka")
    expect(app.consume_in_kafka() == {app.end - 1}, "Kafka does not continue after the workers.")


def earliest(app):
    app.move("roster")
    for what, first in ("the log start", 4), ("an expired offset", 25):
        app.produce(10)
        app.testbed.delete_records(app.topic, first)
        worker = app.follow(app.start())
        app.expect_processed(what, first)
        app.stop(worker)


def latest(app):
    app.move("roster")
    worker = app.follow(app.start("latest"))
    app.await_members(1)
    worker.kill()
    worker.wait()
    app.produce(10)
    worker = app.follow(app.start("latest"))
    app.expect_processed("the log end", 10)
    app.stop(worker)


def play(testbed):
    testbed.open_worker_ports()
    for language in COMMANDS:
        for case in moved_group, earliest, latest:
            case(Application(testbed, language, case.__name__))
