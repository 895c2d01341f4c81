"""Counts the moves per shard in rolling deploys on three nodes, without and with delay and drain.

    deploys [--only workers|classic|consumer] ROSTERD

workers            20 workers and 2,000 shards, with each strategy of a Deployment
classic, consumer  ten Java consumers of that protocol and 100 partitions. They share a JVM and thus
                   an address, so they are drained by rack instead of by host

Exits with 1 unless each shard moves exactly once with delay and drain.
"""

import argparse
import contextlib
import os
import pathlib
import subprocess
import sys
import threading

from tests.harness import brokers, rollout
from tests.harness.cluster import Cluster

HERE = pathlib.Path(__file__).resolve().parent


PORT = int(os.environ.get("ROSTER_LOAD_PORT", "24800"))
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


def measure(rosterd, members, strategy, drains):
    """Returns the mean and the maximum of the moves per shard."""
    replicas, shards = (20, 2000) if members == "workers" else (10, 100)
    with contextlib.ExitStack() as stack:
        cluster = stack.enter_context(
            Cluster(
                3, rosterd, PORT, settings=SETTINGS, admin_base=PORT + 20, workers_base=PORT + 30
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


def main():
    parts = {"workers": rollout.STRATEGIES, "classic": ["default"], "consumer": ["default"]}
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("--only", choices=parts)
    parser.add_argument("rosterd")
    arguments = parser.parse_args()
    print("members   strategy     moves (most)  with delay and drain")
    has_failed = False
    for members in [arguments.only] if arguments.only else parts:
        for strategy in parts[members]:
            plain, drained = (
                measure(arguments.rosterd, members, strategy, drains) for drains in (False, True)
            )
            print(
                f"{members:10}{strategy:13}{plain[0]:.2f} ({plain[1]:2})     "
                f"{drained[0]:.2f} ({drained[1]})",
                flush=True,
            )
            has_failed |= drained != (1, 1)
    sys.exit(has_failed)


if __name__ == "__main__":
    main()
