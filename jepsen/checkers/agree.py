"""Compares the exact check with Porcupine on generated histories: agree.py [COUNT].

Prints a table by bug. It says how many histories each check has found not linearizable, and how
long that took. It also says how many Porcupine finds if it sees small windows with at most
NARROW operations at once. Exit status 1 if they differ on any history, or if either finds a
fault in a correct server.
"""

import collections
import json
import pathlib
import shutil
import sys
import tempfile
import time

from jepsen.checkers import check, generate, porcupine
from jepsen.checkers.generations import Generations
from jepsen.checkers.ops import History
from jepsen.checkers.registers import Registers

OPERATIONS = 2000
WINDOW, NARROW = 200, 3


def exact(events):
    """Whether the `registers` checker or the fencing check finds a violation."""
    history = History(events)
    generations = Generations(history)
    registers = Registers(history, generations)
    found = (
        history.problems + registers.violations + list(check.check_registers(history, registers))
    )
    return bool(found) or any(v.invariant == "fencing" for v in generations.check())


def plan(count):
    """Returns [(kind, bug, seed)], in which correct servers come as often as each bug."""
    cases = [("members", bug) for bug in (None, *generate.MEMBERS_BUGS)]
    cases += [("simple", bug) for bug in (None, *generate.SIMPLE_BUGS)]
    planned = []
    for number in range(count):
        seed, case = divmod(number, len(cases))
        kind, bug = cases[case]
        planned.append((kind, bug, seed))
    return planned


def main(count, operations=OPERATIONS):
    folder = pathlib.Path(tempfile.mkdtemp(prefix="roster-agree-"))
    try:
        return compare(plan(count), operations, folder)
    finally:
        shutil.rmtree(folder)


def compare(cases, operations, folder):
    """Checks a history for each of [cases] in all three ways. Returns the exit status."""
    rows = collections.defaultdict(collections.Counter)
    paths, verdicts = [], []
    disagreements = 0
    exact_s = 0.0
    for number, (kind, bug, seed) in enumerate(cases):
        events, _ = generate.generate(seed, bug, operations, kind)
        begin = time.monotonic()
        verdicts.append(exact(events))
        exact_s += time.monotonic() - begin
        paths.append(folder / f"{number}.jsonl")
        paths[-1].write_text("".join(json.dumps(event) + "\n" for event in events))
    begin = time.monotonic()
    results = porcupine.run(paths)
    porcupine_s = time.monotonic() - begin
    in_windows = porcupine.run(paths, length=WINDOW, width=NARROW)
    for (kind, bug, seed), is_illegal, result, windowed in zip(
        cases, verdicts, results, in_windows
    ):
        row = rows[kind, bug or "none"]
        row["histories"] += 1
        row["exact"] += is_illegal
        row["porcupine"] += bool(result["illegal"])
        row["undecided"] += bool(result["unknown"])
        row["windows"] += bool(windowed["illegal"])
        # Windows may miss a violation, but must not invent one.
        is_invented = windowed["illegal"] and not is_illegal
        if is_invented or windowed["unknown"]:
            disagreements += 1
            print(f"in windows, {kind} {bug} seed {seed}: exact {is_illegal}, Porcupine {windowed}")
        if is_illegal != bool(result["illegal"]) or result["unknown"]:
            disagreements += 1
            print(
                f"they differ on {kind} {bug} seed {seed}: exact {is_illegal}, Porcupine {result}"
            )
    print(
        f"{'server':10}{'bug':12}{'histories':>10}{'exact':>8}{'Porcupine':>11}{'windows':>9}"
        f"{'undecided':>11}"
    )
    for (kind, bug), row in rows.items():
        print(
            f"{kind:10}{bug:12}{row['histories']:10}{row['exact']:8}{row['porcupine']:11}"
            f"{row['windows']:9}{row['undecided']:11}"
        )
    exact_ms = exact_s / len(cases) * 1000
    porcupine_ms = porcupine_s / len(cases) * 1000
    print(
        f"{len(cases)} histories of {operations} operations: {disagreements} differ; "
        f"exact {exact_ms:.1f} ms each, Porcupine {porcupine_ms:.1f} ms"
    )
    false_alarms = sum(row["exact"] for (_, bug), row in rows.items() if bug == "none")
    return 1 if disagreements or false_alarms else 0


if __name__ == "__main__":
    sys.exit(main(int(sys.argv[1]) if len(sys.argv) > 1 else 1000))
