"""Shows that each check of the conformance suite can fail, and names the right rule.

Each bug is one edit of a copy of the Python library. It takes some minutes.
"""

import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import pytest

from tests.harness.programs import ROSTERD

CLIENTS = Path(__file__).resolve().parents[3] / "rpc/clients"
COUNTER, TRANSPORT, WATCHDOG, MEMBER, SHARD, WARMUP = (
    "tests/counter.py",
    *(f"roster/{name}.py" for name in ("transport", "watchdog", "member", "shard", "warmup")),
)
EXECUTION, HEALTH, DIALER = "roster/execution.py", "roster/health.py", "roster/dialer.py"
UNSAVED = "for s in self.batch}"

# scenario, rule, words of the verdict, file, old text, new text
BUGS = [
    ("alone", "contract", "has the line", COUNTER, " {shard.owner_epoch}", ""),
    ("alone", "contract", "has exited", COUNTER, "worker.run()", ""),
    ("alone", "join", "with 400", MEMBER, "uuid.uuid4()", "'host-1'"),
    ("handover", "join", "same UUID", MEMBER, "uuid.uuid4()", "uuid.UUID(int=1, version=4)"),
    ("alone", "assignment", "No response had", COUNTER, "{shard.owner_epoch}", "1"),
    ("handover", "assignment", "was at", SHARD, 'start["offset"]', "0"),
    ("alone", "assignment", "50 steps", MEMBER, '"shards", self.assignment', '"shards", {}'),
    ("alone", "save", "offset is committed", MEMBER, UNSAVED, "for s in ()}"),
    ("slow", "save", "released at", MEMBER, UNSAVED, "for s in self.batch if s._may_run()}"),
    (
        "lossy",
        "save",
        "released at",
        MEMBER,
        "else:\n                self.wakeup()",
        "else:\n                for s in self.batch: s._acked_seq = self.sent_seq",
    ),
    (
        "slow",
        "release",
        "made a step after",
        COUNTER,
        'for _ in range(20 if mode == "slow" else 0):\n        step(shard)',
        "import threading; t = threading.Timer(1, step, [shard]); t.daemon = False; t.start()",
    ),
    ("handover", "release", "works on 2", MEMBER, "if i not in held}", "if False}"),
    ("unseen", "release", "never had", MEMBER, "i not in held}", "i in self.shards}"),
    ("finish", "finish", "Timed out", MEMBER, "if s._is_finished and", "if False and"),
    (
        "late",
        "lease",
        "after the end",
        MEMBER,
        "apply_response(result, sent)",
        "apply_response(result, now())",
    ),
    ("outage", "lease", "makes steps", MEMBER, '["valid_ms"] / 1000', '["valid_ms"] / 10'),
    ("outage", "pause", "has exited", MEMBER, "if running and not", "if not"),
    ("late", "resync", "versions", MEMBER, " if sent < self.lease_end else 0", ""),
    ("late", "resync", "had rejoin", MEMBER, '"rejoin": self.has_joined', '"rejoin": True'),
    ("removed", "resync", "without rejoin", MEMBER, '"rejoin": self.has_joined,', ""),
    ("nodes", "retry", "Timed out", TRANSPORT, "*leaders, ", ""),
    ("nodes", "retry", "Timed out", TRANSPORT, 'failure = f"{node}: {error}"', "return 503, {}"),
    (
        "silent",
        "retry",
        "Timed out",
        TRANSPORT,
        "conn.sock.settimeout(timeout_s)",
        "conn.sock.settimeout(None)",
    ),
    ("removed", "gone", "deletes its", MEMBER, "410:\n                        break", "410: pass"),
    ("removed", "gone", "made a step", MEMBER, "lambda: not self.running", "lambda: True"),
    (
        "removed",
        "contract",
        "has exited",
        MEMBER,
        "has_joined |= status == 200",
        "has_joined = self.acked_seq > 0",
    ),
    (
        "alone",
        "leave",
        "is deleted",
        MEMBER,
        "self.watchdog.close(",
        "self.watchdog.is_closed = True; self.watchdog.process.kill(); (",
    ),
    (
        "slow",
        "leave",
        "made a step",
        MEMBER,
        "self.is_leaving = True",
        "self.is_leaving = True; self.transport.call('DELETE', self.path)",
    ),
    (
        "slow",
        "save",
        "released at",
        MEMBER,
        "self.is_leaving = True",
        "self.is_leaving = True; self.shards = {}; self.stop_at = 0",
    ),
    ("killed", "watchdog", "is deleted", WATCHDOG, 'if "nodes" in state:', "if False:"),
    (
        "nodes",
        "watchdog",
        "B works on",
        WATCHDOG,
        '.call("DELETE", path)',
        '.attempt("DELETE", path, None, 3)',
    ),
    ("virtual", "connect", "three connections", DIALER, "0.1, 10", "0.1, 1"),
    ("resolver", "connect", "a new address", DIALER, "self.addresses != [host]", "False"),
    ("resolver", "connect", "works on 5", DIALER, "join(LOOKUP_WAIT_S)", "join()"),
    (
        "pooled",
        "connect",
        "has retried",
        TRANSPORT,
        "conn.close()\n        self.idle = {}",
        "idle[node] = conn",
    ),
    ("token", "join", "the new token", "roster/credentials.py", "os.fspath(", "os.path.realpath("),
    ("ready", "ready", "before it has", "roster/worker.py", "events.has_joined and ", ""),
    ("ready", "ready", "after a failure", SHARD, "offset > self.offset", "True"),
    ("ready", "ready", "after progress", SHARD, "offset > self.offset", "False"),
    ("ready", "ready", "lost its shards", MEMBER, "None and not was_stopped", "None and True"),
    ("ready", "ready", "has returned", MEMBER, "None and not was_stopped", "None and False"),
    ("ready", "ready", "told to stop", MEMBER, "|= not was_stopped", "= True"),
    ("ousted", "gone", "joined again", MEMBER, '"FENCED_INSTANCE_ID"', '""'),
    ("denied", "contract", "has exited", MEMBER, "(401, 403)", "(401,)"),
    (
        "proxy",
        "contract",
        "has exited",
        TRANSPORT,
        "response.status < 500",
        "response.status != 503",
    ),
    ("failing", "report", "has recovered", MEMBER, " or s._recovered_seq > self.acked_seq", ""),
    ("failing", "report", "failed twice", MEMBER, "_error[:size]", "_error[:0]"),
    ("failing", "report", "has pid", MEMBER, '"process": self.process,', ""),
    ("stalled", "report", "no other", EXECUTION, "_may_run() and", "is_mine() and"),
    ("stalled", "report", "no other", EXECUTION, "shard._reset_activity()", "pass"),
    ("stalled", "report", "no other", HEALTH, "bool(shard._waits)", "False"),
    ("stalled", "report", "no other", HEALTH, "shard._is_routed", "False"),
    ("stalled", "report", "wrong epoch", HEALTH, "shard.owner_epoch", "1"),
    ("stalled", "report", "the lag", HEALTH, "bounded(lags)", "{}"),
    ("stalled", "report", "is 0", HEALTH, "0 < self.stall_ms", "self.stall_ms"),
    ("killed", "watchdog", "not 'crash'", WATCHDOG, "return cause", "return None"),
    ("frozen", "watchdog", "not 'watchdog'", WATCHDOG, 'cause = "watchdog"', "pass"),
    ("alone", "leave", "cause 'crash'", WATCHDOG, "return None", "return cause"),
    ("final", "save", "final offsets", MEMBER, "(401, 403, 404, 409, 429)", "(401, 403, 429)"),
    ("drain", "drain", "says `draining`", MEMBER, '{"draining": True}', "{}"),
    ("drain", "drain", "has exited", MEMBER, 'result.get("drained")', "False"),
    ("deadline", "drain", "has exited", MEMBER, "timeout_ms / 1000", "timeout_ms"),
    ("pinned", "join", "capacity", COUNTER, '{"capacity": 0}', "{}"),
    ("prepare", "prepare", "too early", WARMUP, "s._is_ready and ", ""),
    ("discard", "prepare", "discards", WARMUP, "events.call(events.discard, shard)", "pass"),
    ("discard", "prepare", "still prepares", WARMUP, "return False", "pass"),
    ("stubborn", "lease", "after the end", WATCHDOG, "left <= 0", "left <= -2"),
    (
        "frozen",
        "watchdog",
        "has exited",
        WATCHDOG,
        "elif left <= 0:",
        "elif left <= 0 and os.kill(worker, signal.SIGTERM):",
    ),
]


def edited(name, old, new):
    text = (CLIENTS / "python" / name).read_text()
    assert text.count(old) == 1, f"{old!r} must occur once in {name}; update BUGS"
    return text.replace(old, new)


def test_edits_apply():
    for bug in BUGS:
        edited(*bug[3:])


@pytest.mark.slow
@pytest.mark.parametrize(
    "scenario, rule, phrase, name, old, new", BUGS, ids=["-".join(bug[:2]) for bug in BUGS]
)
def test_mutation_is_detected(scenario, rule, phrase, name, old, new):
    with tempfile.TemporaryDirectory() as copy:
        shutil.copytree(CLIENTS / "python", copy, dirs_exist_ok=True)
        Path(copy, name).write_text(edited(name, old, new))
        output = subprocess.run(
            [
                sys.executable,
                CLIENTS / "conformance/run",
                "--rosterd",
                ROSTERD,
                "--scenario",
                scenario,
                "--timeout=8",
                "--",
                sys.executable,
                Path(copy, COUNTER),
            ],
            env={**os.environ, "PYTHONPATH": copy},
            stdout=subprocess.PIPE,
            text=True,
        ).stdout
    verdict = output.split("The last events")[0]
    assert f'Rule "{rule}"' in verdict and phrase in verdict, verdict
