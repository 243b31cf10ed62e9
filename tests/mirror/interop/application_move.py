"""Moves a whole application from Apache Kafka to Highwater by docs/migration/mirroring.md, and back.

Debian's package index flows from a file through a Connect source, Kafka Streams with a schema, a share group and a sink into another file. After
`promote`, that file has each line once, and the ranks that Kafka Streams counts have no gap. After a kill and `failover`, it has each line at least
once. For the way back, Highwater takes over the first site's directory, and returns it to Apache Kafka afterwards.
"""

import argparse
import collections
import contextlib
import json
import os
import subprocess
import tempfile
import types
from collections.abc import Callable
from pathlib import Path

from tests.harness import corpus
from tests.harness.apache.apache_connect import ApacheWorker
from tests.harness.connect.connect_api import SINK, SOURCE, append, cluster_settings, create, lines_in, path_of, wait_for_states
from tests.harness.paths import BINARY
from tests.harness.schema_registry import ok, record, register
from tests.harness.servers import Apache
from tests.harness.services import Service, write_properties
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.txn_client import Producer, read
from tests.mirror.interop.package_index import say
from tests.mirror.interop.sites import schemas_of
from tests.mirror.support.mirror_maker import Site

PARTITIONS = 2
TOPICS = ("index.lines", "index.ranked", "index.done")
REPARTITION = "index-ranker-sections-repartition"
GROUPS = ("index-ranker", "index-workers", "connect-writer")
BROKER = {"share.coordinator.state.topic.num.partitions": 1, "group.share.heartbeat.interval.ms": 500, "group.share.min.heartbeat.interval.ms": 500,
          "auto.create.topics.enable": "false", "log.cleaner.dedupe.buffer.size": 1 << 24}
DEFAULT_TOPICS = {"offset.storage.topic": "connect-offsets", "status.storage.topic": "connect-status"}
PARTS = 5


class Location:
    """A broker with its registry and its worker, and the application while it runs there."""

    def __init__(self, move: "Move", name: str, kind: str) -> None:
        self.move, self.folder = move, os.path.join(move.folder, name)
        self.site = move.stack.enter_context(Site(self.folder, BINARY, BROKER, apache=move.apache, kind=kind))
        self.registry = self.service("registry", {"kafkastore.bootstrap.servers": self.site.bootstrap, "kafkastore.topic.replication.factor": 1})
        self.file = write_properties(os.path.join(self.folder, "client.properties"),
                                     {"bootstrap.servers": self.site.bootstrap, "schema.registry.url": self.registry.url})
        if kind == "apache":
            host = types.SimpleNamespace(bootstrap=self.site.bootstrap, folder=self.folder, processes=[])
            self.worker = ApacheWorker(host, move.apache.jars, cluster_settings("connect") | DEFAULT_TOPICS)
            move.stack.callback(self.worker.kill)
        else:
            self.start_worker(cluster_settings("connect") | DEFAULT_TOPICS)

    def service(self, verb: str, settings: dict[str, object]) -> Service:
        service = Service(BINARY, verb, self.folder, settings)
        self.move.stack.callback(service.kill)
        return service.wait_ready()

    def start_worker(self, settings: dict[str, object]) -> None:
        self.worker = self.service("connect", settings | {"bootstrap.servers": self.site.bootstrap, "highwater.file.allowed.paths": self.move.folder})

    def restart(self, kind: str) -> None:
        """The broker and the registry."""
        self.registry.kill()
        self.site.node.stop()
        self.site.node.start(kind)
        self.site.reconnect()
        self.registry.start().wait_ready()

    def start_application(self) -> None:
        create(self.worker, "reader", {"connector.class": SOURCE, "file": self.move.input, "topic": "index.lines"})
        create(self.worker, "writer", {"connector.class": SINK, "file": self.move.output, "topics": "index.done"})
        self.log = Path(tempfile.mkdtemp(dir=self.folder), "application.log")
        with self.log.open("wb") as log:
            self.application = subprocess.Popen([*self.move.apache.java, "IndexApplication", self.site.bootstrap, self.registry.url, self.log.parent],
                                                stdin=subprocess.PIPE, stdout=log, stderr=log)
        self.move.stack.callback(self.application.wait)
        self.move.stack.callback(self.application.kill)

    def wait(self, what: str, condition: Callable[[], object]) -> None:
        def look() -> object:
            assert self.application.poll() is None, self.log.read_text()[-4000:]
            return condition()

        until(PATIENCE, what, look)

    def stop_connector(self, name: str) -> None:
        self.worker.put(path_of(name, "stop"))
        wait_for_states(self.worker, name, "STOPPED")

    def stop_application(self) -> None:
        for name in ("reader", "writer"):
            self.stop_connector(name)
        self.application.communicate(b"\n", PATIENCE)
        assert self.application.returncode == 0, self.log.read_text()[-4000:]

    def offsets(self, topic: str, time: str) -> int:
        """The sum over its partitions."""
        return sum(int(line.rsplit(":", 1)[1]) for line in self.site.tool("get-offsets", "--topic", topic, "--time", time).split())

    def first_batches(self) -> dict[str, bytes]:
        """A mirror would not write these bytes, since it removes the producer's id."""
        logs = (path for topic in TOPICS for path in Path(self.site.node.data).glob(f"{topic}-*/{0:020}.log"))
        return {path.parent.name: path.read_bytes()[:4096] for path in logs if path.stat().st_size >= 4096}

    def try_mirror(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([BINARY, "mirror", *arguments, "--url", self.worker.url], capture_output=True, text=True, timeout=2 * PATIENCE)

    def mirror(self, *arguments: str, status: int = 0) -> str:
        done = self.try_mirror(*arguments)
        print(f"$ highwater mirror {' '.join(arguments)}\n{done.stdout}{done.stderr}", file=self.move.transcript, flush=True)
        assert done.returncode == status, f"mirror {arguments} ended with {done.returncode}:\n{done.stdout}{done.stderr}"
        return done.stdout + done.stderr

    def promote(self, name: str) -> None:
        """Kafka Streams does not leave its group, so its session has to expire."""
        with contextlib.suppress(AssertionError):
            until(PATIENCE / 2, "a safe switch", lambda: self.try_mirror("promote", name, "--dry-run").returncode == 0)
        self.mirror("promote", name, "--dry-run")
        self.mirror("promote", name)
        verified = self.mirror("verify", name, "-b", self.site.bootstrap)
        assert "were not compared" not in verified, verified
        status = json.loads(self.mirror("status", name, "-o", "json"))
        copied = {item["name"] for item in status["inventory"] if item["state"] == "copied"}
        assert status["state"] == "promoted" and copied >= {*GROUPS, "reader"}, status["inventory"]


class Move:
    def __init__(self, folder: str, apache: Apache, lines: list[str], stack: contextlib.ExitStack) -> None:
        os.makedirs(folder)
        self.folder, self.apache, self.lines, self.stack = folder, apache, lines, stack
        self.input, self.output, self.parts = os.path.join(folder, "input"), os.path.join(folder, "output"), 0
        self.transcript = stack.enter_context(open(os.path.join(folder, "commands.log"), "w", encoding="utf-8"))
        self.a, self.b = Location(self, "a", "apache"), Location(self, "b", "highwater")
        for topic in TOPICS:
            self.a.site.create(topic, PARTITIONS)
        ok(register(self.a.registry, "index.older-value", record(name="Older", size="long")))  # so that the application's id is not the first
        self.a.site.tool("configs", "--alter", "--group", "index-workers", "--add-config",
                         "share.auto.offset.reset=earliest,share.isolation.level=read_committed,share.record.lock.duration.ms=60000")
        self.feed()
        self.a.start_application()
        self.b.mirror("create", "move", "--source", self.a.file, "--topics", "index.*", "--target-registry", self.b.registry.url,
                      "--set", "sync.group.offsets.interval.seconds=1")
        self.wait_for_sink(self.a)
        self.b.mirror("status", "move", "--wait")
        say(f"{self.fed} lines have passed the application on Apache Kafka, and are mirrored")

    @property
    def fed(self) -> int:
        return len(self.lines) * self.parts // PARTS

    def feed(self) -> None:
        first = self.fed
        self.parts += 1
        append(self.input, "".join(f"{line}\n" for line in self.lines[first:self.fed]))

    def sunk(self) -> list[tuple[str, int]]:
        """Each line with its rank."""
        return [(line, int(rank)) for line, _, rank in (one.rpartition("\t") for one in lines_in(self.output))]

    def wait_for_sink(self, location: Location) -> None:
        expected = set(self.lines[:self.fed])
        try:
            location.wait("every line in the sink", lambda: {line for line, _ in self.sunk()} == expected)
        except AssertionError as error:
            missing = expected - {line for line, _ in self.sunk()}
            raise AssertionError(f"{error}; {len(missing)} are missing, such as {sorted(missing)[:3]}") from None

    def run_at(self, location: Location) -> None:
        self.feed()
        location.start_application()
        self.wait_for_sink(location)
        if location is self.b:  # a failover may leave repeated lines on their way
            self.drain(location)
        location.stop_application()

    def drain(self, location: Location) -> None:
        def lags(kind: str, group: str) -> list[int]:
            header, *rows = (line.split() for line in location.site.tool(kind, "--describe", "--group", group).splitlines() if line.strip())
            return [int(row[header.index("LAG")].replace("-", "1")) for row in rows]

        location.wait("a share group without lag", lambda: not any(lags("share-groups", "index-workers")))

    def assert_exactly_once(self) -> None:
        sunk = self.sunk()
        assert sorted(line for line, _ in sunk) == sorted(self.lines[:self.fed]), f"the sink has {len(sunk)} lines instead of {self.fed}"
        ranks = collections.defaultdict(list)
        for line, rank in sunk:
            ranks[line.split("\t")[2]].append(rank)
        assert all(sorted(found) == list(range(1, len(found) + 1)) for found in ranks.values()), "the counts of Kafka Streams did not continue"

    def promote(self) -> None:
        a, b = self.a, self.b
        users = b.mirror("promote", "move", "--dry-run", status=1)
        assert all(group in users for group in GROUPS), users
        a.stop_connector("writer")  # it moves with a backlog
        self.feed()
        a.wait("the drained pipeline", lambda: a.offsets("index.done", "latest") >= self.fed)
        a.stop_application()
        assert a.offsets(REPARTITION, "earliest") > 0, "Kafka Streams has purged nothing"
        b.promote("move")
        assert schemas_of(b.registry) == schemas_of(a.registry), (schemas_of(b.registry), schemas_of(a.registry))
        a.worker.kill()
        self.run_at(b)
        self.assert_exactly_once()
        say(f"promoted: the sink has each of {self.fed} lines once, and the ranks continue")
        self.go_back()
        self.assert_exactly_once()
        say(f"back on Apache Kafka: the sink has each of {self.fed} lines once")

    def fail_over(self) -> None:
        a, b = self.a, self.b
        # The copy of the output falls behind that of the input, while Kafka Streams goes on committing and purging.
        blocker, purged = Producer(a.site.speaker, "blocker", joins=False), a.offsets(REPARTITION, "earliest")
        assert blocker.begin(900_000) == 0 and not any(blocker.put("index.ranked", index, [b"open"]) for index in range(PARTITIONS))
        self.feed()
        a.wait("the purge of the second part", lambda: a.offsets(REPARTITION, "earliest") >= max(purged + 1, self.fed))
        a.wait("its input at the target", lambda: b.offsets("index.lines", "latest") >= self.fed)
        assert sum(len(read(b.site.speaker, "index.ranked", index)["values"]) for index in range(PARTITIONS)) < self.fed
        before = self.fed
        self.feed()
        a.wait("a part of the third part", lambda: a.offsets("index.lines", "latest") > before)
        for process in (a.site.node, a.application, a.worker, a.registry):
            process.kill()
        b.mirror("failover", "move", "--yes")
        held = b.offsets("index.lines", "latest")
        self.run_at(b)
        say(f"failed over with {held} lines of input: the sink has each of {self.fed} lines, and {len(self.sunk()) - self.fed} repetitions")
        earlier = self.sunk()
        self.go_back("--set-aside")
        # Lines that the failover has repeated may still have been on their way, but they have new ranks.
        assert not set(earlier).intersection(self.sunk()[len(earlier):]), "the way back has repeated lines"
        say(f"back on Apache Kafka: the sink has each of {self.fed} lines")

    def go_back(self, *options: str) -> None:
        a, b = self.a, self.b
        a.restart("highwater")
        a.start_worker(cluster_settings("back"))  # the earlier worker's connectors must not start
        batches = a.first_batches()
        assert batches
        b.mirror("failback", "move", "--to-url", a.worker.url, "--source", b.file, *options)
        a.mirror("status", "move-back", "--wait")
        a.promote("move-back")
        assert a.first_batches().items() >= batches.items(), "a topic was copied from its start"
        a.mirror("delete", "move-back", "--yes")
        a.worker.stop()
        a.restart("apache")
        a.worker.start().wait_ready()
        self.run_at(a)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--records", type=int, help="use only the first packages")
    parser.add_argument("--only", choices=("promote", "failover"))
    parser.add_argument("--folder", help="keeps the logs there")
    arguments = parser.parse_args()
    apache = Apache(os.environ["APACHE_JARS"], os.environ["APACHE_CLASSES"], ["-XX:TieredStopAtLevel=1"])
    lines = ["\t".join((one["package"], one["version"], one.get("section", "none"))) for one in corpus.packages(arguments.records)]
    for name, scenario in (("promote", Move.promote), ("failover", Move.fail_over)):
        if arguments.only in (None, name):
            with contextlib.ExitStack() as stack:
                folder = arguments.folder or stack.enter_context(tempfile.TemporaryDirectory())
                scenario(Move(os.path.join(folder, name), apache, lines, stack))


if __name__ == "__main__":
    main()
