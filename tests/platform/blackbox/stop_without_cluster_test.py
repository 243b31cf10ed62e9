"""Without its cluster, every process ends soon after SIGTERM and loses nothing. With it, the shutdown is complete."""

import signal
import socket
import time
import unittest
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.harness.cases.node_case import NodeTest
from tests.harness.clusters import CONTROLLER, Cluster, placement_of
from tests.harness.connect import mirrors
from tests.harness.connect.connect_api import SINK, SOURCE, STRING, append, consume, create, lines_in, produce
from tests.harness.cpu_time import WALL_CLOCK
from tests.harness.node import BOTH
from tests.harness.paths import BINARY
from tests.harness.servers import Process
from tests.harness.services import Platform, Service, write_properties
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import record_batch
from tests.mirror.support.mirror_maker import MirrorMaker

# On a busy machine, the limit only shows that no process has waited for a request or a session to time out.
STOP_SECONDS = 5 if WALL_CLOCK else 15
LONG_SESSION = {"broker.session.timeout.ms": 60_000}
SHORT_SESSION_MS = 6000  # a member that could not leave its group delays its successor for that long
THREE = dict.fromkeys((1, 2, 3), "highwater")
NO_CONTROLLER, NO_BROKER = "No controller responds", "No broker of"


class StopTest(NodeTest):
    def assert_stop_in_time(self, processes: Mapping[str, Process]) -> None:
        def stop(process: Process) -> tuple[int, float]:
            begun = time.monotonic()
            return process.stop(), time.monotonic() - begun

        with ThreadPoolExecutor(len(processes)) as pool:
            outcomes = dict(zip(processes, pool.map(stop, processes.values()), strict=True))
        print(", ".join(f"{name} {seconds:.1f} s" for name, (_, seconds) in outcomes.items()))
        for name, (status, seconds) in outcomes.items():
            self.assertTrue(status == 0 and seconds < STOP_SECONDS, f"{name}: {status} after {seconds:.1f} s\n{processes[name].output[-2000:]}")

    def cluster(self, kinds: Mapping[int, str], roles: str | Mapping[int, str] | None = None) -> Cluster:
        return self.enterContext(Cluster(self.folder, BINARY, None, kinds, LONG_SESSION, roles=roles))


def running(cluster: Cluster, number: int) -> Process:
    process = cluster.nodes[number].process
    assert process is not None
    return process


class Nodes(StopTest):
    def stop_the_last(self, cluster: Cluster, last: int, how: int) -> None:
        cluster.create_topic("t", [[last, *THREE.keys() - {last}]])
        site = mirrors.Site(cluster.nodes[last].port)
        produce(site.bootstrap, "t", ["acknowledged"])
        for other in THREE.keys() - {last}:
            running(cluster, other).send(how)
        segment = next(Path(cluster.nodes[last].data).glob("t-0/*.log"))
        with ThreadPoolExecutor(1) as pool:
            waiting = pool.submit(site.append, "t", record_batch([b"waits for the followers"]))
            until(PATIENCE, "the append", lambda: b"waits for" in segment.read_bytes())
            self.assert_stop_in_time({"last node": running(cluster, last)})
            self.assertIsNotNone(waiting.exception())
        self.assertTrue(Path(cluster.nodes[last].data, ".kafka_cleanshutdown").exists())
        self.assertIn(b"acknowledged", segment.read_bytes())

    def test_the_active_controller_whose_followers_were_killed(self) -> None:
        cluster = self.cluster(THREE, BOTH)
        self.stop_the_last(cluster, cluster.leader(), signal.SIGKILL)

    def test_a_follower_whose_peers_are_frozen(self) -> None:
        cluster = self.cluster(THREE, BOTH)
        self.stop_the_last(cluster, cluster.leader() % 3 + 1, signal.SIGSTOP)

    def test_a_broker_hands_over_during_an_election_and_the_last_ones_do_not_wait(self) -> None:
        controllers = {CONTROLLER + number for number in THREE}
        cluster = self.cluster(dict.fromkeys((1, 2, *controllers), "highwater"), {1: "broker", 2: "broker"} | dict.fromkeys(controllers, "controller"))
        cluster.create_topic("t", [[1, 2]])
        produce(cluster.nodes[1].bootstrap, "t", ["record"])
        first, killed = running(cluster, 1), cluster.leader()
        cluster.kill(killed)
        cluster.end(1)
        self.assertNotIn(NO_CONTROLLER, first.output)
        until(PATIENCE, "the new leader", lambda: placement_of(cluster, "t").leader == 2)
        last = cluster.leader()
        cluster.kill((controllers - {killed, last}).pop())
        self.assert_stop_in_time({"broker": running(cluster, 2), "last controller": running(cluster, last)})

    def test_a_development_cluster_with_its_services(self) -> None:
        process = self.begin("dev", "--data", self.data, "--port", "0", "--nodes", "3", services=True)
        process.wait_for("Services:")
        begun = time.monotonic()
        self.assertEqual(process.stop(), 0)
        # Its nodes first give their clients two seconds.
        self.assertLess(time.monotonic() - begun, STOP_SECONDS + 2)


class Services(StopTest):
    def test_busy_services_end_and_resume_without_a_gap(self) -> None:
        platform, other = self.enterContext(Platform(BINARY)), self.enterContext(Platform(BINARY))
        here, there = (mirrors.Site(each.node.port) for each in (platform, other))
        here.create("lines", "own")
        there.create("remote")
        source, sink, own = (Path(self.folder, name) for name in ("source", "sink", "own"))
        worker = {"key.converter": STRING, "value.converter": STRING, "highwater.file.allowed.paths": self.folder,
                  "consumer.session.timeout.ms": SHORT_SESSION_MS}
        topics = {f"{kind}.storage.topic": kind for kind in ("config", "offset", "status")}
        connector = write_properties(self.folder + "/own.properties", {"name": "own", "connector.class": SOURCE, "file": own, "topic": "own"})
        services = {verb: platform.start(verb) for verb in ("registry", "rest", "console")}
        services["sql"] = platform.start("sql-server", {"ksql.streams.state.dir": self.folder + "/state", "ksql.streams.session.timeout.ms": SHORT_SESSION_MS})
        services["connect"] = platform.start("connect", worker | topics | {"group.id": "connect"})
        services["standalone"] = platform.start("connect", worker | {"offset.storage.file.filename": self.folder + "/offsets"}, connector,
                                                alias="connect-standalone")
        services["mirror"] = other.start("connect", worker | topics | {"group.id": "mirror"})
        flows = write_properties(self.folder + "/flows.properties", {
            "clusters": "A,B", "A.bootstrap.servers": here.bootstrap, "B.bootstrap.servers": there.bootstrap, "A->B.enabled": "true", "topics": "lines",
            "replication.factor": 1} | {f"{kind}.storage.replication.factor": 1 for kind in ("config", "offset", "status")})
        create(services["connect"], "source", {"connector.class": SOURCE, "file": str(source), "topic": "lines"})
        create(services["connect"], "sink", {"connector.class": SINK, "file": str(sink), "topics": "lines"})
        create(services["mirror"], "mirror", {"connector.class": mirrors.CONNECTOR, "source.cluster.bootstrap.servers": here.bootstrap, "topics": "lines"})
        statements = "CREATE STREAM lines (line STRING) WITH (KAFKA_TOPIC='lines', VALUE_FORMAT='KAFKA'); CREATE STREAM copy AS SELECT * FROM lines;"
        self.assertEqual(services["sql"].post("/ksql", {"ksql": statements}).status, 200)
        self.assertEqual(services["registry"].post("/subjects/s/versions", {"schema": '"int"'}).status, 200)
        v2 = {"Content-Type": "application/vnd.kafka.v2+json"}
        self.assertEqual(services["rest"].post("/consumers/g", {"name": "c"}, v2).status, 200)
        self.assertEqual(services["rest"].post("/consumers/g/instances/c/subscription", {"topics": ["lines"]}, v2).status, 204)
        written: set[str] = set()

        def write(line: str) -> None:
            written.add(line)
            for file in source, own:
                append(file, line + "\n")

        def is_complete() -> bool:
            copies = [(here, "own"), (here, "COPY"), (there, "lines"), (there, "A.lines")]
            return set(lines_in(sink)) == written and all(
                topic in site.topics() and {record["payload"] for record in consume(site.bootstrap, topic)} == written for site, topic in copies)

        def start_mirror_maker() -> MirrorMaker:
            process = MirrorMaker(BINARY, flows)
            self.addCleanup(process.kill)
            return process

        write("before")
        mirror_maker = start_mirror_maker()
        until(PATIENCE, "all copies", is_complete)
        platform.broker.send(signal.SIGSTOP)
        write("meanwhile")
        for service in services.values():
            request = self.enterContext(socket.create_connection(("127.0.0.1", service.port)))
            request.sendall(b"GET /readyz HTTP/1.1\r\nHost: localhost\r\n\r\n")
        self.assert_stop_in_time({**services, "mirror-maker": mirror_maker})
        self.assertNotIn(NO_BROKER, services["mirror"].output)

        platform.broker.send(signal.SIGCONT)
        for service in services.values():
            service.start()
        mirror_maker = start_mirror_maker()
        write("after")
        until(PATIENCE, "all copies", is_complete)
        self.assertEqual(services["registry"].wait_ready().get("/subjects").json(), ["s"])
        platform.broker.stop()
        self.assert_stop_in_time(services)
        # The flow to B must not end with the flow of heartbeats to A.
        self.stop_slowly(mirror_maker, mirror_maker.url)

    def stop_slowly(self, process: Process, url: str, line: str = "") -> None:
        """A request whose body never comes holds the stop for shutdown.graceful.ms."""
        request = self.enterContext(socket.create_connection(("localhost", int(url.rpartition(":")[2]))))
        request.sendall(b"GET /metrics HTTP/1.1\r\nHost: localhost\r\nContent-Length: 2\r\nExpect: 100-continue\r\n\r\n")
        self.assertIn(b" 100 ", request.recv(100))
        begun = time.monotonic()
        self.assertEqual(process.stop(), 0)
        self.assertGreater(time.monotonic() - begun, 4)
        self.assertIn(line, process.output)

    def registry(self, platform: Platform) -> Service:
        registry: Service = platform.start("registry")
        self.assertEqual(registry.put("/config", {"compatibility": "NONE"}).status, 200)
        return registry

    def test_a_slow_stop_is_completed_although_the_bootstrap_server_is_gone(self) -> None:
        cluster = self.cluster(THREE)
        registry = self.registry(self.enterContext(Platform(BINARY, bootstrap=cluster.nodes[1].bootstrap)))
        cluster.kill(1)
        self.stop_slowly(registry, registry.url, "Schema Registry stopped")

    def test_a_slow_stop_is_completed_although_the_broker_admits_no_connection(self) -> None:
        platform = self.enterContext(Platform(BINARY))
        registry = self.registry(platform)
        platform.tool("configs", "--alter", "--entity-type", "brokers", "--entity-default", "--add-config", "max.connections.per.ip=1")
        self.stop_slowly(registry, registry.url, "Schema Registry stopped")


if __name__ == "__main__":
    unittest.main()
