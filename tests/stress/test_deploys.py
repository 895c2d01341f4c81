"""Counts the moves per shard in rolling deploys on three nodes, without and with delay and drain.

workers            20 workers and 2,000 shards, with each strategy of a Deployment
classic, consumer  ten Java consumers of that protocol and 100 partitions. They share a JVM and thus
                   an address, so they are drained by rack instead of by host

Each shard must move exactly once with delay and drain.
"""

import contextlib
import pathlib
import subprocess
import threading

import pytest

from tests.harness import brokers, rollout
from tests.harness.cluster import Cluster
from tests.harness.programs import ROSTERD
from tests.harness.timing import IS_FULL

pytestmark = pytest.mark.slow

HERE = pathlib.Path(__file__).resolve().parent


PORT = 24800
SETTINGS = {
    "group.max.rebalances.per.minute": 0,
    "group.consumer.heartbeat.interval.ms": 500,
    "group.consumer.min.heartbeat.interval.ms": 500,
    "raft.election.timeout.ms": 1500,
}


class Jvm(subprocess.Popen):
    """Runs java/Consumers.java. Calling it makes a pod."""

    def __init__(self, cluster, protocol):
        brokers.install()
        command = brokers.java(
            HERE / "java/Consumers.java", cluster.bootstrap(), protocol, level="error"
        )
        super().__init__(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.pods = []
        self.reader = threading.Thread(target=self.read)
        self.reader.start()

    def __exit__(self, *error):
        self.kill()
        self.reader.join()
        super().__exit__(*error)

    def __call__(self, deploy):
        self.pods.append(JavaPod(self, deploy, str(len(self.pods))))
        self.toggle(self.pods[-1])
        return self.pods[-1]

    def toggle(self, pod):
        print(pod.name, file=self.stdin, flush=True)

    def read(self):
        for line in self.stdout:
            number, *partitions = map(int, line.split())
            pod = self.pods[number]
            pod.deploy.assigned(pod, partitions)
            pod.has_joined = True


class JavaPod:
    def __init__(self, jvm, deploy, name):
        self.jvm, self.deploy, self.name, self.has_joined = jvm, deploy, name, False

    def is_ready(self):
        return self.has_joined

    def step(self):
        assert self.jvm.poll() is None

    def begin_drain(self):
        return self.deploy.admin("POST", "/drain", {"rack": self.name, "wait_for_spare": True})

    def is_drained(self):
        return self.begin_drain().status == 200

    def stop(self):
        self.jvm.toggle(self)


def measure(members, strategy, drains):
    """Returns the mean and the maximum of the moves per shard."""
    replicas, shards = (20, 2000) if members == "workers" else (10, 100)
    with contextlib.ExitStack() as stack:
        cluster = stack.enter_context(
            Cluster(
                3, ROSTERD, PORT, settings=SETTINGS, admin_base=PORT + 20, workers_base=PORT + 30
            )
        )
        cluster.create_topic("jobs", shards)
        kind = (
            rollout.WorkerPod
            if members == "workers"
            else stack.enter_context(Jvm(cluster, members))
        )
        counts = rollout.Rollout(cluster, kind, replicas, shards).run(strategy, drains)
    return sum(moves * count for moves, count in counts.items()) / shards, max(counts)


@pytest.mark.parametrize(
    "members, strategy",
    [
        *(("workers", strategy) for strategy in rollout.STRATEGIES),
        ("classic", "default"),
        ("consumer", "default"),
    ],
)
def test_each_shard_moves_once(members, strategy):
    if IS_FULL:
        mean, most = measure(members, strategy, drains=False)
        print(f"moves per shard without delay and drain: mean {mean:.2f}, max {most}")
    assert measure(members, strategy, drains=True) == (1, 1)
