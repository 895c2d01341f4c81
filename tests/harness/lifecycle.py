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
        """Runs rosterctl, which must exit with [status], and returns all output. The command is
        repeated if a change of leader hides its outcome."""

        def run():
            done = rosterctl("-b", self.bootstrap(nodes), "--timeout", "150s", *args, timeout=400)
            return None if done.returncode == UNKNOWN else done

        done = self.wait(run, 10, "the outcome stays unknown")
        self.assertEqual(done.returncode, status, done)
        return done.stdout + done.stderr

    def call(self, function):
        """Returns function(client), with a client of the leader. It retries across a failover."""
        with groups.Coordinator(self.cluster, kind=consumers.Client) as coordinator:
            return coordinator.request(function, again={*groups.RETRIABLE, REQUEST_TIMED_OUT})

    def commit(self, group, offsets, *member):
        """Returns the set of errors. [member] is a generation and a member id, as from
        classic()."""
        return set(self.call(lambda client: client.commit(group, offsets, *member)).values())

    def stored(self, group):
        """Returns the group's committed offsets, as {(topic, partition): offset}."""
        _, offsets = self.call(lambda client: client.fetch(group))
        return offsets

    def classic(self, group):
        """Makes a stable group of one member. Returns its generation and member id."""

        def join(member, session_ms):
            return self.call(
                lambda client: client.join(
                    group, member, session_ms=session_ms, rebalance_ms=60_000
                )
            )

        # If this response is lost, the group waits for the unused id until its session ends.
        member = join("", session_ms=30_000).member

        def join_and_sync():
            generation = join(member, LONG_MS).generation
            error, _ = self.call(lambda client: client.sync(group, generation, member))
            return None if error else (generation, member)

        return self.wait(join_and_sync, 10, f"{group} does not form")

    def assigned(self, group, partitions):
        """Makes a KIP-848 group of one member. Returns the member when it has this many
        partitions."""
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
