"""SASL on the wire, written independently of the product, and the settings that enable it. By convention, the password of a user is
the name plus "-secret"."""

import base64
import hashlib
import hmac
import os
import struct
from typing import Any

from tests.harness.wire.kafka_wire import Connection
from tests.harness.wire.messages import load_apis

APIS = {api.name: api for api in load_apis().values()}
SECURITY = "org.apache.kafka.common.security"
MODULES = {"PLAIN": f"{SECURITY}.plain.PlainLoginModule", "SCRAM": f"{SECURITY}.scram.ScramLoginModule",
           "OAUTHBEARER": f"{SECURITY}.oauthbearer.OAuthBearerLoginModule", "GSSAPI": "com.sun.security.auth.module.Krb5LoginModule"}
SCRAM = ("SCRAM-SHA-256", "SCRAM-SHA-512")


def jaas(mechanism: str, **options: str) -> str:
    return " ".join([MODULES[mechanism.split("-")[0]], "required", *(f'{name}="{value}"' for name, value in options.items())]) + ";"


def client_settings(mechanism: str, **options: str) -> dict[str, str]:
    return {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": mechanism, "sasl.jaas.config": jaas(mechanism, **options)}


def password_settings(mechanism: str, user: str) -> dict[str, str]:
    return client_settings(mechanism, username=user, password=f"{user}-secret")


def scram_arguments(*users: str) -> list[str]:
    """For the format command."""
    return [word for user in users for name in SCRAM for word in ("--add-scram", f"{name}=[name={user},password={user}-secret]")]


class Refused(Exception):
    """The error code and the message of a failed login."""


class SaslConnection(Connection):
    handshake_version = 1
    lifetime_ms = 0

    def request(self, name: str, version: int, **fields: Any) -> Any:
        self.correlation += 1
        self.socket.sendall(APIS[name].frame(version, fields, self.correlation))
        return APIS[name].read(version, self.receive().data[4:])

    def handshake(self, mechanism: str) -> None:
        response = self.request("SaslHandshake", self.handshake_version, Mechanism=mechanism)
        if response["ErrorCode"]:
            raise Refused(response["ErrorCode"], ",".join(response["Mechanisms"]))

    def exchange(self, message: str) -> str:
        data = message.encode()
        if self.handshake_version == 0:
            self.socket.sendall(struct.pack(">i", len(data)) + data)
            return str(self.read(struct.unpack(">i", self.read(4))[0]), "utf-8")
        response = self.request("SaslAuthenticate", 2, AuthBytes=data)
        if response["ErrorCode"]:
            raise Refused(response["ErrorCode"], response["ErrorMessage"])
        self.lifetime_ms = response["SessionLifetimeMs"]
        return str(response["AuthBytes"], "utf-8")

    def plain(self, user: str, password: str = "", act_as: str = "") -> "SaslConnection":
        self.handshake("PLAIN")
        self.exchange(f"{act_as}\0{user}\0{password or user + '-secret'}")
        return self

    def scram(self, user: str, password: str = "", mechanism: str = SCRAM[0], extensions: str = "") -> "SaslConnection":
        digest = "sha" + mechanism[-3:]
        self.handshake(mechanism)
        first = f"n={user},r={os.urandom(12).hex()}{extensions}"
        challenge = self.exchange("n,," + first)
        nonce, salt, iterations = (part[2:] for part in challenge.split(","))
        salted = hashlib.pbkdf2_hmac(digest, (password or f"{user}-secret").encode(), base64.b64decode(salt), int(iterations))
        signed = f"{first},{challenge},c=biws,r={nonce}".encode()
        key = hmac.digest(salted, b"Client Key", digest)
        proof = bytes(a ^ b for a, b in zip(key, hmac.digest(hashlib.new(digest, key).digest(), signed, digest), strict=True))
        self.transcript = ["n,," + first, f"c=biws,r={nonce},p={base64.b64encode(proof).decode()}"]
        verifier = base64.b64decode(self.exchange(self.transcript[1])[2:])
        assert verifier == hmac.digest(hmac.digest(salted, b"Server Key", digest), signed, digest)
        return self

    def bearer(self, token: str) -> "SaslConnection":
        self.handshake("OAUTHBEARER")
        if self.exchange(f"n,,\1auth=Bearer {token}\1trace=1\1\1"):
            self.exchange("\1")
            raise AssertionError("the server reported an error and did not fail the login")
        return self

    def is_served(self) -> bool:
        try:
            return bool(self.metadata([])[0])
        except ConnectionError:
            return False

    def closes_silently(self) -> bool:
        try:
            return not self.socket.recv(1)
        except ConnectionError:
            return True
