"""Stands in for an application (docs/guides/records.md).

A shard's records are the lines of a file, and processing a record appends its id to another file.
"""

import json
import time
from pathlib import Path


def read(name: str, offset: int) -> list[str]:
    """Returns up to 100 records, from this offset on."""
    return Path(f"{name}.txt").read_text().splitlines()[offset : offset + 100]


def process(record: str) -> None:
    if Path("outage").exists():
        raise ConnectionError("the database is down")
    order = json.loads(record)
    while Path(f"slow-{order['id']}").exists():
        time.sleep(0.1)
    with open("processed.txt", "a") as processed:
        print(order["id"], file=processed)


def dead_letter(name: str, offset: int) -> Path:
    """Where a bad record is stored. In production, that is a shared table or bucket."""
    return Path(f"dead-{name}-{offset}.txt")
