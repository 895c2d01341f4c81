"""Each role of operations/acls.md is enough for what that page says, and for no more."""

import os
import subprocess

from tests.harness import https_api
from tests.harness.programs import OK, REJECTED, ROSTERCTL, USAGE


class Roles(https_api.Case):
    def run_as(self, user, line, status=OK):
        return self.ctl(
            *line.split(),
            status=status,
            ROSTER_CA_FILE=self.ca.ca,
            ROSTER_TOKEN_FILE=self.file(user, https_api.token(user)),
        )

    def is_denied(self, user, line):
        self.assertRegex(
            self.run_as(user, line, status=REJECTED), "Permission denied|may not|AUTHORIZATION"
        )

    def work(self, options):
        """Runs a worker until it has a shard."""
        mark = self.files / "mark"
        mark.unlink(missing_ok=True)
        worker = self.enterContext(
            subprocess.Popen(
                [
                    ROSTERCTL,
                    "work",
                    "-b",
                    f"127.0.0.1:{self.port('workers')}",
                    *options.split(),
                    "--",
                    "sh",
                    "-c",
                    f"touch {mark}; exec sleep 600",
                ],
                stderr=subprocess.DEVNULL,
                env={
                    **os.environ,
                    "ROSTER_CA_FILE": self.ca.ca,
                    "ROSTER_TOKEN_FILE": self.file("worker", https_api.token("worker")),
                },
            )
        )
        try:
            self.wait(lambda: mark.exists() or worker.poll() is not None, 20, "it gets no shard")
        finally:
            worker.terminate()
        self.assertEqual(worker.wait(), 0)

    def test_names_do_not_limit_a_role_that_sees_the_cluster(self):
        self.begin(tokens=["monitor", "operator"])
        self.run_as("root", "topic create jobs --partitions 1")
        for group in "crew", "billing":
            self.run_as("root", f"group seek {group} jobs:0 --to 3 --execute")

        for role in "monitor", "operator":
            for names in "--group crew", "--topic jobs", "--group * --topic jobs":
                options = f"{role} --role {role} {names}"
                error = self.run_as("root", f"user add {options} --generate", status=USAGE)
                self.assertIn("rosterctl acl add USER", error)
                self.run_as("root", f"acl add {options}", status=REJECTED)
            self.assertNotIn(role, self.run_as("root", "user list"))

            # The command that the error names does what the options seemed to.
            command = error.split("run: rosterctl ")[1]
            for placeholder, name in ("USER", role), ("GROUP", "crew"), ("TOPIC", "jobs"):
                command = command.replace(placeholder, name)
            self.run_as("root", command)
            self.assertIn("jobs", self.run_as(role, "group describe crew"))
            listed = self.run_as(role, "group list")
            self.assertIn("crew", listed)
            self.assertNotIn("billing", listed)
            self.is_denied(role, "group describe billing")
            self.assertEqual(self.send("GET", "/metrics", who=https_api.bearer(role)).status, 403)

        self.run_as("root", "acl add all --role monitor --group * --topic *")
        self.run_as("root", "acl remove monitor --role monitor --group crew --execute")

    def test_a_wrong_grant_adds_no_user(self):
        self.begin()
        for options in "monitor --host localhost", "worker --group a*b --topic jobs":
            self.run_as("root", f"user add eve --generate --role {options}", status=USAGE)
        self.assertNotIn("eve", self.run_as("root", "user list"))

    def test_roles(self):
        self.begin(
            settings={"raft.heartbeat.interval.ms": 5}, tokens=["worker", "operator", "monitor"]
        )
        self.run_as("root", "acl add operator --role operator")
        self.run_as("root", "acl add monitor --role monitor")
        self.run_as(
            "root", "acl add worker --role worker --group crawl-*,lock --topic jobs,single.lock"
        )
        for line in (
            "topic create jobs --partitions 2",
            "shard end jobs 0=5",
            "shard split jobs 0=5",
            "shard create named a b",
            "shard delete named a --execute",
            "group set crawl-1 --start-from earliest",
            "group seek crawl-1 jobs:1 --to 3 --execute",
            "quota set user=x request_percentage=50",
            "cluster transfer 1",
        ):
            self.is_denied("monitor", line)
            self.run_as("operator", line)

        self.work("--group crawl-1 --topic jobs")
        for _ in "the first holder", "a later one":
            self.work("--single lock")
        owners = self.send(
            "GET", "/v1/groups/crawl-1/owners", who=https_api.bearer("worker"), listener="workers"
        )
        self.assertEqual(owners.status, 200, owners)
        for line in (
            "shard list named",
            "topic delete jobs --execute",
            "group delete crawl-1 --execute",
        ):
            self.is_denied("worker", line)

        for line in (
            "group pause crawl-1 jobs/1",
            "group resume crawl-1 jobs/1",
            "group set crawl-1 --start-from earliest",
        ):
            self.is_denied("worker", line)
            self.run_as("operator", line)

        for line in (
            "cluster status",
            "group list",
            "topic list",
            "group describe crawl-1",
            "acl list",
            "group history crawl-1",
            "group export crawl-1",
            "shard list jobs",
            "shard holders jobs 0",
            "quota list",
            "user list",
            "upgrade status",
        ):
            self.run_as("monitor", line)
        for path in "/", "/metrics":
            response = self.send("GET", path, who=https_api.bearer("monitor"))
            self.assertEqual(response.status, 200, response)
        self.assertIn(b'group="crawl-1"', response.body)

        for line in (
            "acl add operator --allow alter --cluster",
            "acl remove monitor --execute",
            "user add eve --generate",
            "user delete bob --execute",
            f"backup create {self.files}/copy",
        ):
            self.is_denied("operator", line)
        self.run_as("operator", "group delete crawl-1 --execute")
        self.run_as("operator", "topic delete jobs --execute")
