"""Certificates for tests, made by the openssl command. All keys are P-256; each takes about 30 ms.

ca = Authority(directory)
node = ca.node()                        # for localhost and 127.0.0.1, also good as a client's
settings = {"listeners": "SSL://...", **node.settings()}
alice = ca.client("alice")              # the subject CN=alice
ca.context(alice).wrap_socket(sock, server_hostname="localhost")
"""

import datetime
import itertools
import os
import ssl
import subprocess

DAY = 86400
NEW_KEY = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes")
CONFIGURATION = """[req]
distinguished_name = none
string_mask = utf8only
[none]
[ca]
default_ca = own
[own]
database = {base}.index
new_certs_dir = {directory}
rand_serial = yes
unique_subject = no
default_md = sha256
policy = none
[extensions]
subjectKeyIdentifier = hash
{extensions}
"""


def openssl(*arguments):
    done = subprocess.run(("openssl",) + arguments, capture_output=True, text=True)
    if done.returncode != 0:
        raise RuntimeError(f"openssl {' '.join(arguments)}: {done.stderr}")
    return done.stdout


def read(path):
    with open(path, encoding="ascii") as file:
        return file.read()


def write(path, text):
    """Replaces the file at once, so that a node never reads half of it. Only its owner reads it."""
    with open(
        os.open(f"{path}.new", os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w", encoding="utf-8"
    ) as file:
        file.write(text)
    os.replace(f"{path}.new", path)


def moment(seconds_from_now):
    when = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(0, seconds_from_now)
    return when.strftime("%Y%m%d%H%M%SZ")


class Certificate:
    """The paths .key (PKCS#8), .cert (with the chain, without the root), .pem (both in one file, as
    ssl.keystore.location wants it) and .ca (the root)."""

    numbers = itertools.count(1)

    def __init__(self, directory, issuer, subject, extensions, days, from_days=None):
        os.makedirs(directory, exist_ok=True)
        self.directory = str(directory)
        self.base = base = os.path.join(self.directory, f"{os.getpid()}-{next(self.numbers)}")
        self.key, self.cert, self.pem = f"{base}.key", f"{base}.crt", f"{base}.pem"
        self.ca = issuer.ca if issuer else self.cert
        write(f"{base}.index", "")
        write(
            f"{base}.cnf",
            CONFIGURATION.format(
                base=base, directory=self.directory, extensions="\n".join(extensions)
            ),
        )
        openssl(
            "req",
            "-new",
            "-config",
            f"{base}.cnf",
            *NEW_KEY,
            "-keyout",
            self.key,
            "-utf8",
            "-multivalue-rdn",
            "-subj",
            subject,
            "-out",
            f"{base}.csr",
        )
        signer = (
            ("-cert", issuer.cert, "-keyfile", issuer.key)
            if issuer
            else ("-selfsign", "-keyfile", self.key)
        )
        begins = min(days, 0) - 1 if from_days is None else from_days
        chain = openssl(
            "ca",
            "-batch",
            "-notext",
            "-preserveDN",
            "-config",
            f"{base}.cnf",
            *signer,
            "-extensions",
            "extensions",
            "-startdate",
            moment(begins * DAY),
            "-enddate",
            moment(days * DAY),
            "-in",
            f"{base}.csr",
        )
        if issuer and issuer.cert != issuer.ca:
            chain += read(issuer.cert)
        write(self.cert, chain)
        write(self.pem, read(self.key) + chain)

    def settings(self, prefix=""):
        """A node's keys for this certificate. [prefix] is like "listener.name.admin."."""
        return {
            f"{prefix}ssl.keystore.location": self.pem,
            f"{prefix}ssl.truststore.location": self.ca,
        }

    def pkcs12(self, password):
        """Returns the path of a PKCS#12 file with key and chain."""
        openssl(
            "pkcs12",
            "-export",
            "-in",
            self.cert,
            "-inkey",
            self.key,
            "-passout",
            f"pass:{password}",
            "-out",
            f"{self.base}.p12",
        )
        return f"{self.base}.p12"

    def encrypted(self, password):
        """Returns the path of a file like .pem, whose key needs the password."""
        key = openssl("pkcs8", "-topk8", "-in", self.key, "-passout", f"pass:{password}")
        write(f"{self.base}.encrypted.pem", key + read(self.cert))
        return f"{self.base}.encrypted.pem"

    def der(self):
        """As SSLSocket.getpeercert(True) returns it."""
        end = "-----END CERTIFICATE-----"
        return ssl.PEM_cert_to_DER_cert(read(self.cert).split(end)[0] + end)


class Authority(Certificate):
    """A root, or with [issuer] an intermediate one. Everywhere, [days] below 0 makes a certificate
    that has expired, and [from_days] above 0 one that is not valid yet."""

    def __init__(self, directory, name="Test CA", days=365, issuer=None):
        super().__init__(
            directory,
            issuer,
            f"/CN={name}",
            ("basicConstraints = critical,CA:true", "keyUsage = critical,keyCertSign,cRLSign"),
            days,
        )

    def issue(self, subject, hosts=(), usage="serverAuth,clientAuth", days=90, from_days=None):
        """[subject] is like "/O=Example/CN=x". A host is a name, an address, or like "URI:x"."""

        def alternative(host):
            if host.startswith(("DNS:", "IP:", "URI:", "email:")):
                return host
            return f"IP:{host}" if ":" in host or host.replace(".", "").isdigit() else f"DNS:{host}"

        extensions = [
            "basicConstraints = CA:false",
            "keyUsage = critical,digitalSignature",
            "authorityKeyIdentifier = keyid",
            f"extendedKeyUsage = {usage}",
        ]
        if hosts:
            extensions.append("subjectAltName = " + ",".join(map(alternative, hosts)))
        return Certificate(self.directory, self, subject, extensions, days, from_days)

    def node(self, name="node", hosts=("localhost", "127.0.0.1"), **dates):
        return self.issue(f"/CN={name}", hosts, **dates)

    def client(self, name, **dates):
        """[name] is a common name, or a whole subject that begins with "/"."""
        return self.issue(
            name if name.startswith("/") else f"/CN={name}", usage="clientAuth", **dates
        )

    def context(self, certificate=None):
        """For a client in Python that trusts this authority, and shows [certificate]."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(self.ca)
        if certificate:
            context.load_cert_chain(certificate.pem)
        return context
