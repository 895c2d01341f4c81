"""The compiler's and the linker's protections, as the built files show them."""

import json
import platform
import re
import subprocess

import pytest

from tests.harness.programs import BUILD, ROSTER_SHIM, ROSTERCTL, ROSTERD

BRANCH_PROTECTION = {"x86_64": "x86 feature: IBT", "aarch64": "AArch64 feature: BTI, PAC"}


def readelf(option, path):
    return subprocess.check_output(["readelf", option, path], text=True)


def test_coroutines_have_branch_protection_but_no_shadow_stack():
    # The linker marks a program with the features that all its objects have. Debian 12's startup
    # files have none, so only an object shows what the program would get on another system.
    [coroutines] = BUILD.glob("server/CMakeFiles/server_base.dir/**/coroutine.c.o")
    assert BRANCH_PROTECTION[platform.machine()] + "\n" in readelf("--notes", coroutines)


@pytest.mark.parametrize(
    "program", [ROSTERD, ROSTERCTL, ROSTER_SHIM], ids=["rosterd", "rosterctl", "roster-shim"]
)
def test_no_program_is_marked_for_a_shadow_stack(program):
    notes = readelf("--notes", program)
    assert "SHSTK" not in notes
    assert "GCS" not in notes


def test_the_server_and_its_libraries_probe_their_stacks():
    units = json.loads((BUILD / "compile_commands.json").read_text())
    shipped = [unit for unit in units if not re.search(" -o (tests|jepsen)/", unit["command"])]
    assert shipped
    for unit in shipped:
        assert "-fstack-clash-protection" in unit["command"], unit["file"]
