"""Tests deploy/docker with the commands of docs/operations/containers.md.

Buildah builds the Dockerfile on a Debian 12 from debootstrap, and Docker Compose runs the cluster
on Podman. No registry is contacted, and the machine's own images and containers are not touched.

Needs root and micromamba.
"""

import json
import os
import pathlib
import re
import threading
import time

import pytest

from tests.integration.deploy.commands import (
    ROOT,
    attempt,
    conda,
    listing,
    log_progress,
    run,
    run_isolated,
    spawn,
    wait,
    wait_for,
)

pytestmark = [pytest.mark.slow, pytest.mark.root]

PAGE = (ROOT / "docs/operations/containers.md").read_text()
FOLDER = ROOT / "deploy/docker"
KAFKA_PORTS = {1: 9092, 2: 9192, 3: 9292}
ADMIN, WORKERS = 2, 3  # offsets from a node's Kafka port
SHARDS = 4
CURL = "curl -fsS --noproxy '*' --max-time 30"


def addresses(offset=0):
    return ",".join(f"127.0.0.1:{port + offset}" for port in KAFKA_PORTS.values())


CTL = f"rosterctl -b {addresses(ADMIN)} --timeout 120s -o json"


def configure_engine():
    """Keeps the state of Buildah and Podman in the current directory."""
    here = pathlib.Path.cwd()
    files = run("ulimit -Hn")  # root may not be allowed to raise it
    (here / "storage.conf").write_text(f"""
        [storage]
        driver = "overlay"
        graphroot = "{here}/storage"
        runroot = "{here}/run"
        options.overlay.skip_mount_home = "true"
        """)
    (here / "containers.conf").write_text(f"""
        [containers]
        default_ulimits = ["nofile={files}:{files}", "nproc=4096:4096"]
        log_driver = "k8s-file"
        [network]
        network_backend = "netavark"
        network_config_dir = "{here}/networks"
        [engine]
        cgroup_manager = "cgroupfs"
        events_logger = "file"
        lock_type = "file"
        """)
    (here / "config.json").write_text("{}")
    os.environ.update(
        CONTAINERS_STORAGE_CONF=f"{here}/storage.conf",
        CONTAINERS_CONF=f"{here}/containers.conf",
        DOCKER_CONFIG=str(here),
        DOCKER_HOST="unix:///run/podman.sock",
        DOCKER_BUILDKIT="0",
        BUILDAH_FORMAT="docker",
        BUILDAH_LAYERS="true",
    )


def docker(commands, directory=FOLDER):
    """Runs lines of the shell that are written for Docker."""
    return run(
        f"cd {directory}\n"
        + commands.replace("docker compose", "docker-compose")
        .replace("docker build", "buildah build --network host")
        .replace("docker push", "buildah push")
    )


def prepare(_):
    """Only this build reaches Debian's packages. That of Compose finds its layers in the cache."""
    run(f"{ROOT}/deploy/need buildah podman runc netavark aardvark-dns iptables curl")
    os.environ["PATH"] = f"{conda('docker-compose=2.40.1')}/bin:{os.environ['PATH']}"
    configure_engine()
    docker("docker compose config --quiet")
    base = re.search(r"^ARG BASE=(.*)", (FOLDER / "Dockerfile").read_text(), re.M)[1]
    run(f"""mkdir base; {ROOT}/tests/integration/install/image 12 bookworm $PWD/base
        container=$(buildah from scratch)
        buildah add $container base /
        buildah commit --rm $container {base}""")
    docker(listing(PAGE, "docker build"), ROOT)
    run(
        r"""mkdir own; printf '#!/bin/sh\n%s\n' "$(cat)" >own/run-bot; chmod +x own/run-bot""",
        "n=$ROSTER_OFFSET; while sleep 1; do n=$((n + 1)); echo roster::offset $n; done",
    )
    run("cat >own/Dockerfile", f"FROM {base}\nCOPY run-bot /app/\n" + listing(PAGE, "COPY --from"))
    docker("docker build -t localhost/own .", "own")
    log_progress("the images are built")


def run_health_checks():
    """Podman leaves this to timers of systemd, which does not run here."""
    while True:
        attempt(
            "podman ps -q --filter health=starting --filter health=unhealthy |"
            " xargs -rn1 podman healthcheck run"
        )
        time.sleep(2)


def owners():
    """The names of the members that own shards. Empty unless the group is stable."""
    group = json.loads(attempt(f"{CTL} group describe crew").stdout or "{}")
    members = group["members"] if group.get("state") == "Stable" else []
    return {member["name"] for member in members if member["assignment"]}


def offsets():
    rows = (line.split(",") for line in run(f"{CTL} -o table group export crew").split())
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
    from confluent_kafka.admin import AdminClient  # run_isolated() has installed it by now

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
        "podman run -d --name own --network roster_default"
        " -e ROSTER_WORKERS=roster-1,roster-2,roster-3 localhost/own"
    )
    wait("a worker without a name owns the shards", lambda: list(map(bool, owners())) == [False])
    expect_work(*owners())
    run("podman rm --force own")
    log_progress("a worker runs in an image of its own")


def play():
    spawn(f"podman system service --time 0 {os.environ['DOCKER_HOST']}", "podman.log")
    wait_for("docker-compose ls")
    threading.Thread(target=run_health_checks, daemon=True).start()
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
    assert run("podman ps -aq; podman volume ls -q") == ""


def test_containers():
    run_isolated(prepare, play, ["libpod_parent"])
