"""rosterctl's commands that show members and owners, and change settings, drains and pins."""

import concurrent.futures
import json

from tests.harness import consumers, groups, http_api, worker_api
from tests.harness.programs import OK, REJECTED, UNKNOWN, USAGE, rosterctl, rows


class Commands(worker_api.Case):
    def setUp(self):
        super().setUp()
        self.begin(settings={"health.threshold.ms": 1200}, shards=2)
        self.named = worker_api.Member(self.cluster, name="big", address="10.0.0.7:80", rack="a")
        self.other = worker_api.Member(self.cluster, process="web:42")
        self.members = [self.named, self.other]
        self.settle(self.members, [1, 1])

    def ctl(self, line, status=OK):
        done = rosterctl("-b", f"127.0.0.1:{self.cluster.admin_ports[1]}", *line.split())
        self.assertEqual(done.returncode, status, done)
        return done.stdout + done.stderr

    def test_members_and_owners_have_names(self):
        self.assertEqual(
            [[row[0], row[3], row[8]] for row in rows(self.ctl("group members g -o wide"))[1:]],
            [["big", "1", "10.0.0.7:80"], ["web:42", "1", "-"]],
        )
        self.assertNotIn(self.other.id, self.ctl("group describe g"))
        self.assertRegex(
            self.ctl(f"shard describe g {min(self.named.shards)}"),
            r"Owner +big\nAddress +10.0.0.7:80\n",
        )
        owner = json.loads(self.ctl(f"shard describe g {min(self.other.shards)} -o json"))
        self.assertEqual(owner["owner"]["member_id"], self.other.id)
        self.assertIn("has no shard", self.ctl("shard describe g jobs/2", REJECTED))
        self.assertIn("web:42", self.ctl("group plan g --without web:42"))
        worker_api.Member(self.cluster, process="web:42").send_heartbeat()
        self.assertIn("2 members match", self.ctl("group drain g web:42", REJECTED))

    def test_kafka_members_are_named_by_client_id_and_address(self):
        members = [groups.Member(self.cluster, "k", name, session_ms=600_000) for name in "abb"]
        for member in members:
            self.addCleanup(member.open().close)
        groups.rebalance(members, [("jobs", 0), ("jobs", 1)])
        names = ["a@127.0.0.1"] + [f"b@127.0.0.1#{member.id[-6:]}" for member in members[1:]]
        self.assertCountEqual([row[0] for row in rows(self.ctl("group members k"))[1:]], names)
        self.assertIn(rows(self.ctl("shard describe k jobs/0"))[2][1], names)
        self.assertIn(f"member {names[2]} removed", self.ctl(f"group remove-member k {names[2]}"))

    def test_a_pause_names_the_kafka_member_that_it_waits_for(self):
        member = consumers.Member(self.cluster, "k", "billing", rebalance_ms=600_000)
        self.addCleanup(member.close)
        consumers.settle([member], 2)
        self.assertNotIn("WAITED-FOR", self.ctl("group history k"))
        self.assertIn(
            "waiting for billing@127.0.0.1 to release jobs/0",
            self.ctl("group pause k jobs/0 --timeout 4s", UNKNOWN),
        )
        consumers.settle([member], 1)
        self.assertIn("WAITED-FOR", self.ctl("group history k"))

    def report(self, member, field, **report):
        reports = {
            shard: {"owner_epoch": at["owner_epoch"], **report}
            for shard, at in member.shards.items()
        }
        member.send_heartbeat(**{field: reports})

    def test_failing_shards_have_that_state_and_their_error_is_shown_once(self):
        for member in self.members:
            self.report(member, "failures", count=2, last_error="no database")
        self.wait(lambda: "(failing" in self.ctl("group describe g"), 10, "no finding")
        text = self.ctl("group describe g")
        self.assertEqual([row[-1] for row in rows(text)[1:3]], ["failing"] * 2)
        self.assertRegex(text, r"\njobs/0 +2 +no database\n")
        self.assertEqual(text.count("no database"), 1)
        self.assertRegex(
            self.ctl("shard describe g jobs/1"), "Failures +2\nLast error +no database"
        )

    def test_a_stalled_shard_has_that_state_and_a_location(self):
        self.report(self.named, "stalled", silent_ms=3 * 3600_000, location="app.py:41")
        self.wait(lambda: " stalled\n" in self.ctl("group describe g"), 10, "it is stable")
        self.assertRegex(
            self.ctl(f"shard describe g {min(self.named.shards)}"),
            r"Stalled for +3\.\dh\nStalled at +app.py:41\n",
        )

    def test_a_shard_has_its_own_strikes_and_owners(self):
        (kept,), (moved,) = self.named.shards, self.other.shards
        worker_api.call(self.cluster, "DELETE", self.other.path + "?cause=crash")
        self.settle([self.named], [2])
        self.assertRegex(
            self.ctl(f"shard describe g {moved}"),
            r"(?s)Strikes +1\n.* big +owned +\d+ +crash of web:42\n",
        )
        self.assertNotRegex(self.ctl(f"shard describe g {kept}"), "Strikes +1|crash|missing")

    def test_a_shard_of_a_classic_group_says_if_the_history_lacks_its_moves(self):
        self.cluster.create_topic("many", 40)
        members = [groups.Member(self.cluster, "h", name, session_ms=600_000) for name in "ab"]
        for member in members:
            self.addCleanup(member.open().close)
        groups.rebalance(members, [("many", n) for n in range(40)])
        texts = [self.ctl(f"shard describe h many/{n}") for n in range(40)]
        self.assertEqual(
            {("MOVED" in t, "missing" in t) for t in texts}, {(True, False), (False, True)}
        )

    def test_the_states_of_cron_jobs(self):
        past, future = "2020-01-01T00:00:00Z", "2999-01-01T00:00:00Z"

        def save(text, kind="cron"):
            for member in self.members:
                ((shard, at),) = member.shards.items()
                saved = {"owner_epoch": at["owner_epoch"], "offset": 1, "text": text, "kind": kind}
                member.send_heartbeat(offsets={shard: saved})

        save(f"{past} new next={future} schedule=@daily", kind="cursor")
        self.assertEqual(rows(self.ctl("cron list"))[1:], [])
        save("unknown")
        self.assertRegex(self.ctl("cron list"), r"\ng +jobs/0 +scheduled +- +- +-")
        for text, row in (
            (f"new next={future}", r"scheduled +- +- +in \d+d"),
            (f"begun next={future}", r"running +\d+d ago +- +in \d+d"),
            (f"begun next={past} previous=status=0", r"overrunning +\d+d ago +- +\d+d ago"),
            (f"status=0 next={past}", r"overdue +\d+d ago +status=0 +\d+d ago"),
        ):
            save(f"{past} {text} schedule=@daily")
            self.assertRegex(self.ctl("cron list"), f"\ng +jobs/0 +{row} +@daily\n")
        http_api.post(self.cluster, 1, "/v1/groups/g/pause", {"shards": ["jobs/1"]})
        jobs, _ = http_api.pages(self.cluster, 1, "/v1/cron", "jobs", 1)
        self.assertCountEqual([job["status"] for job in jobs], ["overdue", "paused"])

    def start_pods(self):
        """Starts the group `pods` with names as long as those in Kubernetes."""
        topic = "payments.invoice-events.v2"
        self.cluster.create_topic(topic, 2)
        pods = [f"consumer-billing-reconciler-7d9f8c6b54-{end}" for end in ("x2x7k", "q9m4z")]
        members = [groups.Member(self.cluster, "pods", pod, session_ms=600_000) for pod in pods]
        for member in members:
            self.addCleanup(member.open().close)
        groups.rebalance(members, [(topic, 0), (topic, 1)])
        self.ctl(f"shard end {topic} 0=12345678901 1=12345678901")
        for member in members:
            member.commit({partition: 12340000000 for partition in member.owned})
        return topic, members

    def test_default_tables_fit_100_columns(self):
        topic, members = self.start_pods()
        pause = {"shards": ["jobs/1"], "reason": "défaut " * 25}
        http_api.send(self.cluster.admin_ports[1], "POST", "/v1/groups/g/pause", pause)
        self.assertEqual(
            self.ctl("group describe g").partition("rosterctl: ")[0].count("défaut"), 25
        )
        for line in (
            *(
                f"group {verb} {g}"
                for verb in ("describe", "members", "history")
                for g in ("g", "pods")
            ),
            f"shard describe pods {topic}/0",
            f"shard list {topic}",
            "group plan g",
            "group list",
            "topic list",
            "cluster status",
        ):
            text = self.ctl(line).partition("rosterctl: ")[0]  # without warnings
            self.assertLessEqual(max(map(len, text.splitlines())), 100, text)
        wide = self.ctl("group describe pods -o wide")
        history = self.ctl("group history pods -o wide")
        for member in members:
            self.assertIn(f" {member.name}@127.0.0.1\n", history)
            self.assertRegex(wide, f"{topic} .* {member.name}@127.0.0.1 .* {member.id}\n")

    def test_tables_show_whole_names(self):
        name = "n" * 120
        self.ctl(f"topic create {name} --partitions 1")
        self.ctl(f"group set {name} --max-shards 1")
        for kind in ("topic", "group"):
            self.assertIn(name, self.ctl(f"{kind} list"))
        self.ctl(f"group pause g {name}/0")
        self.assertIn(f"{name}/0", self.ctl("group describe g").partition("rosterctl: ")[0])

    def test_commands_accept_abbreviated_members(self):
        topic, members = self.start_pods()
        for given, count in ("consumer...0.1", 2), ("producer...0.1", 0):
            self.assertRegex(
                self.ctl(f"group remove-member pods {given}", REJECTED),
                f"{count} members match .* rosterctl group members -o wide pods",
            )
        shown = rows(self.ctl("group describe pods"))[1]
        shown = next(cell for cell in shown if "@" in cell)
        self.assertIn("...", shown)
        owner = next(member for member in members if (topic, 0) in member.owned)
        self.assertIn(owner.name, self.ctl(f"group remove-member pods {shown} --force --execute"))

        name = "ü.x" * 30
        worker_api.Member(self.cluster, name=name).send_heartbeat()
        (shown,) = [row[0] for row in rows(self.ctl("group members g")) if "..." in row[0]]
        self.ctl(f"group pin g jobs/0 {shown}")
        self.ctl("group pin g jobs/1 web:42")
        self.assertRegex(self.ctl("group describe g -o wide"), f"jobs/0 +{name}\njobs/1 +web:42\n")

    def test_describe_shows_the_health_settings(self):
        self.ctl("group set g --health-threshold 10m --disabled-findings stalled,no_members")
        self.assertRegex(
            self.ctl("group describe g"),
            r"disabled_findings +(stalled,no_members|no_members,stalled)\n"
            r"health_threshold_ms +600000",
        )
        self.ctl("group set g --health-threshold default --disabled-findings default")
        self.assertNotIn("SETTING", self.ctl("group describe g"))

    def test_describe_shows_the_policy(self):
        self.ctl("group set g --rebalance-delay 2m --max-shards 7 --crash-backoff off")
        self.ctl("group set g --max-shards default --session-timeout 50s")
        self.ctl("group pin g jobs/0 big")
        http_api.send(
            self.cluster.admin_ports[1],
            "POST",
            "/v1/groups/g/pause",
            {"shards": ["jobs/1"], "reason": "bad record"},
        )
        self.assertRegex(
            self.ctl("group describe g"),
            r"VALUE\ncrash_backoff +no\nrebalance_delay_ms +120000\n"
            r"session_timeout_ms +50000\n\n"
            r"PAUSED.*\njobs/1 +20\S+Z .* bad record\n\nPINNED.*\njobs/0 +big\n",
        )
        self.ctl("group unpin g jobs/0")
        self.assertNotIn("PINNED", self.ctl("group describe g"))

    def test_list_and_describe_show_health(self):
        self.ctl("group set g --max-shards 1")
        self.other.leave()
        self.wait(
            lambda: rows(self.ctl("group list"))[1][-1] == "unhealthy", 10, "it stays healthy"
        )
        self.wait(
            lambda: "Health: unhealthy (unowned)" in self.ctl("group describe g"),
            10,
            "no reason is shown",
        )

    def test_drain_waits_for_the_release(self):
        self.assertIn(
            "1 shard of member web:42", self.ctl("group drain g web:42 --timeout 4s", UNKNOWN)
        )
        self.assertRegex(self.ctl("group members g"), r"big +active.*\nweb:42 +draining")
        self.ctl("group undrain g web:42")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            drain = pool.submit(self.ctl, "group drain g --rack a")
            self.wait(
                lambda: [m.send_heartbeat() for m in self.members] and drain.done(),
                10,
                "the drain does not end",
            )
        self.assertIn("rack a drained", drain.result())
        self.assertEqual(self.named.shards, {})

    def test_an_undrain_ends_the_wait(self):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            drain = pool.submit(self.ctl, "group drain g big", REJECTED)
            self.wait(lambda: "draining" in self.ctl("group members g"), 10, "it does not drain")
            self.ctl("group undrain g big")
        self.assertIn("was cancelled", drain.result())

    def test_set_warns_of_a_group_without_members(self):
        self.assertIn("has no members", self.ctl("group set typo --max-shards 2"))
        self.assertNotIn("has no members", self.ctl("group set g --max-shards 2"))

    def test_the_range_of_a_timeout(self):
        for text, status in ("1h", OK), ("3601s", USAGE), ("0s", USAGE), ("999ms", USAGE):
            self.ctl(f"group list --timeout {text}", status)

    def test_shards_without_owner_and_offset_are_listed(self):
        http_api.send(self.cluster.admin_ports[1], "POST", "/v1/groups/g/pause", {"all": True})
        self.settle(self.members, [0, 0])
        self.assertRegex(self.ctl("group describe g"), r"\njobs +0 .* paused\njobs +1 ")
        self.assertRegex(self.ctl("shard describe g jobs/0"), r"Status +paused\nOwner +-\n")

    def test_mistakes(self):
        for line in (
            "set g",
            "set g --rebalance-delay 30",
            "set g --max-shards -1",
            "drain g",
            "set g --crash-backoff yes",
            "drain g big --rack a",
            "pin g jobs big",
        ):
            self.ctl("group " + line, USAGE)
        for line in "set g --rebalance-delay 2h", "drain g x", "drain x big", "pin g jobs/2 big":
            self.ctl("group " + line, REJECTED)
