"""Runs the worked cases of docs/operations as printed. harness/pages.py describes their form."""

import os
import re

import pytest

from tests.harness import pages, timing
from tests.harness.programs import CRASHING_ROSTERD, ROOT
from tests.integration.docs.health import assert_groups_stay_healthy

FOLDER = ROOT / "docs/operations"
# install.md has the practice cluster. Its other commands, and those of kubernetes.md, need
# machines, containers or Kubernetes: see tests/integration/deploy and readme/walkthrough.py.
PAGES = {path.name for path in FOLDER.glob("*.md")} - {"install.md", "kubernetes.md"}
CRASH_DRILL = "An entry crashes every node"
# These leave a worker of their own running.
NEW_WORKER = {("runbook.md", "Find failing work"), ("sizing.md", "Load balancers")}

# The pages count on their leader, also on a busy machine.
ENVIRONMENT = {"ROSTER_RAFT_ELECTION_TIMEOUT_MS": str(timing.ELECTION_MS)}
QUERY = re.compile(pages.QUERY.pattern + r"|rosterctl --user .* topic list")


def cases():
    """Yields (page, section) for each worked case. A case is one section."""
    for page in sorted(PAGES):
        text = (FOLDER / page).read_text()
        for heading, (start, end) in pages.sections(text).items():
            if any(pages.steps(text[start:end])):
                yield page, heading


def test_the_cases_with_special_steps_exist():
    assert {("runbook.md", CRASH_DRILL), *NEW_WORKER} <= set(cases())


def test_every_page_has_a_case():
    assert {page for page, _ in cases()} == PAGES


@pytest.mark.parametrize(("page", "section"), list(cases()))
def test_page_on_the_practice_cluster(page, section, tmp_path):
    with pages.Shell(tmp_path, ENVIRONMENT) as shell:
        if section == CRASH_DRILL:  # it needs an entry that crashes
            shell.check(f"ulimit -c 0; PATH={os.path.dirname(CRASHING_ROSTERD)}:$PATH")
        shell.follow("docs/operations/install.md")
        shell.follow(f"docs/operations/{page}", query=QUERY, section=section)
        if (page, section) in NEW_WORKER:
            assert_groups_stay_healthy(shell)
