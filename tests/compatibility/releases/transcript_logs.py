"""The logs that the transcripts in tests/scenarios produce, in one archive (README.md)."""

import io
import os
import subprocess
import tarfile

from tests.harness.programs import BUILD, ROOT

RUN_SCENARIOS = os.environ.get("RUN_SCENARIOS", BUILD / "tests/scenarios/run_scenarios")
SCENARIOS = ROOT / "tests/scenarios"
ARCHIVE = "transcript_logs.tar.xz"


def log_of(transcript):
    return subprocess.check_output([RUN_SCENARIOS, "--write-log", transcript])


def replay(log):
    """Returns None if each entry leads to its saved hash, or else what went wrong."""
    result = subprocess.run(
        [RUN_SCENARIOS, "--replay-log"], input=log, stderr=subprocess.PIPE, check=False
    )
    if result.returncode == 0:
        return None
    return result.stderr.decode(errors="replace").strip() or f"exit status {result.returncode}"


def save(folder):
    with tarfile.open(folder / ARCHIVE, "w:xz") as archive:
        for transcript in sorted(SCENARIOS.glob("*/*.txt")):
            log = log_of(transcript)
            member = tarfile.TarInfo(f"{transcript.parent.name}/{transcript.stem}.log")
            member.size = len(log)
            archive.addfile(member, io.BytesIO(log))


def load(folder):
    """Yields (name, log)."""
    with tarfile.open(folder / ARCHIVE) as archive:
        for member in archive:
            yield member.name, archive.extractfile(member).read()
