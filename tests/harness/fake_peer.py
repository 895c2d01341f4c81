"""A peer that knows the secret and then misbehaves. Has the handshake of raftlog/peer/hello.h in
Python.
"""

import hashlib
import hmac
import os
import re
import socket
import struct

MAGIC, VERSION, RAFT = 0x524C5031, 1, 1
VOTER = 2


def take(connection, count):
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
    nodes = b"".join(struct.pack(">Q11x", i) for i in ids)
    return (
        struct.pack(">32xQB", identity, len(ids))
        + nodes
        + struct.pack(f">B{len(ids)}Qx", len(ids), *ids)
    )


def connect(port, node_id, peer_id, epoch, secret=b"a secret of the test", cluster=b"test"):
    """Opens a connection from node_id to peer_id for the library's messages, after the
    handshake."""
    connection = socket.create_connection(("127.0.0.1", port))
    connection.settimeout(60)
    ours = struct.pack(">IHBB", MAGIC, VERSION, RAFT, 0) + os.urandom(32)
    connection.sendall(ours)
    theirs = take(connection, 40)
    fields = struct.pack(">6QqBQH", node_id, peer_id, 1, 1, 1, 0, 0, VOTER, 1, 0)
    fields += b"".join(struct.pack(">H", len(text)) + text for text in (cluster, b"", b"", epoch))
    message = b"\0" + fields
    proof = hmac.new(secret, b"roster peer dialer\n" + ours + theirs + message, hashlib.sha256)
    message += proof.digest()
    connection.sendall(struct.pack(">I", len(message)) + message)
    response = take(connection, struct.unpack(">I", take(connection, 4))[0])
    digest = hmac.new(
        secret,
        b"roster peer acceptor\n"
        + ours
        + theirs
        + struct.pack(">I", len(message))
        + message
        + response[:-32],
        hashlib.sha256,
    )
    if response[-32:] != digest.digest() or response[0] != 0:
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
