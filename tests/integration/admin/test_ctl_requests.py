"""How many requests rosterctl needs for many topics or shards."""

import json
import re

from tests.harness import groups, worker_api
from tests.harness.metrics import Metrics
from tests.harness.programs import OK, REJECTED, rosterctl


class Requests(worker_api.Case):
    def ctl(self, *args):
        """Returns the output, and the number of requests."""

        def count():
            return Metrics(self.cluster, 1)("roster_admin_requests_total")

        before = count()
        address = f"127.0.0.1:{self.cluster.admin_ports[1]}"
        done = rosterctl("-b", address, "--timeout", "150s", *args, timeout=400)
        self.assertEqual(done.returncode, OK, done)
        return done.stdout, count() - before

    def test_a_seek_lists_no_topic_whose_ancestors_it_includes(self):
        self.begin()
        topics = [f"t{i}" for i in range(30)]
        for topic in topics:
            self.cluster.create_topic(topic, 2)
        with groups.connect(self.cluster, 1) as client:
            client.commit("g", {(topic, 0): 1 for topic in topics})
        output, requests = self.ctl("group", "seek", "g", "--to", "0", "--force")
        self.assertEqual(len(re.findall("^g ", output, re.M)), 2 * len(topics))
        self.assertLess(requests, 10)

    def test_describe_lists_only_the_statuses_that_occur(self):
        self.begin(shards=1200)
        self.ctl("group", "seek", "g", "jobs/0", "--to", "1", "--execute")
        _, requests = self.ctl("group", "describe", "g")
        self.assertLess(requests, 14)
        self.ctl("group", "pause", "g", "--all")
        output, _ = self.ctl("group", "describe", "g", "-o", "json")
        self.assertEqual(
            json.loads(output)["statuses"], {f"jobs/{i}": "paused" for i in range(1200)}
        )

    def test_more_ends_than_fit_one_request(self):
        self.begin(shards=3000)
        self.ctl("shard", "end", "jobs", *(f"{i}={i}" for i in range(3000)))
        output, _ = self.ctl("shard", "list", "jobs", "-o", "json")
        self.assertEqual([row["end"] for row in json.loads(output)["shards"]], list(range(3000)))

    def test_the_ends_that_fit_one_request_fail_together(self):
        self.begin(shards=300)
        address = f"127.0.0.1:{self.cluster.admin_ports[1]}"
        done = rosterctl("-b", address, "shard", "end", "jobs", *(f"{i}=7" for i in range(301)))
        self.assertEqual(done.returncode, REJECTED, done)
        output, _ = self.ctl("shard", "list", "jobs", "-o", "json")
        self.assertEqual({row["end"] for row in json.loads(output)["shards"]}, {None})

    def test_the_export_of_a_group_without_offsets_is_empty(self):
        self.begin()
        self.ctl("group", "set", "g", "--max-shards", "1")
        self.assertEqual(self.ctl("group", "export", "g")[0], "")
