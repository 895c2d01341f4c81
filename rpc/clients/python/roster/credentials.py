"""What a secured cluster asks for. It stands in the environment, which the keeper inherits.

Files are read for each request or connection, so they can be renewed while the worker runs.
"""

import base64
import os
import ssl
from pathlib import Path


def setting(name):
    return os.environ.get("ROSTER_" + name) or None


def url_of(node):
    """Credentials are sent in the clear only to a node that is written with http://."""
    is_secured = any(map(setting, ("CA_FILE", "CERT_FILE", "USER", "TOKEN_FILE")))
    return node if "://" in node else f"{'https' if is_secured else 'http'}://{node}"


def tls():
    context = ssl.create_default_context(cafile=setting("CA_FILE"))
    if setting("CERT_FILE"):
        context.load_cert_chain(setting("CERT_FILE"), setting("KEY_FILE"))
    return context


def secret(name):
    return setting(name) and Path(setting(name)).read_text("utf-8").partition("\n")[0]


def headers():
    if setting("TOKEN_FILE"):
        return {"Authorization": "Bearer " + secret("TOKEN_FILE")}
    if setting("USER"):
        login = f"{setting('USER')}:{secret('PASSWORD_FILE') or setting('PASSWORD') or ''}"
        return {"Authorization": "Basic " + base64.b64encode(login.encode()).decode()}
    return {}
