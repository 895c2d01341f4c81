"""A release that is being published, and how its tools are run."""

import dataclasses
import os
import re
import subprocess
from collections.abc import Callable
from pathlib import Path

import project

# The environment variables of secrets that several steps need. gh reads the second token if the
# host is not github.com.
GITHUB_TOKENS = ("GH_TOKEN", "GH_ENTERPRISE_TOKEN")
SIGNING_SECRETS = ("SIGNING_KEY", "SIGNING_PASSPHRASE")
OPTIONAL_SECRETS = ("GH_ENTERPRISE_TOKEN", "SIGNING_PASSPHRASE")


def run(*command, stdin=None, cwd=project.ROOT):
    """Raises CalledProcessError if it fails. Other users can see arguments, so pass no secret."""
    subprocess.run(command, input=stdin, cwd=cwd, text=True, check=True)


def query(*command):
    """Runs a command that may fail, and returns its CompletedProcess."""
    return subprocess.run(command, input="", capture_output=True, text=True, check=False)


def need(*packages):
    run(project.ROOT / "deploy/need", *packages)


@dataclasses.dataclass(frozen=True)
class Release:
    version: str
    address: project.Address
    directory: Path  # the files of deploy/package
    scratch: Path  # private to one step, for logins and unpacked files

    @property
    def tag(self):
        return f"v{self.version}"

    @property
    def keyring(self):
        """A home directory for GnuPG that has only the signing key."""
        return self.scratch / "gnupg"

    def is_latest(self):
        """False for a fix of an older release."""
        tags = project.git("ls-remote", "--tags", "--sort=-version:refname", "origin")
        highest = re.search(r"refs/tags/(v\d+\.\d+\.\d+)$", tags, re.MULTILINE)[1]
        return highest == self.tag

    def expand(self, text):
        """Fills in {version} and the fields of the address."""
        return text.format(version=self.version, **dataclasses.asdict(self.address))

    def file(self, name):
        return self.directory / self.expand(name)

    def unpack(self, name):
        """Returns a new directory with the content of an archive's top folder."""
        archive = self.file(name)
        target = self.scratch / archive.stem
        target.mkdir()
        run("tar", "-xf", archive, "--strip-components=1", "--directory", target)
        return target

    def import_signing_key(self):
        need("gnupg")
        self.keyring.mkdir(mode=0o700)
        self._gpg("--import", stdin=os.environ["SIGNING_KEY"])

    def sign(self, file):
        """Returns the path of a detached signature."""
        signature = self.scratch / f"{file.name}.asc"
        options = ["--pinentry-mode=loopback", "--passphrase-fd=0", "--armor", "--detach-sign"]
        passphrase = os.environ.get("SIGNING_PASSPHRASE", "")
        self._gpg(*options, "--output", signature, file, stdin=passphrase)
        return signature

    def _gpg(self, *arguments, stdin):
        run("gpg", "--homedir", self.keyring, "--batch", "--quiet", *arguments, stdin=stdin)


@dataclasses.dataclass(frozen=True)
class Step:
    """A part of publishing that can run on a machine of its own."""

    publish: Callable[[Release], None]
    usage: str = ""  # a line of the release notes, for Release.expand()
    secrets: tuple[str, ...] = ()  # environment variables; the workflow passes no others
    program: str = ""  # one that the caller must have installed
