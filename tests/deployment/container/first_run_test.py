"""What a new user does with the image first: volumes, health, tools, and stopping. Run it with engine.sh."""

import re
import time
import unittest
from datetime import datetime

from tests.deployment.container.docker import Container, EngineTest, attempt, docker
from tests.harness.cpu_time import WALL_CLOCK
from tests.harness.paths import DOCS
from tests.harness.waiting import PATIENCE, until

PAGE = (DOCS / "install/containers.md").read_text()
JAAS = 'org.apache.kafka.common.security.plain.PlainLoginModule required username="ann" password="first" user_ann="first";'
LOGIN = {"SECURITY_PROTOCOL": "SASL_PLAINTEXT", "SASL_MECHANISM": "PLAIN", "SASL_JAAS_CONFIG": JAAS}


def prefixed(prefix: str) -> dict[str, str]:
    return {prefix + name: value for name, value in LOGIN.items()}


def create_sink(connect: Container, file: str) -> None:
    connect.check("curl", "-fsS", "-X", "PUT", "-H", "Content-Type: application/json", "http://localhost:8083/connectors/sink/config", "-d",
                  f'{{"connector.class": "FileStreamSink", "topics": "t", "file": "{file}", '
                  '"value.converter": "org.apache.kafka.connect.storage.StringConverter"}')


def write_through(node: Container, connect: Container, file: str, line: str) -> set[str]:
    """Returns the lines of the sink's file once it has the new one."""
    node.check("kafka-console-producer", "--bootstrap-server", "localhost:9092", "--topic", "t", "--sync", text=line + "\n")
    until(PATIENCE, f"{line} in {file}", lambda: line in connect.run("cat", file).stdout.split())
    return set(connect.check("cat", file).split())


class Volumes(EngineTest):
    def test_the_volume_that_the_warning_suggests_keeps_the_files_of_a_sink(self) -> None:
        for data in "/var/lib/kafka/data", "/var/lib/highwater/data":
            volumes = [f"--volume={data.split('/')[3]}:{data}"]
            node = self.start("node", {}, *volumes).wait_healthy()
            self.assertIn(f"{data}-services is not on a named volume", node.output)
        volumes.append("--volume=files:/var/lib/highwater" if "mount one at" in node.output else f"--volume=files:{data}-services")
        file = f"{data}-services/connect/out"
        node.stop()
        node = self.start("node", {}, *volumes).wait_healthy()
        create_sink(node, file)
        write_through(node, node, file, "first")
        node.stop()
        node = self.start("node", {}, *volumes).wait_healthy()
        self.assertEqual(write_through(node, node, file, "second"), {"first", "second"})
        self.assertNotIn("named volume", node.output)

    def test_a_new_volume_is_writable_at_every_place_of_the_manual(self) -> None:
        places = re.findall(r"`(/[\w/-]+)`", PAGE.split("## Volumes")[1].split("\n\n")[2])
        self.assertEqual(len(places), 5)
        paths = [place + suffix for place in places for suffix in ("", "-services")]
        docker("run", "--rm", *(f"--volume=new{number}:{path}" for number, path in enumerate(paths)), "highwater", "touch", *(f"{path}/file" for path in paths))

    def test_the_error_for_a_tmpfs_names_the_option_that_works(self) -> None:
        node = self.start("node", {}, "--tmpfs=/var/lib/kafka/data")
        self.assertEqual(node.wait(), 78)
        self.assertIn("uid=1000", node.output)
        self.start("node", {}, "--tmpfs=/var/lib/kafka/data:uid=1000").wait_healthy()


class Commands(EngineTest):
    def test_the_default_container_is_healthy_soon_after_its_services_are_ready(self) -> None:
        node = self.start("node").wait_healthy()
        node.check("curl", "-fsS", *(f"http://localhost:{port}/healthz" for port in (8081, 8082, 8083, 8088, 9021)))
        ready = next(line.split()[0] for line in docker("logs", "--timestamps", "node").splitlines() if "Services:" in line)
        healthy = next(check["End"] for check in node.state["Health"]["Log"] if check["ExitCode"] == 0)
        seconds = (datetime.fromisoformat(healthy) - datetime.fromisoformat(ready)).total_seconds()
        print(f"healthy {seconds:.1f} s after it was ready")
        self.assertLess(seconds, 3 if WALL_CLOCK else 8)

    def test_the_working_directory_is_writable_and_has_the_paths_of_the_root(self) -> None:
        (self.folder / "mine.sh").write_text("echo mine\n")
        self.assertEqual(docker("run", "--rm", f"--volume={self.folder}:/scripts", "highwater", "sh", "scripts/mine.sh"), "mine\n")
        for user in "1000", "1001":
            docker("run", "--rm", "--user", user, "highwater", "sh", "-c", "echo a=b > client.properties")
        for command in ["dev"], ["dev", "--no-services"]:
            node = self.start("node", command=command).wait_healthy()
            docker("run", "--rm", "--network=test", "highwater", "nc", "-z", "node", "9092")
            node.check("test", "-e", "/var/lib/highwater/data/meta.properties")
        server = ("--bootstrap-server", "localhost:9092")
        node.check("kafka-console-producer.sh", *server, "--topic", "t", "--producer.config", "/opt/kafka/config/producer.properties", text="one\n")
        self.assertIn("one", node.check("kafka-console-consumer.sh", *server, "--topic", "t", "--consumer.config", "/opt/kafka/config/consumer.properties",
                                        "--from-beginning", "--max-messages", "1"))
        self.assertIn("t", node.check("./opt/kafka/bin/kafka-topics.sh", *server, "--list").split())
        docker("exec", "--detach", "node", "sh", "-c", "echo line > test.txt; connect-standalone.sh /opt/kafka/config/connect-{standalone,file-*}.properties")
        until(PATIENCE, "the copy of test.txt", lambda: node.run("cat", "test.sink.txt").stdout == "line\n")
        self.start("connect", {}, command=["connect-distributed.sh", "/opt/kafka/config/connect-distributed.properties"]).wait_for_line("is listening")

    def test_containers_of_tools_do_not_block_the_wait(self) -> None:
        self.project("""
services:
  kafka:
    image: highwater
    environment: {KAFKA_ADVERTISED_LISTENERS: "PLAINTEXT://kafka:9092"}
  idle: {image: highwater, command: sleep infinity, init: true}
  shell: {image: highwater, entrypoint: /bin/sh, tty: true}
  topics: {image: highwater, command: "kafka-topics --bootstrap-server kafka:9092 --create --topic t", depends_on: {kafka: {condition: service_healthy}}}
  after: {image: highwater, command: tail -f /dev/null, depends_on: {topics: {condition: service_completed_successfully}}}
""").up()
        self.assertIn("because of KAFKA_ADVERTISED_LISTENERS, the node runs without the console", Container("example-kafka-1").output)
        waiting = self.start("waiting", command=["sh", "-c", "sleep 600; /etc/confluent/docker/run"])
        self.assertEqual(waiting.run("/etc/confluent/docker/healthcheck.sh").returncode, 1)


class Security(EngineTest):
    def test_the_remedies_of_the_manual_work(self) -> None:
        node = {"KAFKA_ADVERTISED_LISTENERS": "SASL_PLAINTEXT://kafka:9092", "KAFKA_INTER_BROKER_LISTENER_NAME": "SASL_PLAINTEXT",
                "KAFKA_SASL_ENABLED_MECHANISMS": "PLAIN,OAUTHBEARER", "KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL": "PLAIN",
                "KAFKA_LISTENER_NAME_SASL__PLAINTEXT_PLAIN_SASL_JAAS_CONFIG": JAAS,
                "KAFKA_LISTENER_NAME_SASL__PLAINTEXT_OAUTHBEARER_SASL_JAAS_CONFIG":
                    "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;"}
        self.assertEqual(self.start("kafka", node).wait(), 78)
        name, value = re.findall(r"set `(KAFKA_\w+)` to `(org\.[\w.]+)`", PAGE)[0]
        self.start("kafka", node | {name.replace("NAME_NAME", "NAME_SASL__PLAINTEXT"): value}).wait_healthy()
        console = self.start("console", {"CONTROL_CENTER_BOOTSTRAP_SERVERS": "kafka:9092"} | prefixed("CONTROL_CENTER_STREAMS_")
                             | prefixed("CONTROL_CENTER_KAFKA_MAIN_")).wait_healthy()
        for url, remedy, variables in [
                ("8081/subjects", "SCHEMA_REGISTRY", {"SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS": "kafka:9092"} | prefixed("SCHEMA_REGISTRY_KAFKASTORE_")),
                ("8083/connectors", "CONNECT", {"CONNECT_BOOTSTRAP_SERVERS": "kafka:9092", "CONNECT_GROUP_ID": "g"} | prefixed("CONNECT_"))]:
            self.assertIn(f"`{remedy}_AUTHENTICATION_METHOD`", PAGE)
            for added, status in ({}, "401"), ({f"{remedy}_AUTHENTICATION_METHOD": "NONE"}, "200"):
                self.start("service", variables | added).wait_healthy()
                self.assertEqual(console.check("curl", "-so", "/dev/null", "-w", "%{http_code}", f"http://service:{url}"), status)


class Stopping(EngineTest):
    def assert_stop_in_time(self, *containers: Container) -> None:
        begun = time.monotonic()
        attempt("stop", *(container.name for container in containers))
        seconds = time.monotonic() - begun
        print(f"{len(containers)} containers stopped in {seconds:.1f} s")
        self.assertEqual({container.name: container.wait() for container in containers}, {container.name: 0 for container in containers})
        self.assertLess(seconds, 5 if WALL_CLOCK else 10)

    def test_the_services_of_the_manual_end_after_their_node(self) -> None:
        project = self.project(re.findall(r"(?s)```yaml\n(.*?)```", PAGE)[0])
        project.up()
        services, file = project.containers(), "/var/lib/highwater/data/out"
        node, connect = services.pop("kafka"), services["connect"]
        create_sink(connect, file)
        write_through(node, connect, file, "first")
        self.assertEqual(node.stop(), 0)
        self.assert_stop_in_time(*services.values())
        project.compose("down")
        project.up()
        self.assertEqual(write_through(node, connect, file, "second"), {"first", "second"})
        self.assertEqual(set(project.stop().values()), {0})
        self.assertNotIn("No broker of", connect.output)

    def test_the_last_of_three_nodes_ends(self) -> None:
        project = self.project((DOCS.parent / "packaging/monitoring/compose.yml").read_text())
        project.up("node-1", "node-2", "node-3")
        first, second, last = project.containers().values()
        last.check("kafka-topics", "--bootstrap-server", "node-1:19092", "--create", "--topic", "t", "--partitions", "3")
        self.assertEqual([first.stop(), second.stop()], [0, 0])
        self.assert_stop_in_time(last)


if __name__ == "__main__":
    unittest.main()
