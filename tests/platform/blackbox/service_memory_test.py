"""Under highwater.http.max.memory.bytes, requests do not take a service above that plus its idle size."""

import json
import re
import unittest
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.harness.paths import BINARY
from tests.harness.schema_registry import ok, record, register
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE, until

LIMIT = 48 << 20
CAP = {"highwater.http.max.memory.bytes": LIMIT}
V2_JSON = {"Content-Type": "application/vnd.kafka.json.v2+json"}


def zeros(count):
    return "[" + ",".join("0" * count) + "]"


def memory(service, field):
    status = Path(f"/proc/{service.process.pid}/status").read_text(encoding="ascii")
    return int(re.findall(rf"{field}:\s*(\d+)", status)[0]) << 10


def status_of(service, method, path, body=None, headers=None):
    try:
        return service.request(method, path, body, headers).status
    except ConnectionError:  # refused while the body was being sent
        return 503


class Memory(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.platform = cls.enterClassContext(Platform(BINARY, {"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}))
        for topic in ("small", "large"):
            cls.platform.tool("topics", "--create", "--topic", topic, "--partitions", "1")

    def assert_within_limit(self, service, idle):
        if "libjemalloc" in Path(f"/proc/{service.process.pid}/maps").read_text(encoding="utf-8"):
            self.assertLessEqual(memory(service, "VmHWM") - idle, LIMIT)
        else:
            print("NOT RUN: the memory limit, which holds only with jemalloc")  # a sanitizer has its own allocator

    def flood(self, service, requests):
        """Sends 16 requests at a time, and returns how often each status came."""
        idle = memory(service, "VmRSS")
        with ThreadPoolExecutor(16) as pool:
            statuses = Counter(pool.map(lambda request: status_of(service, *request), requests))
        self.assert_within_limit(service, idle)
        until(PATIENCE, "the release of the memory", lambda: service.metrics()["highwater_http_buffered_bytes"] < LIMIT // 2)
        return statuses

    def test_the_rest_proxy_counts_documents_and_records(self):
        rest = self.platform.start("rest", CAP | {"schema.registry.url": ""})
        ok(rest.post("/events/small", {}))
        v3 = f"/v3/clusters/{ok(rest.get('/v3/clusters'))['data'][0]['cluster_id']}/topics/small/records"
        too_large = [("POST", "/consumers/g", zeros(1_990_000)), ("POST", "/events/small", zeros(190_000)),
                     ("POST", "/topics/small", json.dumps({"records": [{}] * 190_000}), V2_JSON)]
        self.assertEqual([status_of(rest, *request) for request in too_large], [413] * 3)
        fitting = [("POST", "/events/small", zeros(12_000)), ("POST", "/events/small", json.dumps(["x" * 900_000] * 3)),
                   ("POST", "/topics/small", json.dumps({"records": [{"value": 1}] * 12_000}), V2_JSON),
                   ("POST", v3, '{"value":{"type":"JSON","data":1}}' * 4000),
                   ("POST", v3 + ":batch", json.dumps({"entries": [{"id": str(i), "value": {"type": "JSON", "data": 1}} for i in range(3000)]}))]
        statuses = self.flood(rest, (too_large + fitting) * 4)
        self.assertLessEqual(set(statuses), {200, 207, 413, 503})
        self.assertEqual([status_of(rest, *request) for request in fitting], [200, 200, 200, 200, 207])

    def test_consumers_that_lack_memory_lose_no_record(self):
        rest = self.platform.start("rest", CAP | {"schema.registry.url": ""})
        for _ in range(12):
            ok(rest.post("/events/large", ["x" * 100_000] * 10))
        rest.stop()
        rest.start().wait_ready()
        idle, offsets = memory(rest, "VmRSS"), {}
        for _ in range(16):
            path = ok(rest.post("/consumers/g", {"auto.offset.reset": "earliest", "auto.commit.enable": "false"}))["base_uri"].removeprefix(rest.url)
            rest.post(f"{path}/assignments", {"partitions": [{"topic": "large", "partition": 0}]})
            offsets[path] = []

        def read(path, count):
            def attempt():
                response = rest.get(f"{path}/records?max_bytes={count * 100_100}")
                self.assertIn(response.status, (200, 503))
                return response.status == 200 and response.json()

            offsets[path] += [entry["offset"] for entry in until(PATIENCE, "records", attempt)]

        with ThreadPoolExecutor(16) as pool:
            for count in (1, 10):
                list(pool.map(read, offsets, [count] * len(offsets)))
        self.assertEqual([found for found in offsets.values() if found != list(range(len(found)))], [])
        self.assert_within_limit(rest, idle)

    def test_the_registry_counts_documents_schemas_and_results(self):
        registry = self.platform.start("registry", CAP)
        wide = record(**{f"field{i}": "int" for i in range(3000)})
        for number in range(8):
            ok(register(registry, f"s{number}", json.dumps({"type": "fixed", "name": "F", "size": number + 1, "doc": "x" * 500_000})))
        requests = [("POST", "/subjects/s/versions", zeros(1_990_000)), ("POST", "/subjects/s0", json.dumps({"schema": zeros(1_000_000)})),
                    ("POST", "/compatibility/subjects/s0/versions", json.dumps({"schema": wide})), ("GET", "/schemas")]
        self.assertLessEqual(set(self.flood(registry, requests * 8)), {200, 413, 503})
        self.assertEqual([status_of(registry, *request) for request in requests], [413, 413, 200, 200])


if __name__ == "__main__":
    unittest.main()
