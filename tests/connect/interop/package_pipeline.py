"""Debian's package index goes from PostgreSQL through a topic to Elasticsearch, HDFS, MinIO and a second table.

Two workers and three brokers run it while rows are updated and deleted. A worker is killed during the snapshot; then each worker, a
broker, each target and the source are killed in turn. Index and table must equal the source, and the files must hold each change once.
"""

import argparse
import collections
import contextlib
import json

from tests.connect.interop.pipeline import LONG, Pipeline
from tests.harness import corpus
from tests.harness.databases.postgres import Postgres, literal
from tests.harness.paths import BINARY
from tests.harness.storage.targets import Hdfs, Minio, Search, avro_records

TOPIC = "debian.public.packages"
ROWS = "SELECT * FROM {} ORDER BY name"
TRANSFORMS = "org.apache.kafka.connect.transforms."
FILES = {"topics": TOPIC, "tasks.max": 2, "flush.size": 5000, "rotate.schedule.interval.ms": 5000, "behavior.on.null.values": "ignore", "avro.codec": "deflate"}


def load_packages(database, limit):
    packages = {fields["package"]: fields | {"name": fields["package"], "revision": 0} for fields in corpus.packages(limit)}
    # The full identity makes an update carry its unchanged TOAST values.
    database.run(f"""CREATE TABLE packages (name text PRIMARY KEY, revision int NOT NULL, version text, section text, priority text, size bigint,
                                            maintainer text, depends text, description text);
                     ALTER TABLE packages REPLICA IDENTITY FULL;
                     INSERT INTO packages SELECT * FROM json_populate_recordset(NULL::packages, {literal(json.dumps(list(packages.values())))})""")
    return collections.Counter(("r", name, 0) for name in packages)


class PostgresPipeline(Pipeline):
    def __init__(self, arguments, stack):
        self.round = 0
        self.source = stack.enter_context(Postgres())
        self.expected = load_packages(self.source, arguments.rows)
        kinds = {"table": Postgres, "elasticsearch": Search, "hdfs": Hdfs, "minio": Minio}
        self.targets = {name: stack.enter_context(kinds[name]()) for name in arguments.targets.split(",")}
        super().__init__(arguments.binary, stack)
        self.say(f"{len(self.expected)} packages")

    def source_config(self):
        # A copy would begin its second snapshot with a truncate event, and the files are to hold only the changes.
        return self.source.source("debian", "public.packages") | {"highwater.copy": "false", "transaction.boundary": "connector", "status.update.interval.ms": 1000}

    def trouble(self, name):
        return "PostgreSQL" if name == "table" else self.targets[name].url

    def sink(self, name):
        target = self.targets[name]
        if name == "table":
            return target.change_event_sink("packages") | {"topics": TOPIC, "tasks.max": 2}
        if name == "elasticsearch":
            return target.sink() | {"topics": TOPIC, "tasks.max": 2, "transforms": "id,row", "transforms.id.type": TRANSFORMS + "ExtractField$Key",
                                    "transforms.id.field": "name", "transforms.row.type": TRANSFORMS + "ExtractField$Value", "transforms.row.field": "after"}
        partitioner = "io.confluent.connect.storage.partitioner."
        if name == "hdfs":
            return target.sink("avro") | FILES | {"partitioner.class": partitioner + "FieldPartitioner", "partition.field.name": "op"}
        return target.sink("json") | FILES | {"partitioner.class": partitioner + "HourlyPartitioner"}

    def change(self):
        """Updates 1% of the rows, deletes 0.2% and adds some."""
        self.round += 1
        share = f"abs(hashtext(name || {self.round}))"
        for operation, sql in (("u", f"UPDATE packages SET revision = revision + 1, version = version || '+b' WHERE {share} % 100 = 0"),
                               ("d", f"DELETE FROM packages WHERE {share} % 500 = 1"),
                               ("c", f"INSERT INTO packages SELECT 'new-{self.round}-' || n, 0 FROM generate_series(1, 20) n")):
            rows = (line.split("|") for line in self.source.run(sql + " RETURNING name, revision").splitlines())
            self.expected.update((operation, name, int(revision)) for name, revision in rows)

    def wait_for_source(self):
        end = int(self.source.run("SELECT pg_current_wal_lsn() - '0/0'"))
        self.lab.wait("the source's offset", lambda: (offset := self.source_offset()) and offset["lsn"] >= end, LONG, 1)

    def verify_files(self, name):
        store, found, read = self.targets[name], collections.Counter(), set()

        def has_all():
            for path in set(store.paths(f"topics/{TOPIC}")) - read:
                read.add(path)
                for event in avro_records(store.read(path)) if name == "hdfs" else map(json.loads, store.read(path).splitlines()):
                    row = event["after"] or event["before"]
                    found[event["op"], row["name"], row["revision"]] += 1
            return not self.expected - found

        self.lab.wait(f"all changes in {name}", has_all, LONG, 3)
        assert found == self.expected, f"{name} has {(found - self.expected).total()} extra records, such as {list(found - self.expected)[:5]}"
        self.say(f"{name}: {len(read)} files hold each of {found.total()} changes once")

    def verify(self):
        rows = self.source.rows(ROWS.format("packages"))
        for name, target in self.targets.items():
            if name == "table":
                self.lab.wait("an equal table", lambda target=target: target.rows(ROWS.format("packages")) == rows, LONG, 5)
            elif name == "elasticsearch":
                self.lab.wait("an equal index", lambda target=target: target.documents(TOPIC) == {row["name"]: row for row in rows}, LONG, 10)
            else:
                self.verify_files(name)
                continue
            self.say(f"{name}: equals the source's {len(rows)} rows")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--rows", type=int, help="use only the first packages")
    parser.add_argument("--targets", default="table,elasticsearch,hdfs,minio")
    with contextlib.ExitStack() as stack:
        pipeline = PostgresPipeline(parser.parse_args(), stack)
        pipeline.start()
        pipeline.disturb()
        pipeline.verify()


if __name__ == "__main__":
    main()
