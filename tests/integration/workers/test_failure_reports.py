"""Failing work, crashes and duplicate names, as workers and operators see them.

Tests the limits LIMIT_FAILURE_ERROR_BYTES and LIMIT_PROCESS_BYTES.
"""

import signal

from tests.harness import http_api, worker_api
from tests.harness.metrics import Metrics
from tests.harness.programs import rosterctl


def failures(member, count, error="not found"):
    return {
        shard: {"owner_epoch": at["owner_epoch"], "count": count, "last_error": error}
        for shard, at in member.shards.items()
    }


class FailureReports(worker_api.Case):
    def show(self, command):
        return rosterctl(
            "-b", f"127.0.0.1:{self.cluster.admin_ports[1]}", "group", command, "g"
        ).stdout

    def last_error(self):
        (owner,) = http_api.get(self.cluster, 1, "/v1/groups/g/ownerships").json["ownerships"]
        return owner.get("last_error")

    def test_an_operator_sees_the_last_error(self):
        one = worker_api.Member(self.begin(shards=1), process="web-1:42")
        self.settle([one], [1])
        one.send_heartbeat(
            failures={"jobs/0": {"owner_epoch": 1, "count": 1, "last_error": "stale"}}
        )
        self.assertIsNone(self.last_error())
        for sent, kept in (("x" * 512, 512), ("x" * 513, 512), ("x" * 511 + "é", 511)):
            one.send_heartbeat(failures=failures(one, 1, sent))
            self.assertEqual(self.last_error(), "x" * kept)
        one.send_heartbeat(failures=failures(one, 2))
        self.assertRegex(self.show("describe"), r" web-1:42 .*\n\n.*ERROR\njobs/0 +1 +not found\n")
        self.wait(
            lambda: Metrics(self.cluster, 1).by("roster_group_failing_shards", "group") == {"g": 1},
            5,
            "the metric does not count the shard",
        )
        one.send_heartbeat(failures=failures(one, 0))
        self.assertIsNone(self.last_error())
        self.assert_rejected(one.send(failures=failures(one, -1)), 400, "failures")
        other = worker_api.Member(self.cluster)
        self.assert_rejected(other.send(process="x" * 256), 400, "process")
        other.send_heartbeat(process="x" * 255)

    def test_failing_work_moves_after_its_release(self):
        one = worker_api.Member(self.begin(shards=1), process="bad:1")
        other = worker_api.Member(self.cluster, process="good:2")
        self.settle([one, other], [1, 0])
        one.take(one.hold(failures=failures(one, 3)).read_response().json)
        other.send_heartbeat()
        self.assertEqual((list(one.release), other.shards), (["jobs/0"], {}))
        self.settle([one, other], [0, 1])
        self.assertRegex(self.show("history"), r"(?s) failure +bad:1 .*jobs/0 +bad:1 +good:2\n")

    def test_crashes_and_kills_are_causes(self):
        self.begin(shards=1)
        for cause, metric in ("crash", "crashed"), ("watchdog", "killed"):
            one = worker_api.Member(self.cluster, process="web-1:42")
            self.settle([one], [1])
            for given, status in ("other", 400), (cause, 204), (cause, 204):
                response = worker_api.call(self.cluster, "DELETE", f"{one.path}?cause={given}")
                self.assertEqual(response.status, status)
            self.assertRegex(self.show("history"), rf" {cause} +web-1:42 .* 1->0 ")
            scraped = Metrics(self.cluster, 1)
            self.assertEqual(scraped(f"roster_workers_{metric}_total"), 1)
            self.assertEqual(
                scraped.by("roster_rebalances_total", "protocol", "cause")[f"consumer {cause}"], 1
            )

    def test_a_rejoin_does_not_fence_the_holder_of_the_name(self):
        holder = worker_api.Member(self.begin(shards=1), name="n", process="b:1")
        self.settle([holder], [1])
        here = holder.send_heartbeat(version=0)["cluster"]
        former = worker_api.Member(
            self.cluster, name="n", process="a:1", rejoin=True, former_cluster=here
        )
        for fields, status, error in (
            ({}, 410, "FENCED_INSTANCE_ID"),
            ({"process": "b:1"}, 409, "UNRELEASED_INSTANCE_ID"),
            ({"process": "b:1", "version": 1}, 410, "UNKNOWN_MEMBER_ID"),
        ):
            response = former.send(**fields)
            self.assertEqual((response.status, response.json.get("error")), (status, error))
        holder.send_heartbeat(version=0, rejoin=True)
        # A fenced member does not hold the name, although it still owns its shard.
        last = worker_api.Member(self.cluster, name="n")
        last.send_heartbeat()
        last.leave()
        former.send_heartbeat()

    def test_a_replaced_worker_is_notified_by_any_leader(self):
        def assert_fenced(response):
            self.assertEqual(
                (response.status, response.json.get("error")), (410, "FENCED_INSTANCE_ID")
            )

        self.begin(3, shards=1)
        owner, idle, last = (worker_api.Member(self.cluster, name="n") for _ in range(3))
        self.settle([owner], [1])
        idle.send_heartbeat()
        last.send_heartbeat()
        self.cluster.kill(self.cluster.wait_leader(), signal.SIGKILL)
        for replaced in owner, idle:
            assert_fenced(replaced.send(name=None))
            assert_fenced(replaced.send(version=0))
            replaced.leave()
            assert_fenced(replaced.send())
        self.settle([last], [1])
