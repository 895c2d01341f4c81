"""The runner of documentation pages accepts true pages, and rejects false ones."""

import pytest

from tests.harness import pages


@pytest.fixture
def follow(tmp_path, monkeypatch):
    """Runs a page with one console block, and returns the page's text afterwards."""
    monkeypatch.setattr(pages, "IS_BLESSING", False)

    def run(block, before=""):
        page = tmp_path / "page.md"
        page.write_text(f"{before}```console\n{block}\n```\n")
        with pages.Shell(tmp_path, is_isolated=False) as shell:
            shell.follow(page)
        return page.read_text()

    return run


@pytest.mark.parametrize(
    "block",
    [
        "$ name=alice\n$ echo $name \\\n    bob\nalice    bob",
        "$ cat <<'EOF'\none\nEOF\none",
        "$ seq 10 14\n10\n…\n1…",
        "$ echo 12ms 64198656000031\n1m3s 64198656000099",
        "$ echo rosterctl: waiting for 2 shards",
        "$ printf 'node 1: info: disk_slow\\n  Slow\\nCluster: healthy.'\nCluster: healthy.",
        "$ false  # exits with status 1",
        "$ (sleep 0.3; echo noise; echo late >file) &\n$ cat file\nlate",
    ],
)
def test_true_page(follow, block):
    follow(block)


@pytest.mark.parametrize(
    "block",
    [
        "no command",
        "$ echo 1700\n1701",
        "$ echo warning >&2",
        "$ seq 2\n1…",
        "$ false; true",
        "$ true  # exits with status 1",
        "$ exit",
        "$ echo broken_invariant >node.log",
        "$ echo $((++runs))\n2",  # only a query gets a second run
    ],
)
def test_false_page(follow, block):
    with pytest.raises(AssertionError):
        follow(block)


def test_saved_file(follow):
    follow("$ sh greet.sh\nhello", before="Save this as `greet.sh`:\n\n```sh\necho 'hello'\n```\n")


def test_blessing_replaces_only_wrong_output(follow, monkeypatch):
    monkeypatch.setattr(pages, "IS_BLESSING", True)
    page = follow("$ seq 2\n$ seq 9\n…\n$ echo new\nold")
    assert "$ seq 2\n1\n2\n$ seq 9\n…\n$ echo new\nnew\n```" in page
