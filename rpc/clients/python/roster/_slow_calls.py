"""Notices a sync or a callback that does not return, since all later ones wait for it."""

import contextlib
import dataclasses
from collections.abc import Iterator

from ._log_queue import queued_log
from ._runtime import now
lazy from ._member import History

WARNING_INTERVAL_S = 60


@dataclasses.dataclass(eq=False)
class Call:
    subject: str
    began_at: float
    warned_at: float


class SlowCalls:
    def __init__(self) -> None:
        self.running: set[Call] = set()

    @contextlib.contextmanager
    def watch(self, subject: str) -> Iterator[None]:
        call = Call(subject, began_at=now(), warned_at=now())
        self.running.add(call)
        try:
            yield
        finally:
            self.running.remove(call)

    def check(self, history: History) -> None:
        for call in self.running.copy():
            if now() < call.warned_at + WARNING_INTERVAL_S:
                continue
            call.warned_at = now()
            error = TimeoutError(
                f"{call.subject} has not returned for {now() - call.began_at:.0f} s; "
                "later ones wait for it"
            )
            history.last_error = error
            queued_log.warning("%s", error)
