"""Calls to the workers' port of a cluster."""

import http.client
import itertools
import json
import ssl
import threading
import time
from urllib.parse import quote, urlsplit

from . import credentials

HEADERS = {"Content-Type": "application/json", "User-Agent": "roster-python"}
ANSWER_S = 3  # A node has so long for an answer that it does not hold on purpose.
HOLD_S = 25  # A node holds no answer for longer.


class Unreachable(Exception):
    """No node has answered as it should. The call may have had its effect, and may be repeated."""


class Refused(Exception):
    """The cluster has said no. `status` is the HTTP status."""

    def __init__(self, status, message):
        super().__init__(f"{status}: {message}")
        self.status = status


def path_of(*parts):
    return "/v1/" + "/".join(quote(part, safe="") for part in parts)


def leader_of(node, reply, told):
    """Credentials go where requests go: only where a node sends them, never from https to http."""
    to = urlsplit(reply.getheader("Location", ""))
    is_safe = "code" in told and to.scheme in ("https", urlsplit(node).scheme)
    return f"{to.scheme}://{to.netloc}" if is_safe else None


def rest_after(failures):
    """The first repetition comes at once, since it usually goes to the leader."""
    time.sleep(min(0.02 * (failures - 1), 0.25))


class Client:
    """`nodes` is a list of "host:port" or "https://host:port". A call tries them for `patience_s`.
    It is thread-safe."""

    def __init__(self, nodes, patience_s=10):
        if isinstance(nodes, str) or not nodes:
            raise ValueError('nodes must be a list like ["roster-1:9095", "roster-2:9095"]')
        self.nodes = list(map(credentials.url_of, nodes))  # The first one is asked next.
        self._patience_s = patience_s
        self._idle = {}  # an open connection for each node
        self._lock = threading.Lock()

    def create_shards(self, topic, names):
        """Makes the shards that do not exist yet, and the topic if need be."""
        self.call("POST", path_of("topics", topic, "shards"), {"create": names})

    def delete_shards(self, topic, names):
        """Asks their owners to stop. Then the shards go, with their progress."""
        self.call("POST", path_of("topics", topic, "shards"), {"delete": names})

    def owner(self, group, shard):
        """Returns a dict with `address` and `owner_epoch` for "topic/name", or None."""
        path = path_of("groups", group, "owners", *shard.split("/"))
        return self.call("GET", path)["owners"].get(shard)

    def owners(self, group):
        """Returns the owner of each shard that has one."""
        return self.call("GET", path_of("groups", group, "owners"))["owners"]

    def watch(self, group):
        """Yields all owners, now and after each change. It outlasts any outage."""
        owners, version, query = {}, None, ""
        while True:
            try:
                told = self.call("GET", path_of("groups", group, "owners") + query,
                                 held_s=HOLD_S if query else 0)
            except Unreachable:
                continue
            if told["version"] != version:
                version = told["version"]
                query = f"?version={version}&wait_ms={HOLD_S * 1000}"
                merged = {**owners, **told["owners"]} if "since" in told else told["owners"]
                owners = {shard: owner for shard, owner in merged.items() if owner}
                yield dict(owners)

    def call(self, method, path, body=None, held_s=0):
        """Makes any call, at whichever node answers it. Raises Refused or Unreachable."""
        deadline = time.monotonic() + self._patience_s
        for attempts in itertools.count(1):
            try:
                return self.attempt(method, path, body, held_s + ANSWER_S)
            except Unreachable:
                if time.monotonic() > deadline:
                    raise
                rest_after(attempts)

    def attempt(self, method, path, body, timeout_s):
        """Asks one node. After Unreachable, the next attempt goes to another one."""
        node = self.nodes[0]
        content = None if body is None else json.dumps(body).encode()
        try:
            reply, text = self._exchange(node, method, path, content, timeout_s)
            told = json.loads(text or "{}")
        except (OSError, ValueError, http.client.HTTPException) as error:
            self._pass_over(node)
            is_stranger = isinstance(error, ssl.SSLCertVerificationError)
            advice = " ROSTER_CA_FILE names the CA of the nodes." if is_stranger else ""
            raise Unreachable(f"{node}: {error}{advice}") from None
        if reply.status == 307 or reply.status >= 500:
            self._pass_over(node, leader_of(node, reply, told))
            raise Unreachable(f"{node}: status {reply.status}")
        if reply.status >= 300:
            raise Refused(reply.status, told.get("message"))
        return told

    def close(self):
        """Closes the connections that wait for the next call."""
        while self._idle:
            self._idle.popitem()[1].close()

    def _exchange(self, node, method, path, content, timeout_s):
        scheme, address = node.split("://")
        link = self._idle.pop(node, None) or (
            http.client.HTTPConnection(address) if scheme == "http"
            else http.client.HTTPSConnection(address, context=credentials.tls()))
        try:
            if not link.sock:
                link.timeout = min(timeout_s, ANSWER_S)
                link.connect()
            link.sock.settimeout(timeout_s)
            link.request(method, path, content, {**HEADERS, **credentials.headers()})
            reply = link.getresponse()
            text = reply.read()
        except BaseException:
            link.close()
            raise
        if self._idle.setdefault(node, link) is not link:
            link.close()
        return reply, text

    def _pass_over(self, node, leader=None):
        with self._lock:
            nodes = [other for other in self.nodes if other != node] + [node]
            self.nodes = list(dict.fromkeys([leader, *nodes])) if leader else nodes
