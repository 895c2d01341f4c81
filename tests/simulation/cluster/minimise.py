#!/usr/bin/env python3.15
"""Reduces a failing seed to the fewest faults and clients that reproduce the failure.

    minimise.py SIM SEED [WORD...]

Leaves out kinds of faults and clients one by one, and then halves the number of members, as long
as the failure stays the same apart from its numbers. Prints the command that is left.
"""

import re
import subprocess
import sys

FAULTS = (
    "crash power steps stop freeze term storm partition oneway loss hold reset clients "
    "slow_disk disk_error disk_full corrupt wipe foreign clock drift slow_cpu fuzzer "
    "changes"
).split()
CLIENTS = "churn quirks classics protocols large rogues simples admins dead".split()
TIMEOUT_S = 120


def failure(sim, seed, args):
    """The failure message without its numbers, or None if the run passed."""
    command = [sim, "--seed", str(seed), *args]
    try:
        done = subprocess.run(
            command,
            capture_output=True,
            text=True,
            errors="replace",
            timeout=TIMEOUT_S,
            check=False,
        )
    except subprocess.TimeoutExpired:
        return "it takes too long"
    if done.returncode == 0:
        return None
    lines = [line for line in done.stdout.splitlines() if line.startswith("FAILED")]
    text = lines[-1] if lines else (done.stderr.strip().splitlines() or ["?"])[-1]
    return re.sub(r"[0-9a-f]{8,}|\d+", "#", re.sub(r"^FAILED seed=\S+ at=\S+ node=\S+ ", "", text))


def args_of(off, members, groups, given):
    args = list(given)
    if off:
        args.append("off=" + ",".join(off))
    if members:
        args.append(f"members={members}")
    if groups:
        args.append(f"groups={groups}")
    return args


def main(sim, seed, *given):
    wanted = failure(sim, seed, given)
    if wanted is None:
        print(f"seed {seed} does not fail")
        return 1
    print(f"failure: {wanted}")
    off = []
    for name in CLIENTS + FAULTS:
        if failure(sim, seed, args_of(off + [name], 0, 0, given)) == wanted:
            off.append(name)
            print(f"without {name}", flush=True)
    members, groups = 0, 0
    for count in (12, 8, 6, 4, 3, 2, 1):
        if failure(sim, seed, args_of(off, count, groups, given)) == wanted:
            members = count
            print(f"with {count} members", flush=True)
    for count in (3, 2, 1):
        if failure(sim, seed, args_of(off, members, count, given)) == wanted:
            groups = count
            print(f"with {count} groups", flush=True)
    print(" ".join([sim, "--seed", str(seed), *args_of(off, members, groups, given), "--trace"]))
    return 0


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    sys.exit(main(*sys.argv[1:]))
