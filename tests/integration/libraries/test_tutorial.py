"""Runs docs/getting-started/tutorial.md against a real node and a real PostgreSQL.

Temporary servers replace the section "Set up". Each `sh` block must succeed, and each command of a
`console` block is repeated until it prints what the page shows.
"""

import contextlib
import os
import re
import shlex
import shutil
import signal
import subprocess
import tempfile
from pathlib import Path

import pytest
from roster.testing import Throwaway

from tests.harness.programs import ROOT, ROSTERCTL, ROSTERD, need

pytestmark = pytest.mark.slow

LIBRARY = ROOT / "rpc/clients/python"


PRELUDE = """
set -e
expect() {
    local output deadline=$((SECONDS + 60))
    until output=$(eval "$1") && [ "$output" = "$2" ]; do
        [ $SECONDS -lt $deadline ] || { printf '%s\\n' "$1" "printed: $output" "not: $2"; exit 1; }
        sleep 0.2
    done
}
expect 'pg_isready -q' ''
"""


def commands():
    page = (ROOT / "docs/getting-started/tutorial.md").read_text()
    blocks = re.findall(r"^```(\w+)\n(.*?)^```", page, re.S | re.M)
    assert {kind for kind, _ in blocks} == {"sh", "console"}
    for kind, text in blocks:
        if kind == "sh":
            yield text
        else:
            for entry in re.split(r"^\$ ", text, flags=re.M)[1:]:
                yield shlex.join(["expect", *entry.strip().split("\n", 1)])


def start_postgresql(stack, folder):
    programs = max(Path("/usr/lib/postgresql").glob("*/bin"))
    user = "postgres" if os.geteuid() == 0 else None
    if user:
        shutil.chown(folder, user)
    options = {
        "user": user,
        "cwd": folder,
        "stderr": subprocess.STDOUT,
        "stdout": stack.enter_context(open(f"{folder}/postgres.log", "w")),
    }
    subprocess.run(
        [programs / "initdb", "-N", "-E", "UTF8", "--no-locale", "-U", "postgres", "pg"],
        check=True,
        **options,
    )
    server = stack.enter_context(
        subprocess.Popen([programs / "postgres", "-FD", "pg", "-h", "", "-k", folder], **options)
    )
    stack.callback(server.send_signal, signal.SIGINT)


def test_tutorial():
    need("postgresql", "python3-psycopg")
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory())
        start_postgresql(stack, folder)
        node = stack.enter_context(Throwaway(ROSTERD))
        shell = subprocess.Popen(
            ["bash", "-c", "\n".join([PRELUDE, *commands()])],
            cwd=folder,
            start_new_session=True,
            env={
                "PATH": f"{Path(ROSTERCTL).parent}:/usr/bin:/bin",
                "PYTHONPATH": LIBRARY,
                "PGHOST": folder,
                "PGUSER": "postgres",
                "ROSTER_WORKERS": node.workers,
                "ROSTER_BOOTSTRAP": node.admin,
            },
        )
        try:
            if shell.wait(600):
                subprocess.run("tail -n 20 *.log", shell=True, cwd=folder)
                pytest.fail("The tutorial has failed.")
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(shell.pid, signal.SIGKILL)
