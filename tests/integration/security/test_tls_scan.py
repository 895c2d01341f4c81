"""Debian's sslscan and testssl.sh look at a node, whose certificate they are configured to trust.

Fails if sslscan finds a weak curve, or a suite that it does not call strong (its best word for
those of TLS 1.3 is "acceptable"). Fails if testssl.sh finds anything of low severity or more in the
versions, the suites and the known attacks.
"""

import json
import pathlib
import subprocess
from xml.etree import ElementTree

import pytest

from tests.harness import certificates
from tests.harness.cluster import Cluster
from tests.harness.programs import ROSTERD, need

pytestmark = pytest.mark.slow


PORT, TLS_PORT = 28600, 28610


def sslscan():
    found = ElementTree.fromstring(
        subprocess.check_output(["sslscan", "--xml=-", f"127.0.0.1:{TLS_PORT}"])
    )
    suites = list(found.iter("cipher"))
    print(
        "sslscan:",
        ", ".join(x.get("cipher") or x.get("name") for x in (*suites, *found.iter("group"))),
    )
    bad = [
        x
        for x in suites
        if x.get("strength") != "strong"
        and (x.get("strength"), x.get("sslversion")) != ("acceptable", "TLSv1.3")
    ]
    bad += [x for x in found.iter("group") if int(x.get("bits")) < 128]
    bad += [
        x
        for x in found.iter("protocol")
        if x.get("enabled") == "1" and x.get("version") not in ("1.2", "1.3")
    ]
    bad += [x for x in found.iter() if x.get("vulnerable") == "1"]
    bad += [x for x in found.iter("compression") if x.get("supported") == "1"]
    return [f"{x.tag} {x.attrib}" for x in bad] + ([] if suites else ["sslscan found no suite"])


def run_testssl(directory, ca):
    report = pathlib.Path(directory, "report.json")
    subprocess.run(
        [
            "testssl",
            "--quiet",
            "--color",
            "0",
            "--nodns",
            "none",
            "--add-ca",
            ca.cert,
            "--protocols",
            "--standard",
            "--server-preference",
            "--vulnerable",
            "--jsonfile",
            report,
            f"127.0.0.1:{TLS_PORT}",
        ],
        stdin=subprocess.DEVNULL,
    )
    findings = json.loads(report.read_text())
    return [
        f"{x['id']}: {x['finding']}"
        for x in findings
        if x["severity"] in ("LOW", "MEDIUM", "HIGH", "CRITICAL", "FATAL")
    ] + ([] if len(findings) > 20 else ["testssl.sh did not finish"])


@pytest.fixture
def ca(tmp_path):
    """Runs a node with a certificate from this authority."""
    need("sslscan", "testssl.sh")
    ca = certificates.Authority(tmp_path)
    listeners = f"PLAINTEXT://127.0.0.1:{PORT + 1},SSL://127.0.0.1:{TLS_PORT}"
    settings = {"listeners": listeners, **ca.node().settings()}
    with Cluster(1, ROSTERD, PORT, settings=settings) as cluster:
        yield ca
        assert cluster.is_alive(1), cluster.tails()


def test_sslscan(ca):
    assert sslscan() == []


def test_testssl(ca, tmp_path):
    assert run_testssl(tmp_path, ca) == []
