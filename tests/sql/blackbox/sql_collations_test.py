"""Text is ordered and equated as in the database that it comes from, in pull queries and in views under changes."""

import os
import random
import re
import subprocess
import tempfile
import unittest
from unittest import mock

from tests.harness.connect.connect_api import cluster_settings, create
from tests.harness.databases.mysql import MARIADB, MySql
from tests.harness.databases.postgres import PROGRAMS, Postgres, literal
from tests.sql.support.answers import AnswersTest
from tests.sql.support.captured_types import FIRST_ID
from tests.sql.support.postgres_client import Client
from tests.sql.support.server import eventually

JSON = {f"{part}.converter": "org.apache.kafka.connect.json.JsonConverter" for part in ("key", "value")}
WORDS = ["apple", "Apple", "APPLE ", "Banana", "banana split", "banana-split", "Cherry", "Émile", "emile", "Zhang", "adams", "Åsa", "Ärger", "zoo", "Öl",
         "straße", "strasse", "a_b", "a b", "ab", "a1", "10", "9", "", " ", "a\tb", "paid", "Paid", "paid "]
OTHER_SCRIPTS = ["Йод", "иод", "Σοφία", "σοφια", "東京", "\uff21", "\U0001f600"]
# The strxfrm() of glibc orders these otherwise than its strcoll().
SIGNS = ["db5-dev", "db5+-dev", "東1-", "東1"]
# The database's dialect has each too. X is a column, and no answer depends on the choice among equal values.
QUERIES = [
    "SELECT id FROM t WHERE X < 'b'", "SELECT id FROM t WHERE X BETWEEN 'Apple' AND 'emile'", "SELECT id FROM t WHERE X = 'paid' OR X IN ('EMILE', 'ol')",
    "SELECT id FROM t WHERE X IS NOT NULL ORDER BY X, id LIMIT 9", "SELECT id, DENSE_RANK() OVER (ORDER BY X) AS r FROM t WHERE X IS NOT NULL",
    "SELECT id FROM t WHERE X = (SELECT MAX(X) FROM t)", "SELECT MIN(id) AS id, COUNT(*) AS n FROM t GROUP BY X", "SELECT COUNT(DISTINCT X) AS n FROM t",
    "SELECT a.id, b.id AS other FROM t a JOIN t b ON a.X = b.X", "SELECT id FROM t WHERE GREATEST(X, 'Cherry') = X AND NULLIF(X, 'zoo') IS NOT NULL",
    "SELECT id FROM (SELECT id, CONCAT(X, 'a') AS y FROM t WHERE X IS NOT NULL) s WHERE y > 'b'", "SELECT id, COUNT(*) OVER (PARTITION BY X) AS n FROM t",
    "SELECT COUNT(*) AS n FROM (SELECT 'PAID' AS y FROM t UNION SELECT X FROM t) u WHERE y >= 'c'",
    "SELECT id FROM t WHERE X IN (SELECT X FROM t WHERE id % 3 = 0)", "SELECT id, CASE X WHEN 'apple' THEN 1 ELSE 0 END AS y FROM t",
    "SELECT id, (SELECT COUNT(*) FROM t b WHERE b.X < a.X) AS n FROM t a"]
OF_POSTGRESQL = [
    "SELECT MIN(X) AS a, MAX(X) AS b, percentile_disc(0.5) WITHIN GROUP (ORDER BY X) AS c, string_agg(id::text, ',' ORDER BY X DESC, id) AS d FROM t",
    "SELECT MAX(X COLLATE \"C\") AS a, MIN(X COLLATE \"sv-x-icu\") AS b, MAX(X COLLATE \"default\") AS c FROM t", "SELECT id FROM t WHERE X < ANY('{Banana,ab}')",
    "SELECT DISTINCT X FROM t ORDER BY X LIMIT 7", "SELECT X, COUNT(*) AS n FROM t GROUP BY X ORDER BY 1 DESC LIMIT 7",
    "SELECT id FROM t ORDER BY to_jsonb(X) #>> '{}', id LIMIT 7", "SELECT y FROM t, unnest(ARRAY[X]) y ORDER BY y LIMIT 7"]


def rows_of(words: list[str], ids: range, copies: int) -> str:
    chance = random.Random(ids.start)
    values = [*map(literal, chance.sample(words, len(words))), "NULL"]
    return ", ".join(f"({id_}{f', {values[id_ % len(values)]}' * copies})" for id_ in ids)


class CollationsTest(AnswersTest):
    def start(self, settings=None):
        return super().start({"ksql.output.topic.name.prefix": self._testMethodName} | (settings or {}))

    def capture(self, database, tables: str, settings: dict[str, str]) -> str:
        """Returns the topic."""
        worker = self.platform.start("connect", cluster_settings(self._testMethodName[-20:]))
        self.addCleanup(worker.kill)
        prefix = f"words{random.SystemRandom().getrandbits(30)}"
        create(worker, prefix, database.source(prefix, tables) | JSON | settings)
        topic = eventually("the topic", lambda: next((it for it in self.topics() if it.startswith(prefix) and it.endswith(".t")), None))
        self.platform.tool("console-consumer", "--topic", topic, "--from-beginning", "--max-messages", "1")
        return topic

    def declare(self, topic: str, columns: list[str]) -> None:
        self.client = Client(self, self.port)
        self.client.query(f"CREATE SOURCE TABLE t (id INT PRIMARY KEY, {', '.join(f'{it} TEXT' for it in columns)}) "
                          f"WITH (kafka_topic='{topic}', format='JSON', envelope='DEBEZIUM')")

    def compare(self, reads: dict[str, str], ask) -> None:
        for read, query in reads.items():
            with self.subTest(read=read, query=query):
                expected = sorted([["NULL" if it is None else str(it) for it in row] for row in ask(query)])
                self.await_outcome(read, lambda rows, warnings, error, expected=expected: error or (
                    sorted([["NULL" if it is None else it for it in row] for row in rows]), warnings) == (expected, ""))
                self.assertEqual(self.attempt(read)[2], "")

    def compare_under_changes(self, queries: list[str], views: list[str], ask, change) -> None:
        for number, query in enumerate(views):
            self.client.query(f"CREATE MATERIALIZED VIEW v{number} AS {query}")
        change()
        self.compare({query: query for query in queries} | {f"SELECT * FROM v{number}": query for number, query in enumerate(views)}, ask)


def for_columns(queries: list[str], *columns: str) -> list[str]:
    return [re.sub(r"\bX\b", column, query) for column in columns for query in queries]


@unittest.skipUnless(PROGRAMS, "PostgreSQL is not installed")
class OfPostgresql(CollationsTest):
    def ask(self, query: str) -> list[list]:
        return [list(row.values()) for row in self.database.rows(query, database="words")]

    def fill(self, locale: str) -> None:
        self.database = self.enterContext(Postgres())
        self.database.run(f"CREATE DATABASE words TEMPLATE template0 {locale}")
        self.database.run(f"""CREATE COLLATION loose (provider = icu, locale = 'und-u-ks-level1', deterministic = false);
            CREATE TABLE t (id int PRIMARY KEY, usual text, bytes text COLLATE "C", swedish text COLLATE "sv-x-icu", loose text COLLATE loose);
            INSERT INTO t VALUES {rows_of(WORDS + OTHER_SCRIPTS + SIGNS, range(50), 4)}""", database="words")
        self.start()
        self.declare(self.capture(self.database, "public.t", {"database.dbname": "words"}), ["usual", "bytes", "swedish", "loose"])

    def change(self) -> None:
        self.database.run(f"DELETE FROM t WHERE id % 5 = 0; INSERT INTO t VALUES {rows_of(WORDS, range(50, 70), 4)};"
                          "UPDATE t SET usual = upper(bytes), loose = upper(bytes) WHERE id % 7 = 1", database="words")

    def test_collations_of_icu(self) -> None:
        self.fill("LOCALE_PROVIDER icu ICU_LOCALE 'en'")
        queries = for_columns(QUERIES + OF_POSTGRESQL, "usual", "bytes", "swedish") + for_columns(QUERIES, "loose")
        queries.append("""SELECT UPPER(usual) AS a, LOWER(UPPER(swedish)) AS b, INITCAP(usual || '''s') AS c, UPPER(usual COLLATE "tr-x-icu") AS d FROM t""")
        queries += ["SELECT id FROM t WHERE bytes ILIKE 'ÉM%' OR bytes ILIKE 'ä%'", "SELECT id FROM t WHERE CASE bytes WHEN 'a' THEN NULL ELSE usual END < 'B'",
                    "SELECT id FROM t WHERE ARRAY[loose] @> ARRAY['EMILE']", "SELECT cardinality(array_agg(DISTINCT loose)) AS n FROM t",
                    "SELECT id FROM t WHERE usual::text ILIKE 'É%' OR usual ILIKE '%a' COLLATE \"C\""]
        self.assertIn("one by one", self.failure("SELECT id FROM t WHERE 'b' BETWEEN usual AND bytes"))
        queries.append("SELECT UPPER(bytes) AS a, INITCAP(bytes) AS b, (bytes ILIKE 'ÉMILE')::int AS c, (bytes ILIKE 'éMILE')::int AS d FROM t")
        self.compare_under_changes(queries, for_columns(QUERIES[3:9], "loose") + for_columns(QUERIES[3:6] + OF_POSTGRESQL[:1], "swedish"), self.ask, self.change)
        self.assertEqual(self.rows("SELECT usual FROM t WHERE usual > 'adams' ORDER BY usual LIMIT 1;"),
                         self.ask("SELECT usual FROM t WHERE usual > 'adams' ORDER BY usual LIMIT 1"))

    def test_ranges_and_pages_of_keys_read_no_other_rows(self) -> None:
        self.fill("LOCALE_PROVIDER icu ICU_LOCALE 'en'")
        keys = {"usual": "'b'", "bytes": "'b'", "swedish": "'zoo'", "loose": "'APPLE'", "id % 9 * 0.5 - 2": "0.5", "(id % 9 - 4)::float8": "-1",
                "TIMESTAMP '1969-12-28' + id % 9 * INTERVAL '1 day 1 microsecond'": "'1970-01-01'", "id % 9 * INTERVAL '11 days'": "INTERVAL '1 month'",
                "md5((id % 9)::text)::uuid": "'a87ff679-a2f3-e71d-9181-a67b7542122c'", "to_jsonb(id % 12)": "'9'"}
        reads = {}
        for number, (key, bound) in enumerate(keys.items()):
            view = f"SELECT {key} AS k, id, COUNT(*) AS n FROM t GROUP BY 1, 2"
            self.client.query(f"CREATE MATERIALIZED VIEW v{number} AS {view}")
            for rest in ("ORDER BY k, id LIMIT 5 OFFSET 2", "ORDER BY k DESC, id DESC LIMIT 5", "ORDER BY k, id DESC LIMIT 5", f"WHERE k <= {bound} ORDER BY id",
                         f"WHERE (k, id) > ({bound}, 20) ORDER BY k, id LIMIT 5", f"WHERE k = {bound} ORDER BY id DESC LIMIT 2"):
                reads[f"SELECT id FROM v{number} {rest}"] = f"SELECT id FROM ({view}) v {rest}"
        self.compare({f"SELECT COUNT(*) FROM v{number}": "SELECT COUNT(*) FROM t" for number in range(len(keys))}, self.ask)
        # From here on, the stores have rows both on disk and in their caches.
        self.stop()
        self.restart()
        self.port = int(eventually("the port", lambda: re.findall(r"can connect to 127.0.0.1:(\d+)", self.sql.output)[1:])[0])
        self.change()
        for read, query in reads.items():
            with self.subTest(read):
                self.await_answer(read, *[[str(id_)] for id_, in self.ask(query)])
        trap = "FROM t WHERE 1 / (id - 26) IS NOT NULL"
        self.assertIn("zero", self.failure(f"SELECT id {trap} ORDER BY -id LIMIT 1"))
        for read, id_ in {f"SELECT id {trap} ORDER BY id LIMIT 1": "1", f"SELECT id {trap} AND id > 9 ORDER BY id DESC LIMIT 1": "69", f"SELECT MIN(id) {trap} AND id > 26": "27",
                          f"SELECT MAX(id) FROM (SELECT id {trap} ORDER BY id LIMIT 3) s": "3"}.items():
            self.await_answer(read, [id_])
        self.await_answer("SELECT MIN(id) FROM v0 WHERE 1 / COALESCE(LENGTH(k), 0) IS NOT NULL AND k BETWEEN 'a' AND 'zz'",
                          *[[str(id_)] for id_, in self.ask("SELECT MIN(id) FROM t WHERE usual BETWEEN 'a' AND 'zz'")])

    def test_views_are_rebuilt_for_another_collation(self) -> None:
        self.fill("")
        query = "SELECT id FROM t ORDER BY usual, id LIMIT 9"
        self.client.query("CREATE MATERIALIZED VIEW copied AS SELECT id, usual FROM t")
        self.client.query("CREATE MATERIALIZED VIEW leading_ids AS " + query.replace("FROM t", "FROM copied"))
        self.compare({"SELECT * FROM leading_ids": query}, self.ask)
        self.database.run('ALTER TABLE t ALTER usual TYPE text COLLATE "de-x-icu"; DELETE FROM t WHERE id = 1', database="words")
        self.compare({"SELECT * FROM leading_ids": query, query: query}, self.ask)
        self.replace_server()
        self.change()
        self.compare({"SELECT * FROM leading_ids": query}, self.ask)
        self.database.run('ALTER TABLE t ALTER usual TYPE text COLLATE "default"; DELETE FROM t WHERE id = 2', database="words")
        self.compare({"SELECT * FROM leading_ids": query, query: query}, self.ask)

    @unittest.skipUnless(os.path.exists("/usr/share/i18n/locales/en_US"), "needs Debian's locales")
    def test_collation_of_the_c_library(self) -> None:
        folder = self.enterContext(tempfile.TemporaryDirectory())
        os.chmod(folder, 0o755)
        subprocess.run(["localedef", "-i", "en_US", "-f", "UTF-8", f"{folder}/en_US.UTF-8"], check=True)
        self.enterContext(mock.patch.dict(os.environ, LOCPATH=folder))
        self.fill("LC_COLLATE 'en_US.UTF-8'")
        self.compare_under_changes(for_columns(QUERIES + OF_POSTGRESQL, "usual"), for_columns(QUERIES[3:6], "usual"), self.ask, self.change)
        self.assertIn("lacks the locale tlh_QO.UTF-8", self.failure('SELECT MAX(usual COLLATE "tlh_QO") FROM t'))

    def test_bytes_and_unknown_orders(self) -> None:
        database = self.enterContext(Postgres())
        database.run(r"CREATE TABLE t (id int PRIMARY KEY, span int4range); INSERT INTO t VALUES (1, '[10,20)'), (2, '[9,20)')")
        self.start()
        self.declare(self.capture(database, "public.t", {}), ["span"])
        self.await_answer("SELECT span FROM t WHERE id = 2", ["[9,20)"])
        for query in ("SELECT id FROM t ORDER BY span", "SELECT MAX(span) FROM t", "SELECT id FROM t WHERE span < '[10,11)'"):
            self.assertIn("cast it to TEXT", self.failure(query))
        self.await_answer("SELECT id FROM t ORDER BY span::text", ["1"], ["2"])
        self.await_answer(r"SELECT '\x80'::bytea > '\x6100', MAX(b) FROM (SELECT '\xff'::bytea AS b UNION ALL SELECT '\x00'::bytea) s", ["t", r"\xff"])
        for name, error in {'"../en_US"': "not the name of a collation", "utf8mb4_turkish_ci": "none of MySQL's usual ones"}.items():
            self.assertIn(error, self.failure(f"SELECT 'a' COLLATE {name} < 'b'"))


@unittest.skipUnless(MARIADB, "needs Debian's mariadb-server")
class OfMariaDb(CollationsTest):
    COLUMNS = {"general": "utf8mb4_general_ci", "padded": "utf8mb4_bin", "swedish": "latin1_swedish_ci", "uca": "utf8mb4_unicode_520_ci",
               "accents": "utf8mb4_uca1400_nopad_as_ci"}

    def test_usual_collations(self) -> None:
        database = self.enterContext(MySql())
        columns = ", ".join(f"{name} varchar(20) COLLATE {collation}" for name, collation in self.COLUMNS.items())
        database.sql(f"CREATE TABLE t (id int PRIMARY KEY, {columns}); INSERT INTO t VALUES {rows_of(WORDS, range(40), 5)}")
        self.start()
        self.declare(self.capture(database, ".*[.]t", {}), list(self.COLUMNS))
        queries = [*QUERIES, "SELECT id FROM t WHERE X LIKE 'a%' OR X LIKE '_MILE'"]
        self.compare_under_changes(for_columns(queries, *self.COLUMNS), for_columns(queries[2:9], "general"), database.sql,
                                   lambda: database.sql(f"DELETE FROM t WHERE id % 5 = 0; INSERT INTO t VALUES {rows_of(WORDS, range(40, 60), 5)}"))

    def test_enums_and_sets(self) -> None:
        database = self.enterContext(MySql())
        database.sql("CREATE TABLE t (id int PRIMARY KEY, size enum('small', 'Medium', 'large'), tags set('y', 'x'), token uuid, ip inet6);"
                     "INSERT INTO t (id, size, tags) VALUES (1, 'large', 'x'), (2, 'small', 'y,x'), (3, 'medium', ''), (4, 'small', 'y');"
                     f"UPDATE t SET token = '{FIRST_ID}' WHERE id = 2")
        self.start()
        self.declare(self.capture(database, ".*[.]t", {}), ["size", "tags", "token", "ip"])
        queries = ["SELECT id FROM t ORDER BY size, id LIMIT 3", "SELECT id FROM t WHERE size = 'MEDIUM' OR size > 'p' OR tags = 'X'",
                   "SELECT MIN(size) AS a, MAX(size) AS b FROM t", "SELECT size, tags, COUNT(*) AS n FROM t GROUP BY size, tags",
                   f"SELECT id FROM t WHERE token = '{FIRST_ID.upper()}'"]
        self.compare_under_changes(queries, queries[:1], database.sql, lambda: database.sql("UPDATE t SET size = 'large' WHERE id = 4"))
        for column in "tags", "token":
            self.assertIn("cast it to TEXT", self.failure(f"SELECT id FROM t ORDER BY {column}"))
        self.assertIn("no change event has named its collation", self.failure("SELECT id FROM t WHERE ip = '::1'"))

    def test_weight_of_each_letter(self) -> None:
        database = self.enterContext(MySql())
        self.start()
        client = Client(self, self.port)
        letters = {"utf8mb4_general_ci": [*range(33, 0x600), *range(0x1E00, 0x2500), *range(0xFF00, 0xFFFE), 0x1F600],
                   "latin1_swedish_ci": [*range(33, 0x80), *range(0xA0, 0x100), *map(ord, "€ŠœŸ")]}
        for collation, points in letters.items():
            listed = ", ".join(f"({it})" for it in points)
            expected = database.sql(f"WITH p (n) AS (VALUES {listed}) SELECT n FROM p "
                                    f"ORDER BY CONVERT(CHAR(n USING utf32) USING {collation.split('_')[0]}) COLLATE {collation}, n")
            found = client.query(f"SELECT n FROM unnest('{{{','.join(map(str, points))}}}'::int[]) n ORDER BY chr(n) COLLATE {collation}, n")
            self.assertEqual([int(row[0]) for row in found], [int(row[0]) for row in expected], collation)


if __name__ == "__main__":
    unittest.main()
