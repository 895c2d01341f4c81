"""Replaces the members of the group "g" as a Kubernetes Deployment does, and counts the moves of
the shards of "jobs".

A pod is made from a Rollout, and reports its shards to Rollout.assigned(). It has is_ready(),
step(), begin_drain(), is_drained() and stop()."""

import collections
import math

from tests.harness import http_api, worker_api
from tests.harness.timing import wait_until

# maxSurge and maxUnavailable, in percent.
STRATEGIES = {"default": (25, 25), "surge": (10, 0), "unavailable": (0, 10), "blue-green": (100, 0)}


class Rollout:
    """A Deployment of [replicas] pods of the class [kind], which share [shards] shards."""

    def __init__(self, cluster, kind, replicas, shards):
        self.cluster, self.kind, self.replicas, self.shards = cluster, kind, replicas, shards
        self.owners = dict.fromkeys(range(shards))  # partition: the pod that had it last
        self.moves = collections.Counter()  # partition: how often its owner has changed
        self.pods = []
        self.draining = []  # these are also in self.pods

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for pod in self.pods:
            pod.stop()

    def assigned(self, pod, partitions):
        for partition in partitions:
            has_moved = self.owners[partition] is not pod
            self.moves[partition] += 1 if has_moved else 0  # run() also reports zeros
            self.owners[partition] = pod

    def admin(self, method, path="", body=None):
        """Sends a request about the group to the leader's admin port. It must succeed."""
        port = self.cluster.admin_ports[self.cluster.wait_leader()]
        response = http_api.send(port, method, f"/v1/groups/g{path}", body)
        assert response.status < 300, response
        return response

    def stop(self, pod):
        self.pods.remove(pod)
        pod.stop()

    def is_stable(self):
        return (
            all(pod.is_ready() for pod in self.pods)
            and self.admin("GET", "?limit=1").json["state"] == "Stable"
            and set(self.owners.values()) <= set(self.pods)
        )

    def is_even(self):
        counts = collections.Counter(list(self.owners.values()))
        return counts == dict.fromkeys(self.pods, self.shards // self.replicas)

    def settle(self, condition=lambda: True):
        """Runs the pods, and stops those that are drained, until the group is stable and
        condition() holds."""

        def step():
            for pod in self.pods:
                pod.step()
            drained = [pod for pod in self.draining if pod.is_drained()]
            for pod in drained:
                self.draining.remove(pod)
                self.stop(pod)
            return self.is_stable() and condition()

        wait_until(step, 30, lambda: f"the group does not settle: {self.admin('GET')}")

    def _retire(self, pod, drains):
        if drains:
            self.draining.append(pod)
            pod.begin_drain()
        else:
            self.stop(pod)

    def run(self, strategy, drains=True):
        """Starts the pods, and replaces them all. Returns {n: how many shards moved n times}.
        With [drains], old pods drain before they stop, and the group has a rebalance delay."""
        # Kubernetes rounds maxSurge up, and maxUnavailable down.
        surge, unavailable = STRATEGIES[strategy]
        max_pods = self.replicas + math.ceil(self.replicas * surge / 100)
        min_pods = self.replicas - math.floor(self.replicas * unavailable / 100)

        for _ in range(self.replicas):
            self.pods.append(self.kind(self))
        self.settle(self.is_even)
        self.moves.clear()
        if drains:
            self.admin("PATCH", "/settings", {"rebalance_delay_ms": 3_600_000})

        old_pods = list(self.pods)
        new_count = 0
        while old_pods or new_count < self.replicas:
            while old_pods and len(old_pods) + new_count > min_pods:
                oldest = old_pods.pop(0)
                self._retire(oldest, drains)
            self.settle()
            while new_count < self.replicas and len(old_pods) + new_count < max_pods:
                self.pods.append(self.kind(self))
                new_count += 1
            self.settle()
        self.settle(self.is_even)
        return dict(collections.Counter(self.moves.values()))


class WorkerPod:
    """A pod that is a member through the worker API."""

    def __init__(self, rollout):
        self.rollout = rollout
        self.member = worker_api.Member(rollout.cluster)
        self.response = {}  # to the last heartbeat

    def is_ready(self):
        return self.member.version > 0

    def step(self):
        self.response = self.member.send_heartbeat()
        partitions = [int(name.removeprefix("jobs/")) for name in self.member.shards]
        self.rollout.assigned(self, partitions)

    def begin_drain(self):
        self.member.about["draining"] = True

    def is_drained(self):
        return self.response.get("drained", False)

    def stop(self):
        self.member.leave()
