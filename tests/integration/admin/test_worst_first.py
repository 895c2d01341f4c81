"""Lists mark all that a finding names, sort it first, and count the items of all their pages."""

from tests.harness import groups, http_api, worker_api

HOUR_MS = 3_600_000


class WorstFirst(worker_api.Case):
    def get(self, target):
        return http_api.get(self.cluster, 1, f"/v1/{target}")

    def rows(self, target, items):
        return http_api.pages(self.cluster, 1, f"/v1/{target}", items, 5)[0]

    def marks(self, target, items, field):
        rows = self.rows(target, items)
        return [(row[field], row.get("finding", {}).get("code")) for row in rows]

    def becomes(self, read, expected):
        found = []

        def is_reached():
            found[:] = read()
            return found == expected

        self.wait(is_reached, 30, ("expected", expected, "found", found))

    def configure(self, **settings):
        port = self.cluster.admin_ports[1]
        self.assertLess(http_api.send(port, "PATCH", "/v1/groups/g/settings", settings).status, 300)

    def join(self, group="g", **about):
        worker = worker_api.Member(self.cluster, group, **about)
        worker.send_heartbeat()
        return worker

    def lag(self, worker, lag_ms=HOUR_MS):
        worker.send_heartbeat(time_lag_ms=dict.fromkeys(worker.shards, lag_ms))

    def hang(self, worker):
        shard, at = next(iter(worker.shards.items()))
        worker.send_heartbeat(stalled={shard: {"owner_epoch": at["owner_epoch"], "silent_ms": 999}})

    def test_marks_go_beyond_the_examples_and_end_with_the_finding(self):
        def members():
            return self.marks("groups/g?sort=health", "members", "name")

        def shards():
            return self.marks("groups/g/shards", "shards", "status")

        self.begin(settings={"health.threshold.ms": 240}, shards=16)
        names = [f"w{n}" for n in range(16)]
        workers = [self.join(name=name) for name in names]
        self.settle(workers, [1] * 16)
        for worker in workers[3:15]:
            self.lag(worker)
        self.hang(workers[15])

        hung, healthy = [("w15", "stalled")], [(name, None) for name in names]
        self.becomes(members, hung + [(name, "lagging") for name in names[3:15]] + healthy[:3])
        stalled = [("stalled", "stalled")]
        self.becomes(shards, stalled + [("running", "lagging")] * 12 + [("running", None)] * 3)
        self.assertEqual([row["name"] for row in self.rows("groups/g", "members")], names)

        self.lag(workers[3], 0)
        self.becomes(shards, stalled + [("running", "lagging")] * 11 + [("running", None)] * 4)
        self.configure(disabled_findings=["lagging"])
        self.becomes(members, hung + healthy[:15])
        self.becomes(shards, stalled + [("running", None)] * 15)

    def test_members_are_marked_without_shards(self):
        self.begin(settings={"health.threshold.ms": 240})
        self.join(name="good")
        for n in range(12):
            self.join(name=f"w{n}", topics=["jobs", "misspelt"])
        expected = [(f"w{n}", "missing_topic") for n in range(12)] + [("good", None)]
        self.becomes(lambda: self.marks("groups/g?sort=health", "members", "name"), expected)

    def test_all_consumers_that_differ_from_the_majority_are_marked(self):
        self.begin(settings={"health.threshold.ms": 240})
        self.cluster.create_topic("other", 1)
        members = []
        for name, topics, count in ("usual", ["jobs", "other"], 13), ("odd", ["jobs"], 12):
            about = {"session_ms": 600_000, "protocols": [("range", groups.subscription(topics))]}
            members += [self.member(self.cluster, "g", name, **about) for _ in range(count)]
        groups.rebalance(members, [])

        def mixed():
            marks = self.marks("groups/g?sort=health", "members", "client_id")
            return [name for name, code in marks if code == "mixed_subscriptions"]

        self.becomes(mixed, ["usual"] + ["odd"] * 12)

    def test_a_crash_loop_marks_only_the_shard_with_the_most_strikes(self):
        self.begin(
            settings={"health.threshold.ms": 12_000, "group.shard.backoff.max.ms": 100}, shards=1
        )
        self.cluster.create_topic("later", 1)
        for topics in ["jobs"], ["jobs"], ["later"], ["later"], ["later"]:
            worker = self.join(topics=topics)
            self.settle([worker], [1])
            worker_api.call(self.cluster, "DELETE", f"{worker.path}?cause=crash")

        def crashing():
            marks = self.marks("groups/g/shards", "shards", "shard")
            return [shard for shard, code in marks if code == "backing_off"]

        self.becomes(crashing, ["later/0"])

    def test_groups_are_sorted_by_severity(self):
        def names():
            return [row["group"] for row in self.rows("groups?sort=health", "groups")]

        self.begin(settings={"health.threshold.ms": 240}, shards=1)
        workers = [self.join(f"g{n}") for n in range(12)]
        for worker in workers:
            self.settle([worker], [1])
        for worker in workers[4:11]:
            self.lag(worker)
        self.hang(workers[11])
        self.becomes(names, [f"g{n}" for n in (11, *range(4, 11), *range(4))])
        for target in "groups", "groups/g0":
            self.assertEqual(self.get(f"{target}?sort=name").status, 400)

    def test_a_total_covers_all_pages_and_obeys_the_filters(self):
        self.begin(shards=12)
        self.cluster.create_topic("other", 1)
        cron = self.join("cron")
        self.settle([cron], [12])
        text = "2020-01-01T00:00:00Z status=0 next=2020-01-02T00:00:00Z schedule=@daily"
        offsets = {
            shard: {"owner_epoch": at["owner_epoch"], "offset": 1, "text": text, "kind": "cron"}
            for shard, at in cron.shards.items()
        }
        cron.send_heartbeat(offsets=offsets)
        for name in "ant", "bee", "beetle":
            self.join(name=name)

        for target, search, total, matching in (
            ("groups", "cr", 2, 1),
            ("groups/g", "bee", 3, 2),
            ("topics", "oth", 2, 1),
            ("topics/jobs/shards", "1", 12, 3),
            ("cron", "none", 12, 0),
        ):
            with self.subTest(target):
                self.assertNotIn("total", self.get(target).json)
                page = self.get(f"{target}?limit=1&total=true").json
                later = self.get(f"{target}?limit=1&total=true&after={page['next']}").json
                self.assertEqual((page["total"], later["total"]), (total, total))
                found = self.get(f"{target}?total=true&search={search}").json
                self.assertEqual(found["total"], matching)
