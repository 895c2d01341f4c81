"""The costliest requests that a gateway relays, rewrites or declines, for test_hostile.py.
They reach one node in front of a fake for Kafka, at its listener and at an endpoint.
The fake gives the costliest responses. The numbers in the texts are those of the full form.
"""

import contextlib
import copy
import functools
import json
import re
import socket
import struct
import time
import urllib.request

from tests.benchmarks.generator import ROOT
from tests.benchmarks.large_state import AT_ONCE, MAX_WAIT_S, LargeState, creation
from tests.harness import apis, groups
from tests.harness.fake_kafka import HOST, FakeKafka, GatewayCluster
from tests.harness.wire import array, compact_array, compact_string, int16, int32, string
from tests.stress.attacks import (
    LONGEST,
    REQUESTS,
    STRUCTS,
    Attack,
    many,
    padding,
    partitions,
    scattered,
    words,
)

ATTACKS = []
# API: its key, and its actions at a listener and at an endpoint.
ROUTES = {
    name: (int(key), actions)
    for key, name, *actions in re.findall(
        r"^ROUTE\((\d+), +(\w+),.* (\w+), +(\w+)\)",
        (ROOT / "server/gateway/rewrite/routes.def").read_text(),
        re.M,
    )
}
REFRESH = 3, apis.APIS[3].highest
TOPIC, BROKER, GROUP = b"\2", b"\4", b"\x20"
NEVER_MS = 3_600_000


def attack(api, what):
    return lambda run: ATTACKS.append(Attack(api, what, run, False))


def unattacked():
    known = {attack.api for attack in ATTACKS}
    return {
        name
        for name, (_, actions) in ROUTES.items()
        if {"REWRITE", "DECLINE", "GROUP"} & set(actions)
    } - known


class KafkaState(LargeState):
    """The topics are Kafka's, but for the one that is called "own"."""

    def __init__(self, cluster, kafka, divisor):
        super().__init__(cluster, divisor)
        self.kafka = kafka
        kafka.canned[REFRESH] = self.listing(self.wide + self.topics, True)

    def at_endpoint(self):
        return groups.Client("127.0.0.1", self.cluster.first_ports[1], MAX_WAIT_S)

    def send_to_both(self, key, version, bodies, is_flexible=False):
        """Sends to the listener and to the endpoint, where the gateway handles the API."""
        actions = next(actions for known, actions in ROUTES.values() if known == key)
        for way, connect in zip(actions, (self.connect, self.at_endpoint)):
            clone = copy.copy(self)
            clone.connect = connect
            if way not in ("LOCAL", "CLOSE") and not clone.send(key, version, bodies, is_flexible):
                raise RuntimeError("no request got a response")
            self.closed = clone.closed

    def listing(self, names, is_look=False):
        """A response to Metadata v1, or to the leader's refresh. Only the wide topics have more
        than one partition."""

        @functools.cache
        def rows(count):
            if is_look:
                replicas = b"\4" + struct.pack(">3i", 1, 2, 3)
                return compact_array(
                    struct.pack(">h3i", 0, i, 1, 0) + replicas * 2 + b"\1\0" for i in range(count)
                )
            return array(struct.pack(">h10i", 0, i, 1, *(3, 1, 2, 3) * 2) for i in range(count))

        def topic(name):
            rest = b"\0" + rows(self.width if name in self.wide else 1)
            if is_look:
                return int16(0) + compact_string(name) + name.encode().ljust(16) + rest + bytes(5)
            return int16(0) + string(name) + rest

        port = int32(self.kafka.brokers[1].port)
        if is_look:
            return (
                bytes(5)
                + compact_array([int32(1) + compact_string(HOST) + port + b"\0\0"])
                + compact_string(self.kafka.cluster_id)
                + int32(1)
                + compact_array(map(topic, names))
                + bytes(3)
            )
        return (
            array([int32(1) + string(HOST) + port + string(None)])
            + int32(1)
            + array(map(topic, names))
        )

    def fill(self):
        urllib.request.urlopen(
            urllib.request.Request(
                f"http://127.0.0.1:{self.cluster.admin_ports[1]}/v1/topics",
                json.dumps({"topic": "own", "partition_count": 1}).encode(),
                {"Content-Type": "application/json"},
            )
        ).close()
        self.until(
            lambda: self.count("topics") > len(self.wide + self.topics),
            "the topics are not learned",
        )
        self.cluster.wait_logged(1, "endpoint_opened")


@contextlib.contextmanager
def fixture(binary, port, settings, divisor):
    """Python is slow, so the node waits for it as long as it takes."""
    settings = {
        **settings,
        "gateway.offsets.import": "false",
        "gateway.offsets.mirror": "false",
        "gateway.refresh.interval.ms": NEVER_MS,
        "gateway.log.ends.interval.ms": NEVER_MS,
        "gateway.request.timeout.ms": MAX_WAIT_S * 1000,
        "gateway.metadata.timeout.ms": MAX_WAIT_S * 1000,
    }
    with FakeKafka(1, port + 90) as kafka:
        made = KafkaState(GatewayCluster(kafka, 1, binary, port, settings), kafka, divisor)
        with made.cluster:
            yield made


# Requests and their responses


def names(e, *more):
    return [*more, *(f"t{i:05}" for i in scattered(e))][: e.part(STRUCTS)]


def resources(names, rest, *more):
    return array(
        [
            *(kind + string("1") + rest for kind in more),
            *(TOPIC + string(name) + rest for name in names),
        ]
    )


def settings(names, count, kind=TOPIC):
    """A response to DescribeConfigs v1."""
    rows = array(
        string(f"a.setting.of.kafka.{i:05}") + string("v" * 60) + b"\0\5\0" + int32(0)
        for i in range(count)
    )
    return int32(0) + array(int16(0) + string(None) + kind + string(name) + rows for name in names)


def results(e, rest):
    return int32(0) + array(string(name) + rest for name in names(e)[1:])


def alterations(e):
    return int32(0) + array(int16(40) + string("x" * 100) + TOPIC + string(n) for n in names(e))


# API, what, version, whether that is flexible, the body, the body of the broker's response.
RELAYED = (
    (
        "Metadata",
        "all topics",
        1,
        False,
        lambda e: int32(-1),
        lambda e: e.listing(e.wide + e.topics),
    ),
    (
        "Metadata",
        "131,000 names, one of them Roster's, and 32,000 of them new",
        1,
        False,
        lambda e: array(map(string, names(e, "own"))),
        lambda e: e.listing(names(e)[1:]),
    ),
    (
        "Metadata",
        "one request with 30 MB of names",
        1,
        False,
        lambda e: [array(string(f"{LONGEST}{i}") for i in range(e.part(940)))],
        lambda e: e.listing(f"{LONGEST}{i}" for i in range(e.part(940))),
    ),
    (
        "FindCoordinator",
        "131,000 transactions",
        4,
        True,
        lambda e: b"\1" + words(e, "t") + b"\0",
        lambda e: (
            bytes(5)
            + compact_array(
                [compact_string("t") + int32(1) + compact_string(HOST) + int32(1) + bytes(4)]
                * e.part(STRUCTS)
            )
            + b"\0"
        ),
    ),
    (
        "DescribeCluster",
        "8 MB, and 131,000 brokers",
        0,
        True,
        lambda e: b"\1" + padding(e),
        lambda e: (
            bytes(8)
            + compact_string(e.kafka.cluster_id)
            + int32(1)
            + compact_array(
                [int32(1) + compact_string(HOST) + int32(1) + b"\0\0"] * e.part(STRUCTS)
            )
            + bytes(5)
        ),
    ),
    (
        "DescribeConfigs",
        "one response of 64 MB",
        1,
        False,
        lambda e: [resources(e.topics[: e.part(20_000)], int32(-1)) + b"\0"],
        lambda e: settings(e.topics[: e.part(20_000)], 35),
    ),
    (
        "DescribeConfigs",
        "20,000 topics, a group and a broker",
        1,
        False,
        lambda e: resources(e.topics[: e.part(20_000)], int32(-1), GROUP, BROKER) + b"\0",
        lambda e: settings(e.topics[: e.part(20_000)], 5),
    ),
    (
        "DescribeConfigs",
        "one response with 64 MB of brokers' settings",
        1,
        False,
        lambda e: [resources([], int32(-1), BROKER) + b"\0"],
        lambda e: settings(["1"] * e.part(2000), 350, BROKER),
    ),
    (
        "AlterConfigs",
        "131,000 topics",
        0,
        False,
        lambda e: resources(names(e), int32(0)) + b"\0",
        alterations,
    ),
    (
        "IncrementalAlterConfigs",
        "131,000 topics and a group",
        0,
        False,
        lambda e: resources(names(e), int32(0), GROUP) + b"\0",
        alterations,
    ),
    (
        "ListConfigResources",
        "a response with 131,000 groups",
        1,
        True,
        lambda e: b"\1\0",
        lambda e: (
            bytes(7)
            + compact_array([compact_string(name) + GROUP + b"\0" for name in names(e)])
            + b"\0"
        ),
    ),
    (
        "CreateTopics",
        "131,000 names, one of them Roster's",
        4,
        False,
        lambda e: creation(names(e, "own"), 1),
        lambda e: results(e, int16(36) + string("exists")),
    ),
    (
        "DeleteTopics",
        "131,000 names, one of them Roster's",
        1,
        False,
        lambda e: array(map(string, names(e, "own"))) + int32(0),
        lambda e: results(e, int16(29)),
    ),
    (
        "CreatePartitions",
        "131,000 names, one of them Roster's",
        0,
        False,
        lambda e: array(string(name) + int32(2) + int32(-1) for name in names(e, "own")) + bytes(5),
        lambda e: results(e, int16(37) + string("has more")),
    ),
    (
        "CreateAcls",
        "one request of 30 MB, and its response; so for all that pass unread",
        1,
        False,
        lambda e: [bytes(e.part(30 << 20))],
        lambda e: bytes(e.part(30 << 20)),
    ),
    (
        "CreateAcls",
        "8 MB each way",
        1,
        False,
        lambda e: bytes(e.part(8 << 20)),
        lambda e: bytes(e.part(8 << 20)),
    ),
    ("DescribeLogDirs", "8 MB", 2, True, lambda e: b"\0" + padding(e), lambda e: bytes(9)),
    ("ListTransactions", "8 MB", 0, True, lambda e: b"\1\1" + padding(e), lambda e: bytes(9)),
    (
        "SyncGroup",
        "131,000 assignments",
        0,
        False,
        lambda e: string("g") + int32(1) + string("m") + many(e, string("m") + int32(0)),
        None,
    ),
    (
        "ConsumerGroupHeartbeat",
        "131,000 topics",
        0,
        True,
        lambda e: apis.APIS[68].encode_request(0, {"subscribed_topic_names": names(e)}),
        None,
    ),
    ("ConsumerGroupDescribe", "131,000 groups", 0, True, lambda e: words(e, "g") + b"\0\0", None),
    ("DescribeGroups", "131,000 groups", 0, False, lambda e: many(e, string("g")), None),
    (
        "OffsetDelete",
        "131,000 partitions",
        0,
        False,
        lambda e: string("g") + partitions(e, b""),
        None,
    ),
    (
        "ListGroups",
        "131,000 groups of Kafka's",
        0,
        False,
        lambda e: b"",
        lambda e: int16(0) + many(e, string("g") + string("share")),
    ),
    *(
        (api, "8 MB", version, True, lambda e: compact_string("") + padding(e), lambda e: bytes(9))
        for api, version in (
            ("ShareGroupHeartbeat", 1),
            ("StreamsGroupHeartbeat", 1),
            ("AlterShareGroupOffsets", 0),
            ("DeleteShareGroupOffsets", 0),
            ("StreamsGroupTopologyDescriptionUpdate", 0),
        )
    ),
    *(
        (
            api,
            "100 groups with the longest name",
            1,
            True,
            lambda e, rest=rest: compact_array([compact_string(LONGEST) + rest] * 100) + bytes(3),
            lambda e: bytes(9),
        )
        for api, rest in (
            ("ShareGroupDescribe", b""),
            ("StreamsGroupDescribe", b""),
            ("DescribeShareGroupOffsets", b"\0\0"),
        )
    ),
    # Those requests of attacks.py that an endpoint declines, and that are large by themselves.
    *(
        (api, what, version, is_flexible, make, None)
        for api, what, _, version, is_flexible, _, make in REQUESTS
        if ROUTES[api][1][1] == "GROUP" and re.match("131,000|100,000|8 MB|a ", what)
    ),
    ("FindCoordinator", "131,000 groups", 4, True, lambda e: b"\0" + words(e, "g") + b"\0", None),
    ("ApiVersions", "8 MB", 3, True, lambda e: compact_string(LONGEST) * 2 + padding(e), None),
)


def relay(row, e, measured):
    api, _, version, is_flexible, make, make_response = row
    key, body = ROUTES[api][0], make(e)
    if make_response:
        e.kafka.canned[key, version] = make_response(e)
    with measured():
        e.send_to_both(key, version, body, is_flexible)
    e.kafka.canned.pop((key, version), None)
    e.kafka.seen.clear()


for row in RELAYED:
    attack(row[0], row[1])(functools.partial(relay, row))


@attack("Metadata", "all topics, from the state, since the broker's response is wrong")
def _(e, measured):
    e.kafka.canned[3, 1] = b""
    with measured():
        e.send_to_both(3, 1, int32(-1))
    del e.kafka.canned[3, 1]


@attack("Metadata", "all topics, for clients that reset their connections")
def _(e, measured):
    e.kafka.canned[3, 1] = e.listing(e.wide + e.topics)
    with measured():
        for i in range(AT_ONCE):
            with (e.connect, e.at_endpoint)[i % 2]() as client:
                client.socket.setsockopt(
                    socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0)
                )
                client.send(3, 1, int32(-1))
                time.sleep(i / 100)
        e.until(lambda: e.count("queued_bytes") < 100_000, "their memory is not given back")
    del e.kafka.canned[3, 1]


@attack("ApiVersions", "200 clients of an endpoint come, ask and go")
def _(e, measured):
    with measured(), contextlib.ExitStack() as stack:
        clients = [stack.enter_context(e.at_endpoint()) for _ in range(e.part(200))]
        for client in clients:
            client.send(18, 0, b"")
        for client in clients:
            client.receive()
