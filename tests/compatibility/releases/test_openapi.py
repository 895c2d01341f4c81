"""oasdiff finds no breaking change between each release's OpenAPI documents and today's."""

import json
import os
import re
import shutil
import subprocess
import tempfile

import pytest

from tests.compatibility.releases.fixtures import FOLDERS, OPENAPI_DOCUMENTS, RELEASES
from tests.harness.programs import ROOT

pytestmark = pytest.mark.slow  # Debian 12's Go cannot build oasdiff

OASDIFF_VERSION = "1.46.0"
OASDIFF = ROOT / f".cache/oasdiff-{OASDIFF_VERSION}/oasdiff"
ACCEPTED = RELEASES / "accepted-breaks.txt"


@pytest.fixture(scope="module", autouse=True)
def install_oasdiff():
    if OASDIFF.exists():
        return
    hint = "Cannot build oasdiff. It needs Go 1.27 or later on the PATH."
    assert shutil.which("go"), hint
    status = subprocess.call(
        ["go", "install", f"github.com/oasdiff/oasdiff@v{OASDIFF_VERSION}"],
        env={**os.environ, "GOBIN": str(OASDIFF.parent)},
    )
    assert status == 0, hint


def drop_experimental_fields(node):
    """oasdiff skips experimental operations, but not experimental fields. Once these are gone from
    the old document, whatever has become of them counts as an addition."""
    fields = node.get("properties", {})
    for name, field in list(fields.items()):
        if isinstance(field, dict) and field.get("x-stability-level") == "alpha":
            del fields[name]
            if name in node.get("required", []):
                node["required"].remove(name)
    return node


def breaks(old, new, accepted=os.devnull):
    """Returns oasdiff's report, or "" if the new document is compatible."""
    options = [
        "--fail-on=WARN",
        "--flatten-params",
        "--format=singleline",
        f"--severity-levels={RELEASES / 'oasdiff-levels.txt'}",
        f"--err-ignore={accepted}",
        f"--warn-ignore={accepted}",
    ]
    promised = json.loads(old.read_text(), object_hook=drop_experimental_fields)
    with tempfile.NamedTemporaryFile("w", suffix=".json") as file:
        json.dump(promised, file)
        file.flush()
        command = [OASDIFF, "breaking", *options, file.name, new]
        done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode == 0:
        return ""
    assert done.stdout, done.stderr
    return done.stdout


@pytest.mark.parametrize("name", OPENAPI_DOCUMENTS)
def test_the_api_is_compatible_with_each_release(name):
    assert FOLDERS
    for folder in FOLDERS:
        report = breaks(folder / name, ROOT / "docs" / name, ACCEPTED)
        if report:
            hint = f"If that is deliberate, see {RELEASES}/README.md."
            pytest.fail(f"docs/{name} breaks clients of {folder.name}. {hint}\n{report}")


class TestTheCheck:
    """What oasdiff rejects depends on its version and on oasdiff-levels.txt."""

    ORIGINAL = RELEASES / "0.1.0/workers.openapi.json"

    @pytest.fixture(autouse=True)
    def load(self, tmp_path):
        self.edited = tmp_path / "edited.json"
        self.document = json.loads(self.ORIGINAL.read_text())
        self.routes = self.document["paths"]
        self.request = self.document["components"]["schemas"]["Heartbeat"]
        self.response = self.document["components"]["schemas"]["Assignment"]

    def report(self, **options):
        self.edited.write_text(json.dumps(self.document))
        return breaks(self.ORIGINAL, self.edited, **options)

    def test_a_removed_route(self):
        del self.routes["/leaderz"]
        assert "api-path-removed" in self.report()

    def test_a_removed_response_field(self):
        del self.response["properties"]["valid_ms"]
        self.response["required"].remove("valid_ms")
        assert "response-required-property-removed" in self.report()

    def test_a_renamed_optional_response_field(self):
        self.response["properties"]["is_drained"] = self.response["properties"].pop("drained")
        assert "response-optional-property-removed" in self.report()

    def test_a_removed_request_field(self):
        del self.request["properties"]["rack"]
        assert "request-property-removed" in self.report()

    def test_a_request_field_that_becomes_required(self):
        self.request["required"] = ["rack"]
        assert "request-property-became-required" in self.report()

    def test_a_changed_type(self):
        self.response["properties"]["drained"]["type"] = "string"
        assert "response-property-type-changed" in self.report()

    def test_a_removed_field_of_the_values_of_a_map(self):
        del self.document["components"]["schemas"]["Position"]["properties"]["text"]
        assert "request-property-removed" in self.report()

    def test_additions_pass(self):
        self.routes["/new"] = {"get": {"responses": {"204": {"description": "Done."}}}}
        self.request["properties"]["new"] = {"type": "string"}
        self.response["properties"]["new"] = {"type": "string"}
        self.response["required"].append("new")
        assert self.report() == ""

    def test_only_accepted_breaks_pass(self, tmp_path):
        del self.request["properties"]["rack"]
        del self.response["properties"]["drained"]
        accepted = tmp_path / "accepted.txt"
        accepted.write_text("\n".join(re.findall("in API (.*)", self.report())))
        assert self.report(accepted=accepted) == ""

        del self.response["properties"]["stall_threshold_ms"]
        assert "stall_threshold_ms" in self.report(accepted=accepted)


class TestTiers:
    """Today's admin API stands for a release, and an edited copy for the next one."""

    ORIGINAL = ROOT / "docs/openapi.json"

    @pytest.fixture(autouse=True)
    def load(self, tmp_path):
        self.edited = tmp_path / "edited.json"
        self.document = json.loads(self.ORIGINAL.read_text())
        self.routes = self.document["paths"]
        schemas = self.document["components"]["schemas"]
        self.request = schemas["NewShard"]["oneOf"][1]
        self.response = schemas["Cluster"]["properties"]["own"]

    def report(self):
        self.edited.write_text(json.dumps(self.document))
        return breaks(self.ORIGINAL, self.edited)

    def test_only_an_experimental_route_may_be_removed(self):
        del self.routes["/v1/gateway/hidden"]
        assert self.report() == ""
        del self.routes["/v1/cron"]
        assert "api-path-removed" in self.report()

    def test_only_an_experimental_request_field_may_be_removed(self):
        del self.request["properties"]["parent_keys"]
        assert self.report() == ""
        del self.request["properties"]["parents"]
        assert "request-property-removed" in self.report()

    def test_only_an_experimental_response_field_may_be_removed(self):
        def remove(level):
            fields = self.response["properties"]
            required = self.response["required"]
            name = next(name for name in required if fields[name].get("x-stability-level") == level)
            del fields[name]
            required.remove(name)

        remove("alpha")
        assert self.report() == ""
        remove(None)
        assert "response-required-property-removed" in self.report()

    def test_an_experimental_field_may_change_its_type(self):
        self.request["properties"]["parent_keys"] = {"type": "string"}
        assert self.report() == ""

    def test_an_experimental_field_may_not_become_required(self):
        self.request["required"].append("parent_keys")
        assert "required" in self.report()

    def test_a_stable_route_may_not_become_experimental(self):
        self.routes["/v1/cron"]["get"]["x-stability-level"] = "alpha"
        assert "api-stability-decreased" in self.report()

    def test_a_stable_field_may_not_become_experimental(self):
        self.request["properties"]["parents"] = {
            **self.document["components"]["schemas"]["ShardParents"],
            "x-stability-level": "alpha",
        }
        assert "property-stability-decreased" in self.report()
