"""Kafka Connect on three of our nodes: `connect.py --binary PATH --jars DIR --classes DIR [--lines N] [--rounds N]`.

Two workers in distributed mode read a file that grows, exactly once, into a topic, and write the topic to another file and to a
table of PostgreSQL. Workers and nodes die by kill -9 while lines are under way. At the end topic and table hold each line once, in the
order of the input; the file, whose connector promises no more, holds each line at least once."""

import argparse
import glob
import itertools
import json
import os
import pwd
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.request
from typing import Any, TextIO

from tests.broker.interop.programs import CommittedReader, Programs
from tests.broker.interop.word_count import LONG, VICTIMS, await_in_sync
from tests.harness import corpus as corpora
from tests.harness.apache.interop_node import run_alone
from tests.harness.clusters import Cluster
from tests.harness.node import BOTH
from tests.harness.paths import JARS_SCRIPT
from tests.harness.servers import Apache, Server, free_port
from tests.harness.waiting import PATIENCE, until

TOPIC, TABLE = "lines", "lines"
SETTINGS = {"default.replication.factor": "3", "min.insync.replicas": "2", "group.initial.rebalance.delay.ms": "0"}
WORKER = {
    "group.id": "connect",
    "config.storage.topic": "connect-configs", "offset.storage.topic": "connect-offsets", "status.storage.topic": "connect-status",
    "key.converter": "org.apache.kafka.connect.storage.StringConverter",
    "value.converter": "org.apache.kafka.connect.storage.StringConverter",
    "exactly.once.source.support": "enabled",
    # Otherwise sinks would also read what killed workers wrote in transactions that were never committed.
    "consumer.isolation.level": "read_committed",
    "plugin.discovery": "service_load",
    "offset.flush.interval.ms": "1000",
    # What a dead worker did goes to another one after two seconds, not after five minutes.
    "scheduled.rebalance.max.delay.ms": "2000",
}


def lines_of(folder: str, count: int) -> list[bytes]:
    """Numbered behind a ~, each with a package's name and what it is. The file source counts characters, not bytes: ASCII."""
    corpus = corpora.build(folder, count)
    with open(corpus.path, "rb") as file:
        entries = [record.split(corpora.FIELD_END, 1) for record in file.read().split(corpora.RECORD_END)[:-1]]
    found = [(name, re.search(rb"(?m)^Description[^:]*: (.*)", entry)) for name, entry in entries]
    return [b"~%d %s: %s" % (number, name, re.sub(rb"[^ -}]", b"?", text[1] if text else b"")) for number, (name, text) in enumerate(found)]


class Database:
    """A PostgreSQL of its own, on this machine only; its log goes into `folder`."""

    def __init__(self, folder: str) -> None:
        programs = sorted(glob.glob("/usr/lib/postgresql/*/bin")) or [os.path.dirname(shutil.which("initdb") or "")]
        self.programs, self.port = programs[-1], free_port()
        self.data = tempfile.mkdtemp(prefix="highwater-database-")
        # It refuses to run as root.
        self.user = "nobody" if os.geteuid() == 0 else None
        if self.user is not None:
            os.chown(self.data, pwd.getpwnam(self.user).pw_uid, -1)
        subprocess.run([self.program("initdb"), "-D", self.data, "-U", "connect", "--auth=trust", "-E", "UTF8", "--locale=C"], check=True,
                       capture_output=True, user=self.user, cwd="/")
        command = [self.program("postgres"), "-D", self.data, "-p", str(self.port), "-c", "listen_addresses=127.0.0.1", "-c", "unix_socket_directories="]
        if self.user is not None:
            command = ["setpriv", f"--reuid={self.user}", "--clear-groups", *command]
        self.server = Server(command, self.port, os.path.join(folder, "database.log"))
        ready = [self.program("pg_isready"), "-q", "-h", "127.0.0.1", "-p", str(self.port)]
        until(PATIENCE, "PostgreSQL being ready", lambda: subprocess.run(ready, check=False).returncode == 0)

    @staticmethod
    def is_there() -> bool:
        return bool(glob.glob("/usr/lib/postgresql/*/bin/postgres") or shutil.which("postgres"))

    def program(self, name: str) -> str:
        return os.path.join(self.programs, name)

    def ask(self, query: str) -> list[bytes]:
        """Rows, each as one line; none as long as there is no table."""
        done = subprocess.run([self.program("psql"), "-h", "127.0.0.1", "-p", str(self.port), "-U", "connect", "-At", "-c", query, "postgres"],
                              capture_output=True, timeout=PATIENCE)
        if done.returncode != 0 and b"does not exist" not in done.stderr:
            raise RuntimeError(f"{query}: {done.stderr.decode()}")
        return done.stdout.splitlines()

    def stop(self) -> None:
        self.server.stop(signal.SIGINT)
        shutil.rmtree(self.data)


class Workers(Programs):
    """Those of one Connect cluster."""

    def __init__(self, apache: Apache, folder: str, servers: str, plugins: str) -> None:
        super().__init__()
        self.apache, self.folder = apache, folder
        self.ports = {name: free_port() for name in ("one", "two")}
        for name, port in self.ports.items():
            settings = {**WORKER, "bootstrap.servers": servers, "listeners": f"http://127.0.0.1:{port}", "plugin.path": plugins}
            with open(self.config(name), "w", encoding="utf-8") as file:
                file.writelines(f"{key}={value}\n" for key, value in settings.items())

    def config(self, name: str) -> str:
        return os.path.join(self.folder, f"worker-{name}.properties")

    def start(self, name: str) -> None:
        command = [*self.apache.java, "org.apache.kafka.connect.cli.ConnectDistributed", self.config(name)]
        self.begin(name, command, os.path.join(self.folder, f"worker-{name}.log"))

    def ask(self, method: str, path: str, value: Any = None) -> Any:
        """The answer of any worker; None while none gives one."""
        body = None if value is None else json.dumps(value).encode()
        for name in self.running:
            request = urllib.request.Request(f"http://127.0.0.1:{self.ports[name]}{path}", body, {"Content-Type": "application/json"}, method=method)
            try:
                with urllib.request.urlopen(request, timeout=PATIENCE) as answer:
                    return json.load(answer)
            except urllib.error.HTTPError as problem:
                # A rebalance is under way, or the leader is gone.
                if problem.code not in (404, 409, 500, 503):
                    raise RuntimeError(f"{method} {path}: {problem.code} {problem.read().decode()}") from problem
            except OSError:
                continue
        return None

    def create(self, name: str, config: dict[str, str]) -> None:
        until(LONG, f"Connect taking {name}", lambda: self.ask("PUT", f"/connectors/{name}/config", config))

    def check(self) -> None:
        self.check_alive()
        status = self.ask("GET", "/connectors?expand=status") or {}
        for name, about in status.items():
            for part in (about["status"]["connector"], *about["status"]["tasks"]):
                if part["state"] == "FAILED":
                    raise RuntimeError(f"{name} failed: {part.get('trace', '')[:3000]}")


class Reader(CommittedReader):
    """What a committed reader finds in the topic."""

    def __init__(self, servers: str) -> None:
        self.lines: list[bytes] = []
        super().__init__(servers, TOPIC, "%s\n")

    def take(self, line: bytes) -> None:
        self.lines.append(line)


def written_to(path: str) -> set[bytes]:
    """The whole lines of the file sink. What a kill left of one stands before the next."""
    if not os.path.exists(path):
        return set()
    with open(path, "rb") as file:
        return {line[line.rfind(b"~") :] for line in file.read().split(b"\n")[:-1]}


def difference(what: str, found: list[bytes], wanted: list[bytes]) -> str:
    pair = next((pair for pair in zip(found, wanted) if pair[0] != pair[1]), None)
    return f"{what} has {len(found)} lines instead of {len(wanted)}, first difference {pair}"


def connectors(folder: str, database: Database | None) -> dict[str, dict[str, str]]:
    found = {
        "source": {"connector.class": "org.apache.kafka.connect.file.FileStreamSourceConnector", "file": os.path.join(folder, "input.txt"),
                   "topic": TOPIC, "exactly.once.support": "required"},
        "file": {"connector.class": "org.apache.kafka.connect.file.FileStreamSinkConnector", "file": os.path.join(folder, "output.txt"),
                 "topics": TOPIC},
    }
    if database is not None:
        found["table"] = {
            "connector.class": "io.debezium.connector.jdbc.JdbcSinkConnector", "topics": TOPIC,
            "connection.url": f"jdbc:postgresql://127.0.0.1:{database.port}/postgres", "connection.username": "connect", "connection.password": "connect",
            "collection.name.format": TABLE, "schema.evolution": "basic",
            # Place and offset are the key: what comes again is there already.
            "insert.mode": "upsert", "primary.key.mode": "kafka",
            "transforms": "hoist", "transforms.hoist.type": "org.apache.kafka.connect.transforms.HoistField$Value", "transforms.hoist.field": "line",
        }
    return found


def run(binary: str, apache: Apache, folder: str, jdbc: str, count: int, rounds: int, log: TextIO) -> str:
    def tell(what: str) -> None:
        print(f"{time.monotonic() - begun:6.1f} s  {what}", file=log, flush=True)

    begun = time.monotonic()
    lines = lines_of(folder, count)
    source, output = os.path.join(folder, "input.txt"), os.path.join(folder, "output.txt")
    plugins = os.path.join(folder, "plugins")
    os.mkdir(plugins)
    if jdbc:
        os.symlink(jdbc, os.path.join(plugins, "jdbc"))
    database = Database(folder) if jdbc and Database.is_there() else None
    try:
        with Cluster(folder, binary, None, dict.fromkeys((1, 2, 3), "highwater"), SETTINGS, roles=BOTH) as quorum:
            servers = ",".join(member.bootstrap for member in quorum.brokers())
            subprocess.run([quorum.binary, "topics", "--bootstrap-server", servers, "--create", "--topic", TOPIC], check=True, capture_output=True,
                           timeout=PATIENCE)
            # The file connectors of 4.4 are not published.
            workers, reader = Workers(apache.of_release("4.3"), folder, servers, plugins), Reader(servers)
            victims = itertools.cycle(VICTIMS)
            written = 0

            def arrived(what: str, is_there: Any) -> None:
                def look() -> bool:
                    if is_there():
                        return True
                    workers.check()
                    time.sleep(0.2)
                    return False

                until(LONG, what, look)

            try:
                for name in workers.ports:
                    workers.start(name)
                open(source, "wb").close()
                for name, config in connectors(folder, database).items():
                    workers.create(name, config)
                tell("the connectors are there")
                for number in range(rounds + 1):
                    until_here = len(lines) * (number + 1) // (rounds + 1)
                    with open(source, "ab") as file:
                        file.writelines(line + b"\n" for line in lines[written:until_here])
                    arrived("lines being under way", lambda before=written: len(reader.lines) > before)
                    written = until_here
                    if number < rounds:
                        victim = next(victims)
                        tell(f"{len(reader.lines)} lines are there; {victim} dies")
                        if isinstance(victim, str):
                            workers.kill(victim)
                            workers.start(victim)
                        else:
                            quorum.kill(victim)
                            quorum.start([victim])
                            await_in_sync(quorum)
                    arrived(f"{written} lines in the topic", lambda: len(reader.lines) >= written)
                tell("all lines are in the topic")
                arrived("all lines in the file", lambda: written_to(output) >= set(lines))
                tell("and in the file")
                if database is not None:
                    count_rows = f"select count(*) from {TABLE}"
                    arrived("all lines in the table", lambda: int((database.ask(count_rows) or [b"0"])[0]) >= len(lines))
                    tell("and in the table")
                workers.stop()
            except AssertionError as problem:
                raise RuntimeError(f"{problem}: {difference('the topic', reader.lines, lines)}") from problem
            finally:
                workers.close()
                reader.close()
            if reader.lines != lines:
                raise RuntimeError(difference("the topic", reader.lines, lines))
            if database is not None:
                rows = database.ask(f"select line from {TABLE} order by __connect_offset")
                if rows != lines:
                    raise RuntimeError(difference("the table", rows, lines))
    finally:
        if database is not None:
            database.stop()
    return f"{len(lines)} lines through a topic to a file{' and to PostgreSQL' if database else ' (NOT RUN: the JDBC sink)'}, {rounds} kills"


def jdbc_sink() -> str:
    """The folder of its jars; empty when they cannot be had."""
    done = subprocess.run([JARS_SCRIPT, "jdbc"], capture_output=True, text=True)
    return done.stdout.strip() if done.returncode == 0 else ""


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--lines", type=int, default=20_000)
    parser.add_argument("--rounds", type=int, default=5, help="of a kill each")
    return run_alone("connect", parser, lambda given, apache, folder: "Kafka Connect copies each line: " + run(
        given.binary, apache, folder, jdbc_sink(), given.lines, given.rounds, sys.stdout))


if __name__ == "__main__":
    sys.exit(main())
