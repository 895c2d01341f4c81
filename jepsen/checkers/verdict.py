"""Violation, the result type of all checkers."""

import dataclasses

MS = 1_000_000  # nanoseconds
S = 1000 * MS


@dataclasses.dataclass
class Violation:
    """A violation. [invariant]: such as "fencing", or "format" if the history is malformed.
    [checker]: the name of the checker that found it. [text]: a description. [events]: their indexes
    in the history. [begin], [end]: the time of the violation in nanoseconds; end 0: it has no
    particular time."""

    invariant: str
    checker: str
    text: str
    events: list = dataclasses.field(default_factory=list)
    begin: int = 0
    end: int = 0

    @classmethod
    def at(cls, time, invariant, checker, text, events=()):
        """A violation at one moment."""
        return cls(invariant, checker, text, list(events), time, time)

    def as_dict(self):
        return dataclasses.asdict(self)


def seconds(ns, origin=0):
    """The time since [origin], as text."""
    return f"{(ns - origin) / S:.3f} s"
