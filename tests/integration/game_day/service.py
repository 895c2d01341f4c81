"""A service for `rosterctl work --all-shards --warm-up`: service.py NAME STARTED.

It processes records as the worker of application.py does, with its faults. The patterns of
`no_memory`, `freeze` and `broken` are for NAME. A broken service can load no shard. Each shard that
starts without a copy is appended to the file `cold`, and NAME.pid has the process id.
"""

import json
import os
import signal
import socket
import sys
import threading
import time

from application import has_fault, process

NAME, STARTED = sys.argv[1], float(sys.argv[2])
ROSTER = socket.socket(socket.AF_UNIX)
ROSTER_LOCK = threading.Lock()
LOADED = set()


def say(event, text):
    with ROSTER_LOCK:
        ROSTER.sendall(f"{event['control']} {text}\n".encode())


def fail_with_host():
    if has_fault("no_memory", NAME):
        os.kill(os.getpid(), signal.SIGKILL)
    if has_fault("freeze", NAME):
        os.kill(os.getpid(), signal.SIGSTOP)


def load(shard):
    fail_with_host()
    if has_fault("broken", NAME):
        raise RuntimeError("no such table")
    LOADED.add(shard)


def prepare(event):
    try:
        load(event["shard"])
    except RuntimeError as error:
        say(event, f"failed {error}")
    else:
        say(event, "ready")


def serve(event, stop):
    shard, offset = event["shard"], event["offset"]
    if shard not in LOADED:
        load(shard)
        with open("cold", "a") as cold:
            cold.write(f"{shard}\n")
    while not stop.wait(0.5):
        fail_with_host()
        while offset < int(time.monotonic() - STARTED):
            process(f"{shard} {offset}")
            offset += 1
            say(event, f"offset {offset}")


def work(event, stop):
    try:
        serve(event, stop)
    except RuntimeError as error:
        say(event, f"failed {error}")
    say(event, "stopped")


def main():
    with open(f"{NAME}.pid", "w") as file:
        file.write(str(os.getpid()))
    ROSTER.connect(os.environ["ROSTER_SOCKET"])
    stops = {}
    for event in map(json.loads, ROSTER.makefile()):
        match event["event"]:
            case "start":
                stop = stops[event["control"]] = threading.Event()
                threading.Thread(target=work, args=(event, stop), daemon=True).start()
            case "prepare":
                prepare(event)
            case "stop" if event["control"] in stops:
                stops.pop(event["control"]).set()
            case "discard" | "unload":
                LOADED.discard(event["shard"])


if __name__ == "__main__":
    main()
