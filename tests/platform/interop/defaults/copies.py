"""Three nodes and all services run with only their required settings, and every copy is right.

The package index goes from PostgreSQL to a JDBC sink and to Elasticsearch, through deletes, a truncate, a dropped column and the loss of a node's
disk. Each of our tools copies a topic with aborted transactions.
"""

import base64
import json
import os
import shutil
import subprocess
import tempfile
import time
import unittest

from confluent_kafka import Producer

from tests.harness import corpus
from tests.harness.clusters import Cluster, placement_of, placements_on
from tests.harness.connect.connect_api import create, status, wait_for_lines
from tests.harness.databases.postgres import PASSWORD, USER, Postgres, literal
from tests.harness.node import BOTH
from tests.harness.paths import BINARY
from tests.harness.schema_registry import ok
from tests.harness.servers import Process
from tests.harness.services import Platform, write_properties
from tests.harness.storage.targets import Search
from tests.harness.waiting import PATIENCE, until

TOPIC = "debian.public.packages"
JSON = "org.apache.kafka.connect.json.JsonConverter"
STRING = "org.apache.kafka.connect.storage.StringConverter"


def worker_settings(folder):
    topics = {f"{kind}.storage.topic": f"connect-{kind}" for kind in ("config", "offset", "status")}
    return topics | {"group.id": "connect", "key.converter": JSON, "value.converter": JSON, "highwater.file.allowed.paths": folder}


class Installation(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory())
        self.cluster = self.enterContext(Cluster(self.folder, BINARY, None, dict.fromkeys((1, 2, 3), "highwater"), roles=BOTH))
        self.platform = platform = self.enterContext(Platform(BINARY, bootstrap=",".join(node.bootstrap for node in self.cluster.brokers())))
        registry = platform.start("registry")
        self.worker = platform.start("connect", worker_settings(self.folder))
        self.rest = platform.start("rest", {"schema.registry.url": registry.url})
        self.sql = platform.start("sql-server", {"ksql.streams.state.dir": f"{self.folder}/state"})
        self.console = platform.start("console")

    def highwater(self, *arguments):
        done = subprocess.run([BINARY, *arguments], capture_output=True, text=True, timeout=10 * PATIENCE, check=False)
        self.assertEqual(done.returncode, 0, done)
        return done.stdout


class CapturedTable(Installation):
    def await_equal_copies(self, after):
        expected = {row["name"]: row for row in self.source.rows("SELECT * FROM packages")}
        columns = next(iter(expected.values())).keys()

        def without_empty_others(row):
            """A sink may keep a dropped column, but none of its values."""
            return {name: value for name, value in row.items() if name in columns or value is not None}

        def differences():
            table = {row["name"]: without_empty_others(row) for row in self.target.rows("SELECT * FROM debian_public_packages")}
            index = {key: without_empty_others(row) for key, row in self.search.documents(TOPIC).items()}
            return {name: [(key, copy.get(key), expected.get(key)) for key in copy.keys() | expected.keys() if copy.get(key) != expected.get(key)]
                    for name, copy in (("table", table), ("index", index)) if copy != expected}

        started = time.monotonic()
        try:
            until(10 * PATIENCE, "equal copies", lambda: not differences() or time.sleep(3))
        except AssertionError:
            self.fail((after, {name: (len(rows), rows[:2]) for name, rows in differences().items()}, [status(self.worker, it) for it in ("debian", "table", "index")]))
        print(f"{len(expected)} rows are equal in both copies {time.monotonic() - started:.0f} s after {after}", flush=True)

    def change_rows(self, number):
        share = f"abs(hashtext(name || {number}))"
        self.source.run(f"UPDATE packages SET size = {number}, section = NULL WHERE {share} % 50 = 0; DELETE FROM packages WHERE {share} % 100 < 2")

    def lose_the_leaders_disk(self):
        node = self.cluster.nodes[placement_of(self.cluster, TOPIC).leader]
        self.change_rows(2)
        node.kill()
        shutil.rmtree(node.data)
        self.change_rows(3)
        self.await_equal_copies("the loss of a disk")
        node.format(self.cluster.cluster_id)
        self.cluster.start([node.number])
        until(5 * PATIENCE, "three replicas in sync", lambda: len(placement_of(self.cluster, TOPIC).in_sync) == 3)

    def test_both_copies_follow_the_table(self):
        self.source, self.target, self.search = (self.enterContext(server()) for server in (Postgres, Postgres, Search))
        packages = [fields | {"name": fields["package"]} for fields in corpus.packages(int(os.environ.get("ROWS", "0")) or None)]
        self.source.run(f"""CREATE TABLE packages (name text PRIMARY KEY, version text, section text, size bigint, maintainer text, description text);
                            INSERT INTO packages SELECT * FROM json_populate_recordset(NULL::packages, {literal(json.dumps(packages))})""")
        create(self.worker, "debian", {
            "connector.class": "io.debezium.connector.postgresql.PostgresConnector", "topic.prefix": "debian", "database.hostname": "127.0.0.1",
            "database.port": self.source.port, "database.user": USER, "database.password": PASSWORD, "database.dbname": "postgres"})
        create(self.worker, "table", {
            "connector.class": "io.debezium.connector.jdbc.JdbcSinkConnector", "topics": TOPIC, "connection.username": USER, "connection.password": PASSWORD,
            "connection.url": f"jdbc:postgresql://127.0.0.1:{self.target.port}/postgres",
            "insert.mode": "upsert", "primary.key.mode": "record_key", "schema.evolution": "basic"})
        create(self.worker, "index", {
            "connector.class": "io.confluent.connect.elasticsearch.ElasticsearchSinkConnector", "topics": TOPIC, "connection.url": self.search.url})
        self.await_equal_copies("the snapshot")
        self.change_rows(1)
        self.await_equal_copies("updates and deletes")
        self.source.run("BEGIN; CREATE TEMP TABLE kept AS SELECT * FROM packages WHERE hashtext(name) % 10 <> 0; TRUNCATE packages;"
                        "INSERT INTO packages TABLE kept; COMMIT")
        self.await_equal_copies("a truncate")
        self.source.run("ALTER TABLE packages DROP COLUMN maintainer")
        self.await_equal_copies("a dropped column")
        self.lose_the_leaders_disk()
        self.change_rows(4)
        self.await_equal_copies("the node's return")
        for name in ("table", "index"):
            print(self.highwater("connector", "verify", name, "--url", self.worker.url), end="")
        for name in ("debian", "table", "index"):
            self.assertNotIn("problem", status(self.worker, name))


class AbortedTransactions(Installation):
    def create_topic(self, name):
        """Brokers learn of a topic one by one, and the next tool may ask any of them."""
        self.platform.tool("topic", "create", name)
        until(PATIENCE, f"{name} on every broker", lambda: all(placements_on(node, name) for node in self.cluster.brokers()))

    def write_ledger(self):
        """Every third transaction is aborted, also the last. Returns the committed values."""
        self.create_topic("ledger")
        producer = Producer({"bootstrap.servers": self.platform.bootstrap, "transactional.id": "ledger"})
        producer.init_transactions()
        names, committed = [fields["package"] for fields in corpus.packages(3000)][:2700], []
        for number in range(27):
            commits = number % 3 != 2
            values = [f"{'committed' if commits else 'aborted'} {name}" for name in names[100 * number:100 * number + 100]]
            producer.begin_transaction()
            for value in values:
                producer.produce("ledger", value)
            producer.flush()
            if commits:
                producer.commit_transaction()
                committed += values
            else:
                producer.abort_transaction()
        self.assertEqual(len(self.read(self.platform, "ledger", "read_uncommitted")), 2700)
        return committed

    def read(self, platform, topic, isolation):
        command = ["kcat", "-C", "-e", "-q", "-b", platform.bootstrap, "-t", topic, "-X", f"isolation.level={isolation}"]
        return subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE, check=False).stdout.splitlines()

    def await_copy(self, platform, topic, isolation="read_uncommitted"):
        return until(PATIENCE, f"the copy {topic}", lambda: len(values := self.read(platform, topic, isolation)) >= len(self.committed) and values)

    def by_consume_and_produce(self):
        self.create_topic("piped")
        self.platform.tool("produce", "piped", "--input", "json", input=self.platform.tool("consume", "ledger", "-e", "--json"))
        return self.await_copy(self.platform, "piped")

    def by_export_and_import(self):
        self.create_topic("imported")
        ok(self.console.post("/api/topics/imported/import", self.console.get("/api/topics/ledger/export").body))
        return self.await_copy(self.platform, "imported")

    def by_the_consoles_copy(self):
        self.create_topic("copied")
        step = {}
        while (step := ok(self.console.post("/api/topics/ledger/copy", step | {"target": "copied"})))["cursor"]:
            step = {name: step[name] for name in ("cursor", "topic_id", "target_id")}
        return self.await_copy(self.platform, "copied")

    def by_a_sink(self):
        file = f"{self.folder}/ledger.txt"
        create(self.worker, "file", {"connector.class": "FileStreamSink", "topics": "ledger", "file": file, "value.converter": STRING})
        wait_for_lines(file, len(self.committed))
        with open(file, encoding="utf-8") as lines:
            return lines.read().splitlines()

    def by_the_rest_proxy(self):
        instance, values = "/consumers/ledger/instances/one", []
        ok(self.rest.post("/consumers/ledger", {"name": "one", "auto.offset.reset": "earliest"}))
        self.rest.post(instance + "/subscription", {"topics": ["ledger"]})

        def has_all():
            values.extend(base64.b64decode(record["value"]).decode() for record in ok(self.rest.get(instance + "/records")))
            return len(values) >= len(self.committed)

        until(PATIENCE, "the proxy's records", has_all)
        return values

    def by_a_query(self):
        ok(self.sql.post("/ksql", {"ksql": """SET 'auto.offset.reset' = 'earliest';
            CREATE STREAM ledger (line STRING) WITH (KAFKA_TOPIC='ledger', VALUE_FORMAT='KAFKA');
            CREATE STREAM selected WITH (KAFKA_TOPIC='selected') AS SELECT * FROM ledger;"""}))
        return self.await_copy(self.platform, "selected", "read_committed")

    def by_a_restore(self):
        backup = f"{self.folder}/backup"
        self.highwater("backup", "-c", self.cluster.nodes[placement_of(self.cluster, "ledger").leader].config, backup)
        with Platform(BINARY) as target:
            target.tool("topic", "restore", "ledger", "--backup", backup, "--replication-factor", "1")
            return self.await_copy(target, "ledger")

    def by_mirror_maker(self):
        target = self.enterContext(Platform(BINARY))
        topics = ("", "checkpoints.topic.", "heartbeats.topic.", "offset-syncs.topic.", "config.storage.", "offset.storage.", "status.storage.")
        settings = {"clusters": "A, B", "A.bootstrap.servers": self.platform.bootstrap, "B.bootstrap.servers": target.bootstrap, "A->B.enabled": "true",
                    "A->B.topics": "ledger"} | {f"{topic}replication.factor": 1 for topic in topics}  # the target has one node
        target.processes.append(Process([BINARY, "mirror-maker", write_properties(f"{self.folder}/mm2.properties", settings)], f"{self.folder}/mm2.log"))
        return self.await_copy(target, "A.ledger")

    def by_a_mirror(self):
        """It keeps offsets, and with them the transactions' outcomes."""
        target = self.enterContext(Platform(BINARY))
        worker = target.start("connect", worker_settings(self.folder))
        source = write_properties(f"{self.folder}/source.properties", {"bootstrap.servers": self.platform.bootstrap})
        self.highwater("mirror", "create", "move", "--source", source, "--topics", "ledger", "--url", worker.url)
        return self.await_copy(target, "ledger", "read_committed")

    def test_no_tool_copies_an_aborted_record(self):
        self.committed = self.write_ledger()
        for copy in (self.by_consume_and_produce, self.by_export_and_import, self.by_the_consoles_copy, self.by_a_sink, self.by_the_rest_proxy, self.by_a_query,
                     self.by_a_restore, self.by_mirror_maker, self.by_a_mirror):
            with self.subTest(copy.__name__):
                self.assertEqual(copy(), self.committed)
                print(f"{copy.__name__}: {len(self.committed)} committed records, and none of the 900 aborted ones", flush=True)


if __name__ == "__main__":
    unittest.main()
