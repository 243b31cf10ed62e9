"""The S3 sink with a local directory as its bucket, and the keys of its Parquet format. tests/connect/interop reads the files with pyarrow."""

import tempfile
import unittest
from pathlib import Path

from tests.harness.connect.connector_fixture import PLAIN, Lab, with_schema, worker_settings
from tests.harness.paths import BINARY
from tests.harness.services import Platform

STRICT = {"errors.tolerance": "none"}


class Directory(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.bucket, cls.outside = cls.folder / "allowed/bucket", cls.folder / "outside/bucket"
        cls.bucket.mkdir(parents=True)
        cls.outside.mkdir(parents=True)
        platform = cls.enterClassContext(Platform(BINARY, {"group.initial.rebalance.delay.ms": "0"}))
        cls.lab = Lab(platform.bootstrap, platform.start("connect", worker_settings("directory") | {"highwater.file.allowed.paths": cls.bucket.parent}))
        cls.sink = PLAIN | {"connector.class": "io.confluent.connect.s3.S3SinkConnector", "store.url": f"file://{cls.bucket.parent}", "flush.size": 2,
                            "s3.bucket.name": "bucket", "format.class": "io.confluent.connect.s3.format.parquet.ParquetFormat",
                            "value.converter.schemas.enable": "true"}

    def tearDown(self):
        self.lab.delete_all()

    def failure_of(self, name, config, value):
        self.lab.produce(name, [("k", value)] * 2)
        self.lab.create_sink(name, self.sink | STRICT | config)
        return self.lab.wait_for_failure(name)

    def test_a_new_schema_starts_a_file_and_a_new_task_continues_after_the_last(self):
        def wait_for_files(*offsets):
            names = [f"rows+0+{offset:010}.snappy.parquet" for offset in offsets]
            self.lab.wait("the files", lambda: sorted(path.name for path in self.bucket.glob("topics/rows/*/*")) == names)

        self.lab.produce("rows", [("k", with_schema(row)) for row in ({"n": 0}, {"n": 1, "note": "a"}, {"n": 2, "note": "b"}, {"n": 3, "note": "c"})])
        self.lab.create_sink("rows", self.sink)
        wait_for_files(0, 1)
        self.lab.create_sink("rows", self.sink | {"flush.size": 1})
        wait_for_files(0, 1, 3)
        for path in self.bucket.glob("topics/rows/*/*"):
            self.assertRegex(path.read_bytes(), b"(?s)^PAR1.*parquet.avro.schema.*PAR1$")

    def test_a_record_without_a_schema_fails_the_task_with_a_remedy(self):
        self.assertIn("schemas.enable=true", self.failure_of("schemaless", PLAIN, {"n": 1}))

    def test_the_directory_must_exist_within_the_allowed_paths(self):
        row = with_schema({"n": 1})
        (self.bucket / "link").symlink_to(self.outside)
        self.assertIn("must exist", self.failure_of("missing", {"s3.bucket.name": "missing"}, row))
        self.assertIn("highwater.file.allowed.paths", self.failure_of("outside", {"store.url": f"file://{self.outside.parent}"}, row))
        self.assertIn("highwater.file.allowed.paths", self.failure_of("linked", {"topics.dir": "link"}, row))
        self.assertEqual(list(self.outside.iterdir()), [])

    def test_keys_that_cannot_act_are_refused(self):
        for key, value in {"parquet.codec": "brotli", "s3.compression.type": "gzip", "s3.ssea.name": "AES256", "store.url": "file://host/path"}.items():
            self.assertEqual(list(self.lab.errors(self.sink | {"topics": "t", key: value})), [key])
        json_format = {"format.class": "io.confluent.connect.s3.format.json.JsonFormat", "parquet.codec": "brotli"}
        self.assertEqual(self.lab.errors(self.sink | {"topics": "t"} | json_format), {})


if __name__ == "__main__":
    unittest.main()
