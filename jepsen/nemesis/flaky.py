"""An unreliable network: between the nodes, between nodes and clients, or around one node."""

from jepsen.nemesis.base import NET, Fault


class Flaky(Fault):
    claims = frozenset({NET})

    def rule(self):
        """Returns keys of net/link.h with their values. Chances are in parts per million."""
        raise NotImplementedError

    def begin(self):
        rule = self.rule()
        where = self.rng.choice(("peers", "clients", "one", "all"))
        nodes = list(self.lab.nodes)
        places = self.lab.client_places
        targets = nodes
        if where in ("peers", "all"):
            self.lab.net.both(nodes, nodes, **rule)
        if where in ("clients", "all"):
            self.lab.net.both(nodes, places, **rule)
        if where == "one":
            targets = self.names([self.victim()])
            others = [name for name in nodes + places if name not in targets]
            self.lab.net.both(targets, others, **rule)
        return {"targets": targets, "where": where, "rule": rule}

    def end(self):
        self.lab.net.clear()


class Loss(Flaky):
    name = "flaky-loss"

    def rule(self):
        return {"loss": self.rng.choice((10_000, 50_000, 150_000, 300_000))}


class Delay(Flaky):
    name = "flaky-delay"

    def rule(self):
        delay_us = self.rng.choice((5, 20, 50, 200)) * 1000
        return {"delay_us": delay_us, "jitter_us": delay_us}


class Reorder(Flaky):
    name = "flaky-reorder"

    def rule(self):
        return {
            "reorder": self.rng.choice((50_000, 250_000)),
            "reorder_us": 10_000,
            "delay_us": 2_000,
        }


class Duplicate(Flaky):
    name = "flaky-duplicate"

    def rule(self):
        return {"duplicate": self.rng.choice((50_000, 500_000))}


class Corrupt(Flaky):
    """One byte of a frame changes. Checksums notice this, and the frame is lost."""

    name = "flaky-corrupt"

    def rule(self):
        return {"corrupt": self.rng.choice((10_000, 100_000))}


class Slow(Flaky):
    name = "flaky-rate"

    def rule(self):
        return {"rate_bytes": self.rng.choice((20_000, 100_000, 500_000))}


class Hold(Flaky):
    """Frames are held back. At the end they all arrive at once, in order."""

    name = "flaky-hold"
    seconds = (1, 8)

    def rule(self):
        return {"hold": 1}


class Mixed(Flaky):
    """Loss, delay, duplication, reordering and corruption together, each of them mild."""

    name = "flaky-mixed"

    def rule(self):
        return {
            "loss": 20_000,
            "delay_us": 10_000,
            "jitter_us": 30_000,
            "duplicate": 20_000,
            "reorder": 50_000,
            "reorder_us": 20_000,
            "corrupt": 5_000,
        }


FAULTS = [Loss, Delay, Reorder, Duplicate, Corrupt, Slow, Hold, Mixed]
