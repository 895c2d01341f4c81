"""tags.py protects the files of a release, in any kind of clone."""

import shutil

import pytest

from tests.compatibility.releases import tags

FOLDER = "tests/compatibility/releases/1.0.0"


def commit(root):
    identity = ["-c", "user.name=test", "-c", "user.email=test@example.org"]
    tags.git("add", "--all", root=root)
    tags.git(*identity, "commit", "--allow-empty", "--message=test", root=root)


def clone(origin, *options):
    root = origin.with_name("clone")
    tags.git("clone", *options, origin.as_uri(), root, root=origin)
    return root


@pytest.fixture
def origin(tmp_path, monkeypatch):
    """A repository with one commit after the release 1.0.0."""
    monkeypatch.setenv("GIT_CONFIG_GLOBAL", "/dev/null")
    root = tmp_path / "origin"
    (root / FOLDER).mkdir(parents=True)
    for name in ("changed", "kept", "removed"):
        (root / FOLDER / name).write_text(name)
    tags.git("init", root=root)
    commit(root)
    tags.git("tag", "v1.0.0", root=root)
    commit(root)
    return root


def test_only_a_version_without_a_tag_may_be_frozen(origin):
    root = clone(origin)
    assert "the tag v1.0.0 exists" in tags.why_not_to_freeze("1.0.0", root)
    assert tags.why_not_to_freeze("1.1.0", root) is None


def test_a_tree_without_history_may_not_freeze(origin):
    root = clone(origin, "--depth=1")
    assert "full clone" in tags.why_not_to_freeze("1.0.0", root)
    shutil.rmtree(root / ".git")
    assert "full clone" in tags.why_not_to_freeze("1.0.0", root)


def test_a_clone_without_tags_asks_its_remote(origin):
    root = clone(origin, "--no-tags")
    assert "the remote origin has the tag" in tags.why_not_to_freeze("1.0.0", root)
    shutil.rmtree(origin)
    assert "cannot be read" in tags.why_not_to_freeze("1.0.0", root)


def test_changes_of_released_files_are_found(origin):
    assert tags.changes_since_tag("1.0.0", origin) == []
    (origin / FOLDER / "changed").write_text("other")
    commit(origin)
    (origin / FOLDER / "removed").unlink()
    (origin / FOLDER / "added").touch()
    expected = [f"{FOLDER}/{name}" for name in ("changed", "removed", "added")]
    assert tags.changes_since_tag("1.0.0", origin) == expected
