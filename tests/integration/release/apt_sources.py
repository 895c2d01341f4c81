"""A configuration for the real apt, with local archives that offer a chosen version of OpenSSL."""

import hashlib
import shutil


class AptSources:
    """[directory] replaces /etc/apt for a command whose APT_CONFIG is [config]."""

    def __init__(self, directory, architecture):
        self.directory = directory
        self.architecture = architecture
        self.config = directory / "config"
        self.config.write_text(f'Dir::Etc "{directory}";')
        (directory / "sources.list.d").mkdir()

    def add_archive(self, label, libssl_version):
        archive = self.directory / label
        archive.mkdir()
        index = f"Package: libssl3\nVersion: {libssl_version}\nArchitecture: {self.architecture}\n"
        (archive / "Packages").write_text(index)

        digest = hashlib.sha256(index.encode()).hexdigest()
        release = f"Label: {label}\nSHA256:\n {digest} {len(index)} Packages\n"
        (archive / "Release").write_text(release)

        source = f"deb [trusted=yes] file:{archive} ./\n"
        (self.directory / f"sources.list.d/{label}.list").write_text(source)

    def add_those_of_this_machine(self):
        shutil.copytree("/etc/apt", self.directory, symlinks=True, dirs_exist_ok=True)
