"""Process trees, output and failure reports under `rosterctl work`, and `rosterctl entrypoint`."""

import os
import pathlib
import signal
import subprocess
import sys

from tests.harness import machine
from tests.harness.programs import ROSTERCTL
from tests.integration.work import fixtures

FOREVER = "while :; do sleep 0.05; done"
SLOW = (
    """sh -c 'trap "sleep 0.5; echo $ROSTER_CONTROL offset 42; exit" TERM; """
    f"echo >$T/ready; {FOREVER}'"
)
CONTAINER = "unshare", "--map-root-user", "--pid", "--kill-child", "--mount-proc"
LIBRARY = pathlib.Path(__file__).resolve().parents[3] / "rpc/clients/python"
LIBRARY_WORKER = """
import os, sys, roster
roster.Worker(roster.Client([sys.argv[1]]), "g", ["jobs"], lambda shard: os._exit(7)).run()
"""


def child_of(pid):
    return int(pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_bytes().split()[0])


class Supervisor(fixtures.WorkTest):
    session_ms = 45_000

    def setUp(self):
        super().setUp()
        self.coordinator.assign({"jobs/0": 1})

    def stop(self, worker):
        worker.wait_trace("ready")
        worker.signal(signal.SIGTERM)
        self.assertEqual(worker.wait(), 0)
        return worker

    def test_command_gets_only_its_streams_and_the_pipe_of_the_watchdog(self):
        worker = self.work(
            f"{fixtures.LIST_DESCRIPTORS} >$T/open; {FOREVER}",
            under=("bash", "-c", 'exec "$@" 7</dev/null 20</dev/null 99</dev/null', "bash"),
        )
        self.assertEqual(worker.wait_trace("open"), "0 1 2 20")

    def test_wrapper_without_exec(self):
        self.assertNotIn("no_offset", self.stop(self.work(f"{SLOW}; true")).log())
        self.assertEqual(self.coordinator.offsets, {"jobs/0": 42})

    def test_pipeline_with_tee(self):
        worker = self.stop(
            self.work(
                f"(until [ -e $T/log ]; do sleep 0.05; done; {SLOW}) | (trap '' TERM; tee $T/log)"
            )
        )
        self.assertEqual(self.coordinator.offsets, {"jobs/0": 42})
        self.assertNotIn("children_stopped", worker.log())

    def test_mixed_mode_lets_a_batch_finish(self):
        self.stop(
            self.work(
                "(until [ -e $T/go ]; do sleep 0.05; done; echo $ROSTER_CONTROL offset 42) & "
                "trap 'echo >$T/go' TERM; echo >$T/ready; wait",
                "--kill-mode=mixed",
            )
        )
        self.assertEqual(self.coordinator.offsets, {"jobs/0": 42})

    def test_mixed_mode_kills_all_at_the_timeout(self):
        worker = self.stop(
            self.work(
                "sleep 600 & echo $! >$T/ready; wait", "--kill-mode=mixed", "--stop-timeout=200ms"
            )
        )
        self.assertFalse(fixtures.alive(worker.wait_trace("ready")))

    def test_warning_about_background_children(self):
        self.work("sleep 600 &").wait_log("WARN children_stopped shard=jobs/0 count=1")

    def test_descendant_in_another_session(self):
        self.stop(self.work(f"setsid {SLOW}; true"))
        self.assertEqual(self.coordinator.offsets, {"jobs/0": 42})

    def test_descendant_that_ignores_sigterm_after_the_command_exits(self):
        worker = self.work("trap '' TERM; sleep 600 & echo $! >>$T/pids", "--stop-timeout=200ms")
        worker.wait_log("ended shard=jobs/0 status=0")
        self.assertFalse(fixtures.alive(worker.wait_trace("pids").split()[0]))

    def test_orphans_are_reaped(self):
        pid = self.work("(sleep 0.1 & echo $! >$T/pid); sleep 600").wait_trace("pid")
        self.wait(lambda: not os.path.exists(f"/proc/{pid}"), "a zombie remains")

    def test_unchanged_output(self):
        worker = self.stop(
            self.work(
                r"printf '[%0100000d]\n' 1 >/dev/stdout; echo oops >/dev/stderr; echo >$T/ready; "
                + FOREVER,
                "--no-prefix",
            )
        )
        self.assertEqual(worker.out.read_text(), f"[{1:0100000}]\n")
        self.assertIn("\noops\n", worker.log())
        self.assertIn("WARN no_offset", worker.log())

    def test_a_shard_that_moves_before_its_first_offset_gives_no_warning(self):
        worker = self.work(f"echo >$T/ready; {FOREVER}")
        worker.wait_trace("ready")
        self.coordinator.assign({})
        worker.wait_log("stopped shard=")
        self.assertNotIn("no_offset", worker.log())

    def test_no_join_without_a_subreaper(self):
        worker = self.work(
            FOREVER,
            under=(
                "env",
                "LSAN_OPTIONS=detect_leaks=0",
                "strace",
                "-D",
                "--trace=prctl",
                "--inject=prctl:error=EINVAL",
            ),
        )
        worker.wait_log("cannot supervise commands")
        self.assertEqual((worker.wait(), self.coordinator.of("heartbeat")), (1, []))

    def test_python_needs_no_flush(self):
        self.work(
            f"""{sys.executable} -c 'import os, time; """
            """print(os.environ["ROSTER_CONTROL"], "offset 40"); time.sleep(600)'""",
            under=("env", "-u", "PYTHONUNBUFFERED"),
        )
        self.wait(lambda: self.coordinator.offsets == {"jobs/0": 40}, "nothing is saved")

    def test_failures_are_reported_until_a_success(self):
        def reports():
            return [
                event.body.get("failures", {}).get("jobs/0")
                for event in self.coordinator.of("heartbeat")
            ]

        worker = self.work(
            "[ -e $T/ok ] || { echo no disk >&2; exit 3; }", "--restart-backoff-max=100ms"
        )
        report = self.wait(lambda: [r for r in reports() if r and r["count"] > 1], "no report")[0]
        self.assertEqual(report["last_error"], "status=3: no disk")
        (worker.traces / "ok").touch()
        self.wait(lambda: reports()[-1] is None, "it is still reported")
        self.assertEqual(list(filter(None, reports()))[-1]["count"], 0)

    def test_a_revoked_permission_is_retried(self):
        worker = self.work(FOREVER)
        worker.wait_log("started")
        self.coordinator.error, self.coordinator.deny = "GROUP_AUTHORIZATION_FAILED", 403
        worker.wait_log('waiting group=g status=403 reason="GROUP_AUTHORIZATION_FAILED: no')

    def test_init_forwards_signals_and_the_status(self):
        self.stop(self.work(SLOW, under=(ROSTERCTL, "entrypoint", "--")))
        self.assertEqual(self.coordinator.offsets, {"jobs/0": 42})
        for command, status in (["sh", "-c", "sleep 600 & exit 7"], 7), (["/none"], 127), ([], 2):
            done = subprocess.run(
                [ROSTERCTL, "entrypoint", "--", *command],
                capture_output=True,
                check=False,
                timeout=120,
            )
            self.assertEqual(done.returncode, status)

    def test_init_kills_all_but_the_watchdog_of_a_library(self):
        # The library does not know the subshell, which would report a SIGTERM and keep running.
        script = f"""(trap 'echo survived' TERM; {FOREVER}) & exec "$@" """
        done = subprocess.run(
            [
                ROSTERCTL,
                "entrypoint",
                "--",
                "sh",
                "-c",
                script,
                "sh",
                sys.executable,
                "-Bc",
                LIBRARY_WORKER,
                f"127.0.0.1:{self.coordinator.server_port}",
            ],
            env={**fixtures.ENVIRONMENT, "PYTHONPATH": str(LIBRARY)},
            capture_output=True,
            check=False,
            timeout=120,
        )
        self.assertEqual((done.returncode, done.stdout), (7, b""), done.stderr)
        self.assertTrue(self.coordinator.of("leave"))

    def test_a_container_outlives_its_watchdog(self):
        if not machine.allows(CONTAINER):
            self.skipTest(machine.NO_NAMESPACES)
        for count, entry in enumerate([(), (ROSTERCTL, "entrypoint", "--")], 1):
            worker = self.work(FOREVER, under=(*CONTAINER, *entry))
            worker.wait_log("started")
            pid = child_of(child_of(worker.process.pid))
            name = pathlib.Path(f"/proc/{child_of(pid)}/comm")
            self.wait(lambda: name.read_bytes() == b"roster-watchdog\n", "no watchdog")
            os.kill(pid, signal.SIGKILL)
            self.assertEqual(worker.wait(), 128 + signal.SIGKILL)
            self.assertEqual(len({event.member for event in self.coordinator.of("leave")}), count)
