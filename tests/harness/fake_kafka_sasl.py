"""SASL on one connection of a fake broker, as Kafka does it.

kafka.users has the passwords; None is a listener without logins. A token is good if its "sub" is
among the users and its last part is that user's password: token() makes one. With
kafka.lifetime_ms, sessions end.
"""

import base64
import hashlib
import json
import os
import time

from tests.harness import tokens
from tests.harness.logins import HASHES, OAUTHBEARER, PLAIN, b64, client_proof, server_signature

UNSUPPORTED_MECHANISM, ILLEGAL_STATE, FAILED = 33, 34, 58


class Rejection(Exception):
    """The credentials are wrong."""


def token(name, password, **claims):
    return f"{tokens.part({'alg': 'none'})}.{tokens.part({'sub': name, **claims})}.{password}"


class Login:
    """The state of one connection's authentication."""

    def __init__(self, kafka):
        self.kafka = kafka
        self.user = None
        self.mechanism = None
        self.ends = None  # when the session expires, by time.monotonic()
        # The login that is under way, as a generator. It is sent the client's messages, yields each
        # challenge, and returns the user and the server's last message.
        self.exchange = None
        self.is_bare = False  # after SaslHandshake v0, messages come without a request around them
        self.has_failed = False

    def allows(self, name):
        """Whether the client may now send a request of the API [name]."""
        if self.kafka.users is None:
            return True
        if self.exchange:
            return name == "SaslAuthenticate"
        if self.user is None:
            return name in ("ApiVersions", "SaslHandshake")
        has_expired = self.ends is not None and time.monotonic() >= self.ends
        return name == "SaslHandshake" or not has_expired

    def handshake(self, mechanism, version):
        """Begins a login. Returns the response to SaslHandshake."""
        has_endless_session = self.user and self.ends is None
        if self.kafka.users is None or has_endless_session:
            return {"error_code": ILLEGAL_STATE}
        if mechanism not in self.kafka.mechanisms:
            self.has_failed = True
            return {"error_code": UNSUPPORTED_MECHANISM, "mechanisms": self.kafka.mechanisms}
        if mechanism == PLAIN:
            self.exchange = self._plain()
        elif mechanism == OAUTHBEARER:
            self.exchange = self._bearer()
        else:
            self.exchange = self._scram(HASHES[mechanism])
        self.mechanism, self.is_bare = mechanism, version == 0
        next(self.exchange)  # runs it up to where it waits for the first message
        return {"mechanisms": self.kafka.mechanisms}

    def step(self, message):
        """Takes the client's next message. Returns the response to SaslAuthenticate."""
        if not self.exchange:
            return {"error_code": ILLEGAL_STATE}
        try:
            return {"auth_bytes": self.exchange.send(message.decode()).encode()}
        except StopIteration as end:
            user, last = end.value
        except Rejection, ValueError, KeyError, IndexError:
            user = None
        self.exchange, self.is_bare = None, False
        changes_user = self.user is not None and self.user != user
        if user is None or changes_user:
            self.has_failed = True
            return {"error_code": FAILED, "error_message": "Authentication failed"}
        lifetime_ms = self.kafka.lifetime_ms
        self.user = user
        self.ends = time.monotonic() + lifetime_ms / 1000 if lifetime_ms else None
        return {"auth_bytes": last.encode(), "session_lifetime_ms": lifetime_ms}

    def bare_step(self, message):
        """Like step(), but returns only the server's message, or None if the login has failed."""
        return self.step(message).get("auth_bytes")

    def _plain(self):
        message = yield
        acts_as, name, password = message.split("\0")
        if self.kafka.users[name] != password or acts_as not in ("", name):
            raise Rejection
        return name, ""

    def _bearer(self):
        message = yield
        _, _, after_scheme = message.partition("auth=Bearer ")
        bearer_token, _, _ = after_scheme.partition("\x01")
        _header, claims, password = bearer_token.split(".")
        name = json.loads(base64.urlsafe_b64decode(claims + "==")).get("sub")
        if self.kafka.users.get(name) != password:
            yield '{"status":"invalid_token"}'
            raise Rejection
        return name, ""

    def _scram(self, digest):
        """The server's side of RFC 5802, with its names."""
        client_first = yield
        _binding, _acts_as, client_first_bare = client_first.split(",", 2)
        fields = dict(part.split("=", 1) for part in client_first_bare.split(","))
        name = fields["n"].replace("=2C", ",").replace("=3D", "=")
        salt = os.urandom(16)
        salted_password = hashlib.pbkdf2_hmac(digest, self.kafka.users[name].encode(), salt, 4096)
        server_first = f"r={fields['r']}{os.urandom(8).hex()},s={b64(salt)},i=4096"

        client_final = yield server_first
        without_proof, proof = client_final.rsplit(",p=", 1)
        auth_message = f"{client_first_bare},{server_first},{without_proof}".encode()
        if proof != client_proof(digest, salted_password, auth_message):
            raise Rejection
        return name, "v=" + server_signature(digest, salted_password, auth_message)
