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
    descriptor = os.open(f"{path}.new", os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600)
    with open(descriptor, "w", encoding="utf-8") as file:
        file.write(text)
    os.replace(f"{path}.new", path)


def timestamp(seconds_from_now):
    """A time in the format of openssl's -startdate and -enddate."""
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
        if from_days is None:
            from_days = min(days, 0) - 1  # the day before today, or before it has expired
        self._create_request(subject)
        chain = self._sign_request(issuer, from_days, days)
        is_issued_by_intermediate = issuer and issuer.cert != issuer.ca
        if is_issued_by_intermediate:
            chain += read(issuer.cert)
        write(self.cert, chain)
        write(self.pem, read(self.key) + chain)

    def _create_request(self, subject):
        """Writes a new key, and a request to certify it."""
        files = ("-config", f"{self.base}.cnf", "-keyout", self.key, "-out", f"{self.base}.csr")
        openssl("req", "-new", *NEW_KEY, *files, "-utf8", "-multivalue-rdn", "-subj", subject)

    def _sign_request(self, issuer, from_days, days):
        """Returns the certificate as PEM. Without an issuer, it signs itself."""
        if issuer:
            signer = ("-cert", issuer.cert, "-keyfile", issuer.key)
        else:
            signer = ("-selfsign", "-keyfile", self.key)
        options = ("-batch", "-notext", "-preserveDN", "-extensions", "extensions")
        files = ("-config", f"{self.base}.cnf", "-in", f"{self.base}.csr")
        validity = ("-startdate", timestamp(from_days * DAY), "-enddate", timestamp(days * DAY))
        return openssl("ca", *options, *files, *signer, *validity)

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

    EXTENSIONS = "basicConstraints = critical,CA:true", "keyUsage = critical,keyCertSign,cRLSign"

    def __init__(self, directory, name="Test CA", days=365, issuer=None, extensions=EXTENSIONS):
        super().__init__(directory, issuer, f"/CN={name}", extensions, days)

    def issue(self, subject, hosts=(), usage="serverAuth,clientAuth", days=90, from_days=None):
        """[subject] is like "/O=Example/CN=x". A host is a name, an address, or like "URI:x"."""

        def alternative_name(host):
            if host.startswith(("DNS:", "IP:", "URI:", "email:")):
                return host
            is_address = ":" in host or host.replace(".", "").isdigit()
            return f"IP:{host}" if is_address else f"DNS:{host}"

        extensions = [
            "basicConstraints = CA:false",
            "keyUsage = critical,digitalSignature",
            "authorityKeyIdentifier = keyid",
            f"extendedKeyUsage = {usage}",
        ]
        if hosts:
            extensions.append("subjectAltName = " + ",".join(map(alternative_name, hosts)))
        return Certificate(self.directory, self, subject, extensions, days, from_days)

    def node(self, name="node", hosts=("localhost", "127.0.0.1"), **dates):
        return self.issue(f"/CN={name}", hosts, **dates)

    def client(self, name, **dates):
        """[name] is a common name, or a whole subject that begins with "/"."""
        subject = name if name.startswith("/") else f"/CN={name}"
        return self.issue(subject, usage="clientAuth", **dates)

    def context(self, certificate=None):
        """For a client in Python that trusts this authority, and shows [certificate]."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(self.ca)
        if certificate:
            context.load_cert_chain(certificate.pem)
        return context
