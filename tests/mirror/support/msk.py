"""Mocks of Amazon MSK's listener for IAM and of STS, on loopback. The listener checks logins by the description of the library aws-msk-iam-auth,
and passes all other requests to a node."""

import base64
import contextlib
import hashlib
import hmac
import http.server
import json
import socket
import ssl
import struct
import threading
import urllib.parse
from typing import NamedTuple

from tests.harness.wire.group_client import Value, apis
from tests.harness.wire.messages import Reader, Writer

API_VERSIONS, SASL_HANDSHAKE, SASL_AUTHENTICATE = 18, 17, 36
SASL_AUTHENTICATION_FAILED = 58
REGION = "eu-west-1"
SIGNED_NAMES = ("Action", "X-Amz-Algorithm", "X-Amz-Credential", "X-Amz-Date", "X-Amz-Expires", "X-Amz-Security-Token", "X-Amz-SignedHeaders")


class Keys(NamedTuple):
    key_id: str
    secret: str
    token: str | None = None


OWN = Keys("OWNKEY", "own-secret")
ROLE = Keys("ROLEKEY", "role-secret", "role/session+token=")


def signer_of(host: str, fields: dict[str, str]) -> str | None:
    """The key id, if the signature is right. The names of `fields` are in lower case."""
    key_id, _, scope = fields["x-amz-credential"].partition("/")
    keys = next((one for one in (OWN, ROLE) if one.key_id == key_id), None)
    if not keys or fields.get("x-amz-security-token") != keys.token or fields["action"] != "kafka-cluster:Connect":
        return None
    query = "&".join(f"{name}={urllib.parse.quote(fields[name.lower()], safe='')}" for name in SIGNED_NAMES if name.lower() in fields)
    request = f"GET\n/\n{query}\nhost:{host}\n\nhost\n{hashlib.sha256().hexdigest()}"
    key = f"AWS4{keys.secret}".encode()
    for part in (fields["x-amz-date"][:8], REGION, "kafka-cluster", "aws4_request"):
        key = hmac.digest(key, part.encode(), "sha256")
    text = f"AWS4-HMAC-SHA256\n{fields['x-amz-date']}\n{scope}\n{hashlib.sha256(request.encode()).hexdigest()}"
    return key_id if hmac.digest(key, text.encode(), "sha256").hex() == fields["x-amz-signature"] else None


def user_of(mechanism: str, message: bytes) -> str | None:
    if mechanism == "AWS_MSK_IAM":
        fields = json.loads(message)
        return signer_of("127.0.0.1", fields) if (fields["version"], fields["host"]) == ("2020_10_22", "127.0.0.1") else None
    token = message.split(b"auth=Bearer ")[1].split(b"\x01")[0]
    url = urllib.parse.urlsplit(base64.urlsafe_b64decode(token + b"==").decode())
    return signer_of(f"kafka.{REGION}.amazonaws.com", {name.lower(): value for name, value in urllib.parse.parse_qsl(url.query)})


class MskListener:
    """The node behind it must advertise `port`."""

    def __init__(self, port: int, node_port: int, tls: ssl.SSLContext) -> None:
        self.node_port, self.tls = node_port, tls
        self.logins: list[tuple[str, str, bool]] = []  # mechanism, key id, and whether it renewed a session
        self.throttled_logins = self.session_ms = 0
        self.lock = threading.Lock()
        self.listener = socket.create_server(("127.0.0.1", port))
        self.bootstrap = f"127.0.0.1:{port}"
        threading.Thread(target=self.accept, daemon=True).start()

    def close(self) -> None:
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()

    def accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.serve, args=(self.listener.accept()[0],), daemon=True).start()

    def serve(self, plain: socket.socket) -> None:
        with contextlib.suppress(OSError), plain, self.tls.wrap_socket(plain, server_side=True) as client, client.makefile("rb") as requests, \
                socket.create_connection(("127.0.0.1", self.node_port)) as node, node.makefile("rb") as responses:
            mechanism, has_session = "", False
            while len(size := requests.read(4)) == 4:
                frame = requests.read(int.from_bytes(size))
                key, version, correlation, name_size = struct.unpack(">hhih", frame[:10])
                if key not in (SASL_HANDSHAKE, SASL_AUTHENTICATE):
                    if key != API_VERSIONS and not has_session:
                        return
                    node.sendall(size + frame)
                    size = responses.read(4)
                    client.sendall(size + responses.read(int.from_bytes(size)))
                    continue
                api, tags = apis()[key], b"\0" if key == SASL_AUTHENTICATE and version >= 2 else b""
                request = Reader(api.request, version, frame[10 + max(name_size, 0) + len(tags):]).struct(api.request.body)
                if key == SASL_HANDSHAKE:
                    mechanism, response = request["Mechanism"], {"Mechanisms": ["AWS_MSK_IAM", "OAUTHBEARER"]}
                else:
                    response = self.authenticate(mechanism, request["AuthBytes"], has_session)
                    has_session = "ErrorCode" not in response
                writer = Writer(api.response, version, None)
                writer.struct(api.response.body, response)
                client.sendall(struct.pack(">ii", len(writer.out) + len(tags) + 4, correlation) + tags + writer.out)

    def authenticate(self, mechanism: str, message: bytes, has_session: bool) -> Value:
        with self.lock:
            if self.throttled_logins > 0:
                self.throttled_logins -= 1
                return {"ErrorCode": SASL_AUTHENTICATION_FAILED, "ErrorMessage": "[1]: Too many connects"}
            if not (user := user_of(mechanism, message)):
                return {"ErrorCode": SASL_AUTHENTICATION_FAILED, "ErrorMessage": "[1]: Access denied"}
            self.logins.append((mechanism, user, has_session))
        acceptance = json.dumps({"version": "2020_10_22", "request-id": "1"}).encode() if mechanism == "AWS_MSK_IAM" else b""
        return {"AuthBytes": acceptance, "SessionLifetimeMs": self.session_ms}


class Sts(http.server.ThreadingHTTPServer):
    """Gives the keys ROLE to OWN, after `outages` responses with status 503."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), StsHandler)
        self.url, self.outages = f"http://127.0.0.1:{self.server_port}", 0
        self.roles: set[str] = set()
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def close(self) -> None:
        self.shutdown()
        self.server_close()


class StsHandler(http.server.BaseHTTPRequestHandler):
    server: Sts

    def do_POST(self) -> None:
        form = dict(urllib.parse.parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
        status, body = 403, ""
        if self.server.outages > 0:
            self.server.outages -= 1
            status = 503
        elif f"Credential={OWN.key_id}/" in self.headers["Authorization"]:
            self.server.roles.add(form["RoleArn"])
            status, body = 200, "<AccessKeyId>{}</AccessKeyId><SecretAccessKey>{}</SecretAccessKey><SessionToken>{}</SessionToken>".format(*ROLE)
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body.encode())

    def log_message(self, *_: object) -> None:
        pass
