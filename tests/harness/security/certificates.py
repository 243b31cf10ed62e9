"""Certificates and stores for tests and benchmarks, created with the openssl and keytool commands."""

import os
import ssl
import subprocess
import time
from pathlib import Path

from tests.harness.waiting import PATIENCE
from tests.harness.wire.kafka_wire import Connection

PASSWORD = "store-secret"
LOOPBACK = "DNS:localhost,IP:127.0.0.1"
EC = ("ec", "-pkeyopt", "ec_paramgen_curve:P-256")
RSA = ("rsa:2048",)


def _run(*command: str, given: bytes = b"") -> bytes:
    return subprocess.run(command, input=given, check=True, capture_output=True, timeout=PATIENCE).stdout


def _validity(days: int) -> list[str]:
    """OpenSSL 3.5 refuses a negative -days, and 3.0 has no -not_after."""
    if days >= 0 or b"-not_after" not in subprocess.run(["openssl", "x509", "-help"], capture_output=True, timeout=PATIENCE).stderr:
        return ["-days", str(days)]
    end = time.strftime("%Y%m%d%H%M%SZ", time.gmtime(time.time() + days * 86400))
    return ["-not_before", "20000101000000Z", "-not_after", end]


def write_properties(path: str, values: dict[str, str]) -> str:
    Path(path).write_text("".join(f"{key}={value}\n" for key, value in values.items()), encoding="utf-8")
    return path


class Authority:
    """A CA whose files are in a new directory."""

    def __init__(self, folder: str, key_type: tuple[str, ...] = EC) -> None:
        os.makedirs(folder)
        self.folder, self.key_type, self.issued = folder, key_type, 0
        self.certificate, self.key = os.path.join(folder, "ca.pem"), os.path.join(folder, "ca.key")
        _run("openssl", "req", "-x509", "-newkey", *key_type, "-noenc", "-subj", f"/CN={os.path.basename(folder)}",
             "-addext", "keyUsage=critical,keyCertSign,cRLSign", "-keyout", self.key, "-out", self.certificate)

    def issue(self, subject: str, names: str = LOOPBACK, days: int = 30) -> str:
        """Returns a PEM file with key and certificate. The serial number is `self.issued`; negative days mean expired."""
        self.issued += 1
        path = os.path.join(self.folder, f"{self.issued}.pem")
        request = _run("openssl", "req", "-newkey", *self.key_type, "-noenc", "-subj", subject, "-addext", f"subjectAltName={names}", "-keyout", path)
        with open(path, "ab") as file:
            file.write(_run("openssl", "x509", "-req", "-CA", self.certificate, "-CAkey", self.key, *_validity(days),
                            "-set_serial", str(self.issued), "-copy_extensions", "copy", given=request))
        return path

    def pem_settings(self, identity: str | None = None) -> dict[str, str]:
        own = {"ssl.keystore.type": "PEM", "ssl.keystore.location": identity} if identity else {}
        return {"ssl.truststore.type": "PEM", "ssl.truststore.location": self.certificate, **own}

    def jks_settings(self, identity: str) -> dict[str, str]:
        keys, trust = identity + ".keystore.jks", identity + ".truststore.jks"
        _run("openssl", "pkcs12", "-export", "-in", identity, "-certfile", self.certificate, "-passout", f"pass:{PASSWORD}", "-out", identity + ".p12")
        _run("keytool", "-importkeystore", "-srckeystore", identity + ".p12", "-srcstorepass", PASSWORD,
             "-destkeystore", keys, "-deststoretype", "JKS", "-deststorepass", PASSWORD)
        _run("keytool", "-importcert", "-noprompt", "-file", self.certificate, "-keystore", trust, "-storetype", "JKS", "-storepass", PASSWORD)
        return {"ssl.keystore.location": keys, "ssl.keystore.password": PASSWORD, "ssl.truststore.location": trust, "ssl.truststore.password": PASSWORD}

    def context(self, identity: str | None = None) -> ssl.SSLContext:
        context = ssl.create_default_context(cafile=self.certificate)
        if identity:
            context.load_cert_chain(identity)
        return context


def connect_tls(port: int, context: ssl.SSLContext) -> Connection:
    connection = Connection(port)
    connection.socket = context.wrap_socket(connection.socket, server_hostname="127.0.0.1")
    return connection
