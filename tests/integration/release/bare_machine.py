"""A bare Debian 12 that can reach the stand-ins, without a C compiler or the source of Roster."""

import shlex

from tests.harness.programs import ROOT
from tests.integration.deploy.commands import run
from tests.integration.release.stand_ins import HOSTS_LINE

PATH = "/usr/local/go/bin:/usr/local/bin:/usr/sbin:/usr/bin"


class BareMachine:
    def __init__(self, root, stand_ins):
        self.root = root
        self.home = root / "root"
        run(f"""
            {ROOT}/tests/integration/install/image 12 bookworm {root}
            echo {HOSTS_LINE} >>{root}/etc/hosts
            cp {stand_ins.authority.cert} {root}/usr/local/share/ca-certificates/rehearsal.crt
            cp {stand_ins.public_key} {self.home}/public-key.gpg
        """)
        self.run("update-ca-certificates; apt-get update")
        self.install("curl")

    def install(self, packages):
        self.run(f"apt-get install --yes --no-install-recommends {packages}")
        assert self.run("command -v cc gcc clang || true") == ""

    def run(self, script, is_offline=False):
        """Runs a script in root's home, and returns its output. Its processes end with it. Offline,
        it has a loopback of its own, on which the default ports are free."""
        namespaces = "--mount --pid --fork --kill-child"
        setup = f"mount -t proc proc {self.root}/proc; mount --rbind /dev {self.root}/dev"
        if is_offline:
            namespaces += " --net"
            setup += "; ip link set lo up"
        variables = f"HOME=/root PATH={PATH} DEBIAN_FRONTEND=noninteractive"
        shell = (
            f"chroot {self.root} env -i --chdir=/root {variables} bash -ec {shlex.quote(script)}"
        )
        return run(f"unshare {namespaces} bash -ec {shlex.quote(f'{setup}; {shell}')}")
