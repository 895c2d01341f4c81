"""Causes incidents on three nodes and a real Kafka, and follows the advice of `rosterctl doctor`.

The incidents of groups run concurrently, then those of the cluster one by one. The healthy groups
run throughout. -k selects incidents, and -s shows their findings. The logs stay in
.cache/gateway/game_day.
"""

import concurrent.futures
import inspect
import time

import pytest

from tests.integration.game_day import (
    cluster_incidents,
    group_incidents,
    healthy,
    service_incidents,
)
from tests.integration.game_day.environment import THRESHOLD_S, Day, Group
from tests.integration.gateway import testbed

pytestmark = [
    pytest.mark.slow,
    pytest.mark.kafka,
    pytest.mark.root,
    pytest.mark.namespace("unshare", "--mount"),
    pytest.mark.filterwarnings("error::pytest.PytestUnhandledThreadExceptionWarning"),
]


def cases(*modules):
    members = [member for module in modules for member in vars(module).items()]
    return [f for name, f in members if inspect.isfunction(f) and name[0] != "_"]


def play(day, incident):
    with Group(day, incident.__name__) as group:
        incident(group)
        group.recovers()


@pytest.fixture(scope="module")
def day(request):
    testbed.install()
    selected = [item.name for item in request.session.items]
    with Day(request.config.option) as day, concurrent.futures.ThreadPoolExecutor(64) as pool:
        try:
            day.orders, day.futures = day.feed("orders", count=1, every_s=1), {}
            day.healthy = [Group(day, start.__name__) for start in cases(healthy)]
            day.every(1, day.watch)
            for start, group in zip(cases(healthy), day.healthy):
                day.futures[start] = pool.submit(start, group)
            for incident in cases(group_incidents, service_incidents):
                if f"test_group_incident[{incident.__name__}]" in selected:
                    time.sleep(1)  # spreads the load
                    day.futures[incident] = pool.submit(play, day, incident)
            yield day
        finally:
            day.ended.set()


@pytest.mark.parametrize("incident", cases(group_incidents, service_incidents))
def test_group_incident(day, incident):
    day.futures[incident].result()


@pytest.mark.parametrize("incident", cases(cluster_incidents))
def test_cluster_incident(day, incident):
    concurrent.futures.wait(day.futures.values())
    incident(day)
    day.recovers()


@pytest.mark.parametrize("start", cases(healthy))
def test_healthy_group(day, start):
    day.futures[start].result()
    group = day.healthy[cases(healthy).index(start)]
    day.poll(lambda: time.monotonic() > group.started + 8 * THRESHOLD_S)  # for the slowest rule
    group.recovers()
    assert group.name not in day.false_alarms, day.false_alarms[group.name]
