"""What differs between the machines that run the tests. A test that needs more than every Linux
has asks here, and is skipped with the reason."""

import contextlib
import os
import resource
import socket
import subprocess

NO_IPV6 = "this machine has no IPv6 loopback address"
NO_NAMESPACES = "this machine does not let this user create namespaces"


def has_ipv6():
    """Many containers have none."""
    try:
        with socket.create_server(("::1", 0), family=socket.AF_INET6):
            return True
    except OSError:
        return False


def allows(prefix):
    """Whether a command can run under [prefix], such as unshare with its options. Unprivileged
    containers forbid namespaces, and Ubuntu forbids them to ordinary users."""
    return subprocess.run([*prefix, "true"], capture_output=True, check=False).returncode == 0


def free_ports(count):
    """Different ports of 127.0.0.1 on which nothing listens at present."""
    with contextlib.ExitStack() as stack:
        listeners = [
            stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(count)
        ]
        return [listener.getsockname()[1] for listener in listeners]


def raise_open_files():
    """Raises the limit on open files, often 1,024, to the hard limit."""
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))


def bypass_proxy():
    """Keeps requests to local nodes away from the user's HTTP proxy. Downloads still use it."""
    excepted = os.environ.get("no_proxy") or os.environ.get("NO_PROXY")
    if excepted != "*":  # it is a wildcard only while it stands alone
        os.environ["no_proxy"] = ",".join(filter(None, [excepted, "localhost", "127.0.0.1"]))
