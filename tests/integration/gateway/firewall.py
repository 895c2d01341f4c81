"""Ensures that clients neither reach Kafka nor learn its address. All of this needs root.

A process is marked by its group id, so that a rule of the packet filter can name it.
"""

import contextlib
import ctypes
import json
import os
import socket
import struct
import subprocess
import threading
import zlib

ETH_P_IP, SO_ATTACH_FILTER, SO_RCVBUFFORCE, SOL_PACKET, PACKET_STATISTICS = 0x800, 26, 33, 263, 6


def is_possible(host):
    return os.geteuid() == 0 and host not in ("127.0.0.1", "localhost")


def marked(mark, command):
    return ["setpriv", f"--regid={mark}", "--clear-groups"] * (os.geteuid() == 0) + list(command)


class Rule:
    """A rule of the packet filter for what marked processes send."""

    def __init__(self, mark, rule, kind="filter"):
        self.table, self.kind = f"roster_gateway_{mark}_{zlib.crc32(rule.encode())}", kind
        self.rule = f"meta skgid {mark} {rule}"

    def __enter__(self):
        subprocess.run(
            ["nft", "-f", "-"],
            text=True,
            check=True,
            input=f"""
            add table ip {self.table}
            flush table ip {self.table}
            add chain ip {self.table} out {{ type {self.kind} hook output priority 0; }}
            add rule ip {self.table} out {self.rule}""",
        )
        return self

    def __exit__(self, *_):
        subprocess.run(["nft", "delete", "table", "ip", self.table], check=True)

    def count(self):
        listing = json.loads(
            subprocess.check_output(["nft", "-j", "list", "table", "ip", self.table])
        )
        return next(
            part["counter"]["packets"]
            for part in listing["nftables"][-1]["rule"]["expr"]
            if "counter" in part
        )


@contextlib.contextmanager
def hanging_up(mark, ports):
    """New connections of marked processes to these ports are taken and closed, as a load balancer
    does that has nobody behind it."""

    def hang_up():
        with contextlib.suppress(OSError):
            while True:
                listener.accept()[0].close()

    with socket.create_server(("127.0.0.1", 0), backlog=1000) as listener:
        threading.Thread(target=hang_up, daemon=True).start()
        with Rule(
            mark,
            f"tcp dport {{ {', '.join(map(str, ports))} }} tcp flags syn"
            f" redirect to :{listener.getsockname()[1]}",
            "nat",
        ):
            yield
        listener.shutdown(socket.SHUT_RDWR)


class Scan:
    """Searches all that is sent from some TCP ports on the loopback device for a text."""

    def __init__(self, ports, text):
        self.ports = ports
        self.text, self.found, self.bytes, self.missed = text.encode(), [], 0, 0
        self.socket = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, 0)
        self.socket.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 128 << 20)
        self._take_only(ports)
        self.socket.bind(("lo", ETH_P_IP))
        self.is_over, self.thread = False, threading.Thread(target=self._search, daemon=True)

    def _take_only(self, ports):
        program = [
            (0x30, 0, 0, 9),
            (0x15, 0, 5, socket.IPPROTO_TCP),  # the protocol
            (0xB1, 0, 0, 0),
            (0x48, 0, 0, 0),  # the source port, behind the IP header
            (0x35, 0, 2, min(ports)),
            (0x25, 1, 0, max(ports)),
            (0x06, 0, 0, 1 << 17),
            (0x06, 0, 0, 0),
        ]  # all of the packet, or nothing
        code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *row) for row in program))
        self.socket.setsockopt(
            socket.SOL_SOCKET,
            SO_ATTACH_FILTER,
            struct.pack("HP", len(program), ctypes.addressof(code)),
        )

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.is_over = True
        self.thread.join()
        _, self.missed = struct.unpack(
            "II", self.socket.getsockopt(SOL_PACKET, PACKET_STATISTICS, 8)
        )
        self.socket.close()

    def _search(self):
        ends = {}  # by connection, since the text may lie across two packets
        self.socket.settimeout(0.2)
        while True:
            if self.is_over:
                self.socket.setblocking(False)
            try:
                packet = self.socket.recv(1 << 17)
            except TimeoutError:
                continue
            except BlockingIOError:
                return
            segment = packet[4 * (packet[0] & 15) :]
            ports, payload = segment[:4], segment[4 * (segment[12] >> 4) :]
            if int.from_bytes(ports[:2], "big") not in self.ports:
                continue
            stream = ends.get(ports, b"") + payload
            if (at := stream.find(self.text)) >= 0:
                self.found.append(stream[max(at - 100, 0) : at + 100])
            ends[ports] = stream[1 - len(self.text) :]
            self.bytes += len(payload)
