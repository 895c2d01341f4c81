"""Runs ../porcupine, an independent check, on a history file.

The program is built once on a machine with a network (`check --prepare`), and again when its
source changes. It has limits, which ../porcupine/main.go explains. The results say what it has
checked within them.
"""

import json
import os
import pathlib
import resource
import shutil
import subprocess

from jepsen.checkers.verdict import Violation

SOURCE = pathlib.Path(__file__).resolve().parent.parent / "porcupine"
CACHE = pathlib.Path(os.environ.get("ROSTER_CACHE", SOURCE.parent.parent / ".cache")) / "porcupine"
TIMEOUT_S = 10  # for one window of a register
OPERATIONS_MAX = 1_000_000  # operations of all registers; beyond this the run's seed draws a sample
RUN_S = 300  # of a history
MEMORY_BYTES = 6 << 30  # limit on addresses; Go reserves more memory than it uses
STATISTICS = ("registers", "checked", "operations", "windows", "thinned", "widest")


class Unavailable(Exception):
    """The program could not be built, or has failed."""


def build():
    """Builds the program unless it is up to date. Returns its path."""
    program = CACHE / "check"
    sources = [*SOURCE.glob("*.go"), SOURCE / "go.mod", SOURCE / "go.sum"]
    last_change = max(source.stat().st_mtime for source in sources)
    if program.exists() and program.stat().st_mtime > last_change:
        return program
    if shutil.which("go") is None:
        raise Unavailable("there is no go; install Go 1.27 or later, and put it on the PATH")
    CACHE.mkdir(parents=True, exist_ok=True)
    _run(["go", "build", "-o", str(program), "."], cwd=SOURCE)
    return program


def _run(command, **more):
    try:
        return subprocess.run(command, check=True, capture_output=True, text=True, **more).stdout
    except subprocess.CalledProcessError as error:
        # If a Go program dies, its first lines say why; with a compiler it is the last ones.
        output = error.stderr.strip()
        raise Unavailable(
            f"{command[0]} {command[1]}: {output[:200]} ... {output[-300:]}"
        ) from None
    except subprocess.TimeoutExpired:
        raise Unavailable(f"{command[0]} did not come to an end") from None


def _limit_memory():
    resource.setrlimit(resource.RLIMIT_AS, (MEMORY_BYTES, MEMORY_BYTES))


def run(paths, retention_ms=None, timeout_s=TIMEOUT_S, **limits):
    """Returns one dict per history, as described at verdict in ../porcupine/main.go. [limits]:
    length, width, operations, seed, as there."""
    arguments = [
        str(build()),
        f"-timeout={timeout_s}s",
        *(f"-{name}={value}" for name, value in limits.items()),
    ]
    if retention_ms is not None:
        arguments.append(f"-retention={retention_ms}ms")
    output = _run(
        arguments + [str(p) for p in paths], timeout=RUN_S * len(paths), preexec_fn=_limit_memory
    )
    return [json.loads(line) for line in output.splitlines()]


def check(path, history, totals):
    """Returns violations. Raises Unavailable. Adds what was checked to [totals]."""
    (result,) = run(
        [path],
        history.options.get("retention_ms"),
        operations=OPERATIONS_MAX,
        seed=history.options.get("seed") or 1,
    )
    for key in STATISTICS:
        if key == "widest":
            totals[key] = max(totals.get(key, 0), result[key])
        else:
            totals[key] = totals.get(key, 0) + result[key]
    for register in result["illegal"] or []:
        yield Violation(
            "linearizability", "porcupine", f"{register}: not linearizable, says Porcupine"
        )
    for register in result["unknown"] or []:
        yield Violation(
            "linearizability", "porcupine", f"{register}: Porcupine did not come to an end"
        )
