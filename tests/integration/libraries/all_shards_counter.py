"""The conformance suite's program for `rosterctl work --all-shards`. work_counter starts it.

all_shards_counter.py MODE STEPS_FILE
"""

import contextlib
import json
import os
import socket
import subprocess
import sys
import threading
import time
from pathlib import Path

MODE = sys.argv[1]
STEPS = os.open(sys.argv[2], os.O_WRONLY | os.O_APPEND)
SCENARIO = Path(os.environ["SCENARIO"])
ROSTER = socket.socket(socket.AF_UNIX)
ROSTER_LOCK = threading.Lock()


def wait_until(condition):
    while not condition():
        time.sleep(0.01)


def note_copy(call, name):
    with open(SCENARIO / "copies", "a") as journal:
        journal.write(f"{call} {name}\n")


class Run:
    def __init__(self, event):
        self.event, self.offset = event, event["offset"]
        self.name = event["shard"].partition("/")[2]
        self.stop = threading.Event()

    def say(self, text):
        with ROSTER_LOCK:
            ROSTER.sendall(f"{self.event['control']} {text}\n".encode())

    def file(self, suffix):
        return SCENARIO / f"{self.name}.{suffix}"

    def step(self):
        self.offset += 1
        line = f"{self.event['shard']} {self.event['owner_epoch']} {self.offset}\n"
        os.write(STEPS, line.encode())
        is_stream = MODE in ("stream", "listing")
        self.say(f"cursor {self.offset:056}" if is_stream else f"offset {self.offset}")
        time.sleep(0.01)

    def await_resume(self):
        self.file("stopped").touch()
        wait_until((SCENARIO / "resume").exists)

    def work(self):
        try:
            getattr(self, MODE, self.plain)()
        except OSError as error:
            self.say(f"failed {error}")
        self.say("stopped")

    def load(self):
        try:
            self.say(self.warm_up() if MODE == "prepare" else self.load_copy())
        except OSError as error:
            self.say(f"failed {error}")

    def warm_up(self):
        marker = self.file("preparing")
        marker.write_text(f"{self.offset} {self.event['owner_address']}\n")
        wait_until(lambda: not marker.exists())
        return "ready"

    def load_copy(self):
        note_copy("prepare", self.name)
        if (SCENARIO / "hang").exists():
            note_copy("hanging", self.name)
        wait_until(lambda: not (SCENARIO / "hang").exists())  # It outlasts its stop event.
        if (SCENARIO / "fail").exists():
            raise OSError("the load has failed")
        note_copy("loaded", self.name)
        return "ready"

    # The modes of the suite's README

    def plain(self):
        while not self.stop.is_set():
            self.step()
            if (MODE, self.name) == ("finish", "0") or self.file("end").exists():
                self.say("finish")
                return

    def slow(self):
        self.plain()
        for _ in range(20):
            self.step()

    def stubborn(self):
        while True:
            self.step()

    blocking = reserving = stubborn

    def spawning(self):
        self.step()
        subprocess.call([SCENARIO / "tool", self.name], env={})

    def failing(self):
        if self.offset >= 3:
            self.plain()
            return
        self.step()
        if self.offset < 3:
            raise OSError("the step has failed")

    def flaky(self):
        if self.name == "carol":
            self.say(f"offset {self.offset}")
        else:
            self.step()
        while not self.stop.wait(0.1):
            with contextlib.suppress(FileNotFoundError):
                self.file("fail").unlink()
                raise OSError("it was told to fail")
            self.say("alive")

    broken = flaky

    def hanging(self):
        if self.offset == 0 and self.name in ("alice", "dave"):
            self.step()
            if self.name == "dave":
                raise OSError("dave fails once")
            self.say("lag 7")
        wait_until((SCENARIO / "resume").exists)
        self.plain()

    def probed(self):
        if self.name == "alice":
            self.plain()
            return
        self.say(f"offset {self.offset}")
        if self.name in ("idle", "aborted"):
            self.stop.wait()
        if self.name in ("broken", "aborted"):
            raise OSError("the work is broken")

    def careless(self):
        self.plain()
        self.await_resume()
        self.step()
        self.say("finish")

    def early(self):
        self.step()
        self.say("finish")
        self.stop.wait()  # The stop shows that the line has been read.
        self.await_resume()

    def stream(self):
        text, time_ms = self.event["text"], self.event.get("timestamp_ms")
        start = f"cursor {text}" if text else "oldest" if time_ms is None else f"time {time_ms}"
        self.file(f"{self.event['owner_epoch']}.start").write_text(f"{start}\n")
        self.say(f"time_lag_ms {0 if self.name == 'bob' else 68000}")
        self.plain()

    listing = stream

    def noting(self):
        if self.offset == 0:
            self.step()
        text = (SCENARIO / "text").read_text()
        if text != self.event["text"]:
            self.say(f"offset {self.offset} {text}")


def discard(name):
    if MODE == "prepare":
        (SCENARIO / f"{name}.discarded").touch()
    elif MODE in ("standby", "broken"):
        note_copy("discard", name)


def main():
    ROSTER.connect(os.environ["ROSTER_SOCKET"])
    runs = {}
    for event in map(json.loads, ROSTER.makefile()):
        if event["event"] in ("start", "prepare"):
            run = runs[event["control"]] = Run(event)
            target = run.work if event["event"] == "start" else run.load
            threading.Thread(target=target, daemon=True).start()
        elif event["event"] == "stop":
            runs.pop(event["control"]).stop.set()
        elif event["event"] == "discard":
            discard(event["shard"].partition("/")[2])


if __name__ == "__main__":
    main()
