"""Tests the ratios of the comparison with synthetic samples from a machine whose speed drifts."""

import pytest

from tests.benchmarks.compare import rounds

COSTS = {"a": 100, "b": 50, "c": 460, "d": 200}


def run(slowdown, count=3, other_cores=0.1):
    """Returns the ratio of c to a, which is 4.6 on a steady machine, and the run's problems."""
    measured = {label: [] for label in COSTS}
    for turn, label in enumerate(rounds.turns(list(COSTS), count)):
        measured[label].append({"cpu": COSTS[label] * slowdown(turn), "other_cores": other_cores})
    ratios = {label: rounds.ratio(measured, "cpu", label, "a") for label in "bcd"}
    return ratios["c"], list(rounds.problems([measured], ratios.values()))


@pytest.mark.parametrize("start", range(12))
def test_sudden_slowdown_does_not_move_the_median(start):
    (_, median, _), _ = run(lambda turn: 2.4 if turn >= start else 1)
    assert median == pytest.approx(4.6)


def test_drift_between_rounds_cancels_out():
    assert run(lambda turn: 1 + turn // 4) == (pytest.approx((4.6, 4.6, 4.6)), [])


def test_range_includes_the_true_ratio_under_steady_drift():
    (low, _, high), problems = run(lambda turn: 1.05**turn)
    assert 4.1 < low < 4.6 < high < 5.1
    assert not problems


def test_fast_drift_is_reported():
    assert run(lambda turn: 1.2**turn)[1] == ["2 of 3 ratios are unstable"]


def test_steady_competition_is_reported():
    assert run(lambda _: 2, other_cores=1)[1] == [
        "other processes or the hypervisor took 1.0 cores"
    ]


def test_too_few_rounds_are_reported():
    assert run(lambda _: 1, count=2)[1] == ["it has fewer than 3 rounds"]


@pytest.mark.parametrize(
    "other, is_loss", [((9, 19, 29), True), ((9, 21, 29), False), ((11, 19, 31), False)]
)
def test_loss_needs_most_rounds_and_the_median(other, is_loss):
    seconds = {"Roster": (10, 20, 30), "other": other}
    measured = {label: [{"seconds": s} for s in values] for label, values in seconds.items()}
    assert rounds.beats(measured, "seconds", "other", "Roster") == is_loss
