"""Imitates GitHub and Maven Central, which cannot be run locally, as far as their real clients use
them. Each also serves the files of its directory, from which users download."""

import base64
import contextlib
import email
import http.server
import io
import json
import re
import threading
import zipfile
from urllib.parse import parse_qsl, urlsplit

from tests.integration.release.clone import HOST, REPOSITORY

USER, PASSWORD = "publisher", "password-of-the-stand-ins"


class Handler(http.server.SimpleHTTPRequestHandler):
    def __init__(self, request, address, server):
        super().__init__(request, address, server, directory=server.directory)

    def dispatch(self):
        url = urlsplit(self.path)
        self.query = dict(parse_qsl(url.query))
        self.body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if url.path.startswith("/api/") and not self.has_login():
            return self.respond({"message": "Bad credentials"}, 401)
        for pattern, serve in self.server.routes().items():
            if match := re.fullmatch(pattern, f"{self.command} {url.path}"):
                return serve(self, *match.groups())
        if self.command == "GET":
            return super().do_GET()
        return self.respond({"message": "Not Found"}, 404)

    do_GET = do_POST = do_PATCH = do_DELETE = dispatch

    def has_login(self):
        _, _, token = self.headers.get("Authorization", "").partition(" ")
        return token in (PASSWORD, base64.b64encode(f"{USER}:{PASSWORD}".encode()).decode())

    def respond(self, content, status=200):
        """[content] is bytes, or a value for JSON."""
        self.send_response(status)
        if not isinstance(content, bytes):
            content = json.dumps(content).encode()
            self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(content)))
        # gh looks for a release in two ways at once, and abandons the slower request.
        with contextlib.suppress(OSError):
            self.end_headers()
            self.wfile.write(content)

    def log_message(self, *_):
        pass


class Service(http.server.ThreadingHTTPServer):
    """A subclass has routes(), which maps patterns of "METHOD /path" to its methods."""

    def __init__(self, address, directory, tls=None):
        super().__init__(address, Handler)
        self.directory = directory
        self.uploads = []  # names, in the order of their completion
        self.failing_upload = None  # an upload fails if its name contains this
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def should_fail(self, name):
        return self.failing_upload is not None and self.failing_upload in name


class GitHub(Service):
    """Has at most one release."""

    RELEASES = "/api/v3/repos/owner/roster/releases"
    release = None  # as the REST API returns it

    def routes(self):
        return {
            "POST /api/graphql": self.find_draft,
            f"GET {self.RELEASES}/tags/.*": self.find_published,
            f"GET {self.RELEASES}/1": lambda request: request.respond(self.release),
            f"POST {self.RELEASES}": self.create,
            f"PATCH {self.RELEASES}/1": self.edit,
            "POST /api/assets": self.upload,
            "GET /api/assets/(.*)": self.download,
            "DELETE /api/assets/(.*)": self.delete,
            "GET /owner/roster(?:/rpc.*)?": self.locate_go_module,
        }

    def downloads(self):
        return self.directory / "owner/roster/releases/download" / self.release["tag_name"]

    def find_draft(self, request):
        found = None
        if self.release:
            found = {"databaseId": 1, "isDraft": self.release["draft"]}
        request.respond({"data": {"repository": {"release": found}}})

    def find_published(self, request):
        if self.release and not self.release["draft"]:
            request.respond(self.release)
        else:
            request.respond({"message": "Not Found"}, 404)

    def create(self, request):
        assert self.release is None, "GitHub would now have two drafts"
        self.release = json.loads(request.body)
        self.release.update(id=1, assets=[], upload_url=f"https://{HOST}/api/assets")
        self.downloads().mkdir(parents=True)
        request.respond(self.release, 201)

    def edit(self, request):
        self.release.update(json.loads(request.body))
        request.respond(self.release)

    def upload(self, request):
        name = request.query["name"]
        if any(asset["name"] == name for asset in self.release["assets"]):
            return request.respond({"message": "already_exists"}, 422)
        # As on GitHub, a failed upload leaves an asset in this state.
        asset = {"name": name, "state": "starter", "url": f"https://{HOST}/api/assets/{name}"}
        self.release["assets"].append(asset)
        if self.should_fail(name):
            return request.respond({"message": "Bad Gateway"}, 502)
        (self.downloads() / name).write_bytes(request.body)
        asset["state"] = "uploaded"
        self.uploads.append(name)
        return request.respond(asset, 201)

    def download(self, request, name):
        request.respond((self.downloads() / name).read_bytes())

    def delete(self, request, name):
        self.release["assets"] = [each for each in self.release["assets"] if each["name"] != name]
        request.respond(b"", 204)

    def locate_go_module(self, request):
        content = f"{HOST}/owner/roster git {REPOSITORY}.git"
        request.respond(f'<meta name="go-import" content="{content}">'.encode())


class Central(Service):
    """The Central Portal's API. Its directory is a Maven repository."""

    def routes(self):
        return {
            r"\w+ /api/v1/publisher/published": self.is_published,
            r"POST /api/v1/publisher/upload": self.upload,
            r"POST /api/v1/publisher/status": self.status,
        }

    def is_published(self, request):
        group = request.query["namespace"].replace(".", "/")
        component = self.directory / group / request.query["name"] / request.query["version"]
        request.respond({"published": component.exists()})

    def upload(self, request):
        header = f"Content-Type: {request.headers['Content-Type']}\r\n\r\n".encode()
        [part] = email.message_from_bytes(header + request.body).get_payload()
        bundle = zipfile.ZipFile(io.BytesIO(part.get_payload(decode=True)))
        [pom] = [name for name in bundle.namelist() if name.endswith(".pom")]
        if self.should_fail(pom) or pom in self.uploads:
            return request.respond(b"rejected", 400)
        assert request.query["publishingType"] == "AUTOMATIC"
        bundle.extractall(self.directory)
        self.uploads.append(pom)
        return request.respond(b"deployment", 201)

    def status(self, request):
        request.respond({"deploymentId": "deployment", "deploymentState": "PUBLISHED", "purls": []})
