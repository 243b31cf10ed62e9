"""Runs the nodes of compose files through the container's entry point, as processes. Only addresses and paths are replaced."""

import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections import defaultdict
from contextlib import ExitStack
from pathlib import Path

import yaml

from tests.harness.monitoring import ENTRYPOINT, PACKAGING, container_environment
from tests.harness.servers import Process, free_port
from tests.harness.waiting import PATIENCE, until


def start(binary, compose, name, service, root, ports):
    def on_loopback(text):
        return re.sub(r"([\w-]+)://[\w.-]*:\d+", lambda m: f"{m[1]}://localhost:{ports[name, m[1]]}", text)

    variables = {key: on_loopback(str(value)) for key, value in service["environment"].items()}
    voters = "KAFKA_CONTROLLER_QUORUM_VOTERS"
    variables[voters] = re.sub(r"@([\w-]+):\d+", lambda m: f"@localhost:{ports[m[1], 'CONTROLLER']}", variables[voters])
    environment = container_environment(root, binary, {**variables, "KAFKA_LOG_DIRS": f"{root}/data"})
    for source, target in (volume.split(":") for volume in service.get("volumes", []) if volume.startswith(".")):
        shutil.copytree(compose.parent / source, f"{root}{target}", dirs_exist_ok=True)
    for mounted in root.glob("mnt/shared/config/server.properties"):
        mounted.write_text(on_loopback(mounted.read_text()).replace("/etc/kafka", f"{root}/etc/kafka"))
    return Process([ENTRYPOINT], root / "log", environment), environment


def check(binary, compose):
    ports, nodes = defaultdict(free_port), []
    with tempfile.TemporaryDirectory() as folder, ExitStack() as stack:
        for name, service in yaml.safe_load(compose.read_text())["services"].items():
            assert all((compose.parent / volume.split(":")[0]).exists() for volume in service.get("volumes", []) if volume.startswith("."))
            if "KAFKA_NODE_ID" in service.get("environment", {}):
                nodes.append(start(binary, compose, name, service, Path(folder, name), ports))
                stack.callback(nodes[-1][0].kill)

        def all_started():
            for node, _ in nodes:
                assert node.process.poll() is None, f"{compose}\n{node.output}"
            return all("Kafka Server started" in node.output for node, _ in nodes)

        until(PATIENCE, f"the nodes of {compose}", all_started)
        for _, environment in nodes:
            subprocess.run([ENTRYPOINT, "--health"], env=environment, check=True, timeout=PATIENCE)
        plain = [port for (_, listener), port in ports.items() if listener in ("HOST", "PLAINTEXT_HOST")]
        if plain:
            subprocess.run([binary, "produce", "t", "-b", f"localhost:{plain[0]}"], input=b"x\n", check=True, capture_output=True, timeout=PATIENCE)
        print(f"{'/'.join(compose.parts[-3:])}: {len(nodes)} started{', a record written' if plain else ''}")


check(sys.argv[1], PACKAGING / "monitoring/compose.yml")
if examples := os.environ.get("HIGHWATER_COMPOSE_EXAMPLES"):
    files = sorted(Path(examples).rglob("docker-compose.yml"))
    assert files
    for file in files:
        check(sys.argv[1], file)
else:
    print("Apache's compose files: NOT RUN, set HIGHWATER_COMPOSE_EXAMPLES")
