"""The offsets of long-polling heartbeats share log entries (workers.append.linger.ms)."""

import time

from tests.harness import worker_api
from tests.harness.metrics import Metrics

MEMBERS, LINGER_S = 20, 1


class Linger(worker_api.Case):
    def submitted(self):
        metrics = Metrics(self.cluster, 1)
        return metrics("roster_log_batches_total"), metrics("roster_log_proposals_total")

    def test_spaced_heartbeats_share_an_entry_and_are_stored_without_another_write(self):
        self.begin(settings={"workers.append.linger.ms": LINGER_S * 1000}, shards=1)
        members = [worker_api.Member(self.cluster, f"g{i}") for i in range(MEMBERS)]
        for member in members:
            self.settle([member], [1])
        began, before = time.monotonic(), self.submitted()
        for member in members:
            held = member.hold(offsets={"jobs/0": {**member.shards["jobs/0"], "offset": 7}})
            self.addCleanup(held.close)
            time.sleep(0.02)
        self.wait(lambda: self.submitted()[1] >= before[1] + MEMBERS, 10, "the linger does not end")
        entries, proposals = (now - then for now, then in zip(self.submitted(), before))
        # Each entry takes a whole linger or a proposal of the node itself, however slow the
        # machine.
        lingers = (time.monotonic() - began) / LINGER_S
        self.assertLessEqual(entries, 1 + lingers + proposals - MEMBERS)
        for member in members:
            self.assertEqual(member.send_heartbeat(version=0)["shards"]["jobs/0"]["offset"], 7)
