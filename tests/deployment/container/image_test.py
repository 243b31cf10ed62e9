"""The built image, as its users run it."""

import re
import shlex
import subprocess
import tempfile
import unittest
from pathlib import Path

from tests.deployment.container.compose_files import check
from tests.deployment.container.containers import Container, Mount, Network, Specification
from tests.harness.paths import DOCS

NODE = {"KAFKA_NODE_ID": "1", "KAFKA_PROCESS_ROLES": "broker,controller", "KAFKA_CONTROLLER_QUORUM_VOTERS": "1@localhost:9094",
        "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER", "KAFKA_LISTENERS": "PLAINTEXT://:9092,CONTROLLER://:9094",
        "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR": "1"}
BITNAMI = {name.replace("KAFKA_", "KAFKA_CFG_"): value for name, value in NODE.items()}
STARTED = "Kafka Server started"


class ImageTest(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.network = self.enterContext(Network(self.folder))

    def container(self, name: str, environment: dict[str, str], **options) -> Container:
        return Container(self.network, Specification([name], environment, **options))

    def volume(self, target: str) -> list[Mount]:
        return [Mount(self.folder / "volume", target, is_volume=True)]

    def restart(self, container: Container, environment: dict[str, str], **changes) -> Container:
        vars(container.specification).update(environment=environment, **changes)
        container.create()
        return container.start()

    def test_a_volume_serves_the_default_node_and_the_variables_of_each_image(self) -> None:
        for first, second in ({"KAFKA_NUM_PARTITIONS": "3"}, NODE), (BITNAMI | {"KAFKA_CFG_NUM_PARTITIONS": "3"}, {}):
            node = self.container(f"kafka{len(second)}", first, mounts=[Mount(self.folder / str(len(second)), "/bitnami", is_volume=True)])
            node.start().wait_healthy()
            node.check("kafka-topics.sh", "--bootstrap-server", "localhost:9092", "--create", "--topic", "t")
            self.assertEqual(node.stop(), 0)
            self.restart(node, second).wait_healthy()
            self.assertIn("PartitionCount: 3", node.check("/opt/bitnami/kafka/bin/kafka-topics.sh", "--bootstrap-server", "localhost:9092",
                                                          "--describe", "--topic", "t"))

    def test_a_foreign_or_read_only_volume_gets_one_sentence_with_the_fix(self) -> None:
        node = self.container("kafka", BITNAMI, mounts=self.volume("/bitnami/kafka"), user="1001").start()
        node.wait_for_line(STARTED)
        node.stop()
        subprocess.run(["chown", "-R", "1001:0", self.folder / "volume"], check=True)
        self.assertNotEqual(self.restart(node, BITNAMI, user=None).wait(), 0)
        self.assertRegex(node.output, r'^highwater: user 1000 cannot write to .*\(user: "1001"\), or run \'chown -R 1000\' on the volume\n')
        self.restart(node, BITNAMI, user="1001").wait_for_line(STARTED)
        node.stop()
        node.specification.mounts[0].read_only = True
        self.assertNotEqual(self.restart(node, BITNAMI).wait(), 0)
        self.assertRegex(node.output, "^highwater: /bitnami/kafka/data is on a read-only volume")

    def test_a_node_is_backed_up_and_restored_with_its_variables(self) -> None:
        for name, variables, target in (("node", NODE, "/var/lib/kafka/data"), ("default", {}, "/var/lib/highwater")):
            first, second, backups = (Mount(self.folder / f"{name}-{number}", place, is_volume=True)
                                      for number, place in enumerate((target, target, "/backups")))
            backups.source.mkdir()
            backups.source.chmod(0o777)
            node = self.container(name, variables, mounts=[first, backups]).start()
            node.wait_healthy()
            node.check("highwater", "produce", "t", text="saved\n")
            self.assertEqual(node.stop(), 0)
            self.assertEqual(self.restart(node, variables, command=["backup", "/backups/monday"]).wait(), 0, node.output)
            self.assertEqual(self.restart(node, variables, mounts=[second, backups], command=["restore", "/backups/monday"]).wait(), 0, node.output)
            self.restart(node, variables, command=[]).wait_healthy()
            self.assertEqual(node.check("highwater", "consume", "t", "-e"), "saved\n")
            node.remove()

    def test_the_steps_of_testcontainers_start_a_node(self) -> None:
        steps = "/etc/confluent/docker"
        edit = (f"sed -i /KAFKA_ZOOKEEPER_CONNECT/d {steps}/configure; "
                f"echo 'kafka-storage format --ignore-formatted -t %s -c /etc/kafka/kafka.properties' >> {steps}/configure")
        cluster = {"CLUSTER_ID": "dGVzdGNvbnRhaW5lcnMtMQ"}
        rest = {"KAFKA_REST_BOOTSTRAP_SERVERS": "PLAINTEXT://0.0.0.0:9093,BROKER://0.0.0.0:9092,CONTROLLER://0.0.0.0:9094"}
        common = NODE | {"KAFKA_LISTENERS": "PLAINTEXT://0.0.0.0:9093,BROKER://0.0.0.0:9092,CONTROLLER://0.0.0.0:9094",
                         "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
                         "KAFKA_INTER_BROKER_LISTENER_NAME": "BROKER", "KAFKA_BROKER_ID": "1"}
        for name, variables, script in [
                ("java", cluster, "/etc/kafka/docker/run"),
                ("java-confluent", cluster, f"{steps}/run"),
                ("node", cluster, f"{edit % cluster['CLUSTER_ID']}; {steps}/run"),
                ("python", cluster, f"{edit % cluster['CLUSTER_ID']}; . {steps}/bash-config; {steps}/configure; {steps}/launch"),
                ("go", rest, f"source {steps}/bash-config; {edit % '$(kafka-storage random-uuid)'}; echo > {steps}/ensure; "
                             f"{steps}/configure; {steps}/launch")]:
            with self.subTest(name):
                listeners = f"export KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:9093,BROKER://{name}:9092"
                node = self.container(name, common | variables, command=["sh", "-c", f"{listeners}; {script}"]).start()
                node.wait_for_line("Transitioning from RECOVERY to RUNNING")
                node.wait_for_line(STARTED)
                node.check("highwater", "produce", "t", "-b", "localhost:9093", text="x\n")
                if variables is rest:
                    node.check("cub", "kr-ready", "localhost", "8082", "100")
                    self.assertIn("a REST proxy runs beside the node", node.output)
                node.remove()

    def test_the_user_may_write_a_script_where_apaches_image_allows_it(self) -> None:
        """As Testcontainers for Rust does. That for .NET ends the list of listeners with a comma."""
        script = "export KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:9092,; /etc/kafka/docker/run"
        command = f"touch ~appuser/file && echo '{script}' > /opt/kafka/start.sh && chmod 755 /opt/kafka/start.sh && /opt/kafka/start.sh"
        node = self.container("kafka", NODE, command=["sh", "-c", command]).start()
        node.wait_for_line(STARTED)
        node.check("highwater", "produce", "t", text="x\n")
        self.assertEqual(node.check("find", "/home", "-type", "f", "-printf", "%P"), "appuser/file")

    def test_the_console_tools_for_schemas_use_the_registry_of_the_container(self) -> None:
        node = self.container("kafka", {}).start()
        node.wait_healthy()
        node.check("cub", "sr-ready", "localhost", "8081", "100")
        for kind, schema in (("avro", '{"type":"record","name":"R","fields":[{"name":"id","type":"int"}]}'), ("json-schema", '{"type":"object"}'),
                             ("protobuf", 'syntax = "proto3"; message R { int32 id = 1; }')):
            topic = ("--bootstrap-server", "localhost:9092", "--topic", kind)
            node.check(f"kafka-{kind}-console-producer", *topic, "--property", f"value.schema={schema}", text='{"id":1}\n')
            self.assertIn('{"id":1}', node.check(f"kafka-{kind}-console-consumer", *topic, "--from-beginning", "--max-messages", "1"))

    def test_connect_and_the_console_start_with_the_variables_of_confluents_examples(self) -> None:
        node = self.container("kafka", NODE | {"KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://kafka:9092"}).start()
        connect = self.container("connect", {"CONNECT_BOOTSTRAP_SERVERS": "kafka:9092", "CONNECT_GROUP_ID": "connect",
                                             "CONNECT_PRODUCER_CONFLUENT_MONITORING_INTERCEPTOR_SASL_MECHANISM": "PLAIN"}).start()
        console = self.container("console", {"CONTROL_CENTER_BOOTSTRAP_SERVERS": "kafka:9092",
                                             "CONTROL_CENTER_CONNECT_CONNECT-DEFAULT_CLUSTER": "connect:8083"}).start()
        for container in (node, connect, console):
            container.wait_healthy()
        self.assertIn("producer.confluent.monitoring.interceptor.sasl.mechanism", connect.output)
        self.assertIn("DatagenConnector", console.check("curl", "-fsS", "localhost:9021/api/proxy/connect/connector-plugins"))

    def test_the_usual_health_checks_tell_a_running_node_from_a_stopped_one(self) -> None:
        checks = ["nc -z localhost 9092", "echo > /dev/tcp/localhost/9092", "cub kafka-ready -b localhost:9092 1 %d", "dub wait kafka 9092 %d",
                  "wget -qO- localhost:9404/readyz", "curl -f localhost:9404/readyz", "/etc/kafka/docker/run --health"]
        node = self.container("kafka", NODE | {"KAFKA_HIGHWATER_HTTP_LISTENERS": "http://0.0.0.0:9404"}).start()
        node.wait_healthy()
        for line in checks:
            node.check("sh", "-c", line.replace("%d", "100"))
        self.assertIn("of 2 brokers answer", node.run("cub", "kafka-ready", "-b", "localhost:9092", "2", "0").stdout)
        self.assertEqual(node.stop(), 0)
        for line in checks:
            self.assertNotIn(node.run("sh", "-c", line.replace("%d", "0")).returncode, (0, 126, 127), line)

    def test_the_logins_and_certificates_of_bitnami_protect_a_node_and_its_registry(self) -> None:
        certs = self.folder / "certs"
        certs.mkdir()
        subprocess.run("openssl req -x509 -newkey rsa:2048 -nodes -keyout ca.key -out kafka.truststore.pem -subj /CN=kafka && "
                       "openssl req -newkey rsa:2048 -nodes -keyout kafka.keystore.key -subj /CN=kafka | "
                       "openssl x509 -req -CA kafka.truststore.pem -CAkey ca.key -out kafka.keystore.pem && "
                       "printf 'a\"b\\\\\\\\c' > password && chmod a+r *", shell=True, cwd=certs, check=True, capture_output=True)
        node = self.container("kafka", BITNAMI | {
            "KAFKA_CFG_LISTENERS": "CLIENT://:9092,SASL_PLAINTEXT://:9093,CONTROLLER://:9094",
            "KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP": "CLIENT:SASL_SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
            "KAFKA_CFG_INTER_BROKER_LISTENER_NAME": "CLIENT", "KAFKA_CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL": "SCRAM-SHA-256",
            "KAFKA_CFG_SASL_MECHANISM_CONTROLLER_PROTOCOL": "PLAIN", "KAFKA_INTER_BROKER_USER": "broker", "KAFKA_INTER_BROKER_PASSWORD": "b",
            "KAFKA_CONTROLLER_PASSWORD_FILE": "/bitnami/kafka/config/certs/password", "KAFKA_CLIENT_USERS": "ann,bob",
            "KAFKA_CLIENT_PASSWORDS": "first,second", "KAFKA_TLS_TYPE": "PEM"}, mounts=[Mount(certs, "/bitnami/kafka/config/certs", True)])
        node.start().wait_for_line(STARTED)
        self.assertNotIn("default password", node.output)
        topics = ["kafka-topics.sh", "--bootstrap-server", "kafka:9092", "--list", "--command-config"]
        node.check(*topics, "/opt/bitnami/kafka/config/consumer.properties")
        node.check("sh", "-c", "sed s/first/bitnami/ /opt/bitnami/kafka/config/consumer.properties > /tmp/wrong")
        self.assertIn("uthentication failed", node.run(*topics, "/tmp/wrong").stdout)
        registry = self.container("registry", {
            "SCHEMA_REGISTRY_KAFKA_BROKERS": "SASL_PLAINTEXT://kafka:9093", "SCHEMA_REGISTRY_KAFKA_SASL_USERS": "bob",
            "SCHEMA_REGISTRY_KAFKA_SASL_PASSWORDS": "second", "SCHEMA_REGISTRY_AVRO_COMPATIBILY_LEVEL": "FULL"}).start()
        registry.wait_healthy()
        self.assertIn("FULL", node.check("curl", "-fsS", "-u", "ann:first", "http://registry:8081/config"))

    def test_the_docker_run_lines_of_the_manual_start_a_node(self) -> None:
        lines = re.findall(r"(?m)^docker run (.*) highwater$", (DOCS / "install/containers.md").read_text())
        self.assertTrue(lines)
        for number, line in enumerate(lines):
            words = shlex.split(line)
            options = list(zip(words[::2], words[1::2], strict=True))
            target = next(value.split(":")[1] for option, value in options if option == "-v")
            variables = dict(value.split("=", 1) for option, value in options if option == "-e")
            node = self.container(f"node{number}", variables, mounts=self.volume(target)).start()
            node.wait_healthy()
            node.check("cub", "sr-ready", "localhost", "8081", "100")
            self.assertEqual(node.stop(), 0)


class ManualTest(unittest.TestCase):
    def test_the_compose_file_of_the_manual_starts_and_keeps_its_data(self) -> None:
        text = re.findall(r"(?s)```yaml\n(.*?)```", (DOCS / "install/containers.md").read_text())[0]
        with tempfile.TemporaryDirectory() as folder:
            Path(folder, "compose.yml").write_text(text)
            self.assertEqual(check(Path(folder), Path("compose.yml")), "1 nodes (1 in new containers), 5 services")


if __name__ == "__main__":
    unittest.main()
