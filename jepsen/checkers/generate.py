"""Makes histories of a simulated server from a seed. The server is correct, or has one bug that
shows once.

In "members" an owner commits under the generation that it knows and reads back. A rival joins
and so begins generations, a zombie commits under the one before, and others read. In "simple"
there are commits without a generation, and offsets and the group are deleted. Each request takes
effect at one moment between its begin and its end. If its outcome is unknown, it may take effect
later, or never. At most WIDTH requests are open at once.
"""

import collections
import random

from jepsen.kafka_errors import ILLEGAL_GENERATION

WIDTH = 5
MEMBERS_BUGS = ("lost", "rollback", "stale", "nofence", "rejected", "invented")
SIMPLE_BUGS = ("lost", "stale", "undeleted", "forgotten")
GROUP = "g"

# A request is sent at [call], takes effect at [moment], and gets its response at [ret].
Request = collections.namedtuple("Request", "process call moment ret")


class Server:
    """One register and its group's generation. The [bug] can show from the step [arm_at] on."""

    def __init__(self, bug, rng, arm_at):
        self.bug = bug
        self.rng = rng
        self.arm_at = arm_at
        self.value = None  # (offset, op id)
        self.before = []  # the earlier values
        self.generation = 1
        self.fired = False
        self.changes = [(-1, 1)]  # (moment, generation)
        self.steps = 0

    def fires(self, bug):
        """Whether [bug] shows now. This is true at most once, so call it after other conditions."""
        if self.bug == bug and not self.fired and self.steps >= self.arm_at:
            self.fired = True
            return True
        return False

    def generation_at(self, moment):
        return next(generation for at, generation in reversed(self.changes) if at <= moment)

    def put(self, value):
        self.before.append(self.value)
        self.value = value


def generate(seed, bug=None, operations=300, kind="members"):
    """Returns (events, whether the bug has shown)."""
    rng = random.Random(f"{seed}/{bug}/{kind}")
    requests = _requests(rng, operations)
    server = Server(bug, rng, operations // 3)
    act = _act_member if kind == "members" else _act_simple
    timed_events = []
    if kind == "members":
        timed_events += _operation(
            -2, -1, "J0", "join", _join_request("rival"), "ok", _join_response("rival", 1)
        )
    for number, (process, call, moment, ret) in enumerate(requests):
        server.steps = number
        timed_events += act(server, rng, process, call, moment, ret, number)
    return _events(timed_events), server.fired


def _requests(rng, count):
    """Returns [count] Requests, in the order in which they take effect."""
    free = [0] * WIDTH  # for each process, when it can send again
    found = []
    for _ in range(count):
        process = free.index(min(free))
        call = free[process] + rng.randrange(1, 500)
        length = rng.randrange(200, 3000)
        moment = call + 1 + rng.randrange(length - 2)
        found.append(Request(process, call, moment, call + length))
        free[process] = call + length + 1
    return sorted(found, key=lambda request: request.moment)


def _operation(call, ret, process, f, request, outcome, response, error=None):
    """Returns [(time, event)] with the invoke and the completion of one operation."""
    base = {"process": process, "f": f, "node": "n1", "client": "model"}
    end = {**base, "type": outcome, "value": response}
    if error is not None:
        end["error"] = error
    return [(call, {**base, "type": "invoke", "value": request}), (ret, end)]


def _events(timed_events):
    """Orders and numbers the events. A process gets a new name after each unknown outcome."""
    events = []
    retired = {}
    for time, event in sorted(timed_events, key=lambda pair: pair[0]):
        event = {"index": len(events), "time": (time + 10) * 1000, **event}
        who = event["process"]
        event["process"] = f"{who}.{retired.get(who, 0)}"
        if event["type"] == "info":
            retired[who] = retired.get(who, 0) + 1
        events.append(event)
    return events


def _join_request(member):
    return {
        "group": GROUP,
        "member": member,
        "instance": None,
        "topics": ["t"],
        "session_ms": 10000,
        "rebalance_ms": 10000,
    }


def _join_response(member, generation):
    return {
        "gen": generation,
        "protocol": "range",
        "leader": member,
        "member": member,
        "members": [],
    }


def _fetch(server, call, ret, process, bugs):
    value = server.value
    has_older_value = len(server.before) > 2 and server.before[-2] != value
    if "stale" in bugs and has_older_value and server.fires("stale"):
        value = server.before[-2]
    if "forgotten" in bugs and value is not None and server.fires("forgotten"):
        value = None
    offset, op = value or (-1, None)
    if "invented" in bugs and value is not None and server.fires("invented"):
        offset += 1
    return _operation(
        call,
        ret,
        process,
        "fetch",
        {"group": GROUP, "parts": [["t", 0]]},
        "ok",
        {"parts": [["t", 0, offset, -1, op, 0]]},
    )


def _commit_request(number, generation, member):
    return {
        "group": GROUP,
        "gen": generation,
        "member": member,
        "instance": None,
        "parts": [["t", 0, number, -1, f"op-{number}"]],
    }


def _act_member(server, rng, process, call, moment, ret, number):
    """Process 0 is the owner, process 1 the rival or the zombie, and the others read."""
    if process == 0:
        if rng.random() < 0.3:
            return _fetch(server, call, ret, "P0", MEMBERS_BUGS)
        return _own_commit(server, rng, call, moment, ret, number)
    if process == 1:
        if rng.random() < 0.12:
            server.generation += 1
            server.changes.append((moment, server.generation))
            if len(server.before) > 3 and server.fires("rollback"):
                server.value = server.before[-2]
            return _operation(
                call,
                ret,
                "P1",
                "join",
                _join_request("rival"),
                "ok",
                _join_response("rival", server.generation),
            )
        return _zombie(server, call, moment, ret, number)
    return _fetch(server, call, ret, f"P{process}", MEMBERS_BUGS)


def _own_commit(server, rng, call, moment, ret, number):
    generation = server.generation_at(call)
    request = _commit_request(number, generation, "owner")
    is_response_lost = rng.random() < 0.03
    if is_response_lost:
        if rng.random() < 0.5 and generation == server.generation:
            server.put((number, f"op-{number}"))
        return _operation(call, ret, "P0", "commit", request, "info", {}, "timeout")
    if generation != server.generation:
        return _operation(call, ret, "P0", "commit", request, "fail", {}, ILLEGAL_GENERATION)
    if not server.fires("lost"):
        server.put((number, f"op-{number}"))
    return _operation(call, ret, "P0", "commit", request, "ok", {"parts": [["t", 0, 0]]})


def _zombie(server, call, moment, ret, number):
    request = _commit_request(number, server.generation_at(call) - 1, "zombie")
    if server.fires("nofence"):
        server.put((number, f"op-{number}"))
        return _operation(call, ret, "P1", "commit", request, "ok", {"parts": [["t", 0, 0]]})
    if server.fires("rejected"):
        server.put((number, f"op-{number}"))
    return _operation(call, ret, "P1", "commit", request, "fail", {}, ILLEGAL_GENERATION)


def _act_simple(server, rng, process, call, moment, ret, number):
    """One or two processes write, and the others read. Few deletions end with an unknown outcome,
    since each of these excuses a lost value."""
    name = f"P{process}"
    draw = rng.random()
    if process > 1 or draw < 0.3:
        return _fetch(server, call, ret, name, SIMPLE_BUGS)
    loss_chance = 0.05 if draw < 0.9 else 0.01
    is_response_lost = rng.random() < loss_chance
    commits_below = 0.95 if process == 0 else 0.9
    if draw < commits_below:
        request = _commit_request(number, -1, "")
        f = "commit"
        value = (number, f"op-{number}")
        response = {"parts": [["t", 0, 0]]}
    elif draw < 0.97:
        request = {"group": GROUP, "parts": [["t", 0]]}
        f, value = "delete_offsets", None
        response = {"parts": [["t", 0, 0]]}
    else:
        request = {"group": GROUP}
        f, value = "delete_group", None
        response = {}
    if is_response_lost:
        if rng.random() < 0.5:
            server.put(value)
        return _operation(call, ret, name, f, request, "info", {}, "timeout")
    bug = "lost" if f == "commit" else "undeleted"
    is_dropped = server.value != value and server.fires(bug)
    if not is_dropped:
        server.put(value)
    return _operation(call, ret, name, f, request, "ok", response)
