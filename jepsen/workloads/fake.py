"""A fake node with scripted responses, for the tests of the test client."""

import asyncio
import struct
import threading

from tests.harness import groups, wire
from tests.harness.wire import array, int16, int32, string

SILENCE, HANG_UP, NOISE = object(), object(), object()


def joined(error, generation=-1, leader="", member="", members=()):
    """The body of a response to JoinGroup v5. [members]: ids, for the leader."""
    rows = [string(who) + string(None) + groups.data(groups.subscription(["t"])) for who in members]
    return (
        int32(0)
        + int16(error)
        + int32(generation)
        + string("range")
        + string(leader)
        + string(member)
        + array(rows)
    )


def synced(error, pairs=()):
    return int32(0) + int16(error) + groups.data(groups.assignment(pairs))


def heartbeat_ack(error):
    return int32(0) + int16(error)


def left(error):
    return int32(0) + int16(0) + array([string("m") + string(None) + int16(error)])


def committed(errors):
    """[errors]: {(topic, partition): error}"""
    rows = [
        string(topic) + array([int32(index) + int16(error)])
        for (topic, index), error in errors.items()
    ]
    return int32(0) + array(rows)


class Node:
    """Listens on a port of its own. [script]: {api key: [response body, SILENCE, HANG_UP or
    NOISE]}; the last one is used for all further requests. `seen` collects (api key, body) of the
    requests. FindCoordinator returns this node, and is not collected."""

    def __init__(self, script):
        self.script = {key: list(responses) for key, responses in script.items()}
        self.seen = []
        self.server = self.address = None

    async def start(self):
        self.server = await asyncio.start_server(self._serve, "127.0.0.1", 0)
        self.address = self.server.sockets[0].getsockname()
        return self

    async def _serve(self, reader, writer):
        try:
            while True:
                length = struct.unpack(">i", await reader.readexactly(4))[0]
                request = wire.Reader(await reader.readexactly(length))
                key, _, correlation = request.int16(), request.int16(), request.int32()
                request.string()
                response = self._response(key, request.data[request.at :])
                if response is HANG_UP:
                    break
                if response is NOISE:
                    writer.write(int32(6) + int32(correlation) + b"?!")
                elif response is not SILENCE:
                    writer.write(int32(4 + len(response)) + int32(correlation) + response)
        except asyncio.IncompleteReadError:
            pass
        finally:
            writer.close()

    def _response(self, key, body):
        if key == wire.FIND_COORDINATOR:
            host, port = self.address
            return int32(0) + int16(0) + string(None) + int32(1) + string(host) + int32(port)
        self.seen.append((key, body))
        responses = self.script[key]
        return responses.pop(0) if len(responses) > 1 else responses[0]

    def keys(self):
        return [key for key, _ in self.seen]

    async def stop(self):
        self.server.close()


class FakeHistory:
    """A history.Writer that keeps its events."""

    def __init__(self):
        self.events, self.lock = [], threading.Lock()

    def write(self, process, type_, f, value, **more):
        with self.lock:
            self.events.append({"process": process, "type": type_, "f": f, "value": value, **more})

    def outcomes(self, *fs):
        """Returns (type, f, error) of all completions, or of those of [fs]."""
        return [
            (e["type"], e["f"], e.get("error"))
            for e in self.events
            if isinstance(e["process"], int) and e["type"] != "invoke" and (not fs or e["f"] in fs)
        ]


def unpaired(events):
    """Returns what is wrong with the pairs of a history. Each invoke must have one completion. A
    process must have one request at a time, and none after an unknown outcome."""
    wrong, open_, retired = [], {}, set()
    for event in events:
        who = event["process"]
        if not isinstance(who, int):
            continue
        if event["type"] == "invoke":
            if who in open_ or who in retired:
                wrong.append(("may not ask", event))
            open_[who] = event["f"]
        else:
            if open_.pop(who, None) != event["f"]:
                wrong.append(("completes nothing", event))
            if event["type"] == "info":
                retired.add(who)
    return wrong + [("has no completion", item) for item in open_.items()]
