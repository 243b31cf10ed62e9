"""Each sink against the limits and habits of its real server. HIGHWATER names the broker's binary."""

import datetime
import decimal
import gzip
import json
import os
import unittest
import urllib.parse

from tests.harness.connect.connector_fixture import PLAIN, Lab, with_schema, worker_settings
from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.harness.storage.targets import Hdfs, Minio, Search, avro_records, parquet_file


class RealTargets(unittest.TestCase):
    def setUp(self):
        platform = self.enterContext(Platform(BINARY))
        self.lab = Lab(platform.bootstrap, platform.start("connect", worker_settings("real") | {"consumer.session.timeout.ms": 10_000}))

    def feed(self, name, config, records):
        self.lab.produce(name, records)
        self.lab.create_sink(name, PLAIN | config)

    def wait_for_documents(self, search, index, documents):
        self.lab.wait(f"the documents of {index}", lambda: search.documents(index) == documents, interval=0.5)

    def check_search(self, search):
        typed = search.sink() | {"value.converter.schemas.enable": "true"}
        rows = [("a", {"n": 1}), ("b", {"n": "text"}), ("a", {"n": 2}), ("k" * 512, {"n": 3}), ("k" * 513, {"n": 4}), ("c", {"n": 5}), ("c", None), ("d", None)]
        self.feed("Typed", typed, [(key, row and with_schema(row)) for key, row in rows])
        self.assertEqual(sorted(self.lab.refused_keys("Typed", 2)), ["b", "k" * 513])
        self.wait_for_documents(search, "typed", {"a": {"n": 2}, "k" * 512: {"n": 3}})
        self.assertEqual(search.get("/typed/_mapping").json()["typed"]["mappings"], {"properties": {"n": {"type": "long"}}})
        # A second connector repeats every offset, and the versions refuse them.
        self.lab.create_sink("again", PLAIN | typed | {"topics": "Typed"})
        self.lab.refused_keys("again", 2)
        self.assertEqual([search.get("/typed/_doc/a").json()[key] for key in ("_version", "_source")], [2, {"n": 2}])

        self.feed("merged", search.sink() | {"write.method": "upsert"}, [("a", {"x": 1}), ("a", {"y": 2}), ("b", {"x": 3}), ("b", None)])
        self.wait_for_documents(search, "merged", {"a": {"x": 1, "y": 2}})
        search.put("/merged/_settings", {"index.blocks.read_only_allow_delete": True})  # as on a full disk: 429 for each item
        self.lab.produce("merged", [("c", {"x": 4})])
        self.lab.wait_for_trouble("merged", "429 cluster_block_exception")
        search.put("/merged/_settings", {"index.blocks.read_only_allow_delete": None})
        self.wait_for_documents(search, "merged", {"a": {"x": 1, "y": 2}, "c": {"x": 4}})

        large = {str(n): {"text": "word " * 100_000} for n in range(10)}  # beyond http.max_content_length
        self.feed("large", search.sink() | {"consumer.override.max.partition.fetch.bytes": 4 << 20}, large.items())
        self.wait_for_documents(search, "large", large)

    def check_files(self, store):
        values = ["plain", "../../up", "a b+c%2F&d=e:f?#;", "größe", "", "x" * 300]
        by_field = {"partitioner.class": "io.confluent.connect.storage.partitioner.FieldPartitioner", "partition.field.name": "name"}
        self.feed("odd", store.sink("avro") | by_field | {"flush.size": 5, "avro.codec": "deflate", "value.converter.schemas.enable": "true"},
                  [(str(n), with_schema({"name": value})) for n, value in enumerate(values)])
        self.assertEqual(self.lab.refused_keys("odd", 1), ["5"])
        self.lab.wait("the files", lambda: len(store.paths("topics/odd")) == 5, interval=0.5)
        self.assertEqual({urllib.parse.unquote(path.split("/")[2]): avro_records(store.read(path)) for path in store.paths("topics/odd")},
                         {f"name={value}": [{"name": value}] for value in values[:5]})

        rows = [{"n": n, "text": os.urandom(100_000).hex()} for n in range(100)]  # 20 MB, or 11 MB compressed
        options = {"s3.part.size": 5 << 20, "s3.compression.type": "gzip"} if isinstance(store, Minio) else {}
        self.feed("parts", store.sink("json") | {"flush.size": 100} | options, [("k", row) for row in rows])
        [path] = self.lab.wait("the file", lambda: store.paths("topics/parts"), interval=0.5)
        content = gzip.decompress(store.read(path)) if options else store.read(path)
        self.assertTrue([json.loads(line) for line in content.splitlines()] == rows)
        return path

    def check_parquet_types(self, store):
        def logical(kind, name, **parameters):
            return {"type": kind, "name": "org.apache.kafka.connect.data." + name, "version": 1, "parameters": parameters}

        text, moment = {"type": "string"}, datetime.datetime(2026, 1, 2, 3, 4, 5, 6000, datetime.UTC)
        columns = {"small": ({"type": "int8"}, -3, -3), "none": (text | {"optional": True}, None, None), "empty": ({"type": "struct", "fields": []}, {}, "{}"),
                   "price": (logical("bytes", "Decimal", scale="2"), "/2o=", decimal.Decimal("-1.50")),
                   "day": (logical("int32", "Date"), 20455, moment.date()), "time": (logical("int32", "Time"), 11_045_006, moment.time()),
                   "at": (logical("int64", "Timestamp"), 1_767_323_045_006, moment),
                   "tags": ({"type": "array", "items": text | {"optional": True}}, ["a", None], ["a", None]),
                   "labels": ({"type": "map", "keys": text, "values": text}, {"k": "v"}, [("k", "v")]),
                   "names": ({"type": "map", "keys": {"type": "int32"}, "values": text}, [[1, "one"]], [{"key": 1, "value": "one"}])}
        record = {"schema": {"type": "struct", "fields": [schema | {"field": name} for name, (schema, _, _) in columns.items()]},
                  "payload": {name: given for name, (_, given, _) in columns.items()}}
        self.feed("types", store.sink("parquet") | {"flush.size": 1, "value.converter.schemas.enable": "true"}, [("k", record)])
        [path] = self.lab.wait("the file", lambda: store.paths("topics/types"), interval=0.5)
        self.assertTrue(path.endswith("0.snappy.parquet" if isinstance(store, Minio) else "0.parquet"), path)
        self.assertEqual(parquet_file(store.read(path)).read().to_pylist(), [{name: read for name, (_, _, read) in columns.items()}])

    def check_parquet(self, store):
        self.check_parquet_types(store)
        typed = store.sink("parquet") | {"value.converter.schemas.enable": "true", "parquet.codec": "zstd", "s3.part.size": 5 << 20}
        # A new field starts a file, which then also takes the older records.
        rows = [{"n": 0}, {"n": 1, "note": "new"}, {"n": 2}, {"n": 3, "note": "last"}]
        self.feed("evolved", typed | {"flush.size": 3, "schema.compatibility": "BACKWARD"},
                  [("schemaless", {"schema": None, "payload": {"n": -1}}), *(("k", with_schema(row)) for row in rows)])
        self.assertEqual(self.lab.refused_keys("evolved", 1), ["schemaless"])
        paths = self.lab.wait("two files", lambda: len(found := store.paths("topics/evolved")) == 2 and found, interval=0.5)
        self.assertEqual([parquet_file(store.read(path)).read().to_pylist() for path in paths], [rows[:1], [{"note": None} | row for row in rows[1:]]])

        # The worker is killed after the first row group has been stored, and before the file is complete.
        rows = [{"n": n, "text": os.urandom(200_000).hex()} for n in range(200)]  # 40 MB compressed
        self.feed("groups", typed | {"flush.size": 200}, [*(("k", with_schema(row)) for row in rows[:-1]), ("marker", None)])
        self.lab.refused_keys("groups", 1)
        self.lab.worker.kill()
        self.assertEqual(store.paths("topics/groups"), [])
        self.lab.produce("groups", [("k", with_schema(rows[-1]))])
        self.lab.worker.start().wait_ready()
        [path] = self.lab.wait("the file", lambda: store.paths("topics/groups"), interval=0.5)
        file = parquet_file(store.read(path))
        self.assertEqual((file.num_row_groups, file.metadata.row_group(0).column(1).compression), (2, "ZSTD"))
        self.assertTrue(file.read().to_pylist() == rows)

    def test_parquet_in_hdfs(self):
        self.check_parquet(self.enterContext(Hdfs()))

    def test_parquet_in_minio(self):
        self.check_parquet(self.enterContext(Minio()))

    def test_elasticsearch(self):
        self.check_search(self.enterContext(Search()))

    def test_opensearch(self):
        self.check_search(self.enterContext(Search("opensearch")))

    def test_hdfs(self):
        hdfs = self.enterContext(Hdfs())
        self.check_files(hdfs)
        self.feed("denied", hdfs.sink("json") | {"flush.size": 1, "hdfs.user.name": "stranger"}, [("k", {})])
        self.assertIn("Permission denied", self.lab.wait_for_failure("denied"))

    def test_minio(self):
        minio = self.enterContext(Minio())
        path = self.check_files(minio)
        self.assertRegex(minio.read(path, "-I").decode(), '(?i)etag: "[0-9a-f]+-3"')
        # Two connectors of one name act like a task and its successor.
        with Platform(BINARY, bootstrap=self.lab.bootstrap) as platform:
            rival = Lab(self.lab.bootstrap, platform.start("connect", worker_settings("rival")))
            self.feed("raced", minio.sink("json") | {"flush.size": 3, "rotate.schedule.interval.ms": 300}, [("k", {"n": 0})])
            rival.create_sink("raced", PLAIN | minio.sink("json") | {"flush.size": 5, "consumer.override.group.id": "rival-group"})
            self.lab.wait("the first file", lambda: minio.paths("topics/raced"), interval=0.2)
            self.lab.produce("raced", [("k", {"n": n}) for n in range(1, 100)])

            def numbers():
                return [json.loads(line)["n"] for name in minio.paths("topics/raced") for line in minio.read(name).splitlines()]

            self.assertEqual(self.lab.wait("the last record", lambda: 99 in (found := numbers()) and found, interval=1), list(range(100)))


if __name__ == "__main__":
    unittest.main(warnings="ignore")
