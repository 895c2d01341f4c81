"""R37 (confirmed reads): a cluster that stores nothing still notices a disk that has failed."""

import contextlib
import functools
import resource
import time

from tests.harness import groups, http_api, worker_api
from tests.harness.programs import rosterctl
from tests.harness.wire import ClosedError

DISK_TEST_S = 1  # SUBMISSION_DISK_TEST_NS
SERVED = 200
EXIT_LOG_FAILED = 70


class IdleDisks(worker_api.Case):
    def make(self, *arguments, **options):
        """The nodes ignore SIGXFSZ, as Python does, so that a write beyond their limit fails."""
        cluster = super().make(*arguments, **options)
        cluster.spawn = functools.partial(cluster.spawn, restore_signals=False)
        return cluster

    def begin_idle(self, nodes):
        cluster = self.begin(nodes)
        self.member = worker_api.Member(cluster)
        self.settle([self.member], [4])
        self.leader = cluster.wait_leader()
        self.follower = self.leader % nodes + 1

    def fail_disk(self, node):
        """From now on, each write of the node to a file fails."""
        self.cluster.expected_exits = {EXIT_LOG_FAILED}
        resource.prlimit(self.cluster.pid(node), resource.RLIMIT_FSIZE, (0, 0))

    def wait_for_exit(self, node, action):
        def has_ended():
            action()
            return not self.cluster.is_alive(node)

        self.wait(has_ended, 5, f"node {node} has not noticed its disk")

    def health(self):
        nodes = ",".join(f"127.0.0.1:{port}" for port in self.cluster.admin_ports.values())
        return rosterctl("-b", nodes, "cluster", "health")

    def test_renewals_show_the_failed_disk_of_a_follower(self):
        self.begin_idle(3)
        self.fail_disk(self.follower)
        self.wait_for_exit(self.follower, self.member.send_heartbeat)
        self.assertNotEqual(self.health().returncode, 0)

    def test_renewals_show_the_failed_disk_of_the_leader(self):
        self.begin_idle(3)
        self.fail_disk(self.leader)
        self.wait_for_exit(self.leader, self.member.send_heartbeat)
        self.member.send_heartbeat()
        self.assertEqual(len(self.member.shards), 4)

    def test_the_health_check_shows_it_in_a_cluster_that_nobody_uses(self):
        self.begin_idle(3)
        self.fail_disk(self.follower)
        self.wait_for_exit(self.follower, self.health)
        self.assertNotEqual(self.health().returncode, 0)

    def lose_volume(self):
        """A replacement that gets the volume of a single node waits for one session, which is only
        so much longer than a lease."""
        self.begin_idle(1)
        self.fail_disk(1)
        time.sleep(DISK_TEST_S)

    def test_a_node_without_its_volume_renews_no_lease(self):
        self.lose_volume()
        with contextlib.suppress(ConnectionError):
            body = self.member.body(wait_ms=0)
            response = http_api.send(self.port, "PUT", self.member.path, body)
            self.assertNotEqual(response.status, SERVED)
        self.wait(lambda: not self.cluster.is_alive(1), 5, "the node still runs")

    def test_a_node_without_its_volume_serves_no_read(self):
        self.lose_volume()
        with (
            contextlib.suppress(ClosedError, ConnectionError),
            groups.connect(self.cluster, 1) as client,
        ):
            error, _ = client.fetch("g")
            self.assertNotEqual(error, 0)
        self.wait(lambda: not self.cluster.is_alive(1), 5, "the node still runs")
