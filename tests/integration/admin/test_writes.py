"""Changes through the admin port: topics, shards and groups. Also what it rejects, and the lines
that it logs.
"""

import signal
import threading

from tests.harness import base, groups, http_api


class Writes(http_api.AdminTest):
    def setUp(self):
        super().setUp()
        self.cluster = self.start(3)
        self.leader = self.cluster.wait_leader()

    def send(self, method, target, status, body=None, node=None):
        response = http_api.send(
            self.cluster.admin_ports[node or self.leader],
            method,
            target,
            body,
            headers={"User-Agent": "the-test"},
        )
        self.assertEqual(response.status, status, response)
        return response.json

    def rejected(self, method, target, status, error, phrase, body=None):
        found = self.send(method, target, status, body)
        self.assertEqual(found["error"], error, found)
        self.assertIn(phrase, found["message"])

    def shards(self, topic):
        return {
            s["partition"]: (s["state"], s["end"], s["parents"], s["children"])
            for s in self.send("GET", f"/v1/topics/{topic}/shards", 200)["shards"]
        }

    def test_topics(self):
        made = self.send("POST", "/v1/topics", 201, {"topic": "jobs", "partition_count": 3})
        self.assertEqual((made["topic"], made["partition_count"]), ("jobs", 3))
        shown = self.send("GET", "/v1/topics/jobs", 200)
        self.assertEqual((shown["id"], len(shown["partitions"])), (made["id"], 3))
        made = self.send("POST", "/v1/topics", 201, {"topic": "one"})
        self.assertEqual(made["partition_count"], 1)
        self.rejected(
            "POST", "/v1/topics", 409, "TOPIC_ALREADY_EXISTS", "already exists", {"topic": "jobs"}
        )
        self.rejected(
            "POST", "/v1/topics", 400, "INVALID_TOPIC_EXCEPTION", "name must be", {"topic": "a b"}
        )
        self.rejected(
            "POST",
            "/v1/topics",
            400,
            "INVALID_PARTITIONS",
            "100000",
            {"topic": "big", "partition_count": 100001},
        )
        with groups.connect(self.cluster, self.leader) as client:
            client.commit("g", {("jobs", 0): 5})
        self.assertIsNone(self.send("DELETE", "/v1/topics/jobs", 204))
        self.send("GET", "/v1/topics/jobs", 404)
        self.assertEqual(self.send("GET", "/v1/groups/g/offsets", 200)["offsets"], [])
        self.rejected("DELETE", "/v1/topics/jobs", 404, "UNKNOWN_TOPIC_OR_PARTITION", "not found")
        log = base.log_text(self.cluster, self.leader)
        for pattern in (
            r'admin_request method=POST target=/v1/topics body="{\\x22topic\\x22:\\x20'
            r'\\x22jobs\\x22,\\x20\\x22partition_count\\x22:\\x203}" status=201 error=NONE '
            r'client=127\.0\.0\.1 agent="the-test" ms=\d+\n',
            r"admin_request method=POST target=/v1/topics .* status=409 "
            r"error=TOPIC_ALREADY_EXISTS ",
            r"topic_created topic=jobs .*client=the-test host=127\.0\.0\.1",
            r"topic_deleted topic=jobs .*client=the-test host=127\.0\.0\.1",
            r"admin_request method=DELETE target=/v1/topics/jobs body=\"\" "
            r"status=204 ",
        ):
            self.assertRegex(log, pattern)

    def test_bodies(self):
        for body, phrase in (
            (b"", "must be a string"),
            (b"{", "not a JSON object"),
            (b"[]", "not a JSON object"),
            (b"null", "not a JSON object"),
            (b'{"topic": "a"} x', "not a JSON object"),
            (b'{"topic": "a", "topic": "b"}', "duplicate"),
            (b'{"topic": "\xff"}', "UTF-8 encoding in string, after 11 bytes"),
            (b'{"x": [{"a": 1, "\\u0061": 2}]}', 'duplicate key "a"'),
            ({"x": [2**63 - 1, -(2**63), 1e308]}, 'Unknown field "x"'),
            ({"x": 2**63}, f"{2**63} is out of range"),
            ({"x": -(2**63) - 1}, "out of range"),
            (b'{"x": 1e309}', "1e309 is out of range"),
            (b'{"\\u0000": "t"}', "JSON"),
            (b"[" * 5000, "JSON"),
            ({}, '"topic" must be a string'),
            ({"topic": 5}, "must be a string"),
            ({"topic": "a", "x": 1}, 'Unknown field "x"'),
            ({"topic": "a", "partition_count": "3"}, "an integer"),
            ({"topic": "a", "partition_count": 1.5}, "an integer"),
            ({"topic": "a", "partition_count": 0}, "from 1"),
            ({"topic": "a", "partition_count": 2**31}, "to 2147483647"),
        ):
            self.rejected("POST", "/v1/topics", 400, "INVALID_REQUEST", phrase, body)
        self.send("POST", "/v1/topics", 201, {"topic": "jobs", "partition_count": 2})
        split = "/v1/topics/jobs/shards/split"
        for body, phrase in (
            ({}, '"shards" must be an array'),
            ({"shards": []}, "array of 1 to"),
            ({"shards": [1]}, "Expected a JSON object"),
            ({"shards": {}}, "must be an array"),
            ({"shards": [{"partition": -1}]}, "from 0"),
            ({"shards": [{}]}, "partition"),
            ({"shards": [{"partition": 0, "end": -1}]}, "from 0"),
            ({"shards": [{"partition": 0, "ends": 1}]}, '"ends"'),
        ):
            self.rejected("POST", split, 400, "INVALID_REQUEST", phrase, body)
        self.rejected(
            "POST",
            "/v1/topics/jobs/shards/end",
            400,
            "INVALID_REQUEST",
            '"end"',
            {"shards": [{"partition": 0}]},
        )
        self.rejected(
            "DELETE", "/v1/topics/jobs", 400, "INVALID_REQUEST", "must not have a body", {"x": 1}
        )
        self.assertEqual(self.send("GET", "/v1/topics", 200)["topics"][0]["partition_count"], 2)

    def test_shards(self):
        self.send("POST", "/v1/topics", 201, {"topic": "jobs", "partition_count": 3})
        shards = "/v1/topics/jobs/shards"
        self.assertEqual(self.shards("jobs"), {p: ("active", None, [], []) for p in range(3)})
        with groups.connect(self.cluster, self.leader) as client:
            client.commit("slow", {("jobs", 0): 5})
        found = self.send("POST", shards + "/split", 200, {"shards": [{"partition": 0, "end": 10}]})
        self.assertEqual(found, {"topic": "jobs", "children": [3, 4]})
        self.send(
            "POST",
            shards + "/end",
            200,
            {"shards": [{"partition": 1, "end": 20}, {"partition": 2, "end": 30}]},
        )
        found = self.send(
            "POST",
            shards + "/merge",
            200,
            {"shards": [{"partition": 1}, {"partition": 2, "end": 31}]},
        )
        self.assertEqual(found["children"], [5])
        found = self.send("POST", shards + "/seal", 200, {"shards": [{"partition": 5, "end": 0}]})
        self.assertEqual(found["children"], [])
        shown = self.shards("jobs")
        self.assertEqual(shown[0], ("sealed", 10, [], [3, 4]))
        self.assertEqual(shown[1], ("sealed", 20, [], [5]))
        self.assertEqual(shown[2], ("sealed", 31, [], [5]))
        self.assertEqual((shown[3], shown[4]), (("active", None, [0], []),) * 2)
        self.assertEqual(shown[5], ("sealed", 0, [1, 2], []))
        holders = self.send("GET", shards + "/0/holders", 200)
        self.assertEqual(
            holders,
            {
                "state": "sealed",
                "end": 10,
                "group_count": 1,
                "groups": [{"group": "slow", "committed": 5}],
            },
        )
        self.assertEqual(self.send("GET", shards + "/3/holders", 200)["group_count"], 0)
        # The lag follows from the end that was reported.
        (row,) = [
            row
            for row in self.send("GET", "/v1/groups/slow/offsets", 200)["offsets"]
            if row["committed"] is not None
        ]
        self.assertEqual((row["committed"], row["end"], row["lag"]), (5, 10, 5))
        self.assertEqual(http_api.pages(self.cluster, self.leader, shards, "shards", 4)[1], 2)
        for change, sent, status in (
            ("split", [(0, 11)], 400),
            ("split", [(3, 1), (4, 1)], 400),
            ("merge", [(3, 1)], 400),
            ("seal", [(3, None)], 400),
            ("split", [(99, 1)], 404),
        ):
            body = {"shards": [{"partition": p, "end": e} for p, e in sent]}
            self.assertTrue(self.send("POST", f"{shards}/{change}", status, body)["message"])
        for target in (
            "/v1/topics/jobs/shards/99/holders",
            "/v1/topics/none/shards/0/holders",
            "/v1/topics/none/shards",
        ):
            self.send("GET", target, 404)
        for number in ("-1", "x", "9999999999", "%00"):
            self.send("GET", f"/v1/topics/jobs/shards/{number}/holders", 404)
        self.assertEqual(self.shards("jobs"), shown)
        log = base.log_text(self.cluster, self.leader)
        self.assertRegex(log, r"shard_split topic=jobs .*client=the-test host=127\.0\.0\.1")

    def test_groups(self):
        self.send("POST", "/v1/topics", 201, {"topic": "jobs"})
        member = self.member(self.cluster, "live/one", "m")
        groups.rebalance([member], [("jobs", 0)])
        self.rejected("DELETE", "/v1/groups/live%2Fone", 409, "NON_EMPTY_GROUP", "has members")
        self.rejected("DELETE", "/v1/groups/none", 404, "GROUP_ID_NOT_FOUND", "not found")
        member.leave()
        self.send("DELETE", "/v1/groups/live%2Fone", 204)
        self.send("GET", "/v1/groups/live%2Fone", 404)
        self.assertRegex(
            base.log_text(self.cluster, self.leader),
            r"group_deleted group=live/one .*client=the-test host=127\.0\.0\.1",
        )

    def test_where_a_group_starts(self):
        start = "/v1/groups/to%20come/start"
        for body, phrase in (
            ({}, '"start_from" must be a string'),
            ({"start_from": "x"}, '"latest", "earliest" or "default"'),
            ({"start_from": "latest", "topic": "jobs"}, 'must be "earliest"'),
            ({"start_from": "latest", "x": 1}, 'Unknown field "x"'),
            (b"", "must be a string"),
        ):
            self.rejected("PUT", start, 400, "INVALID_REQUEST", phrase, body)
        self.send("PUT", "/v1/groups/" + "g" * 250 + "/start", 400, {"start_from": "latest"})
        self.send("GET", "/v1/groups/to%20come", 404)
        for at in ("latest", "earliest"):
            self.send("PUT", start, 204, {"start_from": at})
            if at == "latest":  # the group exists because of this setting
                self.assertEqual(self.send("GET", "/v1/groups/to%20come", 200)["start_from"], at)
        self.assertRegex(
            base.log_text(self.cluster, self.leader),
            r'group_start group="?to.*come"? at=latest .*client=the-test '
            r"host=127\.0\.0\.1",
        )

    def test_followers_forward(self):
        base.settled(self.cluster)
        follower = next(i for i in self.cluster.ids if i != self.leader)
        response = http_api.post(self.cluster, follower, "/v1/topics", {"topic": "t"})
        self.assertEqual(response.status, 201, response)
        self.send("GET", "/v1/topics/t", 200)
        self.assertEqual(http_api.delete(self.cluster, follower, "/v1/topics/t").status, 204)
        self.assertEqual(self.send("GET", "/v1/topics", 200)["topics"], [])

    def test_an_outcome_that_nobody_knows(self):
        """The leader loses its majority during a change. The response is 504, because nobody knows
        whether the change happened."""
        base.settled(self.cluster)
        others = [i for i in self.cluster.ids if i != self.leader]
        for i in others:
            self.cluster.kill(i, signal.SIGSTOP)
        responses = []

        def create(i):
            responses.append(
                http_api.post(self.cluster, self.leader, "/v1/topics", {"topic": f"t-{i}"})
            )

        threads = [threading.Thread(target=create, args=(i,)) for i in range(3)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        for response in responses:
            self.assertEqual((response.status, response.json["error_code"]), (504, 7), response)
            self.assertIn("Outcome unknown", response.json["message"])
        for i in others:
            self.cluster.kill(i, signal.SIGCONT)
        self.cluster.wait_leader()
