"""Installs a set of packages from tests/pins."""

import shutil
import subprocess

from tests.harness import toolchains
from tests.harness.programs import ROOT

PINS = ROOT / "tests/pins"
MAKE_VENV = ROOT / "deploy/make-venv"
PYTHON_VERSION = (ROOT / ".python-version").read_text().strip()


def requirements(name):
    return PINS / name / "requirements.txt"


def install_python(name, venv):
    subprocess.run([MAKE_VENV, venv, requirements(name)], check=True)


def install_node(name, folder):
    """Fills folder/node_modules, unless that was done with the same lock file. Callers that share
    a folder must take turns."""
    lock = (PINS / name / "package-lock.json").read_text()
    stamp = folder / "node_modules/.installed"
    if stamp.exists() and stamp.read_text() == lock:
        return
    toolchains.require("npm")
    folder.mkdir(parents=True, exist_ok=True)
    for file in "package.json", "package-lock.json":
        shutil.copy(PINS / name / file, folder)
    subprocess.run(["npm", "ci", "--no-audit", "--ignore-scripts"], cwd=folder, check=True)
    stamp.write_text(lock)
