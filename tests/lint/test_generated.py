"""The pages have the routes, APIs, limits, findings and alerts that the code defines.

After a change of one of those, this rewrites the pages:

    BLESS=1 deploy/python -m pytest tests/lint/test_generated.py
"""

import json
import math
import os
import pathlib
import re

ROOT = pathlib.Path(__file__).resolve().parents[2]
LIMIT_SOURCES = ("server/**/*.[ch]", "raftlog/*.h", "rpc/kafka/*.h")
FINDINGS_PAGE = "docs/reference/health.md"
# For a word in a constant's name: its units, the largest first.
UNITS = {
    "BYTES": ((1 << 20, " MiB"), (1 << 10, " KiB"), (1, " bytes")),
    "MS": ((60_000, " min"), (1000, " s"), (1, " ms")),
    "PERCENT": ((1, " %"),),
}


def read(path):
    return (ROOT / path).read_text(encoding="utf-8")


def check_page(path, wanted):
    if os.environ.get("BLESS") == "1":
        (ROOT / path).write_text(wanted, encoding="utf-8")
    assert read(path) == wanted, __doc__


def table_pattern(header):
    return re.compile(rf"^({re.escape(header)}\n[-|]+\n)((?:\|.*\n)*)", re.M)


def check_table(path, header, rows):
    """The table that begins with the line [header] must have exactly these rows."""
    body = "".join(f"| {' | '.join(row)} |\n" for row in rows)
    wanted, count = table_pattern(header).subn(lambda found: found[1] + body, read(path))
    assert count == 1, f"{path} needs one table that begins with {header}"
    check_page(path, wanted)


def check_first_columns(path, header, rows):
    """Like check_table(), but the page supplies the remaining cells of each row, which is
    identified by the name in its first cell."""
    table = table_pattern(header).search(read(path))
    assert table, f"{path} needs a table that begins with {header}"
    present = [line[2:-2].split(" | ") for line in table[2].splitlines()]
    written = {cells[0].split()[0]: cells for cells in present}
    complete = []
    for row in rows:
        name = row[0].split()[0]
        cells = written.get(name, [])
        is_complete = len(cells) == header.count("|") - 1 and all(cells[len(row) :])
        assert is_complete, f"{path} needs a row for {name} under {header}"
        complete.append([*row, *cells[len(row) :]])
    check_table(path, header, complete)


def test_routes():
    rows = []
    for path, item in json.loads(read("docs/openapi.json"))["paths"].items():
        item.pop("parameters", None)
        for method, operation in item.items():
            tier = " (experimental)" if operation.get("x-stability-level") == "alpha" else ""
            rows.append((f"`{method.upper()} {path}`{tier}", operation["summary"]))
    check_table("docs/reference/admin-api.md", "| route | purpose |", rows)


def test_kafka_apis():
    apis = re.findall(
        r"^API\((\d+), +(\w+), +\w+, +(\d+), +(\d+),", read("rpc/kafka/api.def"), re.M
    )
    local = re.findall(r"^LOCAL\(API_(\w+),", read("server/kafka/local.def"), re.M)
    rows = [
        (
            f"{name} ({key})",
            first if first == last else f"{first}–{last}",
            "any node" if name in local else "the leader",
        )
        for key, name, first, last in apis
    ]
    check_table("docs/reference/protocol.md", "| API (key) | versions | served by |", rows)


def constants():
    """Returns {name: value} of the enum constants of the forms 5, 5 * 6 and 5 << 6."""
    sources = (path for pattern in LIMIT_SOURCES for path in ROOT.glob(pattern))
    code = "\n".join(path.read_text(encoding="utf-8") for path in sources)
    definition = r"\b([A-Z]+_\w+) =\s+(\d+(?: \* \d+)*)(?: << (\d+))?(?=,|\s+(?:}|/\*))"
    return {
        name: math.prod(map(int, factors.split(" * "))) << int(shift or 0)
        for name, factors, shift in re.findall(definition, code)
    }


def with_unit(name, value):
    units = next((UNITS[word] for word in name.split("_") if word in UNITS), ((1, ""),))
    size, unit = next((size, unit) for size, unit in units if value % size == 0)
    return f"{value // size:,}{unit}"


def test_fixed_limits():
    values = constants()
    page = "docs/reference/limits.md"
    row = re.compile(r"^(\| [^|]+ \| `([A-Z]+_\w+)` \|)[^|]*\|", re.M)
    wanted, count = row.subn(
        lambda found: f"{found[1]} {with_unit(found[2], values[found[2]])} |", read(page)
    )
    assert count > 50
    check_page(page, wanted)


def findings(table, further_fields=""):
    """Yields the cell of each finding's code, and the groups of the pattern [further_fields]."""
    text = read(table)
    row = r'^(EXPERIMENTAL\n)?\w*FINDING\(\w+, "(\w+)"' + further_fields
    found = re.findall(row, text, re.M)
    assert len(found) == len(re.findall(r"^\w*FINDING\(", text, re.M)), table
    for mark, code, *fields in found:
        yield f"`{code}` (experimental)" if mark else f"`{code}`", *fields


def test_group_findings():
    found = findings("server/admin/health/findings.def", r", (\w+),")
    rows = [(code, severity.lower()) for code, severity in found]
    header = "| code | severity | when the group gets it | what to do |"
    check_first_columns(FINDINGS_PAGE, header, rows)


def test_cluster_findings():
    found = findings("server/admin/nodes/findings.def", r", (\w+),")
    rows = [(code, severity.lower()) for code, severity in found]
    header = "| code | severity | when it is reported | what to do |"
    check_first_columns(FINDINGS_PAGE, header, rows)


def test_findings_of_rosterctl():
    rows = findings("server/ctl/commands/findings.def")
    check_first_columns(FINDINGS_PAGE, "| code | when it is reported | what to do |", rows)


def test_reasons_why_a_shard_does_not_run():
    resumes = {"RESUMES": "yes", "RELEASE": "after a release", "STUCK": "no", "CHOSEN": "no"}
    table = read("server/admin/health/stop_reasons.def")
    found = re.findall(r'^STOP_REASON\(\w+, "(\w+)", (\w+), "(.+)"\)', table, re.M)
    assert len(found) == table.count("\nSTOP_REASON(")
    rows = [(f"`{code}`", message, resumes[outlook]) for code, outlook, message in found]
    check_first_columns(FINDINGS_PAGE, "| reason | message | resumes by itself | finding |", rows)


def condition_line(rule):
    """The first line of an alert's section in the runbook."""
    comment = re.search(r"# Condition: (.*\n(?: +#.*\n)*)", rule)
    assert comment, f"{rule.split()[0]} needs a comment that begins with 'Condition:'"
    condition = re.sub(r"\n +#", "", comment[1]).strip()
    severity = re.search(r"severity: (\w+)", rule)[1]
    wait = re.search(r"^ +for: (\w+)$", rule, re.M)
    period = f", for {wait[1]}" if wait else ""
    return f"Condition (`{severity}`{period}): {condition}"


def test_alerts():
    """links.py checks that each alert has a section, and each section an alert."""
    rules = read("deploy/monitoring/alerts.yml").split("- alert: ")[1:]
    lines = {rule.split()[0]: condition_line(rule) for rule in rules}
    page = "docs/operations/runbook.md"
    section = re.compile(r"^(### (Roster\w+)\n\n)Condition.*", re.M)
    wanted, count = section.subn(lambda found: found[1] + lines[found[2]], read(page))
    assert count == len(rules), f"each alert's section in {page} must begin with 'Condition'"
    check_page(page, wanted)
