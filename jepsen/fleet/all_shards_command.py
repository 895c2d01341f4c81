"""What shard_command.c does, for `rosterctl work --all-shards`:

all_shards_command.py JOURNAL WORKER graceful|ignore-term

With ignore-term it ignores stop events, so the process is killed with all its shards.

The files JOURNAL.crash and JOURNAL.fail hold a pattern for "WORKER SHARD". While they exist, the
work on such a shard kills the process, or its work and its loads fail.
"""

import fcntl
import fnmatch
import json
import os
import signal
import socket
import sys
import threading
import time

JOURNAL_PATH, WORKER, ON_STOP = sys.argv[1:]
JOURNAL = os.open(JOURNAL_PATH, os.O_WRONLY | os.O_APPEND)
ITEM_S = 0.4
ROSTER = socket.socket(socket.AF_UNIX)
ROSTER_LOCK = threading.Lock()


def say(start, text):
    with ROSTER_LOCK:
        ROSTER.sendall(f"{start['control']} {text}\n".encode())


def has_fault(fault, event):
    shard = event["shard"].partition("/")[2]
    try:
        with open(f"{JOURNAL_PATH}.{fault}") as pattern:
            return fnmatch.fnmatch(f"{WORKER} {shard}", pattern.read())
    except FileNotFoundError:
        return False


def note_fault(what):
    os.write(JOURNAL, f"{time.monotonic_ns()} {what} {WORKER} - 0 0\n".encode())


def load(prepare, stop):
    if stop.wait(ITEM_S):
        say(prepare, "stopped")
    elif has_fault("fail", prepare):
        note_fault("load_failed")
        say(prepare, "failed the database is down")
    else:
        say(prepare, "ready")


def work(start, stop):
    shard, offset = start["shard"].partition("/")[2], start["offset"]

    def note(what):
        line = f"{time.monotonic_ns()} {what} {WORKER} {shard} {start['owner_epoch']} {offset}\n"
        os.write(JOURNAL, line.encode())

    with open(f"{JOURNAL_PATH}.{shard}.lock", "w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            note("conflict")
            stop.set()
        else:
            note("begin")
        while not stop.is_set():
            stop.wait(ITEM_S)  # the work on one item, which is reported even after a stop
            if has_fault("crash", start):
                note_fault("crashed")
                os.kill(os.getpid(), signal.SIGKILL)
            if has_fault("fail", start):
                note_fault("work_failed")
                say(start, "failed the database is down")
                break
            offset += 1
            note("did")
            say(start, f"offset {offset}")
    say(start, "stopped")


def main():
    ROSTER.connect(os.environ["ROSTER_SOCKET"])
    stops = {}
    for event in map(json.loads, ROSTER.makefile()):
        if event["event"] in ("start", "prepare"):
            stop = stops[event["control"]] = threading.Event()
            target = work if event["event"] == "start" else load
            threading.Thread(target=target, args=(event, stop)).start()
        elif event["event"] == "stop" and ON_STOP != "ignore-term":
            stops.pop(event["control"]).set()


if __name__ == "__main__":
    main()
