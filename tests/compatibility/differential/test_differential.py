"""Sends the same random group calls to a real Kafka and to Roster, and compares the answers.

It fails on each difference for which reference/protocol.md gives no reason, and prints the shortest
sequence that shows it. `--seed N --count 1` repeats one sequence. It needs Go, and installs Java,
Maven and Kafka.
"""

import argparse
import contextlib
import pathlib
import subprocess
import sys

from tests.compatibility.clients import clients
from tests.harness import brokers
from tests.harness.cluster import Cluster

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[2]


CACHE = ROOT / ".cache/differ"
ROSTER_PORTS, KAFKA_PORTS, UPSTREAM_PORTS = 29700, 29790, 29780

# No answer may depend on the time.
BOTH = {
    "group.initial.rebalance.delay.ms": 0,
    "group.consumer.assignment.interval.ms": 0,
    "group.consumer.session.timeout.ms": 600000,
    "group.consumer.max.session.timeout.ms": 600000,
    "offsets.retention.check.interval.ms": 86400000,
}
ROSTER = {**BOTH, "group.max.rebalances.per.minute": 0}
KAFKA = {
    **BOTH,
    "group.consumer.assignor.offload.enable": "false",
    # With one of each, no call overtakes another.
    "offsets.topic.num.partitions": 1,
    "num.network.threads": 1,
    "num.io.threads": 1,
    "group.coordinator.threads": 1,
}


def install():
    clients.install_tools([clients.Client("tests/compatibility/differential", [], [], ["go"])])
    brokers.install()
    subprocess.run(["go", "build", "-o", CACHE / "differ", "."], cwd=HERE, check=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", help="the rosterd to compare; without it, deploy/build's")
    parser.add_argument("--seed", type=int, default=1, help="of the first sequence")
    parser.add_argument("--count", type=int, default=10000, help="of sequences")
    parser.add_argument(
        "--gateway",
        action="store_true",
        help="Roster stands in front of a second Kafka, which has the topics",
    )
    options = parser.parse_args()
    try:
        install()
    except clients.InstallError as error:
        sys.exit(str(error))
    binary = options.binary or subprocess.check_output([ROOT / "deploy/build"], text=True).strip()
    with contextlib.ExitStack() as stack:
        kafka, settings = stack.enter_context(brokers.Kafka(1, KAFKA_PORTS, settings=KAFKA)), ROSTER
        if options.gateway:
            upstream = stack.enter_context(brokers.Kafka(1, UPSTREAM_PORTS))
            settings = {
                **ROSTER,
                "gateway.bootstrap.servers": upstream.bootstrap(),
                "gateway.ports": f"{ROSTER_PORTS + 10}-{ROSTER_PORTS + 19}",
            }
        cluster = stack.enter_context(Cluster(1, binary, ROSTER_PORTS, settings=settings))
        status = subprocess.call(
            [
                CACHE / "differ",
                f"-kafka={kafka.bootstrap()}",
                f"-roster={cluster.bootstrap()}",
                f"-reasons={ROOT}/docs/reference/protocol.md",
                f"-seed={options.seed}",
                f"-count={options.count}",
                f"-gateway={options.gateway}",
            ]
        )
        if not cluster.alive():
            sys.exit(cluster.tails())
        return status


if __name__ == "__main__":
    sys.exit(main())
