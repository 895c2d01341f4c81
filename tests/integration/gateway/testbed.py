"""A scenario's environment: a Kafka, three nodes in front of it, and the programs that it starts.

A scenario is a module with play(testbed), which raises Failure or returns. It may also have

    install(options)    installs or builds what it needs, before anything runs
    IS_SHORT = True     CI plays it; testbed.is_short tells it to be small then
    NEEDS_ROSTER = True it makes no sense with --direct
    SINCE_RELEASE = "4.2"  it is left out with an older --release
    SETTINGS = {...}    further settings of the nodes
    KAFKA = {"n": 3}    arguments of brokers.Kafka. It gets a Kafka of its own, as testbed.kafka

Each scenario has its own nodes, testbed.roster (None with --direct). Other scenarios and earlier
runs may use the same Kafka, so names come from testbed.name(). Programs that the testbed starts are
clients, which firewall.py keeps away from Kafka.
"""

import collections
import contextlib
import fcntl
import itertools
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import tempfile
import threading
import types

from tests.harness import brokers
from tests.harness.fake_kafka import GatewayCluster
from tests.harness.programs import ROSTERCTL, ROSTERD
from tests.harness.timing import IS_FULL, wait_until
from tests.integration.gateway import firewall, messages

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[2]


CACHE = ROOT / ".cache/gateway"
CLASSES = CACHE / "classes"  # of java/
BASE_PORTS = range(32000, 32360, 60)
KAFKA_PORTS = 32360
FREE_PORTS = 40  # a scenario's programs may have ten ports from testbed.mark + FREE_PORTS on
WAIT_S = 300
INTERRUPTED = threading.Event()  # ends the scenarios that other threads play


class Failure(Exception):
    """What a scenario has seen is wrong."""


def expect(is_true, problem):
    if not is_true:
        raise Failure(problem)


def install():
    subprocess.run([ROOT / "deploy/need", "kcat", "nftables"], check=True)
    brokers.install()
    sources = list(HERE.glob("java/*.java"))
    if not CLASSES.exists() or CLASSES.stat().st_mtime < max(p.stat().st_mtime for p in sources):
        subprocess.run(
            [
                "javac",
                "-J-XX:TieredStopAtLevel=1",
                "-proc:none",
                "-d",
                CLASSES,
                "-cp",
                f"{brokers.JARS}/*",
                *sources,
            ],
            check=True,
        )
        CLASSES.touch()


class Place(collections.namedtuple("Place", "base_port directory")):
    def for_kafka(self):
        """Kafka gets a host of its own, so that a search can tell its address from the nodes'."""
        return {
            "base_port": KAFKA_PORTS,
            "directory": self.directory,
            "host": f"127.0.77.{100 + BASE_PORTS.index(self.base_port)}",
        }


@contextlib.contextmanager
def place(name):
    """An empty directory, and ports that no other run on this machine has; it waits for them."""
    for base_port in itertools.cycle(BASE_PORTS):
        with open(f"{tempfile.gettempdir()}/roster-gateway-{base_port}.lock", "w") as lock:
            try:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                expect(not INTERRUPTED.wait(0.1), "It was interrupted.")
                continue
            shutil.rmtree(CACHE / name, ignore_errors=True)
            (CACHE / name).mkdir(parents=True)
            yield Place(base_port, CACHE / name)
            return


class Nodes(GatewayCluster):
    """Each node has a mark of its own for the packet filter: its listener's port."""

    is_detached = True  # Linux shares the CPUs among sessions, so clients starve no node

    def command(self, i):
        return firewall.marked(self.ports[i], super().command(i))


class Testbed(contextlib.ExitStack):
    nodes_class = Nodes

    def __init__(self, scenario, options, kafka=None, settings=None):
        super().__init__()
        self.scenario, self.options, self.is_short = scenario, options, not IS_FULL
        self.wanted = kafka, settings or {}
        self.kafka = self.roster = None
        self.suffix = os.urandom(3).hex()

    def __enter__(self):
        try:
            self._build(*self.wanted)
        except BaseException:
            self.close()
            raise
        return self

    def _build(self, kafka, settings):
        where = self.enter_context(place(self.scenario))
        self.directory, self.mark = where.directory, where.base_port
        if kafka:
            self.kafka = self.enter_context(brokers.Kafka(**{**where.for_kafka(), **kafka}))
        self.upstream = self.bootstrap = self.kafka.bootstrap() if kafka else self.options.kafka
        self.kafka_host = self.upstream.split(":")[0]
        protocol = settings.get("gateway.security.protocol", "PLAINTEXT")
        self.is_secured = protocol != "PLAINTEXT"
        if self.is_secured:
            self.bootstrap = self.kafka.bootstrap(protocol)  # its listener has this name
        if self.options.direct:
            return
        settings = {
            "gateway.refresh.interval.ms": 5000,
            "group.initial.rebalance.delay.ms": 0,
            **settings,
        }
        self.roster = self.enter_context(
            self.nodes_class(
                types.SimpleNamespace(bootstrap=lambda: self.bootstrap),
                3,
                ROSTERD,
                where.base_port,
                settings,
                protocol,
                directory=where.directory,
            )
        )
        self.bootstrap = self.roster.bootstrap()
        self.push(self._check_nodes)
        if firewall.is_possible(self.kafka_host):
            self.enter_context(self._guarded())
        else:
            self.log_progress(
                "Nothing keeps the clients from Kafka: this needs root, and a Kafka that is"
                " not on 127.0.0.1."
            )
        if not self.is_secured:
            self.until(
                lambda: all(self.shows_kafka(i) for i in self.roster.ids),
                "the nodes show Kafka's brokers",
            )

    def shows_kafka(self, i):
        """Whether node i names brokers of Kafka, and has their ports open."""
        with self.roster.connect(i) as connection:
            brokers_named = len(connection.metadata([])["brokers"]) - len(self.roster.ids)
        for slot in range(brokers_named):
            socket.create_connection(("127.0.0.1", self.roster.first_ports[i] + slot)).close()
        return brokers_named > 0

    @contextlib.contextmanager
    def _guarded(self):
        ports = set(range(self.mark, self.mark + FREE_PORTS)) - {*self.roster.admin_ports.values()}
        with (
            firewall.Rule(self.mark, f"ip daddr {self.kafka_host} counter reject") as barrier,
            firewall.Scan(ports, self.kafka_host) as scan,
        ):
            yield
            expect(not (count := barrier.count()), f"Clients have sent {count} packets to Kafka.")
        expect(not scan.found, f"A response names Kafka's host: {scan.found[:1]}")
        expect(scan.bytes, "The scan has seen no response.")
        self.log_progress(
            f"no packet went to Kafka, and {scan.bytes:,} bytes of responses do not name it"
            + (f"; the scan has missed {scan.missed} packets" if scan.missed else "")
        )

    def _check_nodes(self, *_):
        """A node may have been killed, but must not have ended by itself."""
        for i, status in self.roster.stop().items():
            expect(
                status in (0, -signal.SIGKILL),
                f"Node {i} has ended with {status}.\n{self.roster.tails()}",
            )

    def open_worker_ports(self):
        """Restarts the nodes with a listener for workers."""
        roster = self.roster
        roster.workers_ports = {i: self.mark + FREE_PORTS + i for i in roster.ids}
        roster.reconfigure({})
        for i in roster.ids:
            roster.kill(i)
            roster.restart(i)
        self.until(lambda: all(map(self.shows_kafka, roster.ids)), "the nodes are back")

    def log_progress(self, text):
        print(f"{self.scenario}: {text}\n", end="")

    def name(self, what):
        return f"{self.scenario}-{what}-{self.suffix}"

    def until(self, probe, what, timeout_s=WAIT_S):
        """Returns the first true value of probe(), which may raise OSError meanwhile."""
        last_error = ""

        def attempt():
            nonlocal last_error
            try:
                if value := probe():
                    return value
            except OSError as error:
                last_error = f" ({error})"
            expect(not INTERRUPTED.is_set(), "It was interrupted.")
            return None

        return wait_until(
            attempt,
            timeout_s,
            lambda: f"It has not come true that {what}{last_error}.",
            interval_s=0.1,
            factor=1,
            error=Failure,
        )

    # Programs

    def spawn(self, name, command, environment=None, is_guarded=True, **options):
        """Starts a client, which ends with the scenario. Its output goes to NAME.log."""
        with open(self.directory / f"{name}.log", "ab") as log:
            process = subprocess.Popen(
                firewall.marked(self.mark, command) if is_guarded else command,
                env={**os.environ, **(environment or {})},
                text=True,
                process_group=None if options.get("start_new_session") else 0,
                **{"stdin": subprocess.DEVNULL, "stdout": log, "stderr": log, **options},
            )
        self.callback(self.kill, process)
        return process

    @staticmethod
    def kill(process):
        if process.poll() is None:
            os.killpg(process.pid, signal.SIGKILL)
            process.wait()

    def run(self, name, command, text=""):
        """Runs a client with this input, and returns its output."""
        process = self.spawn(name, command, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        output, _ = process.communicate(text, WAIT_S)
        expect(process.returncode == 0, f"{name} has ended with {process.returncode}: {output}")
        return output

    def tool(self, name, *args, text=""):
        """Runs kafka-NAME.sh, and returns its lines, in which several blanks count as one."""
        command = brokers.java(brokers.TOOLS[name], "--bootstrap-server", self.bootstrap, *args)
        return [" ".join(line.split()) for line in self.run(name, command, text).splitlines()]

    def rosterctl(self, *args):
        admin = ",".join(f"127.0.0.1:{port}" for port in self.roster.admin_ports.values())
        return self.run("rosterctl", [ROSTERCTL, "--bootstrap", admin, *args])

    # Topics and records

    def request(self, api, version, fields, address=None):
        """Sends a request to one of these addresses, and returns the response."""
        return self.until(
            lambda: messages.send_request(address or self.bootstrap, api, version, fields),
            f"{api} gets a response",
        )

    def partitions(self, topic, address=None):
        """The rows of Metadata for this topic."""
        return self.request(
            "Metadata", 12, {"Topics": [{"Name": topic}], "AllowAutoTopicCreation": False}, address
        )["Topics"][0]["Partitions"]

    def delete_records(self, topic, before):
        """Moves the start of each partition's log, as retention does."""
        for row in self.partitions(topic):
            partitions = [{"PartitionIndex": row["PartitionIndex"], "Offset": before}]
            request = {"Topics": [{"Name": topic, "Partitions": partitions}], "TimeoutMs": 60_000}
            leader = self.upstream.split(",")[row["LeaderId"] - 1]
            (result,) = self.request("DeleteRecords", 2, request, leader)["Topics"]
            expect(result["Partitions"][0]["LowWatermark"] == before, f"DeleteRecords: {result}")

    def create_topic(self, what, partitions, replicas=1):
        """Makes a topic with a unique name, and returns the name."""
        return self.create_named_topic(self.name(what), partitions, replicas)

    def create_named_topic(self, topic, partitions, replicas=1):
        """Makes a topic, waits until all brokers know its leaders, and returns its name."""
        (made,) = self.request(
            "CreateTopics",
            7,
            {
                "Topics": [
                    {"Name": topic, "NumPartitions": partitions, "ReplicationFactor": replicas}
                ]
            },
            self.upstream if self.is_secured else self.bootstrap,  # request() cannot log in
        )["Topics"]
        expect(made["ErrorCode"] == 0, f"CreateTopics: {made}")
        for broker in self.upstream.split(","):
            self.until(
                lambda at=broker: (
                    partitions == sum(row["LeaderId"] >= 0 for row in self.partitions(topic, at))
                ),
                f"{topic} has leaders",
            )
        return topic

    def produce(self, topic, pairs):
        """Writes (key, value) pairs with kcat."""
        self.run(
            "kcat",
            [
                "kcat",
                "-P",
                "-b",
                self.bootstrap,
                "-t",
                topic,
                "-K",
                " ",
                "-X",
                "enable.idempotence=true",
            ],
            "".join(f"{key} {value}\n" for key, value in pairs),
        )

    def read(self, topic):
        """Returns the (key, value) pairs of a topic, without those of open transactions."""
        output = self.run(
            "kcat", ["kcat", "-C", "-b", self.bootstrap, "-t", topic, "-K", " ", "-e", "-q"]
        )
        return [tuple(line.split(" ", 1)) for line in output.splitlines()]

    # Faults

    @contextlib.contextmanager
    def leader_killed(self):
        """Roster's leader is dead within this. With --direct nothing happens."""
        if not self.roster:
            yield
            return
        leader = self.roster.wait_leader()
        self.roster.kill(leader)
        yield
        self.roster.restart(leader)
