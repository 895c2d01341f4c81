"""Losing one node stops no client.

Each library reads in a group of Kafka's and in one of Roster's, and writes in transactions, all at
the same time. Each node in turn is stopped, killed and frozen, for longer than a session. Every
application must resume before the node returns, except kafkajs and sarama from a freeze. For the
stops and kills, clients keep their default timeouts, unless the guide says that they cannot.

The scenario prints each application's longest pause, which includes the node's return. For
comparison it then freezes each broker under applications that have neither the gateway nor the
settings that its guide advises. With --direct, the brokers get all three faults.
"""

import itertools
import math

from tests.integration.gateway import applications, matrix, readers

KAFKA = matrix.KAFKA
SETTINGS = matrix.SETTINGS
ABSENT_S = applications.SESSION_S + 5


def install(options):
    return readers.install(options.clients or matrix.CLIENTS)


def measure(testbed, name, faults, arguments_of, is_direct=False):
    clients = install(testbed.options)
    run = matrix.Matrix(testbed, name, clients, arguments_of, ABSENT_S, is_direct)
    return run.measure(itertools.product(faults, run.servers.ids))


def freeze_limit_s(baseline, application):
    """The longest pause that a frozen broker has caused the same kind of application."""
    return max(
        outcome.pause_s
        for column in baseline.values()
        for other, outcome in column.items()
        if other.client is application.client and type(other) is type(application)
    )


def play(testbed):
    if testbed.options.direct:
        measure(testbed, "direct", matrix.SIGNALS, lambda _: {}, is_direct=True)
        return
    outcomes = measure(testbed, "defaults", ["stop", "kill"], matrix.default_arguments)
    outcomes |= measure(testbed, "advised", ["freeze"], matrix.advised_arguments)
    baseline = measure(testbed, "direct", ["freeze"], lambda _: {}, is_direct=True)

    def limit_s_of(application, fault):
        if fault != "freeze":
            return matrix.RESUME_S
        if not matrix.advised_arguments(application.client):
            return math.inf
        return freeze_limit_s(baseline, application)

    matrix.check(testbed, outcomes, limit_s_of)
