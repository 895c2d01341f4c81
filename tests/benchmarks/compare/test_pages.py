"""The published figures are those of benchmarks.json, and the losses are complete."""

import json

import pytest

from tests.benchmarks.compare import pages, tables
from tests.benchmarks.compare.workloads import WORKLOADS
from tests.benchmarks.generator import ROOT

RESULTS = json.loads((ROOT / pages.RESULTS).read_text())


@pytest.mark.parametrize("page", pages.PAGES)
def test_page_has_the_stored_results(page: str) -> None:
    advice = f"Run tests.benchmarks.compare.run --results {pages.RESULTS} --write"
    assert (ROOT / page).read_text() == pages.render(RESULTS, page), advice


def test_every_row_of_every_workload_was_measured() -> None:
    measured = {name: tuple(RESULTS["samples"].get(name, ())) for name in WORKLOADS}
    assert measured == {name: workload.rows for name, workload in WORKLOADS.items()}


@pytest.mark.parametrize("lock_ms, expected", [(1, "handover"), (4, "handover (Java)"), (9, None)])
def test_loss_names_the_slower_workers(lock_ms: int, expected: str | None) -> None:
    times = {"Go": 2, "Java": 8, "etcd": lock_ms}
    results = {"samples": {"handover": {label: [{"p50_ms": ms}] for label, ms in times.items()}}}
    assert tables.loss(results, "handover", "etcd") == expected
