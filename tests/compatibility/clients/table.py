"""Writes docs/reference/clients.md, which says what each client did in a run of all clients."""

import re

from tests.compatibility.clients.check import check, rejection
from tests.compatibility.clients.clients import EVERY, HERE

PAGE = HERE.parents[2] / "docs/reference/clients.md"
HEAD = """# Tested clients

Each Kafka client is tested unmodified against three nodes. Names that end in "-new" use the KIP-848
protocol. The same clients also read records [through the gateway](../guides/gateway.md).

- **churn**: members join, commit, leave, crash and return. An expired member cannot commit.
- **pattern**: a pattern subscription picks up a topic that is created later.
- **static**: static members restart without a rebalance.
- **idle**: an idle client sends no unnecessary Fetch requests.
- **failover**: the leader is killed. *follows*: members are unaffected. *joins anew*: members
  rejoin and resume from their offsets.
- **SCRAM**, **mutual TLS**: members with the ACLs of `kafka-acls --consumer` survive a failover.
- **throttled**: members keep their sessions while a quota delays each request by a second.
- **re-login**: SASL sessions expire every 20 s. *keeps*: the client re-authenticates in place.
  *reconnects*: it reconnects without a rebalance. *joins anew*: the group rebalances.
- **controls**: members are safe under [random pauses, seeks, pins, drains and
  moves](../../tests/compatibility/clients/controls/README.md), with the exceptions listed there.
  librdkafka is tested only as confluent-kafka.

"yes" means passed, and "–" means that the library lacks the feature. An empty cell was not tested.
The clients also have [known faults](../getting-started/kafka.md#known-faults-of-clients).

The [client tests](../../tests/compatibility/clients/README.md) generate this page. Do not edit it
by hand, but run:

    BLESS=1 deploy/python -m pytest -m slow tests/compatibility/clients -k "test_all or test_random"

"""
MIGRATED = (
    "Old and new members share one group, which changes to the new protocol and back while"
    " they work"
)
REJECTED = """
## When a client is rejected

A member has a wrong password, an expired certificate, or lacks permission on its group or on its
topic. The cells have a part of the error that the application gets. *log* means that the library
only logs these words, or passes them on for information. A Java client without TLS at a port with
TLS logs "Bootstrap broker … disconnected". The last column says which clients were also tried with
PLAIN and OAUTHBEARER.

"""
COLUMNS = [
    "client",
    "release",
    "protocol",
    "churn",
    "pattern",
    "static",
    "idle",
    "failover",
    "SCRAM",
    "mutual TLS",
    "re-login",
    "throttled",
    "controls",
    "notes",
]
FLAWS = {
    "password": "wrong password",
    "certificate": "expired certificate",
    "group": "no permission on the group",
    "topic": "no permission on the topic",
}
REJECTED_COLUMNS = ["client", *FLAWS.values(), "PLAIN, OAUTHBEARER"]
PLAIN_SCENARIOS = ("churn", "pattern", "static", "shards")
RELOGINS = {"keeps": "keeps", "cut": "reconnects", "rejoins": "joins anew"}


def write(scenarios):
    """Writes the page with new cells for what was played. The other cells stay."""
    rows, sentence = _read_page()
    for client in EVERY:
        mine = [scenario for scenario in scenarios if scenario.client is client]
        if mine and client.both:
            sentence = migration(mine)
        elif mine:
            rows.setdefault(client.name, {}).update(row(client, mine))
    _write_page(rows, sentence)


def write_controls(verdicts):
    """Writes the column "controls". [verdicts] has (a client's name, whether a group with it has
    passed). The other cells stay."""
    rows, sentence = _read_page()
    for name in {name for name, _ in verdicts}:
        cell = _seen((name, False) not in verdicts)
        rows.setdefault(name, {"client": name})["controls"] = cell
    _write_page(rows, sentence)


def _read_page():
    """Returns the rows, and the sentence about the migration."""
    text = PAGE.read_text() if PAGE.exists() else ""
    migrated = re.search(rf"\n{MIGRATED}\n.*\n", text)
    return _written(text), migrated[0] if migrated else ""


def _write_page(rows, sentence):
    rows = [rows[client.name] for client in EVERY if client.name in rows]
    rejected = _table(REJECTED_COLUMNS, _merged(REJECTED_COLUMNS, rows))
    PAGE.write_text(HEAD + _table(COLUMNS, rows) + sentence + REJECTED + rejected)


def _merged(columns, rows):
    """Returns one row for all clients whose cells in these columns are equal."""
    names = {}
    for cells in rows:
        key = tuple(cells.get(column, "") for column in columns[1:])
        names.setdefault(key, []).append(cells["client"])
    return [dict(zip(columns, (", ".join(clients), *key))) for key, clients in names.items()]


def _written(text):
    """Reads the tables of the page. Returns {client: {column: cell}}."""
    rows, columns = {}, []
    for line in text.splitlines():
        cells = [cell.strip() for cell in line.split("|")[1:-1]]
        if cells[:1] == ["client"]:
            columns = cells
        elif cells:
            for name in cells[0].split(", "):
                rows.setdefault(name, {}).update(zip(columns, cells), client=name)
    return rows


def _table(columns, rows):
    lines = [
        columns,
        ["---"] * len(columns),
        *([cells.get(column, "") for column in columns] for cells in rows),
    ]
    return "".join(f"| {' | '.join(cells)} |\n" for cells in lines)


def row(client, scenarios):
    """Returns {column: cell}, for the columns about which these scenarios say something."""
    events = [event for scenario in scenarios for event in scenario.record.events]
    cells = {
        "client": client.name,
        "release": "; ".join(_releases(events)),
        "protocol": client.protocol,
        "notes": "; ".join(client.notes),
    }
    if plain := [scenario for scenario in scenarios if scenario.name in PLAIN_SCENARIOS]:
        cells |= _plain(client, plain)
    for scenario in scenarios:
        cells |= _secure(scenario)
    return cells


def _plain(client, scenarios):
    played = {scenario.name: not check(scenario.record.events) for scenario in scenarios}
    is_clean = all(played.values())
    return {
        **{
            name: _seen(played[name]) if name in played else "–"
            for name in ("churn", "pattern", "static")
        },
        "idle": _seen(is_clean and _has(scenarios, "idle")),
        "failover": _failover(client, scenarios, is_clean),
    }


def _secure(scenario):
    events = scenario.record.events
    is_clean = not check(events)
    if scenario.name in ("scram", "mutual"):
        column = "SCRAM" if scenario.name == "scram" else "mutual TLS"
        return {column: _seen(is_clean and _has([scenario], "failover"))}
    if scenario.name == "logins":
        return {"PLAIN, OAUTHBEARER": _seen(is_clean)}
    if scenario.name == "throttled":
        return {"throttled": _seen(is_clean)}
    if scenario.name == "relogin":
        expected = [event["expected"] for event in events if event["event"] == "logins"]
        return {"re-login": RELOGINS[expected[0]] if is_clean else "FAILED"}
    return {
        FLAWS[event["member"]]: _rejected(events, event) if is_clean else "FAILED"
        for event in events
        if event["event"] == "intruder" and event["member"] in FLAWS
    }


def _rejected(events, intruder):
    text, is_logged = rejection(events, intruder)
    return f"*log*: `{text}`" if is_logged else f"`{text}`"


def migration(scenarios):
    """The sentence about members of both protocols in one group."""
    releases = _releases(event for scenario in scenarios for event in scenario.record.events)
    is_clean = not any(check(scenario.record.events) for scenario in scenarios)
    return f"\n{MIGRATED}\n({'; '.join(releases)}): {_seen(is_clean)}.\n"


def _releases(events):
    return sorted({event["library"] for event in events if event["event"] == "ready"})


def _seen(is_good):
    return "yes" if is_good else "FAILED"


def _has(scenarios, kind):
    """Whether the record of each scenario has such an event."""
    return all(
        any(event["event"] == kind for event in scenario.record.events) for scenario in scenarios
    )


def _failover(client, scenarios, is_clean):
    if not is_clean or not _has(scenarios, "failover"):
        return "FAILED"
    return "follows" if "failover" in client.can else "joins anew"
