"""Measures Roster beside Kafka, etcd, Redis and PostgreSQL, and the capacity of one cluster.

It installs and builds what it needs, and leaves no service behind. It writes benchmarks.json,
plots, and pages with tables. It fails if a request fails or an acknowledged offset is not stored,
and never because something is slow. docs/reference/benchmarks.md describes the method.
"""

import argparse
import json
import os
import pathlib
import signal

from tests.benchmarks.compare import pages, report, tables
from tests.benchmarks.compare.measure import SYSTEMS, measure
from tests.benchmarks.compare.workloads import WORKLOADS
from tests.benchmarks.generator import ROOT

PARTS = [*SYSTEMS, "capacity"]
FULL = {
    "samples": 5,
    "seconds": 4,
    "handovers": 3,
    "warm_up": 180,
    "workers": 2000,
    "offsets": 500_000,
}
SHORT = {
    "samples": 1,
    "seconds": 0.5,
    "handovers": 1,
    "warm_up": 0,
    "workers": 100,
    "offsets": 10_000,
}


def parse():
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("--only", nargs="+", choices=PARTS, default=PARTS, metavar="PART", help=" ".join(PARTS))
    workloads = list(WORKLOADS)
    add(
        "--workloads",
        nargs="+",
        choices=workloads,
        default=workloads,
        metavar="NAME",
        help=" ".join(workloads),
    )
    add("--short", action="store_true", help="shows that it works; the figures mean little")
    add("--samples", type=int, help="of each figure: the number of rounds")
    add("--seconds", type=float, help="of the longest samples; the others take a part of it")
    add("--handovers", type=int, help="in each sample of them")
    add("--warm-up", type=float, help="seconds of load for Kafka's JVMs")
    add("--workers", type=int, help="of the part capacity")
    add("--offsets", type=int, help="of the part capacity")
    add("--build", default=os.environ.get("ROSTER_BUILD"), help="instead of making .build/shipped")
    add("--out", type=pathlib.Path, default=ROOT / ".build/compare", help="default: .build/compare")
    add("--results", type=pathlib.Path, help="reports this benchmarks.json instead of measuring")
    add("--write", action="store_true", help="also refreshes the figures in docs/ and the README")
    parser.set_defaults(**(SHORT if parser.parse_args().short else FULL))
    options = parser.parse_args()
    if options.write and (options.short or (options.only, options.workloads) != (PARTS, workloads)):
        parser.error("--write needs a full run")
    return options


def main():
    options = parse()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # stops the servers, like Ctrl-C
    results = json.loads(options.results.read_text()) if options.results else measure(options)
    for folder in [options.out] + [ROOT] * options.write:
        report.write(results, folder)
        print(f"The results are in {folder / pages.BENCHMARKS}")
    print(tables.verdict(results))


if __name__ == "__main__":
    main()
