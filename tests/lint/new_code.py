"""Lints each file that release 0.1.0 lacks, and checks the types of those that are no tests.

    deploy/python -m tests.lint.new_code

Older files are exempt, unless another step checks them: tests/lint/tidy has the C sources of the
programs, tests/lint/style the shell scripts, and test_libraries.py::test_lint the libraries.
"""

import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

from tests.compatibility.releases import released
from tests.harness import pins, toolchains
from tests.harness.programs import ROOT

PYTHON_TOOLS = ROOT / ".cache/lint/python"
NODE_LIBRARY = ROOT / "rpc/clients/node"
NODE_TOOLS = NODE_LIBRARY / "node_modules"
TEST_PATH = re.compile(r"^(jepsen|rpc/clients/conformance)/|(^|/)tests?/")
PROGRAM_PATH = re.compile(r"^(raftlog|rpc|server)/")


def passes(*command, cwd=ROOT, **variables):
    return subprocess.call(command, cwd=cwd, env={**os.environ, **variables}) == 0


def without_tests(paths):
    return [path for path in paths if not TEST_PATH.search(path)]


def nearest(name, path):
    """The file with this name in the path's folder, or else the closest one above it."""
    return next(folder / name for folder in (ROOT / path).parents if (folder / name).exists())


# Each of these functions yields whether each of its checks has passed.


def check_c(paths):
    tests = [path for path in paths if not PROGRAM_PATH.search(path)]
    if tests:
        yield passes("tests/lint/tidy", "--files", *tests)


def check_python(paths):
    pins.install_python("python-library", PYTHON_TOOLS)
    yield passes(PYTHON_TOOLS / "bin/ruff", "check", "--quiet", *paths)

    # A new source may use older modules, which have no types. One run would reject two scripts
    # with the same name.
    mypy = [PYTHON_TOOLS / "bin/mypy", "--strict", "--cache-dir=.cache/mypy", "--no-error-summary"]
    mypy += ["--follow-imports=silent", "--ignore-missing-imports", "--allow-untyped-calls"]
    for path in without_tests(paths):
        yield passes(*mypy, path, MYPYPATH="rpc/clients/python")


def check_javascript(paths):
    subprocess.run(["npm", "ci", "--no-audit", "--loglevel=error"], cwd=NODE_LIBRARY, check=True)
    scripts = [path for path in paths if not path.endswith("ts")]
    if scripts:
        yield passes(NODE_TOOLS / ".bin/eslint", "--config=tests/lint/eslint.config.js", *scripts)

    # The option --checkJs would also check the older files that these import.
    for path in without_tests(scripts):
        is_marked = "// @ts-check\n" in (ROOT / path).read_text()
        if not is_marked:
            print(f"{path}: begin it with // @ts-check, and give its functions types in JSDoc")
        yield is_marked
    if sources := without_tests(paths):
        tsc = [NODE_TOOLS / ".bin/tsc", "--noEmit", "--strict", "--allowJs", "--target", "es2025"]
        tsc += ["--module", "preserve", "--typeRoots", NODE_TOOLS / "@types", "--types", "node"]
        yield passes(*tsc, *sources)


def check_go(paths):
    for package in sorted({(ROOT / path).parent for path in paths}):
        yield passes("go", "vet", cwd=package)


def check_java(paths):
    """Runs PMD as the library does. It needs only the sources, so any program can be checked."""
    with tempfile.TemporaryDirectory() as project:
        shutil.copy(ROOT / "rpc/clients/java/pom.xml", project)
        for path in paths:
            copy = pathlib.Path(project, "src/main/java", path.lstrip("."))
            copy.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / path, copy)
        yield passes("mvn", "--batch-mode", "--no-transfer-progress", "pmd:check", cwd=project)


def check_rust(paths):
    toolchains.require("cargo")
    for manifest in sorted({nearest("Cargo.toml", path) for path in paths}):
        options = [f"--manifest-path={manifest}", "--target-dir=.cache/lint/rust"]
        yield passes("cargo", "clippy", *options, "--", "--deny=warnings")


LANGUAGES = {
    check_c: (".c", ".h"),
    check_python: (".py",),
    check_javascript: (".js", ".mjs", ".cjs", ".ts", ".mts"),
    check_go: (".go",),
    check_java: (".java",),
    check_rust: (".rs",),
}


def suffix_of(path):
    with open(ROOT / path, "rb") as file:
        is_python_script = re.match(rb"#!.*python", file.readline())
    return ".py" if is_python_script else pathlib.Path(path).suffix


def new_files():
    def listed(*arguments):
        output = subprocess.check_output(["git", "-C", ROOT, *arguments], text=True)
        return set(output.split("\0")[:-1])

    present = listed("ls-files", "-z", "--cached", "--others", "--exclude-standard")
    old = listed("ls-tree", "-z", "-r", "--name-only", released.commit_of("0.1.0"))
    return sorted(path for path in present - old if (ROOT / path).is_file())


def check(paths):
    """Runs all checks of these files, whose paths begin at the root. Returns whether all pass."""
    toolchains.require("npm", "javac", "mvn")
    results = []
    for check_language, suffixes in LANGUAGES.items():
        if selected := [path for path in paths if suffix_of(path) in suffixes]:
            results += check_language(selected)
    return all(results)


if __name__ == "__main__":
    sys.exit(0 if check(new_files()) else 1)
