"""Fixtures for raftlog tests with real nodes. They use ports 22000 to 22399."""

import fcntl
import os
import time
import unittest

from tests.harness import timing
from tests.harness.programs import BUILD
from tests.harness.timing import wait_until
from tests.integration.raftlog.nodes import Nodes

PEER_PORT = 22000
# For nodes whose leader may change at any time, and for those that must try in vain to elect one.
EAGER = f"election={timing.SHIPPED_ELECTION_MS}"


def acked_ids(nodes):
    return {number for node in nodes.all.values() for _, number in node.acks}


class Case(unittest.TestCase):
    BINARY = os.environ.get("RAFTLOG_NODE", str(BUILD / "tests/integration/raftlog/raftlog_node"))

    @classmethod
    def setUpClass(cls):
        ports = cls.enterClassContext(open("/tmp/roster-raftlog-ports.lock", "wb"))
        fcntl.flock(ports, fcntl.LOCK_EX)

    def nodes(self, count, *arguments):
        return Nodes(self.BINARY, count, PEER_PORT, f"election={timing.ELECTION_MS}", *arguments)

    def commit(self, nodes, number):
        """Proposes [number], and waits until all running nodes have applied it."""
        nodes.wait_leader().request(f"propose {number}", "proposed 0")
        wait_until(
            lambda: all(number in node.ids() for node in nodes.alive()),
            20,
            "expected: it on all nodes",
        )

    def check_all_there(self, nodes):
        """Stops the load. Then all nodes are equal, and have each acknowledged proposal once."""
        for node in nodes.alive():
            node.send("load 0 100")
        time.sleep(0.3)
        nodes.wait_equal(count=len(nodes.all))
        acked = acked_ids(nodes)
        nodes.wait_equal(count=len(nodes.all))  # a slow disk may just have finished a last batch
        ids = nodes[1].ids()
        self.assertEqual(len(ids), len(set(ids)), "applied twice")
        self.assertEqual(acked - set(ids), set(), "acknowledged and lost")
        return len(ids)

    def check_logs(self, nodes, bootstraps):
        """There are no problems in the logs, and exactly this many bootstraps."""
        text = "".join(node.log() for node in nodes.all.values())
        for word in ("runtime error", "Sanitizer", "raftlog_stopped", "states_differ"):
            self.assertNotIn(word, text)
        self.assertEqual(text.count("raftlog_bootstrapped"), bootstraps)
