"""Clients, a node and a broker in network namespaces of their own, joined by two cables:

    clients ------ node ------ broker

    with cables.Network() as network:
        network.limit(2.5)                   # Gbit/s, of each cable in each direction
        with cables.inside(network.broker):  # sockets and processes that begin here stay there
            ...

The node's kernel forwards what clients send to the broker itself, so direct connections use the
same cables. A cable carries packets of up to 64 KiB, as between network cards that cut and join
them. It has one queue, loses nothing, and has no length. Nothing outside the new namespaces
changes, and they disappear with their last process. Needs root.
"""

import contextlib
import ctypes
import os
import subprocess

CLIENTS, NODE, NODE_BEHIND, BROKER = "10.98.1.2", "10.98.1.1", "10.98.2.1", "10.98.2.2"
CLONE_NEWNET = 0x40000000
OWN = "/proc/thread-self/ns/net"
LIBC = ctypes.CDLL(None, use_errno=True)


def require(result):
    if result != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


def run(command):
    subprocess.run(command.split(), check=True)


@contextlib.contextmanager
def inside(namespace):
    """[namespace] is a path that any process can open. With None the thread stays where it is."""
    if namespace is None:
        yield
        return
    with open(OWN, "rb") as home, open(namespace, "rb") as there:
        require(LIBC.setns(there.fileno(), CLONE_NEWNET))
        try:
            yield
        finally:
            require(LIBC.setns(home.fileno(), CLONE_NEWNET))


class Loopback(contextlib.ExitStack):
    """All are on one machine. To choose TCP's [congestion] control, they get a namespace."""

    node_host, broker_host = "127.0.0.1", None  # the broker chooses

    def __init__(self, congestion=None):
        super().__init__()
        self.congestion = f"congctl {congestion}" if congestion else ""
        self.clients = self.node = self.broker = self._namespace() if congestion else None

    def _namespace(self):
        with inside(OWN):
            require(LIBC.unshare(CLONE_NEWNET))
            held = self.enter_context(open(OWN, "rb"))
            run("ip link set lo up")
            for to in ("127.0.0.0/8", "127.0.0.1"):
                run(f"ip route replace local {to} dev lo table local {self.congestion}")
        return f"/proc/{os.getpid()}/fd/{held.fileno()}"


class Network(Loopback):
    node_host, broker_host = NODE, BROKER

    def __init__(self, congestion=None):
        super().__init__(congestion)
        self.clients, self.node, self.broker = (self._namespace() for _ in range(3))
        self.ends = []
        self._lay("front", NODE, self.clients, CLIENTS)
        self._lay("behind", NODE_BEHIND, self.broker, BROKER)
        with inside(self.node), open("/proc/sys/net/ipv4/ip_forward", "w") as forwards:
            forwards.write("1")

    def _lay(self, cable, near, namespace, far):
        with inside(self.node):
            run(f"ip link add {cable} type veth peer name {cable} netns {namespace}")
        for where, own, other in ((self.node, near, far), (namespace, far, near)):
            self.ends.append((where, cable))
            with inside(where):
                run(f"ip address add {own} dev {cable}")
                run(f"ip link set {cable} up")
                run(f"ip route add {other} dev {cable} {self.congestion}")
        with inside(namespace):
            run(f"ip route add default via {near} {self.congestion}")

    def limit(self, gbit_s):
        """A smaller burst would make the kernel cut each packet to pieces."""
        for where, cable in self.ends:
            with inside(where):
                run(f"tc qdisc replace dev {cable} root tbf rate {gbit_s}gbit burst 128k limit 16m")
