"""Starts, kills and restarts a real Kafka on this machine, and runs Kafka's own programs.

    install()                                         # Kafka from Maven Central
    with Kafka(3, base_port=32000) as kafka:          # starts, and waits for all brokers
        kafka.kill(2)                                 # SIGKILL
        kafka.start(2)
        kafka.start(4)                                # a new broker
        print(tool("topics", "--bootstrap-server", kafka.bootstrap(), "--list"))

Broker i, at most 9, serves clients and other brokers on base_port + i. There is one controller, on
base_port. It runs inside broker 1, which saves a Java VM, so the cluster changes nothing while
broker 1 is away. With `has_own_controller` it is a process of its own, with the id 0.

`settings` are further lines of every broker's file. `listeners` maps the names of further
listeners to their security protocols; the k-th one is on base_port + 10 * k + i. `scram_users`
maps names to passwords. A module named kafka would hide the package of kafka-python.
"""

import fcntl
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile

from tests.harness import toolchains
from tests.harness.timing import wait_until
from tests.harness.wire import Connection

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parent.parent
JARS = ROOT / ".cache/kafka/lib"
CURRENT = "4.4"
RELEASES = {CURRENT: "", "3.9": "kafka-3.9"}  # of brokers, with their projects for install()
START_S = 300
CONTROLLER = 0

TOOLS = {
    "acls": "org.apache.kafka.tools.AclCommand",
    "configs": "org.apache.kafka.tools.ConfigCommand",
    "console-consumer": "org.apache.kafka.tools.consumer.ConsoleConsumer",
    "console-producer": "org.apache.kafka.tools.ConsoleProducer",
    "consumer-groups": "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand",
    "consumer-perf-test": "org.apache.kafka.tools.ConsumerPerformance",
    "producer-perf-test": "org.apache.kafka.tools.ProducerPerformance",
    "storage": "kafka.tools.StorageTool",
    "topics": "org.apache.kafka.tools.TopicCommand",
    "transactions": "org.apache.kafka.tools.TransactionsCommand",
}

# These settings save threads, memory and files. They change nothing that a client waits for.
SMALL = {
    "offsets.topic.num.partitions": 3,
    "transaction.state.log.num.partitions": 3,
    "transaction.state.log.min.isr": 1,
    "share.coordinator.state.topic.num.partitions": 1,
    "share.coordinator.state.topic.min.isr": 1,
    "num.network.threads": 2,
    "num.io.threads": 2,
    "background.threads": 2,
    "group.coordinator.threads": 1,
    "log.cleaner.dedupe.buffer.size": 2 << 20,
    "log.index.size.max.bytes": 1 << 20,
    "socket.listen.backlog.size": 1000,
}
# On a busy machine the controller must not take a slow broker for a dead one. So it notices a
# broker that was killed only after this session, and one that got SIGTERM at once.
PATIENT = {
    "broker.session.timeout.ms": 120_000,
    "initial.broker.registration.timeout.ms": 1000 * START_S,
    "controller.quorum.fetch.timeout.ms": 30_000,
    "controller.quorum.request.timeout.ms": 30_000,
    "replica.lag.time.max.ms": 120_000,
    "group.initial.rebalance.delay.ms": 0,
}


class KafkaError(Exception):
    """Kafka or one of its programs did not do what the test has asked for."""


def jars_of(project):
    return ROOT / ".cache" / project / "lib" if project else JARS


def install(project=""):
    """Installs the jars of jars/PROJECT/pom.xml, unless they are there. The default is the current
    Kafka. Several processes may call it."""
    toolchains.require("javac", "mvn")
    jars = jars_of(project)
    pom = HERE / "jars" / project / "pom.xml"
    stamp = jars.with_name("installed")  # a copy of the pom.xml that was installed last
    jars.parent.mkdir(parents=True, exist_ok=True)
    with jars.with_name("lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if stamp.exists() and stamp.read_text() == pom.read_text():
            return
        shutil.rmtree(jars, ignore_errors=True)  # it may have another release
        subprocess.run(
            [
                "mvn",
                "--batch-mode",
                "--quiet",
                "dependency:copy-dependencies",
                f"-DoutputDirectory={jars}",
            ],
            cwd=pom.parent,
            check=True,
        )
        stamp.write_text(pom.read_text())


def java(main, *args, heap_mb=256, level="warn", classes=(), project=""):
    """The command for a class of Kafka's, or of the folders `classes`. The VM compiles quickly and
    not well, and does not verify the classes: most of these programs live for a few seconds."""
    return [
        "java",
        "-XX:-PrintWarnings",
        "-XX:TieredStopAtLevel=1",
        "-XX:+UseSerialGC",
        "-XX:-UsePerfData",
        "-Xverify:none",
        "-Xmn48m",
        f"-Xmx{heap_mb}m",
        f"-Dorg.slf4j.simpleLogger.defaultLogLevel={level}",
        "-Dorg.slf4j.simpleLogger.showDateTime=true",
        "-Dorg.slf4j.simpleLogger.dateTimeFormat=HH:mm:ss.SSS",
        "-cp",
        ":".join([f"{jars_of(project)}/*", *map(str, classes)]),
        main,
        *map(str, args),
    ]


def tool(name, *args, text="", project=""):
    """Runs kafka-NAME.sh with `text` as its input, and returns its output."""
    done = subprocess.run(
        java(TOOLS[name], *args, project=project),
        input=text,
        text=True,
        capture_output=True,
        timeout=START_S,
        check=False,
    )
    if done.returncode != 0:
        raise KafkaError(f"kafka-{name} has failed:\n{done.stdout[-2000:]}{done.stderr[-2000:]}")
    return done.stdout


class Kafka:
    """A cluster of n brokers. [is_patient] selects the long timeouts of PATIENT, and [release] is a
    key of RELEASES."""

    def __init__(
        self,
        n,
        base_port,
        directory=None,
        settings=None,
        listeners=None,
        scram_users=None,
        host="127.0.0.1",
        has_own_controller=False,
        is_patient=True,
        release=CURRENT,
    ):
        self.project = RELEASES[release]
        self.ids, self.base_port, self.host = list(range(1, n + 1)), base_port, host
        self.listeners = {"PLAINTEXT": "PLAINTEXT", **(listeners or {})}
        self.scram_users = dict(scram_users or {})
        self.controller = CONTROLLER if has_own_controller else 1
        self.is_temporary = directory is None
        self.directory = pathlib.Path(directory or tempfile.mkdtemp(prefix="roster-kafka-"))
        self.cluster_id = "kafka-" + os.urandom(8).hex()
        self.settings = {
            "offsets.topic.replication.factor": min(n, 3),
            "transaction.state.log.replication.factor": min(n, 3),
            "share.coordinator.state.topic.replication.factor": min(n, 3),
            **SMALL,
            **(PATIENT if is_patient else {}),
            **(settings or {}),
        }
        self.processes = {}

    def __enter__(self):
        try:
            self.start()
        except BaseException:
            self.stop()
            raise
        return self

    def __exit__(self, *_):
        self.stop()

    def host_of(self, _i):
        """A subclass may give each broker a host of its own."""
        return self.host

    def port(self, i, listener="PLAINTEXT"):
        return self.base_port + 10 * list(self.listeners).index(listener) + i

    def bootstrap(self, listener="PLAINTEXT"):
        return ",".join(f"{self.host_of(i)}:{self.port(i, listener)}" for i in self.ids)

    def log(self, i):
        return self.directory / f"kafka{i}.log"

    def _configure(self, i):
        """Writes the configuration of process i, and formats its storage once. Returns the file."""
        controller = f"{self.host_of(self.controller)}:{self.base_port}"
        roles, listeners = [], []
        if i != CONTROLLER:
            roles.append("broker")
            for name in self.listeners:
                listeners.append(f"{name}://{self.host_of(i)}:{self.port(i, name)}")
        if i == self.controller:
            roles.append("controller")
            listeners.append(f"CONTROLLER://{controller}")
        protocols = {**self.listeners, "CONTROLLER": "PLAINTEXT"}
        data = self.directory / f"kafka{i}"
        lines = {
            "node.id": i,
            "process.roles": ",".join(roles),
            "listeners": ",".join(listeners),
            "listener.security.protocol.map": ",".join(map(":".join, protocols.items())),
            "controller.listener.names": "CONTROLLER",
            "controller.quorum.voters": f"{self.controller}@{controller}",
            "log.dirs": data,
            **self.settings,
        }
        config = self.directory / f"kafka{i}.properties"
        self.directory.mkdir(parents=True, exist_ok=True)
        config.write_text("".join(f"{name}={value}\n" for name, value in lines.items()))
        if not data.exists():
            self._format(i, config, data)
        return config

    def _format(self, i, config, data):
        if i == self.controller:
            users = [
                f"--add-scram=SCRAM-SHA-{bits}=[name={name},password={password}]"
                for name, password in self.scram_users.items()
                for bits in (256, 512)
            ]
            tool(
                "storage",
                "format",
                "--config",
                config,
                "--cluster-id",
                self.cluster_id,
                *users,
                project=self.project,
            )
        else:  # a broker needs only this file, which saves the start of a VM
            data.mkdir()
            (data / "meta.properties").write_text(
                f"version=1\ncluster.id={self.cluster_id}\nnode.id={i}\n"
            )

    def command(self, i):
        return java("kafka.Kafka", self._configure(i), heap_mb=768, project=self.project)

    def spawn(self, *ids):
        """Starts these brokers, or the whole cluster, without waiting. A new id adds a broker."""
        for i in ids or sorted({self.controller, *self.ids}):
            if i not in (CONTROLLER, *self.ids):
                self.ids.append(i)
            if not self.is_alive(i):
                command = self.command(i)
                with self.log(i).open("ab") as log:
                    self.processes[i] = subprocess.Popen(
                        command,
                        stdin=subprocess.DEVNULL,
                        stdout=log,
                        stderr=log,
                        start_new_session=True,
                    )

    def start(self, *ids):
        """Like spawn(), and waits until the metadata of each of these brokers lists them all."""
        self.spawn(*ids)
        ids = ids or self.ids
        waiting = []

        def describe_failure(i):
            return f"Broker {i} has not started:\n{self.log(i).read_text()[-3000:]}"

        def have_started():
            for i in ids:
                if not self.is_alive(i):
                    raise KafkaError(describe_failure(i))
            waiting[:] = [i for i in ids if not self._lists_brokers(i, ids)]
            return not waiting

        wait_until(
            have_started,
            START_S,
            lambda: describe_failure(waiting[0]),
            interval_s=0.25,
            factor=1,
            error=KafkaError,
        )

    def _lists_brokers(self, i, ids):
        try:
            with Connection(self.host_of(i), self.port(i), 2.0) as connection:
                return set(ids) <= set(connection.metadata([])["brokers"])
        except OSError:
            return False

    def is_alive(self, i):
        return i in self.processes and self.processes[i].poll() is None

    def kill(self, i, sig=signal.SIGKILL):
        """Sends a signal, and waits for the end unless the signal only stops or continues. With
        SIGTERM a broker first hands its partitions over."""
        self.processes[i].send_signal(sig)
        if sig not in (signal.SIGSTOP, signal.SIGCONT):
            self.processes[i].wait(START_S)

    def stop(self):
        for i in self.processes:
            self.kill(i)
        if self.is_temporary:
            shutil.rmtree(self.directory, ignore_errors=True)
