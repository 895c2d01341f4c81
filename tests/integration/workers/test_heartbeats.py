"""Heartbeats as JSON over HTTP, alone and in lists, and what becomes of held ones."""

import signal
import time

from tests.harness import http_api, worker_api


class Alone(worker_api.Case):
    def setUp(self):
        super().setUp()
        self.begin(shards=2)
        self.one = worker_api.Member(self.cluster)
        self.settle([self.one], [2])

    def test_a_share_with_long_texts_is_reported_whole(self):
        member = worker_api.Member(self.begin(shards=40))
        self.settle([member], [40])
        progress = {name: {**at, "text": name * 500} for name, at in member.shards.items()}
        self.assertEqual(member.send_heartbeat(version=0, offsets=progress)["shards"], progress)

    def test_extreme_stall_and_lag_reports_do_not_cost_the_session(self):
        for number in (-(2**63), 2**63 - 1, 0.5):
            stalled = {
                name: {
                    "owner_epoch": at["owner_epoch"],
                    "silent_ms": number,
                    "location": "\u20ac" * 99,
                }
                for name, at in self.one.shards.items()
            }
            lag = {f"jobs/{i}": number for i in range(5001)}
            self.assertIn("valid_ms", self.one.send_heartbeat(wait_ms=0, stalled=stalled, lag=lag))

    def test_a_join_returns_the_text_limit(self):
        member = worker_api.Member(self.begin(settings={"offset.metadata.max.bytes": 50}, shards=1))
        self.assertEqual(member.send_heartbeat()["text_max_bytes"], 50)
        self.settle([member], [1])
        ((name, at),) = member.shards.items()
        for size, more, fits in (
            (50, {}, True),
            (51, {}, False),
            (43, {"timestamp_ms": 123}, True),
            (44, {"timestamp_ms": 123}, False),
        ):
            response = member.send_heartbeat(
                wait_ms=0, offsets={name: {**at, **more, "text": "x" * size}}
            )
            self.assertEqual("rejected" not in response, fits)
            self.assertEqual(response.get("text_max_bytes"), None if fits else 50)

    def test_a_handover_carries_the_progress(self):
        held = self.one.hold()
        self.wait_held(1)
        two = worker_api.Member(self.cluster)
        two.send_heartbeat()
        ((name, epoch),) = self.one.take(held.read_response().json)["release"].items()
        at = {"offset": 2**62, "timestamp_ms": 1234, "text": 'page "5"\\\n\u00e4\U0001f600'}
        self.assertNotIn(
            "rejected", self.one.send_heartbeat(offsets={name: {"owner_epoch": epoch, **at}})
        )
        self.settle([self.one, two], [1, 1])
        self.assertGreater(two.shards[name].pop("owner_epoch"), epoch)
        self.assertEqual(two.shards[name], at)
        self.one.leave()
        self.one.leave()
        self.assertEqual(self.one.send().status, 410)
        self.settle([two], [2])

    def test_mistakes_are_named(self):
        for name, value in (
            ("version", "1"),
            ("version", -1),
            ("topics", "jobs"),
            ("topics", [1]),
            ("session_timeout_ms", 1.5),
            ("address", 80),
            ("start_from", "now"),
            ("delta", 1),
            ("offsets", [1]),
            ("released", ["jobs/0"]),
            ("wait_ms", 2**31),
            ("finished", {"jobs/0": "7"}),
            ("load", {"jobs/0": "x"}),
            ("topic", 1),
            ("ms", 1),
            ("version topics", 1),
            ("", 1),
        ):
            self.assert_rejected(self.one.send(**{name: value}), 400, f'"{name}"')
        for method, body in ("PUT", {}), ("DELETE", None):
            for wrong in "host-1", self.one.secret + "0", self.one.secret[:-1] + "g":
                self.assert_rejected(
                    http_api.send(self.port, method, f"/v1/groups/g/members/{wrong}", body),
                    400,
                    "UUID",
                )
        self.assert_rejected(
            worker_api.call(self.cluster, "POST", f"/v1/expire/{self.one.id}"), 403, "--throwaway"
        )

    def test_what_does_not_cost_the_session(self):
        self.one.path = self.one.path.replace(self.one.secret, self.one.secret.upper())
        progress = {
            name: {**at, "offset": offset}
            for (name, at), offset in zip(sorted(self.one.shards.items()), ("7", 8))
        }
        response = self.one.send_heartbeat(
            offsets=progress,
            address=None,
            finished=[],
            load={"jobs/0": None, "jobs/1": 1e300, "jobs/2": -1},
        )
        self.assertEqual(list(response["rejected"]), ["jobs/0"])
        self.assertEqual(self.one.send_heartbeat(version=0)["shards"]["jobs/1"]["offset"], 8)

    def test_a_client_that_hangs_up_keeps_its_shards_but_no_connection(self):
        held = self.one.hold()
        self.wait_held(1)
        held.close()
        self.wait_held(0)
        self.assertNotIn("shards", self.one.send_heartbeat())

    def test_no_client_can_spin(self):
        began = time.monotonic()
        for _ in range(41):
            self.one.send_heartbeat()
        self.assertGreater(time.monotonic() - began, 1)

    def test_an_orderly_end_responds_to_all_that_is_held(self):
        members = [worker_api.Member(self.cluster, f"g{n}") for n in range(40)]
        for member in members:
            self.settle([member], [2])
        held = [member.hold() for member in members]
        self.wait_held(len(held))
        self.cluster.kill(1, signal.SIGTERM)
        self.assertEqual({one.read_response().status for one in held}, {503})
