"""Client faults: joins, leaves, crashes and pauses. The workloads carry this out."""

from jepsen.nemesis.base import CLIENTS, TICK_S, Fault


class ClientFault(Fault):
    claims = frozenset({CLIENTS})

    def prepare(self):
        return self.running is not None and bool(self.running.members())

    def end(self):
        pass


class Churn(ClientFault):
    """Members keep joining and leaving."""

    name = "client-churn"

    def begin(self):
        self.period_s = self.random_between(0.5, 2)
        self.wait_s = 0.0
        self.count = 0
        return {"targets": [], "period_s": self.period_s}

    def tick(self):
        self.wait_s -= TICK_S
        if self.wait_s <= 0:
            self.wait_s = self.period_s
            self.running.churn()
            self.count += 1

    def end(self):
        return {"changes": self.count}


class Kill(ClientFault):
    name = "client-kill"
    seconds = (1, 3)

    def begin(self):
        member = self.running.kill()
        return {"targets": [], "members": [member]}


class Pause(ClientFault):
    """For less than a session, or for longer. In the latter case the client comes back as a
    zombie."""

    name = "client-pause"
    seconds = (1, 15)

    def begin(self):
        members = self.running.members()
        self.rng.shuffle(members)
        self.members = members[: self.rng.choice((1, 1, 3))]
        for member in self.members:
            self.running.pause(member)
        return {"targets": [], "members": self.members}

    def end(self):
        for member in self.members:
            self.running.resume(member)


FAULTS = [Churn, Kill, Pause]
