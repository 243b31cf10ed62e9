"""The Iceberg sink's keys, login and errors, against a catalog and a bucket that inject errors. tests/connect/interop has the real ones."""

import base64
import functools
import json
import re
import ssl
import time
import unittest
import urllib.parse

from tests.connect.support.iceberg_catalog import Table, sink
from tests.harness.connect.connect_api import offsets, path_of, produce, wait_for_states
from tests.harness.connect.connector_fixture import ACCEPTS_GAPS, PLAIN, Lab, with_schema, worker_settings
from tests.harness.connect.connector_mocks import Bucket, Mock, numbered, s3_error
from tests.harness.paths import BINARY, DOCS
from tests.harness.security.certificates import Authority
from tests.harness.services import Platform
from tests.harness.wire.kafka_wire import Connection, delete_records

KEYS = {"iceberg.catalog.s3.access-key-id": "own", "iceberg.catalog.s3.secret-access-key": "hunter2"}
COMMIT = r"POST .*/tables/t$"


class Iceberg(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.platform = platform = cls.enterClassContext(Platform(BINARY, {"group.initial.rebalance.delay.ms": "0"}))
        cls.lab = Lab(platform.bootstrap, platform.start("connect", worker_settings("iceberg") | {"highwater.file.allowed.paths": platform.folder}))

    def tearDown(self):
        self.lab.delete_all()
        self.assertNotIn("hunter2", self.lab.worker.output)

    def mock(self, respond, *faults):
        return self.enterContext(Mock(respond, faults))

    def feed(self, name, config):
        self.lab.produce(name, numbered(3))
        self.lab.create_sink(name, config)

    def wait_for_rows(self, table, count):
        self.lab.wait(f"{count} rows", lambda: table.rows >= count)
        self.assertEqual(table.rows, count)

    def test_unsupported_keys_and_bad_values_are_refused_by_name(self):
        page = (DOCS / "connect/iceberg.md").read_text(encoding="utf-8")
        self.assertEqual(self.lab.errors(json.loads(re.search(r'(?s)(\{"name".*?)\nEOF', page)[1])["config"]), {})
        config = sink(self.mock((200, "")).url) | {"topics": "t"}
        for key, value in {"iceberg.catalog.type": "hive", "iceberg.catalog.catalog-impl": "org.apache.iceberg.aws.glue.GlueCatalog",
                           "iceberg.catalog.uri": "thrift://localhost", "iceberg.catalog.rest.secret-access-key": "hunter2", "iceberg.tables": "t",
                           "iceberg.catalog.io-impl": "org.apache.iceberg.aliyun.oss.OSSFileIO", "highwater.iceberg.number.type": "date",
                           "iceberg.tables.default-partition-by": "week(time)", "iceberg.table.a.b.t.route-regex": "a", "iceberg.table.a.b.t.branch": "b",
                           "iceberg.tables.write-props.write.format.default": "orc", "iceberg.tables.auto-create-props.format-version": "1"}.items():
            self.assertEqual(list(self.lab.errors(config | {key: value})), [key])

    def test_a_token_is_renewed_and_an_outage_is_waited_for_over_tls(self):
        table, authority = Table(f"file:{self.platform.folder}"), Authority(f"{self.platform.folder}/authority")
        catalog = self.mock(table, ("oauth", (503, "hunter2")), ("GET .*tables", (429, "")), (COMMIT, (401, "")), (COMMIT, (502, "")), (COMMIT, (409, "")))
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(authority.issue("/CN=localhost"))
        catalog.socket = context.wrap_socket(catalog.socket, server_side=True)
        config = sink(catalog.url.replace("http", "https")) | {"iceberg.catalog.credential": "client:hunter2", "iceberg.catalog.header.Realm": "the-realm",
                                                               "iceberg.catalog.warehouse": "a&b", "iceberg.catalog.scope": "ROLE:ALL"}
        self.feed("login", config | {"highwater.iceberg.ssl.truststore.location": authority.certificate})
        self.wait_for_rows(table, 3)
        self.assertEqual([request.headers["Authorization"] for request in catalog.seen(COMMIT)], ["Bearer hunter2-1"] + ["Bearer hunter2-2"] * 3)
        self.assertEqual(dict(urllib.parse.parse_qsl(catalog.seen("oauth")[0].body.decode())),
                         {"grant_type": "client_credentials", "client_id": "client", "client_secret": "hunter2", "scope": "ROLE:ALL"})
        self.assertEqual(catalog.seen("config")[0].query, {"warehouse": "a&b"})
        self.assertEqual({request.headers["Realm"] for request in catalog.requests}, {"the-realm"})
        self.feed("untrusted", config)
        self.assertIn("certificate", self.lab.wait_for_failure("untrusted"))

    def test_a_token_is_exchanged_before_it_expires_even_without_records(self):
        table = Table(f"file:{self.platform.folder}")
        table.token_seconds, catalog = 1, self.mock(table)
        token = "e30." + base64.urlsafe_b64encode(json.dumps({"exp": int(time.time()) + 1}).encode()).decode().rstrip("=") + ".hunter2"
        self.feed("exchange", sink(catalog.url) | {"iceberg.catalog.token": token, "iceberg.catalog.oauth2-server-uri": "v1/oauth/tokens"})
        self.lab.wait("two exchanges", lambda: table.tokens >= 2)
        for request, subject in zip(catalog.seen("oauth"), (token, "hunter2-1")):
            self.assertEqual(request.headers["Authorization"], f"Bearer {subject}")
            self.assertEqual(dict(urllib.parse.parse_qsl(request.body.decode())),
                             {"grant_type": "urn:ietf:params:oauth:grant-type:token-exchange", "subject_token": subject, "scope": "catalog",
                              "subject_token_type": "urn:ietf:params:oauth:token-type:access_token"})
        self.lab.produce("exchange", numbered(3))
        self.wait_for_rows(table, 6)
        self.assertRegex(catalog.seen(COMMIT)[-1].headers["Authorization"], "^Bearer hunter2-")

    def test_vended_credentials_replace_the_own_ones_and_are_renewed(self):
        bucket, vended = self.mock(Bucket(), ("PUT", s3_error(400, "ExpiredToken")), ("PUT", s3_error(503, "SlowDown"))), []

        def access():
            vended.append(f"vended{len(vended)}")
            keys = {"s3.access-key-id": vended[-1], "s3.secret-access-key": "hunter2", "s3.session-token-expires-at-ms": str(int(time.time() + 3600) * 1000)}
            return {"config": {"s3.endpoint": bucket.url, "token": "hunter2-table"},
                    "storage-credentials": [{"prefix": "s3://bucket/t", "config": keys}, {"prefix": "s3://", "config": keys | {"s3.access-key-id": "wide"}}]}

        table = Table("s3://bucket/t", access)
        catalog = self.mock(table)
        self.feed("vended", sink(catalog.url) | KEYS | {"iceberg.catalog.token": "hunter2"})
        self.wait_for_rows(table, 3)
        signers = [re.search("Credential=(.*?)/", request.headers["Authorization"])[1] for request in bucket.requests]
        self.assertLessEqual(set(signers), set(vended))
        self.assertNotEqual(signers[0], signers[1])
        self.assertEqual(len([name for name in bucket.respond.files if name.startswith("t/data/")]), 1)
        self.assertEqual([catalog.seen(pattern)[0].headers["Authorization"] for pattern in ("GET", COMMIT)], ["Bearer hunter2", "Bearer hunter2-table"])

    def test_tokens_and_credentials_are_renewed_before_they_expire(self):
        bucket = self.mock(Bucket(), ("PUT", lambda request: time.sleep(1.1) or bucket.respond(request)))
        table = Table("s3://bucket/t", lambda: {"config": {"s3.endpoint": bucket.url, "s3.access-key-id": f"with-token-{table.tokens}",
                                                           "s3.secret-access-key": "hunter2", "s3.session-token-expires-at-ms": "1"}})
        table.token_seconds = 1
        self.feed("expiry", sink(self.mock(table).url) | {"iceberg.catalog.credential": "hunter2"})
        self.wait_for_rows(table, 3)
        self.assertEqual(len({re.search("Credential=(.*?)/", request.headers["Authorization"])[1] for request in bucket.requests[:2]}), 2)

    def test_a_task_commits_before_it_stops_and_reads_again_after_a_rollback(self):
        table = Table(f"file://{self.platform.folder}")
        config = sink(self.mock(table).url)
        self.feed("rollback", config | {"iceberg.control.commit.interval-ms": 300_000})
        self.lab.wait("the records", lambda: any(re.search("records_written.*rollback", name) and count for name, count in self.lab.worker.metrics().items()))
        self.assertEqual(table.rows, 0)
        self.lab.worker.put(path_of("rollback", "stop"))
        wait_for_states(self.lab.worker, "rollback", "STOPPED")
        self.lab.wait("the offsets", lambda: offsets(self.lab.worker, "rollback") == [{"kafka_offset": 3}])
        first = table.metadata["snapshots"][0]
        self.feed("rollback", config)
        self.lab.worker.put(path_of("rollback", "resume"))
        self.lab.wait("the offsets", lambda: offsets(self.lab.worker, "rollback") == [{"kafka_offset": 6}])
        table.set_head(first)
        self.lab.worker.post(path_of("rollback", "tasks/0/restart"))
        self.wait_for_rows(table, 6)

    def test_a_failure_names_its_cause(self):
        local, bucket = f"file://{self.platform.folder}", self.mock(Bucket())
        cases = {"outside": ("file:///etc", {}, [], "highwater.file.allowed.paths"),
                 "unmounted": (f"{local}/missing", {}, [], "the same file system"),
                 "scheme": ("oss://bucket/t", {}, [], "only s3://"),
                 "restricted": ("s3://bucket/t", {"highwater.restricted": "true", "iceberg.catalog.s3.endpoint": bucket.url}, [], "cannot use the worker's credentials"),
                 "missing": (local, {"iceberg.tables": "a.other"}, [], "auto-create-enabled"),
                 "unrouted": (local, {"iceberg.tables.route-field": "n", "iceberg.table.a.b.t.route-regex": "0"}, [], "offset 1"),
                 "warehouse": (local, {}, [("GET .*tables", (404, {"error": {"message": "gone", "type": "NoSuchWarehouseException"}}))], "404 Not Found: gone"),
                 "unsigned": (local, {"highwater.restricted": "true", "iceberg.catalog.rest.auth.type": "sigv4"}, [], "cannot use the worker's credentials"),
                 "columns": (local, {"iceberg.tables.default-id-columns": "id"}, [], "lacks the id column id"),
                 "denied": (local, {}, [(COMMIT, (403, {"error": {"message": "no right", "stack": ["hunter2"]}}))], "403 Forbidden: no right"),
                 "invalid": (local, {}, [(COMMIT, (400, {"error": {"message": "never"}}))] * 2, "400 Bad Request: never")}
        self.lab.produce("failures", numbered(3))
        for name, (location, settings, faults, _) in cases.items():
            self.lab.create(name, sink(self.mock(Table(location), *faults).url) | {"topics": "failures"} | settings)
        for name, (*_, words) in cases.items():
            self.assertIn(words, self.lab.wait_for_failure(name))
        self.assertEqual(bucket.requests, [])

    def test_a_delete_without_the_old_value_of_the_id_column_fails_the_task(self):
        source = {"connector": "postgresql"}
        self.lab.produce("partial", [(json.dumps({"id": 1}), {"op": "d", "source": source, "before": {"id": 1, "n": n}}) for n in (7, 0)])
        self.lab.create_sink("partial", sink(self.mock(Table(f"file://{self.platform.folder}")).url) | {
            "iceberg.tables.upsert-mode-enabled": "true", "iceberg.tables.default-id-columns": "n", "key.converter": PLAIN["value.converter"],
            "key.converter.schemas.enable": "false"})
        self.assertRegex(self.lab.wait_for_failure("partial"), "offset 1.*REPLICA IDENTITY FULL")

    def test_a_captured_text_that_its_column_would_change_fails_with_the_statements(self):
        rows = [with_schema({"n": text}) for text in ("1234", "01234")]
        self.lab.produce("retyped", [("k", row | {"schema": row["schema"] | {"name": "t.Value"}}) for row in rows])
        self.lab.create_sink("retyped", sink(self.mock(Table(f"file://{self.platform.folder}")).url) | {
            "iceberg.tables.upsert-mode-enabled": "true", "iceberg.tables.default-id-columns": "n", "value.converter.schemas.enable": "true"})
        self.assertRegex(self.lab.wait_for_failure("retyped"), "offset 1.*ADD COLUMN n_new string")

    def test_a_topic_with_other_records_at_the_stored_offsets_fails_the_task(self):
        table = Table(f"file://{self.platform.folder}")
        catalog = self.mock(table)
        self.feed("restored", sink(catalog.url))
        self.wait_for_rows(table, 3)
        self.lab.remove("restored")
        table.metadata["properties"] = {key: re.sub(r",\d+\]", ",1]", value) for key, value in table.metadata["properties"].items()}
        self.lab.create_sink("restored", sink(catalog.url) | {"consumer.override.group.id": "from-the-start"})
        self.assertIn("a different record for offset 2", self.lab.wait_for_failure("restored"))

    def test_skipped_records_that_cannot_be_compared_give_a_warning(self):
        table = Table(f"file://{self.platform.folder}")
        self.feed("compared", sink(self.mock(table).url))
        self.wait_for_rows(table, 3)
        self.lab.remove("compared")
        self.lab.produce("compared", [("k", None), ("k", {"n": 4})])
        summary, properties = table.metadata["snapshots"][0]["summary"], table.metadata["properties"]
        summary["highwater.offsets.compared"] = summary["highwater.offsets.compared"].replace('"0":3', '"0":4')
        properties.clear()
        self.lab.create_sink("compared", sink(self.mock(table).url) | {"consumer.override.group.id": "compared-again"})
        self.wait_for_rows(table, 4)
        self.assertIn("the last record that was written to the table a.b.t, at offset 3", self.lab.worker.output)

    def test_a_route_with_blanks_names_no_table(self):
        table = Table(f"file://{self.platform.folder}")
        self.lab.produce("blanks", [("k", {"n": n, "to": to}) for n, to in enumerate(("a.b.t", "a.b.t ", "a. .b.t", " . ", "a.b.t"))])
        self.lab.create_sink("blanks", sink(self.mock(table).url) | {
            "iceberg.tables": "", "iceberg.tables.dynamic-enabled": "true", "iceberg.tables.route-field": "to", "errors.tolerance": "all",
            "highwater.iceberg.unknown.fields": "ignore", "errors.deadletterqueue.topic.name": "blanks-refused"})
        self.wait_for_rows(table, 2)
        self.assertEqual(len(self.lab.refused_keys("blanks", 3)), 3)

    def test_the_catalog_cannot_replace_the_token_endpoint(self):
        table, issuer = Table(f"file://{self.platform.folder}"), self.mock((200, {"access_token": "t"}))
        catalog = self.mock(table, (COMMIT, (401, "")))
        catalog.faults.append(("config", (200, {"overrides": {"prefix": "my/lake", "oauth2-server-uri": f"{catalog.url}/v1/oauth/tokens"}})))
        self.feed("issuer", sink(catalog.url) | {"iceberg.catalog.credential": "client:hunter2", "iceberg.catalog.oauth2-server-uri": issuer.url})
        self.wait_for_rows(table, 3)
        self.assertEqual((len(issuer.requests), table.tokens), (2, 0))

    def wait_for_offset(self, name, offset):
        self.lab.wait(f"the offset {offset}", lambda: offsets(self.lab.worker, name) == [{"kafka_offset": offset}])

    def restore(self, name, table, backup, change=lambda: None):
        """While the connector is stopped, in which state it also makes the change."""
        self.lab.worker.put(path_of(name, "stop"))
        wait_for_states(self.lab.worker, name, "STOPPED")
        table.metadata, table.rows = dict(backup), 0
        change()
        self.lab.worker.put(path_of(name, "resume"))

    def test_records_that_a_restored_catalog_lacks_are_appended_again(self):
        table = Table(f"file://{self.platform.folder}")
        self.lab.produce("backup", [("k", {"n": 0, "to": "a.b.t"})])
        self.lab.create_sink("backup", sink(self.mock(table).url) | {
            "iceberg.tables": "", "iceberg.tables.dynamic-enabled": "true", "iceberg.tables.route-field": "to", "highwater.iceberg.unknown.fields": "ignore"})
        self.wait_for_offset("backup", 1)
        backup = dict(table.metadata)
        self.lab.produce("backup", [("k", {"n": 1, "to": "a.b.t"})])
        self.wait_for_offset("backup", 2)
        self.restore("backup", table, backup)
        self.wait_for_rows(table, 2)
        self.wait_for_offset("backup", 2)
        table.metadata = dict(backup)
        self.lab.produce("backup", [("k", {"n": 2, "to": "a.b.t"})])
        self.wait_for_rows(table, 3)

    def test_a_restored_table_without_offsets_fails_the_task_until_the_user_chooses_them(self):
        table, path = Table(f"file://{self.platform.folder}"), path_of("chosen", "offsets")
        empty = dict(table.metadata)
        self.feed("chosen", sink(self.mock(table).url))
        self.wait_for_offset("chosen", 3)
        for change, end, rows in ((lambda: self.lab.worker.delete(path), 6, 6), (lambda: self.lab.worker.request("PATCH", path, self.lab.worker.get(path).json()), 9, 3)):
            self.restore("chosen", table, empty)
            self.assertIn("restored from a backup", self.lab.wait_for_failure("chosen"))
            self.restore("chosen", table, empty, change)
            self.lab.produce("chosen", numbered(3))
            self.wait_for_offset("chosen", end)
            self.assertEqual(table.rows, rows)

    def test_a_damaged_mark_fails_the_task(self):
        table = Table(f"file://{self.platform.folder}")
        self.feed("damaged", sink(self.mock(table).url))
        self.wait_for_offset("damaged", 3)

        def damage():
            last = [record for record in self.lab.consume("iceberg-offset") if "highwater.group:connect-damaged" in record["key"]][-1]
            position = json.loads(last["payload"])
            produce(self.lab.bootstrap, "iceberg-offset", [f"{last['key']}|{json.dumps(position | {'mark': position['mark'][1:]})}"], "-K|", f"-p{last['partition']}")

        self.restore("damaged", table, table.metadata, damage)
        self.assertIn("Cannot read the commit metadata", self.lab.wait_for_failure("damaged"))

    def change_stopped_copy(self, name, change, is_dropped=False):
        """The sink has upserted the offsets 0 to 2, and gets 3 to 5 while it is stopped."""
        table = Table(f"file://{self.platform.folder}")
        empty = table.metadata | {"table-uuid": "new"}
        self.feed(name, sink(self.mock(table).url) | ACCEPTS_GAPS | {"iceberg.tables.upsert-mode-enabled": "true", "iceberg.tables.default-id-columns": "n"})
        self.wait_for_offset(name, 3)

        def produce_and_change():
            self.lab.produce(name, numbered(6)[3:])
            change()

        self.restore(name, table, empty if is_dropped else table.metadata, produce_and_change)
        self.wait_for_offset(name, 6)

    def patch(self, name, offset, partition=0):
        body = {"offsets": [{"partition": {"kafka_topic": name, "kafka_partition": partition}, "offset": {"kafka_offset": offset}}]}
        self.assertEqual(self.lab.worker.request("PATCH", path_of(name, "offsets"), body).status, 200)

    def test_upserts_that_are_skipped_or_removed_leave_a_gap(self):
        def remove():
            with Connection(int(self.lab.bootstrap.rpartition(":")[2])) as connection:
                self.assertEqual(delete_records(connection, "removed", 0, 4), (0, 4))
            self.patch("removed", 0)

        def move():
            self.platform.tool("consumer-groups", "--group", "connect-moved", "--reset-offsets", "--all-topics", "--to-offset", "4", "--execute")

        for name, change in {"skipped": lambda: self.patch("skipped", 4), "removed": remove, "moved": move}.items():
            with self.subTest(name):
                self.change_stopped_copy(name, change)
                self.lab.wait_for_trouble(name, "has not read all changes")

    def test_a_recreated_table_of_upserts_has_a_gap_unless_the_topic_is_read_again(self):
        self.change_stopped_copy("rebuilt", lambda: self.patch("rebuilt", 0), is_dropped=True)
        self.assertNotRegex(self.lab.worker.output, r"\[rebuilt.*has a gap")
        self.change_stopped_copy("renewed", lambda: self.patch("renewed", 3), is_dropped=True)
        self.lab.wait_for_trouble("renewed", "was dropped or replaced")

    def test_upserts_that_a_restored_catalog_lacks_leave_a_gap_if_the_offsets_are_set_beyond_them(self) -> None:
        for name, partition, offset, has_gap in (("same", 0, 4, True), ("other", 1, 1, True), ("again", 0, 3, False)):
            with self.subTest(name):
                table = Table(f"file://{self.platform.folder}")
                self.platform.tool("topic", "create", name, "--partitions", "2")
                self.feed(name, sink(self.mock(table).url) | ACCEPTS_GAPS | {"iceberg.tables.upsert-mode-enabled": "true", "iceberg.tables.default-id-columns": "n"})
                self.wait_for_offset(name, 3)
                backup = dict(table.metadata)
                produce(self.lab.bootstrap, name, ['k|{"n": 7}'], "-K|", f"-p{partition}")
                self.wait_for_total(name, 4)
                self.restore(name, table, backup, functools.partial(self.patch, name, offset, partition))
                self.lab.produce(name, numbered(1))
                self.wait_for_total(name, 5)
                self.assertEqual(bool(re.search(rf"\[{name}.*has a gap.*was dropped or replaced", self.lab.worker.output)), has_gap)

    def wait_for_total(self, name: str, total: int) -> None:
        self.lab.wait(f"{total} committed records", lambda: sum(offset["kafka_offset"] for offset in offsets(self.lab.worker, name)) == total)

    def test_a_rollback_that_the_next_commit_and_expiry_follow_fails_the_task(self):
        table = Table(f"file://{self.platform.folder}")
        self.feed("hidden", sink(self.mock(table).url))
        self.wait_for_offset("hidden", 3)
        first = table.metadata["snapshots"][0]
        self.lab.produce("hidden", numbered(3))
        self.wait_for_offset("hidden", 6)
        number = table.metadata["last-sequence-number"] + 1
        other = first | {"snapshot-id": 1, "parent-snapshot-id": first["snapshot-id"], "sequence-number": number, "summary": {"total-records": "3"}}
        self.restore("hidden", table, table.metadata, lambda: table.set_head(other, {"last-sequence-number": number}))
        self.assertIn("was rolled back or replaced", self.lab.wait_for_failure("hidden"))

    def test_records_without_rows_are_not_read_again(self):
        table = Table(f"file://{self.platform.folder}")
        self.lab.produce("gaps", [("k", {"n": 0})] + [("k", None)] * 3 + [("bad", {"n": "text"})])
        self.lab.create_sink("gaps", sink(self.mock(table).url))
        self.wait_for_offset("gaps", 5)
        self.restore("gaps", table, table.metadata)
        self.lab.produce("gaps", [("k", {"n": 1})])
        self.wait_for_offset("gaps", 6)
        self.assertEqual((table.rows, self.lab.refused_keys("gaps", 1)), (2, ["bad"]))
        self.assertNotRegex(self.lab.worker.output, "offsets .* of topic gaps")


if __name__ == "__main__":
    unittest.main()
