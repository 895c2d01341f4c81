"""Replaces the members of the group "g" as a Kubernetes Deployment does, and counts the moves of
the shards of "jobs".

A pod is made from a Rollout, and reports its shards to Rollout.assigned(). It has is_ready(),
step(), begin_drain(), is_drained() and stop()."""

import collections

from tests.harness import http_api, worker_api
from tests.harness.timing import wait_until

# maxSurge and maxUnavailable, in percent.
STRATEGIES = {"default": (25, 25), "surge": (10, 0), "unavailable": (0, 10), "blue-green": (100, 0)}


class Rollout:
    def __init__(self, cluster, kind, replicas, shards):
        self.cluster, self.kind, self.replicas, self.shards = cluster, kind, replicas, shards
        self.owners, self.moves = dict.fromkeys(range(shards)), collections.Counter()
        self.pods, self.draining = [], []

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for pod in self.pods:
            pod.stop()

    def assigned(self, pod, partitions):
        for partition in partitions:
            self.moves[partition] += self.owners[partition] is not pod
            self.owners[partition] = pod

    def admin(self, method, path="", body=None):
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

    def run(self, strategy, drains=True):
        """Returns {moves: shards that moved so often}. [drains] also sets a rebalance delay."""
        surge, unavailable = STRATEGIES[strategy]
        most = self.replicas - self.replicas * surge // -100
        fewest = self.replicas - self.replicas * unavailable // 100
        self.pods += (self.kind(self) for _ in range(self.replicas))
        self.settle(self.is_even)
        self.moves.clear()
        if drains:
            self.admin("PUT", "/settings", {"rebalance_delay_ms": 3_600_000})
        old, new = list(self.pods), 0
        while old or new < self.replicas:
            while old and len(old) + new > fewest:
                if drains:
                    self.draining.append(old.pop(0))
                    self.draining[-1].begin_drain()
                else:
                    self.stop(old.pop(0))
            self.settle()
            while new < self.replicas and len(old) + new < most:
                self.pods.append(self.kind(self))
                new += 1
            self.settle()
        self.settle(self.is_even)
        return dict(collections.Counter(self.moves.values()))


class WorkerPod:
    def __init__(self, rollout):
        self.rollout, self.member, self.response = rollout, worker_api.Member(rollout.cluster), {}

    def is_ready(self):
        return self.member.version > 0

    def step(self):
        self.response = self.member.send_heartbeat()
        self.rollout.assigned(self, (int(name.split("/")[1]) for name in self.member.shards))

    def begin_drain(self):
        self.member.about["draining"] = True

    def is_drained(self):
        return self.response.get("drained", False)

    def stop(self):
        self.member.leave()
