"""The worker of ../handover.py that uses Roster's library for Python."""

import sys
import time

import roster


def report(event: str, shard: roster.Shard) -> None:
    print(event, time.monotonic_ns(), shard.owner_epoch, shard.offset, flush=True)


def work(shard: roster.Shard) -> None:
    report("start", shard)
    while shard.is_mine():
        shard.sleep(60)
    shard.save(shard.offset + 1)
    report("end", shard)


if __name__ == "__main__":
    node, group = sys.argv[1:]
    roster.Worker(roster.Client([node]), group, ["single"], work).run()
