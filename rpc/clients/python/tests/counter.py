"""The program that the conformance suite tests: a worker that counts on each of its shards.

    counter.py NODES GROUP TOPIC SESSION_MS MODE

MODE selects a work function and the worker's options. rpc/clients/conformance/README.md
specifies each mode, and the shard names that are special in it.
The suite and this program signal to each other through files in the directory $SCENARIO.
"""

import ctypes
import logging
import os
import subprocess
import sys
import threading
import time
from pathlib import Path

import roster
from roster import probes

PAUSE_S = 0.01  # between two steps, and between two looks at a file
NAMES = "alice", "bob", "carol", "dave"
UNTIL_STOPPED_S = 3600  # shard.sleep() returns early when the work must stop


def scenario_file(name):
    return Path(os.environ["SCENARIO"], name)


def wait_for_file(name):
    """Blocks without calling the library, and returns the path. The suite has the timeouts."""
    path = scenario_file(name)
    while not path.exists():
        time.sleep(PAUSE_S)
    return path


def print_step(shard):
    # The newline is part of the same write, so that the lines of different threads do not mix.
    print(f"{shard.id} {shard.owner_epoch} {shard.offset + 1}\n", end="", flush=True)


def step(shard):
    """One unit of work. The suite compares the printed offsets with the saved ones."""
    print_step(shard)
    shard.save(shard.offset + 1)
    time.sleep(PAUSE_S)


# The work functions


def count(shard):
    """What a well-behaved application does."""
    while shard.is_mine():
        step(shard)


def stop_slowly(shard):
    """The library must not release the shard during the additional steps."""
    count(shard)
    for _ in range(20):
        step(shard)


def never_stop(shard):
    """Only the watchdog can end this."""
    while True:
        step(shard)


def linger(shard):
    """Makes no step after it was asked to stop, but does not return."""
    count(shard)
    wait_for_file("resume")


def clean_up(shard):
    """The library must ask it to stop only after the holds have made their last steps."""
    shard.sleep(UNTIL_STOPPED_S)
    scenario_file(f"{shard.name}.{shard.owner_epoch}.cleaned").write_text(str(shard.offset))


def fail_twice(shard):
    """The first two calls fail, the third returns early, and the fourth keeps counting."""
    while shard.is_mine():
        step(shard)
        if shard.offset < 3:
            raise RuntimeError("this step fails")
        if shard.offset == 3:
            return


def fail_on_request(shard):
    """Saves once, and idles until the suite asks for a failure."""
    if shard.name == "carol":
        shard.save(shard.offset)  # the same offset, which must not count as progress
    else:
        step(shard)
    request = scenario_file(f"{shard.name}.fail")
    while shard.sleep(PAUSE_S):
        if request.exists():
            request.unlink()
            raise RuntimeError("this work fails")


def block(shard):
    while not scenario_file("block").exists():
        step(shard)
    while True:
        ctypes.PyDLL(None).pause()  # It holds the GIL.


def run_tool(shard):
    step(shard)
    subprocess.run([scenario_file("tool"), shard.name], env={})


def hang(shard):
    """Each shard stops making steps in another way. Only some of these are stalls."""
    is_first_call = shard.offset == 0
    if shard.name == "erin":
        with worker.hold(shard.id, shard.owner_epoch) as held:
            step(held)  # This is no call of the work's own shard.
    elif shard.name == "carol":
        pass  # hangs before it has ever called the library
    elif is_first_call:
        step(shard)
        if shard.name == "dave":
            raise RuntimeError("this step fails")  # and hangs in the next call
        if shard.name == "bob":
            shard.sleep(UNTIL_STOPPED_S)  # idle work is not stalled
        shard.report_lag(7)
    wait_for_file("resume")
    count(shard)


def end_as_named(shard):
    """The suite creates shards with these names, to see how each outcome affects readiness."""
    if shard.name == "alice":
        count(shard)
        return
    shard.save(shard.offset)
    if shard.name in ("idle", "aborted"):
        shard.sleep(UNTIL_STOPPED_S)
    if shard.name in ("broken", "aborted"):
        raise RuntimeError("this work fails")


def finish_shard_zero(shard):
    while shard.is_mine():
        step(shard)
        if shard.name == "0":
            shard.finish()


def finish_after_stop(shard):
    """Mistakes the request to stop for the shard's end. The library must ignore this finish()."""
    count(shard)
    scenario_file(f"{shard.name}.stopped").touch()
    wait_for_file("resume")
    step(shard)
    shard.finish()


def finish_before_stop(shard):
    """Finishes in time, but returns only when the suite says so."""
    step(shard)
    shard.finish()
    scenario_file(f"{shard.name}.stopped").touch()
    wait_for_file("resume")


def describe_start(shard):
    """Where the reader of a stream would begin."""
    if shard.cursor:
        return f"cursor {shard.cursor}"
    if shard.start_timestamp is not None:
        return f"time {round(shard.start_timestamp * 1000)}"
    return "oldest"


def read_stream(shard):
    """Saves cursors instead of offsets, until the suite ends the shard."""
    epoch = shard.owner_epoch
    scenario_file(f"{shard.name}.{epoch}.start").write_text(describe_start(shard))
    shard.report_time_lag(0 if shard.name == "bob" else 68)
    while shard.is_mine():
        print_step(shard)
        shard.save_cursor(f"{shard.offset + 1:056}")  # as long as a sequence number of Kinesis
        if scenario_file(f"{shard.name}.end").exists():
            shard.finish()
            return
        time.sleep(PAUSE_S)


def note_text(shard):
    """Saves a text only when it has changed, so any repeat is the library's."""
    if shard.offset == 0:
        step(shard)
    text = scenario_file("text").read_text()
    if text != shard.text:
        shard.save(shard.offset, text)


# All other modes use count().
WORK_BY_MODE = {
    "slow": stop_slowly,
    "stubborn": never_stop,
    "reserving": never_stop,
    "blocking": block,
    "spawning": run_tool,
    "lingering": linger,
    "expiring": linger,
    "holding": None,
    "clinging": None,
    "serving": clean_up,
    "failing": fail_twice,
    "flaky": fail_on_request,
    "broken": fail_on_request,
    "hanging": hang,
    "probed": end_as_named,
    "finish": finish_shard_zero,
    "careless": finish_after_stop,
    "early": finish_before_stop,
    "stream": read_stream,
    "listing": read_stream,
    "noting": note_text,
}


# Holds, which threads of the program take


HELD_WORK_BY_MODE = {"holding": stop_slowly, "clinging": never_stop, "serving": stop_slowly}


def keep_holding(shard_id, work):
    while True:
        try:
            with worker.hold(shard_id) as shard:
                work(shard)
        except roster.NotOwnerError:
            time.sleep(PAUSE_S)


# The worker's other callbacks


def note_expiry(shard_ids):
    for shard_id in shard_ids:
        scenario_file(f"{shard_id.partition('/')[2]}.expired").touch()


def list_stream():
    """Each line of the file has a shard's name, followed by those of its parents."""
    for line in scenario_file("listing").read_text().splitlines():
        name, *parents = line.split()
        yield roster.StreamShard(name, parents)


def prepare(shard):
    """A warm-up that lasts until the suite deletes its file."""
    marker = scenario_file(f"{shard.name}.preparing")
    marker.write_text(f"{shard.offset} {shard.owner_address}")
    while marker.exists():
        time.sleep(PAUSE_S)


def discard(shard):
    scenario_file(f"{shard.name}.discarded").touch()


def note_call(call, shard):
    with scenario_file("copies").open("a") as journal:
        journal.write(f"{call} {shard.name}\n")


def load_copy(shard):
    note_call("prepare", shard)
    if scenario_file("hang").exists():
        note_call("hanging", shard)
    while scenario_file("hang").exists():
        time.sleep(PAUSE_S)
    if scenario_file("fail").exists():
        raise RuntimeError("this load fails")
    note_call("loaded", shard)


def drop_copy(shard):
    note_call("discard", shard)


def set_requirements(client, topic):
    """For tests/integration/libraries/test_standbys.py."""
    client.create_shards("other", ["made"], requires=["gpu"])
    child = roster.StreamShard("child", ["parent"], requires=["gpu"])
    client.sync_shards("stream", lambda: [roster.StreamShard("parent"), child])
    changed = [roster.NamedShard("cleared", []), roster.NamedShard("acme", ["gpu"])]
    client.sync_shards(topic, lambda: ["plain", roster.NamedShard("kept"), *changed])


# The suite asks about the worker by creating a file. Renaming it makes the whole response appear.


def serve_probes():
    while True:
        request = wait_for_file("probe")
        response = "ready" if worker.status().ready else "unready"
        request.rename(scenario_file(response))


def serve_scrapes():
    def ignore_headers(_status, _headers):
        pass

    app = probes.make_wsgi_app(worker)
    while True:
        request = wait_for_file("scrape")
        chunks = app({"PATH_INFO": "/metrics"}, ignore_headers)
        request.write_bytes(b"".join(chunks))
        request.rename(scenario_file("metrics"))


def make_worker(nodes, group, topic, session_ms, mode):
    options_by_mode = {
        "drain": {"drain_timeout": 300},
        "deadline": {"drain_timeout": 0.5},
        "expiring": {"on_lease_expired": note_expiry},
        "reserving": {"name": "one", "restart_timeout": 300, "release_timeout": 0.5},
        "listing": {"sync_shards": {topic: list_stream}, "sync_interval": 0.1},
        "pinned": {"capacity": 0},
        "prepare": {"prepare": prepare, "discard": discard, "prepare_timeout": 300},
        "standby": {"prepare": load_copy, "discard": drop_copy, "prepare_timeout": 300},
        "broken": {"prepare": load_copy, "prepare_timeout": 300},
        "impatient": {"prepare": load_copy, "prepare_timeout": 0.5},
    }
    options = options_by_mode.get(mode, {})
    work = WORK_BY_MODE.get(mode, count)
    client = roster.Client(nodes)
    if labels := os.environ.get("LABELS"):
        options["labels"] = labels.split(";")
    if mode == "requiring":
        set_requirements(client, topic)
    return roster.Worker(client, group, [topic], work, session_timeout=session_ms / 1000, **options)


if __name__ == "__main__":
    logging.basicConfig(level=logging.INFO)
    nodes, group, topic, session_ms, mode = sys.argv[1:]
    # A global, which hang() and the threads use.
    worker = make_worker(nodes, group, topic, int(session_ms), mode)
    if mode == "probed":
        threading.Thread(target=serve_probes, daemon=True).start()
    if mode == "flaky":
        threading.Thread(target=serve_scrapes, daemon=True).start()
    if held_work := HELD_WORK_BY_MODE.get(mode):
        for name in NAMES:
            arguments = f"{topic}/{name}", held_work
            threading.Thread(target=keep_holding, args=arguments, daemon=True).start()
    worker.run()
