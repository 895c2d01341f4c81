"""For each library of rpc/clients, a project that installs it as its README says.

A project is in the current directory. It has the commands of the library's `example`, and of its
`counter` for the conformance suite.
"""

import contextlib
import os
import re
import shutil
import subprocess
import tempfile
from unittest import mock

from tests.harness import pins, toolchains
from tests.harness.programs import ROOT, ROSTERCTL, ROSTERD
from tests.harness.timing import IS_FULL, TIMEOUT_FACTOR

# deploy/release/set-address changes it.
GO_MODULE = re.match("module (.*)", (ROOT / "rpc/clients/go/go.mod").read_text())[1]


def shell(*lines):
    """Runs each line, which must succeed. $LIBRARY_DIR is a copy of the library."""
    for line in lines:
        subprocess.run(["bash", "-ec", line], check=True, timeout=300 * TIMEOUT_FACTOR)


class Python:
    example = ["venv/bin/python", "-I", "example.py"]
    counter = ["venv/bin/python", "-I", "../clients/python/tests/counter.py"]

    def install(self):
        pins.install_python("python-library", "venv")
        shell(
            # It builds the wheel from the source distribution, so both must be complete.
            "venv/bin/python -m build --no-isolation --outdir dist $LIBRARY_DIR",
            "venv/bin/pip install --no-index dist/*.whl",
            # The library must work without any of the tools.
            "venv/bin/python -m venv --without-pip bare",
            "venv/bin/pip --python bare/bin/python install --no-index dist/*.whl",
            "bare/bin/python -I -c 'import roster.probes, roster.testing'",
            "cp $LIBRARY_DIR/example*.py .",
        )

    def lint(self):
        shell(
            "venv/bin/twine check --strict dist/*",
            "cd venv/lib/*/site-packages/roster_client-*.dist-info;"
            " grep -x 'License-Expression: Apache-2.0' METADATA; test -s licenses/LICENSE",
            "venv/bin/ruff check $LIBRARY_DIR/{roster,tests,example*.py}",
            "venv/bin/mypy --strict $LIBRARY_DIR/roster",
            "venv/bin/mypy --strict example*.py",  # against the installed package
        )

    def test(self):
        shell("venv/bin/python -I -m pytest $LIBRARY_DIR/tests")
        if IS_FULL:
            shell("venv/bin/python -I $LIBRARY_DIR/tests/busy.py")


class Node:
    example = ["node", "example.mjs"]
    counter = ["node", "counter.mjs"]

    def install(self):
        toolchains.require("node", "npm")
        shell(
            "echo '{}' >package.json",
            "npm pack $LIBRARY_DIR",
            "npm install --offline --no-audit ./roster-client-*.tgz",
            "cp $LIBRARY_DIR/{tests/*,example.mjs} .",
        )

    def lint(self):
        shell(
            "cd $LIBRARY_DIR; npm ci --no-audit; npm run lint",
            "$LIBRARY_DIR/node_modules/.bin/tsc --noEmit --strict --module nodenext --target es2025"
            " --typeRoots $LIBRARY_DIR/node_modules/@types --types node types.mts",
        )

    def test(self):
        shell("node --test *.test.mjs")


class Go:
    example = ["bin/example"]
    counter = ["bin/counter"]

    def install(self):
        toolchains.require("go")
        shell(
            "cp -r $LIBRARY_DIR/{example,internal/counter} .",
            "go mod init project",
            f"go mod edit -require {GO_MODULE}@v0.0.0 -replace {GO_MODULE}=$LIBRARY_DIR",
            "go build -o bin/ ./example ./counter",
        )

    def lint(self):
        shell(
            f"go vet {GO_MODULE}/...",
            f"go run honnef.co/go/tools/cmd/staticcheck@v0.8.2 {GO_MODULE}/...",
        )

    def test(self):
        shell(f"go test -vet=off -count=1 {GO_MODULE}/...")


class Java:
    jvm = "java -XX:TieredStopAtLevel=1 -XX:-UsePerfData"
    java = f"{jvm} -cp .:target/dependency/*"
    # The example has the library on the module path, and the other programs on the class path.
    modules = "--module-path target/dependency --add-modules roster.client"
    example = [*jvm.split(), *modules.split(), "-cp", ".", "Example"]
    counter = [*java.split(), "Counter"]

    @staticmethod
    def maven(arguments, directory="."):
        toolchains.require("javac", "mvn")
        options = 'MAVEN_OPTS="$MAVEN_OPTS -XX:TieredStopAtLevel=1"'
        shell(f"cd {directory}; {options} mvn --batch-mode {arguments}")

    def install(self):
        self.maven("-f $LIBRARY_DIR install -DskipTests")
        shell("cp $LIBRARY_DIR/{src/it/plain/*,Example.java} .")
        self.maven("dependency:copy-dependencies")
        shell(f"javac -Xlint:all -Werror {self.modules} *.java")

    def lint(self):
        self.maven("-f $LIBRARY_DIR compile javadoc:jar pmd:check")

    def test(self):
        self.maven("-f $LIBRARY_DIR test")
        shell(f"ROSTER_TOKEN_FILE=/dev/null prlimit --nofile=64 {self.java} NoFiles")
        if IS_FULL:
            shell(f"{self.java} Exit")


PROJECTS = {"python": Python(), "node": Node(), "go": Go(), "java": Java()}


@contextlib.contextmanager
def installed(language):
    """Yields the language's project, whose directory is the current one meanwhile."""
    with tempfile.TemporaryDirectory() as scratch:
        # Installers leave files beside the sources.
        copy = shutil.copytree(ROOT / "rpc/clients", f"{scratch}/clients", symlinks=True)
        os.symlink("clients/conformance", f"{scratch}/conformance")  # for shard_for.csv
        os.mkdir(f"{scratch}/project")
        variables = {
            "LIBRARY_DIR": f"{copy}/{language}",
            "ROSTERD": ROSTERD,
            "ROSTERCTL": ROSTERCTL,
        }
        with contextlib.chdir(f"{scratch}/project"), mock.patch.dict(os.environ, variables):
            PROJECTS[language].install()
            yield PROJECTS[language]
