"""Tests deploy/docker with the commands of docs/operations/install.md.

Docker Engine builds the Dockerfile on a Debian 12 from debootstrap, and runs the Compose file.
No registry is contacted. The engine is not installed, and has namespaces of its own, so the
machine's firewall and its own Docker are not touched.

Needs root and micromamba.
"""

import json
import os
import pathlib
import re

import pytest
from confluent_kafka.admin import AdminClient

from tests.integration.deploy.commands import (
    ROOT,
    attempt,
    conda,
    listing,
    log_progress,
    outbound_network,
    run,
    run_isolated,
    spawn,
    unpack,
    wait,
    wait_for,
)

pytestmark = [pytest.mark.slow, pytest.mark.root]

PAGE = (ROOT / "docs/operations/install.md").read_text()
FOLDER = ROOT / "deploy/docker"
KAFKA_PORTS = {1: 9092, 2: 9192, 3: 9292}
ADMIN, WORKERS = 2, 3  # offsets from a node's Kafka port
SHARDS = 4
BASE = re.search(r"^ARG BASE=(.*)", (FOLDER / "Dockerfile").read_text(), re.M)[1]
CGROUP = "roster-containers"
RESOLVER = "10.0.2.3"  # slirp4netns forwards it to the host's
CURL = "curl -fsS --noproxy '*' --max-time 30"


def addresses(offset=0):
    return ",".join(f"127.0.0.1:{port + offset}" for port in KAFKA_PORTS.values())


CTL = f"rosterctl -b {addresses(ADMIN)} --timeout 120s -o json"


def docker(commands, directory=FOLDER):
    return run(f"cd {directory}\n{commands}")


def prepare(_):
    run(f"{ROOT}/deploy/need curl libdevmapper1.02.1 slirp4netns")
    engine = unpack("docker.io", "containerd", "runc")
    # Compose 5 rejects the Buildx of conda-forge, which reports its version as 0.0.0.
    plugins = conda("docker-compose=2.40.1", "docker-buildx=0.34.1")
    run(f"""mkdir -p client/cli-plugins
        ln -s {plugins}/bin/docker-compose {plugins}/bin/docker-buildx client/cli-plugins
        mkdir base; {ROOT}/tests/integration/install/image 12 bookworm $PWD/base""")
    # dockerd would load br_netfilter, which subjects the host's bridges to the host's firewall.
    # The kernel loads the modules that are needed by itself.
    run("mkdir bin; ln -s /bin/true bin/modprobe")
    here = pathlib.Path.cwd()
    os.environ.update(
        PATH=f"{here}/bin:{engine}/usr/bin:{engine}/usr/sbin:{os.environ['PATH']}",
        DOCKER_BUILDKIT="1",
        DOCKER_CONFIG=f"{here}/client",
        DOCKER_HOST="unix:///run/docker.sock",  # run_isolated() mounts an empty /run
    )


def start_engine():
    """Starts containerd and dockerd, which keep their state in the current directory."""
    here = pathlib.Path.cwd()
    # AppArmor has no namespace here: dockerd would load its profile for the whole machine.
    if os.path.exists("/sys/kernel/security/apparmor"):
        run("mount -t tmpfs tmpfs /sys/kernel/security")
    (here / "containerd.toml").write_text(f"""
        version = 2
        root = "{here}/containerd"
        disabled_plugins = ["io.containerd.grpc.v1.cri", "io.containerd.internal.v1.opt"]
        """)
    settings = {
        "cgroup-parent": f"/{CGROUP}",
        "containerd": "/run/containerd/containerd.sock",
        "data-root": f"{here}/docker",
        "deprecated-key-path": f"{here}/key.json",  # otherwise in /etc/docker
        "dns": [RESOLVER],
    }
    (here / "daemon.json").write_text(json.dumps(settings))
    wait_for(f"ip route get {RESOLVER}")
    spawn("containerd --config containerd.toml", "containerd.log")
    wait_for("ctr version")
    spawn("dockerd --config-file daemon.json", "dockerd.log")
    wait_for("docker version")


def build_images():
    run(f"tar -C base -cf base.tar .; docker import base.tar {BASE}")
    docker("docker compose config --quiet")
    docker(listing(PAGE, "docker build"), ROOT)
    run(
        r"""mkdir own; printf '#!/bin/sh\n%s\n' "$(cat)" >own/run-bot; chmod +x own/run-bot""",
        "n=$ROSTER_OFFSET; while sleep 1; do n=$((n + 1)); echo $ROSTER_CONTROL offset $n; done",
    )
    run("cat >own/Dockerfile", f"FROM {BASE}\nCOPY run-bot /app/\n" + listing(PAGE, "COPY --from"))
    docker("docker build -t localhost/own .", "own")
    log_progress("the images are built")


def owners():
    """The names of the members that own shards. Empty unless the group is stable."""
    group = json.loads(attempt(f"{CTL} group describe crew").stdout or "{}")
    members = group["members"] if group.get("state") == "Stable" else []
    return {member["name"] for member in members if member["assignment"]}


def offsets():
    rows = (line.split(",") for line in run(f"{CTL} group export --csv crew").split())
    return {shard: int(offset) for _, shard, offset in rows}


def expect_work(*names):
    """Waits until exactly these workers own the shards, and every offset advances."""
    wait(f"the owners are {names}", lambda: owners() == set(names))
    before = offsets()
    wait(
        "all offsets advance",
        lambda: SHARDS == sum(offset > before.get(shard, 0) for shard, offset in offsets().items()),
    )


def check_host_ports():
    def brokers(client):
        return {i: (at.host, at.port) for i, at in client.list_topics(timeout=120).brokers.items()}

    for port in KAFKA_PORTS.values():
        assert "<title>Roster" in run(f"{CURL} localhost:{port + ADMIN}/")
        wait_for(f"{CURL} localhost:{port + ADMIN}/v1/groups/crew | grep worker-")
        wait_for(f"{CURL} localhost:{port + WORKERS}/v1/groups/crew/owners | grep worker-")
        client = AdminClient({"bootstrap.servers": f"127.0.0.1:{port}"})
        wait(
            "the nodes advertise the host's ports",
            lambda: (
                brokers(client)
                == {i: ("127.0.0.1", published) for i, published in KAFKA_PORTS.items()}
            ),
        )
    log_progress("the host reaches the web UI and all APIs of each node")


def survive_failures():
    docker(listing(PAGE, "docker compose stop"))
    assert docker("docker compose ps -a --format '{{.ExitCode}}' worker-1") == "0"
    expect_work("worker-2")
    docker("docker compose up --wait")
    expect_work("worker-1", "worker-2")
    wait_for(f"{CTL} cluster health")
    leader = json.loads(run(f"{CTL} cluster status"))["leader_id"]
    docker(f"docker compose kill roster-{leader}")
    expect_work("worker-1", "worker-2")
    log_progress("work continues without a worker, without node 3, and without the leader")


def save_logs():
    docker(f"docker compose logs >>{os.getcwd()}/compose.log")


def keep_data():
    save_logs()
    before = offsets()
    docker("docker compose down; docker compose up --wait roster-1 roster-2 roster-3")
    after = offsets()
    assert all(after[shard] >= offset for shard, offset in before.items()), (before, after)
    log_progress("new containers have the old offsets")


def run_own_worker():
    run(
        "docker run -d --name own --network roster_default"
        " -e ROSTER_WORKERS=roster-1,roster-2,roster-3 localhost/own"
    )
    wait("a worker without a name owns the shards", lambda: list(map(bool, owners())) == [False])
    expect_work(*owners())
    run("docker rm --force own")
    log_progress("a worker runs in an image of its own")


def check_defaults():
    run("docker run -d --name plain localhost/roster")
    wait_for("docker exec plain rosterctl topic list")
    addresses = re.findall(r" listening .* host=(\S+)", run("docker logs plain 2>&1"))
    assert set(addresses) == {"127.0.0.1"}, addresses
    (mount,) = json.loads(run("docker inspect --format '{{json .Mounts}}' plain"))
    assert (mount["Type"], mount["Destination"]) == ("volume", "/var/lib/roster")
    run("docker rm --force --volumes plain")
    log_progress("without settings, a node listens on 127.0.0.1 and keeps its data in a volume")


def check_cas_of_tools():
    bundle = "/etc/ssl/certs/ca-certificates.crt"
    changes = {"rm -r /etc/ssl": "CERTIFICATE", f"echo private-ca >>{bundle}": "private-ca"}
    for change, expected in changes.items():
        # Only this stage gets another base, so that nothing is compiled again.
        run(f"""sed '/ AS tools$/a RUN {change}' {FOLDER}/Dockerfile >tools.Dockerfile
            docker build -f tools.Dockerfile --target tools -t localhost/tools {ROOT}
            docker run --rm --entrypoint grep localhost/tools -q {expected} {bundle}""")
    log_progress("the image of the tools has its base's CAs, or else the public ones")


def play():
    start_engine()
    build_images()
    check_defaults()
    check_cas_of_tools()
    try:
        docker(listing(PAGE, "cd deploy/docker"), ROOT)
        expect_work("worker-1", "worker-2")
        log_progress("three nodes run, and two workers share the shards")
        check_host_ports()
        survive_failures()
        keep_data()
        run_own_worker()
    finally:
        save_logs()
    docker("docker compose down --volumes")
    assert run("docker ps -aq; docker volume ls -q") == ""


def firewall_rules():
    return run("iptables --list-rules; iptables --table nat --list-rules")


def test_containers():
    run(f"{ROOT}/deploy/need iptables")
    before = firewall_rules()
    run_isolated(prepare, play, [CGROUP], outbound_network)
    assert firewall_rules() == before
