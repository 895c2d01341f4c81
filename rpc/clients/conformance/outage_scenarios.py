"""The scenario of an outage that the work must not notice."""

import json
import math
import time

from harness import Harness
from proxy import Request, Response
from rules import Violation
from scenarios import ROUNDS, scenario, with_lease

LEASE_MS = 18000  # Twice the default, so that a correct client has a second to spare.
OUTAGE_S = LEASE_MS / 3 / 1000
POLLS_BEFORE_OUTAGE = 3  # The first ones are uneven.


class FreezingNode:
    """Holds each long poll for its whole length, and freezes just before one of them would end.

    That is the worst moment, since the lease then counts from the start of the poll before.
    """

    def __init__(self) -> None:
        self.polls = 0
        self.thaw_at = 0.0

    def __call__(self, call: Request) -> Response:
        wait_s = min(call.heartbeat.get("wait_ms", math.inf), LEASE_MS / 4) / 1000
        if wait_s > 0:
            self.polls += 1
            if self.polls == POLLS_BEFORE_OUTAGE:
                self.thaw_at = call.came_at + wait_s + OUTAGE_S
        time.sleep(max(wait_s, self.thaw_at - time.monotonic()))
        call.content = json.dumps({**call.heartbeat, "wait_ms": 0})
        response: Response = with_lease(LEASE_MS)(call)
        return response


@scenario
def brief(harness: Harness) -> None:
    """The node freezes for a third of the lease, at the worst moment. No work is asked to stop."""
    a = harness.worker(with_lease(LEASE_MS)).start("careless").await_shards(4)
    node = a.proxy.intercept = FreezingNode()
    harness.wait(lambda: node.polls > 1, "poll", "A sends long polls")
    harness.wait(lambda: node.thaw_at, "poll", "A sends another long poll")
    time.sleep(max(node.thaw_at - time.monotonic(), 0))

    a.proxy.intercept = with_lease(LEASE_MS)
    a.await_heartbeats(ROUNDS, "retry")
    if any(harness.folder.glob("*.stopped")):
        raise Violation("poll", f"An outage of {OUTAGE_S:g} s has stopped the work of A.")
