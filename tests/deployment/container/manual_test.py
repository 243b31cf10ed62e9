"""The manual's `docker` commands and compose files, as printed. The engine has the image already, so only the builds are left out."""

import json
import re
import shutil
import subprocess
import unittest
import urllib.request
from collections import defaultdict
from pathlib import Path

from tests.deployment.container import peers
from tests.deployment.container.docker import Container, EngineTest, Project, docker, remove_everything
from tests.harness.paths import DOCS, ROOT
from tests.harness.servers import Process
from tests.harness.waiting import PATIENCE, until

PAGES = [ROOT / "README.md", *sorted(DOCS.rglob("*.md"))]
MONITORING = "packaging/monitoring/compose.yml"
# The first pattern that matches a command gives its kind, and each kind but the first has a test.
KINDS = {"build": r"docker build -t highwater -f packaging/Dockerfile \.$", "node": r"docker run .* highwater$",
         "monitoring": rf"docker compose -f {MONITORING} ", "restore": r"docker compose run kafka restore ", "compose": r"docker compose "}


def blocks(page: Path, language: str = r"\w*") -> list[str]:
    return [text for name, text in re.findall(r"(?ms)^ *```(\w*)\n(.*?)^ *```$", page.read_text()) if re.fullmatch(language, name)]


def commands() -> dict[str, list[str]]:
    found = defaultdict(list)
    for block in (block for page in PAGES for block in blocks(page)):
        for line in re.findall(r"(?m)^ *(docker[ -].*?)(?: +#.*)?$", block.replace("\\\n", "")):
            found[next((kind for kind, pattern in KINDS.items() if re.match(pattern, line)), "unknown")].append(line)
    return found


def compose_files() -> dict[str, list[str]]:
    """By page. Helm's values also have `services`."""
    found = {page.name: [text for text in blocks(page, "ya?ml") if re.search(r"(?ms)^services:.*^    image: ", text)] for page in PAGES}
    return {name: texts for name, texts in found.items() if texts}


def get(url: str) -> str:
    """Empty while the server does not answer."""
    try:
        with urllib.request.urlopen(url, timeout=PATIENCE) as response:
            return response.read().decode()
    except OSError:
        return ""


def on_host(*words: str, text: str = "") -> str:
    """`highwater WORDS` outside the containers, so it uses the published ports."""
    return docker("run", "--rm", "--interactive", "--network=host", "highwater", *words, text=text)


class ManualTest(EngineTest):
    def commands(self, kind: str) -> list[str]:
        self.assertTrue(commands()[kind], kind)
        return commands()[kind]

    def in_background(self, line: str, folder: Path) -> Process:
        process = Process(["env", "-C", folder, "bash", "-c", line], self.folder.parent / "output")
        self.addCleanup(process.kill)
        return process

    def execute(self, line: str, folder: Path | None = None) -> None:
        done = subprocess.run(["bash", "-c", line], cwd=folder or self.folder, input="", stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              timeout=2 * PATIENCE)
        self.assertEqual(done.returncode, 0, f"{line}\n{done.stdout}")

    def example(self) -> Project:
        return self.project(compose_files()["containers.md"][0])

    def assert_clean_stop(self, project: Project) -> None:
        statuses = project.stop()
        self.assertEqual(statuses, dict.fromkeys(statuses, 0))

    def test_every_command_and_file_has_a_test(self) -> None:
        self.assertEqual(commands()["unknown"], [])
        self.assertEqual({page: len(texts) for page, texts in compose_files().items()}, {"containers.md": 1, "connect-clusters.md": 1})

    def test_each_docker_run_starts_a_node_and_its_services_and_keeps_the_data(self) -> None:
        for line in dict.fromkeys(self.commands("node")):
            with self.subTest(line):
                for expected in ("x\n", "x\nx\n" if " -v " in line else "x\n"):
                    process = self.in_background(line, self.folder)
                    node = Container(until(PATIENCE, line, lambda: docker("ps", "--quiet").strip())).wait_healthy()
                    on_host("produce", "t", text="x\n")
                    self.assertEqual(on_host("consume", "t", "-e"), expected)
                    node.check("cub", "sr-ready", "localhost", "8081", "100")
                    if ":9021" in line:
                        self.assertIn("<title>", until(PATIENCE, "the console", lambda: get("http://localhost:9021")))
                    docker("stop", node.name)
                    self.assertEqual(process.wait(), 0, process.output)
            remove_everything()

    def test_the_compose_file_starts_all_services_and_keeps_the_data(self) -> None:
        project = self.example()
        for line in self.commands("compose"):
            self.execute(line)
        project.up()
        on_host("produce", "t", text="kept\n")
        self.assertIn("FileStreamSink", get("http://localhost:9021/api/proxy/connect/connector-plugins"))
        self.assertEqual(set(project.containers()), {"kafka", "registry", "rest", "connect", "sql", "console"})
        self.assert_clean_stop(project)
        project.compose("down")
        project.up()
        self.assertEqual(on_host("consume", "t", "-e"), "kept\n")

    def test_the_node_of_the_compose_file_is_restored(self) -> None:
        project = self.example()
        (self.folder / "backups").mkdir()
        (self.folder / "backups").chmod(0o777)
        (self.folder / "compose.override.yml").write_text(json.dumps({"services": {"kafka": {"volumes": ["./backups:/backups"]}}}))
        project.up("kafka")
        on_host("produce", "t", text="saved\n")
        self.assert_clean_stop(project)
        project.compose("run", "--rm", "kafka", "backup", "/backups/monday")
        project.compose("down", "--volumes")
        for line in self.commands("restore"):
            self.execute(line)
        project.up("kafka")
        self.assertEqual(on_host("consume", "t", "-e"), "saved\n")

    def test_prometheus_scrapes_the_three_nodes_of_the_monitoring_file(self) -> None:
        """Neither Debian nor conda-forge has Grafana, so its container only holds the mounts."""
        folder = shutil.copytree((ROOT / MONITORING).parent, (self.folder / MONITORING).parent)
        subprocess.run(["chmod", "-R", "a+rX", folder], check=True)
        text = (ROOT / MONITORING).read_text()
        peers.make_prometheus(re.findall(r"prom/prometheus:\S+", text)[0])
        peers.build_image(re.findall(r"grafana/grafana:\S+", text)[0], """CMD ["sh", "-c", "trap 'exit 0' TERM; sleep infinity & wait"]""")
        start, *others = self.commands("monitoring")
        process = self.in_background(start, self.folder)
        project = Project(folder)
        until(PATIENCE, start, lambda: len(docker("ps", "--quiet").split()) == 5 or self.assertIsNone(process.process.poll(), process.output))
        for number in 1, 2, 3:
            project.containers()[f"node-{number}"].wait_healthy()
        on_host("produce", "t", text="x\n")
        self.assertEqual(on_host("consume", "t", "-e", "-b", "localhost:9095"), "x\n")
        for line in others:
            self.execute(line)
        for line in re.findall(r"`(docker compose exec .*?)`", (DOCS / "cluster/monitoring.md").read_text()):
            self.execute(line, folder)
        until(PATIENCE, "three targets", lambda: '"3"]' in get("http://localhost:9090/api/v1/query?query=sum(up)"))
        self.assertIn('"alerting"', get("http://localhost:9090/api/v1/rules"))
        home = re.findall(r"HOME_DASHBOARD_PATH: (\S+)", text)[0]
        self.assertIn("panels", json.loads(project.containers()["grafana"].check("cat", home)))
        self.assert_clean_stop(project)
        process.wait()

    def test_the_override_file_adds_apaches_worker_to_the_console(self) -> None:
        if not peers.can_run("java"):
            self.skipTest("needs Java and Maven")
        override = compose_files()["connect-clusters.md"][0]
        peers.make_apache_worker(re.findall(r"apache/kafka:\S+", override)[0])
        project = self.example()
        (self.folder / "compose.override.yml").write_text(override)
        (self.folder / "plugins").mkdir()
        project.up()
        until(PATIENCE, "Apache's worker", lambda: get("http://localhost:8084/connectors") == "[]")
        source = {"connector.class": "org.apache.kafka.connect.file.FileStreamSourceConnector", "file": "/worker.properties", "topic": "lines"}
        project.containers()["console"].check("curl", "-fsS", "--json", json.dumps({"name": "java", "config": source}), "apache-connect:8083/connectors")
        until(PATIENCE, "the connector's topic", lambda: "lines" in on_host("topic", "list").split())
        self.assertIn("bootstrap.servers=kafka:29092", on_host("consume", "lines", "--count", "1"))
        self.assertEqual(get("http://localhost:8083/connectors"), "[]")
        self.assertEqual(json.loads(get("http://localhost:9021/api/proxy/connect/connectors")), ["java"])


if __name__ == "__main__":
    unittest.main()
