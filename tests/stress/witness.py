"""A secured cluster, and a worker that shows whether another client's load delays heartbeats.

    class Flood(witness.Case):
        def test_x(self):
            self.begin_secured()
            with self.witness() as worker:
                ...                             # the load
            self.assert_unharmed(worker, "flood")

The witness is the user "witness". It owns the only shard of the topic "jobs" in its own group.
"""

import contextlib
import http.client
import itertools
import multiprocessing
import time
import uuid

from tests.harness import https_api, timing

USER, PASSWORD = "witness", "the password of the witness"
SESSION_MS = 10_000 if timing.IS_FULL else 600_000
PAUSE_S = 0.05  # between two heartbeats
SLOWEST_S = 1.0


class Witness:
    """Sends heartbeats while its `with` lasts, and turns to the next node after a failure. It is a
    process of its own, because a thread would also wait while the load holds Python's lock.

    source:     the address from which it connects.
    node:       the node to which it sends first. None: the leader.
    reconnects: each heartbeat has a new connection, as after a failover.
    text_bytes: the size of the text that it saves with each heartbeat.
    """

    def __init__(self, case, source="127.0.0.2", node=None, reconnects=False, text_bytes=0):
        self.case, self.source, self.reconnects = case, source, reconnects
        self.text_bytes = text_bytes
        first = node or case.node
        self.nodes = [first, *(i for i in case.cluster.ids if i != first)]
        self.path = f"/v1/groups/witness-{uuid.uuid4()}/members/{uuid.uuid4()}"
        self._served_at = multiprocessing.RawValue("d", 0)
        self._slowest_s = multiprocessing.RawValue("d", 0)
        self._owner_epoch = multiprocessing.RawValue("q", 0)
        self._lost_leases = multiprocessing.RawValue("i", 0)
        self._process = multiprocessing.get_context("fork").Process(target=self._run, daemon=True)

    def __enter__(self):
        self._process.start()
        timing.wait_until(lambda: self._owner_epoch.value, 20, "the witness gets no shard")
        self._slowest_s.value = 0
        return self

    def __exit__(self, *_):
        self._process.kill()
        self._process.join()
        self._note_wait()  # for a heartbeat that has no response yet

    @property
    def slowest_s(self):
        """The longest time from one accepted heartbeat to the next."""
        return self._slowest_s.value

    @property
    def lost_leases(self):
        return self._lost_leases.value

    def wait_served(self):
        """Waits until the node has accepted one more heartbeat."""
        since = time.monotonic()
        timing.wait_until(lambda: self._served_at.value > since, 10, "the witness is not served")

    def _note_wait(self):
        waited_s = time.monotonic() - self._served_at.value
        self._slowest_s.value = max(self._slowest_s.value, waited_s)

    def _body(self):
        body = {"version": 0, "topics": ["jobs"], "session_timeout_ms": SESSION_MS}
        if self.text_bytes and self._owner_epoch.value:
            position = {"offset": 1, "text": "x" * self.text_bytes}
            body["offsets"] = {"jobs/0": {"owner_epoch": self._owner_epoch.value, **position}}
        return body

    def _send_heartbeat(self, link):
        """Returns whether the node has accepted it."""
        who = https_api.basic(USER, PASSWORD)
        response = link.put("PUT", self.path, self._body(), who).read_response()
        if response.status != 200:
            return False
        self._note_wait()
        self._served_at.value = time.monotonic()
        for shard in response.json["shards"].values():
            if self._owner_epoch.value not in (0, shard["owner_epoch"]):
                self._lost_leases.value += 1
            self._owner_epoch.value = shard["owner_epoch"]
        return True

    def _run(self):
        for node in itertools.cycle(self.nodes):
            link = self.case.link("workers", node, source=self.source)
            with contextlib.suppress(OSError, http.client.HTTPException), contextlib.closing(link):
                while self._send_heartbeat(link):
                    if self.reconnects:
                        link.close()  # the next request opens it again
                    time.sleep(PAUSE_S)
            time.sleep(PAUSE_S)


class Case(https_api.Case):
    def begin_secured(self, n=1, settings=None):
        """Starts self.cluster with the witness's user and topic. Failed logins have their usual
        delay."""
        self.begin(n, {"connection.failed.authentication.delay.ms": 100, **(settings or {})})
        self.add_worker_user(USER, PASSWORD)
        self.as_root("POST", "/v1/topics", {"topic": "jobs", "partition_count": 1})

    def add_worker_user(self, user, password):
        """The user may work on "jobs" in the groups whose names begin with its own."""
        self.as_root("POST", "/v1/users", {"user": user, "password": password})
        role = {"role": "worker", "groups": [user + "*"], "topics": ["jobs"]}
        self.as_root("POST", "/v1/acls", {"user": user, **role})

    def witness(self, **options):
        return Witness(self, **options)

    def assert_unharmed(self, worker, scene):
        """Prints the slowest heartbeat of a Witness. Only the full form checks that time."""
        print(f"{scene}: the slowest heartbeat took {worker.slowest_s * 1000:.0f} ms")
        self.assertEqual(worker.lost_leases, 0, scene)
        if timing.IS_FULL:
            self.assertLess(worker.slowest_s, SLOWEST_S, scene)
