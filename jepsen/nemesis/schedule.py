"""Decides which fault happens when: a steady phase, then faults and calm times in turn, and at the
end no more faults.

The same seed gives the same faults in the same order with the same parameters, as far as these
do not depend on which node leads. Each fault comes once before any comes twice.
"""

import dataclasses
import math
import random
import time

from jepsen.nemesis.base import TICK_S, Fault
from tests.harness.cluster import ClusterError

STEADY_S = 10
CALM_S = (5, 10)
SETTLE_S = 20
PAIR_CHANCE = 0.25
OFFSET_S = 3  # between the first and the second fault of a pair
FAULT_MIN_S = 1  # the end of the phase does not cut a fault shorter than this


@dataclasses.dataclass
class ActiveFault:
    fault: Fault
    number: int  # pairs its begin and its end in the history
    began_s: float
    planned_end_s: float

    def is_over(self, phase_end_s):
        cut_off_s = max(phase_end_s, self.began_s + FAULT_MIN_S)
        return time.monotonic() >= min(self.planned_end_s, cut_off_s)


class Schedule:
    """[faults]: their classes. [writer]: a history.Writer. [running]: the workloads, or None. [say]
    prints a line of progress. [is_timed]: see Fault.play()."""

    def __init__(self, lab, faults, seed, writer, running=None, say=print, is_timed=False):
        self.is_timed = is_timed
        self.lab = lab
        self.faults = list(faults)
        self.writer = writer
        self.running, self.say = running, say
        self.rng = random.Random(f"{seed}/schedule")
        self.seed = seed
        self.remaining = []  # the classes that have not come yet in this round
        self.drawn_count = 0  # gives each fault random numbers of its own
        self.begun_count = 0
        self.active = []  # ActiveFaults
        self.problems = []  # errors that no checker sees
        self.began_s = time.monotonic()

    # Phases

    def run(self, seconds, steady_s=STEADY_S, settle_s=SETTLE_S, each_once=False):
        """With [each_once], each fault comes once and in full, whatever [seconds] is."""
        self.phase("steady")
        time.sleep(steady_s)
        self.phase("faults")
        deadline = math.inf if each_once else time.monotonic() + seconds
        while self.faults and time.monotonic() < deadline:
            self.inject(deadline)
            if each_once and not self.remaining:
                break
            self.wait(self.rng.uniform(*CALM_S))
        if not self.faults:
            self.wait(seconds)
        self.heal()
        time.sleep(settle_s)
        self.phase("final")

    def phase(self, name):
        self.say(f"{time.monotonic() - self.began_s:7.1f} s  {name}")
        self.writer.write("nemesis", "info", "phase", {"phase": name})

    def heal(self):
        for active in self.active[:]:
            self._end(active)
        if self.running is not None:
            self.running.calm()
        self._guarded("heal", self.lab.heal)
        self.phase("heal")

    def wait(self, seconds):
        """Sleeps, but raises at once if the lab's watch fails."""
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            if self.lab.watch.failure is not None:
                raise self.lab.watch.failure
            time.sleep(TICK_S)

    # Faults

    def draw(self, taken=frozenset()):
        """The next fault that shares no claim with [taken] and is possible now, or None."""
        # If the rest of this round is not possible, the next round gets a try.
        for _ in range(2):
            if not self.remaining:
                self.remaining = self.faults[:]
                self.rng.shuffle(self.remaining)
            for kind in self.remaining[:]:
                if kind.claims & taken:
                    continue
                self.remaining.remove(kind)
                self.drawn_count += 1
                rng = random.Random(f"{self.seed}/{self.drawn_count}/{kind.name}")
                fault = kind(self.lab, rng, self.running)
                is_possible = self._guarded(kind.name, fault.prepare)
                if is_possible:
                    return fault
        return None

    def inject(self, deadline):
        """One step with one or two faults, from the first harm to the last recovery."""
        first = self.draw()
        if first is None:
            self.wait(1)
            return
        second = None
        has_partner = any(not kind.claims & first.claims for kind in self.faults)
        if self.rng.random() < PAIR_CHANCE and has_partner:
            second = self.draw(first.claims)
        faults = [first, second] if second else [first]
        self._begin(first)
        if second:
            self.wait(self.rng.uniform(0, OFFSET_S))
            self._begin(second)
        while self.active:
            time.sleep(TICK_S)
            for active in self.active[:]:
                if active.is_over(deadline):
                    self._end(active)
                else:
                    self._guarded(active.fault.name, active.fault.tick)
        for fault in faults:
            self._guarded(f"{fault.name}: recovery", fault.recover)

    def _guarded(self, what, action):
        """If the cluster does not do something in time, this is a finding, and the run
        continues."""
        try:
            return action()
        except ClusterError as problem:
            first_line = str(problem).splitlines()[0]
            self.problems.append(f"{what}: {first_line}")
            self.say(f"PROBLEM {what}: {problem}")
            return None

    def _write(self, fault, number, phase, details):
        """Tells the history, the terminal and the workloads that a fault has begun or ended."""
        value = {"fault": fault.name, "phase": phase, "id": number, **details}
        self.writer.write("nemesis", "info", "nemesis", value)
        shown = [f"{key}={text}" for key, text in value.items() if key not in ("phase", "explains")]
        self.say(f"{time.monotonic() - self.began_s:7.1f} s  {phase} {' '.join(shown)}")
        if self.running is not None:
            self.running.fault()

    def _begin(self, fault):
        last_leader = fault.leader()
        details = self._guarded(fault.name, fault.begin) or {"targets": []}
        core = self.lab.health.core()
        has_reachable_core = bool(core) and self.lab.health.reaches_clients(core)
        has_majority = has_reachable_core and fault.majority is not False
        seconds = self.rng.uniform(*fault.seconds)
        self.begun_count += 1
        self._write(
            fault,
            self.begun_count,
            "begin",
            {
                **details,
                "leader": self.lab.names.get(last_leader),
                "majority": has_majority,
                "core": core,
            },
        )
        began_s = time.monotonic()
        self.active.append(ActiveFault(fault, self.begun_count, began_s, began_s + seconds))
        self._guarded(fault.name, lambda: fault.play(self.is_timed))

    def _end(self, active):
        fault = active.fault
        self.active.remove(active)
        details = self._guarded(f"{fault.name}: end", fault.end) or {}
        self._write(fault, active.number, "end", {"targets": [], **details})
