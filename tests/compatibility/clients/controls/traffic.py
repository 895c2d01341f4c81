"""Turns the requests of consumers, and their responses, into the fields of events."""

import dataclasses
import functools
import struct

from tests.harness import wire
from tests.integration.gateway import messages

APIS = {
    1: "Fetch",
    8: "OffsetCommit",
    9: "OffsetFetch",
    11: "JoinGroup",
    12: "Heartbeat",
    13: "LeaveGroup",
    14: "SyncGroup",
    68: "ConsumerGroupHeartbeat",
}
CLIENT_ID_AT = 10  # after the key, the version, the correlation id and the id's length


@dataclasses.dataclass(frozen=True)
class Request:
    api: str  # None unless it is one of APIS
    version: int
    correlation_id: bytes
    client_id: str
    rest: bytes  # what follows the client id

    @classmethod
    def parse(cls, frame):
        key, version, correlation_id, length = struct.unpack_from(">hh4sh", frame)
        end = CLIENT_ID_AT + max(length, 0)
        client_id = frame[CLIENT_ID_AT:end].decode()
        return cls(APIS.get(key), version, correlation_id, client_id, frame[end:])

    def body(self):
        return _decode(f"{self.api}Request", self.version, self.rest)

    def response_body(self, frame):
        return _decode(f"{self.api}Response", self.version, frame[len(self.correlation_id) :])


@functools.lru_cache(maxsize=1024)  # most heartbeats and Fetches repeat the previous one
def _decode(name, version, data):
    message, reader = messages.Message(name, version), wire.Reader(data)
    if message.is_flexible:
        reader.tags()
    return message.read(reader)


def _topic(entry, topic_names):
    return entry.get("Name") or entry.get("Topic") or topic_names[entry["TopicId"]]


def _partitions(entries, topic_names):
    return sorted(
        f"{_topic(entry, topic_names)}:{partition}"
        for entry in entries
        for partition in entry["Partitions"]
    )


def _offsets(body, topic_names, index, offset):
    """Returns {partition: offset}. [index] and [offset] name the fields of a partition's entry."""
    return {
        f"{_topic(topic, topic_names)}:{row[index]}": row[offset]
        for topic in body["Topics"]
        for row in topic["Partitions"]
    }


def fetch_offsets(request, topic_names):
    """Returns {partition: offset} of a Fetch. [topic_names] maps the ids of topics to names."""
    return _offsets(request.body(), topic_names, "Partition", "FetchOffset")


def request_fields(request, topic_names):
    """What the record keeps of a request to the coordinator."""
    body = request.body()
    fields = {"api": request.api}
    if body.get("MemberId"):
        fields["member_id"] = body["MemberId"]
    for name in ("GenerationId", "MemberEpoch", "GenerationIdOrMemberEpoch"):
        if name in body:
            fields["epoch"] = body[name]
    if body.get("TopicPartitions") is not None:
        fields["owned"] = _partitions(body["TopicPartitions"], topic_names)
    if request.api == "OffsetCommit":
        fields["offsets"] = _offsets(body, topic_names, "PartitionIndex", "CommittedOffset")
    return fields


def response_fields(request, frame, topic_names):
    """What the record keeps of the coordinator's response. `error` is its first error, or 0."""
    body = request.response_body(frame)
    group = body["Groups"][0] if body.get("Groups") else body
    rows = [row for topic in group.get("Topics") or [] for row in topic["Partitions"]]
    errors = [group.get("ErrorCode", 0), *(row["ErrorCode"] for row in rows)]
    fields = {"api": request.api, "error": next(filter(None, errors), 0)}
    for name in ("GenerationId", "MemberEpoch"):
        if name in body:
            fields["epoch"] = body[name]
    if request.api == "ConsumerGroupHeartbeat" and body["Assignment"] is not None:
        fields["assignment"] = _partitions(body["Assignment"]["TopicPartitions"], topic_names)
    return fields
