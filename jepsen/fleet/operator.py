"""An operator who pauses, seeks and drains in one group, through the admin port of any node.

A request with an unknown outcome may take effect much later. It must not disturb later faults, so:

- each pause has its own reason, and a resume names it;
- after such a drain or undrain the worker is replaced;
- after such a seek the shard is not paused again.
"""

import itertools
import time

from jepsen.lab.lab import ADMIN_PORT

HOLD_S = (1, 10)  # how long a pause or a drain lasts
UNKNOWN = (None, 504)  # the HTTP statuses that leave the outcome unknown; None: no response


class Operator:
    def __init__(self, group):
        self.group = group
        self.lab = group.lab
        self.rng = group.rng
        self.reasons = map(str, itertools.count())
        self.pausable = list(group.shards)
        self.is_in_doubt = False  # a change of this fault has an unknown outcome
        self.late_reasons = set()  # of finished pauses that may take effect again

    def call(self, path, body=None):
        """Tries a request below the group's path once. Returns the status and the JSON."""
        return self.lab.http(
            self.rng.choice(list(self.lab.nodes)),
            ADMIN_PORT,
            "POST" if body else "GET",
            f"groups/{self.group.name}{path}",
            body,
        )

    def change(self, path, body, *final):
        """Repeats the request until it gets one of the [final] statuses, which it returns."""

        def attempt():
            status, _ = self.call(path, body)
            if status in UNKNOWN:
                self.is_in_doubt = True
            return status

        return self.group.wait(attempt, accept=lambda status: status in final)

    def read(self, path):
        """Repeats a GET until it succeeds, and returns the JSON."""

        def attempt():
            status, body = self.call(path)
            return body if status == 200 else None

        return self.group.wait(attempt)

    def hold(self, workers):
        """Replaces one of [workers], which causes rebalances, and waits. Returns the number of
        elections in that time."""
        elections = self.lab.watch.counts["leading"]
        self.group.term(self.rng.choice(sorted(workers)))
        time.sleep(self.rng.uniform(*HOLD_S))
        return self.lab.watch.counts["leading"] - elections

    # Pauses

    def pause(self):
        """Pauses a shard, holds the pause through a rebalance, and resumes it."""
        if not self.pausable:
            return
        group = self.group
        shard = self.rng.choice(self.pausable)
        reason = next(self.reasons)
        request = {"shards": [f"{group.topic}/{shard}"], "reason": reason}
        self.is_in_doubt = False

        def is_stored():
            """A late pause of the same shard keeps its reason until step() removes it."""
            self.change("/pause", request, 200, 202)
            return any(pause["reason"] == reason for pause in self.read("/policy")["pauses"])

        group.wait(is_stored)
        # The status is 202 until the owner has released the shard.
        self.change("/pause", request, 200)
        group.note("paused", shard=shard)
        group.forget_owner(shard)
        if group.kind == "named":  # the other groups' offsets are checked never to fall
            self.seek(shard)
        elections = self.hold(group.workers)
        group.note("resume", shard=shard, number=elections)
        self.change("/resume", {"all": True, "only_reason": reason}, 204)
        if self.is_in_doubt:
            self.late_reasons.add(reason)

    def seek(self, shard):
        offset = self.rng.randrange(1000)
        self.group.note("seek", shard=shard, number=offset)
        status, _ = self.call(
            "/seek", {"offsets": [{"topic": self.group.topic, "name": shard, "offset": offset}]}
        )
        if status in UNKNOWN or status == 202:
            self.pausable.remove(shard)
        elif status < 300:
            self.group.note("sought", shard=shard, number=offset)

    def step(self):
        """Resumes late pauses. Runs beside the faults."""
        time.sleep(1)
        status, policy = self.call("/policy")
        if status != 200:
            return
        for pause in policy["pauses"]:
            if pause["reason"] in self.late_reasons:
                self.call("/resume", {"all": True, "only_reason": pause["reason"]})

    # Drains

    def member_of(self, worker):
        """Its member id, or None. A fenced member has no name."""
        for member in self.read("")["members"]:
            if member["address"] == worker and member["name"]:
                return member["member_id"]
        return None

    def has_lasted(self, worker, member):
        """A drain ends with its member. After its session, a worker rejoins with the same id."""
        if self.member_of(worker) != member:
            return False
        expiry = f"member_expired group={self.group.name} member={member}"
        return not any(self.lab.logs.says(i, expiry) for i in self.lab.ids)

    def drain(self, worker):
        """Drains the worker, holds the drain through a rebalance, and ends it."""
        group = self.group
        member = self.member_of(worker)
        if member is None:
            return
        self.is_in_doubt = False
        status = self.change("/drain", {"member": member}, 200, 404)
        if status == 200:
            group.note("drained", worker)
            elections = self.hold(group.workers.keys() - {worker})
            group.note("undrain", worker)
            if self.has_lasted(worker, member):
                group.note("lasted", worker, number=elections)
        self.change("/undrain", {"member": member}, 204, 404)
        if self.is_in_doubt:
            group.term(worker)
