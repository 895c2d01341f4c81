"""Key stores in all their forms, their mistakes, and their renewal."""

import contextlib
import os
import signal
import ssl
import time

from tests.harness import certificates
from tests.harness.certificates import DAY, read, write
from tests.integration.security.tls_node import TlsTest

EXPIRY = "roster_tls_certificate_expiry_timestamp_seconds"


class Stores(TlsTest):
    def check(self, **settings):
        return self.make(**settings).run("--check-config")

    def test_each_form_serves(self):
        chained = certificates.Authority(self.keys, "Below", issuer=self.ca).node()
        trusted = os.path.join(self.keys, "trusted.p12")
        certificates.openssl(
            "pkcs12",
            "-export",
            "-nokeys",
            "-in",
            self.ca.cert,
            "-passout",
            "pass:t",
            "-out",
            trusted,
        )
        forms = [
            {"keystore.location": chained.pem},
            {"keystore.location": chained.cert, "key.location": chained.key},
            {"keystore.location": chained.encrypted("a b"), "key.password": "a b"},
            {
                "keystore.location": chained.pkcs12("k"),
                "keystore.type": "PKCS12",
                "keystore.password": "k",
                "truststore.location": trusted,
                "truststore.type": "pkcs12",
                "truststore.password": "t",
            },
            {
                "keystore.location": "",
                "keystore.key": read(chained.key).replace("\n", " "),
                "keystore.certificate.chain": read(chained.cert).replace("\n", "\\n"),
                "truststore.location": "",
                "truststore.certificates": read(self.ca.cert).replace("\n", ""),
            },
        ]
        names = [f"L{i}" for i in range(len(forms))]
        first = self.port + 4
        self.start(
            **{
                "listeners": ",".join(f"{name}://:{first + i}" for i, name in enumerate(names)),
                "listener.security.protocol.map": ",".join(f"{name}:SSL" for name in names),
                "ssl.client.auth": "required",
                **{
                    f"listener.name.l{i}.ssl.{key}": value
                    for i, form in enumerate(forms)
                    for key, value in form.items()
                },
            }
        )
        context = self.ca.context(self.own)
        for i in range(len(forms)):
            client = self.client(context, port=first + i)
            client.metadata()
            self.assertEqual(client.socket.getpeercert(True), chained.der())

    def test_each_mistake_is_named(self):
        def file(name, text):
            with open(os.path.join(self.directory, name), "wb") as out:
                out.write(text if isinstance(text, bytes) else text.encode())
                return out.name

        own, bundle = self.own, self.own.pkcs12("k")
        os.mkfifo(os.path.join(self.directory, "pipe"))
        full = read(own.pem).ljust(1 << 20, "\n")
        mistakes = [
            ({"keystore.location": ""}, "set ssl.keystore.location to a file"),
            ({"keystore.location": "/none"}, "=/none: cannot open the file: No such file"),
            ({"keystore.location": f"{self.directory}/pipe"}, "not a regular file"),
            ({"keystore.location": file("long", full + "\n")}, "longer than 1048576 bytes"),
            ({"keystore.location": file("empty", "")}, "no -----BEGIN CERTIFICATE-----"),
            ({"keystore.location": file("cut", read(own.pem)[:-99])}, "1 is damaged or truncated"),
            ({"keystore.location": own.cert}, "no complete private key"),
            ({"key.location": self.ca.key}, "the private key does not match"),
            ({"keystore.location": own.encrypted("k")}, "ssl.key.password is not set"),
            ({"keystore.location": own.encrypted("k"), "key.password": "x"}, "incorrect"),
            ({"keystore.password": "k"}, "ssl.keystore.password does not apply to PEM"),
            ({"keystore.location": bundle}, "set ssl.keystore.type=PKCS12"),
            (
                {"keystore.location": bundle, "keystore.type": "PKCS12"},
                "ssl.keystore.password is incorrect",
            ),
            ({"keystore.type": "PKCS12"}, "set ssl.keystore.type=PEM"),
            ({"keystore.type": "JKS"}, f"keytool -importkeystore -srckeystore {own.pem}"),
            ({"truststore.location": file("t.jks", b"\xfe\xed\xfe\xed\0")}, "JKS is not supported"),
            ({"keystore.location": self.ca.node(days=-1).pem}, "certificate 1 expired on 20"),
            ({"keystore.location": self.ca.node(from_days=1).pem}, "is not valid before"),
            ({"keystore.location": self.ca.client("x").pem}, "needs the usage serverAuth"),
            (
                {"truststore.location": certificates.Authority(self.keys, days=-1).cert},
                "all its certificates have expired",
            ),
            ({"client.auth": "required", "truststore.location": ""}, "set ssl.truststore.location"),
            ({"enabled.protocols": "TLSv1.1,TLSv1.2"}, "older versions are insecure"),
            ({"cipher.suites": "TLS_RSA_WITH_NULL_SHA"}, '"TLS_RSA_WITH_NULL_SHA" is unknown'),
            (
                {"cipher.suites": "TLS_AES_128_GCM_SHA256", "enabled.protocols": "TLSv1.2"},
                "no suite matches",
            ),
            ({"principal.mapping.rules": "DEFAULT,RULE:(/x/"}, "rules: rule 2: missing closing"),
        ]
        for some in mistakes[:13], mistakes[13:]:  # One run names the mistakes of all listeners.
            status, text = self.check(
                **{
                    "listeners": ",".join(f"L{i}://:{self.port + 4 + i}" for i in range(len(some))),
                    "listener.security.protocol.map": ",".join(
                        f"L{i}:SSL" for i in range(len(some))
                    ),
                    **{
                        f"listener.name.l{i}.ssl.{key}": value
                        for i, (keys, _) in enumerate(some)
                        for key, value in keys.items()
                    },
                }
            )
            self.assertEqual(status, 78, text)
            for i, (_, phrase) in enumerate(some):
                self.assertIn(phrase, text.partition(f"TLS of L{i}: ")[2].partition("\n")[0], text)
        self.assertEqual(
            self.check(**{"ssl.keystore.location": file("full", full)}),
            (0, "the configuration is valid\n"),
        )
        status, text = self.make(**{"ssl.keystore.location": own.cert}).run()
        self.assertEqual(status, 1)
        self.assertIn('cannot_start reason="TLS of SSL: ssl.keystore.location=', text)

    def test_a_host_that_the_certificate_lacks_is_a_warning(self):
        for host in "127.0.0.2", "node":  # "node" is the common name, which clients ignore
            status, text = self.check(advertised_listeners=f"SSL://{host}:1")
            self.assertEqual(status, 0)
            self.assertIn(f"warning: TLS of SSL: the certificate does not match {host}:", text)
        self.assertNotIn("warning", self.check(advertised_listeners="SSL://localhost:1")[1])
        self.start(advertised_listeners="SSL://far.example.org:1")
        self.assertIn(
            "WARN certificate_lacks_host listener=SSL host=far.example.org", self.node.text()
        )

    def test_a_node_without_tls_has_no_threads_for_it(self):
        def names():
            tasks = f"/proc/{self.node.process.pid}/task"
            for task in os.listdir(tasks):
                with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # it has ended
                    yield read(f"{tasks}/{task}/comm").strip()

        self.start(listeners=f"PLAINTEXT://127.0.0.1:{self.port}")
        self.assertNotIn("handshakes", names())
        self.node.end()
        self.node.log_path.unlink()
        self.start()
        self.assertIn("handshakes", names())


class Renewal(TlsTest):
    def shown(self):
        with self.client() as client:
            return client.socket.getpeercert(True)

    def test_new_files_are_taken_and_broken_ones_are_not(self):
        path = os.path.join(self.directory, "node.pem")
        write(path, read(self.own.pem))
        self.start(**{"ssl.keystore.location": path, "ssl.reload.interval.ms": 50})
        self.assertAlmostEqual(
            self.metric(EXPIRY, listener="SSL"), time.time() + 90 * DAY, delta=3600
        )
        self.assertAlmostEqual(
            self.metric("roster_tls_authority_expiry_timestamp_seconds"),
            time.time() + 365 * DAY,
            delta=3600,
        )
        old, handshaking = self.client(), self.manual().handshake()
        below = certificates.Authority(self.keys, "Below", days=20, issuer=self.ca)
        new = below.node(days=30)
        write(path, read(new.pem))
        self.wait_metric("roster_tls_reloads_total", 1)
        self.assertEqual(self.shown(), new.der())
        self.assertAlmostEqual(self.metric(EXPIRY), time.time() + 20 * DAY, delta=3600)
        self.assertTrue(old.metadata() and handshaking.is_served())
        broken = [
            read(self.own.pem)[:-99],
            read(self.ca.node(days=-1).pem),
            read(self.own.key) + read(new.cert),
        ]
        for count, text in enumerate(broken, 1):
            write(path, text)
            self.node.wait(lambda: self.metric("roster_tls_reloads_failed_total") >= count, "none")
            self.assertEqual(self.shown(), new.der())
        self.node.wait_for(
            'the private key does not match the first certificate" effect="the previous'
        )
        self.assertEqual(self.metric("roster_tls_stale"), 1)
        self.assertEqual(self.metric("roster_tls_reloads_total"), 1)
        os.symlink(self.own.pem, f"{path}.link")  # as Kubernetes does it
        os.replace(f"{path}.link", path)
        self.wait_metric("roster_tls_stale", 0)
        self.assertEqual(self.shown(), self.own.der())
        self.assertTrue(old.metadata())

    def test_sighup_takes_new_keys_and_an_authority_that_is_gone_ends_its_sessions(self):
        other, new = certificates.Authority(self.keys, "Other"), self.ca.node()
        path = os.path.join(self.directory, "roster.properties")
        write(
            path,
            f"listener.name.ssl.ssl.keystore.location={self.own.pem}\n"
            f"listener.name.ssl.ssl.truststore.location={other.cert}\n",
        )
        self.start(config=path, ssl_client_auth="requested", ssl_reload_interval_ms=86400000)
        context = self.ca.context(other.client("eve"))
        eve = self.client(context)
        eve.metadata()
        write(
            path,
            f"listener.name.ssl.ssl.keystore.location={new.pkcs12('sesame')}\n"
            "ssl.keystore.type=PKCS12\nlistener.name.ssl.ssl.keystore.password=sesame\n",
        )
        self.node.process.send_signal(signal.SIGHUP)
        self.node.wait_for("certificate_reloaded listener=SSL")
        self.assertEqual(self.shown(), new.der())
        self.assertNotIn("sesame", self.node.text())
        with self.assertRaisesRegex(ssl.SSLError, "UNKNOWN_CA"):
            self.client(context, session=eve.socket.session).socket.recv(1)
