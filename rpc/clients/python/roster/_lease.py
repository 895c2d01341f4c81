"""The time for which a response permits work.

A lease counts from when its heartbeat was sent:

    sent_at ---- work may run ----> stop_at ---- work must stop ----> end: the watchdog kills
"""

import dataclasses

from ._runtime import now


@dataclasses.dataclass(frozen=True)
class Lease:
    """Its times are those of now(). The default permits nothing."""

    stop_at: float = 0
    end: float = 0

    @staticmethod
    def granted(sent_at: float, valid_s: float) -> Lease:
        return Lease(stop_at=sent_at + valid_s * 2 / 3, end=sent_at + valid_s)

    def without_work(self) -> Lease:
        """Returns a lease whose remaining time only serves to stop."""
        return Lease(stop_at=0, end=self.end)

    def permits_work(self) -> bool:
        return now() < self.stop_at

    def has_expired(self) -> bool:
        return now() >= self.end
