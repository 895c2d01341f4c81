"""A doubtful line of `rosterctl shard sync` changes nothing about its shard (reference/shards.md).

Tests the limits LIMIT_LABEL_BYTES, LIMIT_LABEL_LIST_BYTES, LIMIT_TOPIC_LABELS and LIMIT_SYNC_NAMES.
"""

from tests.harness import placement
from tests.harness.programs import OK, REJECTED, rosterctl

LONGEST_LABELS = ",".join([letter * 127 for letter in "abcdefg"] + ["h" * 126, "i"])
MOST_LABELS = ",".join(map(str, range(64)))

UNREADABLE = [
    # What arrays and strings become in SQL, JSON, Python, Go and word processors.
    "NAME requires={gpu,eu}",
    "NAME requires={}",
    'NAME requires=["gpu", "eu"]',
    "NAME requires=('gpu',)",
    "NAME requires=[gpu eu]",
    'NAME requires="gpu,eu"',
    'NAME requires=""',
    "NAME requires=“gpu”",
    # Missing values.
    "NAME requires=NULL",
    "NAME requires=\\N",
    "NAME requires=-",
    "NAME requires=$LABELS",
    "NAME requires=region=",
    # Other separators, and invisible characters.
    "NAME requires=gpu;eu",
    "NAME requires=gpu|eu",
    "NAME requires=gpu\uff0ceu",
    "NAME requires=region = eu",
    "NAME requires==gpu",
    "NAME requires=gpu requires=eu",
    "NAME requires=gpu,\xa0eu",
    "NAME requires=gpu\u200b",
    "NAME requires=gpu\udca0",
    "NAME requires=gpu\0",
    "NAME\xa0requires=gpu",
    "NAME\xa0",
    "\u200bNAME",
    "\x1b[32mNAME\x1b[0m",
    # Comments and further columns.
    "NAME requires=gpu # comment",
    "NAME requires=gpu #comment",
    "NAME requires=gpu#comment",
    "NAME requires=gpu -- comment",
    "NAME requires=gpu //comment",
    "NAME requires= # comment",
    "NAME # comment",
    "NAME # requires=gpu",
    "NAME requires=gpu weight=3",
    "NAME\trequires=gpu\t2027-01-10",
    # CSV and other tables.
    '"NAME requires=gpu,eu"',
    "NAME,requires=gpu",
    'NAME,"requires=gpu,eu"',
    "NAME, requires=gpu",
    "NAME;requires=gpu",
    "NAME | requires=gpu",
    '"NAME" requires=gpu',
    '"NAME"',
    "NAME,",
    "- NAME",
    # Other syntax.
    "NAME: requires=gpu",
    "NAME:requires=gpu",
    "NAMErequires=gpu,eu",
    "NAME region=eu",
    "NAME gpu",
    "t/NAME",
    '"t/NAME" requires=gpu',
    "NAME/",
    "NAME require=gpu",
    "NAME requires:gpu",
    "NAME requires = gpu",
    "NAME --require gpu",
    # Limits.
    "NAME requires=" + "x" * 128,
    f"NAME requires={LONGEST_LABELS}j",
    f"NAME requires={MOST_LABELS},64",
]


class Case(placement.Case):
    def setUp(self):
        super().setUp()
        self.begin()

    def sync(self, *lines, status=REJECTED, verb="sync", options=(), port=None):
        path = self.cluster.directory / "list"
        path.write_text("\n".join(lines), errors="surrogateescape")
        node = f"127.0.0.1:{port or self.cluster.admin_ports[1]}"
        done = rosterctl("-b", node, "shard", verb, "t", *options, "cat", path)
        self.assertEqual(done.returncode, status, done)
        return done

    def shards(self):
        """The phase and the labels of each."""
        return {
            one["name"]: (one["phase"], *one.get("requires", ()))
            for one in self.get("/v1/topics/t/shards?limit=500")["shards"]
            if "name" in one
        }

    def is_reported(self):
        findings = self.get("/v1/groups/g/health")["findings"]
        return "list_rejected" in [one["code"] for one in findings]


class Unreadable(Case):
    def test_no_form_changes_or_creates_a_shard(self):
        def lines(prefix):
            return [form.replace("NAME", f"{prefix}{i}") for i, form in enumerate(UNREADABLE)]

        live, idle = ([f"{kind}{i}" for i in range(len(UNREADABLE))] for kind in ("live", "idle"))
        self.ctl("shard", "create", "t", "old", *live, *idle, "--require", "ssd")
        self.sync("old", *live, status=OK)
        expected = self.shards() | {"old": ("unlisted", "ssd"), "fresh": ("live", "big")}

        for options in [], ["--execute"]:
            done = self.sync(
                *lines("live"), *lines("idle"), *lines("new"), "fresh requires=big", options=options
            )
            self.assertEqual(self.shards(), expected)
            self.assertIn(f"names: {3 * len(UNREADABLE)}, such as", done.stderr)

    def test_the_line_is_named_and_reported_until_it_is_corrected(self):
        self.sync("acme", "globex", status=OK)
        self.settle([self.worker("one")], [2])
        done = self.sync("globex", "", "acme,requires=gpu")
        self.assertIn("'acme,requires=gpu' in line 3: for requirements, write NAME", done.stderr)
        self.wait(self.is_reported, 20, "the line is not reported")
        self.sync("globex", "acme", status=OK)
        self.wait(lambda: not self.is_reported(), 20, "the finding stays")

    def test_unusual_names_and_labels_are_not_doubtful(self):
        names = ["a=b", "requires=x", "requirements", "arn:", "--", "YQ==", "ann@example.com"]
        labels = ["c#", "c++", "example.com/gpu=a100", "id=YQ==", "zone=zürich", "東京", "weight=3"]
        self.ctl("shard", "create", "t", "b:", "c:requires=d")
        lines = f"all requires={','.join(labels)}", "two requires=x y,", "b: requires=x"
        self.sync(*names, *lines, "c:requires=d", status=OK)
        expected = dict.fromkeys([*names, "c:requires=d"], ("live",))
        expected |= {"all": ("live", *sorted(labels)), "two": ("live", "x", "y")}
        self.assertEqual(self.shards(), expected | {"b:": ("live", "x")})

    def test_labels_may_reach_their_limits(self):
        for labels in LONGEST_LABELS, MOST_LABELS:
            self.sync(f"a requires={labels}", status=OK)
            self.assertCountEqual(self.shards()["a"][1:], labels.split(","))
            self.sync("a requires=", status=OK)

    def test_a_line_that_is_commented_out_names_no_shard(self):
        self.sync("a", "b", "c", "d", status=OK)
        self.sync("a # replaces b", "# c requires=gpu", "//d", "e")
        live = [name for name, shard in self.shards().items() if shard == ("live",)]
        self.assertEqual(live, ["a", "e"])

    def test_an_invalid_name_does_not_hold_up_a_similar_one(self):
        self.sync("Acme Inc requires=gpu", "Acme")
        self.assertEqual(self.shards(), {"Acme": ("live",)})

    def test_lines_that_contradict_each_other(self):
        self.sync("a requires=gpu,eu", status=OK)
        contradicting = "a requires=gpu", "a requires=eu", "b requires=gpu", "b requires={eu}"
        done = self.sync(*contradicting, "c requires=x,y", "c", "c requires=y,x")
        self.assertIn("'a requires=eu' in line 2: another line", done.stderr)
        self.assertEqual(self.shards(), {"a": ("live", "eu", "gpu"), "c": ("live", "x", "y")})

    def test_a_list_without_a_readable_line_unlists_nothing(self):
        self.sync("error", "b", status=OK)
        self.assertIn("nothing was changed", self.sync("error: no connection").stderr)
        self.assertIn("no valid name", self.sync("connection lost").stderr)
        self.assertEqual(self.shards(), {"error": ("live",), "b": ("live",)})

    def test_the_children_of_a_deleted_parent_stay_as_they_are(self):
        self.sync("eu", "us", status=OK)
        self.ctl("shard", "split", "t", "eu=0", "--children", "east,west")
        self.ctl("shard", "delete", "t", "eu", "--execute")
        self.wait(lambda: "eu" not in self.shards(), 10, "the parent is not deleted")
        self.send("POST", "/v1/topics/t/shards", {"unlist": ["west"]})
        self.sync("eu,", "us")
        self.assertEqual(self.shards(), {"us": ("live",), "east": ("live",), "west": ("unlisted",)})

    def test_doubtful_lines_do_not_take_a_list_over_its_limit(self):
        self.sync("a", "b", "c", status=OK)
        self.assertIn("1 shard created", self.sync(*["d"] * 99_996, "a,", "b,", "c,").stdout)


class Stopping(Case):
    def test_only_the_lines_that_would_stop_a_shard_are_left_out(self):
        names = [f"s{i}" for i in range(20)]
        self.sync(*names, "old", status=OK)
        self.settle([self.worker("one", labels=["ssd"])], [21])
        # More labels than one plan may have.
        labels = ["ssd" if i % 7 == 0 else f"a{i},b{i},c{i},d{i}" for i in range(20)]
        lines = [f"{name} requires={label}" for name, label in zip(names, labels, strict=True)]

        done = self.sync(*lines, "new requires=gpu")
        self.assertIn("group g: 17 running shards would have no owner", done.stderr)
        self.assertRegex(done.stderr, "'s1 requires=a1,b1,c1,d1' in line 2: .*--execute")
        expected = dict.fromkeys(names, ("live",)) | dict.fromkeys(names[::7], ("live", "ssd"))
        self.assertEqual(self.shards(), expected | {"old": ("unlisted",), "new": ("live", "gpu")})
        self.wait(self.is_reported, 20, "the lines are not reported")

    def test_a_shard_that_does_not_run_gets_the_same_labels(self):
        self.sync("a", "b requires=tpu", "c", status=OK)
        self.settle([self.worker("one")], [2])
        self.sync("a requires=gpu", "b requires=gpu", "c requires=gpu")
        self.assertEqual(self.shards(), {"a": ("live",), "b": ("live", "gpu"), "c": ("live",)})

    def test_the_workers_port_leaves_out_what_it_cannot_check(self):
        self.sync("a", status=OK)
        done = self.sync("a requires=gpu", "b requires=gpu", port=self.port)
        self.assertRegex(done.stderr, "in line 1: .*--execute")
        self.assertEqual(self.shards(), {"a": ("live",), "b": ("live", "gpu")})
        self.sync("a requires=gpu", "b", port=self.port, options=["--execute"], status=OK)
        self.assertEqual(self.shards()["a"], ("live", "gpu"))


class Stream(Case):
    def test_one_doubtful_line_rejects_the_listing(self):
        self.sync("a", verb="sync-stream", status=OK)
        self.settle([self.worker("one")], [1])
        for line in (
            "b a requires={gpu}",
            "b a requires=gpu # comment",
            "b a region=eu",
            "b requires:gpu",
            "b --require gpu",
            "b:requires=gpu",
            "b,a",
            "a requires=gpu",
        ):
            done = self.sync("a", "other", line, verb="sync-stream")
            self.assertIn(f"'{line}' in line 3: ", done.stderr)
            self.assertEqual(self.shards(), {"a": ("live",)})

    def test_a_parent_may_have_an_equals_sign(self):
        lines = "id=1", "b id=1", "id=3 id=2", "YWJj YQ==", "requirements-2 requirements-1"
        self.sync(*lines, verb="sync-stream", status=OK)
        self.sync(*lines[1:], verb="sync-stream", status=OK)
