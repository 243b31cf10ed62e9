"""An answer warns while its connector is behind, and fails while a gap or a value of the database affects it, and only then."""

import os
import signal
import unittest

from tests.harness.connect.connect_api import cluster_settings, create, path_of, wait_for_states
from tests.harness.databases.mysql import MARIADB, MySql
from tests.harness.databases.postgres import PROGRAMS, Postgres
from tests.sql.support.answers import AnswersTest
from tests.sql.support.converters import avro_converters
from tests.sql.support.server import eventually

SINCE = r" since \d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ\."
JSON = {f"{part}.converter": "org.apache.kafka.connect.json.JsonConverter" for part in ("key", "value")} | {"highwater.copy": "true"}
DECLARE = "CREATE {} TABLE {} (id INT PRIMARY KEY, {}) WITH (kafka_topic='{}', format='JSON', envelope='DEBEZIUM');"
needs_postgres = unittest.skipUnless(PROGRAMS, "PostgreSQL is not installed")


class StalenessTest(AnswersTest):
    def capture(self, database, name, tables, settings=JSON):
        self.worker = self.platform.start("connect", cluster_settings(name))
        self.addCleanup(self.worker.kill)
        self.config = database.source(name, tables) | settings
        create(self.worker, name, self.config)
        wait_for_states(self.worker, name, "RUNNING", "RUNNING")

    def declare(self, name, columns, topic, kind=""):
        eventually(topic, lambda: topic in self.topics())
        return str(self.ksql(DECLARE.format(kind, name, columns, topic))[0]["warnings"])


@needs_postgres
class Connectors(StalenessTest):
    def test_each_state_of_a_connector_reaches_the_reader(self):
        database = self.enterContext(Postgres())
        database.run("CREATE TABLE t (id int PRIMARY KEY, v int, note text); INSERT INTO t VALUES (1, 1)")
        self.start()
        self.capture(database, "shop", "public.t")
        self.assertNotIn("will not warn", self.declare("t", "v INT", "shop.public.t", "SOURCE"))
        self.ksql("CREATE MATERIALIZED VIEW total AS SELECT SUM(v) AS n FROM t; CREATE MATERIALIZED VIEW twice AS SELECT 2 * n AS n FROM total;")
        view, rows = "SELECT n FROM twice", 1
        self.await_answer(view, ["2"])

        def check(cause, repair):
            nonlocal rows
            self.assertRegex(self.await_warning_of(view, cause), f"The answer may be old. Connector shop .*{SINCE}")
            self.assertIn(cause, self.read("SELECT v FROM t")[1])
            self.assertIn(cause, self.sql.post("/query", {"ksql": view + ";"}).headers["Highwater-Notice"])
            repair()
            rows += 1
            database.run(f"INSERT INTO t VALUES ({rows}, 1)")
            self.await_answer(view, [str(2 * rows)])

        for action, cause in ("pause", "has been paused"), ("stop", "has been stopped"):
            self.worker.put(path_of("shop", action))
            check(cause, lambda: self.worker.put(path_of("shop", "resume")))
        database.stop()
        check("cannot reach its database", database.start)
        database.run("INSERT INTO t VALUES (0, 0, repeat('x', 1100000))")
        self.config |= {"column.exclude.list": "public.t.note"}
        check("has failed", lambda: create(self.worker, "shop", self.config))
        self.worker.delete(path_of("shop"))
        self.await_warning_of(view, "was deleted")
        self.replace_server()
        self.assertIn("may be old", self.read(view)[1])
        check("was deleted", lambda: create(self.worker, "shop", self.config))

    def test_a_new_view_fills_up_to_the_last_whole_transaction_of_a_stopped_connector(self):
        database = self.enterContext(Postgres())
        database.run("CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 1)")
        self.start()
        self.capture(database, "torn", "public.t")
        self.declare("t", "v INT", "torn.public.t", "SOURCE")
        self.await_answer("SELECT v FROM t", ["1"])
        self.await_answer("SELECT age_ms FROM pg_highwater_answers", ["0"])
        self.worker.put(path_of("torn", "stop"))
        self.await_warning_of("SELECT v FROM t", "has been stopped")
        # As the first event of a transaction whose rest is missing.
        self.platform.tool("produce", "torn.public.t", "--keys", "|", input='{"id": 2}|{"op": "c", "after": {"id": 2, "v": 1}}\n')
        self.ksql("CREATE MATERIALIZED VIEW size WITH (kafka_topic='stopped_size') AS SELECT COUNT(*) AS n FROM t;")
        self.assertEqual(self.await_outcome("SELECT n FROM size", lambda _rows, _warnings, error: not error)[0], [["1"]])

    def test_a_connector_cannot_speak_for_a_prefix_that_it_does_not_write(self):
        database = self.enterContext(Postgres())
        database.run("CREATE TABLE t (id int PRIMARY KEY, v int); CREATE TABLE other (LIKE t INCLUDING ALL); INSERT INTO t VALUES (1, 1)")
        self.start()
        self.capture(database, "ours", "public.t")
        self.declare("t", "v INT", "ours.public.t", "SOURCE")
        self.await_answer("SELECT v FROM t", ["1"])
        self.worker.delete(path_of("ours"))
        self.await_warning_of("SELECT v FROM t", "was deleted")
        create(self.worker, "theirs", database.source("theirs", "public.other") | JSON | {
            "topic.prefix": "ours", "transforms": "r", "transforms.r.type": "org.apache.kafka.connect.transforms.TimestampRouter",
            "transforms.r.topic.format": "theirs.${topic}"})
        wait_for_states(self.worker, "theirs", "RUNNING", "RUNNING")
        # The report on a later connector follows those on this one.
        create(self.worker, "later", database.source("later", "public.t") | JSON)
        self.declare("later", "v INT", "later.public.t", "SOURCE")
        self.await_answer("SELECT v FROM later", ["1"])
        self.assertIn("Connector ours was deleted", self.read("SELECT v FROM t")[1])

    def test_a_database_that_hangs_and_a_lost_worker_are_told_from_a_quiet_database(self):
        database = self.enterContext(Postgres())
        self.start()
        workers = {}
        for name in "hung", "lost", "quiet":
            database.run(f"CREATE TABLE {name} (id int PRIMARY KEY, v int); INSERT INTO {name} VALUES (1, 1)")
            self.capture(database, name, f"public.{name}")
            workers[name] = self.worker
            self.declare(name, "v INT", f"{name}.public.{name}", "SOURCE")
        for name in workers:
            self.await_answer(f"SELECT v FROM {name}", ["1"])
        sender = int(database.run("SELECT active_pid FROM pg_replication_slots WHERE slot_name = 'hung'"))
        os.kill(sender, signal.SIGSTOP)
        try:
            workers["lost"].kill()
            for name, cause in ("hung", "gets no answer from its database"), ("lost", "has lost its worker"):
                eventually(cause, lambda name=name, cause=cause: (
                    self.assertEqual(self.read("SELECT v FROM quiet")[1], "") or cause in self.read(f"SELECT v FROM {name}")[1]))
        finally:
            os.kill(sender, signal.SIGCONT)
        self.await_answer("SELECT v FROM hung", ["1"])

    def test_a_table_that_is_no_longer_captured_fails_and_a_quiet_one_does_not(self):
        database = self.enterContext(Postgres())
        names = "quiet", "excluded", "dropped", "renamed"
        for name in names:
            database.run(f"CREATE TABLE {name} (id int PRIMARY KEY, v int); INSERT INTO {name} VALUES (1, 1)")
        self.start()
        self.capture(database, "left", "public.*", JSON | {"status.update.interval.ms": 200})
        for name in names:
            self.declare(name, "v INT", f"left.public.{name}", "SOURCE")
            self.await_answer(f"SELECT v FROM {name}", ["1"])

        def await_left(name):
            self.await_failure(f"SELECT v FROM {name}", f"{name.upper()} is gone")

        database.run("DROP TABLE dropped; ALTER TABLE renamed RENAME TO other")
        create(self.worker, "left", self.config | {"table.include.list": "public.(quiet|dropped|renamed)"})
        for name in names[1:]:
            await_left(name)
        self.await_answer("SELECT v FROM quiet", ["1"])
        database.run("UPDATE excluded SET v = 2")
        create(self.worker, "left", self.config)
        self.await_answer("SELECT v FROM excluded", ["2"])
        route = {"transforms": "r", "transforms.r.type": "org.apache.kafka.connect.transforms.RegexRouter",
                 "transforms.r.regex": "left.public.excluded", "transforms.r.replacement": "routed"}
        create(self.worker, "left", self.config | route)
        await_left("excluded")
        database.run("UPDATE excluded SET v = 3")
        self.declare("routed", "v INT", "routed", "SOURCE")
        self.await_answer("SELECT v FROM routed", ["3"])
        self.await_answer("SELECT v FROM quiet", ["1"])
        create(self.worker, "left", self.config | {"topic.prefix": "right"})
        await_left("quiet")
        self.replace_server()
        await_left("routed")

    def test_a_table_that_is_read_again_is_never_counted_in_part(self):
        database = self.enterContext(Postgres())
        database.run("CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t SELECT generate_series(1, 3000), 1")
        self.start()
        self.capture(database, "again", "public.t", JSON | {"status.update.interval.ms": 200})
        self.declare("t", "v BIGINT", "again.public.t")
        self.ksql("CREATE MATERIALIZED VIEW size WITH (kafka_topic='reread_size') AS SELECT COUNT(*) AS n, SUM(v) AS total FROM t;")
        self.await_answer("SELECT n, total FROM size", ["3000", "3000"])
        # No event tells that a row has another key now.
        database.run("ALTER TABLE t ALTER v TYPE bigint USING 2, ALTER id TYPE int USING id + 1")

        def is_done():
            rows, _, error = self.attempt("SELECT n, total FROM size")
            self.assertTrue("would be incomplete" in error or rows[0][0] == "3000", (rows, error))
            return rows == [["3000", "6000"]]

        eventually("the new rows", is_done)

    def test_the_errors_of_replaced_events_do_not_count(self):
        database = self.enterContext(Postgres())
        database.run("CREATE TABLE t (id int PRIMARY KEY, old int, day date); INSERT INTO t VALUES (1, 1, 'infinity'), (2, 2, 'infinity')")
        self.start()
        self.capture(database, "renamed", "public.t", JSON | {"status.update.interval.ms": 200})
        self.declare("before", "old INT, day DATE", "renamed.public.t")
        self.ksql("CREATE MATERIALIZED VIEW olds AS SELECT SUM(old) AS n FROM before; CREATE MATERIALIZED VIEW days AS SELECT COUNT(day) AS n FROM before;")
        self.await_failure("SELECT n FROM days", "has 2 rows of BEFORE in which a value fails")
        database.run("UPDATE t SET day = '2020-01-01' WHERE id = 1")
        self.await_failure("SELECT n FROM days", "has 1 row of BEFORE")
        database.run("DELETE FROM t WHERE id = 2")
        self.await_answer("SELECT n FROM days", ["1"])
        self.await_answer("SELECT n FROM olds", ["1"])

    def infer(self, name, topic):
        eventually(topic, lambda: topic in self.topics())
        return str(self.ksql(f"CREATE OR REPLACE TABLE {name} WITH (kafka_topic='{topic}', format='AVRO', envelope='DEBEZIUM');")[0]["warnings"])

    def snapshot_again(self, name, config):
        create(self.worker, name, config | {"highwater.copy": "true"})
        for command in ["stop"], ["offsets", "--reset", "--yes"], ["resume"]:
            self.platform.command("connector", command[0], name, *command[1:], "--url", self.worker.url)

    def test_changes_that_are_not_sent_fail_reads_until_a_new_snapshot(self):
        database = self.enterContext(Postgres())
        database.run("CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t SELECT generate_series(1, 12), 1")
        self.start()
        self.capture(database, "skips", "public.t", JSON | {"highwater.copy": "false", "skipped.operations": "t", "signal.enabled.channels": "kafka"})
        self.declare("t", "v INT", "skips.public.t")
        self.ksql("CREATE MATERIALIZED VIEW size WITH (kafka_topic='unsent_size') AS SELECT COUNT(*) AS n FROM t;")
        view, remedy = "SELECT n FROM size", "highwater.copy=true, then stop the connector, reset its offsets and resume it"
        self.await_answer(view, ["12"])
        del self.config["skipped.operations"]
        database.run("TRUNCATE t")
        self.await_failure(view, "has listed a gap")
        advice = eventually("the advice", lambda: "close-gaps" in (
            text := self.platform.command("connector", "show", "skips", "--url", self.worker.url).stdout) and text)
        self.assertIn(remedy, advice)
        self.assertIn("and SQL does not read it, send the signal 'close-gaps'", advice)
        self.platform.tool("produce", "skips-signal", "--keys", "=", input='skips={"type": "close-gaps", "data": {}}\n')
        eventually("the closed gap", lambda: "gaps" not in self.worker.get(path_of("skips", "status")).json()["tasks"][0])
        self.platform.command("connector", "restart", "skips", "--url", self.worker.url)
        database.run("INSERT INTO t VALUES (20, 1)")
        self.replace_server()
        self.await_failure(view, "has listed a gap")
        database.run("TRUNCATE t")
        self.snapshot_again("skips", self.config)
        self.await_answer(view, ["0"])
        database.run("INSERT INTO t VALUES (1, 1), (2, 2)")
        self.await_answer(view, ["2"])
        create(self.worker, "skips", self.config | {"skipped.operations": "t, d"})
        self.assertIn(remedy, self.await_failure(view, "Connector skips has left out changes because of skipped.operations"))
        database.run("DELETE FROM t WHERE id = 1; INSERT INTO t VALUES (3, 3), (4, 4)")
        self.platform.tool("console-consumer", "--topic", "skips.public.t", "--from-beginning", "--max-messages", "18")
        # The changes stay lost without the setting.
        create(self.worker, "skips", self.config)
        wait_for_states(self.worker, "skips", "RUNNING", "RUNNING")
        self.assertIn("The answer would be wrong", self.failure(view))
        self.snapshot_again("skips", self.config)
        self.await_answer(view, ["3"])

    def test_what_a_column_has_lost_reaches_only_its_readers(self):
        database = self.enterContext(Postgres())
        database.run("""CREATE TABLE t (id int PRIMARY KEY, placed timestamp, period interval, at timetz);
            INSERT INTO t VALUES (1, '2023-01-31', '1 mon', '10:00+02')""")
        registry = self.platform.start("registry").url
        self.start({"ksql.schema.registry.url": registry})

        def capture(name, settings):
            self.capture(database, name, "public.t", avro_converters(registry) | {"publication.name": name} | settings)
            self.infer(name, f"{name}.public.t")
            self.ksql(f"CREATE MATERIALIZED VIEW {name}_due AS SELECT id, CAST(placed + period AS DATE) AS due, at FROM {name};")
            self.await_answer(f"SELECT id FROM {name}_due", ["1"])

        advice = "create a copy of the connector with interval.handling.mode=string and its own name, topic.prefix, slot.name and publication.name"
        for name, is_copy in ("plain", "false"), ("copied", "true"):
            capture(name, {"highwater.copy": is_copy, "interval.handling.mode": "numeric"})
            for query in f"SELECT due FROM {name}_due", f"SELECT id FROM {name}_due WHERE due IS NULL":
                self.assertIn(advice, self.await_failure(query, "has listed a gap in COPIED, column period" if is_copy == "true" else "PLAIN.PERIOD"))
        self.await_failure("SELECT at FROM copied_due", "has listed a gap in COPIED, column at")
        self.ksql("""CREATE MATERIALIZED VIEW whole AS SELECT * FROM copied_due;
            CREATE MATERIALIZED VIEW counts AS SELECT COUNT(*) AS n, COUNT(at) AS times FROM whole;
            CREATE MATERIALIZED VIEW timed AS SELECT COUNT(*) AS n FROM whole WHERE at IS NOT NULL;""")
        for query in "SELECT id FROM copied_due", "SELECT id FROM whole", "SELECT n FROM counts":
            self.await_answer(query, ["1"])
        for query in "SELECT at FROM whole", "SELECT times FROM counts", "SELECT n FROM timed", "SELECT * FROM counts":
            self.assertIn("column at", self.failure(query), query)
        self.assertIn(advice, str(self.worker.get(path_of("copied", "status"))))
        capture("exact", {})
        self.await_answer("SELECT due FROM exact_due", ["2023-02-28"])

    def test_intervals_that_are_sent_as_lengths_fail_reads_until_they_are_accepted(self):
        database = self.enterContext(Postgres())
        database.run("""CREATE TABLE t (id int PRIMARY KEY, long interval, fine interval, listed interval[], short interval);
            INSERT INTO t VALUES (1, '23:59:59.999', '0.001 s', '{1 hour,NULL}', '-23 hours'), (2, NULL, NULL, NULL, NULL)""")
        registry = self.platform.start("registry").url
        self.start({"ksql.schema.registry.url": registry})
        self.capture(database, "spans", "public.t", avro_converters(registry) | {"highwater.copy": "false", "interval.handling.mode": "numeric"})
        self.infer("t", "spans.public.t")
        self.ksql("""CREATE MATERIALIZED VIEW spans AS SELECT * FROM t; CREATE TABLE copied AS SELECT id, short FROM t;
            CREATE MATERIALIZED VIEW above AS SELECT * FROM copied;""")
        self.await_answer("SELECT COUNT(*) FROM spans", ["2"])
        self.await_answer("SELECT COUNT(*) FROM spans a JOIN spans b USING (id) WHERE id IN (SELECT id FROM above)", ["2"])
        for query in "SELECT short FROM spans EMIT CHANGES LIMIT 0", *(f"SELECT short FROM {it}" for it in ("spans", "copied", "above")):
            self.assertIn("ALTER TABLE T SET (ON_ERROR='SKIP')", self.await_failure(query, "T.SHORT have the lengths of intervals"))
        self.ksql("ALTER TABLE t SET (ON_ERROR='SKIP');")
        self.await_answer("SELECT long, fine, cardinality(listed), short FROM spans WHERE id = 1", ["23:59:59.999", "00:00:00.001", "2", "-23:00:00"])


class OtherSources(StalenessTest):
    @unittest.skipUnless(MARIADB, "needs Debian's mariadb-server")
    def test_mysql_reports_too(self):
        database = self.enterContext(MySql())
        database.sql("CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 1)")
        self.start()
        self.capture(database, "my", ".*[.]t", JSON | {"highwater.copy": "false"})
        topic = eventually("the topic", lambda: next((it for it in self.topics() if it.startswith("my.") and it.endswith(".t")), None))
        self.assertNotIn("will not warn", self.declare("t", "v INT", topic, "SOURCE"))
        self.await_answer("SELECT v FROM t", ["1"])
        database.stop()
        self.await_warning_of("SELECT v FROM t", "cannot reach its database")
        database.start()
        database.sql("RENAME TABLE t TO u")
        self.await_failure("SELECT v FROM t", "T is gone")

    @unittest.skipUnless(MARIADB, "needs Debian's mariadb-server")
    def test_a_cascade_that_the_log_does_not_show_fails_reads(self):
        database = self.enterContext(MySql())
        database.sql("""CREATE TABLE p (id int PRIMARY KEY); INSERT INTO p VALUES (1), (2);
            CREATE TABLE c (id int PRIMARY KEY, p int, FOREIGN KEY (p) REFERENCES p (id) ON DELETE CASCADE); INSERT INTO c VALUES (1, 1), (2, 1), (3, 2)""")
        self.start()
        self.capture(database, "cascade", ".*[.][pc]", JSON | {"highwater.copy": "false"})
        topic = eventually("the topic", lambda: next((it for it in self.topics() if it.startswith("cascade.") and it.endswith(".c")), None))
        self.declare("c", "p INT", topic)
        self.ksql("CREATE MATERIALIZED VIEW children AS SELECT COUNT(*) AS n FROM c;")
        self.await_answer("SELECT n FROM children", ["3"])
        database.sql("DELETE FROM p WHERE id = 1")
        self.await_failure("SELECT n FROM children", "has listed a gap in C")

    @needs_postgres
    def test_a_gap_in_a_column_that_the_table_lacks_fails_no_read(self):
        database = self.enterContext(Postgres())
        database.run("CREATE TABLE t (id int PRIMARY KEY, v int, at timetz); INSERT INTO t VALUES (1, 1, '10:00+02')")
        self.start()
        self.capture(database, "lacking", "public.t")
        self.declare("whole", "v INT, at STRING", "lacking.public.t", "SOURCE")
        self.declare("part", "v INT", "lacking.public.t", "SOURCE")
        self.await_failure("SELECT * FROM whole", "column at")
        self.await_answer("SELECT * FROM part", ["1", "1"])

    @needs_postgres
    def test_a_key_that_the_database_lacks_is_refused(self):
        database = self.enterContext(Postgres())
        database.run("CREATE TABLE t (id int, v int); INSERT INTO t VALUES (1, 1), (2, 2)")
        self.start()
        self.capture(database, "loose", "public.t", JSON | {"highwater.copy": "false"})
        eventually("the topic", lambda: "loose.public.t" in self.topics())
        self.assertIn("ID is not in the key", self.refusal(DECLARE.format("", "t", "v INT", "loose.public.t")))
        self.ksql("CREATE TABLE t WITH (kafka_topic='loose.public.t', format='JSON', envelope='DEBEZIUM');")
        self.await_answer("SELECT COUNT(*) FROM t", ["2"])

    def test_create_says_that_no_connector_reports(self):
        self.start()
        self.topic("--create", "foreign.public.t", "--partitions", "1")
        self.assertIn("No connector reports on topic", self.declare("t", "v INT", "foreign.public.t", "SOURCE"))
        self.await_answer("SELECT v FROM t")


@needs_postgres
class Teams(StalenessTest):
    secure = True

    def login(self, name):
        self.platform.add_user(name)
        return {"sasl.mechanism": "SCRAM-SHA-512",
                "sasl.jaas.config": f'org.apache.kafka.common.security.scram.ScramLoginModule required username="{name}" password="secret";'}

    def allow(self, user, operations, *prefixes):
        """Those of packaging/access."""
        self.platform.tool("acls", "--add", "--allow-principal", f"User:{user}", "--resource-pattern-type", "prefixed",
                           *(f"--operation={it}" for it in operations.split()), *prefixes)

    def test_the_rights_on_a_prefix_are_enough(self):
        database = self.enterContext(Postgres())
        database.run("CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 1)")
        self.allow("connect", "Create Read Write DescribeConfigs", "--topic=connect-")
        self.allow("connect", "Read", "--group=connect-")
        self.allow("connect", "Create Read Write", "--topic=sales.")
        self.allow("sql", "All", "--topic=_confluent-ksql-", "--group=_confluent-ksql-", "--transactional-id=_confluent-ksql-")
        self.allow("sql", "Read Write DescribeConfigs", "--topic=sales.")
        self.allow("sales", "All", "--topic=sales.", "--topic=_confluent-ksql-")
        self.allow("stock", "Read", "--topic=sales.total")
        for service in ("connect", "sql"):
            self.platform.allow(service, "Describe", "--cluster")
        worker = self.platform.start("connect", cluster_settings("connect-teams") | self.login("connect"))
        self.addCleanup(worker.kill)
        create(worker, "sales.shop", database.source("shop", "public.t") | JSON | {"topic.prefix": "sales.shop"})
        self.start(self.login("sql"))
        sales, stock = (self.sql.as_user(self.platform.add_user(name)) for name in ("sales", "stock"))
        eventually("the topic", lambda: "sales.shop.public.t" in self.topics())
        created = self.ksql(DECLARE.format("", "t", "v INT", "sales.shop.public.t")
                            + "CREATE MATERIALIZED VIEW total WITH (kafka_topic='sales.total') AS SELECT SUM(v) AS n FROM t;", sales)
        self.assertNotIn("will not warn", str(created))

        def notice(user):
            response = user.post("/query", {"ksql": "SELECT n FROM total;"})
            self.assertEqual(response.status, 200, response)
            return response.headers.get("Highwater-Notice", "")

        eventually("an answer without a warning", lambda: not notice(sales))
        worker.put(path_of("sales.shop", "stop"))
        eventually("the warning", lambda: "Connector sales.shop has been stopped" in notice(sales))
        self.assertIn("An upstream connector has been stopped", notice(stock))


if __name__ == "__main__":
    unittest.main()
