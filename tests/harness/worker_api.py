"""Fixtures for worker API tests: nodes with that port, requests, and members.

class Example(worker_api.Case):
    def test_x(self):
        cluster = self.begin(3)                 # with the topic "jobs"
        members = [worker_api.Member(cluster), worker_api.Member(cluster)]
        self.settle(members, [2, 2])
"""

import hashlib
import http.client
import itertools
import json
import select
import signal
import subprocess
import uuid

from tests.harness import http_api, timing
from tests.harness.metrics import Metrics
from tests.harness.programs import ROSTERD
from tests.harness.timing import wait_until

WORKERS_PORTS = 80  # how far these are from the ports for Kafka clients
SESSION_MS = 600_000  # no stall ends it, and an idle heartbeat is held for 25 s
# No stall makes a single node doubt that it leads.
ALONE = {"raft.election.timeout.ms": 10_000, "group.min.session.timeout.ms": 40_000}


def call(cluster, method, target, body=None):
    """Asks the leader, whichever node that is or becomes."""
    ports = itertools.cycle(cluster.workers_ports.values())

    def ask_next_node():
        try:
            return http_api.send(next(ports), method, target, body)
        except ConnectionError as error:
            return error

    def is_served(outcome):
        return not isinstance(outcome, ConnectionError) and outcome.status != 503

    return wait_until(
        ask_next_node,
        timing.RESPONSE_S,
        f"no node serves {method} {target}",
        accept=is_served,
        interval_s=0.002,
        factor=1,
    )


class Held(http.client.HTTPConnection):
    """A request whose response is read later."""

    def __init__(self, port, method, target, body=None, source="127.0.0.1"):
        super().__init__("127.0.0.1", port, timing.RESPONSE_S, (source, 0))
        self.request(
            method, target, body and json.dumps(body).encode(), {"Content-Type": "application/json"}
        )

    def read_response(self):
        response = self.getresponse()
        return http_api.Response(response, response.read())


class Member:
    """Sends heartbeats when the test says so, and releases with each heartbeat what the last
    response asked for."""

    def __init__(self, cluster, group="g", **about):
        self.cluster, self.group, self.secret = cluster, group, str(uuid.uuid4())
        self.id = hashlib.sha256(self.secret.encode()).hexdigest()[:32]
        self.path = f"/v1/groups/{http_api.quote(group)}/members/{self.secret}"
        self.about = {
            "topics": ["jobs"],
            "session_timeout_ms": SESSION_MS,
            **about,
        }  # in every heartbeat
        self.version = 0  # of the assignment
        self.shards = {}  # {"TOPIC/NAME": the shard as a response has described it}
        self.release = {}  # what the last response asked it to release

    def body(self, **more):
        return {**self.about, "version": self.version, "released": self.release, **more}

    def send(self, **more):
        """Sends a heartbeat with [more] fields. Returns the Response without acting on it."""
        return call(self.cluster, "PUT", self.path, self.body(**{"wait_ms": 0, **more}))

    def send_heartbeat(self, **more):
        """Sends a heartbeat that must succeed, applies its response, and returns that as a dict."""
        response = self.send(**more)
        assert response.status == 200, response
        return self.take(response.json)

    def report_failures(self):
        """Reports that each of its shards has failed often enough to move."""
        failures = {
            name: {"owner_epoch": shard["owner_epoch"], "count": 3, "last_error": "broken"}
            for name, shard in self.shards.items()
        }
        return self.send_heartbeat(failures=failures)

    def hold(self, node=1, **more):
        """Sends a heartbeat that the node may hold as a long poll."""
        return Held(self.cluster.workers_ports[node], "PUT", self.path, self.body(**more))

    def take(self, response):
        """Applies the JSON of a heartbeat's response, and returns it."""
        self.version = response["version"]
        self.release = response.get("release", {})
        is_whole_assignment = "shards" in response and "since" not in response
        if is_whole_assignment:
            shards = response["shards"]
        else:
            shards = self.shards | response.get("shards", {})
        self.shards = {name: shard for name, shard in shards.items() if name not in self.release}
        return response

    def leave(self):
        response = call(self.cluster, "DELETE", self.path)
        assert response.status == 204, response


class Case(http_api.AdminTest):
    def make(self, n, settings=None, **options):
        workers_base = self.ports.base + 10 * len(self.clusters) + WORKERS_PORTS
        return super().make(n, settings, workers_base=workers_base, **options)

    def begin(self, n=1, settings=None, shards=4):
        """Starts self.cluster with the topic "jobs". self.port is node 1's port for workers."""
        defaults = {"group.max.rebalances.per.minute": 0}
        if n == 1:
            defaults |= ALONE
        self.cluster = self.start(n, defaults | (settings or {}))
        self.cluster.create_topic("jobs", shards)
        self.port = self.cluster.workers_ports[1]
        return self.cluster

    def settle(self, members, counts):
        """Sends heartbeats until the assignments have these sizes. No two members ever have one
        shard."""

        def is_settled():
            for member in members:
                member.send_heartbeat()
                held = [name for one in members for name in [*one.shards, *one.release]]
                self.assertEqual(len(held), len(set(held)))
            sizes = [len(member.shards) for member in members]
            is_releasing = any(member.release for member in members)
            return sorted(sizes) == sorted(counts) and not is_releasing

        self.wait(is_settled, 10, f"the assignments do not become {counts}")

    def wait_held(self, count, node=1):
        self.wait(
            lambda: Metrics(self.cluster, node)("roster_workers_long_polls") == count,
            2,
            f"the node does not hold {count} requests",
        )

    def wake_and_count(self, backlog, others):
        """Continues the stopped node. Returns how many Held requests of [backlog] it handles before
        the last one of [others]. No stall changes that, since epoll reports sockets in the order in
        which they became ready."""
        missing, count = {held.sock.fileno() for held in others}, 0
        with select.epoll() as poll:
            for held in backlog + others:
                poll.register(held.sock, select.EPOLLIN | select.EPOLLONESHOT)
            self.cluster.kill(1, signal.SIGCONT)
            while missing:
                [(fd, _)] = poll.poll(timing.RESPONSE_S, maxevents=1)
                if fd in missing:
                    missing.remove(fd)
                else:
                    count += 1
        return count

    def assert_rejected(self, response, status, phrase):
        self.assertEqual(response.status, status, response)
        self.assertIn(phrase, response.json["message"])


class Throwaway(subprocess.Popen):
    """rosterd --throwaway, which call() and Member take for a cluster. It ends with its `with`."""

    def __init__(self, *flags, **options):
        super().__init__(
            [ROSTERD, "--throwaway", *flags],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            **options,
        )
        self.info = json.loads(self.stdout.readline())
        self.workers_ports = {1: self._port("workers")}
        self.admin_ports = {1: self._port("admin")}

    def _port(self, listener):
        _, _, port = self.info[listener].rpartition(":")
        return int(port)
