"""The program that the conformance suite tests."""

import os
import sys
import threading
import time
from pathlib import Path

import roster

nodes, group, topic, session_ms, mode = sys.argv[1:]


def step(shard):
    print(f"{shard.id} {shard.owner_epoch} {shard.offset + 1}\n", end="", flush=True)
    shard.save(shard.offset + 1)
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
    while not Path(os.environ["SCENARIO"], "resume").exists():
        time.sleep(0.01)


def serve_probes():
    probe = Path(os.environ["SCENARIO"], "probe")
    while True:
        if probe.exists():
            probe.rename(probe.with_name("ready" if worker.status().ready else "unready"))
        time.sleep(0.01)


def work(shard):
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
    "pinned": {"capacity": 0},
    "prepare": {"prepare": prepare, "discard": discard, "prepare_timeout": 300},
}.get(mode, {})
client = roster.Client(nodes)
worker = roster.Worker(
    client, group, [topic], work, session_timeout=int(session_ms) / 1000, **options
)
if mode == "probed":
    threading.Thread(target=serve_probes, daemon=True).start()
worker.run()
