"""Groups of `rosterctl work`, whose workers get faults one after the other.

Each group has a thread, which waits until the shards are shared evenly, injects a fault into a
worker that has some, and waits for the takeover. It writes GROUP.journal and GROUP.log for
checkers/owners.py. In a fleet without faults, the workers only run, with their default timeouts.
"""

import collections
import concurrent.futures
import contextlib
import itertools
import pathlib
import random
import signal
import subprocess
import sys
import threading
import time

from jepsen.checkers.owners import parse
from jepsen.lab.lab import WORKERS_PORT
from tests.harness import timing

from .incidents import INCIDENTS, Incidents
from .operator import Operator
from .router import Router
from .stuck_member import StuckMember

WORKERS, SHARDS, TOPIC = 3, 4, "workers"
SESSION_S = 3
WAIT_S = 10
SERVICE_KINDS = ("service", "lone", "daemon")
ALL_SHARDS_COMMAND = [
    sys.executable,
    "-IS",
    pathlib.Path(__file__).with_name("all_shards_command.py"),
]
Worker = collections.namedtuple("Worker", "process place member_name")


class Group:
    """[kind]: "shards", "shared" (--all-shards), "named", "single" or "cron". The kinds for
    incidents.py are "service" (--all-shards with standbys), "lone" (the same with one worker) and
    "daemon" (--single). [places]: one for each worker."""

    def __init__(self, fleet, name, kind, places):
        self.fleet = fleet
        self.lab = fleet.lab
        self.name = name
        self.kind = kind
        self.places = places[:1] if kind == "lone" else places
        self.rng = random.Random(f"{fleet.seed}/{name}")
        self.topic = name if kind == "named" else TOPIC
        if kind in ("shards", "shared", "service", "lone"):
            self.shards = [str(n) for n in range(SHARDS)]
        elif kind == "named":
            self.shards = [f"bot-{n}" for n in range(SHARDS)]
        else:
            self.shards = ["leader"]
        self.journal = fleet.out / f"{name}.journal"
        self.journal.touch()
        self.names = (f"w{number}" for number in itertools.count(1))
        self.workers = {}  # name -> Worker
        self.owners = {}  # shard -> the name of the worker that was last seen to work on it
        self.read_bytes = 0  # how much of the journal self.owners reflects
        self.duplicates = set()  # names of the workers that began with another's member name
        self.operator = Operator(self)
        self.incidents = Incidents(self)

    def note(self, what, worker="-", shard="-", number=0, epoch=0):
        """Appends a line to the journal. checkers/owners.py describes the fields."""
        with open(self.journal, "a", encoding="ascii") as file:
            file.write(f"{time.monotonic_ns()} {what} {worker} {shard} {epoch} {number}\n")

    def add_worker(self, place, member_name=None, nodes=None):
        """Starts a worker, and returns its name. [nodes]: their names, in the order in which the
        worker tries them; by default any."""
        name = next(self.names)
        member_name = member_name or name
        shared = ["--group", self.name, "--topic", self.topic]
        service = [*shared, "--all-shards", "--warm-up", "--prepare-timeout=2s"]
        work = {
            "shards": shared,
            "shared": [*shared, "--all-shards"],
            "named": shared,
            "single": ["--single", self.name],
            "cron": ["--single", self.name, "--cron", "* * * * * *", "--missed", "all"],
            "service": service,
            "lone": service,
            "daemon": ["--single", self.name],
        }[self.kind]
        bootstrap = ["-b", ",".join(nodes)] if nodes else self.lab.worker_options(self.rng)
        if self.fleet.faults:
            timeouts = [f"--session-timeout={SESSION_S}s", "--stop-timeout=400ms"]
            on_term = self.rng.choice(("graceful", "graceful", "ignore-term"))
        else:
            timeouts = []
            on_term = "graceful"
        is_shared = "--all-shards" in work
        command = ALL_SHARDS_COMMAND if is_shared else [self.lab.programs.shard_command]
        if self.kind in SERVICE_KINDS:
            work += self.incidents.options(name)
            command = [*self.incidents.launcher(name), *command]
        argv = [
            self.lab.programs.rosterctl,
            "work",
            *bootstrap,
            *work,
            "--name",
            member_name,
            "--address",
            name,
            *timeouts,
            "--",
            *command,
            self.journal,
            name,
            on_term,
        ]
        with open(self.journal.with_suffix(".log"), "ab") as log:
            process = subprocess.Popen(self.lab.client_command(place, argv), stdout=log, stderr=log)
        self.workers[name] = Worker(process, place, member_name)
        return name

    def spread(self):
        """Replaces the workers by ones that each begin at another node."""
        for worker in self.workers.values():
            worker.process.terminate()
        for worker in self.workers.values():
            worker.process.wait()
        self.workers.clear()
        for place, first in zip(self.places, self.lab.nodes):
            others = [name for name in self.lab.nodes if name != first]
            self.rng.shuffle(others)
            self.add_worker(place, nodes=[first, *others])

    def replace_fenced_duplicates(self):
        """A duplicate exits if the first process takes the name while the duplicate has no
        session."""
        for name in self.duplicates & self.workers.keys():
            if self.workers[name].process.poll() == 1:
                fenced = self.workers.pop(name)
                self.add_worker(fenced.place)

    def update_owners(self):
        """Reads the new lines of the journal, as far as they are complete."""
        with open(self.journal, "rb") as file:
            file.seek(self.read_bytes)
            for line in itertools.takewhile(lambda line: line.endswith(b"\n"), file):
                self.read_bytes += len(line)
                _, what, worker, shard, *_ = line.decode().split()
                if what in ("begin", "did", "run"):
                    self.owners[shard] = worker

    def assignments(self):
        """Returns {worker: the number of shards on which it was the last to work}."""
        self.update_owners()
        return collections.Counter(self.owners.values())

    def forget_owner(self, shard):
        self.update_owners()  # otherwise an unread line could bring the owner back
        self.owners.pop(shard, None)

    def is_even(self):
        """Whether the present workers work on all shards, and share them evenly."""
        self.replace_fenced_duplicates()
        assignments = self.assignments()
        counts = [assignments[name] for name in self.workers]
        # After an incident, ejections and strikes keep shards from a worker for minutes.
        is_balanced = self.kind in SERVICE_KINDS or max(counts) - min(counts) <= 1
        return sum(counts) == len(self.shards) and is_balanced

    def is_steady(self, since_ns):
        """Whether all workers have worked on all shards since then, and no command has begun."""
        text = self.journal.read_text(encoding="ascii")
        complete_lines, _, _ = text.rpartition("\n")
        lines = [line for line in parse(complete_lines) if line.time > since_ns]
        work = [line for line in lines if line.what == "did"]
        has_all_shards = {line.shard for line in work} == set(self.shards)
        has_all_workers = len({line.worker for line in work}) == len(self.places)
        has_new_command = any(line.what == "begin" for line in lines)
        return has_all_shards and has_all_workers and not has_new_command

    def wait(self, probe, accept=bool):
        """Returns the first result of probe() that is accepted. Raises Stuck."""
        problem = f"{self.name} makes no progress"
        return timing.wait_until(
            probe, WAIT_S, problem, accept=accept, interval_s=0.05, error=Stuck
        )

    def call_until(self, method, path, statuses):
        """Repeats a call of the worker port until it gets one of the [statuses]."""

        def attempt():
            status, _ = self.fleet.call(method, path)
            return status in statuses

        self.wait(attempt)

    def settle(self):
        """Waits until the shards are shared evenly. Only work from now on counts."""
        self.update_owners()
        self.owners.clear()
        self.wait(self.is_even)

    def run(self):
        """The group's thread. It starts the workers, and injects faults while the fleet has any."""
        try:
            if self.kind == "named":
                for shard in self.shards:
                    self.create_shard(shard)
            if self.kind == "service":
                self.incidents.want_standbys()
            for place in self.places:
                self.add_worker(place)
            self.settle()
            while fault := self.fleet.next_fault(self.rng):
                time.sleep(self.rng.uniform(0, self.fleet.rest_s))
                self.inject(fault)
                self.settle()
        except Stuck:
            self.note("stuck")

    def inject(self, fault):
        """Calls the method [fault], or one that suits this group, for a worker that has shards."""
        name = self.rng.choice(sorted(set(self.owners.values())))
        if self.kind == "named" and fault != "pause":
            fault = self.rng.choice((fault, "delete"))
        if fault == "withhold" and len(self.shards) == 1:
            fault = "duplicate"  # a stuck member would never get the only shard
        if self.kind == "daemon" and fault in ("poison", "outage", "bad_release"):
            fault = self.rng.choice(("crash", "freeze"))  # its command has no faults of its own
        self.note(fault, name)
        getattr(self.incidents if fault in INCIDENTS else self, fault)(name)

    # The faults

    def kill(self, name, number=signal.SIGKILL):
        """Ends the worker with a signal, and replaces it when others have taken its shards."""
        worker = self.workers.pop(name)
        worker.process.send_signal(number)
        self.wait(lambda: worker.process.poll() is not None and not self.assignments()[name])
        self.add_worker(worker.place)

    def term(self, name):
        self.kill(name, signal.SIGTERM)

    def stop(self, name):
        self.workers[name].process.send_signal(signal.SIGSTOP)
        self.let_fault_last(name)
        self.workers[name].process.send_signal(signal.SIGCONT)

    def cut(self, name):
        """Packets are lost in both directions, or only the responses are. The worker must have its
        place to itself."""
        place = [self.workers[name].place]
        net = self.lab.net
        set_rule = self.rng.choice((net.both, net.set))
        set_rule(list(self.lab.nodes), place, drop=1)
        self.let_fault_last(name)
        net.both(list(self.lab.nodes), place, drop=0)

    def remove(self, name):
        """An operator removes the member while it runs."""
        member_name = self.workers[name].member_name
        self.fleet.call_kafka(lambda client: client.leave(self.name, [("", member_name)]))
        time.sleep(1)

    def duplicate(self, name):
        """A second process has the worker's name. The one that joins later fences the other."""
        first = self.workers.pop(name)
        second_name = self.add_worker(first.place, first.member_name)
        self.duplicates.add(second_name)
        time.sleep(self.rng.uniform(0.3, 1) * SESSION_S)
        first.process.terminate()
        self.wait(lambda: first.process.poll() is not None)

    def withhold(self, _):
        """A further member takes a shard, and its release never comes."""
        StuckMember(self, SESSION_S * 1000).run()

    def pause(self, _):
        self.operator.pause()

    def drain(self, name):
        self.operator.drain(name)

    def delete(self, name):
        """One of the worker's shards is deleted, and a new one gets its name."""
        owned = sorted(shard for shard, owner in self.owners.items() if owner == name)
        shard = self.rng.choice(owned)
        path = f"topics/{self.topic}/shards/{shard}?wait_ms=500"
        self.call_until("DELETE", path, statuses=(204,))
        self.note("gone", shard=shard)
        time.sleep(self.rng.choice((0, 0.5)))
        self.create_shard(shard)

    def create_shard(self, shard):
        self.note("make", shard=shard)
        path = f"topics/{self.topic}/shards/{shard}"
        self.call_until("PUT", path, statuses=(200, 201))

    def let_fault_last(self, name):
        """Half of these faults last until others have taken over, and the rest end earlier."""
        if self.rng.random() < 0.5:
            self.wait(lambda: not self.assignments()[name])
        else:
            time.sleep(self.rng.uniform(0.3, 1) * SESSION_S)
            self.note("spared", name)


class Stuck(Exception):
    """A group makes no progress."""


class Fleet:
    """[kinds]: of the groups. [faults]: names of methods of Group and Incidents, of which [count]
    happen at most, each after a pause of up to [rest_s]. [is_watched]: groups with several shards
    have a Router."""

    def __init__(
        self, lab, seed, out, kinds, faults, count=float("inf"), rest_s=4.0, is_watched=False
    ):
        self.lab = lab
        self.seed = seed
        self.out = out / "fleet"
        self.faults = faults
        self.rest_s = rest_s
        self.faults_left = count
        self.lock = threading.Lock()  # guards self.faults_left
        self.is_finishing = threading.Event()
        self.out.mkdir()
        lab.create_topic(TOPIC, SHARDS)
        places = itertools.cycle(lab.client_places)
        self.groups = [
            Group(self, f"workers-{kind}-{i}", kind, list(itertools.islice(places, WORKERS)))
            for i, kind in enumerate(kinds)
        ]
        # Each group may need a thread for itself, its router and its operator. One reads offsets.
        pool = concurrent.futures.ThreadPoolExecutor(3 * len(kinds) + 1)
        self.group_runs = [pool.submit(group.run) for group in self.groups]
        self.readers = [pool.submit(self.record_offsets)]
        for group in self.groups:
            if is_watched and len(group.shards) > 1:
                self.readers.append(pool.submit(self.watch, Router(group)))
            if "pause" in faults:
                self.readers.append(pool.submit(self.watch, group.operator))

    def next_fault(self, rng):
        """The name of a random fault, or None if there are to be no more."""
        with self.lock:
            self.faults_left -= 1
            is_over = self.faults_left < 0 or not threading.main_thread().is_alive()
            if is_over or not self.faults:
                return None
            return rng.choice(self.faults)

    def unsteady(self, since_ns):
        """The names of the groups that were not steady since then."""
        return [group.name for group in self.groups if not group.is_steady(since_ns)]

    def call_kafka(self, call, timeout_s=3.0):
        """Tries a call of Kafka's protocol once, at the node that was last seen to lead."""
        leader = self.lab.watch.last_leader or 1
        with contextlib.suppress(OSError), self.lab.connect(leader, timeout_s) as client:
            call(client)

    def call(self, method, path, body=None):
        """Tries a call of the worker port once, at any node. Returns the status and the JSON."""
        return self.lab.http(random.choice(list(self.lab.nodes)), WORKERS_PORT, method, path, body)

    def watch(self, watcher):
        """Calls watcher.step() repeatedly while any group runs."""
        while concurrent.futures.wait(self.group_runs, 0.1).not_done:
            watcher.step()

    def record_offsets(self):
        """Writes down the offsets that the cluster has stored, repeatedly."""

        def fetch(client):
            for group in self.groups:
                if group.kind == "named":
                    continue  # this call tells numbers, not names
                error, offsets = client.fetch(group.name)
                if error != 0:
                    continue
                for (topic, shard), offset in offsets.items():
                    group.note("saved", shard=shard if topic == TOPIC else "leader", number=offset)

        while not self.is_finishing.wait(0.5) and threading.main_thread().is_alive():
            # Waiting long for a deposed leader would look like a gap in the workers' commits.
            self.call_kafka(fetch, timeout_s=1.0)

    def note_restore(self, offsets):
        """The cluster goes back to [offsets] (ManagedLab.read_backup). Not for named shards."""
        for group in self.groups:
            saved = {partition: offset for _, partition, offset, *_ in offsets.get(group.name, ())}
            for partition, shard in enumerate(group.shards):
                group.note("restored", shard=shard, number=saved.get(partition, 0))

    def calm(self):
        with self.lock:
            self.faults_left = 0

    def finish(self):
        """Waits for the last fault, and until all shards are worked on again. Ends the workers."""
        concurrent.futures.wait(self.group_runs)
        self.is_finishing.set()
        for future in (*self.group_runs, *self.readers):
            future.result()
        processes = [worker.process for group in self.groups for worker in group.workers.values()]
        for process in processes:
            process.send_signal(signal.SIGCONT)
            process.terminate()
        for process in processes:
            process.wait()
