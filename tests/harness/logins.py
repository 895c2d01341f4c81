"""SASL and users for a wire.Connection. SCRAM is written from RFC 5802, with Python's digests.

    set_user(admin_connection, "alice", "secret")       # both mechanisms; at the leader
    login(connection, "alice", "secret")                # raises Rejected; returns the lifetime
    login(connection, "alice", "secret", PLAIN)
    login(connection, None, token, OAUTHBEARER)         # tokens.py makes tokens

A connection that the node closes raises WireError.
"""

import base64
import hashlib
import hmac
import os

from tests.harness.wire import compact_array, compact_string, int32, string, tags, uvarint

HANDSHAKE, AUTHENTICATE, DESCRIBE_USERS, ALTER_USERS = 17, 36, 50, 51
SHA_256, SHA_512, PLAIN, OAUTHBEARER = "SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN", "OAUTHBEARER"
HASHES = {SHA_256: "sha256", SHA_512: "sha512"}
NUMBERS = {SHA_256: 1, SHA_512: 2}


class Rejected(Exception):
    def __init__(self, error, message=None):
        super().__init__(f"{error}: {message}")
        self.error, self.message = error, message


def b64(data):
    return base64.b64encode(data).decode()


def handshake(connection, mechanism, version=1):
    """Returns (error, mechanisms)."""
    response = connection.call(HANDSHAKE, version, string(mechanism))
    return response.int16(), response.array(response.string)


def step_begin(connection, message):
    message = message.encode() if isinstance(message, str) else message
    connection.send(AUTHENTICATE, 1, int32(len(message)) + message)


def step_end(connection):
    """Returns the server's message and the session's lifetime."""
    response = connection.receive()
    error, text = response.int16(), response.string()
    received, lifetime = response.bytes(), response.int64()
    if error:
        raise Rejected(error, text)
    return received.decode(), lifetime


def step(connection, message):
    step_begin(connection, message)
    return step_end(connection)


def bare_step(connection, message):
    """Like step(), after SaslHandshake v0. Messages have no header, and there is no lifetime."""
    connection.socket.sendall(int32(len(message.encode())) + message.encode())
    return connection.read_frame().decode(), None


def client_proof(digest, salted_password, auth_message):
    """ClientProof of RFC 5802, in Base64."""
    client_key = hmac.digest(salted_password, b"Client Key", digest)
    stored_key = hashlib.new(digest, client_key).digest()
    client_signature = hmac.digest(stored_key, auth_message, digest)
    return b64(bytes(a ^ b for a, b in zip(client_key, client_signature)))


def server_signature(digest, salted_password, auth_message):
    """ServerSignature of RFC 5802, in Base64."""
    server_key = hmac.digest(salted_password, b"Server Key", digest)
    return b64(hmac.digest(server_key, auth_message, digest))


class Scram:
    """The client's side of one exchange. Tests may change its fields."""

    def __init__(self, name, password, mechanism=SHA_256, header="n,,", nonce=None, more=""):
        self.hash, self.password, self.header = HASHES[mechanism], password, header
        self.nonce = b64(os.urandom(12)) if nonce is None else nonce
        self.bare = f"n={name.replace('=', '=3D').replace(',', '=2C')},r={self.nonce}{more}"
        self.signature = None

    def first(self):
        return self.header + self.bare

    def final(self, challenge, form="c={binding},r={nonce}"):
        """Returns the client's last message, and sets the signature that the server must send."""
        fields = dict(part.split("=", 1) for part in challenge.split(","))
        salted = hashlib.pbkdf2_hmac(
            self.hash, self.password.encode(), base64.b64decode(fields["s"]), int(fields["i"])
        )
        without_proof = form.format(binding=b64(self.header.encode()), nonce=fields["r"])
        auth_message = f"{self.bare},{challenge},{without_proof}".encode()
        self.signature = "v=" + server_signature(self.hash, salted, auth_message)
        return f"{without_proof},p={client_proof(self.hash, salted, auth_message)}"


def bearer(token, header="n,,"):
    return f"{header}\x01auth=Bearer {token}\x01\x01"


def login(connection, name, secret, mechanism=SHA_256, version=1):
    """Returns the session's lifetime in ms. [version] is that of SaslHandshake."""
    error, _ = handshake(connection, mechanism, version)
    if error:
        raise Rejected(error)
    send = step if version else bare_step
    if mechanism == PLAIN:
        _, lifetime = send(connection, f"\0{name}\0{secret}")
        return lifetime
    if mechanism == OAUTHBEARER:
        problem, lifetime = send(connection, bearer(secret))
        if problem:
            send(connection, "\x01")  # acknowledges the problem, upon which the node must reject
            raise AssertionError("the node goes on after " + problem)
        return lifetime
    scram = Scram(name, secret, mechanism)
    challenge, _ = send(connection, scram.first())
    signature, lifetime = send(connection, scram.final(challenge))
    assert signature == scram.signature, "the node does not know the password"
    return lifetime


# Users


def upsertion(name, password, mechanism=SHA_256, rounds=4096, salt=None, salted=None):
    """Encodes a credential for alter(). [mechanism] may be a number that Kafka does not have."""
    salt = os.urandom(16) if salt is None else salt
    if salted is None:
        salted = hashlib.pbkdf2_hmac(HASHES[mechanism], password.encode(), salt, rounds)
    return (
        compact_string(name)
        + bytes([NUMBERS.get(mechanism, mechanism)])
        + int32(rounds)
        + uvarint(len(salt) + 1)
        + salt
        + uvarint(len(salted) + 1)
        + salted
        + tags()
    )


def deletion(name, mechanism=SHA_256):
    return compact_string(name) + bytes([NUMBERS.get(mechanism, mechanism)]) + tags()


def alter_body(upsertions=(), deletions=()):
    return compact_array(deletions) + compact_array(upsertions) + tags()


def alter(connection, upsertions=(), deletions=()):
    """Returns {user: error}."""
    alter_begin(connection, upsertions, deletions)
    return alter_end(connection)


def alter_begin(connection, upsertions, deletions):
    connection.send(ALTER_USERS, 0, alter_body(upsertions, deletions), is_flexible=True)


def alter_end(connection):
    response = connection.receive(is_flexible=True)

    def result():
        name, error = response.compact_string(), response.int16()
        response.compact_string()  # error message
        response.tags()
        return name, error

    response.int32()  # throttle time
    return dict(response.compact_array(result))


def set_user(connection, name, password):
    error = alter(connection, [upsertion(name, password, each) for each in HASHES])[name]
    if error:
        raise Rejected(error)


def describe_body(names=None):
    users = None if names is None else [compact_string(name) + tags() for name in names]
    return compact_array(users) + tags()


def describe(connection, names=None):
    """Returns {user: error, or {mechanism's number: rounds}}."""
    connection.send(DESCRIBE_USERS, 0, describe_body(names), is_flexible=True)
    response = connection.receive(is_flexible=True)
    response.int32()  # throttle time
    error, text = response.int16(), response.compact_string()
    if error:
        raise Rejected(error, text)

    def credential():
        mechanism, rounds = response.int8(), response.int32()
        response.tags()
        return mechanism, rounds

    def result():
        name, error = response.compact_string(), response.int16()
        response.compact_string()  # error message
        credentials = response.compact_array(credential)
        response.tags()
        return name, error or dict(credentials)

    return dict(response.compact_array(result))
