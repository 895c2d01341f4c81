"""Runs unmodified programs on a real Kafka, through three nodes of Roster or directly.

A scenario is a file of scenarios/ with a function play(testbed); testbed.py tells what it may use.
Without names all scenarios are played. The logs stay in .cache/gateway.
"""

import argparse
import concurrent.futures
import contextlib
import importlib.util
import resource
import signal
import sys
import time
import traceback

from tests.harness import brokers
from tests.integration.gateway import testbed as testbeds


def load(path):
    spec = importlib.util.spec_from_file_location(f"scenario_{path.stem}", path)
    scenario = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(scenario)
    return scenario


SCENARIOS = {path.stem: load(path) for path in sorted((testbeds.HERE / "scenarios").glob("*.py"))}


def parse():
    listing = "\n".join(
        f"  {name:14}{scenario.__doc__.splitlines()[0]}" for name, scenario in SCENARIOS.items()
    )
    parser = argparse.ArgumentParser(
        description=__doc__,
        epilog="scenarios:\n" + listing,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("scenarios", nargs="*", metavar="SCENARIO")
    parser.add_argument(
        "--short",
        action="store_true",
        help="as in CI: the scenarios with IS_SHORT, smaller, and all at once",
    )
    parser.add_argument(
        "--direct", action="store_true", help="leave Roster out, to see whose fault a failure is"
    )
    parser.add_argument("--binary", help="the rosterd under test; without it, deploy/build's")
    parser.add_argument(
        "--kafka",
        metavar="ADDRESS",
        help="use this running Kafka, except for scenarios that need their own",
    )
    parser.add_argument(
        "--release",
        choices=brokers.RELEASES,
        default=brokers.CURRENT,
        help="of the brokers; clients and tools stay the current ones",
    )
    parser.add_argument(
        "--clients",
        type=lambda text: text.split(","),
        help="only these clients of docs/reference/clients.md, separated by commas",
    )
    parser.add_argument("--records", type=int, help="for each variant of etl and transactions")
    parser.add_argument(
        "--refusing",
        action="store_true",
        help="in etl and transactions, what is dead refuses connections",
    )
    options = parser.parse_args()
    if unknown := set(options.scenarios) - set(SCENARIOS):
        parser.error(f"There is no scenario {min(unknown)}. --help lists them.")
    options.scenarios = options.scenarios or [
        name
        for name, scenario in SCENARIOS.items()
        if (getattr(scenario, "IS_SHORT", False) or not options.short)
        and not (getattr(scenario, "NEEDS_ROSTER", False) and options.direct)
        and options.release >= getattr(scenario, "SINCE_RELEASE", "")
    ]
    return options


def play(name, options):
    scenario, began = SCENARIOS[name], time.monotonic()
    kafka = {**scenario.KAFKA, "release": options.release} if hasattr(scenario, "KAFKA") else None
    try:
        with testbeds.Testbed(name, options, kafka, getattr(scenario, "SETTINGS", None)) as testbed:
            scenario.play(testbed)
    except Exception as error:  # the other scenarios go on
        reason = error if isinstance(error, testbeds.Failure) else traceback.format_exc()
        print(f"{name}: FAILED: {reason}\nThe logs are in {testbeds.CACHE / name}.")
        return False
    print(f"{name}: passed in {time.monotonic() - began:.0f} s")
    return True


def play_all(options):
    if not options.short:
        return [play(name, options) for name in options.scenarios]
    with concurrent.futures.ThreadPoolExecutor(len(testbeds.BASE_PORTS) - 1) as pool:
        try:
            return list(pool.map(lambda name: play(name, options), options.scenarios))
        finally:
            testbeds.INTERRUPTED.set()


def main():
    sys.stdout.reconfigure(line_buffering=True)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    options = parse()
    testbeds.install(options)
    brokers.install(brokers.RELEASES[options.release])
    for name in options.scenarios:
        getattr(SCENARIOS[name], "install", lambda _: None)(options)
    with contextlib.ExitStack() as stack:
        if not options.kafka and not all(
            hasattr(SCENARIOS[name], "KAFKA") for name in options.scenarios
        ):
            place = stack.enter_context(testbeds.place("kafka"))
            options.kafka = stack.enter_context(
                brokers.Kafka(
                    2 if options.short else 3, release=options.release, **place.for_kafka()
                )
            ).bootstrap()
        results = play_all(options)
    spent = sum(
        sum(resource.getrusage(who)[:2]) for who in (resource.RUSAGE_SELF, resource.RUSAGE_CHILDREN)
    )
    print(f"{sum(results)} of {len(results)} scenarios passed, in {spent:.0f} processor seconds.")
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
