"""The audit log of real nodes: each line is parsed."""

import http.client
import json
import os
import signal
import stat
import uuid

from tests.harness import acls, base, consumers, groups, http_api, https_api, logins
from tests.harness.metrics import Metrics
from tests.harness.timing import wait_until


def parse(text):
    lines = [json.loads(line) for line in text.split("\n")[:-1]]
    for line in lines:
        assert line["type_uid"] == line["class_uid"] * 100 + line["activity_id"], line
        assert line["category_uid"] == line["class_uid"] // 1000, line
    return lines


def brief(line):
    """(listener, operation, resource, status or error, count)"""
    resources = line.get("unmapped", line).get("resources", [{"name": None}])
    return (
        line.get("dst_endpoint", {}).get("svc_name"),
        line.get("api", {}).get("operation", line["activity_name"]),
        resources[0]["name"],
        line.get("status_code", line["status"]),
        line["count"],
    )


class AuditTest(http_api.AdminTest):
    def begin(self, prepare=lambda path: None, settings=None):
        self.cluster = self.make(1, workers_base=self.ports.base + https_api.WORKERS_PORTS)
        self.path = self.cluster.directory / "audit.log"
        prepare(self.path)
        self.cluster.reconfigure({"audit.log.file": self.path, **(settings or {})})
        self.cluster.start()

    def end(self):
        self.cluster.kill(1, signal.SIGTERM)
        return parse(self.path.read_text("ascii"))


class Audit(AuditTest):
    def test_a_change_has_its_kind_and_its_resource(self):
        self.begin()
        mark = http_api.get(self.cluster, 1, "/v1/cluster/owner-epoch").json["owner_epoch"]
        for method, path, body in (
            ("POST", "/v1/topics", {"topic": "jobs"}),
            ("PATCH", "/v1/groups/g/settings", {"max_shards": 1}),
            ("PATCH", "/v1/quotas", {"user": None, "request_percentage": 500}),
            ("PUT", "/v1/cluster/owner-epoch", {"owner_epoch": mark + 2**20}),
            ("DELETE", "/v1/topics/jobs", None),
        ):
            response = http_api.send(self.cluster.admin_ports[1], method, path, body)
            self.assertLess(response.status, 300, response)
        found = {
            line["api"]["operation"]: (line["activity_name"], line.get("resources"))
            for line in self.end()
            if "api" in line
        }
        expected = {
            "topic_created": ("Create", [{"type": "topic", "name": "jobs"}]),
            "group_settings": ("Update", [{"type": "group", "name": "g"}]),
            "quota_changed": ("Update", [{"type": "user", "name": "<default>"}]),
            "owner_epoch_raised": ("Update", None),
            "topic_deleted": ("Delete", [{"type": "topic", "name": "jobs"}]),
        }
        self.assertEqual({action: found.get(action) for action in expected}, expected)

    def test_each_change_is_written_once_with_its_outcome(self):
        self.begin()
        odd = 'a "b"\n\\ \u2028\U0001f600'
        with groups.connect(self.cluster, 1, client_id="tool") as client:
            for _ in range(4):
                client.create_topic("jobs", 2)
            client.commit(odd, {("jobs", 0): 7})
            client.delete_groups([odd, "x" * 300])
        http_api.post(self.cluster, 1, "/v1/topics", {"topic": "web"})
        http_api.post(self.cluster, 1, "/v1/topics", {"topic": "web"})
        http_api.post(self.cluster, 1, "/v1/user", {"password": "the-secret"})
        http_api.get(self.cluster, 1, "/v1/topics")
        http_api.get(self.cluster, 1, "/v1/backup")
        http_api.post(self.cluster, 1, "/v1/cluster/leader", {"node_id": 1})
        lines = self.end()
        self.assertEqual(
            [brief(line) for line in lines if line["class_uid"] == 6003],
            [
                ("PLAINTEXT", "topic_created", "jobs", "Success", 1),
                ("PLAINTEXT", "CreateTopics", "jobs", "TOPIC_ALREADY_EXISTS", 1),
                ("PLAINTEXT", "OffsetCommit", odd, "Success", 1),
                ("PLAINTEXT", "group_deleted", odd, "Success", 1),
                ("PLAINTEXT", "DeleteGroups", "x" * 256, "GROUP_ID_NOT_FOUND", 1),
                ("admin", "topic_created", "web", "Success", 1),
                ("admin", "POST /v1/topics", "/v1/topics", "TOPIC_ALREADY_EXISTS", 1),
                ("admin", "GET /v1/backup", "/v1/backup", "Success", 1),
                ("admin", "POST /v1/cluster/leader", "/v1/cluster/leader", "Success", 1),
                ("PLAINTEXT", "CreateTopics", "jobs", "TOPIC_ALREADY_EXISTS", 2),
            ],
        )
        self.assertEqual((lines[0]["type_uid"], lines[-1]["type_uid"]), (600203, 600204))
        self.assertEqual(
            [line["metadata"]["sequence"] for line in lines], list(range(1, len(lines) + 1))
        )
        created = next(line for line in lines if line["type_uid"] == 600301)
        self.assertEqual(
            (created["actor"], created["src_endpoint"]),
            ({"user": {"name": "ANONYMOUS"}, "app_name": "tool"}, {"ip": "127.0.0.1"}),
        )
        self.assertEqual(stat.S_IMODE(self.path.stat().st_mode), 0o600)
        self.assertNotIn("the-secret", self.path.read_text() + base.log_text(self.cluster, 1))

    def test_nobody_sets_offsets_unseen(self):
        """An empty group takes a commit without a generation, whatever member it names."""
        self.begin()
        self.cluster.create_topic("jobs", 1)
        with groups.connect(self.cluster, 1) as client:
            client.commit("named", {("jobs", 0): 7}, member="anybody")
            client.commit("buried", {**{("jobs", i): 7 for i in range(1, 2000)}, ("jobs", 0): 7})
            for group in "named", "buried":
                self.assertEqual(client.fetch(group), (0, {("jobs", 0): 7}))
        self.assertLessEqual(
            {("OffsetCommit", group, "Success") for group in ("named", "buried")},
            {brief(line)[1:4] for line in self.end()},
        )

    def test_nobody_removes_a_member_unseen(self):
        """Every port audits a leave under the member's listed id."""
        self.begin()
        self.cluster.create_topic("jobs", 1)
        with groups.connect(self.cluster, 1) as client:
            classic = client.join("classic").member
            client.leave("classic", [(classic, None)])
        new = consumers.Member(self.cluster, "new", "m")
        new.send_heartbeat()
        new.leave()
        new.close()
        path = f"/v1/groups/crew/members/{uuid.uuid4()}"
        port = self.cluster.workers_ports[1]
        body = json.dumps({"topics": ["jobs"], "version": 0, "wait_ms": 0})
        self.assertEqual(http_api.send(port, "PUT", path, body.encode()).status, 200)
        listed = http_api.get(self.cluster, 1, "/v1/groups/crew").json["members"][0]["member_id"]
        self.assertEqual(http_api.send(port, "DELETE", path).status, 204)
        leaves = [
            (*brief(line)[1:4], line.get("message"))
            for line in self.end()
            if line["class_uid"] == 6003
        ][1:]
        self.assertEqual(
            leaves,
            [
                ("LeaveGroup", "classic", "Success", classic),
                ("ConsumerGroupHeartbeat", "new", "Success", new.id),
                (
                    "DELETE /v1/groups/{group}/members/{member}",
                    f"/v1/groups/crew/members/{listed}",
                    "Success",
                    None,
                ),
            ],
        )

    def test_a_change_is_written_although_its_client_hangs_up(self):
        self.begin()
        self.cluster.create_topic("jobs", 1)
        body = json.dumps({"offsets": [{"topic": "jobs", "partition": 0, "offset": 3}]})
        paths = {f"/v1/groups/g{i}/seek" for i in range(10)}
        for path in paths:
            link = http.client.HTTPConnection("127.0.0.1", self.cluster.admin_ports[1])
            link.request("POST", path, body, {"Content-Type": "application/json"})
            link.close()
        wait_until(
            lambda: len(http_api.get(self.cluster, 1, "/v1/groups").json["groups"]) == 10,
            30,
            self.cluster.tails,
        )
        self.assertEqual(
            sorted(brief(line)[2] for line in self.end() if brief(line)[0] == "admin"),
            sorted([*paths, *(f"g{i}" for i in range(10))]),
        )  # request and change

    def test_sighup_opens_the_file_again(self):
        self.begin()
        wait_until(self.path.read_text, 30, self.cluster.tails)
        old = self.path.rename(self.path.with_suffix(".1"))
        os.kill(self.cluster.pid(1), signal.SIGHUP)
        wait_until(self.path.exists, 30, self.cluster.tails)
        self.cluster.create_topic("jobs", 1)
        operations = [brief(line)[1] for line in self.end()]
        self.assertLessEqual({"settings_reloaded", "topic_created", "Stop"}, set(operations))
        self.assertEqual(parse(old.read_text())[0]["activity_name"], "Start")

    def test_a_full_disk_loses_lines_and_reports_it(self):
        self.begin(lambda path: path.symlink_to("/dev/full"))
        self.cluster.create_topic("jobs", 1)
        wait_until(
            lambda: Metrics(self.cluster, 1)("roster_audit_lost_total") >= 2, 30, self.cluster.tails
        )
        self.assertRegex(base.log_text(self.cluster, 1), "audit_log_failed .*No space left")
        self.path.unlink()
        os.kill(self.cluster.pid(1), signal.SIGHUP)
        wait_until(
            lambda: self.path.exists() and "lines_lost" in self.path.read_text(),
            30,
            self.cluster.tails,
        )
        lost = Metrics(self.cluster, 1)("roster_audit_lost_total")
        self.assertEqual(
            sum(line["count"] for line in self.end() if line["activity_name"] == "lines_lost"), lost
        )

    def test_a_pipe_that_nobody_reads_holds_nobody_up(self):
        def prepare(path):
            os.mkfifo(path)
            self.pipe = os.open(path, os.O_RDONLY | os.O_NONBLOCK)
            self.addCleanup(os.close, self.pipe)

        self.begin(prepare)
        names = [f"shard-{i}" for i in range(200)]  # their lines are twice what a pipe takes
        with groups.connect(self.cluster, 1) as client:
            for name in names:
                client.create_topic_begin(name, 1)
            self.assertEqual({client.create_topic_end() for _ in names}, {0})
        os.kill(self.cluster.pid(1), signal.SIGTERM)
        os.set_blocking(self.pipe, True)
        with open(self.pipe, encoding="ascii", closefd=False) as pipe:
            lines = parse(pipe.read())
        self.assertEqual([brief(line)[2] for line in lines if line["class_uid"] == 6003], names)
        self.cluster.processes[1].wait()


class Secured(https_api.Case):
    def test_all_that_matters_appears_and_no_secret(self):
        self.prepare(2, {"super.users": "User:root;User:ANONYMOUS"})
        for i in self.cluster.ids:
            port = self.cluster.ports[i]
            lines = [
                line
                for line in self.cluster.config(i).read_text().splitlines()
                if not line.startswith(("listeners=", "audit.log.file="))
            ]
            self.cluster.config(i).write_text(
                "\n".join(
                    [
                        *lines,
                        f"listeners=PLAINTEXT://127.0.0.1:{port},SASL_PLAINTEXT://127.0.0.2:{port}",
                        f"audit.log.file={self.files}/audit{i}",
                        f"backup.dir={self.files}/backups\n",
                    ]
                )
            )
        self.node = self.cluster.start()

        def log_in(name, password):
            client = self.enterContext(groups.Client("127.0.0.2", self.cluster.ports[self.node]))
            logins.login(client, name, password)
            return client

        self.wait(
            lambda: self.send("GET", "/v1/users/bob", who=https_api.bearer("root")).status == 200,
            20,
            "there are no first users",
        )
        self.assertRaises(logins.Rejected, log_in, "bob", "a wrong password")
        bob, root = (log_in(name, https_api.PASSWORDS[name]) for name in ("bob", "root"))
        self.send("GET", "/v1/topics", who=https_api.basic("eve", "a guessed password"))
        acls.create(
            root,
            [
                acls.deny("bob", acls.READ, acls.GROUP, "pay-*"),
                acls.allow("bob", acls.READ, acls.GROUP, "g", host="a.name"),
            ],
        )
        bob.heartbeat("pay-roll", 1, "m")
        self.send("DELETE", "/v1/groups/g", who=https_api.basic("bob"))
        logins.alter(root, [logins.upsertion("carl", "x")], [logins.deletion("nobody")])
        self.as_root("POST", "/v1/users", {"user": "dora", "password": "a new password"})
        self.send(
            "POST",
            "/v1/users",
            {"user": "dora", "password": "a second password"},
            https_api.bearer("root"),
        )
        self.send(
            "PUT",
            "/v1/users/dora/password",
            rb'{"password": "bad password\x"}',
            https_api.bearer("root"),
        )
        self.as_root("PATCH", "/v1/quotas", {"user": "bob", "request_percentage": 50})
        self.as_root("GET", "/v1/backup")
        # Adding the leader is done at once, whereas a follower may still be catching up.
        self.as_root("POST", "/v1/cluster/nodes", {"add": [self.node]})
        self.assertEqual(self.as_root("POST", "/v1/cluster/nodes", {"add": [9]}).status, 202)
        self.wait(
            lambda: "backup_written" in base.log_text(self.cluster, self.node),
            20,
            "there is no backup",
        )
        self.cluster.kill(self.node, signal.SIGTERM)

        text = (self.files / f"audit{self.node}").read_text("ascii")
        lines = parse(text)
        found = {
            (line.get("actor", line).get("user", {}).get("name"), *brief(line)[:4])
            for line in lines
        }
        kafka = "SASL_PLAINTEXT"
        self.assertEqual(
            {
                (None, None, "Start", None, "Success"),
                (None, None, "Stop", None, "Success"),
                (None, None, "certificate_loaded", "admin", "Success"),
                (None, None, "tokens_loaded", f"{self.files}/tokens", "Success"),
                (None, None, "peer_secrets_loaded", f"{self.files}/peer.secret", "Success"),
                ("bob", kafka, "Logon", None, "Failure"),
                ("bob", kafka, "Logon", None, "Success"),
                ("eve", "admin", "Logon", None, "Failure"),
                ("root", "admin", "Logon", None, "Success"),
                ("root", kafka, "acl_created", "pay-", "Success"),
                ("root", kafka, "CreateAcls", "", "INVALID_REQUEST"),
                ("bob", kafka, "read", "pay-roll", "GROUP_AUTHORIZATION_FAILED"),
                ("bob", "admin", "delete", "g", "GROUP_AUTHORIZATION_FAILED"),
                ("root", kafka, "user_changed", "carl", "Success"),
                ("root", kafka, "AlterUserScramCredentials", "nobody", "RESOURCE_NOT_FOUND"),
                ("root", "admin", "user_changed", "dora", "Success"),
                ("root", "admin", "quota_changed", "bob", "Success"),
                ("root", "admin", "GET /v1/backup", "/v1/backup", "Success"),
                ("root", "admin", "POST /v1/cluster/nodes", "/v1/cluster/nodes", "Success"),
                ("root", "admin", "POST /v1/cluster/nodes", "/v1/cluster/nodes", "Unknown"),
            }
            - found,
            set(),
            found,
        )
        self.assertLessEqual({"backup_written", "POST /v1/users"}, {event[2] for event in found})
        denial = next(line for line in lines if brief(line)[2] == "pay-roll")
        self.assertRegex(denial["status_detail"], "deny User:bob .* pay-")
        for secret in (
            " password",
            *https_api.PASSWORDS.values(),
            https_api.token("root"),
            (self.files / "peer.secret").read_text().strip(),
        ):
            self.assertNotIn(secret, text)
