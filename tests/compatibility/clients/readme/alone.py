"""Follows the commands of the README and the quick start as they are printed, in one shell.
Where a reader would look at the result before going on, the shell waits for it."""

import shutil
import subprocess
import sys
import unittest

from tests.compatibility.clients.readme import examples
from tests.harness import machine

# In namespaces of their own the commands share no ports with others, and all end together.
SHELL = [
    "unshare",
    "--map-root-user",
    "--net",
    "--mount",
    "--pid",
    "--fork",
    "--kill-child",
    "--mount-proc",
    "bash",
    "-ec",
]
LIMIT_S = 300

PRELUDE = """
ip link set lo up
sees() { echo "waiting for $*"; until "${@:2}" | grep -E "$1" >/dev/null; do sleep 0.1; done; }
"""
SCRIPT = """
export no_proxy=localhost TMPDIR=$PWD
crew() {{ curl -s localhost:9094/v1/groups/crew/$1; }}
{node}
{workers}
sees '"one".*"two"|"two".*"one"' crew ownerships
sees '("committed":[1-9].*){{4}}' crew offsets
sees Stable curl -s localhost:9094/v1/groups/crew
sees '<title>Roster' curl -s localhost:9094
{{ {kill} }} >owner
grep '"bots/alice"' owner
sees '("two".*){{4}}' crew ownerships
{{ {history} }} >history
grep -E 'bots/[a-z]+ +one +two' history
wait $two
{{ {curl} }} >by-hand
grep -zE '"valid_ms":54000.*"bots/alice".*10.0.0.7:80' by-hand
{python} >bots.log & python=$!
sees 'frank' cat bots.log
sees '("committed":[1-9].*){{6}}' crew offsets
kill $python
wait $python
{topic}
{workers}
sees '"one".*"two"|"two".*"one"' crew ownerships
sees '"health":"healthy"' crew health
{operations}
sees '"committed":[0-9]{{4}}' crew offsets
sees 'two.*drained' rosterctl group members crew
# A reader who goes on from the README to the quick start finds nothing of the first example.
kill $one $two; wait $one $two; kill %rosterd; wait
{node}
rosterctl group list >groups
if grep crew groups; then exit 1; fi
"""
BLOCKS = {
    "node": "PATH=$(dirname",
    "workers": "count=",
    "kill": "curl localhost",
    "history": "rosterctl group history",
    "curl": "me=",
    "python": "PYTHONPATH=",
    "topic": "rosterctl topic create",
    "operations": "rosterctl doctor",
}


def follow(readme, root, binary, rosterctl):
    place = examples.PLACE / "alone"
    shutil.rmtree(place, ignore_errors=True)
    place.mkdir(parents=True)
    (place / "rpc").symlink_to(root / "rpc")
    (place / "bots.py").write_text(examples.fenced(readme, "python", "import roster"))
    blocks = {name: examples.indented(readme, beginning) for name, beginning in BLOCKS.items()}
    blocks["python"] = blocks["python"].strip()
    script = examples.replaced(
        SCRIPT.format(**blocks),
        {
            "/tmp/roster": f"{place}/roster",
            r"\$\(dirname .*\):": f"{binary.parent}:{rosterctl.parent}:{sys.prefix}/bin:",
        },
    )
    run("a single node", place, script)


def run(what, place, script):
    if not machine.allows(SHELL):
        raise unittest.SkipTest(machine.NO_NAMESPACES)
    with open(place / "log", "wb") as log:
        done = subprocess.run(
            ["timeout", "-s", "KILL", str(LIMIT_S), *SHELL, PRELUDE + script],
            cwd=place,
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=log,
        )
    if done.returncode != 0:
        raise examples.ExampleError(f"{what}, in {place}:\n{(place / 'log').read_text()}")
