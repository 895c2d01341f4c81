"""A real Kubernetes of one machine, in the namespaces and the directory that run_isolated() makes.
Its programs come from conda-forge and Debian, and none of them is installed."""

import contextlib
import hashlib
import json
import os
import pathlib
import shlex
import signal

from tests.integration.deploy.commands import (
    ROOT,
    attempt,
    conda,
    log_progress,
    run,
    spawn,
    unpack,
    wait_for,
)

ADDRESS, PODS = "10.88.0.1", "10.88.0.0/16"
HELM = "kubernetes-helm=4.2.0"
CGROUPS = ["k8s.io"]
RUNTIME_PACKAGES = ["containerd", "runc", "containernetworking-plugins"]
# The kubelet would change these settings of the whole machine, so it is shown the values it wants.
SYSCTLS = {
    "vm/overcommit_memory": 1,
    "vm/panic_on_oom": 0,
    "kernel/panic": 10,
    "kernel/panic_on_oops": 1,
    "kernel/keys/root_maxkeys": 1000000,
    "kernel/keys/root_maxbytes": 25000000,
}
daemons = {}


def fetch():
    """Gets the programs, and puts them into PATH."""
    run(f"{ROOT}/deploy/need busybox-static nftables openssl")
    programs = conda(
        "kubernetes-server=1.34.3",
        "kubernetes-client=1.34.3",
        HELM,
        "etcd=3.4.16",
        "coredns=1.8.4",
    )
    runtime = unpack(*RUNTIME_PACKAGES)
    os.environ["PATH"] = f"{programs}/bin:{runtime}/usr/bin:{runtime}/usr/sbin:{os.environ['PATH']}"


def write(name, content):
    """Writes a text, or anything else as JSON. Returns the absolute path."""
    path = pathlib.Path(name).resolve()
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(content if isinstance(content, str) else json.dumps(content))
    return path


def daemon(command):
    """Starts a program, in place of any earlier one of that name."""
    name = command.split()[0]
    if name in daemons:
        daemons[name].kill()
        daemons[name].wait()
    daemons[name] = spawn(command, f"{name}.log")


def restart(name):
    daemon(shlex.join(daemons[name].args))


def item(kind, name, labels=None, api="v1", **fields):
    return {"apiVersion": api, "kind": kind, "metadata": {"name": name, "labels": labels}, **fields}


def create(*items):
    run("kubectl create -f -", "".join(map(json.dumps, items)))


def get(what):
    return json.loads(run(f"kubectl get -o json {what}"))


def load_image(path):
    run(f"ctr -n k8s.io images import {path}")


def is_ready(pod):
    return "deletionTimestamp" not in pod["metadata"] and any(
        (condition["type"], condition["status"]) == ("Ready", "True")
        for condition in pod["status"].get("conditions", [])
    )


@contextlib.contextmanager
def silenced(address, probe_port):
    """Drops a pod's packets but for the kubelet's probes, and keeps it in its Services, as when its
    machine has failed and Kubernetes has not noticed yet."""
    daemons["kube-controller-manager"].send_signal(signal.SIGSTOP)
    run(f"""nft add table silence
        nft add chain silence sent '{{ type filter hook prerouting priority raw; }}'
        nft add chain silence received '{{ type filter hook postrouting priority filter; }}'
        nft add rule silence sent ip saddr {address} tcp sport != {probe_port} drop
        nft add rule silence received ip daddr {address} ip saddr != {ADDRESS} drop""")
    yield
    run("nft delete table silence")
    daemons["kube-controller-manager"].send_signal(signal.SIGCONT)


def start_api_server(key, *older_keys):
    """It signs the tokens of ServiceAccounts with this key, and also accepts the older ones."""
    run(f"[ -f {key} ] || openssl genrsa -out {key} 2048; cat {key} {' '.join(older_keys)} >keys")
    daemon(f"""kube-apiserver --etcd-servers http://127.0.0.1:2379 --cert-dir pki
        --advertise-address {ADDRESS} --service-cluster-ip-range 10.96.0.0/16
        --authorization-mode RBAC --token-auth-file {write("tokens", "test,admin,1,system:masters")}
        --kubelet-preferred-address-types InternalIP --feature-gates PodTopologyLabelsAdmission=true
        --service-account-issuer https://kubernetes.default.svc
        --service-account-key-file keys --service-account-signing-key-file {key}""")
    wait_for("kubectl get --raw /readyz")


def start_control_plane():
    os.environ["KUBECACHEDIR"] = os.path.abspath("cache")
    os.environ["KUBECONFIG"] = str(
        write(
            "kubeconfig",
            {
                "apiVersion": "v1",
                "kind": "Config",
                "current-context": "test",
                "contexts": [{"name": "test", "context": {"cluster": "test", "user": "admin"}}],
                "clusters": [
                    {
                        "name": "test",
                        "cluster": {
                            "server": "https://localhost:6443",
                            "certificate-authority": "pki/apiserver.crt",
                        },
                    }
                ],
                "users": [{"name": "admin", "user": {"token": "test"}}],
            },
        )
    )
    daemon("etcd --data-dir /run/etcd")
    start_api_server("accounts.key")
    daemon("""kube-controller-manager --kubeconfig kubeconfig --leader-elect=false
        --root-ca-file pki/apiserver.crt""")
    daemon("kube-scheduler --kubeconfig kubeconfig --leader-elect=false")


def start_runtime():
    network = write(
        "cni/test.conflist",
        {
            "cniVersion": "1.0.0",
            "name": "test",
            "plugins": [
                {
                    "type": "ptp",
                    "ipam": {
                        "type": "host-local",
                        "routes": [{"dst": "0.0.0.0/0"}],
                        "ranges": [[{"subnet": PODS, "gateway": ADDRESS}]],
                    },
                }
            ],
        },
    )
    plugins = unpack(*RUNTIME_PACKAGES) / "usr/lib/cni"
    write(
        "containerd.toml",
        f"""version = 2
        disabled_plugins = ["io.containerd.internal.v1.opt"]
        [plugins."io.containerd.grpc.v1.cri"]
        sandbox_image = "localhost/pause:1"
        restrict_oom_score_adj = true  # root may not be allowed to lower it
        cni = {{bin_dir = "{plugins}", conf_dir = "{network.parent}"}}""",
    )
    daemon("containerd --config containerd.toml")
    # The first process of each pod, which holds its namespaces.
    run("mkdir pause; tar -C /bin -cf pause/layer busybox")
    digest = hashlib.sha256(pathlib.Path("pause/layer").read_bytes()).hexdigest()
    write(
        "pause/config",
        {
            "architecture": run("dpkg --print-architecture"),
            "os": "linux",
            "config": {"Entrypoint": ["/busybox", "sleep", "86400"]},
            "rootfs": {"type": "layers", "diff_ids": [f"sha256:{digest}"]},
        },
    )
    write(
        "pause/manifest.json",
        [{"Config": "config", "RepoTags": ["localhost/pause:1"], "Layers": ["layer"]}],
    )
    run("tar -C pause -cf pause.tar manifest.json config layer")
    wait_for("ctr version")
    load_image("pause.tar")


def start_machine():
    for name, value in SYSCTLS.items():
        run(f"mount --bind {write('sys/' + name, value)} /proc/sys/{name}")
    write(
        "kubelet.json",
        {
            "apiVersion": "kubelet.config.k8s.io/v1beta1",
            "kind": "KubeletConfiguration",
            "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}},
            "authorization": {"mode": "AlwaysAllow"},
            "failSwapOn": False,
            # Otherwise it kills the pods of any other kubelet on this machine, as orphans.
            "cgroupsPerQOS": False,
            "enforceNodeAllocatable": [],
            "clusterDNS": [ADDRESS],
            "clusterDomain": "cluster.local",
            "resolvConf": "",
            "volumePluginDir": "/run/volume-plugins",
            "evictionHard": {"memory.available": "100Mi"},
            "imageGCHighThresholdPercent": 100,
        },
    )
    both = "--kubeconfig kubeconfig --hostname-override machine"
    daemon(f"kubelet {both} --config kubelet.json --node-ip {ADDRESS}")
    daemon(
        f"kube-proxy {both} --proxy-mode nftables --cluster-cidr {PODS} --conntrack-max-per-core 0"
    )
    write("Corefile", ".:53 {\nkubernetes cluster.local {\nkubeconfig kubeconfig test\n}\n}\n")
    daemon("coredns")
    wait_for("kubectl wait --for=condition=Ready node/machine; kubectl get serviceaccount default")


def make_volumes(count):
    """Makes empty volumes that any machine can have. Unlike hostPath, `local` honours fsGroup.

    The scheduler binds their claims. Otherwise it parks each pod whose claim is new, and is woken
    by the binding, at times before its own cache has that. Then the pod waits for five minutes
    (kubernetes/kubernetes#93552)."""
    disks = item(
        "StorageClass",
        "disks",
        api="storage.k8s.io/v1",
        provisioner="kubernetes.io/no-provisioner",
        volumeBindingMode="WaitForFirstConsumer",
    )
    disks["metadata"]["annotations"] = {"storageclass.kubernetes.io/is-default-class": "true"}
    create(disks)
    anywhere = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "Exists"}]}
    run(f"mkdir -p volumes/disk-{{1..{count}}}")
    create(
        *(
            item(
                "PersistentVolume",
                path.name,
                spec={
                    "capacity": {"storage": "10Gi"},
                    "accessModes": ["ReadWriteOnce"],
                    "local": {"path": str(path)},
                    "storageClassName": "disks",
                    "nodeAffinity": {"required": {"nodeSelectorTerms": [anywhere]}},
                },
            )
            for path in pathlib.Path("volumes").resolve().iterdir()
        )
    )


@contextlib.contextmanager
def cluster():
    """Within it kubectl and helm work, and this process resolves the names of Services."""
    resolver = f"nameserver {ADDRESS}\nsearch svc.cluster.local cluster.local\noptions ndots:5\n"
    run(f"""mkdir -p var/lib var/log
        mount --bind var/lib /var/lib
        mount --bind var/log /var/log
        mount --bind {write("resolv.conf", resolver)} /etc/resolv.conf
        ip link add nowhere up type bridge
        ip address add {ADDRESS}/32 dev nowhere
        ip route add default dev nowhere""")
    start_control_plane()
    start_runtime()
    start_machine()
    make_volumes(20)
    run("kubectl label namespace default pod-security.kubernetes.io/enforce=restricted")
    log_progress("Kubernetes runs")
    try:
        yield
    except BaseException:  # this Kubernetes ends with the test, and only files stay
        attempt("kubectl describe -A pods,pvc,jobs >described; kubectl get -A events >events")
        raise
