"""Runs docs/getting-started/tutorial.md against a real node and a real PostgreSQL.

Temporary servers replace the section "Set up". Each `sh` block must succeed, and each command of a
`console` block is repeated until it prints what the page shows.
"""

import contextlib
import os
import re
import shutil
import signal
import subprocess
import tempfile
from pathlib import Path

import pytest
from roster.testing import Throwaway

from tests.harness import pages
from tests.harness.programs import ROSTERD, need

pytestmark = pytest.mark.slow

QUERY = re.compile("")  # every command of a `console` block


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
    need("postgresql")
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory())
        start_postgresql(stack, folder)
        node = stack.enter_context(Throwaway(ROSTERD))

        environment = {
            "PGHOST": folder,
            "PGUSER": "postgres",
            "ROSTER_WORKERS": node.workers,
            "ROSTER_BOOTSTRAP": node.admin,
        }
        with pages.Shell(folder, environment, is_isolated=False) as shell:
            shell.check("until pg_isready; do sleep 0.2; done")
            shell.follow("docs/getting-started/tutorial.md", runs_sh=True, query=QUERY)
