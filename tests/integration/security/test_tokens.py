"""OAUTHBEARER on real nodes."""

import hmac
import http.server
import pathlib
import ssl
import tempfile
import threading
import time

from tests.harness import https_api, logins, tokens
from tests.harness.certificates import Authority, write
from tests.harness.logins import OAUTHBEARER
from tests.integration.security import sasl
from tests.integration.security.sasl import FAILED


class HttpTokens(https_api.Case):
    def test_large_tokens(self):
        """Identity providers list a user's groups in the token."""
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        key = tokens.Key(folder, "curve", curve=True)
        self.begin(
            settings={
                "sasl.enabled.mechanisms": "SCRAM-SHA-256," + OAUTHBEARER,
                **tokens.publish(folder / "jwks.json", key),
            }
        )
        for size, status in (7500, 200), (24_000, 200), (25_000, 401):
            who = "Bearer " + key.token("root", groups="g" * size)
            for listener, path in ("admin", "/node"), ("workers", "/v1/groups/g/owners"):
                self.assertEqual(self.send("GET", path, who=who, listener=listener).status, status)


class Tokens(sasl.SaslTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.rsa = tokens.Key(cls.folder, "rsa")
        cls.curve = tokens.Key(cls.folder, "curve", curve=True)
        cls.path = cls.folder / "jwks.json"

    def serve(self, *keys, **settings):
        self.start(
            1,
            {
                "sasl.enabled.mechanisms": OAUTHBEARER,
                **tokens.publish(self.path, *keys),
                "sasl.oauthbearer.clock.skew.seconds": 0,
                **settings,
            },
        )

    def tries(self, token):
        return self.outcome(None, token, OAUTHBEARER)

    def test_every_check(self):
        rsa, weak = self.rsa, tokens.Key(self.folder, "weak", bits=1024)
        shared = {"kty": "oct", "kid": "shared", "k": tokens.encode(bytes(32))}
        self.serve(
            rsa,
            self.curve,
            weak,
            shared,
            {**rsa.jwk, "kid": "enc", "use": "enc"},
            **{"sasl.oauthbearer.expected.audience": "other, roster"},
        )
        self.wait_log(self.cluster, 1, "token_keys_loaded usable=2")
        now = time.time()
        for token in (
            rsa.token("alice"),
            self.curve.token("alice"),
            rsa.token("a", iat=None),
            rsa.token("a", {"alg": "PS384"}),
            rsa.token("a", aud=["x", "roster"]),
            rsa.token("a", exp=1e300, nbf=now - 1),
        ):
            self.assertEqual(self.tries(token), 0, token)

        def with_secret(secret, kid):
            text = rsa.unsigned("a", {"alg": "HS256", "kid": kid})
            return text + "." + tokens.encode(hmac.digest(secret, text.encode(), "sha256"))

        signature = rsa.token("alice").rpartition(".")[2]
        for token in (
            rsa.unsigned("a", {"alg": "none"}) + ".",
            rsa.unsigned("a") + ".",
            "x",
            "a.b.c",
            rsa.unsigned("a", {"alg": None}) + "." + signature,
            rsa.unsigned("admin") + "." + signature,
            self.curve.unsigned("a") + ".AAAA",
            self.curve.unsigned("a") + "." + tokens.encode(bytes(64)),
            with_secret(rsa.public, "rsa"),
            with_secret(bytes(32), "shared"),
            rsa.token("a", {"kid": "curve"}),
            rsa.token("a", {"crit": ["x"]}),
            *(rsa.token(name) for name in (None, "", 7, "ANONYMOUS", "*", "a\0", "n" * 256)),
            *(
                rsa.token("a", **claim)
                for claim in (
                    {"exp": now - 1},
                    {"exp": None},
                    {"exp": "9999999999"},
                    {"nbf": now + 600},
                    {"iat": now + 600},
                    {"iss": None},
                    {"iss": tokens.ISSUER + "/"},
                    {"aud": None},
                    {"aud": []},
                    {"aud": "rost"},
                    {"aud": ""},
                    {"x": "x" * 32768},
                )
            ),
        ):
            self.assertEqual(self.tries(token), FAILED, token[:300])
        good = rsa.token("alice")
        for message, outcome in (
            (logins.bearer(good, "n,a=alice,"), 0),
            (logins.bearer(good, "n,a=bob,"), FAILED),
            (f"n,,\x01auth=bearer {good}\x01trace=1\x01\x01", 0),
            (logins.bearer(good)[:-1], FAILED),
            ("n,,\x01\x01", FAILED),
            (logins.bearer(good).replace("Bearer", "Basic"), FAILED),
        ):
            client = self.connect()
            logins.handshake(client, OAUTHBEARER)
            self.assertEqual(self.outcome_of(lambda: logins.step(client, message)), outcome)
        client = self.connect()
        logins.handshake(client, OAUTHBEARER)
        self.assertEqual(logins.step(client, logins.bearer("x"))[0], '{"status":"invalid_token"}')
        self.assertEqual(self.outcome_of(lambda: logins.step(client, logins.bearer(good))), FAILED)
        self.assertNotIn(signature[:20], self.log())

    def test_the_end_of_a_token_ends_the_session(self):
        self.serve(self.curve)
        end = time.time() + 2
        brief = self.curve.token("alice", exp=end)
        renewed = self.logged_in(None, brief, OAUTHBEARER)
        bare = self.logged_in(None, brief, OAUTHBEARER, version=0)
        self.assertTrue(0 < renewed.lifetime_ms <= 2000)
        long = self.curve.token("alice")
        self.assertGreater(logins.login(renewed, None, long, OAUTHBEARER), 3_000_000)
        self.assertEqual(
            self.logged_in(None, long, OAUTHBEARER, listener="BRIEF").lifetime_ms, sasl.BRIEF_MS
        )
        self.wait(lambda: self.outcome_of(lambda: bare.metadata([])) == "closed", 10, "no end")
        # A session counts from the beginning of its login's loop iteration, so it may end before
        # its token.
        self.wait(lambda: time.time() > end, 10, "the token does not end")
        renewed.metadata([])
        self.assertEqual(self.tries(brief), FAILED)

    def provider(self, certificate, admits=lambda authorization: authorization is None):
        path = self.path

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):  # pylint: disable=invalid-name
                if not self.headers["User-Agent"]:  # the rule NoUserAgent_HEADER of AWS WAF
                    self.send_error(403)
                    return
                if self.path.endswith("/old"):
                    self.wfile.write(b"HTTP/1.0 301 Moved\r\nLocation: /keys?key=s3\r\n\r\n")
                    return
                if not admits(self.headers["Authorization"]):
                    self.send_error(401)
                    return
                body = path.read_bytes()
                self.wfile.write(
                    b"HTTP/1.0 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body)
                )

        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate.settings()["ssl.keystore.location"])
        server = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), Handler))
        server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.02,)).start()
        self.addCleanup(server.shutdown)
        return f"https://127.0.0.1:{server.server_port}/keys"

    def test_keys_come_by_https_and_follow_the_provider(self):
        authority = Authority(self.folder)
        url = {"sasl.oauthbearer.jwks.endpoint.url": self.provider(authority.node())}
        self.serve(self.rsa, **url)
        self.wait_log(self.cluster, 1, "token_keys_not_loaded")
        self.serve(
            self.rsa,
            **url,
            **{
                "sasl.oauthbearer.jwks.ca.file": authority.ca,
                "sasl.oauthbearer.jwks.endpoint.refresh.ms": 1000,
            },
        )
        old = self.rsa.token("alice", {"kid": None})
        self.assertEqual(self.tries(old), 0)
        write(self.path, '{"keys": []}'.ljust((1 << 20) + 1))
        self.wait_log(self.cluster, 1, "more than 1048576 bytes")
        self.assertEqual(self.tries(old), 0)
        tokens.publish(self.path, self.curve)
        self.assertEqual(self.tries(self.curve.token("alice")), 0)
        self.assertEqual(self.tries(old), FAILED)
        self.assertEqual(self.tries(self.rsa.token("alice")), FAILED)

    def test_a_redirect_is_reported_as_one_without_the_secrets_of_the_url(self):
        authority = Authority(self.folder)
        url = self.provider(authority.node())
        settings = {
            "sasl.oauthbearer.jwks.endpoint.url": url.replace("://", "://me:s3@") + "/old",
            "sasl.oauthbearer.jwks.ca.file": authority.ca,
        }
        self.serve(self.rsa, **settings)
        self.wait_log(self.cluster, 1, f"HTTP 301 redirects to {url};")

    def test_access_tokens_of_cognito(self):
        """They name the app client in client_id. Its ID tokens name it in aud."""
        access = self.rsa.token("alice", aud=None, client_id=tokens.AUDIENCE, token_use="access")
        identity = self.rsa.token("alice", token_use="id")
        self.serve(self.rsa)
        self.wait_log(self.cluster, 1, "token_keys_loaded")
        self.assertEqual((self.tries(access), self.tries(identity)), (FAILED, 0))

        self.serve(self.rsa, **{"sasl.oauthbearer.audience.claim.name": "client_id"})
        self.wait_log(self.cluster, 1, "token_keys_loaded")
        self.assertEqual((self.tries(access), self.tries(identity)), (0, FAILED))
        self.assertEqual(self.tries(self.rsa.token("alice", client_id="other")), FAILED)

    def test_service_accounts(self):
        """The provider acts as Kubernetes' API server, which wants the node's current token."""

        def rotate(key):
            token = key.token("system:serviceaccount:jobs:roster", aud=[tokens.ISSUER])
            write(own, token + "\n")
            valid[:] = ["Bearer " + token]
            return token

        def expect(token, outcome):  # a login that waits too long for keys is closed
            decided = self.wait(lambda: {self.tries(token)} - {"closed"}, 30, "no decision")
            self.assertEqual(decided, {outcome})

        def restart(settings):
            self.cluster.kill(1)
            self.configure(settings)
            self.cluster.spawn(1)
            self.cluster.wait_leader()

        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        authority, own, valid = Authority(folder), folder / "token", []
        url = self.provider(authority.node(), valid.__contains__)
        pod = "system:serviceaccount:jobs:worker"
        for_api_server = rotate(self.rsa)
        self.serve(
            self.rsa,
            **{
                "sasl.oauthbearer.jwks.endpoint.url": url,
                "sasl.oauthbearer.jwks.ca.file": authority.ca,
                "sasl.oauthbearer.jwks.token.file": own,
                "sasl.oauthbearer.expected.issuer": "",
            },
        )
        expect(self.rsa.token(pod), 0)
        expect(for_api_server, FAILED)
        for issuer in None, "", "https://other.test":
            expect(self.rsa.token(pod, iss=issuer), FAILED)

        rotate(self.curve)
        tokens.publish(self.path, self.curve)
        expect(self.curve.token(pod), 0)

        valid.clear()
        restart({})
        expect(self.curve.token(pod), 0)
        self.assertEqual(self.tries(self.rsa.token(pod)), "closed", "saved keys may be stale")
        restart({"sasl.oauthbearer.jwks.endpoint.url": url + "/other"})
        self.assertEqual(self.tries(self.curve.token(pod)), "closed")
