"""docs/guides/apply.md: rosterctl apply and export, and --if-not-exists."""

import json
import re
import subprocess
import unittest

from tests.harness import acls, base, http_api, https_api, memory, quotas, worker_api
from tests.harness.metrics import Metrics
from tests.harness.programs import OK, REJECTED, ROOT, ROSTERCTL, UNKNOWN, USAGE

PAGE = (ROOT / "docs/guides/apply.md").read_text()
EXAMPLE = re.search(r"## Format\n\n```yaml\n(.*?)```", PAGE, re.S)[1]
UNCHANGED = "no changes\n"
TRANSACTIONAL_ID = 5
AMBIGUOUS = """
topics:
  no: {shards: [007, 7, "null", "~", 1e3, 1:30, "a:", "-"], weights: {007: 1e+06}}
  007: {partitions: 2}
  empty: {shards: []}
groups:
  "<<": &shared {crash_backoff: false, max_shards: 0, rebalance_delay: 1m30s}
  "a/b: #\\n\\u00e9": *shared
  on: {disabled_findings: [paused, stalled, paused], health_threshold: default}
  off: {disabled_findings: []}
acls:
  "*": [{deny: [DELETE], topics: ["*"], host: "0::1"}]
  CN=a,O=b: [{role: operator}, {role: monitor}]
quotas:
- {ip: "::1", connection_creation_rate: 1000}
- {client_id: 007, user: <default>, request_percentage: 0.30000000000000004}
"""


def run(line, text=""):
    return subprocess.run(
        [ROSTERCTL, "--timeout", "150s", *line.split()],
        input=text,
        capture_output=True,
        text=True,
        timeout=400,
        check=False,
    )


class Validation(unittest.TestCase):
    def test_an_error_has_its_line_and_needs_no_cluster(self):
        for text, message in (
            ("", "the file is empty"),
            ("topics:\n\ta: 1", "invalid YAML"),
            ("topics:\n a: \x01", "invalid YAML"),
            ("{}\n--- {}", "a second document"),
            ("quotas:\n- user: a\n  producer_byte_rate: 5", "Roster does not enforce"),
            ("topics:\ngroup:", "unknown key 'group'"),
            ("groups:\n g:\n  max_shard: 1", "unknown key 'max_shard'"),
            ("groups:\n g: {}\n 'g': {}", "duplicate key 'g'; merge it with line 2"),
            ("groups:\n g:\n  rebalance_delay: 30", "missing unit"),
            ("groups:\n <<: {}", "merge keys"),
            ("topics: &a\n a: *a", "unknown key 'a'"),
            ("topics:\n a b: {partitions: 1}", "a topic name"),
            ("topics:\n a: {partitions: 1, shards: []}", "a topic needs either"),
            ("topics:\n a:\n  partitions: 1.5", "expected an integer"),
            ("topics:\n a:\n  shards:\n  - x\n  - x", "duplicate shard"),
            ("topics:\n a:\n  shards: [x]\n  weights: {y: 1}", "'y' is not in"),
            ("acls:\n ann:", "expected a sequence"),
            ("acls:\n ann:\n - role: boss", "The role must be"),
            ("acls:\n ann:\n - role: operator\n   groups: []", "the sequence is empty"),
            ("quotas:\n- user:", "the value is missing"),
            ("quotas:\n- {user: a, client_id: b, ip: 1.1.1.1}", "An entity must be"),
            ("quotas:\n- user: a\n  request_percentage: 0", "A quota must be"),
            ("quotas:\n- ip: ::1\n- ip: 0::1", "duplicate entity"),
        ):
            done, line = run("apply -f -", text), text.count("\n") + 1
            self.assertEqual(done.returncode, USAGE, done)
            self.assertIn(f"-:{line}: {message}", done.stderr)


class Commands:
    login = ""

    def command(self, line, text="", status=OK):
        done = run(f"-b 127.0.0.1:{self.cluster.admin_ports[1]} {self.login} {line}", text)
        self.assertEqual(done.returncode, status, done)
        return done.stdout if status == OK else done.stderr

    def apply(self, text, options="", status=OK):
        return self.command(f"apply -f - {options}", text, status)

    def export(self):
        return json.loads(self.command("export -o json"))


class Apply(Commands, worker_api.Case):
    def setUp(self):
        super().setUp()
        self.begin(settings={**acls.RULES, "super.users": "User:ANONYMOUS"})

    def ask(self, method, route, body=None):
        return http_api.send(self.cluster.admin_ports[1], method, "/v1/groups/g" + route, body)

    def test_a_dry_run_shows_the_changes_and_prune_keeps_what_is_not_named(self):
        planned = self.apply(EXAMPLE, "--dry-run").splitlines()
        self.assertIn("~ topic jobs partitions: 4 -> 10", planned)
        self.assertEqual(self.apply(EXAMPLE).splitlines()[:-1], planned[:-1])
        self.assertEqual(self.apply(EXAMPLE, "--prune"), UNCHANGED)
        self.apply("groups: {other: {max_shards: 1}}\nacls: {other: [{role: monitor}]}")
        self.apply("quotas: [{user: other, request_percentage: 5}]")
        self.command("acl add crawler --allow read --topic jobs --host 10.0.0.1")
        expected = self.export()
        kept = {
            "groups": {"crew": {"max_shards": 4}},
            "acls": {"crawler": [{"allow": ["read"], "topics": ["jobs"], "host": "10.0.0.1"}]},
        }
        text = json.dumps({**kept, "topics": {"jobs": {"partitions": 1}, "bots": {"shards": []}}})
        self.assertEqual(self.apply(text), UNCHANGED)
        self.assertIn("- group crew rebalance_delay: 30s\n", self.apply(text, "--prune"))
        for section, entries in kept.items():
            expected[section].update(entries)
        expected["quotas"].remove({"user": "crawler", "request_percentage": 50})
        self.assertEqual(self.export(), expected)

    def test_no_step_allows_what_the_old_and_the_new_acls_deny(self):
        text = "acls: {ann: [{allow: [all], topics: [X*]}, {deny: [read], topics: [X1]}]}"
        self.apply(text.replace("X", "a"))
        self.assertEqual(
            self.apply(text.replace("X", "b"), "--prune").splitlines()[:-1],
            [
                "+ acl ann topic=b1 host=* deny: read",
                "+ acl ann topic=b* host=* allow: all",
                "- acl ann topic=a* host=* allow: all",
                "- acl ann topic=a1 host=* deny: read",
            ],
        )
        self.apply("acls: {ann: []}", "--prune")
        self.assertEqual(self.export()["acls"], {})

    def test_many_acls_take_few_requests(self):
        def count_entries(text, options=""):
            before = int(base.status(self.cluster, 1)["index"])
            self.assertIn("\n1200 changes applied", self.apply(text, options))
            return int(base.status(self.cluster, 1)["index"]) - before

        users = {
            f"u{i}": [{"allow": ["read"], "topics": [f"t{i}"]}, {"deny": ["read"], "groups": ["g"]}]
            for i in range(600)
        }
        self.assertLess(count_entries(json.dumps({"acls": users})), 50)
        exported = self.export()["acls"]
        self.assertEqual(exported.keys(), users.keys())
        for user, grants in users.items():
            self.assertCountEqual(exported[user], grants)
        self.assertLess(
            count_entries(json.dumps({"acls": dict.fromkeys(users, [])}), "--prune"), 50
        )
        self.assertEqual(self.export()["acls"], {})

    def test_groups_and_numbered_topics_are_read_from_their_lists(self):
        def count_requests():
            return Metrics(self.cluster, 1)("roster_admin_requests_total")

        declared = {
            "topics": {f"t{i}": {"partitions": 1 + i} for i in range(20)},
            "groups": {f"g{i}": {"max_shards": 1 + i} for i in range(20)},
        }
        self.apply(json.dumps(declared))
        before = count_requests()
        exported = self.export()
        self.assertEqual(self.apply(json.dumps(declared), "--prune"), UNCHANGED)
        self.assertIn(count_requests() - before, range(1, 20))
        del exported["topics"]["jobs"]
        self.assertEqual({key: exported[key] for key in declared}, declared)

    def test_a_request_with_a_bad_grant_changes_nothing(self):
        good = {"user": "ann", "allow": ["read"], "topics": ["a"]}
        wide = {"user": "bob", "allow": ["read"], "topics": [f"t{i}" for i in range(1000)]}
        for body in (
            {"grants": []},
            {"grants": good},
            {"grants": [good], "user": "ann"},
            *({"grants": [good, bad]} for bad in (7, {"user": "bob"}, good | {"x": 1}, wide)),
        ):
            response = http_api.send(self.cluster.admin_ports[1], "POST", "/v1/acls", body)
            self.assertEqual(response.status, 400, body)
        self.assertEqual(self.export()["acls"], {})

    def test_it_keeps_the_interventions_of_an_operator(self):
        text = "groups: {g: {max_shards: 9}}\ntopics: {bots: {shards: [a, b, c]}}"
        self.apply(text)
        self.command("group pause g bots/a")
        self.command("shard split bots b=0 --children b1,b2")
        member = worker_api.Member(self.cluster, name="one", topics=["bots"])
        self.settle([member], [3])
        self.command("group pin g bots/b1 one")
        self.assertEqual(self.ask("POST", "/drain", {"member": "one"}).status, 202)
        self.command("shard delete bots c --execute")
        policy = self.ask("GET", "/policy").json
        self.assertTrue(policy["pauses"] and policy["pins"] and policy["drains"])
        self.assertEqual(self.apply(text, "--prune"), UNCHANGED)
        self.assertEqual(self.export()["topics"]["bots"], {"shards": ["a", "b1", "b2"]})
        self.apply("groups: {g: {}}", "--prune")
        self.assertIsNone(self.ask("GET", "/settings").json["max_shards"])
        self.assertEqual(self.ask("GET", "/policy").json, policy)

    def test_only_kafkas_api_sets_byte_rates(self):
        for key in "producer_byte_rate", "consumer_byte_rate":
            error = self.command(
                f"quota set user=ann request_percentage=5 {key}=9", status=REJECTED
            )
            self.assertIn("does not enforce", error)
            body = {"user": "ann", key: 9}
            response = http_api.send(self.cluster.admin_ports[1], "PATCH", "/v1/quotas", body)
            self.assertEqual(response.status, 400, response)
        self.assertNotIn("ann", self.command("quota list"))

        ann = {"user": "ann"}, {"producer_byte_rate": 9, "request_percentage": 5}
        bob = {"user": "bob"}, {"consumer_byte_rate": 9}
        with self.cluster.connect(1) as connection:
            self.assertEqual(quotas.alter(connection, [ann, bob]), [0, 0])
        self.assertEqual(self.export()["quotas"], [{"user": "ann", "request_percentage": 5}])
        self.assertEqual(self.apply(self.command("export"), "--prune"), UNCHANGED)
        self.assertEqual(self.apply("acls: {bob: []}", "--prune"), UNCHANGED)

        self.assertIn("consumer_byte_rate", self.command("quota list"))
        self.command("quota unset user=bob consumer_byte_rate")
        self.assertNotIn("bob", self.command("quota list"))

    def test_an_export_changes_nothing_and_configures_another_cluster(self):
        self.apply(AMBIGUOUS)
        with self.cluster.connect(1) as connection:
            acls.create(connection, [acls.allow("*", acls.WRITE, TRANSACTIONAL_ID, "t")])
        text, expected = self.command("export"), self.export()
        self.assertIn('"no":', text)
        self.assertIn('"007": 1000000', text)
        for manifest in AMBIGUOUS, text, json.dumps(expected):
            self.assertEqual(self.apply(manifest, "--prune"), UNCHANGED)
        self.assertIn("transactional_id", self.command("acl list -o json"))
        self.begin()
        self.apply(text)
        self.assertEqual(self.export(), expected)

    def test_the_cluster_validates_before_the_first_change(self):
        for rest, message in (
            (" h: {disabled_findings: [staled]}", "Only these findings"),
            (" h: {session_timeout: 1ms}", "must be from"),
            ("topics: {jobs: {shards: [a]}}", "has numbered shards"),
        ):
            error = self.apply("groups:\n g: {max_shards: 1}\n" + rest, status=REJECTED)
            self.assertRegex(error, f"{message}.*\n.*-:3: ")
        self.assertEqual(json.loads(self.command("group list -o json"))["groups"], [])


class LargeManifests(Commands, worker_api.Case):
    SENDERS = 32  # SENDERS_MAX
    NAMES = [f"n{i}" for i in range(8 * SENDERS)]

    def test_requests_wait_for_the_followers_together(self):
        """Each of these responses is delayed for two heartbeats."""
        path = self.begin(settings={"raft.heartbeat.interval.ms": 2000}).directory / "manifest"
        quotas = [{"user": name, "request_percentage": 5} for name in self.NAMES]
        path.write_text(json.dumps({"quotas": quotas}))
        address = f"127.0.0.1:{self.cluster.admin_ports[1]}"
        with subprocess.Popen(
            [ROSTERCTL, "-b", address, "--timeout=1h", "apply", "-f", path]
        ) as ctl:
            try:
                self.wait_delayed(self.cluster, 1, self.SENDERS)
            finally:
                ctl.kill()

    def test_an_interrupted_section_has_printed_its_first_changes(self):
        """Each of these responses is delayed for two heartbeats, so the section takes a minute."""
        path = self.begin(settings={"raft.heartbeat.interval.ms": 2000}).directory / "manifest"
        quotas = [{"user": name, "request_percentage": 5} for name in self.NAMES[:15]]
        path.write_text(json.dumps({"quotas": quotas}))
        address = f"127.0.0.1:{self.cluster.admin_ports[1]}"
        command = [ROSTERCTL, "-b", address, "--timeout=1h", "apply", "-f", path]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as ctl:
            first = ctl.stdout.readline()
            ctl.terminate()
            rest = ctl.stdout.read()
        self.assertRegex(first, r"^\+ quota .*n0")
        self.assertNotIn("n14", rest)

    def test_the_senders_fit_a_small_address_space(self):
        self.begin()
        text = json.dumps({"topics": {name: {"partitions": 1} for name in self.NAMES}})
        address = f"127.0.0.1:{self.cluster.admin_ports[1]}"
        command = memory.capped([ROSTERCTL, "-b", address, "--timeout=1h", "apply", "-f", "-"], 256)
        done = subprocess.run(command, input=text, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, OK, done)

    def test_the_changes_are_reported_in_order(self):
        self.begin()
        declared = {
            "groups": {name: {"max_shards": 1 + i} for i, name in enumerate(self.NAMES)},
            "topics": {name: {"partitions": 2} for name in self.NAMES},
        }
        planned = self.apply(json.dumps(declared), "--dry-run").splitlines()
        self.assertEqual(self.apply(json.dumps(declared)).splitlines()[:-1], planned[:-1])
        self.assertEqual(len(planned), 2 * len(self.NAMES) + 1)
        self.assertEqual(self.apply(json.dumps(declared)), UNCHANGED)

    def test_after_a_failure_each_change_that_was_made_is_reported(self):
        self.begin(settings={"coordinator.max.topics": 100, "coordinator.max.percent.per.ip": 100})
        text = json.dumps({"topics": {name: {"partitions": 1} for name in self.NAMES}})
        done = run(f"-b 127.0.0.1:{self.cluster.admin_ports[1]} apply -f - -o json", text)
        self.assertEqual(done.returncode, UNKNOWN, done)
        self.assertEqual(json.loads(done.stderr)["message"].count("stopped at this entry"), 1)
        reported = [change["name"] for change in json.loads(done.stdout)["changes"]]
        self.assertCountEqual([*reported, "jobs"], self.export()["topics"])


class SmallRequests(Commands, worker_api.Case):
    def test_a_rejected_request_is_divided_down_to_its_cause(self):
        self.begin(settings={"admin.request.max.bytes": 256})
        topics = [*"abcdefg", "x" * 240, "z"]
        text = "acls:\n ann:\n" + "".join(f" - {{allow: [read], topics: [{t}]}}\n" for t in topics)
        self.assertIn("-:10: acl ann: stopped at this entry", self.apply(text, status=UNKNOWN))
        granted = [grant["topics"][0] for grant in self.export()["acls"]["ann"]]
        self.assertCountEqual(granted, "abcdefg")


class Secured(Commands, https_api.Case):
    def log_in(self, user):
        token = self.file("token", https_api.token(user))
        self.login = f"--ca-file {self.ca.ca} --token-file {token}"

    def test_the_list_of_groups_hides_settings_without_a_permission(self):
        self.begin(tokens=["ci"])
        self.log_in("root")
        self.apply("groups: {g: {max_shards: 1}}\nacls: {ci: [{allow: [describe], cluster: true}]}")
        self.log_in("ci")
        [group] = json.loads(self.command("group list -o json"))["groups"]
        self.assertNotIn("settings", group)
        self.apply("groups: {g: {}}", "--dry-run", status=REJECTED)

    def test_permissions_and_if_not_exists(self):
        self.begin(tokens=["team", "ci"])
        self.log_in("root")
        self.apply("acls: {ci: [{role: monitor}], team: [{allow: [all], topics: [a]}]}")
        self.assertEqual(self.command("user add bob --generate --if-not-exists --role monitor"), "")
        self.assertEqual(self.send("GET", "/v1/acls", who=https_api.basic("bob")).status, 200)
        self.assertTrue(self.command("user add new --generate --if-not-exists"))
        self.log_in("team")
        error = self.apply("topics:\n a: {partitions: 2}\n b: {partitions: 2}", status=UNKNOWN)
        self.assertRegex(error, "-:3: topic b.*\n.*partially applied")
        self.assertEqual(self.command("topic create a --if-not-exists"), "topic a exists\n")
        self.command("topic create a", status=REJECTED)
        self.command("topic create b --if-not-exists", status=REJECTED)
        self.log_in("ci")
        self.assertEqual(self.export()["topics"], {"a": {"partitions": 2}})
        self.assertIn(
            {"kind": "group", "name": "crew", "field": "max_shards", "from": None, "to": 4},
            json.loads(self.apply(EXAMPLE, "--dry-run -o json"))["changes"],
        )
        self.log_in("root")
        self.apply(EXAMPLE)
        self.log_in("ci")  # any write would be denied
        self.assertEqual(self.apply(EXAMPLE, "--prune"), UNCHANGED)
