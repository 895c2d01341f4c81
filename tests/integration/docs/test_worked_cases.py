"""Runs the worked cases of the documentation as printed. harness/pages.py describes their form."""

import pytest

from tests.harness import pages
from tests.harness.programs import ROOT

# These need Kafka or Kubernetes: see gateway/scenarios/guides.py and
# deploy/test_kubernetes_workers.py.
SLOW_GUIDES = {"direct-reads.md", "gateway.md", "kubernetes.md"}
GUIDES = {path.name for path in ROOT.glob("docs/guides/*.md")} - SLOW_GUIDES
PAGES = [f"guides/{name}" for name in sorted(GUIDES)]


@pytest.mark.parametrize("page", PAGES)
def test_page(page, tmp_path):
    with pages.Shell(tmp_path) as shell:
        shell.follow(f"docs/{page}")
