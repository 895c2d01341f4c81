"""The back-off of shards whose owners crash, as operators see and control it."""

import time

from tests.harness import http_api, worker_api

YOUNG_MARGIN_S = 10  # LIMIT_CRASH_YOUNG_MARGIN_MS


class CrashBackoff(worker_api.Case):
    def admin(self, method, route, body=None):
        response = http_api.send(self.cluster.admin_ports[1], method, f"/v1/groups/g/{route}", body)
        self.assertLess(response.status, 300, response)
        return response

    def crash(self, times, shards=1):
        for _ in range(times):
            one = worker_api.Member(self.cluster)
            self.settle([one], [shards])
            worker_api.call(self.cluster, "DELETE", f"{one.path}?cause=crash")

    def wait_reported(self, shards):
        def reported():
            return [
                shard
                for finding in self.admin("GET", "health").json["findings"]
                if finding["code"] == "backing_off"
                for shard in finding["shards"]
            ]

        self.wait(lambda: reported() == shards, 20, f"the crashing shards are not {shards}")

    def test_the_crash_loop_of_a_single_worker_is_reported_until_a_resume(self):
        self.begin(shards=1, settings={"health.threshold.ms": 1200})
        self.crash(2)
        self.wait_reported(["jobs/0"])
        self.admin("POST", "resume", {"shards": ["jobs/0"]})
        self.settle([worker_api.Member(self.cluster)], [1])
        self.wait_reported([])

    def test_only_the_shard_with_the_most_strikes_is_listed(self):
        self.begin(
            shards=3, settings={"health.threshold.ms": 1200, "group.shard.backoff.max.ms": 100}
        )
        self.admin("PATCH", "settings", {"crash_backoff": True})
        self.admin("POST", "pause", {"shards": ["jobs/0", "jobs/1"]})
        self.crash(1)
        self.admin("POST", "resume", {"shards": ["jobs/0", "jobs/1"]})
        self.crash(2, shards=3)
        self.wait_reported(["jobs/2"])

    def test_the_finding_ends_when_an_owner_survives(self):
        def has_ended():
            survivor.send_heartbeat()
            return self.admin("GET", "health").json["health"] == "healthy"

        self.begin(
            shards=1, settings={"health.threshold.ms": 2400, "group.shard.backoff.max.ms": 100}
        )
        self.crash(2)
        self.wait_reported(["jobs/0"])
        survivor = worker_api.Member(self.cluster)
        self.wait(has_ended, 30, "it lasts as long as the strikes")

    def test_the_shard_of_a_bad_worker_runs_elsewhere_and_the_worker_is_named(self):
        def has_run_long():
            healthy.send_heartbeat()
            return time.monotonic() > started + YOUNG_MARGIN_S + 2

        def names_the_worker():
            healthy.send_heartbeat()
            return "were all on bad" in str(self.admin("GET", "health").json["findings"])

        self.begin(shards=2, settings={"health.threshold.ms": 60_000})
        healthy = worker_api.Member(self.cluster, name="healthy")
        self.settle([healthy], [2])
        started = time.monotonic()
        self.wait(has_run_long, 60, "the clock stands still")
        for _ in range(2):
            bad = worker_api.Member(self.cluster, name="bad")
            self.settle([healthy, bad], [1, 1])
            worker_api.call(self.cluster, "DELETE", f"{bad.path}?cause=crash")
        self.settle([healthy, worker_api.Member(self.cluster, name="bad")], [2, 0])
        self.assertEqual(len(healthy.shards), 2)
        self.wait(names_the_worker, 30, "the doctor does not name the worker")

    def test_the_owner_that_took_over_is_not_named(self):
        def findings():
            survivor.send_heartbeat()
            found = self.admin("GET", "health").json["findings"]
            return [finding for finding in found if finding["code"] == "backing_off"]

        self.begin(shards=1, settings={"health.threshold.ms": 60_000})
        self.crash(2)
        survivor = worker_api.Member(self.cluster, name="survivor")
        self.settle([survivor], [1])
        self.wait(findings, 30, "no finding")
        self.assertEqual(findings()[0]["members"], [])

    def test_a_group_can_switch_it_off(self):
        self.begin(shards=1)
        self.admin("PATCH", "settings", {"crash_backoff": False})
        self.crash(6)
