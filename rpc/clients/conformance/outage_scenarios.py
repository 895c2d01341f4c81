"""The scenario of an outage that the work must not notice."""

import json
import math
import threading
import time

from harness import Harness, Stalled
from proxy import Request, Response
from rules import Violation
from scenarios import ROUNDS, scenario, with_lease

LEASE_MS = 18000  # Twice the default, so that a correct client has a second to spare.
OUTAGE_S = LEASE_MS / 3 / 1000
POLLS_BEFORE_OUTAGE = 3  # The first ones are uneven.
TICK_S = 0.02
MAX_DELAY_S = 0.5  # half of what a correct client has to spare


class StallMeter:
    """Adds up how much a thread oversleeps, as it does when the machine stalls."""

    def __init__(self, is_over: threading.Event) -> None:
        self.stalled_s = 0.0
        threading.Thread(target=self.run, args=[is_over], daemon=True).start()

    def run(self, is_over: threading.Event) -> None:
        woken_at = time.monotonic()
        while not is_over.wait(TICK_S):
            slept_at, woken_at = woken_at, time.monotonic()
            if woken_at - slept_at > 5 * TICK_S:
                self.stalled_s += woken_at - slept_at


class FreezingNode:
    """Holds each long poll for its whole length, and freezes just before one of them would end.

    That is the worst moment, since the lease then counts from the start of the poll before.
    """

    def __init__(self) -> None:
        self.polls = 0
        self.thaw_at = 0.0
        self.slowest_s = 0.0  # of the real node's responses, which a stalled disk delays

    def __call__(self, call: Request) -> Response:
        wait_s = min(call.heartbeat.get("wait_ms", math.inf), LEASE_MS / 4) / 1000
        if wait_s > 0:
            self.polls += 1
            if self.polls == POLLS_BEFORE_OUTAGE:
                self.thaw_at = call.came_at + wait_s + OUTAGE_S
        time.sleep(max(wait_s, self.thaw_at - time.monotonic()))
        call.content = json.dumps({**call.heartbeat, "wait_ms": 0})
        return self.forward(call)

    def forward(self, call: Request) -> Response:
        began = time.monotonic()
        response: Response = with_lease(LEASE_MS)(call)
        self.slowest_s = max(self.slowest_s, time.monotonic() - began)
        return response


@scenario
def brief(harness: Harness) -> None:
    """The node freezes for a third of the lease, at the worst moment. No work is asked to stop."""
    meter = StallMeter(harness.is_over)
    node = FreezingNode()
    try:
        freeze(harness, node)
    except Violation as violation:
        delay_s = max(meter.stalled_s, node.slowest_s)
        if delay_s > MAX_DELAY_S:
            raise Stalled(f"The machine has stalled for {delay_s:.1f} s.") from violation
        raise


def freeze(harness: Harness, node: FreezingNode) -> None:
    a = harness.worker(with_lease(LEASE_MS)).start("careless").await_shards(4)
    a.proxy.intercept = node
    harness.wait(lambda: node.polls > 1, "poll", "A sends long polls")
    harness.wait(lambda: node.thaw_at, "poll", "A sends another long poll")
    time.sleep(max(node.thaw_at - time.monotonic(), 0))

    a.proxy.intercept = node.forward
    a.await_heartbeats(ROUNDS, "retry")
    if any(harness.folder.glob("*.stopped")):
        raise Violation("poll", f"An outage of {OUTAGE_S:g} s has stopped the work of A.")
