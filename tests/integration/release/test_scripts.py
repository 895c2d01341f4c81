"""What the release scripts change and reject. Nothing is built or published here."""

import json
import pathlib
import re

import pytest

from tests.harness.programs import ROOT
from tests.integration.deploy.commands import attempt, rejected, run
from tests.integration.release.apt_sources import AptSources
from tests.integration.release.clone import (
    COMMIT,
    GO_MODULE,
    SET_ADDRESS,
    VERSION,
    make_clone,
)

SECRETS = (
    "GH_TOKEN SIGNING_KEY REGISTRY_USER REGISTRY_PASSWORD TWINE_PASSWORD"
    " CENTRAL_USER CENTRAL_PASSWORD"
).split()
STAND_INS = ("TWINE_REPOSITORY_URL", "npm_config_registry", "CENTRAL_URL")
REHEARSE = "deploy/release/publish --rehearsal --skip chart --skip node --skip java"


@pytest.fixture(scope="module")
def shared_clone(tmp_path_factory):
    if not (ROOT / ".git").exists():
        pytest.skip("the release scripts need a clone")
    directory = tmp_path_factory.mktemp("release")
    make_clone(directory / "clone", directory / "origin.git")
    run(f"git -C {directory}/clone tag start")
    return directory / "clone"


@pytest.fixture
def clone(shared_clone, monkeypatch):
    """Enters an unchanged clone, with secrets and stand-ins that lead nowhere."""
    monkeypatch.chdir(shared_clone)
    run("git reset --quiet --hard start; git clean --quiet -dxf")
    for name in SECRETS:
        monkeypatch.setenv(name, "invalid")
    for name in STAND_INS:
        monkeypatch.setenv(name, "http://127.0.0.1:1")


@pytest.mark.usefixtures("clone")
class TestNames:
    def test_no_package_keeps_the_old_version(self):
        run("deploy/release/set-version 1.22.333")
        # Other projects may have the same version.
        own_version = rf"(?i)(roster|^ {{0,2}}\W?(app)?version).*\b{re.escape(VERSION)}\b"
        files = "CMakeLists.txt deploy rpc docs/guides docs/operations docs/getting-started"
        assert attempt(f"git grep -P '{own_version}' {files}").stdout == ""
        assert " v1.22.333\n" in pathlib.Path("rpc/clients/go/kinesis/go.mod").read_text()

        run(f"deploy/release/set-version {VERSION}")
        assert run("git diff -- ':!docs/CHANGELOG.md'") == ""

    def test_a_failure_changes_no_file(self):
        rejected("deploy/release/set-version 1.0.0-rc1", "MAJOR.MINOR.PATCH")
        rejected("deploy/release/set-version 2.0.0", "/v2")
        run(f"sed -i '/\"version\"/d' rpc/clients/node/package.json; {COMMIT}")
        rejected("deploy/release/set-version 1.22.333", "package.json")
        assert run("git diff") == ""

    def test_the_address_replaces_every_bare_name(self):
        run(SET_ADDRESS)
        bare_name = r'^\s"roster(/.*)?"$|<groupId>roster<|(module|replace|require) roster[ @=/]'
        folders = "rpc docs deploy/examples tests/integration/libraries"
        assert attempt(f"git grep -P '{bare_name}' {folders}").stdout == ""
        assert run("head -1 rpc/clients/go/go.mod") == f"module {GO_MODULE}"
        run("""grep -F '"logger", "roster"' rpc/clients/go/client.go""")

    def test_the_address_can_be_changed_again(self):
        run(f"{SET_ADDRESS}; {COMMIT}")
        run(SET_ADDRESS.replace("example", "other"))
        assert attempt("git diff | grep '^+.*example[.]test'").stdout == ""
        run(SET_ADDRESS)
        assert run("git diff") == ""

    def test_no_page_fetches_roster_from_a_registry(self):
        """Until the project owns these names, anyone can take them."""
        fetch = r"(pip3? install|npm (install|i)|go (get|install)|docker pull|apt(-get)? install)"
        pattern = rf"{fetch}( [\w-]+)* \"?roster|install roster-client"
        found = attempt(f"git grep -P '{pattern}' README.md docs rpc")
        assert (found.returncode, found.stdout) == (1, "")


@pytest.mark.usefixtures("clone")
class TestRejections:
    def test_a_release_is_whole_committed_and_frozen(self):
        rejected("deploy/package --release --arch amd64", "always whole")
        rejected("deploy/package --release --out docs", "is not empty")
        run("deploy/release/set-version 1.22.333; echo >docs/CHANGELOG.md")
        rejected("deploy/package --release", "made from a commit")
        run(COMMIT)
        rejected("deploy/package --release", "has no heading")
        run(f"echo '## 1.22.333' >docs/CHANGELOG.md; {COMMIT}")
        rejected("deploy/package --release", "not frozen")

    def test_real_publishing_needs_a_real_address(self):
        run("sed -i 's/^repository=.*/repository=/' deploy/release/address.env")
        rejected("deploy/release/publish", "has no address")
        run(SET_ADDRESS)
        rejected("deploy/release/publish", "The repository is under example.test, a placeholder")
        run(f"{SET_ADDRESS} --repository https://192.0.2.1/owner/roster --registry 192.0.2.1")
        rejected("deploy/release/publish", "The Maven group is under example.test")

    def test_a_rehearsal_cannot_reach_a_public_registry(self):
        run(SET_ADDRESS)
        for name in STAND_INS:
            rejected(f"env -u {name} {REHEARSE}", f"{name} must name a stand-in")
        run(f"{SET_ADDRESS} --registry 192.0.2.1")
        rejected(REHEARSE, "The registry must name a stand-in")

    def test_secrets_and_files_are_checked_before_anything_is_sent(self):
        run(f"{SET_ADDRESS}; {COMMIT}")
        rejected(f"TWINE_PASSWORD= CENTRAL_USER= {REHEARSE}", "Set TWINE_PASSWORD.")
        rejected(REHEARSE, "Run deploy/package --release")
        run(f"deploy/package --out .build/roster-{VERSION} chart source")
        rejected(REHEARSE, f"has no tag v{VERSION}")
        run(COMMIT)
        rejected(REHEARSE, "The files were built from")
        run(f"echo >>.build/roster-{VERSION}/roster-{VERSION}.tgz")
        rejected(REHEARSE, "did NOT match")

    def test_the_check_needs_all_secrets_and_a_step_only_its_own(self):
        run(f"{SET_ADDRESS}; {COMMIT}")
        publish = "TWINE_PASSWORD= SIGNING_KEY= deploy/release/publish --rehearsal"
        rejected(f"{publish} --check", "Set SIGNING_KEY, TWINE_PASSWORD.")
        rejected(f"{publish} --step java", "Set SIGNING_KEY.")
        rejected(f"{publish} --step image", "Run deploy/package --release")
        assert run(f"{publish} --step java --skip java") == "Skipped: java"


class TestUpdates:
    """deploy/packaging/check-updates, with the real apt and archives of one package each."""

    @pytest.fixture
    def sources(self, tmp_path, monkeypatch):
        sources = AptSources(tmp_path, "arm64")
        monkeypatch.chdir(tmp_path)
        monkeypatch.setenv("APT_CONFIG", str(sources.config))
        return sources

    def check(self, version):
        """Returns the command that checks a bundle with this version."""
        package = {
            "name": "libssl3",
            "versionInfo": version,
            "externalRefs": [{"referenceLocator": "pkg:deb/debian/libssl3"}],
        }
        pathlib.Path("sbom.json").write_text(json.dumps({"packages": [package]}))
        return f"'{ROOT}/deploy/packaging/check-updates' arm64 sbom.json"

    @pytest.mark.parametrize("stable, security", [("3.0.9", "3.0.10"), ("3.0.10", "3.0.9")])
    def test_an_update_in_either_archive_counts(self, sources, stable, security):
        sources.add_archive("Debian", stable)
        sources.add_archive("Debian-Security", security)
        pin = "Package: libssl3\nPin: version 3.0.9\nPin-Priority: 1001\n"
        pathlib.Path("preferences").write_text(pin)
        rejected(self.check("3.0.9"), "but Debian has 3.0.10")
        run(self.check("3.0.10"))

    def test_without_the_security_archive_nothing_is_known(self, sources):
        sources.add_archive("Debian", "3.0.9")
        rejected(self.check("3.0.9"), "Debian-Security is not among")
