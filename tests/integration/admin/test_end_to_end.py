"""A split among ten shards with `rosterctl work`. Shell scripts work on the
shards, and `rosterctl shard split` splits one of them. The scripts write down on which shards they
work (tests/harness/journal.py). The assignments are 10; 4, 3 and 3; 4, 4 and 3; 6 and 5, and only
those shards move that must.
"""

import json
import os
import signal
import subprocess

from tests.harness import http_api, journal
from tests.harness.programs import ROSTERCTL, rosterctl
from tests.harness.shell_workers import ALONE_S, Copies, now

SHARDS, AHEAD = 10, 20  # the parent ends this many items ahead


class EndToEnd(Copies, http_api.AdminTest):
    def assignments(self):
        """Returns {member: its shards} as the cluster has them, or nothing while they change."""

        def get(target):
            return http_api.get(self.cluster, self.cluster.wait_leader(), target).json

        group, assignments = get("/v1/groups/g"), {}
        if group.get("state") == "Stable" and group["member_count"] == len(self.copies):
            for owner in get("/v1/groups/g/ownerships").get("ownerships", ()):
                assignments.setdefault(owner["member_id"], set()).add(owner["partition"])
        return assignments

    def settle(self, *wanted):
        """Waits until the copies work on this many shards each, largest first. Returns the shards
        of each copy. The journal still shows the old owner of a shard that is on its way, so the
        cluster has to agree."""

        def settled():
            assignments, owned = self.assignments(), self.owned()
            is_same = sorted(map(sorted, assignments.values())) == sorted(
                map(sorted, owned.values())
            )
            sizes = sorted(map(len, owned.values()), reverse=True)
            return is_same and sizes == list(wanted) and owned

        return self.wait(settled, 30, f"not {wanted}")

    def split(self, shard):
        """Splits the shard at an end that is still ahead. Returns the end."""

        def furthest():
            return max(run.done or 0 for run in journal.read(self.text())[0][shard])

        end = self.wait(furthest, 30, "no item of the shard gets done") + AHEAD
        bootstrap = f"127.0.0.1:{self.cluster.admin_ports[self.cluster.wait_leader()]}"
        done = subprocess.run(
            [ROSTERCTL, "shard", "split", "jobs", f"{shard}={end}"],
            timeout=40,
            env={**os.environ, "ROSTER_BOOTSTRAP": bootstrap},
            check=False,
            capture_output=True,
            text=True,
        )
        self.assertEqual(done.returncode, 0, done)
        return end

    def check_children(self, parent, end):
        """The children begin when the parent has been worked on to its end and was released."""
        runs, _ = journal.read(self.text())
        self.assertGreaterEqual(runs[parent][-1].done, end)
        for child in (SHARDS, SHARDS + 1):
            self.assertGreaterEqual(runs[child][0].first.begin, runs[parent][-1].last_active)

    def test_cron_list_outlasts_the_workers_and_the_leader(self):
        def cron_list(*options):
            nodes = ",".join(f"127.0.0.1:{port}" for port in self.cluster.admin_ports.values())
            return rosterctl("-b", nodes, "cron", "list", *options).stdout

        def wait_job_state(*wanted):
            def states():
                jobs = json.loads(cron_list("-o", "json") or "{}").get("jobs", ())
                return [(job["status"], job["result"], bool(job["next_run_at"])) for job in jobs]

            self.wait(lambda: states() == [wanted], 30, f"not {wanted}")

        self.cluster = self.start(3)
        self.prepare(0)
        (self.place / "shard").write_text("#!/bin/sh\nmkdir $J/ran && exit 3\nexec sleep 600\n")
        name = self.start_copy("--cron=@every 2s", work=("--single", "one"))
        wait_job_state("running", "status=3", True)
        copy = self.copies.pop(name)
        copy.kill()
        copy.wait()
        wait_job_state("unowned", "interrupted", False)
        self.cluster.kill(self.cluster.wait_leader())
        wait_job_state("unowned", "interrupted", False)
        self.assertRegex(
            cron_list(), r"\none +single.one/leader +unowned +\w+ ago +interrupted +- +@every 2s\n"
        )

    def test_ten_shards(self):
        self.cluster = self.start(3)
        self.prepare(0)
        first = self.start_copy()
        self.wait(lambda: "rosterctl topic create" in self.output(first), 10, "no hint")
        self.cluster.create_topic("jobs", SHARDS)
        self.settle(10)
        self.start_copy()
        self.start_copy()
        before = self.settle(4, 3, 3)
        parent = min(max(before.values(), key=len))
        end = self.split(parent)
        # The parent counts as owned for a moment after its last item, and may pass for a child.
        self.wait(
            lambda: (
                parent not in set().union(*self.owned().values())
                and {SHARDS, SHARDS + 1} <= journal.read(self.text())[0].keys()
            ),
            30,
            "no children",
        )
        after = self.settle(4, 4, 3)
        self.check_children(parent, end)
        for name, shards in before.items():
            self.assertLessEqual(shards - {parent}, after[name], "it keeps what it has")
        self.assertEqual(set().union(*after.values()), set(range(SHARDS + 2)) - {parent})
        gone = min(after, key=lambda name: len(after[name]))
        self.copies[gone].send_signal(signal.SIGTERM)
        self.assertEqual(self.copies.pop(gone).wait(20), 0)
        last = self.settle(6, 5)
        for name, shards in last.items():
            self.assertLessEqual(after[name], shards)
        found = journal.evaluate(
            self.text(), set(range(SHARDS + 2)) - {parent}, {}, now(), ALONE_S, 0
        )
        self.assertEqual(found, [])
