"""What git knows about the releases."""

import subprocess

from tests.harness.programs import ROOT


def git(*arguments, root=ROOT):
    return subprocess.check_output(["git", "-C", root, *arguments], text=True)


def has_full_history(root=ROOT):
    """Only then does a missing tag say anything about a release."""
    if not (root / ".git").exists():
        return False
    return git("rev-parse", "--is-shallow-repository", root=root).strip() == "false"


def tagged_versions(*filters, root=ROOT):
    """[filters] are options of `git tag`."""
    if not (root / ".git").exists():
        return []
    return [
        tag.removeprefix("v") for tag in git("tag", *filters, "--list", "v*", root=root).split()
    ]


def read_source(version, path):
    return git("show", f"refs/tags/v{version}:{path}")


def why_not_to_freeze(version, root=ROOT):
    """Returns None if the version is known to be unreleased."""
    if version in tagged_versions(root=root):
        return f"the tag v{version} exists, so its files never change; raise the version first"
    if not has_full_history(root):
        return "this tree may lack the tags; use a full clone, or run `git fetch --unshallow`"
    for remote in git("remote", root=root).split():
        try:
            found = git("ls-remote", remote, f"refs/tags/v{version}", root=root)
        except subprocess.CalledProcessError:
            return f"the tags of the remote {remote} cannot be read; try again when it is reachable"
        if found:
            return f"the remote {remote} has the tag v{version}, so its files never change"
    return None


def changes_since_tag(version, root=ROOT):
    """Returns the files of a release's folder that were changed, added or removed since its tag."""
    folder = f"tests/compatibility/releases/{version}"
    changed = git("diff", "--name-only", f"refs/tags/v{version}", "--", folder, root=root)
    untracked = git("ls-files", "--others", "--", folder, root=root)
    return (changed + untracked).splitlines()
