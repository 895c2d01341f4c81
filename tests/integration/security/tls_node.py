"""Fixtures for the tests of TLS: a node with a listener SSL beside a plain one, and a client whose
bytes the test carries itself."""

import shutil
import socket
import ssl
import tempfile
import types

from tests.harness import certificates, timing
from tests.harness.groups import Client
from tests.harness.metrics import Metrics
from tests.harness import node

API_VERSIONS = node.request(18, 0, 7)


class ManualTls:
    """A client's side of TLS. Nothing leaves until the test sends what take() returns."""

    def __init__(self, port, context, source="127.0.0.1"):
        self.socket = socket.create_connection(("127.0.0.1", port), timing.RESPONSE_S, (source, 0))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.incoming, self.outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self.tls = context.wrap_bio(self.incoming, self.outgoing, server_hostname="localhost")

    def take(self):
        return self.outgoing.read()

    def hello(self):
        try:
            self.tls.do_handshake()
        except ssl.SSLWantReadError:
            pass
        return self.take()

    def until(self, call):
        while True:
            try:
                return call()
            except ssl.SSLWantReadError:
                if self.outgoing.pending:
                    self.socket.sendall(self.take())
                if data := self.socket.recv(65536):
                    self.incoming.write(data)
                else:
                    self.incoming.write_eof()

    def handshake(self):
        """With TLS 1.3, the client's last bytes of the handshake are still to be taken."""
        self.until(self.tls.do_handshake)
        return self

    def get(self, count):
        data = b""
        while len(data) < count:
            part = self.until(lambda: self.tls.read(count - len(data)))
            if not part:
                break
            data += part
        return data

    def response(self):
        """The next response, or b"" after close_notify."""
        return self.get(int.from_bytes(self.get(4), "big"))

    def is_served(self):
        self.tls.write(API_VERSIONS)
        try:
            return self.response()[:6] == b"\0\0\0\7\0\0"
        except ssl.SSLEOFError:  # closed without close_notify
            return False

    def is_closed(self):
        """Waits for the end of the connection."""
        try:
            while self.socket.recv(65536):
                pass
        except ConnectionError:
            pass
        return True


class TlsTest(node.NodeTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.keys = tempfile.mkdtemp(prefix="roster-keys-")
        cls.addClassCleanup(shutil.rmtree, cls.keys)
        cls.ca = certificates.Authority(cls.keys)
        cls.own = cls.ca.node()

    def make(self, **settings):
        self.node = super().make(
            **{
                "listeners": f"SSL://127.0.0.1:{self.port},PLAINTEXT://127.0.0.1:{self.port + 2}",
                "admin.listen": f"127.0.0.1:{self.port + 3}",
                "admin.security.protocol": "PLAINTEXT",
                "connections.max.unauthenticated.ms": 600000,
                **self.own.settings(),
                **settings,
            }
        )
        return self.node

    def client(self, context=None, port=None, **wrap):
        client = Client("127.0.0.1", port or self.port)
        client.socket = (context or self.ca.context()).wrap_socket(
            client.socket, server_hostname="localhost", **wrap
        )
        self.addCleanup(client.socket.close)
        return client

    def plain(self):
        client = Client("127.0.0.1", self.port + 2)
        self.addCleanup(client.socket.close)
        return client

    def manual(self, context=None, **source):
        self.context = getattr(self, "context", None) or self.ca.context()
        manual = ManualTls(self.port, context or self.context, **source)
        self.addCleanup(manual.socket.close)
        return manual

    def metric(self, name, **labels):
        return Metrics(types.SimpleNamespace(admin_ports=[self.port + 3]), 0)(name, **labels)

    def wait_metric(self, name, value, **labels):
        self.node.wait(lambda: self.metric(name, **labels) == value, f"{name} is not {value}")
