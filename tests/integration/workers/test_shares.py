"""A team that fills a shared table does not keep another team out of it.

Each team has its own address. tests/scenarios/limits/claim.txt shows how a group gets a user.
"""

import contextlib
import signal

from tests.harness import worker_api
from tests.harness.metrics import Metrics
from tests.integration.workers import test_health

OTHER_TEAM = "127.0.0.2"


class Shares(test_health.Case):
    def join(self, group, topic="jobs", source="127.0.0.1"):
        member = worker_api.Member(self.cluster, group, topics=[topic])
        request = worker_api.Held(self.port, "PUT", member.path, member.body(wait_ms=0), source)
        with contextlib.closing(request):
            member.take(request.read_response().json)
        return member

    def usage(self, limit):
        metrics = Metrics(self.cluster, 1)
        return metrics("roster_limit_used", limit=limit) / metrics("roster_limit_max", limit=limit)

    def test_a_failing_shard_moves_while_another_team_has_20000(self):
        self.watch(shards=1000)
        for member in [self.join(f"a{i}") for i in range(20)]:
            self.settle([member], [1000])
            member.report_failures()

        self.cluster.create_topic("one", 1)
        broken = self.join("b", "one", OTHER_TEAM)
        self.settle([broken], [1])
        healthy = self.join("b", "one", OTHER_TEAM)

        def has_moved():
            broken.report_failures()
            healthy.send_heartbeat()
            return healthy.shards

        self.wait(has_moved, 10, "the failing shard stays")
        self.assertEqual(self.usage("failing_shards"), 1)

    def test_a_group_is_monitored_while_another_team_has_many_smaller_ones(self):
        self.watch(shards=2, settings={"health.max.shards": 10})
        for i in range(6):
            self.join(f"a{i}")
        self.wait(lambda: "not_monitored" in self.findings("a5"), 10, "the table is not full")

        self.cluster.create_topic("five", 5)
        member = self.join("b", "five", OTHER_TEAM)

        def failing():
            member.report_failures()
            return self.findings("b").get("failing", {}).get("count")

        self.wait(lambda: failing() == 5, 10, "not all shards are monitored")
        self.assertNotIn("not_monitored", self.findings("b"))
        self.assertEqual(self.usage("health.max.shards"), 1)

    def test_a_group_has_series_while_another_team_has_many_unhealthy_ones(self):
        self.watch(shards=1, settings={"metrics.max.groups": 4, "metrics.max.partitions": 2})
        members = [self.join(f"a{i}") for i in range(5)] + [self.join("b", source=OTHER_TEAM)]
        for member in members:
            self.settle([member], [1])
            epoch = member.shards["jobs/0"]["owner_epoch"]
            member.send_heartbeat(offsets={"jobs/0": {"owner_epoch": epoch, "offset": 1}})
            member.report_failures()
            self.wait(lambda: "failing" in self.findings(member.group), 10, "it does not fail")

        metrics = Metrics(self.cluster, 1)
        self.assertEqual(set(metrics.by("roster_group_finding", "group")), {"a0", "a1", "a2", "b"})
        self.assertEqual(set(metrics.by("roster_partition_committed_offset", "group")), {"a0", "b"})
        self.assertEqual(self.usage("metrics.max.groups"), 1)

    def test_a_scrape_is_served_while_another_client_has_too_many(self):
        def is_limit_reached():
            self.cluster.kill(1, signal.SIGSTOP)  # so that the requests arrive together
            scrapes = [
                worker_api.Held(self.cluster.admin_ports[1], "GET", "/metrics", source=source)
                for source in ["127.0.0.1"] * 5 + [OTHER_TEAM]
            ]
            self.cluster.kill(1, signal.SIGCONT)
            statuses = [scrape.read_response().status for scrape in scrapes]
            for scrape in scrapes:
                scrape.close()
            self.assertEqual(statuses[-1], 200)
            return 503 in statuses

        self.begin()
        self.wait(is_limit_reached, 10, "no scrape is rejected")
