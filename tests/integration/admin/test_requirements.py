"""What an operator sees of requirements, labels and standbys, and the guard of rosterctl.

Tests the limits ADMIN_PLANNED_GROUPS, LIMIT_LABEL_BYTES, LIMIT_LABEL_LIST_BYTES,
LIMIT_TOPIC_LABELS, LIMIT_REQUEST_LABELS, LIMIT_STANDBYS and LIMIT_STANDBY_REFRESH_MS.
"""

import json
import uuid

from tests.harness import groups, http_api, https_api, placement, worker_api
from tests.harness.programs import rosterctl, rows


class Case(placement.Case):
    def setUp(self):
        super().setUp()
        self.begin()

    def write(self, text):
        path = self.cluster.directory / f"input-{uuid.uuid4()}"
        path.write_text(text)
        return path

    def required(self, topic="t"):
        shards = self.get(f"/v1/topics/{topic}/shards")["shards"]
        return {one["name"]: one["requires"] for one in shards if "requires" in one}

    def assert_guarded(self, *args):
        before = self.required()
        done = self.ctl(*args, status=1)
        self.assertRegex(done.stderr, r"group g: 1 running shard would have no owner; for t/a, ")
        self.assertIn("--execute", done.stderr)
        self.assertEqual(self.required(), before)
        return done


class Changes(Case):
    def test_create_sets_keeps_and_removes_requirements(self):
        self.ctl("shard", "create", "t", "a", "b", "--require", "region=eu", "--require", "gpu")
        self.ctl("shard", "create", "t", "a", "c", "--weight", 2)
        done = self.ctl("shard", "create", "t", "b", "--require-nothing")
        self.assertIn("1 with changed requirements", done.stdout)
        self.assertEqual(self.required(), {"a": ["gpu", "region=eu"]})
        listed = rows(self.ctl("shard", "list", "t").stdout)
        self.assertEqual([row[-1] for row in listed[1:]], ["REQUIRES", "gpu,region=eu", "-", "-"])

        for wrong in ["a b"], [""], ["gpu,"], ["x" * 128], ["gpu", "--require-nothing"]:
            self.ctl("shard", "create", "t", "a", "--require", *wrong, status=2)

    def test_create_removes_a_label_only_with_replace(self):
        def create(*words, status=0):
            return self.ctl("shard", "create", "t", *words, status=status)

        create("acme", "idle", "--require", "region=eu")
        self.send("POST", "/v1/topics/t/shards", {"unlist": ["idle"]})
        many = [f"s{i}" for i in range(40)]
        for words in ["acme"], ["new", "acme", "--execute"], ["idle"], [*many, "acme"]:
            done = create(*words, "--require", "gpu", status=1)
            self.assertRegex(done.stderr, "would lose the requirement region=eu\n.*--replace")
        self.assertEqual(self.required(), {"acme": ["region=eu"], "idle": ["region=eu"]})

        create("acme", "--require", "gpu,region=eu")
        self.assertEqual(self.required()["acme"], ["gpu", "region=eu"])
        create("acme", "--require", "gpu", "--replace")
        self.assertEqual(self.required()["acme"], ["gpu"])
        create("acme", "--replace", status=2)

    def test_a_child_loses_an_inherited_label_only_with_replace(self):
        self.ctl("shard", "create", "t", "p", "--parents", "", "--require", "region=eu")
        child = "shard", "create", "t", "c", "--parents", "p", "--require", "gpu"
        self.assertIn("t/c would lose the requirement region=eu", self.ctl(*child, status=1).stderr)
        self.ctl(*child, "--replace")
        self.ctl(*child)
        self.assertEqual(self.required(), {"p": ["region=eu"], "c": ["gpu"]})

    def test_create_misreads_no_label(self):
        for wrong in (
            "{gpu,eu}",
            '["gpu"]',
            "gpu;eu",
            "gpu\xa0eu",
            "requires=gpu",
            "region=",
            "None",
        ):
            done = self.ctl("shard", "create", "t", "a", "--require", wrong, status=2)
            self.assertIn("invalid label", done.stderr)
        done = self.ctl("shard", "create", "t", "a", "--require", "gpu", "eu", status=2)
        self.assertIn("'eu' may be a label or a shard", done.stderr)
        self.ctl("shard", "create", "t", "a", "requires=gpu", status=2)

        self.ctl("shard", "create", "t", "--require", "gpu", "a", "b")
        self.ctl("shard", "create", "--require", "c#,zone=zürich", "t", "--", "c")
        self.assertEqual(self.required(), {"a": ["gpu"], "b": ["gpu"], "c": ["c#", "zone=zürich"]})

    def test_a_manifest_needs_quotes_around_an_unusual_label(self):
        def apply(label, status=0):
            text = f"topics: {{t: {{shards: [a], requires: {{a: [{label}]}}}}}}"
            return self.ctl("apply", "-f", self.write(text), status=status)

        for label in "gpu\xa0", "“gpu”":
            self.assertIn("if that is meant, quote it", apply(label, status=2).stderr)
        apply('"gpu\xa0", "size(large)"')
        export = self.write(self.ctl("export").stdout)
        self.assertEqual(self.ctl("apply", "-f", export).stdout, "no changes\n")

    def test_a_list_carries_requirements(self):
        def sync(text, verb="sync", topic="t", status=0):
            return self.ctl("shard", verb, topic, "cat", self.write(text), status=status)

        sync("a requires=gpu, ssd\r\nb\tRequires=gpu\nc requires=big\n")
        self.assertEqual(self.required(), {"a": ["gpu", "ssd"], "b": ["gpu"], "c": ["big"]})
        done = sync("a\nb requires=\nc requires=big\nAcme Inc\n", status=1)
        self.assertIn("1 with changed requirements", done.stdout)
        self.assertEqual(self.required(), {"a": ["gpu", "ssd"], "c": ["big"]})

        sync("p requires=gpu\nq p\nr p requires=ssd\n", "sync-stream", "s")
        self.assertEqual(self.required("s"), {"p": ["gpu"], "q": ["gpu"], "r": ["ssd"]})

    def test_a_list_without_requirements_skips_an_invalid_name(self):
        lines = self.write("a\nAcme Inc: EU\nacme https://example.com?x=1\nAcme requirements\n")
        self.ctl("shard", "sync", "t", "cat", lines, status=1)
        self.assertEqual([one["name"] for one in self.get("/v1/topics/t/shards")["shards"]], ["a"])

    def test_a_request_has_a_limited_number_of_labels(self):
        def create(extra):
            shards = [f"s{i}" for i in range(1000)] + extra
            body = {"create": shards, "requires": [f"l{i}" for i in range(32)]}
            return worker_api.call(self.cluster, "POST", "/v1/topics/t/shards", body)

        rejected = create([{"name": "last", "requires": ["l0"]}])
        self.assertEqual(rejected.status, 400)
        self.assertIn("at most 32000 labels", rejected.json["message"])
        self.assertEqual(create([]).json["created_count"], 1000)

    def test_a_list_omits_the_requirements_that_stay(self):
        def lines(count):
            return self.write("".join(f"s{i} requires=gpu,ssd\n" for i in range(count)))

        done = self.ctl("shard", "sync", "t", "cat", lines(30_001), status=1)
        self.assertIn("fewer fit if they have requirements", done.stderr)
        self.ctl("shard", "sync", "t", "cat", lines(29_000))
        self.assertIn(
            "2000 shards created", self.ctl("shard", "sync", "t", "cat", lines(31_000)).stdout
        )

    def test_an_import_has_the_requirements_of_the_export(self):
        self.ctl("shard", "create", "t", "p", "q", "--require", "gpu")
        self.ctl("shard", "split", "t", "p=5", "--children", "a,b")
        self.ctl("shard", "create", "t", "b", "--require-nothing")
        export = self.write(self.ctl("topic", "export", "t").stdout)
        self.ctl("topic", "import", "copy", export, "--execute")
        self.assertEqual(self.required("copy"), {"p": ["gpu"], "q": ["gpu"], "a": ["gpu"]})

    def test_a_manifest_has_requirements_and_settings(self):
        def apply(requires, *options, status=0):
            text = f"topics: {{t: {{shards: [a, b], requires: {requires}}}}}\n"
            text += "groups: {g: {standbys: 1, standby_refresh: 5m, ignore_requirements: true}}"
            return self.ctl("apply", "-f", self.write(text), *options, status=status)

        self.assertIn("+ topic t requires.a: gpu,ssd\n", apply("{a: [gpu, ssd]}").stdout)
        self.assertEqual(apply("{a: [ssd, gpu], b: []}").stdout, "no changes\n")
        export = self.ctl("export").stdout
        self.assertIn("    requires:\n      a:\n      - gpu\n", export)
        self.assertIn("standbys: 1\n    standby_refresh: 5m\n    ignore_requirements: true", export)
        self.assertEqual(self.ctl("apply", "-f", self.write(export)).stdout, "no changes\n")

        self.assertIn(
            "~ topic t requires.a: gpu,ssd -> gpu", apply("{a: [gpu]}", "--dry-run").stdout
        )
        self.assertIn("- topic t requires.a: gpu,ssd", apply("{a: []}").stdout)
        self.assertEqual(self.required(), {})
        self.assertIn("not in the topic's shards", apply("{c: [gpu]}", status=2).stderr)
        self.assertIn("without a space", apply("{a: [a b]}", status=2).stderr)

    def test_a_setting_out_of_range_names_its_range(self):
        self.ctl("group", "set", "g", "--standbys", 3, "--standby-refresh", "168h")
        done = self.ctl("group", "set", "g", "--standbys", 4, status=1)
        self.assertRegex(done.stderr, r"standbys.* 0 .*3")
        self.ctl("group", "set", "g", "--standby-refresh", "604800001ms", status=1)

    def test_the_limits_of_labels(self):
        def require(topic, labels, status=0):
            options = "--require", ",".join(labels), "--replace"
            return self.ctl("shard", "create", topic, "a", *options, status=status)

        longest = [letter * 127 for letter in "abcdefg"] + ["h" * 126]
        require("long", [*longest, "i"])
        self.assertIn("1024 bytes", require("long", [*longest, "ij"], status=1).stderr)
        require("many", map(str, range(64)))
        done = self.ctl("shard", "create", "many", "b", "--require", "more", status=1)
        self.assertIn("at most 64 different labels", done.stderr)


class Guard(Case):
    def setUp(self):
        super().setUp()
        self.ctl("shard", "create", "t", "a")
        self.owner = self.worker("owner")
        self.settle([self.owner], [1])

    def test_each_command_needs_execute(self):
        manifest = self.write("topics: {t: {shards: [a], requires: {a: [gpu]}}}")
        for command in (
            ["shard", "create", "t", "a", "--require", "gpu"],
            ["shard", "sync", "t", "cat", self.write("a requires=gpu\n")],
            ["apply", "-f", manifest],
        ):
            self.assertIn("has gpu", self.assert_guarded(*command).stderr)
            self.ctl(*command, "--execute")
            self.settle([self.owner], [0])
            self.ctl("shard", "create", "t", "a", "--require-nothing")
            self.settle([self.owner], [1])
        self.assertIn("needs --execute", self.ctl("apply", "-f", manifest, "--dry-run").stderr)

    def test_a_new_shard_is_not_guarded(self):
        self.ctl("shard", "create", "t", "b", "--require", "gpu")

    def test_a_drained_member_does_not_qualify(self):
        self.worker("other", labels=["gpu"])
        self.send("POST", "/v1/groups/g/drain", {"member": "other"})
        self.assert_guarded("shard", "create", "t", "a", "--require", "gpu")
        self.send("POST", "/v1/groups/g/undrain", {"member": "other"})
        self.ctl("shard", "create", "t", "a", "--require", "gpu")

    def test_a_full_member_does_not_qualify(self):
        self.ctl("group", "set", "g", "--max-shards", "1")
        other = self.worker("other", labels=["gpu"])
        self.ctl("shard", "create", "t", "b", "--require", "gpu")
        self.settle([self.owner, other], [1, 1])
        self.assert_guarded("shard", "create", "t", "a", "--require", "gpu")

    def test_a_member_without_capacity_needs_a_pin(self):
        self.worker("other", labels=["gpu"], capacity=0)
        self.assert_guarded("shard", "create", "t", "a", "--require", "gpu")
        self.ctl("group", "pin", "g", "t/a", "other")
        self.ctl("shard", "create", "t", "a", "--require", "gpu")

    def test_a_group_that_ignores_requirements_is_exempt_until_it_stops(self):
        self.ctl("group", "set", "g", "--ignore-requirements", "on")
        self.ctl("shard", "create", "t", "a", "--require", "gpu")
        self.assert_guarded("group", "set", "g", "--ignore-requirements", "off")
        self.assert_guarded("apply", "--prune", "-f", self.write("groups: {g: {}}"))
        self.ctl("group", "set", "g", "--ignore-requirements", "off", "--execute")
        self.settle([self.owner], [0])

    def test_the_child_of_a_merge_needs_the_labels_of_both_parents(self):
        workers = [self.worker("one", labels=["gpu"]), self.worker("two", rack="eu")]
        self.ctl("shard", "create", "t", "a", "--require", "gpu")
        self.ctl("shard", "create", "t", "b", "--require", "rack=eu")
        self.settle([self.owner, *workers], [0, 1, 1])
        merge = ["shard", "merge", "t", "a=1", "b=1", "--children", "c"]
        self.assertIn("has gpu,rack=eu", self.assert_guarded(*merge).stderr)
        self.ctl(*merge, "--execute")

    def test_a_classic_group_offers_no_labels(self):
        self.owner.leave()
        member = self.member(
            self.cluster,
            "kafka",
            "m",
            session_ms=600_000,
            protocols=[("range", groups.subscription(["t"]))],
        )
        groups.rebalance([member], [("t", 0)])
        done = self.ctl("shard", "create", "t", "a", "--require", "gpu", status=1)
        self.assertIn("group kafka: 1 running shard", done.stderr)

    def test_the_workers_port_cannot_check(self):
        command = ["shard", "create", "t", "a", "--require", "gpu"]
        done = rosterctl("-b", f"127.0.0.1:{self.port}", *command)
        self.assertEqual((done.returncode, self.required()), (2, {}), done)
        self.assertIn("--execute", done.stderr)

    def test_a_plan_counts_the_groups_that_it_does_not_list(self):
        for i in range(100):
            self.settle([worker_api.Member(self.cluster, f"g{i}", topics=["t"])], [1])
        body = {"shards": [{"name": "a", "requires": ["gpu"]}]}
        plan = self.send("POST", "/v1/topics/t/shards/plan", body).json
        self.assertEqual((plan["group_count"], len(plan["groups"])), (101, 100))

        for wrong in {}, {"shards": ["a"]}, {"shards": [{"name": "a", "requires": ["a b"]}]}:
            response = http_api.post(self.cluster, 1, "/v1/topics/t/shards/plan", wrong)
            self.assertEqual(response.status, 400, response)


class Permissions(https_api.Case):
    def test_a_plan_counts_a_hidden_group_without_naming_it(self):
        self.begin(tokens=["ann"])
        self.grant(("ann", "alter", "topic", "t"))
        self.as_root("POST", "/v1/topics/t/shards", {"create": ["a"]})
        path, about = f"/v1/groups/secret/members/{uuid.uuid4()}", {"topics": ["t"], "wait_ms": 0}
        self.wait(
            lambda: self.as_root("PUT", path, about | {"version": 0}, listener="workers").json.get(
                "shards"
            ),
            10,
            "the shard gets no owner",
        )

        def plan(body):
            return self.send("POST", "/v1/topics/t/shards/plan", body, https_api.bearer("ann"))

        found = plan({"shards": [{"name": "a", "requires": ["gpu"]}]})
        self.assertEqual(found.json, {"groups": [], "group_count": 1})
        self.assertEqual(plan({"group": "secret"}).json, plan({"group": "absent"}).json)


class Views(Case):
    def test_a_group_without_any_of_it_has_no_further_columns(self):
        self.ctl("shard", "create", "t", "a")
        self.settle([self.worker("one")], [1])
        for command in (
            "shard list t",
            "shard describe g t/a",
            "group describe g",
            "group members g",
        ):
            shown = self.ctl(*command.split(), "-o", "wide").stdout
            self.assertNotRegex(shown, "(?i)require|label|standby")

    def test_requirements_labels_and_standbys_are_shown(self):
        self.ctl("group", "set", "g", "--standbys", 1)
        self.ctl("shard", "create", "t", "a", "--require", "gpu")
        self.ctl("shard", "create", "t", "b", "--require", "gpu,ssd")
        owner = self.worker("one", labels=["big", "gpu"])
        self.settle([owner], [1])
        standby = self.standby("two", labels=["gpu"], loads=False)

        def is_shown(text):
            owner.send_heartbeat()
            standby.send_heartbeat()
            return text in rows(self.ctl("group", "describe", "g").stdout)

        self.wait(lambda: is_shown(["t/a", "gpu", "-", "two", "(not", "ready)"]), 10, "no standby")
        standby.loads = True
        self.wait(lambda: is_shown(["t/a", "gpu", "-", "two"]), 10, "the standby is not ready")
        self.assertTrue(is_shown(["t/b", "gpu,ssd", "ssd", "-"]))

        members = rows(self.ctl("group", "members", "g").stdout)
        self.assertEqual(
            [row[-2:] for row in members],
            [["STANDBYS", "LABELS"], ["-", "big,gpu"], ["1/1", "gpu"]],
        )
        self.assertRegex(self.ctl("shard", "describe", "g", "t/a").stdout, "Standbys +two\n")
        self.assertRegex(self.ctl("shard", "describe", "g", "t/b").stdout, "Missing labels +ssd\n")
        described = json.loads(self.ctl("group", "describe", "g", "-o", "json").stdout)
        self.assertEqual(described["placements"][1]["missing_labels"], ["ssd"])

    def test_a_plan_moves_a_shard_only_to_a_member_with_its_labels(self):
        self.ctl("shard", "create", "t", "a", "--require", "gpu")
        workers = [self.worker("one", labels=["gpu"]), self.worker("plain")]
        self.settle(workers, [1, 0])
        plan = self.ctl("group", "plan", "g", "--without", "one").stdout
        self.assertRegex(plan, "(?s)MOVES 0.*1 shard, which would have no owner")
        self.settle([*workers, self.worker("two", labels=["gpu"])], [1, 0, 0])
        moves = rows(self.ctl("group", "plan", "g", "--without", "one").stdout)
        self.assertEqual(moves[-1][-3:], ["one", "two", "gpu"])
