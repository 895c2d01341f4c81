"""The browser's prompt for a password, which WebDriver cannot reach."""

import contextlib
import itertools
import json
import threading

import websocket

CLOSED = websocket.WebSocketException, OSError, json.JSONDecodeError


class Prompt:
    """Answers each prompt with the first of [answers], a user and a password, or else cancels."""

    def __init__(self, tab):
        address = tab.driver.capabilities["goog:chromeOptions"]["debuggerAddress"]
        self.socket = websocket.create_connection(
            f"ws://{address}/devtools/page/{tab.driver.current_window_handle}",
            suppress_origin=True,
            http_no_proxy=["*"],
        )
        self.answers = []
        self.ids = itertools.count()

    def __enter__(self):
        self.call("enable", handleAuthRequests=True, patterns=[{"resourceType": "Document"}])
        self.socket.recv()
        threading.Thread(target=self.serve, daemon=True).start()
        return self

    def __exit__(self, *_):
        self.socket.abort()

    def call(self, method, **params):
        request = {"id": next(self.ids), "method": f"Fetch.{method}", "params": params}
        self.socket.send(json.dumps(request))

    def answer(self):
        if not self.answers:
            return {"response": "CancelAuth"}
        user, password = self.answers.pop(0)
        return {"response": "ProvideCredentials", "username": user, "password": password}

    def serve(self):
        with contextlib.suppress(*CLOSED), contextlib.closing(self.socket):
            while True:
                event = json.loads(self.socket.recv())
                request = event.get("params", {}).get("requestId")
                if event.get("method") == "Fetch.requestPaused":
                    self.call("continueRequest", requestId=request)
                elif event.get("method") == "Fetch.authRequired":
                    answer = self.answer()
                    self.call("continueWithAuth", requestId=request, authChallengeResponse=answer)
