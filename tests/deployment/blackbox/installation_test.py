"""What `make install` puts into place: the service runs as its unit says, tells systemd how it is, and finds its data again; a
second installation and `make uninstall` leave the configuration alone."""

import os
import re
import shlex
import shutil
import signal
import socket
import subprocess
import tempfile
import unittest
from collections.abc import Callable

from tests.harness.cases.node_case import NodeTest, run
from tests.harness.paths import BINARY, BUILD, ROOT
from tests.harness.servers import Process, free_port
from tests.harness.services import CLIENT_PREFIXES
from tests.harness.waiting import PATIENCE


def run_with(text: str, *arguments: str) -> None:
    subprocess.run([BINARY, *arguments], input=text, text=True, check=True, timeout=PATIENCE, capture_output=True)


def call(script: str, *arguments: str) -> str:
    done = subprocess.run([os.path.join(ROOT, "packaging", script), *arguments], capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


class Installation(NodeTest):
    installed = tempfile.TemporaryDirectory(prefix="highwater_test_")  # each test has a copy

    @classmethod
    def setUpClass(cls) -> None:
        call("install.sh", str(BUILD), "/usr", cls.installed.name)

    def setUp(self) -> None:
        super().setUp()
        self.root = os.path.join(self.folder, "root")
        shutil.copytree(self.installed.name, self.root, symlinks=True)

    def path(self, *parts: str) -> str:
        return os.path.join(self.root, *parts)

    def read(self, *parts: str) -> str:
        with open(self.path(*parts), encoding="utf-8") as file:
            return file.read()

    def unit(self, key: str) -> str:
        found = re.search(rf"(?m)^{key}=(.*)$", self.read("usr/lib/systemd/system/highwater.service"))
        assert found is not None
        return found[1]

    def configure(self, port: int) -> None:
        """The configuration as it was installed, but for ports and places."""
        text = self.read("etc/highwater/server.properties").replace("/var/lib/highwater", self.path("var/lib/highwater"))
        text = text.replace(":9092,", f":{port},").replace(":9093", f":{free_port()}")
        with open(self.path("etc/highwater/server.properties"), "w", encoding="utf-8") as file:
            file.write(text)

    def test_the_service_runs_as_its_unit_says(self) -> None:
        self.assertEqual(self.unit("Type"), "notify")
        port = free_port()
        self.configure(port)
        os.makedirs(self.path("var/lib/highwater"))
        program, *words = shlex.split(self.unit("ExecStart"))
        words = [self.path(word[1:]) if word.startswith("/") else word for word in words]
        command = [self.path(program[1:]), *words]
        self.serve(command, lambda: run_with("water\n", "produce", "first", "-b", f"localhost:{port}"))
        self.serve(command, lambda: self.assertIn("water", run("consume", "first", "-e", "-b", f"localhost:{port}").stdout))

    def serve(self, command: list[str], meanwhile: Callable[[], object]) -> None:
        """One life of the service, as systemd sees it."""
        place = tempfile.mktemp(dir=self.folder)
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
            manager.bind(place)
            manager.settimeout(PATIENCE)
            service = Process(command, os.path.join(self.folder, "service.log"),
                              {**os.environ, "NOTIFY_SOCKET": place, "WATCHDOG_USEC": "400000"})
            self.addCleanup(service.kill)
            self.assertEqual(manager.recv(1000), b"READY=1", service.output)
            self.assertEqual(manager.recv(1000), b"WATCHDOG=1")
            self.assertEqual(manager.recv(1000), b"WATCHDOG=1")
            meanwhile()
            service.send(signal.SIGTERM)
            while (said := manager.recv(1000)) == b"WATCHDOG=1":
                pass
            self.assertEqual(said, b"STOPPING=1")
            self.assertEqual(service.wait(), 0, service.output)

    def test_each_service_starts_from_its_unit_and_sample_file(self) -> None:
        bootstrap = f"localhost:{self.dev().port}"
        for verb in ("registry", "rest", "connect", "mirror-maker", "sql-server", "console"):
            with self.subTest(verb), socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
                words = re.findall(r"ExecStart=(.*)", self.read(f"usr/lib/systemd/system/highwater-{verb}.service"))[0].split()
                sample = self.read(words[2][1:]).replace("/var/lib", self.folder)
                sample = re.sub(r"localhost:\d+", f"localhost:{free_port()}", sample)
                with open(self.path(words[2][1:]), "w", encoding="utf-8") as file:
                    file.write(f"{sample}\nlisteners=http://localhost:0\n{CLIENT_PREFIXES.get(verb, '')}bootstrap.servers={bootstrap}\n")
                manager.bind(os.path.join(self.folder, verb))
                manager.settimeout(PATIENCE)
                service = Process(["env", "-C", self.folder, self.path(words[0][1:]), words[1], self.path(words[2][1:])],
                                  os.path.join(self.folder, f"{verb}.log"), {**os.environ, "NOTIFY_SOCKET": manager.getsockname()})
                self.addCleanup(service.kill)
                self.assertEqual(manager.recv(1000), b"READY=1")
                self.assertEqual(service.stop(), 0, service.output)
                self.assertNotIn("no effect", service.output)

    def test_only_a_whole_cluster_formats_itself(self) -> None:
        config = self.config(process_roles="broker", listeners="PLAINTEXT://127.0.0.1:0")
        done = run("server", "--format-empty", config)
        self.assertEqual(done.returncode, 1)
        self.assertIn("is not formatted", done.stderr)
        self.assertFalse(os.path.exists(self.data))

    def test_the_configuration_names_keys_and_defaults_that_hold(self) -> None:
        defaults = dict(re.findall(r"(?m)^\| `([^`]+)` \| [^|]+ \| `?([^|`]+)`? \|", run("keys").stdout))
        for mark, key, value in re.findall(r"(?m)^(#?)([a-z][a-z.]+)=(.*)$", self.read("etc/highwater/server.properties")):
            self.assertIn(key, defaults)
            if mark and key != "advertised.listeners":
                self.assertEqual(value, defaults[key], key)

    def test_every_name_has_its_page_and_its_completion(self) -> None:
        for name in os.listdir(self.path("usr/bin")):
            self.assertTrue(os.path.exists(self.path("usr/share/man/man1", f"{name}.1")), name)
            if name != "highwater-services":
                self.assertTrue(os.path.exists(self.path("usr/share/bash-completion/completions", name)), name)
        self.assertIn(r"\-\-replication\-factor", self.read("usr/share/man/man1/kafka-topics.1"))
        self.assertIn(r".BR kafka\-topics (1)", self.read("usr/share/man/man1/highwater.1"))
        self.assertIn("highwater topic create", self.read("usr/share/man/man1/highwater.1"))

    def test_bash_completes_what_the_programs_know(self) -> None:
        def offered(*words: str) -> list[str]:
            script = f"""PATH={self.path("usr/bin")}:$PATH
                source {self.path("usr/share/bash-completion/completions/highwater")}
                COMP_WORDS=({shlex.join(words)}) COMP_CWORD={len(words) - 1}
                _highwater && printf '%s\\n' "${{COMPREPLY[@]}}" """
            done = subprocess.run(["bash", "-c", script], capture_output=True, text=True, timeout=PATIENCE, check=True)
            return done.stdout.split()

        self.assertEqual(offered("highwater", "ser"), ["server"])
        self.assertEqual(offered("highwater", "server", "--form"), ["--format-empty"])
        self.assertEqual(offered("highwater", "topi"), ["topic", "topics"])
        self.assertEqual(offered("highwater", "topic", "sh"), ["show"])
        self.assertEqual(offered("highwater", "get-offsets", "--topic-"), ["--topic-partitions"])
        self.assertEqual(offered("kafka-topics.sh", "--replication"), ["--replication-factor"])
        self.assertEqual(offered("kafka-cluster", "un"), ["unregister", "unregister-controller"])
        self.assertIn("--command-config", offered("kafka-cluster", "unregister", "--"))

    def test_the_configuration_outlives_a_new_installation_and_the_removal(self) -> None:
        self.configure(1)
        before = self.read("etc/highwater/server.properties")
        self.assertIn("Keeping the existing", call("install.sh", str(BUILD), "/usr", self.root))
        self.assertIn("/var/lib/highwater", call("uninstall.sh", "/usr", self.root))
        self.assertEqual(self.read("etc/highwater/server.properties"), before)
        left = [os.path.join(folder, name) for folder, _, names in os.walk(self.root) for name in names]
        self.assertEqual({os.path.dirname(path) for path in left}, {self.path("etc/highwater")})


if __name__ == "__main__":
    unittest.main(verbosity=2)
