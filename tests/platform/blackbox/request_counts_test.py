"""Commands and routes that cover many objects do not send a request for each."""

import contextlib
import unittest

from bench.services import objects
from bench.services.lab import Lab
from tests.harness.monitoring import Scrape
from tests.harness.paths import BINARY
from tests.harness.schema_registry import ok, record, register
from tests.harness.servers import free_port
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import commit

COUNT = 300
FEW = COUNT // 10
LOOKUPS = ("FindCoordinator", "Metadata", "ListOffsets", "OffsetFetch", "DescribeGroups", "ConsumerGroupDescribe", "ShareGroupDescribe",
           "DescribeShareGroupOffsets", "StreamsGroupDescribe", "DescribeConfigs")


class Brokers(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.metrics_port = free_port()
        settings = {"highwater.http.listeners": f"http://127.0.0.1:{cls.metrics_port}", "highwater.http.allow.anonymous": "true"}
        cls.lab = Lab(cls.enterClassContext(contextlib.ExitStack()), BINARY, objects.SETTINGS | settings)
        cls.lab.registry.stop()
        cls.objects = objects.Objects(cls.lab, COUNT)
        cls.objects.add_topics()
        cls.objects.add_groups()
        cls.objects.add_share_and_streams_groups()

    def requests(self, kinds):
        scrape = Scrape(self.metrics_port)
        return {kind: scrape.sum("kafka_network_requestmetrics_requests_total", request=kind) or 0 for kind in kinds}

    @contextlib.contextmanager
    def few_requests(self, *kinds):
        before = self.requests(kinds)
        yield
        sent = {kind: count - before[kind] for kind, count in self.requests(kinds).items()}
        self.assertTrue(0 < max(sent.values()) < FEW / 2, sent)

    def rows(self, line, prefix):
        with self.subTest(line), self.few_requests(*LOOKUPS):
            printed = self.lab.platform.tool(*line.split())
        return [row.split() for row in printed.splitlines() if row.startswith(prefix)]

    def proxy(self):
        proxy = self.lab.platform.start("rest", {"schema.registry.url": self.lab.registry.url, "highwater.rest.acls.as.service": "true"})
        self.addCleanup(proxy.stop)
        return proxy

    def test_consumer_groups_are_described_together_each_with_its_own_offsets(self):
        self.lab.site.write("topic-7", "a", "b", "c")
        commit(self.objects.speaker, "group-8", {"topic-7": {0: 2}})
        rows = self.rows("consumer-groups --describe --all-groups", "group-")
        self.assertEqual(len(rows), COUNT + 1)
        self.assertEqual([row[:6] for row in rows if row[1] == "topic-7"], [["group-7", "topic-7", "0", "0", "3", "3"], ["group-8", "topic-7", "0", "2", "3", "1"]])
        self.assertEqual(len(self.rows("consumer-groups --describe --all-groups --state", "group-")), COUNT)
        self.assertEqual(len(self.rows("consumer-groups --describe --all-groups --members", "wide")), FEW)

    def test_share_and_streams_groups_are_described_together(self):
        for kind in ("share", "streams"):
            rows = self.rows(f"{kind}-groups --describe --all-groups", f"{kind}-")
            self.assertCountEqual([row[:2] for row in rows], [[f"{kind}-{number}", f"topic-{number}"] for number in range(FEW)])
            for option in ("--state", "--members"):
                self.assertEqual(len(self.rows(f"{kind}-groups --describe --all-groups {option}", f"{kind}-")), FEW)

    def test_the_settings_of_topics_are_described_together(self):
        self.assertEqual(len(self.rows("configs --describe --entity-type topics", "  retention.ms=3600000")), COUNT)

    def test_the_proxy_creates_and_deletes_acls_together(self):
        proxy = self.proxy()
        path = f"/v3/clusters/{ok(proxy.get('/v3/clusters'))['data'][0]['cluster_id']}/acls"
        acls = [{"resource_type": "TOPIC", "resource_name": f"t{number}", "pattern_type": "LITERAL", "principal": f"User:u{number % 2}", "host": "*",
                 "operation": "READ", "permission": "ALLOW"} for number in range(COUNT)]
        with self.few_requests("CreateAcls"):
            self.assertEqual(proxy.post(path + ":batch", {"data": acls}).status, 204)
        until(PATIENCE, "the ACLs", lambda: len(ok(proxy.get(path))["data"]) == COUNT)
        with self.few_requests("DeleteAcls"):
            ok(proxy.delete(path + "?resource_type=ANY&pattern_type=ANY&principal=User:u0&operation=ANY&permission=ANY"))
        until(PATIENCE, "the deletion", lambda: [acl["principal"] for acl in ok(proxy.get(path))["data"]] == ["User:u1"] * (COUNT // 2))

    def test_a_consumer_of_the_proxy_seeks_in_all_partitions_together_and_reads_on(self):
        proxy, path = self.proxy(), "/consumers/seeker/instances/one"
        for partition in range(FEW):
            self.lab.site.write("wide", "old", partition=partition)
        ok(proxy.post("/consumers/seeker", {"name": "one", "auto.offset.reset": "earliest"}))
        proxy.post(path + "/assignments", {"partitions": [{"topic": "wide", "partition": partition} for partition in range(FEW)]})

        def read_offsets():
            records = []
            until(PATIENCE, "a record of each partition", lambda: records.extend(ok(proxy.get(path + "/records"))) or len(records) >= FEW)
            return [each["offset"] for each in records]

        self.assertEqual(read_offsets(), [0] * FEW)
        with self.few_requests("ListOffsets", "Metadata"):
            self.assertEqual(proxy.post(path + "/positions/beginning", {}).status, 204)
        self.assertEqual(read_offsets(), [0] * FEW)
        # A consumer interrupts its waiting fetch by closing the connection, and the next one begins with ApiVersions.
        with self.few_requests("ListOffsets", "ApiVersions"):
            for end in ("beginning", "end"):
                self.assertEqual(proxy.post(f"{path}/positions/{end}", {}).status, 204)
        for partition in range(FEW):
            self.lab.site.write("wide", "new", partition=partition)
        self.assertEqual(read_offsets(), [1] * FEW)


class Registry(unittest.TestCase):
    def test_an_export_reads_pages_of_schemas_and_equals_one_that_asks_for_each(self):
        lab = Lab(self.enterContext(contextlib.ExitStack()), BINARY)
        objects.Objects(lab, 100).add_subjects()
        registry = lab.registry
        ok(register(registry, ":.other:base", record(other="int")))
        ok(registry.delete("/subjects/long/versions/2"))
        ok(registry.put("/config/copy-1", {"compatibility": "FORWARD_TRANSITIVE"}))
        ok(registry.put("/config/copy-2", {"alias": "topic-3-value"}))
        ok(registry.put("/mode/copy-3", {"mode": "READONLY"}))

        def export(service):
            def requests():
                return sum(count for series, count in service.metrics().items() if series.startswith("highwater_http_requests_total"))

            before = requests()
            done = lab.platform.command("export", "-b", lab.bootstrap, "--registry", service.url)
            self.assertEqual(done.returncode, 0, done.stderr)
            return done.stdout + done.stderr, requests() - before

        exported, requests = export(registry)
        self.assertLess(requests, 30)
        for text, count in (("Row", 101), ("FORWARD_TRANSITIVE", 1), ("READONLY of copy-3", 1), (":.other:base", 1), ('"field2"', 0), ('"field3"', 1)):
            self.assertEqual(exported.count(text), count, text)
        # Pages of one version are of no use, because they overlap by one.
        for page, fewest in ((7, 20), (1, 200)):
            other, requests = export(lab.platform.start("registry", {"schema.search.max.limit": page}))
            self.assertEqual(other, exported)
            self.assertGreater(requests, fewest)


if __name__ == "__main__":
    unittest.main()
