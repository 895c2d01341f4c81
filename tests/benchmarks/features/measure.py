"""What a case is, and how it is measured."""

import contextlib
import dataclasses
import itertools
import pathlib
import re
import resource
import time
from collections.abc import Callable, Sequence

from tests.benchmarks.features.sites import CaseError, Settings, Site, start_node
from tests.benchmarks.features.steps import Step
from tests.benchmarks.generator import cpu_s
from tests.harness import memory

NUMBERS = itertools.count()


@dataclasses.dataclass(frozen=True)
class Amount:
    """How often the pattern must be in the output of the measured step, or else of [reader]."""

    pattern: str
    count: Callable[[int], int]  # of the size
    reader: Step | None


def each(pattern: str, reader: Step | None = None, most: int | None = None) -> Amount:
    return Amount(pattern, lambda n: min(n, most or n), reader)


def once(pattern: str, reader: Step | None = None) -> Amount:
    return Amount(pattern, lambda _: 1, reader)


def never(pattern: str, reader: Step | None = None) -> Amount:
    return Amount(pattern, lambda _: 0, reader)


@dataclasses.dataclass(frozen=True)
class Case:
    """Only [step] is measured. [after] undoes what would disturb the state's other cases."""

    step: Step
    amount: Amount
    before: Sequence[Step] = ()
    after: Sequence[Step] = ()


@dataclasses.dataclass(frozen=True)
class State:
    """Its cases share one node for each size. [tools] installs what they need."""

    name: str
    usual_size: int
    fill: Sequence[Step]
    cases: Sequence[Case]
    settings: Settings = dataclasses.field(default_factory=dict)
    start: Callable[[contextlib.ExitStack, int, Settings], Site] = start_node
    tools: Callable[[], contextlib.AbstractContextManager[object]] = contextlib.nullcontext


@dataclasses.dataclass(frozen=True)
class Cost:
    node_cpu_s: float
    client_cpu_s: float
    wall_s: float
    node_bytes: int  # by how much its memory rose
    client_bytes: int

    @property
    def cpu_s(self) -> float:
        return self.node_cpu_s + self.client_cpu_s


def children_cpu_s() -> float:
    """That of the programs that have ended, with their descendants."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def run_measured(site: Site, step: Step) -> tuple[str, Cost]:
    node = site.cluster.pid(1)
    pathlib.Path(f"/proc/{node}/clear_refs").write_text("5")  # resets the peak
    site.client_bytes = 0
    node_bytes = memory.peak_bytes(node)
    node_s, client_s, began = cpu_s(node), children_cpu_s(), time.monotonic()
    output = step.run(site)
    return output, Cost(
        node_cpu_s=cpu_s(node) - node_s,
        client_cpu_s=children_cpu_s() - client_s,
        wall_s=time.monotonic() - began,
        node_bytes=memory.peak_bytes(node) - node_bytes,
        client_bytes=site.client_bytes,
    )


def check(site: Site, amount: Amount, output: str) -> None:
    if amount.reader is not None:
        output = amount.reader.run(site)
    pattern, wanted = site.expand(amount.pattern), amount.count(site.n)
    found = len(re.findall(pattern, output, re.MULTILINE))
    if found != wanted:
        raise CaseError(f"{found} times {pattern} instead of {wanted}, in: {output[:600]}")


def measure(shared: Site, case: Case) -> Cost:
    with contextlib.ExitStack() as stack:
        site = dataclasses.replace(shared, stack=stack, new=f"new{next(NUMBERS)}")
        for step in case.before:
            step.run(site)
        for step in reversed(case.after):
            stack.callback(step.run, site)
        output, cost = run_measured(site, case.step)
        check(site, case.amount, output)
        return cost
