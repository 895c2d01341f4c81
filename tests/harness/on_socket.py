"""on_socket.py COMMAND...: runs it with ROSTER_SOCKET as its standard input and output.

So a shell script can play the command of `rosterctl work --all-shards`.
"""

import os
import socket
import sys

if __name__ == "__main__":
    connection = socket.socket(socket.AF_UNIX)
    connection.connect(os.environ["ROSTER_SOCKET"])
    os.dup2(connection.fileno(), sys.stdin.fileno())
    os.dup2(connection.fileno(), sys.stdout.fileno())
    os.execvp(sys.argv[1], sys.argv[1:])
