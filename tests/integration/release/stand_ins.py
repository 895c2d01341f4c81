"""The services to which a rehearsal publishes, all on loopback. Each requires a login for uploads.

The OCI registry, the Python index (pypiserver) and the npm registry (Verdaccio) are real servers.
"""

import contextlib
import json
import os
import shlex
import socket
import ssl

from tests.harness import pins
from tests.harness.certificates import Authority
from tests.harness.machine import free_ports
from tests.harness.programs import need
from tests.harness.timing import wait_until
from tests.integration.deploy.commands import CACHE, run, spawn
from tests.integration.release.clone import HOST
from tests.integration.release.fake_services import PASSWORD, USER, Central, GitHub

# Go and gh expect port 443, so example.test gets a loopback address of its own.
HOST_ADDRESS = "127.0.44.3"
HOSTS_LINE = f"{HOST_ADDRESS} {HOST}"


class StandIns(contextlib.ExitStack):
    """[environment] has the variables that deploy/release/publish needs for them."""

    def __init__(self, directory):
        super().__init__()
        self.directory = directory
        self.origin = directory / "github/owner/roster.git"
        self.authority = Authority(directory)
        self.public_key = directory / "public-key.gpg"
        self.environment = {"MAVEN_OPTS": "-XX:TieredStopAtLevel=1"}  # it starts faster

    def start(self):
        need("apache2-utils", "docker-registry", "gnupg")
        certificate = self.authority.node(hosts=[HOST])
        run(f"""
            cd {self.directory}
            cat /etc/ssl/certs/ca-certificates.crt {self.authority.cert} >trusted.pem
            echo {HOSTS_LINE} | cat - /etc/hosts >hosts
        """)
        self.environment["SSL_CERT_FILE"] = f"{self.directory}/trusted.pem"
        python_port, npm_port, maven_port = free_ports(3)
        self._start_github(certificate)
        self._start_registry(certificate)
        self._start_python_index(python_port)
        self._start_npm_registry(npm_port)
        self._start_central(maven_port)
        self._generate_signing_key()

    def as_publisher(self, script):
        """Returns a command that runs [script] with the logins, where example.test resolves."""
        variables = [f"{name}={value}" for name, value in self.environment.items()]
        settings = self.directory / "publisher.env"
        settings.write_text(shlex.join(["export", *variables]))
        script = f"mount --bind {self.directory}/hosts /etc/hosts; . {settings}; {script}"
        return f"unshare --mount bash -ec {shlex.quote(script)}"

    def _serve(self, command, address):
        def is_listening():
            assert process.poll() is None, log.read_text()
            with socket.socket() as probe:
                return probe.connect_ex(address) == 0

        log = self.directory / f"{os.path.basename(command.split()[0])}.log"
        process = self.enter_context(spawn(command, log))
        self.callback(process.kill)
        wait_until(is_listening, 30, log.read_text)

    def _password_file(self, name, user, hash_option):
        path = self.directory / f"{name}.htpasswd"
        run(f"htpasswd -c -b {hash_option} {path} {user} {PASSWORD}")
        return path

    def _write_config(self, name, config):
        path = self.directory / f"{name}.yaml"
        path.write_text(json.dumps(config))
        return path

    def _start_github(self, certificate):
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(certificate.cert, certificate.key)
        self.github = self.enter_context(
            GitHub((HOST_ADDRESS, 443), self.directory / "github", tls)
        )
        self.environment.update(GH_TOKEN=PASSWORD, GH_ENTERPRISE_TOKEN=PASSWORD)

    def _start_registry(self, certificate):
        passwords = self._password_file("registry", USER, "-B")
        config = {
            "version": "0.1",
            "storage": {"filesystem": {"rootdirectory": f"{self.directory}/registry"}},
            "auth": {"htpasswd": {"realm": HOST, "path": str(passwords)}},
            "http": {
                "addr": f"{HOST_ADDRESS}:5443",
                "tls": {"certificate": certificate.cert, "key": certificate.key},
            },
        }
        path = self._write_config("registry", config)
        self._serve(f"docker-registry serve {path}", (HOST_ADDRESS, 5443))
        self.environment.update(REGISTRY_USER=USER, REGISTRY_PASSWORD=PASSWORD)

    def _start_python_index(self, port):
        tools = CACHE / "pypiserver"
        pins.install_python("pypiserver", tools)
        passwords = self._password_file("python", "__token__", "-s")
        packages = self.directory / "python"
        packages.mkdir()
        # PyPI accepts the same file twice. This server can only accept every repetition or none.
        self._serve(
            f"{tools}/bin/pypi-server run --interface 127.0.0.1 --port {port} --overwrite"
            f" --disable-fallback --passwords {passwords} {packages}",
            ("127.0.0.1", port),
        )
        self.python_url = f"http://127.0.0.1:{port}"
        self.environment.update(TWINE_REPOSITORY_URL=self.python_url, TWINE_PASSWORD=PASSWORD)

    def _start_npm_registry(self, port):
        tools = CACHE / "verdaccio"
        pins.install_node("verdaccio", tools)
        verdaccio = tools / "node_modules/.bin/verdaccio"
        config = {
            "listen": f"127.0.0.1:{port}",
            "storage": "npm",
            "auth": {"htpasswd": {"file": "npm.htpasswd"}},
            "packages": {"**": {"access": "$all", "publish": "$authenticated"}},
        }
        path = self._write_config("npm", config)
        self._serve(f"{verdaccio} --config {path}", ("127.0.0.1", port))

        self.npm_url = f"http://127.0.0.1:{port}"
        account = json.dumps({"name": USER, "password": PASSWORD})
        signup = f"{self.npm_url}/-/user/org.couchdb.user:{USER}"
        token = json.loads(run(f"curl --fail -X PUT --json @- {signup}", account))["token"]
        login = self.directory / "npmrc"
        login.write_text(f"//127.0.0.1:{port}/:_authToken={token}")
        self.environment.update(npm_config_registry=self.npm_url, npm_config_userconfig=login)

    def _start_central(self, port):
        self.central = self.enter_context(Central(("127.0.0.1", port), self.directory / "central"))
        self.maven_url = f"http://127.0.0.1:{port}"
        self.environment.update(
            CENTRAL_URL=self.maven_url, CENTRAL_USER=USER, CENTRAL_PASSWORD=PASSWORD
        )

    def _generate_signing_key(self):
        home = self.directory / "gnupg"
        home.mkdir(mode=0o700)
        gpg = f"gpg --homedir {home} --batch --pinentry-mode=loopback --passphrase {PASSWORD}"
        run(f"{gpg} --quick-generate-key rehearsal@{HOST}; {gpg} --export >{self.public_key}")
        key = run(f"{gpg} --armor --export-secret-keys")
        run(f"gpgconf --homedir {home} --kill gpg-agent")
        self.environment.update(SIGNING_KEY=key, SIGNING_PASSPHRASE=PASSWORD)
