"""Positions that are cursors or start times: nothing erases them by accident, and exports and undos
carry them.

Tests the limit LIMIT_START_TIME_MS.
"""

import http.server
import json
import subprocess
import threading
import time

from tests.harness import http_api, timing, worker_api
from tests.harness.programs import OK, REJECTED, ROSTERCTL, UNKNOWN, USAGE

CURSOR = "49" + "0" * 53 + "7"
TIME, TIME_MS = "2020-01-01T00:00:00Z", 1_577_836_800_000
START_TIME_MAX_MS = 253_402_300_799_999
OLDEST = None
CRON_STATUS = f"{TIME} status=0 next={TIME} schedule=@daily"


def undo_in(output):
    return output.split("EOF")[1].lstrip("'\n")


class Case(worker_api.Case):
    def setUp(self):
        super().setUp()
        self.begin(shards=2)

    def ctl(self, line, text="", status=OK, port=None):
        port = port or self.cluster.admin_ports[1]
        done = subprocess.run(
            [ROSTERCTL, "-b", f"127.0.0.1:{port}", *line.split()],
            input=text,
            capture_output=True,
            text=True,
            timeout=timing.RESPONSE_S,
            check=False,
        )
        self.assertEqual(done.returncode, status, done)
        return done

    def join(self, group="g", topic="jobs", count=2, **about):
        member = worker_api.Member(self.cluster, group, topics=[topic], **about)
        self.settle([member], [count])
        return member

    def positions(self, group="g", **about):
        """Where a new worker begins each shard: after a cursor, at a time, or at OLDEST."""
        member = self.join(group, **about)
        member.leave()
        return [at.get("text") or at.get("timestamp_ms") for _, at in sorted(member.shards.items())]

    def save(self, **fields):
        member = self.join()
        epoch = member.shards["jobs/0"]["owner_epoch"]
        member.send_heartbeat(offsets={"jobs/0": {"owner_epoch": epoch, "offset": 3, **fields}})
        member.leave()

    def change(self, line):
        """Runs a command, and returns the input of the undo that it prints."""
        return undo_in(self.ctl(f"{line} --execute").stdout)

    def export(self, group="g"):
        return self.ctl(f"group export {group} -o json").stdout

    def load(self, text, group="g"):
        return self.ctl(f"group import {group} - --execute", text)

    def post_seek(self, entry, **request):
        body = {"offsets": [{"topic": "jobs", "partition": 0, **entry}], **request}
        return http_api.send(self.cluster.admin_ports[1], "POST", "/v1/groups/g/seek", body)


class Cursors(Case):
    def test_saves_from_before_a_seek_do_not_count_towards_a_final_end(self):
        self.save(text=CURSOR)
        self.ctl("shard split jobs 0=4")
        self.post_seek({"start_timestamp_ms": TIME_MS})
        self.assertEqual(self.join().shards["jobs/0"]["offset"], 0)

    def test_an_undo_reopens_a_shard_that_had_no_offset(self):
        position = {"topic": "jobs", "partition": 0, "offset": 0, "finished": True}
        self.load(undo_in(self.load(json.dumps({"offsets": [position]})).stdout))
        self.assertEqual(self.positions(), [OLDEST, OLDEST])

    def test_only_a_seek_that_says_so_erases_a_cursor(self):
        self.save(text=CURSOR)
        csv = self.ctl("group export g --csv")
        self.assertIn("CSV lacks cursors", csv.stderr)
        for line in (
            "seek g jobs/0 --to 1",
            "seek g --to earliest --execute",
            "import g - --execute",
        ):
            self.assertIn(
                "--discard-cursor", self.ctl(f"group {line}", csv.stdout, REJECTED).stderr
            )
        self.assert_rejected(self.post_seek({"offset": 1, "metadata": "note"}), 409, "cursor")
        self.assertEqual(self.positions(), [CURSOR, OLDEST])

        undo = self.change("group seek g --to earliest --discard-cursor")
        self.assertEqual(self.positions(), [OLDEST, OLDEST])
        self.load(undo)
        self.assertEqual(self.positions(), [CURSOR, OLDEST])
        self.ctl("group seek g --to earliest", status=REJECTED)

    def test_a_seek_sets_a_cursor_or_a_time(self):
        undo_cursor = self.change(f"group seek g --cursor {CURSOR} jobs/0")
        self.assertEqual(self.positions(), [CURSOR, OLDEST])
        undo_time = self.change(f"group seek g --start-timestamp {TIME} jobs")
        self.assertEqual(self.positions(), [TIME_MS, TIME_MS])
        self.ctl("group seek g jobs/1 --to 5", status=REJECTED)

        self.load(undo_time)
        self.assertEqual(self.positions(), [CURSOR, OLDEST])
        self.load(undo_cursor)
        self.assertEqual(self.positions(), [OLDEST, OLDEST])

    def test_a_conditional_seek_requires_the_offset(self):
        self.assert_rejected(self.post_seek({"offset": 9, "if_offset": 0}), 409, "has changed")
        self.save()
        self.assert_rejected(self.post_seek({"offset": 9, "if_offset": 2}), 409, "has changed")
        self.assertEqual(self.post_seek({"offset": 9, "if_offset": 3}).status, 200)

        member = self.join()
        saved = {"jobs/0": {**member.shards["jobs/0"], "offset": 10}}
        rewind = {"offset": 1, "if_offset": 9}
        self.assertEqual(self.post_seek(rewind, id="first").status, 202)
        self.assert_rejected(self.post_seek({"offset": 1}, id="first"), 409, "Use a new id")
        self.wait(lambda: member.send_heartbeat().get("release"), 10, "nothing is revoked")
        member.send_heartbeat(offsets=saved)
        self.assertIn("is outdated", self.ctl("group seek g --status", status=REJECTED).stderr)
        self.assert_rejected(self.post_seek(rewind, id="first"), 409, "changed meanwhile")
        self.settle([member], [2])
        self.assertEqual(member.shards["jobs/0"]["offset"], 10)

    def test_a_first_cursor_stops_a_waiting_seek(self):
        member = self.join()
        saved = {"jobs/0": {**member.shards["jobs/0"], "offset": 1, "text": CURSOR}}
        self.assertEqual(self.post_seek({"offset": 9}, id="first").status, 202)
        self.wait(lambda: member.send_heartbeat().get("release"), 10, "nothing is revoked")
        member.send_heartbeat(offsets=saved)
        self.assertIn("erased a cursor", self.ctl("group seek g --status", status=REJECTED).stderr)
        self.assert_rejected(self.post_seek({"offset": 9}, id="first"), 409, "saved a cursor")
        self.settle([member], [2])
        self.assertEqual(member.shards["jobs/0"]["text"], CURSOR)

    def test_the_status_of_a_cron_job_and_the_time_of_a_record_are_no_cursors(self):
        for fields in ({"text": CRON_STATUS, "kind": "cron"}, {"timestamp_ms": TIME_MS}):
            self.save(**fields)
            self.change("group seek g --to earliest")
            self.assertEqual(self.positions(), [OLDEST, OLDEST])

    def test_operators_see_them(self):
        self.save(text=CURSOR, timestamp_ms=5)
        self.change(f"group seek g --start-timestamp {TIME} jobs/1")
        self.assertRegex(self.ctl("group describe g -o wide").stdout, f"(?s){CURSOR}.*{TIME}")
        self.assertRegex(self.ctl("shard describe g jobs/0").stdout, f"Cursor +{CURSOR}")
        self.assertRegex(self.ctl("shard describe g jobs/1").stdout, f"Start time +{TIME}")
        self.assertRegex(self.ctl("group seek g --cursor next jobs/0").stdout, f"{CURSOR} +next")

    def test_a_cursor_may_look_like_a_time(self):
        for offset, cursor in enumerate(["ts=5", "ts=5 a", "ts=- a", "ts=- "], start=1):
            self.save(offset=offset, text=cursor)
            self.assertEqual(self.positions(), [cursor, OLDEST])
            shard = json.loads(self.ctl("shard describe g jobs/0 -o json").stdout)
            self.assertIsNone(shard["time_lag_ms"])
        self.change("group seek g --cursor ts=6 jobs/0")
        self.load(self.export(), group="copy")
        self.assertEqual(self.positions("copy"), ["ts=6", OLDEST])

    def test_invalid_seeks(self):
        for options in (
            "--cursor a jobs",
            f"--cursor a --start-timestamp {TIME} jobs/0",
            "--start-timestamp 5 jobs",
            "--start-timestamp 2999-01-01T00:00Z jobs",
        ):
            self.ctl(f"group seek g {options}", status=USAGE)
        for entry in (
            {"cursor": ""},
            {"cursor": "a", "offset": 1},
            {"cursor": "a", "start_timestamp_ms": 1},
            {"offset": 1, "kind": "cursor"},
            {"offset": 1, "kind": "cron"},
            {"offset": 1, "metadata": "a", "kind": "other"},
            {"cursor": "a", "kind": "cursor"},
            {"start_timestamp_ms": START_TIME_MAX_MS + 1},
        ):
            self.assertEqual(self.post_seek(entry).status, 400, entry)
        for _ in range(2):
            self.assertEqual(
                self.post_seek({"start_timestamp_ms": START_TIME_MAX_MS}, id="x").status, 200
            )
        self.assert_rejected(self.post_seek({"cursor": "a"}, id="x"), 409, "differs")


class Kinds(Case):
    def kind(self, group="g"):
        return json.loads(self.export(group))["offsets"][0].get("kind")

    def groups_with_jobs(self):
        jobs = http_api.get(self.cluster, 1, "/v1/cron").json["jobs"]
        return sorted(job["group"] for job in jobs)

    def test_a_cursor_may_look_like_the_status_of_a_cron_job(self):
        self.save(text=CRON_STATUS)
        self.assertEqual(self.groups_with_jobs(), [])
        self.ctl("group seek g --to earliest --execute", status=REJECTED)

    def test_a_save_may_change_only_the_kind(self):
        for kind in "cursor", "cron", "cursor":
            self.save(text=CRON_STATUS, kind=kind)
            self.assertEqual(self.kind(), kind)

    def test_a_repeated_offset_keeps_the_kind(self):
        self.save(text=CRON_STATUS, kind="cron")
        self.save()
        self.assertEqual(self.kind(), "cron")

    def test_an_unknown_kind_is_not_saved(self):
        member = self.join()
        epoch = member.shards["jobs/0"]["owner_epoch"]
        saved = {"owner_epoch": epoch, "offset": 3, "text": "a", "kind": "other"}
        response = member.send_heartbeat(offsets={"jobs/0": saved})
        self.assertIn("kind must be", response["rejected"]["jobs/0"])

    def test_each_kind_survives_an_export_an_undo_and_a_restart(self):
        for kind in "offset", "cursor", "cron":
            entry = {"offset": 3, "metadata": CRON_STATUS, "kind": kind, "discard_cursor": True}
            self.assertEqual(self.post_seek(entry).status, 200)
            self.load(self.export(), group=kind)
            self.load(self.change(f"group seek {kind} --to earliest --discard-cursor"), group=kind)
            self.load(self.change(f"group seek {kind} --cursor a jobs/0"), group=kind)
            self.load(self.change(f"group delete-offsets {kind} jobs"), group=kind)
            self.join(kind).leave()
        self.cluster.restart(1)
        self.cluster.wait_leader()
        for kind in "offset", "cursor", "cron":
            self.assertEqual(self.kind(kind), kind)
        self.assertEqual(self.groups_with_jobs(), ["cron"])

    def test_an_imported_text_without_a_kind_is_protected(self):
        for _ in range(2):
            self.assertEqual(self.post_seek({"offset": 3, "metadata": CURSOR}, id="x").status, 200)
        self.ctl("group seek g --to earliest --execute", status=REJECTED)
        # A repeated import has a new id. It erases nothing, unless its text is another.
        self.assertEqual(self.post_seek({"offset": 3, "metadata": CURSOR}).status, 200)
        self.assertEqual(self.post_seek({"offset": 3, "metadata": "other"}).status, 409)


class FailsOnce(http.server.BaseHTTPRequestHandler):
    """Fails the first request, as during an election, and forwards the others to the node."""

    def forward(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0))) or None
        self.server.methods.append(self.command)
        if len(self.server.methods) == 1:
            self.send_error(503)
            return
        response = http_api.send(self.server.node_port, self.command, self.path, body)
        self.send_response(response.status)
        self.end_headers()
        self.wfile.write(response.body)

    do_GET = do_POST = do_PUT = do_PATCH = forward


class StartTime(Case):
    def start_at_latest(self):
        before_ms = int(time.time() * 1000)
        first, second = self.positions(start_from="latest")
        self.assertEqual(first, second)
        self.assertLessEqual(before_ms, first)
        return first

    def test_an_export_carries_it_with_the_cursors(self):
        start_ms = self.start_at_latest()
        self.save(text=CURSOR, timestamp_ms=5)
        self.load(self.export(), "copy")
        self.assertEqual(self.positions("copy", start_from="latest"), [CURSOR, start_ms])
        self.assertEqual(self.export("copy"), self.export())
        self.ctl("group seek copy --to earliest", status=REJECTED)

    def test_an_import_only_makes_it_earlier(self):
        start_ms = self.start_at_latest()
        later = {"started": ["jobs"], "start_timestamp_ms": {"jobs": start_ms + 1}}
        self.assertIn("keeps that start", self.load(json.dumps(later)).stderr)
        self.assertEqual(self.positions(), [start_ms, start_ms])
        self.load(json.dumps({"started": ["jobs"], "start_timestamp_ms": {"jobs": TIME_MS}}))
        self.assertEqual(self.positions(), [TIME_MS, TIME_MS])
        self.load(json.dumps({"started": ["jobs"]}))
        self.assertEqual(self.positions(), [OLDEST, OLDEST])

    def start_failing_proxy(self):
        proxy = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), FailsOnce))
        proxy.node_port = self.cluster.admin_ports[1]
        proxy.methods = []
        threading.Thread(target=proxy.serve_forever).start()
        self.addCleanup(proxy.shutdown)
        return proxy

    def test_an_import_takes_a_shard_back_to_it(self):
        start_ms = self.start_at_latest()
        exported = self.export()
        self.save(text=CURSOR)
        self.load(exported)
        self.assertEqual(self.positions(), [start_ms, start_ms])

    def test_an_import_warns_of_kept_offsets_although_a_read_fails(self):
        self.start_at_latest()
        self.save(text=CURSOR)
        proxy = self.start_failing_proxy()
        export = json.dumps({"started": ["jobs"]})
        done = self.ctl("group import g - --execute", export, port=proxy.server_port)
        self.assertIn("have an offset here but none in the file: 1", done.stderr)

    def test_an_import_lowers_it_before_the_offsets_although_a_read_fails(self):
        self.start_at_latest()
        self.save(text=CURSOR)
        proxy = self.start_failing_proxy()

        export = {**json.loads(self.export()), "start_timestamp_ms": {"jobs": TIME_MS}}
        self.ctl("group import g - --execute", json.dumps(export), port=proxy.server_port)
        after_the_start = proxy.methods[proxy.methods.index("PUT") :]
        self.assertIn("POST", after_the_start)
        self.assertEqual(self.positions(), [CURSOR, TIME_MS])

    def test_a_failed_import_says_whether_it_has_lowered_one(self):
        self.start_at_latest()
        self.save(text=CURSOR)
        self.ctl("shard create mails a")
        self.join(topic="mails", count=1, start_from="latest").leave()
        export = json.loads(self.export())
        for jobs_ms, status in ((-1, REJECTED), (TIME_MS, UNKNOWN)):
            export["start_timestamp_ms"] = {"jobs": jobs_ms, "mails": -1}
            done = self.ctl("group import g - --execute", json.dumps(export), status)
        self.assertIn("repeat the import", done.stderr)
        self.assertEqual(self.positions(), [CURSOR, TIME_MS])

    def test_an_undo_restores_it(self):
        start_ms = self.start_at_latest()
        self.assertIn("group's start time: 2", self.ctl("group seek g jobs --to 5").stdout)
        for line in ("delete-offsets g jobs", "seek g --cursor a jobs/0", "seek g jobs/1 --to 5"):
            self.load(self.change(f"group {line}"))
            self.assertEqual(self.positions(), [start_ms, start_ms])

    def test_it_is_deleted_with_the_offsets(self):
        self.start_at_latest()
        self.change("group delete-offsets g jobs")
        self.assertEqual(self.positions(), [OLDEST, OLDEST])

    def test_a_worker_that_repeats_its_offset_keeps_it(self):
        start_ms = self.start_at_latest()
        self.save(offset=0)
        self.assertEqual(self.positions(), [start_ms, start_ms])

    def test_a_group_with_a_cursor_gets_none(self):
        self.change(f"group seek g --cursor {CURSOR} jobs/0")
        self.assertEqual(self.positions(start_from="latest"), [CURSOR, OLDEST])

    def test_a_finish_without_a_save_is_exported_and_undone_with_it(self):
        start_ms = self.start_at_latest()
        member = self.join()
        member.send_heartbeat(finished={"jobs/0": member.shards["jobs/0"]["owner_epoch"]})
        member.leave()
        exported = self.export()
        (row,) = json.loads(exported)["offsets"]
        self.assertEqual((row["finished"], row["metadata"]), (True, f"ts={start_ms}"))
        self.assertEqual(self.ctl("group export g").stdout, exported)
        self.load(exported, "copy")
        self.assertEqual(self.export("copy"), exported)

        undo = self.change("group seek g --cursor a jobs/0")
        self.assertEqual(self.positions(), ["a", start_ms])
        self.load(undo)
        self.assertEqual(self.export(), exported)

    def test_a_backup_restores_it(self):
        start_ms = self.start_at_latest()
        path = self.cluster.directory / "backup"
        self.ctl(f"backup create {path}")
        about = json.loads(self.ctl(f"backup verify {path} -o json").stdout)
        self.cluster.reconfigure({"cluster.id": about["restore_as"]})
        self.cluster.kill(1)
        self.cluster.spawn(1)
        self.ctl(f"--timeout 150s backup restore {path}")
        self.assertEqual(self.positions(start_from="latest"), [start_ms, start_ms])


class Streams(Case):
    def setUp(self):
        super().setUp()
        self.declare("a")
        self.declare("b")

    def declare(self, name, *parents):
        body = {"create": [{"name": name, "parents": parents}]}
        response = worker_api.call(self.cluster, "POST", "/v1/topics/events/shards", body)
        self.assertEqual(response.status, 200, response)

    def test_a_time_or_latest_is_handed_to_the_worker(self):
        self.change(f"group seek g events --to {TIME}")
        self.assertEqual(self.positions(topic="events", start_from="latest"), [TIME_MS, TIME_MS])
        before_ms = int(time.time() * 1000)
        self.change("group seek g --to latest")
        first, second = self.positions(topic="events")
        self.assertEqual(first, second)
        self.assertLessEqual(before_ms, first)

    def test_the_start_time_is_protected_and_reaches_a_child(self):
        member = self.join(topic="events", start_from="latest")
        parent = member.shards["events/a"]
        member.send_heartbeat(finished={"events/a": parent["owner_epoch"]})
        member.leave()
        self.declare("c", "a")
        for shard in ("a", "b", "c"):
            rejected = self.ctl(f"group seek g events/{shard} --to earliest", status=REJECTED)
            self.assertIn("--discard-cursor", rejected.stderr)
        self.load(self.change("group seek g --to earliest --discard-cursor"))
        shards = self.join(topic="events").shards
        times = {name: at["timestamp_ms"] for name, at in shards.items()}
        self.assertEqual(
            times, {"events/b": parent["timestamp_ms"], "events/c": parent["timestamp_ms"]}
        )

    def test_an_import_can_leave_out_the_shards_that_are_gone(self):
        rows = [{"topic": "events", "name": name, "cursor": CURSOR} for name in ("gone", "b")]
        text = json.dumps({"offsets": rows})
        self.ctl("group import g - --execute", text, REJECTED)
        self.ctl("group import g - --execute --skip-retired", text)
        self.assertEqual(self.positions(topic="events"), [OLDEST, CURSOR])
