"""A base for tests that stop, start and replace the nodes of self.cluster. Its calls follow the
leader, and its members have sessions that outlast the test."""

from tests.harness import consumers, groups, http_api
from tests.harness.programs import OK, UNKNOWN, rosterctl

REQUEST_TIMED_OUT = 7
LONG_MS = 1_800_000
PATIENT = {
    "group.consumer.session.timeout.ms": LONG_MS,
    "shutdown.linger.ms": 0,
    "group.consumer.max.session.timeout.ms": LONG_MS,
    "group.initial.rebalance.quiet.ms": 1,
}


class LifecycleTest(http_api.AdminTest):
    def make(self, n, settings=None, **options):
        self.cluster = super().make(n, {**PATIENT, **(settings or {})}, **options)
        return self.cluster

    def bootstrap(self, nodes=None):
        ports = self.cluster.admin_ports
        return ",".join(f"127.0.0.1:{ports[i]}" for i in nodes or ports)

    def ctl(self, *args, status=OK, nodes=None):
        """Returns all output. The command is repeated if a change of leader hides its outcome."""

        def run():
            done = rosterctl("-b", self.bootstrap(nodes), "--timeout", "150s", *args, timeout=400)
            return done.returncode != UNKNOWN and done

        done = self.wait(run, 10, "the outcome stays unknown")
        self.assertEqual(done.returncode, status, done)
        return done.stdout + done.stderr

    def call(self, function):
        with groups.Coordinator(self.cluster, kind=consumers.Client) as coordinator:
            return coordinator.request(function, again={*groups.RETRIABLE, REQUEST_TIMED_OUT})

    def commit(self, group, offsets, *member):
        """Returns the set of errors."""
        return set(self.call(lambda client: client.commit(group, offsets, *member)).values())

    def stored(self, group):
        return self.call(lambda client: client.fetch(group))[1]

    def classic(self, group):
        """Makes a stable group of one member. Returns its generation and member id."""

        def enter():
            joined = self.call(lambda client: client.join(group, member, **options))
            synced = self.call(lambda client: client.sync(group, joined.generation, member))
            return synced[0] == 0 and (joined.generation, member)

        options = {
            "session_ms": LONG_MS,
            "rebalance_ms": 60_000,
            "protocols": [("range", groups.subscription(["jobs"]))],
        }
        first = {
            **options,
            "session_ms": 30_000,
        }  # the group waits for an id whose response was lost
        member = self.call(lambda client: client.join(group, "", **first)).member
        return self.wait(enter, 10, f"{group} does not form")

    def assigned(self, group, partitions):
        """Makes a KIP-848 group of one member, and returns that."""
        member = consumers.Member(self.cluster, group, "m", asks_owner_epochs=True)
        self.addCleanup(member.close)
        consumers.settle([member], partitions)
        return member

    def wait_probe(self, i, path="/readyz", status=200):
        def responds():
            self.assertTrue(self.cluster.is_alive(i), self.cluster.tails())
            try:
                return http_api.get(self.cluster, i, path).status == status
            except OSError:
                return False

        self.wait(responds, 20, f"node {i} does not respond to {path} with {status}")
