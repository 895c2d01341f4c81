"""The network of a lab: a namespace for each name, connected by chaosnet.

The names are n1 to n9 (nodes), k1 to k9 (brokers), c1 and so on (clients), and "lab", which is this
process itself. Rules apply to "lab" only if they name it. Each has an address in 10.77.0.0/24 and
an entry in /etc/hosts.
"""

import contextlib
import ctypes
import functools
import os
import pathlib
import socket
import subprocess
import threading

from jepsen.lab import control

SELF = "lab"
NETWORK = "10.77.0"
FIRST_HOSTS = {"n": 0, "k": 50, "c": 100}
CLONE_NEWNET = 0x40000000
HARMLESS = frozenset({"reorder", "reorder_us", "duplicate"})
DELAY_US_MAX = 40_000  # delay in one direction that an election timeout does not notice


def address(name):
    if name == SELF:
        return f"{NETWORK}.254"
    kind = name[0]
    number = int(name[1:])
    return f"{NETWORK}.{FIRST_HOSTS[kind] + number}"


def is_harmless(rule):
    """Whether a cluster must work over a link with this rule."""
    delay_us = rule.get("delay_us", 0) + rule.get("jitter_us", 0)
    others = {key for key, value in rule.items() if value} - {"delay_us", "jitter_us"}
    return others <= HARMLESS and delay_us <= DELAY_US_MAX


def ip(*words, name=None, text=None):
    """Runs `ip` in the namespace [name], with [text] as its input."""
    inside = [] if name is None else ["nsenter", f"--net=/run/netns/{name}"]
    subprocess.run([*inside, "ip", *map(str, words)], check=True, input=text, text=True)


@functools.cache
def can_reset():
    """Whether `ss -K` kills connections. On a kernel that cannot, it succeeds and does nothing."""
    with (
        socket.create_server(("127.0.0.1", 0)) as server,
        socket.create_connection(server.getsockname()) as client,
    ):
        port = server.getsockname()[1]
        subprocess.run(["ss", "-K", "-t", f"dport = :{port}"], capture_output=True, check=False)
        return client.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) != 0


class Net:
    def __init__(self, binary, names, socket_path, hosts, seed):
        """[hosts]: a file for the content of /etc/hosts, which all processes of the sandbox see."""
        self.names = [*names, SELF]
        self.socket = pathlib.Path(socket_path)
        self.rules = {}  # (from, to) -> {key: number}
        self.lock = threading.Lock()
        self._original = os.open("/proc/self/ns/net", os.O_RDONLY)
        self.process = subprocess.Popen(
            [str(binary), str(self.socket), str(seed), *self.names],
            stdout=subprocess.PIPE,
            text=True,
        )
        if self.process.stdout.readline() != "ready\n":
            raise RuntimeError("chaosnet does not start")
        for name in self.names:
            self._connect(name)
        self._write_hosts(pathlib.Path(hosts))

    def _connect(self, name):
        """Moves the switch's device into a new namespace, and gives it its address."""
        inside = None if name == SELF else name
        if inside:
            ip("netns", "add", name)
            ip("link", "set", name, "netns", name)
        # All machines know all addresses forever, so that a partition only stops packets.
        neighbours = "".join(
            f"neighbour replace {address(other)} lladdr 02:00:00:00:00:{number:02x} dev {name} "
            "nud permanent\n"
            for number, other in enumerate(self.names, 1)
            if other != name
        )
        ip(
            "-batch",
            "-",
            name=inside,
            text=(
                f"link set lo up\nlink set {name} addrgenmode none\n"
                f"address add {address(name)}/24 dev {name}\nlink set {name} up\n{neighbours}"
            ),
        )

    def _write_hosts(self, path):
        lines = ["127.0.0.1 localhost", *(f"{address(name)} {name}" for name in self.names)]
        path.write_text("\n".join(lines) + "\n", encoding="utf-8")
        subprocess.run(["mount", "--bind", str(path), "/etc/hosts"], check=True)

    @staticmethod
    def inside(name):
        """The words before a command that run it in the namespace, without another process in
        between."""
        return [] if name == SELF else ["nsenter", f"--net=/run/netns/{name}"]

    @contextlib.contextmanager
    def entered(self, name):
        """New sockets of this thread belong to [name]."""
        libc = ctypes.CDLL(None, use_errno=True)
        target = os.open(f"/run/netns/{name}", os.O_RDONLY)
        try:
            if libc.setns(target, CLONE_NEWNET) != 0:
                raise OSError(ctypes.get_errno(), "setns")
            try:
                yield
            finally:
                if libc.setns(self._original, CLONE_NEWNET) != 0:
                    raise OSError(ctypes.get_errno(), "setns back")
        finally:
            os.close(target)

    # Rules

    def set(self, sources, targets, **rule):
        """Adds to the rules of each direction (keys: link.h)."""
        words = " ".join(f"{key}={int(value)}" for key, value in rule.items())
        with self.lock:
            control.ask(self.socket, f"set {','.join(sources)} {','.join(targets)} {words}")
            for source in sources:
                for target in targets:
                    if source != target:
                        self.rules.setdefault((source, target), {}).update(rule)

    def both(self, some, others, **rule):
        """Like set(), in both directions."""
        self.set(some, others, **rule)
        self.set(others, some, **rule)

    def clear(self):
        """Removes the rules. Packets that were held or delayed arrive now."""
        with self.lock:
            control.ask(self.socket, "clear * *")
            self.rules.clear()

    def counters(self):
        """Returns {(from, to): {counter: number}}."""
        lines = control.ask(self.socket, "stat * *").splitlines()
        counters = {}
        for line in lines:
            if "=" in line:  # without any traffic, the response is only "ok"
                source, target, *_ = line.split()
                counters[source, target] = control.numbers(line)
        return counters

    def is_clear(self, a, b):
        """Whether nothing is lost, held or slowed down between two names, in either direction."""
        with self.lock:
            return all(is_harmless(self.rules.get(pair, {})) for pair in ((a, b), (b, a)))

    def reset_connections(self, name, peer=None):
        """Kills every TCP connection of [name], or only those with [peer]. The other side gets an
        RST. Returns the number of connections."""
        peers = f"{NETWORK}.0/24" if peer is None else address(peer)
        done = subprocess.run(
            [*self.inside(name), "ss", "-K", "-H", "-t", "-n", "dst", peers],
            capture_output=True,
            text=True,
            check=True,
        )
        return len(done.stdout.splitlines())

    def close(self):
        self.process.kill()
        self.process.wait()
        self.process.stdout.close()
        subprocess.run(["umount", "/etc/hosts"], check=False)
