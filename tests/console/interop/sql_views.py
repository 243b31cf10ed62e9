"""Uses the SQL views against a real server."""

import itertools
import re

from playwright.sync_api import expect

from tests.console.interop.browser import BrowserTest
from tests.console.servers import Platform
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until

MARKUP = '<img src=x onerror=alert(1)>; a,"b"] 🌊'
# The heights in pixels of the bars in the colour of the first series, from left to right.
BAR_HEIGHTS = """canvas => {
  const { data, width } = canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height);
  const color = getComputedStyle(document.body).getPropertyValue("--series-0").trim();
  const rgb = [1, 3, 5].map((at) => parseInt(color.slice(at, at + 2), 16));
  const heights = Array(width).fill(0);
  for (let i = 0; i < data.length; i += 4) if (rgb.every((part, j) => data[i + j] === part)) heights[(i / 4) % width]++;
  return heights.filter((_, x) => x > 3 && heights[x] && heights[x - 3] && !heights[x - 4]);
}"""


def stream(name, columns):
    return f"CREATE STREAM {name} ({columns})\n  WITH (KAFKA_TOPIC='{name}', VALUE_FORMAT='JSON', PARTITIONS=1);\n"


class SqlViews(BrowserTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        platform = cls.enterClassContext(Platform(BINARY))
        cls.server = platform.start("sql-server", {"ksql.streams.state.dir": f"{platform.folder}/state"})
        cls.console = platform.start("console", {"ksql.url": cls.server.url})

    def setUp(self):
        super().setUp()
        self.editor = self.main.get_by_role("textbox", name="SQL")
        self.page.goto("/sql")

    def execute(self, sql):
        response = self.server.post("/ksql", {"ksql": sql})
        self.assertEqual(response.status, 200, response)
        return response.json()

    def enter(self, sql):
        self.editor.fill(sql)
        self.editor.press("Control+Enter")

    def push_queries(self):
        return [query for query in self.execute("SHOW QUERIES;")[0]["queries"] if query["queryType"] == "PUSH"]

    def test_a_push_query_shows_rows_until_it_is_stopped(self):
        self.enter(stream("notes", "id BIGINT, text STRING, tags MAP<STRING, INT>") + "-- the first; of two\n"
                   f"INSERT INTO notes VALUES (9007199254740993, '{MARKUP}', MAP('a' := 1));\nSELECT * FROM notes EMIT CHANGES")
        expect(self.rows.first.locator("td")).to_have_text(["1", "9007199254740993", MARKUP, '{"a":1}'])
        self.execute("INSERT INTO notes (id) VALUES (2);")
        expect(self.rows.first.locator("td")).to_have_text(["2", "2", "null", "null"])
        self.shot("sql-push")
        self.assertEqual(len(self.push_queries()), 1)
        self.click("Stop")
        self.sees("Stopped")
        until(PATIENCE, "the end of the query", lambda: not self.push_queries())
        self.click("Run")
        expect(self.main.get_by_role("alert")).to_contain_text("Line 1")
        self.enter("DEFINE least = '3';\nSELECT id FROM notes WHERE id > ${least};")
        expect(self.rows).to_have_text(["19007199254740993"])
        self.enter("PRINT notes FROM BEGINNING;")
        expect(self.rows.first).to_contain_text('"ID":2')
        self.enter("SELECT id FROM notes EMIT CHANGES;")
        expect(self.rows).to_have_count(2)
        self.follow("Streams")
        until(PATIENCE, "the end of the query", lambda: not self.push_queries())
        self.follow("Editor")
        expect(self.editor).to_have_value("SELECT id FROM notes EMIT CHANGES;")

    def test_an_error_is_shown_at_its_line_and_column(self):
        self.execute(stream("visits", "page STRING"))
        self.enter("SHOW STREAMS;\n\n/* 🌊 */ SELECT '🌊', pgae FROM visits;")
        expect(self.main.get_by_role("alert")).to_contain_text(re.compile("Line 3, column 21 .*PAGE"))
        expect(self.main.locator(".mistake")).to_have_text("pgae")
        expect(self.row("VISITS")).to_have_count(1)
        self.click("Switch theme")
        self.shot("sql-error-dark")
        self.click("Line 3, column 21")
        self.page.keyboard.type("x")
        expect(self.editor).to_have_value(re.compile("xpgae"))
        self.enter("SELECT page\n  FORM visits;")
        expect(self.main.get_by_role("alert")).to_contain_text(re.compile(r"Line 2, column \d+ Syntax error"))
        self.editor.fill("nonsense; SHOW TOPICS;")
        self.editor.evaluate("area => area.setSelectionRange(10, 22)")
        self.click("Run")
        expect(self.row("visits")).to_have_count(1)

    def test_long_results_are_bounded(self):
        self.execute(stream("sizes", "n INT") + "INSERT INTO sizes VALUES (5000);")
        query = "SELECT EXPLODE(GENERATE_SERIES(1, n)) AS i FROM sizes"
        self.enter(f"{query} EMIT CHANGES;")
        self.sees("5,000 rows, of which the last 1,000 are kept")
        expect(self.rows.first.locator("td").last).to_have_text("5000")
        self.execute("".join(f"INSERT INTO sizes VALUES ({n});" for n in range(1000)))
        self.enter("SELECT n FROM sizes;")
        self.sees("The first 1,000 rows")

    def assert_bars(self, values):
        def is_drawn():
            heights = self.main.locator("canvas").evaluate(BAR_HEIGHTS)
            return [round(height / max(heights) * max(values)) for height in heights] == values

        until(PATIENCE, f"bars of {values}", is_drawn)

    def test_a_result_is_drawn_as_a_chart(self):
        sales = [("north", 1, 2), (MARKUP, 1, 3), ("north", 2, 4), ("south", 2, 1), (MARKUP, 3, 1), ("south", 3, 1)]
        self.execute("""CREATE TABLE sales (id INT PRIMARY KEY, shop STRING, sold TIMESTAMP, n INT)
            WITH (KAFKA_TOPIC='sales', VALUE_FORMAT='JSON', PARTITIONS=1); CREATE TABLE stored AS SELECT * FROM sales;""" + "".join(
            f"INSERT INTO sales VALUES ({i}, '{shop}', '2024-05-0{day}T00:00:00', {n});" for i, (shop, day, n) in enumerate(sales)))
        self.addCleanup(self.execute, "DROP TABLE stored; DROP TABLE sales;")
        until(PATIENCE, "the rows", lambda: f"[{len(sales)}]" in self.server.post("/query", {"ksql": "SELECT COUNT(*) FROM stored;"}).text)
        legend = self.main.get_by_role("list", name="Legend").get_by_role("listitem")

        self.enter("SELECT shop, SUM(n) AS total FROM stored GROUP BY shop ORDER BY total DESC;")
        self.click("Chart")
        self.assert_bars([6, 4, 2])
        self.shot("sql-bars")

        self.enter("SELECT sold, shop, n FROM stored ORDER BY id;")
        expect(legend).to_have_text(["north", MARKUP, "south"])
        expect(self.main.get_by_role("img", name=re.compile("^Lines of north.* by SOLD$"))).to_be_visible()
        self.click("Switch theme")
        self.shot("sql-lines-dark")
        self.fill({"Draw": "Bars", "Series": "None"}, self.main)
        self.sees("Not drawn: 3 rows")
        self.assert_bars([3, 1, 1])

        self.enter("SELECT id, n FROM sales WHERE id < 3 EMIT CHANGES;")
        self.assert_bars([2, 3, 4])
        self.execute("INSERT INTO sales (id, n) VALUES (0, 5); DELETE FROM sales WHERE id = 1;")
        self.assert_bars([5, 4])
        self.click("Stop")
        self.click("Table")
        expect(self.rows).to_have_count(5)

    def test_a_wait_and_dropped_records_show_their_cause(self):
        created = self.execute(stream("clicks", "id INT KEY, n INT") + """CREATE STREAM copied WITH (PARTITIONS=2) AS SELECT * FROM clicks;
            CREATE TABLE counted AS SELECT n, COUNT(*) AS total FROM copied WINDOW TUMBLING (SIZE 1 HOUR) GROUP BY n;""")
        writer, reader = (each["commandStatus"]["queryId"] for each in created[1:])
        self.execute("INSERT INTO clicks (id) VALUES (1);")
        self.enter("SELECT * FROM counted;")
        self.sees("have expired")
        self.follow("Queries")
        self.follow(reader)
        self.sees("1 without a key")
        self.execute(f"PAUSE {writer}; INSERT INTO clicks (ROWTIME, id, n) VALUES (1, 1, 1); INSERT INTO copied VALUES (1, 1);")
        self.sees(f"{writer} is PAUSED")
        self.shot("sql-wait")
        self.execute("DROP TABLE counted; DROP STREAM copied; DROP STREAM clicks;")

    def test_a_query_from_its_topology_to_its_end(self):
        self.execute(stream("orders", "id INT KEY, customer STRING, amount INT") + """
            CREATE TABLE customers (id STRING PRIMARY KEY, city STRING) WITH (KAFKA_TOPIC='customers', VALUE_FORMAT='JSON', PARTITIONS=1);
            CREATE TABLE revenue AS SELECT city, SUM(amount) AS total FROM orders JOIN customers ON customer = customers.id GROUP BY city;""")
        self.follow("Tables")
        self.follow("REVENUE")
        expect(self.row("TOTAL").first).to_contain_text("INTEGER")
        self.shot("sql-table")
        self.main.get_by_role("link", name="CTAS_REVENUE").click()
        picture = self.main.get_by_role("group", name="Topology")
        for topic in ("orders", "customers", "REVENUE"):
            expect(picture.locator(".topic text").get_by_text(topic, exact=True)).to_have_count(1)
        expect(picture.locator(".stateful").first).to_be_visible()
        boxes = [box.bounding_box() for box in picture.locator("rect").all()]
        self.assertGreaterEqual(picture.locator(".edge").count(), len(boxes) - 1)
        for a, b in itertools.combinations(boxes, 2):
            self.assertTrue(abs(a["x"] - b["x"]) >= a["width"] or abs(a["y"] - b["y"]) >= a["height"], "two nodes overlap")
        self.shot("sql-topology")
        self.click("Pause")
        self.sees("Paused")
        self.click("Resume")
        self.sees("Running")
        self.click("Terminate")
        self.submit("Terminate query")
        self.sees("No queries")

        self.follow("Editor")
        self.enter("DROP TABLE revenue;")
        self.click("Cancel")
        self.assertEqual(len(self.execute("SHOW TABLES;")[0]["tables"]), 2)
        self.click("Run")
        self.submit("Run")
        self.sees("Done")
        self.follow("Tables")
        self.follow("CUSTOMERS")
        self.click("Query")
        expect(self.editor).to_have_value("DROP TABLE revenue;\n\nSELECT * FROM `CUSTOMERS` EMIT CHANGES;")
        self.page.go_back()
        self.click("Drop")
        self.submit("Drop table", {"Type CUSTOMERS to confirm": "CUSTOMERS"})
        self.sees("No tables")
