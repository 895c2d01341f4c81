"""Runs unmodified programs on a real Kafka, through three nodes of Roster or directly.

Each module of scenarios/ is a test; testbed.py describes them. The short form runs those with
IS_SHORT, smaller and concurrently. `deploy/python -m pytest --help` lists more options. The logs
stay in .cache/gateway.
"""

import concurrent.futures
import contextlib
import importlib
import pkgutil
import types

import pytest

from tests.harness import brokers
from tests.harness.timing import IS_FULL
from tests.integration.gateway import scenarios
from tests.integration.gateway import testbed as testbeds

pytestmark = [pytest.mark.slow, pytest.mark.kafka]

SCENARIOS = {
    module.name: importlib.import_module(f"{scenarios.__name__}.{module.name}")
    for module in pkgutil.iter_modules(scenarios.__path__)
}


def pytest_generate_tests(metafunc):
    options = metafunc.config.option
    names = [
        name
        for name, scenario in SCENARIOS.items()
        if (getattr(scenario, "IS_SHORT", False) or IS_FULL)
        and not (getattr(scenario, "NEEDS_ROSTER", False) and options.direct)
        and options.release >= getattr(scenario, "SINCE_RELEASE", "")
    ]
    metafunc.parametrize("name", names)


@pytest.fixture(scope="module")
def selected(request):
    items = request.session.items
    return [item.callspec.params["name"] for item in items if item.module is request.module]


@pytest.fixture(scope="module")
def options(pytestconfig, selected):
    """Installs what the selected scenarios need, and starts the Kafka that they share."""
    options = types.SimpleNamespace(**vars(pytestconfig.option))
    testbeds.install()
    brokers.install(brokers.RELEASES[options.release])
    for name in selected:
        getattr(SCENARIOS[name], "install", lambda _: None)(options)
    with contextlib.ExitStack() as stack:
        if not options.kafka and not all(hasattr(SCENARIOS[name], "KAFKA") for name in selected):
            place = stack.enter_context(testbeds.place("kafka"))
            size = 3 if IS_FULL else 2
            kafka = brokers.Kafka(size, release=options.release, **place.for_kafka())
            options.kafka = stack.enter_context(kafka).bootstrap()
        yield options


@pytest.fixture(scope="module")
def started(options, selected):
    """In the short form, a future for each scenario. Threads can share a Kafka."""
    with concurrent.futures.ThreadPoolExecutor(len(testbeds.BASE_PORTS) - 1) as pool:
        yield {name: pool.submit(play, name, options) for name in selected if not IS_FULL}
        testbeds.INTERRUPTED.set()
        pool.shutdown(cancel_futures=True)
    testbeds.INTERRUPTED.clear()


def play(name, options):
    scenario = SCENARIOS[name]
    kafka = {**scenario.KAFKA, "release": options.release} if hasattr(scenario, "KAFKA") else None
    with testbeds.Testbed(name, options, kafka, getattr(scenario, "SETTINGS", None)) as testbed:
        scenario.play(testbed)


def test_scenario(name, options, started):
    print(f"The logs are in {testbeds.CACHE / name}.")
    if name in started:
        started[name].result()
    else:
        play(name, options)
