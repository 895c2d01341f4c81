"""The workloads of a run: what the test client and the real clients do while faults happen. The
test client is our own client in this process.

    running = workloads.start(lab, suite, seed, history, out)
    running.fault()                 # a fault began or ended: readers read at once
    running.pause(name); running.resume(name); running.kill(name); running.churn()
    running.wait_steady()           # until all real clients and workers work undisturbed
    running.spread_workers()        # new workers, some at each node
    running.calm()                  # before the final phase: no churn and no zombies any more
    running.final_reads()           # every group's offsets and members, asked for in every place
    running.stop()                  # ends all; raises if the test client itself failed

[lab] is a lab.Lab, and [suite] a suites.Suite.
[history] is a history.Writer, [out] the run's directory: client programs log to its clients/

The test client runs on one thread of this process, and other threads talk to the programs of real
clients. Every event is written at the moment that its time says, so the file is in the order of
time. clients/program.py explains what this means for programs.
"""

import asyncio
import dataclasses
import pathlib
import threading
import time

from jepsen import clients, fleet, kafka_errors, records
from jepsen.operations import backups, changes
from tests.harness import timing
from tests.harness.cluster import ClusterError

from . import abuse, accounts, commits, member_workloads, ops, probe, simple
from . import link as links
from .admin import Admin
from .world import CONNECT_S, World

# The classes of the workloads that run in the test client. start() starts the others.
WORKLOADS = {
    "probe": probe.Probe,
    "commits": commits.Commits,
    "churn": member_workloads.Churn,
    "idle": member_workloads.Idle,
    "many_groups": member_workloads.Many,
    "static": member_workloads.Static,
    "simple": simple.Simple,
    "real_clients": None,  # real clients: clients.ClientPool
    "abuse": abuse.Abuse,
    "workers": None,  # rosterctl work: fleet.Fleet
    "records": None,  # real records: records.Records, which needs a GatewayLab
    "accounts": None,  # users and ACLs: accounts.Accounts, which needs a SecureLab
    "operated_workers": None,  # fewer workers, with an operator
    "membership": None,  # membership changes: changes.Changes, which needs a ManagedLab
    "backups": None,  # backups: backups.Backups, likewise
    "few_workers": None,  # fewer workers, without named shards
    "steady_workers": None,  # workers with default settings, and without faults of their own
    "services": None,  # workers whose commands crash, freeze and fail: fleet/incidents.py
}
WORKER_FAULTS = ("kill", "term", "stop", "remove", "duplicate", "withhold")
FLEETS = {  # the kinds of groups, and the faults
    "workers": (
        ("shards", "shared") * 2 + ("named", "named", "single", "cron", "cron"),
        WORKER_FAULTS,
    ),
    "operated_workers": (
        ("shards", "shared", "named", "named"),
        WORKER_FAULTS + ("pause", "drain") * 5,
    ),
    "few_workers": (("shards", "shared", "single", "cron"), WORKER_FAULTS),
    "steady_workers": (("shards", "shards", "shared"), ()),
    "services": (fleet.SERVICE_KINDS * 2, (*fleet.INCIDENTS, "remove")),
}
REAL_CLIENT_TOPICS = {"real_clients": 6}
TOPIC_S = 30.0  # for creating all topics
QUIET_S = 3.0  # longer than a heartbeat interval, in which a member learns of a rebalance
STEADY_S = 90.0  # longer than the default request timeouts of all clients
CALL_S = 60.0 * timing.TIMEOUT_FACTOR
FAMILY_MAX = 8  # members of one workload or kind of client among which a fault chooses


class WorkloadError(Exception):
    """The test client could not begin, or has failed itself, so the run proves nothing."""


@dataclasses.dataclass
class Settings:
    session_ms: int = 6000  # of members; at least the shortest that the nodes allow
    commits_per_s: int = 400  # the target rate of the `commits` workload


def start(lab, suite, seed, history, out):
    """Creates the topics and starts everything. Returns when the test client runs."""
    names = suite.workloads
    unknown = [name for name in names if name not in WORKLOADS]
    if unknown:
        raise WorkloadError(f"no such workload: {', '.join(unknown)}")
    settings = Settings(suite.session_ms, suite.commits_per_s)
    places = list(lab.client_places)
    running = Running(World(lab.nodes, places, history, seed, settings, lab.login), names)
    running.begin()
    if "real_clients" in names:
        running.pool = clients.ClientPool(
            running.world.recorder,
            lab.nodes,
            places,
            lab.client_command,
            settings,
            list(suite.clients),
            seed,
            pathlib.Path(out) / "clients",
            # In a mixed group, the rebalance for one kind of client would show as a gap of all.
            has_mixed_group=not suite.checks_each_client,
        )
        running.pool.start()
    for name in FLEETS.keys() & names:
        kinds, faults = FLEETS[name]
        running.fleet = fleet.Fleet(
            lab, seed, pathlib.Path(out), kinds, faults, is_watched=bool(faults)
        )
    if "records" in names:
        running.records = records.Records(lab, seed, pathlib.Path(out))
    if "accounts" in names:
        running.accounts = accounts.Accounts(lab, seed, pathlib.Path(out))
    if "membership" in names:
        running.changes = changes.Changes(lab, seed)
    if "backups" in names:
        running.backups = backups.Backups(lab, seed, running.world.recorder, running.groups())
    return running


class Running:
    """The workloads [names] while they run. The module's comment shows how to use it."""

    def __init__(self, world, names):
        self.world = world
        # start() sets those that the suite has.
        self.pool = self.fleet = self.records = None
        self.accounts = self.changes = self.backups = None
        self.workloads = [WORKLOADS[name](world) for name in names if WORKLOADS[name]]
        self.topics = {}
        for workload in self.workloads:
            self.topics.update(workload.topics)
        if "real_clients" in names:
            self.topics.update(REAL_CLIENT_TOPICS)
        self.rng = world.rng("hooks")
        self.loop = asyncio.new_event_loop()
        self.thread = threading.Thread(target=self._run, name="test-client", daemon=True)

    def _run(self):
        asyncio.set_event_loop(self.loop)
        self.loop.run_forever()

    def _call(self, coroutine, timeout_s=CALL_S):
        """Runs it on the test client's thread. Returns its result."""
        return asyncio.run_coroutine_threadsafe(coroutine, self.loop).result(timeout_s)

    def begin(self):
        self.thread.start()
        self._call(self._begin())

    async def _begin(self):
        await asyncio.wait_for(self._create_topics(), TOPIC_S)
        for workload in self.workloads:
            workload.start()

    async def _create_topics(self):
        place = self.world.place(0)
        for topic, count in self.topics.items():
            while not await self._try_create_topic(place, topic, count):
                await asyncio.sleep(0.2)

    async def _try_create_topic(self, place, topic, count):
        """Returns whether the topic exists now."""
        link = await self.world.coordinator(place)
        try:
            error = await link.call("create_topic", topic, count, timeout_s=CONNECT_S * 5)
            return error in (kafka_errors.NONE, kafka_errors.TOPIC_ALREADY_EXISTS)
        except links.Lost:
            return False
        finally:
            link.drop()

    # Calls for nemeses. Each returns what it did, for the nemesis's event

    def members(self):
        """The names of some members that may be paused or killed now: a few of every workload and
        kind of client, so that the many members of the `many_groups` workload do not get all the
        faults."""

        async def names():
            return sorted(self.world.members)

        candidates = self._call(names())
        if self.pool is not None:
            candidates += self.pool.names()
        families = {}
        for name in candidates:
            prefix, _, _ = name.partition("-")
            families.setdefault(prefix, []).append(name)
        chosen = []
        for family in families.values():
            chosen += self.rng.sample(family, min(FAMILY_MAX, len(family)))
        return chosen

    def fault(self):
        self.loop.call_soon_threadsafe(self.world.fault)

    def pause(self, name=None):
        return self._apply(name, "pause")

    def resume(self, name=None):
        return self._apply(name, "resume")

    def kill(self, name=None):
        """The workload replaces the member if its group needs one."""
        return self._apply(name, "kill")

    def _apply(self, name, action):
        """Pauses, resumes or kills the member [name], or a random one. Returns its name."""
        name = name or self.rng.choice(self.members())
        if self.pool is not None and name in self.pool.names():
            getattr(self.pool, action)(name)
        else:
            self._call(self._apply_to_member(name, action))
        return name

    async def _apply_to_member(self, name, action):
        member = self.world.members.get(name)
        if member is None:
            return
        if action == "pause":
            member.pause()
        elif action == "resume":
            member.resume()
        else:
            await member.kill()
            self._replace(member)

    def _replace(self, member):
        for workload in self.workloads:
            if member in getattr(workload, "members", ()):
                workload.replace(member)

    def churn(self):
        """Changes one member in every workload that does this, and one program."""

        async def churn():
            for workload in self.workloads:
                if isinstance(workload, (member_workloads.Churn, member_workloads.Static)):
                    await workload.churn()

        self._call(churn())
        if self.pool is not None:
            self.pool.churn()

    def wait_steady(self):
        """Waits until each real client and each worker has worked for QUIET_S without a change of
        its assignment. Raises ClusterError if that does not happen."""
        unsteady = []

        def stays_steady():
            nonlocal unsteady
            since_ns = time.monotonic_ns()
            time.sleep(QUIET_S)
            unsteady = self.pool.unsteady(since_ns) + self.fleet.unsteady(since_ns)
            return not unsteady

        timing.wait_until(
            stays_steady,
            STEADY_S,
            lambda: f"no steady work: {', '.join(unsteady)}",
            factor=1,
            error=ClusterError,
        )

    def spread_workers(self):
        for group in self.fleet.groups:
            group.spread()

    def calm(self):
        self.loop.call_soon_threadsafe(setattr, self.world, "is_calm", True)
        if self.pool is not None:
            self.pool.calm()
        if self.fleet is not None:
            self.fleet.calm()
        if self.records is not None:
            self.records.calm()
        if self.accounts is not None:
            self.accounts.calm()
        for operator in filter(None, (self.changes, self.backups)):
            operator.finish()

    def groups(self):
        """The names of the test client's groups."""
        return sorted({group for workload in self.workloads for group in workload.groups()})

    def final_reads(self):
        """Reads in every place: each group's offsets from the coordinator, and from each node
        itself."""
        groups = self.groups()
        if self.pool is not None:
            groups += self.pool.groups()
        self._call(self._read_all(groups), CALL_S * 2)
        if self.accounts is not None:
            self.accounts.final_reads()

    async def _read_all(self, groups):
        await self._read_from_coordinator(groups)
        await self._read_from_each_node(groups)

    async def _read_from_coordinator(self, groups):
        for place in self.world.places:
            admin = Admin(self.world, place)
            for group in groups:
                await admin.ask_until_known(ops.fetch, group, None)
                await admin.ask_until_known(ops.describe, group)
            admin.close()

    async def _read_from_each_node(self, groups):
        process = self.world.recorder.process()
        for node, address in sorted(self.world.nodes.items()):
            try:
                link = await links.connect(self.world.place(0), node, address, CONNECT_S)
            except links.Lost:
                continue
            for group in groups[:20]:
                await ops.fetch(process, link, group, None, CONNECT_S * 5)
            link.drop()

    def stop(self):
        """Ends the test client and the programs. Open requests become info."""
        if self.pool is not None:
            self.pool.stop()
        if self.fleet is not None:
            self.fleet.finish()
        if self.records is not None:
            self.records.finish()
        self._call(self._stop())
        self.loop.call_soon_threadsafe(self.loop.stop)
        self.thread.join()
        self.loop.close()
        self.world.close()
        failures = self.world.failures + (self.pool.failures() if self.pool is not None else [])
        if failures:
            raise WorkloadError(f"{len(failures)} faults of the clients' drivers") from failures[0]

    async def _stop(self):
        tasks = asyncio.all_tasks() - {asyncio.current_task()}
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
        for member in list(self.world.members.values()):
            if member.link is not None:
                member.link.drop()
