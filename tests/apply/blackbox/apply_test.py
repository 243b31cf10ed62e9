"""`highwater apply` and `highwater export` (docs/tools/apply.md)."""

import json
import re
import tempfile
import unittest
from pathlib import Path

from tests.apply.support.plain_site import Site
from tests.harness.cases.page_runner import PageTest, commands_of
from tests.harness.clusters import Cluster
from tests.harness.connect.connect_api import cluster_settings
from tests.harness.paths import BINARY, DOCS
from tests.harness.schema_registry import ok, record, register
from tests.harness.services import Platform, write_properties

(EXAMPLE,) = re.findall(r"(?s)```yaml\n(.*?)```", (DOCS / "tools/apply.md").read_text(encoding="utf-8"))
STRIMZI = """
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaTopic
metadata: {name: audit-log, labels: {strimzi.io/cluster: main}}
spec: {topicName: Audit_Log, partitions: 2, config: {cleanup.policy: 'compact, delete', min.cleanable.dirty.ratio: 0.50, preallocate: False}}
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaUser
metadata: {name: auditor}
spec:
  authentication: {type: scram-sha-512}
  authorization: {type: simple, acls: [{resource: {type: topic, name: Audit_, patternType: prefix}, operations: [Read]}]}
---
apiVersion: v1
kind: Secret
metadata: {name: auditor}
data: {password: aHVudGVyMg==}
"""


class ApplyTest(unittest.TestCase):
    def site(self):
        return Site(self.enterContext(Platform(BINARY, {"group.initial.rebalance.delay.ms": "0"}, secure=True)))

    def test_an_export_rebuilds_the_cluster_and_has_no_secret(self):
        first, second = self.site(), self.site()
        empty = first.export()
        self.assertIn("+ topic payments\n    partitions: 3\n", first.apply(EXAMPLE, "--dry-run"))
        self.assertEqual(first.export(), empty)
        printed = first.apply(EXAMPLE + "---" + STRIMZI)
        self.assertEqual(first.apply(EXAMPLE + "---" + STRIMZI), "No changes.\n")
        self.assertEqual(first.registry.as_user(("auditor", "hunter2")).get("/subjects").status, 200)
        # A history with a gap and an incompatible step, and a reference behind the gap.
        ok(first.registry.put("/config/part", {"compatibility": "NONE"}))
        for field in ("a", "b", "c"):
            ok(register(first.registry, "part", record(**{field: "int"})))
        ok(first.registry.delete("/subjects/part/versions/1"))
        ok(first.registry.delete("/config/part"))
        name = json.loads(record(c="int"))["name"]
        ok(register(first.registry, "a-whole", json.dumps({"type": "record", "name": "Whole", "fields": [{"name": "part", "type": name}]}),
                    references=[{"name": name, "subject": "part", "version": 3}]))

        exported = first.export()
        for secret in ("pa\\\"ss", "ss w", "t0ken", "hunter2"):
            self.assertNotIn(secret, exported + printed)
        self.assertRegex(first.apply(exported, secrets=False), r"^No changes.\nNote: .* keeps this secret and 2 others unchanged, .*HIGHWATER_SECRET_.*\n$")
        self.assertRegex(second.apply(exported, status=1), r"cluster.yaml, line \d+: the secret is not supplied: set HIGHWATER_SECRET_AUDITOR_PASSWORD")
        self.assertEqual(second.export(), empty)
        environment = {"HIGHWATER_SECRET_AUDITOR_PASSWORD": "hunter2"}
        second.apply(exported, environment=environment)
        self.assertEqual(second.export(), exported)
        self.assertEqual(second.apply(exported, environment=environment), "No changes.\n")
        self.assertIn('"c"', ok(second.registry.get("/subjects/a-whole/versions/1?format=resolved"))["schema"])
        self.assertIn("~ user auditor (SCRAM-SHA-512)\n    password\n", second.apply(exported, environment={"HIGHWATER_SECRET_AUDITOR_PASSWORD": "new"}))
        self.assertEqual(second.registry.as_user(("auditor", "new")).get("/subjects").status, 200)

    def test_a_file_is_checked_as_a_whole_and_only_prune_deletes(self):
        site = self.site()
        site.apply(EXAMPLE)
        before = site.export()
        errors = site.apply("""topics:
  fine: {}
  payments: {partitions: 2}
  wide: {replicas: 2}
  odd:
    config:
      retention.ms: 1
      retention.mss: 1
schemas:
  address:
    versions: [{type: PROTOBUF, schema: 'syntax = "proto3"; message Address { int32 city = 1; }'}]
  broken:
    versions: [{schema: '{"type": "nothing"}'}]
connectors:
  hook:
    config:
      connector.class: HttpSink
      tasks.max: many
""", status=1)
        self.assertEqual(sorted(map(int, re.findall(r"(?m)^/\S+, line (\d+)", errors))), [3, 4, 8, 11, 13, 18], errors)
        smaller = "topics: {payments: {}}\nusers: {}\nacls: []\nquotas: []\nschemas: {}\nconnectors: {}\n"
        self.assertIn("keeps cleanup.policy", site.apply(smaller))
        everything = "--prune=topics,settings,users,acls,quotas,schemas,connectors"
        self.assertIn("needs the section 'acls'", site.apply("topics: {}", everything, "--yes", status=1))
        self.assertIn("Add --yes", site.apply(smaller, everything, status=1))
        self.assertEqual(site.export(), before)
        site.apply(smaller, everything, "--yes")
        self.assertNotRegex(site.export(), r"shop|hook|address|reports|payments:\n(    .*\n)*      cleanup")
        site.apply("topics: {}", "--prune", "topics", "--yes")
        topics = site.platform.tool("topics", "--list").split()
        self.assertNotIn("payments", topics)
        self.assertLessEqual({"_schemas", *(name for key, name in cluster_settings("connect").items() if key.endswith(".topic"))}, set(topics))

    def test_many_objects_and_a_directory_of_resources(self):
        site = Site(self.enterContext(Platform(BINARY, secure=True)), services=False)
        site.options += ["--command-config", site.platform.client_file]
        many = "topics:\n" + "".join(f"  t{n}: {{}}\n" for n in range(25))
        many += "acls:\n" + "".join(f"- {{principal: 'User:u', allow: Read, deny: Write, group: g{n}}}\n" for n in range(1100))
        self.assertIn("Made 2225 changes.", site.apply(many))
        self.assertIn("line 1: 'nobody here' is not an IP address", site.apply("quotas: [{ip: nobody here, connection_creation_rate: 1}]", status=1))
        self.assertIn("at most 10000 more", site.apply("topics: {t0: {partitions: 20000}}", status=1))
        folder, linked = Path(site.platform.folder, "resources"), Path(site.platform.folder, "linked")
        for path, text in ((folder / "a.YAML", "topics: {t0: {}}\nacls: [{principal: 'User:u', deny: Write, group: g7}]"),
                           (linked / "b.yml", "kind: KafkaTopic\nmetadata: {name: t1, annotations: {strimzi.io/managed: 'false'}}\nspec: {partitions: 9}")):
            path.parent.mkdir()
            path.write_text(text)
        (folder / "team").symlink_to(linked)
        done = site.platform.command("apply", folder, *site.options, "--prune", "topics,acls", "--yes")
        self.assertIn("Made 2222 changes.", done.stdout, done.stderr)
        exported = site.export()
        self.assertEqual(re.findall(r"(?m)^  (t\d+):\n    partitions: (\d+)", exported), [("t0", "1"), ("t1", "1")])
        self.assertEqual(re.findall(r"group: (\w+)", exported), ["g7"])

    def test_what_belongs_to_others_stays_and_drift_is_reported(self):
        site = self.site()
        self.assertIn("did you mean 'log.retention.ms'", site.apply("settings: {log.retention.msx: 1}", status=1))
        self.assertNotIn("Note", site.apply("settings: {log.retention.ms: 86400000, num.io.threads: 9, max.connections: 900}", "--dry-run"))
        subject = "schemas: {s: {config: {normalize: true}, versions: [{schema: '\"int\"'}]}}"
        site.apply(subject)
        self.assertEqual(site.apply(subject, "--prune", "settings", "--yes"), "No changes.\n")
        ok(register(site.registry, "s", '"long"'))
        self.assertIn("the latest version of subject s stays 2", site.apply(subject))

        site.platform.tool("topics", "--create", "--topic", "copy", "--config", "highwater.mirror=m source", "--config", "retention.ms=5000")
        site.platform.tool("configs", "--alter", "--entity-type", "brokers", "--entity-default", "--add-config", "highwater.throttled.replicas=1")
        self.assertNotRegex(site.export(), "copy|throttled")
        self.assertEqual(site.apply("topics: {copy: {}}\nsettings: {}", "--prune", "settings", "--yes"), "No changes.\n")
        self.assertIn("topic copy stays, because a mirror writes it", site.apply("topics: {}", "--prune", "topics", "--yes"))

        site.apply("topics: {old: {}}\nacls: [{principal: 'User:ci', allow: Alter, cluster: true}, {principal: 'User:a', deny: Read, topic: a}]")
        planned = re.findall(r"(?m)^- (.*)", site.apply("topics: {}\nacls: []", "--prune", "topics,acls", "--dry-run"))
        self.assertEqual((len(planned), planned[-1]), (3, "ACL allow User:ci Alter on cluster kafka-cluster"))

        site.apply("users: {ci: {password: secret}}\nacls: [{principal: 'User:ci', allow: DescribeConfigs, cluster: true}]")
        login = {"sasl.mechanism": "SCRAM-SHA-512", "sasl.jaas.config":
                 'org.apache.kafka.common.security.scram.ScramLoginModule required username="ci" password="secret";'}
        limited = write_properties(Path(site.platform.folder, "ci.properties"), site.platform.client | login)
        for config, is_partial in ((limited, True), (site.platform.client_file, False)):
            done = site.platform.command("export", "-b", site.platform.bootstrap, "--command-config", config)
            self.assertEqual((done.returncode, "may not describe all topics" in done.stderr), (0, is_partial), done.stderr)

    def test_replicas_are_added_to_internal_topics_too(self):
        settings = {"offsets.topic.replication.factor": "1", "offsets.topic.num.partitions": "2", "group.initial.rebalance.delay.ms": "0"}
        folder = self.enterContext(tempfile.TemporaryDirectory())
        cluster = self.enterContext(Cluster(folder, BINARY, None, dict.fromkeys((1, 2, 3), "highwater"), settings))
        site = Site(self.enterContext(Platform(BINARY, bootstrap=cluster.nodes[1].bootstrap)), services=False)
        site.apply("topics: {grown: {partitions: 3, replicas: 1}, single: {replicas: 1}}")
        site.platform.tool("produce", "grown", input="one\n")
        site.platform.tool("consume", "grown", "--group", "readers", "--count", "1")
        self.assertIn("only 3 brokers", site.apply("minimum-replicas: 4", status=1))
        site.apply("minimum-replicas: 3\ntopics: {single: {replicas: 1}}")
        described = re.findall(r"Topic: (\S+)\s+Partition: .*Isr: (\S+)", site.platform.tool("topics", "--describe"))
        self.assertEqual({(topic, len(isr.split(","))) for topic, isr in described}, {("grown", 3), ("__consumer_offsets", 3), ("single", 1)})
        self.assertIn("kafka-reassign-partitions", site.apply("topics: {grown: {replicas: 2}}", status=1))


class Page(PageTest):
    def test_the_commands_run(self):
        output = self.run_with_services(commands_of("tools/apply.md"))
        self.assertRegex(output, r"(?s)Made 4 changes.*Made 3 changes.\nscope: \['pay.\*'\].*CREATE TABLE pay_totals")
        self.assertIn("retention.ms: 2592000000", Path(self.folder, "exported.yaml").read_text())


if __name__ == "__main__":
    unittest.main()
