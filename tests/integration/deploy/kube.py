"""A real Kubernetes of one machine, in the namespaces and the directory that commands.main() makes.
Its programs come from conda-forge and Debian, and none of them is installed."""

import hashlib
import json
import os
import pathlib

from tests.integration.deploy.commands import CACHE, ROOT, conda, run, spawn, wait_for

ADDRESS, PODS = "10.88.0.1", "10.88.0.0/16"
CGROUPS = ["kubepods", "k8s.io"]
RUNTIME = CACHE / "containerd"
# The kubelet would change these settings of the whole machine, so it is shown the values it wants.
SYSCTLS = {
    "vm/overcommit_memory": 1,
    "vm/panic_on_oom": 0,
    "kernel/panic": 10,
    "kernel/panic_on_oops": 1,
    "kernel/keys/root_maxkeys": 1000000,
    "kernel/keys/root_maxbytes": 25000000,
}


def fetch():
    """Gets the programs, and puts them into PATH."""
    run(f"{ROOT}/deploy/need busybox-static nftables openssl")
    programs = conda(
        "kubernetes-server=1.34.3",
        "kubernetes-client=1.34.3",
        "kubernetes-helm=4.2.0",
        "etcd=3.4.16",
        "coredns=1.8.4",
    )
    if not RUNTIME.exists():
        run(f"""apt-get update
            apt-get download containerd runc containernetworking-plugins
            for package in *.deb; do dpkg -x $package runtime; done
            mv runtime {RUNTIME}""")
    os.environ["PATH"] = f"{programs}/bin:{RUNTIME}/usr/bin:{RUNTIME}/usr/sbin:{os.environ['PATH']}"


def write(name, content):
    """Writes a text, or anything else as JSON. Returns the absolute path."""
    path = pathlib.Path(name).resolve()
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(content if isinstance(content, str) else json.dumps(content))
    return path


def daemon(command):
    spawn(command, command.split()[0] + ".log")


def item(kind, name, labels=None, api="v1", **fields):
    return {"apiVersion": api, "kind": kind, "metadata": {"name": name, "labels": labels}, **fields}


def create(*items):
    run("kubectl create -f -", "".join(map(json.dumps, items)))


def get(what):
    return json.loads(run(f"kubectl get -o json {what}"))


def load_image(path):
    run(f"ctr -n k8s.io images import {path}")


def start_control_plane():
    run("openssl genrsa -out accounts.key 2048")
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
    daemon(f"""kube-apiserver --etcd-servers http://127.0.0.1:2379 --cert-dir pki
        --advertise-address {ADDRESS} --service-cluster-ip-range 10.96.0.0/16
        --authorization-mode RBAC --token-auth-file {write("tokens", "test,admin,1,system:masters")}
        --kubelet-preferred-address-types InternalIP
        --service-account-issuer https://kubernetes.default.svc
        --service-account-key-file accounts.key --service-account-signing-key-file accounts.key""")
    wait_for("kubectl get --raw /readyz")
    daemon("kube-controller-manager --kubeconfig kubeconfig --leader-elect=false")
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
    write(
        "containerd.toml",
        f"""version = 2
        disabled_plugins = ["io.containerd.internal.v1.opt"]
        [plugins."io.containerd.grpc.v1.cri"]
        sandbox_image = "localhost/pause:1"
        restrict_oom_score_adj = true  # root may not be allowed to lower it
        cni = {{bin_dir = "{RUNTIME}/usr/lib/cni", conf_dir = "{network.parent}"}}""",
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


def start():
    """Afterwards kubectl and helm work, and this process resolves the names of services."""
    run(f"""mkdir -p var/lib var/log
        mount --bind var/lib /var/lib
        mount --bind var/log /var/log
        mount --bind {write("resolv.conf", f"nameserver {ADDRESS}")} /etc/resolv.conf
        ip link add nowhere up type bridge
        ip address add {ADDRESS}/32 dev nowhere
        ip route add default dev nowhere""")
    start_control_plane()
    start_runtime()
    start_machine()
