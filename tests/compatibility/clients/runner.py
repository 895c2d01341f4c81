"""Runs real Kafka clients on a cluster of real rosterd processes, and checks what they saw.

    tests/compatibility/clients/runner.py                     the current release of every client, and
                                                        Kafka's tools
    tests/compatibility/clients/runner.py java kafkajs        only these
    tests/compatibility/clients/runner.py --all               every client of docs/reference/clients.md, a
                                                        few at a time
    tests/compatibility/clients/runner.py --all --write       the same, and writes that page
    tests/compatibility/clients/runner.py --all --secure      only the scenarios with TLS, logins and
    rules
    tests/compatibility/clients/runner.py --debian            the clients that Debian packages instead

README.md explains the details. The exit status is 0 only if every client was installed and
passed.
"""

import argparse
import asyncio
import contextlib
import json
import math
import os
import pathlib
import shutil
import sys
import time

from tests.compatibility.clients import (
    administer,
    clients,
    positions,
    scenarios,
    secure,
    table,
    tools,
)
from tests.compatibility.clients.check import check
from tests.compatibility.clients.secured import PlainCluster, SecuredCluster
from tests.harness.cluster import ClusterError

HERE = pathlib.Path(__file__).resolve().parent


SCENARIOS = {**scenarios.SCENARIOS, **secure.SCENARIOS}
AT_ONCE = 8  # clients that play at the same time; two cores cannot start more Java VMs in time


def arguments():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("client", nargs="*", help="names as in clients.py; all unless given")
    parser.add_argument("--debian", action="store_true", help="the clients that Debian packages")
    parser.add_argument("--all", action="store_true", help="every client, a few at a time")
    parser.add_argument(
        "--write", action="store_true", help="write what was seen into docs/reference/clients.md"
    )
    parser.add_argument(
        "--binary",
        default=str(HERE / "../../../.build/dev/server/rosterd"),
        help="the rosterd under test (default: .build/dev/server/rosterd)",
    )
    parser.add_argument("--base-port", type=int, default=21200)
    parser.add_argument("--scenarios", default=",".join(SCENARIOS), help="only these scenarios")
    parser.add_argument(
        "--secure", action="store_true", help="only the scenarios of secure.py, and no idle window"
    )
    parser.add_argument(
        "--relogin",
        type=float,
        default=45,
        metavar="SECONDS",
        help="length of the scenario relogin, in which a login lasts 20 s",
    )
    parser.add_argument(
        "--idle",
        type=float,
        default=60,
        metavar="SECONDS",
        help="length of the idle window; 0 leaves it out",
    )
    parser.add_argument("--no-failover", action="store_true", help="leave the leader alive")
    parser.add_argument(
        "--directory",
        type=pathlib.Path,
        default=clients.CACHE / "last-run",
        help="where records and logs go (emptied first)",
    )
    parser.add_argument("--install-only", action="store_true")
    options = parser.parse_args()
    if options.secure:
        options.scenarios, options.idle = ",".join(secure.SCENARIOS), 0
    options.is_usual = not (
        options.client or options.all or options.debian or options.secure or options.write
    )
    return options


def chosen(options):
    """The clients with the given names. Kafka's tools count as one."""
    known = clients.DEBIAN if options.debian else clients.EVERY
    usual = clients.DEBIAN if options.debian else clients.USUAL
    names = options.client or [client.name for client in (known if options.all else usual)]
    unknown = set(names) - {client.name for client in known}
    if unknown:
        sys.exit(f"unknown client {sorted(unknown)}; known: {[c.name for c in known]}")
    return [client for client in known if client.name in names]


def batches(wanted):
    """Divides the clients into parts of about the same size, with AT_ONCE clients at most."""
    size = math.ceil(len(wanted) / math.ceil(len(wanted) / AT_ONCE))
    return [wanted[i : i + size] for i in range(0, len(wanted), size)]


def install(wanted):
    if clients.KAFKA_TOOLS in wanted and clients.JAVA not in wanted:
        wanted = [clients.JAVA, *wanted]  # the member whose group the tools look at
    try:
        clients.install_tools(wanted)
    except clients.InstallError as error:
        sys.exit(str(error))
    wanted = [part for client in wanted for part in client.both or (client,)]
    for client in {client.place(): client for client in wanted}.values():
        began = time.monotonic()
        try:
            clients.install(client)
        except clients.InstallError as error:
            sys.exit(str(error))
        print(f"{client.name}: installed ({time.monotonic() - began:.0f} s)", flush=True)


def cast(options, wanted):
    """Returns [(client, the name of a scenario that it plays)]."""

    def names(client):
        more = secure.usual(client) if options.is_usual else secure.of(client)
        return [*scenarios.of(client), *([] if options.debian else more)]

    return [
        (client, name)
        for client in wanted
        if client is not clients.KAFKA_TOOLS
        for name in options.scenarios.split(",")
        if name in names(client)
    ]


async def perform(options, scenario):
    if options.is_usual:
        await secure.instead(scenario)
    await SCENARIOS[scenario.name](scenario)


async def act(options, wanted, cluster, directory):
    """Runs every scenario of every client at the same time. Returns [(what, problems)] and the
    scenarios."""
    acting = [
        scenarios.Scenario(name, client, cluster, directory)
        for client, name in cast(options, wanted)
    ]
    results, proxies = [], cluster.proxies
    try:
        playing = [scenario.play(perform(options, scenario)) for scenario in acting]
        if clients.KAFKA_TOOLS in wanted and not options.secure:
            playing.append(use_tools(options, cluster, directory, results))
            playing.append(set_positions(wanted, cluster, directory, results))
        await asyncio.gather(*playing)
        going_on = [scenario for scenario in acting if not scenario.is_over and scenario.live()]
        playing = (
            [scenarios.idle(going_on, options.idle, proxies)] if going_on and options.idle else []
        )
        if clients.KAFKA_TOOLS in wanted:  # now the processors have time for them
            playing.append(administer.check_all(wanted, cluster, directory, results))
        await asyncio.gather(*playing)
        if going_on and not options.no_failover:
            await scenarios.failover(going_on, cluster, proxies)
    except ClusterError as error:
        results.append(("cluster", [("cluster", str(error))]))
    finally:
        for scenario in acting:
            if scenario.is_watched():
                scenario.record.add(
                    "called",
                    apis=sorted(
                        set().union(
                            *(proxy.keys(f"{scenario.group}-") for proxy in proxies.values())
                        )
                    ),
                )
            scenario.close()
    return [
        (scenario.group, check(scenario.record.events)) for scenario in acting
    ] + results, acting


async def use_tools(options, cluster, directory, results):
    """Kafka's tools look at a group; with `--all` at one group of each protocol."""
    members = (clients.JAVA, clients.JAVA_NEW) if options.all else (clients.JAVA,)
    found = await asyncio.gather(
        *(tools.check_tools(member, cluster, directory) for member in members)
    )
    results += [
        (f"kafka-tools, {member.protocol} group", problems)
        for member, problems in zip(members, found)
    ]


async def set_positions(wanted, cluster, directory, results):
    """Kafka's tool sets offsets, and so do the libraries that commit without having read."""
    results.append(
        ("kafka-tools, resets", await positions.check_resets(clients.JAVA, cluster, directory))
    )
    for client in wanted:
        if client.name in ("java", "java-new", "kafka-python"):
            results.append(
                (
                    f"{client.name}-defaults",
                    await positions.check_defaults(client, cluster, directory),
                )
            )


async def play(options, wanted, directory):
    """Starts a cluster and its proxies. Returns what act() returns."""
    common = options.binary, options.base_port, directory / "cluster", scenarios.SETTINGS
    is_secured = clients.KAFKA_TOOLS in wanted or any(
        name in secure.SCENARIOS for _, name in cast(options, wanted)
    )
    cluster = SecuredCluster(*common, options.relogin) if is_secured else PlainCluster(*common)
    proxies = cluster.proxies
    try:
        for proxy in proxies.values():
            await proxy.open()
        await asyncio.to_thread(cluster.start)
        results, acted = await act(options, wanted, cluster, directory)
        results.append(
            (
                "nodes",
                [
                    ("alive", f"node {i} {cluster.state(i)}")
                    for i in cluster.ids
                    if not cluster.is_alive(i)
                ],
            )
        )
    finally:
        cluster.stop()
        for proxy in proxies.values():
            await proxy.close()
    return results, acted


def play_all(options, wanted):
    """A few clients at a time play on a cluster of their own."""
    results, acted = [], []
    for number, batch in enumerate(batches(wanted), 1):
        directory = options.directory / f"{number}" if len(wanted) > AT_ONCE else options.directory
        directory.mkdir(parents=True, exist_ok=True)
        print("playing:", ", ".join(client.name for client in batch), flush=True)
        more, scenarios_of_it = asyncio.run(play(options, batch, directory))
        results += more
        acted += scenarios_of_it
    return results, acted


def report(results, directory):
    failed = 0
    for what, problems in results:
        failed += bool(problems)
        print(f"{'FAILED' if problems else 'ok':7}{what}")
        for rule, problem in problems:
            print(f"       {rule}: {problem}")
    (directory / "results.json").write_text(json.dumps(results, indent=1))
    print(f"Records and logs: {directory}")
    print(f"{len(results) - failed} passed, {failed} failed")
    return 1 if failed or not results else 0


def main():
    options = arguments()
    wanted = chosen(options)
    install(wanted)
    if options.install_only:
        return 0
    shutil.rmtree(options.directory, ignore_errors=True)
    options.directory.mkdir(parents=True)
    # The members run ten steps below this program and the nodes (scenarios.py). Below the machine's
    # other work, too, they would not get the processor for longer than a session.
    with contextlib.suppress(PermissionError):
        os.nice(-10)
    began = time.monotonic()
    results, acted = play_all(options, wanted)
    print(f"{time.monotonic() - began:.0f} s")
    if options.write:
        table.write(acted)
    return report(results, options.directory)


sys.exit(main())
