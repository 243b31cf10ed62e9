"""docs/guide/takeover.md on three nodes of Apache Kafka 3.9.2 with the JMX exporter, the package index, kcat and kafka-node."""

import glob
import os
import re
import subprocess
import unittest
from contextlib import closing
from pathlib import Path

from tests.harness import corpus, downloads
from tests.harness.cases.doc_runner import DocTest
from tests.harness.clusters import Cluster, placements_of
from tests.harness.node import BOTH
from tests.harness.paths import BINARY, DOCS
from tests.harness.prometheus import Prometheus, job
from tests.harness.servers import Apache, Process, free_port
from tests.harness.waiting import PATIENCE, until

LOG4J = """log4j.rootLogger=INFO, out
log4j.appender.out=org.apache.log4j.ConsoleAppender
log4j.appender.out.layout=org.apache.log4j.SimpleLayout
log4j.appender.requests=org.apache.log4j.FileAppender
log4j.appender.requests.File=${kafka.logs.dir}/kafka-request.log
log4j.appender.requests.layout=org.apache.log4j.SimpleLayout
log4j.logger.kafka.request.logger=WARN, requests
log4j.additivity.kafka.request.logger=false
"""
EXPORTER = """lowercaseOutputName: true
includeObjectNames: ["kafka.server:type=ReplicaManager,*"]
rules:
  - {pattern: 'kafka.server<type=(.+), name=(.+)><>Value', name: kafka_server_$1_$2, type: GAUGE}
"""
PARTITIONS = "kafka_server_replicamanager_partitioncount"


class Trial(DocTest):
    def setUp(self) -> None:
        super().setUp()
        jars = f"{downloads.installed('kafka-3.9-server')}/libs"
        Path(self.folder, "log4j.properties").write_text(LOG4J)
        Path(self.folder, "exporter.yml").write_text(EXPORTER)
        apache = Apache(jars, self.folder, ["-XX:TieredStopAtLevel=1"])
        settings = {"offsets.topic.num.partitions": 1, "min.insync.replicas": 2}
        self.cluster = self.enterContext(closing(Cluster(self.folder, BINARY, apache, dict.fromkeys((1, 2, 3), "apache"), settings, roles=BOTH)))
        self.metrics_ports = {number: free_port() for number in self.cluster.nodes}
        (agent,) = glob.glob(f"{jars}/jmx_prometheus_javaagent-*.jar")
        self.agents = {number: f"-javaagent:{agent}=127.0.0.1:{port}:{self.folder}/exporter.yml" for number, port in self.metrics_ports.items()}
        for number, node in self.cluster.nodes.items():
            java, *options = node.java()
            node.command = [java, self.agents[number], f"-Dkafka.logs.dir={node.folder}/logs", *options, "kafka.Kafka", node.config]
        self.node = self.cluster.nodes[1]
        self.brokers = ",".join(node.bootstrap for node in self.cluster.nodes.values())

    def step(self, commands: str) -> str:
        commands = commands.replace("0.0.0.0:7071", f"127.0.0.1:{self.metrics_ports[1]}")
        output: str = self.shell(f"cd {self.node.folder}; BROKER={self.node.bootstrap} NODE=1\n{commands}")
        return output

    def kcat(self, *arguments: str) -> bytes:
        return subprocess.check_output(["kcat", "-b", self.brokers, *arguments], timeout=PATIENCE)

    def write_index(self, path: str) -> None:
        self.kcat("-P", "-t", "packages", "-K", "\x1f", "-D", "\x1e", "-X", "enable.idempotence=true", "-z", "lz4", "-l", path)

    def lead_all_partitions(self) -> None:
        """So that node 1's own copies are written and read."""
        def leads() -> bool:
            self.shell(f"kafka-leader-election --bootstrap-server {self.brokers} --election-type preferred --all-topic-partitions || true")
            placements = placements_of(self.cluster, "packages") + placements_of(self.cluster, "billing")
            return len(placements) == 4 and all(one.leader == 1 and len(one.in_sync) == 3 for one in placements)

        until(PATIENCE, "node 1 leading", leads)

    def test_one_node_is_replaced_with_its_problems_known_and_goes_back(self) -> None:
        page = (DOCS / "guide/takeover.md").read_text(encoding="utf-8")
        init, log_old_clients, list_old_clients, monitor, check, start, replay = re.findall(r"(?s)```sh\n(.*?)```", page)
        self.cluster.start()
        self.cluster.create_topic("packages", [[1, 2, 3]] * 3)
        self.cluster.create_topic("billing", [[1, 2, 3]])
        self.lead_all_partitions()
        index = corpus.build(self.folder)
        self.write_index(index.path)
        old = Process(["node", str(Path(__file__).with_name("old_client.cjs")), self.brokers, "billing"], f"{self.folder}/old.log",
                      os.environ | {"NODE_PATH": f"{downloads.installed('kafka-node')}/node_modules", "NODE_NO_WARNINGS": "1"})
        self.addCleanup(old.kill)
        prometheus = Prometheus(self.folder, [job("kafka", self.metrics_ports.values())])
        self.addCleanup(prometheus.kill)
        prometheus.wait_for_scrapes(3)
        of_node = f'{{instance="127.0.0.1:{self.metrics_ports[1]}"}}'
        until(PATIENCE, "the exporter's metric", lambda: prometheus.query(f"{PARTITIONS}{of_node} == 4"))

        report = self.step(init)
        self.assertRegex(report, r"warning +The cluster's metadata.version is 3\.9-IV0.*Produce 2")
        self.assertRegex(report, r"warning +The Java agent jmx_prometheus_javaagent.*highwater.http.listeners")
        self.step(log_old_clients)
        until(PATIENCE, "the old client in Apache's log", lambda: self.step(list_old_clients) == '"clientId":"legacy-billing"\n')
        self.step(monitor)
        self.assertNotIn("Topic:", self.step(check))

        self.cluster.end(1)
        ours = self.begin(*start.split()[1:], before=("env", "-C", self.node.folder, f"KAFKA_OPTS={self.agents[1]}"))
        ours.wait_for("Kafka Server started")
        self.assertRegex(ours.output, r"(?s)WARN .*Java agent jmx_prometheus_javaagent.*WARN .*metadata.version is 3\.9")
        self.lead_all_partitions()
        self.write_index(index.path)
        until(PATIENCE, "the same metric from Highwater", lambda: prometheus.query(
            f"{PARTITIONS}{of_node} == 4 and on (instance) count by (instance) ({{__name__=~'highwater_.+'}})"))
        for command in ("status", "top --once"):
            until(PATIENCE, f"the old client in {command}", lambda command=command: re.search(
                r"'legacy-billing'.* sends Produce 2", self.step(f"highwater {command} -b $BROKER || true")))

        self.assertEqual(ours.stop(), 0)
        self.step(replay)
        self.node.start()
        self.lead_all_partitions()
        before = len(old.lines)
        until(PATIENCE, "the old client writing again", lambda: len(old.lines) > before)
        old.kill()
        read = self.kcat("-C", "-t", "packages", "-e", "-q", "-f", "%k\x1f%s\x1e").split(corpus.RECORD_END)[:-1]
        self.assertTrue(sorted(read) == sorted(Path(index.path).read_bytes().split(corpus.RECORD_END)[:-1] * 2), len(read))
        self.assertLessEqual(set(old.lines), set(self.kcat("-C", "-t", "billing", "-e", "-q").decode().split()))
        print(f"{len(read)} packages and {len(old.lines)} numbers of the old client are on Apache Kafka 3.9.2")


if __name__ == "__main__":
    unittest.main()
