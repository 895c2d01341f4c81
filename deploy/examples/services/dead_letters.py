"""Sets a bad record aside, but none during an outage (docs/guides/records.md)."""

import logging

import roster
from app import dead_letter, process, read

ATTEMPTS = 3
OUTAGE_ERRORS = (ConnectionError, TimeoutError)  # add those of your database's driver
MAX_BAD_IN_A_ROW = 2


def follows_too_many_bad_records(shard: roster.Shard) -> bool:
    previous = range(shard.offset - MAX_BAD_IN_A_ROW, shard.offset)
    return all(dead_letter(shard.name, offset).exists() for offset in previous)


def handle(shard: roster.Shard, record: str) -> bool:
    """Returns True once the record is processed or stored, and False if the work must stop."""
    for attempt in range(1, ATTEMPTS + 1):
        try:
            process(record)
            return True
        except OUTAGE_ERRORS:
            raise  # Roster retries, with a back-off
        except Exception as error:
            last_error = error
        # A shutdown can make a good record fail just before the work is told to stop.
        if attempt < ATTEMPTS and not shard.sleep(0.2 * attempt):
            return False

    # The store has the count. A variable would start at 0 with each retry and each new owner.
    if follows_too_many_bad_records(shard):
        raise RuntimeError(f"several records in a row have failed: {last_error}") from last_error
    dead_letter(shard.name, shard.offset).write_text(record + "\n")
    logging.error("set aside %s at %d: %s", shard.id, shard.offset, last_error)
    return True


def work(shard: roster.Shard) -> None:
    while shard.is_mine():
        records = read(shard.name, shard.offset)
        if not records:
            shard.sleep(1)
        for record in records:
            if not shard.is_mine() or not handle(shard, record):
                return
            shard.save(shard.offset + 1)  # only after the record is processed or stored


client = roster.Client("localhost:9095")
client.create_shards("orders", ["europe"])
roster.Worker(client, "billing", ["orders"], work).run()
