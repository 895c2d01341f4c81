"""Java's X500Principal and Kafka's SslPrincipalMapper name random subjects by random rules. Our
names must be the same. BLESS=1 also rewrites names.txt, which ctest's tls.names reads."""

import os
import pathlib
import subprocess

import pytest

from tests.harness import brokers
from tests.harness.programs import BUILD
from tests.harness.timing import IS_FULL

pytestmark = pytest.mark.slow

HERE = pathlib.Path(__file__).resolve().parent


def write_names(path, seed, count):
    command = ["java", "-cp", f"{brokers.JARS}/*", HERE / "java/Names.java", seed, str(count)]
    path.write_bytes(subprocess.check_output(command))


def test_names_equal_those_of_java(tmp_path):
    brokers.install()
    if os.environ.get("BLESS"):
        write_names(HERE / "names.txt", "1", 100)
    table = tmp_path / "table"
    write_names(table, os.environ.get("ROSTER_SEED", "1"), 100_000 if IS_FULL else 1000)
    subprocess.run([BUILD / "tests/unit/server/net/tls/compare_names", table], check=True)
