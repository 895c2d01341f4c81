"""A listed id or name cannot end a worker's lease, and rosterctl group remove-member honours it."""

import time

from tests.harness import consumers, groups, http_api, worker_api
from tests.harness.programs import OK, REJECTED, UNKNOWN, rosterctl

UNKNOWN_MEMBER_ID = 25
HALF_AN_HOUR_MS = 1_800_000


class Removal(worker_api.Case):
    def ctl(self, *arguments, status=OK):
        done = rosterctl("-b", f"127.0.0.1:{self.cluster.admin_ports[1]}", *arguments, timeout=400)
        self.assertEqual(done.returncode, status, done)
        return done.stdout + done.stderr

    def remove(self, member, *options, status=OK):
        return self.ctl("group", "remove-member", "g", member, *options, status=status)

    def force(self, member, *options, status=OK):
        return self.remove(member, "--force", *options, status=status)

    def owners(self):
        owners = worker_api.call(self.cluster, "GET", "/v1/groups/g/owners").json["owners"]
        return [owner["member_id"] for owner in owners.values()]

    def start_owner(self, **about):
        owner = worker_api.Member(self.begin(shards=1), name="n", **about)
        self.settle([owner], [1])
        return owner

    def test_the_listed_id_is_no_credential(self):
        owner = self.start_owner()
        (listed,) = self.owners()
        for request in (
            ("DELETE", f"/v1/groups/g/members/{listed}"),
            ("PUT", f"/v1/groups/g/members/{listed}", {"leaving": True}),
        ):
            self.assert_rejected(worker_api.call(self.cluster, *request), 400, "remove-member")
        epoch = http_api.get(self.cluster, 1, "/v1/groups/g").json["members"][0]["epoch"]
        join = {"rebalance_ms": 1000, "names": ["jobs"], "owned": []}
        with groups.connect(self.cluster, 1, kind=consumers.Client) as client:
            for member, name in (listed, None), (listed, "n"), ("other", "n"):
                for at in 0, epoch, -1, -2:
                    heartbeat = client.send_heartbeat(
                        "g", member, at, instance=name, **(join if at == 0 else {})
                    )
                    self.assertNotEqual(heartbeat.error, 0, (member, name, at))
                self.assertNotEqual(client.heartbeat("g", epoch, member, name), 0)
                self.assertNotIn(
                    0, client.commit_at("g", member, epoch, {("jobs", 0): 7}, name).values()
                )
            self.assertNotEqual(client.join("g", instance="n").error, 0)
            self.assertEqual(owner.send_heartbeat(version=0)["shards"]["jobs/0"]["offset"], 0)
            self.assertEqual(client.leave("g", [(listed, None)]), (0, [0]))
        self.assertEqual((owner.send().status, self.owners()), (410, [listed]))

    def test_a_removed_worker_keeps_its_shards_until_it_has_stopped(self):
        owner = self.start_owner()
        other = worker_api.Member(self.cluster)
        self.assertRegex(
            self.remove("nobody", status=REJECTED),
            "member not found.*not a worker's secret",
        )
        table = rosterctl(
            "-b", f"127.0.0.1:{self.cluster.admin_ports[1]}", "group", "describe", "g", "-o", "wide"
        ).stdout
        self.assertRegex(table, r" ADDRESS +MEMBER-ID\n.* n +127")
        for given in "n", owner.id:
            self.assertIn(
                "member n may still own",
                self.remove(given, "--timeout", "4s", status=UNKNOWN),
            )
        self.assertEqual((owner.send().status, other.send_heartbeat()["shards"]), (410, {}))
        self.assertEqual(self.owners(), [owner.id])
        owner.leave()
        self.settle([other], [1])

    def test_the_command_waits_for_the_lease(self):
        owner = self.start_owner(session_timeout_ms=8000)
        lease_end = time.monotonic() + owner.send_heartbeat()["valid_ms"] / 1000
        self.assertIn("member n removed", self.remove(owner.id))
        self.assertGreater(time.monotonic(), lease_end)
        self.assertEqual(self.owners(), [])

    def test_a_forced_removal_frees_the_shards_at_once_but_only_with_execute(self):
        owner = self.start_owner(session_timeout_ms=HALF_AN_HOUR_MS)
        epoch = owner.shards["jobs/0"]["owner_epoch"]
        other = worker_api.Member(self.cluster)
        other.send_heartbeat()
        self.assertRegex(
            self.force("n"), "(?s)would remove member n.*only fenced writes.*--execute"
        )
        self.assertIn("member not found", self.force("nobody", status=REJECTED))
        self.assertEqual((owner.send().status, self.owners()), (200, [owner.id]))

        self.assertRegex(self.force("n", "--execute"), "(?s)n removed.*only fenced writes")
        self.settle([other], [1])
        self.assertGreater(other.shards["jobs/0"]["owner_epoch"], epoch)
        late = owner.send(offsets={"jobs/0": {"owner_epoch": epoch, "offset": 9}})
        self.assertEqual(late.status, 410)
        self.assertEqual(other.send_heartbeat(version=0)["shards"]["jobs/0"]["offset"], 0)

    def test_a_forced_removal_ends_the_wait_of_a_seek_that_has_removed_the_owner(self):
        owner = self.start_owner(session_timeout_ms=HALF_AN_HOUR_MS)
        other = worker_api.Member(self.cluster)
        other.send_heartbeat()
        offsets = [{"topic": "jobs", "partition": 0, "offset": 7}]
        seek = {"offsets": offsets, "remove_owner": True, "force": True}
        self.assertEqual(http_api.post(self.cluster, 1, "/v1/groups/g/seek", seek).status, 202)
        self.assertEqual((owner.send().status, self.owners()), (410, [owner.id]))

        self.force(owner.id, "--execute")
        self.settle([other], [1])
        self.assertEqual(other.shards["jobs/0"]["offset"], 7)

    def test_a_forced_removal_by_name_does_not_hit_the_successor(self):
        dead = self.start_owner(session_timeout_ms=HALF_AN_HOUR_MS)
        successor = worker_api.Member(self.cluster, name="n")
        successor.send_heartbeat()
        for options in (), ("--execute",):
            self.assertRegex(
                self.force("n", *options, status=REJECTED), f"member {dead.id} is leaving.*-o wide"
            )
        self.assertEqual((successor.send().status, self.owners()), (200, [dead.id]))

        self.force(dead.id, "--execute")
        self.settle([successor], [1])

    def test_a_removed_member_is_shown_by_its_name_and_addressed_by_its_id(self):
        dead = self.start_owner(session_timeout_ms=HALF_AN_HOUR_MS, process="vm:1")
        seek = {"offsets": [{"topic": "jobs", "partition": 0, "offset": 7}], "force": True}
        http_api.post(self.cluster, 1, "/v1/groups/g/seek", {**seek, "remove_owner": True})

        def get(target):
            return http_api.get(self.cluster, 1, f"/v1/groups/g{target}").json

        self.assertEqual(get("/shards")["shards"][0]["owner"]["display_name"], "n")
        self.assertEqual(get("/seek")["offsets"][0]["owner"], "n")
        for query in "member=n", "search=n":
            [found] = get(f"?{query}")["members"]
            self.assertEqual((found["name"], found["former_name"]), (None, "n"))
        self.assertRegex(self.ctl("group", "members", "g"), r"(?m)^n +.*leaving")
        pause = self.ctl("--timeout=1s", "group", "pause", "g", "jobs/0", status=UNKNOWN)
        self.assertRegex(pause, f"(?s)waiting for n to release.*remove-member g {dead.id}")

    def test_a_consumer_that_rejoins_with_its_id_is_removed_once(self):
        member = consumers.Member(self.begin(shards=1), "g", "m", instance="n")
        self.addCleanup(member.close)
        consumers.settle([member], 1)
        runner = consumers.Runner(member)
        runner.start()
        self.addCleanup(runner.stop)
        self.assertIn("still running will rejoin", self.remove("n"))
        self.wait(lambda: member.owned, 10, "it does not rejoin")
        self.assertEqual(member.errors[UNKNOWN_MEMBER_ID], 1)

    def start_classic(self, **join):
        self.begin(shards=1)
        member = groups.Member(self.cluster, "g", "m", session_ms=HALF_AN_HOUR_MS, **join).open()
        self.addCleanup(member.close)
        groups.rebalance([member], [("jobs", 0)])
        return member

    def test_a_member_of_a_classic_group_keeps_its_lease(self):
        member = self.start_classic()
        response = http_api.post(
            self.cluster, 1, "/v1/groups/g/remove-member", {"member": member.id}
        )
        self.assertEqual(response.json, {"member_id": member.id, "done": False})
        self.assertEqual(member.send_heartbeat(), UNKNOWN_MEMBER_ID)
        self.assertEqual(self.owners(), [member.id])

    def test_a_member_with_a_custom_assignor_needs_force(self):
        member = self.start_classic(protocols=[("mine", groups.subscription(["jobs"]))])
        self.assertIn("may still be working", self.remove(member.id, status=REJECTED))
        self.assertEqual(member.send_heartbeat(), 0)
        self.force(member.id, "--execute")
        self.assertEqual(member.send_heartbeat(), UNKNOWN_MEMBER_ID)
