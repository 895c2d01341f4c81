"""`replica_consistency`: all nodes have the same state at the same index. The hashes come from the
dumps, from `observed` events and from the status lines in the nodes' logs.
"""

import re

from jepsen.checkers.verdict import Violation

STATUS = re.compile(r" index=(\d+) state_hash=([0-9a-f]{16})\b")


def check(history, dumps=(), logs=None):
    """[logs]: {node: lines}."""
    seen = {}
    for index, digest, source, event in _hashes(history, dumps, logs or {}):
        first_digest, first_source = seen.setdefault(index, (digest, source))
        if digest == first_digest:
            continue
        text = (
            f"at index {index} the state's hash is {first_digest} on {first_source} "
            f"and {digest} on {source}"
        )
        if event is None:
            yield Violation("replica_consistency", "replicas", text)
        else:
            yield Violation.at(
                event["time"], "replica_consistency", "replicas", text, [event["index"]]
            )


def _hashes(history, dumps, logs):
    """Yields (index, state hash, the node or backup that has it, its event or None)."""
    for dump in dumps:
        for index, digest in dump.hashes.items():
            yield index, digest, dump.name, None
        if dump.end is not None:
            yield dump.end["index"], dump.end["hash"], dump.name, None
    for event in history.observations("state", "backup"):
        value = event["value"]
        yield value["index"], value["hash"], value["node"], event
    for node, lines in logs.items():
        for line in lines:
            if match := STATUS.search(line):
                index, digest = match.groups()
                yield int(index), digest, node, None
