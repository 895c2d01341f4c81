#!/usr/bin/env python3.15
"""Checks that several builds give identical runs: other compilers, with and without sanitizers.

    agree.py FIRST COUNT STEP SIM SIM...

Runs COUNT seeds in each build, from FIRST on, in steps of STEP. Their last lines (hash,
simulated time, events) must be equal, and none may fail. Prints the differences, and exits with
1 if there are any.
"""

import subprocess
import sys

TIMEOUT_S = 600


def run(sim, seed):
    done = subprocess.run(
        [sim, "--seed", str(seed)],
        capture_output=True,
        text=True,
        errors="replace",
        timeout=TIMEOUT_S,
        check=False,
    )
    lines = (done.stdout + done.stderr).strip().splitlines()
    return (
        lines[-1] if done.returncode == 0 and lines else f"status {done.returncode}: {lines[-1:]}"
    )


def main(first, count, step, *sims):
    differ = 0
    for seed in range(first, first + count * step, step):
        results = [run(sim, seed) for sim in sims]
        if len(set(results)) > 1 or results[0].startswith("status"):
            differ += 1
            print(
                f"seed {seed}:",
                *(f"  {sim}: {text}" for sim, text in zip(sims, results)),
                sep="\n",
                flush=True,
            )
    print(f"compared={count} differ={differ}")
    return 1 if differ or count < 1 else 0


if __name__ == "__main__":
    if len(sys.argv) < 6:
        sys.exit(__doc__)
    sys.exit(main(*map(int, sys.argv[1:4]), *sys.argv[4:]))
