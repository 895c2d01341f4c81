"""Compares an OpenAPI document with its table of routes, and with responses of running nodes."""

import json
import re

from tests.harness.json_schema import Schemas
from tests.harness.programs import ROOT

# A row of routes.def: MACRO(["METHOD", ]"PATH"[, ROUTE_NAME][, "QUERY,PARAMETERS"]
ROUTE = re.compile(r'^[A-Z]+\((?:"([A-Z]+)", )?"([^"]+)"(?:, ROUTE_\w+)?(?:, "([^"]*)")?', re.M)


def routes(table):
    """Reads routes.def. Returns {(method, path): parameters}."""
    _header_comment, rows = (ROOT / table).read_text().split("*/", 1)
    found = {}
    for method, path, query in ROUTE.findall(rows):
        found[method or "GET", path] = sorted(name for name in query.split(",") if name)
    assert len(found) > 10, f"ROUTE no longer matches the rows of {table}"
    return found


def operations(api):
    """Yields (method, path, operation, the path's own parameters) from an OpenAPI document."""
    for path, item in api["paths"].items():
        for method, operation in item.items():
            if method != "parameters":
                yield method.upper(), path, operation, item.get("parameters", [])


def needs_security(method, status):
    """Only a secured cluster gives these responses.
    tests/integration/security/test_http_permissions.py has them."""
    return int(status) == 401 or (method, int(status)) == ("GET", 403)


def body_for(method, path, topic="jobs"):
    """A valid body for a request to this route of the admin port, or None."""
    if path.endswith("/settings") and method == "PATCH":
        return {"max_shards": 100}
    if path.endswith("/quotas") and method == "PATCH":
        return {"client_id": "c", "request_percentage": 2.5}
    if path.endswith(("/pause", "/resume")):
        return {"topics": [topic]}
    sets_pin = "/pins/" in path and method == "PUT"
    if sets_pin or path.endswith(("/remove-member", "drain")):
        return {"member": "nobody"}
    if path.endswith("/move"):
        return {"to": "kafka"}
    if path.endswith("/start"):
        return {"start_from": "latest"}
    if path.startswith("/v1/users") and method == "POST":
        return {"password": "p", "user": topic}
    if path.startswith("/v1/users") and method == "PUT":
        return {"password": "p"}
    if path.startswith("/v1/acls") and method == "POST":
        return {"user": topic, "role": "monitor"}
    if path.endswith("/owner-epoch") and method == "PUT":
        return {"owner_epoch": 1 if topic == "new" else 2**53}
    if path.endswith("/feature-level"):
        return {"feature_level": 3 if topic == "new" else 4}
    if path.endswith("/partitions"):
        return {"partition_count": 9}
    if path.endswith("/shards") and method == "PUT":
        return {"if_version": 0, "names": ["a"]}
    if path.endswith("{name}") and method == "PUT":
        return {"weight": 2}
    if method != "POST":
        return None
    if path.startswith("/v1/cluster/"):
        return {"remove": [1, 2, 3]} if path.endswith("/nodes") else {"node_id": 9}
    if path.endswith("/seek"):
        return {"offsets": [{"topic": topic, "partition": 0, "offset": 5}]}
    if path.endswith("/topics"):
        return {"topic": topic, "partition_count": 2}
    if path.endswith("/shards"):
        return {"delete": ["a"]}
    if path.endswith("/shards/plan"):
        return {"shards": [{"name": "a", "requires": ["gpu"]}]}
    if path.endswith("/plan"):
        return {}
    if path.endswith("/merge"):
        return {"shards": [{"partition": 0, "end": 9}, {"partition": 1, "end": 9}]}
    if "/shards/" in path and not path.endswith("/holders"):
        return {"shards": [{"partition": 0, "end": 9}]}
    return None


class OpenApiChecks:
    """For a test case that sets DOCUMENT and TABLE, the paths of both files."""

    def setUp(self):
        super().setUp()
        self.api = json.loads((ROOT / self.DOCUMENT).read_text())
        self.schemas = Schemas(self.api)
        self.seen = set()

    def test_it_describes_the_table(self):
        api = self.api
        schemas = Schemas(api)
        described = {}
        for method, path, operation, shared in operations(api):
            parameters = [schemas.resolve(p) for p in operation.get("parameters", [])]
            self.assertEqual({p["in"] for p in parameters} - {"query"}, set(), path)
            described[method, path] = sorted(p["name"] for p in parameters)
            self.assertEqual(
                [schemas.resolve(p)["name"] for p in shared], re.findall(r"\{(\w+)\}", path), path
            )
            self.assertIn("summary", operation, path)
        self.assertEqual(described, routes(self.TABLE))
        ids = {operation["operationId"] for _, _, operation, _ in operations(api)}
        self.assertEqual(len(ids), len(described), "an operationId is used twice")

    def test_every_reference_leads_somewhere_and_every_part_is_used(self):
        api = self.api
        text = json.dumps(api)
        schemas = Schemas(api)
        for reference in set(re.findall(r'"\$ref": "([^"]+)"', text)):
            self.assertTrue(schemas.resolve({"$ref": reference}), reference)
        for kind, parts in api["components"].items():
            for name in parts:
                if kind == "securitySchemes":  # these are used by name, without a $ref
                    self.assertIn(json.dumps({name: []}), text)
                else:
                    self.assertIn(f"#/components/{kind}/{name}", text)

    def check(self, response, method, path):
        """Checks that the document describes this response, adds it to self.seen, and returns it.
        [path] is the route as the document spells it."""
        operation = self.api["paths"][path][method.lower()]
        self.assertIn(str(response.status), operation["responses"], (method, path, response))
        described = self.schemas.resolve(operation["responses"][str(response.status)])
        content = described.get("content")
        where = f"{method} {path} {response.status}"
        if content is None:
            self.assertEqual(response.body, b"", where)
        elif (kind := next(iter(content))).startswith("text/"):
            self.assertEqual(response.headers["Content-Type"], f"{kind}; charset=utf-8", where)
        elif "application/octet-stream" in content:
            self.assertIn(response.headers["Content-Type"], content, where)
        else:
            self.assertEqual(response.headers["Content-Type"], "application/json", where)
            schema = content["application/json"]["schema"]
            self.assertEqual(list(self.schemas.errors(schema, response.json)), [], where)
        for name in described.get("headers", {}):
            if name != "Retry-After":
                self.assertIn(name, response.headers, where)
        self.seen.add((method, path, response.status))
        return response
