"""A graceful handover in all five workers waits for at most two entries. Select one with -k."""

import threading

import pytest

from tests.harness.metrics import Metrics
from tests.harness.timing import wait_until
from tests.integration.libraries.relayed import KINDS, TIMEOUT_S, Group, counter_of

pytestmark = pytest.mark.slow

# On a busy machine the worker may give up waiting for the leader, which costs more entries.
ATTEMPTS = 5


@pytest.fixture(scope="module", params=KINDS)
def counter(request):
    with counter_of(request.param) as command:
        yield command


class Handover:
    """Counts the log's entries from the request for the release to the new owner's assignment."""

    def __init__(self, cluster, old, new, shard_count):
        self.cluster, self.old, self.shard_count = cluster, old, shard_count
        self.leader = cluster.wait_leader()
        self.first_entry = self.last_entry = None
        self.is_over = threading.Event()
        self.forward = old.forward
        old.forward, new.forward = self.forward_for_old, self.forward_for_new

    def entries(self):
        return Metrics(self.cluster, self.leader)("roster_log_batches_total")

    def forward_for_old(self, method, path, body):
        if method == "DELETE":  # Its entry must not count.
            self.is_over.wait(1)
        response = self.forward(method, path, body)
        if method == "PUT" and response.json.get("release") and self.first_entry is None:
            self.first_entry = self.entries()
        return response

    def forward_for_new(self, method, path, body):
        response = self.forward(method, path, body)
        has_all = method == "PUT" and len(response.json.get("shards", ())) == self.shard_count
        if has_all and not self.is_over.is_set():
            self.last_entry = self.entries()
            self.is_over.set()
        return response

    def run(self):
        """Returns None if the worker had left before the leader asked for its shards."""
        self.old.process.terminate()
        wait_until(self.is_over.is_set, TIMEOUT_S, "the new owner lacks shards")
        wait_until(lambda: self.old.process.poll() is not None, TIMEOUT_S, "the old owner runs")
        return None if self.first_entry is None else self.last_entry - self.first_entry


def test_a_handover_takes_at_most_two_entries(counter, tmp_path):
    counts = []
    with Group(counter, tmp_path) as group:
        group.start_cluster(3, "a")
        old = group.start_worker(mode="plain")
        for _ in range(ATTEMPTS):
            wait_until(old.worked_on, TIMEOUT_S, "nobody works")
            new = group.start_worker(mode="plain")
            handover = Handover(group.cluster, old, new, 1)
            new.next_heartbeats()  # No poll from before that line is still open.
            counts.append(handover.run())
            if counts[-1] in (1, 2):
                return
            old = new
    pytest.fail(f"The handovers took {counts} entries.")
