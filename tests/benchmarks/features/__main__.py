"""Times each feature through each interface, at a usual size and at ten times that.

    deploy/python -m tests.benchmarks.features [--scale X] [--by COLUMN] [--list] [PATTERN]

PATTERN is a regular expression that selects cases by their names, such as 'shards: rosterctl'.
cases.py has the states and the cases. One node holds each state, so replication is not included.

A row has the costs at the larger size, and by what factor they have grown. A factor above 15 is
bold. The client is rosterctl or a library with its child processes; this program's own requests
cost only wall time. The node's memory is the rise during the case, and its CPU time includes what
it does in the background meanwhile. Each case runs once, so repeat one before you trust it.

The exit status is 1 if an operation fails or returns the wrong amount. No time is judged.
"""

# ruff: noqa: E402
import argparse
import contextlib
import dataclasses
import math
import os
import re
import signal
import sys
from collections.abc import Callable, Iterator

from tests.benchmarks.generator import default_build, need

# The harness reads this when it is imported, and has another default.
os.environ["ROSTER_BUILD"] = str(default_build())

from tests.benchmarks.features.cases import STATES
from tests.benchmarks.features.measure import Case, Cost, State, measure
from tests.benchmarks.features.sites import CaseError
from tests.harness import machine

FACTOR = 10
STEEP = 15
UNIT = 5  # sizes are multiples of it, so that this many workers can share the shards evenly
NOISE_S = 0.002  # a smaller time counts as this much in a factor
MIB = 1 << 20


@dataclasses.dataclass(frozen=True)
class Row:
    name: str
    size: int
    usual: Cost
    large: Cost

    def growth(self, of: Callable[[Cost], float]) -> float:
        return max(of(self.large), NOISE_S) / max(of(self.usual), NOISE_S)


ORDERS: dict[str, Callable[[Row], float]] = {
    "cpu": lambda row: row.large.cpu_s,
    "wall": lambda row: row.large.wall_s,
    "memory": lambda row: row.large.node_bytes + row.large.client_bytes,
    "growth": lambda row: row.growth(lambda cost: cost.cpu_s),
}


def name_of(state: State, case: Case) -> str:
    return f"{state.name}: {case.step.name}"


def measure_all(state: State, cases: list[Case], size: int) -> list[Cost | None]:
    """A case that fails has no cost."""
    print(f"{size:,} {state.name}", file=sys.stderr)
    costs: list[Cost | None] = []
    with contextlib.ExitStack() as stack:
        site = state.start(stack, size, state.settings)
        for step in state.fill:
            step.run(site)
        for case in cases:
            try:
                cost = measure(site, case)
                print(f"{cost.wall_s:8.3f} s  {case.step.name}", file=sys.stderr)
                costs.append(cost)
            except CaseError as failure:
                print(f"FAILED {name_of(state, case)}\n  {failure}", file=sys.stderr)
                costs.append(None)
    return costs


def rows_of(state: State, cases: list[Case], scale: float) -> Iterator[Row]:
    size = UNIT * math.ceil(scale * state.usual_size / UNIT)
    try:
        with state.tools():
            usual_costs = measure_all(state, cases, size)
            large_costs = measure_all(state, cases, FACTOR * size)
    except CaseError as failure:
        print(f"FAILED to fill {state.name}\n  {failure}", file=sys.stderr)
        return
    for case, usual, large in zip(cases, usual_costs, large_costs, strict=True):
        if usual is not None and large is not None:
            yield Row(name_of(state, case), FACTOR * size, usual, large)


def print_table(rows: list[Row]) -> None:
    print(
        "| node CPU, ms | client CPU, ms | growth | wall, ms | growth | node, MiB | client, MiB"
        " | size | case |\n|--:|--:|--:|--:|--:|--:|--:|--:|---|"
    )
    for row in rows:
        cost = row.large
        cpu_growth, wall_growth = (
            f"**{factor:.0f}**" if factor > STEEP else f"{factor:.1f}"
            for factor in (row.growth(lambda c: c.cpu_s), row.growth(lambda c: c.wall_s))
        )
        print(
            f"| {1000 * cost.node_cpu_s:6.0f} | {1000 * cost.client_cpu_s:6.0f} | {cpu_growth:>7}"
            f" | {1000 * cost.wall_s:6.0f} | {wall_growth:>7} | {cost.node_bytes / MIB:4.0f}"
            f" | {cost.client_bytes / MIB:4.0f} | {row.size:6} | {row.name} |"
        )


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("pattern", nargs="?", default="", type=re.compile)
    parser.add_argument("--scale", type=float, default=1, help="multiplies all sizes")
    parser.add_argument("--by", choices=ORDERS, default="cpu", help="what puts a case first")
    parser.add_argument("--list", action="store_true", help="only prints the names of the cases")
    arguments = parser.parse_args()
    selected = [
        (state, [case for case in state.cases if arguments.pattern.search(name_of(state, case))])
        for state in STATES
    ]
    names = [name_of(state, case) for state, cases in selected for case in cases]
    if not names:
        parser.error("no case matches; --list shows them")
    if arguments.list:
        print("\n".join(names))
        return 0

    need("time")
    machine.raise_open_files()
    machine.bypass_proxy()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the nodes are stopped
    rows: list[Row] = []
    try:
        for state, cases in selected:
            if cases:
                rows += rows_of(state, cases, arguments.scale)
    finally:  # an interrupted run keeps the results of the states that it has finished
        print_table(sorted(rows, key=ORDERS[arguments.by], reverse=True))
    return int(len(rows) < len(names))


if __name__ == "__main__":
    sys.exit(main())
