"""Behind HAProxy, losing a node stops no client, whether Roster recognizes its library or not.

HAProxy has the configuration of docs/operations/sizing.md. The applications are those of
node_loss.py, and three more that get stuck there: see its run with `--clients clickhouse`.
"""

import math
import socket

from tests.harness import proxies
from tests.integration.gateway import advice, matrix, readers
from tests.integration.gateway.testbed import FREE_PORTS

HOST = "127.0.78.1"
NEEDS_ROSTER = True
SINCE_RELEASE = "4.0"
KAFKA = matrix.KAFKA
SETTINGS = matrix.SETTINGS | {"gateway.shared.host": HOST, "gateway.max.connections.per.ip": 10_000}
CLIENTS = [*matrix.CLIENTS, "clickhouse", "renamed", "confluent-kafka-1.7"]
NODES = 1, 2, 3
FAULTS = [
    *(("stop", node) for node in NODES),
    *(("kill", node) for node in NODES),
    ("cut", 1),  # node 1 cannot reach broker 1
    ("broker", 2),  # broker 2 is killed
    ("alone", 3),  # the other nodes are killed, so that node 3 has no majority
]
FREEZES = [("freeze", node) for node in NODES]
ABSENT_S = 5  # longer than HAProxy needs to eject a node


def install(options):
    return readers.install(options.clients or CLIENTS)


def start_haproxy(testbed):
    """Also restarts the nodes, because HAProxy's ports were not known at their start."""
    nodes, first_port = testbed.roster, testbed.mark + FREE_PORTS
    nodes.reconfigure({"gateway.advertised.port": first_port})
    for i in nodes.ids:
        nodes.kill(i)
    nodes.start()
    command = proxies.gateway_haproxy(testbed.directory, HOST, first_port, nodes)
    testbed.spawn("haproxy", command, start_new_session=True)  # like the nodes: see Nodes
    testbed.until(lambda: socket.create_connection((HOST, first_port)), "HAProxy listens").close()


def limit_s_of(_, fault):
    return matrix.RESUME_S if fault in ("stop", "kill") else math.inf


def play(testbed, login_of=lambda _: {}):
    """login_of(client) gives its arguments for TLS and SASL."""
    clients = install(testbed.options)
    start_haproxy(testbed)

    def measure(name, faults, timeouts_of):
        def arguments_of(client):
            return (
                advice.arguments(advice.LOAD_BALANCER, client)
                | timeouts_of(client)
                | login_of(client)
            )

        return matrix.Matrix(testbed, name, clients, arguments_of, ABSENT_S).measure(faults)

    outcomes = measure("defaults", FAULTS, matrix.default_arguments)
    outcomes |= measure("advised", FREEZES, matrix.advised_arguments)
    matrix.check(testbed, outcomes, limit_s_of)
