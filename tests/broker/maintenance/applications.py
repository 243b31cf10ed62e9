"""The applications, and the commands that run them. One process hosts those of one client library:

    PROGRAM SERVERS CA_FILE OPEN_MS APPLICATION...

An application's name is also its group, its transactional id and the topic that it writes. The name ends with its role:

    producer  writes each line of standard input, with idempotence; the key is the number that begins the line
    writer    one of twelve, which take turns to write twelve lines in a transaction that also commits an offset
    group     reads the topic `feed`, with automatic commits
    copier    copies the feed in transactions. Each stays open for OPEN_MS, so that an operation finds one open

A program prints `APPLICATION done KEY`, `APPLICATION assigned` after a rebalance, and `APPLICATION error TEXT`. Applications set only
what their role and TLS require, and repeat no call. One that fails is started again after a second, with new clients."""

import sys
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from tests.broker.interop.clients import catalogue
from tests.harness.downloads import installed
from tests.harness.paths import built_program

PROGRAMS = Path(__file__).with_name("programs")
FEED = "feed"
OBSERVED = ("flink", "streams")  # they commit by themselves, so a reader of their output reports what is done
ROLES = ("producer", "group", "copier")
WRITERS = tuple(f"transactional-{number}-writer" for number in range(12))
WRITER_KEYS = 12  # in a transaction; a multiple of the feed's partitions
# Up to eight virtual machines share two cores.
FRUGAL_JVM = ("-XX:TieredStopAtLevel=1", "-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote")
DEBIAN_PYTHON = "/usr/bin/python3"


@dataclass(frozen=True)
class Library:
    name: str
    applications: tuple[str, ...]
    command: Callable[[], list[str]]  # downloads and compiles what is missing


def role_of(application: str) -> str:
    return application.rpartition("-")[2]


def is_producer(application: str) -> bool:
    return role_of(application) in (FEED, "producer", "writer")


def writes(producer: str, key: int) -> bool:
    return producer not in WRITERS or producer == WRITERS[key // WRITER_KEYS % len(WRITERS)]


def has_topic(application: str) -> bool:
    return role_of(application) not in ("group", "share", "admin")


def in_all_roles(library: str) -> tuple[str, ...]:
    return tuple(f"{library}-{role}" for role in ROLES)


def java(name: str, package: str, applications: tuple[str, ...], *flags: str) -> Library:
    def compile_in(client: catalogue.Client, folder: str) -> list[str]:
        path = f"{folder}:{client.source}:{installed(package)}/libs/*"
        sources = {f"{role_of(each).title()}Application.java" for each in applications}
        catalogue.once(folder, lambda: catalogue.tool(["javac", "-J-XX:TieredStopAtLevel=1", "-cp", path, "-d", folder, *sources], client.source))
        return ["java", "-Xmx512m", "-XX:+UseSerialGC", *FRUGAL_JVM, "-Djava.io.tmpdir=.", *flags, "-cp", path, "Application"]

    return Library(name, applications, lambda: catalogue.build(catalogue.Client(f"maintenance-{name}", name, package, compile_in, str(PROGRAMS / "java"))))


def go() -> list[str]:
    return catalogue.build(catalogue.Client("maintenance-go", "Go", "", catalogue.go, str(PROGRAMS / "go")))


def own_client() -> list[str]:
    return [built_program("maintenance_applications")]


def recent_librdkafka() -> list[str]:
    return ["env", f"PYTHONPATH={installed('confluent-kafka')}", sys.executable, str(PROGRAMS / "librdkafka.py")]


def library(name: str, command: Callable[[], list[str]]) -> Library:
    return Library(name, in_all_roles(name), command)


LIBRARIES = (
    java("java-2.8", "kafka-2.8", in_all_roles("java-2.8")),
    java("java-3.9", "kafka-3.9", (*in_all_roles("java-3.9"), "streams")),
    java("java-4.4", "kafka-4.4", (*in_all_roles("java-4.4"), "java-4.4-kip848-group", "share", "admin")),
    java("flink", "flink-1.20", ("flink",), "--add-opens=java.base/java.util=ALL-UNNAMED", "--add-opens=java.base/java.lang=ALL-UNNAMED"),
    library("librdkafka-debian", lambda: [DEBIAN_PYTHON, str(PROGRAMS / "librdkafka.py")]),
    library("librdkafka-2.16", recent_librdkafka),
    Library("transactional", WRITERS, recent_librdkafka),
    library("franz-go", go),
    library("sarama", go),
    library("kafkajs", lambda: ["env", f"NODE_PATH={installed('kafkajs')}/node_modules", "node", str(PROGRAMS / "kafkajs.cjs")]),
    library("highwater", own_client),
    java("probe", "kafka-4.4", in_all_roles("probe"), "-Dprobe=true"),
)
APPLICATIONS = tuple(name for each in LIBRARIES for name in each.applications)


def hosting(applications: tuple[str, ...]) -> list[Library]:
    """The libraries with only these applications, and the one that writes the feed."""
    chosen = [Library(each.name, tuple(name for name in each.applications if name in applications), each.command) for each in LIBRARIES]
    feed = Library(FEED, (FEED, *(name for name in OBSERVED if name in applications)), own_client)
    return [feed, *(each for each in chosen if each.applications)]
