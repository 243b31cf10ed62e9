"""PostgreSQL's protocol on the SQL server, with psql and with single messages."""

import json
import re
import signal
import subprocess
import unittest

from tests.harness.cases.page_runner import PageTest, commands_of
from tests.harness.databases.postgres import CLIENT, Postgres
from tests.harness.paths import BINARY, ROOT
from tests.harness.services import Platform, unsigned_token, write_properties
from tests.harness.waiting import PATIENCE
from tests.sql.support.postgres_port import PostgresTest, Wire, needs_psql
from tests.sql.support.server import BROKER, EARLIEST, SqlTest, eventually, stream

OURS = "FROM pg_class c JOIN pg_attribute a ON attrelid = c.oid AND attnum > 0 WHERE relname LIKE 'listed%' AND relkind <> 'i'"
CATALOG_QUERIES = [
    r"\d listed", r"\d public.keyed*", r"\df", r"\dT",
    "SELECT column_name, ordinal_position, data_type, udt_name, numeric_precision, numeric_scale, is_nullable FROM information_schema.columns "
    "WHERE table_schema = current_schema AND table_name = 'listed' ORDER BY 2",
    f"SELECT c.oid::regclass, count(*), string_agg(attname, ',' ORDER BY attnum DESC), bool_or(attlen < 0) {OURS} GROUP BY c.oid, relname ORDER BY relname",
    f"SELECT DISTINCT atttypid::regtype::text AS t, nullif(attlen, -1) {OURS} ORDER BY 2 DESC, t LIMIT 3 OFFSET 1",
    f"SELECT attname, row_number() OVER (PARTITION BY relname ORDER BY attname), attnum NOT IN (1, NULL) AS x {OURS} ORDER BY relname, attnum",
    "SELECT relname, attname FROM pg_class c LEFT JOIN pg_attribute ON attrelid = c.oid AND attname = 'price' WHERE relname ~ '^listed' AND relkind <> 'i' ORDER BY 2",
    f"SELECT typname, oid, typarray, typlen FROM pg_type t WHERE EXISTS (SELECT 1 {OURS} AND atttypid = t.oid) UNION SELECT 'x', 1, 2, NULL ORDER BY 1",
    "SELECT indexdef FROM pg_indexes WHERE tablename = 'keyed'",
    "SELECT constraint_name, constraint_type, column_name, ordinal_position FROM information_schema.table_constraints "
    "JOIN information_schema.key_column_usage k USING (constraint_name) WHERE k.table_name = 'keyed' AND constraint_type = 'PRIMARY KEY' ORDER BY 4",
    "SELECT indkey, indkey[0], (information_schema._pg_expandarray(indkey)).n, indoption[0] & 1 AS d FROM pg_index WHERE indrelid = 'keyed'::regclass",
    "SELECT k.n, attname FROM pg_constraint, unnest(conkey) WITH ORDINALITY k(a, n), pg_attribute WHERE conname = 'keyed_pkey' "
    "AND attrelid = conrelid AND attnum = k.a ORDER BY 1",
    "SELECT relname, ARRAY(SELECT attname FROM pg_attribute WHERE attrelid = c.oid AND attnum BETWEEN 1 AND c.relnatts ORDER BY attnum DESC LIMIT 2) "
    "FROM pg_class c WHERE relname IN ('keyed', 'listed') ORDER BY 1",
    "WITH RECURSIVE t(id, depth) AS (SELECT 1007::oid, 0 UNION ALL SELECT typelem, depth + 1 FROM pg_type JOIN t ON oid = id WHERE typelem <> 0) "
    "SELECT id::regtype, depth FROM t ORDER BY 2",
    "SELECT p[i], i, i FROM generate_series(1, array_length(parse_ident('a.\"B\"'), 1)) i, parse_ident('a.\"B\"') p ORDER BY 2",
    "SELECT a.* FROM pg_class c JOIN pg_attribute a ON attrelid = c.oid WHERE false",
    *(f"SELECT * FROM {table} LIMIT 0" for table in ("pg_class", "pg_index", "pg_constraint", "pg_type", "pg_database", "information_schema.tables")),
    f"SELECT attname, attndims, attbyval, attalign, attcollation, relhasrules {OURS} ORDER BY relname, attnum",
    "SELECT typname, typispreferred, typalign, typcollation, typsubscript, typinput, typmodin, typanalyze FROM pg_type "
    "WHERE oid IN (16, 21, 25, 28, 114, 1009, 1043, 1115, 1184, 1186, 1700, 2950) ORDER BY oid",
    "SELECT indclass, indcollation, pg_index_column_has_property(indexrelid, 2, 'desc') FROM pg_index WHERE indrelid = 'keyed'::regclass",
    "SELECT format('%I.%I %L', 'a', 'B', 'c''d'), to_regclass('absent'), has_table_privilege('keyed', 'select'), 1, 2, NULL"]
SERIES = ["timestamptz '2024-03-29 02:30+01', timestamptz '2024-04-02', interval '1 day'", "date '2024-10-26', date '2024-11-10', '1 week'",
          "timestamp '2024-01-31', timestamp '2025-02-28', '1 month'::interval", "timestamptz '2024-04-01', timestamptz '2024-03-29', interval '-1 day'"]
TIMES = "generate_series(timestamptz '2023-01-28', timestamptz '2024-04-02', interval '32 days')"
AGES = (f"SELECT extract(year FROM age(a, b)), extract(month FROM age(a::date, b::date)), date_part('day', age(a, b + interval '5 hours')) "
        f"FROM {TIMES} a, {TIMES} b ORDER BY a, b")
# Each is one message of a session. They read the table `keyed` through the view `shown`.
SESSION_SCRIPTS = [
    ["SET LOCAL statement_timeout = '5s'; SHOW statement_timeout", "SHOW statement_timeout"],
    ["SET application_name = 'a'", "SET application_name = 'b'; SELECT 1 / 0", "SHOW application_name"],
    ["SELECT set_config('TimeZone', 'Asia/Tokyo', false)", "SELECT to_timestamp(0), current_setting('timezone')"],
    ["BEGIN", "SELECT set_config('jit', 'off', true)", "SHOW jit", "SET application_name = 'c'", "ROLLBACK", "SHOW application_name"],
    ["SET TIME ZONE INTERVAL '+05:30' HOUR TO MINUTE", "SELECT to_timestamp(0)", "SET TIME ZONE -3", "SELECT to_timestamp(0)"],
    ["SET lock_timeout = 7", "SELECT pg_advisory_unlock_all(); CLOSE ALL; UNLISTEN *; RESET ALL", "SHOW lock_timeout", "DISCARD PLANS"],
    ["SET application_name = 'd'; BEGIN; ROLLBACK", "SHOW application_name", "COPY (SELECT 1) TO STDIN"],
    ["SET TIME ZONE 'america/new_york'", "SHOW TIME ZONE"],
    ["SELECT * FROM (VALUES (1, 'a'), (5000000000, NULL)) v ORDER BY 1", "SELECT extract('dow' FROM date '2024-02-29'), statement_timestamp() > '2024-01-01'"],
    *([f"SET TIME ZONE '{zone}'", *(f"SELECT * FROM generate_series({bounds}) t" for bounds in SERIES), AGES,
       "SELECT date_trunc('day', timestamptz '2024-11-03 09:30Z', 'us/pacific')"] for zone in ("UTC", "Europe/Berlin")),
    ["SELECT a FROM shown WHERE at < 'infinity' AND at > '-infinity'::timestamp ORDER BY 1"],
    *([f"SET client_encoding = {encoding}", f"COPY (SELECT * FROM shown ORDER BY a) TO STDOUT {options}"] for encoding, options in (
        ("UTF8", ""), ("UTF8", "WITH CSV HEADER"), ("UTF8", "(FORMAT csv, DELIMITER ';', NULL 'x', FORCE_QUOTE *)"), ("UTF8", "(FORMAT binary)"),
        ("UTF8", "(HEADER, DELIMITER ',')"), ("WIN1252", "(FORMAT binary)"), ("WIN1252", ""))),
    ["SET client_encoding = WIN1252", "SELECT b, length('\udc80\udce9') FROM shown ORDER BY a"],
    ["COPY shown (b) TO STDOUT (FORMAT binary, HEADER)", "COPY (SELECT b FROM shown WHERE a = 2) TO STDOUT CSV"]]
KEYED = "CREATE TABLE keyed (a INT PRIMARY KEY, b STRING PRIMARY KEY, at TIMESTAMP) WITH (kafka_topic='keyed', format='JSON', partitions=2)"
KEYED_IN_POSTGRESQL = "CREATE TABLE keyed (a int, b text, at timestamp, PRIMARY KEY (a, b))"


@needs_psql
class Statements(PostgresTest):
    def test_errors_have_codes_and_positions(self):
        self.start()
        self.assertIn("CREATE STREAM", self.psql(stream("coded")))
        for text, code in (("SELECT * FROM absent", "42P01"), ("SELECT vv FROM coded", "42703"), ("SELECT absent(1)", "42883"), ("SELEC 1", "42601"),
                           (stream("coded"), "42P07"), ("SELECT 1 / 0", "22000"), ("COPY coded FROM STDIN", "0A000"), ("SELECT * FROM pg_absent", "42P01")):
            with self.subTest(text):
                self.assertRegex(self.psql(text, "SELECT 7"), rf"(?s)ERROR:  {code}.*\n7$")
        line, caret = self.psql("SELECT 'é'; SELECT E'\\n', /* */ vv FROM public.coded").splitlines()[-2:]
        self.assertEqual(line.index("vv"), caret.index("^"))
        self.assertIn("CODED", self.psql("SHOW STREAMS"))

    def create_misread_stream(self, name):
        """Two of its three records are unreadable."""
        self.ksql(stream(name, 1) + f"CREATE STREAM texts (k STRING KEY, v STRING) WITH (KAFKA_TOPIC='{name}', VALUE_FORMAT='KAFKA');")
        self.insert("texts", [("a", "no JSON"), ("b", "no JSON"), ("c", '{"V": 7}')])

    def test_a_select_fails_at_or_warns_of_skipped_records(self):
        self.start()
        self.create_misread_stream("misread")
        warning = r"The query skipped 2 unreadable records\. The last error: .*misread-0, offset 1"
        self.assertRegex(self.psql("SELECT v FROM misread"), r"^ERROR:  22000: A record of MISREAD .*misread-0, offset 0")
        self.assertNotIn("WARNING", self.psql("SELECT v FROM texts"))
        self.assertRegex(self.shell(f"highwater sql --url {self.sql.url} -e 'SELECT v FROM misread;' > rows"), f"^Warning: {warning}")
        self.assertRegex(self.shell("cat rows"), r"7\s+\(1 row\)\n$")
        headers = {"Accept": "application/vnd.ksqlapi.delimited.v1"}
        lines = self.sql.post("/query", {"ksql": "SELECT v FROM misread;"}, headers=headers).text.splitlines()
        self.assertEqual([list(json.loads(line)) for line in lines if line], [["header"], ["row"], ["finalMessage"]])
        endless = {"ksql": "SELECT v FROM misread EMIT CHANGES;", "streamsProperties": EARLIEST}
        with self.sql.open("POST", "/query", endless, headers=headers | {"Highwater-Accept-Notices": "true"}) as response:
            eventually("a notice before the end", lambda: re.search(warning, response.readline().decode()))

    def test_status_notes_skipped_records_and_stays_healthy(self):
        self.start()
        self.create_misread_stream("lossy")
        self.ksql("CREATE STREAM lossy_copy AS SELECT * FROM lossy;", streamsProperties=EARLIEST)
        eventually("the count", lambda: (self.ksql("SHOW QUERIES;")[0]["queries"][0]["droppedRecords"] or {}).get("unreadable") == 2)
        status = f"highwater status -b {self.platform.bootstrap} --sql {self.sql.url}"
        eventually("the note", lambda: re.search(r"LOSSY_COPY.* is incomplete: .*2 unreadable.*EXPLAIN", self.shell(status)))

    def test_records_without_a_valid_time_are_reported_too(self):
        self.start()
        self.ksql(stream("untimed", 1) + "CREATE STREAM timed (k STRING KEY, v BIGINT) WITH (KAFKA_TOPIC='untimed', VALUE_FORMAT='JSON', TIMESTAMP='v');")
        self.insert("untimed", [("a", -5), ("b", 7)])
        self.assertRegex(self.shell(f"highwater sql --url {self.sql.url} -e 'SELECT v FROM timed;' > rows"), "skipped 1 .*before 1970")
        self.ksql("CREATE STREAM timed_copy AS SELECT * FROM timed;", streamsProperties=EARLIEST)
        status = f"highwater status -b {self.platform.bootstrap} --sql {self.sql.url}"
        eventually("the note", lambda: re.search(r"TIMED_COPY.* is incomplete: .*1 without a valid time", self.shell(status)))

    def test_grouping_by_a_misspelled_column_is_reported(self):
        self.start()
        self.ksql(stream("spelled", 1) + "CREATE STREAM misspelled (w INT) WITH (KAFKA_TOPIC='spelled', VALUE_FORMAT='JSON');")
        self.insert("spelled", [("a", 5), ("b", 7)])
        endless = {"ksql": "SELECT w, COUNT(*) FROM misspelled GROUP BY w EMIT CHANGES;", "streamsProperties": EARLIEST}
        headers = {"Accept": "application/vnd.ksqlapi.delimited.v1", "Highwater-Accept-Notices": "true"}
        with self.sql.open("POST", "/query", endless, headers=headers) as response:
            eventually("a notice", lambda: b"skipped 2 records without a key" in response.readline())
        self.ksql("CREATE TABLE keyless AS SELECT w, COUNT(*) AS n FROM misspelled GROUP BY w;", streamsProperties=EARLIEST)
        status = f"highwater status -b {self.platform.bootstrap} --sql {self.sql.url}"
        eventually("the note", lambda: re.search(r"KEYLESS.* is incomplete: .*2 without a key", self.shell(status)))

    def test_the_catalog_answers_as_postgresql_does(self):
        self.start()
        view = "CREATE MATERIALIZED VIEW listed_counts AS SELECT k, COUNT(*) AS n FROM listed GROUP BY k"
        self.psql('CREATE STREAM listed (k INT KEY, price DECIMAL(9, 2), "Tags" ARRAY<STRING>, "AT" TIMESTAMP, m MAP<STRING, INT>) '
                  "WITH (kafka_topic='listed', format='JSON', partitions=1)", view, KEYED)
        database = self.enterContext(Postgres())
        database.run(f'CREATE TABLE listed (k int, price numeric(9, 2), "Tags" text[], "AT" timestamp, m json); {view}; {KEYED_IN_POSTGRESQL}')
        for text in CATALOG_QUERIES:
            with self.subTest(text):
                self.assertEqual(self.psql(r"\t off", text), database.run(f"\\t off\n{text}"))
        self.assertEqual(self.psql(r"\d"), "public|keyed|table|highwater\npublic|listed|table|highwater\npublic|listed_counts|materialized view|highwater")
        self.assertIn(view, self.psql(r"\t off", r"\d+ listed_counts"))
        self.assertNotIn("ERROR", self.psql(r"\d+", r"\d+ listed", r"\dt", r"\dm+", r"\dv", r"\di", r"\dn", r"\l"))
        self.assertRegex(self.psql("CREATE FUNCTION twice(x INT) RETURNS INT RETURN x * 2", r"\df", r"\df+", r"\du", r"\dp", r"\dconfig"),
                         r"(?s)^(?!.*ERROR).*\npublic\|twice\|integer\|x integer\|func\n")
        self.assertEqual(self.psql("SELECT indexname FROM pg_indexes WHERE tablename IN ('keyed', 'listed_counts')"), "keyed_pkey")

    def test_sessions_and_copy_answer_as_postgresql_does(self):
        self.start()
        database = self.enterContext(Postgres())
        rows = ["1, E'a\\t\\\\\\n\"é€,;', '2024-02-29 13:25:00'", "2, '', NULL", "3, 'x', '1969-12-31'", "4, '\\.', NULL"]
        fill = "".join(f"INSERT INTO keyed VALUES ({row});" for row in rows) + "CREATE MATERIALIZED VIEW shown AS SELECT * FROM keyed"
        database.run(f"{KEYED_IN_POSTGRESQL}; {fill}")
        self.psql(KEYED, fill)
        eventually("the rows", lambda: self.psql("SELECT count(*) FROM shown") == "4")
        for script in SESSION_SCRIPTS:
            with self.subTest(script):
                ours, theirs = (subprocess.run([*database.psql(port=port), "-vON_ERROR_STOP=0", *(f"-c{it}" for it in script)], env=CLIENT,
                                               capture_output=True, timeout=PATIENCE, check=False) for port in (self.port, None))
                self.assertEqual((ours.stdout, ours.stderr.count(b"ERROR")), (theirs.stdout, theirs.stderr.count(b"ERROR")), ours.stderr)

    def test_a_statement_that_cannot_be_prepared_leaves_its_name_free(self):
        self.start()
        wire = Wire(self, self.port)
        for text, expected in (("SELECT * FROM absent", ["42P01"]), ("INSERT INTO absent VALUES ($1)", ["42P01"]), ("SELECT 1", []), ("SELECT 1", ["42P05"])):
            wire.send("P", f"named\0{text}\0\0\0".encode())
            wire.send("S", b"")
            self.assertEqual(wire.read(), expected, text)

    def test_parameters_stay_data_on_two_servers(self):
        servers = self.start(), self.start()
        wire = Wire(self, self.port)
        self.assertEqual(wire.run(stream("bound", 4)) + wire.run("CREATE MATERIALIZED VIEW sums AS SELECT k, SUM(v) AS n FROM bound GROUP BY k"), [])
        query = self.ksql("SHOW QUERIES;")[0]["queries"][0]["id"]
        keys = ["' OR ''='", "\\'; DROP STREAM bound; --", "$${x} ${y} $2", "/* `é\"\n"]
        for key in keys:
            self.assertEqual(wire.run("INSERT INTO bound VALUES ($1, $2)", key, "-5"), [])
        eventually("shared tasks", lambda: all(self.ksql(f"EXPLAIN {query};", it)[0]["queryDescription"]["tasksMetadata"] for it in servers))
        for key in keys:
            eventually(key, lambda key=key: wire.run("SELECT k FROM sums WHERE k = $1 AND n-$2 = 0", key, "-5") == [key])
        self.assertEqual(wire.run(None, "a", "0 OR TRUE"), ["22P02"])
        self.assertEqual(wire.run("SELECT k FROM sums WHERE k = ANY($1) LIMIT ALL", f"{{a,{json.dumps(keys[1])}}}"), [keys[1]])
        self.assertEqual(wire.run(None, "{}"), [])
        self.assertEqual(wire.run("SELECT 'A%' ILIKE $1 ESCAPE $2 AND 'ab' SIMILAR TO $3 AND 2 > ALL($4)", "a!%", "!", "a_", "{0,1}"), ["t"])
        self.assertEqual(wire.run("SELECT TRIM(LEADING $1 FROM 'xa')", "x"), ["a"])
        self.assertEqual(wire.run("SELECT count(*) FROM sums JOIN pg_tables ON tablename = $1 AND n < 0 AND k <> current_user", "bound"), ["4"])
        self.assertEqual(wire.run("SELECT min(current_setting('timezone') || current_user) FROM sums WHERE k <> current_user"), ["UTCann"])

    def test_literals_and_casts_are_those_of_postgresql(self):
        self.start()
        self.ksql("CREATE TABLE typed (id INT PRIMARY KEY, t TIMESTAMP, n DOUBLE) WITH (kafka_topic='typed', format='JSON', partitions=2);"
                  "CREATE MATERIALIZED VIEW shown WITH (kafka_topic='typed_shown') AS SELECT * FROM typed; INSERT INTO typed VALUES (1, '2024-02-29T13:25:00', 1e7);")
        self.assert_rows("SELECT CAST(t AS STRING) FROM shown;", [["2024-02-29T13:25:00.000"]])
        uuid = "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11"
        wire = Wire(self, self.port)
        for text, expected in (("t::text FROM shown", "2024-02-29 13:25:00"), ("CAST(t::time AS text) FROM shown", "13:25:00"),
                               ("n::text FROM shown", "10000000"), ("array_to_string(ARRAY[n > 0, n < 0], ',') FROM shown", "t,f"),
                               ("(t + '1 day'::interval)::text FROM shown WHERE NOT id = ANY('{}')", "2024-03-01 13:25:00"),
                               ("STRUCT(a := id)::text || (MAP('k' := 'v')::json->>'k') FROM shown", '{"a":1}v'),
                               ("id FROM shown WHERE n = NULL OR id IN ('1', NULL)", "1"),
                               (f"'{{{uuid.upper()}}}'::uuid", uuid), (f"'{{{uuid.replace('-', '')}}}'::uuid[]", f"{{{uuid}}}"), ("'a0'::uuid", "22P02")):
            with self.subTest(text):
                self.assertEqual(wire.run(f"SELECT {text}"), [expected])
        self.assertEqual(wire.run("SET 'ksql.query.pull.table.scan.enabled' = 'false'") + wire.run("SELECT id FROM shown WHERE id = '1'"), ["1"])
        self.assertEqual(wire.run("SELECT $1::text || $1::uuid", uuid.upper()), [uuid.upper() + uuid])

    def test_a_session_reports_its_changes_and_is_reset(self):
        self.start()
        self.ksql(stream("batched") + "CREATE MATERIALIZED VIEW batches AS SELECT k, COUNT(*) AS n FROM batched GROUP BY k;")
        insert = "INSERT INTO batched VALUES ('a', 1)"
        for text, expected in ((f"{insert}; CREATE TYPE a AS INT; INSERT INTO absent VALUES (1)", "42P01.*Changes already applied: 2"),
                               ("BEGIN; DROP TYPE a", "WARNING.*takes effect at once"),
                               (f"BEGIN READ ONLY; RESET ALL; DISCARD ALL; {insert}", "25006"),
                               ("SET 'ksql.query.pull.table.scan.enabled' = 'false'; RESET ALL; SELECT k FROM batches WHERE n < 0", "^SET\nRESET$")):
            with self.subTest(text):
                self.assertRegex(self.psql(text), expected)

    def test_a_prepared_statement_notices_other_columns(self):
        self.start()
        self.ksql(stream("altered"))
        wire = Wire(self, self.port)
        self.assertEqual(wire.run("SELECT * FROM altered"), [])
        self.ksql("ALTER STREAM altered ADD COLUMN w INT;")
        self.assertEqual(wire.run(None), ["0A000"])

    def test_a_query_counts_against_the_limit_until_it_is_cancelled_or_its_client_is_gone(self):
        self.start({"ksql.max.push.queries": 1})
        self.ksql(stream("pushed") + "INSERT INTO pushed VALUES ('a', 1);")
        push = "SELECT * FROM pushed EMIT CHANGES"
        self.assertEqual(self.psql("SET 'auto.offset.reset' = 'earliest'", f"{push} LIMIT 1"), "SET\na|1")
        for ending, output in ((signal.SIGINT, "57014"), (signal.SIGKILL, "^$")):
            client = self.open_psql(push)
            self.wait_for_push_queries(1)
            self.assertIn("53400", self.psql(push))
            client.send_signal(ending)
            self.assertRegex(client.communicate(timeout=PATIENCE)[0], output)
            self.wait_for_push_queries(0)
        self.assertIn("57014", self.psql(push, options="options=-cstatement_timeout=1"))

    def test_large_values_and_many_connections_meet_the_limits_of_http(self):
        self.start({"highwater.http.max.connections": 6, "highwater.http.max.body.bytes": 2 << 20})
        wires = [Wire(self, self.port) for _ in range(4)]
        self.assertEqual([wire.greeting for wire in wires], [[], [], [], ["53300"]])
        self.assertEqual(wires[0].run("SELECT $1", "x" * 900_000), ["x" * 900_000])
        self.assertEqual(wires[0].run(None, "x" * 1_100_000), ["54000"])
        self.assertEqual(wires[0].run(None, "x" * 2_200_000), ["08P01"])
        self.assertEqual(self.sql.stop(), 0)
        self.assertEqual(wires[1].read(), ["57P01"])

    def test_the_listener_is_off_until_it_has_an_address(self):
        self.assertNotIn("PostgreSQL", SqlTest.start(self).output)
        settings = self.platform.settings("sql-server") | {"listeners": "http://127.0.0.1:0", "highwater.sql.postgres.listener": "127.0.0.1"}
        self.assertIn("expected HOST:PORT", self.platform.command("sql-server", write_properties(f"{self.folder}/bad.properties", settings)).stderr)


@needs_psql
class Logins(PostgresTest):
    secure = True

    def test_users_need_tls_a_password_and_rights(self):
        ann = self.platform.add_user("ann")
        self.platform.allow("ann", "Read", "--topic", "shared")
        self.start({"highwater.login.cache.ms": 200})
        self.psql(stream("shared"), stream("hidden"), "INSERT INTO shared VALUES ('a', 1)")
        self.assertIn("requires TLS", self.psql("SELECT 1", options="sslmode=disable"))
        self.assertIn("FATAL", self.psql("SELECT 1", login=("admin", "wrong")))
        self.assertEqual(self.psql(r"\d", "SELECT * FROM shared", login=ann), "public|shared|table|admin\na|1")
        for text in ("SELECT * FROM hidden", "INSERT INTO shared VALUES ('b', 2)", "DROP STREAM shared"):
            self.assertIn("42501", self.psql(text, login=ann))
        for line in ('"LOGIN" .*outcome=denied', 'User:ann.*"HIDDEN" outcome=denied', 'User:admin.*"SHARED" outcome=done'):
            eventually(line, lambda line=line: re.search(line, self.sql.output))
        client = self.open_psql("SELECT * FROM shared EMIT CHANGES", "SELECT 1", login=ann)
        self.wait_for_push_queries(1)
        self.platform.add_user("ann", "another")
        self.assertIn("FATAL:  28P01", client.communicate(timeout=PATIENCE)[0])

    def test_the_catalog_shows_no_name_that_the_user_may_not_describe(self):
        bob = self.platform.add_user("bob")
        self.platform.allow("bob", "Read", "--topic", "SUMMARY")
        self.start()
        self.psql("CREATE TABLE secret (secret_key INT PRIMARY KEY, v INT) WITH (kafka_topic='secret', format='JSON', partitions=1)",
                  "CREATE MATERIALIZED VIEW summary AS SELECT v, count(*) AS n FROM secret GROUP BY v")
        oid = int(self.psql("SELECT 'secret'::regclass::oid"))
        tables = re.findall(r'^    \{"([\w.]+)", \d+,', (ROOT / "src/sql/pgwire/catalog/tables.cc").read_text(encoding="utf-8"), re.MULTILINE)
        self.assertGreater(len(tables), 50)
        queries = [*(f"SELECT * FROM {table}" for table in tables), r"\d+ *", f"SELECT pg_get_viewdef('summary'::regclass), obj_description({oid})",
                   *(f"SELECT {it}::regclass, pg_get_indexdef({it}), pg_get_constraintdef({it})" for it in range(oid, oid + 3))]
        everything, shown = self.psql(*queries), self.psql(*queries, login=bob)
        self.assertIn("secret_key", everything)
        self.assertNotIn("ERROR", everything + shown)
        self.assertIn("summary", shown)
        self.assertNotIn("secret", shown.lower())
        self.assertEqual(self.psql("SELECT to_regclass('secret'), has_table_privilege('summary', 'select'), has_table_privilege('summary', 'insert')",
                                   login=bob), "|t|f")
        for text in ("SELECT * FROM pg_class, secret", "COPY secret TO STDOUT", "SELECT (SELECT max(v) FROM secret WHERE v < relnatts) FROM pg_class"):
            self.assertIn("42501", self.psql(text, login=bob))
        self.assertNotIn("secret", self.psql("SELECT * FROM pg_class, secre", login=bob).lower())


@needs_psql
class Tokens(PostgresTest):
    secure = True

    @classmethod
    def setUpClass(cls):
        package, listener = "org.apache.kafka.common.security.oauthbearer", "listener.name.sasl_ssl.oauthbearer.sasl"
        cls.platform = cls.enterClassContext(Platform(BINARY, BROKER | {
            "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER",
            f"{listener}.jaas.config": f'{package}.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="x";',
            f"{listener}.server.callback.handler.class": f"{package}.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler"}, secure=True))

    def test_the_user_is_the_subject_of_the_token(self):
        self.start()
        self.assertEqual(self.psql("SELECT current_user", "RESET ALL", "SELECT session_user", login=("admin", unsigned_token("tom", 600))), "tom\nRESET\ntom")


@needs_psql
class Manual(PageTest):
    def test_the_page_runs_as_written(self):
        self.assertRegex(self.run_with_services(commands_of("sql/sql-postgres.md")), r"(?s)materialized view.*ann +\| 19.99.*total +\| numeric")


if __name__ == "__main__":
    unittest.main()
