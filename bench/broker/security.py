"""The cost of security beside Apache Kafka: `security.py --binaries DIR [--jars DIR]`.

Both brokers run on one CPU with a SASL_SSL listener, an RSA-2048 certificate, TLS 1.3 and the same cipher suite; clients run on
another CPU. A login is a new connection, a full handshake and SASL PLAIN. The Python client may be slower than a broker, so logins are
also given per second of broker CPU."""

import argparse
import contextlib
import os
import ssl
import statistics
import struct
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from bench.broker.brokers import CLIENT_CPU, Apache, Broker, Highwater
from tests.harness.security.certificates import RSA, Authority, connect_tls
from tests.harness.servers import free_port, wait_for_port
from tests.harness.wire.kafka_wire import Connection, string

RECORD_BYTES = 10_000
LOGIN_THREADS, LOGIN_SECONDS = 8, 3
SASL_HANDSHAKE, SASL_AUTHENTICATE = 17, 36


class WithSettings(Broker):
    """Adds settings that depend on the broker's ports."""

    def __init__(self, extra: Callable[[Broker], dict[str, str]], *arguments: str) -> None:
        self.extra = extra
        super().__init__(*arguments)

    def prepare(self) -> None:
        self.node.add_settings(self.extra(self))
        super().prepare()


class SecureHighwater(WithSettings, Highwater):
    warm_up_seconds = 1


class SecureApache(WithSettings, Apache):
    warm_up_seconds = 45  # for the JIT compiler

    def settings(self) -> dict[str, str]:
        return {"log.initial.task.delay.ms": "500"}  # else no topic is deleted in the first 30 seconds


def secure_listener(broker: Broker, port: int, authority: Authority) -> dict[str, str]:
    listeners = f"PLAINTEXT://127.0.0.1:{broker.port},SASL_SSL://127.0.0.1:{port}"
    return {
        "listeners": f"{listeners},CONTROLLER://127.0.0.1:{broker.controller_port}",
        "advertised.listeners": listeners,
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT",
        "ssl.cipher.suites": "TLS_AES_128_GCM_SHA256",
        "sasl.enabled.mechanisms": "PLAIN",
        "listener.name.sasl_ssl.plain.sasl.jaas.config": 'org.apache.kafka.common.security.plain.PlainLoginModule required user_bench="bench";',
        **authority.pem_settings(authority.issue("/CN=broker"))}


def log_in(port: int, context: ssl.SSLContext) -> Connection:
    connection = connect_tls(port, context)
    token = b"\0bench\0bench"
    for key, body in ((SASL_HANDSHAKE, string("PLAIN")), (SASL_AUTHENTICATE, struct.pack(">i", len(token)) + token)):
        if error := connection.call(key, 1, body).take("h"):
            raise RuntimeError(f"the login failed with error {error}")
    return connection


def measure_logins(broker: Broker, port: int, context: ssl.SSLContext) -> dict[str, float]:
    def repeat(_: int) -> int:
        done = 0
        while time.monotonic() < began + LOGIN_SECONDS:
            log_in(port, context).socket.close()
            done += 1
        return done

    cpu, began = broker.cpu_ns(), time.monotonic()
    with ThreadPoolExecutor(LOGIN_THREADS) as pool:
        count = sum(pool.map(repeat, range(LOGIN_THREADS)))
    seconds, busy = time.monotonic() - began, (broker.cpu_ns() - cpu) / 1e9
    return {"logins per second": count / seconds, "logins per broker CPU second": count / busy, "broker CPU load during logins": busy / seconds}


def measure_transfer(broker: Broker, port: int, authority: Authority, records: Path) -> dict[str, float]:
    broker.topics += 1
    topic, size = f"tls-{broker.topics}", records.stat().st_size
    with Connection(broker.port) as connection:
        connection.create_topic(topic, 1)
    kcat = ["kcat", "-b", f"127.0.0.1:{port}", "-t", topic, "-Xsecurity.protocol=SASL_SSL", f"-Xssl.ca.location={authority.certificate}",
            "-Xsasl.mechanism=PLAIN", "-Xsasl.username=bench", "-Xsasl.password=bench"]
    figures = {}
    for name, arguments in (("produce", ["-P", "-l", str(records)]), ("fetch", ["-C", "-c", str(size // RECORD_BYTES), "-f", "."])):
        cpu = broker.cpu_ns()
        subprocess.run(kcat + arguments, check=True, stdout=subprocess.DEVNULL, timeout=60)
        figures[f"{name}: CPU seconds per GB"] = (broker.cpu_ns() - cpu) / size
    broker.delete(topic)
    return figures


def measure_idle_memory(broker: Broker, port: int, context: ssl.SSLContext) -> dict[str, float]:
    log_in(port, context).socket.close()
    before = broker.memory("RssAnon")
    with contextlib.ExitStack() as idle:
        for _ in range(500):
            idle.enter_context(log_in(port, context))
        return {"KiB per idle connection": (broker.memory("RssAnon") - before) * 1024 / 500}


def measure_tls(broker: SecureHighwater | SecureApache, port: int, authority: Authority, records: Path, rounds: int) -> dict[str, float]:
    def one_round() -> dict[str, float]:
        return measure_transfer(broker, port, authority, records) | measure_logins(broker, port, context)

    context = authority.context()
    context.set_ecdh_curve("X25519")  # what Java clients offer first; the default depends on the system's openssl.cnf
    wait_for_port(port, broker.server.process, 60)
    memory = measure_idle_memory(broker, port, context) if isinstance(broker, Highwater) else {}  # a JVM's size shows its heap policy
    warm = time.monotonic() + broker.warm_up_seconds
    while time.monotonic() < warm:
        one_round()
    samples = [one_round() for _ in range(rounds)]
    medians = {name: statistics.median(sample[name] for sample in samples) for name in samples[0]}
    return medians | memory


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binaries", required=True, help="directory of highwater and rawgen")
    parser.add_argument("--jars", help="Apache Kafka's jars; without them only Highwater is measured")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--megabytes", type=int, default=300, help="per round")
    given = parser.parse_args()
    os.sched_setaffinity(0, {int(CLIENT_CPU)})
    with tempfile.TemporaryDirectory(prefix="highwater-security-") as folder, contextlib.ExitStack() as running:

        def start(name: str, extra: Callable[[Broker], dict[str, str]]) -> SecureHighwater | SecureApache:
            common = os.path.join(folder, name), "page-cache", os.path.join(given.binaries, "rawgen")
            broker = SecureApache(extra, given.jars, *common) if name == "apache" else SecureHighwater(extra, given.binaries, *common)
            running.callback(broker.stop)
            return broker

        def tls_figures(name: str) -> dict[str, float]:
            port = int(free_port())
            figures = measure_tls(start(name, lambda broker: secure_listener(broker, port, authority)), port, authority, records, given.rounds)
            running.close()
            return figures

        authority, records = Authority(os.path.join(folder, "ca"), RSA), Path(folder, "records")
        records.write_bytes((b"x" * (RECORD_BYTES - 1) + b"\n") * (given.megabytes * 1_000_000 // RECORD_BYTES))
        ours, theirs = tls_figures("highwater"), tls_figures("apache") if given.jars else {}
        print("| | Highwater | Apache Kafka | ratio |\n|---|---|---|---|")
        for name, value in ours.items():
            print(f"| {name} | {value:.2f} | " + (f"{theirs[name]:.2f} | {value / theirs[name]:.2f} |" if name in theirs else "| |"))
    return 0


if __name__ == "__main__":
    sys.exit(main())
