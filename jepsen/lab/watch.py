"""Watches the nodes of a lab. It reads their logs as they grow, asks for their state, notes the
memory and files that they use, and has nodes started again that ended by themselves. What it
sees goes into the history as "observed".

The time of an event is the time when it was read, up to PERIOD_S later, because the nodes' own
clocks are wrong.
"""

import os
import pathlib
import re
import signal
import threading
import time
import traceback

PERIOD_S = 0.05
ASK_S = 5.0
DAMAGED = "remove this node's data directory so that it rejoins"


class Watch:
    def __init__(self, lab):
        self.lab = lab
        self.positions = {}  # node -> how much of its log was read
        self.partial_lines = {}  # node -> an unfinished line
        self.ready = set()  # nodes that listen, and so have a handler for SIGUSR1
        self.leading = {}  # node -> term
        self.last_leader = None  # the last node that was seen to lead
        self.down_since_s = {}  # node -> when it was seen to be down
        self.states = {}  # node -> (index, hash) as it has last reported
        self.counts = {}  # event -> how often
        self.failure = None  # an error of the watch itself
        self.asked_s = 0.0
        self.stopping = threading.Event()
        self.thread = threading.Thread(target=self._run, name="watch", daemon=True)

    def start(self):
        self.thread.start()

    def stop(self):
        self.stopping.set()
        if self.thread.ident is not None:
            self.thread.join()
            for i in self.lab.ids:
                self._read_log(i)

    def begin(self, i):
        """The node has a new process. The lab's lock is held."""
        self.ready.discard(i)
        self.states.pop(i, None)
        self.leading.pop(i, None)
        self.down_since_s.pop(i, None)

    def down_for_s(self, i):
        """The seconds since the first call for the node's last process."""
        down_since_s = self.down_since_s.setdefault(i, time.monotonic())
        return time.monotonic() - down_since_s

    def _run(self):
        try:
            while not self.stopping.wait(PERIOD_S):
                for i in self.lab.ids:
                    self._read_log(i)
                self.lab.supervisor.restart_exited()
                if time.monotonic() - self.asked_s > ASK_S:
                    self.asked_s = time.monotonic()
                    self.request_states()
        except Exception as failure:  # the run must end with this error and not hang
            traceback.print_exc()
            self.failure = failure

    def request_states(self):
        """Has each node log its index and state hash, and records what resources it uses."""
        for i in self.lab.ids:
            with self.lab.lock:
                if i not in self.ready or not self.lab.is_alive(i):
                    continue
                pid = self.lab.pid(i)
                self.lab.processes[i].send_signal(signal.SIGUSR1)
            used = resources(pid)
            if used is not None:
                rss_kb, fds = used
                self.lab.observe(self.lab.names[i], "resources", rss_kb=rss_kb, fds=fds)

    def _read_log(self, i):
        path = self.lab.log(i)
        if not path.exists():
            return
        with open(path, "rb") as log:
            log.seek(self.positions.get(i, 0))
            data = log.read()
        self.positions[i] = self.positions.get(i, 0) + len(data)
        unhandled = self.partial_lines.get(i, b"") + data
        *lines, partial_line = unhandled.split(b"\n")
        self.partial_lines[i] = partial_line
        for line in lines:
            self._handle_line(i, line.decode(errors="replace"))

    def _handle_line(self, i, line):
        event = event_of(line)
        self.counts[event] = self.counts.get(event, 0) + 1
        handler = HANDLERS.get(event)
        if handler is not None:
            handler(self, i, self.lab.names[i], line, fields_of(line))

    def _on_listening(self, i, name, _line, _fields):
        if i not in self.ready:
            self.ready.add(i)
            self.lab.observe(name, "ready")

    def _on_started(self, _i, name, _line, fields):
        self.lab.observe(
            name, "loaded", join_state=fields.get("join_state"), term=int(fields["term"])
        )

    def _on_leading(self, i, name, _line, fields):
        self.leading[i] = int(fields["term"])
        self.last_leader = i
        self.lab.observe(name, "leader", term=int(fields["term"]))

    def _on_deposed(self, i, name, _line, _fields):
        self.leading.pop(i, None)
        self.lab.observe(name, "deposed")

    def _on_snapshot(self, _i, name, _line, fields):
        what = "snapshot_installed" if fields.get("installed") == "1" else "snapshot_loaded"
        self.lab.observe(name, what, index=int(fields["index"]))

    def _on_status(self, i, name, _line, fields):
        if "state_hash" in fields:
            self.states[i] = (int(fields["index"]), fields["state_hash"])
            self.lab.observe(name, "state", index=int(fields["index"]), hash=fields["state_hash"])

    def _on_rejection(self, i, name, line, _fields):
        is_damaged = DAMAGED in line
        if is_damaged:
            self.lab.supervisor.damaged.add(i)
        self.lab.observe(name, "cannot_start", message=line, is_damaged=is_damaged)

    def _on_other(self, _i, name, line, _fields):
        self.lab.observe(name, event_of(line), message=line)


HANDLERS = {
    "listening": Watch._on_listening,
    "raftlog_started": Watch._on_started,
    "leading": Watch._on_leading,
    "deposed": Watch._on_deposed,
    "raftlog_snapshot_restored": Watch._on_snapshot,
    "status": Watch._on_status,
    "cannot_start": Watch._on_rejection,
    "fatal": Watch._on_rejection,
    **{
        name: Watch._on_other
        for name in (
            "raftlog_rejoining",
            "raftlog_rejoined",
            "raftlog_entries_lost",
            "raftlog_entries_damaged",
            "raftlog_disk_low",
            "raftlog_disk_recovered",
            "raftlog_disk_stalled",
            "raftlog_disk_stall_ended",
            "raftlog_large_packets_lost",
            "raftlog_large_packets_recovered",
            "raftlog_clocks_disagree",
            "raftlog_clock_jumped",
            "raftlog_states_differ",
            "broken_invariant",
            "node_paused",
            "stop_timeout",
        )
    },
}


def event_of(line):
    """A line of a log is `TIME LEVEL EVENT KEY=VALUE...`."""
    words = line.split(" ", 3)
    return words[2] if len(words) > 2 else ""


def fields_of(line):
    return dict(re.findall(r"(\w+)=(\S+)", line))


def resources(pid):
    """Returns (resident kB, open descriptors), or None if the process has ended."""
    try:
        status = pathlib.Path(f"/proc/{pid}/status").read_text(encoding="ascii")
        count = len(os.listdir(f"/proc/{pid}/fd"))
    except OSError:
        return None
    found = re.search(r"VmRSS:\s+(\d+)", status)
    return (int(found.group(1)), count) if found else None
