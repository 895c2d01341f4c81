"""A shard's position changes only when its owner saves it or an operator sets it: the start of a
group, and what rosterctl does with parents that are retired or deleted."""

import json
import subprocess

from tests.harness import groups, http_api, timing, worker_api
from tests.harness.programs import OK, REJECTED, ROSTERCTL

MANIFEST = "topics: {bots: {shards: [eu, us, asia]}}"


class Positions(worker_api.Case):
    def setUp(self):
        super().setUp()
        self.begin(settings={"offsets.retention.check.interval.ms": 1000}, shards=1)

    def ctl(self, line, text="", status=OK):
        done = subprocess.run(
            [ROSTERCTL, "-b", f"127.0.0.1:{self.cluster.admin_ports[1]}", *line.split()],
            input=text,
            capture_output=True,
            text=True,
            timeout=timing.RESPONSE_S,
            check=False,
        )
        self.assertEqual(done.returncode, status, done)
        return done

    def shards(self, topic="bots"):
        return json.loads(self.ctl(f"topic export {topic}").stdout)["shards"]

    def starts(self, count, group="g", topic="bots", **about):
        """The offsets that a new worker gets. It leaves without saving any."""
        member = worker_api.Member(self.cluster, group, topics=[topic], **about)
        self.settle([member], [count])
        member.leave()
        return {name.partition("/")[2]: at["offset"] for name, at in member.shards.items()}

    def split_and_retire_eu(self):
        self.ctl("shard split bots eu=10 --children east,west")
        self.ctl("group seek reader bots/eu --to 10 --execute")
        self.wait_retired()

    def wait_retired(self):
        self.wait(lambda: self.shards()[0]["state"] == "retired", 10, "eu is not retired")

    def delete_eu(self):
        self.ctl("shard delete bots eu --execute")
        self.wait(lambda: self.shards()[0]["phase"] == "vacant", 10, "eu is not freed")

    def test_a_failing_command_and_its_successor_start_at_the_same_offset(self):
        record = self.cluster.directory / "starts"
        record.touch()

        def run_until_started(name):
            command = f'echo "{name} $ROSTER_OFFSET" >>{record}; exit 1'
            options = f"-b {self.cluster.workers(1)} --group g --topic jobs --start-from latest"
            with subprocess.Popen(
                [ROSTERCTL, "work", *options.split(), "--", "sh", "-c", command],
                stderr=subprocess.DEVNULL,
            ) as worker:
                try:
                    self.wait(lambda: name in record.read_text(), 10, "the command does not run")
                finally:
                    worker.terminate()

        self.ctl("shard end jobs 0=100")
        run_until_started("first")
        self.ctl("shard end jobs 0=160")
        run_until_started("second")
        self.assertEqual(set(record.read_text().splitlines()), {"first 100", "second 100"})

    def test_a_setting_says_that_it_comes_too_late(self):
        self.ctl("shard end jobs 0=100")
        self.assertNotIn("already started", self.ctl("group set g --start-from earliest").stderr)
        self.assertEqual(self.starts(1, topic="jobs", start_from="latest"), {"0": 0})
        self.assertIn(
            "already started, such as jobs", self.ctl("group set g --start-from latest").stderr
        )
        self.assertEqual(self.starts(1, topic="jobs"), {"0": 0})

        # Without any offset, the start is still copied by an export and restored by an undo.
        self.ctl("group import copy - --execute", self.ctl("group export g -o json").stdout)
        self.assertEqual(self.starts(1, "copy", "jobs", start_from="latest"), {"0": 0})
        undo = (
            self.ctl("group delete-offsets g jobs --execute").stdout.split("EOF")[1].lstrip("'\n")
        )
        self.ctl("group import g - --execute", undo)
        self.assertEqual(self.starts(1, topic="jobs"), {"0": 0})

        self.ctl("group delete-offsets g jobs --execute")
        self.assertEqual(self.starts(1, topic="jobs"), {"0": 100})
        self.ctl("group set other --start-from latest")
        self.ctl("group set other --start-from default")
        self.assertEqual(self.starts(1, "other", "jobs"), {"0": 0})

    def test_a_setting_says_which_members_ignore_it(self):
        earliest = self.ctl("group set g --start-from earliest").stderr
        self.assertRegex(earliest, "only to workers.*auto.offset.reset")
        latest = self.ctl("group set g --start-from latest").stderr
        self.assertRegex(latest, "Roster's own topics.*auto.offset.reset")
        self.assertEqual(self.ctl("group set g --start-from default").stderr, "")

    def test_an_import_restores_the_shards_that_were_at_their_start(self):
        self.ctl("topic create pair --partitions 2")
        self.starts(2, topic="pair")
        self.ctl("group seek g pair/0 --to 7 --execute")
        exported = self.ctl("group export g").stdout
        self.assertEqual(self.ctl("group import new - --execute", exported).stderr, "")
        self.ctl("shard end pair 0=30 1=30")
        self.starts(2, "early", "pair", start_from="latest")
        partial = json.dumps({**json.loads(exported), "at_start": []})
        imported = self.ctl("group import early - --execute", partial)
        self.assertIn("none in the file: 1, such as pair/1", imported.stderr)
        self.assertEqual(self.ctl("group export early").stdout, "pair,0,7\npair,1,30\n")
        self.assertEqual(self.ctl("group import early - --execute", exported).stderr, "")
        self.assertEqual(self.ctl("group export early").stdout, "pair,0,7\npair,1,0\n")

        self.ctl("group seek g pair/1 --to 0 --execute")
        self.assertEqual(self.ctl("group export g").stderr, "")

    def test_so_does_that_of_kafka_consumers(self):
        self.ctl("topic create pair --partitions 2")
        member = groups.Member(self.cluster, "g", "m", topics=["pair"], session_ms=600_000).open()
        self.addCleanup(member.close)
        groups.rebalance([member], [("pair", 0), ("pair", 1)])
        untouched = self.ctl("group export g").stdout
        self.assertIn("is unchanged", self.ctl("group import g - --execute", untouched).stdout)
        member.commit({("pair", 0): 7})
        exported = self.ctl("group export g").stdout
        member.commit({("pair", 0): 900, ("pair", 1): 900})
        member.leave()
        self.ctl("group import g - --execute", exported)
        self.assertEqual(self.ctl("group export g").stdout, "pair,0,7\npair,1,0\n")

    def test_an_export_guesses_no_start_for_a_topic_that_the_workers_have_not_begun(self):
        self.ctl("topic create first --partitions 1")
        self.ctl("topic create pair --partitions 2")
        self.starts(1, topic="first")
        self.ctl("group seek g pair/0 --to 7 --execute")
        exported = json.loads(self.ctl("group export g -o json").stdout)
        self.assertEqual({row["topic"] for row in exported["at_start"]}, {"first"})

    def test_a_later_start_at_latest_gives_a_seek_no_undo_to_0(self):
        self.ctl("shard create bots eu us")
        self.ctl("shard end bots eu=1000 us=1000")
        self.ctl("group set g --start-from latest")
        self.ctl("group seek g bots/eu --to 7 --execute")
        self.assertEqual(self.starts(2), {"eu": 7, "us": 1000})
        report = json.loads(self.ctl("group seek g --status -o json").stdout)
        self.assertEqual(report["not_in_undo"], ["bots/eu"])

    def test_a_seek_into_a_retired_shard_is_rejected(self):
        self.ctl("shard create bots eu")
        self.ctl("group seek g bots --to 10 --execute")
        self.ctl("shard split bots eu=10 --children east,west")
        self.wait_retired()
        rejected = self.ctl("group seek g bots --to 3 --execute", status=REJECTED)
        self.assertRegex(rejected.stderr, "bots/eu is retired.*--skip-retired")
        self.assertEqual(self.ctl("group export g --csv").stdout, "bots,0,10\n")

        self.ctl("group seek g bots/eu --to 3 --skip-retired --execute", status=REJECTED)
        self.ctl("group import g - --skip-retired", "bots,0,3\n", status=REJECTED)
        self.ctl("group seek g bots --to 3 --skip-retired --execute")
        self.assertEqual(self.starts(2), {"east": 3, "west": 3})

    def test_only_an_import_retires_a_shard_at_once(self):
        body = {"shards": [{"partition": 0, "end": 10, "retired": True}]}
        path = "/v1/topics/jobs/shards/split"
        self.assert_rejected(http_api.send(self.port, "POST", path, body), 400, "retired")
        self.ctl("group seek g jobs --to 1 --execute")
        response = http_api.send(self.cluster.admin_ports[1], "POST", path, body)
        self.assert_rejected(response, 409, "A group has worked on partition 0")

    def test_apply_skips_a_deleted_parent(self):
        self.ctl("apply -f -", MANIFEST.replace(", asia", ""))
        self.split_and_retire_eu()
        self.delete_eu()
        self.cluster.kill(1)
        self.cluster.restart(1)
        applied = self.ctl("apply -f -", MANIFEST)
        self.assertIn("bots/eu is a deleted parent, and is skipped", applied.stderr)
        self.assertEqual(set(self.starts(4)), {"us", "asia", "east", "west"})
        self.assertNotIn("eu", self.ctl("export").stdout)

    def test_a_deleted_parent_is_created_again_only_after_it_is_unlisted(self):
        """Workers declare their shards at each start, and may not know of the split."""
        self.ctl("apply -f -", MANIFEST)
        self.split_and_retire_eu()
        self.delete_eu()
        self.assertIn("deleted parents: 1", self.ctl("shard create bots eu africa").stderr)
        port, shards = self.cluster.workers_ports[1], "/v1/topics/bots/shards"
        self.assertEqual(http_api.send(port, "PUT", f"{shards}/eu").status, 409)
        self.assertEqual(set(self.starts(5)), {"us", "asia", "africa", "east", "west"})

        self.assertEqual(http_api.send(port, "POST", shards, {"unlist": ["eu"]}).status, 200)
        self.assertEqual(http_api.send(port, "PUT", f"{shards}/eu").status, 201)
        self.assertEqual(self.ctl("apply -f -", MANIFEST).stderr, "")

    def test_a_copied_topic_and_group_continue_where_the_originals_are(self):
        self.ctl("apply -f -", MANIFEST)
        self.split_and_retire_eu()
        self.ctl("shard end bots us=5")
        expected = {"us": 5, "asia": 0, "east": 0, "west": 0}
        self.assertEqual(self.starts(4, start_from="latest"), expected)
        self.ctl("shard end bots asia=70 east=80")

        # No retirement scan may make up for an import that leaves the parent sealed.
        self.cluster.kill(1)
        self.cluster.reconfigure({"offsets.retention.check.interval.ms": 86_400_000})
        self.cluster.restart(1)
        self.ctl("topic import copy - --execute", self.ctl("topic export bots").stdout)
        offsets = self.ctl("group export g -o json").stdout.replace('"bots"', '"copy"')
        self.ctl("group import moved - --execute", offsets)
        self.assertEqual(self.starts(4, "moved", "copy", start_from="latest"), expected)

        self.delete_eu()
        self.ctl("topic import later - --execute", self.ctl("topic export bots").stdout)
        self.wait(
            lambda: self.shards("later")[0].get("former_name") == "eu", 10, "the name is lost"
        )
