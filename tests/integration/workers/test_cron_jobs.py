"""`rosterctl cron run`, and what the doctor says of cron jobs.

The jobs are due once a year, half a year from now. A test writes their past into the offset.
"""

import json
import pathlib
import subprocess
import tempfile
import time

from tests.harness import http_api, worker_api
from tests.harness.programs import OK, REJECTED, ROSTERCTL, rosterctl
from tests.integration.work.test_cron import BEGUN, NEXT, OVER, PAST, REQUESTED, YEARLY, date
from tests.integration.workers import test_health

LAST = PAST[-1]


def api_date(seconds):
    return date(seconds).replace("Z", ".000Z")


def status(result, last=LAST, due=NEXT):
    return f"{date(last)} {result} next={date(due)} schedule={YEARLY}"


class Case(test_health.Case):
    def setUp(self):
        super().setUp()
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.journal = self.folder / "runs"
        self.journal.touch()

    def store(self, text, offset=LAST * 1000 + OVER, partition=0):
        """Sets the position of a job that has no owner yet."""
        position = {"offset": offset, "metadata": text, "kind": "cron"}
        body = {"offsets": [{"topic": "jobs", "partition": partition, **position}]}
        response = http_api.send(self.cluster.admin_ports[1], "POST", "/v1/groups/g/seek", body)
        self.assertEqual(response.status, 200, response)

    def work(self, *options):
        """Starts a worker. Its runs fail while the file `broken` exists."""
        command = [ROSTERCTL, "work", "-b", self.cluster.workers(1), "--group=g", "--topic=jobs"]
        command += ["--cron", YEARLY, *options, "--", "sh", "-c"]
        command += [
            "echo $ROSTER_SHARD $ROSTER_SCHEDULED_TIMESTAMP_SECONDS >>runs; ! test -e broken"
        ]
        worker = self.enterContext(subprocess.Popen(command, cwd=self.folder))
        self.addCleanup(worker.kill)

    def join(self, count=1):
        """Returns an owner that runs nothing."""
        member = worker_api.Member(self.cluster, "g", topics=["jobs"])
        self.settle([member], [count])
        return member

    def save(self, member, text, offset=LAST * 1000 + OVER):
        saved = test_health.report(member, ["jobs/0"], offset=offset, text=text, kind="cron")
        member.send_heartbeat(offsets=saved)

    def runs(self):
        return sorted(self.journal.read_text().splitlines())

    def until_idle(self, *results, runs=0):
        """Waits until there have been that many runs, and the jobs have these results."""

        def is_reached():
            if len(self.runs()) < runs:
                return False
            jobs = sorted(self.get("/v1/cron")["jobs"], key=lambda job: job["shard"])
            found = [(job["status"], job["result"]) for job in jobs]
            return found == [("scheduled", result) for result in results]

        self.wait(is_reached, 20, ("not idle with", results))

    def ctl(self, line, expected=OK):
        done = rosterctl("-b", f"127.0.0.1:{self.cluster.admin_ports[1]}", *line.split())
        self.assertEqual(done.returncode, expected, done)
        return done


class Repeats(Case):
    def repeats_once(self, *options):
        self.watch(shards=1)
        self.store(status("status=3"))
        (self.folder / "broken").touch()
        self.work(*options)
        self.until_idle("status=3")
        self.assertEqual(
            self.ctl("cron run g").stdout, f"jobs/0: the run of {date(LAST)} will be repeated\n"
        )
        self.until_idle("status=1", runs=1)

        (self.folder / "broken").unlink()
        self.ctl("cron run g")
        self.until_idle("status=0", runs=2)
        self.assertIn("no cron job whose last run", self.ctl("cron run g", REJECTED).stderr)
        self.ctl("cron run g jobs/0")
        self.until_idle("status=0", runs=3)
        self.assertEqual(self.runs(), [f"0 {LAST}"] * 3)
        self.assertEqual(self.get("/v1/cron")["jobs"][0]["next_run_at"], api_date(NEXT))

    def test_with_the_options_that_skip(self):
        self.repeats_once("--missed=none", "--interrupted=skip")

    def test_with_the_options_that_repeat(self):
        self.repeats_once("--missed=all", "--interrupted=repeat")

    def test_without_a_shard_only_unsuccessful_runs_are_repeated(self):
        self.watch(shards=4)
        for partition, result in enumerate(("status=0", "status=timeout", "interrupted")):
            self.store(status(result), partition=partition)
        self.store(status("status=3"), partition=3)
        self.ctl("group pause g jobs/3")
        self.work()
        self.wait(
            lambda: [job["status"] for job in self.get("/v1/cron")["jobs"]].count("scheduled") == 3,
            20,
            "no owner",
        )
        done = self.ctl("cron run g -o json")
        self.assertIn("cannot run jobs/3: it is paused", done.stderr)
        self.assertEqual(
            json.loads(done.stdout)["runs"],
            [{"shard": shard, "scheduled_at": api_date(LAST)} for shard in ("jobs/1", "jobs/2")],
        )
        self.ctl("group resume g --all")
        self.until_idle("status=0", "status=0", "status=0", "status=3", runs=2)
        self.assertEqual(self.runs(), [f"1 {LAST}", f"2 {LAST}"])

    def test_refusals(self):
        def is_refused(words):
            self.assertIn(words, self.ctl("cron run g jobs/0 --timeout 5s", REJECTED).stderr)

        self.watch(shards=1)
        member = self.join()
        is_refused("no past run")
        self.assertIn("no shard jobs/7", self.ctl("cron run g jobs/7", REJECTED).stderr)
        for result, last, stage, words in (
            ("new", PAST[0], OVER, "no past run"),
            ("missed", PAST[1], OVER, "was missed"),
            ("begun", LAST, BEGUN, "is running"),
            ("status=3", LAST, REQUESTED, "about to start"),
            ("status=3", LAST, 997, "too often"),
            ("status=3", NEXT, OVER, "in the future"),
        ):
            self.save(member, status(result, last), last * 1000 + stage)
            is_refused(words)
        member.leave()
        self.store(status("status=3"))
        is_refused("is unowned")
        self.ctl("group pause g jobs/0")
        is_refused("is paused")

    def test_a_run_that_starts_meanwhile_is_not_rewound(self):
        self.watch(shards=1)
        self.store(status("status=3", PAST[0]), PAST[0] * 1000 + OVER)
        member = self.join()
        ended = test_health.report(
            member, ["jobs/0"], offset=LAST * 1000 + OVER, text=status("status=0"), kind="cron"
        )
        command = [ROSTERCTL, "-b", f"127.0.0.1:{self.cluster.admin_ports[1]}", "cron", "run", "g"]
        request = self.enterContext(subprocess.Popen(command, stderr=subprocess.PIPE, text=True))
        self.addCleanup(request.kill)
        self.wait(lambda: member.send_heartbeat().get("release"), 10, "nothing is revoked")
        member.send_heartbeat(offsets=ended)
        self.assertIn("position has changed meanwhile", request.stderr.read())
        self.assertEqual(request.wait(), REJECTED)
        self.settle([member], [1])
        self.assertEqual(member.shards["jobs/0"]["offset"], LAST * 1000 + OVER)

    def test_the_advice_for_a_hung_owner_fits_the_command(self):
        self.watch(shards=1)
        self.store(status("status=3"))
        self.join()
        node = f"127.0.0.1:{self.cluster.admin_ports[1]}"
        done = rosterctl("-b", node, "cron", "run", "g", "--timeout", "3s")
        self.assertRegex(done.stderr, "has not released jobs/0.*rosterctl group remove-member")
        self.assertNotIn("--remove-owner", done.stderr)


class Findings(Case):
    def test_a_failed_run(self):
        self.watch(shards=1)
        self.store(status("status=3"))
        self.work()
        found = self.until("failing")
        self.assertNotIn("automatically", found["advice"])
        self.assertIn("$ rosterctl cron run g --bootstrap", self.doctor("g").stdout)
        self.cure(found)
        self.until_idle("status=0", runs=1)
        self.until()

    def test_an_interrupted_run(self):
        self.watch(shards=1)
        self.store(status("begun"), LAST * 1000 + BEGUN)
        self.work()
        found = self.until("cron_interrupted")
        self.assertIn(f"the run of {date(LAST)}, and the next is at {date(NEXT)}", found["message"])
        self.cure(found)
        self.until_idle("status=0", runs=1)
        self.until()
        self.assertEqual(self.runs(), [f"0 {LAST}"])

    def test_a_job_that_soon_resumes_is_no_finding(self):
        """Only the last of these jobs waits for more than five thresholds, which are 50 s."""
        self.watch(threshold_ms=10_000, shards=3)
        now = int(time.time())
        self.store(status("interrupted", due=now + 45), partition=0)
        self.store(status("status=0", last=now + 45), partition=1)
        self.store(status("interrupted"), partition=2)
        member = self.join(3)
        found = self.until("cron_interrupted", step=member.send_heartbeat)
        self.assertEqual(found["shards"], ["jobs/2"])

    def test_a_clock_that_was_ahead(self):
        self.watch(shards=2)
        self.store(status("status=0"), partition=0)
        self.store(status("status=0", last=NEXT), NEXT * 1000 + OVER, partition=1)
        self.work()
        found = self.until("cron_in_future")
        self.assertEqual(found["command"], "rosterctl group seek g jobs/1 --to earliest --execute")
        self.cure(found)
        self.until_idle("status=0", None)
        self.until()
        self.assertEqual(
            {job["next_run_at"] for job in self.get("/v1/cron")["jobs"]}, {api_date(NEXT)}
        )

    def test_only_a_run_in_the_future_is_rejected_with_a_code(self):
        self.watch(shards=2, n=3)
        self.store(status("status=0"), partition=1)
        member = self.join(2)
        cron = {"text": status("status=0"), "kind": "cron"}
        offsets = test_health.report(member, ["jobs/0"], offset=NEXT * 1000, **cron)
        offsets |= test_health.report(member, ["jobs/1"], offset=1, **cron)
        response = self.wait(
            lambda: member.send_heartbeat(offsets=offsets), 10, "no response", accept=bool
        )
        self.assertEqual(set(response["rejected"]), {"jobs/0", "jobs/1"})
        self.assertEqual(response["rejected_codes"], {"jobs/0": "clock_ahead"})

    def test_a_clock_that_is_behind(self):
        self.watch(shards=1)
        self.store(status("status=0", last=PAST[0], due=LAST), PAST[0] * 1000 + OVER)
        member = self.join()
        found = self.until("cron_overdue", step=member.send_heartbeat)
        self.assertIn(f"due at {date(LAST)}", found["message"])
        self.save(member, status("status=0"))
        self.until(step=member.send_heartbeat)


class Reasons(Case):
    def test_a_job_between_two_runs_is_scheduled(self):
        def reasons():
            return [entry["reason"] for entry in self.get("/v1/groups/g/health")["not_running"]]

        self.watch(shards=1)
        member = self.join()
        self.save(member, status("status=0"))
        self.wait(lambda: reasons() == ["scheduled"], 10, "the job has no reason")
        self.save(member, status("begun"), (LAST + 1) * 1000 + BEGUN)
        self.wait(lambda: reasons() == [], 10, "a running job has a reason")
