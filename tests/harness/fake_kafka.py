"""Fake Kafka brokers, for behaviour that a real Kafka cannot be made to show on demand.

    with FakeKafka(3, base_port=31400) as kafka:          # broker i listens at HOST:base_port + i
        kafka.create_topic("jobs", 6)
        with GatewayCluster(kafka, 3, binary, base_port=31410) as cluster:    # a cluster.Cluster
            kafka.brokers[2].stop()                     # and start(), hang_up()
            kafka.brokers[1].topics = {}                # this broker's own view; None: the common
            kafka.hooks["Metadata"] = lambda call: SILENCE
            wait_until(lambda: kafka.calls("OffsetCommit"), 20, "nothing is mirrored")

Requests and responses are the dicts of apis.py. A hook is found by the API's name or key, first
in broker.hooks. It gets a Call, and returns a response, the bytes of a body, SILENCE, HANG_UP, or
None for the usual response, which is kafka.respond(call). Each connection has a thread, so a hook
may wait. To tear a frame, it writes parts of call.frame(response) to call.socket and returns
SILENCE.

With [certificate] the brokers speak TLS. With [users], {name: password}, they demand a login as
fake_kafka_sasl.py describes. An exception in a broker's thread is raised when the fake ends.
"""

import json
import os
import socket
import ssl
import struct
import subprocess
import threading
import urllib.request
import zlib

from tests.harness import acls, timing, wire
from tests.harness.apis import APIS, NO_ID, ROWS
from tests.harness.cluster import Cluster
from tests.harness.fake_kafka_sasl import Login

HOST = "127.0.0.78"  # not Roster's, so that a test can look for it in responses
SILENCE, HANG_UP = object(), object()
UNKNOWN_TOPIC, NOT_LEADER, NOT_COORDINATOR, UNKNOWN_MEMBER, UNSUPPORTED_VERSION = 3, 6, 16, 25, 35
GROUP_ID_NOT_FOUND, UNKNOWN_TOPIC_ID = 69, 100
TOPIC_DENIED, GROUP_DENIED = 29, 30
LATEST_TIMESTAMP = -1  # with which ListOffsets asks for the end of a log
MAX_REQUEST_BYTES = 100 << 20


class Topic:
    """The log of a partition is a list of the bytes that were produced; each takes one offset."""

    def __init__(self, name, leaders):
        self.name, self.id, self.leaders = name, os.urandom(16), list(leaders)
        self.logs = {}

    def log(self, partition):
        return self.logs.setdefault(partition, [])


class Call:
    """One request. [request] is None if rpc/kafka/api.def lacks the API or the version; [body] then
    begins behind the client id. [login.user] is who has sent it."""

    def __init__(self, broker, sock, login, content):
        reader = wire.Reader(content)
        self.broker, self.socket, self.login, self.user = broker, sock, login, login.user
        self.key, self.version, self.correlation_id = reader.int16(), reader.int16(), reader.int32()
        self.client_id = reader.string()
        self.api = APIS.get(self.key)
        self.name = self.api.name if self.api else None
        is_known = self.api and self.api.lowest <= self.version <= self.api.highest
        if is_known and self.api.is_flexible(self.version):
            reader.tags()
        self.body = content[reader.at :]
        self.request = self.api.decode_request(self.version, reader) if is_known else None

    def frame(self, response):
        """Returns the whole frame for a response, which is a dict or the bytes of a body. If the
        request could not be decoded, the header has no tagged fields."""
        if isinstance(response, dict):
            response = self.api.encode_response(self.version, response)
        has_tags = self.request is not None and self.api.has_response_tags(self.version)
        content = wire.int32(self.correlation_id) + (b"\0" if has_tags else b"") + response
        return wire.int32(len(content)) + content


def _read(sock, count):
    data = bytearray()
    while len(data) < count:
        part = sock.recv(min(count - len(data), 1 << 20))
        if not part:
            raise wire.WireError("the client has closed the connection")
        data += part
    return bytes(data)


class Broker:
    """One listening port of a FakeKafka, with a thread for each connection."""

    def __init__(self, kafka, node_id, port):
        self.kafka, self.id, self.rack = kafka, node_id, None
        self.host, self.port = kafka.host, port
        self.hooks = {}
        # This broker's own view of the topics and the brokers. None stands for the cluster's.
        self.topics = None
        self.listed = None
        self.listener = None
        self.sockets = set()
        self.accepted = 0  # connections so far

    def start(self):
        self.listener = socket.create_server((self.host, self.port), backlog=1024)
        threading.Thread(target=self._accept, args=(self.listener,), daemon=True).start()

    def stop(self):
        """It is still listed in Metadata, until the test takes it out of kafka.listed."""
        if self.listener:
            self.listener.shutdown(socket.SHUT_RDWR)
            self.listener.close()
            self.listener = None
        self.hang_up()

    def hang_up(self):
        """Closes all connections, without ending TLS in an orderly way."""
        for sock in list(self.sockets):
            try:
                socket.socket.shutdown(sock, socket.SHUT_RDWR)
            except OSError:
                pass

    def _accept(self, listener):
        while True:
            try:
                sock, _ = listener.accept()
            except OSError:
                return
            self.accepted += 1
            threading.Thread(target=self._serve_connection, args=(sock,), daemon=True).start()

    def _serve_connection(self, sock):
        try:
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if self.kafka.tls:
                sock = self.kafka.tls.wrap_socket(sock, True, do_handshake_on_connect=False)
            self.sockets.add(sock)
            login = Login(self.kafka)
            stays_open = True
            while self.listener and stays_open:
                stays_open = self._serve_request(sock, login)
        except OSError:
            pass
        except Exception as error:
            self.kafka.failures.append(error)
        finally:
            self.sockets.discard(sock)
            sock.close()

    def _serve_request(self, sock, login):
        """Reads and handles one request. Returns whether the connection stays open."""
        size = struct.unpack(">i", _read(sock, 4))[0]
        if not 0 <= size <= MAX_REQUEST_BYTES:
            return False
        content = _read(sock, size)
        if login.is_bare:
            received = login.bare_step(content)
            if received is not None:
                sock.sendall(wire.int32(len(received)) + received)
            return received is not None
        key, version, correlation_id = struct.unpack_from(">hhi", content)
        canned = self.kafka.canned.get((key, version))
        if canned is not None:
            sock.sendall(wire.int32(4 + len(canned)) + wire.int32(correlation_id))
            sock.sendall(canned)
            return True
        call = Call(self, sock, login, content)
        self.kafka.seen.append(call)
        if not login.allows(call.name):
            return False
        hooks = {**self.kafka.hooks, **self.hooks}
        hook = hooks.get(call.name) or hooks.get(call.key)
        response = None
        if hook:
            response = hook(call)
        if response is None:
            response = self.kafka.respond(call)
        if response is HANG_UP:
            return False
        if response is not SILENCE:
            sock.sendall(call.frame(response))
        return not login.has_failed


class FakeKafka:
    """The brokers, and the state that they share. Tests change its attributes directly."""

    def __init__(
        self, count, base_port, certificate=None, requests_certificate=False, users=None, host=HOST
    ):
        self.host, self.base_port, self.cluster_id = host, base_port, "stand-in-cluster-00000"
        self.users, self.lifetime_ms = users, 0
        self.mechanisms = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER"]
        self.allows = lambda user, operation, resource, name: True  # with the numbers of acls.py
        self.tls = None
        if certificate:
            self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            self.tls.load_cert_chain(certificate.pem)
            self.tls.load_verify_locations(certificate.ca)
            self.tls.verify_mode = ssl.CERT_REQUIRED if requests_certificate else ssl.CERT_NONE
        self.versions = {api.key: (api.lowest, api.highest) for api in ROWS}
        self.brokers = {i: Broker(self, i, base_port + i) for i in range(1, count + 1)}
        self.listed = list(self.brokers)  # the ids that Metadata names
        self.topics = {}  # name: Topic
        self.hooks = {}  # name or key of an API: function
        self.seen = []  # every Call so far
        self.failures = []  # exceptions in the brokers' threads
        # (key, version): the bytes that follow the correlation id. Such a request is not decoded.
        self.canned = {}
        self.coordinators = {}  # group: broker id, in place of the one that its hash gives
        self.offsets = {}  # group: {(topic, partition): (offset, leader epoch, metadata)}
        self.members = {}  # group: its members, as in a response to DescribeGroups
        self.consumers = {}  # the same for ConsumerGroupDescribe

    def __enter__(self):
        for broker in self.brokers.values():
            broker.start()
        return self

    def __exit__(self, *_):
        for broker in self.brokers.values():
            broker.stop()
        if self.failures:
            raise self.failures[0]

    def bootstrap(self):
        return ",".join(f"{broker.host}:{broker.port}" for broker in self.brokers.values())

    def add_broker(self, node_id):
        broker = self.brokers[node_id] = Broker(self, node_id, self.base_port + node_id)
        broker.start()
        self.listed.append(node_id)
        return broker

    def create_topic(self, name, partitions):
        leaders = [self.listed[i % len(self.listed)] for i in range(partitions)]
        self.topics = {**self.topics, name: Topic(name, leaders)}
        return self.topics[name]

    def coordinator(self, group):
        """The id of the broker that coordinates the group."""
        by_hash = self.listed[zlib.crc32(group.encode()) % len(self.listed)]
        return self.coordinators.get(group, by_hash)

    def calls(self, name):
        """All requests of this API so far, by its name or key."""
        return [call for call in list(self.seen) if name in (call.name, call.key)]

    # The usual responses

    def respond(self, call):
        """Calls the method that is named after the API, such as _list_offsets()."""
        if call.name == "ApiVersions":
            _, highest = self.versions[call.key]
            if call.version > highest:
                return call.api.encode_response(0, {"error_code": UNSUPPORTED_VERSION})
        if call.request is None:
            return HANG_UP
        handler = getattr(self, "_" + call.api.prefix, None)
        if handler is None:
            return HANG_UP
        return handler(call, call.request)

    def _known_topics(self, call):
        return dict(self.topics if call.broker.topics is None else call.broker.topics)

    def _topic(self, call, named):
        """Returns the topic that an element of a request names, or None, and the error."""
        name = named.get("name") or named.get("topic")
        topic_id = named.get("topic_id", NO_ID)
        is_by_name = topic_id == NO_ID
        for topic in self._known_topics(call).values():
            is_match = (topic.name == name) if is_by_name else (topic.id == topic_id)
            if is_match:
                return topic, 0
        error = UNKNOWN_TOPIC if is_by_name else UNKNOWN_TOPIC_ID
        return None, error

    def _log(self, call, named, partition):
        """Returns the partition's log, or an empty one and the error."""
        topic, error = self._topic(call, named)
        if topic is None or not 0 <= partition < len(topic.leaders):
            return [], error or UNKNOWN_TOPIC
        if topic.leaders[partition] != call.broker.id:
            return [], NOT_LEADER
        return topic.log(partition), 0

    def _address(self, node_id):
        broker = self.brokers[node_id]
        return {"node_id": node_id, "host": broker.host, "port": broker.port}

    def _api_versions(self, call, request):
        return {
            "api_keys": [
                {"api_key": key, "min_version": lowest, "max_version": highest}
                for key, (lowest, highest) in sorted(self.versions.items())
            ]
        }

    def _sasl_handshake(self, call, request):
        return call.login.handshake(request["mechanism"], call.version)

    def _sasl_authenticate(self, call, request):
        return call.login.step(request["auth_bytes"])

    def _operations(self, call, resource, name):
        """The caller's authorized operations on a resource, as a bit field."""
        return sum(
            1 << operation
            for operation in (acls.READ, acls.DESCRIBE)
            if self.allows(call.user, operation, resource, name)
        )

    def _metadata(self, call, request):
        def authorized(topic):
            if not request["include_topic_authorized_operations"]:
                return topic
            if operations := self._operations(call, acls.TOPIC, topic["name"]):
                return {**topic, "topic_authorized_operations": operations}
            return {"name": topic["name"], "error_code": TOPIC_DENIED}

        def described(named):
            topic, error = self._topic(call, named)
            if topic is None:
                return {**named, "error_code": error}
            return {
                "name": topic.name,
                "topic_id": topic.id,
                "partitions": [
                    {
                        "partition_index": i,
                        "leader_id": leader,
                        "leader_epoch": 0,
                        "replica_nodes": [leader],
                        "isr_nodes": [leader],
                    }
                    for i, leader in enumerate(topic.leaders)
                ],
            }

        requested = request["topics"]
        wants_all = requested is None or (call.version == 0 and not requested)  # v0 has no null
        if wants_all:
            requested = [{"name": name} for name in self._known_topics(call)]
        listed = list(self.listed if call.broker.listed is None else call.broker.listed)
        response = {
            "brokers": [{**self._address(i), "rack": self.brokers[i].rack} for i in listed],
            "cluster_id": self.cluster_id,
            "controller_id": listed[0] if listed else -1,
            "topics": [authorized(described(named)) for named in requested],
        }
        if request["include_cluster_authorized_operations"]:
            response["cluster_authorized_operations"] = self._operations(call, acls.CLUSTER, "")
        return response

    def _produce(self, call, request):
        def append(named, part):
            log, error = self._log(call, named, part["index"])
            log.append(part["records"])
            return {"index": part["index"], "error_code": error, "base_offset": len(log) - 1}

        responses = [
            {
                "name": topic["name"],
                "topic_id": topic["topic_id"],
                "partition_responses": [append(topic, part) for part in topic["partition_data"]],
            }
            for topic in request["topic_data"]
        ]
        return {"responses": responses} if request["acks"] else SILENCE

    def _fetch(self, call, request):
        def read(named, part):
            log, error = self._log(call, named, part["partition"])
            return {
                "partition_index": part["partition"],
                "error_code": error,
                "high_watermark": len(log),
                "records": b"".join(log[part["fetch_offset"] :]),
            }

        return {
            "responses": [
                {
                    "topic": topic["topic"],
                    "topic_id": topic["topic_id"],
                    "partitions": [read(topic, part) for part in topic["partitions"]],
                }
                for topic in request["topics"]
            ]
        }

    def _list_offsets(self, call, request):
        def look_up(named, part):
            log, error = self._log(call, named, part["partition_index"])
            if error:
                offset = -1
            elif part["timestamp"] == LATEST_TIMESTAMP:
                offset = len(log)
            else:
                offset = 0
            return {
                "partition_index": part["partition_index"],
                "error_code": error,
                "offset": offset,
            }

        return {
            "topics": [
                {
                    "name": topic["name"],
                    "partitions": [look_up(topic, p) for p in topic["partitions"]],
                }
                for topic in request["topics"]
            ]
        }

    def _find_coordinator(self, call, request):
        if call.version < 4:
            return self._address(self.coordinator(request["key"]))
        return {
            "coordinators": [
                {"key": key, **self._address(self.coordinator(key))}
                for key in request["coordinator_keys"]
            ]
        }

    def _heartbeat(self, call, request):
        error = self._group_error(call, request["group_id"], acls.READ)
        return {"error_code": error or UNKNOWN_MEMBER}

    def _offset_delete(self, call, request):
        return {"error_code": self._group_error(call, request["group_id"], acls.DELETE)}

    def _group_error(self, call, group, operation=acls.DESCRIBE):
        if not self.allows(call.user, operation, acls.GROUP, group):
            return GROUP_DENIED
        return 0 if self.coordinator(group) == call.broker.id else NOT_COORDINATOR

    def _offset_commit(self, call, request):
        group = request["group_id"]

        def commit(named, part):
            topic, error = self._topic(call, named)
            if self.members.get(group) and not request["member_id"]:
                error = UNKNOWN_MEMBER  # only an empty group accepts commits from outside
            error = self._group_error(call, group) or error
            if not error:
                self.offsets.setdefault(group, {})[topic.name, part["partition_index"]] = (
                    part["committed_offset"],
                    part["committed_leader_epoch"],
                    part["committed_metadata"],
                )
            return {"partition_index": part["partition_index"], "error_code": error}

        return {
            "topics": [
                {
                    "name": topic["name"],
                    "topic_id": topic["topic_id"],
                    "partitions": [commit(topic, part) for part in topic["partitions"]],
                }
                for topic in request["topics"]
            ]
        }

    def _offsets_of(self, call, requested):
        """The part of an OffsetFetch response for one group."""
        if error := self._group_error(call, requested["group_id"]):
            return {"error_code": error}
        stored = dict(self.offsets.get(requested["group_id"], {}))
        topics = requested["topics"]
        if topics is None:
            topics = [
                {"name": name, "partition_indexes": [p for topic, p in stored if topic == name]}
                for name in sorted({topic for topic, _ in stored})
            ]

        def of_partition(name, index):
            offset, leader_epoch, metadata = stored.get((name, index), (-1, -1, ""))
            return {
                "partition_index": index,
                "committed_offset": offset,
                "committed_leader_epoch": leader_epoch,
                "metadata": metadata,
            }

        def of_topic(named):
            topic, _ = self._topic(call, named)
            name = topic.name if topic else named["name"]
            return {
                "name": name,
                "topic_id": topic.id if topic else named.get("topic_id", NO_ID),
                "partitions": [of_partition(name, index) for index in named["partition_indexes"]],
            }

        return {"topics": [of_topic(named) for named in topics]}

    def _offset_fetch(self, call, request):
        if call.version < 8:
            return self._offsets_of(call, request)
        return {
            "groups": [
                {"group_id": requested["group_id"], **self._offsets_of(call, requested)}
                for requested in request["groups"]
            ]
        }

    def _consumer_group_describe(self, call, request):
        return {
            "groups": [
                {
                    "group_id": name,
                    "members": self.consumers.get(name, []),
                    "error_code": 0 if name in self.consumers else GROUP_ID_NOT_FOUND,
                }
                for name in request["group_ids"]
            ]
        }

    def _list_groups(self, call, request):
        return {"groups": [{"group_id": name} for name in list(self.members)]}

    def _describe_groups(self, call, request):
        def described(group):
            members = self.members.get(group, [])
            if members:
                state = "Stable"
            elif group in self.offsets:
                state = "Empty"
            else:
                state = "Dead"
            missing = GROUP_ID_NOT_FOUND if state == "Dead" and call.version >= 6 else 0
            return {
                "group_id": group,
                "error_code": self._group_error(call, group) or missing,
                "group_state": state,
                "members": members,
            }

        return {"groups": [described(group) for group in request["groups"]]}


class GatewayCluster(Cluster):
    """Node i has base_port + i, its peer port at base_port + 50 + i, its admin port at
    base_port + 5 + i, and the eight gateway.ports from base_port + 3 + 8 * i on. So up to five
    nodes take 60 ports. [protocol] is that of the listener. A setting of None has its default."""

    SLOTS = 8

    def __init__(self, kafka, n, binary, base_port, settings=None, protocol="PLAINTEXT", **more):
        self.protocol = protocol
        self.first_ports = {i: base_port + 3 + self.SLOTS * i for i in range(1, n + 1)}
        settings = {
            "gateway.bootstrap.servers": kafka.bootstrap(),
            "gateway.groups": "*",
            "gateway.threads": 1,
            "gateway.refresh.interval.ms": 100,
            "gateway.pause.max.ms": 5000 * timing.TIMEOUT_FACTOR,
            "shutdown.linger.ms": 0,
            "gateway.allow.wider.access": "true",  # the admin port has no login
            "raft.election.timeout.ms": timing.ELECTION_MS,
            **(settings or {}),
        }
        super().__init__(n, binary, base_port, settings=settings, admin_base=base_port + 5, **more)

    def settings_of(self, i):
        first, address = self.first_ports[i], f"{self.protocol}://127.0.0.1:{self.ports[i]}"
        return {
            "gateway.ports": f"{first}-{first + self.SLOTS - 1}",
            "listeners": address,
            "advertised.listeners": address,
            "admin.security.protocol": "PLAINTEXT",
            **{key: value for key, value in self.settings.items() if value is not None},
        }

    def _backup_command(self, *args):
        nodes = ",".join(f"127.0.0.1:{port}" for port in self.admin_ports.values())
        program = os.path.join(os.path.dirname(self.binary), "rosterctl")
        return subprocess.check_output([program, "-b", nodes, "backup", *args])

    def back_up(self):
        """Returns the path of a new backup."""
        path = self.node_dir(1) / f"{os.urandom(4).hex()}.backup"
        self._backup_command("create", path)
        return path

    def restore(self, path):
        """Kills the nodes, and restores the backup on them."""
        about = json.loads(self._backup_command("verify", path, "-o", "json"))
        self.reconfigure({"cluster.id": about["restore_as"]})
        for i in self.alive():
            self.kill(i)
        for i in self.ids:
            self.spawn(i)
        self._backup_command("restore", path)
        self.wait_agreed()

    def logged(self, i, *phrases):
        """The lines of node i's log that have all these words."""
        lines = self.log(i).read_text(errors="replace").splitlines()
        return [line for line in lines if all(phrase in line for phrase in phrases)]

    def wait_logged(self, i, *phrases):
        return self.wait_until(
            lambda: self.logged(i, *phrases), 20, f"node {i} has not logged {phrases}"
        )

    def _query_admin(self, i):
        """What node i says at /node, or {} if it is not ready."""
        address = f"http://127.0.0.1:{self.admin_ports[i]}"
        try:
            with (
                urllib.request.urlopen(address + "/readyz", timeout=1.0),
                urllib.request.urlopen(address + "/node", timeout=1.0) as response,
            ):
                return json.load(response)
        except OSError:
            return {}

    # Metadata names Kafka's controller, and the listener may want a login. So these ask the admin
    # port.

    def leader(self):
        for i in self.alive():
            if self._query_admin(i).get("leader_id") == i:
                return i
        return None

    def _leader_named_by(self, i, nodes):
        return self._query_admin(i).get("leader_id")

    def is_serving(self, i):
        return bool(self._query_admin(i))
