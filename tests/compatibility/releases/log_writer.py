"""Appends records to the log of a stopped node, through log_writer.c."""

import json
import os
import subprocess
import types

from tests.compatibility.releases import definitions
from tests.harness.programs import BUILD

LOG_WRITER = os.environ.get("LOG_WRITER", BUILD / "tests/compatibility/releases/log_writer")


class LogWriter:
    def __init__(self, data, cluster_id, peer_port):
        self.structs = definitions.structs()
        self.process = subprocess.Popen(
            [LOG_WRITER, data / "raft", cluster_id, str(peer_port)],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        )

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.communicate()
        assert self.process.returncode == 0, "log_writer has failed"

    def record(self, name, /, **fields):
        return {"type": self.structs[f"record_{name}"].number, "body": fields}

    def write(self, name, /, expect=0, **fields):
        """Commits a record, which must get the error code [expect]. Returns the `id` of its apply
        result, and the state's `index`, `topics_version`, `owner_epoch`, `next_id` and
        `feature_level`."""
        line = json.dumps(self.record(name, **fields), default=list)  # for bytes
        print(line, file=self.process.stdin, flush=True)
        result = types.SimpleNamespace(**json.loads(self.process.stdout.readline()))
        assert result.error == expect, f"{name} gets error {result.error}: {fields}"
        return result
