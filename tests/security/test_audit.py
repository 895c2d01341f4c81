"""The audit log of real nodes: each line is parsed."""

import json
import os
import pathlib
import signal
import stat
import sys
import unittest

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "admin"))

import ask  # noqa: E402
import base  # noqa: E402
import groups  # noqa: E402
from figures import Figures  # noqa: E402


def parse(text):
    lines = [json.loads(line) for line in text.split("\n")[:-1]]
    for line in lines:
        assert line["type_uid"] == line["class_uid"] * 100 + line["activity_id"], line
        assert line["category_uid"] == line["class_uid"] // 1000, line
    return lines


def brief(line):
    """(door, operation, resource, status or error, count)"""
    resources = line.get("unmapped", line).get("resources", [{"name": None}])
    return (line.get("dst_endpoint", {}).get("svc_name"),
            line.get("api", {}).get("operation", line["activity_name"]), resources[0]["name"],
            line.get("status_code", line["status"]), line["count"])


class AuditTest(ask.AdminTest):
    def begin(self, prepare=lambda path: None, settings=None):
        self.cluster = self.make(1)
        self.path = self.cluster.directory / "audit.log"
        prepare(self.path)
        self.cluster.reconfigure({"audit.log.file": self.path, **(settings or {})})
        self.cluster.start()

    def until(self, probe):
        return self.cluster._wait(probe, 30, "the condition did not come")

    def end(self):
        self.cluster.kill(1, signal.SIGTERM)
        return parse(self.path.read_text("ascii"))


class Audit(AuditTest):
    def test_each_change_is_written_once_with_its_outcome(self):
        self.begin()
        odd = 'a "b"\n\\ \u2028\U0001f600'
        with groups.connect(self.cluster, 1, client_id="tool") as client:
            for _ in range(4):
                client.create_topic("jobs", 2)
            client.commit(odd, {("jobs", 0): 7})
            client.delete_groups([odd, "x" * 300])
        ask.post(self.cluster, 1, "/v1/topics", {"topic": "web"})
        ask.post(self.cluster, 1, "/v1/topics", {"topic": "web"})
        ask.post(self.cluster, 1, "/v1/user", {"password": "the-secret"})
        ask.get(self.cluster, 1, "/v1/topics")
        ask.get(self.cluster, 1, "/v1/backup")
        ask.post(self.cluster, 1, "/v1/cluster/leader", {"node": 1})
        lines = self.end()
        self.assertEqual([brief(line) for line in lines if line["class_uid"] == 6003], [
            ("PLAINTEXT", "topic_created", "jobs", "Success", 1),
            ("PLAINTEXT", "CreateTopics", "jobs", "TOPIC_ALREADY_EXISTS", 1),
            ("PLAINTEXT", "OffsetCommit", odd, "Success", 1),
            ("PLAINTEXT", "group_deleted", odd, "Success", 1),
            ("PLAINTEXT", "DeleteGroups", "x" * 256, "GROUP_ID_NOT_FOUND", 1),
            ("admin", "topic_created", "web", "Success", 1),
            ("admin", "POST /v1/topics", "/v1/topics", "TOPIC_ALREADY_EXISTS", 1),
            ("admin", "GET /v1/backup", "/v1/backup", "Success", 1),
            ("admin", "POST /v1/cluster/leader", "/v1/cluster/leader", "Success", 1),
            ("PLAINTEXT", "CreateTopics", "jobs", "TOPIC_ALREADY_EXISTS", 2)])
        self.assertEqual((lines[0]["type_uid"], lines[-1]["type_uid"]), (600203, 600204))
        self.assertEqual([line["metadata"]["sequence"] for line in lines],
                         list(range(1, len(lines) + 1)))
        created = next(line for line in lines if line["type_uid"] == 600301)
        self.assertEqual((created["actor"], created["src_endpoint"]),
                         ({"user": {"name": "ANONYMOUS"}, "app_name": "tool"}, {"ip": "127.0.0.1"}))
        self.assertEqual(stat.S_IMODE(self.path.stat().st_mode), 0o600)
        self.assertNotIn("the-secret", self.path.read_text() + base.log_text(self.cluster, 1))

    def test_sighup_opens_the_file_anew(self):
        self.begin()
        self.until(self.path.read_text)
        old = self.path.rename(self.path.with_suffix(".1"))
        os.kill(self.cluster.pid(1), signal.SIGHUP)
        self.until(self.path.exists)
        self.cluster.create_topic("jobs", 1)
        operations = [brief(line)[1] for line in self.end()]
        self.assertLessEqual({"settings_reloaded", "topic_created", "Stop"}, set(operations))
        self.assertEqual(parse(old.read_text())[0]["activity_name"], "Start")

    def test_a_full_disk_loses_lines_and_says_so(self):
        self.begin(lambda path: path.symlink_to("/dev/full"))
        self.cluster.create_topic("jobs", 1)
        self.until(lambda: Figures(self.cluster, 1)("roster_audit_lost_total") >= 2)
        self.assertRegex(base.log_text(self.cluster, 1), "audit_log_failed .*No space left")
        self.path.unlink()
        os.kill(self.cluster.pid(1), signal.SIGHUP)
        self.until(lambda: self.path.exists() and "lines_lost" in self.path.read_text())
        lost = Figures(self.cluster, 1)("roster_audit_lost_total")
        self.assertEqual(sum(line["count"] for line in self.end()
                             if line["activity_name"] == "lines_lost"), lost)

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


if __name__ == "__main__":
    unittest.main()
