"""The JDBC sink and source against a private MariaDB, or MySQL with HIGHWATER_MYSQL_FLAVOR=mysql."""

import base64
import concurrent.futures
import json
import os
import random
import shutil
import struct
import unittest

from harness import BINARY

from certificates import RSA, Authority
from connect_api import offsets, wait_for_states
from connector_lab import Lab, with_schema, worker_settings
from mysql import MARIADB, MySql
from postgres import PASSWORD, PROGRAMS, USER, Postgres
from services import Platform

CONNECT, DEBEZIUM = "org.apache.kafka.connect.data.", "io.debezium."
PLACEHOLDER = "__debezium_unavailable_value"


def keyed(key, **fields):
    return with_schema({"id": key}), with_schema(fields) if fields else None


def typed(key, **fields):
    """Each field is its schema and its value."""
    schema = {"type": "struct", "fields": [{"field": name, "optional": True} | kind for name, (kind, _) in fields.items()]}
    return with_schema({"id": key}), {"schema": schema, "payload": {name: value for name, (_, value) in fields.items()}}


def named(kind, name, **parameters):
    return {"type": kind, "name": name} | ({"parameters": parameters} if parameters else {})


def encoded(data):
    return base64.b64encode(data).decode()


@unittest.skipUnless(MARIADB, "needs Debian's mariadb-server")
class JdbcMySql(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        # The server is lenient, and is not in UTC.
        cls.database = cls.enterClassContext(MySql(options=["--sql-mode=", "--default-time-zone=+02:00", "--max-allowed-packet=128K"]))
        cls.platform = platform = cls.enterClassContext(Platform(BINARY))
        cls.lab = Lab(platform.bootstrap, platform.start("connect", worker_settings("jdbc") | {"highwater.file.allowed.paths": platform.folder}))
        cls.database.sql(f"""CREATE USER reader IDENTIFIED BY '{PASSWORD}'; GRANT SELECT ON shop.* TO reader;
                             CREATE USER writer IDENTIFIED BY '{PASSWORD}'; GRANT SELECT, INSERT, UPDATE, DELETE ON shop.* TO writer""")

    def tearDown(self):
        self.lab.delete_all()
        self.assertNotIn(PASSWORD, self.lab.worker.output)

    # -- The sink --

    def wait_for_rows(self, query, rows):
        try:
            self.lab.wait(query, lambda: [tuple(row.values()) for row in self.database.rows(query)] == rows)
        except AssertionError as error:
            raise AssertionError(f"{self.database.rows(query)} is not {rows}: {error}") from None

    def feed(self, name, records, **config):
        self.lab.produce(name, records)
        self.lab.create_sink(name, self.database.sink() | {"pk.mode": "record_key"} | config)

    def refused(self, name, count):
        return [json.loads(key)["payload"]["id"] for key in self.lab.refused_keys(name, count)]

    def column_types(self, table):
        rows = self.database.sql(f"SHOW COLUMNS FROM {table}")
        return [(kind.decode() if isinstance(kind, bytes) else kind).replace("int(11)", "int").replace("year(4)", "year") for _, kind, *_ in rows]

    def test_the_sink_creates_evolves_upserts_and_deletes_and_keeps_similar_keys_apart(self):
        text = "it's \\ \0 😀"
        self.feed("made", [keyed(key, Né=1) for key in ("a", "A", "a ", "á", "gone")] + [keyed("gone"), keyed("A", NÉ=2, **{"o`dd {0}": text})],
                  **{"auto.create": "true", "auto.evolve": "true", "errors.tolerance": "none"})
        self.wait_for_rows("SELECT CONCAT(id, '.'), né, `o``dd {0}` FROM made ORDER BY id", [("A.", 2, text), ("a.", 1, None), ("a .", 1, None), ("á.", 1, None)])
        self.database.sql("DROP TABLE made")
        self.lab.produce("made", [typed("b", at=(named("int64", CONNECT + "Timestamp"), -1), n=(named("bytes", CONNECT + "Decimal", scale="2"), encoded(b"\x96")),
                                        v=({"type": "string", "default": text}, "x"), empty=({"type": "string", "default": ""}, "y"))])
        self.wait_for_rows("SELECT * FROM made", [("b", "1969-12-31 23:59:59.999", "-1.06", "x", "y")])
        self.assertEqual(self.column_types("made"), ["varchar(255)", "datetime(3)", "decimal(65,2)", "text", "text"])
        self.assertEqual(self.database.sql("INSERT INTO made (id) VALUES ('c'); SELECT v, `empty` FROM made WHERE id = 'c'"), [(text, "")])

    def test_the_sink_writes_debeziums_logical_types(self):
        point = struct.pack("<BIdd", 1, 1, 1.5, 2.5)
        geometry = {"type": "struct", "name": DEBEZIUM + "data.geometry.Geometry", "fields": [{"field": "wkb", "type": "bytes"}, {"field": "srid", "type": "int32"}]}
        zoned = named("string", DEBEZIUM + "time.ZonedTimestamp")
        self.lab.produce("logical", [typed(
            1, y=(named("int32", DEBEZIUM + "time.Year"), 2155), e=(named("string", DEBEZIUM + "data.Enum", allowed="a"), "b"),
            b=(named("bytes", DEBEZIUM + "data.Bits", length="10"), encoded(b"\x01\x02")), t=(named("int64", DEBEZIUM + "time.MicroTime"), -3_000_000_000_001),
            z=(zoned, "2038-01-19T03:14:07.5Z"), zero=(zoned | {"optional": False, "default": "1970-01-01T00:00:00Z"}, "1970-01-01T00:00:00Z"),
            u=(named("bytes", CONNECT + "Decimal", scale="0"), encoded(b"\0" + b"\xff" * 8)), f=({"type": "float"}, 3.4028235e38),
            g=(geometry, {"wkb": encoded(point), "srid": 4326}), j=(named("string", DEBEZIUM + "data.Json"), '{"a": "\\"😀"}'))])
        self.lab.create_sink("logical", self.database.change_event_sink("logical") | {"errors.tolerance": "none"})
        self.wait_for_rows("SELECT CONCAT(y), e, b + 0, t, z, zero, u, f + 0e0, SUBSTR(HEX(g), 9), CONCAT(j) FROM logical",
                           [("2155", "b", 513, "-833:20:00.000001", "2038-01-19 05:14:07.500000", "0000-00-00 00:00:00.000000", "18446744073709551615",
                             "3.4028234663852886e38", point.hex().upper(), '{"a": "\\"😀"}')])
        self.assertEqual(self.column_types("logical")[1:-1], ["year", "text", "bit(10)", "time(6)", "timestamp(6)", "timestamp(6)", "decimal(65,0)", "float", "geometry"])

    @unittest.skipUnless(PROGRAMS, "needs Debian's postgresql")
    def test_captured_changes_are_copied_to_both_databases(self):
        target = self.enterContext(Postgres())
        self.database.sql("""CREATE TABLE origin (id bigint unsigned PRIMARY KEY, y year DEFAULT 2001, e enum('a', 'b') DEFAULT 'b', s set('p', 'q'), b bit(10) DEFAULT 5,
                                                  j json, t time(6), ts timestamp(3) NOT NULL DEFAULT now(3), u int unsigned, raw blob);
                             INSERT INTO origin (id) VALUES (1)""")
        self.lab.create("origin", self.database.source("origin", "shop.origin") | {"bigint.unsigned.handling.mode": "precise", "skipped.operations": "none"})
        self.lab.wait_for_records("origin.shop.origin", 1)
        self.database.sql("""TRUNCATE origin; INSERT INTO origin (id) VALUES (2), (3); DELETE FROM origin WHERE id = 2; ALTER TABLE origin ADD w varchar(9) DEFAULT 'new';
                             INSERT INTO origin VALUES (18446744073709551615, 2155, 'a', 'p,q', 513, '[1]', '23:59:59.000001', '2020-01-01 02:00:00.5', 4294967295,
                                                        X'00ff', 'é')""")
        for name, database in (("copy", self.database), ("remote", target)):
            self.lab.create(name, database.change_event_sink(name) | {"topics": "origin.shop.origin", "truncate.enabled": "true"})
        query = "SELECT id + 0.0, y, e, s, b, CONCAT(j), t, UNIX_TIMESTAMP(ts) + 0.000000, u, raw, w FROM {} ORDER BY id"
        self.wait_for_rows(query.format("copy"), self.database.sql(query.format("origin")))
        last = {"id": 2**64 - 1, "y": 2155, "e": "a", "s": "p,q", "b": "1000000001", "j": [1] if not self.database.is_mariadb else "[1]", "t": "23:59:59.000001",
                "ts": 1577836800.5, "u": 2**32 - 1, "raw": "\\x00ff", "w": "é"}
        rows = self.lab.wait("the last row", lambda: len(rows := target.rows(
            "SELECT id, y, e, s, b, j, t, extract(epoch FROM ts) AS ts, u, raw, w FROM remote ORDER BY id")) == 2 and rows[1]["id"] > 3 and rows)
        self.assertEqual((rows[0]["id"], rows[0]["w"], rows[1]), (3, "new", last))

    def test_a_value_that_the_server_would_change_is_a_bad_record(self):
        self.database.sql("""CREATE TABLE picky (id int AUTO_INCREMENT PRIMARY KEY, v varchar(3) CHARACTER SET latin1, n decimal(4, 2), f double, at datetime,
                                                mail varchar(9) UNIQUE, e enum('x', 'y'), body longtext, CHECK (n <> 9))""")
        bad = [{"v": "long"}, {"v": "ab   "}, {"v": "😀"}, {"n": 1.234}, {"n": 100}, {"n": 9}, {"f": "NaN"}, {"at": "2020-01-01 00:00:00.5"}, {"at": "2020-02-30"},
               {"mail": "taken"}, {"e": "z"}, {"e": "1"}, {"body": "x" * 140_000}]
        records = [keyed(0, mail="taken")]
        for number, fields in enumerate(bad, 1):
            records += [keyed(100 + number, v="ok"), keyed(number, **fields)]
        self.feed("picky", records + [keyed(200 + number, body="x" * 50_000) for number in range(6)])
        self.wait_for_rows("SELECT count(*), min(id), max(mail) FROM picky", [(len(bad) + 7, 0, "taken")])
        self.assertEqual(self.refused("picky", len(bad)), list(range(1, len(bad) + 1)))
        self.feed("lenient", [keyed(300, n=1.235)], **{"table.name.format": "shop.picky", "highwater.allow.rounding": "true"})
        self.wait_for_rows("SELECT n FROM picky WHERE id = 300", [("1.24",)])

    def test_inserts_are_not_repeated_around_a_bad_record_even_without_transactions(self):
        for engine in ("InnoDB", "MyISAM"):
            self.database.sql(f"CREATE TABLE {engine} (id int, n tinyint) ENGINE={engine}")
            self.feed(engine, [keyed(key, n=999 if key == 5 else 1) for key in range(9)], **{"insert.mode": "insert"})
        for engine in ("InnoDB", "MyISAM"):
            self.wait_for_rows(f"SELECT id FROM {engine} ORDER BY id", [(key,) for key in range(9) if key != 5])

    def test_updates_and_deletes_match_only_their_key_and_upserts_need_an_index(self):
        self.database.sql("CREATE TABLE loose (ID varchar(9), N int); INSERT INTO loose VALUES ('a', 0), ('0', 0), ('1', 0)")
        self.feed("loose", [keyed(0), keyed(1, n=5), keyed(2, n=5)], **{"insert.mode": "update"})
        self.wait_for_rows("SELECT * FROM loose ORDER BY id", [("1", 5), ("a", 0)])
        self.database.sql("CREATE TABLE toasted (id int PRIMARY KEY, n int, body text)")
        self.feed("toasted", [keyed(1, n=1, body="b"), keyed(1, n=1, body=PLACEHOLDER), keyed(2, n=2, body=PLACEHOLDER)], **{"highwater.missing.row.timeout.ms": 0})
        self.assertEqual((self.refused("toasted", 1), self.database.sql("SELECT * FROM toasted")), ([2], [(1, 1, "b")]))
        self.feed("unindexed", [keyed(1, n=1)], **{"table.name.format": "loose"})
        self.assertIn("has no unique index", self.lab.wait_for_failure("unindexed"))

    def test_the_sink_outlasts_a_read_only_server_a_deadlock_and_an_altered_column(self):
        self.database.sql("CREATE TABLE tough (id int PRIMARY KEY, n int); INSERT INTO tough VALUES (1, 0), (2, 0); SET GLOBAL read_only = 1")
        self.addCleanup(self.database.sql, "SET GLOBAL read_only = 0")
        self.feed("tough", [keyed(1, n=1), keyed(2, n=1)], **{"connection.user": "writer", "errors.tolerance": "none"})
        self.lab.wait_for_trouble("tough", "read-only")
        # The server rolls back the smaller transaction.
        with self.database.transaction("INSERT INTO tough VALUES (7, 0), (8, 0), (9, 0); DELETE FROM tough WHERE id > 6; UPDATE tough SET n = 9 WHERE id = 2") as run:
            self.database.sql("SET GLOBAL read_only = 0")
            self.lab.wait("the lock", lambda: self.database.sql("SET SESSION TRANSACTION ISOLATION LEVEL READ UNCOMMITTED; SELECT 1 FROM tough WHERE n = 1"))
            run("UPDATE tough SET n = 9 WHERE id = 1")
        self.wait_for_rows("SELECT n FROM tough", [(1,), (1,)])
        self.database.sql("ALTER TABLE tough MODIFY n double")
        self.lab.produce("tough", [keyed(1, n=0.5)])
        self.wait_for_rows("SELECT n FROM tough", [("0.5",), ("1",)])

    def test_a_url_reaches_only_allowed_files_and_its_password_stays_hidden(self):
        url = self.database.url()
        for name, query, words in (("file", "sslMode=VERIFY_CA&serverSslCert=/nonexistent/ca.pem", "a file in connection.url"), ("login", "", "Access denied")):
            self.feed(name, [keyed(1, n=1)], **{"connection.url": f"{url}?{query}", "connection.password": PASSWORD + "x"})
            self.assertIn(words, self.lab.wait_for_failure(name))
        self.lab.delete_all()
        self.feed("fresh", [keyed(1, n=1)], **{"connection.url": self.database.url("other") + "?createDatabaseIfNotExist=true&useSSL=false", "auto.create": "true"})
        self.lab.wait("the database", lambda: self.database.sql("SHOW DATABASES LIKE 'other'"))
        self.wait_for_rows("SELECT n FROM other.fresh", [(1,)])

    def test_the_sink_passes_a_read_only_host_and_verifies_the_next(self):
        authority, stranger = (Authority(os.path.join(self.platform.folder, name), RSA) for name in ("authority", "stranger"))
        server = self.enterContext(MySql())
        identity, trusted = (shutil.copy(path, server.folder) for path in (authority.issue("/CN=localhost"), authority.certificate))
        os.chmod(identity, 0o644)
        server.sql(f"ALTER USER {USER} REQUIRE X509")
        server.stop()
        server.options += [f"--ssl-cert={identity}", f"--ssl-key={identity}", f"--ssl-ca={trusted}"]
        server.start()
        self.database.sql("SET GLOBAL read_only = 1")
        self.addCleanup(self.database.sql, "SET GLOBAL read_only = 0")
        tls = f"/shop?clientCertificateKeyStoreUrl=file:{authority.issue('/CN=client')}"
        self.feed("second", [keyed(1, n=1)], **{"connection.url": f"jdbc:mysql://127.0.0.1:{self.database.port},127.0.0.1:{server.port}{tls}", "auto.create": "true"})
        self.lab.wait("the row", lambda: server.rows("SELECT n FROM second") == [{"n": 1}])
        tls = f"jdbc:mysql://127.0.0.1:{server.port}{tls}&sslMode=VERIFY_IDENTITY&trustCertificateKeyStoreUrl=file://"
        self.feed("trusted", [keyed(1, n=1)], **{"connection.url": tls + authority.certificate, "auto.create": "true"})
        self.lab.wait("the row", lambda: server.rows("SELECT n FROM trusted") == [{"n": 1}])
        self.feed("untrusted", [keyed(1, n=1)], **{"connection.url": tls + stranger.certificate})
        self.assertIn("certificate", self.lab.wait_for_failure("untrusted"))

    # -- The source --

    def poll(self, name, mode, query_string="", **config):
        self.lab.create(name, {"connector.class": "io.confluent.connect.jdbc.JdbcSourceConnector", "mode": mode, "topic.prefix": "q-",
                               "connection.url": f"jdbc:mysql://127.0.0.1:{self.database.port}/shop?{query_string}", "connection.user": "reader",
                               "connection.password": PASSWORD, "poll.interval.ms": 50, "errors.retry.delay.max.ms": 100, "db.timezone": "+02:00"} |
                        ({"timestamp.column.name": "at"} if "timestamp" in mode else {}) | ({} if "query" in config else {"table.whitelist": name}) | config)

    def polled(self, name, count):
        return [json.loads(record["payload"])["payload"] for record in self.lab.wait_for_records(f"q-{name}", count)]

    def ids(self, name, count):
        return [row["id"] for row in self.polled(name, count)]

    def test_rows_have_confluents_schema_and_offset(self):
        self.database.sql("""CREATE TABLE typed (id tinyint AUTO_INCREMENT PRIMARY KEY, at datetime(6) NOT NULL, ip int unsigned, flag tinyint(1), f float, n decimal(6, 2),
                                                 ts timestamp NULL, day date, zero datetime NOT NULL, y year, t time(3), b bit(12), raw varbinary(3), j json, e set('x', 'y'),
                                                 word varchar(3) CHARACTER SET latin1 COLLATE latin1_bin);
                             INSERT INTO typed VALUES (1, '1970-01-01 02:00:01.002003', 3707109316, 2, 1.2345678, 1.5, '1970-01-01 02:00:05', '1855-10-11', 0, 1971,
                                                       '00:00:01.5', 2049, X'ff00', '[1]', 'x,y', 'é')""")
        self.poll("typed", "timestamp+incrementing", "zeroDateTimeBehavior=convertToNull")
        event = json.loads(self.lab.wait_for_records("q-typed", 1)[0]["payload"])
        self.assertEqual(event["payload"], {"id": 1, "at": 1002, "ip": 3707109316, "flag": 2, "f": 1.2345678, "n": "AJY=", "ts": 5000, "day": -41720, "zero": None,
                                            "y": 365, "t": 1500, "b": 2049, "raw": "/wA=", "j": "[1]", "e": "x,y", "word": "é"})
        fields = event["schema"]["fields"]
        self.assertEqual(([field["type"] for field in fields[:5]], fields[5]["parameters"]),
                         (["int8", "int64", "int64", "int8", "float"], {"scale": "2", "connect.decimal.precision": "6"}))
        stored = self.lab.wait("the offset", lambda: self.lab.worker.get("/connectors/typed/offsets").json()["offsets"])
        self.assertEqual(stored, [{"partition": {"protocol": "1", "table": "shop.typed"}, "offset": {"timestamp": 1002, "timestamp_nanos": 2003000, "incrementing": 1}}])
        self.poll("some", "bulk", **{"query": "SELECT f, b FROM typed", "topic.prefix": "q-some", "poll.interval.ms": 600_000})
        self.assertEqual(self.polled("some", 1), [{"f": 1.2345678, "b": 2049}])
        self.poll("zeros", "bulk", **{"query": "SELECT zero FROM typed", "topic.prefix": "q-zeros"})
        self.assertIn("zeroDateTimeBehavior", self.lab.wait_for_failure("zeros"))

    def poll_in_each_mode(self, table, **config):
        """Returns the names of the topics."""
        self.database.sql(f"CREATE TABLE {table} (id int AUTO_INCREMENT PRIMARY KEY, at timestamp(2) NOT NULL DEFAULT now(2), n int)")
        for number, mode in enumerate(("incrementing", "timestamp", "timestamp+incrementing")):
            source = {"query": f"SELECT * FROM {table} -- all", "topic.prefix": f"q-2{table}", "incrementing.column.name": "id"} if number == 2 else {}
            self.poll(f"{number}{table}", mode, **(source or {"table.whitelist": table, "topic.prefix": f"q-{number}"}), **config)
        return [f"{number}{table}" for number in range(3)]

    def test_an_uncommitted_row_holds_back_later_ones_for_a_user_with_only_select(self):
        names = self.poll_in_each_mode("late", **{"highwater.open.transaction.wait.ms": 0})
        with self.database.transaction("INSERT INTO late () VALUES ()"):
            self.database.sql("INSERT INTO late () VALUES ()")
            for name in names:
                self.lab.wait_for_trouble(name, "wait for the end of a transaction")
        self.assertEqual([sorted(self.ids(name, 2)) for name in names], [[1, 2]] * 3)

    def test_an_update_that_waited_for_a_lock_is_read(self):
        self.database.sql("CREATE TABLE locked (id int PRIMARY KEY, at datetime(6) NOT NULL); INSERT INTO locked VALUES (1, 0), (2, '2020-01-01')")
        config = {"table.whitelist": "locked", "query_string": "zeroDateTimeBehavior=round"}
        self.poll("blind", "timestamp", **config)
        self.poll("seeing", "timestamp", **config, **{"topic.prefix": "q-seen-", "connection.user": USER, "highwater.open.transaction.wait.ms": 0})
        with concurrent.futures.ThreadPoolExecutor() as pool, self.database.transaction("SELECT * FROM locked WHERE id = 1 FOR UPDATE"):
            self.assertEqual([self.ids(name, 2) for name in ("locked", "seen-locked")], [[1, 2]] * 2)
            pool.submit(self.database.sql, "UPDATE locked SET at = now(6) WHERE id = 1")
            self.lab.wait("the update", lambda: self.database.sql("SELECT 1 FROM information_schema.processlist WHERE info LIKE 'UPDATE locked%'"))
            self.database.sql("INSERT INTO locked VALUES (3, now(6))")
            self.ids("locked", 3)
        self.assertEqual([self.ids(name, 4) for name in ("locked", "seen-locked")], [[1, 2, 3, 1], [1, 2, 1, 3]])

    def test_concurrent_writers_lose_and_repeat_no_row_in_any_mode(self):
        names = self.poll_in_each_mode("raced", **{"batch.max.rows": 2})

        def write(seed):
            chance = random.Random(seed)
            with self.database.session() as session:
                for _ in range(25):
                    session.sql(f"BEGIN; INSERT INTO raced (n) VALUES (SLEEP({chance.random() / 50})); DO SLEEP({chance.random() / 25}); "
                                f"{'ROLLBACK' if chance.random() < 0.1 else 'COMMIT'}")

        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            list(pool.map(write, range(6)))
        expected = [number for number, in self.database.sql("SELECT id FROM raced ORDER BY id")]
        self.assertEqual([sorted(self.ids(name, len(expected))) for name in names], [expected] * 3)

    def test_rows_of_one_timestamp_survive_a_limit(self):
        self.database.sql("CREATE TABLE tied (id int, at datetime NOT NULL); INSERT INTO tied VALUES " + ",".join(f"({n}, '2020-01-0{1 + n // 10}')" for n in range(40)))
        self.poll("tied", "timestamp", **{"batch.max.rows": 3, "query.suffix": "LIMIT 14"})
        self.poll("computed", "timestamp", **{"query": "SELECT *, uuid() AS new FROM tied", "topic.prefix": "q-computed"})
        self.assertEqual([sorted(self.ids(name, 40)) for name in ("tied", "computed")], [list(range(40))] * 2)

    def test_a_table_that_is_refilled_fails_the_source_and_one_that_is_rebuilt_does_not(self):
        refill = "TRUNCATE {0}; INSERT INTO {0} (v) VALUES ('w'), ('x'), ('y'), ('z')"
        cases = {"refilled": (refill, {}, "its first and last rows are others"),
                 "renewed": (refill, {"connection.user": USER, "query": "SELECT id FROM renewed", "topic.prefix": "q-renewed", "incrementing.column.name": "id"},
                             "the table is new"),
                 "shortened": ("TRUNCATE {0}; INSERT INTO {0} (v) VALUES ('a')", {}, "its next id is 2"),
                 "rebuilt": ("ALTER TABLE {0} ADD w int FIRST, FORCE; DELETE FROM {0} WHERE id = 3; INSERT INTO {0} (v) VALUES ('d')", {"connection.user": USER}, None)}
        for name, (_, config, _) in cases.items():
            self.database.sql(f"CREATE TABLE {name} (id int AUTO_INCREMENT PRIMARY KEY, v text); INSERT INTO {name} (v) VALUES ('a'), ('b'), ('c')")
            self.poll(name, "incrementing", **config)
        for name in cases:
            self.lab.wait("the offset", lambda name=name: offsets(self.lab.worker, name))
            self.lab.worker.put(f"/connectors/{name}/stop")
        for name, (change, _, words) in reversed(cases.items()):
            wait_for_states(self.lab.worker, name, "STOPPED")
            self.database.sql(change.format(name))
            self.lab.worker.put(f"/connectors/{name}/resume")
            if words:
                self.assertIn(f"the offset is 3, but {words}", self.lab.wait_for_failure(name))
            else:
                self.assertEqual(self.ids(name, 4), [1, 2, 3, 4])

    def test_a_table_of_another_database_is_read_only_if_it_is_named(self):
        self.database.sql("CREATE DATABASE far; CREATE TABLE far.twin AS SELECT 1 AS id; CREATE TABLE far.lone AS SELECT 2 AS id; CREATE TABLE twin AS SELECT 3 AS id")
        self.poll("twin", "bulk", **{"table.whitelist": "twin,far.lone", "connection.user": USER, "poll.interval.ms": 600_000})
        self.assertEqual([self.ids("twin", 1), self.ids("lone", 1)], [[3], [2]])

    def test_a_shifted_offset_of_confluents_is_refused(self):
        self.database.sql("CREATE TABLE moved (id int, at timestamp NOT NULL); INSERT INTO moved VALUES (1, '2020-01-01 02:00:00'), (2, '2020-01-01 03:00:00')")
        self.poll("moved", "timestamp", **{"db.timezone": "UTC", "table.whitelist": "none"})
        self.lab.worker.put("/connectors/moved/stop")
        change = {"offsets": [{"partition": {"protocol": "1", "table": "shop.moved"}, "offset": {"timestamp": 1577844000000}}]}
        self.assertEqual(self.lab.worker.request("PATCH", "/connectors/moved/offsets", change).status, 200)
        self.poll("moved", "timestamp", **{"db.timezone": "UTC"})
        self.lab.worker.put("/connectors/moved/resume")
        self.assertIn("subtract 7200000", self.lab.wait_for_failure("moved"))

    def test_a_result_is_not_held_in_memory(self):
        self.database.sql("CREATE TABLE fifty (n int); INSERT INTO fifty VALUES " + ",".join(f"({n})" for n in range(50)))
        self.poll("huge", "bulk", **{"query": "SELECT a.n * 50 + b.n AS id, repeat('x', 100000) AS body FROM fifty a, fifty b", "topic.prefix": "q-huge",
                                     "poll.interval.ms": 600_000, "transforms": "id", "transforms.id.include": "id",
                                     "transforms.id.type": "org.apache.kafka.connect.transforms.ReplaceField$Value"})
        self.assertEqual(sorted(self.ids("huge", 2500)), list(range(2500)))
        with open(f"/proc/{self.lab.worker.process.pid}/status", encoding="ascii") as status:
            self.assertLess(next(int(line.split()[1]) for line in status if line.startswith("VmHWM")), 200_000)


if __name__ == "__main__":
    unittest.main()
