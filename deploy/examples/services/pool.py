"""Uses several threads in a shard, and saves the finished prefix (docs/guides/records.md)."""

from concurrent.futures import ThreadPoolExecutor

import roster
from app import process, read


def work(shard: roster.Shard) -> None:
    def process_if_mine(record: str) -> bool:
        if not shard.is_mine():
            return False  # a handover does not wait for the whole batch
        process(record)
        return True

    with ThreadPoolExecutor(4) as pool:  # on exit, waits for all threads
        while shard.is_mine():
            records = read(shard.name, shard.offset)
            if not records:
                shard.sleep(1)
            # map() yields the results, and raises the errors, in the order of the records.
            for is_done in pool.map(process_if_mine, records):
                if not is_done:
                    return
                shard.save(shard.offset + 1)


client = roster.Client("localhost:9095")
client.create_shards("parcels", ["asia"])
roster.Worker(client, "shipping", ["parcels"], work).run()
