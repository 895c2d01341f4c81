"""A running node with a state of some size, on which cases are measured."""

import contextlib
import dataclasses
import pathlib
from typing import Any

from tests.benchmarks import workers
from tests.benchmarks.generator import Generator, Programs
from tests.harness import base, http_api, programs, timing, worker_api
from tests.harness.cluster import Cluster
from tests.harness.fake_kafka import FakeKafka, GatewayCluster

WAIT_S = 30 * timing.TIMEOUT_FACTOR
BATCH = 1000  # LIMIT_CHANGES
KAFKA_PORTS = 70  # how far the fake broker is from the node
Settings = dict[str, Any]
# A busy machine must not end a request or a leadership.
SETTINGS: Settings = {
    **workers.SETTINGS,
    **worker_api.ALONE,
    "admin.request.timeout.ms": 1000 * WAIT_S,
    "group.consumer.session.timeout.ms": worker_api.SESSION_MS,
    "group.consumer.max.session.timeout.ms": worker_api.SESSION_MS,
    "shutdown.linger.ms": 0,
}


class CaseError(Exception):
    """An operation has failed, or has returned the wrong amount."""


@dataclasses.dataclass
class Site:
    """[n] is the size. [stack] ends what has been started, at the end of the present case."""

    cluster: Cluster
    n: int
    stack: contextlib.ExitStack
    kafka: FakeKafka | None = None
    new: str = "new"  # a name that no earlier case has used
    client_bytes: int = 0  # the peak memory of the programs that the present case has run

    @property
    def admin(self) -> str:
        return f"127.0.0.1:{self.cluster.admin_ports[1]}"

    @property
    def file(self) -> pathlib.Path:
        return pathlib.Path(self.cluster.directory, self.new)

    def expand(self, text: str) -> str:
        """Fills in {n}, {last}, {new}, {file}, and {member}, which is a member of g0."""
        member = None
        if "{member}" in text:
            page = http_api.get(self.cluster, 1, "/v1/groups/g0?limit=1").json
            member = page["members"][0]["member_id"]
        return text.format(n=self.n, last=self.n - 1, new=self.new, file=self.file, member=member)

    def names(self, prefix: str) -> list[str]:
        return [f"{self.expand(prefix)}-{i}" for i in range(self.n)]

    def batches(self, prefix: str, size: int = BATCH) -> list[list[str]]:
        names = self.names(prefix)
        return [names[at : at + size] for at in range(0, self.n, size)]

    def wait(self, probe: Any, problem: str) -> None:
        timing.wait_until(probe, WAIT_S, problem, interval_s=0.1, factor=1, error=CaseError)

    def start_fleet(self) -> workers.Run:
        """Returns the workers of roster_load, none of which has joined yet."""
        session_ms = worker_api.SESSION_MS
        fleet = Generator(
            Programs(programs.BUILD), "fleet", self.cluster.workers(1), session_ms=session_ms
        )
        self.stack.enter_context(fleet)
        return workers.Run(self.cluster, fleet, self.n, 1, session_ms)


def reserve_ports(stack: contextlib.ExitStack) -> int:
    ports = base.Ports()
    stack.callback(ports.file.close)
    return int(ports.base)


def start_node(stack: contextlib.ExitStack, n: int, settings: Settings) -> Site:
    cluster = make_node(stack, settings)
    cluster.start()
    return Site(cluster, n, stack)


def make_node(stack: contextlib.ExitStack, settings: Settings) -> Cluster:
    port = reserve_ports(stack)
    cluster = Cluster(
        1,
        programs.ROSTERD,
        port,
        settings=SETTINGS | settings,
        admin_base=port + http_api.ADMIN_PORTS,
        workers_base=port + worker_api.WORKERS_PORTS,
    )
    stack.callback(cluster.stop)
    return cluster


def start_gateway(stack: contextlib.ExitStack, n: int, settings: Settings) -> Site:
    port = reserve_ports(stack)
    kafka = stack.enter_context(FakeKafka(1, port + KAFKA_PORTS))
    kafka.create_topic("jobs", 1)
    cluster = GatewayCluster(kafka, 1, programs.ROSTERD, port, SETTINGS | settings)
    return Site(stack.enter_context(cluster), n, stack, kafka)
