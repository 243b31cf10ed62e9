"""The table sink and the JDBC source against a private PostgreSQL, also behind PgBouncer."""

import json
import subprocess
import unittest

from tests.connect.support.postgres_capture import Copy
from tests.harness.cases.node_case import run
from tests.harness.connect.connect_api import offsets, wait_for_states
from tests.harness.connect.connector_fixture import Lab, with_schema, worker_settings
from tests.harness.databases.pgbouncer import PGBOUNCER, PgBouncer
from tests.harness.databases.postgres import CLIENT, PASSWORD, PROGRAMS, USER, Postgres
from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE

PLACEHOLDER = "__debezium_unavailable_value"
SESSION_STATE = """SELECT name FROM pg_prepared_statements UNION ALL SELECT locktype FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid()
                   UNION ALL SELECT name FROM pg_settings WHERE source = 'session' AND name NOT IN ('application_name', 'client_encoding')"""


def keyed(key, **fields):
    return with_schema({"id": key}), with_schema(fields) if fields else None


@unittest.skipUnless(PROGRAMS and PGBOUNCER, "needs Debian's postgresql and pgbouncer")
class Jdbc(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.database = cls.enterClassContext(Postgres())
        cls.pooler = cls.enterClassContext(PgBouncer(cls.database))
        cls.platform = platform = cls.enterClassContext(Platform(BINARY))
        cls.lab = Lab(platform.bootstrap, platform.start("connect", worker_settings("jdbc")))
        # The source's user has no privilege but SELECT.
        cls.database.run(f"CREATE USER reader PASSWORD '{PASSWORD}'; ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO reader")

    def tearDown(self):
        self.lab.delete_all()
        self.assertNotIn(PASSWORD, self.lab.worker.output)

    # -- The sink --

    def wait_for_rows(self, query, rows):
        self.lab.wait(f"{query} = {rows}", lambda: self.database.rows(query) == rows)

    def feed(self, name, records, **config):
        self.lab.produce(name, records)
        self.lab.create_sink(name, self.database.sink() | {"pk.mode": "record_key"} | config)

    def test_sinks_that_share_a_pool_write_to_their_own_tables_and_leave_nothing_in_it(self):
        self.database.run("CREATE SCHEMA shop; CREATE TABLE shop.orders (id int PRIMARY KEY, v text); CREATE TABLE refunds (LIKE shop.orders INCLUDING ALL)")
        self.feed("orders", [keyed(1, v="order")], **{"connection.url": self.pooler.url() + "?currentSchema=shop&prepareThreshold=0"})
        self.wait_for_rows("SELECT id FROM shop.orders", [{"id": 1}])
        with self.database.transaction("SELECT", port=self.pooler.port):
            self.feed("refunds", [keyed(2, v="refund")], **{"connection.url": self.pooler.url()})
            self.wait_for_rows("SELECT id FROM refunds", [{"id": 2}])
            self.lab.produce("orders", [keyed(3, v="order")])
            self.wait_for_rows("SELECT id FROM shop.orders ORDER BY id", [{"id": 1}, {"id": 3}])
        self.assertEqual(self.database.run(f"{SESSION_STATE}; {SESSION_STATE}", port=self.pooler.port), "")

    def test_a_running_sink_inserts_no_row_of_a_restored_topic_again(self):
        self.database.run("CREATE TABLE restored (id int, v text)")
        self.lab.produce("restored", [keyed(1, v="saved")])
        backup = f"{self.platform.folder}/backup"
        self.assertEqual(run("backup", "-c", self.platform.node.config, "--copy", backup).returncode, 0)
        self.feed("restored", [keyed(2, v="lost")], **{"insert.mode": "insert", "delete.enabled": "false"})
        self.wait_for_rows("SELECT id FROM restored ORDER BY id", [{"id": 1}, {"id": 2}])
        self.platform.tool("topics", "--delete", "--topic", "restored")
        self.platform.tool("topic", "restore", "restored", "--backup", backup)
        self.lab.produce("restored", [keyed(3, v="new")])
        self.wait_for_rows("SELECT id FROM restored ORDER BY id", [{"id": 1}, {"id": 2}, {"id": 3}])

    def test_the_sink_follows_the_types_of_altered_columns(self):
        self.database.run("CREATE TABLE widened (id int PRIMARY KEY, f real, n int, flag text)")
        self.feed("widened", [keyed(1, f=0.5, n=1, flag=True)])
        self.wait_for_rows("SELECT flag FROM widened", [{"flag": "true"}])
        self.database.run("ALTER TABLE widened ALTER f TYPE float8, ALTER n TYPE bigint, ALTER flag TYPE bit USING NULL")
        self.lab.produce("widened", [keyed(1, f=1234567.891, n=3_000_000_000, flag=True)])
        self.wait_for_rows("SELECT f, n, flag FROM widened", [{"f": 1234567.891, "n": 3_000_000_000, "flag": "1"}])
        # Here the text for the old type is no error.
        self.database.run("ALTER TABLE widened ALTER flag TYPE text USING NULL")
        self.lab.produce("widened", [keyed(1, f=0.5, n=1, flag=True)])
        self.wait_for_rows("SELECT flag FROM widened", [{"flag": "true"}])

    def test_an_unchanged_large_value_is_kept_and_without_its_row_is_a_bad_record(self):
        self.database.run("CREATE TABLE toasted (id int PRIMARY KEY, n int, body jsonb NOT NULL)")
        self.feed("toasted", [keyed(1, n=1, body="[1]"), keyed(1, n=2, body=PLACEHOLDER), keyed(2, n=2, body=PLACEHOLDER), keyed(2),
                              keyed(3, n=3, body=PLACEHOLDER)], **{"highwater.missing.row.timeout.ms": 0})
        self.assertEqual([json.loads(key)["payload"] for key in self.lab.refused_keys("toasted", 1)], [{"id": 3}])
        self.wait_for_rows("SELECT * FROM toasted", [{"id": 1, "n": 2, "body": [1]}])

    def test_offsets_stay_before_an_update_that_waits_for_its_delete(self):
        self.database.run("CREATE TABLE held (id int PRIMARY KEY, body text)")
        self.feed("held", [keyed(1, body="a"), keyed(2, body=PLACEHOLDER), keyed(3, body="c")])
        self.lab.wait("the first offset", lambda: offsets(self.lab.worker, "held") == [{"kafka_offset": 1}])
        self.lab.produce("held", [keyed(2)])
        self.lab.wait("the last offset", lambda: offsets(self.lab.worker, "held") == [{"kafka_offset": 4}])

    def test_a_truncate_is_applied_unless_it_is_disabled(self):
        self.database.run("CREATE TABLE emptied (id int PRIMARY KEY, bits bit(4), secret text); INSERT INTO emptied VALUES (1, '0010', 's')")
        self.lab.create("emptied", self.database.source("emptied", "public.emptied") | {"skipped.operations": "none"})
        self.lab.wait_for_records("emptied.public.emptied", 1)
        self.database.run("TRUNCATE emptied; INSERT INTO emptied VALUES (2, '0001', 's'), (3, NULL, NULL); DELETE FROM emptied WHERE id = 3")
        self.lab.wait_for_records("emptied.public.emptied", 6)
        rows = [{"id": 1, "bits": "0010"}, {"id": 2, "bits": "0001"}]
        for name, config, expected in (("kept", {"truncate.enabled": "false"}, rows), ("cut", {"primary.key.mode": "record_value"}, rows[1:])):
            self.lab.create(name, self.database.change_event_sink(name) | {"topics": "emptied.public.emptied", "primary.key.fields": "id",
                                                                           "field.exclude.list": "emptied.public.emptied:secret"} | config)
            self.wait_for_rows(f"SELECT * FROM {name} ORDER BY id", expected)

    def test_keys_act_warn_or_are_refused(self):
        sink = self.database.sink() | {"topics": "t", "pk.mode": "record_key"}
        self.assertEqual(self.lab.errors(sink | {"replace.null.with.default": "false", "date.timezone": "UTC", "connection.ds.pool.size": 5,
                                                 "connection.url": sink["connection.url"] + "?prepareThreshold=0&connectTimeout=10&useSSL=false"}), {})
        for key in ("timestamp.fields.list", "connection.socketFactory", "jdbc.credentials.provider.class", "dialect.name"):
            self.assertEqual(list(self.lab.errors(sink | {key: "other"})), [key])
        self.database.run("CREATE TABLE quiet (id int PRIMARY KEY, n int)")
        self.feed("quiet", [keyed(1, n="private")], **{"trim.sensitive.log": "true", "errors.tolerance": "none"})
        self.assertIn(": PostgreSQL refused the row (SQLSTATE 22P02).", self.lab.wait_for_failure("quiet"))
        self.feed("plain", [keyed(1, n=1)], **{"connection.sslmode": "require"})
        self.assertIn("does not support SSL", self.lab.wait_for_failure("plain"))

    # -- The source --

    def poll(self, name, mode, **config):
        self.lab.create(name, {"connector.class": "io.confluent.connect.jdbc.JdbcSourceConnector", "mode": mode, "topic.prefix": "q-",
                               "connection.url": f"jdbc:postgresql://127.0.0.1:{self.database.port}/postgres", "connection.user": "reader",
                               "connection.password": PASSWORD, "poll.interval.ms": 50, "errors.retry.delay.max.ms": 100} |
                        ({} if "query" in config else {"table.whitelist": name}) | config)

    def polled(self, name, count):
        return [json.loads(record["payload"])["payload"] for record in self.lab.wait_for_records(f"q-{name}", count)]

    def ids(self, name, count):
        return [row["id"] for row in self.polled(name, count)]

    def test_rows_have_confluents_schema_and_offset(self):
        self.database.run("""CREATE TABLE typed (id serial, at timestamp NOT NULL, price numeric(6, 2), whole numeric(4), day date, raw bytea, cash money,
                                                 uid uuid, flag bool, spot point);
                             INSERT INTO typed VALUES (DEFAULT, '1970-01-01 01:00:01.002003', 1.5, 7, '1970-01-03', '\\x01', -1234.5, NULL, true, '0,0')""")
        self.poll("typed", "timestamp+incrementing", **{"timestamp.column.name": "at", "numeric.mapping": "precision_only", "db.timezone": "Europe/Paris",
                                                        "connection.url": self.pooler.url(), "connection.user": USER})
        event = json.loads(self.lab.wait_for_records("q-typed", 1)[0]["payload"])
        self.assertEqual(event["payload"], {"id": 1, "at": 1002, "price": "AJY=", "whole": 7, "day": 2, "raw": "AQ==", "cash": -1234.5, "uid": None, "flag": True})
        self.assertEqual((event["schema"]["name"], [(field["type"], field["optional"]) for field in event["schema"]["fields"][:4]]),
                         ("typed", [("int32", False), ("int64", False), ("bytes", True), ("int16", True)]))
        stored = self.lab.wait("the offset", lambda: self.lab.worker.get("/connectors/typed/offsets").json()["offsets"])
        self.assertEqual(stored, [{"partition": {"protocol": "1", "table": "public.typed"},
                                   "offset": {"timestamp": 1002, "timestamp_nanos": 2003000, "incrementing": 1}}])
        self.assertIn("Leaving out the column spot", self.lab.worker.output)
        self.assertEqual(self.database.run(f"{SESSION_STATE}; {SESSION_STATE}", port=self.pooler.port), "")

    def test_a_row_that_commits_late_is_read(self):
        self.database.run("CREATE TABLE late (id serial, at timestamptz NOT NULL DEFAULT now()) PARTITION BY RANGE (id); CREATE TABLE part PARTITION OF late DEFAULT")
        for mode, first, then in (("incrementing", "INSERT INTO part DEFAULT VALUES", "SELECT"),
                                  ("incrementing", "SELECT nextval('late_id_seq')", "INSERT INTO late VALUES (currval('late_id_seq'))"),
                                  ("timestamp", "SELECT", "INSERT INTO late DEFAULT VALUES")):
            self.database.run("DELETE FROM late")
            name = f"late{self.database.run('SELECT last_value FROM late_id_seq')}"
            with self.database.transaction(first) as run:
                self.database.run("INSERT INTO late DEFAULT VALUES")
                self.poll(name, mode, **{"query": "SELECT * FROM late WHERE id > 0 -- all", "topic.prefix": f"q-{name}", "timestamp.column.name": "at"})
                self.lab.wait_for_trouble(name, "wait for the end of the transaction of process")
                run(then)
            self.assertEqual(sorted(self.ids(name, 2)), [row["id"] for row in self.database.rows("SELECT id FROM late ORDER BY id")])
            self.lab.delete_all()

    def stop(self, name):
        self.lab.worker.put(f"/connectors/{name}/stop")
        wait_for_states(self.lab.worker, name, "STOPPED")

    def test_the_rows_of_a_transaction_that_was_no_longer_awaited_are_read_also_after_a_restart(self):
        self.database.run("CREATE TABLE slow (id int, at timestamptz NOT NULL DEFAULT now())")
        with self.database.transaction("SELECT") as run:
            self.database.run("INSERT INTO slow VALUES (1)")
            self.poll("slow", "timestamp", **{"timestamp.column.name": "at", "highwater.open.transaction.wait.ms": 100})
            self.ids("slow", 1)
            self.stop("slow")
            run("INSERT INTO slow VALUES (2)")
        self.database.run("INSERT INTO slow VALUES (3)")
        self.lab.worker.put("/connectors/slow/resume")
        self.assertEqual(self.ids("slow", 3), [1, 2, 3])

    def test_a_standby_waits_for_the_writers_of_its_primary_and_older_files_fail_the_source(self):
        primary = self.enterContext(Postgres())
        primary.run("CREATE TABLE behind (id serial, v text); INSERT INTO behind (v) VALUES ('a')")
        primary.stop()
        standby, backup = Copy(primary), Copy(primary)
        primary.start()
        standby.follow(f"host=127.0.0.1 port={primary.port} user={USER} password={PASSWORD}")
        self.enterContext(standby)
        with primary.transaction("INSERT INTO behind (v) VALUES ('b')"):
            primary.run("INSERT INTO behind (v) VALUES ('c')")
            self.lab.wait("the replay", lambda: standby.rows("SELECT 1 FROM behind WHERE id = 3"))
            self.poll("behind", "incrementing", **{"connection.url": standby.sink()["connection.url"], "connection.user": USER})
            self.lab.wait_for_trouble("behind", "a transaction on the primary")
        self.assertEqual(self.ids("behind", 3), [1, 2, 3])
        self.poll("lagging", "timestamp", **{"connection.url": standby.sink()["connection.url"], "connection.user": USER, "timestamp.column.name": "at"})
        self.assertIn("timestamp.delay.interval.ms", self.lab.wait_for_failure("lagging"))
        self.stop("behind")
        backup.start()
        self.enterContext(backup).run("INSERT INTO behind (v) VALUES ('x'), ('y'), ('z')")
        self.poll("behind", "incrementing", **{"connection.url": backup.sink()["connection.url"], "connection.user": USER})
        self.lab.worker.put("/connectors/behind/resume")
        self.assertIn("the row with id 3 has changed", self.lab.wait_for_failure("behind"))

    def test_new_rows_below_the_offset_fail_the_source(self):
        self.database.run("CREATE TABLE chosen (id int NOT NULL, v text, at timestamptz NOT NULL DEFAULT now()); INSERT INTO chosen VALUES (1, 'a'), (5, 'b')")
        self.poll("chosen", "incrementing", **{"incrementing.column.name": "id"})
        self.ids("chosen", 2)
        self.database.run("BEGIN; TRUNCATE chosen; INSERT INTO chosen VALUES (1, 'x'), (2, 'y'); COMMIT")
        self.assertIn("its first row was replaced", self.lab.wait_for_failure("chosen"))
        self.stop("chosen")
        change = {"offsets": [{"partition": {"protocol": "1", "table": "public.chosen"}, "offset": {"timestamp": 10**13}}]}
        self.assertEqual(self.lab.worker.request("PATCH", "/connectors/chosen/offsets", change).status, 200)
        self.poll("chosen", "timestamp", **{"timestamp.column.name": "at"})
        self.lab.worker.put("/connectors/chosen/resume")
        self.assertIn("ahead of the server's clock", self.lab.wait_for_failure("chosen"))

    def test_concurrent_writers_lose_no_row_in_any_mode(self):
        self.database.run("CREATE TABLE raced (id serial, at timestamptz(1) NOT NULL DEFAULT now())")
        modes = {"raced0": "incrementing", "raced1": "timestamp", "raced2": "timestamp+incrementing"}
        for name, mode in modes.items():
            self.poll(name, mode, **{"table.whitelist": "raced", "topic.prefix": f"q-{name}", "timestamp.column.name": "at", "batch.max.rows": 2})
        script = "\\set pause random(0, 40)\nBEGIN;\n\\sleep :pause ms\nINSERT INTO raced DEFAULT VALUES;\n\\sleep :pause ms\nCOMMIT;\n"
        subprocess.run([f"{PROGRAMS}/pgbench", "-n", "-c6", "-t40", "--random-seed=1", "-f-", "-h127.0.0.1", f"-p{self.database.port}", f"-U{USER}", "postgres"],
                       input=script, text=True, env=CLIENT, check=True, capture_output=True, timeout=PATIENCE)
        for name in modes:
            self.assertEqual(sorted(self.ids(f"{name}raced", 240)), list(range(1, 241)))

    def test_a_transaction_on_another_table_holds_back_no_ids(self):
        self.database.run("CREATE TABLE free (id serial); CREATE TABLE other (id serial); INSERT INTO free DEFAULT VALUES")
        with self.database.transaction("INSERT INTO other DEFAULT VALUES; SELECT * FROM free"):
            self.poll("free", "incrementing")
            self.assertEqual(self.ids("free", 1), [1])

    def test_rows_of_one_timestamp_survive_a_limit_and_a_failure_among_them(self):
        self.database.run("""CREATE TABLE tied (id int, at timestamp NOT NULL, n numeric);
                             INSERT INTO tied SELECT n, '2020-01-01'::date + n / 10, CASE n WHEN 25 THEN 'NaN'::numeric END FROM generate_series(0, 39) n""")
        config = {"timestamp.column.name": "at", "batch.max.rows": 3, "query.suffix": "LIMIT 14"}
        self.poll("tied", "timestamp", **config)
        self.assertIn("column n does not fit", self.lab.wait_for_failure("tied"))
        self.lab.delete_all()
        self.database.run("UPDATE tied SET n = 0")
        self.poll("tied", "timestamp", **config)
        self.assertEqual(sorted(self.ids("tied", 40)), list(range(40)))

    def start_numbering(self, name, layout="", **config):
        self.database.run(f"CREATE TABLE {name} (id serial) {layout}; INSERT INTO {name} SELECT FROM generate_series(1, 3)")
        self.poll(name, "incrementing", **config)
        self.lab.wait("the offset", lambda: offsets(self.lab.worker, name))

    def test_a_table_that_is_refilled_past_the_offset_of_a_stopped_source_fails_it(self):
        self.start_numbering("refilled", "PARTITION BY RANGE (id); CREATE TABLE whole PARTITION OF refilled DEFAULT", **{"table.types": "PARTITIONED TABLE"})
        self.lab.worker.put("/connectors/refilled/stop")
        wait_for_states(self.lab.worker, "refilled", "STOPPED")
        self.database.run("TRUNCATE refilled RESTART IDENTITY; INSERT INTO refilled SELECT FROM generate_series(1, 4)")
        self.lab.worker.put("/connectors/refilled/resume")
        self.assertIn("the offset is 3, but the table and its sequence are new", self.lab.wait_for_failure("refilled"))

    def test_a_recreated_table_fails_a_query(self):
        self.start_numbering("anew", query="TABLE anew", **{"topic.prefix": "q-anew"})
        self.database.run("BEGIN; DROP TABLE anew; CREATE TABLE anew (id serial); INSERT INTO anew SELECT FROM generate_series(1, 3); COMMIT")
        self.assertIn("the offset is 3, but the table and its sequence are new", self.lab.wait_for_failure("anew"))

    def test_a_sequence_that_goes_back_below_existing_rows_fails_the_task(self):
        self.start_numbering("rewound", **{"connection.user": USER})
        self.database.run("SELECT setval('rewound_id_seq', 1)")
        self.assertIn("the offset is 3, but its sequence is at 1", self.lab.wait_for_failure("rewound"))

    def test_ids_that_go_on_are_read_after_a_rewrite_of_their_table(self):
        self.database.run("CREATE TABLE kept_ids (id int GENERATED BY DEFAULT AS IDENTITY)")
        self.poll("kept_ids", "incrementing")
        for count, change in enumerate(("", "VACUUM FULL kept_ids", "ALTER TABLE kept_ids ALTER id SET MAXVALUE 99", "ALTER TABLE kept_ids ALTER id TYPE bigint",
                                        "BEGIN; TRUNCATE kept_ids; ALTER TABLE kept_ids ALTER id RESTART 5; COMMIT"), 1):
            self.database.run(f"{change}; INSERT INTO kept_ids DEFAULT VALUES")
            self.assertEqual(self.ids("kept_ids", count)[-1], count)

    def test_settings_that_hide_rows_are_logged(self):
        self.database.run("CREATE TABLE hidden (at timestamp NOT NULL); ALTER USER reader SET TimeZone = 'America/Lima'")
        self.addCleanup(self.database.run, "ALTER USER reader RESET TimeZone")
        self.poll("hidden", "timestamp", **{"timestamp.column.name": "at", "timestamp.initial": 10**13})
        for words in ("db.timezone=America/Lima", "is ahead of the server's clock"):
            self.lab.wait(words, lambda words=words: words in self.lab.worker.output)

    def test_a_source_that_would_miss_rows_is_refused_and_reads_all_after_the_remedy(self):
        self.database.run("""CREATE TABLE secured (id serial); ALTER TABLE secured ENABLE ROW LEVEL SECURITY; CREATE VIEW shown AS TABLE secured;
                             CREATE POLICY tenant ON secured USING (id::text = current_setting('app.tenant', true)); INSERT INTO secured DEFAULT VALUES;
                             CREATE TABLE cached (id int GENERATED ALWAYS AS IDENTITY (CACHE 20)); INSERT INTO cached DEFAULT VALUES;
                             CREATE SEQUENCE shared CACHE 9; CREATE TABLE sharing (id int NOT NULL DEFAULT nextval('shared')); INSERT INTO sharing DEFAULT VALUES""")
        self.poll("shown", "bulk", **{"table.types": "VIEW"})
        self.assertEqual(self.ids("shown", 1)[0], 1)
        for name, words, remedy in (("secured", "row-level security on secured", "CREATE POLICY polls ON secured FOR SELECT TO reader USING (id > 0)"),
                                    ("cached", "cached_id_seq has CACHE 20", "ALTER SEQUENCE cached_id_seq CACHE 1"),
                                    ("sharing", "shared has CACHE 9", "ALTER SEQUENCE shared CACHE 1")):
            self.poll(name, "incrementing", **{"incrementing.column.name": "id"})
            self.assertIn(words, self.lab.wait_for_failure(name))
            self.database.run(remedy)
            self.lab.worker.post(f"/connectors/{name}/restart?includeTasks=true")
            self.assertEqual(self.ids(name, 1), [1])
        limited = self.lab.worker.get("/connectors/cached/config").json() | {"table.whitelist": "", "query": "SELECT * FROM cached ORDER BY id LIMIT 2"}
        self.assertIn("query.suffix", self.lab.worker.put("/connectors/cached/config", limited).text)

    def test_tasks_share_the_tables_and_find_new_ones(self):
        self.database.run("CREATE SCHEMA many")
        self.poll("many", "incrementing", **{"table.whitelist": "", "schema.pattern": "many", "table.blacklist": "t0", "tasks.max": 2,
                                             "table.poll.interval.ms": 50, "connection.user": USER})
        self.lab.wait_for_trouble("many", "No table matches")
        self.database.run("".join(f"CREATE TABLE many.t{n} (id int GENERATED ALWAYS AS IDENTITY); INSERT INTO many.t{n} DEFAULT VALUES;" for n in range(5)))
        self.assertEqual([self.ids(f"t{n}", 1) for n in range(1, 5)], [[1]] * 4)
        self.assertNotIn("many.t0", self.lab.worker.output)
        self.database.run("INSERT INTO many.t1 DEFAULT VALUES")
        self.assertEqual(self.ids("t1", 2), [1, 2])
        self.database.run("BEGIN; TRUNCATE many.t1 RESTART IDENTITY; INSERT INTO many.t1 DEFAULT VALUES; COMMIT")
        self.assertIn("the offset is 2, but its sequence is at 1", self.lab.wait_for_failure("many"))

    def test_a_table_is_left_out_also_by_a_name_with_its_database(self):
        self.database.run("CREATE SCHEMA hid;" + "".join(f"CREATE TABLE hid.{name} AS SELECT 1 AS id;" for name in ("a", "b", "shown")))
        self.poll("hid", "bulk", **{"table.whitelist": "", "schema.pattern": "hid", "table.blacklist": "postgres.hid.a",
                                    "table.exclude.list": r".*\.hid\.b", "connection.user": USER})
        self.assertEqual(self.ids("shown", 1)[0], 1)
        self.assertNotRegex(self.lab.worker.output, r"Reading the table hid\.[ab]")

    def test_bulk_repeats_a_query_with_an_outer_join(self):
        self.database.run("CREATE TABLE sides (id int PRIMARY KEY); INSERT INTO sides VALUES (1), (2)")
        self.poll("joined", "bulk", **{"topic.prefix": "q-joined", "query": "SELECT a.id, b.id AS next FROM sides a LEFT JOIN sides b ON b.id = a.id + 1 ORDER BY 1;"})
        self.assertEqual(self.polled("joined", 4)[:4], [{"id": 1, "next": 2}, {"id": 2, "next": None}] * 2)

    def test_the_source_continues_at_an_older_offset_of_confluents(self):
        self.database.run("CREATE TABLE moved (id int NOT NULL); CREATE TABLE loose (id int)")
        self.poll("moved", "incrementing", **{"incrementing.column.name": "id"})
        self.stop("moved")
        change = {"offsets": [{"partition": {"table": "moved"}, "offset": {"incrementing": 1}}]}
        self.assertEqual(self.lab.worker.request("PATCH", "/connectors/moved/offsets", change).status, 200)
        self.database.run("INSERT INTO moved VALUES (1), (2)")
        self.lab.worker.put("/connectors/moved/resume")
        self.assertEqual(self.ids("moved", 1), [2])
        self.poll("loose", "incrementing", **{"incrementing.column.name": "id"})
        self.assertIn("is nullable", self.lab.wait_for_failure("loose"))

    def test_a_result_is_not_held_in_memory(self):
        query = "SELECT n AS id, repeat('x', 100000) AS body FROM generate_series(1, 2500) n"
        self.poll("huge", "bulk", **{"query": query, "topic.prefix": "q-huge", "poll.interval.ms": 600_000, "transforms": "id",
                                     "transforms.id.type": "org.apache.kafka.connect.transforms.ReplaceField$Value", "transforms.id.include": "id"})
        self.assertEqual(self.ids("huge", 2500), list(range(1, 2501)))
        with open(f"/proc/{self.lab.worker.process.pid}/status", encoding="ascii") as status:
            self.assertLess(next(int(line.split()[1]) for line in status if line.startswith("VmHWM")), 200_000)


if __name__ == "__main__":
    unittest.main()
