"""What the tests install has a fixed version: tests/pins/README.md."""

import json
import pathlib
import re
import subprocess

ROOT = pathlib.Path(__file__).resolve().parents[2]


def tracked(*patterns):
    names = subprocess.check_output(["git", "ls-files", *patterns], cwd=ROOT, text=True)
    assert names, f"No file matches {patterns}."
    return [ROOT / name for name in names.splitlines() if (ROOT / name).is_file()]


def lines_of(*patterns):
    for file in tracked(*patterns):
        text = file.read_text(errors="replace").replace("\\\n", " ")
        for line in text.splitlines():
            yield str(file.relative_to(ROOT)), line


def test_requirements_have_exact_versions():
    allowed = r"|#.*|[\w.\[\]-]+==[\w.]+"
    lines = lines_of("*requirements.txt")
    assert [(file, line) for file, line in lines if not re.fullmatch(allowed, line)] == []


def test_pip_chooses_no_versions():
    command = r"""bin/pip"?\)?,? "?install"""
    is_pinned = r"-r\b|--no-deps|--no-index|PIP_CONSTRAINT"
    lines = lines_of("tests", "jepsen", "deploy", ":!tests/lint/test_pins.py")
    found = [(file, line) for file, line in lines if re.search(command, line)]
    assert [(file, line) for file, line in found if not re.search(is_pinned, line)] == []


def test_one_version_of_python_is_named():
    wanted = (ROOT / ".python-version").read_text().strip()
    mention = r"(?i)(?<![\w-])python(?:[ :=]|\s*=\s*\">=)?(3\.\d+)"
    lines = lines_of(":!docs/CHANGELOG.md", ":!docs/reference/benchmarks.*", ":!*corpus/*")
    found = {(file, version) for file, line in lines for version in re.findall(mention, line)}
    assert {(file, version) for file, version in found if version != wanted} == set()


def test_each_package_json_has_a_current_lock_file():
    for file in tracked("*package.json"):
        wanted = json.loads(file.read_text())
        locked = json.loads(file.with_name("package-lock.json").read_text())["packages"][""]
        for kind in "dependencies", "devDependencies":
            assert wanted.get(kind) == locked.get(kind), f"Run tests/pins/update {file}"


def test_no_lock_file_names_a_registry():
    lines = lines_of("*package-lock.json", "*.lock")
    assert {file for file, line in lines if re.search('"resolved":|registry[+]', line)} == set()


def test_maven_has_no_version_ranges():
    floating = r"<version>([\[(]|LATEST|RELEASE)"
    assert [(file, line) for file, line in lines_of("*pom.xml") if re.search(floating, line)] == []
