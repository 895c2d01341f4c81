"""Breaks a valid history in one place, as a broken server would. Each mutation takes (events,
rng) and returns new events, or None if it finds no place. The mutations in NEUTRAL only
remove knowledge, and must not change the verdict.
"""

import copy
import random


class View:
    """Invokes and completions by position, and which commit went where."""

    def __init__(self, events):
        self.events = events
        self.pairs, open_ = {}, {}
        for n, event in enumerate(events):
            if event["type"] == "invoke":
                open_[event["process"]] = n
            elif event["process"] in open_:
                self.pairs[n] = open_.pop(event["process"])

    def completions(self, f, outcome="ok"):
        return [
            n for n in self.pairs if self.events[n]["f"] == f and self.events[n]["type"] == outcome
        ]

    def asked(self, n):
        return self.events[self.pairs[n]]["value"]

    def began(self, n):
        return self.events[self.pairs[n]]["time"]


def _pick(rng, places):
    return rng.choice(places) if places else None


def _edit(events, n, change):
    edited = list(events)
    edited[n] = copy.deepcopy(events[n])
    change(edited[n])
    return edited


def _reads(view):
    """Returns [(event, place in its parts, group)] for all offsets that were read, except missing
    ones."""
    return [
        (n, k, view.asked(n)["group"])
        for n in view.completions("fetch")
        for k, part in enumerate(view.events[n]["value"].get("parts") or [])
        if part[5] == 0 and part[2] >= 0
    ]


def _commits(view):
    """Returns {(group, topic, partition): [(invoke time, end, part)]} for accepted commits, ordered
    by their end."""
    found = {}
    for n in view.completions("commit"):
        asked = view.asked(n)
        errors = {(t, p): error for t, p, error in view.events[n]["value"].get("parts") or []}
        for part in asked["parts"]:
            if errors.get((part[0], part[1]), 0) == 0:
                found.setdefault((asked["group"], part[0], part[1]), []).append(
                    (view.began(n), view.events[n]["time"], part)
                )
    return {key: sorted(those, key=lambda c: c[1]) for key, those in found.items()}


def stale_read(events, rng):
    """A fetch returns an offset that had certainly been overwritten when the fetch was sent."""
    view = View(events)
    commits, places = _commits(view), []
    for n, k, group in _reads(view):
        part = events[n]["value"]["parts"][k]
        done = [c for c in commits.get((group, part[0], part[1]), []) if c[1] < view.began(n)]
        for old in done[:-1]:
            if any(old[1] < newer[0] for newer in done) and old[2][4] != part[4]:
                places.append((n, k, old[2]))
    place = _pick(rng, places)
    if place is None:
        return None
    n, k, old = place

    def change(event):
        event["value"]["parts"][k][2:5] = [old[2], old[3], old[4]]

    return _edit(events, n, change)


def none_read(events, rng):
    """A fetch finds no offset although there was one."""
    view = View(events)
    commits = _commits(view)
    places = [
        (n, k)
        for n, k, group in _reads(view)
        if any(
            c[1] < view.began(n)
            for c in commits.get((group, *events[n]["value"]["parts"][k][:2]), [])
        )
    ]
    place = _pick(rng, places)
    if place is None:
        return None

    def change(event):
        event["value"]["parts"][place[1]][2:5] = [-1, -1, None]

    return _edit(events, place[0], change)


def other_offset(events, rng):
    """A fetch returns an offset that nobody has committed, with the metadata of some commit."""
    place = _pick(rng, _reads(View(events)))
    if place is None:
        return None

    def change(event):
        event["value"]["parts"][place[1]][2] += 1

    return _edit(events, place[0], change)


def rejected_but_read(events, rng):
    """A commit was rejected, and its value was read nevertheless."""
    view = View(events)
    read = {part[4] for n, k, _ in _reads(view) for part in [events[n]["value"]["parts"][k]]}
    places = [
        n
        for n in view.completions("commit")
        if any(part[4] in read for part in view.asked(n)["parts"])
    ]
    n = _pick(rng, places)
    if n is None:
        return None

    def change(event):
        event.update(type="fail", error=22, value={})

    return _edit(events, n, change)


def older_generation(events, rng):
    """A commit was accepted under a generation that was over."""
    view = View(events)
    seen = {}
    for n in view.completions("join"):
        key = (view.asked(n)["group"], events[n]["value"]["gen"])
        seen[key] = min(seen.get(key, events[n]["time"]), events[n]["time"])
    places = [
        n
        for n in view.completions("commit")
        if view.asked(n)["gen"] > 1
        and seen.get((view.asked(n)["group"], view.asked(n)["gen"]), view.began(n)) < view.began(n)
    ]
    n = _pick(rng, places)
    if n is None:
        return None

    def change(event):
        event["value"]["gen"] -= 1

    return _edit(events, view.pairs[n], change)


def generation_falls(events, rng):
    """A join receives a lower generation than another client received before the join was sent."""
    view = View(events)
    joins = view.completions("join")
    places = [
        n
        for n in joins
        for m in joins
        if view.asked(n)["group"] == view.asked(m)["group"]
        and events[m]["time"] < view.began(n)
        and events[m]["value"]["gen"] > 1
    ]
    n = _pick(rng, places)
    if n is None:
        return None

    def change(event):
        event["value"]["gen"] = 1
        event["value"]["members"] = []

    return _edit(events, n, change)


def other_assignment(events, rng):
    """A member gets a partition that its leader has not assigned to it."""
    view = View(events)
    sent = {
        (view.asked(n)["group"], view.asked(n)["gen"])
        for n in view.completions("sync")
        if view.asked(n)["assignments"]
    }
    places = [
        n
        for n in view.completions("sync")
        if (view.asked(n)["group"], view.asked(n)["gen"]) in sent
    ]
    n = _pick(rng, places)
    if n is None:
        return None

    def change(event):
        event["value"]["assignment"] = [*event["value"]["assignment"], ["other", [0]]]

    return _edit(events, n, change)


def evicted(events, rng):
    """A heartbeat within the session gets UNKNOWN_MEMBER_ID."""
    view = View(events)
    last, places = {}, []
    for n in sorted(view.completions("heartbeat")):
        asked = view.asked(n)
        key = (asked["group"], asked["member"])
        if (
            key in last
            and view.began(n) > events[last[key]]["time"]
            and events[n]["time"] - view.began(last[key]) < 1_500_000_000
        ):
            places.append(n)
        last[key] = n
    n = _pick(rng, places)
    if n is None:
        return None

    def change(event):
        event.update(type="fail", error=25, value={})

    return _edit(events, n, change)


def unknown_error(events, rng):
    """A response has an error that no server of this kind gives."""
    view = View(events)
    n = _pick(rng, list(view.pairs))

    def change(event):
        event.update(type="info", error=999, value={})

    return None if n is None else _edit(events, n, change)


def lost_response(events, rng):
    """Neutral: the response to a commit was lost."""
    view = View(events)
    n = _pick(rng, view.completions("commit"))
    if n is None:
        return None
    process = events[n]["process"]
    edited = [
        event if m <= n or event["process"] != process else {**event, "process": f"{process}+"}
        for m, event in enumerate(events)
    ]
    return _edit(edited, n, lambda event: event.update(type="info", error="timeout", value={}))


def unseen_read(events, rng):
    """Neutral: a fetch failed."""
    n = _pick(rng, View(events).completions("fetch"))
    if n is None:
        return None
    return _edit(events, n, lambda event: event.update(type="fail", error=16, value={}))


BREAKING = (
    stale_read,
    none_read,
    other_offset,
    rejected_but_read,
    older_generation,
    generation_falls,
    other_assignment,
    evicted,
    unknown_error,
)
NEUTRAL = (lost_response, unseen_read)


def mutate(events, mutation, seed):
    return mutation(events, random.Random(f"{seed}/{mutation.__name__}"))
