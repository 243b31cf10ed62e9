"""A Kerberos KDC and an OAuth provider for tests. Both listen on loopback only, and Kerberos makes no DNS lookups."""

import base64
import http.server
import json
import os
import shutil
import ssl
import subprocess
import threading
import time
import urllib.parse
from pathlib import Path
from typing import Any

from tests.harness.servers import Server, free_port
from tests.harness.waiting import PATIENCE

REALM = "HIGHWATER.TEST"
KRB5_CONF = """[libdefaults]
  default_realm = {realm}
  dns_lookup_kdc = false
  dns_lookup_realm = false
  dns_uri_lookup = false
  dns_canonicalize_hostname = false
  rdns = false
  qualify_shortname = ""
  udp_preference_limit = 1
[realms]
  {realm} = {{
    kdc = 127.0.0.1:{port}
  }}
[domain_realm]
  localhost = {realm}
"""
KDC_CONF = """[realms]
  {realm} = {{
    kdc_listen = 127.0.0.1:{port}
    kdc_tcp_listen = 127.0.0.1:{port}
    database_name = {folder}/principals
    key_stash_file = {folder}/stash
  }}
[logging]
  default = FILE:{folder}/kerberos.log
"""


class Kdc:
    """MIT krb5kdc with a keytab for each principal. Programs find it through `environment`."""

    def __init__(self, folder: str, *principals: str) -> None:
        self.folder = Path(folder, "kdc")
        self.folder.mkdir()
        port = free_port()
        for name, template in (("krb5.conf", KRB5_CONF), ("kdc.conf", KDC_CONF)):
            (self.folder / name).write_text(template.format(realm=REALM, port=port, folder=self.folder), encoding="utf-8")
        self.environment = {"KRB5_CONFIG": f"{self.folder}/krb5.conf", "KRB5_KDC_PROFILE": f"{self.folder}/kdc.conf",
                            "KRB5CCNAME": f"FILE:{self.folder}/tickets", "KRB5RCACHEDIR": str(self.folder)}
        self.run("kdb5_util", "create", "-s", "-P", "master password")
        for principal in principals:
            self.run("kadmin.local", "addprinc", "-randkey", principal)
            self.new_key(principal)
        self.server = Server([self.program("krb5kdc"), "-n"], port, f"{self.folder}/kdc.log", environment=os.environ | self.environment)

    @staticmethod
    def program(name: str) -> str:
        return shutil.which(name) or f"/usr/sbin/{name}"

    def run(self, name: str, *arguments: str) -> None:
        subprocess.run([self.program(name), *arguments], env=os.environ | self.environment, check=True, stdout=subprocess.DEVNULL,
                       timeout=PATIENCE)

    def keytab(self, principal: str) -> str:
        return f"{self.folder}/{principal.replace('/', '_')}.keytab"

    def new_key(self, principal: str) -> None:
        self.run("kadmin.local", "ktadd", "-k", self.keytab(principal), principal)

    def kinit(self, principal: str) -> None:
        self.run("kinit", "-k", "-t", self.keytab(principal), principal)

    def options(self, principal: str) -> dict[str, str]:
        """For Krb5LoginModule."""
        return {"useKeyTab": "true", "storeKey": "true", "keyTab": self.keytab(principal), "principal": f"{principal}@{REALM}"}

    def close(self) -> None:
        self.server.kill()


def base64url(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def openssl(*arguments: str, data: bytes = b"") -> bytes:
    return subprocess.run(["openssl", *arguments], input=data, check=True, capture_output=True, timeout=PATIENCE).stdout


class SigningKey:
    """For RS256, ES256, or EdDSA with the curve Ed25519 or Ed448."""

    def __init__(self, folder: str, name: str, algorithm: str = "ES256") -> None:
        self.path = os.path.join(folder, f"{name}.key")
        self.header = {"alg": algorithm, "kid": name}
        if algorithm == "RS256":
            openssl("genrsa", "-out", self.path, "2048")
            modulus = bytes.fromhex(openssl("rsa", "-in", self.path, "-noout", "-modulus").decode().split("=")[1])
            self.jwk = self.header | {"kty": "RSA", "e": "AQAB", "n": base64url(modulus)}
        elif algorithm.startswith("Ed"):
            openssl("genpkey", "-algorithm", algorithm, "-out", self.path)
            self.header["alg"] = "EdDSA"
            point = openssl("pkey", "-in", self.path, "-pubout", "-outform", "DER")[12:]
            self.jwk = self.header | {"kty": "OKP", "crv": algorithm, "x": base64url(point)}
        else:
            openssl("ecparam", "-genkey", "-name", "prime256v1", "-out", self.path)
            point = openssl("pkey", "-in", self.path, "-pubout", "-outform", "DER")[-64:]
            self.jwk = self.header | {"kty": "EC", "crv": "P-256", "x": base64url(point[:32]), "y": base64url(point[32:])}

    def sign(self, claims: dict[str, Any], **header: Any) -> str:
        text = ".".join(base64url(json.dumps(part).encode()) for part in (self.header | header, claims))
        if self.jwk["kty"] == "OKP":  # OpenSSL signs only a file in one step
            Path(self.path + ".text").write_text(text, encoding="ascii")
            return f"{text}.{base64url(openssl('pkeyutl', '-sign', '-rawin', '-inkey', self.path, '-in', self.path + '.text'))}"
        signature = openssl("dgst", "-sha256", "-sign", self.path, data=text.encode())
        if self.jwk["kty"] == "EC":  # from two DER integers to two of 32 bytes
            end = 4 + signature[3]
            signature = b"".join(number[-32:].rjust(32, b"\0") for number in (signature[4:end], signature[end + 2:]))
        return f"{text}.{base64url(signature)}"

    def has_signed(self, text: str, signature: bytes) -> bool:
        if self.jwk["kty"] == "EC":  # from two integers of 32 bytes to DER
            numbers = [int.from_bytes(half, "big") for half in (signature[:32], signature[32:])]
            encoded = [number.to_bytes(number.bit_length() // 8 + 1, "big") for number in numbers]
            body = b"".join(bytes([2, len(number)]) + number for number in encoded)
            signature = bytes([0x30, len(body)]) + body
        Path(self.path + ".signature").write_bytes(signature)
        command = ["openssl", "dgst", "-sha256", "-prverify", self.path, "-signature", self.path + ".signature"]
        return subprocess.run(command, input=text.encode(), check=False, capture_output=True, timeout=PATIENCE).returncode == 0


class OAuthProvider(http.server.ThreadingHTTPServer):
    """Serves its key set at /keys, and at /token a token to each client whose secret is its id plus "-secret", and to the
    subject of an assertion that one of `client_keys` has signed."""

    def __init__(self, key: SigningKey, certificate: str = "", client_authority: str = "") -> None:
        super().__init__(("127.0.0.1", 0), ProviderHandler)
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificate)
            if client_authority:
                context.verify_mode = ssl.CERT_REQUIRED
                context.load_verify_locations(client_authority)
            self.socket = context.wrap_socket(self.socket, server_side=True)
        self.url = f"{'https' if certificate else 'http'}://127.0.0.1:{self.server_address[1]}"
        self.keys = [key]
        self.lifetime = 3600
        self.failures = 0  # so many of the next requests get the status 503
        self.requests: list[str] = []
        self.client_keys: list[SigningKey] = []
        self.assertions: list[tuple[dict[str, str], dict[str, Any], dict[str, Any]]] = []  # other form fields, header, claims
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def server_bind(self) -> None:
        """Without the name lookup of the base class."""
        self.socket.bind(self.server_address)
        self.server_address = self.socket.getsockname()

    def broker_settings(self) -> dict[str, str]:
        return {"sasl.oauthbearer.jwks.endpoint.url": f"{self.url}/keys", "sasl.oauthbearer.expected.issuer": "the-issuer",
                "sasl.oauthbearer.expected.audience": "other,kafka"}

    def claims(self, user: str, **changes: Any) -> dict[str, Any]:
        now = int(time.time())
        claims = {"sub": user, "iss": "the-issuer", "aud": "kafka", "iat": now, "exp": now + self.lifetime} | changes
        return {name: value for name, value in claims.items() if value is not None}

    def token(self, user: str, **changes: Any) -> str:
        return self.keys[0].sign(self.claims(user, **changes))

    def close(self) -> None:
        self.shutdown()
        self.server_close()


class ProviderHandler(http.server.BaseHTTPRequestHandler):
    server: OAuthProvider

    def respond(self, status: int, value: dict[str, Any]) -> None:
        self.server.requests.append(self.path)
        if self.server.failures > 0:
            self.server.failures -= 1
            status, value = 503, {}
        body = json.dumps(value).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self) -> None:
        self.respond(200, {"keys": [key.jwk for key in self.server.keys]})

    def grant_by_assertion(self, fields: dict[str, str]) -> None:
        assertion = fields.pop("client_assertion" if fields["grant_type"] == "client_credentials" else "assertion")
        header, claims, signature = (base64.urlsafe_b64decode(part + "==") for part in assertion.split("."))
        self.server.assertions.append((fields, json.loads(header), json.loads(claims)))
        if any(key.has_signed(assertion.rpartition(".")[0], signature) for key in self.server.client_keys):
            self.respond(200, {"access_token": self.server.token(json.loads(claims)["sub"]), "token_type": "Bearer"})
        else:
            self.respond(400, {"error": "invalid_grant"})

    def do_POST(self) -> None:
        form = self.rfile.read(int(self.headers["Content-Length"]))
        if "Authorization" not in self.headers:
            self.grant_by_assertion(dict(urllib.parse.parse_qsl(form.decode())))
            return
        user, _, secret = base64.b64decode(self.headers["Authorization"].split()[1]).decode().partition(":")
        if secret == f"{user}-secret" and b"grant_type=client_credentials" in form:
            self.respond(200, {"access_token": self.server.token(user), "token_type": "Bearer"})
        else:
            self.respond(401, {"error": "invalid_client"})

    def log_message(self, *_: Any) -> None:
        pass
