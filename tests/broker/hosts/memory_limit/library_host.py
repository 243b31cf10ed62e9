"""A process with many applications of one client library: `PROGRAM SERVERS ENTRIES_FILE`. It reads these lines:

    producer NAME TOPIC, transactor NAME TOPIC, consumer NAME TOPIC GROUP    start an application
    write NAME KEY..., commit NAME KEY..., abort NAME KEY...                 have it write records

A key is a number, which selects the value among the file's entries. The program prints `EVENT NAME KEY...` or `error NAME TEXT`. The events are
`read` and the outcomes `written`, `aborted`, `failed` and `skipped`. The last is a success of kafkajs that lacks a response for the partition.
Applications keep their library's defaults, but consumers begin at the earliest offset. One that fails gets a new client after a second."""

import subprocess
import sys
import threading
import time
from collections import Counter, defaultdict
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from tests.broker.hosts.memory_limit.client import Client
from tests.broker.hosts.memory_limit.watch import Watch
from tests.harness.downloads import installed

PROGRAMS = Path(__file__).with_name("programs")
# Each downloads what is missing.
COMMANDS: dict[str, Callable[[], list[str]]] = {
    "java": lambda: ["java", "-Xmx2g", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", f"{installed('kafka-4.4')}/libs/*", str(PROGRAMS / "Applications.java")],
    "librdkafka": lambda: ["env", f"PYTHONPATH={installed('confluent-kafka')}", sys.executable, str(PROGRAMS / "librdkafka.py")],
    "kafkajs": lambda: ["env", f"NODE_PATH={installed('kafkajs')}/node_modules", "node", "--max-old-space-size=2048", str(PROGRAMS / "kafkajs.cjs")],
}


class LibraryHost(Client):
    def __init__(self, watch: Watch, name: str, command: list[str], entries_file: Path) -> None:
        super().__init__(watch, uses_tls=False)
        self.name = name
        self.keys: defaultdict[tuple[str, str], set[int]] = defaultdict(set)  # by event and application
        self.errors: Counter[str] = Counter()
        self.lock = threading.Lock()  # for both
        folder = Path(watch.cluster.folder, name)
        folder.mkdir()
        servers = ",".join(node.bootstrap for node in watch.cluster.nodes.values())
        self.log = open(folder / "log", "ab", buffering=0)
        self.process = subprocess.Popen([*command, servers, entries_file], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=self.log, text=True, bufsize=1)
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()

    def read(self) -> None:
        with self.process.stdout as lines:
            for line in lines:
                if not line.endswith("\n"):
                    return  # it was killed
                event, name, *words = line.split()
                with self.lock:
                    if event == "error":
                        self.errors[" ".join(words)[:100]] += 1
                        self.log.write(f"{time.strftime('%T')} {line}".encode())
                    else:
                        self.keys[event, name].update(map(int, words))
                        self.progressed_at = time.monotonic()

    def check(self) -> None:
        assert self.process.poll() is None, f"the process {self.name} ended with status {self.process.returncode}"

    def tell(self, *words: object) -> None:
        self.check()
        print(*words, file=self.process.stdin)

    def reported(self, event: str, *applications: str) -> set[int]:
        """By these applications, or by all."""
        with self.lock:
            return set().union(*(self.keys[event, name] for name in applications or [name for _, name in self.keys]))

    def close(self) -> None:
        self.process.kill()
        self.process.wait()
        self.reader.join()
        self.log.close()
        with suppress(BrokenPipeError):
            self.process.stdin.close()
