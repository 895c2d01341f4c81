"""A release that is being published, and how its tools are run."""

import dataclasses
import os
import re
import subprocess
from pathlib import Path

import project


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
    scratch: Path  # private and temporary, for logins and unpacked files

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
