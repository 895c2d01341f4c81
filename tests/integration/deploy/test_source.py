"""deploy/source takes a library's source from the first server that has the right bytes."""

import hashlib
import http.server
import io
import os
import pathlib
import platform
import re
import subprocess
import tarfile
import threading

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[3]


def archive_with(name):
    content = io.BytesIO()
    with tarfile.open(fileobj=content, mode="w:gz") as archive:
        archive.addfile(tarfile.TarInfo(f"raft-0.15.0/{name}"))
    return content.getvalue()


ARCHIVES = {"genuine": archive_with("genuine"), "forged": archive_with("forged")}


class Handler(http.server.BaseHTTPRequestHandler):
    """The first part of the path selects the archive."""

    def do_GET(self):
        content = ARCHIVES.get(self.path.split("/")[1])
        if content is None:
            self.send_error(404)
            return
        self.send_response(200)
        self.send_header("Content-Length", str(len(content)))
        self.end_headers()
        self.wfile.write(content)


def configure_apt(folder, mirror):
    """Returns the path of a configuration in which this is apt's only mirror."""
    codename = platform.freedesktop_os_release()["VERSION_CODENAME"]
    (folder / "sources.list").write_text(f"deb {mirror} {codename} main\n")
    path = folder / "apt.conf"
    path.write_text(f'Dir::Etc::SourceList "{folder}/sources.list"; Dir::Etc::SourceParts "-";')
    return path


@pytest.fixture
def download(tmp_path):
    """Runs a copy of the script that expects the hash of this test's genuine archive."""
    digest = hashlib.sha256(ARCHIVES["genuine"]).hexdigest()
    script = tmp_path / "deploy/source"
    script.parent.mkdir()
    script.write_text(re.sub("[0-9a-f]{64}", digest, (ROOT / "deploy/source").read_text()))
    (tmp_path / "deploy/need").symlink_to("/bin/true")

    def run(debian, upstream, apt="missing", **variables):
        url = f"http://127.0.0.1:{server.server_port}"
        environment = {
            **variables,
            "APT_CONFIG": configure_apt(tmp_path, f"{url}/{apt}"),
            "PATH": os.environ["PATH"],
            "no_proxy": "127.0.0.1",
            "DEBIAN_MIRROR": f"{url}/{debian}",
            "ROSTER_RAFT_URL": f"{url}/{upstream}/v0.15.0.tar.gz",
        }
        return subprocess.run(
            ["bash", script, "raft"], env=environment, capture_output=True, text=True
        )

    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever).start()
        yield run
        server.shutdown()


@pytest.mark.parametrize(
    "debian, upstream", [("genuine", "missing"), ("missing", "genuine"), ("forged", "genuine")]
)
def test_one_good_source_is_enough(download, debian, upstream):
    done = download(debian, upstream)
    assert done.returncode == 0, done.stderr
    assert os.listdir(done.stdout.strip()) == ["genuine"]


@pytest.mark.parametrize("debian, upstream", [("forged", "missing"), ("missing", "forged")])
def test_a_wrong_hash_is_rejected(download, tmp_path, debian, upstream):
    done = download(debian, upstream)
    assert (done.returncode, done.stdout) == (1, "")
    assert "Hash Sum mismatch" in done.stderr
    assert "ROSTER_RAFT_SOURCE" in done.stderr
    assert os.listdir(tmp_path / ".cache") == []


def test_the_mirror_of_apt_comes_first(download):
    done = download("forged", "forged", apt="genuine")
    assert done.returncode == 0, done.stderr
    assert "forged" not in done.stderr


def test_a_local_copy_needs_no_server(download, tmp_path):
    done = download("missing", "missing", ROSTER_RAFT_SOURCE=tmp_path)
    assert (done.stdout, done.stderr) == (f"{tmp_path}\n", "")
