"""Machines that boot a bare Debian with its own systemd, on one bridge. /mnt has the packages."""

import pathlib
import shlex

from tests.integration.deploy.commands import ROOT, run, spawn, wait, wait_for

CGROUP = "roster-machines"
HOSTS = "127.0.0.1 localhost\n" + "".join(f"10.89.0.{n} roster-{n}\n" for n in range(1, 5))


def make_disk(release, suite):
    run(f"""{ROOT}/deploy/need systemd-container
        mkdir {suite}
        {ROOT}/tests/integration/install/image {release} {suite} $PWD/{suite}
        chroot {suite} apt-get update
        unshare --pid --fork --mount-proc --root={suite} \
            apt-get install -y --no-install-recommends systemd
        cp -R packages/. {suite}/mnt""")


def make_network():
    pathlib.Path("hosts").write_text(HOSTS)
    run("""mount --bind hosts /etc/hosts
        [ ! -d /sys/fs/cgroup/unified ] || mount --bind /sys/fs/cgroup/unified /sys/fs/cgroup
        ip link add lan up type bridge
        ip address add 10.89.0.254/24 dev lan""")


class Machine:
    def __init__(self, number, suite):
        self.number, self.name = number, f"roster-{number}"
        name = self.name
        run(f"""cp -a {suite} {name}
            cp hosts {name}/etc/hosts
            echo {name} >{name}/etc/hostname
            ip netns add {name}
            ip link add {name} up master lan type veth peer name eth0 netns {name}
            ip -n {name} address add 10.89.0.{number}/24 dev eth0
            ip -n {name} link set lo up
            ip -n {name} link set eth0 up""")
        self.boot()

    def boot(self):
        cgroup = run(f"mkdir -p /sys/fs/cgroup/{CGROUP}; mktemp -d -p /sys/fs/cgroup/{CGROUP}")
        files = run("ulimit -Hn")  # root may not be allowed to raise it
        self.process = spawn(
            f"sh -c 'echo $$ >{cgroup}/cgroup.procs; exec systemd-nspawn --boot -D {self.name} "
            f"--register=no --keep-unit --link-journal=no --rlimit=NOFILE={files} "
            f"--network-namespace-path=/run/netns/{self.name}'",
            f"{self.name}.log",
        )
        first = pathlib.Path(cgroup) / "payload/init.scope/cgroup.procs"

        def systemd():
            assert self.process.poll() is None, run(f"cat {self.name}.log")
            return first.exists() and first.read_text().split()

        self.pid = min(wait("systemd runs", systemd), key=int)
        wait_for(self.line("systemctl is-active multi-user.target"))

    def power_off(self):
        self.process.terminate()
        self.process.wait()

    def line(self, command):
        """A line of the shell that runs [command] on this machine."""
        return (
            f"nsenter --all --target {self.pid} env -i DEBIAN_FRONTEND=noninteractive "
            f"PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin sh -ec {shlex.quote(command)}"
        )

    def run(self, command, stdin=""):
        return run(self.line(command), stdin)

    def unit(self, name):
        """A property of roster.service."""
        return self.run(f"systemctl show --value -p {name} roster")

    def wait_for_line(self, text, options=""):
        wait_for(self.line(f"journalctl -u roster {options} | grep -F {shlex.quote(text)}"))
