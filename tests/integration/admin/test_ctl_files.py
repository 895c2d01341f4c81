"""rosterctl reads files and times as people, Windows and spreadsheets write them."""

import calendar
import json

from tests.harness import http_api, saved_files
from tests.harness.programs import OK, REJECTED, USAGE, rosterctl

CLEAN = "jobs,0,5\njobs,1,1700\n"
OFFSETS = [("jobs", 0, 5), ("jobs", 1, 1700)]


class Case(http_api.AdminTest):
    def setUp(self):
        super().setUp()
        self.cluster = self.start(1)
        self.cluster.create_topic("jobs", 2)

    def ctl(self, *args, status=OK):
        done = rosterctl("-b", f"127.0.0.1:{self.cluster.admin_ports[1]}", *args)
        self.assertEqual(done.returncode, status, done)
        return done.stdout if status == OK else done.stderr

    def file(self, content):
        path = self.cluster.directory / "saved"
        path.write_bytes(content if isinstance(content, bytes) else content.encode())
        return path

    def assert_reads_like_clean(self, text, *command):
        expected = self.ctl(*command, self.file(text))
        for name, content in saved_files.readable(text).items():
            self.assertEqual(self.ctl(*command, self.file(content)), expected, name)

    def assert_rejects_utf16(self, text, *command):
        for name, content in saved_files.utf16(text).items():
            error = self.ctl(*command, self.file(content), status=USAGE)
            self.assertIn("save it as UTF-8", error, name)


class Offsets(Case):
    def planned(self, content, group="g"):
        shown = json.loads(self.ctl("group", "import", group, self.file(content), "-o", "json"))
        return [(row["topic"], row["partition"], row["offset"]) for row in shown["offsets"]]

    def test_each_form_of_csv_has_the_same_offsets(self):
        for content in (
            *saved_files.readable(CLEAN).values(),
            "topic,partition,offset\n" + CLEAN,
            "\ufeffTopic;Partition;Offset\r\njobs;0;5\r\n;;\r\njobs;1;1700\r\n",
            "TOPIC,CURRENT-OFFSET,PARTITION\njobs,5,0\njobs,1700,1\n",
            "offset,Group ID,topic,partition\n5,g,jobs,0\n9,other,jobs,0\n1700,g,jobs,1\n",
            "sep=;\n" + CLEAN.replace(",", ";"),
            CLEAN.replace(",", "\t"),
            CLEAN.replace(",", " \t "),
            CLEAN.replace(",", " , "),
            CLEAN.replace(",", "\t,\t"),
            CLEAN.replace("\n", ",,\n"),
            ",topic,,partition,offset\n,jobs,,0,5\n,jobs,,1,1700\n",
            "\n  \n,,\n" + CLEAN + ",,\n\n",
            '"jobs","0","5"\n "jobs" , 1, "1700"\n',
            "\ufeffg,jobs,0,5\n\ufeffg,jobs,1,1700\n",
        ):
            with self.subTest(content=content):
                self.assertEqual(self.planned(content), OFFSETS)

    def test_a_group_may_have_a_delimiter_or_the_name_of_a_column(self):
        for group, row in (
            ("a,b", "a,b;jobs;0;5"),
            ("a;b", "a;b,jobs,0,5"),
            ("a,b", "a,b\tjobs\t0\t5"),
            ("a,b,c,d,e", '"a,b,c,d,e";jobs;0;5'),
            (" a", '" a",jobs,0,5'),
            ("group", "group,jobs,0,5"),
        ):
            with self.subTest(row=row):
                self.assertEqual(self.planned(row, group), OFFSETS[:1])

    def test_an_error_names_its_line_and_cause(self):
        for content, message in (
            ("jobs,0,5\r\n\r\njobs,1,1,700\r\n", ":3: expected 3 values"),
            ("jobs;0;5\rjobs;1;1,700\r", ":2: the offset must be .* not '1,700'"),
            ("jobs,0,1.7E+15\n", ":1: the offset must be .* not '1.7E"),
            ("g,jobs,0,5\ng,jobs,1,\n", ":2: expected 4 values"),
            ("g,jobs,0,5\n,jobs,1,6\n", ":2: expected 4 values"),
            ("jobs,alice,5\n", ":1: the partition must be .* not 'alice'"),
            ("Offsets of Monday\n" + CLEAN, ":1: expected TOPIC.* 'Offsets of Monday'"),
            ("topic,partition,offset,cursor\n", ":1: the header's column 'cursor' is unknown"),
            ("topic,offset\njobs,5\n", ":1: the header must name"),
            (CLEAN + '"jobs,2,5\njobs,3,5\n', ":3: a quote is not closed"),
            (CLEAN + 'jo"bs,2,5\n', ":3: a quote is misplaced"),
            ("g,jobs,0,5\nmüller,jobs,1,6\n".encode("cp1252"), ":2: .*save the file as UTF-8"),
            ("jobs,0,5\0 00\n", ":1: this is not UTF-8 text"),
        ):
            with self.subTest(content=content):
                error = self.ctl("group", "import", "g", self.file(content), status=USAGE)
                self.assertRegex(error, message)
        self.assert_rejects_utf16(CLEAN, "group", "import", "g")

    def test_json(self):
        rows = [dict(zip(("topic", "partition", "offset"), row, strict=True)) for row in OFFSETS]
        text = "\n " + json.dumps({"offsets": rows}, indent=2)
        self.assertEqual(self.planned(text), OFFSETS)
        self.assert_reads_like_clean(text, "group", "import", "g")
        self.assert_rejects_utf16(text, "group", "import", "g")
        floats = json.dumps(
            {"offsets": [{**row, "partition": row["partition"] / 1} for row in rows]}
        )
        error = self.ctl("group", "import", "g", self.file(floats), status=REJECTED)
        self.assertIn('"partition" must be an integer', error)

    def test_an_empty_object_is_rejected(self):
        error = self.ctl("group", "import", "g", self.file("{}"), "--execute", status=USAGE)
        self.assertIn("the object is empty", error)

    def test_json_of_another_shape_changes_nothing(self):
        row = {"topic": "jobs", "partition": 0, "offset": 1700}
        good = {"offsets": [row], "started": ["jobs"]}
        for change, message in (
            ({"offsets": row}, '"offsets" must be an array'),
            ({"offsets": None}, '"offsets" must be an array'),
            ({"Offsets": [row]}, 'unknown key "Offsets"; valid keys are: offsets'),
            ({"started": "jobs"}, '"started" must be an array of strings'),
            ({"started": [7]}, '"started" must be an array of strings'),
            ({"start_timestamp_ms": 5}, '"start_timestamp_ms" must be an object'),
            ({"start_timestamp_ms": {"jobs": "5"}}, 'of "jobs" must be an integer'),
            ({"start_timestamp_ms": {"job": 5}}, '"started" must list that topic'),
            ({"at_start": row}, '"at_start" must be an array'),
            ({"at_start": [[row]]}, "at_start[0] must be an object"),
            ({"at_start": [row, {**row, "Name": "a"}]}, 'at_start[1]: unknown key "Name"'),
            ({"at_start": [{**row, "partition": 1.0}]}, '"partition" must be an integer'),
            ({"at_start": [{"topic": "jobs", "offset": 0}]}, 'a "name" or a "partition"'),
        ):
            with self.subTest(change=change):
                path = self.file(json.dumps(good | change))
                error = self.ctl("group", "import", "g", path, "--execute", status=USAGE)
                self.assertIn(message, error)
        misspelt = self.file(json.dumps({"offsets": [{**row, "Metadata": "page-17"}]}))
        error = self.ctl("group", "import", "g", misspelt, "--execute", status=REJECTED)
        self.assertIn("Metadata", error)
        self.assertEqual(json.loads(self.ctl("group", "list", "-o", "json"))["groups"], [])

        # This is what jq '{offsets, at_start, started, start_timestamp_ms}' leaves.
        lacking = dict.fromkeys(("at_start", "started", "start_timestamp_ms"))
        self.assertEqual(self.planned(json.dumps(good | lacking)), [("jobs", 0, 1700)])

    def test_rows_of_other_groups_are_counted(self):
        address = f"127.0.0.1:{self.cluster.admin_ports[1]}"
        path = self.file("g,jobs,0,5\nG,jobs,1,1700\nother,jobs,0,9\n")
        done = rosterctl("-b", address, "group", "import", "g", path, "--execute")
        self.assertEqual(done.returncode, OK, done)
        self.assertIn(f"other groups that are left out: 2, the first at {path}:2", done.stderr)
        self.assertEqual(self.ctl("group", "export", "g", "--csv"), "jobs,0,5\n")
        done = rosterctl("-b", address, "group", "import", "g", self.file("g,jobs,0,5\n"))
        self.assertNotIn("other groups", done.stderr)


class OtherFiles(Case):
    def test_a_topic_of_another_shape(self):
        self.ctl("shard", "create", "bots", "alice", "bob")
        first, second = json.loads(self.ctl("topic", "export", "bots"))["shards"]
        without_phase = {key: value for key, value in first.items() if key != "phase"}
        for shards, message in (
            ([first, {**second, "parents": 0}], '"parents" must be an array of integers'),
            ([first, {**second, "parents": ["alice"]}], '"parents" must be an array of integers'),
            ([first, {**second, "weight": "3"}], 'shards[1]: "weight" must be an integer'),
            ([first, {**second, "unlisted": "true"}], '"unlisted" must be true or false'),
            ([first, {**second, "Weight": 3}], 'unknown key "Weight"'),
            ([without_phase, second], "has a name, so partition 0 needs its phase"),
        ):
            with self.subTest(shards=shards):
                path = self.file(json.dumps({"shards": shards}))
                self.assertIn(message, self.ctl("topic", "import", "copy", path, status=USAGE))

    def test_a_topic(self):
        text = self.ctl("topic", "export", "jobs")
        self.assert_reads_like_clean(text, "topic", "import", "copy")
        self.assert_rejects_utf16(text, "topic", "import", "copy")

    def test_a_manifest(self):
        text = "groups:\n  g:\n    crash_backoff: false\n"
        apply = "apply", "--dry-run", "-f"
        self.assert_reads_like_clean(text, *apply)
        expected = self.ctl(*apply, self.file(text))
        self.assertEqual(self.ctl(*apply, self.file(text.replace("false", "False"))), expected)
        tabs = self.file(text.replace("  ", "\t"))
        self.assertRegex(self.ctl(*apply, tabs, status=USAGE), ":2: .* not with tabs")
        other_encoding = self.file(text.replace(" g:", " müller:").encode("cp1252"))
        self.assertRegex(self.ctl(*apply, other_encoding, status=USAGE), ":2: .* as UTF-8")

    def test_a_list_of_names(self):
        sync = "shard", "sync", "bots", "cat"
        self.ctl(*sync, self.file("alice\nbob\n"))
        self.assertIn("0 unlisted", self.ctl(*sync, self.file("\ufeffalice\n\ufeffbob\n")))
        self.assert_reads_like_clean("alice\nbob\n", *sync)
        self.assert_rejects_utf16("alice\nbob\n", *sync)
        # The part before the NUL is a name that nobody has listed.
        self.assertIn("'ali\\x00ce'", self.ctl(*sync, self.file("ali\0ce\nbob"), status=REJECTED))

    def test_a_listing_of_a_stream(self):
        sync = "shard", "sync-stream", "clicks", "cat"
        self.ctl(*sync, self.file("a\nb a\nc\n"))
        self.assert_reads_like_clean("a\nb a\nc\n", *sync)
        self.assert_rejects_utf16("a\nb a\nc\n", *sync)


class Times(Case):
    def seek(self, option, time, status=OK):
        return self.ctl("group", "seek", "g", "jobs/0", option, time, "-o", "json", status=status)

    def test_each_form_is_the_same_instant(self):
        self.ctl("group", "seek", "g", "jobs/0", "--to", 1, "--execute")
        minute_ms = calendar.timegm((2025, 12, 1, 4, 30, 0)) * 1000
        for time, ms in (
            ("2025-12-01T04:30Z", 0),
            ("2025-12-01 04:30:00+00", 0),
            ("2025-12-01 05:30:15.5+01", 15_500),
            ("2025-12-01 10:00:00.123999+05:30", 123),
            ("2025-11-30 23:30:00 -0500", 0),
            ("2025-12-01T04:30:01,250000000+00:00", 1250),
            ("2025-12-01 04:30:00 UTC", 0),
            ("2025-12-01t04:30:00z", 0),
        ):
            with self.subTest(time=time):
                (row,) = json.loads(self.seek("--start-timestamp", time))["offsets"]
                self.assertEqual(row["start_timestamp_ms"], minute_ms + ms)
                self.assertIn("no offset at that time", self.seek("--to", time, REJECTED))

    def test_an_error_names_the_cause(self):
        for time, message in (
            ("2025-12-01 04:30:00", "the time zone is missing"),
            ("2025-12-01T04:30", "the time zone is missing"),
            ("2025-12-01", "the time zone are missing"),
            ("2025-12-01 04:30 CST", "must be Z for UTC, or an offset"),
            ("2025-02-30 04:30Z", "does not exist"),
            ("01/12/2025 04:30Z", "a time such as"),
        ):
            for option in "--to", "--start-timestamp":
                self.assertIn(message, self.seek(option, time, USAGE))
