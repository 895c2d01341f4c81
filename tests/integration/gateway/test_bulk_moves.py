"""rosterctl gateway move with several groups."""

import contextlib
import json
import re
import socket
import subprocess

from tests.harness import http_api
from tests.harness.fake_kafka import SILENCE
from tests.harness.programs import OK, REJECTED, ROSTERCTL, UNKNOWN, UNREACHABLE, USAGE, rosterctl
from tests.harness.timing import wait_until
from tests.integration.gateway.test_offsets import DIRECT_MEMBER, LEDGER, LOADING, Case

CONCURRENT_MOVES = 32  # LIMIT_CONCURRENT_MOVES
LISTINGS = 2  # ADMIN_GROUP_LISTINGS
PATH = "/v1/gateway/kafka-groups"


class Bulk(Case):
    KAFKA, NODE_PORT = {"brokers": 2, "port": 30900, "wide_partitions": 1}, 30910
    MORE = {"gateway.groups": "listed*"}

    def setUp(self):
        super().setUp()
        self.types = {}
        self.kafka.hooks["ListGroups"] = self.list_groups
        self.client("listed").commit(1)

    def list_groups(self, call):
        """Each broker has half of the groups."""
        if call.request["states_filter"] or call.request["types_filter"]:
            return None
        names = sorted(self.types)[call.broker.id - 1 :: 2]
        return {"groups": [{"group_id": name, "group_type": self.types[name]} for name in names]}

    def create(self, *names, kind="classic"):
        for name in names:
            self.kafka.offsets[name] = {("t", 0): (5, -1, "")}
            self.types[name] = kind

    def command(self, *args):
        return ["-b", f"127.0.0.1:{self.cluster.admin_ports[1]}", "gateway", "move", *args]

    def move(self, *args, status=OK):
        done = rosterctl(*self.command(*args), timeout=300)
        self.assertEqual(done.returncode, status, done)
        return done

    def results(self, *args, status=OK):
        output = json.loads(self.move(*args, "-o", "json", status=status).stdout)
        self.assertIs(output["executed"], "--execute" in args)
        return {row["group"]: row["result"] for row in output["groups"]}


class Selection(Bulk):
    def test_one_move_says_whether_it_was_executed(self):
        self.create("one")
        move = "one", "--to", "roster", "-o", "json"
        for options, executed in ((), False), (("--execute",), True):
            output = json.loads(self.move(*move, *options).stdout)
            self.assertIs(output["executed"], executed)
            self.assertNotIn("dry_run", output)

    def test_a_prefix_moves_in_and_back(self):
        names = ["pay-a", "pay-b", "pay-c/d e"]
        self.create(*names, "pa", "repay-a")
        for to in "roster", "kafka":
            move = "--prefix", "pay-", "--to", to
            self.assertEqual(self.results(*move), dict.fromkeys(names, "can_move"))
            self.assertEqual(self.results(*move, "--execute"), dict.fromkeys(names, "moved"))
            self.assertEqual(self.results(*move, "--execute"), dict.fromkeys(names, "unchanged"))

    def test_groups_that_can_never_move_are_left_out(self):
        never = {"queue": "share", "app": "streams", LEDGER + "plain": "classic", "n\0": "classic"}
        self.types.update(never)
        self.create("plain", "listed-idle", kind="consumer")
        results = self.results("--all", "--to", "roster")
        self.assertEqual({results["plain"], results["listed-idle"]}, {"can_move"})
        self.assertFalse(results.keys() & {*never, "n"})

    def test_a_prefix_finds_a_group_that_only_roster_knows(self):
        self.move("new-a", "--to", "roster", "--execute")
        self.assertEqual(self.results("--prefix", "new-", "--to", "kafka"), {"new-a": "can_move"})

    def test_a_rejected_group_stops_no_other(self):
        self.create("a", "b")
        self.kafka.members["a"] = DIRECT_MEMBER
        done = self.move("a", "b", "b", "ty\npo", "--to", "roster", "--execute", status=REJECTED)
        _, *lines, _, totals = done.stdout.splitlines()
        rejected, moved, mistyped = sorted(lines)
        self.assertRegex(rejected, "^a +rejected +The group cannot move: ")
        self.assertRegex(moved, "^b +moved +-$")
        self.assertRegex(mistyped, r"^ty\\x0apo +moved +.*check its name")
        self.assertEqual(totals, "Groups: 2 moved, 1 rejected.")
        self.assertEqual(self.client("b").fetched(), 5)

    def test_wrong_selections(self):
        for args in [], ["--prefix", ""], ["a", "--prefix", "a"], ["a", "--all"]:
            self.move(*args, "--to", "roster", status=USAGE)
        done = self.move("--prefix", "none", "--to", "roster", status=REJECTED)
        self.assertIn("no matching group", done.stderr)

    def test_an_incomplete_list_moves_nothing(self):
        self.create("half-a", "half-b")
        self.kafka.brokers[2].hooks["ListGroups"] = lambda _: {"error_code": LOADING}
        self.addCleanup(self.kafka.brokers[2].hooks.clear)
        self.assertIn("1 of Kafka's 2 brokers", http_api.get(self.cluster, 1, PATH).json["message"])
        move = "--prefix", "half-", "--to", "roster", "--execute", "--timeout", "1s"
        self.assertEqual(self.move(*move, status=UNREACHABLE).stdout, "")


class ManyGroups(Bulk):
    NODES = 3

    def test_fifty_groups_move_in_and_back(self):
        names = [f"many-{i}" for i in range(50)]
        self.create(*names)
        for to in "roster", "kafka":
            results = self.results("--prefix", "many-", "--to", to, "--execute")
            self.assertEqual(results, dict.fromkeys(names, "moved"))


class SilentKafka(Bulk):
    MORE = {**Bulk.MORE, "gateway.request.timeout.ms": 3600000}

    def test_limit_of_listings(self):
        def is_rejected(client):
            with contextlib.suppress(BlockingIOError):
                return b"other requests" in client.recv(4096, socket.MSG_PEEK | socket.MSG_DONTWAIT)

        self.kafka.hooks["ListGroups"] = lambda _: SILENCE
        address = "127.0.0.1", self.cluster.admin_ports[1]
        clients = [
            self.enterContext(socket.create_connection(address)) for _ in range(LISTINGS + 1)
        ]
        for client in clients:
            client.sendall(f"GET {PATH} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
        rejected = wait_until(lambda: list(filter(is_rejected, clients)), 20, self.cluster.tails)
        self.assertEqual(len(rejected), 1)
        self.assertEqual(self.cluster.kill(1, 15), 0)


def start_moves(listener, *options):
    """Moves one group more than the limit, with [listener] in place of a node."""
    names = [f"g{i:02}" for i in range(CONCURRENT_MOVES + 1)]
    node = f"127.0.0.1:{listener.getsockname()[1]}"
    command = [ROSTERCTL, "-b", node, "gateway", "move", *names, "--to", "roster", "--execute"]
    return subprocess.Popen([*command, *options], stdout=subprocess.PIPE, text=True)


def test_limit_of_concurrent_moves():
    with socket.create_server(("127.0.0.1", 0), backlog=128) as listener:
        process = start_moves(listener, "--timeout", "1h")
        groups, retries = set(), 0
        with process, contextlib.ExitStack() as stack:
            stack.callback(process.kill)
            listener.settimeout(120)
            # The retries show that one more move has had the time to begin.
            while len(groups) < CONCURRENT_MOVES or retries < CONCURRENT_MOVES:
                assert retries < 100 * CONCURRENT_MOVES, groups
                with listener.accept()[0] as connection:
                    request = connection.recv(4096)
                    connection.sendall(b"HTTP/1.1 503 No\r\nConnection: close\r\n\r\n")
                for group in re.findall(rb"/groups/(.*)/move", request):
                    retries += group in groups
                    groups.add(group)
        assert len(groups) == CONCURRENT_MOVES


def test_no_move_starts_after_the_timeout():
    with socket.create_server(("127.0.0.1", 0), backlog=128) as listener:
        process = start_moves(listener, "--timeout", "3s", "-o", "json")
        first, *_, last = json.loads(process.communicate()[0])["groups"]
    assert (first["result"], last["result"]) == ("unknown", "not_started")
    assert process.returncode == UNKNOWN
