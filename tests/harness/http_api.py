"""Fixtures for admin API tests: nodes with admin ports, and requests to them.

class Reads(http_api.AdminTest):
    def test_x(self):
        cluster = self.start(3)
        response = http_api.get(cluster, cluster.wait_leader(), "/v1/cluster")
        response.status, response.json, response.headers

"""

import http.client
import json
import urllib.parse

from tests.harness import base, groups, timing

ADMIN_PORTS = 30  # the admin ports follow the ports of a cluster's clients


class AdminTest(base.ClusterTest):
    """Its nodes have admin ports."""

    def make(self, n, settings=None, **options):
        admin_base = self.ports.base + 10 * len(self.clusters) + ADMIN_PORTS
        return super().make(n, settings, admin_base=admin_base, **options)


class SingleNodeTest(AdminTest):
    """One node with the topic "jobs", for tests that count exactly. No stall makes it doubt that
    it leads, or ends a session or a request."""

    def begin(self, settings=None, partitions=4):
        self.cluster = self.start(
            1,
            {
                "raft.election.timeout.ms": 10_000,
                "group.min.session.timeout.ms": 40_000,
                "group.initial.rebalance.delay.ms": 600_000,
                "group.initial.rebalance.quiet.ms": 10,
                "group.consumer.assignment.interval.ms": 0,
                "admin.request.timeout.ms": 600_000,
                **(settings or {}),
            },
        )
        self.cluster.create_topic("jobs", partitions)
        self.client = self.enterContext(groups.connect(self.cluster, 1, 100))

    def commit(self, group, offsets):
        """[offsets] is {partition of "jobs": offset}."""
        errors = self.client.commit(group, {("jobs", p): row for p, row in offsets.items()})
        self.assertEqual(set(errors.values()), {0})


class Response:
    """A response that has been read to its end. [json] is None unless the body is JSON."""

    def __init__(self, response, body):
        self.status, self.headers, self.body = response.status, response.headers, body
        is_json = response.headers.get("Content-Type", "") == "application/json"
        self.json = json.loads(body) if is_json and body else None

    def __repr__(self):
        return f"{self.status} {dict(self.headers)} {self.body[:2000]!r}"


def send(port, method, target, body=None, headers=None, timeout_s=timing.RESPONSE_S):
    """Sends one request on a connection of its own. [body]: bytes, or an object that becomes
    JSON. Bodies are declared as JSON unless [headers] say otherwise."""
    if body is not None:
        headers = {"Content-Type": "application/json", **(headers or {})}
        if not isinstance(body, bytes):
            body = json.dumps(body).encode()
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=timeout_s)
    try:
        connection.request(method, target, body, headers or {})
        response = connection.getresponse()
        return Response(response, response.read())
    finally:
        connection.close()


def get(cluster, node, target, **options):
    return send(cluster.admin_ports[node], "GET", target, **options)


def post(cluster, node, target, body, **options):
    return send(cluster.admin_ports[node], "POST", target, body, **options)


def delete(cluster, node, target, **options):
    return send(cluster.admin_ports[node], "DELETE", target, **options)


def pages(cluster, node, target, name, limit):
    """Reads all items of the array [name], in pages of [limit]. Returns them and the number of
    pages."""
    items, after, count = [], "", 0
    while True:
        separator = "&" if "?" in target else "?"
        response = get(cluster, node, f"{target}{separator}limit={limit}{after}")
        assert response.status == 200, response
        assert len(response.json[name]) <= limit, response
        items += response.json[name]
        count += 1
        if response.json["next"] is None:
            return items, count
        after = "&after=" + response.json["next"]


def quote(name):
    return urllib.parse.quote(name, safe="")
