"""/metrics has exact values and bounded labels. metrics.md, the alerts and the dashboard name
what it has. BLESS=1 writes the tables of docs/reference/metrics.md again.
"""

import json
import os
import re
import signal
import socket
import time

from tests.harness import base, consumers, groups, http_api, timing, worker_api
from tests.harness.metrics import Metrics
from tests.harness.programs import ROOT

MONITORING = ROOT / "deploy/monitoring"
MARK = "<!-- test_metrics.py writes the rest from server/admin/metrics/metrics.def. -->"


def reference(scraped):
    """Yields the lines of the tables."""
    pattern = r"^# HELP (\w+) (.*)\n# TYPE \w+ (\w+)$|^# (.*)$"
    for name, meaning, kind, title in re.findall(pattern, scraped.text, re.M):
        if title:
            yield f"\n### {title}\n\n| metric | type | labels | meaning |\n|---|---|---|---|"
            continue
        series = scraped.series.get(name + "_count" if kind == "histogram" else name, [()])
        labels = ["peer"] if name.startswith("roster_peer_") else dict(next(iter(series)))
        labels = ["listener"] if name.startswith("roster_tls_") else labels
        yield f"| `{name}` | {kind} | {', '.join(labels)} | {meaning} |"


def nonzero(numbers):
    return {key: number for key, number in numbers.items() if number}


class Alone(http_api.SingleNodeTest):
    def scrape(self):
        return Metrics(self.cluster, 1)

    def change(self, how, ends):
        shards = [{"partition": partition, "end": end} for partition, end in ends.items()]
        response = http_api.post(
            self.cluster, 1, f"/v1/topics/jobs/shards/{how}", {"shards": shards}
        )
        self.assertEqual(response.status, 200, response)

    def test_documents_alerts_and_dashboard_fit(self):
        self.begin({"health.threshold.ms": 120})
        self.change("end", {0: 9})
        self.commit("g", {0: (1, -1, "ts=1")})
        groups.rebalance([self.member(self.cluster, "g", "m", session_ms=600_000)], [("jobs", 0)])
        self.wait(lambda: "roster_shard_finding" in self.scrape().series, 10, "no finding")
        scraped = self.scrape()
        page = ROOT / "docs/reference/metrics.md"
        text = "\n".join([page.read_text().split(MARK)[0] + MARK, *reference(scraped), ""])
        if os.environ.get("BLESS") == "1":
            page.write_text(text)
        self.assertEqual(page.read_text(), text, "BLESS=1 writes the page anew")
        names = re.findall(r"^# TYPE (\w+)", scraped.text, re.M)
        self.assertEqual(len(names), len(set(names)))
        limits = ROOT / "docs/reference/limits.md"
        for path in page, limits, *MONITORING.iterdir():
            used = set(re.findall(r"\b(?:roster|process)_\w+", path.read_text()))
            self.assertEqual(used - {*names, *scraped.series}, set(), path)
        for limit in scraped.by("roster_limit_hits_total", "limit"):
            # The next test looks for a setting's key in the configuration's reference.
            self.assertTrue("." in limit or f"`{limit}`" in limits.read_text(), limit)

    def test_limits_have_public_names_and_unique_series(self):
        self.begin()
        scraped = self.scrape()
        series = re.findall(r"^roster_limit_hits_total(\S+)", scraped.text, re.M)
        self.assertEqual(len(series), len(set(series)))
        configuration = (ROOT / "docs/reference/configuration.md").read_text()
        for limit in scraped.by("roster_limit_hits_total", "limit"):
            self.assertNotIn("limit_", limit)
            if "." in limit:
                self.assertTrue(f"| `{limit}` |" in configuration, limit)
        routine = scraped.by("roster_limit_hits_total", "limit", routine="true")
        self.assertIn("connections.max.idle.ms", routine)
        self.assertNotIn("coordinator.max.groups", routine)

    def test_four_scrapes_at_once(self):
        def statuses(count):
            os.kill(self.cluster.pid(1), signal.SIGSTOP)  # so that the requests arrive together
            clients = [
                socket.create_connection(("127.0.0.1", self.cluster.admin_ports[1]))
                for _ in range(count)
            ]
            for client in clients:
                client.sendall(b"GET /metrics HTTP/1.0\r\n\r\n")
            os.kill(self.cluster.pid(1), signal.SIGCONT)
            found = sorted(int(client.recv(12, socket.MSG_WAITALL)[9:]) for client in clients)
            for client in clients:
                client.close()
            return found

        self.begin()
        self.wait(lambda: statuses(5) == [200] * 4 + [503], 10, "a fifth scrape is not rejected")
        self.assertEqual(statuses(4), [200] * 4)

    def test_a_scrape_does_not_measure_itself(self):
        def used():
            limits = self.scrape().by("roster_limit_used", "limit")
            return [
                limits[key] for key in ("scrapes", "admin.max.requests", "admin.max.connections")
            ]

        self.begin()
        self.wait(used, 10, "an idle node uses limits", accept=lambda found: found == [0, 0, 0])

    def test_a_connection_that_is_idle_between_scrapes_reaches_no_limit(self):
        def hits_after(request):
            address = "127.0.0.1", self.cluster.admin_ports[1]
            with socket.create_connection(address, timing.RESPONSE_S) as client:
                client.sendall(request)
                with client.makefile("rb") as responses:
                    self.assertIn(b"200 OK", responses.read())  # until the node closes it
            return self.scrape()("roster_limit_hits_total", limit="admin.request.timeout.ms")

        self.begin({"admin.request.timeout.ms": 2000})
        request = b"GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n"
        self.assertEqual(hits_after(request), 0)
        self.assertEqual(hits_after(request + b"GET /met"), 1)

    def test_the_dashboard_calls_shards_by_their_names(self):
        panels = json.loads((MONITORING / "dashboard.json").read_text())["panels"]
        for target in (target for panel in panels for target in panel.get("targets", [])):
            if re.search(r"roster_(partition|shard)_", target["expr"]):
                self.assertRegex(target["expr"], r"by \(group, topic, shard\b")
                self.assertIn("{{topic}}/{{shard}}", target["legendFormat"])

    def test_lag_and_age(self):
        self.begin()
        began = int(time.time())
        self.change("end", {0: 100, 1: 50, 2: 5})
        self.commit("g", {0: (40, -1, f"ts={(began - 3600) * 1000}"), 1: 45, 3: 1})
        time.sleep(0.02)
        self.commit("g", {2: 7})
        self.commit("done", {0: 100})
        self.commit("unknown", {3: 1})
        scraped = self.scrape()
        self.assertEqual(
            scraped.by("roster_partition_lag", "topic", "partition", group="g"),
            {"jobs 0": 60, "jobs 1": 5, "jobs 2": 0},
        )
        self.assertEqual(
            scraped.by("roster_partition_committed_offset", "partition", group="g"),
            {"0": 40, "1": 45, "2": 7, "3": 1},
        )
        self.assertEqual(scraped.by("roster_group_lag", "group"), {"g": 65, "done": 0})
        for name in "roster_group_time_lag_seconds", "roster_partition_time_lag_seconds":
            self.assertTrue(3600 <= scraped(name) <= 3600 + time.time() - began, scraped(name))
        ages = scraped.by("roster_partition_commit_age_seconds", "partition", group="g")
        self.assertGreater(ages["0"], ages["2"])
        self.assertEqual(scraped("roster_group_commit_age_seconds", group="g"), ages["2"])

    def test_what_is_left_out_is_counted(self):
        def shown():
            scraped = self.scrape()
            return (
                set(scraped.by("roster_group_members", "group")),
                set(scraped.by("roster_partition_committed_offset", "group")),
                *(scraped("roster_omitted_" + x) for x in ("groups", "partitions", "lag")),
            )

        self.begin({"metrics.max.groups": 2, "metrics.max.partitions": 3})
        self.change("end", {0: 5000})
        self.commit("a", {0: 4999})
        self.commit("b", {0: 4990, 1: 0})
        self.assertEqual(shown(), ({"a", "b"}, {"a", "b"}, 0, 0, 0))
        self.commit("b", {2: 0})
        self.assertEqual(shown(), ({"a", "b"}, {"a"}, 0, 3, 0))
        self.commit("c", {0: 4001})
        self.assertEqual(shown(), ({"a", "b"}, {"a"}, 1, 4, 999))
        self.commit("c", {0: 4000})
        self.assertEqual(shown(), ({"c", "a"}, {"c", "a"}, 1, 3, 10))
        for group in "de":  # they stay in their rebalance
            self.client.join(group, instance="i", session_ms=600_000, rebalance_ms=600_000)
        self.assertEqual(shown(), ({"d", "e"}, set(), 3, 5, 1011))

    def test_any_name_and_any_lag(self):
        self.begin()
        self.change("end", dict.fromkeys(range(4), 1 << 62))
        names = {
            'a"\\\n\0': "a%22%5C%0A%00",
            "é{,}": "é{,}",
            "%FF": "%25FF",
            "": "",
            "\1" * 249: "%01" * 249,
        }
        for name in names:
            self.commit(name, dict.fromkeys(range(4), 0))
        for path in "%FF", "%FE":
            http_api.send(
                self.cluster.admin_ports[1],
                "PUT",
                f"/v1/groups/{path}/start",
                {"start_from": "latest"},
            )
        scraped = self.scrape()
        self.assertEqual(
            set(scraped.by("roster_group_members", "group")), {*names.values(), "%FF", "%FE"}
        )
        self.assertEqual(scraped("roster_group_lag", group=""), (1 << 63) - 1)

    def test_responses_limits_and_the_line_of_status(self):
        self.begin({"coordinator.max.groups": 4, "offset.metadata.max.bytes": 1})
        self.commit("g", {0: 1})
        self.client.commit("g", {("jobs", 0): 2, ("jobs", 1): (1, -1, "xx"), ("none", 0): 1})
        self.client.commit("g", {("none", p): 1 for p in range(1000)})  # a task encodes this one
        self.client.heartbeat("g", 1, "nobody")
        self.client.api_versions()
        scraped = self.scrape()
        for api, errors in (
            ("OffsetCommit", "NONE OFFSET_METADATA_TOO_LARGE UNKNOWN_TOPIC_OR_PARTITION"),
            ("Heartbeat", "UNKNOWN_MEMBER_ID"),
            ("ApiVersions", "NONE"),
        ):
            self.assertEqual(
                nonzero(scraped.by("roster_api_responses_total", "error", api=api)),
                dict.fromkeys(errors.split(), 1),
            )
        self.assertEqual(scraped("roster_api_wait_seconds_count", api="OffsetCommit"), 3)
        self.assertEqual(
            nonzero(scraped.by("roster_limit_hits_total", "limit")),
            {"offset.metadata.max.bytes": 1},
        )
        self.assertEqual(
            [
                scraped("roster_" + name, limit="coordinator.max.groups")
                for name in ("limit_max", "limit_used", "quota_used_ratio")
            ],
            [4, 1, 0.5],
        )
        self.assertEqual(
            (
                scraped("roster_commits_total"),
                base.status(self.cluster, 1)["core_commits"],
            ),
            (2, "2"),
        )
        self.assertEqual(scraped("roster_group_loading_seconds_count"), 1)
        for name in "roster_log_commit_seconds", "roster_disk_write_seconds":
            self.assertGreaterEqual(scraped(name + "_count"), 3)
            self.assertGreater(scraped(name + "_sum"), 0)

    def test_rebalances_by_cause(self):
        self.begin()
        old = [
            self.member(self.cluster, "old", name, session_ms=600_000, rebalance_ms=600_000)
            for name in "ab"
        ]
        groups.rebalance(old, [("jobs", 0)])
        old[0].leave()
        new = consumers.Member(self.cluster, "new", "a")
        self.addCleanup(new.close)
        consumers.settle([new], 4)
        new.subscribe(["jobs", "later"])
        new.send_heartbeat()
        self.wait(
            lambda: http_api.get(self.cluster, 1, "/v1/groups/new").json["state"] != "Assigning",
            10,
            "no target",
        )
        self.cluster.create_topic("later", 1)
        consumers.settle([new], 5)
        new.leave()
        scraped = self.scrape()
        self.assertEqual(
            nonzero(scraped.by("roster_rebalances_total", "protocol", "cause")),
            {
                "classic join": 1,
                "classic leave": 1,
                "consumer join": 1,
                "consumer change": 1,
                "consumer topics": 1,
                "consumer leave": 1,
            },
        )
        self.assertEqual(
            nonzero(scraped.by("roster_groups_by_state", "protocol", "state")),
            {"classic PreparingRebalance": 1, "consumer Empty": 1},
        )
        self.assertEqual(scraped.by("roster_group_rebalancing", "group"), {"old": 1, "new": 0})


class WithoutLeader(http_api.AdminTest):
    def test_before_the_cluster_forms_and_after_its_majority_is_lost(self):
        cluster = self.make(3)
        cluster.restart(1)
        scraped = Metrics(cluster, 1)
        self.assertEqual([scraped("roster_" + x) for x in ("leading", "caught_up")], [0, 0])
        cluster.start()
        cluster.create_topic("jobs", 1)
        with groups.Coordinator(cluster) as coordinator:
            coordinator.request(lambda client: client.commit("g", {("jobs", 0): 1}))
        self.wait(lambda: Metrics(cluster, 1)("roster_groups") == 1, 10, "no group")
        self.wait(
            lambda: Metrics(cluster, 1).by("roster_peer_up", "peer") == {"2": 1, "3": 1},
            10,
            "no peers",
        )
        cluster.kill(2)
        cluster.kill(3)
        scraped = self.wait(
            lambda: (f := Metrics(cluster, 1))("roster_leader_id") == 0 and f,
            10,
            "it knows a leader",
        )
        self.assertEqual(
            [
                scraped(name)
                for name in (
                    "roster_leading",
                    "roster_offsets",
                    "roster_group_members",
                )
            ],
            [0, 1, None],
        )


class Workers(worker_api.Case):
    def test_a_forwarded_response_counts_once(self):
        cluster = self.begin(3)
        follower = min(set(cluster.ids) - {cluster.wait_agreed()})
        member = worker_api.Member(cluster)
        statuses = [
            str(http_api.send(cluster.workers_ports[follower], "PUT", member.path, body).status)
            for body in (member.body(wait_ms=0), {"topics": 1})
        ]
        for node in cluster.ids:
            counts = Metrics(cluster, node).by("roster_workers_responses_total", "status")
            expected = {status: statuses.count(status) for status in statuses}
            self.assertEqual(nonzero(counts), expected if node == follower else {})

    def test_the_dashboard_shows_them(self):
        panels = json.loads((MONITORING / "dashboard.json").read_text())["panels"]
        targets = {panel["title"]: panel["targets"] for panel in panels if "targets" in panel}
        for title in "Requests", "Errors", "Connections":
            self.assertTrue(any("workers" in target["expr"] for target in targets[title]), title)
