"""Control lines, cursors and finishing, where the conformance scenarios do not reach."""

import os
import signal

from tests.integration.work import fixtures
from tests.integration.work.coordinator import MAX_TEXT_BYTES

FOREVER = "while :; do sleep 0.05; done"
SHARD = "jobs/0"


class Streams(fixtures.WorkTest):
    session_ms = 300_000  # no session ends here

    def setUp(self):
        super().setUp()
        self.coordinator.assign({SHARD: 1})

    def heartbeats_with(self, field, shard=SHARD):
        bodies = [event.body for event in self.coordinator.of("heartbeat")]
        return [body for body in bodies if shard in body.get(field, {})]

    def await_heartbeat_with(self, field, shard=SHARD):
        return self.wait(lambda: self.heartbeats_with(field, shard), f"no {field} of {shard}")[0]

    def test_an_exit_or_half_a_line_does_not_finish(self):
        self.work("echo $ROSTER_CONTROL cursor c; printf '%s finish' $ROSTER_CONTROL")
        self.wait(lambda: self.coordinator.offsets.get(SHARD, 0) >= 3, "no restarts")
        self.assertEqual(self.heartbeats_with("finished"), [])

    def test_finish_stops_the_command_and_carries_its_last_cursor(self):
        worker = self.work(
            "trap 'echo $ROSTER_CONTROL cursor last; exit 1' TERM; echo $ROSTER_CONTROL finish; "
            + FOREVER
        )
        heartbeat = self.await_heartbeat_with("finished")
        self.assertEqual(heartbeat["offsets"][SHARD]["text"], "last")
        self.assertNotIn("failures", heartbeat)
        worker.wait_log("finished shard=")
        self.assertEqual(worker.log().count("started shard="), 1)

    def test_a_finish_during_the_shutdown_is_ignored_but_its_cursor_counts(self):
        worker = self.work(
            "trap 'echo $ROSTER_CONTROL cursor last; echo $ROSTER_CONTROL finish; exit' TERM; "
            "echo >$T/started; " + FOREVER
        )
        worker.wait_trace("started")
        worker.signal(signal.SIGTERM)
        self.assertEqual(worker.wait(), 0)
        self.assertEqual(self.heartbeats_with("finished"), [])
        self.assertEqual(self.heartbeats_with("failures"), [])
        self.assertEqual(self.coordinator.texts[SHARD], "last")
        self.assertIn("finish_ignored shard=jobs/0", worker.log())

    def test_a_finish_is_ignored_if_it_is_read_before_the_signal_is_handled(self):
        """systemd signals all processes at once, and the shard must not count as finished."""
        worker = self.work(
            "trap 'echo $ROSTER_CONTROL finish; echo >$T/printed; exit' TERM; echo $$ >$T/pid; "
            + FOREVER
        )
        worker.wait_trace("pid")
        worker.signal(signal.SIGSTOP)
        worker.signal(signal.SIGTERM)
        os.kill(int((worker.traces / "pid").read_text()), signal.SIGTERM)
        worker.wait_trace("printed")
        worker.signal(signal.SIGCONT)
        self.assertEqual(worker.wait(), 0)
        self.assertEqual(self.heartbeats_with("finished"), [])

    def test_a_control_line_may_end_with_crlf_and_gets_a_hint_after_other_text(self):
        worker = self.work(
            r'printf "[== ]$ROSTER_CONTROL offset 9\n$ROSTER_CONTROL cursor c\r\n"; ' + FOREVER
        )
        saved = self.await_heartbeat_with("offsets")["offsets"][SHARD]
        self.assertEqual((saved["offset"], saved["text"]), (1, "c"))
        self.assertIn("only at the start of a line", worker.log())

    def test_a_finish_before_the_shutdown_stands_and_keeps_the_cursor(self):
        self.coordinator.texts[SHARD] = "old"
        worker = self.work(
            "trap 'echo >$T/stopped; until [ -e $T/go ]; do sleep 0.05; done; "
            "echo $ROSTER_CONTROL finish; exit' TERM; echo $ROSTER_CONTROL finish; " + FOREVER,
            "--stop-timeout=5m",
        )
        worker.wait_trace("stopped")
        worker.signal(signal.SIGTERM)
        worker.wait_log("ending group=g")
        (worker.traces / "go").touch()
        self.assertEqual(worker.wait(), 0)
        self.assertTrue(self.heartbeats_with("finished"))
        self.assertEqual(self.coordinator.texts[SHARD], "old")
        self.assertNotIn("finish_ignored", worker.log())

    def test_a_finish_after_the_stop_of_a_stalled_command_is_ignored(self):
        self.coordinator.extra = {"stall_threshold_ms": 100}
        worker = self.work(
            "trap 'echo $ROSTER_CONTROL finish; exit' TERM; echo $ROSTER_CONTROL alive; " + FOREVER,
            "--restart-stalled",
        )
        worker.wait_log("finish_ignored shard=jobs/0")
        worker.wait_log("started shard=", count=2)
        self.assertEqual(self.heartbeats_with("finished"), [])

    def test_lines_without_the_prefix_are_output_and_get_one_hint(self):
        lines = ["offset 17", "cursor closed", "finish", "alive", "load 2", "lag 3", "offset 18"]
        worker = self.work("".join(f"echo {line}; " for line in lines))
        worker.wait_log("ended shard=", count=2)
        worker.signal(signal.SIGTERM)
        self.assertEqual(worker.wait(), 0)
        output = worker.out.read_text().splitlines()
        self.assertEqual(output[: len(lines)], [f"{SHARD}: {line}" for line in lines])
        for field in "offsets", "finished", "load", "lag", "failures":
            self.assertEqual(self.heartbeats_with(field), [], field)
        self.assertEqual(worker.log().count("$ROSTER_CONTROL offset N"), 1)

    def test_printed_data_is_output_even_with_the_prefix_of_an_earlier_start(self):
        worker = self.work(
            "[ $ROSTER_OFFSET = 1 ] || "
            "{ echo $ROSTER_CONTROL >$T/earlier; echo $ROSTER_CONTROL offset 1; exit; }; "
            "echo roster::offset 1700; echo roster::finish; echo $(cat $T/earlier) finish; "
            "echo $ROSTER_CONTROL offset 2; " + FOREVER
        )
        self.wait(lambda: self.coordinator.offsets.get(SHARD) == 2, "offset 2 is not saved")
        worker.signal(signal.SIGTERM)
        self.assertEqual(worker.wait(), 0)
        data = ["roster::offset 1700", "roster::finish", worker.trace("earlier") + " finish"]
        self.assertEqual(worker.out.read_text().splitlines(), [f"{SHARD}: {line}" for line in data])
        for field in "finished", "failures":
            self.assertEqual(self.heartbeats_with(field), [], field)

    def test_a_command_that_has_lost_the_variable_gets_a_hint(self):
        worker = self.work("""env -i /bin/sh -c 'echo "$ROSTER_CONTROL offset 17"'""")
        worker.wait_log("pass that variable through sudo")

    def test_a_command_with_a_fixed_prefix_gets_a_hint(self):
        worker = self.work("echo roster::offset 17; " + FOREVER)
        worker.wait_log("begin it with the value of ROSTER_CONTROL")
        self.assertEqual(self.heartbeats_with("failures"), [])

    def test_an_unknown_word_or_a_malformed_report_is_logged_and_the_command_goes_on(self):
        lines = ["ofset 5", "lag many", "finish later"]
        worker = self.work(
            "".join(f"echo $ROSTER_CONTROL {line}; " for line in [*lines, "offset 6"])
        )
        self.wait(lambda: self.coordinator.offsets.get(SHARD) == 6, "the command has stopped")
        for line in lines:
            self.assertRegex(worker.log(), rf'control_line_ignored shard={SHARD} line="\S+ {line}"')
        for field in "finished", "lag", "failures":
            self.assertEqual(self.heartbeats_with(field), [], field)

    def test_a_malformed_position_fails_the_run_and_keeps_the_last_valid_one(self):
        cases = [
            ("offset", "not an integer"),
            ("offset 6x", "not an integer"),
            ("offset=6", "only a space"),
            ("offset 6 %09000d", "longer"),
            ("cursor %0300000d", "longer"),  # It arrives in pieces.
        ]
        self.coordinator.assign({f"jobs/{i}": 1 for i in range(len(cases))})
        formats = " ".join(f"'{line}'" for line, _ in cases)
        self.work(
            f"trap '' TERM; set -- {formats}; shift $ROSTER_SHARD; echo $ROSTER_CONTROL offset 5; "
            r'printf "$ROSTER_CONTROL $1\n$ROSTER_CONTROL offset 7\n$ROSTER_CONTROL finish\n"'
        )
        for i, (_, reason) in enumerate(cases):
            shard = f"jobs/{i}"
            failure = self.await_heartbeat_with("failures", shard)["failures"][shard]
            self.assertIn(reason, failure["last_error"])
            self.assertEqual(self.coordinator.offsets[shard], 5)
            self.assertEqual(self.heartbeats_with("finished", shard), [])

    def test_a_cron_job_cannot_finish_or_save_a_cursor(self):
        worker = self.work(
            "echo $ROSTER_CONTROL cursor c; echo $ROSTER_CONTROL finish", "--cron=* * * * * *"
        )
        worker.wait_log("finish_rejected")
        worker.wait_log("ended shard=", count=2)
        self.assertEqual(self.heartbeats_with("finished"), [])
        self.assertEqual(self.heartbeats_with("failures"), [])
        self.assertRegex(worker.log(), r'control_line_ignored shard=jobs/0 line="\S+ cursor c"')

    def test_a_restarted_command_gets_its_cursor_instead_of_the_start_time(self):
        self.coordinator.times[SHARD] = 5
        worker = self.work(
            "echo ${ROSTER_CURSOR-none}/${ROSTER_START_TIMESTAMP_MS-none} >$T/$ROSTER_OFFSET; "
            "echo $ROSTER_CONTROL cursor ts=1700000000009 page 2"
        )
        self.assertEqual(worker.wait_trace("0"), "none/5")
        self.assertEqual(worker.wait_trace("1"), "page 2/none")

    def test_the_text_and_the_timestamp_have_a_variable_each(self):
        worker = self.work(
            "echo $ROSTER_TEXT/${ROSTER_TIMESTAMP_MS-none} >$T/$ROSTER_OFFSET; "
            "echo $ROSTER_CONTROL offset 1 ts=1700000000009 page 2"
        )
        self.assertEqual(worker.wait_trace("0"), "/none")
        self.assertEqual(worker.wait_trace("1"), "page 2/1700000000009")

    def test_a_cursor_may_look_like_a_time(self):
        self.coordinator.texts[SHARD] = "ts=5 a"
        worker = self.work(
            "echo $ROSTER_CURSOR >$T/$ROSTER_OFFSET; echo $ROSTER_CONTROL cursor ts=- ts=6"
        )
        self.assertEqual(worker.wait_trace("0"), "ts=5 a")
        self.wait(lambda: self.coordinator.texts[SHARD] == "ts=6", "the cursor is not saved")

    def test_a_cursor_with_a_time_in_seconds_returns_unchanged(self):
        cursor = "ts=1700000000 id=5"
        note = "echo $ROSTER_CURSOR/${ROSTER_TIMESTAMP_MS-none} >$T/$ROSTER_OFFSET; "
        first = self.work(
            f"{note} [ $ROSTER_OFFSET = 0 ] || exec sleep 600; echo $ROSTER_CONTROL cursor {cursor}"
        )
        self.assertEqual(first.wait_trace("1"), f"{cursor}/none")
        first.signal(signal.SIGTERM)
        self.assertEqual(first.wait(), 0)
        second = self.work(note + FOREVER, name="second")
        self.assertEqual(second.wait_trace("1"), f"{cursor}/none")

    def test_an_invalid_cursor_fails_the_run_and_keeps_the_last_valid_one(self):
        longest = "x" * MAX_TEXT_BYTES
        cases = [
            ("", "empty"),
            ("ts=1700000000005", "empty"),
            ("ts=5 " + longest[9:], "longer"),  # It is stored after "ts=- ".
            (longest + "x", "longer"),
            (r"\377", "UTF-8"),
            (r"a\000b", "zero byte"),
        ]
        self.coordinator.assign({f"jobs/{i}": 1 for i in range(len(cases))})
        cursors = " ".join(f"'{cursor}'" for cursor, _ in cases)
        self.work(
            f"set -- {cursors}; shift $ROSTER_SHARD; echo $ROSTER_CONTROL cursor {longest}; "
            rf'printf "$ROSTER_CONTROL cursor $1\n$ROSTER_CONTROL finish\n"; {FOREVER}'
        )
        for i, (_, reason) in enumerate(cases):
            shard = f"jobs/{i}"
            failure = self.await_heartbeat_with("failures", shard)["failures"][shard]
            self.assertIn(reason, failure["last_error"])
            self.assertEqual(self.coordinator.texts[shard], longest)
            self.assertEqual(self.heartbeats_with("finished", shard), [])

    def test_an_offset_is_not_saved_without_its_text(self):
        """The text may be the real position, which an offset without it would erase."""
        cases = [("x" * (MAX_TEXT_BYTES + 1), "longer"), (r"\377", "UTF-8"), (r"a\000b", "zero")]
        self.coordinator.assign({f"jobs/{i}": 1 for i in range(len(cases))})
        texts = " ".join(f"'{text}'" for text, _ in cases)
        self.work(
            f"set -- {texts}; shift $ROSTER_SHARD; echo $ROSTER_CONTROL offset 1 page; "
            rf'printf "$ROSTER_CONTROL offset 2 $1\n"; {FOREVER}'
        )
        for i, (_, reason) in enumerate(cases):
            shard = f"jobs/{i}"
            failure = self.await_heartbeat_with("failures", shard)["failures"][shard]
            self.assertIn(reason, failure["last_error"])
            self.assertEqual(self.coordinator.texts[shard], "page")

    def test_a_refused_cursor_is_not_replaced_by_an_empty_text(self):
        self.coordinator.rejection = "Time and text are longer than offset.metadata.max.bytes."
        self.work("echo $ROSTER_CONTROL cursor c; " + FOREVER)
        self.wait(lambda: len(self.heartbeats_with("offsets")) >= 3, "no retries")
        self.assertEqual(self.heartbeats_with("offsets")[-1]["offsets"][SHARD]["text"], "c")
