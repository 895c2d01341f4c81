"""Follows the README and docs/getting-started: their configuration, commands and workers.

First it runs the commands for a single node (alone.py). Then it starts three nodes with
install.md's configuration, and creates the topic with the printed lines for rosterctl and for
Kafka's tool. Two workers of each language share a group. Each group must share the partitions
and commit. It must go on when the leading node is killed. When one of the workers is killed, the
other one must get all partitions and go on from the last positions. On SIGTERM it must leave
the group and end. An offset that goes back
fails the run. The run takes about three minutes, in which the clients mostly wait for their
session timeouts. --clients selects languages.
"""

import pathlib
import shlex
import shutil
import subprocess
import time

import pytest

from tests.compatibility.clients import clients
from tests.compatibility.clients.readme import alone, examples, walkthrough
from tests.harness import consumers, groups, timing
from tests.harness.cluster import Cluster, ClusterError
from tests.harness.programs import ROOT, ROSTERCTL, ROSTERD, need
from tests.harness.timing import WaitTimeout, wait_until

pytestmark = pytest.mark.slow


TOPIC, PARTITIONS = "jobs", 12  # as in kafka.md
PAGES = [
    "README.md",
    *(f"docs/getting-started/{name}.md" for name in ("quickstart", "kafka")),
    "docs/operations/install.md",
]
BASE_PORT = 26000
WORKERS = 2
ROUNDS = 3  # offsets by which each partition must advance in each phase
SAMPLE_S = 0.5
GROUP_ID_NOT_FOUND = 69
JAVA_ON_SIGTERM = 143  # its exit status, after its shutdown hooks
TOPICS_TOOL = "org.apache.kafka.tools.TopicCommand"

# How long a phase may take. The session of a killed worker ends after 45 s at most.
JOINED_S, FAILOVER_S, EVICTED_S = 60, 100, 90


class ReadmeCluster(Cluster):
    """Nodes with install.md's configuration, on this machine's ports and with the tests' election
    timeout."""

    def __init__(self, readme, binary, base_port, directory):
        self.readme = readme
        super().__init__(3, binary, base_port, directory, workers_base=base_port + 35)

    def _configure(self, i):
        node = self.node_dir(i)
        node.mkdir(parents=True)
        make_secrets = examples.indented(self.readme, "(umask 077; head").splitlines()[0]
        subprocess.run(["sh", "-ec", make_secrets], cwd=node, check=True)
        if i > 1:  # the same on every node
            shutil.copy(self.node_dir(1) / "peer.secret", node / "peer.secret")
        peers = {rf"roster-{j}:9093": f"127.0.0.1:{port}" for j, port in self.peer_ports.items()}
        self.config(i).write_text(
            examples.replaced(
                examples.indented(self.readme, "node.id=1")
                + examples.indented(self.readme, "listeners=PLAINTEXT"),
                {
                    "^node.id=1": f"node.id={i}",
                    **peers,
                    "/etc/roster": str(node),
                    "//:9092": f"//127.0.0.1:{self.ports[i]}",
                    "roster-1:9092": f"127.0.0.1:{self.ports[i]}",
                    "=:9095": f"={self.workers(i)}",
                    "=:9094": f"=127.0.0.1:{self.ports[i] + 25}",
                },
            )
            + f"\ndata.dir={node}/data\nraft.election.timeout.ms={timing.ELECTION_MS}\n"
        )
        done = subprocess.run(
            [self.binary, "--config", str(self.config(i)), "--check-config"],
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )
        if done.returncode != 0:
            raise ClusterError(f"--check-config of install.md's configuration: {done.stdout}")

    def declare_topic(self, rosterctl):
        """Runs install.md's line for rosterctl, deletes the topic, and runs the line for Kafka's
        tool."""
        admin = {rf"roster-{i}\b": f"127.0.0.1:{port + 25}" for i, port in self.ports.items()}
        line = examples.replaced(
            examples.indented(
                self.readme, "rosterctl --bootstrap roster-1,roster-2,roster-3 topic create"
            ),
            admin,
        )
        command = [rosterctl, *shlex.split(line.splitlines()[0])[1:]]
        subprocess.run(command, check=True, timeout=60)
        subprocess.run(
            [*command[:3], "topic", "delete", "--execute", TOPIC], check=True, timeout=60
        )
        line = examples.replaced(
            examples.indented(self.readme, "kafka-topics.sh"),
            {"roster-1:9092": f"127.0.0.1:{self.ports[1]}"},
        )
        command = [*clients.KAFKA_TOOLS.command, TOPICS_TOOL, *shlex.split(line)[1:]]
        done = subprocess.run(
            command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=60
        )
        if f"Created topic {TOPIC}." not in done.stdout:
            raise ClusterError(f"{line.strip()}: {done.stdout}")


def described(client, name):
    """Returns (error, the description of a KIP-848 group)."""
    (row,) = client.describe(name)
    if row["error"] == GROUP_ID_NOT_FOUND:  # nobody has joined yet, and DescribeGroups says Dead
        return 0, {"state": "Dead", "members": []}
    return row["error"], row


class Group:
    """The workers of one language, and what the cluster says about them."""

    def __init__(self, language, coordinator):
        self.language, self.coordinator = language, coordinator
        self.offsets, self.base, self.owned = {}, {}, {}
        self.failure = None
        self.killed = set()
        self.workers = [self._start(number) for number in range(1, WORKERS + 1)]

    def log(self, number):
        return self.language.place / f"worker-{number}.log"

    def _start(self, number):
        with (
            open(self.log(number), "wb") as log,
            open(self.language.place / f"worker-{number}.work", "wb") as work,
        ):
            return subprocess.Popen(
                self.language.command,
                cwd=self.language.place,
                stdin=subprocess.DEVNULL,
                stdout=work,
                stderr=log,
            )

    def sample(self):
        """Looks at the group. Sets failure if it has done something wrong."""
        name = self.language.group
        error, offsets = self.coordinator.request(lambda client: client.fetch(name))
        error = error or self._describe(name)
        if error:
            self.failure = f"OffsetFetch or DescribeGroups: error {error}"
        back = {
            f"{where[1]}: {at} -> {offsets.get(where)}"
            for where, at in self.offsets.items()
            if offsets.get(where, -1) < at
        }
        if back:
            self.failure = f"offsets went back: {sorted(back)}"
        for number, worker in enumerate(self.workers, 1):
            if worker.poll() is not None and worker not in self.killed:
                output = self.log(number).read_text(errors="replace")
                self.failure = f"worker {number} ended with {worker.returncode}:\n{output[-2000:]}"
        self.offsets = offsets

    def _describe(self, name):
        if self.language.is_server_assigned:
            error, row = self.coordinator.request(lambda client: described(client, name))
            self.state = row["state"]
            self.owned = {m["member_id"]: m["assigned"] for m in row["members"]}
            return error
        error, self.state, _, members = self.coordinator.request(
            lambda client: client.describe_group(name)
        )
        self.owned = {m["member_id"]: groups.assigned(m["assignment"]) for m in members}
        return error

    def is_shared(self, workers):
        """Whether this many workers own all partitions, each worker has some, and no partition has
        two owners."""
        assignments = list(self.owned.values())
        return (
            self.state == "Stable"
            and len(assignments) == workers
            and all(assignments)
            and sum(map(len, assignments)) == len(set().union(*assignments)) == PARTITIONS
        )

    def begin_phase(self):
        """The fault begins. Progress that was under way does not count as going on."""
        self.sample()
        self.base = dict(self.offsets)

    def has_advanced(self):
        return len(self.offsets) == PARTITIONS and all(
            at >= self.base.get(where, 0) + ROUNDS * self.language.step
            for where, at in self.offsets.items()
        )

    def kill_worker(self):
        self.workers[0].kill()
        self.killed.add(self.workers[0])

    def stop(self):
        for worker in self.workers:
            worker.kill()
            worker.wait()


def phase(what, playing, workers, limit_s):
    """Waits until each group is shared and the offset of every partition has advanced."""
    for group in playing:
        group.begin_phase()
    waiting = list(playing)

    def sample_waiting():
        for group in list(waiting):
            group.sample()
            if group.failure:
                waiting.remove(group)
                group.failure = f"{what}: {group.failure}"
            elif group.is_shared(workers) and group.has_advanced():
                waiting.remove(group)
        return not waiting

    time.sleep(SAMPLE_S)
    try:
        wait_until(sample_waiting, limit_s, what, interval_s=SAMPLE_S)
    except WaitTimeout:
        for group in waiting:
            group.failure = (
                f"{what}: not within {limit_s} s: {group.state}, shares"
                f" {[len(assignment) for assignment in group.owned.values()]}, offsets"
                f" {sorted(group.offsets.values())} since"
                f" {sorted(group.base.values())}"
            )
    return [group for group in playing if not group.failure]


def wait_empty(group, deadline):
    def is_empty_or_failed():
        group.sample()
        return not group.owned or group.failure

    try:
        left_s = deadline - time.monotonic()
        wait_until(is_empty_or_failed, left_s, "it is still a member despite SIGTERM", factor=1)
    except WaitTimeout as timeout:
        group.failure = str(timeout)


def end_in_order(playing):
    """Checks that each last worker exits by itself on SIGTERM. A client says only once that
    it leaves, and a stall may lose that. So only the time shows it, and that is printed."""
    began = time.monotonic()
    for group in playing:
        group.workers[-1].terminate()
        group.killed.add(group.workers[-1])
    for group in playing:
        status = group.workers[-1].wait(JOINED_S * timing.TIMEOUT_FACTOR)
        if status not in (0, JAVA_ON_SIGTERM):
            group.failure = f"on SIGTERM it exited with {status}"
        if group.owned and not group.failure:
            wait_empty(group, deadline=began + EVICTED_S * timing.TIMEOUT_FACTOR)
    print(f"all groups were empty after {time.monotonic() - began:.0f} s")


def play(playing, cluster):
    """Returns the groups that have passed all phases."""
    playing = phase("two workers share the partitions and commit", playing, WORKERS, JOINED_S)
    leader = cluster.wait_leader()
    cluster.kill(leader)
    playing = phase("they go on when the leader is killed", playing, WORKERS, FAILOVER_S)
    cluster.restart(leader)
    for group in playing:
        group.kill_worker()
    return phase(
        "one is killed, the other owns everything and goes on", playing, WORKERS - 1, EVICTED_S
    )


@pytest.fixture
def readme():
    return "\n".join((ROOT / page).read_text() for page in PAGES)


def test_single_node(readme):
    alone.follow(readme, ROOT, pathlib.Path(ROSTERD), pathlib.Path(ROSTERCTL))


def test_security_guide():
    examples.install([])
    need("curl", "jq", "kcat", "openssl")
    walkthrough.follow(ROOT, pathlib.Path(ROSTERD), pathlib.Path(ROSTERCTL))


def test_workers_on_a_cluster(readme, pytestconfig):
    known = {language.name: language for language in examples.LANGUAGES}
    wanted = [known[name] for name in pytestconfig.option.clients or known]
    examples.install(wanted)
    print(f"Programs, their output and the nodes' logs: {examples.PLACE}")
    directory = examples.PLACE / "cluster"
    shutil.rmtree(directory, ignore_errors=True)
    cluster = ReadmeCluster(readme, ROSTERD, BASE_PORT, directory)
    for language in wanted:
        examples.make(language, readme, cluster, pathlib.Path(ROSTERCTL))
    playing = []
    with cluster, groups.Coordinator(cluster, kind=consumers.Client) as coordinator:
        cluster.declare_topic(ROSTERCTL)
        try:
            for language in wanted:
                playing.append(Group(language, coordinator))
            end_in_order(play(playing, cluster))
        finally:
            for group in playing:
                group.stop()
    failures = [f"{group.language.name}: {group.failure}" for group in playing if group.failure]
    assert not failures, "\n".join(failures)
