"""The programs under test. The environment variables ROSTERD and ROSTERCTL have their paths; the
default is the build of tests/run."""

import os
import pathlib
import re
import subprocess

ROOT = pathlib.Path(__file__).resolve().parents[2]
ROSTERD = os.environ.get("ROSTERD", str(ROOT / ".build/dev/server/rosterd"))
ROSTERCTL = os.environ.get("ROSTERCTL", str(ROOT / ".build/dev/server/rosterctl"))
OK, REJECTED, USAGE, UNREACHABLE, UNKNOWN = range(5)  # exit statuses of rosterctl

# A line of a log that fails any test.
CRASH_REPORT = re.compile(r"ERROR: \w+Sanitizer|runtime error:|broken_invariant")


def rosterctl(*args, timeout=40, stdout=subprocess.PIPE, **environment):
    return subprocess.run(
        [ROSTERCTL, *map(str, args)],
        stdout=stdout,
        stderr=subprocess.PIPE,
        text=True,
        timeout=timeout,
        env={**os.environ, **environment},
        check=False,
    )


def rows(text):
    """A table's rows as lists."""
    return [line.split() for line in text.splitlines() if line]
