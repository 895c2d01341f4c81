"""A copy of the project under the reserved name example.test, for the release scripts to change."""

import re
import shlex

from tests.harness.programs import ROOT
from tests.integration.deploy.commands import run

HOST = "example.test"
REPOSITORY = f"https://{HOST}/owner/roster"
REGISTRY = f"{HOST}:5443/owner"
MAVEN_GROUP = "test.example"
GO_MODULE = f"{HOST}/owner/roster/rpc/clients/go"
VERSION = re.search(r"project\(roster VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text())[1]

SET_ADDRESS = (
    f"deploy/release/set-address --repository {REPOSITORY} --registry {REGISTRY}"
    f" --maven-group {MAVEN_GROUP}"
)
COMMIT = "git commit --quiet --all --allow-empty --message change"


def make_clone(directory, origin):
    """Commits this tree's tracked files to a new repository. It has neither the tags nor the
    remotes of the real one. [origin] becomes its empty remote."""
    directory.mkdir()
    run(f"""
        cd {shlex.quote(str(ROOT))}
        git ls-files -z | tar --create --null --files-from=- | tar --extract --directory={directory}
        cd {directory}
        git init --quiet --initial-branch=main --bare {origin}
        git init --quiet --initial-branch=main
        git config user.name Rehearsal
        git config user.email rehearsal@{HOST}
        git config commit.gpgSign false
        git config gc.auto 0
        git remote add origin {origin}
        git add --all --force
        {COMMIT}
    """)
