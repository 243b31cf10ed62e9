"""What a user of other Kafka software meets first: old clients, Java's variables, librdkafka's keys, and other programs' commands."""

import json
import os
import struct
import unittest
from pathlib import Path
from unittest import mock

from tests.harness.cases.doc_runner import DocTest
from tests.harness.cases.node_case import run
from tests.harness.servers import free_ports
from tests.harness.waiting import PATIENCE, cpu_seconds_used, until


class FirstHour(DocTest):
    def test_a_client_of_a_removed_version_is_named(self) -> None:
        node = self.dev()
        with node.connect() as connection, self.assertRaises(ConnectionError):
            connection.client = "old\u009bapp"
            connection.call(0, 2, struct.pack(">hii", 1, 1000, 0))
        node.wait_for("client 'old\\x9bapp' sent Produce 2, a version that Kafka 4.0 removed. Upgrade")
        for command in ("top --once", "status"):
            self.assertRegex(self.shell(f"highwater {command} -b {node.bootstrap}"), r"(?s)client 'old\\x9bapp' .* sends Produce 2.*Upgrade")

    def test_init_and_the_start_name_what_needs_java_without_its_secrets(self) -> None:
        config = self.config(metric_reporters="com.linkedin.kafka.cruisecontrol.metricsreporter.CruiseControlMetricsReporter",
                             cruise_control_metrics_reporter_ssl_key_password="planted")
        self.assertEqual(run("format", "-t", "A" * 21 + "Q", "-c", config, "--standalone", "--release-version", "3.9").returncode, 0)
        with mock.patch.dict(os.environ, JMX_PORT="9999", KAFKA_OPTS="-javaagent:/opt/exporter.jar=7071:planted"):
            node = self.server(config)
            node.wait_for("lists the clients that try to use those versions")
            self.assertEqual(node.stop(), 0)
            report = run("init", "--from", config).stdout
        for text, weight in ((node.output, "WARN"), (report, "warning")):
            for words in ("JMX_PORT 9999.*highwater.http.listeners", "agent exporter.jar.*highwater.http.listeners", "highwater balance", "3.9-IV0.*Produce 2"):
                self.assertRegex(text, f"{weight} .*{words}")
            self.assertNotIn("planted", text)
        self.assertIn("kafka-jmx", report)

    def test_the_commands_of_other_programs_work_or_name_ours(self) -> None:
        broker = self.dev().bootstrap
        self.assertEqual(run("help").stdout, run("--help").stdout)
        self.assertEqual(run("help", "topic", "create").stdout, run("topic", "create", "--help").stdout)
        self.refused(run("topic", "produce", "t"), 1, "highwater produce")
        self.refused(run("cluster", "health"), 1, "highwater status")
        self.shell(rf"printf '\357\273\277k1,a\n' | highwater produce t -p 0 -k , -b {broker}")
        self.assertEqual(json.loads(run("consume", "t", "-e", "--json", "-b", broker).stdout)["key"], "k1")
        for name in ("kafka.tools.GetOffsetShell", "org.apache.kafka.tools.GetOffsetShell"):
            self.assertEqual(self.shell(f"kafka-run-class.sh {name} --bootstrap-server {broker} --topic t"), "t:0:1\n")
        self.assertIn("no tool for kafka.tools.JmxTool", self.shell("kafka-run-class kafka.tools.JmxTool", 1))

    def test_large_input_is_refused_with_its_limit(self) -> None:
        broker = self.dev().bootstrap
        Path(self.folder, "line").write_bytes(b"x" * (48 << 20))
        before = cpu_seconds_used()
        self.assertIn("max.request.size", self.shell(f"highwater produce t -b {broker} < line", 1))
        self.assertLess(cpu_seconds_used() - before, 5)
        Path(self.folder, "deep.yaml").write_text("[" * 5000 + "]" * 5000)
        self.assertIn("levels of nesting", self.shell(f"highwater apply deep.yaml -b {broker}", 1))

    def test_librdkafkas_keys_log_in_and_no_error_repeats_a_password(self) -> None:
        self.enterContext(mock.patch.dict(os.environ, XDG_CONFIG_HOME=self.folder))
        broker = f"localhost:{self.serve('highwater dev --secure --port 0').port_of('SASL_SSL')}"
        set_password = f"highwater configs --bootstrap-server {broker} --alter --entity-type users --entity-name ann --add-config"
        self.shell(f"{set_password} 'SCRAM-SHA-512=[password=Grüße]' --command-config highwater-data-security/client.properties")
        profile = Path(self.folder, "highwater/profiles/ann.properties")
        profile.parent.mkdir(parents=True)
        profile.write_text(f"metadata.broker.list={broker}\nsecurity.protocol=sasl_ssl\nssl.ca.location=highwater-data-security/ca.pem\nsasl.mechanisms=SCRAM-SHA-512\n"
                           "sasl.username=ann\nsasl.password=Grüße\npartitioner=murmur2_random\nmessage.timeout.ms=9000\nbatch.num.messages=5\n", encoding="utf-8")
        self.assertEqual(self.shell("highwater topic list --profile ann > /dev/null"), "batch.num.messages is a setting of librdkafka: use batch.size, in bytes\n")
        self.assertNotIn("Grüße", self.shell("highwater profile show ann"))
        for command, words in ((f"{set_password} 'SCRAM-SHA-512=[password=planted]' --profile ann".replace(f"--bootstrap-server {broker} ", ""), "uthoriz"),
                               ("highwater topic --password=planted", "no option --password"), ("kafka-features --key=planted describe", "--key"),
                               ("highwater status sasl.password=planted", "unexpected argument")):
            error = self.shell(command, 1)
            self.assertIn(words, error)
            self.assertNotIn("planted", error)

    def test_three_development_nodes_need_two_replicas_in_sync(self) -> None:
        port = free_ports(6)
        self.begin("dev", "--data", self.data, "--port", str(port), "--nodes", "3", "--addresses-file", f"{self.folder}/ready")
        until(PATIENCE, "the cluster", Path(self.folder, "ready").exists)
        self.shell(f"highwater topic create t -b localhost:{port}")
        until(PATIENCE, "the topic's minimum", lambda: "min.insync.replicas=2" in run("topics", "--bootstrap-server", f"localhost:{port}", "--describe").stdout)


if __name__ == "__main__":
    unittest.main()
