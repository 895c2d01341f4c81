"""Runs one client program, and writes what it reports into the history.

A program writes one JSON object a line to standard output. If the line has an "ack", the program
waits for `ack N`. So what it does next comes after the event in the history, and what has ended
came before its event. The intervals in the history therefore contain the true ones.
"""

import contextlib
import json
import os
import signal
import subprocess
import threading
import time

from jepsen.history import DEFINITE
from tests.harness import timing

CLOSE_S = 15.0


class Program:
    """[kind]: the name of its library. [names]: the consumers that it runs. [groups]: {consumer:
    its group}. [log]: the path for its standard error."""

    def __init__(self, recorder, kind, names, groups, argv, log):
        self.recorder = recorder
        self.kind = kind
        self.names = list(names)
        self.groups = dict(groups)
        self.name = self.names[0]
        self.argv, self.log_path = argv, log
        self.process = self.reader = None
        self.library = self.failure = None
        self.is_paused = self.is_expected_to_end = False
        self._member_ids = {name: name for name in names}  # its member id, when that is known
        self._processes = {}  # name -> recorder.Process
        self._open_operations = {}  # (name, op) -> recorder.Process
        self._stdin_lock = threading.Lock()
        self._closed_count = 0
        self._committed_ns = dict.fromkeys(names, 0)  # the time of its last commit
        self._rebalanced_ns = dict.fromkeys(names, 0)

    def start(self):
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(
                self.argv,
                stdin=subprocess.PIPE,
                stderr=log,
                stdout=subprocess.PIPE,
                start_new_session=True,
            )
        for name in self.names:
            self._record_life("start", name)
        self.reader = threading.Thread(target=self._listen, daemon=True)
        self.reader.start()
        return self

    def is_alive(self):
        return self.process.poll() is None

    def unsteady(self, since_ns):
        """The consumers that have not committed since then, or have rebalanced."""
        return [
            name
            for name in self.names
            if not self._rebalanced_ns[name] < since_ns < self._committed_ns[name]
        ]

    def _record_life(self, what, name):
        self.recorder.write(
            name,
            "ok",
            "life",
            {
                "what": what,
                "members": [self._member_ids[name]],
                "name": name,
                "group": self.groups[name],
            },
            client=self.kind,
        )

    # The program's events

    def _listen(self):
        try:
            self._read_events()
        # our own error and not the program's, so the run proves nothing
        except Exception as failure:
            self.failure = failure
            self._signal(signal.SIGKILL)

    def _read_events(self):
        """Passes each event to its method _on_EVENT, until the program ends."""
        for line in self.process.stdout:
            try:
                report = json.loads(line)
                event, consumer = report.pop("event"), report.pop("who")
            except ValueError, KeyError, AttributeError, TypeError:
                self._log(f"not an event: {line!r}")
                continue
            getattr(self, f"_on_{event}")(consumer, report)
            if "ack" in report:
                self.send_command(f"ack {report['ack']}")
        self.process.wait()
        # A request that was under way may still take effect.
        for process in self._open_operations.values():
            process.complete("info", {}, None, "closed")
        self._open_operations.clear()
        for name in self.names:
            self._record_life("kill", name)
        if not self.is_expected_to_end:
            self._log(f"ended by itself with {self.process.returncode}")

    def _log(self, text):
        with open(self.log_path, "a", encoding="utf-8") as log:
            log.write(f"# {text}\n")

    def _on_ready(self, _, report):
        self.library = report["library"]

    def _on_error(self, consumer, report):
        self._log(f"{consumer}: {report['text']}")

    def _on_closed(self, consumer, _):
        self._closed_count += 1
        self.names.remove(consumer)
        self._record_life("close", consumer)

    def _record_callback(self, f, consumer, report):
        self._member_ids[consumer] = report["member"] or self._member_ids[consumer]
        self._rebalanced_ns[consumer] = time.monotonic_ns()
        self.recorder.write(
            consumer,
            "ok",
            f,
            {
                "group": self.groups[consumer],
                "member": report["member"],
                "gen": report["gen"],
                "parts": report["parts"],
            },
            client=self.kind,
        )

    def _on_assigned(self, consumer, report):
        self._record_callback("assigned", consumer, report)

    def _on_revoked(self, consumer, report):
        self._record_callback("revoked", consumer, report)

    def _on_lost(self, consumer, report):
        self._record_callback("lost", consumer, report)

    def _on_processed(self, consumer, report):
        for topic, partition, offset in report["rows"]:
            self.recorder.write(
                consumer,
                "ok",
                "processed",
                {
                    "group": self.groups[consumer],
                    "topic": topic,
                    "partition": partition,
                    "offset": offset,
                },
                client=self.kind,
            )

    def _on_invoke(self, consumer, report):
        value = {"group": self.groups[consumer], "parts": report["parts"]}
        if report["f"] == "commit":
            value.update(gen=report["gen"], member=report["member"], instance=None)
        process = self._process_of(consumer)
        self._open_operations[consumer, report["op"]] = process
        process.invoke(report["f"], value, None)

    def _process_of(self, consumer):
        if consumer not in self._processes:
            self._processes[consumer] = self.recorder.process(self.kind)
        return self._processes[consumer]

    def _on_done(self, consumer, report):
        process = self._open_operations.pop((consumer, report["op"]))
        kind, error, parts = completion_of(report, is_sent_once=self.kind == "sarama")
        if kind == "ok" and process.open == "commit":
            self._committed_ns[consumer] = time.monotonic_ns()
        process.complete(kind, {"parts": parts} if parts else {}, None, error)
        if report.get("text"):
            self._log(f"{consumer}: {process.number}: {report['text']}")

    # Commands

    def send_command(self, line):
        with self._stdin_lock:
            try:
                self.process.stdin.write(f"{line}\n".encode())
                self.process.stdin.flush()
            except OSError, ValueError:
                pass  # the program has ended, which its reader reports

    def _signal(self, number):
        try:
            os.killpg(self.process.pid, number)
        except ProcessLookupError:
            pass

    def pause(self):
        if not self.is_paused:
            self._signal(signal.SIGSTOP)
            self.is_paused = True
            for name in self.names:
                self._record_life("pause", name)

    def resume(self):
        if self.is_paused:
            # Recorded first, so that nothing that the program does lies within its pause.
            for name in self.names:
                self._record_life("resume", name)
            self.is_paused = False
            self._signal(signal.SIGCONT)

    def kill(self):
        self.is_expected_to_end = True
        self._signal(signal.SIGKILL)
        self.reader.join(CLOSE_S)

    def close(self):
        """Lets its consumers leave gracefully, and kills it if that takes too long."""
        self.is_expected_to_end = True
        self.resume()
        for name in list(self.names):
            self.send_command(f"close {name}")
        deadline = time.monotonic() + CLOSE_S
        with contextlib.suppress(timing.WaitTimeout):
            timing.wait_until(
                self._has_closed, CLOSE_S, "it does not close", interval_s=0.1, factor=1
            )
        self._end_input()  # a program with several consumers does not end with them
        self.reader.join(max(0.1, deadline - time.monotonic()))
        if self.reader.is_alive():
            self.kill()

    def _has_closed(self):
        return not self.is_alive() or self._closed_count >= len(self.groups)

    def _end_input(self):
        with self._stdin_lock:
            try:
                self.process.stdin.close()
            except OSError:
                pass  # the program has ended already


def completion_of(report, is_sent_once):
    """Returns (type, error, parts) of a call that has ended. [is_sent_once]: the program has sent
    one request, so a definite error is final. Other libraries repeat requests by themselves, and an
    error may follow a request that was carried out."""
    parts, error = report.get("parts"), report.get("error")
    if error is None and not parts:
        error = "exception"
    if error is None:
        # A row with a result ends with its error code. Others have only topic and partition.
        codes = [row[-1] for row in parts if len(row) != 2]
        if 0 in codes:
            return "ok", None, parts
        error = next((code for code in codes if code not in DEFINITE), codes[0])
    has_no_effect = is_sent_once and error in DEFINITE
    kind = "fail" if has_no_effect else "info"
    return kind, error, parts
