"""Two workers and three brokers that carry a table's changes to some targets, while each part is killed in turn."""

import os
import re
import tempfile
import time
from pathlib import Path

from tests.harness.clusters import Cluster
from tests.harness.connect.connector_fixture import Lab, worker_settings
from tests.harness.services import Platform

LONG = 600


class Pipeline:
    """A subclass has `source` and `targets`, which can be killed and started, and the methods source_config(), sink(name), change(),
    wait_for_source() and trouble(name): the words in a sink's status while its target is down."""

    def __init__(self, binary, stack, settings=None):
        self.begun = time.monotonic()
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="highwater-pipeline-"))
        self.cluster = stack.enter_context(Cluster(folder, os.path.abspath(binary), None, dict.fromkeys((1, 2, 3), "highwater"),
                                                   {"default.replication.factor": "3", "min.insync.replicas": "2", "num.partitions": "3"}))
        platform = stack.enter_context(Platform(binary, bootstrap=",".join(node.bootstrap for node in self.cluster.brokers())))
        settings = worker_settings("pipeline") | {f"{kind}.storage.replication.factor": 3 for kind in ("config", "offset", "status")} | {
            "exactly.once.source.support": "enabled", "scheduled.rebalance.max.delay.ms": 0, "offset.flush.interval.ms": 2000,
            "consumer.session.timeout.ms": 10_000, "producer.transaction.timeout.ms": LONG * 1000, "producer.compression.type": "lz4"} | (settings or {})
        self.workers = [platform.start("connect", settings) for _ in range(2)]
        self.lab = Lab(platform.bootstrap, self.workers[0])

    def say(self, text):
        print(f"{time.monotonic() - self.begun:6.0f} s  {text}", flush=True)

    def source_offset(self):
        offsets = self.lab.worker.get("/connectors/source/offsets").json().get("offsets")
        return offsets and offsets[0]["offset"]

    def kill_worker(self, victim, while_down):
        self.lab.worker = next(worker for worker in self.workers if worker is not victim)
        victim.kill()
        while_down()
        victim.start().wait_ready()

    def start(self):
        self.lab.create("source", self.source_config())
        reader = self.lab.wait("the snapshot", lambda: next((worker for worker in self.workers if "Reading the table" in worker.output), None))
        self.say("killing the worker that reads the snapshot" + (" (too late)" if "snapshot is complete" in reader.output else ""))
        self.kill_worker(reader, self.wait_for_source)
        for name in self.targets:
            self.lab.create(name, self.sink(name) | {"errors.retry.delay.max.ms": 3000})

    def disturb(self):
        def change_and_wait():
            self.change()
            self.wait_for_source()

        for number, worker in enumerate(self.workers, 1):
            self.change()
            self.say(f"killing worker {number}")
            self.kill_worker(worker, change_and_wait)
        for name, victim in {"a broker": self.cluster.brokers()[0], **self.targets, "the source": self.source}.items():
            self.change()
            self.say(f"killing {name}")
            victim.kill()
            if victim is not self.source:
                change_and_wait()
            if name in self.targets:
                self.lab.wait_for_trouble(name, self.trouble(name))
            victim.start()
        change_and_wait()
        peaks = (re.findall(r"VmHWM:\s*(\d+)", Path(f"/proc/{worker.process.pid}/status").read_text())[0] for worker in self.workers)
        self.say(f"peak memory of the workers: {' and '.join(str(int(peak) // 1024) for peak in peaks)} MiB")
