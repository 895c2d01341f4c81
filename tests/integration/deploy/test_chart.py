"""What `helm template` makes of the chart's values. It needs micromamba, but no Kubernetes."""

import json
import re
import shutil

import pytest

from tests.harness.programs import ROSTERD
from tests.integration.deploy import kube
from tests.integration.deploy.commands import ROOT, attempt, conda, rejected, run

pytestmark = pytest.mark.slow

SECRET = "not-for-the-pod"
REFERENCE = {"name": "login", "key": "password"}


@pytest.fixture(scope="module")
def template():
    """The command that renders the StatefulSet, with values from standard input."""
    return (
        f"{conda(kube.HELM)}/bin/helm template roster {ROOT}/deploy/chart -f -"
        " --set insecure=true,peerSecret.existingSecret=peer -s templates/statefulset.yaml"
    )


def secret_keys():
    section = run(f"{ROSTERD} --docs").split("# Secret keys")[1].split("\n#")[0]
    keys = re.findall(r"`([a-z.]+)`", section)
    assert "gateway.sasl.password" in keys
    return keys


def variable(key):
    return "ROSTER_" + key.upper().replace(".", "_")


def assert_rejected_everywhere(template, key, value=SECRET):
    for values in (
        {"config": {key: value}},
        {"config": {"log.level": f"info\n{key}={value}"}},
        {"extraArgs": [f"--{key}={value}"]},
        {"extraArgs": [f"--{key}", value]},
        {"extraEnv": [{"name": variable(key), "value": value}]},
    ):
        done = attempt(template, json.dumps(values))
        assert done.returncode != 0 and "is a secret" in done.stderr, values
        assert SECRET not in done.stderr


def test_every_secret_key_of_the_server_is_rejected(template):
    for key in secret_keys():
        assert_rejected_everywhere(template, key)


@pytest.mark.parametrize(
    "key",
    [
        "listener.name.ADMIN.ssl.keystore.key",
        "GATEWAY_SASL_PASSWORD",
        "gateway-sasl-password ",
        "sasl.jaas.config",
        "AWS_SECRET_ACCESS_KEY",
    ],
)
def test_other_spellings_are_rejected(template, key):
    assert_rejected_everywhere(template, key)


def test_private_key_is_rejected_under_any_name(template):
    pem = f"-----BEGIN PRIVATE KEY-----\n{SECRET}"
    assert_rejected_everywhere(template, "ssl.keystore.certificate.chain", pem)


def test_no_other_key_is_rejected(template):
    keys = set(re.findall(r"^\| `([a-z0-9.]+)`", run(f"{ROSTERD} --docs"), re.M))
    values = {
        "extraArgs": [f"--{key}=password" for key in keys - set(secret_keys())],
        "extraEnv": [{"name": "ROSTER_SSL_KEY_PASSWORD", "valueFrom": {"secretKeyRef": REFERENCE}}],
    }
    assert "--peer.secret.file=password" in run(template, json.dumps(values))


def test_every_secret_key_can_come_from_a_secret(template):
    text = run(template, json.dumps({"secretConfig": dict.fromkeys(secret_keys(), REFERENCE)}))
    found = re.findall(r'name: "(\w+)"\s+valueFrom:\s+secretKeyRef: (.*)', text)
    references = {name: json.loads(reference) for name, reference in found}
    assert references == {variable(key): REFERENCE for key in secret_keys()}

    values = {"secretConfig": {"listener.name.admin.ssl.key.password": REFERENCE}}
    rejected(template, "cannot be a variable", json.dumps(values))


def test_key_from_a_secret_is_set_nowhere_else(template):
    for key in "listeners", "peer.secret.file":
        values = {"secretConfig": {key: REFERENCE}}
        rejected(template, f"secretConfig: the chart sets {key} itself", json.dumps(values))

    key = "gateway.sasl.username"
    values = {"config": {key: "roster"}, "secretConfig": {key: REFERENCE}}
    rejected(template, "is also in config", json.dumps(values))


def test_kafka_port_is_open_with_and_without_tls(template):
    for protocol, secret in ("PLAINTEXT", ""), ("SSL", "certificate"):
        text = run(template, json.dumps({"security": {"tlsSecret": secret}}))
        assert re.search(rf"ROSTER_LISTENERS\s+value: {protocol}://:9092", text)


def test_gateway_service_is_advertised_and_certified(template):
    host = "roster-gateway.default.svc.cluster.local"
    values = {
        "gateway": {"bootstrapServers": ["kafka:9092"], "ports": 2, "service": True},
        "security": {"issuerRef": {"name": "ca"}},
    }

    def render(name):
        return run(template.replace("statefulset", name), json.dumps(values))

    assert f"gateway.shared.host={host}" in render("statefulset")
    assert f'"{host}"' in render("certificate")
    service = render("services").split("name: roster-gateway")[1]
    assert "publishNotReadyAddresses: true" in service
    assert re.findall(r"port: (\d+)", service) == ["19200", "19201"]


def test_logins_without_acls_have_the_key_of_the_authorizer(template):
    """The empty value is in the file, so that a flag or a variable that enables ACLs still wins."""
    named = dict.fromkeys(("tlsSecret", "usersSecret", "tokenSecret"), "secret")
    command = template.replace("insecure=true,", "") + " -s templates/configmap.yaml"
    for authorizer in True, False:
        security = {**named, "authorizer": authorizer, "serviceAccountLogin": {"enabled": False}}
        text = run(command, json.dumps({"security": security}))
        assert re.search(r"^    authorizer.class.name=$", text, re.M)
        flags = re.findall(r'"--authorizer.class.name=(\w*)"', text)
        assert flags == (["StandardAuthorizer"] if authorizer else [])


def found_in_all_pods(template, pattern, values):
    text = run(template.split(" -s ")[0], json.dumps(values))
    return set(re.findall(pattern, text))


@pytest.mark.parametrize(
    ("own", "expected"),
    [
        ({}, "mirror.example/team/roster"),
        ({"repository": "tools/roster"}, "mirror.example/team/tools/roster"),
        ({"repository": "own.example/roster"}, "own.example/roster"),
        ({"repository": "own:5000/roster"}, "own:5000/roster"),
    ],
)
def test_global_registry_is_a_default(template, own, expected):
    values = {"global": {"imageRegistry": "mirror.example/team"}, "image": own}
    assert found_in_all_pods(template, r'image: "?(\S+):', values) == {expected}


def test_global_pull_secrets_are_a_default(template):
    values = {"global": {"imagePullSecrets": ["pull-a", {"name": "pull-b"}]}}
    pattern = r'- \{?"?name"?: ?"?(pull-\w)'
    assert found_in_all_pods(template, pattern, values) == {"pull-a", "pull-b"}
    values["imagePullSecrets"] = [{"name": "pull-c"}]
    assert found_in_all_pods(template, pattern, values) == {"pull-c"}


@pytest.mark.parametrize(
    ("values", "expected"),
    [
        ({}, set()),
        ({"global": None}, set()),
        ({"global": {"storageClass": "shared"}}, {"shared"}),
        ({"global": {"storageClass": "-"}}, {""}),
        ({"global": {"storageClass": "shared"}, "storage": {"className": "own"}}, {"own"}),
    ],
)
def test_global_storage_class_is_a_default(template, values, expected):
    assert found_in_all_pods(template, r'storageClassName: "(.*)"', values) == expected


@pytest.mark.parametrize("claim", [{}, {"storageClassName": "first"}, {"storageClassName": ""}])
def test_an_installed_release_keeps_its_storage_class(template, claim, tmp_path):
    """A copy of the chart gets the StatefulSet that Helm would look up in a cluster."""
    chart = shutil.copytree(ROOT / "deploy/chart", tmp_path / "chart")
    installed = json.dumps({"spec": {"volumeClaimTemplates": [{"spec": claim}]}})
    path = chart / "templates/statefulset.yaml"
    text, count = re.subn(r"lookup .* \$name", f"fromJson `{installed}`", path.read_text())
    assert count == 1
    path.write_text(text)
    command = template.replace(f"{ROOT}/deploy/chart", str(chart))
    text = run(command, json.dumps({"global": {"storageClass": "shared"}}))
    assert re.findall(r'storageClassName: "?(\w*)', text) == list(claim.values())


@pytest.mark.parametrize(
    "values",
    [
        "provisioning: {topics: {t: {shards: [a, NAME]}}}",
        "provisioning: {topics: {t: {shards: [a], requires: {a: [gpu, NAME]}}}}",
        "podLabels: {tier: NAME}",
        "nodeSelector: {tier: NAME}",
        "provisioning: {acls: {ann: [{role: worker, groups: [NAME]}]}}",
        "provisioning: {acls: {ann: [{role: worker, topics: [NAME]}]}}",
        "provisioning: {quotas: [{user: NAME, request_percentage: 50}]}",
        "provisioning: {quotas: [{client_id: NAME, request_percentage: 50}]}",
        "config: {broker.rack: NAME, coordinator.max.groups: 1000}",
        "config: {gateway.groups: NAME}",
        "config: {gateway.sasl.username: NAME}",
        "config: {sasl.oauthbearer.expected.audience: NAME}",
    ],
)
def test_a_name_arrives_unchanged_or_is_rejected(template, values):
    if values.startswith("provisioning"):
        template = template.replace("statefulset", "provisioning")
    for name in "81384788765712384", "no", "010", "3.10":
        done = attempt(template, values.replace("NAME", name))
        assert done.returncode != 0 and "string" in done.stderr, name
        assert re.search(f'["=]{name}"', run(template, values.replace("NAME", f'"{name}"')))


@pytest.mark.parametrize(
    "entry",
    [
        "topics: {NAME: {partitions: 1}}",
        "topics: {t: {shards: [a], requires: {NAME: [gpu]}}}",
        "topics: {t: {shards: [a], weights: {NAME: 2}}}",
        "groups: {NAME: {}}",
        "acls: {NAME: []}",
    ],
)
def test_a_key_that_has_become_a_boolean_is_rejected(template, entry):
    template = template.replace("statefulset", "provisioning")
    values = f"provisioning: {{{entry}}}"
    done = attempt(template, values.replace("NAME", "no"))
    assert done.returncode != 0 and "false" in done.stderr
    assert '"no":' in run(template, values.replace("NAME", '"no"'))


@pytest.mark.parametrize(
    "values", ["podLabels: {on: x}", "nodeSelector: {on: x}", "monitoring: {labels: {on: x}}"]
)
def test_a_label_whose_key_has_become_a_boolean_is_rejected(template, values):
    done = attempt(template, values)
    assert done.returncode != 0 and "true" in done.stderr
    run(template, values.replace("on:", '"on":'))
