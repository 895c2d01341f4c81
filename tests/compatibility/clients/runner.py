"""Runs real Kafka clients on a cluster of real rosterd processes, and checks what they saw.

test_real_clients.py calls run(). README.md explains the details.
"""

import asyncio
import contextlib
import dataclasses
import math
import os
import pathlib
import shutil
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
from tests.harness.programs import ROSTERD

SCENARIOS = {**scenarios.SCENARIOS, **secure.SCENARIOS}
RELOGIN_S = 45  # length of the scenario relogin, in which a login lasts 20 s
AT_ONCE = 8  # clients that play at the same time; two cores cannot start more Java VMs in time


@dataclasses.dataclass
class Options:
    client: list = None  # names as in clients.py; by default those of the selected set
    debian: bool = False  # selects the clients that Debian packages
    all: bool = False  # selects every client
    is_usual: bool = False  # the reduced security scenarios of CI
    secure: bool = False  # only the scenarios of secure.py
    scenarios: list = None  # by default all
    idle: float = 60  # seconds of the idle window
    no_failover: bool = False
    write: bool = False  # rewrites docs/reference/clients.md
    binary: str = ROSTERD
    base_port: int = 21200
    directory: pathlib.Path = clients.CACHE / "last-run"  # for records and logs; emptied first


def chosen(options):
    """The clients with the given names. Kafka's tools count as one."""
    known = clients.DEBIAN if options.debian else clients.EVERY
    usual = clients.DEBIAN if options.debian else clients.USUAL
    names = options.client or [client.name for client in (known if options.all else usual)]
    unknown = set(names) - {client.name for client in known}
    if unknown:
        raise ValueError(f"unknown client {sorted(unknown)}; known: {[c.name for c in known]}")
    return [client for client in known if client.name in names]


def batches(wanted):
    """Divides the clients into parts of about the same size, with AT_ONCE clients at most."""
    size = math.ceil(len(wanted) / math.ceil(len(wanted) / AT_ONCE))
    return [wanted[i : i + size] for i in range(0, len(wanted), size)]


def install(wanted):
    if clients.KAFKA_TOOLS in wanted and clients.JAVA not in wanted:
        wanted = [clients.JAVA, *wanted]  # the member whose group the tools look at
    clients.install_tools(wanted)
    wanted = [part for client in wanted for part in client.both or (client,)]
    for client in {client.place(): client for client in wanted}.values():
        began = time.monotonic()
        clients.install(client)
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
        for name in options.scenarios or (secure.SCENARIOS if options.secure else SCENARIOS)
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
        if clients.KAFKA_TOOLS in wanted:  # now the CPUs have time for them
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
    cluster = SecuredCluster(*common, RELOGIN_S) if is_secured else PlainCluster(*common)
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


@contextlib.contextmanager
def high_priority():
    """The members run ten steps below this program and the nodes. Below the machine's other work,
    too, they would not get the CPU for longer than a session."""
    priority = os.getpriority(os.PRIO_PROCESS, 0)
    with contextlib.suppress(PermissionError):
        os.nice(-10)
    try:
        yield
    finally:
        os.setpriority(os.PRIO_PROCESS, 0, priority)


def run(options):
    """Returns the violations as [(scenario, rule, message)]."""
    wanted = chosen(options)
    install(wanted)
    shutil.rmtree(options.directory, ignore_errors=True)
    options.directory.mkdir(parents=True)
    print(f"Records and logs: {options.directory}")
    with high_priority():
        results, acted = play_all(options, wanted)
    assert any(what != "nodes" for what, _ in results), "no scenario is selected"
    if options.write:
        table.write(acted)
    return [(what, *problem) for what, problems in results for problem in problems]
