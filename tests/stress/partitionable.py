"""A cluster whose nodes live in network namespaces of their own. So a node can be cut off from its
peers while its clients still reach it.

Each node has two links, one to the clients' bridge, where this process is as well, and one to
the peers' bridge. Isolating a node disables the latter. The kernel then behaves as with a broken
switch: packets vanish, and connections stay. The calling process needs root, and a network
namespace of its own.
"""

import os
import subprocess

from tests.harness.cluster import Cluster
from tests.harness.wire import Connection

CLIENT_PORT = 9092
PEER_PORT = 9093


def ip(*words):
    subprocess.run(["ip", *map(str, words)], check=True)


class PartitionableCluster(Cluster):
    def __init__(self, n, binary, **more):
        self.holders = {}  # processes that keep the nodes' namespaces alive
        where = {i: (self.client_address(i), CLIENT_PORT) for i in range(1, n + 1)}
        super().__init__(n, binary, base_port=0, advertised=where, **more)
        self.ports = {i: CLIENT_PORT for i in self.ids}
        ip("link", "set", "lo", "up")
        for bridge in ("clients", "peers"):
            ip("link", "add", bridge, "type", "bridge")
            ip("link", "set", bridge, "up")
        ip("address", "add", "10.99.1.254/24", "dev", "clients")
        for i in self.ids:
            self._add_node(i)

    @staticmethod
    def client_address(i):
        return f"10.99.1.{i}"

    @staticmethod
    def peer_address(i):
        return f"10.99.2.{i}"

    def _add_node(self, i):
        holder = subprocess.Popen(["unshare", "-n", "sleep", "infinity"])
        self.holders[i] = holder
        self.wait_until(lambda: self._has_namespace(holder.pid), 5, "no network namespace")
        self._in(i, "ip", "link", "set", "lo", "up")
        for bridge, address in (
            ("clients", self.client_address(i)),
            ("peers", self.peer_address(i)),
        ):
            link = f"{bridge}{i}"
            ip("link", "add", link, "type", "veth", "peer", "name", bridge, "netns", holder.pid)
            ip("link", "set", link, "master", bridge, "up")
            self._in(i, "ip", "address", "add", f"{address}/24", "dev", bridge)
            self._in(i, "ip", "link", "set", bridge, "up")

    @staticmethod
    def _has_namespace(pid):
        return os.readlink(f"/proc/{pid}/ns/net") != os.readlink("/proc/self/ns/net")

    def _prefix(self, i):
        return ["nsenter", "-t", str(self.holders[i].pid), "-n"]

    def _in(self, i, *words):
        subprocess.run([*self._prefix(i), *words], check=True)

    def settings_of(self, i):
        return {
            **self.settings,
            "cluster.nodes": ",".join(f"{j}@{self.peer_address(j)}:{PEER_PORT}" for j in self.ids),
            "peer.listen": self.peer_address(i),
            "listeners": f"PLAINTEXT://{self.client_address(i)}:{CLIENT_PORT}",
        }

    def command(self, i):
        return [*self._prefix(i), *super().command(i)]

    def connect(self, i, timeout_s=5.0):
        return Connection(self.client_address(i), CLIENT_PORT, timeout_s)

    def isolate(self, i):
        ip("link", "set", f"peers{i}", "down")

    def heal(self, i):
        ip("link", "set", f"peers{i}", "up")

    def stop(self):
        codes = super().stop()
        for holder in self.holders.values():
            holder.kill()
            holder.wait()
        return codes
