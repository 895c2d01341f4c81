"""Starts each system of the comparison in a temporary directory. The class's docstring gives the
reasons for its settings; docs/reference/benchmarks.md has the method."""

import contextlib
import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile
import urllib.request

from tests.benchmarks.generator import ROOT, TOPIC, floor_commit, need, wait_for_port
from tests.harness import brokers, http_api
from tests.harness.cluster import Cluster
from tests.harness.metrics import Metrics
from tests.harness.timing import wait_until
from tests.harness.wire import Connection

CACHE = ROOT / ".cache/compare"
PORT = int(os.environ.get("ROSTER_LOAD_PORT", "24000"))  # each system takes a hundred ports
DATA = os.environ.get("TMPDIR", "/var/tmp")  # /tmp may be in memory, where a sync costs nothing
SHARDS = 10


def output(*command, **options):
    return subprocess.check_output(command, text=True, **options).strip()


def wait_for_server(probe, what):
    """Returns the probe's first true result. A network error counts as false."""

    def ask():
        try:
            return probe()
        except OSError:
            return None

    return wait_until(
        ask, 300, f"gave up waiting for {what}", interval_s=0.1, factor=1, error=TimeoutError
    )


class System(contextlib.ExitStack):
    """start() sets `version`, and `pids` and `ports` by node id. Leaving the context stops it."""

    label = durability = protocol = None
    copies = 1
    workloads = ("heartbeat", "commit-1", "commit-64")
    has_failover = needs_warm_up = False

    def __init__(self, programs, index=0):
        super().__init__()
        self.port = PORT + 100 * index
        self.programs, self.pids, self.ports = programs, {}, {1: self.port}
        self.directory = pathlib.Path(
            self.enter_context(tempfile.TemporaryDirectory(prefix="roster-compare-", dir=DATA))
        )

    def variants(self):
        """The durability of each configuration, by its label."""
        return {self.label: self.durability}

    def select(self, _label):
        """Applies one of the variants."""

    def leader(self, _client=None):
        """Waits until the system is healthy, and returns the node that serves this client."""
        return 1

    def target(self, _renews):
        """The ports and flags for the load generator."""
        return {"protocol": self.protocol, "ports": [self.ports[self.leader()]]}

    def log_entries(self):
        """The number of Raft log entries so far, if it is known."""
        return None

    def unpack(self, package):
        """Returns the /usr of a Debian package. Installing it would start a service."""
        if not any(CACHE.glob(f"{package}_*.deb")):
            if subprocess.run(
                ["apt-get", "-qq", "-o", "APT::Sandbox::User=root", "download", package], cwd=CACHE
            ).returncode:
                raise SystemExit(f"Cannot download {package}. Run apt-get update, and try again.")
        archive = max(CACHE.glob(f"{package}_*.deb"))
        self.version = re.search(r"([\d.]+)-", output("dpkg-deb", "-f", archive, "Version"))[1]
        output("dpkg-deb", "-x", archive, self.directory / "package")
        return self.directory / "package/usr"

    def spawn(self, node, program, settings, stop=signal.SIGKILL, **options):
        log = self.enter_context((CACHE / f"{type(self).__name__}-{node}.log").open("w"))
        process = self.enter_context(
            subprocess.Popen(
                [program, *settings], stdout=log, stderr=log, cwd=self.directory, **options
            )
        )
        self.callback(process.send_signal, stop)
        self.pids[node] = process.pid


class Roster(System):
    """Has the defaults, except that groups form at once and one address may use everything.
    Groups have no metrics of their own, so that reading /metrics does not disturb a sample."""

    label, durability, protocol = "Roster", "synced on 2 of 3 nodes", "kafka"
    copies, has_failover = 3, True

    def start(self):
        self.cluster = cluster = self.enter_context(
            Cluster(
                self.copies,
                self.programs.rosterd,
                self.port,
                self.directory,
                admin_base=self.port + 10,
                workers_base=self.port + 20,
                settings={
                    "group.initial.rebalance.delay.ms": 0,
                    "coordinator.max.percent.per.ip": 100,
                    "metrics.max.groups": 0,
                },
            )
        )
        self.check_peer_tls()
        cluster.create_topic(TOPIC, SHARDS)
        created = http_api.send(
            cluster.workers_ports[1],
            "POST",
            "/v1/topics/tenants/shards",
            {"create": [f"shard-{i}" for i in range(SHARDS)]},
        )
        assert created.status == 200, created
        self.version = output(self.programs.rosterd, "--version").split()[1]
        self.pids, self.ports = {i: cluster.pid(i) for i in cluster.ids}, cluster.ports

    def check_peer_tls(self):
        """The nodes negotiate TLS, so only their report shows that a row measures it."""
        leader = self.leader()

        def is_encrypted():
            nodes = http_api.get(self.cluster, leader, "/node").json["nodes"]
            return all(node["peer_tls"] == "secret" for node in nodes if node["id"] != leader)

        wait_for_server(is_encrypted, "the nodes to encrypt their replication")

    def leader(self, _client=None):
        return self.cluster.wait_agreed()

    def target(self, renews):
        if renews:
            return {"protocol": "worker", "ports": [self.cluster.workers_ports[self.leader()]]}
        return super().target(renews)

    def log_entries(self):
        return Metrics(self.cluster, 1)("roster_log_applied_index")


class PolledRoster(Roster):
    """With the default session a long poll takes 2.25 s, so the same rate needs more workers.
    They have their own cluster, so that their memory is not charged to the other rows."""

    label, workloads, has_failover = "Roster, long poll", ("heartbeat",), False
    load = {"clients": 2300, "session": "10s"}

    def target(self, renews):
        return {
            **super().target(renews),
            "protocol": "poller",
            "admin": f"127.0.0.1:{self.cluster.admin_ports[self.leader()]}",
            "name": "poller",
            **self.load,
        }


class SingleRoster(Roster):
    label, durability, copies, has_failover = "Roster, 1 node", "synced", 1, False


class Floor(System):
    label, durability, protocol = "floor", Roster.durability, "floor"
    copies, workloads, version = 3, ("commit-1", "commit-64"), "–"

    def start(self):
        floor = self.enter_context(floor_commit(self.programs, self.port, self.directory))
        self.pids = dict(enumerate(floor.pids))


class ProductionKafka(brokers.Kafka):
    def command(self, i):
        """Has the heap and the collector of kafka-server-start.sh, and the optimizing compiler."""
        return [
            "java",
            "-Xms1g",
            "-Xmx1g",
            "-XX:+UseG1GC",
            "-XX:MaxGCPauseMillis=20",
            "-XX:InitiatingHeapOccupancyPercent=35",
            "-XX:+ExplicitGCInvokesConcurrent",
            "-XX:MaxInlineLevel=15",
            "-XX:-UseDynamicNumberOfCompilerThreads",  # for Meter
            *[word for word in super().command(i)[1:] if not word.startswith("-X")],
        ]


class Kafka(System):
    """Has the default threads and timeouts. The offsets topic has one partition per broker, which
    gives larger batches than the default of 50. Both variants share the warmed-up JVMs."""

    label, protocol, version = "Kafka", "kafka", brokers.CURRENT
    copies, has_failover, needs_warm_up = 3, True, True
    selected = label

    def start(self):
        brokers.install()
        self.kafka = kafka = self.enter_context(
            ProductionKafka(
                3,
                self.port,
                self.directory,
                has_own_controller=True,
                is_patient=False,
                settings={
                    "num.network.threads": 3,
                    "num.io.threads": 8,
                    "group.coordinator.threads": 4,
                    "offsets.topic.num.partitions": 3,
                    "min.insync.replicas": 2,
                    "background.threads": 10,
                    "group.initial.rebalance.delay.ms": 0,
                    "initial.broker.registration.timeout.ms": 1000 * brokers.START_S,
                },
            )
        )
        self.pids = {i: process.pid for i, process in kafka.processes.items()}
        self.ports = {i: kafka.port(i) for i in kafka.ids}
        self.tool("topics", "--create", "--topic", TOPIC, "--partitions", SHARDS)

    def tool(self, name, *words):
        return brokers.tool(name, "--bootstrap-server", self.kafka.bootstrap(), *words)

    def variants(self):
        return {
            self.label: "in the page cache of all 3 brokers (the default)",
            "Kafka, synced": "synced on all 3 brokers (`flush.messages=1`)",
        }

    def select(self, label):
        if label != self.selected:
            change = (
                "--delete-config=flush.messages"
                if label == self.label
                else "--add-config=flush.messages=1"
            )
            self.tool("configs", "--alter", "--topic", "__consumer_offsets", change)
            self.selected = label

    def target(self, _renews):
        return {"protocol": self.protocol, "ports": self.ports.values()}

    def leader(self, client=None):
        def coordinator():
            named = set()
            for port in self.ports.values():
                with Connection("127.0.0.1", port, 10) as connection:
                    named.add(connection.find_coordinator(client)[1])
            return len(named) == 1 and named <= set(self.ports) and named.pop()

        wait_for_server(coordinator, "the brokers to agree")
        wait_for_server(
            lambda: not self.tool("topics", "--describe", "--under-replicated-partitions"),
            "all replicas to be in sync",
        )
        return wait_for_server(coordinator, "a coordinator")


class Etcd(System):
    """Has the defaults, and pre-vote as in later releases. Clients connect to the leader."""

    label, durability, protocol = "etcd", Roster.durability, "etcd"
    copies, has_failover = 3, True

    def start(self):
        program = self.unpack("etcd-server") / "bin/etcd"
        self.ports = {i: self.port + i for i in (1, 2, 3)}
        peers = {i: f"http://127.0.0.1:{port + 50}" for i, port in self.ports.items()}
        for i, port in self.ports.items():
            url = f"http://127.0.0.1:{port}"
            self.spawn(
                i,
                program,
                [
                    f"--name={i}",
                    "--pre-vote",
                    f"--listen-client-urls={url}",
                    f"--advertise-client-urls={url}",
                    f"--listen-peer-urls={peers[i]}",
                    f"--initial-advertise-peer-urls={peers[i]}",
                    "--initial-cluster=" + ",".join(f"{j}={peer}" for j, peer in peers.items()),
                ],
                env={"ETCD_UNSUPPORTED_ARCH": "arm64"},
            )

    def leader(self, _client=None):
        def get(i, path):
            opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            with opener.open(f"http://127.0.0.1:{self.ports[i]}/{path}", timeout=10) as response:
                return response.read()

        def probe():
            if not all(b"true" in get(i, "health") for i in self.ports):
                return None
            leaders = [i for i in self.ports if b"\netcd_server_is_leader 1" in get(i, "metrics")]
            return len(leaders) == 1 and leaders[0]

        return wait_for_server(probe, f"etcd, which logs to {CACHE}")


class Redis(System):
    label, durability, protocol = "Redis, no log", "only in memory", "redis"
    settings = []

    def start(self):
        need("libatomic1", "libjemalloc2", "liblzf1", "libsystemd0")
        # Debian's redis-server is a link to this program, which goes by the name it is called with.
        program = self.unpack("redis-tools") / "bin/redis-check-rdb"
        self.spawn(
            1,
            "redis-server",
            ["--bind", "127.0.0.1", "--port", str(self.port), "--save", "", *self.settings],
            executable=program,
        )
        wait_for_port(self.port)


class SyncedRedis(Redis):
    label, durability = "Redis, synced", "synced (`appendfsync always`)"
    settings = ["--appendonly", "yes", "--appendfsync", "always"]


class PostgreSQL(System):
    """Pages have room for HOT updates, and a statement is planned once, with its indexes."""

    label, durability, protocol = "PostgreSQL", "synced (the default)", "postgresql"
    schema = """
CREATE TABLE leases (owner text PRIMARY KEY, expires timestamptz) WITH (fillfactor = 20)
CREATE TABLE shards (name text PRIMARY KEY, owner text, committed bigint) WITH (fillfactor = 20)
"""

    def start(self):
        need("libpq5", "libicu72", "libxml2", "libsystemd0", "tzdata")
        programs = self.unpack("postgresql-15") / "lib/postgresql/15/bin"
        user = "nobody" if os.geteuid() == 0 else None  # it does not run as root
        if user:
            shutil.chown(self.directory, user)
        options = {"user": user, "cwd": self.directory, "stderr": subprocess.STDOUT}
        output(
            programs / "initdb",
            "-N",
            "-E",
            "UTF8",
            "--no-locale",
            "-U",
            "postgres",
            "data",
            **options,
        )
        output(
            programs / "postgres",
            "--single",
            "-D",
            "data",
            "postgres",
            input=self.schema,
            **options,
        )
        self.spawn(
            1,
            programs / "postgres",
            [
                "-D",
                "data",
                "-h",
                "127.0.0.1",
                "-p",
                str(self.port),
                "-k",
                "",
                "--max_connections=300",
                "--plan_cache_mode=force_generic_plan",
                "--enable_seqscan=off",
                "--jit=off",
            ],
            stop=signal.SIGQUIT,
            user=user,
        )
        wait_for_server(
            lambda: "ready" in (self.directory / "data/postmaster.pid").read_text(),
            f"PostgreSQL, which logs to {CACHE}",
        )


SYSTEMS = {
    "roster": Roster,
    "roster-long-poll": PolledRoster,
    "floor": Floor,
    "kafka": Kafka,
    "etcd": Etcd,
    "roster-single": SingleRoster,
    "postgresql": PostgreSQL,
    "redis-synced": SyncedRedis,
    "redis": Redis,
}
