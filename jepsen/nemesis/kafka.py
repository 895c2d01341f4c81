"""Faults of Kafka's brokers, and of the network around them. They need a GatewayLab."""

import signal

from jepsen.nemesis.base import BROKERS, NET, Fault


class BrokerFault(Fault):
    claims = frozenset({BROKERS})

    def prepare(self):
        self.kafka = self.lab.kafka
        if self.kafka is None:
            return False
        self.broker = self.rng.choice(self.kafka.ids)
        self.targets = [self.kafka.host_of(self.broker)]
        return True


class Kill(BrokerFault):
    name = "kill-broker"
    seconds = (1, 10)

    def begin(self):
        self.kafka.kill(self.broker)
        return {"targets": self.targets}

    def end(self):
        self.kafka.spawn(self.broker)

    def recover(self):
        self.kafka.start()


class Pause(BrokerFault):
    name = "pause-broker"

    def begin(self):
        self.kafka.kill(self.broker, signal.SIGSTOP)
        return {"targets": self.targets}

    def end(self):
        self.kafka.kill(self.broker, signal.SIGCONT)


class Partition(BrokerFault):
    claims = frozenset({NET})

    def sides(self):
        """Returns two lists of names, between which all packets are dropped."""
        raise NotImplementedError

    def begin(self):
        some, others = self.sides()
        self.lab.net.both(some, others, drop=1)
        return {"targets": some, "others": others}

    def end(self):
        self.lab.net.clear()


class Isolate(Partition):
    """A broker loses the other brokers and, in half of the cases, the nodes. Otherwise it continues
    responding as the coordinator of groups that have another one."""

    name = "isolate-broker"
    seconds = (5, 30)

    def sides(self):
        others = [self.kafka.host_of(i) for i in self.kafka.ids if i != self.broker]
        return self.targets, others + self.rng.choice(([], list(self.lab.nodes)))


class FromKafka(Partition):
    """A node loses one broker or all."""

    name = "partition-from-kafka"

    def sides(self):
        every = [self.kafka.host_of(i) for i in self.kafka.ids]
        return self.names([self.victim()]), self.rng.choice((self.targets, every))


FAULTS = [Kill, Pause, Isolate, FromKafka]
