"""The JDBC sink against a private MariaDB or MySQL."""

import base64
import json
import os
import shutil
import struct
import unittest

from tests.connect.support.mysql_jdbc import JdbcTest
from tests.harness.connect.connector_fixture import with_schema
from tests.harness.databases.mysql import MySql
from tests.harness.databases.postgres import PASSWORD, PROGRAMS, USER, Postgres
from tests.harness.paths import BINARY
from tests.harness.security.certificates import RSA, Authority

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


class Sink(JdbcTest):
    binary = BINARY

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
        self.lab.create("origin", self.database.source("origin", "shop.origin") | {"bigint.unsigned.handling.mode": "precise", "skipped.operations": "none",
                                                                                   "highwater.snapshot.altered.tables": "none"})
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
        self.feed("picky", records + [keyed(200 + number, body="x" * 50_000) for number in range(6)], **{"highwater.missing.row.timeout.ms": 0})
        self.wait_for_rows("SELECT count(*), min(id), max(mail) FROM picky", [(len(bad) + 7, 0, "taken")])
        self.assertEqual(sorted(self.refused("picky", len(bad))), list(range(1, len(bad) + 1)))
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
        self.assertEqual(self.refused("toasted", 1), [2])
        self.wait_for_rows("SELECT * FROM toasted", [(1, 1, "b")])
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
        # Newer servers have TLS by default, and would refuse a client's certificate from another authority.
        replica = self.enterContext(MySql(options=server.options))
        replica.sql(f"REVOKE ALL ON *.* FROM {USER}; GRANT ALL ON shop.* TO {USER}; SET GLOBAL read_only = 1")
        tls = f"/shop?clientCertificateKeyStoreUrl=file:{authority.issue('/CN=client')}"
        self.feed("second", [keyed(1, n=1)], **{"connection.url": f"jdbc:mysql://127.0.0.1:{replica.port},127.0.0.1:{server.port}{tls}", "auto.create": "true"})
        self.lab.wait("the row", lambda: server.rows("SELECT n FROM second") == [{"n": 1}])
        tls = f"jdbc:mysql://127.0.0.1:{server.port}{tls}&sslMode=VERIFY_IDENTITY&trustCertificateKeyStoreUrl=file://"
        self.feed("trusted", [keyed(1, n=1)], **{"connection.url": tls + authority.certificate, "auto.create": "true"})
        self.lab.wait("the row", lambda: server.rows("SELECT n FROM trusted") == [{"n": 1}])
        self.feed("untrusted", [keyed(1, n=1)], **{"connection.url": tls + stranger.certificate})
        self.assertIn("certificate", self.lab.wait_for_failure("untrusted"))


if __name__ == "__main__":
    unittest.main()
