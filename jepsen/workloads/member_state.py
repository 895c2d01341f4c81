"""What a member of a classic group does after a response. This is the test client's state machine,
and it is pure.

    outside --join ok--> joined --sync ok--> settled
       ^                    |                   |
       +---- a response that says otherwise ----+

If the coordinator does not know the member, the member starts again with an empty id. If its
generation is over or its group rebalances, it joins again under its id. If it cannot reach the
coordinator, it looks for it and continues as before, since its group may not have noticed.
"""

import enum

from jepsen.kafka_errors import (
    COORDINATOR_LOAD_IN_PROGRESS,
    COORDINATOR_NOT_AVAILABLE,
    FENCED_INSTANCE_ID,
    ILLEGAL_GENERATION,
    MEMBER_ID_REQUIRED,
    NONE,
    NOT_COORDINATOR,
    REBALANCE_IN_PROGRESS,
    REQUEST_TIMED_OUT,
    UNKNOWN_MEMBER_ID,
)

NO_GENERATION = -1


class Next(enum.Enum):
    GO_ON = "go on"
    JOIN = "join"  # under the present id
    FIND = "find"  # look for the coordinator, then repeat the request
    RETRY = "retry"  # repeat it at the same coordinator, a little later
    STOP = "stop"  # another member has this instance id, or the request is rejected permanently


ACTIONS = {
    NONE: Next.GO_ON,
    MEMBER_ID_REQUIRED: Next.JOIN,
    REBALANCE_IN_PROGRESS: Next.JOIN,
    ILLEGAL_GENERATION: Next.JOIN,
    UNKNOWN_MEMBER_ID: Next.JOIN,
    FENCED_INSTANCE_ID: Next.STOP,
    COORDINATOR_LOAD_IN_PROGRESS: Next.RETRY,
    REQUEST_TIMED_OUT: Next.RETRY,
    COORDINATOR_NOT_AVAILABLE: Next.FIND,
    NOT_COORDINATOR: Next.FIND,
    "timeout": Next.FIND,
    "closed": Next.FIND,
    "refused": Next.FIND,
    "garbled": Next.FIND,
}


class MemberState:
    """What a member knows about itself and its group."""

    def __init__(self, instance=None):
        self.instance = instance
        self.id = ""
        self.generation = NO_GENERATION
        self.is_settled = False  # the member has its assignment, and received nothing else since
        self.owned = frozenset()

    def identity(self):
        return self.generation, self.id, self.instance

    def joined(self, generation, member):
        self.generation, self.id = generation, member

    def synced(self, owned):
        self.owned = frozenset(owned)
        self.is_settled = True

    def on_response(self, error):
        """Handles the error of any response, or 0. Returns what to do next."""
        action = ACTIONS.get(error, Next.STOP)
        if action in (Next.JOIN, Next.STOP):
            self.is_settled = False
        if error in (UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID):
            self.id = ""
            self.generation = NO_GENERATION
            self.owned = frozenset()
        return action

    def named(self, member):
        """The coordinator has given the member an id, with which it joins."""
        self.id = member
