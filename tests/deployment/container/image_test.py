"""The built image, as its users run it."""

import json
import subprocess
import unittest

from tests.deployment.container.docker import EngineTest, docker

NODE = {"KAFKA_NODE_ID": "1", "KAFKA_PROCESS_ROLES": "broker,controller", "KAFKA_CONTROLLER_QUORUM_VOTERS": "1@localhost:9094",
        "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER", "KAFKA_LISTENERS": "PLAINTEXT://:9092,CONTROLLER://:9094",
        "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR": "1"}
BITNAMI = {name.replace("KAFKA_", "KAFKA_CFG_"): value for name, value in NODE.items()}
STARTED = "Kafka Server started"


class ImageTest(EngineTest):
    def test_a_volume_serves_the_default_node_and_the_variables_of_each_image(self) -> None:
        for first, second in ({"KAFKA_NUM_PARTITIONS": "3"}, NODE), (BITNAMI | {"KAFKA_CFG_NUM_PARTITIONS": "3"}, {}):
            volume = f"--volume=data{len(second)}:/bitnami"
            node = self.start("kafka", first, volume).wait_healthy()
            node.check("kafka-topics.sh", "--bootstrap-server", "localhost:9092", "--create", "--topic", "t")
            self.assertEqual(node.stop(), 0)
            node = self.start("kafka", second, volume).wait_healthy()
            self.assertIn("PartitionCount: 3", node.check("/opt/bitnami/kafka/bin/kafka-topics.sh", "--bootstrap-server", "localhost:9092",
                                                          "--describe", "--topic", "t"))

    def test_a_foreign_or_read_only_volume_gets_one_sentence_with_the_fix(self) -> None:
        volume = "--volume=data:/bitnami/kafka"
        node = self.start("kafka", BITNAMI, volume, "--user=1001")
        node.wait_for_line(STARTED)
        node.stop()
        self.assertEqual(self.start("kafka", {}, volume, "--user=0", command=["chown", "-R", "1001:0", "/bitnami/kafka"]).wait(), 0)
        self.assertNotEqual(self.start("kafka", BITNAMI, volume).wait(), 0)
        self.assertRegex(node.output, r'^highwater: user 1000 cannot write to .*\(user: "1001"\), or run \'chown -R 1000\' on the volume\n')
        self.start("kafka", BITNAMI, volume, "--user=1001").wait_for_line(STARTED)
        node.stop()
        self.assertNotEqual(self.start("kafka", BITNAMI, f"{volume}:ro", "--user=1001").wait(), 0)
        self.assertRegex(node.output, "^highwater: /bitnami/kafka/data is on a read-only volume")

    def test_a_node_is_backed_up_and_restored_with_its_variables(self) -> None:
        for name, variables, target in (("node", NODE, "/var/lib/kafka/data"), ("default", {}, "/var/lib/highwater")):
            (self.folder / name).mkdir()
            (self.folder / name).chmod(0o777)
            first, second = ([f"--volume={name}-{number}:{target}", f"--volume={self.folder / name}:/backups"] for number in (1, 2))
            node = self.start(name, variables, *first).wait_healthy()
            node.check("highwater", "produce", "t", text="saved\n")
            self.assertEqual(node.stop(), 0)
            self.assertEqual(self.start(name, variables, *first, command=["backup", "/backups/monday"]).wait(), 0, node.output)
            self.assertEqual(self.start(name, variables, *second, command=["restore", "/backups/monday"]).wait(), 0, node.output)
            self.start(name, variables, *second).wait_healthy()
            self.assertEqual(node.check("highwater", "consume", "t", "-e"), "saved\n")

    def test_a_node_keeps_its_records_where_io_uring_is_refused(self) -> None:
        """The default profile of Docker 25 and later answers these calls with EPERM."""
        calls = ["io_uring_setup", "io_uring_enter", "io_uring_register"]
        profile = self.folder / "seccomp.json"
        profile.write_text(json.dumps({"defaultAction": "SCMP_ACT_ALLOW", "syscalls": [{"names": calls, "action": "SCMP_ACT_ERRNO"}]}))
        node = self.start("kafka", {}, f"--security-opt=seccomp={profile}").wait_healthy()
        self.assertIn("file I/O through threads", node.output)
        lines = "".join(f"{number}\n" for number in range(10_000))
        node.check("highwater", "produce", "t", text=lines)
        docker("kill", node.name)
        node.wait()
        docker("start", node.name)
        self.assertEqual(node.wait_healthy().check("highwater", "consume", "t", "-e"), lines)
        self.assertEqual(node.stop(), 0)

    def test_a_node_runs_on_a_read_only_root_with_the_mounts_that_the_manual_names(self) -> None:
        node = self.start("kafka", NODE, "--read-only", "--tmpfs=/opt/kafka/config", "--tmpfs=/tmp", "--cap-drop=ALL").wait_healthy()
        node.check("highwater", "produce", "t", text="x\n")
        self.assertEqual(node.stop(), 0)

    def test_a_rest_proxy_runs_beside_a_node_that_has_its_variables(self) -> None:
        node = self.start("kafka", NODE | {"KAFKA_REST_BOOTSTRAP_SERVERS": "PLAINTEXT://0.0.0.0:9092"}).wait_healthy()
        node.check("cub", "kr-ready", "localhost", "8082", "100")
        self.assertIn("a REST proxy runs beside the node", node.output)

    def test_the_user_may_write_a_script_where_apaches_image_allows_it(self) -> None:
        """As Testcontainers for Rust does. That for .NET ends the list of listeners with a comma."""
        script = "export KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:9092,; /etc/kafka/docker/run"
        command = f"touch ~appuser/file && echo '{script}' > /opt/kafka/start.sh && chmod 755 /opt/kafka/start.sh && /opt/kafka/start.sh"
        node = self.start("kafka", NODE, command=["sh", "-c", command])
        node.wait_for_line(STARTED)
        node.check("highwater", "produce", "t", text="x\n")
        self.assertEqual(node.check("find", "/home", "-type", "f", "-printf", "%P"), "appuser/file")

    def test_the_console_tools_for_schemas_use_the_registry_of_the_container(self) -> None:
        node = self.start("kafka", {})
        node.wait_healthy()
        node.check("cub", "sr-ready", "localhost", "8081", "100")
        for kind, schema in (("avro", '{"type":"record","name":"R","fields":[{"name":"id","type":"int"}]}'), ("json-schema", '{"type":"object"}'),
                             ("protobuf", 'syntax = "proto3"; message R { int32 id = 1; }')):
            topic = ("--bootstrap-server", "localhost:9092", "--topic", kind)
            node.check(f"kafka-{kind}-console-producer", *topic, "--property", f"value.schema={schema}", text='{"id":1}\n')
            self.assertIn('{"id":1}', node.check(f"kafka-{kind}-console-consumer", *topic, "--from-beginning", "--max-messages", "1"))

    def test_connect_and_the_console_start_with_the_variables_of_confluents_examples(self) -> None:
        node = self.start("kafka", NODE | {"KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://kafka:9092"})
        connect = self.start("connect", {"CONNECT_BOOTSTRAP_SERVERS": "kafka:9092", "CONNECT_GROUP_ID": "connect",
                                         "CONNECT_PRODUCER_CONFLUENT_MONITORING_INTERCEPTOR_SASL_MECHANISM": "PLAIN"})
        console = self.start("console", {"CONTROL_CENTER_BOOTSTRAP_SERVERS": "kafka:9092",
                                         "CONTROL_CENTER_CONNECT_CONNECT-DEFAULT_CLUSTER": "connect:8083"})
        for container in (node, connect, console):
            container.wait_healthy()
        self.assertIn("producer.confluent.monitoring.interceptor.sasl.mechanism", connect.output)
        self.assertIn("DatagenConnector", console.check("curl", "-fsS", "localhost:9021/api/proxy/connect/connector-plugins"))

    def test_the_usual_health_checks_tell_a_running_node_from_a_stopped_one(self) -> None:
        checks = ["nc -z localhost 9092", "echo > /dev/tcp/localhost/9092", "cub kafka-ready -b localhost:9092 1 %d", "dub wait kafka 9092 %d",
                  "wget -qO- localhost:9404/readyz", "curl -f localhost:9404/readyz", "/etc/kafka/docker/run --health"]
        # The container outlives its node, so that the checks can still run in it.
        node = self.start("kafka", NODE | {"KAFKA_HIGHWATER_HTTP_LISTENERS": "http://0.0.0.0:9404"},
                          command=["sh", "-c", "/etc/kafka/docker/run & echo $! > /tmp/pid; wait $!; echo ended with $?; sleep infinity"])
        node.wait_for_line(STARTED)
        node.wait_healthy()
        for line in checks:
            node.check("sh", "-c", line.replace("%d", "100"))
        self.assertIn("of 2 brokers answer", node.run("cub", "kafka-ready", "-b", "localhost:9092", "2", "0").stdout)
        node.check("sh", "-c", "kill $(< /tmp/pid)")
        node.wait_for_line("ended with 0")
        for line in checks:
            self.assertNotIn(node.run("sh", "-c", line.replace("%d", "0")).returncode, (0, 126, 127), line)

    def test_the_logins_and_certificates_of_bitnami_protect_a_node_and_its_registry(self) -> None:
        certs = self.folder / "certs"
        certs.mkdir()
        subprocess.run("openssl req -x509 -newkey rsa:2048 -nodes -keyout ca.key -out kafka.truststore.pem -subj /CN=kafka && "
                       "openssl req -newkey rsa:2048 -nodes -keyout kafka.keystore.key -subj /CN=kafka | "
                       "openssl x509 -req -CA kafka.truststore.pem -CAkey ca.key -out kafka.keystore.pem && "
                       "printf 'a\"b\\\\\\\\c' > password && chmod a+r *", shell=True, cwd=certs, check=True, capture_output=True)
        node = self.start("kafka", BITNAMI | {
            "KAFKA_CFG_LISTENERS": "CLIENT://:9092,SASL_PLAINTEXT://:9093,CONTROLLER://:9094",
            "KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP": "CLIENT:SASL_SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
            "KAFKA_CFG_INTER_BROKER_LISTENER_NAME": "CLIENT", "KAFKA_CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL": "SCRAM-SHA-256",
            "KAFKA_CFG_SASL_MECHANISM_CONTROLLER_PROTOCOL": "PLAIN", "KAFKA_INTER_BROKER_USER": "broker", "KAFKA_INTER_BROKER_PASSWORD": "b",
            "KAFKA_CONTROLLER_PASSWORD_FILE": "/bitnami/kafka/config/certs/password", "KAFKA_CLIENT_USERS": "ann,bob",
            "KAFKA_CLIENT_PASSWORDS": "first,second", "KAFKA_TLS_TYPE": "PEM"}, f"--volume={certs}:/bitnami/kafka/config/certs:ro")
        node.wait_for_line(STARTED)
        topics = ["kafka-topics.sh", "--bootstrap-server", "kafka:9092", "--list", "--command-config"]
        node.check(*topics, "/opt/bitnami/kafka/config/consumer.properties")
        node.check("sh", "-c", "sed s/first/bitnami/ /opt/bitnami/kafka/config/consumer.properties > /tmp/wrong")
        self.assertIn("uthentication failed", node.run(*topics, "/tmp/wrong").stdout)
        registry = self.start("registry", {
            "SCHEMA_REGISTRY_KAFKA_BROKERS": "SASL_PLAINTEXT://kafka:9093", "SCHEMA_REGISTRY_KAFKA_SASL_USERS": "bob",
            "SCHEMA_REGISTRY_KAFKA_SASL_PASSWORDS": "second", "SCHEMA_REGISTRY_AVRO_COMPATIBILY_LEVEL": "FULL"})
        registry.wait_healthy()
        self.assertIn("FULL", node.check("curl", "-fsS", "-u", "ann:first", "http://registry:8081/config"))


if __name__ == "__main__":
    unittest.main()
