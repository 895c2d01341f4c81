"""A real Roster for a test."""

from __future__ import annotations

import json
import os
import subprocess

from .client import Client


class Throwaway:
    """Starts `rosterd --throwaway`, which ends with close() or with this process.

    The program is `rosterd`, else $ROSTERD, else it is looked for on the PATH. `client` calls it.
    `workers`, `admin` and `kafka` are its addresses.
    """

    def __init__(self, rosterd: str | None = None) -> None:
        command = [rosterd or os.environ.get("ROSTERD") or "rosterd", "--throwaway"]
        self._process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        line = self._process.stdout.readline() if self._process.stdout else b""
        if not line:
            self._process.communicate()
            raise RuntimeError(f"{command[0]} exited with status {self._process.returncode}")
        result = json.loads(line)
        self.workers, self.admin, self.kafka = result["workers"], result["admin"], result["kafka"]
        self.client = Client([self.workers])

    def expire(self, member: str) -> None:
        """Ends a member's session now, without regard to its lease. Client.owner() names it."""
        self.client.call("POST", f"/v1/expire/{member}")

    def close(self) -> None:
        self._process.terminate()
        self._process.communicate()

    def __enter__(self) -> Throwaway:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
