"""Wall clocks that are wrong, while monotonic clocks are right. This must not remove any member."""

from jepsen.nemesis.base import CLOCK, TICK_S, Fault

STEPS_S = (-3600, -60, -1, 1, 60, 3600)


class ClockFault(Fault):
    claims = frozenset({CLOCK})

    def end(self):
        for i in self.lab.ids:
            self.lab.clocks[i].set(0)


class Step(ClockFault):
    """The clock of one node, or all clocks alike."""

    name = "clock-step"

    def begin(self):
        target_ids = self.lab.ids if self.rng.random() < 0.3 else [self.victim()]
        step_s = self.rng.choice(STEPS_S)
        for i in target_ids:
            self.lab.clocks[i].set(step_s)
        return {"targets": self.names(target_ids), "step_s": step_s}


class Offsets(ClockFault):
    """Each node's clock is wrong by a different amount."""

    name = "clock-offsets"

    def begin(self):
        width_s = self.rng.choice((2, 90, 7200))
        offsets = {i: self.random_between(-width_s, width_s) for i in self.lab.ids}
        for i, offset_s in offsets.items():
            self.lab.clocks[i].set(offset_s)
        return {
            "targets": self.names(self.lab.ids),
            "offsets_s": {self.lab.names[i]: offset for i, offset in offsets.items()},
        }


class Strobe(ClockFault):
    """The clock jumps there and back many times a second."""

    name = "clock-strobe"

    def begin(self):
        self.target_ids = [self.victim()]
        self.step_s = self.rng.choice((0.2, 30, 3600))
        self.is_shifted, self.wait_s = False, 0.0
        self.period_s = self.random_between(0.1, 0.5)
        return {
            "targets": self.names(self.target_ids),
            "step_s": self.step_s,
            "period_s": self.period_s,
        }

    def tick(self):
        self.wait_s -= TICK_S
        if self.wait_s <= 0:
            self.wait_s = self.period_s
            self.is_shifted = not self.is_shifted
            for i in self.target_ids:
                self.lab.clocks[i].set(self.step_s if self.is_shifted else 0)


FAULTS = [Step, Offsets, Strobe]
