"""Concurrent registrations through three instances while writers and a broker fail. With HIGHWATER_APACHE_BROKERS set to the folder of
Apache Kafka's jars, the brokers and the controller are Apache's."""

import http.client
import os
import random
import signal
import sys
import tempfile
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from tests.harness.clusters import CONTROLLER, Cluster, placement_of
from tests.harness.paths import BINARY
from tests.harness.schema_registry import dump, ok, record, register
from tests.harness.servers import Apache
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE, until

SCHEMAS, SUBJECTS = 100, 10
BROKER_SETTINGS = {"min.insync.replicas": "2", "transaction.state.log.num.partitions": "1", "log.cleaner.backoff.ms": "100",
                   "broker.session.timeout.ms": "5000", "broker.heartbeat.interval.ms": "500"}


class Failures(unittest.TestCase):
    def setUp(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        jars = os.environ.get("HIGHWATER_APACHE_BROKERS")
        apache = Apache(jars, folder, ["-XX:TieredStopAtLevel=1"]) if jars else None
        kinds = dict.fromkeys((CONTROLLER, 1, 2, 3), "apache" if jars else "highwater")
        self.cluster = self.enterContext(Cluster(folder, BINARY, apache, kinds, BROKER_SETTINGS))
        self.platform = self.enterContext(Platform(BINARY, bootstrap=",".join(node.bootstrap for node in self.cluster.brokers())))
        self.cluster.create_topic("all-brokers-are-up", [[1, 2, 3]])
        self.instances = [self.platform.start("registry") for _ in range(3)]
        self.acknowledged = []  # (instance, response)
        self.progress = threading.Condition()
        self.is_over = False

    def register_with_retries(self, subject, schema, first):
        """As clients with several URLs do."""
        deadline = time.monotonic() + 3 * PATIENCE
        while time.monotonic() < deadline and not self.is_over:
            instance = self.instances[first % 3]
            first += 1
            try:
                response = register(instance, subject, schema)
            except (OSError, http.client.HTTPException):
                continue
            if response.status < 500:
                with self.progress:
                    self.acknowledged.append((instance, ok(response)))
                    self.progress.notify_all()
                return
        self.fail(f"{subject} was never acknowledged")

    def writer_after(self, count):
        """The instance that acknowledged last, once that many are acknowledged."""
        with self.progress:
            self.assertTrue(self.progress.wait_for(lambda: len(self.acknowledged) >= count, 3 * PATIENCE), self.instances[0].output)
            return self.acknowledged[-1][0]

    def inject_failures(self):
        killed = self.writer_after(15)
        killed.kill()
        self.failed_at = [len(self.acknowledged)]
        killed.start()
        frozen = self.writer_after(len(self.acknowledged) + 5)
        frozen.send(signal.SIGSTOP)
        self.failed_at.append(len(self.acknowledged))
        try:
            other = next(one for one in self.instances if one is not frozen)
            until(PATIENCE, "a write beside the frozen writer", lambda: other.put("/config/s0", {"compatibility": "FULL"}).status == 200)
            leader = self.cluster.nodes[until(PATIENCE, "a leader", lambda: max(placement_of(self.cluster, "_schemas").leader, 0))]
            leader.kill()
            self.failed_at.append(len(self.acknowledged))
        finally:
            frozen.send(signal.SIGCONT)

    def assert_one_id_per_schema(self):
        stored = until(PATIENCE, "equal answers", self.common_dump)["versions"]
        places = {(one["subject"], one["version"]): (one["id"], one["schema"]) for one in stored}
        for _, one in self.acknowledged:
            self.assertEqual(places.get((one["subject"], one["version"])), (one["id"], one["schema"]))
        pairs = set(places.values())
        self.assertEqual((len(stored), len(self.acknowledged), len({text for _, text in pairs})), (2 * SCHEMAS, 2 * SCHEMAS, SCHEMAS))
        self.assertEqual(sorted(number for number, _ in pairs), list(range(1, SCHEMAS + 1)))
        self.assertEqual(set(places), {(f"s{s}", v + 1) for s in range(SUBJECTS) for v in range(2 * SCHEMAS // SUBJECTS)})

    def common_dump(self):
        first, *others = (dump(instance) for instance in self.instances)
        return all(other == first for other in others) and first

    def compact(self, gone):
        self.platform.tool("configs", "--alter", "--topic", "_schemas", "--add-config",
                           "segment.ms=100,min.cleanable.dirty.ratio=0,delete.retention.ms=1000")

        def is_compacted():
            ok(self.instances[0].put("/config/s1", {"compatibility": "FULL"}))  # a write rolls the segment
            time.sleep(0.3)
            return gone not in self.platform.tool("consume", "_schemas", "--keys", " ", "--end")

        until(PATIENCE, "the compaction", is_compacted)

    def test_ids_stay_unique_through_failures_compaction_and_restarts(self):
        work = [(f"s{(n + shift) % SUBJECTS}", record(**{f"f{n}": ("int", 0)})) for n in range(SCHEMAS) for shift in (0, 1)]
        random.Random(1).shuffle(work)
        with ThreadPoolExecutor(len(work)) as pool:
            calls = [pool.submit(self.register_with_retries, *job, index) for index, job in enumerate(work)]
            try:
                self.inject_failures()
                for call in calls:
                    call.result()
            finally:
                self.is_over = True  # after a failure or Ctrl-C, the pool would wait for the retries
        print(f"acknowledged at the kill, the freeze and the broker's death: {self.failed_at}", file=sys.stderr)
        self.assert_one_id_per_schema()

        first = self.instances[0]
        self.assertEqual(ok(register(first, "short-lived", '"int"'))["id"], SCHEMAS + 1)
        for path in ("/subjects/short-lived", "/subjects/short-lived?permanent=true", "/subjects/s2", "/subjects/s3/versions/4"):
            ok(first.delete(path))
        self.compact('"keytype":"SCHEMA","subject":"short-lived"')
        before = dump(first)
        for instance in self.instances:
            self.assertEqual(instance.stop(), 0)
            instance.start().wait_ready()
        self.assertEqual(self.common_dump(), before)
        self.assertEqual(ok(register(self.instances[1], "later", '"long"'))["id"], SCHEMAS + 2)

        for broker in self.cluster.brokers():
            broker.kill()
        self.assertEqual(ok(self.instances[1].get("/subjects/later/versions/1"))["schema"], '"long"')


if __name__ == "__main__":
    unittest.main()
