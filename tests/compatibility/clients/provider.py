"""An identity provider for OAUTHBEARER. It gives each client that asks a token for the client's id,
as OAuth's grant of client credentials does. The nodes read its key from a file."""

import base64
import http.server
import json
import threading
import urllib.parse

from tests.harness import tokens


class Provider(http.server.ThreadingHTTPServer):
    def __init__(self, directory, port):
        super().__init__(("127.0.0.1", port), Request)
        self.url = f"http://127.0.0.1:{port}/token"
        self.key = tokens.Key(directory, "provider")
        self.settings = tokens.publish(directory.resolve() / "provider.json", self.key)  # of nodes
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def close(self):
        self.shutdown()
        self.server_close()


class Request(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        client = base64.b64decode(self.headers["Authorization"].split()[1]).decode().split(":")[0]
        body = json.dumps(
            {
                "access_token": self.server.key.token(urllib.parse.unquote(client)),
                "token_type": "Bearer",
            }
        ).encode()
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass
