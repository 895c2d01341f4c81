"""Rolling deploys with a rebalance delay and drains (docs/guides/deploys.md)."""

import itertools
import os
import subprocess

from tests.harness import consumers, groups, http_api, rollout, worker_api
from tests.harness.programs import ROOT

HOOK = (ROOT / "deploy/examples/consumers.yaml").read_text().partition("- |\n")[2]
HOSTS = (f"127.0.0.{n}" for n in itertools.count(2))


class KafkaPod:
    """A consumer in a thread, with its own address and the example's preStop hook."""

    def __init__(self, deploy):
        self.deploy, self.host, self.hook = deploy, next(HOSTS), None

    def connect(self):
        return consumers.Client("127.0.0.1", self.deploy.cluster.ports[1], source=self.host)

    def assigned(self, _, partitions):
        self.deploy.assigned(self, (number for _, number in partitions))

    def step(self):
        assert self.thread.is_alive()

    def begin_drain(self):
        url = f"http://127.0.0.1:{self.deploy.cluster.workers_ports[1]}/v1/groups/g/drain"
        login = {"ROSTER_CA_FILE": os.devnull, "ROSTER_TOKEN_FILE": os.devnull}
        self.hook = subprocess.Popen(
            ["sh", "-c", HOOK], env={**os.environ, **login, "DRAIN_URL": url, "POD_IP": self.host}
        )

    def is_drained(self):
        assert self.hook.poll() in (None, 0)
        return self.hook.returncode == 0


class ConsumerPod(KafkaPod):
    def __init__(self, deploy):
        super().__init__(deploy)
        coordinator = groups.Coordinator(deploy.cluster, kind=lambda *_: self.connect())
        self.member = consumers.Member(
            deploy.cluster,
            "g",
            "pod",
            connect=coordinator,
            rebalance_ms=600_000,
            on_assigned=self.assigned,
        )
        self.thread = consumers.Runner(self.member)
        self.thread.start()

    def is_ready(self):
        return self.member.is_reported()

    def stop(self):
        self.thread.stop()
        self.member.leave()


class ClassicMember(groups.Member):
    def __init__(self, pod):
        super().__init__(pod.deploy.cluster, "g", "pod", session_ms=600_000, rebalance_ms=600_000)
        self.pod = pod

    def open(self, node=None):
        self.client = self.pod.connect()

    def sync_end(self):
        error = super().sync_end()
        self.pod.assigned(self, self.owned if error == 0 else ())
        return error


class ClassicPod(KafkaPod):
    def __init__(self, deploy):
        super().__init__(deploy)
        partitions = [("jobs", number) for number in range(deploy.shards)]
        self.thread = groups.Worker(ClassicMember(self), partitions, every_s=0.2)
        self.thread.start()

    def is_ready(self):
        return self.thread.is_settled

    def stop(self):
        self.thread.stop(leave=True)


class Deploys(worker_api.Case):
    def assert_one_move(self, kind, replicas, shards, strategy):
        cluster = self.begin(1, {"group.consumer.assignment.interval.ms": 0}, shards)
        with rollout.Rollout(cluster, kind, replicas, shards) as deploy:
            self.assertEqual(deploy.run(strategy), {1: shards}, strategy)

    def test_workers_with_the_default_strategy(self):
        self.assert_one_move(rollout.WorkerPod, 20, 2000, "default")

    def test_workers_that_start_first(self):
        self.assert_one_move(rollout.WorkerPod, 10, 200, "surge")

    def test_workers_that_stop_first(self):
        self.assert_one_move(rollout.WorkerPod, 10, 200, "unavailable")

    def test_workers_blue_green(self):
        self.assert_one_move(rollout.WorkerPod, 10, 200, "blue-green")

    def test_consumers_with_the_hook(self):
        self.assert_one_move(ConsumerPod, 10, 100, "default")

    def test_classic_consumers_with_the_hook(self):
        self.assert_one_move(ClassicPod, 10, 100, "default")


class Members(worker_api.Case):
    def admin(self, method, path="", body=None):
        response = http_api.send(self.cluster.admin_ports[1], method, f"/v1/groups/g{path}", body)
        self.assertLess(response.status, 300, response)
        return response.json

    def roles(self):
        return [member["role"] for member in self.admin("GET")["members"]]

    def test_roles_survive_a_restart_and_a_spare_replaces_a_leaving_worker(self):
        cluster = self.begin()
        members = [worker_api.Member(cluster, capacity=capacity) for capacity in (1, 1, 0, 1)]
        self.settle(members[:3], [2, 2, 0])
        self.admin("PATCH", "/settings", {"rebalance_delay_ms": 3_600_000})
        self.settle(members, [2, 2, 0, 0])
        self.assertTrue(members[2].send_heartbeat(draining=True)["drained"])
        cluster.kill(1)
        cluster.restart(1)
        cluster.wait_leader()
        self.settle(members, [2, 2, 0, 0])
        self.assertEqual(self.roles(), ["active", "active", "drained", "spare"])
        shards = set(members[0].shards)
        members[0].about["leaving"] = True
        self.wait(
            lambda: self.settle(members, [0, 2, 0, 2]) or set(members[3].shards) == shards,
            10,
            "the spare does not inherit",
        )

    def test_shards_count_towards_the_limit_until_they_are_released(self):
        member = worker_api.Member(self.begin())
        self.admin("PATCH", "/settings", {"max_shards": 2})
        self.settle([member], [2])
        other = worker_api.Member(self.cluster, capacity=0)
        other.send_heartbeat()
        self.admin("PUT", f"/pins/{min(member.shards)}", {"member": other.id})
        self.wait(lambda: member.send_heartbeat().get("release"), 10, "nothing is revoked")
        member.send_heartbeat(released={})
        self.assertEqual(len(member.shards), 1)
        self.settle([member, other], [2, 1])
