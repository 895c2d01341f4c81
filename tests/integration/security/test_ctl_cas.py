"""rosterctl parses its CAs once for all connections, and trusts exactly what libcurl would."""

import json
import subprocess

from tests.harness import certificates, https_api, timing
from tests.harness.certificates import read
from tests.harness.https_api import token
from tests.harness.programs import OK, ROSTERCTL, rosterctl

GROUPS = 64  # enough for several threads


class Cas(https_api.Case):
    def arguments(self, *args):
        return ["-b", f"https://127.0.0.1:{self.port()}", "--timeout", "150s", *args]

    def test_apply_reads_the_bundle_once(self):
        """With a system's bundle and little CPU, connections would miss their timeout."""
        self.begin()
        bundle = self.file("bundle.pem", read(self.ca.ca))
        trace = self.files / "trace"
        for max_shards, variable in enumerate(("SSL_CERT_FILE", "ROSTER_CA_FILE"), 1):
            groups = {f"g{i}": {"max_shards": max_shards} for i in range(GROUPS)}
            manifest = self.file("manifest", json.dumps({"groups": groups}))
            subprocess.run(
                [
                    *("env", "LSAN_OPTIONS=detect_leaks=0", f"{variable}={bundle}"),
                    "ROSTER_TOKEN_FILE=" + self.file("token", token("root")),
                    *("strace", "--follow-forks", "--seccomp-bpf", "--trace=openat", "-o", trace),
                    *(ROSTERCTL, *self.arguments("apply", "-f", manifest)),
                ],
                stdout=subprocess.DEVNULL,
                timeout=30 * timing.TIMEOUT_FACTOR,
                check=True,
            )
            self.assertEqual(len(self.as_root("GET", "/v1/groups").json["groups"]), GROUPS)
            self.assertEqual(trace.read_text().count(bundle), 1, variable)

    def list_topics(self, **environment):
        done = rosterctl(*self.arguments("topic", "list"), timeout=400, **environment)
        self.assertEqual(done.returncode, OK, done)

    def test_a_directory_of_cas_counts_beside_the_bundle(self):
        self.begin()
        directory = self.files / "hashed"
        directory.mkdir()
        (directory / "ca.pem").write_text(read(self.ca.ca))
        subprocess.run(["openssl", "rehash", directory], check=True)
        self.list_topics(
            SSL_CERT_FILE=str(certificates.Authority(self.files / "other", "Other CA").ca),
            SSL_CERT_DIR=str(directory),
            ROSTER_TOKEN_FILE=self.file("token", token("root")),
        )

    def test_an_intermediate_ca_verifies_the_node_and_completes_the_client_certificate(self):
        self.begin(settings={"listener.name.admin.ssl.client.auth": "requested"})
        middle = certificates.Authority(self.files / "certificates", "Middle", issuer=self.ca)
        self.cluster.kill(self.node)
        self.cluster.reconfigure({"ssl.keystore.location": middle.node().pem})
        self.cluster.start()

        end = "-----END CERTIFICATE-----\n"
        client = middle.client("root")
        self.list_topics(
            ROSTER_CA_FILE=self.file("middle.pem", read(middle.cert).split(end)[0] + end),
            ROSTER_CERT_FILE=self.file("leaf.pem", read(client.cert).split(end)[0] + end),
            ROSTER_KEY_FILE=str(client.key),
        )
