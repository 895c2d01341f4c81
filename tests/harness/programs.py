"""The programs under test. ROSTER_BUILD names their build directory, by default that of the preset
`dev`. ROSTERD and ROSTERCTL override single programs."""

import os
import pathlib
import re
import subprocess

ROOT = pathlib.Path(__file__).resolve().parents[2]
BUILD = pathlib.Path(os.environ.get("ROSTER_BUILD", ROOT / ".build/dev")).resolve()
ROSTERD = os.path.abspath(os.environ.get("ROSTERD", BUILD / "server/rosterd"))
ROSTERCTL = os.path.abspath(os.environ.get("ROSTERCTL", BUILD / "server/rosterctl"))
ROSTER_SHIM = str(pathlib.Path(ROSTERCTL).resolve().with_name("roster-shim"))
# A rosterd in which certain entries crash: tests/mutation/crashing_apply.c.
CRASHING_ROSTERD = os.path.abspath(
    os.environ.get("CRASHING_ROSTERD", BUILD / "tests/mutation/crashing/rosterd")
)
# A release's rosterd with a bug in its health monitor: tests/mutation/broken_monitor.c.
BROKEN_MONITOR_ROSTERD = os.path.abspath(
    os.environ.get("BROKEN_MONITOR_ROSTERD", BUILD / "tests/mutation/broken_monitor_rosterd")
)
# The exit statuses of rosterctl.
OK, REJECTED, USAGE, UNREACHABLE, UNKNOWN = range(5)
WRITE_FAILED = 6

# A line of a log that fails any test.
CRASH_REPORT = re.compile(r"ERROR: \w+Sanitizer|runtime error:|broken_invariant")


def need(*packages):
    """Installs those of these Debian packages that are missing."""
    subprocess.run([ROOT / "deploy/need", *packages], check=True)


def is_target(path):
    """Whether the build is expected to produce [path]."""
    programs = ROSTERD, ROSTERCTL, CRASHING_ROSTERD, BROKEN_MONITOR_ROSTERD
    return str(path) in programs or str(path).startswith(f"{BUILD}/")


def rosterctl(*args, timeout=40, stdout=subprocess.PIPE, **environment):
    """Runs rosterctl with these additional environment variables. Returns the CompletedProcess,
    whatever its exit status."""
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
