"""Tests the image and the chart on a real Kubernetes, as operations/kubernetes.md describes them.

Members work while pods are deleted, evicted and upgraded, while the cluster grows and shrinks, and
while it loses a volume. None of them may be evicted. That cluster has TLS, users and ACLs, and gets
a new certificate and peer secret meanwhile. The namespace enforces restricted pod security.

Needs root and micromamba.
"""

import base64
import datetime
import json
import os
import pathlib
import re
import socket
import time

import pytest
import yaml

from tests.harness import apis, s3, timing, wire
from tests.harness.certificates import Authority, read
from tests.harness.fake_kafka import FakeKafka
from tests.integration.deploy import kube
from tests.integration.deploy.commands import (
    ROOT,
    conda,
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

CHART = "roster-*.tgz"
OPEN = f"{CHART} --set insecure=true"
# `helm template` cannot keep generated secrets.
NAMED = "--set peerSecret.existingSecret=s --set=security.{users,token}Secret=s"
TEMPLATE = f"helm template roster {CHART} {NAMED} --set security.issuerRef.name=ours"
WAIT = "--wait=legacy --wait-for-jobs"
DELAY_S = 3
S3_PORT = 9000
INSTALL = (
    f"helm install roster {CHART} {WAIT} "
    f"--set spread.machines=ScheduleAnyway,stopDelaySeconds={DELAY_S}"
)
SERVICE = "roster.default.svc.cluster.local"
NODES = "roster-nodes.default.svc.cluster.local"
SECURE = {"tlsSecret": "tls", "usersSecret": "users", "peerCertificates": True}
PASSWORD = os.urandom(12).hex()
CTL = "kubectl exec -i roster-1 -- rosterctl --timeout 120s"


def prepare(build):
    kube.fetch()
    conda(s3.PACKAGE)
    run(f"{ROOT}/deploy/need curl")
    run(f"{ROOT}/deploy/package --build {build} --out . image chart")


def pods(release="roster"):
    selector = f"app.kubernetes.io/instance={release},app.kubernetes.io/component=node"
    return kube.get(f"pods -l {selector}")["items"]


def uids():
    return {pod["metadata"]["uid"] for pod in pods()}


def cluster():
    return json.loads(run(f"rosterctl -b {SERVICE} --timeout 120s -o json cluster status"))


def settle(count=3):
    """Waits until just so many pods are ready and vote. Kubernetes has restarted none of them."""
    wait(f"{count} pods are ready", lambda: list(map(kube.is_ready, pods())) == [True] * count)
    wait(
        f"{count} nodes vote",
        lambda: [node["may_vote"] for node in cluster()["nodes"]] == [True] * count,
    )
    run(f"kubectl wait statefulset/roster --for=jsonpath={{.status.readyReplicas}}={count}")
    assert not any(pod["status"]["containerStatuses"][0]["restartCount"] for pod in pods())


def upgrade(options):
    return run(f"helm upgrade roster {CHART} --reuse-values {options}")


def put_secret(name, **files):
    secret = kube.item(
        "Secret",
        name,
        data={key: base64.b64encode(text.encode()).decode() for key, text in files.items()},
    )
    run("kubectl apply -f -", json.dumps(secret))
    # A kubelet looks at the secrets of a pod once a minute, and when the pod changes.
    run(f"kubectl annotate pods -l app.kubernetes.io/component=node --overwrite at={time.time()}")


def put_certificate(authority, days):
    made = authority.node(hosts=[SERVICE, f"*.{NODES}"], days=days)
    put_secret(
        "tls", **{"tls.crt": read(made.cert), "tls.key": read(made.key), "ca.crt": read(made.ca)}
    )
    return made


def secure():
    """Makes the secrets, and lets rosterctl log in. Returns the authority, and the same for
    Kafka."""
    authority = Authority("certificates")
    put_certificate(authority, 10)
    put_secret("users", users=f"admin:{PASSWORD}\n")
    os.environ.update(ROSTER_CA_FILE=authority.ca, ROSTER_USER="admin", ROSTER_PASSWORD=PASSWORD)
    return authority, {
        "security.protocol": "SASL_SSL",
        "ssl.ca.location": authority.ca,
        "sasl.mechanisms": "SCRAM-SHA-512",
        "sasl.username": "admin",
        "sasl.password": PASSWORD,
    }


def wrong_values():
    """wrong values are rejected"""
    rejected(f"helm template {CHART}", "would replace the generated secrets")
    rejected(f"helm template {CHART} {NAMED}", "set security.tlsSecret (or security.issuerRef),")
    rejected(f"helm install i {OPEN} --set ingress.enabled=true,ingress.host=h", "admin API")
    rejected(f"helm install i {OPEN} --set service.type=LoadBalancer", "admin API")
    run(f"helm lint --strict {CHART}; helm template {'r' * 43} {CHART} --dry-run=server")
    rejected(f"helm template {'r' * 44} {OPEN}", "shorter name")
    for value, reason in (
        ("replicas=2", "replicas"),
        ("storage.sise=1Gi", "sise"),
        (r"config.data\\.dir=/tmp", "sets data.dir itself"),
        ("gateway.bootstrapServers={kafka}", "bootstrapServers"),
        (r"config.gateway\\.ports=1-2", "sets gateway.ports itself"),
        ("backup.s3.url=s3://b", "needs backup.s3.existingSecret"),
        ("backup.s3.url=s3://b,backup.existingClaim=c", "either"),
        ("insecure=true", "disables logins"),
        ("ingress.enabled=true", "needs ingress.host"),
        ("provisioning.topic.jobs.partitions=1", "topic"),
        ("security.authorizer=false", "every pod could log in"),
        ("security.caNamespaces={apps}", "trust-manager"),
        ("security.superUsers={admin}", "superUsers"),
        (r"config.ssl\\.key\\.location=k", "itself"),
        ("monitoring.podMonitor=true", "Prometheus must log in"),
    ):
        rejected(f"{TEMPLATE} --set {value}", reason)


def template():
    """with cert-manager and named secrets, every rendering is the same"""
    text = run(TEMPLATE)
    assert text == run(TEMPLATE)
    # An empty variable would override the secret's endpoint.
    assert "AWS_" not in run(f"{TEMPLATE} --set=backup.s3.{{url=s3://b,existingSecret=s}}")
    made = {found["kind"]: found for found in yaml.safe_load_all(text)}
    assert not {"Secret", "Ingress"} & set(made)
    certificate = made["Certificate"]["spec"]
    assert {"roster.default", SERVICE, NODES, f"*.{NODES}"} < set(certificate["dnsNames"])
    assert certificate["secretName"] in str(made["StatefulSet"])


def monitoring():
    """the chart brings the dashboard, and the alerts with links to the runbook"""
    text = run(
        f"{TEMPLATE} -s templates/monitoring.yaml --set=monitoring.{{labels.a,userSecret}}=b "
        "--set=monitoring.{podMonitor,rules,dashboard}=true --set monitoring.runbookUrl=http://r"
    )
    made = {found["kind"]: found for found in yaml.safe_load_all(text)}
    files = ROOT / "deploy/monitoring"
    assert made["PodMonitor"]["metadata"]["labels"]["a"] == "b"
    rules = (files / "alerts.yml").read_text().replace("docs/operations/runbook.md", "http://r")
    assert made["PrometheusRule"]["spec"] == yaml.safe_load(rules)
    assert made["ConfigMap"]["data"]["roster.json"] == (files / "dashboard.json").read_text()


def form(store):
    """a cluster forms from empty volumes"""
    put_secret("s3", AWS_ACCESS_KEY_ID=s3.KEY_ID, AWS_SECRET_ACCESS_KEY=s3.SECRET)
    values = {
        "config": {
            "raft.election.timeout.ms": timing.ELECTION_MS,
            "coordinator.max.groups": 2000000,
            "backup.interval.ms": 10000,
            "peer.tls": "require",
            "ssl.reload.interval.ms": 1000,
        },
        "security": SECURE,
        "backup": {
            "s3": {
                "url": f"s3://{s3.BUCKET}/hourly",
                "endpoint": store["AWS_ENDPOINT_URL"],
                "region": s3.REGION,
                "existingSecret": "s3",
            }
        },
        "networkPolicy": {"enabled": True, "clients": [{"podSelector": {}}]},
    }
    run(f"{INSTALL} -f -", json.dumps(values))
    settle()


def scrape(authority):
    """/metrics responds to a call as the PodMonitor describes it, and none without the login"""
    text = run(
        f"helm template roster {CHART} {NAMED} -s templates/monitoring.yaml -f -",
        json.dumps(
            {"security": SECURE, "monitoring": {"podMonitor": True, "userSecret": "prometheus"}}
        ),
    )
    (endpoint,) = yaml.safe_load(text)["spec"]["podMetricsEndpoints"]
    put_secret("prometheus", username="prometheus", password=PASSWORD[::-1])
    run(f"{CTL} user add prometheus --role monitor", PASSWORD[::-1])

    def value(of):
        return base64.b64decode(kube.get(f"secret {of['name']}")["data"][of["key"]])

    def status(pod, headers):
        address = pod["status"]["podIP"]
        with (
            socket.create_connection((address, 9094)) as plain,
            authority.context().wrap_socket(
                plain, server_hostname=endpoint["tlsConfig"]["serverName"]
            ) as tls,
        ):
            tls.sendall(f"GET /metrics HTTP/1.1\r\nHost: {address}:9094\r\n{headers}\r\n".encode())
            return int(tls.makefile().readline().split()[1])

    assert endpoint["scheme"] == "https"
    assert value(endpoint["tlsConfig"]["ca"]["secret"]).decode() == read(authority.ca)
    login = b":".join(value(endpoint["basicAuth"][part]) for part in ("username", "password"))
    for pod in pods():
        assert status(pod, f"Authorization: Basic {base64.b64encode(login).decode()}\r\n") == 200
        assert status(pod, "") == 401


def renew(authority):
    """the certificate is renewed, and no pod restarts"""

    parse = datetime.datetime.fromisoformat

    def shown():
        own = [node["own"] for node in cluster()["nodes"]]
        assert [one["peer_tls"] for one in own] == ["certificates"] * 3
        return {
            (parse(certificate["expires_at"]) - parse(one["reported_at"])).days
            for one in own
            for certificate in one["certificates"]
        }

    old = uids()
    assert shown() == {9}
    made = put_certificate(authority, 90)
    wait("all listeners have the new certificate", lambda: shown() == {89})
    with socket.create_connection((SERVICE, 9092)) as plain:
        tls = authority.context().wrap_socket(plain, server_hostname=SERVICE)
        assert tls.getpeercert(True) == made.der()
    settle()
    assert uids() == old


def rotate():
    """the peer secret is rotated, and the leader stays"""

    def changes():
        return [run(f"kubectl logs roster-{n}").count("peer_secrets_changed") for n in (1, 2, 3)]

    term = cluster()["term"]
    old = base64.b64decode(kube.get("secret roster-peer")["data"]["peer.secret"]).decode()
    new = os.urandom(16).hex()
    for step, secrets in enumerate([(old, new), (new, old), (new,)], 1):
        put_secret("roster-peer", **{"peer.secret": "\n--- next secret ---\n".join(secrets)})
        wait("all nodes have the secrets", lambda: changes() == [step] * 3)
    assert cluster()["term"] == term


def delete_all():
    """all pods are deleted at once"""
    run("kubectl delete pod roster-{1,2,3}")
    settle()


def evict():
    """the leader is evicted and hands over, and a second eviction is rejected"""

    def eviction(node):
        body = json.dumps(kube.item("Eviction", f"roster-{node}", api="policy/v1"))
        return (
            f"kubectl create --raw /api/v1/namespaces/default/pods/roster-{node}/eviction "
            f"-f - <<<'{body}'"
        )

    run("kubectl wait pdb/roster --for=jsonpath={.status.disruptionsAllowed}=1")
    leader = cluster()["leader_id"]
    log = spawn(f"kubectl logs -f roster-{leader}", "evicted.log")
    wait_for("grep starting evicted.log")
    began = time.monotonic()
    run(eviction(leader))
    rejected(eviction(leader % 3 + 1), "disruption budget")
    wait_for("grep 'INFO stopping' evicted.log")
    assert time.monotonic() - began >= DELAY_S
    log.wait()
    run("grep 'leadership_transferred success=1' evicted.log; grep 'INFO stopped' evicted.log")
    settle()


def roll():
    """an upgrade replaces pod by pod"""
    old = uids()
    image = pods()[0]["spec"]["containers"][0]["image"]
    run(f"ctr -n k8s.io images tag {image} localhost/roster:next")
    upgrade("--set image.tag=next")

    def is_over():
        ready = {pod["metadata"]["uid"] for pod in pods() if kube.is_ready(pod)}
        assert len(ready) >= 2, "two pods were down at once"
        return len(ready - old) == 3

    wait("all pods are new", is_over)
    settle()


def mistake():
    """a misspelt key stops one pod, further upgrades are rejected, and a rollback mends it"""
    old = uids()
    upgrade(r"--set config.log\\.levl=warn")
    wait_for("kubectl logs roster-3 | grep 'did you mean log.level'")
    rejected(f"helm upgrade roster {CHART} --reuse-values", "forceRevision=4")
    upgrade("--dry-run=server --set forceRevision=4")
    run("helm rollback roster")
    settle()
    assert len(uids() & old) == 2


def scale():
    """3 nodes become 5 and 3, and by rollbacks 5 and 3 again, and none of the 3 restarts"""
    old = uids()
    for count in 5, 3:
        upgrade(f"{WAIT} --set replicas={count}")
        settle(count)
    for count in 5, 3:
        run(f"helm rollback roster {WAIT} --no-hooks")  # the plain job must do it alone
        settle(count)
    assert uids() == old


def lose_volume():
    """the leader loses its volume"""
    pod = f"roster-{cluster()['leader_id']}"
    old = kube.get(f"pvc data-{pod}")["spec"]["volumeName"]
    run(f"kubectl delete --wait=false pvc/data-{pod} pod/{pod}")
    settle()
    assert kube.get(f"pvc data-{pod}")["spec"]["volumeName"] != old


def lose_majority():
    """a node without a majority is not ready, and no probe restarts it"""
    run("kubectl cordon machine; kubectl delete pod roster-{2,3}")
    wait("no pod is ready", lambda: not any(map(kube.is_ready, pods())))
    rejected("helm test roster --timeout 20s", "Failed")
    run("kubectl delete pod roster-test --now")
    probe = pods()[0]["spec"]["containers"][0]["livenessProbe"]
    time.sleep(probe["periodSeconds"] * (probe["failureThreshold"] + 1))
    run("kubectl uncordon machine")
    settle()


def failed_upload():
    """an upload that fails does not count as a backup"""

    def last_backup():
        metrics = run(
            f"curl -f --noproxy '*' --cacert $ROSTER_CA_FILE -u admin:{PASSWORD} "
            f"https://roster-1.{NODES}:9094/metrics"
        )
        return float(re.search(r"^roster_backup_last_timestamp_seconds (.*)", metrics, re.M)[1])

    def await_failure():
        count = "kubectl logs roster-1 | awk /backup_failed/ | wc -l"
        before = run(count)
        wait("a backup fails", lambda: run(count) != before)

    run(f"""nft add table store
        nft add chain store input '{{ type filter hook input priority filter; }}'
        nft add rule store input tcp dport {S3_PORT} reject with tcp reset""")
    await_failure()
    before = last_backup()  # RosterBackupOld fires on its age
    await_failure()
    assert last_backup() == before
    run("nft delete table store")
    wait("a backup succeeds", lambda: last_backup() > before)


def restore():
    """a scheduled backup in object storage brings a deleted topic back"""
    saved = re.findall(r'backup_written file="?([^"\s]+)', run("kubectl logs roster-1"))[-1]
    offsets = run(f"{CTL} group export classic")
    run(f"{CTL} topic delete jobs --execute")
    ctl = f"{CTL} -b {','.join(f'roster-{n}.{NODES}' for n in (1, 2, 3))}"
    upgrade(
        "--no-hooks --set clusterId="
        + json.loads(run(f"{ctl} backup verify -o json {saved}"))["restore_as"]
    )
    run("kubectl delete pod -l app.kubernetes.io/instance=roster,app.kubernetes.io/component=node")
    wait_for(f"{CTL} --version")
    run(f"{ctl} backup restore {saved}")
    settle()
    assert run(f"{CTL} group export classic") == offsets
    rejected(f"helm upgrade roster {CHART} --reuse-values --set clusterId=", "was restored")


def grow_from_one():
    """a single node without TLS, with extra volumes, becomes three and keeps its data"""
    for name in "ROSTER_CA_FILE", "ROSTER_USER", "ROSTER_PASSWORD":
        del os.environ[name]
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    kube.create(kube.item("PersistentVolumeClaim", "backups", spec=claim))
    values = {
        "insecure": True,
        "replicas": 1,
        "peerSecret": {"existingSecret": "ours", "key": "word"},
        "backup": {"existingClaim": "backups"},
        "provisioning": {"topics": {"jobs": {"partitions": 1}}},
        "extraEnv": [{"name": "ROSTER_BACKUP_INTERVAL_MS", "value": "10000"}],
        "secretConfig": {"log.format": {"name": "log", "key": "format"}},
        "extraVolumes": [{"name": "other", "secret": {"secretName": "other"}}],
        "extraVolumeMounts": [{"name": "other", "mountPath": "/other"}],
    }
    run(f"""helm uninstall roster --wait=legacy
        kubectl delete secret roster-peer
        kubectl delete pvc -l app.kubernetes.io/instance=roster
        kubectl create secret generic ours --from-literal=word={"s" * 16}
        kubectl create secret generic other --from-literal=offsets=jobs,0,7
        kubectl create secret generic log --from-literal=format=json
        {INSTALL} -f {kube.write("values.json", values)}""")
    settle(1)
    assert '"event":"listening"' in run("kubectl logs roster-1"), "secretConfig sets the format"
    run(f"{CTL} group import g /other/offsets --execute; helm test roster")
    volume = pathlib.Path("volumes", kube.get("pvc backups")["spec"]["volumeName"])
    wait("there are two backups", lambda: len(list(volume.glob("*.backup"))) >= 2)
    run(re.search("kubectl .* delete pod .*", upgrade("--set replicas=3"))[0])
    settle()
    assert run(f"{CTL} group export --csv g") == "jobs,0,7"


def gateway():
    """the nodes become a gateway, and each pod carries the records of one broker"""

    def metadata():
        with wire.Connection(SERVICE, 9092) as connection:
            return apis.call(connection, "Metadata", 12, topics=[])["brokers"]

    def endpoints():
        found = {
            row["node_id"]: (row["host"], row["port"])
            for row in metadata()
            if row["node_id"] in kafka.brokers
        }
        return len({host for host, _ in found.values()}) == 3 and found

    run("kubectl label node machine topology.kubernetes.io/zone=north")
    with FakeKafka(3, 9100, host=kube.ADDRESS) as kafka:
        topic, old = kafka.create_topic("records", 3), uids()
        run(
            f"helm upgrade roster {CHART} --reuse-values {WAIT} -f -",
            json.dumps(
                {
                    "gateway": {
                        "bootstrapServers": kafka.bootstrap().split(","),
                        "firstPort": 19300,
                    }
                }
            ),
        )
        wait("all pods are new", lambda: not uids() & old)
        settle()
        listed = [port["port"] for port in kube.get("service roster-nodes")["spec"]["ports"]]
        assert listed[4:] == list(range(19300, 19400))
        for broker, (host, port) in wait("each pod serves a broker", endpoints).items():
            assert host.endswith(NODES) and port in listed[4:], (host, port)
            partition = topic.leaders.index(broker)
            with wire.Connection(host, port) as connection:
                apis.call(
                    connection,
                    "Produce",
                    9,
                    acks=1,
                    topic_data=[
                        {
                            "name": topic.name,
                            "partition_data": [{"index": partition, "records": b"a record"}],
                        }
                    ],
                )
            assert topic.log(partition) == [b"a record"]
        assert run(f"{CTL} gateway status").count(" served ") == 3
        wait("the zone is the rack", lambda: {n["rack"] for n in cluster()["nodes"]} == {"north"})


def spread():
    """the scheduler spreads three pods over three zones, and never puts two on one machine"""
    # These machines exist only for the scheduler, which prefers the large ones of zone a.
    kube.create(
        *(
            kube.item(
                "Node",
                name,
                {
                    "kubernetes.io/hostname": name,
                    "topology.kubernetes.io/zone": name[0],
                    "pool": "paper",
                },
                status={
                    "capacity": {"cpu": 64 if name[0] == "a" else 4, "memory": "64Gi", "pods": 10}
                },
            )
            for name in ("a1", "a2", "a3", "b1", "c1")
        )
    )
    run(f"helm install y {OPEN} --set 'nodeSelector.pool=paper,tolerations[0].operator=Exists'")
    wait("the pods are placed", lambda: sum("nodeName" in pod["spec"] for pod in pods("y")) == 3)
    assert {pod["spec"]["nodeName"][0] for pod in pods("y")} == set("abc")
    run(f"helm install z {OPEN} --set nodeSelector.'kubernetes\\.io/hostname'=machine")
    wait("two pods are rejected", lambda: sum("spread" in str(p["status"]) for p in pods("z")) == 2)


def play_steps(store):
    kube.load_image("roster-*-image-*.tar")
    authority, login = secure()
    for step in wrong_values, template, monitoring:
        step()
        log_progress(step.__doc__)
    form(store)
    log_progress(form.__doc__)
    members = Members([SERVICE], login)
    for step in scrape, renew:
        step(authority)
        members.check(step.__doc__)
    for step in rotate, delete_all, evict, roll, mistake, scale, lose_volume:
        step()
        members.check(step.__doc__)
    members.stop()
    for step in lose_majority, failed_upload, restore, grow_from_one, gateway, spread:
        step()
        log_progress(step.__doc__)


def play():
    address = f"{kube.ADDRESS}:{S3_PORT}"
    with (
        kube.cluster(),
        s3.serve(conda(s3.PACKAGE), pathlib.Path("s3").resolve(), address) as store,
    ):
        play_steps(store)


def test_kubernetes():
    run_isolated(prepare, play, kube.CGROUPS)
