"""Converts a scan of KCL's lease table into a file for `rosterctl group import`.

python3 example_from_kcl.py NODES STREAM <leases.json >offsets.json
"""

import json
import sys
from typing import Any

import roster
from roster import kinesis

FINISHED = {"offset": 0, "finished": True}


def position(lease: dict[str, Any]) -> dict[str, Any]:
    checkpoint = lease["checkpoint"]["S"]
    if checkpoint == "SHARD_END":
        return FINISHED
    if checkpoint in ("TRIM_HORIZON", "LATEST", "AT_TIMESTAMP"):
        # The table has no time for the last two. Only the oldest record is sure to skip nothing.
        return {"offset": 0}
    # A record that is no aggregate has the sub-sequence number 0.
    sub_sequence_number = lease["checkpointSubSequenceNumber"]["N"]
    return {"cursor": f"{checkpoint}:{sub_sequence_number}"}


nodes, stream = sys.argv[1:]
reader = kinesis.Reader(stream)
parents = {shard.name: shard.parents for shard in reader.list_shards()}
names = {name.partition(".")[2]: name for name in parents}

positions = {}
for lease in json.load(sys.stdin)["Items"]:
    if name := names.get(lease["leaseKey"]["S"]):  # Otherwise the shard has expired.
        positions[name] = position(lease)
if not positions:
    sys.exit(f"no lease names a shard of {stream}")

# KCL deletes the lease of a finished shard once its children have begun.
pending = list(positions)
while pending:
    for parent in parents[pending.pop()]:
        if parent in parents and parent not in positions:
            positions[parent] = FINISHED
            pending.append(parent)

roster.Client(nodes).sync_shards(reader.topic, reader.list_shards)
rows = [{"topic": reader.topic, "name": name, **fields} for name, fields in positions.items()]
print(json.dumps({"offsets": rows}, indent=1))
