"""Real clients that process a made-up feed and commit, in groups with one kind of client and in
a mixed one.

During the run each slot is filled. When a program was killed, another one takes its slot a
little later, under a new name.
"""

import collections
import itertools
import random
import threading
import time

from .kinds import KINDS, prepare
from .program import Program

MEMBERS = 3  # of a group of one kind
MIXED = "real_clients-mixed"
TOPICS = "real_clients"
PACE_MS = 200
RESTART_DELAY_S = (0.5, 4.0)  # a slot stays empty for this long


def assignor_of(group):
    """The libraries' defaults differ, and the members of a group need one in common."""
    return "range" if group == MIXED else ""


class Slot:
    """Holds one program at a time. [groups]: one for each consumer of the program. [place]: its
    network namespace."""

    def __init__(self, kind, groups, place):
        self.kind = kind
        self.groups = groups
        self.place = place
        self.program = None
        self.refill_at_s = 0.0  # 0 while its program runs


class ClientPool:
    """Keeps the programs of real clients running. [names]: keys of KINDS. [nodes]: {"n1": (host,
    port)}. [command](place, argv) returns the command that runs a program in a place."""

    def __init__(
        self, recorder, nodes, places, command, settings, names, seed, out, has_mixed_group
    ):
        self.recorder = recorder
        self.nodes = nodes
        self.command = command
        self.settings = settings
        self.kinds = [KINDS[name] for name in names]
        self.rng = random.Random(f"{seed}/pool")
        self.out = out
        self.numbers = collections.defaultdict(lambda: itertools.count(1))
        self.slots = []
        self.is_calm = False
        self.programs = []
        self.stopped = threading.Event()
        self.lock = threading.RLock()
        self.supervisor = threading.Thread(target=self._supervise, daemon=True)
        self._create_slots(places, has_mixed_group and len(self.kinds) > 1)

    def _create_slots(self, places, has_mixed_group):
        place_cycle = itertools.cycle(places)
        for kind in self.kinds:
            own = [f"real_clients-{kind.name}"] * MEMBERS
            mixed = [MIXED] if has_mixed_group else []
            if kind.is_shared:
                self.slots.append(Slot(kind, own + mixed, next(place_cycle)))
            else:
                self.slots += [Slot(kind, [group], next(place_cycle)) for group in own + mixed]

    def groups(self):
        return sorted({group for slot in self.slots for group in slot.groups})

    def start(self):
        prepare([kind.name for kind in self.kinds])
        self.out.mkdir(parents=True, exist_ok=True)
        with self.lock:
            for slot in self.slots:
                self._fill(slot)
        self.supervisor.start()

    def _fill(self, slot):
        """Starts a program whose consumers have new names."""
        kind = slot.kind.name
        names = [f"{kind}-{next(self.numbers[kind])}" for _ in slot.groups]
        groups = dict(zip(names, slot.groups))
        consumers = [f"{name}:{group}:{assignor_of(group)}" for name, group in groups.items()]
        session_ms = self.settings.session_ms
        options = {
            "bootstrap": ",".join(f"{host}:{port}" for host, port in self.nodes.values()),
            "clients": ",".join(consumers if slot.kind.is_shared else names),
            "group": slot.groups[0],
            "topics": TOPICS,
            "assignor": assignor_of(slot.groups[0]),
            "session_ms": session_ms,
            "rebalance_ms": session_ms,
            "heartbeat_ms": session_ms // 4,
            "pace_ms": PACE_MS,
            "seed": self.rng.randrange(1 << 30),
        }
        argv = slot.kind.command + [f"{name}={value}" for name, value in options.items()]
        slot.program = Program(
            self.recorder,
            kind,
            names,
            groups,
            self.command(slot.place, argv),
            self.out / f"{names[0]}.log",
        ).start()
        self.programs.append(slot.program)

    def _supervise(self):
        """Fills empty slots."""
        while not self.stopped.wait(0.2):
            with self.lock:
                for slot in self.slots:
                    if slot.program.is_alive():
                        slot.refill_at_s = 0.0
                    elif not slot.refill_at_s:
                        slot.refill_at_s = time.monotonic() + self.rng.uniform(*RESTART_DELAY_S)
                    elif time.monotonic() >= slot.refill_at_s:
                        self._fill(slot)

    # Calls for faults. A program goes by the name of its first consumer.

    def names(self):
        with self.lock:
            return [slot.program.name for slot in self.slots if slot.program.is_alive()]

    def _program(self, name):
        with self.lock:
            return next((slot.program for slot in self.slots if slot.program.name == name), None)

    def _call_if_alive(self, name, method):
        program = self._program(name)
        if program is not None and program.is_alive():
            getattr(program, method)()

    def pause(self, name):
        self._call_if_alive(name, "pause")

    def resume(self, name):
        self._call_if_alive(name, "resume")

    def kill(self, name):
        self._call_if_alive(name, "kill")

    def churn(self):
        """One program leaves gracefully, and its slot is filled again."""
        names = self.names()
        if names and not self.is_calm:
            name = self.rng.choice(names)
            threading.Thread(target=self._call_if_alive, args=(name, "close"), daemon=True).start()
            return name
        return None

    def calm(self):
        """Ends the churn and all pauses."""
        self.is_calm = True
        for name in self.names():
            self.resume(name)

    def unsteady(self, since_ns):
        """The names of the consumers that have not committed since then, or have rebalanced."""
        with self.lock:
            return [name for slot in self.slots for name in slot.program.unsteady(since_ns)]

    def libraries(self):
        return sorted({slot.program.library for slot in self.slots if slot.program.library})

    def failures(self):
        """Our own errors in reading what programs report."""
        return [program.failure for program in self.programs if program.failure is not None]

    def stop(self):
        self.stopped.set()
        self.supervisor.join()
        for slot in self.slots:
            if slot.program.is_alive():
                slot.program.kill()
