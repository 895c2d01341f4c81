"""A cluster that supports membership changes through rosterctl.

    cluster = DynamicCluster(1, binary, base_port=21100, rosterctl=path)
    cluster.start()
    cluster.prepare(2, named=[1, 2, 3])     # writes its configuration
    cluster.spawn(2)
    cluster.ctl("add", 2, 3)

Each node has a cluster.nodes of its own. A node's ports are those of its place, 1 to 9, which is
its id unless prepare() is given another one.
"""

import json
import subprocess
import urllib.request

from tests.harness import timing
from tests.harness.cluster import Cluster, ClusterError

ADMIN_PORT_OFFSET = 30
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class DynamicCluster(Cluster):
    def __init__(self, n, binary, base_port, rosterctl, **more):
        super().__init__(n, binary, base_port, admin_base=base_port + ADMIN_PORT_OFFSET, **more)
        self.base_port, self.rosterctl = base_port, str(rosterctl)

    def _assign_ports(self, i, place):
        port = self.base_port + place
        self.ports[i] = port
        self.peer_ports[i] = port + 50
        self.admin_ports[i] = port + ADMIN_PORT_OFFSET

    def prepare(self, i, named, place=None, strict=True):
        """Writes the configuration of a new or old node. Its cluster.nodes has the ids `named`."""
        for j in {i, *named}:
            if j not in self.ports:
                self._assign_ports(j, place=j)
        if place:
            self._assign_ports(i, place)
        self.ids = sorted({*self.ids, i})
        self.settings["cluster.nodes"] = ",".join(
            f"{j}@127.0.0.1:{self.peer_ports[j]}" for j in named
        )
        self.settings["cluster.nodes.strict"] = str(strict).lower()
        self._configure(i)

    def begin(self, *args, timeout_s=20 * timing.TIMEOUT_FACTOR):
        """Starts `rosterctl cluster ARGS`, and returns the process."""
        nodes = ",".join(f"127.0.0.1:{self.admin_ports[i]}" for i in self.alive())
        return subprocess.Popen(
            [
                self.rosterctl,
                "-b",
                nodes,
                "--timeout",
                f"{int(timeout_s)}s",
                "cluster",
                *map(str, args),
            ],
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        )

    def ctl(self, *args, status=0, **more):
        """Runs `rosterctl cluster ARGS`, which must exit with [status]. Returns (stdout,
        stderr)."""
        process = self.begin(*args, **more)
        out, problems = process.communicate()
        if process.returncode != status:
            raise ClusterError(f"{args}: {process.returncode} {problems}\n{self.tails()}")
        return out, problems

    def view(self, i):
        """What node i says at /node, or None."""
        try:
            with OPENER.open(f"http://127.0.0.1:{self.admin_ports[i]}/node", timeout=5) as response:
                return json.load(response)
        except OSError:
            return None

    def wait_reachable(self, ids, timeout_s=20.0):
        """Waits until these nodes respond, and know a leader."""

        def knows_leader(i):
            view = self.view(i)
            return view and view.get("leader_id")

        self.wait_until(lambda: all(map(knows_leader, ids)), timeout_s, "a node knows no leader")

    def wait_voters(self, ids, timeout_s=20.0):
        """Waits until each of these nodes knows a leader, and sees exactly them vote."""

        def agrees(view):
            if not view or not view["leader_id"]:
                return False
            has_these_nodes = [node["id"] for node in view["nodes"]] == sorted(ids)
            all_vote = all(node["up"] and node["may_vote"] for node in view["nodes"])
            return has_these_nodes and all_vote

        self.wait_until(
            lambda: all(agrees(self.view(i)) for i in ids),
            timeout_s,
            f"the nodes {ids} do not all vote",
        )
