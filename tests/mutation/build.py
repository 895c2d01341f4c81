"""Builds the product with a mutation, or without one.

The mutation is applied to a copy of the tree, below .build/mutation, and the product itself has no
trace of it. When another bug follows, only files that differ are written again, so little is
compiled again.
"""

import os
import re
import resource
import shutil
import subprocess

from tests.mutation import edits
from tests.mutation.edits import ROOT

PLACE = ROOT / ".build" / "mutation"
BUILD = PLACE / "build"
CMAKE_OPTIONS = (
    "-GNinja",
    "-DROSTER_WERROR=OFF",
    "-DROSTER_SANITIZE=OFF",
    "-DCMAKE_BUILD_TYPE=RelWithDebInfo",
    "-DCMAKE_C_FLAGS_RELWITHDEBINFO=-O1",
)

# Folders that are no part of the tree (.gitignore), because they are built or fetched.
SKIPPED = {".build", ".cache", ".git", "__pycache__", "node_modules"}

# `rosterd --version` tells that a mutation is applied. .ci/full looks for these words in what is
# shipped.
VERSION = ("rpc/build.h.in", "@SOURCES_DIGEST@", "ROSTER_BUG={}")


class Inconclusive(Exception):
    """A mutation could not be tested. That counts as a failure, and the run continues."""


def files_of(root):
    """The paths of all files of a tree, relative to it."""
    found = set()
    for folder, folders, files in os.walk(root):
        folders[:] = [name for name in folders if name not in SKIPPED]
        found |= {os.path.relpath(os.path.join(folder, name), root) for name in files}
    return found


def mutated_files(bug):
    """Returns {file: its text} for the files that differ from the tree's."""
    texts = edits.apply([edit for edit in edits.load() if edit.bug == bug])
    if bug == 0:
        return texts
    file, plain, marked = VERSION
    texts[file] = (ROOT / file).read_text(encoding="utf-8").replace(plain, marked.format(bug))
    return texts


def mirror(bug, tree, texts=None):
    """Makes [tree] a copy of ours, with [bug] applied. [texts] replace whole files."""
    texts, ours = mutated_files(bug) | (texts or {}), files_of(ROOT)
    for gone in files_of(tree) - ours:
        (tree / gone).unlink()
    for file in ours:
        source, copy = ROOT / file, tree / file
        content = texts[file].encode() if file in texts else source.read_bytes()
        if not copy.exists() or copy.read_bytes() != content:
            copy.parent.mkdir(parents=True, exist_ok=True)
            copy.write_bytes(content)
            shutil.copymode(source, copy)


def build(bug, targets, place=PLACE, texts=None):
    """Builds [targets] with bug [bug]; 0 means none. Returns the folder of the build. Builds that
    run at the same time need different [place]s."""
    tree, made = place / "tree", place / "build"
    try:
        mirror(bug, tree, texts)
    except edits.PatchError as error:
        raise Inconclusive(error) from None
    commands = [["cmake", "--build", made, "-j", "2", "--target", *sorted(targets)]]
    if bug == 0 or not (made / "build.ninja").exists():
        # The copy has no .cache, and would download the source and the Python packages again.
        yyjson = subprocess.check_output([ROOT / "deploy/source", "yyjson"], text=True).strip()
        options = [
            *CMAKE_OPTIONS,
            f"-DROSTER_YYJSON_SOURCE={yyjson}",
            f"-DROSTER_PYTHON={ROOT}/deploy/python",
        ]
        commands.insert(0, ["cmake", "-S", tree, "-B", made, *options])
    # With relative paths, the builds in all places share their cache entries.
    environment = {**os.environ, "CCACHE_BASEDIR": str(place), "CCACHE_NOHASHDIR": "1"}
    if shutil.which("ccache"):
        environment.setdefault("CMAKE_C_COMPILER_LAUNCHER", "ccache")
    for command in commands:
        done = subprocess.run(command, capture_output=True, text=True, env=environment)
        if done.returncode != 0:
            raise Inconclusive(f"the build failed:\n{done.stdout[-4000:]}{done.stderr}")
    if "rosterd" in targets:
        check_version(bug, made / "server/rosterd")
    return made


def check_version(bug, rosterd):
    """Checks that the program says which mutation is applied, if there is one, and only then."""
    version = subprocess.run([rosterd, "--version"], capture_output=True, text=True).stdout
    found = re.search(r"\+ROSTER_BUG=(\d+)$", version, re.M)
    has_mark = b"ROSTER_BUG=" in rosterd.read_bytes()
    if (int(found[1]) if found else 0) != bug or has_mark != (bug != 0):
        raise Inconclusive(f"rosterd has the wrong version: {version!r}")


def cpu_s():
    """The CPU time of all children so far. A busy machine does not change it."""
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime
