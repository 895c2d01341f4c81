"""Search, sort and filters of the admin API's lists, across pages."""

from tests.harness import base, groups, http_api
from tests.harness.lifecycle import LifecycleTest


class ShardList(LifecycleTest):
    def get(self, target):
        return http_api.get(self.cluster, 1, "/v1/" + target)

    def all(self, target, items, field, limit=7):
        rows, _ = http_api.pages(self.cluster, 1, "/v1/" + target, items, limit)
        return [row[field] for row in rows]

    def shards(self, query, limit=7):
        return self.all("groups/g/shards?" + query, "shards", "shard", limit)

    def post(self, target, body):
        response = http_api.post(self.cluster, 1, "/v1/" + target, body)
        self.assertLess(response.status, 300, response.body)

    def test_each_order_lists_each_shard_once(self):
        self.start(1)
        numbers = [n * 17 % 40 for n in range(40)]
        for topic in "b", "a":
            self.post(f"topics/{topic}/shards", {"create": [f"Bot-{n}" for n in numbers]})
            self.post(
                "groups/g/seek",
                {
                    "offsets": [
                        {"topic": topic, "name": f"Bot-{n}", "offset": n % 5 << 60} for n in numbers
                    ]
                },
            )
        offsets = {f"{topic}/Bot-{n}": n % 5 for topic in "ab" for n in range(40)}
        self.assertEqual(self.shards("sort=name"), list(offsets))
        self.assertEqual(self.shards("sort=-name"), list(offsets)[::-1])
        created = [f"{topic}/Bot-{n}" for topic in "ba" for n in numbers]
        for limit in 7, 40:
            self.assertEqual(self.shards("sort=partition", limit), created)
        self.assertEqual(self.shards("sort=partition&shard=Bot-3", 1), ["b/Bot-3", "a/Bot-3"])
        self.assertEqual(self.shards("sort=offset"), sorted(offsets, key=offsets.get))
        self.assertEqual(self.shards("sort=-offset"), sorted(offsets, key=lambda s: -offsets[s]))
        self.assertEqual(self.shards("sort=-age")[0], "b/Bot-0")
        self.assertEqual(self.shards("search=A/bot-3"), [s for s in offsets if "a/Bot-3" in s])
        self.assertEqual(self.shards("topic=b&shard=Bot-3"), ["b/Bot-3"])
        self.assertEqual(self.shards("shard=b/Bot-3"), ["b/Bot-3"])
        self.assertEqual(self.all("groups/g/offsets?shard=b/Bot-3", "offsets", "topic"), ["b"])
        self.assertEqual(self.all("topics/a/shards?search=t-39", "shards", "name"), ["Bot-39"])
        self.assertEqual(self.all("topics?search=A", "topics", "topic"), ["a"])
        for text, found in ("G", ["g"]), ("x", []), ("g%00", []):
            self.assertEqual(self.all(f"groups?search={text}", "groups", "group"), found)
        for query in "sort=size", "sort=", "sort=-", "sort=-partition", "status=stable":
            self.assertEqual(self.get("groups/g/shards?" + query).status, 400, query)

    def test_the_pages_in_the_order_of_partitions_scan_each_shard_once(self):
        self.start(1).create_topic("jobs", 100)
        self.post("groups/g/seek", {"offsets": [{"topic": "jobs", "partition": 0, "offset": 1}]})
        scanned, after = [], "0"
        while after is not None:
            page = self.get(f"groups/g/shards?sort=partition&limit=30&after={after}").json
            scanned.append(sum(page["status_counts"].values()))
            after = page["next"]
        self.assertEqual(scanned, [30, 30, 30, 10])

    def test_a_page_within_a_topic_does_not_scan_all_offsets(self):
        count, slice_steps = 20_000, 512  # SCHEDULER_SLICE_STEPS
        self.start(1).create_topic("jobs", count)
        for first in range(0, count, 500):
            rows = [{"topic": "jobs", "partition": first + i, "offset": 1} for i in range(500)]
            self.post("groups/g/seek", {"offsets": rows})

        def count_yields(target):
            before = int(base.status(self.cluster, 1)["task_yields"])
            self.assertEqual(self.get(target).status, 200)
            return int(base.status(self.cluster, 1)["task_yields"]) - before

        for route in "groups/g/offsets?limit=10", "groups/g/shards?sort=partition&limit=10":
            second_page = f"{route}&after={self.get(route).json['next']}"
            # The health monitor's tasks yield too, but only now and then.
            self.wait(
                lambda page=second_page: count_yields(page) < count // slice_steps // 2,
                2,
                f"{route} scans all offsets",
            )

    def test_the_pages_have_each_topic_with_any_offset(self):
        self.start(1)
        committed = {"full": range(20), "unused": [], "last": [19], "even": range(0, 20, 2)}
        for topic, partitions in committed.items():
            self.cluster.create_topic(topic, 20)
            for partition in partitions:
                row = {"topic": topic, "partition": partition, "offset": 1}
                self.post("groups/g/seek", {"offsets": [row]})
        topics = [topic for topic in ("full", "last", "even") for _ in range(20)]
        for limit in 1, 7, 10, 19, 20:
            self.assertEqual(self.all("groups/g/offsets", "offsets", "topic", limit), topics)
            listed = self.all("groups/g/shards?sort=partition", "shards", "topic", limit)
            self.assertEqual(listed, topics)

    def test_search_ignores_case_and_takes_any_bytes(self):
        self.start(1).create_topic("jobs", 1)
        entry = {"topic": "jobs", "partition": 0, "offset": 1}
        for name in "%C3%89mile", "%FFa.%C3%89":  # Émile, and a name that is not UTF-8
            self.post(f"groups/{name}/seek", {"offsets": [entry]})
        for text, count in ("%C3%A9", 2), ("%C3%A9M", 1), ("%FFA", 1), (".", 1), ("e" * 2000, 0):
            self.assertEqual(len(self.all(f"groups?search={text}", "groups", "path")), count, text)

    def test_the_one_bad_shard_among_100000_comes_first(self):
        self.start(1).create_topic("jobs", 100_000)
        members = [
            groups.Member(self.cluster, "g", name, ["jobs"], session_ms=1_800_000).open()
            for name in ("xx", "yy")
        ]
        self.addCleanup(lambda: [member.close() for member in members])
        groups.rebalance(members, [("jobs", p) for p in range(100_000) if p != 98_765])
        members[0].commit({("jobs", 70_000): 3, ("jobs", 80_000): 4})
        self.post(
            "topics/jobs/shards/end",
            {"shards": [{"partition": 70_000, "end": 9}, {"partition": 80_000, "end": 20}]},
        )
        page = self.get("groups/g/shards?limit=2&sort=-lag").json
        self.assertEqual([row["lag"] for row in page["shards"]], [16, 6])
        times = [row["time_lag_ms"] for row in page["shards"] if row["time_lag_ms"] is not None]
        self.assertEqual(page["totals"].pop("time_lag_ms"), max(times, default=None))
        self.assertEqual(page["totals"], {"lag": 22, "committed": 7, "offset_count": 2})
        self.assertEqual(
            (page["status_counts"]["unowned"], sum(page["status_counts"].values())), (1, 100_000)
        )
        self.assertEqual(self.shards("status=unowned"), ["jobs/98765"])
        self.assertEqual(self.get("groups/g/shards?search=5").json["shards"][0]["partition"], 98765)
        [owner] = self.all("groups/g?search=YY", "members", "member_id", 1)
        [member] = self.get(f"groups/g?member={owner}").json["members"]
        self.assertEqual(
            self.shards(f"member={owner}&search=9999"),
            [f"jobs/{p}" for p in member["assignment"][0]["partitions"] if "9999" in str(p)],
        )
