"""An identity provider for tests. The openssl command makes its keys and signatures.

    key = Key(directory, "first")                       # RSA; Key(…, curve=True) is P-256
    settings = publish(directory / "jwks.json", key)    # for the nodes
    key.token("alice"), key.token("alice", exp=0), key.token("alice", header={"alg": "PS256"})

A claim or a field of the header that is None is left out.
"""

import base64
import json
import os
import subprocess
import time

ISSUER, AUDIENCE = "https://issuer.test", "roster"


def encode(data):
    """Base64 as JSON Web Tokens use it."""
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def part(fields):
    """Encodes a token's header or claims."""
    present = {name: value for name, value in fields.items() if value is not None}
    return encode(json.dumps(present).encode())


def openssl(*arguments, data=b""):
    return subprocess.run(
        ["openssl", *map(str, arguments)], input=data, check=True, capture_output=True
    ).stdout


def raw_ecdsa_signature(der):
    """Converts openssl's SEQUENCE { INTEGER r, INTEGER s } to r and s with 32 bytes each. In DER,
    each of the three begins with a byte for its type and one for its length."""
    r_length = der[3]
    r = der[4 : 4 + r_length]
    s = der[4 + r_length + 2 :]
    return b"".join(int.from_bytes(number, "big").to_bytes(32, "big") for number in (r, s))


class Key:
    """A signing key. Its public part is in [public] as DER, and in [jwk] as a JSON Web Key."""

    def __init__(self, directory, name, curve=False, bits=2048):
        self.name = name
        self.curve = curve
        self.path = os.path.join(directory, name + ".key")
        self.algorithm = "ES256" if curve else "RS256"
        key_type = "EC" if curve else "RSA"
        option = "ec_paramgen_curve:P-256" if curve else f"rsa_keygen_bits:{bits}"
        openssl("genpkey", "-algorithm", key_type, "-pkeyopt", option, "-out", self.path)
        self.public = openssl("pkey", "-in", self.path, "-pubout", "-outform", "DER")
        if curve:
            # The DER ends with the two coordinates.
            x, y = self.public[-64:-32], self.public[-32:]
            numbers = {"crv": "P-256", "x": encode(x), "y": encode(y)}
        else:
            # The DER ends with the modulus, and five bytes for the exponent 65537.
            modulus = self.public[-5 - bits // 8 : -5]
            numbers = {"n": encode(modulus), "e": "AQAB"}
        self.jwk = {"kty": key_type, "kid": name, "use": "sig", **numbers}

    def sign(self, text, algorithm):
        """Returns the signature's bytes. [algorithm] is a name like RS256, PS384 or ES256."""
        family, hash_bits = algorithm[:2], algorithm[2:]
        options = [f"-sha{hash_bits}", "-sign", self.path]
        if family == "PS":
            options += ["-sigopt", "rsa_padding_mode:pss", "-sigopt", "rsa_pss_saltlen:digest"]
        signature = openssl("dgst", *options, data=text.encode())
        return raw_ecdsa_signature(signature) if self.curve else signature

    def unsigned(self, subject, header=None, **claims):
        """Returns HEADER.CLAIMS. By default, the claims are valid for an hour."""
        now = int(time.time())
        header = {"alg": self.algorithm, "kid": self.name, **(header or {})}
        defaults = {"sub": subject, "iss": ISSUER, "aud": AUDIENCE, "iat": now, "exp": now + 3600}
        return part(header) + "." + part(defaults | claims)

    def token(self, subject, header=None, **claims):
        text = self.unsigned(subject, header, **claims)
        algorithm = (header or {}).get("alg", self.algorithm)
        return text + "." + encode(self.sign(text, algorithm))


def publish(path, *keys):
    """Replaces the key set in one step, and returns the settings with which a node trusts it.
    [keys] are Keys, or JWKs."""
    with open(f"{path}.new", "w", encoding="ascii") as file:
        json.dump({"keys": [getattr(key, "jwk", key) for key in keys]}, file)
    os.replace(f"{path}.new", path)
    return {
        "sasl.oauthbearer.jwks.endpoint.url": f"file:{path}",
        "sasl.oauthbearer.expected.issuer": ISSUER,
        "sasl.oauthbearer.expected.audience": AUDIENCE,
    }
