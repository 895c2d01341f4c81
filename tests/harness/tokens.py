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
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def part(fields):
    return encode(json.dumps({k: v for k, v in fields.items() if v is not None}).encode())


def openssl(*arguments, data=b""):
    return subprocess.run(
        ["openssl", *map(str, arguments)], input=data, check=True, capture_output=True
    ).stdout


class Key:
    def __init__(self, directory, name, curve=False, bits=2048):
        self.name, self.curve, self.path = name, curve, os.path.join(directory, name + ".key")
        kind = ("EC", "ec_paramgen_curve:P-256") if curve else ("RSA", f"rsa_keygen_bits:{bits}")
        openssl("genpkey", "-algorithm", kind[0], "-pkeyopt", kind[1], "-out", self.path)
        self.public = openssl("pkey", "-in", self.path, "-pubout", "-outform", "DER")
        if curve:
            numbers = {
                "crv": "P-256",
                "x": encode(self.public[-64:-32]),
                "y": encode(self.public[-32:]),
            }
        else:
            numbers = {"n": encode(self.public[-5 - bits // 8 : -5]), "e": "AQAB"}
        self.jwk = {"kty": kind[0], "kid": name, "use": "sig", **numbers}

    def sign(self, text, algorithm):
        pss = ["-sigopt", "rsa_padding_mode:pss", "-sigopt", "rsa_pss_saltlen:digest"]
        der = openssl(
            "dgst",
            "-sha" + algorithm[2:],
            "-sign",
            self.path,
            *(pss if algorithm[0] == "P" else []),
            data=text.encode(),
        )
        if not self.curve:
            return der
        numbers = der[4 : 4 + der[3]], der[6 + der[3] :]
        return b"".join(int.from_bytes(n, "big").to_bytes(32, "big") for n in numbers)

    def unsigned(self, subject, header=None, **claims):
        now = time.time()
        return (
            part({"alg": "ES256" if self.curve else "RS256", "kid": self.name, **(header or {})})
            + "."
            + part(
                {
                    "sub": subject,
                    "iss": ISSUER,
                    "aud": AUDIENCE,
                    "iat": int(now),
                    "exp": int(now) + 3600,
                    **claims,
                }
            )
        )

    def token(self, subject, header=None, **claims):
        text = self.unsigned(subject, header, **claims)
        algorithm = (header or {}).get("alg", "ES256" if self.curve else "RS256")
        return text + "." + encode(self.sign(text, algorithm))


def publish(path, *keys):
    """Replaces the key set in one step. [keys] are Keys, or JWKs."""
    with open(f"{path}.new", "w", encoding="ascii") as file:
        json.dump({"keys": [getattr(key, "jwk", key) for key in keys]}, file)
    os.replace(f"{path}.new", path)
    return {
        "sasl.oauthbearer.jwks.endpoint.url": f"file:{path}",
        "sasl.oauthbearer.expected.issuer": ISSUER,
        "sasl.oauthbearer.expected.audience": AUDIENCE,
    }
