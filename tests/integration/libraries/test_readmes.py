"""Runs the worked cases of the Go and Java libraries' READMEs. test_node.py has Node's.
Also installs each library from a git URL, as its README says."""

import contextlib
import json
import os
import re
import shutil
import signal
import subprocess

import pytest

from tests.harness.programs import ROOT, ROSTERD
from tests.integration.deploy.commands import listing
from tests.integration.libraries.projects import GO_MODULE

pytestmark = pytest.mark.slow

TIMEOUT_S = 300


@pytest.fixture
def address():
    """The workers' port of a node, which ends with its standard input."""
    command = [ROSTERD, "--throwaway"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as node:
        yield json.loads(node.stdout.readline())["workers"]


def run_first_commands(page, directory):
    """Runs them until they have printed the lines that the page shows, in any order."""
    commands, shown = re.search(r"\n\n((?:    [^\n]+\n)+)\n```text\n(.*?)```", page, re.S).groups()

    missing = set(shown.splitlines())
    with subprocess.Popen(
        ["timeout", str(TIMEOUT_S), "bash", "-ec", commands],
        cwd=directory,
        stdout=subprocess.PIPE,
        text=True,
        start_new_session=True,
    ) as program:
        try:
            while missing:
                line = program.stdout.readline()
                assert line, f"the program has ended without printing {missing}"
                # Even a quiet Maven resets the colours, without ending the line.
                missing.discard(line.replace("\x1b[0m", "").strip())
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(program.pid, signal.SIGINT)
            program.communicate(timeout=TIMEOUT_S)


def test_worked_case_of_go(address, tmp_path):
    page = (ROOT / "rpc/clients/go/README.md").read_text()
    page = re.sub("/?PATH/TO", str(ROOT), page).replace("127.0.0.1:9095", address)
    page = page.split("\n## net/http\n")[0]  # Go's later programs have tests of their own.
    for name, code in re.findall(r"`([\w.]+)`:\n\n```\w+\n(.*?)```", page, re.S):
        (tmp_path / name).write_text(code)
    run_first_commands(page, tmp_path)
    subprocess.run(["go", "test"], cwd=tmp_path, check=True, timeout=TIMEOUT_S)


def test_worked_case_of_java(address, tmp_path):
    library = shutil.copytree(ROOT / "rpc/clients/java", tmp_path / "java")
    page = (library / "README.md").read_text()
    run_first_commands(page.replace("127.0.0.1:9095", address), library)


GO_PROGRAM = f'package main; import r "{GO_MODULE}"; func main() {{ _ = r.Worker{{}} }}'
# For each library: a new project, the beginning of the README's commands, and a use of the library.
GIT_INSTALLS = {
    "python": (
        f"{ROOT}/deploy/make-venv venv; . venv/bin/activate",
        "pip install 'git+",
        "venv/bin/python -I -c 'import roster; roster.Worker'",
    ),
    "node": (
        "npm init --yes",
        "git clone",
        "rm -rf roster-source node_modules; npm ci --no-audit;"
        """ node -e 'require("roster-client").Worker.prototype'""",
    ),
    "go": (
        f"go mod init project; echo '{GO_PROGRAM}' >main.go",
        "export GOPRIVATE",
        "go run .",
    ),
    "java": (
        "",
        "git clone",
        "jar tf roster-source/*/*/java/target/roster-client-*[0-9].jar roster/",
    ),
}


@pytest.fixture(scope="module")
def repository(tmp_path_factory):
    """A repository with the libraries as they are in the working tree."""
    path = tmp_path_factory.mktemp("git") / "roster.git"
    path.mkdir()
    commands = f"""
        git -C {ROOT} ls-files rpc/clients | tar -C {ROOT} -cT - | tar -x
        git init --quiet --initial-branch main
        git add .
        git -c user.name=test -c user.email=test@example.org commit --quiet --message libraries
    """
    subprocess.run(["bash", "-ec", commands], cwd=path, check=True)
    return path


@pytest.mark.parametrize("library", GIT_INSTALLS)
def test_install_from_git(library, repository, tmp_path):
    prepare, beginning, use = GIT_INSTALLS[library]
    install = listing((ROOT / "rpc/clients" / library / "README.md").read_text(), beginning)
    install = install.replace("GIT_URL", repository.as_uri())
    install = install.replace("HOST", "git.invalid").replace("PATH", "roster")
    # Go takes no file URL, so git maps each URL that Go tries to the directory.
    variables = {
        "GIT_CONFIG_COUNT": "1",
        "GIT_CONFIG_KEY_0": f"url.{repository.parent.as_uri()}/.insteadOf",
        "GIT_CONFIG_VALUE_0": "https://git.invalid/",
        "GIT_ALLOW_PROTOCOL": "file:https",
        "GOMODCACHE": str(tmp_path / "modules"),
        "GOFLAGS": "-modcacherw",
    }
    (tmp_path / "project").mkdir()
    subprocess.run(
        ["bash", "-ec", f"{prepare}\n{install}\n{use}"],
        cwd=tmp_path / "project",
        env={**os.environ, **variables},
        check=True,
        timeout=TIMEOUT_S,
    )


# It prints what a strict registry serves for two workers, and then what their own handlers serve.
GO_REGISTRY = """
package main

import (
    "fmt"
    "net/http"
    "net/http/httptest"

    "github.com/prometheus/client_golang/prometheus"
    "github.com/prometheus/client_golang/prometheus/promhttp"

    "GO_MODULE"
)

func scrape(handler http.Handler) string {
    response := httptest.NewRecorder()
    handler.ServeHTTP(response, httptest.NewRequest("GET", "/metrics", nil))
    return response.Body.String()
}

func main() {
    first := &roster.Worker{Group: "crew"}
    second := &roster.Worker{Group: `the "night" crew`}
    registry := prometheus.NewPedanticRegistry()
    registry.MustRegister(collector(first), collector(second))
    fmt.Println(scrape(promhttp.HandlerFor(registry, promhttp.HandlerOpts{})))
    fmt.Print(scrape(first.HealthHandler()), scrape(second.HealthHandler()))
}
"""


def test_two_go_workers_share_a_registry(tmp_path):
    library = ROOT / "rpc/clients/go"
    page = (library / "README.md").read_text()
    (tmp_path / "metrics.go").write_text(
        re.search("`metrics.go`:\n\n```go\n(.*?)```", page, re.S)[1]
    )
    (tmp_path / "main.go").write_text(GO_REGISTRY.replace("GO_MODULE", GO_MODULE))
    commands = f"""
        go mod init service
        go mod edit -require {GO_MODULE}@v0.0.0 -replace {GO_MODULE}={library}
        go get github.com/prometheus/client_golang@v1.25.0
        go mod tidy
        go run .
    """
    output = subprocess.check_output(
        ["bash", "-ec", commands], cwd=tmp_path, text=True, timeout=TIMEOUT_S
    )

    from_registry, from_handlers = output.split("\n\n")
    assert 'roster_work_shards{group="crew"} 0' in from_registry
    assert set(from_registry.splitlines()) == set(from_handlers.splitlines())
