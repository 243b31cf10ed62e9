"""The container's entry point, run as a process."""

import subprocess
import unittest
from pathlib import Path

from tests.harness.cases.node_case import NodeTest
from tests.harness.monitoring import ENTRYPOINT, Scrape, container_environment, wait_ready
from tests.harness.paths import BINARY
from tests.harness.servers import Process, free_port
from tests.harness.services import Http
from tests.harness.waiting import PATIENCE, until


class ContainerTest(NodeTest):
    def dry_run(self, *arguments, **variables):
        """With a `highwater` that only prints its arguments."""
        program = Path(self.folder, "highwater")
        program.write_text('#!/bin/sh\necho "$@"\n')
        program.chmod(0o755)
        environment = container_environment(self.folder, program, variables)
        return subprocess.run([ENTRYPOINT, *arguments], env=environment, capture_output=True, text=True, timeout=PATIENCE)

    def test_without_variables_it_runs_a_development_node_or_the_given_command(self):
        self.assertRegex(self.dry_run(KAFKA_PORT="tcp://127.0.0.1:1", KAFKA_SERVICE_HOST="x").stdout, "^dev --data ")
        self.assertRegex(self.dry_run(CONNECT_PORT="udp://127.0.0.1:1").stdout, "^dev --data ")
        self.assertEqual(self.dry_run("server", "file").stdout, "server file\n")
        self.assertEqual(self.dry_run("sh", "-c", "echo hello").stdout, "hello\n")

    def test_variables_and_secrets_follow_the_mounted_file(self):
        self.refused(self.dry_run(KAFKA_NODE_ID="1", KAFKA_SSL_KEY_CREDENTIALS="key"), 78, "KAFKA_SSL_KEY_CREDENTIALS")
        Path(self.folder, "etc/kafka/secrets/key").write_text("\ufeffa\\b\r\n")
        Path(self.folder, "mnt/shared/config/server.properties").write_text("node.id=7", encoding="utf-16")
        self.refused(self.dry_run(), 78, "iconv -f UTF-16")
        Path(self.folder, "mnt/shared/config/server.properties").write_text("node.id=7")
        done = self.dry_run(KAFKA_A_B__C___D="$(x)=%s", KAFKA_HEAP_OPTS="-Xmx1g", KAFKA_SSL_KEY_CREDENTIALS="key",
                            KAFKA_ADVERTISED_LISTENERS="A://a:1,B://[::1]:2")
        self.assertIn("KAFKA_HEAP_OPTS has no effect", done.stderr)
        self.assertEqual(Path(self.folder, "opt/kafka/config/server.properties").read_text().split(), [
            "node.id=7", "advertised.listeners=A://a:1,B://[::1]:2", "a.b_c-d=$(x)=%s", "listeners=A://0.0.0.0:1,B://0.0.0.0:2",
            "ssl.key.password=a\\\\b", f"log.dirs={self.folder}/var/lib/kafka/data"])

    def test_the_health_check_of_a_service_asks_its_listener(self):
        port = free_port()
        config = self.config(highwater_http_listeners=f"http://127.0.0.1:{port}")
        self.format(config)
        node = self.server(config)  # has the same /readyz as a service
        wait_ready(port)
        file = Path(self.folder, "registry.properties")
        file.write_text(f"listeners = http://0.0.0.0:{port}\r\n")
        self.assertEqual(self.dry_run("registry", file).stdout, f"registry {file}\n")
        self.assertEqual(self.dry_run("--health").returncode, 0)
        node.stop()
        self.assertEqual(self.dry_run("--health").returncode, 1)

    def test_a_service_is_healthy_only_while_it_reaches_a_broker_at_its_advertised_address(self):
        broker, nobody = free_port(), free_port()
        subprocess.run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj /CN=rest -keyout - > rest.pem",
                       shell=True, cwd=self.folder, capture_output=True, check=True)
        config = self.config(listeners=f"PLAINTEXT://127.0.0.1:0,OUTSIDE://127.0.0.1:{broker},CONTROLLER://127.0.0.1:0",
                             listener_security_protocol_map="PLAINTEXT:PLAINTEXT,OUTSIDE:PLAINTEXT,CONTROLLER:PLAINTEXT")
        self.format(config)
        services = {}
        for scheme in "http", "https":
            port, file = free_port(), Path(self.folder, f"{scheme}.properties")
            file.write_text(f"bootstrap.servers=127.0.0.1:{broker}\nlisteners={scheme}://127.0.0.1:{port}\n"
                            + (f"listeners.https.ssl.keystore.type=PEM\nlisteners.https.ssl.keystore.location={self.folder}/rest.pem\n" if scheme == "https" else ""))
            self.begin("rest", str(file)).wait_for("is listening on")
            services[file] = port

        def statuses():
            return [self.dry_run("rest", file).returncode or self.dry_run("--health").returncode for file in services]

        def start_broker(advertised):
            return self.server(config, "--override", f"advertised.listeners=PLAINTEXT://127.0.0.1:0,OUTSIDE://127.0.0.1:{advertised}")

        self.assertEqual(statuses(), [1, 1])
        node = start_broker(nobody)
        plain = Http(f"http://127.0.0.1:{next(iter(services.values()))}")
        until(PATIENCE, "the cause", lambda: f"broker 1 at 127.0.0.1:{nobody}" in plain.get("/readyz").text)
        self.assertEqual(statuses(), [1, 1])
        node.stop()
        start_broker(broker)
        until(PATIENCE, "healthy services", lambda: statuses() == [0, 0])

    def test_a_node_is_formatted_once_and_keeps_its_cluster(self):
        controller, http, cluster = free_port(), free_port(), "Y29udGFpbmVyLXRlc3QtMQ"
        environment = container_environment(self.folder, BINARY, {
            "CLUSTER_ID": cluster, "KAFKA_NODE_ID": "1", "KAFKA_PROCESS_ROLES": "broker,controller", "KAFKA_LOG_DIRS": self.data,
            "KAFKA_LISTENERS": f"PLAINTEXT://127.0.0.1:{free_port()},CONTROLLER://127.0.0.1:{controller}",
            "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER", "KAFKA_CONTROLLER_QUORUM_VOTERS": f"1@127.0.0.1:{controller}",
            "KAFKA_HIGHWATER_HTTP_LISTENERS": f"http://127.0.0.1:{http}", "KAFKA_LOG4J_ROOT_LOGLEVEL": "WARN"})
        call = lambda *words: subprocess.run([ENTRYPOINT, *words], env=environment, capture_output=True, timeout=PATIENCE).returncode
        for _ in range(2):
            node = Process([ENTRYPOINT], self.folder + "/log", environment)
            self.addCleanup(node.kill)
            wait_ready(http)
            self.assertEqual(Scrape(http).sum("highwater_cluster_info", cluster_id=cluster), 1)
            self.assertEqual([call("--health"), node.stop(), call("--health")], [0, 0, 1])
        self.assertNotIn(" INFO ", node.output)
        environment["CLUSTER_ID"] = "YW5vdGhlci1jbHVzdGVyLTE"
        self.assertEqual(call(), 78)


if __name__ == "__main__":
    unittest.main()
