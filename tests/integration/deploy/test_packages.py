"""Tests the .deb packages and the tarball as docs/operations/install.md describes them.

Three machines with a bare Debian 12 and a real systemd install the packages, form a cluster,
reload, crash, upgrade, reboot and purge, with members at work. The tarball runs under the systemd
of another release, and in a root whose only C library is glibc 2.28 of Enterprise Linux 8.

Needs root and micromamba.
"""

import os
import re

import pytest

from tests.integration.deploy import machine
from tests.integration.deploy.commands import (
    ROOT,
    conda,
    listing,
    log_progress,
    rejected,
    run,
    run_isolated,
    spawn,
    wait,
    wait_for,
)
from tests.integration.deploy.members import Members

pytestmark = [pytest.mark.slow, pytest.mark.root]

OTHER = 11, "bullseye"
EL8_GLIBC = f"sysroot_linux-{os.uname().machine.removeprefix('x86_')}=2.28"
FILE = "/etc/roster/roster.properties"
AS_0_1_0 = f"chgrp root {FILE}; chmod 644 {FILE}"  # as that release has installed it
INSTALL = "apt-get install -y /mnt/{0}/roster-server_*.deb /mnt/{0}/roster-tools_*.deb"
UNPACK = "cd /tmp; tar -xzf /mnt/new/roster-*.tar.gz; roster-*/install"
PAGE = (ROOT / "docs/operations/install.md").read_text()
BACKUPS = "backup.dir=/var/backups/roster\nbackup.interval.ms=60000\n"
CTL = "rosterctl -b roster-1 --ca-file ca.pem --user admin --password-file password"
FILES = "peer.secret", "users", "ca.pem", "password"


def make_secrets():
    """Returns the settings with which librdkafka logs in. rosterctl gets the environment."""
    run(
        listing((ROOT / "docs/operations/security.md").read_text(), "umask 077")
        .replace("roster-$i/", "$i/")
        .replace("mkdir roster-$i", "mkdir $i")
    )
    run(listing(PAGE, "(umask 077; head").splitlines()[0])
    run(listing(PAGE, "(umask 077; cut").splitlines()[0])
    os.environ.update(
        ROSTER_CA_FILE=os.path.abspath("ca.pem"),
        ROSTER_USER="admin",
        ROSTER_PASSWORD_FILE=os.path.abspath("password"),
    )
    return {
        "security.protocol": "SASL_SSL",
        "ssl.ca.location": "ca.pem",
        "sasl.mechanisms": "SCRAM-SHA-512",
        "sasl.username": "admin",
        "sasl.password": run("cat password"),
    }


def prepare(build):
    run(f"""{ROOT}/deploy/need lintian busybox-static
        {ROOT}/deploy/package --build {build} --out packages/old --version 0.0.1 deb
        {ROOT}/deploy/package --build {build} --out packages/new deb tarball
        lintian --fail-on error,warning packages/new/*.deb""")
    log_progress("lintian finds no error and no warning")
    machine.make_disk(12, "bookworm")
    run(f"chroot bookworm sh -c '{INSTALL.format('old')} --download-only'")
    machine.make_disk(*OTHER)
    run(f"""mkdir -p el8/{{bin,dev,etc,proc,tmp}}
        cp -a {conda(EL8_GLIBC)}/{os.uname().machine}-*/sysroot/lib64 el8
        cp -R packages el8/mnt
        cp /bin/busybox el8/bin
        chroot el8 /bin/busybox --install -s /bin""")


def assert_private(node):
    assert node.run(f"stat -c '%a %U %G' {FILE}") == "640 root roster"


def install(node):
    node.run(INSTALL.format("old"))
    assert_private(node)
    assert (node.unit("ActiveState"), node.unit("UnitFileState")) == ("inactive", "disabled")
    node.run(f"sed -i '/^#audit.log.file/s/#//' {FILE}")
    node.run("runuser -u roster -- rosterd --check-config")
    settings = listing(PAGE, "node.id=1").replace("node.id=1", f"node.id={node.number}")
    settings += listing(PAGE, "listeners=SASL_SSL")
    node.run(f"cat >{FILE}", settings.replace("//roster-1", f"//{node.name}") + BACKUPS)
    rejected(node.line("systemctl start roster"), "failed")  # the secrets are missing
    assert (node.unit("ExecMainStatus"), node.unit("ActiveState")) == ("78", "failed")
    run(f"cp {' '.join(FILES)} {node.number}/node.pem {node.name}/root")
    node.run("cd /root; " + listing(PAGE, "install -m 640 -g roster peer.secret"))
    node.run("runuser -u roster -- rosterd --check-config")


def waits_for_others(node):
    wait("the status names the missing nodes", lambda: "2, 3" in node.unit("StatusText"))
    assert node.unit("ActiveState") == "activating"


def form(nodes):
    first = nodes[0]
    first.run("systemctl enable --now --no-block roster")
    waits_for_others(first)
    first.power_off()
    first.boot()
    waits_for_others(first)
    log_progress("a node without a majority is not ready, says why, and lets its machine boot")
    for node in nodes[1:]:
        node.run("systemctl enable --now --no-block roster")
    for node in nodes:
        node.run("systemctl start roster")
    for node in nodes:
        wait_for(node.line("cd /root; " + listing(PAGE, "(umask 077; cut")))
        assert "not_secured" not in node.run("journalctl -u roster")


def is_confined(node):
    pid = node.unit("MainPID")
    status = node.run(f"cat /proc/{pid}/status")
    for line in f"Uid:\t{node.run('id -u roster')}\t", "CapBnd:\t" + 16 * "0", "Seccomp:\t2":
        assert line in status, status
    rejected(node.line(f"touch /proc/{pid}/root/var/lib/other"), "Read-only")
    report = node.run(
        "systemd-analyze security --offline=true --threshold=20 /lib/systemd/system/roster.service"
    )
    log_progress("systemd rates the unit's exposure " + re.findall(r": ([0-9.]+ \w+)", report)[-1])


def reload(node):
    pid = node.unit("MainPID")
    rejected(node.line(f"echo group.max.sise=9 >>{FILE}; systemctl reload roster"), "failed")
    node.wait_for_line("did you mean group.max.size")
    node.run(f"sed -i s/sise/size/ {FILE}; echo broker.rack=west >>{FILE}; systemctl reload roster")
    node.wait_for_line("setting_changed key=group.max.size")
    node.wait_for_line("setting_needs_restart key=broker.rack", "-p warning")
    assert node.unit("MainPID") == pid


def comes_back(node, signal):
    pid = node.unit("MainPID")
    node.run(f"kill -{signal} {pid}")
    wait("systemd restarts the node", lambda: node.unit("MainPID") not in ("0", pid))
    wait_for(node.line("systemctl is-active roster"))


def upgrade(node):
    pid, settings = node.unit("MainPID"), node.run(f"cat {FILE}")
    node.run(f"{AS_0_1_0}; {INSTALL.format('new')}")
    assert_private(node)
    assert node.unit("ActiveState") == "active" and node.unit("MainPID") != pid
    assert node.run(f"cat {FILE}") == settings
    node.wait_for_line("INFO stopped")
    assert "raftlog_rejoining" not in node.run("journalctl -u roster"), "its data was gone"


def remove_and_purge(node):
    pid = node.unit("MainPID")
    node.run(f"echo wrong=1 >>{FILE}; {INSTALL.format('new')} --reinstall; sed -i /wrong/d {FILE}")
    assert node.unit("MainPID") == pid, "an upgrade has stopped a node that cannot start again"
    node.run("systemctl stop roster; " + INSTALL.format("new") + " --reinstall")
    assert node.unit("ActiveState") == "inactive", "an upgrade has started a stopped node"
    node.run(f"systemctl start roster; apt-get remove -y roster-server; test -e {FILE}")
    assert node.unit("ActiveState") == "inactive"
    node.run(f"cd /root; {CTL} shard list jobs")
    assert "/var/lib/roster is kept" in node.run("apt-get purge -y roster-server roster-tools")
    left = node.run("test -d /var/lib/roster/raft; find /etc /usr -path '*roster*' ! -type d")
    assert sorted(left.split()) == [
        f"/etc/roster/{name}" for name in ("node.pem", "peer.secret", "users")
    ], left


def tarball_under_systemd():
    node = machine.Machine(4, OTHER[1])
    node.run(f"{UNPACK}; systemctl enable --now roster; rosterctl topic create kept")
    assert_private(node)
    node.run(f"mkdir /opt/roster/mine; {AS_0_1_0}")
    node.run(f"echo '# mine' >>{FILE}; {UNPACK}; systemctl restart roster; grep mine {FILE}")
    node.run("systemctl reload roster; rosterctl shard list kept; test -d /opt/roster/mine")
    assert_private(node)
    node.run(f"chown roster {FILE}; chmod 400 {FILE}; {UNPACK}")
    assert node.run(f"stat -c '%a %U' {FILE}") == "400 roster"
    log_progress(f"the tarball is installed and upgraded on Debian {OTHER[0]}")


def tarball_on_old_glibc():
    inside = "env -i PATH=/bin:/usr/local/bin /usr/sbin/chroot el8"
    run("mount -t proc proc el8/proc; mount --rbind /dev el8/dev; cp hosts el8/etc")
    assert "version 2.28" in run(f"{inside} /lib64/libc.so.6")
    run(f"{inside} sh -ec '{UNPACK}'")
    assert run(f"stat -c %a el8{FILE}") == "640"
    spawn(f"{inside} rosterd --data.dir=/tmp/data", "el8.log")
    run(f"{inside} rosterctl --timeout 120s topic create jobs")
    spawn(
        f"{inside} rosterctl work -b localhost --group g --topic jobs -- "
        "sh -c 'echo $ROSTER_CONTROL offset 7'",
        "el8.log",
    )
    wait_for(f"{inside} rosterctl group export --csv g | grep jobs,0,7")
    log_progress("the tarball runs a node and a worker beside glibc 2.28")


def play():
    machine.make_network()
    nodes = [machine.Machine(number, "bookworm") for number in (1, 2, 3)]
    login = make_secrets()
    for node in nodes:
        install(node)
    form(nodes)
    members = Members([node.name for node in nodes], login)
    is_confined(nodes[0])
    reload(nodes[0])
    members.check("a wrong and a right reload")
    comes_back(nodes[1], "KILL")
    comes_back(nodes[1], "STOP")
    assert [node.unit("NRestarts") for node in nodes] == ["0", "2", "0"]
    members.check("systemd restarts a killed and a frozen node")
    for node in nodes:
        upgrade(node)
    members.check("an upgrade, machine by machine")
    nodes[1].power_off()
    nodes[1].boot()
    wait_for(nodes[1].line("systemctl is-active roster"))
    remove_and_purge(nodes[2])
    members.check("one machine reboots, another one purges")
    members.stop()
    nodes[0].wait_for_line("backup_written")
    tarball_under_systemd()
    tarball_on_old_glibc()


def test_packages():
    run_isolated(prepare, play, [machine.CGROUP])
