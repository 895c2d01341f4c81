"""Reads the `status` lines that nodes write to their logs on SIGUSR1."""

from tests.harness import base
from tests.harness.cluster import ClusterError
from tests.harness.timing import wait_until


def ask(cluster, i, timeout_s=10.0):
    """The status line of node i as a dict, with 'role'. Numbers are ints."""
    fields = base.status(cluster, i, timeout_s)
    return {name: int(text) if text.isdigit() else text for name, text in fields.items()}


def wait_equal(cluster, timeout_s=60.0):
    """Waits until all running nodes have applied the same batch. Their states must then be equal.
    Returns the common index."""
    reported = wait_until(
        lambda: {i: ask(cluster, i) for i in cluster.alive()},
        timeout_s,
        lambda: f"nodes do not reach the same index\n{cluster.tails()}",
        accept=lambda statuses: len({status["index"] for status in statuses.values()}) == 1,
        interval_s=0.1,
        error=ClusterError,
    )
    if len({status["state_hash"] for status in reported.values()}) != 1:
        raise ClusterError(f"states differ at one index: {reported}")
    return next(iter(reported.values()))["index"]
