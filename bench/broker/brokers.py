"""The servers that are measured, each one process with a directory of its own, pinned to the broker's CPUs.

A window of load is short and deletes what it wrote, and the next one waits until that is gone: the page cache then finds
memory that was used a moment ago. Memory that a hypervisor has taken back costs ten times as much as the copy, and
whoever meets it would pay for it."""

import glob
import json
import os
import subprocess
import time

from tests.harness import servers
from tests.harness.node import Node

BROKER_CPU, CLIENT_CPU = "0", "1"
KEPT_TOPIC = "kept-for-fetch"
# What bin/kafka-server-start.sh gives Apache's broker.
JVM_FLAGS = ["-Xms1g", "-Xmx1g", "-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35",
             "-XX:+ExplicitGCInvokesConcurrent", "-Djava.awt.headless=true"]
WINDOW_SECONDS = 1.0
# A JVM is warm when its JIT compiler takes at most this share of its CPU time under load, over so many seconds.
JIT_SHARE_MAX, JIT_SPAN_SECONDS, JIT_WAIT_SECONDS_MAX = 0.03, 15, 600


def thread_cpu_ns(pid):
    """The scheduler's own count, by thread id."""
    counts = {}
    for path in glob.glob(f"/proc/{pid}/task/*/schedstat"):
        try:
            with open(path, encoding="ascii") as file:
                counts[int(path.split("/")[-2])] = int(file.read().split()[0])
        except OSError:
            pass  # that thread has just ended
    return counts


def process_cpu_ns(pid):
    """From the CPU clock of the process (clock_getcpuclockid), which also counts io_uring workers that have ended."""
    return time.clock_gettime_ns(~pid << 3 | 2)


def compiler_threads(pid):
    """The CPU time of each, by thread id."""

    def is_compiler(thread):
        try:
            with open(f"/proc/{pid}/task/{thread}/comm", encoding="ascii") as name:
                return "CompilerThre" in name.read()
        except OSError:
            return False  # that thread has just ended

    return {thread: spent for thread, spent in thread_cpu_ns(pid).items() if is_compiler(thread)}


def compiler_cpu_ns(pid):
    return sum(compiler_threads(pid).values())


class Broker:
    """One server process in one durability class, with a directory of its own."""

    cpus, kind, binary = BROKER_CPU, "highwater", ""
    apache: servers.Apache | None = None

    def __init__(self, name, folder, durability, rawgen):
        self.name, self.folder, self.durability, self.rawgen = name, folder, durability, rawgen
        self.topics = 0
        # A deleted topic's bytes must be gone before the next window, not a minute later. Waiting for Apache's first
        # deletion, 30 s after its start, would use up its warm-up.
        settings = {"log.segment.delete.delay.ms": "500", "log.initial.task.delay.ms": "0", **self.settings()}
        self.node = Node(folder, self.binary, settings, apache=self.apache, kind=self.kind)
        self.port, self.controller_port, self.data = self.node.port, self.node.controller_port, self.node.data
        self.prepare()
        self.node.command = ["taskset", "-c", self.cpus, *self.node.command]
        self.start()

    def prepare(self):
        """What precedes the first start."""
        self.node.format()

    def start(self):
        began = time.monotonic()
        self.server = self.node.start()
        self.pid = self.server.process.pid
        self.listens_after = time.monotonic() - began

    def stop(self):
        self.server.stop()

    def memory(self, field):
        with open(f"/proc/{self.pid}/status", encoding="ascii") as status:
            return next(int(line.split()[1]) / 1024 for line in status if line.startswith(field))

    def cpu_ns(self):
        return process_cpu_ns(self.pid)

    def load(self, mode, topic, seconds, **options):
        words = [f"{key}={value}" for key, value in options.items()]
        command = ["taskset", "-c", CLIENT_CPU, self.rawgen, mode, f"port={self.port}", f"topic={topic}",
                   f"seconds={seconds}"] + words
        ended = subprocess.run(command, capture_output=True, text=True, timeout=seconds + 180)
        if ended.returncode != 0:
            raise RuntimeError(f"{self.name}: {ended.stderr.strip()}")
        return json.loads(ended.stdout) if ended.stdout else {}

    def measure(self, work, seconds):
        if work["mode"] in ("fetch", "history"):
            topic = KEPT_TOPIC
        else:
            self.topics += 1
            topic = f"bench-{self.topics}"
        before = self.cpu_ns()
        result = self.load(work["mode"], topic, seconds, bytes=work["bytes"], window=work["window"])
        result["cpu_ns"] = self.cpu_ns() - before
        result["rss_mib"] = self.memory("VmRSS")
        if topic != KEPT_TOPIC:
            self.delete(topic)
        return result

    def delete(self, topic):
        self.load("delete", topic, 0)
        deadline = time.monotonic() + 60
        while any(name.startswith((topic + "-", topic + ".")) for name in os.listdir(self.data)):
            if time.monotonic() > deadline:
                raise RuntimeError(f"{self.name}: the files of {topic} are still there")
            time.sleep(0.02)

    def warm_up(self, seconds, works):
        self.load("produce", KEPT_TOPIC, 2, bytes=65536, window=16)
        self.warm(seconds - 2, works)

    def warm(self, seconds, works):
        """Every kind of request, over and over: a JIT compiler needs the time, the page cache the second pass."""
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            for work in works:
                self.measure(work, WINDOW_SECONDS)


class Highwater(Broker):
    def __init__(self, binaries, *rest, cores=1, cpus=BROKER_CPU, name="Highwater", extra=None):
        self.extra = extra or {}
        self.binary, self.cores, self.cpus = os.path.join(binaries, "highwater"), cores, cpus
        super().__init__(name, *rest)

    def settings(self):
        return {"log.durability": self.durability, "highwater.cores": str(self.cores), **self.extra}


class Apache(Broker):
    kind = "apache"

    def __init__(self, jars, *rest, extra=None):
        self.extra = extra or {}
        self.apache = servers.Apache(jars, ".", server_flags=JVM_FLAGS)
        super().__init__("Apache", *rest)

    def settings(self):
        return ({"log.flush.interval.messages": "1"} if self.durability == "fsync" else {}) | self.extra

    def warm(self, seconds, works):
        """At least so long, and then until the JIT compiler is nearly idle."""
        began = time.monotonic()
        super().warm(seconds, works)
        share = 1.0
        while works and share > JIT_SHARE_MAX and time.monotonic() - began < JIT_WAIT_SECONDS_MAX:
            compiler, total, end = compiler_cpu_ns(self.pid), self.cpu_ns(), time.monotonic() + JIT_SPAN_SECONDS
            while time.monotonic() < end:
                for work in works:
                    self.measure(work, WINDOW_SECONDS)
            share = (compiler_cpu_ns(self.pid) - compiler) / (self.cpu_ns() - total)
        if works:
            print(f"Apache after {time.monotonic() - began:.0f} s of warm-up: its JIT compiler takes {share:.1%} of its CPU time"
                  f"{'' if share <= JIT_SHARE_MAX else ', so it is NOT WARM'}", flush=True)


class BareLoop(Broker):
    """The yardstick (bare_loop.cc): what one thread must spend at least on the same requests on this machine."""

    def __init__(self, binaries, folder, rawgen):
        self.name, self.folder, self.data, self.rawgen = "bare loop", folder, folder, rawgen
        self.topics = 0
        os.makedirs(folder)
        began = time.monotonic()
        self.process = subprocess.Popen(["taskset", "-c", BROKER_CPU, os.path.join(binaries, "bare_loop"),
                                         f"directory={folder}"], stdout=subprocess.PIPE, text=True)
        self.port = int(self.process.stdout.readline())
        self.pid = self.process.pid
        self.listens_after = time.monotonic() - began

    def stop(self):
        self.process.terminate()
        self.process.wait(10)
