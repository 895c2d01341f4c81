"""`rosterctl work --cron`: which times get a run, after a crash and after an outage.

Most jobs here are due once a year, half a year from now. A test writes their past into the offset.
"""

import calendar
import os
import re
import signal
import time

from tests.integration.work import fixtures

NOTE = "echo $ROSTER_SCHEDULED_TIMESTAMP_SECONDS >>$T/runs; "
LAST = time.gmtime(time.time() - 180 * 86400)
YEARLY = f"0 0 1 {LAST.tm_mon} *"
PAST = [calendar.timegm((LAST.tm_year - years, LAST.tm_mon, 1, 0, 0, 0)) for years in (3, 2, 1, 0)]
NEXT = calendar.timegm((LAST.tm_year + 1, LAST.tm_mon, 1, 0, 0, 0))
BEGUN, OVER, REQUESTED = 0, 1, 2


def date(seconds):
    return time.strftime("%FT%TZ", time.gmtime(seconds))


class Cron(fixtures.WorkTest):
    session_ms = 45_000

    def job(self, offset, *options, script=NOTE, cron=YEARLY):
        self.coordinator.offsets["jobs/0"] = offset
        self.coordinator.assign({"jobs/0": 1})
        return self.work(script, "--cron", cron, *options)

    def runs(self, worker, until=PAST[-1]):
        """Ends the worker when it is through with the time [until]. Returns the times of runs."""
        self.wait(lambda: self.coordinator.offsets["jobs/0"] >= until * 1000 + OVER, "not through")
        worker.signal(signal.SIGTERM)
        self.assertEqual(worker.wait(), 0)
        return list(map(int, (worker.trace("runs") or "").split()))

    def test_a_new_job_has_missed_nothing(self):
        self.assertEqual(self.runs(self.job(0, "--missed", "all")), [])

    def test_a_run_waits_for_its_time(self):
        due = int(time.time()) + 2
        worker = self.job((due - 1) * 1000 + OVER, script="date +%s >>$T/runs", cron="* * * * * *")
        self.assertGreaterEqual(self.runs(worker, due)[0], due)

    def test_the_latest_missed_time_runs(self):
        worker = self.job(
            PAST[0] * 1000 + OVER, script=NOTE + "echo $ROSTER_CONTROL offset 9000000000000"
        )
        self.assertEqual(self.runs(worker), PAST[-1:])
        self.assertEqual(self.coordinator.offsets["jobs/0"], PAST[-1] * 1000 + OVER)
        self.assertIn(f"runs_missed shard=jobs/0 first={LAST.tm_year - 2}-", worker.log())

    def test_all_missed_times_run_once_though_they_fail(self):
        worker = self.job(
            PAST[0] * 1000 + OVER,
            "--missed",
            "all",
            "--interrupted",
            "repeat",
            script=NOTE + "exit 3",
        )
        self.assertEqual(self.runs(worker), PAST[1:])
        self.assertRegex(self.coordinator.texts["jobs/0"], "-01T00:00:00Z status=3 next=")
        reports = [event.body.get("offsets", {}) for event in self.coordinator.of("heartbeat")]
        self.assertEqual({at["kind"] for report in reports for at in report.values()}, {"cron"})

    def test_a_new_owner_reports_that_the_last_run_has_failed(self):
        self.coordinator.texts["jobs/0"] = f"{date(PAST[-1])} status=3 next={date(NEXT)}"
        self.job(PAST[-1] * 1000 + OVER)
        self.wait(
            lambda: (
                {"jobs/0": {"owner_epoch": 1, "count": 1, "last_error": "status=3"}}
                in [event.body.get("failures") for event in self.coordinator.of("heartbeat")]
            ),
            "no report",
        )

    def test_no_missed_time_runs(self):
        self.assertEqual(self.runs(self.job(PAST[0] * 1000 + OVER, "--missed", "none")), [])

    def redeploy(self, old_next):
        """The old schedule last ran an hour before the new one's latest time."""
        self.coordinator.texts["jobs/0"] = f"{date(PAST[-1] - 3600)} status=0 next={date(old_next)}"
        return self.job((PAST[-1] - 3600) * 1000 + OVER)

    def test_a_changed_schedule_with_the_same_next_run_is_stored(self):
        head = f"{date(PAST[-1])} status=0 next={date(NEXT)} schedule="
        self.coordinator.texts["jobs/0"] = head + "@monthly"
        self.job(PAST[-1] * 1000 + OVER)
        self.wait(lambda: self.coordinator.texts["jobs/0"] == head + YEARLY, "the old one remains")

    def test_a_changed_schedule_has_missed_nothing(self):
        worker = self.redeploy(NEXT - 3600)
        self.wait(
            lambda: (
                self.coordinator.texts["jobs/0"]
                == f"{date(PAST[-1] - 3600)} status=0 next={date(NEXT)} schedule={YEARLY}"
            ),
            "no new schedule",
        )
        self.assertEqual(self.runs(worker, 0), [])

    def test_a_run_that_both_schedules_have_missed(self):
        self.assertEqual(self.runs(self.redeploy(PAST[-1])), PAST[-1:])

    def test_a_rebalance_waits_for_the_run(self):
        worker = self.job(
            PAST[0] * 1000 + OVER,
            "--missed",
            "all",
            script=NOTE + "until [ -e $T/go ]; do sleep 0.05; done",
        )
        worker.wait_trace("runs")
        self.coordinator.assign({})
        worker.wait_log("revoked")
        worker.wait_log("run_overdue")
        self.assertEqual(self.coordinator.held, {"jobs/0": 1})
        self.assertGreater(
            self.coordinator.of("heartbeat")[0].body["release_timeout_ms"], 86400_000
        )
        (worker.traces / "go").touch()
        worker.wait_log("released")
        self.assertIn("status=0", self.coordinator.texts["jobs/0"])
        self.assertEqual(self.runs(worker, PAST[1]), [PAST[1]])

    def test_a_run_stops_when_the_lease_no_longer_covers_it(self):
        worker = self.job(PAST[-2] * 1000 + OVER, script=NOTE + "sleep 600")
        worker.wait_trace("runs")
        self.coordinator.assign({})
        worker.wait_log("revoked")
        with self.coordinator.lock:
            self.coordinator.held.clear()
        worker.wait_log("stopped shard=jobs/0 signal=15")

    def test_a_hung_run_times_out(self):
        worker = self.job(
            PAST[1] * 1000 + OVER,
            "--run-timeout=200ms",
            "--missed=all",
            "--interrupted=repeat",
            script="sleep 600",
        )
        self.runs(worker)
        self.assertEqual(worker.log().count("WARN run_timeout"), 2)
        self.assertIn(
            {"jobs/0": {"owner_epoch": 1, "count": 2, "last_error": "status=timeout"}},
            [event.body.get("failures") for event in self.coordinator.of("heartbeat")],
        )

    def test_the_next_run_keeps_the_previous_result(self):
        self.job(
            PAST[1] * 1000 + OVER,
            "--missed=all",
            script=f"[ $ROSTER_SCHEDULED_TIMESTAMP_SECONDS = {PAST[-1]} ] || exit 3; sleep 600",
        )
        self.wait(
            lambda: (
                self.coordinator.texts.get("jobs/0")
                == f"{date(PAST[-1])} begun next={date(NEXT)} previous=status=3 schedule={YEARLY}"
            ),
            "no result",
        )

    def test_a_time_zone_is_not_passed_to_the_command(self):
        worker = self.job(
            PAST[-2] * 1000 + OVER,
            cron=f"CRON_TZ=Asia/Tokyo {YEARLY}",
            script="echo $ROSTER_SCHEDULED_TIMESTAMP_SECONDS,$TZ >$T/run",
        )
        self.assertEqual(
            worker.wait_trace("run"), f"{PAST[-1] - 9 * 3600},{fixtures.ENVIRONMENT.get('TZ', '')}"
        )

    def test_a_last_run_in_the_future(self):
        self.job(NEXT * 1000 + OVER).wait_log("WARN clock_behind")

    def after_a_crash(self, *options):
        first = self.job(PAST[-2] * 1000 + OVER, *options, script=NOTE + "sleep 600")
        first.wait_trace("runs")
        first.signal(signal.SIGKILL)
        first.wait_log("worker_died")
        self.assertEqual(self.coordinator.offsets["jobs/0"], PAST[-1] * 1000 + BEGUN)
        second = self.work(NOTE, "--cron", YEARLY, *options, name="second")
        second.wait_log("run_interrupted shard=jobs/0")
        return self.runs(second)

    def test_an_interrupted_run_is_skipped(self):
        self.assertEqual(self.after_a_crash(), [PAST[-1]])

    def test_an_interrupted_run_is_repeated(self):
        self.assertEqual(self.after_a_crash("--interrupted", "repeat"), [PAST[-1]] * 2)

    def test_a_requested_repeat_comes_before_the_missed_times(self):
        self.coordinator.texts["jobs/0"] = f"{date(PAST[1])} status=3 next={date(PAST[2])}"
        worker = self.job(PAST[1] * 1000 + REQUESTED, "--missed", "all")
        self.assertEqual(self.runs(worker), PAST[1:])

    def test_the_offset_of_other_work_requests_no_repeat(self):
        self.assertEqual(self.runs(self.job(1000 + REQUESTED)), PAST[-1:])

    def shut_down_during_run(self, script, *options):
        """Two times are due, of which the first is running when the worker gets SIGTERM."""
        worker = self.job(PAST[-3] * 1000 + OVER, "--missed=all", *options, script=script)
        worker.wait_trace("runs")
        worker.signal(signal.SIGTERM)
        worker.wait_log("ending group=g")
        return worker

    def check_run_finishes(self, *options):
        worker = self.shut_down_during_run(
            NOTE + "until [ -e $T/go ]; do sleep 0.05; done; exit 3", *options
        )
        beats = len(self.coordinator.of("heartbeat"))
        self.coordinator.assign({})
        self.wait(lambda: len(self.coordinator.of("heartbeat")) > beats, "no heartbeat")
        (worker.traces / "go").touch()
        self.assertEqual(worker.wait(), 0)
        self.assertEqual(worker.trace("runs"), str(PAST[-2]))
        self.assertIn(f"{date(PAST[-2])} status=3", self.coordinator.texts["jobs/0"])

    def test_a_shutdown_lets_the_run_finish_and_begins_no_other(self):
        self.check_run_finishes("--stop-timeout=5m")

    def test_by_default_a_run_outlasts_all_limits_of_the_shutdown(self):
        """Those are STOP_TIMEOUT_MS for a command, and SHUTDOWN_RELEASE_MS more for the worker."""
        worker = self.shut_down_during_run(NOTE + "sleep 27; exit 3")
        self.assertEqual(worker.wait(60), 0)
        self.assertIn(f"{date(PAST[-2])} status=3", self.coordinator.texts["jobs/0"])

    def test_the_run_timeout_ends_the_wait(self):
        worker = self.shut_down_during_run(NOTE + "exec sleep 600", "--run-timeout=3s")
        self.assertEqual(worker.wait(), 0)
        self.assertIn("status=timeout", self.coordinator.texts["jobs/0"])

    def test_a_shutdown_that_reserves_the_shards_lets_the_run_finish(self):
        self.check_run_finishes("--name=one", "--restart-timeout=1m")

    def test_a_long_wait_cancels_the_reservation(self):
        script = NOTE + "until [ -e $T/go ]; do sleep 0.05; done; exit 3"
        worker = self.shut_down_during_run(script, "--name=one", "--restart-timeout=1m")
        self.coordinator.assign({"jobs/0": 1, "jobs/1": 1})
        self.wait(lambda: self.coordinator.of("heartbeat")[-1].body["leaving"], "no leaving")
        (worker.traces / "go").touch()
        self.assertEqual(worker.wait(), 0)
        self.assertIn(f"{date(PAST[-2])} status=3", self.coordinator.texts["jobs/0"])
        self.assertEqual(self.coordinator.of("leave")[0].query, "restart_timeout_ms=0")

    def test_a_run_that_outlasts_the_wait_is_interrupted(self):
        worker = self.shut_down_during_run(NOTE + "exec sleep 600", "--stop-timeout=300ms")
        self.assertEqual(worker.wait(), 0)
        self.assertIn("stopped shard=jobs/0", worker.log())
        self.assertEqual(self.coordinator.offsets["jobs/0"], PAST[-2] * 1000 + BEGUN)

    def test_a_second_signal_ends_the_wait_and_a_third_the_worker(self):
        def signal_until(condition):
            """A signal within a second of the last does not count."""
            self.wait(lambda: condition() or worker.signal(signal.SIGTERM), "no effect")

        worker = self.shut_down_during_run(
            "trap 'echo >$T/signalled' TERM; " + NOTE + "while :; do sleep 0.05; done",
            "--stop-timeout=5m",
        )
        signal_until(lambda: worker.trace("signalled") is not None)
        signal_until(lambda: worker.process.poll() is not None)
        self.assertEqual(worker.wait(), 4)

    def test_a_second_signal_ends_the_default_wait(self):
        worker = self.shut_down_during_run(NOTE + "exec sleep 600")
        self.wait(
            lambda: "stopped shard=" in worker.log() or worker.signal(signal.SIGTERM), "no effect"
        )
        self.assertIn("stopped shard=jobs/0 signal=15", worker.log())

    def test_a_shutdown_in_an_outage_does_not_wait_for_a_run_that_cannot_start(self):
        self.coordinator.valid_ms = 5000
        self.coordinator.rejection = "the state is full"
        worker = self.job(PAST[-2] * 1000 + OVER)
        worker.wait_log("offset_rejected")
        self.coordinator.deny = 503
        self.wait(lambda: self.coordinator.of("denied"), "no heartbeat")
        worker.signal(signal.SIGTERM)
        worker.wait_log("awaiting_runs")
        self.assertEqual(worker.wait(60), 4)

    def test_a_run_that_the_supervisor_signals_too_is_interrupted(self):
        worker = self.shut_down_during_run(
            "trap 'exit 1' TERM; echo $$ >$T/pid; " + NOTE + "while :; do sleep 0.05; done",
            "--stop-timeout=5m",
        )
        shim = re.search(r"shim=(\d+)", worker.log())[1]
        for pid in shim, worker.trace("pid"):
            os.kill(int(pid), signal.SIGTERM)
        self.assertEqual(worker.wait(), 0)
        self.assertEqual(self.coordinator.offsets["jobs/0"], PAST[-2] * 1000 + BEGUN)

    def test_a_shutdown_does_not_wait_for_a_run_that_has_lost_its_shard(self):
        worker = self.shut_down_during_run(NOTE + "exec sleep 600")
        with self.coordinator.lock:
            self.coordinator.held.clear()
            self.coordinator.assign({})
        worker.wait_log("stopped shard=jobs/0 signal=15")

    def test_a_run_starts_only_when_its_beginning_is_stored(self):
        self.coordinator.rejection = "the state is full"
        worker = self.job(PAST[-2] * 1000 + OVER)
        worker.wait_log("offset_rejected", 2)
        self.assertNotIn("started", worker.log())
        self.coordinator.rejection = None
        self.assertEqual(self.runs(worker), PAST[-1:])

    def reject_clock(self, offset):
        self.coordinator.rejection = "This clock is wrong."
        self.coordinator.extra = {"rejected_codes": {"jobs/0": "clock_ahead"}}
        worker = self.job(offset)
        worker.wait_log("run_rejected")

        def failures():
            beats = self.coordinator.of("heartbeat")
            return [beat.body["failures"]["jobs/0"] for beat in beats if beat.body.get("failures")]

        self.wait(lambda: any(at["count"] >= 2 for at in failures()), "it does not keep failing")
        self.assertIn("clock", failures()[0]["last_error"])
        self.assertNotIn("started", worker.log())
        reports = [beat.body.get("offsets", {}) for beat in self.coordinator.of("heartbeat")]
        self.assertIn(offset, [at["offset"] for report in reports for at in report.values()])
        self.coordinator.rejection = None
        return worker

    def test_a_run_that_is_rejected_for_its_time_fails_and_is_taken_back(self):
        worker = self.reject_clock(PAST[-2] * 1000 + OVER)
        self.assertEqual(self.runs(worker), PAST[-1:])

    def test_so_is_the_time_of_a_new_job(self):
        self.assertEqual(self.runs(self.reject_clock(0)), [])
