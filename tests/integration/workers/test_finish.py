"""A worker finishes a shard for its group, and an operator reopens it."""

from tests.harness import http_api, worker_api

OFFSETS = "/v1/groups/g/offsets"


class Case(worker_api.Case):
    def begin(self, n=1, settings=None, shards=1):
        settings = {"group.consumer.assignment.interval.ms": 0, **(settings or {})}
        return super().begin(n, settings, shards)

    def admin(self, method, target, body=None):
        port = self.cluster.admin_ports[self.cluster.wait_leader()]
        response = http_api.send(port, method, target, body)
        self.assertLess(response.status, 300, response)
        return response.json

    def join(self, *shards, **about):
        member = worker_api.Member(self.cluster, **about)
        self.expect(member, *shards)
        return member

    def expect(self, member, *shards):
        def has_them():
            member.send_heartbeat()
            return set(member.shards) == set(shards) and not member.release

        self.wait(has_them, 10, f"the assignment does not become {shards}")

    def finish(self, member, shard, **position):
        epoch = member.shards[shard]["owner_epoch"]
        offsets = {shard: {"owner_epoch": epoch, **position}} if position else {}
        return member.send_heartbeat(finished={shard: epoch}, offsets=offsets)

    def position(self, partition=0):
        row = self.admin("GET", OFFSETS)["offsets"][partition]
        return row["committed"], row["metadata"], row.get("finished", False)

    def seek(self, offset, *members, **more):
        """Seeks jobs/0 while [members] send heartbeats. Returns its entry in the result."""
        entry = {"topic": "jobs", "partition": 0, "offset": offset, **more}
        self.admin("POST", "/v1/groups/g/seek", {"offsets": [entry]})

        def is_done():
            for member in members:
                member.send_heartbeat()
            return self.admin("GET", "/v1/groups/g/seek")["status"] == "done"

        self.wait(is_done, 10, "the seek does not end")
        return self.admin("GET", "/v1/groups/g/seek")["offsets"][0]

    def split(self, partition, end):
        self.admin(
            "POST",
            "/v1/topics/jobs/shards/split",
            {"shards": [{"partition": partition, "end": end}]},
        )


class Finishing(Case):
    def test_a_named_shard_is_finished_for_one_group_until_it_is_deleted(self):
        self.begin()
        self.admin("POST", "/v1/topics/files/shards", {"create": ["a", "b"]})
        member = self.join("files/a", "files/b", topics=["files"])
        self.finish(member, "files/a", offset=7, timestamp_ms=5, text="last")
        self.expect(member, "files/b")
        self.assertEqual(self.position(), (7, "ts=5 last", True))
        rows = self.admin("GET", "/v1/groups/g/shards")["shards"]
        self.assertEqual([row["shard"] for row in rows if row.get("finished")], ["files/a"])
        self.assertEqual(
            self.admin("GET", "/v1/topics/files/shards")["shards"][0]["state"], "active"
        )
        self.join("files/a", "files/b", group="other", topics=["files"]).leave()

        self.admin("DELETE", "/v1/topics/files/shards/a")
        self.admin("POST", "/v1/topics/files/shards", {"create": ["a"]})
        self.expect(member, "files/a", "files/b")

    def test_the_remaining_shards_are_shared_evenly(self):
        self.begin(shards=4)
        members = [worker_api.Member(self.cluster), worker_api.Member(self.cluster)]
        self.settle(members, [2, 2])
        finished = {shard: at["owner_epoch"] for shard, at in members[0].shards.items()}
        members[0].send_heartbeat(finished=finished)
        self.settle(members, [1, 1])

    def test_a_shard_that_another_worker_warms_up_is_not_handed_over(self):
        self.begin(shards=2)
        owner = self.join("jobs/0", "jobs/1")
        successor = worker_api.Member(self.cluster, prepare_timeout_ms=600_000)
        self.wait(lambda: successor.send_heartbeat().get("prepare"), 10, "nothing is warmed up")
        (shard,) = successor.send_heartbeat(version=0)["prepare"]
        self.finish(owner, shard)
        self.settle([owner, successor], [1, 0])
        self.assertNotIn(shard, {**owner.shards, **successor.shards})

    def test_a_refused_offset_refuses_the_finish(self):
        self.begin(settings={"offset.metadata.max.bytes": 4})
        member = self.join("jobs/0")
        response = self.finish(member, "jobs/0", offset=1, text="12345")
        self.assertIn("offset.metadata.max.bytes", response["rejected"]["jobs/0"])
        self.assertEqual(self.position(), (None, None, False))
        self.finish(member, "jobs/0", offset=1, text="1234")
        self.assertEqual(self.position(), (1, "1234", True))

    def test_a_mark_and_its_offset_count_as_one_offset(self):
        self.begin(settings={"coordinator.max.offsets": 1}, shards=2)
        member = self.join("jobs/0", "jobs/1")
        self.assertNotIn("rejected", self.finish(member, "jobs/0", offset=1))
        self.assertIn(
            "coordinator.max.offsets", self.finish(member, "jobs/1")["rejected"]["jobs/1"]
        )

    def test_a_retry_succeeds_although_the_offset_has_become_the_end(self):
        self.begin()
        member = self.join("jobs/0")
        self.split(0, 10)
        epoch = member.shards["jobs/0"]["owner_epoch"]
        offsets = {"jobs/0": {"owner_epoch": epoch, "offset": 3}}
        for _ in range(2):
            self.assertNotIn(
                "rejected", member.send(offsets=offsets, finished={"jobs/0": epoch}).json
            )
        self.assertEqual(self.position(), (10, "", True))

    def test_children_may_be_declared_after_the_finish(self):
        self.begin()
        member = self.join("jobs/0")
        self.finish(member, "jobs/0")
        self.expect(member)
        self.split(0, 10)
        self.expect(member, "jobs/1", "jobs/2")


class Reopening(Case):
    def test_a_seek_reopens_the_shard_and_fences_the_old_finish(self):
        self.begin()
        member = self.join("jobs/0")
        epoch = member.shards["jobs/0"]["owner_epoch"]
        self.finish(member, "jobs/0", offset=7)
        result = self.seek(7, member)
        self.assertEqual((result.get("previous_finished"), result.get("finished")), (True, None))
        self.expect(member, "jobs/0")
        self.assertIn(
            "owner epoch", member.send_heartbeat(finished={"jobs/0": epoch})["rejected"]["jobs/0"]
        )
        self.assertEqual(self.position(), (7, "", False))

        result = self.seek(7, member, finished=True)
        self.assertEqual((result.get("previous_finished"), result.get("finished")), (None, True))
        self.assertEqual(self.position(), (7, "", True))
        self.expect(member)

    def test_descendants_stop_before_the_shard_runs_and_wait_until_it_is_finished(self):
        self.begin(3, shards=2)
        member = self.join("jobs/0", "jobs/1")
        self.split(0, 10)
        self.split(2, 10)
        self.finish(member, "jobs/0")
        self.expect(member, "jobs/1", "jobs/2", "jobs/3")
        self.finish(member, "jobs/2")
        self.expect(member, "jobs/1", "jobs/3", "jobs/4", "jobs/5")

        def is_asked_to_release():
            member.send_heartbeat(released={})
            return set(member.release) == {"jobs/3", "jobs/4", "jobs/5"}

        self.seek(4)
        self.wait(is_asked_to_release, 10, "the descendants are not revoked")
        member.send_heartbeat(
            released={shard: member.release[shard] for shard in ("jobs/3", "jobs/4")}
        )
        leader = self.cluster.wait_leader()
        self.cluster.kill(leader)
        self.cluster.wait_leader(other_than=leader)
        member.send_heartbeat(released={}, wait_ms=300)
        self.assertEqual(set(member.shards), {"jobs/1"}, "a grandchild is still held")

        self.expect(member, "jobs/0", "jobs/1")
        self.assertEqual(member.shards["jobs/0"]["offset"], 4)
        self.finish(member, "jobs/0")
        self.expect(member, "jobs/1", "jobs/3", "jobs/4", "jobs/5")
