"""A fake node with scripted responses, for the tests of the test client."""

import asyncio
import struct
import threading

from tests.harness import groups, wire
from tests.harness.wire import array, int16, int32, string

# In a script: no response, a closed connection, and a response that cannot be decoded.
SILENCE, HANG_UP, NOISE = object(), object(), object()


def joined(error, generation=-1, leader="", member="", members=()):
    """The body of a response to JoinGroup v5. [members]: ids, for the leader."""
    rows = [
        string(member_id) + string(None) + groups.data(groups.subscription(["t"]))
        for member_id in members
    ]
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
    """The body of a response to SyncGroup. [pairs]: the assigned (topic, partition)."""
    return int32(0) + int16(error) + groups.data(groups.assignment(pairs))


def heartbeat_ack(error):
    return int32(0) + int16(error)


def left(error):
    """The body of a response to LeaveGroup."""
    return int32(0) + int16(0) + array([string("m") + string(None) + int16(error)])


def committed(errors):
    """The body of a response to OffsetCommit. [errors]: {(topic, partition): error}"""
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
                (length,) = struct.unpack(">i", await reader.readexactly(4))
                request = wire.Reader(await reader.readexactly(length))
                key = request.int16()
                request.int16()  # the version
                correlation = request.int32()
                request.string()  # the client id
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
        if len(responses) > 1:
            return responses.pop(0)
        return responses[0]

    def keys(self):
        return [key for key, _ in self.seen]

    async def stop(self):
        self.server.close()


class FakeHistory:
    """A history.Writer that keeps its events."""

    def __init__(self):
        self.events = []
        self.lock = threading.Lock()

    def write(self, process, type_, f, value, **more):
        with self.lock:
            self.events.append({"process": process, "type": type_, "f": f, "value": value, **more})

    def outcomes(self, *functions):
        """Returns (type, f, error) of all completions, or of those of [functions]."""
        outcomes = []
        for event in self.events:
            is_completion = isinstance(event["process"], int) and event["type"] != "invoke"
            is_wanted = not functions or event["f"] in functions
            if is_completion and is_wanted:
                outcomes.append((event["type"], event["f"], event.get("error")))
        return outcomes


def unpaired(events):
    """Returns what is wrong with the pairs of a history. Each invoke must have one completion. A
    process must have one request at a time, and none after an unknown outcome."""
    wrong = []
    open_ = {}
    retired = set()
    for event in events:
        process = event["process"]
        if not isinstance(process, int):
            continue
        if event["type"] == "invoke":
            if process in open_ or process in retired:
                wrong.append(("may not ask", event))
            open_[process] = event["f"]
        else:
            invoked = open_.pop(process, None)
            if invoked != event["f"]:
                wrong.append(("completes nothing", event))
            if event["type"] == "info":
                retired.add(process)
    return wrong + [("has no completion", item) for item in open_.items()]
