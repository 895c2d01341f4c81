"""The caps on a user's connections hold on the HTTP ports, too."""

import signal
import time
import uuid

from tests.harness import https_api
from tests.harness.https_api import bearer


class Caps(https_api.Case):
    def open(self, key):
        self.begin(settings={key: 2, "allow.everyone.if.no.acl.found": "true"}, tokens=["ann"])
        self.cluster.create_topic("jobs", 1)

    def assert_rejected(self, link, user, key):
        response = link.put("GET", "/v1/groups", who=bearer(user)).read_response()
        self.assertEqual(response.status, 429, response)
        self.assertIn(f"{key} allows", response.json["message"])
        self.assertIsNone(link.sock)  # the response has said that the connection ends
        self.assertIn(
            f'limit key={key} effect=closed user="{user}" client=127.0.0.1',
            self.cluster.log(1).read_text(),
        )

    def status(self, link, user, target="/v1/groups"):
        return link.put("GET", target, who=bearer(user)).read_response().status

    def send_heartbeat(self, link, user):
        return (
            link.put(
                "PUT",
                f"/v1/groups/g/members/{uuid.uuid4()}",
                {"version": 0, "topics": ["jobs"], "wait_ms": 0},
                bearer(user),
            )
            .read_response()
            .status
        )

    def test_connections_of_all_ports_count_together(self):
        key = "max.connections.per.user"
        self.open(key)
        admin, worker = self.link(), self.link("workers")
        for _ in range(3):
            self.assertEqual(
                (self.status(admin, "ann"), self.send_heartbeat(worker, "ann")), (200, 200)
            )
        self.assert_rejected(self.link(), "ann", key)
        self.assertEqual(self.send_heartbeat(self.link("workers"), "ann"), 429)
        once = self.link()
        self.assertEqual((self.status(once, "ann", "/v1/quotas"), once.sock), (200, None))
        self.assertEqual(self.status(admin, "root"), 200)  # it counts for its last user
        self.assertEqual(self.status(self.link(), "ann"), 200)
        self.assert_rejected(admin, "ann", key)
        worker.close()
        self.wait(lambda: self.status(self.link(), "ann") == 200, 20, "a closed one counts")
        self.assertEqual(self.cluster.kill(1, signal.SIGTERM), 0)  # with connections that count

    def test_rate(self):
        key = "max.connection.creation.rate.per.user"
        self.open(key)
        began = time.monotonic()
        first, served = self.link(), 1
        self.assertEqual(self.status(first, "ann"), 200)
        while (response := self.send("GET", "/v1/groups", who=bearer("ann"))).status == 200:
            served += 1
            self.assertLessEqual(served, 2 + 2 * (time.monotonic() - began))
            self.assertLess(served, 100)
        self.assertGreaterEqual(served, 2)
        self.assertEqual(response.status, 429, response)
        self.assertIn(f"{key} allows", response.json["message"])
        self.assertEqual([self.status(first, user) for user in ("ann", "root", "ann")], [200] * 3)
        self.assertEqual(
            [self.send_heartbeat(self.link("workers"), "ann") for _ in range(3)], [200] * 3
        )
        self.assertEqual(self.status(self.link(), "root"), 200)
        self.wait(lambda: self.status(self.link(), "ann") == 200, 20, "the limit stays")
