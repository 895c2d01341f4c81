"""Helpers for the library's tests, which cover what the conformance suite does not reach."""

import json
import re
import time
from pathlib import Path
from unittest import mock

import roster

GROUP = "night crew"  # The space must be escaped in a path.
LONG_S = 300  # Nothing happens because this time has passed.


def wait_until(condition):
    deadline = time.monotonic() + LONG_S
    while not condition():
        assert time.monotonic() < deadline, "the condition has not become true"
        time.sleep(0.01)


def idle(shard):
    shard.sleep(3600)


def save_rejected_offset(shard):
    """As if the cluster's limit had been lowered since the join."""
    with shard.member.changed, mock.patch.object(shard.member, "text_max_bytes", 5000):
        shard.save(shard.offset, "x" * 5000)


def new_worker(client, work=idle, topic="bots", **options):
    """By default its session is so long that a stall of the machine does not end it."""
    options.setdefault("session_timeout", LONG_S)
    return roster.Worker(client, GROUP, [topic], work, **options)


def spy_on_requests(client):
    """The first arguments of each recorded call are the method, path, content and timeout."""
    return mock.patch.object(client._transport, "attempt", wraps=client._transport.attempt)


def heartbeats(requests):
    return [json.loads(call.args[2]) for call in requests.call_args_list if call.args[0] == "PUT"]


def readme_file(name):
    """Returns the code that the README introduces with this file name."""
    page = (Path(__file__).parents[1] / "README.md").read_text()
    return dict(re.findall(r"`([\w.]+)`:\n\n```python\n(.*?)```", page, re.S))[name]


class Holder:
    """A work function that only holds its shards, so that the test can use them."""

    def __init__(self):
        self.shards = {}

    def __call__(self, shard):
        self.shards[shard.name] = shard
        idle(shard)

    def take(self, name):
        """Waits for the next start of the work on a shard."""
        wait_until(lambda: name in self.shards)
        return self.shards.pop(name)
