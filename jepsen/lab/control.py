"""Sends commands to the lab's programs: a line to a Unix socket, and a response until its end
(control.h).
"""

import socket

MAX_WAIT_S = 20


class Rejected(Exception):
    """The program has not understood the command, or could not carry it out."""


def ask(path, line):
    """The response's text."""
    with socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(MAX_WAIT_S)
        connection.connect(str(path))
        connection.sendall(line.encode() + b"\n")
        parts = []
        while part := connection.recv(65536):
            parts.append(part)
    response = b"".join(parts).decode()
    if not response or response.startswith("error"):
        raise Rejected(f"{line}: {response.strip() or 'no response'}")
    return response


def numbers(line):
    """{key: number} for the words key=number of a response."""
    pairs = (word.split("=", 1) for word in line.split() if "=" in word)
    return {key: int(value) for key, value in pairs}
