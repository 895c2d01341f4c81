"""What real Kafka clients do when the network cuts off one node. They follow the leader only by
their own means, so a probe that tries other nodes by itself would not show these faults."""

import collections
import re
import shlex
import subprocess
import sys
import time
import unittest

import pytest

from jepsen.clients import examples
from jepsen.lab.lab import ADMIN_PORT, Lab
from jepsen.lab.net import SELF, address
from jepsen.testing import PROGRAMS
from tests.harness import metrics, timing
from tests.harness.fake_kafka import FakeKafka
from tests.harness.programs import OK, REJECTED, rosterctl

pytestmark = [
    pytest.mark.slow,
    pytest.mark.root,
    pytest.mark.namespace(sys.executable, "-m", "jepsen.clients.examples"),
]

PARTITIONS = 2
SESSION_S = 45  # the default of the clients and of the nodes
START_S = 60
RESUME_S = 5
OUTAGE_S = 30
SLOWER_S = {"platformatic": 5}  # it waits a second after each error
# platformatic gives up if the first of its addresses names no leader in Metadata for some seconds.
PERSISTENT = [name for name in examples.KINDS if name != "platformatic"]
KAFKA_PORTS = 9100
SETTINGS = {"raft.election.timeout.ms": timing.ELECTION_MS}
GATEWAY_SETTINGS = {
    "gateway.bootstrap.servers": f"{address(SELF)}:{KAFKA_PORTS + 1}",
    "gateway.groups": "*",
    "gateway.threads": 1,
    "gateway.refresh.interval.ms": 500,
}


@pytest.fixture(scope="module")
def shared_lab(tmp_path_factory):
    """A sandbox has room for one."""
    out = tmp_path_factory.mktemp("lab")
    clients = len(examples.KINDS)
    with Lab(3, PROGRAMS, out, seed=1, clients=clients, settings=SETTINGS) as ClientsTest.lab:
        yield


@pytest.mark.usefixtures("shared_lab")
class ClientsTest(unittest.TestCase):
    def start_lab(self, settings):
        """Forms a new cluster, which remembers nothing of the previous test."""
        self.lab.net.clear()
        for i in self.lab.ids:
            self.lab.kill(i)
            self.lab.disks[i].remove("data")
        self.log_starts = {i: self.lab.log(i).stat().st_size for i in self.lab.ids}
        self.addCleanup(setattr, self.lab, "settings", dict(self.lab.settings))
        self.lab.reconfigure(settings)
        for i in self.lab.ids:
            self.lab.run(i)
        self.wait_whole()

    def wait_whole(self):
        self.lab.net.clear()
        self.wait(lambda: self.ctl("cluster", "health").returncode == OK, "not healthy", START_S)

    def ctl(self, *words):
        """No rule of the network applies to it."""
        return rosterctl("-b", ",".join(self.lab.nodes), *words)

    def start_workers(self, bootstrap, has_timeouts=False, names=examples.KINDS):
        self.workers = []
        for name in names:
            self.add_worker(name, bootstrap, has_timeouts)
        self.wait_commits(START_S)

    def add_worker(self, name, bootstrap, has_timeouts):
        place = self.lab.client_places[len(self.workers)]
        self.workers.append(examples.Worker(self.lab, name, place, bootstrap, has_timeouts))
        self.addCleanup(self.workers[-1].stop)

    def leader(self):
        return self.lab.watch.last_leader

    def others(self, node):
        return [i for i in self.lab.ids if i != node]

    def cut(self, node, places):
        self.lab.net.both([self.lab.names[node]], places, drop=1)

    def cut_from_peers(self, node):
        self.cut(node, [self.lab.names[i] for i in self.others(node)])

    def wait(self, condition, problem, timeout_s=RESUME_S):
        timing.wait_until(
            condition, timeout_s, lambda: f"{problem}\n{self.lab.tails()}", interval_s=0.05
        )

    def wait_commits(self, timeout_s):
        """Waits until each worker has committed again. Returns {name: the time of that}."""
        first, resumed = {}, {}

        def waiting():
            return [worker for worker in self.workers if worker.name not in resumed]

        def have_all_committed():
            with examples.connect(self.lab, self.leader()) as client:
                for worker in waiting():
                    progress = worker.progress(client)
                    if progress is None:
                        continue
                    first.setdefault(worker.name, progress)
                    if progress > first[worker.name]:
                        resumed[worker.name] = time.monotonic()
            return not waiting()

        def problem():
            return f"no commit: {[worker.name for worker in waiting()]}, unlike {resumed}"

        timing.wait_until(have_all_committed, timeout_s, problem, interval_s=0.1)
        return resumed

    def expect_failover(self, deposed, began, limit_s):
        self.wait(lambda: self.leader() != deposed, "no other node leads")
        self.expect_commits(began, limit_s)

    def expect_commits(self, began, limit_s):
        resumed = self.wait_commits(SESSION_S)
        for name, at in resumed.items():
            timing.at_most(
                self, f"{name} commits again", at - began, limit_s + SLOWER_S.get(name, 0)
            )

    def memberships(self):
        with examples.connect(self.lab, self.leader()) as client:
            return {worker.name: worker.membership(client) for worker in self.workers}

    def expect_same_members_after_a_session(self, before):
        time.sleep(SESSION_S + RESUME_S)
        self.assertEqual(self.memberships(), before)

    def count_frames(self, nodes):
        """From each worker to these nodes. To a closed port, each is an attempt to connect."""
        frames = collections.Counter(
            {pair: counters["frames"] for pair, counters in self.lab.net.counters().items()}
        )
        return {
            worker.name: sum(frames[worker.place, self.lab.names[i]] for i in nodes)
            for worker in self.workers
        }

    def count_accepted(self, node):
        """The connections that the node has accepted from Kafka's clients."""
        link = self.lab.http_connection(self.lab.names[node], ADMIN_PORT, timing.RESPONSE_S)
        link.request("GET", "/metrics")
        series = metrics.parse(link.getresponse().read().decode())
        link.close()
        return sum(series["roster_client_connections_accepted_total"].values())


class WithoutKafka(ClientsTest):
    def setUp(self):
        self.start_lab({})
        self.lab.create_topic(examples.TOPIC, PARTITIONS)

    def test_clients_leave_a_leader_that_is_cut_from_its_peers(self):
        """In later rounds a client has been to every node, and so picks among all."""
        self.start_workers(self.lab.ids)
        before = self.memberships()
        for _ in self.lab.ids:
            self.wait_whole()
            self.wait_commits(START_S)
            deposed = self.leader()
            began = time.monotonic()
            self.cut_from_peers(deposed)
            self.expect_failover(deposed, began, RESUME_S)
        self.expect_same_members_after_a_session(before)

    def test_new_clients_leave_a_follower_that_is_cut_from_its_peers(self):
        follower = self.others(self.leader())[0]
        self.cut_from_peers(follower)
        self.start_workers([follower], names=PERSISTENT)

    def test_new_clients_leave_a_follower_that_is_cut_from_the_leader(self):
        follower = self.others(self.leader())[0]
        self.cut(follower, [self.lab.names[self.leader()]])
        self.start_workers([follower], names=PERSISTENT)

    def test_an_election_closes_no_connection(self):
        self.start_workers(self.lab.ids)
        killed = self.leader()
        self.lab.kill(killed)
        self.expect_failover(killed, time.monotonic(), RESUME_S)
        for i in self.lab.ids:
            self.assertFalse(self.lab.logs.says(i, " cut_off ", self.log_starts[i]))

    def test_a_lost_majority_causes_no_storm_of_connections(self):
        """A client dials the dead nodes as it would dead brokers, and seldom the survivor."""
        self.start_workers(self.lab.ids, names=PERSISTENT)
        survivor = self.leader()
        known = self.count_accepted(survivor)
        for i in self.others(survivor):
            self.lab.kill(i)
        frames = self.count_frames(self.others(survivor))
        time.sleep(OUTAGE_S)
        dials = {
            name: count - frames[name]
            for name, count in self.count_frames(self.others(survivor)).items()
        }
        print(f"attempts to connect to the dead nodes: {dials}")
        self.assertLess(max(dials.values()), 10 * OUTAGE_S)
        accepted = self.count_accepted(survivor) - known
        print(f"{len(self.workers)} clients have connected {accepted} times")
        self.assertLess(accepted, OUTAGE_S / 2 * len(self.workers))
        began = time.monotonic()
        for i in self.others(survivor):
            self.lab.run(i)
        self.wait_whole()
        self.expect_commits(began, RESUME_S)

    def test_the_timeouts_of_the_examples_outlast_a_leader_that_vanishes(self):
        lost = self.leader()
        self.start_workers(self.lab.ids, has_timeouts=True, names=PERSISTENT)
        # The next test has the case in which its first address is lost.
        self.add_worker("platformatic", [*self.others(lost), lost], has_timeouts=True)
        self.wait_commits(START_S)
        before = self.memberships()
        began = time.monotonic()
        self.cut_from_peers(lost)
        self.cut(lost, self.lab.client_places)
        self.expect_failover(lost, began, 30)
        self.expect_same_members_after_a_session(before)

    def test_platformatic_does_not_hang_if_its_first_address_vanishes(self):
        """It can then miss the loss of its coordinator, and would wait for that node's return."""
        lost = self.leader()
        self.start_workers([lost, *self.others(lost)], has_timeouts=True, names=["platformatic"])
        (worker,) = self.workers
        self.cut_from_peers(lost)
        self.cut(lost, self.lab.client_places)
        self.wait(lambda: self.leader() != lost, "no other node leads")

        def progress():
            with examples.connect(self.lab, self.leader()) as client:
                return worker.progress(client) or 0

        before = timing.wait_until(progress, RESUME_S, "the new leader has no offsets")
        self.wait(
            lambda: worker.process.poll() is not None or progress() > before,
            "it neither commits nor asks for a restart",
            2 * SESSION_S,
        )
        if worker.process.poll() is not None:
            self.assertIn("not available in the current cluster metadata", worker.log.read_text())
            self.start_workers([lost, *self.others(lost)], has_timeouts=True, names=[worker.name])

    def test_the_doctor_helps_if_the_leader_is_cut_from_the_clients(self):
        """The operator is where the clients are, and so cannot reach the leader either."""
        self.start_workers(self.lab.ids, has_timeouts=True)
        before = self.memberships()
        lost = self.leader()
        self.cut(lost, self.lab.client_places)
        nodes = ",".join(self.lab.names[i] for i in [lost, *self.others(lost)])
        for command in ["cluster", "health"], ["doctor"]:
            report = self.operate("-b", nodes, *command, status=REJECTED)
            self.assertIn(f"node {lost}: error: listener_unreachable", report)
        (advised,) = re.findall(r"^  \$ rosterctl (cluster transfer .*)", report, re.M)
        began = time.monotonic()
        self.operate(*shlex.split(advised))
        self.expect_failover(lost, began, 30)
        self.assertEqual(self.memberships(), before)
        report = self.operate("-b", nodes, "cluster", "health", status=REJECTED)
        self.assertIn(f"node {lost}: warning: listener_unreachable", report)
        self.assertNotIn("cluster transfer", report)

    def operate(self, *words, status=OK):
        """Runs rosterctl beside the clients, and returns its output."""
        command = self.lab.client_command(self.lab.client_places[0], [PROGRAMS.rosterctl, *words])
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, status, done)
        print(done.stdout)
        return done.stdout


class AsGateway(ClientsTest):
    """Kafka has one broker, so all records and nearly all lookups pass through one node."""

    def setUp(self):
        self.kafka = FakeKafka(1, KAFKA_PORTS, host=address(SELF))
        self.kafka.create_topic(examples.TOPIC, PARTITIONS)
        self.kafka.hooks["Fetch"] = lambda _: time.sleep(0.2)  # as a broker without records does
        self.enterContext(self.kafka)
        self.start_lab(GATEWAY_SETTINGS)

    def test_clients_find_the_leader_and_keep_fetching(self):
        self.start_workers(self.lab.ids)
        before = self.memberships()
        for node in self.lab.ids:  # one of them has the broker's endpoint
            self.wait_whole()
            self.transfer(node)
            self.wait_commits(START_S)
            began = time.monotonic()
            self.cut_from_peers(node)
            self.expect_failover(node, began, RESUME_S)
            self.expect_fetches()
        self.assertEqual(self.memberships(), before)

    def transfer(self, node):
        done = self.ctl("cluster", "transfer", node)
        self.assertEqual(done.returncode, OK, done)
        self.wait(lambda: self.leader() == node, "the transfer is not logged")

    def expect_fetches(self):
        known = len(self.kafka.calls("Fetch"))
        self.wait(lambda: len(self.kafka.calls("Fetch")) > known, "no Fetch reaches the broker")
