"""A Flink cluster on loopback for nexmark.py: a JobManager, a TaskManager with one slot, and a client that submits SQL."""

import contextlib
import os
import re
import subprocess
from pathlib import Path

from bench.sql.nexmark_events import COLUMNS
from bench.sql.nexmark_fixture import Lab
from bench.sql.nexmark_queries import QUERIES
from tests.harness import downloads
from tests.harness.cpu_time import cpu_seconds
from tests.harness.paths import ROOT
from tests.harness.servers import Process, free_ports
from tests.harness.services import Http
from tests.harness.waiting import PATIENCE, until

# What Flink's start scripts derive from the default taskmanager.memory.process.size of 1728m, in MiB.
MEMORY = {"task.heap.size": 384, "framework.heap.size": 128, "managed.size": 512, "network.min": 128, "network.max": 128,
          "framework.off-heap.size": 128, "task.off-heap.size": 0, "jvm-metaspace.size": 256, "jvm-overhead.min": 192, "jvm-overhead.max": 192}
NEXMARK_SETTINGS = {"execution.checkpointing.interval": "180s", "execution.checkpointing.incremental": "true",
                    "execution.checkpointing.checkpoints-after-tasks-finish": "false", "table.exec.mini-batch.enabled": "true",
                    "table.exec.mini-batch.allow-latency": "2s", "table.exec.mini-batch.size": 50_000}
SAVINGS = {"pipeline.object-reuse": "true", "table.exec.sink.upsert-materialize": "NONE"}
PORTS = ["rest.port", "jobmanager.rpc.port", "blob.server.port", "taskmanager.rpc.port", "taskmanager.data.port"]


def causes(log: str) -> str:
    """The end of a log, without the frames of its stack traces."""
    return "\n".join(re.findall(r"(?m)^\S.{,400}", log)[-15:])


class Flink(contextlib.ExitStack):
    def __init__(self, lab: Lab, state: str) -> None:
        super().__init__()
        self.folder, self.labels, self.state = Path(lab.platform.folder) / "flink", lab.folder / "label", state

    def configure(self) -> None:
        first = free_ports(len(PORTS) + 2)
        self.rest = Http(f"http://127.0.0.1:{first}")
        hosts = ["jobmanager.rpc.address", "jobmanager.bind-host", "taskmanager.host", "taskmanager.bind-host", "rest.address", "rest.bind-address"]
        settings = {**dict.fromkeys(hosts, "127.0.0.1"), **{name: first + index for index, name in enumerate(PORTS)},
                    **{f"taskmanager.memory.{name}": f"{size}m" for name, size in MEMORY.items()}, **NEXMARK_SETTINGS, **SAVINGS,
                    "metrics.internal.query-service.port": f"{first + len(PORTS)}-{first + len(PORTS) + 1}",
                    "taskmanager.cpu.cores": 1, "parallelism.default": 1, "security.delegation.tokens.enabled": "false", "execution.target": "remote",
                    "restart-strategy.type": "none", "state.backend.type": self.state, "table.local-time-zone": "UTC",
                    "execution.checkpointing.dir": f"file://{self.folder}/checkpoints",
                    "web.refresh-interval": 50, "heartbeat.timeout": "10min", "pekko.ask.timeout": "2min"}
        self.folder.mkdir()
        (self.folder / "config.yaml").write_text("".join(f"{name}: {value}\n" for name, value in settings.items()))
        (self.folder / "log4j.properties").write_text("log4j.rootLogger=WARN,out\nlog4j.appender.out=org.apache.log4j.ConsoleAppender\n"
                                                      "log4j.appender.out.target=System.err\nlog4j.appender.out.layout=org.apache.log4j.SimpleLayout\n")

    def start(self) -> None:
        self.configure()
        class_path = f"{self.folder}:{downloads.installed('flink')}/libs/*"
        subprocess.run(["javac", "-proc:none", "-cp", class_path, "-d", self.folder, ROOT / "bench/sql/FlinkJobs.java"], check=True)
        packages = "java.lang java.net java.io java.nio java.text java.time java.util java.util.concurrent java.util.concurrent.atomic sun.nio.ch"
        java = ["java", *(f"--add-opens=java.base/{name}=ALL-UNNAMED" for name in packages.split()), f"-Djava.io.tmpdir={self.folder}", "-cp", class_path]
        unmeasured = [*java, "-Xmx1g", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]
        environment = {**os.environ, "FLINK_CONF_DIR": str(self.folder)}
        manager = Process([*unmeasured, "org.apache.flink.runtime.entrypoint.StandaloneSessionClusterEntrypoint", "-c", self.folder],
                          self.folder / "jobmanager.log", environment)
        self.callback(manager.kill)
        # Hot code waits for the compiler instead of running slowly, and the compiler's threads stay so that their time can be subtracted.
        # Few arenas keep the peak memory low.
        self.worker = Process([*java, "-Xmx512m", "-Xms512m", "-XX:-UseDynamicNumberOfCompilerThreads", "-Xbatch",
                               "org.apache.flink.runtime.taskexecutor.TaskManagerRunner", "-c", self.folder],
                              self.folder / "taskmanager.log", environment | {"MALLOC_ARENA_MAX": "2"})
        self.callback(self.worker.kill)
        with open(self.folder / "client.log", "wb") as log:
            self.client = self.enter_context(subprocess.Popen([*unmeasured, "FlinkJobs", self.labels], env=environment, text=True,
                                                              stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log))
        self.callback(self.client.kill)

        def has_slot() -> bool:
            assert manager.process.poll() is None and self.worker.process.poll() is None, manager.output + self.worker.output
            with contextlib.suppress(OSError):
                return self.rest.get("/overview").json().get("slots-total") == 1
            return False

        until(3 * PATIENCE, "Flink's start", has_slot)

    def cpu_seconds(self) -> float:
        """Of the TaskManager, without the JIT compiler."""
        pid, compiling = self.worker.process.pid, 0
        for thread in Path(f"/proc/{pid}/task").iterdir():
            with contextlib.suppress(OSError):  # other threads may end
                if re.match("C[12] Compiler", (thread / "comm").read_text()):
                    compiling += int((thread / "schedstat").read_text().split()[0])
        return cpu_seconds(pid) - compiling / 1e9

    def submit(self, lab: Lab, name: str, output: str, is_bounded: bool) -> str:
        """Returns the id of the job."""
        query = QUERIES[name]
        servers = f"'properties.bootstrap.servers'='{lab.platform.bootstrap}'"
        bounds = "'scan.startup.mode'='earliest-offset'" + (", 'scan.bounded.mode'='latest-offset'" if is_bounded else "")
        # A query without event time does not pay for watermarks.
        times = ", t AS TO_TIMESTAMP_LTZ(ts, 3)" if re.search(r"\bt\b", query.flink) else ""
        times += ", WATERMARK FOR t AS t - INTERVAL '4' SECOND" if re.search(r"(DESCRIPTOR\(|SESSION\(|ORDER BY )t\b", query.flink) else ""
        times += ", now AS PROCTIME()" if query.ends_by_clock else ""
        statements = [f"CREATE TABLE {topic} ({COLUMNS[topic]}{times}) WITH ('connector'='kafka', 'topic'='{lab.prefix}{topic}', {servers}, "
                      f"'properties.group.id'='{output}', {bounds}, 'format'='json')" for topic in query.topics if topic != "label"]
        columns = ", ".join(f"`{column}` {kind}" for column, kind in lab.columns_of(name).items())
        sink = "'connector'='kafka', 'format'='json', 'json.encode.decimal-as-plain-number'='true'"
        if query.key:
            columns += f", PRIMARY KEY ({query.key.upper()}) NOT ENFORCED"
            sink = ("'connector'='upsert-kafka', 'key.format'='json', 'value.format'='json', "
                    "'sink.buffer-flush.max-rows'='50000', 'sink.buffer-flush.interval'='2s'")
        statements += [f"CREATE TABLE results ({columns}) WITH ({sink}, 'topic'='{output}', {servers}, 'properties.batch.size'='262144', "
                       "'properties.linger.ms'='20')", f"INSERT INTO results {query.flink}"]
        assert self.client.stdin and self.client.stdout
        print(";".join(statements), file=self.client.stdin, flush=True)
        job = self.client.stdout.readline().strip()
        assert re.fullmatch("[0-9a-f]{32}", job), causes((self.folder / "client.log").read_text())
        return job

    def state_of(self, job: str) -> str:
        state = self.rest.get(f"/jobs/{job}/status").json()["status"]
        if state == "FAILED":
            trace = self.rest.get(f"/jobs/{job}/exceptions").json()["exceptionHistory"]["entries"][0]["stacktrace"]
            raise AssertionError(causes(trace + self.worker.output))
        return state

    def has_started(self, job: str) -> bool:
        """Whether every task has compiled its code and opened its state."""
        found = next(entry for entry in self.rest.get("/jobs/overview").json()["jobs"] if entry["jid"] == job)
        tasks = found["tasks"]
        return found["state"] == "FAILED" or 0 < tasks["total"] == tasks["running"] + tasks["finished"]

    def cancel(self, job: str) -> None:
        self.rest.request("PATCH", f"/jobs/{job}")
        until(PATIENCE, "the end of the job", lambda: self.state_of(job) == "CANCELED")
