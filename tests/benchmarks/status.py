"""Reads the `status` lines that nodes write to their logs on SIGUSR1."""

import re
import time

from tests.harness import timing
from tests.harness.cluster import ClusterError


def ask(cluster, i, timeout_s=10.0):
    """The status line of node i as a dict, with 'role'. Numbers are ints."""
    log = cluster.log(i)
    start = log.stat().st_size
    cluster.query_status(i)
    deadline = time.monotonic() + timeout_s * timing.TIMEOUT_FACTOR
    while time.monotonic() < deadline:
        with open(log, "rb") as file:
            file.seek(start)
            text = file.read().decode(errors="replace")
        for line in text.splitlines():
            if " status role=" in line and line.endswith(tuple("0123456789")) and "\n" in text:
                fields = dict(re.findall(r"(\w+)=(\S+)", line))
                return {k: int(v) if v.isdigit() else v for k, v in fields.items()}
        time.sleep(0.02)
    raise ClusterError(f"node {i} logs no status line\n" + cluster.tails())


def wait_equal(cluster, timeout_s=60.0):
    """Waits until all running nodes have applied the same batch. Their states must then be equal.
    Returns the common index."""
    deadline = time.monotonic() + timeout_s * timing.TIMEOUT_FACTOR
    while True:
        reported = {i: ask(cluster, i) for i in cluster.alive()}
        if len({s["index"] for s in reported.values()}) == 1:
            if len({s["state_hash"] for s in reported.values()}) != 1:
                raise ClusterError(f"states differ at one index: {reported}")
            return next(iter(reported.values()))["index"]
        if time.monotonic() > deadline:
            raise ClusterError(f"nodes do not reach the same index: {reported}\n" + cluster.tails())
        time.sleep(0.1)
