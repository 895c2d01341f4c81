"""Clients, a node and a broker in network namespaces of their own, joined by two cables:

    clients ------ node ------ broker

    with namespaces.Network() as network:
        network.limit(2.5, "one queue")      # Gbit/s, of each cable in each direction
        with namespaces.inside(network.broker):  # sockets and processes that begin here stay there
            ...

The node's kernel forwards what clients send to the broker itself, so direct connections use the
same cables. A cable carries packets of up to 64 KiB, as between network cards that cut and join
them. It loses nothing, and has no length. After a pause two such packets pass in no time, so TCP
takes it for faster than it is. Nothing outside the new namespaces changes, and they disappear with
their last process. Needs root. In front of each end, packets wait in one of these:

    one queue             as at a plain switch
    queues by priority    pfifo_fast, the default of a kernel that was not given another one. An
                          urgent packet does not even wait for the one that a real wire would carry.
    queues by connection  They take turns. This stands in for fq_codel, which Debian has by default
                          and some kernels lack. fq_codel would also let a quiet one go first.
"""

import contextlib
import ctypes
import os
import subprocess

CLIENTS, NODE, NODE_BEHIND, BROKER = "10.98.1.2", "10.98.1.1", "10.98.2.1", "10.98.2.2"
CLONE_NEWNET = 0x40000000
OWN = "/proc/thread-self/ns/net"
QUEUES = {
    "one queue": [],
    "queues by priority": ["qdisc add {} parent 1:1 pfifo_fast"],
    "queues by connection": [
        "qdisc add {} parent 1:1 handle 2: htb",
        "filter add {} parent 2: prio 1 handle 3: protocol ip u32 divisor 256",
        # The low byte of the client's port, which is the one that is above 32,767.
        *(
            f"filter add {{}} parent 2: prio 1 protocol ip u32 ht 800: match u32 {bit} {bit} at 20 "
            f"hashkey mask {hex(0xFF << shift)} at 20 link 3:"
            for shift, bit in ((0, "0x8000"), (16, "0x80000000"))
        ),
        *(
            line
            for i in range(256)
            for line in (
                f"class add {{}} parent 2: classid 2:{i + 1:x} htb rate 100gbit burst 1m cburst 1m "
                "quantum 1514",
                f"filter add {{}} parent 2: prio 1 protocol ip u32 ht 3:{i:x}: match u32 0 0 "
                f"classid 2:{i + 1:x}",
            )
        ),
    ],
}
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

    def limit(self, gbit_s, queues="one queue"):
        """A smaller burst would make the kernel cut each packet to pieces."""
        lines = [
            "qdisc replace {} root handle 9: pfifo",  # the former queues go
            f"qdisc replace {{}} root handle 1: tbf rate {gbit_s}gbit burst 128k limit 16m",
            *QUEUES[queues],
        ]
        for where, cable in self.ends:
            with inside(where):
                subprocess.run(
                    ["tc", "-batch", "-"],
                    check=True,
                    text=True,
                    input="".join(line.format(f"dev {cable}") + "\n" for line in lines),
                )
