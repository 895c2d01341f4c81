"""Each finding of docs/operations/health.md appears with its cause, and ends with it."""

import itertools
import json
import signal
import time

from tests.harness import consumers, faulty_workers, groups, http_api, worker_api
from tests.harness.metrics import Metrics
from tests.harness.programs import rosterctl

JOBS = [("jobs", partition) for partition in range(4)]


class Case(worker_api.Case):
    def watch(self, threshold_ms=240, n=1, shards=4, settings=None):
        return self.begin(n, {"health.threshold.ms": threshold_ms, **(settings or {})}, shards)

    def get(self, path):
        return http_api.get(self.cluster, self.cluster.wait_leader(), path).json

    def findings(self, group="g"):
        return {one["code"]: one for one in self.get(f"/v1/groups/{group}/health")["findings"]}

    def until(self, *codes, group="g", step=lambda: None):
        """Repeats step() until the group has exactly these findings, and returns the first."""

        def is_reached():
            step()
            time.sleep(0.02)
            found.clear()
            found.update(self.findings(group))
            return set(found) == set(codes)

        found = {}
        self.wait(is_reached, 10, ("expected", codes, "found", found))
        return found[codes[0]] if codes else None

    def unowned(self):
        counts = Metrics(self.cluster, 1).by("roster_group_unowned_shards", "reason")
        return {reason: count for reason, count in counts.items() if count}

    def doctor(self, *args):
        return rosterctl("-b", f"127.0.0.1:{self.cluster.admin_ports[1]}", "doctor", *args)

    def report_ends(self, end, partitions=(0,)):
        body = {"shards": [{"partition": partition, "end": end} for partition in partitions]}
        self.assertEqual(
            http_api.post(self.cluster, 1, "/v1/topics/jobs/shards/end", body).status, 200
        )

    def classic(self, group="g", name="m", partitions=JOBS):
        member = self.member(self.cluster, group, name, session_ms=600_000, rebalance_ms=600_000)
        groups.rebalance([member], partitions)
        return member


class Consumers(Case):
    def test_repeating_an_offset_is_no_progress(self):
        self.watch()
        member = self.classic()
        self.report_ends(1000)
        found = self.until("stalled", step=lambda: member.commit({JOBS[0]: 7}))
        self.assertEqual((found["shards"], found["members"]), (["jobs/0"], [member.id]))
        self.assertIn("lag of 993", found["message"])
        self.assertIn("Members: m@127.0.0.1\n", self.doctor().stdout)
        member.commit({JOBS[0]: 7})
        self.assertGreaterEqual(Metrics(self.cluster, 1)("roster_group_stalled_seconds"), 0.24)
        member.commit({JOBS[0]: 1000})
        self.until()

    def test_the_lag_grows(self):
        def fall_behind():
            offset = next(offsets)
            self.report_ends(offset * 10)
            member.commit({JOBS[0]: offset})

        self.watch()
        member, offsets = self.classic(), itertools.count(1)
        self.assertIn(
            "members: 1, shards: 4", self.until("lag_growing", step=fall_behind)["message"]
        )
        member.commit({JOBS[0]: next(offsets) * 10})
        self.until()

    def test_an_empty_group_with_and_without_a_lag(self):
        self.watch()
        member = self.classic()
        self.report_ends(5, range(4))
        member.commit(dict.fromkeys(JOBS, 5))
        member.leave()
        self.until("at_end")
        output = self.doctor("g")
        self.assertEqual((output.returncode, output.stdout.split("\n")[0]), (0, "g: info: at_end"))
        self.assertEqual(
            self.doctor().stdout, "Cluster: healthy. Groups: 1 healthy, 0 unhealthy, 0 unknown.\n"
        )
        self.assertIn('Group "other" not found', self.doctor("other").stderr)
        self.assertEqual(self.get("/v1/groups?healthy=false")["groups"], [])
        self.report_ends(6)
        self.assertEqual(self.until("no_subscriber")["shards"], ["jobs/0"])
        self.assertEqual(self.get("/v1/groups?healthy=true")["groups"], [])

    def test_unassigned_partitions_and_a_member_that_does_not_rejoin(self):
        self.watch(shards=15)
        late = self.classic()
        found = self.until("unowned")
        self.assertEqual(
            (found["count"], found["shards"]), (11, [f"jobs/{i}" for i in range(4, 14)])
        )
        self.assertEqual(self.unowned(), {"unassigned": 11})
        self.member(self.cluster, "g", "m", session_ms=600_000).join_begin()
        self.assertEqual(self.until("rebalance_stuck", "unowned")["members"], [late.id])

    def test_the_time_without_a_subscriber_does_not_count_as_unowned(self):
        self.watch(1200)
        member = self.classic()
        self.report_ends(6)
        member.commit({JOBS[0]: 5})
        member.leave()
        self.until("no_subscriber")
        began = time.monotonic()
        self.classic(partitions=[])
        self.until("unowned")
        self.assertGreater(time.monotonic() - began, 1)

    def test_members_that_do_not_belong_together(self):
        def join(name, topics=("jobs",)):
            members.append(consumers.Member(self.cluster, "g", name, topics))
            self.addCleanup(members[-1].close)

        def heartbeats():
            for member in members:
                member.send_heartbeat()

        self.watch(120, shards=1)
        members = []
        join("billing-7d9f-1")
        join("billing-fc41-2")
        self.assertEqual(self.until("idle_members", step=heartbeats)["count"], 1)
        join("audit-1", ["jobs", "other"])
        found = self.until(
            "shared_group_id", "mixed_subscriptions", "idle_members", step=heartbeats
        )
        self.assertIn(members[2].id, found["members"])

    def test_a_custom_assignor_ignores_an_earlier_policy(self):
        def change(method, path, body):
            return http_api.send(self.cluster.admin_ports[1], method, f"/v1/groups/g/{path}", body)

        self.watch()
        change("PUT", "settings", {"rebalance_delay_ms": 1000})
        change("POST", "pause", {"all": True})
        member = self.member(
            self.cluster,
            "g",
            "m",
            session_ms=600_000,
            rebalance_ms=600_000,
            protocols=[("stream", groups.subscription(["jobs"]))],
        )
        groups.rebalance([member], JOBS)
        self.until("policy_ignored")
        self.assertIn("do not apply", self.doctor().stdout)
        described = rosterctl(
            "-b", f"127.0.0.1:{self.cluster.admin_ports[1]}", "group", "describe", "g"
        )
        self.assertRegex(described.stdout, "(?i)delay")
        change("PUT", "settings", {"rebalance_delay_ms": None})
        change("POST", "resume", {"all": True})
        self.until()

    def test_a_consumer_keeps_leaving(self):
        def leave_and_return():
            member = self.classic(name="slow")
            time.sleep(0.1)
            member.leave()
            member.close()

        self.watch(1200)
        self.assertIn(
            "slow, with the cause `leave`",
            self.until("frequent_rebalances", step=leave_and_return)["message"],
        )

    def test_the_limit_of_monitored_shards(self):
        self.watch(settings={"health.max.shards": 4})
        first = self.classic(partitions=[])
        self.until("unowned")
        self.cluster.create_topic("one", 1)
        worker_api.Member(self.cluster, "h", topics=["one"]).send_heartbeat()
        self.until("not_monitored", group="h")
        first.leave()
        first.client.delete_groups(["g"])
        self.wait(lambda: "not_monitored" not in self.findings("h"), 10, "no room is freed")


class Workers(Case):
    def save(self, member, idle=()):
        offset = time.monotonic_ns() // 1000
        member.send_heartbeat(
            offsets={
                shard: {"owner_epoch": at["owner_epoch"], "offset": offset}
                for shard, at in member.shards.items()
                if shard not in idle
            }
        )

    def test_five_faults(self):
        def is_complete():
            time.sleep(0.2)
            found.clear()
            found.update(
                {
                    (one["name"], one["code"]): one["shards"]
                    for one in json.loads(self.doctor("-o", "json").stdout)["findings"]
                }
            )
            return found == faulty_workers.FINDINGS

        found = {}
        self.cluster = self.start(1, {"health.threshold.ms": 2400})
        faulty_workers.start(self, self.cluster)
        self.wait(is_complete, 20, found)
        self.wait(
            lambda: all(
                map(
                    self.doctor().stdout.__contains__,
                    (
                        "tenants/t42",
                        "token expired",
                        "no such bucket",
                        "nightly: error: failing",
                        "mailers: error: no_members",
                        "0 healthy, 4 unhealthy",
                    ),
                )
            ),
            10,
            "the text differs",
        )
        self.assertEqual(self.doctor("mailers").returncode, 1)
        self.wait(
            lambda: (
                Metrics(self.cluster, 1).by(
                    "roster_shard_finding", "shard", "code", group="pollers"
                )
                == {"t17 failing": 1, "t42 stalled": 1}
            ),
            10,
            "the metrics do not name the shards",
        )

    def test_a_silent_shard_is_stalled_only_among_busy_ones(self):
        def work():
            self.save(quiet, ["jobs/0", "jobs/1", "jobs/2"])
            self.save(busy, ["jobs/0"])

        self.watch(shards=20)
        quiet, busy = (worker_api.Member(self.cluster, group) for group in ("quiet", "g"))
        for member in quiet, busy:
            self.settle([member], [20])
        self.assertEqual(self.until("stalled", step=work)["shards"], ["jobs/0"])
        self.assertEqual(self.findings("quiet"), {})
        self.report_ends(0)
        self.until(step=work)

    def test_a_shard_is_not_released(self):
        self.watch(shards=2)
        slow, other = (worker_api.Member(self.cluster, name=name) for name in ("slow", "other"))
        self.settle([slow], [2])
        other.send_heartbeat()
        found = self.until("rebalance_stuck", step=lambda: slow.send_heartbeat(released={}))
        self.assertEqual((found["members"], found["shards"]), (["slow"], list(slow.release)))
        self.settle([slow, other], [1, 1])
        self.until()

    def test_the_gauges_of_load_limit_and_pause(self):
        def heartbeat():
            member.send_heartbeat(load=dict.fromkeys(member.shards, 2.5))

        member = worker_api.Member(self.watch())
        port = self.cluster.admin_ports[1]
        http_api.send(port, "PUT", "/v1/groups/g/settings", {"max_shards": 3})
        self.settle([member], [3])
        self.wait(
            lambda: (
                heartbeat()
                or Metrics(self.cluster, 1).by("roster_group_load", "group") == {"g": 7.5}
            ),
            10,
            "the load is not summed",
        )
        shards = self.until("unowned", step=heartbeat)["shards"]
        self.assertEqual(self.unowned(), {"limit": 1})
        http_api.send(port, "POST", "/v1/groups/g/pause", {"shards": shards, "reason": "repair"})
        self.assertEqual(
            self.until("paused", step=heartbeat)["message"], "Work is paused (1 shard): repair"
        )
        self.assertEqual(self.unowned(), {"paused": 1})

    def test_members_keep_crashing(self):
        def crash():
            member = worker_api.Member(self.cluster, process="web-1:42")
            member.send_heartbeat()
            worker_api.call(self.cluster, "DELETE", f"{member.path}?cause=crash")
            time.sleep(0.1)

        self.watch(1200, shards=1)
        self.settle([worker_api.Member(self.cluster)], [1])
        self.assertIn(
            "web-1:42, with the cause `crash`",
            self.until("frequent_rebalances", step=crash)["message"],
        )

    def test_a_deploy_and_a_failover_give_no_finding(self):
        def work(seconds):
            end = time.monotonic() + seconds
            while time.monotonic() < end:
                now, owned = time.monotonic(), [s for member in members for s in member.shards]
                for member in members:
                    self.save(member)
                found = self.findings()
                oldest = min(saved.values()) if len(saved) == 12 else began
                if time.monotonic() - oldest >= 6:  # a busy machine has really held up a shard
                    true_findings.update(("unowned", "stalled", "rebalance_stuck"))
                saved.update(dict.fromkeys(owned, now))
                self.assertLessEqual(set(found), true_findings, found)
                time.sleep(0.05)

        self.watch(6000, n=3, shards=12)
        began, saved, true_findings = time.monotonic(), {}, set()
        members = [worker_api.Member(self.cluster) for _ in range(3)]
        for _ in range(6):
            members.append(worker_api.Member(self.cluster))
            work(0.6)
            members.pop(0).leave()
            work(0.6)
        leader = self.cluster.wait_leader()
        self.cluster.kill(leader, signal.SIGKILL)
        self.cluster.wait_leader(other_than=leader)
        work(7)
