"""The documents show the tiers that the tables state. Alerts and guides use stable names."""

import json
import pathlib
import re
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
ROUTES = {
    "server/admin/routes.def": "docs/openapi.json",
    "server/workers/routes.def": "docs/workers.openapi.json",
}
FINDINGS = [
    "server/admin/health/findings.def",
    "server/admin/nodes/findings.def",
    "server/ctl/commands/findings.def",
]
MONITORING = ["deploy/monitoring/*", "deploy/examples/*.yaml"]
GUIDES = [
    "README.md",
    *(f"docs/{folder}/**/*.md" for folder in ("getting-started", "guides", "operations")),
]
# These are experimental like their feature, even if an alert or a guide names them.
GATEWAY_METRICS = "roster_gateway_"
GATEWAY_FINDINGS = {
    "broker_unreachable",
    "broker_unserved",
    "changed_in_kafka",
    "group_moving",
    "kafka_denied",
    "kafka_not_observed",
    "kafka_refresh_failed",
    "kafka_unreachable",
    "mirror_behind",
    "records_deleted",
    "split_group",
    "topics_hidden",
}


def read(*patterns):
    return "\n".join(path.read_text() for pattern in patterns for path in ROOT.glob(pattern))


def marked_rows(table, row):
    """Returns {the groups of the pattern [row]: whether that row is experimental}."""
    found = re.findall(r"^(EXPERIMENTAL\n)?" + row, read(table), re.M)
    assert found, table
    return {tuple(key): bool(mark) for mark, *key in found}


def finding_tiers():
    tiers = {}
    for table in FINDINGS:
        for (code,), is_experimental in marked_rows(table, r'\w*FINDING\(\w+, "(\w+)"').items():
            tiers[code] = is_experimental
    return tiers


def named_findings():
    """Many codes are ordinary words, so only those count that are written as codes."""
    guides = read(*GUIDES)
    named = set(re.findall(r"`(\w+)`", guides))
    named |= set(re.findall(r"\b(?:error|warning|unknown|info): (\w+)$", guides, re.M))
    for codes in re.findall(r'(?:\bfinding: |\bcode[=!~]+\\?")([\w|, ]+)', read(*MONITORING)):
        named |= set(re.findall(r"\w+", codes))
    return named


def metric_tiers():
    """test_metrics.py checks that the reference has the HELP lines of a running node."""
    rows = re.findall(
        r"^\| `(\w+)` \| \w+ \|.*\| (.*) \|$", read("docs/reference/metrics.md"), re.M
    )
    tiers = {name: meaning.endswith(" (experimental)") for name, meaning in rows}
    # All metrics of `rosterctl work` are experimental.
    work = re.findall(r'"(roster_work_\w+)"', read("server/ctl/work/stats.c"))
    return tiers | dict.fromkeys(work, True)


def named_metrics():
    series = set(re.findall(r"\b(?:roster|process)_\w+", read(*MONITORING, *GUIDES)))
    return series | {re.sub("_(bucket|sum|count)$", "", name) for name in series}


def stable(tiers):
    return {name for name, is_experimental in tiers.items() if not is_experimental}


class Tiers(unittest.TestCase):
    def test_the_openapi_documents_agree_with_the_routes(self):
        for table, document in ROUTES.items():
            rows = marked_rows(table, r'[A-Z]+\((?:"([A-Z]+)", )?"([^"]+)"')
            stated = {
                (method or "GET", path): "alpha" if is_experimental else None
                for (method, path), is_experimental in rows.items()
            }
            documented = {
                (method.upper(), path): operation.get("x-stability-level")
                for path, item in json.loads(read(document))["paths"].items()
                for method, operation in item.items()
                if method != "parameters"
            }
            self.assertEqual(documented, stated)

    def test_a_metric_is_stable_if_and_only_if_something_shipped_names_it(self):
        tiers = metric_tiers()
        self.assertGreater(len(tiers), 100)
        named = {name for name in named_metrics() if not name.startswith(GATEWAY_METRICS)}
        self.assertEqual(stable(tiers), named & set(tiers))

    def test_a_finding_is_stable_if_and_only_if_something_shipped_names_it(self):
        tiers = finding_tiers()
        self.assertLessEqual(GATEWAY_FINDINGS, set(tiers))
        self.assertEqual(stable(tiers), (named_findings() & set(tiers)) - GATEWAY_FINDINGS)
