"""compose_files.py FOLDER [NAME...]: runs the Kafka services of compose files with only the image changed, and fails unless 90 % of the
files start and keep their data. FOLDER has a directory per project. If it has a files.txt, that lists the compose files.

A file passes if `up --wait` succeeds, Docker kills nothing at `stop`, and a record survives that. A node whose data is on one of the file's
volumes gets a new container for the second start. Services of other images are left out, and so are one-off commands that no server
depends on. The files are other people's, so they get no privileges, and every path that they mount is in a temporary folder."""

import json
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

from tests.deployment.container.docker import IMAGE, Container, Project, remove_everything
from tests.harness.waiting import PATIENCE, until

REPLACED = re.compile(r"(^|/)(highwater|apache/kafka(-native)?|bitnami(legacy)?/(kafka|schema-registry)|confluentinc/(confluent-local|ksqldb-server|"
                      r"cp-(kafka|server|schema-registry|kafka-rest|(kafka|server)-connect(-base)?|ksqldb-server|enterprise-control-center"
                      r"(-next-gen)?)))([:@]|$)")
SERVER_SCRIPT = re.compile(r"docker/(run|launch)|run\.sh|-start(\.sh)? |connect-(distributed|standalone)")
UNPRIVILEGED = {"cap_drop", "command", "configs", "container_name", "depends_on", "deploy", "domainname", "entrypoint", "environment", "expose",
                "extra_hosts", "healthcheck", "hostname", "init", "links", "mem_limit", "network_mode", "networks", "ports", "read_only", "restart",
                "secrets", "stdin_open", "stop_grace_period", "stop_signal", "tmpfs", "tty", "user", "volumes", "working_dir"}
CONFIG = "/etc/kafka/kafka.properties"
TOPIC = "compose-check"


def is_server(service: dict[str, Any]) -> bool:
    """Otherwise it runs a command, such as one that creates topics."""
    words = " ".join([*(service.get("entrypoint") or []), *(service.get("command") or [])])
    return not words or bool(SERVER_SCRIPT.search(words)) or any(name.endswith("PROCESS_ROLES") for name in service.get("environment", {}))


def confined(source: str, scratch: Path) -> str:
    path = Path(source).resolve()
    if not path.is_relative_to(scratch):
        path = scratch / "host" / path.relative_to("/")
    if not path.exists():
        path.mkdir(parents=True)
        path.chmod(0o777)  # as users must for the other images too
    return str(path)


def with_our_image(given: dict[str, Any], scratch: Path) -> dict[str, Any]:
    """`given` is what `docker compose config` prints."""
    ours = {name: service for name, service in given["services"].items() if REPLACED.search(service.get("image", ""))}
    needed = {other for service in ours.values() if is_server(service) for other in service.get("depends_on", {})}
    services = {name: {key: value for key, value in service.items() if key in UNPRIVILEGED} | {"image": IMAGE}
                for name, service in ours.items() if is_server(service) or name in needed}
    assert services, "no service has one of the replaced images"
    for service in services.values():
        service["depends_on"] = {other: how for other, how in service.get("depends_on", {}).items() if other in services}
        service["links"] = [link for link in service.get("links", []) if link.split(":")[0] in services]
        for mount in service.get("volumes", []):
            if mount["type"] == "bind":
                mount["source"] = confined(mount["source"], scratch)
    files = {kind: {name: {"file": confined(entry["file"], scratch)} if "file" in entry else entry for name, entry in given.get(kind, {}).items()}
             for kind in ("configs", "secrets")}
    return files | {"services": services, "volumes": {name: {} for name in given.get("volumes", {})},
                    "networks": {name: {"ipam": network.get("ipam", {})} for name, network in given.get("networks", {}).items()}}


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
            file = re.findall(r"login\.config=(\S+)", broker.check("printenv", "KAFKA_OPTS"))[0]
            login = " ".join(re.findall(r"(?s)KafkaServer\s*\{(.*?;)", broker.check("cat", file))[0].split())
        client["sasl.jaas.config"] = login
    broker.check("tee", "/tmp/check.properties", text="".join(f"{key}={value}\n" for key, value in client.items()))
    address = re.sub(r"^(0\.0\.0\.0)?:", "localhost:", addresses.get(name, ":9092"))
    return ["--bootstrap-server", address, "--command-config", "/tmp/check.properties"]


def on_broker(brokers: dict[Container, dict[str, str]], *command: str, text: str = "") -> str:
    broker, settings = next(iter(brokers.items()))
    options = client_options(broker, settings)
    until(PATIENCE, "all brokers", lambda: broker.check("kafka-broker-api-versions", *options).count("(id: ") == len(brokers))
    return broker.check(*command, *options, text=text)


def check(folder: Path, file: Path) -> str:
    with tempfile.TemporaryDirectory() as name:
        scratch = Path(name).resolve()
        copy = shutil.copytree(folder, scratch / "project", symlinks=True)
        subprocess.run(["chmod", "-R", "a+rwX", copy], check=True)
        Project((copy / file).parent, "--file", file.name).compose("config", "--format=json", f"--output={scratch}/given.json")
        changed = with_our_image(json.loads((scratch / "given.json").read_text()), scratch)
        (scratch / "compose.yml").write_text(json.dumps(changed))
        project = Project(scratch, "--project-name=check")
        project.up()
        servers = {name: container for name, container in project.containers().items() if is_server(changed["services"][name])}
        nodes = {name: settings for name, container in servers.items() if (settings := settings_of(container))}
        # A new container has its predecessor's name.
        brokers = {servers[name]: settings for name, settings in nodes.items() if "broker" in settings["process.roles"]}
        assert brokers, "no broker was configured through the image's scripts"
        on_broker(brokers, "kafka-topics", "--create", "--topic", TOPIC, "--partitions", "1")
        on_broker(brokers, "kafka-console-producer", "--topic", TOPIC, "--sync", text="kept\n")
        statuses = project.stop()
        assert 137 not in statuses.values(), f"Docker had to kill a container: {statuses}"
        replaced = [name for name, settings in nodes.items()
                    if any(Path(settings.get("log.dirs") or settings["log.dir"]).is_relative_to(mount["target"])
                           for mount in changed["services"][name].get("volumes", []) if mount.get("source"))]
        for node in replaced:
            servers[node].remove()
        project.up()
        read = on_broker(brokers, "kafka-console-consumer", "--topic", TOPIC, "--partition", "0", "--offset", "earliest", "--max-messages", "1",
                         "--timeout-ms", str(PATIENCE * 500))
        assert "kept" in read.split(), f"the record is lost: {read}"
        return f"{len(nodes)} nodes ({len(replaced)} in new containers), {len(servers) - len(nodes)} services"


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
        except (AssertionError, LookupError, OSError, subprocess.SubprocessError) as problem:
            print(f"FAILED {file}: {problem}".replace("\n", "\n    "), flush=True)
        remove_everything()
    print(f"{passed} of {len(files)} compose files start and keep their data")
    sys.exit(0 if passed >= 0.9 * len(files) else 1)


if __name__ == "__main__":
    main()
