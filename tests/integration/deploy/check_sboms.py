"""Checks the bill of materials of each package, tarball and image. The script smoke runs it.

    check_sboms.py BUILD PACKAGES

SPDX's own validator checks the format. The content is compared with the packaged files and with the
programs' symbols, from which deploy/package does not derive it.
"""

import json
import subprocess
import sys
import tempfile
from pathlib import Path

from spdx_tools.spdx.parser.parse_anything import parse_file
from spdx_tools.spdx.validation.document_validator import validate_full_spdx_document

ROSTERD = "server/rosterd"
ROSTERCTL = "server/rosterctl"
PROGRAMS = {
    "roster-server_*.deb": [ROSTERD],
    "roster-tools_*.deb": [ROSTERCTL],
    "roster-*-linux-*.tar.gz": [ROSTERD, ROSTERCTL],
    "roster-*-image-*.tar": [ROSTERD, ROSTERCTL],
}
STATIC_SYMBOLS = {"raft": "raft_init", "llhttp": "llhttp_init", "yyjson": "yyjson_read_opts"}


def unpack(file, tree):
    if file.suffix == ".deb":
        subprocess.run(["dpkg-deb", "--extract", file, tree], check=True)
    elif file.suffix == ".gz":
        subprocess.run(["tar", "-xf", file, "-C", tree, "--strip-components=1"], check=True)
    else:
        subprocess.run(["tar", "-xf", file, "-C", tree], check=True)
        subprocess.run(["tar", "-xf", tree / "layer.tar", "-C", tree], check=True)


def related(document, relationship):
    """Returns the packages that Roster has this relationship to, by name."""
    ids = {
        entry["relatedSpdxElement"]
        for entry in document["relationships"]
        if entry["relationshipType"] == relationship
    }
    return {entry["name"]: entry for entry in document["packages"] if entry["SPDXID"] in ids}


def check_static_libraries(document, programs):
    symbols = subprocess.check_output(["nm", "--defined-only", *programs], text=True).split()
    static = related(document, "STATIC_LINK")
    for library, symbol in STATIC_SYMBOLS.items():
        is_listed = any(library in name for name in static)
        assert is_listed == (symbol in symbols), (library, list(static))
    assert all(package["versionInfo"] for package in static.values())


def check_bundle(document, tree):
    bundled = related(document, "CONTAINS") | related(document, "STATIC_LINK")
    licensed = {file.parent.name for file in tree.glob("opt/roster/share/doc/*/copyright")}
    assert set(bundled) == licensed, set(bundled) ^ licensed
    for library in ("libc6", "libcurl4", "libnettle8"):  # direct, loaded on demand, and indirect
        assert any(name.startswith(library) for name in bundled), f"{library} is missing"
    assert "LGPL" in bundled["libc6"]["licenseDeclared"]


def check(file, programs, tree):
    sbom = Path(f"{file}.spdx.json")
    findings = validate_full_spdx_document(parse_file(str(sbom)))
    assert not findings, [finding.validation_message for finding in findings]

    unpack(file, tree)
    (embedded,) = tree.rglob("sbom.spdx.json")
    assert embedded.read_bytes() == sbom.read_bytes()

    document = json.loads(sbom.read_text())
    check_static_libraries(document, programs)
    if file.suffix == ".deb":
        assert "libc6" in related(document, "DYNAMIC_LINK")
    else:
        check_bundle(document, tree)


def main(build, packages):
    for pattern, programs in PROGRAMS.items():
        (file,) = packages.glob(pattern)
        print(f"Checking the bill of materials of {file.name}", flush=True)
        with tempfile.TemporaryDirectory() as tree:
            check(file, [build / program for program in programs], Path(tree))


if __name__ == "__main__":
    main(Path(sys.argv[1]), Path(sys.argv[2]))
