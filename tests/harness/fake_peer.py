"""A peer that knows the secret and then misbehaves. Has the handshake of raftlog/peer/hello.h in
Python.
"""

import hmac
import os
import re
import socket
import struct

MAGIC, VERSION = 0x524C5031, 1
RAFT = 1  # the purpose of a connection
NO_TLS = 0  # an offer
VOTER = 2  # a join state
STATUS_OK = b"\0"
NONCE_BYTES, PROOF_BYTES, OPENING_BYTES = 32, 32, 40
CUT = struct.pack(">II", 1024, 128 << 10)  # the last fields of a hello


def take(connection, count):
    """Reads exactly [count] bytes."""
    data = b""
    while len(data) < count:
        more = connection.recv(count - len(data))
        if not more:
            raise ConnectionError("closed")
        data += more
    return data


def first_epoch(ids, log):
    """The record of epoch 0 (raftlog/config_epoch.h), with the cluster identity from [log]."""
    identity = int(re.search(r"cluster_identity=(\w+)", log)[1], 16)
    count = bytes([len(ids)])
    record = bytes(32)  # the epoch's number, base index, base term and first candidate
    record += struct.pack(">Q", identity)
    record += count + b"".join(struct.pack(">Q11x", i) for i in ids)  # nodes, only with their ids
    record += count + b"".join(struct.pack(">Q", i) for i in ids)  # initial voters
    return record + b"\0"  # no former nodes


def hello_fields(node_id, peer_id, cluster, epoch):
    """What a voter says about itself, in the order of put_fields() in raftlog/peer/hello.c."""
    boot_id = term = last_index = disk = 1
    acked_index = wall_ms = port = 0
    registration = host = b""
    fields = struct.pack(">6Q", node_id, peer_id, boot_id, term, last_index, acked_index)
    fields += struct.pack(">qBQH", wall_ms, VOTER, disk, port)
    for text in cluster, registration, host, epoch:
        fields += struct.pack(">H", len(text)) + text
    return fields


def connect(
    port, node_id, peer_id, epoch, secret=b"a secret of the test", cluster=b"test", appended=CUT
):
    """Opens a connection from node_id to peer_id for the library's messages, after the
    handshake. [appended] follows the hello's epoch."""
    connection = socket.create_connection(("127.0.0.1", port))
    connection.settimeout(60)
    our_opening = struct.pack(">IHBB", MAGIC, VERSION, RAFT, NO_TLS) + os.urandom(NONCE_BYTES)
    connection.sendall(our_opening)
    openings = our_opening + take(connection, OPENING_BYTES)

    message = STATUS_OK + hello_fields(node_id, peer_id, cluster, epoch) + appended
    message += hmac.digest(secret, b"roster peer dialer\n" + openings + message, "sha256")
    frame = struct.pack(">I", len(message)) + message
    connection.sendall(frame)

    (size,) = struct.unpack(">I", take(connection, 4))
    response = take(connection, size)
    content, proof = response[:-PROOF_BYTES], response[-PROOF_BYTES:]
    expected = hmac.digest(secret, b"roster peer acceptor\n" + openings + frame + content, "sha256")
    if proof != expected or not content.startswith(STATUS_OK):
        raise ConnectionError("not the peer that was wanted")
    return connection


def is_closed(connection):
    """Waits as long as the connection's time limit. Returns whether the other side has closed
    it."""
    try:
        return connection.recv(1) == b""
    except ConnectionResetError:
        return True
    except TimeoutError:
        return False
