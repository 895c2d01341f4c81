"""A Kafka client at an HTTP port."""

import socket
import struct

from tests.harness import timing, worker_api

API_VERSIONS = struct.pack(">ihhih", 10, 18, 0, 1, -1)


class WrongPort(worker_api.Case):
    def test_it_gets_no_response_and_the_log_names_the_right_port(self):
        cluster = self.begin()
        for name, ports in ("admin", cluster.admin_ports), ("workers", cluster.workers_ports):
            with socket.create_connection(("127.0.0.1", ports[1]), timing.RESPONSE_S) as client:
                client.sendall(API_VERSIONS)
                self.assertEqual(client.recv(4), b"")
            self.wait_log(cluster, 1, f"kafka_unexpected listener={name} client=127.0.0.1 ")
        self.wait_log(cluster, 1, f"Kafka clients go to port {cluster.ports[1]}", 2)
