"""The project's version and public names, for the scripts in this folder."""

import dataclasses
import re
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
ADDRESS_FILE = "deploy/release/address.env"
GO_LIBRARY = "rpc/clients/go"
# In the order of their dependencies.
GO_MODULES = (GO_LIBRARY, f"{GO_LIBRARY}/kinesis")
MAVEN_PROJECTS = ("rpc/clients/java", "rpc/clients/java/spring-boot-starter")


@dataclasses.dataclass(frozen=True)
class Address:
    repository: str  # https://HOST/OWNER/NAME; empty until it is set
    registry: str  # HOST/PATH, for the image and the chart; empty until it is set
    maven_group: str
    go_module: str


def _find(path, pattern):
    return re.search(pattern, (ROOT / path).read_text(encoding="utf-8"), re.MULTILINE)[1]


def version():
    return _find("CMakeLists.txt", r"^project\(roster VERSION (\S+)")


def address():
    return Address(
        repository=_find(ADDRESS_FILE, r"^repository=(.*)"),
        registry=_find(ADDRESS_FILE, r"^registry=(.*)"),
        maven_group=_find("rpc/clients/java/pom.xml", r"<groupId>(.*)</groupId>"),
        go_module=_find(f"{GO_LIBRARY}/go.mod", r"^module (.*)"),
    )


def git(*arguments):
    """Runs git in this clone, and returns its output."""
    return subprocess.check_output(["git", *arguments], cwd=ROOT, text=True).strip()


def commit_time():
    """In seconds since the epoch. deploy/package gives all files this time."""
    return int(git("log", "-1", "--format=%ct"))


class Edits:
    """Collects changes to tracked files, so that none is written unless all are possible."""

    def __init__(self):
        self._texts = {}

    def replace(self, pathspecs, pattern, replacement):
        """Applies re.sub() to the files that match git's [pathspecs]. Exits if nothing matches."""
        has_matched = False
        for path in git("ls-files", *pathspecs).splitlines():
            old = self._texts.get(path) or (ROOT / path).read_text(encoding="utf-8")
            new, count = re.subn(pattern, replacement, old, flags=re.MULTILINE)
            if count > 0:
                has_matched = True
                self._texts[path] = new
        if not has_matched:
            sys.exit(f"Nothing in {' '.join(pathspecs)} matches {pattern}. No file was changed.")

    def write(self):
        for path, text in self._texts.items():
            (ROOT / path).write_text(text, encoding="utf-8")
        print("Review the result with git diff, and commit it.")
