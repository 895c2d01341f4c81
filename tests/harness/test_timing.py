"""wait_until(), with a clock that advances only while it sleeps."""

import pytest

from tests.harness import timing
from tests.harness.timing import WaitTimeout, wait_until


class FakeClock:
    def __init__(self):
        self.now_s = 0

    def monotonic(self):
        return self.now_s

    def sleep(self, seconds):
        self.now_s += seconds


@pytest.fixture
def clock(monkeypatch):
    clock = FakeClock()
    monkeypatch.setattr(timing, "time", clock)
    return clock


def test_it_returns_the_first_true_result(clock):
    assert wait_until(clock.monotonic, 10, "the clock stays at 0", interval_s=3) == 3


def test_it_probes_once_without_time_and_may_accept_a_false_result():
    assert wait_until(lambda: 0, 0, "an error", accept=lambda error: error == 0) == 0


def test_it_describes_the_problem_after_the_multiplied_timeout(clock):
    with pytest.raises(WaitTimeout, match="after 6 s: the time is 6"):
        wait_until(lambda: None, 2, lambda: f"the time is {clock.now_s}", interval_s=1, factor=3)


def test_the_chosen_error_shows_the_rejected_result():
    with pytest.raises(OSError, match="last result: 16"):
        wait_until(lambda: 16, 0, "an error", accept=lambda error: error == 0, error=OSError)
