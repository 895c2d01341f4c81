"""Runs example_fastapi.py under uvicorn."""

import contextlib
import http.client
import os
import socket
import subprocess
import sys
from pathlib import Path


@contextlib.contextmanager
def run_example(node, listener):
    with subprocess.Popen(
        [sys.executable, "-m", "uvicorn", f"--fd={listener.fileno()}", "example_fastapi:app"],
        cwd=Path(__file__).parents[1],
        pass_fds=[listener.fileno()],
        env={**os.environ, "ROSTER": node.workers},
        stdout=subprocess.PIPE,
    ) as server:
        try:
            yield server
        finally:
            server.terminate()
            server.communicate()


def test_the_example_works_serves_its_probes_and_leaves(node):
    with socket.create_server(("127.0.0.1", 0)) as listener, run_example(node, listener) as server:
        assert any(b"alice is at 1" in line for line in server.stdout)
        assert len(next(node.client.watch("crew"))) == 4
        with contextlib.closing(http.client.HTTPConnection(*listener.getsockname())) as conn:
            for path in "/health/readyz", "/health/livez":
                conn.request("GET", path)
                response = conn.getresponse()
                assert (response.status, response.read()) == (200, b"active\n")
    assert next(node.client.watch("crew")) == {}
