"""A seek past the record on which a worker hangs, while its caller and the leader die."""

import json
import os
import pathlib
import subprocess
import sys

from tests.harness import http_api, worker_api
from tests.harness.programs import OK, REJECTED, ROSTERCTL, UNKNOWN, rosterctl

LIBRARY = pathlib.Path(__file__).resolve().parents[3] / "rpc/clients/python"
WORKER = """
import sys, threading, roster

def work(shard):
    if shard.name == "0" and shard.offset == 5:
        print("hangs", flush=True)
        threading.Event().wait()
    while shard.is_mine():
        shard.sleep(1)

roster.Worker(roster.Client(sys.argv[1:]), "g", ["jobs"], work, name="w", session_timeout=20).run()
"""


class HungOwner(worker_api.Case):
    def seek_args(self, *args):
        nodes = ",".join(f"127.0.0.1:{port}" for port in self.cluster.admin_ports.values())
        return ["-b", nodes, "group", "seek", "g", *args]

    def seek(self, *args, status=OK):
        done = rosterctl(*self.seek_args(*args))
        self.assertEqual(done.returncode, status, done)
        return done.stdout + done.stderr

    def spawn(self, *command):
        process = self.enterContext(
            subprocess.Popen(
                command,
                stdout=subprocess.PIPE,
                stderr=subprocess.PIPE,
                text=True,
                env={**os.environ, "PYTHONPATH": str(LIBRARY)},
            )
        )
        self.addCleanup(process.kill)
        return process

    def interrupt_seek(self, *args):
        """Returns what the command has said about its wait."""
        caller = self.spawn(ROSTERCTL, *self.seek_args("--to", "6", "jobs/0", "--execute", *args))
        line = caller.stderr.readline()
        caller.kill()
        return line

    def pauses(self):
        leader = self.cluster.wait_leader()
        return http_api.get(self.cluster, leader, "/v1/groups/g/policy").json["pauses"]

    def test_the_seek_outlives_its_caller_and_the_leader(self):
        self.cluster = self.start(3)
        self.cluster.create_topic("jobs", 2)
        self.seek("--to", "5", "jobs", "--execute")
        worker = self.spawn(
            sys.executable, "-c", WORKER, *map(self.cluster.workers, self.cluster.ids)
        )
        self.assertEqual(worker.stdout.readline(), "hangs\n")
        self.assertRegex(
            self.seek("--to", "6", "jobs/0", "--remove-owner"),
            r"(?s)remove w, which also loses jobs/1\..*process is killed",
        )

        self.assertRegex(self.interrupt_seek(), r"waiting for w to release jobs/0, until 2\S+Z")
        self.assertEqual(len(self.pauses()), 1)
        self.seek("--cancel")
        self.assertEqual(self.pauses(), [])
        self.assertIn("was cancelled", self.seek("--status", status=REJECTED))

        self.interrupt_seek("--remove-owner", "--timeout", "600s")
        self.cluster.kill(self.cluster.wait_leader())
        self.assertRegex(self.seek("--status"), r'(?s)jobs +0 +5 +6\n.*"offset": 5}')
        self.assertEqual(self.pauses(), [])
        self.wait(lambda: worker.poll() is not None, 30, "the hung worker still runs")

    def test_an_interrupted_series_prints_the_undo_of_its_finished_seeks(self):
        self.begin(shards=1).create_topic("idle", 500)
        self.seek("--to", "5", "idle", "jobs", "--execute")
        self.settle([worker_api.Member(self.cluster, session_timeout_ms=600_000)], [1])
        caller = self.spawn(
            ROSTERCTL, *self.seek_args("--to", "6", "idle", "jobs", "--execute", "-o", "json")
        )
        self.wait(
            lambda: [pause["shard"] for pause in self.pauses()] == ["jobs/0"],
            30,
            "the second seek does not begin",
        )
        caller.terminate()  # A shell would make a background job ignore SIGINT.
        output, errors = caller.communicate()
        self.assertEqual(caller.returncode, UNKNOWN, errors)
        self.assertIn("only 500 of 501", errors)
        undo = json.loads(output)["undo"]["offsets"]
        self.assertEqual([row["offset"] for row in undo], [5] * 500)
