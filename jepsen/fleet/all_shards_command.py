"""What shard_command.c does, for `rosterctl work --all-shards`:

all_shards_command.py JOURNAL WORKER graceful|ignore-term

With ignore-term it ignores stop events, so the process is killed with all its shards.
"""

import fcntl
import json
import os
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
            offset += 1
            note("did")
            say(start, f"offset {offset}")
    say(start, "stopped")


def main():
    ROSTER.connect(os.environ["ROSTER_SOCKET"])
    stops = {}
    for event in map(json.loads, ROSTER.makefile()):
        if event["event"] == "start":
            stop = stops[event["control"]] = threading.Event()
            threading.Thread(target=work, args=(event, stop)).start()
        elif event["event"] == "stop" and ON_STOP != "ignore-term":
            stops.pop(event["control"]).set()


if __name__ == "__main__":
    main()
