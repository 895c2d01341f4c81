"""Offsets of Roster's groups that a tool changes at Kafka's address: R29 (mirror)."""

import json
import pathlib
import shlex
import subprocess

from tests.harness.fake_kafka import HANG_UP
from tests.harness.programs import OK, ROSTERCTL, rosterctl
from tests.harness.timing import wait_until
from tests.integration.gateway.test_offsets import DIRECT_MEMBER, Case

CODE = "changed_in_kafka"
CHANGES_MAX = 500  # OFFSET_SYNC_FOREIGN_CHANGES


class Changes(Case):
    KAFKA, NODE_PORT = {"port": 30500, "wide_partitions": CHANGES_MAX + 1}, 30510
    MORE = {"health.threshold.ms": 1000, "gateway.metadata.timeout.ms": 600000}

    def ctl(self, *args):
        node = f"127.0.0.1:{self.cluster.admin_ports[self.cluster.wait_leader()]}"
        return rosterctl("-b", node, *args, timeout=200)

    def move_in(self, topic="t", partitions=2):
        """The group gets the offset 50 in each partition."""
        self.kafka.offsets[self.group] = {(topic, p): (50, -1, "") for p in range(partitions)}
        client = self.client()
        client.fetched()
        done = self.ctl("gateway", "move", "--to", "roster", "--execute", "--", self.group)
        self.assertEqual(done.returncode, OK, done)
        return client

    def change(self, offsets, topic="t"):
        """Sets offsets in Kafka, or deletes those that are None. This happens at the gateway's next
        read, since a change between its read and its write cannot be noticed."""

        def hook(call):
            if repr(self.group) in repr(call.request):
                del self.kafka.hooks["OffsetFetch"]
                for partition, offset in offsets.items():
                    if offset is None:
                        del self.kafka.offsets[self.group][topic, partition]
                    else:
                        self.kafka.offsets[self.group][topic, partition] = (offset, -1, "")

        self.kafka.hooks["OffsetFetch"] = hook

    def finding(self):
        report = json.loads(self.ctl("doctor", "-o", "json", "--", self.group).stdout)
        return next((found for found in report["findings"] if found["code"] == CODE), None)

    def wait_found(self, count):
        def find():
            found = self.finding()
            return found if found and found["count"] == count else None

        return wait_until(find, 20, self.cluster.tails)

    def run_command(self, finding):
        folder = shlex.quote(str(pathlib.Path(ROSTERCTL).parent))
        subprocess.run(["/bin/sh", "-c", f"PATH={folder}; {finding['command']}"], check=True)

    def wait_resolved(self, timeout_s=20):
        wait_until(lambda: not self.finding(), timeout_s, self.cluster.tails)

    def logged(self):
        lines = self.cluster.log(self.cluster.wait_leader()).read_text().splitlines()
        return [line for line in lines if f"{CODE} group={self.group} " in line]

    def setUp(self):
        super().setUp()
        self.kafka.hooks["ListOffsets"] = self.list_offsets

    @staticmethod
    def list_offsets(call):
        """Each log has the offsets from 0 to 1000."""

        def row(part):
            offset = 1000 if part["timestamp"] == -1 else 0
            return {"partition_index": part["partition_index"], "offset": offset}

        topics = call.request["topics"]
        return {"topics": [{**t, "partitions": [*map(row, t["partitions"])]} for t in topics]}


class WithoutAudits(Changes):
    MORE = {**Changes.MORE, "gateway.offsets.mirror.interval.ms": 3600000}

    def test_the_first_member_finds_a_reset(self):
        self.group = "-it's odd"
        client = self.move_in()
        self.change({0: 3, 1: 4})
        client.commit_as_member(51)
        finding = self.wait_found(2)
        self.cluster.wait_logged(1, CODE, 'offsets="t,0,3 t,1,4"')
        self.assertEqual([client.fetched(0), client.fetched(1)], [51, 50])
        client.leave()
        self.run_command(finding)
        self.assertEqual([client.fetched(0), client.fetched(1)], [3, 4])
        self.wait_resolved()

    def test_the_finding_ends_although_the_group_catches_up_at_once(self):
        client = self.move_in()
        self.change({0: 3})
        self.assertEqual(client.fetched(), 50)
        self.wait_found(1)
        client.commit(3)
        client.commit(60)
        self.wait_resolved()

    def test_a_higher_offset_of_a_stopped_group_takes_effect(self):
        client = self.move_in()
        self.change({0: 70})
        client.commit_as_member()
        self.assertEqual(client.fetched(), 70)
        self.assertEqual(self.logged(), [])

    def test_a_reset_in_both_directions_takes_effect_with_a_warning(self):
        client = self.move_in()
        self.change({0: 70, 1: 3})
        client.commit_as_member()
        self.assertEqual([client.fetched(0), client.fetched(1)], [70, 3])
        self.cluster.wait_logged(1, "release_rewinds", self.group, "partition=1 from=50 to=3")

    def test_a_move_back_warns(self):
        self.move_in()
        move = "gateway", "move", self.group, "--to", "kafka"
        self.assertEqual(self.ctl(*move).stderr, "")
        self.change({0: 3})
        self.assertIn(CODE, self.ctl(*move).stderr)
        self.assertIn(CODE, self.ctl(*move, "--execute").stderr)
        self.assertEqual(self.kafka.offset(self.group), 50)
        self.assertEqual(len(self.logged()), 1)


class RareAudits(Changes):
    MORE = {**Changes.MORE, "gateway.offsets.mirror.interval.ms": 1000}

    def test_resets_of_a_running_group(self):
        client = self.move_in()
        client.commit_as_member()
        self.change({0: 3, 1: 70})
        for partition in 0, 1:
            client.commit(51, partition, **client.member)
        self.wait_found(2)
        self.wait_mirrored(51)
        client.commit(71, 1, **client.member)
        self.assertEqual(self.wait_found(1)["shards"], ["t/0"])

    def test_a_negative_offset_is_not_reported(self):
        """KafkaJS resets to the earliest offset by committing -2."""
        client = self.move_in()
        client.commit_as_member()
        for offset in -2, 5, -7, 6:
            client.commit(offset, **client.member)
            self.wait_mirrored(offset)
        self.assertEqual(self.logged(), [])

    def test_a_negative_offset_is_not_behind_a_missing_one(self):
        """After a failure, the mirror skips the partitions that are ahead in Kafka."""
        client = self.move_in()
        client.commit_as_member()
        with self.mirror_rejected():
            client.commit(-2, 2, **client.member)
            self.cluster.wait_logged(1, "mirror_failed", self.group)
        self.wait_mirrored(-2, partition=2)
        log = self.cluster.log(1).read_text()
        self.assertNotIn(f"mirror_rewinds group={self.group} ", log)

    def test_a_skip_that_the_group_has_passed_is_not_offered(self):
        client = self.move_in()
        client.commit_as_member()
        self.change({0: 55, 1: 3})
        for partition in 0, 1:
            client.commit(60, partition, **client.member)
        for partition in 0, 1:
            self.wait_mirrored(60, partition)
        self.assertEqual(self.wait_found(1)["shards"], ["t/1"])

    def test_a_reset_before_the_last_commit_is_mirrored(self):
        client = self.move_in()
        client.commit_as_member(55)
        self.wait_mirrored(55)
        self.change({0: 50})
        client.commit(60, **client.member)
        client.leave()
        self.wait_mirrored(60)
        self.run_command(self.wait_found(1))
        self.assertEqual(client.fetched(), 50)

    def test_deletions(self):
        client = self.move_in()
        self.change({0: None})
        self.assertEqual(client.fetched(), 50)
        self.assertIsNone(self.wait_found(1)["command"])  # it would delete both offsets
        self.wait_mirrored(50)
        self.change({0: None, 1: None})
        self.assertEqual(client.fetched(), 50)
        self.run_command(self.wait_found(2))
        self.assertEqual(client.fetched(), -1)

    def test_limit_of_changes(self):
        for count in CHANGES_MAX, CHANGES_MAX + 1:
            self.group = f"wide-{count}"
            client = self.move_in("wide", count)
            self.change(dict.fromkeys(range(count), 3), "wide")
            client.commit_as_member()
            client.leave()
            finding = self.wait_found(CHANGES_MAX)
            self.assertEqual("".join(self.logged()).count("wide,"), CHANGES_MAX)
            if count == CHANGES_MAX:
                self.run_command(finding)
                self.wait_resolved()
            else:
                self.assertIsNone(finding["command"])
                self.cluster.wait_logged(1, CODE, self.group, "incomplete=true")


class Audits(Changes):
    def wait_audited(self):
        """Only an audit writes partition 1, which restores its metadata."""
        stored = self.kafka.offsets[self.group]
        stored["t", 1] = (50, -1, "not audited")
        wait_until(lambda: stored["t", 1] == (50, -1, ""), 20, self.cluster.tails)

    def test_the_finding_outlasts_the_repair_and_expires_after_a_commit(self):
        client = self.move_in()
        self.change({0: 3})
        self.wait_found(1)
        self.wait_mirrored(50)
        self.assertIn("t,0,3", self.finding()["command"])
        client.commit(51)
        self.wait_resolved(timeout_s=120)

    def test_a_delayed_mirror_write_is_not_reported(self):
        client, held = self.move_in(), []

        def hold(call):
            if call.request["group_id"] == self.group and "'committed_offset': 55" in repr(
                call.request
            ):
                del self.kafka.hooks["OffsetCommit"]
                held.append(call)
                return HANG_UP

        self.kafka.hooks["OffsetCommit"] = hold
        for offset in 55, 60:
            client.commit(offset)
            self.wait_mirrored(offset)
        self.kafka.respond(held[0])
        client.commit(65)
        self.wait_mirrored(65)
        self.assertEqual(self.logged(), [])

    def test_rosters_own_changes_are_not_reported(self):
        client = self.move_in()
        for offset in 60, 7, None, 8:
            if offset is None:
                client.delete()
            else:
                client.commit(offset)
            self.wait_mirrored(offset)
        for offset, commits in (70, True), (80, False), (75, True):
            self.assertEqual(client.transact({0: offset}), 0)
            self.kafka.end(self.group, commits)
            client.fetched()
        # The plain commit wins, so Roster never learns the offset of this transaction.
        self.assertEqual(client.transact({0: 85}), 0)
        with self.mirror_rejected():
            client.commit(90)
            self.kafka.end(self.group, commits=True)
            self.cluster.wait_logged(1, "mirror_failed", self.group)
        self.wait_audited()
        self.assertEqual(self.logged(), [])

    def test_a_denied_topic_is_not_a_deletion(self):
        client = self.move_in()
        client.commit(5, topic="u")
        wait_until(lambda: ("u", 0) in self.kafka.offsets[self.group], 20, self.cluster.tails)
        self.kafka.denied.add("u")
        self.addCleanup(self.kafka.denied.clear)
        client.fetched()
        self.wait_audited()
        self.assertEqual(self.logged(), [])

    def test_members_in_kafka_replace_the_finding(self):
        client = self.move_in()
        client.commit_as_member()
        self.change({0: 3})
        self.wait_found(1)
        self.kafka.members[self.group] = DIRECT_MEMBER
        self.wait_resolved()


class Failover(Changes):
    NODES = 3

    def test_the_next_leader_reports_only_the_foreign_change(self):
        client = self.move_in()
        with self.mirror_rejected():
            client.commit_as_member(60)
            self.cluster.kill(self.cluster.wait_leader())
            self.kafka.offsets[self.group]["t", 1] = (3, -1, "")
            self.wait_found(1)
        self.wait_mirrored(60)
        self.wait_mirrored(50, partition=1)
        self.assertEqual(self.wait_found(1)["shards"], ["t/1"])
