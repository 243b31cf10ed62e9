"""File to topic to file on our Connect worker and on Apache's, and our worker's memory while a sink's target is down.

Both workers are distributed, use one Highwater node and copy the lines of the Debian package index; the output must equal the input.
The first third warms the worker up. The CPU time is that of the worker for the other two thirds; memory is its peak resident size.
Apache's JVM has the options of its start script. A further pipeline is a class with the methods of FilePipeline.

Build first: build_support/build.sh release highwater highwater-services"""

import argparse
import filecmp
import itertools
import os
import re
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from tests.harness.apache.apache_connect import ApacheWorker
from tests.harness.connect.connect_api import JSON, SINK, SOURCE, STRING, cluster_settings, create, wait_for_task
from tests.harness.cpu_time import cpu_seconds
from tests.harness.paths import APACHE, BINARY, JARS_SCRIPT
from tests.harness.servers import free_port
from tests.harness.services import Platform

JVM_OPTIONS = ["-Xms256M", "-Xmx2G", "-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35",
               "-XX:+ExplicitGCInvokesConcurrent", "-XX:MaxInlineLevel=15"]
CONVERTERS = {"string": STRING, "json": JSON}
LIMIT_SECONDS = 600


def memory_mb(worker: Any, field: str) -> float:
    status = Path(f"/proc/{worker.process.pid}/status").read_text()
    return int(re.findall(field + r":\s*(\d+)", status)[0]) / 1024


def package_lines(count: int) -> bytes:
    """Only ASCII, because Apache's file source counts characters as bytes."""
    index = subprocess.run(["apt-cache", "dumpavail"], capture_output=True, check=True).stdout or Path("/var/lib/dpkg/status").read_bytes()
    lines = [line + b"\n" for line in index.splitlines() if line and line.isascii()]
    return b"".join(itertools.islice(itertools.cycle(lines), count))


class FilePipeline:
    def __init__(self, folder: str, name: str, converter: str, third: bytes) -> None:
        self.name, self.converter, self.third = name, converter, third
        self.input, self.output = Path(folder, f"{name}.in"), Path(folder, f"{name}.out")
        self.input.touch()

    def connectors(self) -> dict[str, dict[str, str]]:
        return {f"{self.name}-source": {"connector.class": SOURCE, "file": str(self.input), "topic": self.name, "value.converter": self.converter},
                f"{self.name}-sink": {"connector.class": SINK, "file": str(self.output), "topics": self.name, "value.converter": self.converter}}

    def add_a_third(self) -> None:
        with self.input.open("ab") as file:
            file.write(self.third)

    def has_arrived(self) -> bool:
        return self.output.exists() and self.output.stat().st_size >= self.input.stat().st_size

    def verify(self) -> None:
        assert filecmp.cmp(self.input, self.output, shallow=False), f"{self.output} differs from the input"


def measure(worker: Any, pipeline: FilePipeline, records_per_third: int) -> tuple[float, float]:
    """Records per CPU second, and megabytes."""
    def copy(thirds: int) -> None:
        for _ in range(thirds):
            pipeline.add_a_third()
        deadline = time.monotonic() + LIMIT_SECONDS
        while not pipeline.has_arrived():
            assert time.monotonic() < deadline, worker.get("/connectors?expand=status")
            time.sleep(0.05)

    for name, config in pipeline.connectors().items():
        create(worker, name, config)
    copy(1)
    before = cpu_seconds(worker.process.pid)
    copy(2)
    seconds = max(cpu_seconds(worker.process.pid) - before, 0.01)
    pipeline.verify()
    return 2 * records_per_third / seconds, memory_mb(worker, "VmHWM")


def memory_during_outage(worker: Any, topic: str, seconds: int) -> str:
    create(worker, "outage", {"connector.class": "HttpSink", "topics": topic, "http.api.url": f"http://127.0.0.1:{free_port()}/"})
    task = wait_for_task(worker, "outage", lambda task: task.get("retrying") and task.get("lag"))
    first = memory_mb(worker, "VmRSS")
    time.sleep(seconds)
    return (f"target down, {task['lag']:,} records behind: {first:.0f} MB at the first retry, {memory_mb(worker, 'VmRSS'):.0f} MB after {seconds} s, "
            f"peak {memory_mb(worker, 'VmHWM'):.0f} MB")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--records", type=int, default=3_000_000)
    parser.add_argument("--outage-seconds", type=int, default=10)
    arguments = parser.parse_args()
    jars = subprocess.check_output([JARS_SCRIPT, "4.3"], text=True).strip()  # the newest with published file connectors
    java = ["java", *JVM_OPTIONS, f"-Dlog4j2.configurationFile={APACHE}/log4j2.yaml", "-cp", os.path.join(jars, "*")]
    third = package_lines(arguments.records // 3)
    print(f"{arguments.records:,} lines of {3 * len(third) / arguments.records:.0f} bytes on average")
    with Platform(arguments.binary, {"group.initial.rebalance.delay.ms": "0"}) as platform:
        def settings(name: str) -> dict[str, Any]:
            return {**cluster_settings(name), "offset.flush.interval.ms": 10_000, "heartbeat.interval.ms": 3000}

        workers: dict[str, Callable[[str], Any]] = {
            "highwater": lambda name: platform.start("connect", settings(name) | {"highwater.file.allowed.paths": platform.folder}),
            "apache": lambda name: ApacheWorker(platform, jars, settings(name), java=java)}
        for label, converter in CONVERTERS.items():
            results = []
            for kind, start in workers.items():
                worker = start(f"{kind}-{label}")
                results.append(measure(worker, FilePipeline(platform.folder, f"{kind}-{label}", converter, third), arguments.records // 3))
                worker.stop()
                print(f"{label:7}{kind:10}{results[-1][0]:12,.0f} records per CPU second {results[-1][1]:6.0f} MB", flush=True)
            print(f"{label:7}ratio     {results[0][0] / results[1][0]:11.1f}x the records, 1/{results[1][1] / results[0][1]:.1f} of the memory")
        print(memory_during_outage(workers["highwater"]("outage"), "highwater-string", arguments.outage_seconds))


if __name__ == "__main__":
    main()
