"""compose_files.py FOLDER [NAME...]: runs the Kafka services of compose files with only the image changed, and fails unless 90 % of the
files start and keep their data. FOLDER has a directory per project. If it has a files.txt, that lists the compose files.

A file passes if all its brokers and services pass the image's health check and their own, and a record survives a stop and a start.
A node whose data is on one of the file's volumes gets a new container for the second start. Services of other images are left out, and
so are one-off commands that no server depends on."""

import re
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

from tests.deployment.container.compose import Service, read_services
from tests.deployment.container.containers import Container, Network
from tests.harness.waiting import PATIENCE, until

CONFIG = "/etc/kafka/kafka.properties"
TOPIC = "compose-check"


def settings_of(container: Container) -> dict[str, str]:
    """Empty unless the container is a node."""
    done = container.run("cat", CONFIG)
    return dict(re.findall(r"(?m)^([\w.-]+) *= *(.*)$", done.stdout)) if done.returncode == 0 else {}


def client_options(broker: Container, settings: dict[str, str]) -> list[str]:
    """For a client in the broker's container that connects as the other brokers do."""
    name = settings.get("inter.broker.listener.name") or settings.get("security.inter.broker.protocol", "PLAINTEXT")
    addresses = dict(re.findall(r"([\w-]+)://([^, ]*)", f"{settings.get('listeners', '')},{settings.get('advertised.listeners', '')}"))
    protocol = dict(re.findall(r"([\w-]+):(\w+)", settings.get("listener.security.protocol.map", ""))).get(name, name)
    prefix = f"listener.name.{name.lower()}."
    own = settings | {key.removeprefix(prefix): value for key, value in settings.items() if key.startswith(prefix)}
    client = {key: value for key, value in own.items() if key.startswith("ssl.") and key != "ssl.client.auth" and "SSL" in protocol}
    client["security.protocol"] = protocol
    if "SASL" in protocol:
        client["sasl.mechanism"] = mechanism = settings["sasl.mechanism.inter.broker.protocol"]
        login = own.get(f"{mechanism.lower()}.sasl.jaas.config")
        if not login:
            file = re.findall(r"login\.config=(\S+)", broker.specification.environment["KAFKA_OPTS"])[0]
            login = " ".join(re.findall(r"(?s)KafkaServer\s*\{(.*?;)", broker.check("cat", file))[0].split())
        client["sasl.jaas.config"] = login
    broker.check("tee", "/tmp/check.properties", text="".join(f"{key}={value}\n" for key, value in client.items()))
    address = re.sub(r"^(0\.0\.0\.0)?:", "localhost:", addresses.get(name, ":9092"))
    return ["--bootstrap-server", address, "--command-config", "/tmp/check.properties"]


class Project:
    def __init__(self, network: Network, services: list[Service]) -> None:
        servers = [service for service in services if service.is_server]
        needed = {name for service in servers for name in service.needs}
        self.services = {service.name: service for service in services if service.is_server or service.name in needed}
        self.containers = {name: Container(network, service.specification) for name, service in self.services.items()}
        self.servers = [self.containers[service.name] for service in servers]
        assert self.servers, "no service has one of the replaced images"

    def start(self) -> None:
        started: set[str] = set()

        def start_after_needs(name: str) -> None:
            if name in started or name not in self.services:
                return
            started.add(name)
            for other in self.services[name].needs:
                start_after_needs(other)
            container = self.containers[name].start()
            assert self.services[name].is_server or container.wait() == 0, f"{name} failed:\n{container.output[-1500:]}"

        for name in sorted(self.services, key=lambda name: not self.services[name].is_server):
            start_after_needs(name)
        for name, service in self.services.items():
            if service.is_server:
                self.containers[name].wait_healthy()
        self.nodes = {server: settings for server in self.servers if (settings := settings_of(server))}
        self.brokers = [node for node, settings in self.nodes.items() if "broker" in settings["process.roles"]]
        for name, service in self.services.items():
            if service.is_server and service.health_check:
                self.containers[name].wait_healthy(service.health_check)

    def on_broker(self, *command: str, text: str = "") -> str:
        assert self.brokers, "no broker was configured through the image's scripts"
        broker = self.brokers[0]
        options = client_options(broker, self.nodes[broker])
        until(PATIENCE, "all brokers",
              lambda: broker.check("kafka-broker-api-versions", *options).count("(id: ") == len(self.brokers))
        return broker.check(*command, *options, text=text)

    def stop(self) -> int:
        """Returns how many nodes get a new container."""
        others = [server for server in self.servers if server not in self.nodes]
        for group in others, [node for node in self.brokers if "controller" not in self.nodes[node]["process.roles"]], self.servers:
            for server in group:
                server.send(signal.SIGTERM)
            for server in group:
                server.wait()
        replaced = [node for node, settings in self.nodes.items()
                    if any(Path(settings.get("log.dirs") or settings["log.dir"]).is_relative_to(mount.target)
                           for mount in node.specification.mounts)]
        for node in replaced:
            node.create()
        return len(replaced)


def check(project: Path, file: Path) -> str:
    with tempfile.TemporaryDirectory() as name, Network(Path(name)) as network:
        copy = shutil.copytree(project, Path(name, "project"), symlinks=True)
        subprocess.run(["chmod", "-R", "a+rwX", copy], check=True)
        running = Project(network, read_services(copy / file, Path(name)))
        running.start()
        running.on_broker("kafka-topics", "--create", "--topic", TOPIC, "--partitions", "1")
        running.on_broker("kafka-console-producer", "--topic", TOPIC, "--sync", text="kept\n")
        replaced = running.stop()
        running.start()
        read = running.on_broker("kafka-console-consumer", "--topic", TOPIC, "--partition", "0", "--offset", "earliest",
                                 "--max-messages", "1", "--timeout-ms", str(PATIENCE * 500))
        assert "kept" in read.split(), f"the record is lost: {read}"
        return f"{len(running.nodes)} nodes ({replaced} in new containers), {len(running.servers) - len(running.nodes)} services"


def main() -> None:
    folder = Path(sys.argv[1]).resolve()
    listed = folder / "files.txt"
    files = [Path(line) for line in listed.read_text().split()] if listed.exists() else sorted(
        file.relative_to(folder) for file in folder.glob("*/**/*compose*.y*ml"))
    files = [file for file in files if len(sys.argv) < 3 or file.parts[0] in sys.argv[2:]]
    assert files, f"no compose files in the directories of {folder}"
    passed = 0
    for file in files:
        try:
            print(f"ok     {file}: {check(folder / file.parts[0], Path(*file.parts[1:]))}", flush=True)
            passed += 1
        except (AssertionError, RuntimeError, LookupError, OSError, subprocess.SubprocessError) as problem:
            print(f"FAILED {file}: {problem}".replace("\n", "\n    "), flush=True)
    print(f"{passed} of {len(files)} compose files start and keep their data")
    sys.exit(0 if passed >= 0.9 * len(files) else 1)


if __name__ == "__main__":
    main()
