"""Credentials. Files are read for each request or connection, so they can be rotated in place.

While a file or the token provider fails or gives nothing, the last good value is used.
"""

import base64
import errno
import os
import re
import ssl
import time
from collections.abc import Callable
from concurrent import futures
from pathlib import Path

from . import _forks
from ._log_queue import queued_log
from ._runtime import spawn

File = str | os.PathLike[str] | None
# An argument overrides the environment for its whole group, so that identities are never mixed.
GROUPS = (
    ("ca_file",),
    ("cert_file", "key_file"),
    ("token_file", "user"),
    ("password", "password_file"),
)
PROVIDER_TIMEOUT_S = 10  # A token provider that has not returned by then is called again.


class CredentialsError(Exception):
    """The credentials cannot be loaded."""


class ProviderCall:
    """One call of the token provider."""

    def __init__(self) -> None:
        self.started_at = time.monotonic()
        self.outcome: futures.Future[str] = futures.Future()

    def age_s(self) -> float:
        return time.monotonic() - self.started_at

    def is_pending(self) -> bool:
        return not self.outcome.done() and self.age_s() <= PROVIDER_TIMEOUT_S


class Credentials:
    """`settings` has the resolved values, and the last good token or password. The watchdog gets
    a copy."""

    def __init__(self, settings: dict[str, str], provider: Callable[[], str] | None = None) -> None:
        self.settings = settings
        self.provider = provider
        self.latest_call: ProviderCall | None = None
        self.last_context: ssl.SSLContext | None = None
        self.failing: set[str] = set()  # what has failed and was warned of, such as "token"
        _forks.reset_in_forks(self, Credentials.forget_call)

    def forget_call(self) -> None:
        """A fork lacks the thread that would end it."""
        self.latest_call = None

    @classmethod
    def resolve(cls, token: str | Callable[[], str] | None, **arguments: File) -> Credentials:
        """Completes the arguments from the environment."""
        settings = {"token": token} if token and isinstance(token, str) else {}
        for group in GROUPS:
            is_given = any(arguments[name] for name in group)
            for name in group:
                value = arguments[name] if is_given else os.environ.get("ROSTER_" + name.upper())
                if value:
                    settings[name] = os.fspath(value)
        return cls(settings, token if callable(token) else None)

    def imply_tls(self) -> bool:
        names = {"ca_file", "cert_file", "token", "token_file", "user"}
        return bool(self.provider or names & self.settings.keys())

    def refresh_token(self, wait_s: float) -> None:
        """Calls the provider, unless a call is running. Waits until that call is `wait_s` old."""
        if not self.provider:
            return
        call = self.latest_call
        if call is None or not call.is_pending():
            call = self.start_call(self.provider)

        # Without a previous token, the request has to wait for this one.
        limit_s = wait_s if "token" in self.settings else PROVIDER_TIMEOUT_S
        futures.wait([call.outcome], limit_s - call.age_s())
        if call.outcome.done():
            self.or_last_good("token", call.outcome.result, self.settings.get("token"))
        elif "token" not in self.settings:
            raise TimeoutError(f"the token provider timed out after {PROVIDER_TIMEOUT_S} s")

    def start_call(self, provider: Callable[[], str]) -> ProviderCall:
        call = ProviderCall()

        def run() -> None:
            try:
                token = checked_token(provider())
                self.remember("token", token)
                call.outcome.set_result(token)
            except CredentialsError as error:
                call.outcome.set_exception(error)
            except BaseException as error:
                call.outcome.set_exception(CredentialsError(f"the token provider raised {error!r}"))

        self.latest_call = call
        try:
            spawn("token", run)
        except RuntimeError as error:  # The process is at its limit of threads.
            call.outcome.set_exception(OSError(f"cannot call the token provider: {error}"))
        return call

    def remember(self, name: str, value: str) -> None:
        if self.settings.get(name) != value:
            # A new dictionary, so that the watchdog's copy is seen to differ.
            self.settings = {**self.settings, name: value}

    def or_last_good[T](self, what: str, load: Callable[[], T], last_good: T | None) -> T:
        """Returns what `load` returns. If that fails, it warns once and returns `last_good`, or
        raises the error if there is none."""
        try:
            value = load()
        except (CredentialsError, OSError) as error:
            if last_good is None:
                raise
            if what not in self.failing:
                self.failing.add(what)
                queued_log.warning("using the last good %s: %s", what, error)
            return last_good
        self.failing.discard(what)
        return value

    def read_secret(self, what: str, load: Callable[[], str]) -> str:
        value = self.or_last_good(what, load, self.settings.get(f"last_{what}"))
        self.remember(f"last_{what}", value)
        return value

    def read_token(self) -> str:
        return checked_token(self.first_line("token_file"))

    def read_password(self) -> str:
        password = self.first_line("password_file") or self.settings.get("password")
        if not password:
            raise CredentialsError(f"{self.settings['password_file']} is empty")
        return password

    def headers(self) -> dict[str, str]:
        if "token" in self.settings:
            return {"Authorization": "Bearer " + checked_token(self.settings["token"])}
        if "token_file" in self.settings:
            return {"Authorization": "Bearer " + self.read_secret("token", self.read_token)}
        if user := self.settings.get("user"):
            password = self.settings.get("password", "")
            if "password_file" in self.settings:
                password = self.read_secret("password", self.read_password)
            pair = f"{user}:{password}"
            return {"Authorization": "Basic " + base64.b64encode(pair.encode()).decode()}
        return {}

    def tls_context(self) -> ssl.SSLContext:
        context = self.or_last_good("TLS files", self.load_tls_context, self.last_context)
        self.last_context = context
        return context

    def load_tls_context(self) -> ssl.SSLContext:
        names = "ca_file", "cert_file", "key_file"
        for name in names:
            self.first_line(name)  # The errors of ssl do not name the file.
        ca, cert, key = map(self.settings.get, names)
        try:
            context = ssl.create_default_context(cafile=ca)
            # The other workers accept a CA from a plain `openssl req -x509`, without key usage.
            context.verify_flags &= ~ssl.VERIFY_X509_STRICT
            if cert:
                context.load_cert_chain(cert, key, password="")  # Never prompt.
        except ssl.SSLError as error:
            files = ", ".join(filter(None, (ca, cert, key)))
            raise CredentialsError(f"{files} must be unencrypted PEM: {error}") from error
        return context

    def first_line(self, name: str) -> str:
        if name not in self.settings:
            return ""
        try:
            return Path(self.settings[name]).read_text("utf-8-sig", "replace").partition("\n")[0]
        except OSError as error:
            if error.errno in (errno.EMFILE, errno.ENFILE):
                raise  # The credentials may be fine, so the request is retried.
            raise CredentialsError(str(error)) from error


def checked_token(text: str) -> str:
    token = text.strip()
    if not re.fullmatch(r"[ -~]+", token):  # The error of http.client would quote it.
        raise CredentialsError("the token is empty, or is not printable ASCII")
    return token
