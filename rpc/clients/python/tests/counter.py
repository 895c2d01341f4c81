"""The program that the conformance suite tests."""

import logging
import os
import sys
import threading
import time
from pathlib import Path

import roster
from roster import probes

nodes, group, topic, session_ms, mode = sys.argv[1:]


def print_step(shard):
    print(f"{shard.id} {shard.owner_epoch} {shard.offset + 1}\n", end="", flush=True)


def step(shard):
    print_step(shard)
    shard.save(shard.offset + 1)
    time.sleep(0.01)


def await_resume():
    while not Path(os.environ["SCENARIO"], "resume").exists():
        time.sleep(0.01)


def hang(shard):
    """Each shard falls silent in another way. Only some of these are stalls."""
    if shard.name == "erin":
        step(worker.shard(shard.id, shard.owner_epoch))
    elif shard.name != "carol" and shard.offset == 0:
        step(shard)
        if shard.name == "dave":
            raise RuntimeError("this step fails")
        if shard.name == "bob":
            shard.sleep(3600)
        shard.report_lag(7)
    await_resume()


def serve_probes():
    probe = Path(os.environ["SCENARIO"], "probe")
    while True:
        if probe.exists():
            probe.rename(probe.with_name("ready" if worker.status().ready else "unready"))
        time.sleep(0.01)


def serve_scrapes():
    scrape = Path(os.environ["SCENARIO"], "scrape")
    app = probes.make_wsgi_app(worker)
    while True:
        if scrape.exists():
            scrape.write_bytes(b"".join(app({"PATH_INFO": "/metrics"}, lambda *_: None)))
            scrape.rename(scrape.with_name("metrics"))
        time.sleep(0.01)


def fail_on_request(shard):
    if shard.name == "carol":
        shard.save(shard.offset)
    else:
        step(shard)
    request = Path(os.environ["SCENARIO"], f"{shard.name}.fail")
    while shard.sleep(0.01):
        if request.exists():
            request.unlink()
            raise RuntimeError("this work fails")


def read_stream(shard):
    if shard.cursor:
        start = f"cursor {shard.cursor}"
    elif shard.start_time is not None:
        start = f"time {round(shard.start_time * 1000)}"
    else:
        start = "oldest"
    epoch = shard.owner_epoch
    Path(os.environ["SCENARIO"], f"{shard.name}.{epoch}.start").write_text(start)
    shard.report_time_lag(0 if shard.name == "bob" else 68)
    while shard.is_mine():
        print_step(shard)
        shard.save_cursor(f"{shard.offset + 1:056}")
        if Path(os.environ["SCENARIO"], f"{shard.name}.end").exists():
            shard.finish()
            return
        time.sleep(0.01)


def finish_after_stop(shard):
    while shard.is_mine():
        step(shard)
    Path(os.environ["SCENARIO"], f"{shard.name}.stopped").touch()
    await_resume()
    step(shard)
    shard.finish()


def finish_before_stop(shard):
    step(shard)
    shard.finish()
    Path(os.environ["SCENARIO"], f"{shard.name}.stopped").touch()
    await_resume()


def list_stream():
    for line in Path(os.environ["SCENARIO"], "listing").read_text().splitlines():
        name, *parents = line.split()
        yield roster.StreamShard(name, parents)


def work(shard):
    if mode in ("stream", "listing"):
        read_stream(shard)
        return
    if mode == "flaky":
        fail_on_request(shard)
        return
    if mode == "careless":
        finish_after_stop(shard)
        return
    if mode == "early":
        finish_before_stop(shard)
        return
    if mode == "probed" and shard.name != "alice":
        shard.save(shard.offset)
        if shard.name in ("idle", "aborted"):
            shard.sleep(3600)
        if shard.name in ("broken", "aborted"):
            raise RuntimeError("this work fails")
        return
    if mode == "hanging":
        hang(shard)
    while shard.is_mine() or mode == "stubborn":
        step(shard)
        if mode == "failing" and shard.offset < 3:
            raise RuntimeError("this step fails")
        if mode == "failing" and shard.offset == 3:
            return
        if mode == "finish" and shard.name == "0":
            shard.finish()
    for _ in range(20 if mode == "slow" else 0):
        step(shard)


def prepare(shard):
    marker = Path(os.environ["SCENARIO"], f"{shard.name}.preparing")
    marker.write_text(f"{shard.offset} {shard.owner_address}")
    while marker.exists():
        time.sleep(0.01)
    if shard.name == "erin":
        raise RuntimeError("this warm-up fails")


def discard(shard):
    Path(os.environ["SCENARIO"], f"{shard.name}.discarded").touch()


options = {
    "drain": {"drain_timeout": 300},
    "deadline": {"drain_timeout": 0.5},
    "listing": {"sync_shards": {topic: list_stream}, "sync_interval": 0.1},
    "pinned": {"capacity": 0},
    "prepare": {"prepare": prepare, "discard": discard, "prepare_timeout": 300},
}.get(mode, {})
logging.basicConfig(level=logging.INFO)
client = roster.Client(nodes)
worker = roster.Worker(
    client, group, [topic], work, session_timeout=int(session_ms) / 1000, **options
)
if mode == "probed":
    threading.Thread(target=serve_probes, daemon=True).start()
if mode == "flaky":
    threading.Thread(target=serve_scrapes, daemon=True).start()
worker.run()
