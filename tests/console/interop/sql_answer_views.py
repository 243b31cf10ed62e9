"""The SQL editor runs a statement once, and shows all that the server says of it."""

import re
import signal
import unittest

from playwright.sync_api import expect

from tests.console.interop import sql_views
from tests.console.interop.secured import SecuredTest
from tests.console.servers import highwater_only
from tests.harness.connect.connect_api import create, path_of
from tests.harness.databases.postgres import PROGRAMS, Postgres
from tests.harness.waiting import PATIENCE, until


class SqlAnswers(SecuredTest):
    def setUp(self):
        super().setUp()
        self.editor = self.main.get_by_role("textbox", name="SQL")
        self.badge = self.main.locator(".outcome .badge").first
        self.page.goto("/sql")

    def execute(self, sql):
        response = self.sql.post("/ksql", {"ksql": sql})
        self.assertEqual(response.status, 200, response)
        return response.json()

    def enter(self, sql):
        self.editor.fill(sql)
        self.editor.press("Control+Enter")

    def create_view(self, name, select):
        """Returns the id of its query."""
        return self.execute(f"CREATE MATERIALIZED VIEW {name} AS {select};")[0]["commandStatus"]["queryId"]

    def test_a_push_query_follows_the_pause_and_the_end_of_its_view(self):
        self.execute(sql_views.stream("followed", "n INT") + "INSERT INTO followed VALUES (1);")
        query = self.create_view("followed_sum", "SELECT SUM(n) AS total FROM followed")
        self.enter("SELECT total FROM followed_sum EMIT CHANGES;")
        expect(self.rows.first.locator("td").last).to_have_text("1")
        expect(self.badge).to_have_text("Live")
        self.execute(f"PAUSE {query};")
        self.sees(f"Query {query} is paused")
        expect(self.badge).to_have_text("May be old")
        self.shot("sql-push-paused")
        self.execute(f"RESUME {query};")
        expect(self.badge).to_have_text("Live")
        expect(self.main).not_to_contain_text("may be old")
        self.execute("DROP MATERIALIZED VIEW followed_sum;")
        expect(self.main.get_by_role("alert")).to_contain_text("FOLLOWED_SUM was dropped")
        expect(self.badge).to_have_text("Failed")

    @highwater_only("no PostgreSQL source")
    @unittest.skipUnless(PROGRAMS, "needs Debian's postgresql")
    def test_a_push_query_follows_the_stop_of_its_connector(self):
        database = self.enterContext(Postgres())
        database.run("CREATE TABLE stock (id int PRIMARY KEY, n int); INSERT INTO stock VALUES (1, 1)")
        create(self.worker, "stock", database.source("depot", "public.stock") | {"key.converter": "JsonConverter", "value.converter": "JsonConverter"})
        self.addCleanup(self.worker.delete, path_of("stock"))
        until(PATIENCE, "the topic", lambda: self.console.get("/api/topics/depot.public.stock").status == 200)
        self.execute("CREATE TABLE stock (id INT PRIMARY KEY, n INT) WITH (kafka_topic='depot.public.stock', format='JSON', envelope='DEBEZIUM');")
        self.create_view("in_stock", "SELECT SUM(n) AS total FROM stock")
        self.enter("SELECT total FROM in_stock EMIT CHANGES;")
        expect(self.rows.first.locator("td").last).to_have_text("1")
        expect(self.badge).to_have_text("Live")
        self.worker.put(path_of("stock", "stop"))
        self.sees("Connector stock has been stopped")
        self.click("Stop")
        self.click("Run")
        expect(self.badge).to_have_text("May be old")
        self.worker.put(path_of("stock", "resume"))
        expect(self.badge).to_have_text("Live")
        expect(self.main).not_to_contain_text("may be old")

    def test_a_push_query_shows_skipped_records_and_a_server_that_hangs(self):
        self.execute(sql_views.stream("ungrouped", "k STRING") + "INSERT INTO ungrouped VALUES (NULL);")
        self.enter("SELECT k, COUNT(*) FROM ungrouped GROUP BY k EMIT CHANGES;")
        self.sees("skipped 1 record without a key")
        self.sql.process.send_signal(signal.SIGSTOP)
        try:
            expect(self.badge).to_have_text("No response")
        finally:
            self.sql.process.send_signal(signal.SIGCONT)
        expect(self.badge).to_have_text("Live")

    def assert_bars(self, values):
        def is_drawn():
            heights = self.main.locator("canvas").evaluate(sql_views.BAR_HEIGHTS)
            return sorted(round(height / max(heights) * max(values)) for height in heights) == values

        until(PATIENCE, f"bars of {values}", is_drawn)

    def test_a_chart_has_every_group_however_often_one_changes(self):
        self.execute(sql_views.stream("ticks", "shop STRING, n INT, times INT")
                     + "CREATE STREAM all_ticks AS SELECT shop, n, EXPLODE(GENERATE_SERIES(1, times)) AS i FROM ticks;"
                     + "".join(f"INSERT INTO ticks VALUES ('shop {n}', {n}, {1200 if n == 5 else 1});" for n in range(1, 6)))
        self.enter("SELECT shop, MAX(n) AS most FROM all_ticks GROUP BY shop EMIT CHANGES;")
        self.sees("1,204 rows")
        self.click("Chart")
        self.assert_bars([1, 2, 3, 4, 5])

    def test_the_bar_of_a_deleted_row_goes(self):
        self.execute("CREATE TABLE bills (id INT PRIMARY KEY, customer STRING, n INT) WITH (KAFKA_TOPIC='bills', VALUE_FORMAT='JSON', PARTITIONS=1);"
                     "INSERT INTO bills VALUES (1, 'ann', 1); INSERT INTO bills VALUES (2, 'bob', 2); INSERT INTO bills VALUES (3, 'cy', 4);")
        self.create_view("billed", "SELECT customer, SUM(n) AS total FROM bills GROUP BY customer")
        self.enter("SELECT * FROM billed EMIT CHANGES;")
        self.click("Chart")
        self.assert_bars([1, 2, 4])
        self.execute("DELETE FROM bills WHERE id = 2;")
        self.assert_bars([1, 4])
        # The deletion has only the key, not the customer that names the bar.
        self.enter("SELECT * FROM bills EMIT CHANGES;")
        self.sees("4 rows")
        self.fill({"Values": "N"}, self.main)
        self.assert_bars([1, 4])
        self.enter("SELECT customer, n FROM bills EMIT CHANGES;")
        self.sees("Select the whole key to draw this")

    def test_the_warnings_of_a_statement_and_a_pending_replacement_are_shown(self):
        self.execute(sql_views.stream("spelled", "amount INT") + "INSERT INTO spelled VALUES (1);")
        self.enter("CREATE STREAM misspelled (amuont INT) WITH (KAFKA_TOPIC='spelled', VALUE_FORMAT='JSON');")
        expect(self.main.locator(".notice.warn")).to_contain_text("AMUONT")
        query = self.create_view("replaced", "SELECT SUM(amount) AS n FROM spelled")
        self.execute(f"PAUSE {query};")
        self.enter("CREATE OR REPLACE MATERIALIZED VIEW replaced AS SELECT SUM(2 * amount) AS n FROM spelled;")
        self.sees("keeps its earlier definition")
        self.page.goto("/sql/sources/REPLACED")
        pending = re.compile(r"A replacement is pending.*paused.*2 \* amount", re.IGNORECASE)
        self.sees(pending)
        expect(self.row(query)).to_contain_text("Pending")
        self.follow(query)
        self.sees(pending)
        self.shot("sql-replacement")
        self.click("Resume")
        expect(self.main).not_to_contain_text("A replacement is pending")

    def test_a_double_click_inserts_one_record(self):
        self.execute(sql_views.stream("once", "n INT"))
        self.editor.fill("INSERT INTO once VALUES (1);")
        self.main.get_by_role("button", name="Run", exact=True).dblclick()
        expect(self.badge).to_have_text("Done")
        self.enter("INSERT INTO once VALUES (2); INSERT INTO nowhere VALUES (3); INSERT INTO once VALUES (4);")
        self.editor.press("Control+Enter")
        self.sees("Not run: 1 later statement")
        self.enter("SELECT n FROM once;")
        expect(self.badge).to_have_text("Done")
        expect(self.rows).to_have_text(["11", "22"])

    def test_the_draft_stays_and_a_secret_is_not_stored(self):
        self.execute(sql_views.stream("password_resets", "n INT") + "INSERT INTO password_resets VALUES (7);")
        draft = "INSERT INTO password_resets VALUES (CAST('8' AS INT));"
        self.editor.fill(draft)
        self.follow("Streams")
        self.follow("Editor")
        expect(self.editor).to_have_value(draft)
        self.assertNotIn("password", self.page.evaluate("JSON.stringify(sessionStorage)"))
        self.follow("Streams")
        self.follow("PASSWORD_RESETS")
        self.click("Query")
        expect(self.editor).to_have_value(f"{draft}\n\nSELECT * FROM `PASSWORD_RESETS` EMIT CHANGES;")
        self.click("Run")
        expect(self.rows).to_have_text(["17"])
        expect(self.main.locator(".outcome")).to_have_count(1)
        self.editor.fill("SELECT * FROM password_resets;")
        self.page.reload()
        expect(self.editor).to_have_value("SELECT * FROM password_resets;")

    def test_values_and_a_query_in_parentheses_have_rows(self):
        self.enter("VALUES (1, 2)")
        expect(self.rows.first.locator("td")).to_have_text(["1", "1", "2"])
        self.enter("(SELECT 3) UNION ALL (SELECT 3);")
        expect(self.rows).to_have_text(["13", "23"])
