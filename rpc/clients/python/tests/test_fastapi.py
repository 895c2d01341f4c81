"""Runs example_fastapi.py under uvicorn."""

import http.client
import json
import os
import socket
import subprocess
import sys
from pathlib import Path

import roster

with roster.Throwaway() as node, socket.create_server(("127.0.0.1", 0)) as listener:
    command = [sys.executable, "-m", "uvicorn", f"--fd={listener.fileno()}", "example_fastapi:app"]
    with subprocess.Popen(
        command,
        cwd=Path(__file__).parents[1],
        pass_fds=[listener.fileno()],
        env={**os.environ, "ROSTER": node.workers},
        stdout=subprocess.PIPE,
    ) as server:
        try:
            assert any(b"alice is at 1" in line for line in server.stdout), "the work runs"
            conn = http.client.HTTPConnection(*listener.getsockname())
            conn.request("GET", "/readyz")
            health = json.load(conn.getresponse())
            assert (health["state"], len(health["shards"])) == ("active", 4), health
            for path in "/readyz", "/livez":
                conn.request("GET", path)
                response = conn.getresponse()
                assert response.status == 200, path
                response.read()
        finally:
            server.terminate()
            server.communicate()
    assert not next(node.client.watch("crew")), "the worker has left"
