"""The base classes of all faults.

A fault object is made each time that the fault happens, with random numbers that decide
everything about it.

    missing()   of the class: what the machine lacks for it, or None. The fault is then skipped
    prepare()   waits for its moment and decides; may take seconds, and does no harm. False: not
                possible now (for example because there is no snapshot to damage)
    begin()     does the harm, at once; returns its parameters for the history, "targets" among them
    play()      takes the further steps of a fault that has several; it lasts until this returns
    tick()      called every TICK_S while it lasts
    end()       ends the harm, at once; may return more for the history
    recover()   brings back what did not come back by itself, and waits for it

`claims` says what the fault works with. Two faults at the same time share no claim. After
begin(), the history gets the parameters and also: id, leader (when it began) and majority. The
latter says whether a majority of healthy nodes stays connected to each other and to all clients.
A class with `majority = False` promises no such majority, whatever the lab believes.
"""

NET, NODES, DISK, CPU, CLOCK, CLIENTS = "net", "nodes", "disk", "cpu", "clock", "clients"
BROKERS, PROXIES = "brokers", "proxies"
TICK_S = 0.1


class Fault:
    name = ""
    claims = frozenset()
    majority = None  # None: as the lab sees it
    seconds = (5, 15)  # how long it lasts

    def __init__(self, lab, rng, running=None):
        """[running]: the workloads, or None."""
        self.lab = lab
        self.rng = rng
        self.running = running

    @staticmethod
    def missing():
        return None

    def prepare(self):
        return True

    def begin(self):
        raise NotImplementedError

    def play(self, is_timed):
        """[is_timed]: whether it may check anything that a busy machine could make fail."""

    def tick(self):
        pass

    def end(self):
        raise NotImplementedError

    def recover(self):
        pass

    # Choosing targets

    def leader(self):
        """The id of the last node that was seen to lead, or None."""
        leader = self.lab.watch.last_leader
        return leader if leader is not None and self.lab.is_alive(leader) else None

    def victim(self):
        """The leader in half of the cases, and otherwise another node."""
        up = self.lab.alive() or self.lab.ids
        leader = self.leader()
        if leader is not None and self.rng.random() < 0.5:
            return leader
        return self.rng.choice([i for i in up if i != leader] or up)

    def victims(self, count):
        """This many nodes. In half of the cases the leader is one of them."""
        first = self.victim()
        rest = [i for i in self.lab.ids if i != first]
        self.rng.shuffle(rest)
        return [first, *rest[: count - 1]]

    def minority_size(self):
        return (len(self.lab.ids) - 1) // 2

    def majority_size(self):
        return len(self.lab.ids) // 2 + 1

    def names(self, ids):
        return [self.lab.names[i] for i in ids]

    def random_between(self, low, high):
        """Rounded, so that it is easy to read in the history."""
        return round(self.rng.uniform(low, high), 3)


class Restarting(Fault):
    """A fault whose targets (self.target_ids) must respond again at the end. If one rejects
    its directory, the documented steps are followed."""

    recovery_s = 60.0

    def __init__(self, *args):
        super().__init__(*args)
        self.target_ids = []

    def recover(self):
        for i in self.target_ids:
            if i not in self.lab.supervisor.damaged:
                self.lab.run(i)
        for i in self.target_ids:
            self.lab.recovery.wait_back(i, self.recovery_s)
