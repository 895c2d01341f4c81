"""The doctor gives no advice that Roster's state rules out (docs/reference/health.md)."""

import itertools
import time

from tests.harness import groups, http_api, worker_api
from tests.integration.admin import reports
from tests.integration.workers import test_health
from tests.integration.workers.test_health import JOBS, report

SMALL_TOPICS = [(f"t{i}", 0) for i in range(6)]


class Case(test_health.Case):
    def until_finding(self, code, accept, step):
        """Repeats step() until the finding is accepted, and returns it."""

        def step_and_look():
            step()
            time.sleep(0.02)
            return self.findings().get(code)

        return self.wait(step_and_look, 20, f"no such {code}", accept=lambda f: f and accept(f))

    def workers(self, counts, **about):
        members = [
            worker_api.Member(self.cluster, name=f"w{i}", **about) for i in range(len(counts))
        ]
        self.settle(members, counts)
        return members

    def post(self, path, **body):
        response = http_api.post(self.cluster, 1, path, body)
        self.assertLess(response.status, 300, response)

    def pin(self, member, *shards):
        for shard in shards:
            path = f"/v1/groups/g/pins/{shard}"
            response = http_api.send(self.cluster.admin_ports[1], "PUT", path, {"member": member})
            self.assertLess(response.status, 300, response)


class Failures(Case):
    def begin_with_three_workers(self):
        self.watch(shards=6, settings={"group.shard.backoff.max.ms": 100})
        self.members, self.offsets = self.workers([2, 2, 2]), itertools.count(1000)

    def work(self, failing, others_advance=True):
        """[failing] has the position at which each of these shards fails, or None before a save."""
        offset = next(self.offsets)
        for member in self.members:
            broken = member.shards.keys() & failing.keys()
            healthy = member.shards.keys() - broken if others_advance else []
            offsets = report(member, healthy, offset=offset)
            for shard in broken:
                if failing[shard] is not None:
                    offsets |= report(member, [shard], **failing[shard])
            # A worker saves its position before it fails.
            failures = report(member, broken, count=3, last_error="cannot parse")
            if member.send_heartbeat(offsets=offsets).get("release") is None:
                member.send_heartbeat(failures=failures)

    def until_it_follows(self, failing):
        return self.until_finding(
            "failing",
            lambda found: "on 3 workers" in found["message"] and "follows" in found["advice"],
            lambda: self.work(failing),
        )

    def test_a_bad_record_is_skipped(self):
        self.begin_with_three_workers()
        failing = {"jobs/1": {"offset": 900}}
        found = self.until_it_follows(failing)
        self.assertIn("on 3 workers in turn, at offset 900: cannot parse", found["message"])
        self.assertEqual(found["command"], "rosterctl group seek g jobs/1 --to 901 --execute")
        self.assertIn("docs/guides/records.md", found["alternatives"][-1])
        self.assertEqual((found["shards"], found["members"]), (["jobs/1"], []))
        members = self.get("/v1/groups/g/overview")["members"]
        self.assertNotIn("failing", [one.get("finding", {}).get("code") for one in members])

    def test_a_shard_without_a_waiting_record_gets_no_command(self):
        self.begin_with_three_workers()
        self.report_ends(900, [1])
        self.assertIsNone(self.until_it_follows({"jobs/1": {"offset": 900}})["command"])

    def test_a_position_that_is_no_offset_gets_no_command(self):
        for position, words in (
            (None, "before its first save"),
            ({"offset": 7, "text": "page 8"}, "at offset 7"),
        ):
            self.begin_with_three_workers()
            found = self.until_it_follows({"jobs/1": position})
            self.assertIn(words, found["message"])
            self.assertIn("--cursor", found["advice"])
            self.assertIsNone(found["command"])

    def test_no_record_is_skipped_in_an_outage(self):
        self.begin_with_three_workers()
        found = self.until_finding(
            "failing",
            lambda found: "on 3 workers" in found["message"],
            lambda: self.work({"jobs/1": {"offset": 900}}, others_advance=False),
        )
        self.assertIn("A service that it uses", found["advice"])
        self.assertEqual((found["command"], found["members"]), (None, []))

    def test_an_outage_that_begins_with_one_shard(self):
        self.begin_with_three_workers()
        self.until_it_follows({"jobs/0": {"offset": 900}})
        failing = {f"jobs/{partition}": None for partition in range(6)}
        found = self.until_finding("failing", lambda f: f["count"] == 6, lambda: self.work(failing))
        self.assertIn("A service that it uses", found["advice"])

    def test_an_outage_is_not_blamed_on_the_worker_whose_shards_have_stayed(self):
        self.begin_with_three_workers()
        self.pin("w0", *self.members[0].shards)
        failing = {f"jobs/{partition}": None for partition in range(6)}
        found = self.until_finding(
            "failing",
            lambda found: (found["count"], found["members"]) == (6, ["w0"]),
            lambda: self.work(failing),
        )
        self.assertIn("A service that it uses", found["advice"])

    def test_failures_at_another_offset_do_not_count(self):
        self.begin_with_three_workers()
        self.until_it_follows({"jobs/1": {"offset": 900}})
        self.pin("w0", "jobs/1")
        self.wait(lambda: self.work({"jobs/1": None}) or self.stays_on(self.members[0]), 20, "pin")

        found = self.until_finding(
            "failing",
            lambda found: found["members"] == ["w0"],
            lambda: self.work({"jobs/1": {"offset": 950}}),
        )
        self.assertNotIn("in turn", found["message"])
        self.assertIsNone(found["command"])

    def stays_on(self, member):
        return "jobs/1" in member.shards and self.get("/v1/groups/g")["state"] == "Stable"


class Lags(Case):
    def until_workers_lag(self, members, shards):
        def fall_behind():
            offset = next(offsets)
            for member in members:
                lag = {name: 9 * offset if name in shards else 0 for name in member.shards}
                member.send_heartbeat(offsets=report(member, member.shards, offset=offset), lag=lag)

        offsets = itertools.count(1)
        return self.until_finding("lagging", lambda f: f["count"] == len(shards), fall_behind)

    def until_consumers_lag(self, assignor, assignments, lagging=None):
        """Forms a classic group with these assignments. By default all partitions fall behind."""

        def fall_behind():
            offset = next(offsets)
            for topic, partition in lagging:
                end = {"partition": partition, "end": 10 * offset}
                self.post(f"/v1/topics/{topic}/shards/end", shards=[end])
            for member in members:
                member.commit(dict.fromkeys(member.owned, offset))

        partitions = list(itertools.chain(*assignments))
        lagging = lagging or partitions
        topics = {topic for topic, _ in partitions}
        self.watch(1200)
        for topic in topics - {"jobs"}:
            self.cluster.create_topic(topic, sum(name == topic for name, _ in partitions))

        join = {"session_ms": 600_000, "protocols": [(assignor, groups.subscription(topics))]}
        members = [self.member(self.cluster, "g", f"m{i}", **join) for i in range(len(assignments))]
        groups.rebalance(members, [])
        groups.rejoin(members)
        self.assertEqual({member.join_end() for member in members}, {0})
        by_member = {member.id: owned for member, owned in zip(members, assignments)}
        for member in members:
            member.sync_begin(by_member if member.is_leader() else None)
        self.assertEqual({member.sync_end() for member in members}, {0})

        offsets = itertools.count(1)
        return self.until_finding("lagging", lambda f: f["count"] == len(lagging), fall_behind)

    def test_range_gives_six_small_topics_to_one_of_three_consumers(self):
        found = self.until_consumers_lag("range", [SMALL_TOPICS, [], []])
        self.assertIn("one member has 6 shards, and another has 0", found["message"])
        self.assertIn("divides each topic by itself", found["advice"])

    def test_range_would_give_a_second_consumer_nothing(self):
        found = self.until_consumers_lag("range", [SMALL_TOPICS])
        self.assertIn("divides each topic by itself", found["advice"])

    def test_another_assignor_would_give_it_a_part(self):
        self.assertIn("Add members", self.until_consumers_lag("sticky", [SMALL_TOPICS])["advice"])

    def test_range_divides_a_larger_topic(self):
        found = self.until_consumers_lag("range", [JOBS[:2], JOBS[2:]])
        self.assertIn("Add members", found["advice"])

    def test_a_member_is_not_blamed_for_an_uneven_assignment(self):
        found = self.until_consumers_lag("custom", [JOBS[:3], JOBS[3:]], lagging=JOBS[:3])
        self.assertIn("one member has 3 shards, and another has 1", found["message"])
        self.assertIn("assignor must be fixed", found["advice"])

    def test_each_shard_has_a_member_to_itself(self):
        self.watch(shards=2)
        found = self.until_workers_lag(self.workers([1, 1, 0]), ["jobs/0", "jobs/1"])
        self.assertIn("it needs more shards", found["advice"])

    def test_a_paused_shard_needs_no_member(self):
        self.watch(shards=3)
        members = self.workers([1, 1, 1])
        self.post("/v1/groups/g/pause", shards=["jobs/2"])
        self.post("/v1/groups/g/drain", member="w0")
        self.wait(lambda: self.settle(members, [1, 1, 0]) or not members[0].shards, 20, "no drain")
        found = self.until_workers_lag(members, ["jobs/0", "jobs/1"])
        self.assertIn("it needs more shards", found["advice"])

    def test_one_shard_cannot_be_divided(self):
        self.watch()
        found = self.until_workers_lag(self.workers([4]), ["jobs/0"])
        self.assertIn("Only this shard", found["advice"])

    def test_pinned_shards_stay_together(self):
        self.watch(shards=2)
        members = self.workers([2])
        self.pin("w0", "jobs/0", "jobs/1")
        self.assertIn("Pins keep", self.until_workers_lag(members, ["jobs/0", "jobs/1"])["advice"])

    def test_a_drain_needs_room_on_the_others(self):
        self.watch()
        self.configure(max_shards=2)
        members = self.workers([2, 2])
        found = self.until_workers_lag(members, list(members[0].shards))
        self.assertIn("no room", found["advice"])
        self.assertIsNone(found["command"])

    def test_a_drained_member_of_another_topic_would_not_help(self):
        self.watch()
        self.cluster.create_topic("mail", 1)
        members = self.workers([4])
        mailers = [worker_api.Member(self.cluster, name=name, topics=["mail"]) for name in "ab"]
        self.settle(mailers, [1, 0])
        idle = next(mailer for mailer in mailers if not mailer.shards)
        self.post("/v1/groups/g/drain", member=idle.id)
        found = self.until_workers_lag(members + mailers, list(members[0].shards))
        self.assertIn("Add members", found["advice"])


class Stalls(Case):
    """Classic consumers, which have committed offset 20 in all partitions."""

    def form(self, assignor, assignments, subscriptions):
        self.offsets = itertools.count(21)
        self.members = [
            self.member(
                self.cluster,
                "g",
                f"m{i}",
                session_ms=600_000,
                protocols=[(assignor, groups.subscription(topics))],
            )
            for i, topics in enumerate(subscriptions)
        ]
        groups.rebalance(self.members, [])
        self.assign(assignments)
        for member in self.members:
            member.commit(dict.fromkeys(member.owned, 20))

    def assign(self, assignments):
        groups.rejoin(self.members)
        self.assertEqual({member.join_end() for member in self.members}, {0})
        by_member = {member.id: owned for member, owned in zip(self.members, assignments)}
        for member in self.members:
            member.sync_begin(by_member if member.is_leader() else None)
        self.assertEqual({member.sync_end() for member in self.members}, {0})

    def fill(self, partitions):
        for topic, partition in partitions:
            end = {"partition": partition, "end": 1_000_000}
            self.post(f"/v1/topics/{topic}/shards/end", shards=[end])

    def until_stalled(self, words, advancing=()):
        def work():
            offset = next(self.offsets)
            for member in self.members:
                if partitions := set(member.owned) & set(advancing):
                    member.commit(dict.fromkeys(partitions, offset))

        return self.until_finding("stalled", lambda f: words in f["message"] + f["advice"], work)

    def stall_on_first_owner(self, assignor="range"):
        self.watch(shards=2)
        self.form(assignor, [JOBS[:1], JOBS[1:2]], [["jobs"]] * 2)
        self.fill(JOBS[:1])
        found = self.until_stalled("at offset 20 for", advancing=JOBS[1:])
        self.assertEqual(found["members"], [self.members[0].id])
        self.assertNotIn("group seek", found["command"] or "")

    def change_owners(self):
        self.assign([JOBS[1:2], JOBS[:1]])

    def test_a_stall_that_follows_the_shard_offers_a_seek(self):
        self.stall_on_first_owner()
        self.change_owners()
        found = self.until_stalled("while others advance", advancing=JOBS[1:])
        self.assertRegex(found["message"], "at offset 20 for .* outlasted a change of owner")
        self.assertEqual((found["shards"], found["members"]), (["jobs/0"], []))
        self.assertEqual(
            found["command"], "rosterctl group seek g jobs/0 --to 21 --execute --remove-owner"
        )
        self.assertIn("a later one", found["alternatives"][0])
        self.assertIn("docs/guides/records.md", str(found["alternatives"]))

    def test_no_record_is_skipped_while_nothing_advances(self):
        self.stall_on_first_owner()
        self.wait_for_two_checks()
        self.change_owners()
        found = self.until_stalled("outlasted a change of owner")
        self.assertEqual((found["command"], found["members"]), (None, []))

    def wait_for_two_checks(self):
        """Afterwards the monitor has seen all earlier commits."""
        for end in 2_000_000, 3_000_000:
            self.report_ends(end)
            self.until_stalled(f"a lag of {end - 20}")

    def test_clients_that_assign_the_work_themselves_get_no_seek(self):
        self.stall_on_first_owner("custom")
        self.change_owners()
        found = self.until_stalled("outlasted a change of owner", advancing=JOBS[1:])
        self.assertIsNone(found["command"])

    def test_an_owner_does_not_subscribe_to_the_topic(self):
        self.watch(shards=2)
        self.cluster.create_topic("mail", 1)
        self.form("range", [JOBS[:1], JOBS[1:2]], [["mail"], ["jobs"]])
        self.fill(JOBS[:1])
        found = self.until_stalled("its owner does not subscribe to its topic")
        self.assertIn("one group.id per subscription", found["advice"])
        self.assertIsNone(found["command"])

        found = self.until_finding("unowned", lambda f: f["shards"] == ["mail/0"], lambda: None)
        self.assertIn("subscribe to different topics", found["message"])
        self.assertIn("one group.id per subscription", found["advice"])
        self.assertIn("metadata.max.age.ms", found["advice"], "the topic may just have grown")

    def test_different_subscriptions_are_mentioned(self):
        self.watch(shards=2)
        self.cluster.create_topic("mail", 1)
        self.form("range", [JOBS[:2], [("mail", 0)]], [["jobs"], ["mail"]])
        self.fill(JOBS[:1])
        found = self.until_stalled("subscribe to different topics")
        self.assertIn("stack dump", found["advice"])

    def test_an_open_transaction_is_named_under_each_owner(self):
        self.stall_on_first_owner()
        self.assertIn("open transaction", str(self.until_stalled("a lag of")["alternatives"]))
        self.change_owners()
        found = self.until_stalled("outlasted a change of owner")
        self.assertIn("open transaction", str(found["alternatives"]))

    def test_different_subscriptions_are_a_finding_only_while_a_shard_is_unread(self):
        """Healthy applications mix subscriptions too."""

        def until_findings(*codes):
            self.until("idle_members", *codes)  # that one shows that the members have settled

        mail = [("mail", 0)]
        self.watch(120, shards=1)
        self.cluster.create_topic("mail", 1)
        self.form("range", [JOBS[:1], mail, []], [["jobs"], ["mail"], ["mail"]])
        until_findings()

        self.assign([mail, JOBS[:1], []])
        until_findings("mixed_subscriptions")
        self.assign([JOBS[:1], [], []])
        until_findings("mixed_subscriptions", "unowned")
        self.assign([JOBS[:1], mail, []])
        until_findings()

    def test_one_consumer_has_all_small_topics_and_serves_only_some(self):
        self.watch()
        topics = [topic for topic, _ in SMALL_TOPICS]
        for topic in topics:
            self.cluster.create_topic(topic, 1)
        self.form("range", [SMALL_TOPICS, [], []], [topics] * 3)
        self.fill(SMALL_TOPICS)
        found = self.until_stalled("divides each topic by itself", advancing=SMALL_TOPICS[:2])
        self.assertIn("one member has all 6 shards, and advances in others", found["message"])

    def test_a_blocked_consumer_that_has_left(self):
        self.watch(shards=1)
        self.form("range", [JOBS[:1]], [["jobs"]])
        self.fill(JOBS[:1])
        self.until_stalled("no progress")
        self.members[0].leave()
        found = self.until_finding("no_members", lambda f: "progress" in f["message"], lambda: None)
        self.assertIn("--disabled-findings no_members", found["alternatives"][-1])


class Unowned(Case):
    def test_the_clients_leave_shards_out(self):
        self.watch()
        self.classic(partitions=JOBS[:2])
        self.assertIn("have left these shards out", self.until("unowned")["advice"])

    def test_max_shards_is_raised_for_the_members_that_take_the_shards(self):
        self.watch()
        self.configure(max_shards=2)
        members = self.workers([2])
        members.append(worker_api.Member(self.cluster, capacity=0))
        self.settle(members, [2, 0])
        found = self.until_finding(
            "unowned", lambda f: f["count"] == 2, lambda: [one.send_heartbeat() for one in members]
        )
        self.assertEqual(found["command"], "rosterctl group set g --max-shards 4")


class OtherGroup(reports.Case):
    def send_heartbeat(self, member, **more):
        body = member.body(wait_ms=0, **more)
        member.take(self.as_root("PUT", member.path, body, listener="workers").json)
        return list(member.shards)

    def test_it_is_named_only_to_those_who_may_describe_it(self):
        def work():
            self.send_heartbeat(slow, released={})
            self.send_heartbeat(waiting)

        def diagnose(user):
            report = self.until(reports.alarms, "b", user=user, meanwhile=work)
            self.assertEqual(reports.alarms(report), [("unowned", "b")])
            return report["findings"][0]

        self.begin(1, {"health.threshold.ms": 1200}, tokens=["ann", "eve"])
        shards = [{"name": "parent", "parents": []}, {"name": "child", "parents": ["parent"]}]
        self.as_root("POST", "/v1/topics/s/shards", {"create": shards})
        for user in "ann", "eve":
            self.grant((user, "describe", "group", "b"), (user, "describe", "topic", "s"))
        self.grant(("ann", "describe", "group", "slow"))
        slow, waiting = (worker_api.Member(self.cluster, g, topics=["s"]) for g in ("slow", "b"))
        for member in slow, waiting:
            self.wait(lambda member=member: self.send_heartbeat(member), 20, "no shard")
        self.as_root("POST", "/v1/topics/s/shards", {"delete": ["parent"], "force": True})
        self.until(lambda r: ("unowned", "b") in reports.alarms(r), "b", meanwhile=work)

        cause = "another group has not released the deleted ancestor parent"
        named = f"{cause}; its deletion waits for the group slow$"
        self.assertRegex(diagnose("ann")["message"], named)
        found = diagnose("eve")
        self.assertRegex(found["message"], f"{cause}$")
        self.assertEqual((found["shards"], found["members"]), (["s/child"], []))
        self.assertIn("Another group is the cause", found["advice"])
        text = self.run_doctor("b", user="eve").stdout
        self.assertIn("other_group (1 shard), does not resume by itself", text)
        self.assertNotIn("slow", text)

        self.wait(lambda: self.send_heartbeat(slow) == ["s/child"], 20, "the child waits")
        self.until_alarms(meanwhile=work)
