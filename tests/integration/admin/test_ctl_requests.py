"""How many requests rosterctl needs for many topics or shards."""

import json
import re

from tests.harness import groups, http_api, worker_api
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

    def test_a_filter_with_a_topic_needs_one_page(self):
        self.begin()
        topics = [f"t{i}" for i in range(6)]
        for topic in topics:
            self.cluster.create_topic(topic, 2)
        with groups.connect(self.cluster, 1) as client:
            client.commit("g", {(topic, 1): 7 for topic in topics})
        page = http_api.get(self.cluster, 1, "/v1/groups/g/offsets?shard=t4/1&limit=1").json
        self.assertEqual([row["topic"] for row in page["offsets"]], ["t4"])
        self.assertIsNone(page.get("next"))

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

    def test_a_few_shards_are_looked_up_by_name(self):
        """Each list has 16 pages."""
        self.begin()
        file = self.cluster.directory / "file"
        lines = [f"s{i}" for i in range(8000)] + ["child s0", "grandchild child"]
        file.write_text("\n".join(lines))
        self.ctl("shard", "sync-stream", "st", "cat", file)
        self.ctl("shard", "create", "bots", *(f"s{i}" for i in range(8000)))
        member = worker_api.Member(self.cluster, topics=["bots"])
        self.ctl("group", "set", "g", "--max-shards", "3")
        self.settle([member], [3])
        first, *others = sorted(member.shards, key=lambda shard: int(shard.removeprefix("bots/s")))
        row = {"topic": "bots", "name": "s7999", "offset": 0}
        file.write_text(json.dumps({"offsets": [row], "at_start": [row | {"name": "s7998"}]}))

        for line, expected in (
            ("group seek g bots/s7999 --to 5 --execute", "The offsets are set"),
            ("group seek g bots/s7999 bots/s7998 --to 0", "s7998"),
            ("group seek g st/grandchild --to earliest --force", "first:\n  st/s0\n  st/child\n"),
            ("group seek g st/s7 --to 2020-01-01T00:00Z --force", "2020-01-01"),
            (f"group seek g {first} --to 0 --remove-owner", f"also loses {', '.join(others)}."),
            (f"group import g {file} --skip-retired", "s7999"),
            ("shard delete bots s1 nobody", "bots/nobody: unknown"),
            ("shard merge bots s7001=1 s7002=1 --children both", ""),
        ):
            with self.subTest(line):
                output, requests = self.ctl(*line.split())
                self.assertIn(expected, output)
                self.assertLess(requests, 16)

    def test_ancestors_beyond_the_lookups_come_from_the_list(self):
        """SHARD_FILTER_MAX includes the sought shard."""
        self.begin()
        file = self.cluster.directory / "file"
        file.write_text("s0\n" + "".join(f"s{i + 1} s{i}\n" for i in range(32)))
        self.ctl("shard", "sync-stream", "st", "cat", file)
        for count in 31, 32:
            output, _ = self.ctl("group", "seek", "g", f"st/s{count}", "--to", "0", "-o", "json")
            names = [row["name"] for row in json.loads(output)["unfinished_ancestors"]]
            self.assertEqual(names, [f"s{i}" for i in range(count)])

    def test_a_topic_has_a_filter_for_one_shard(self):
        self.begin()
        for target, key in ("/v1/topics/jobs", "partitions"), ("/v1/topics/jobs/shards", "shards"):
            for shard, partitions in ("2", [2]), ("jobs/2", [2]), ("4", []), ("other/2", []):
                page = http_api.get(self.cluster, 1, f"{target}?shard={shard}").json
                self.assertEqual([row["partition"] for row in page[key]], partitions)
                self.assertIsNone(page["next"])
        page = http_api.get(self.cluster, 1, "/v1/topics/jobs/shards?shard=2&total=true").json
        self.assertEqual(page["total"], 1)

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
