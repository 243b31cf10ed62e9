"""The rule for a connector's keys, and the keys of the Java sinks and transforms that change what is written."""

import json
import threading
import unittest

from tests.harness.connect.connect_api import JSON, STRING
from tests.harness.connect.connector_fixture import Lab, with_schema, worker_settings
from tests.harness.connect.connector_mocks import Bucket, FileSystem, Index, Mock, elasticsearch, hdfs, http_sink, numbered, s3
from tests.harness.databases.postgres import PROGRAMS, Postgres
from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE

STRICT = {"errors.tolerance": "none"}


def contents(store):
    return {name.rsplit("/", 1)[1]: body for name, body in dict(store.files).items() if "_commits" not in name}


class Keys(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.platform = platform = cls.enterClassContext(Platform(BINARY, {"group.initial.rebalance.delay.ms": "0"}))
        cls.lab = Lab(platform.bootstrap, platform.start("connect", worker_settings("keys")))

    def tearDown(self):
        self.lab.delete_all()
        self.assertNotIn("hunter2", self.lab.worker.output)

    def mock(self, respond, *faults):
        return self.enterContext(Mock(respond, faults))

    def feed(self, name, config, records):
        self.lab.produce(name, records)
        self.lab.create_sink(name, config)

    def command(self, verb, config):
        return self.platform.command("connector", verb, "-", "--url", self.lab.worker.url, input=json.dumps(config))

    def test_each_ignored_key_gets_one_warning_in_the_log_the_validation_and_the_command(self):
        warnings = {"_comment": "is unknown and has no effect", "task.max": "is unknown and has no effect. Did you mean tasks.max?",
                    "type.name": "has no effect. Indexes have no types since Elasticsearch 7.",
                    "value.converter.schemas.cache.sise": "is unknown and has no effect. Did you mean value.converter.schemas.cache.size?",
                    "transforms.t.x": "is unknown and has no effect", "predicates.p.x": "is unknown and has no effect"}
        config = elasticsearch(self.mock(Index()).url) | dict.fromkeys(warnings, "hunter2") | {
            "name": "warned", "topics": "warned", "tasks.max.enforce": "true", "transforms": "t", "transforms.t.type": "Filter",
            "transforms.t.predicate": "p", "predicates": "p", "predicates.p.type": "RecordIsTombstone"}
        expected = {key: f"The setting {key} {text}" for key, text in (warnings | {"tasks.max.enforce": "has no effect"}).items()}
        result = self.lab.worker.put("/connector-plugins/ElasticsearchSink/config/validate", config).json()
        self.assertEqual((result.keys(), result["error_count"]), ({"name", "error_count", "groups", "configs"}, 0))
        self.assertEqual({key["value"]["name"]: key["definition"]["documentation"] for key in result["configs"]
                          if key["definition"]["group"] == "Warnings"}, expected)
        self.lab.produce("warned", [("k", {"n": 1})])  # or the command may also warn that the topic is missing
        self.lab.names.append("warned")
        for verb in ("validate", "create"):
            done = self.command(verb, config)
            self.assertEqual((done.returncode, sorted(done.stderr.splitlines())), (0, sorted(f"Warning: {text}" for text in expected.values())))
        self.lab.wait("the task", lambda: "Starting task warned-0" in self.lab.worker.output)
        for key in expected:
            self.assertEqual(self.lab.worker.output.count(f"Connector warned: The setting {key} "), 1)

    def test_a_misspelled_key_that_protects_data_or_access_is_refused(self):
        url = self.mock((200, "")).url
        mask = {"transforms": "t", "transforms.t.type": "ReplaceField$Value"}
        for base, wrong, meant in [(s3(url), "s3.sse.kms.keyid", "s3.sse.kms.key.id"), (s3(url), "S3_ACL_CANNED", "s3.acl.canned"),
                                   (s3(url), "transform", "transforms"), (elasticsearch(url), "connection.pasword", "connection.password"),
                                   (s3(url), "errors.deadletterqueue.topicname", "errors.deadletterqueue.topic.name"),
                                   (http_sink(url) | mask, "transforms.t.excludes", "transforms.t.exclude")]:
            errors = self.lab.errors(base | {"topics": "t", wrong: "x"})
            self.assertEqual(list(errors), [wrong])
            self.assertIn(f'Did you mean "{meant}"?', errors[wrong])
        done = self.command("validate", s3(url) | {"name": "n", "topics": "t", "store.kafka.keys": "true"})
        self.assertEqual(done.returncode, 1)
        self.assertIn("store.kafka.keys: Only false is supported. Copy", done.stderr)

    def test_field_encryption_and_backups_of_whole_records_are_refused(self):
        base = s3(self.mock((200, "")).url) | {"topics": "t"}
        self.assertEqual(set(self.lab.errors(base | {"csfle.enabled": "true", "mode": "BACKUP_FULL_RECORD"})), {"csfle.enabled", "mode"})
        self.assertFalse(self.lab.errors(base | {"csfle.enabled": "false", "mode": "GENERIC"}))

    def test_a_transform_takes_the_older_spelling_of_a_key(self):
        server = self.mock((200, ""))
        self.feed("older", http_sink(server.url) | {"transforms": "t", "transforms.t.type": "ReplaceField$Value", "transforms.t.blacklist": "card"},
                  [("a", {"n": 1, "card": 2})])
        self.assertEqual(self.lab.wait("the request", lambda: server.requests)[0].body, b'[{"n":1}]')

    @unittest.skipUnless(PROGRAMS, "needs Debian's postgresql")
    def test_the_rows_of_an_outbox_table_become_messages(self):
        database = self.enterContext(Postgres())
        database.run("CREATE TABLE outbox (id int PRIMARY KEY, aggregatetype text, aggregateid text, payload jsonb, at timestamptz);"
                     """INSERT INTO outbox VALUES (1, 'order', 'a', '{"n": 1}', '2024-01-01 00:00:00.123456Z')""")
        self.lab.create("outbox", database.source("outbox", "public.outbox") | {
            "key.converter": STRING, "value.converter": JSON, "value.converter.schemas.enable": "false", "transforms": "o",
            "transforms.o.type": "io.debezium.transforms.outbox.EventRouter", "transforms.o.table.expand.json.payload": "true",
            "transforms.o.table.field.event.timestamp": "at"})
        self.lab.wait_for_records("outbox.event.order", 1)
        database.run("""UPDATE outbox SET aggregateid = 'x'; DELETE FROM outbox; INSERT INTO outbox VALUES (2, 'order', 'b', '{"n": [2]}', NULL)""")
        records = self.lab.wait_for_records("outbox.event.order", 2)
        self.assertEqual([(record["key"], record["headers"], record["payload"]) for record in records],
                         [("a", ["id", "1"], '{"n":1}'), ("b", ["id", "2"], '{"n":[2]}')])
        self.assertEqual(records[0]["ts"], 1704067200123)
        self.assertIn("Skipping an update of the outbox table", self.lab.worker.output)
        self.lab.delete_all()

    def test_elasticsearch_skips_only_the_kind_of_record_that_its_key_names(self):
        records = {"drop.invalid.message": ("true", ("", {"n": 0})), "behavior.on.malformed.documents": ("warn", ("b", {"fail": 400}))}
        for key, (value, bad) in records.items():
            index, other = Index(), next(record for _, record in records.values() if record != bad)
            self.feed(key, elasticsearch(self.mock(index).url) | STRICT | {key: value}, [bad, ("a", {"n": 1})])
            self.lab.wait("the later record", lambda index=index: index.documents == {"a": 1})
            self.assertEqual(len(self.lab.refused_keys(key, 1)), 1)
            self.lab.produce(key, [other])
            self.assertIn("offset 2", self.lab.wait_for_failure(key))
            self.lab.delete_all()

    def test_elasticsearch_writes_to_a_mapped_index_through_a_proxy(self):
        direct, index = self.mock(None), Index()
        proxy = self.mock(lambda request: index(request._replace(path=request.path.removeprefix(direct.url))))
        self.feed("mapped", elasticsearch(direct.url) | {"topic.index.map": "mapped:other", "proxy.host": "127.0.0.1", "proxy.port": proxy.server_port,
                                                         "proxy.username": "u", "proxy.password": "hunter2"}, numbered(1))
        request = self.lab.wait("the request", lambda: proxy.seen("_bulk"))[0]
        self.assertIn(b'"_index":"other"', request.body)
        self.assertEqual((request.headers["Proxy-Authorization"], direct.requests), ("Basic dTpodW50ZXIy", []))

    def test_http_replaces_patterns_batches_by_key_and_skips_a_refused_record(self):
        server = self.mock(lambda request: (400 if b"3" in request.body else 200, ""))
        self.feed("edited", http_sink(server.url) | STRICT | {
            "behavior.on.error": "log", "batch.max.size": 9, "batch.key.pattern": "${key}", "regex.patterns": r'"n"~(\d)',
            "regex.replacements": '"${topic}-${key}"~[$1]'}, [("$a", {"n": 1}), ("b", {"n": 3}), ("c", {"n": 4})])
        self.lab.wait("the requests", lambda: len(server.requests) == 3)
        self.assertEqual([json.loads(request.body) for request in server.requests], [[{"edited-$a": [1]}], [{"edited-b": [3]}], [{"edited-c": [4]}]])

    def test_s3_writes_bytes_as_they_are(self):
        bucket = Bucket()
        self.feed("raw", s3(self.mock(bucket).url) | {
            "format.class": "io.confluent.connect.s3.format.bytearray.ByteArrayFormat", "format.bytearray.separator": ";\n",
            "value.converter": "io.debezium.converters.BinaryDataConverter"}, numbered(2))
        self.assertEqual(self.lab.wait("the file", lambda: contents(bucket)), {"raw+0+0000000000.bin": b'{"n": 0};\n{"n": 1};\n'})

    def test_hdfs_takes_an_rpc_url_and_writes_an_older_record_in_the_newer_schema(self):
        files, rpc = FileSystem(), self.mock(None)
        self.feed("evolved", hdfs(rpc.url.replace("http", "hdfs")) | {
            "hdfs.http.port": self.mock(files).server_port, "schema.compatibility": "BACKWARD", "value.converter": JSON,
            "value.converter.schemas.enable": "true"}, [("a", with_schema({"n": 1, "note": "x"})), ("b", with_schema({"n": 2}))])
        self.assertEqual(list(self.lab.wait("the file", lambda: contents(files)).values()), [b'{"n":1,"note":"x"}\n{"n":2,"note":null}\n'])
        self.assertEqual(rpc.requests, [])

    def test_a_silent_server_is_given_up_and_asked_again(self):
        ended = threading.Event()
        self.addCleanup(ended.set)
        for name, config, key, respond, path in (("silent-index", elasticsearch, "read.timeout.ms", Index(), "_bulk"),
                                                 ("silent-api", http_sink, "http.request.timeout.ms", (200, ""), "POST")):
            server = self.mock(respond, (path, lambda _: ended.wait(2 * PATIENCE) and None))
            self.feed(name, config(server.url) | {key: 300}, numbered(1))
            self.lab.wait("the second request", lambda server=server, path=path: len(server.seen(path)) >= 2)


if __name__ == "__main__":
    unittest.main()
