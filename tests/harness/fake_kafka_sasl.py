"""SASL on one connection of a fake broker, as Kafka does it.

kafka.users has the passwords; None is a listener without logins. A token is good if its "sub" is
among the users and its last part is that user's password: token() makes one. With
kafka.lifetime_ms, sessions end.
"""

import base64
import hashlib
import hmac
import json
import os
import time

from tests.harness import tokens
from tests.harness.logins import HASHES, OAUTHBEARER, PLAIN, b64

UNSUPPORTED_MECHANISM, ILLEGAL_STATE, FAILED = 33, 34, 58


class Rejection(Exception):
    pass


def token(name, password, **claims):
    return f"{tokens.part({'alg': 'none'})}.{tokens.part({'sub': name, **claims})}.{password}"


class Login:
    def __init__(self, kafka):
        self.kafka, self.user, self.ends, self.mechanism = kafka, None, None, None
        self.exchange = None  # yields each challenge, and returns the user and the last message
        self.is_bare = self.has_failed = False

    def allows(self, name):
        if self.kafka.users is None:
            return True
        if self.exchange:
            return name == "SaslAuthenticate"
        if self.user is None:
            return name in ("ApiVersions", "SaslHandshake")
        return name == "SaslHandshake" or self.ends is None or time.monotonic() < self.ends

    def handshake(self, mechanism, version):
        if self.kafka.users is None or (self.user and self.ends is None):
            return {"error_code": ILLEGAL_STATE}
        if mechanism not in self.kafka.mechanisms:
            self.has_failed = True
            return {"error_code": UNSUPPORTED_MECHANISM, "mechanisms": self.kafka.mechanisms}
        self.exchange = (
            self._plain()
            if mechanism == PLAIN
            else self._bearer()
            if mechanism == OAUTHBEARER
            else self._scram(HASHES[mechanism])
        )
        self.mechanism, self.is_bare = mechanism, version == 0
        next(self.exchange)
        return {"mechanisms": self.kafka.mechanisms}

    def step(self, message):
        if not self.exchange:
            return {"error_code": ILLEGAL_STATE}
        try:
            return {"auth_bytes": self.exchange.send(message.decode()).encode()}
        except StopIteration as end:
            user, last = end.value
        except (Rejection, ValueError, KeyError, IndexError):
            user = None
        self.exchange, self.is_bare = None, False
        if user is None or self.user not in (None, user):
            self.has_failed = True
            return {"error_code": FAILED, "error_message": "Authentication failed"}
        lifetime_ms = self.kafka.lifetime_ms
        self.user, self.ends = user, time.monotonic() + lifetime_ms / 1000 if lifetime_ms else None
        return {"auth_bytes": last.encode(), "session_lifetime_ms": lifetime_ms}

    def bare_step(self, message):
        """None: the connection is to be closed."""
        return self.step(message).get("auth_bytes")

    def _plain(self):
        acts_as, name, password = (yield).split("\0")
        if self.kafka.users[name] != password or acts_as not in ("", name):
            raise Rejection
        return name, ""

    def _bearer(self):
        _, claims, password = (yield).split("auth=Bearer ")[1].split("\x01")[0].split(".")
        name = json.loads(base64.urlsafe_b64decode(claims + "==")).get("sub")
        if self.kafka.users.get(name) != password:
            yield '{"status":"invalid_token"}'
            raise Rejection
        return name, ""

    def _scram(self, digest):
        bare = (yield).split(",", 2)[2]
        fields = dict(part.split("=", 1) for part in bare.split(","))
        name, salt = fields["n"].replace("=2C", ",").replace("=3D", "="), os.urandom(16)
        salted = hashlib.pbkdf2_hmac(digest, self.kafka.users[name].encode(), salt, 4096)
        challenge = f"r={fields['r']}{os.urandom(8).hex()},s={b64(salt)},i=4096"
        final, proof = (yield challenge).rsplit(",p=", 1)
        signed = f"{bare},{challenge},{final}".encode()
        key = hmac.digest(salted, b"Client Key", digest)
        mask = hmac.digest(hashlib.new(digest, key).digest(), signed, digest)
        if proof != b64(bytes(a ^ b for a, b in zip(key, mask))):
            raise Rejection
        server_key = hmac.digest(salted, b"Server Key", digest)
        return name, "v=" + b64(hmac.digest(server_key, signed, digest))
