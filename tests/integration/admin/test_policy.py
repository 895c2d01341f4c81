"""The routes of a group's policy: validation, limits, durability, and the end of each rule.

Tests the limits LIMIT_PAUSES, LIMIT_PINS, LIMIT_PAUSE_REASON_BYTES and LIMIT_REBALANCE_DELAY_MS.
"""

from tests.harness import groups, http_api, worker_api


class Policy(worker_api.Case):
    def request(self, method, path, body=None, status=(200, 202, 204)):
        path = path if path.startswith("/") else "/v1/groups/g/" + path
        response = http_api.send(self.cluster.admin_ports[1], method, path, body)
        self.assertIn(response.status, status if isinstance(status, tuple) else [status], response)
        return response.json

    def rules(self, kind, field="shard"):
        return [rule[field] for rule in self.request("GET", "policy")[kind]]

    def join(self, name="a", **about):
        member = worker_api.Member(self.cluster, name=name, **about)
        member.send_heartbeat()
        return member

    def test_settings_create_the_group_and_change_one_by_one(self):
        self.begin()
        for body in (
            {"rebalance_delay_ms": 3_600_001},
            {"max_shards": -1},
            {"crash_backoff": 1},
            {"standbys": 4},
            {"standby_refresh_ms": 604_800_001},
            {"ignore_requirements": 1},
            {"health_threshold_ms": 119},
            {"health_threshold_ms": 86_400_001},
            {"disabled_findings": "stalled"},
            {"disabled_findings": ["stalled", "stall"]},
            {"disabled_findings": ["not_monitored"]},
            {"max_shards": 1, "other": 1},
        ):
            self.request("PATCH", "settings", body, 400)
        self.request("PATCH", "settings", {"max_shards": None})
        self.request("POST", "pause", {"all": True}, 404)
        self.request("PATCH", "settings", {"rebalance_delay_ms": 3_600_000, "max_shards": 3})
        self.request("PATCH", "settings", {"max_shards": None, "crash_backoff": False})
        self.assertEqual(
            self.request("GET", "settings"),
            {
                "rebalance_delay_ms": 3_600_000,
                "max_shards": None,
                "crash_backoff": False,
                "session_timeout_ms": None,
                "heartbeat_interval_ms": None,
                "health_threshold_ms": None,
                "standbys": None,
                "standby_refresh_ms": None,
                "ignore_requirements": None,
                "disabled_findings": None,
            },
        )

    def test_heartbeats_carry_the_health_threshold(self):
        self.begin()
        self.request("PATCH", "settings", {"health_threshold_ms": 120})
        member = self.join()
        for body, stall_threshold_ms in (
            ({"disabled_findings": ["paused"]}, 120),
            ({"disabled_findings": ["paused", "stalled", "failing", "paused"]}, 0),
            ({"health_threshold_ms": 86_400_000}, 0),
            ({"disabled_findings": []}, 86_400_000),
            ({"health_threshold_ms": None}, None),
        ):
            self.request("PATCH", "settings", body)
            self.assertEqual(
                member.send_heartbeat(wait_ms=0).get("stall_threshold_ms"), stall_threshold_ms
            )

    def test_health_settings_leave_a_custom_assignor_alone(self):
        self.begin()
        self.request("PATCH", "settings", {"health_threshold_ms": 600_000})
        protocols = [("stream", groups.subscription(["jobs"]))]
        member = self.member(self.cluster, "g", "m", session_ms=600_000, protocols=protocols)
        groups.rebalance([member], [("jobs", partition) for partition in range(4)])
        self.request(
            "PATCH", "settings", {"health_threshold_ms": 120, "disabled_findings": ["paused"]}
        )
        self.assertEqual(self.request("GET", "settings")["disabled_findings"], ["paused"])
        self.assertEqual(member.send_heartbeat(), 0)

    def test_a_rejected_request_changes_nothing(self):
        self.begin()
        self.join()
        before = self.request("GET", "policy")
        for path, body, status in (
            ("pause", {"shards": ["jobs/0", "jobs/4"]}, 404),
            ("pause", {"shards": [""]}, 404),
            ("pause", {"topics": ["jobs", "none"]}, 404),
            ("pause", {}, 400),
            ("pause", {"all": True, "reason": "r" * 257}, 400),
            ("resume", {"all": True, "reason": "deploy"}, 400),
            ("drain", {}, 400),
            ("drain", {"member": "a", "rack": "r"}, 400),
            ("drain", {"member": "b"}, 404),
            ("drain", {"host": "127.0.0"}, 404),
            ("undrain", {"rack": "r"}, 404),
        ):
            self.request("POST", path, body, status)
        self.request("PUT", "pins/jobs/0", {"member": "b"}, 404)
        self.assertEqual(self.request("GET", "policy"), before)

    def test_each_change_is_in_the_history_once(self):
        self.begin()
        self.join()
        for cause, *request in (
            ("settings", "PATCH", "settings", {"max_shards": 9}),
            ("pause", "POST", "pause", {"shards": ["jobs/1", "jobs/1"]}),
            ("resume", "POST", "resume", {"all": True}),
            ("pin", "PUT", "pins/jobs/0", {"member": "a"}),
            ("unpin", "DELETE", "pins/jobs/0"),
            ("drain", "POST", "drain", {"host": "127.0.0.1"}),
            ("undrain", "POST", "undrain", {"member": "a"}),
        ):
            self.request(*request)
            self.request(*request)
            causes = [entry["cause"] for entry in self.request("GET", "history")["rebalances"]]
            self.assertEqual(causes.count(cause), 1, causes)

    def test_limits_and_restart(self):
        self.begin(shards=1001, settings={"group.consumer.assignment.interval.ms": 15_000})
        self.join()
        for p in range(1001):
            self.request("PUT", f"pins/jobs/{p}", {"member": "a"}, 204 if p < 1000 else 429)
        self.request(
            "POST", "pause", {"shards": [f"jobs/{p}" for p in range(1000)], "reason": "r" * 256}
        )
        self.request("POST", "pause", {"shards": ["jobs/1000"]}, 429)
        before = self.request("GET", "policy")
        self.cluster.kill(1)
        self.cluster.start()
        self.assertEqual(self.request("GET", "policy"), before)

    def test_rules_end_with_their_subjects(self):
        self.begin()
        self.request("POST", "/v1/topics/bots/shards", {"create": ["x", "y"]})
        member = self.join()
        self.request("POST", "pause", {"shards": ["bots/x", "bots/y", "jobs/0"]})
        self.request("PUT", "pins/bots/x", {"member": "a"})
        self.request("POST", "drain", {"member": "a"})
        member.leave()
        self.join()
        self.assertEqual((self.rules("drains", "member"), self.rules("pins")), ([], ["bots/x"]))
        self.request("DELETE", "/v1/topics/bots/shards/x")
        self.request("DELETE", "/v1/topics/jobs")
        self.cluster.create_topic("jobs", 4)
        self.assertEqual((self.rules("pauses"), self.rules("pins")), (["bots/y"], []))

    def test_a_classic_group_is_upgraded_and_keeps_its_range_assignor(self):
        self.begin()
        self.cluster.create_topic("more", 4)
        member = self.member(self.cluster, "g", "m", topics=("jobs", "more"), session_ms=600_000)
        groups.rebalance([member], [("jobs", 0)])
        self.request("PATCH", "settings", {"crash_backoff": True})
        self.wait(
            lambda: self.request("GET", "/v1/groups/g")["assignor"] == "range", 20, "no range"
        )
        self.assertEqual(self.request("GET", "/v1/groups/g")["type"], "consumer")
