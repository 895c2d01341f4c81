"""gateway.groups, and moves of single groups: R32 (moves)."""

import signal
import socket
import subprocess
import threading
import time

from tests.harness import http_api, timing, worker_api
from tests.harness.fake_kafka import HANG_UP, SILENCE
from tests.harness.programs import ROSTERCTL
from tests.harness.timing import wait_until
from tests.integration.gateway.test_offsets import DIRECT_MEMBER, Case

NOT_COORDINATOR = 16


class Moves(Case):
    KAFKA, NODE_PORT = {"port": 31900}, 31910
    MORE = {"gateway.groups": "exact , listed*"}

    def setUp(self):
        super().setUp()
        self.kafka.offsets[self.group] = {("t", 0): (5, -1, "")}
        self.client("exact").commit(1)

    def post(self, path, body):
        return http_api.post(self.cluster, self.cluster.wait_leader(), path, body)

    def step(self, to, **more):
        return self.post(f"/v1/gateway/groups/{self.group}/move", {"to": to, **more})

    def move(self, to, **more):
        wait_until(lambda: self.step(to, **more).status == 200, 20, self.cluster.tails)

    def assert_rejected(self, to, why, **more):
        def is_rejected():
            response = self.step(to, **more)
            self.assertNotEqual(response.status, 200)
            return response.status == 409 and why in response.json["message"]

        wait_until(is_rejected, 20, self.cluster.tails)

    def assert_upstream(self, group=None):
        client = self.client(group)
        wait_until(lambda: client.fetch() == -NOT_COORDINATOR, 20, self.cluster.tails)
        errors = {
            client._write("OffsetCommit", 8, {0: 1}),
            client._write("TxnOffsetCommit", 4, {0: 1}, transactional_id="ann"),
            client.join(protocols=[{"name": "p"}])["error_code"],
            client.call("Heartbeat", 0, group_id=client.group, member_id="m")["error_code"],
        }
        self.assertEqual(errors, {NOT_COORDINATOR})

    def ctl(self, *args, stdin=None):
        node = f"127.0.0.1:{self.cluster.admin_ports[self.cluster.wait_leader()]}"
        return subprocess.run(
            [ROSTERCTL, "-b", node, "--timeout", "100s", *args],
            input=stdin,
            text=True,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            check=False,
        ).stdout

    def on_call(self, api, action, skip=0):
        """Runs [action] once, before Kafka handles a request for the group."""
        calls = []

        def hook(call):
            if repr(self.group) in repr(call.request):
                calls.append(call)
                return action(call) if len(calls) == skip + 1 else None
            return None

        self.kafka.hooks[api] = hook


class OneNode(Moves):
    def test_the_list_decides(self):
        self.assert_upstream("exactly")
        response = self.client().call(
            "OffsetFetch",
            8,
            groups=[{"group_id": name, "topics": None} for name in ("liste", "exact", "exac")],
        )
        self.assertEqual(
            [g["error_code"] for g in response["groups"]], [NOT_COORDINATOR, 0, NOT_COORDINATOR]
        )
        self.assertIn(
            "Kafka coordinates this group",
            self.ctl("group", "seek", self.group, "--to", "3", "t", "--execute"),
        )
        self.assertIn("Kafka coordinates it", self.ctl("group", "describe", self.group))
        self.assertIn("name is empty", self.ctl("gateway", "move", "", "--to", "roster"))

    def apply(self):
        return self.ctl("apply", "-f", "-", stdin=f"groups: {{{self.group}: {{max_shards: 2}}}}")

    def assert_controls_name_the_move(self):
        for verb, *args in (
            ("group pause", "--all"),
            ("group drain", "m"),
            ("group pin", "t/0", "m"),
            ("group seek", "t", "--to", "3", "--execute"),
            ("doctor",),
        ):
            self.assertIn("rosterctl gateway move", self.ctl(*verb.split(), self.group, *args))
        self.assertIn("no effect", self.apply())
        self.assert_upstream()

    def test_controls_before_a_move(self):
        self.assert_controls_name_the_move()
        self.assertIn("no effect", self.ctl("group", "set", self.group, "--max-shards", "3"))
        self.assert_controls_name_the_move()

    def test_controls_after_a_move_back(self):
        self.move("roster")
        self.assertNotIn("Kafka", self.apply())
        self.move("kafka")
        self.assert_controls_name_the_move()
        self.assertIn(self.group, self.ctl("export"))

    def test_a_seek_in_an_own_topic_warns(self):
        self.post("/v1/topics", {"topic": "sought", "partition_count": 1})
        seek = "group", "seek", self.group, "--to", "0", "sought"
        self.assertIn("make it Roster's", self.ctl(*seek))
        self.assertIn("make it Roster's", self.ctl(*seek, "--execute"))
        self.assertNotIn("Kafka", self.ctl(*seek))

    def test_a_mistyped_name_gets_a_warning(self):
        move = "gateway", "move", "--to"
        self.assertNotIn("check its name", self.ctl(*move, "roster", self.group))
        for how in ["kafka"], ["roster"], ["roster", "--execute"]:
            self.assertIn("check its name", self.ctl(*move, *how, "listde"))
            self.assertNotIn("check its name", self.ctl(*move, *how, "exact"))

    def test_in_and_back(self):
        move = "gateway", "move", self.group, "--to"
        self.assertIn("can move to Roster", self.ctl(*move, "roster"))
        self.assert_upstream()
        self.assertIn("coordinated by Roster", self.ctl(*move, "roster", "--execute"))
        self.assertRegex(self.ctl("gateway", "groups"), self.group + " +roster +moved_in +imported")
        client = self.client()
        self.assertEqual(client.fetched(), 5)
        client.commit_as_member(9)
        self.assertIn("connect-or-custom-protocol", self.ctl(*move, "kafka"))
        client.leave()
        self.move("kafka", dry_run=True)
        self.assertEqual(client.fetched(), 9)
        self.move("kafka")
        self.assert_upstream()
        self.assertEqual(self.kafka.offset(self.group), 9)
        self.cluster.wait_logged(1, f"group_routed group={self.group} route=moved_out")

    def test_listed_group_stays_until_its_transaction_ends(self):
        self.assertEqual(self.client().transact({0: 8}), 0)
        self.assert_rejected("kafka", "open-transaction")
        self.kafka.end(self.group, True)
        self.move("kafka")
        self.assertEqual(self.kafka.offset(self.group), 8)
        self.assertRegex(
            self.ctl("gateway", "groups"), self.group + r" +kafka +moved_out +\w+ +\w+ +-"
        )
        self.kafka.pending[self.group] = {("t", 0): (9, -1, "")}
        self.assert_rejected("roster", "open-transaction", dry_run=True)

    def begin_first_transaction(self, _call=None):
        self.kafka.pending[self.group] = {("t", 1): (7, -1, "")}

    def test_listed_group_waits_for_the_first_transaction_of_a_partition(self):
        self.begin_first_transaction()
        self.assert_rejected("roster", "open-transaction", dry_run=True)
        self.assert_rejected("roster", "open-transaction")
        self.kafka.end(self.group, True)
        self.move("roster")

    def test_a_first_transaction_undoes_the_move(self):
        self.on_call("OffsetFetch", self.begin_first_transaction, skip=2)
        self.assert_rejected("roster", "open-transaction")
        self.assert_upstream()

    def test_a_join_at_kafka_undoes_the_move(self):
        def is_undone():
            """An attempt may end for another reason, and the member would then block the next."""
            self.kafka.members.pop(self.group, None)
            self.on_call(
                "OffsetFetch", lambda _: self.kafka.members.update({self.group: DIRECT_MEMBER})
            )
            response = wait_until(
                lambda: self.step("roster"),
                20,
                self.cluster.tails,
                accept=lambda each: each.status in (200, 409),
            )
            self.assertEqual(response.status, 409)
            return "old-billing" in response.json["message"]

        wait_until(is_undone, 20, self.cluster.tails)
        self.assert_upstream()

    def test_listed_group_waits_for_a_pending_write(self):
        self.check_move_waits_for_write(SILENCE)

    def test_listed_group_waits_for_the_first_attempt_of_a_retried_write(self):
        self.check_move_waits_for_write(HANG_UP)

    def check_move_waits_for_write(self, fault):
        client, sent = self.client(), []
        self.on_call("OffsetCommit", lambda _: sent.append(time.monotonic()) or fault)
        client.commit(6)
        self.wait_mirrored(6)
        self.kafka.offsets[self.group] = {("t", 0): (2, -1, "")}  # an older write arrives
        self.move("kafka")
        self.assertGreater(time.monotonic() - sent[0], 4)
        self.assertEqual(self.kafka.offset(self.group), 6)

    def test_listed_streams_group_is_marked_while_kafka_has_it(self):
        self.kafka.hooks["ListGroups"] = lambda _: {
            "groups": [{"group_id": self.group, "group_type": "streams"}]
        }
        self.assert_upstream()
        self.assert_rejected("roster", "share_or_streams")
        del self.kafka.hooks["ListGroups"], self.kafka.offsets[self.group]
        self.assertEqual(self.client().fetched(), -1)

    def test_listed_group_takes_no_rules_after_it_left(self):
        self.client().commit(6)
        setting = "group", "set", self.group, "--max-shards"
        self.assertNotIn("Kafka", self.ctl(*setting, "3"))
        self.move("kafka")
        self.assertIn("Kafka coordinates this group", self.ctl(*setting, "4"))
        self.assertIn(
            "Kafka coordinates this group", self.ctl("group", "pause", self.group, "--all")
        )


class SlowKafka(Moves):
    """Every attempt at a move takes longer than one request waits (LIMIT_IMPORT_MS)."""

    def setUp(self):
        super().setUp()
        self.kafka.hooks["DescribeGroups"] = self.delay

    def delay(self, call):
        if self.group in call.request["groups"]:
            time.sleep(3.2)

    def test_a_dry_run_ends(self):
        self.move("roster", dry_run=True)

    def test_rosterctl_waits_for_each_response(self):
        """Otherwise the result could go to a closed connection. A stall only adds to the time."""
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        silent.settimeout(timing.RESPONSE_S)
        began = time.monotonic()
        ctl = self.enterContext(
            subprocess.Popen(
                [
                    ROSTERCTL,
                    "-b",
                    f"127.0.0.1:{silent.getsockname()[1]}",
                    "--timeout",
                    "100s",
                    "gateway",
                    "move",
                    self.group,
                    "--to",
                    "roster",
                ]
            )
        )
        self.addCleanup(ctl.kill)
        request = b""
        while not request.startswith(b"POST"):
            request = self.enterContext(silent.accept()[0]).makefile("rb").read()
        self.assertGreater(time.monotonic() - began, 3)

    def test_a_rejection_between_two_requests_is_reported_once(self):
        self.kafka.members[self.group] = DIRECT_MEMBER

        def request_slowly():
            response = self.step("roster")
            return time.sleep(1) if response.status == 202 else response

        self.assertIn(
            "cannot move", wait_until(request_slowly, 20, self.cluster.tails).json["message"]
        )
        del self.kafka.members[self.group], self.kafka.hooks["DescribeGroups"]
        self.move("roster")


class Workers(Moves):
    OPTIONS = {"workers_base": 31970}

    def join(self, topic):
        return worker_api.Member(self.cluster, self.group, topics=[topic]).send()

    def test_only_own_topics_need_no_listing(self):
        self.assertIn("Kafka coordinates this group", self.join("t").json["message"])
        self.ctl("topic", "create", "own")
        self.assertEqual(self.join("own").status, 200)

    def test_listed_group_without_offsets_grows_without_kafka(self):
        del self.kafka.offsets[self.group]
        self.assertEqual(self.join("t").status, 200)
        self.kafka.hooks["OffsetFetch"] = lambda _: HANG_UP
        self.assertEqual(self.join("t").status, 200)


class Restored(Moves):
    def test_listed_group_moves_back(self):
        self.move("roster")
        self.cluster.restore(self.cluster.back_up())
        self.move("kafka")
        self.assertEqual(self.kafka.offset(self.group), 5)


class InvalidList(Moves):
    def test_it_is_rejected(self):
        for groups, status in (
            ("a*b", 78),
            ("**", 78),
            ("a,,b", 78),
            ("a" * 4097, 78),
            ("a" * 4096, 0),
        ):
            self.cluster.reconfigure({"gateway.groups": groups})
            done = subprocess.run(
                [*self.cluster.command(1), "--check-config"],
                text=True,
                capture_output=True,
                check=False,
            )
            self.assertEqual(done.returncode, status, done.stderr)
            self.assertTrue(status == 0 or "gateway.groups" in done.stderr, done.stderr)


class IdleMirror(Moves):
    """Only a move writes to Kafka."""

    MORE = {**Moves.MORE, "gateway.offsets.mirror.interval.ms": 3600000}

    def test_listed_group_takes_a_racing_commit_along(self):
        client = self.client()
        client.commit(6)
        self.on_call("OffsetCommit", lambda _: client.commit(7))
        self.move("kafka")
        self.assertEqual(self.kafka.offset(self.group), 7)


class ThreeNodes(Moves):
    NODES = 3

    def test_a_stale_node_undoes_the_move(self):
        stale = next(i for i in self.cluster.ids if i != self.cluster.wait_leader())

        def stop(_):
            time.sleep(1.5)  # Its next status report lets the move pass the check before the route.
            self.cluster.kill(stale, signal.SIGSTOP)

        self.on_call("OffsetFetch", stop)
        self.addCleanup(self.cluster.kill, stale, signal.SIGCONT)
        self.assert_rejected("roster", f"node-behind node={stale}")
        self.cluster.kill(stale, signal.SIGCONT)
        self.assert_upstream()

    def test_a_failover_at_each_request_to_kafka(self):
        for offset, (to, api, skip) in enumerate(
            (
                ("roster", "DescribeGroups", 1),
                ("kafka", "OffsetFetch", 0),
                ("roster", "OffsetFetch", 3),
                ("kafka", "OffsetCommit", 0),
            ),
            10,
        ):
            if to == "roster":
                self.kafka.offsets[self.group] = {("t", 0): (offset, -1, "")}
            else:
                self.client().commit(offset)
                self.wait_mirrored(offset)
            leader, killed = self.cluster.wait_leader(), threading.Event()
            self.on_call(api, lambda _: (self.cluster.kill(leader), killed.set())[1], skip)
            with self.assertRaises(OSError):
                wait_until(
                    lambda: (
                        http_api.post(
                            self.cluster,
                            leader,
                            f"/v1/gateway/groups/{self.group}/move",
                            {"to": to},
                        )
                        is None
                    ),
                    20,
                    "the leader lives",
                )
            wait_until(killed.is_set, 20, self.cluster.tails)
            self.cluster.restart(leader)
            self.move(to)
            found = self.client().fetched() if to == "roster" else self.kafka.offset(self.group)
            self.assertEqual(found, offset)


class EditedList(Moves):
    def test_it_moves_no_group_back(self):
        self.cluster.reconfigure({"gateway.groups": ""})
        self.cluster.kill(1)
        self.cluster.restart(1)
        self.assert_upstream("listed")
        self.assertEqual(self.client("exact").fetched(), 1)
