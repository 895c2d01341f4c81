"""The programs and markers of the tests that need the lab."""

import sys

import pytest

from jepsen.lab.programs import Programs
from tests.harness.programs import BUILD

PROGRAMS = Programs(BUILD)
PROGRAMS.disk_writer = PROGRAMS.lossfs.with_name("disk_writer")

IN_SANDBOX = [
    pytest.mark.slow,
    pytest.mark.root,
    pytest.mark.namespace(sys.executable, "-m", "jepsen.lab.sandbox"),
]
