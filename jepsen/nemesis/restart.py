"""Orderly restarts, as for an upgrade: after SIGTERM the node transfers leadership before it
ends.
"""

import signal

from jepsen.nemesis.base import NET, NODES, Fault

STOP_S = 15


class Rolling(Fault):
    """Restarts one node after the other, each when the one before is back (nodes.md). A
    node is not back while it is cut off."""

    name = "rolling-restart"
    claims = frozenset({NODES, NET})
    seconds = (0, 0)

    def begin(self):
        self.order = self.lab.ids[:]
        self.rng.shuffle(self.order)
        self.statuses = {}
        return {"targets": self.names(self.order)}

    def end(self):
        """The restarts happen here, so that they lie between the fault's two events in the
        history."""
        for i in self.order:
            since = self.lab.log(i).stat().st_size
            self.statuses[self.lab.names[i]] = self.lab.kill(i, signal.SIGTERM, STOP_S)
            self.lab.run(i)
            for line in (" listening ", "raftlog_started", " leader node="):
                self.lab.logs.wait_line(i, line, since)
        return {"statuses": self.statuses}


FAULTS = [Rolling]
