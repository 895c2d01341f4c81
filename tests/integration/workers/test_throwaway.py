"""rosterd --throwaway: it serves at once, and leaves nothing behind however its test ends."""

import json
import os
import signal
import subprocess
import sys
import time

from tests.harness import http_api, timing, worker_api
from tests.harness.programs import ROOT, ROSTERD

A_TEST = """import json, sys
from tests.harness import worker_api
node = worker_api.Throwaway()
print(json.dumps(node.info), flush=True)
sys.stdin.read()"""


class Throwaway(worker_api.Case):
    def test_it_serves_until_its_input_ends(self):
        began = time.monotonic()
        with worker_api.Throwaway(env={**os.environ, "ROSTER_NODE_ID": "not read"}) as node:
            timing.at_most(self, "ready", time.monotonic() - began, 0.1)
            self.assertEqual(node.info["pid"], node.pid)
            self.assertTrue(os.listdir(node.info["data_dir"]))
            self.wait(
                lambda: (
                    http_api.post(
                        node, 1, "/v1/topics", {"topic": "jobs", "partition_count": 2}
                    ).status
                    in (201, 409)
                ),
                5,
                "the topic is not made",
            )
            self.assertEqual(
                worker_api.Member(node, "short", session_timeout_ms=199).send().status, 400
            )
            self.wait(
                lambda: (
                    worker_api.Member(node, "short", session_timeout_ms=200).send().status == 200
                ),
                5,
                "a session of 200 ms is rejected",
            )
            one, two = worker_api.Member(node), worker_api.Member(node)
            self.settle([one, two], [1, 1])
            worker_api.call(node, "POST", f"/v1/expire/{one.id}")
            self.assertEqual(one.send().status, 410)
            self.settle([two], [2])
        self.assertEqual(node.returncode, 0)
        self.assertFalse(os.path.exists(node.info["data_dir"]))

    def test_nothing_is_left_when_the_test_is_killed(self):
        for kill in os.kill, os.killpg:
            with subprocess.Popen(
                [sys.executable, "-c", A_TEST],
                start_new_session=True,
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=subprocess.PIPE,
                cwd=ROOT,
            ) as test:
                info = json.loads(test.stdout.readline())
                kill(test.pid, signal.SIGKILL)
                # The standard error ends with the last process that has inherited it.
                test.communicate(timeout=timing.RESPONSE_S)
            self.assertFalse(os.path.exists(info["data_dir"]))

    def test_it_never_takes_a_real_directory(self):
        ended = subprocess.run(
            [ROSTERD, "--throwaway", "--data.dir=/nowhere"],
            input=b"",
            capture_output=True,
            check=False,
        )
        self.assertEqual(ended.returncode, 78)
        self.assertIn(b"omit data.dir", ended.stderr)
