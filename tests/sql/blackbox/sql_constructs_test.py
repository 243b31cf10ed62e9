"""The constructs of PostgreSQL's grammar: each gives PostgreSQL's rows, or an error that names it."""

import re
import subprocess
import unittest

from tests.harness.databases.postgres import CLIENT, Postgres
from tests.harness.waiting import PATIENCE
from tests.sql.support.postgres_port import PostgresTest, Wire, needs_psql
from tests.sql.support.server import eventually

TABLES = {"users": "id INT PRIMARY KEY, name VARCHAR(20), team CHARACTER VARYING(5), tags INT[]",
          "posts": "id INT PRIMARY KEY, author INT, score NUMERIC(9, 2), weight DOUBLE PRECISION"}
ROWS = [*(f"INSERT INTO users VALUES ({it})" for it in ("1, 'ann', 'a', ARRAY[1, 2]", "2, 'bob', 'a', ARRAY[3]", "3, 'cy', NULL, NULL", "4, 'di', 'b', NULL")),
        *(f"INSERT INTO posts VALUES ({n}, {['NULL', 1, 2, 1][n % 4]}, {n * 7 % 5}.25, {n % 3})" for n in range(1, 12))]
CHANGES = ["DELETE FROM posts WHERE id IN (2, 7)", "INSERT INTO posts VALUES (20, 4, 9.5, 1), (21, 1, 0.1, 2)",
           "DELETE FROM users WHERE id = 2"]
# Equal values of different texts.
SPELLED = ["WITH s AS (SELECT id, concat(id % 3, CASE WHEN id % 2 = 0 THEN '.0' END)::jsonb AS x FROM p) ",
           "WITH s AS (SELECT id, CASE WHEN id % 2 = 0 THEN id % 3 * INTERVAL '1 day' ELSE id % 3 * INTERVAL '24 hours' END AS x FROM p) "]
EQUATING = ["SELECT min(id) AS a, count(*) AS b FROM s GROUP BY x",
            "SELECT count(DISTINCT x) AS a, (SELECT count(*) FROM (SELECT DISTINCT x FROM s) d) AS b FROM s",
            "SELECT DISTINCT ON (x) id AS a, 1 AS b FROM s ORDER BY x, id",
            "SELECT id AS a, count(*) OVER (PARTITION BY x) AS b FROM s",
            "SELECT id AS a, (SELECT t.id FROM s t WHERE t.x = s.x ORDER BY t.id DESC LIMIT 1) AS b FROM s",
            "SELECT s.id AS a, f.id AS b FROM s, LATERAL (SELECT t.id FROM s t WHERE t.x = s.x ORDER BY t.id LIMIT 2) f",
            "SELECT s.id AS a, t.id AS b FROM s JOIN s t ON s.x = t.x WHERE s.x IN (SELECT x FROM s WHERE id = 1)"]
# Pull queries and views read u and p, which show the tables. A view sorts its answer by the columns a and b.
VIEWS = [
    "SELECT DISTINCT ON (author) author AS a, id AS b, score FROM p ORDER BY author, score DESC, id",
    "SELECT DISTINCT ON (2, a) weight AS a, author AS b, id FROM p ORDER BY b DESC, 1, id DESC LIMIT 4 OFFSET 0",
    "SELECT DISTINCT ON (count(*)) author AS a, count(*) AS b FROM p GROUP BY author ORDER BY count(*), author",
    "SELECT DISTINCT ON (team) team AS a, 1 AS b FROM u",
    "SELECT id AS a, (SELECT DISTINCT ON (author) id FROM p WHERE author = u.id ORDER BY author, id DESC) AS b FROM u",
    "SELECT a, b FROM (SELECT DISTINCT ON (author) author AS a, row_number() OVER (ORDER BY id) AS b FROM p ORDER BY author, id DESC) x WHERE b <= 10",
    "SELECT id AS a, score AS b FROM (SELECT * FROM p OFFSET 0) x ORDER BY 2, 1 LIMIT '3'::int OFFSET 0",
    "SELECT id AS a, ntile(4) OVER w AS b, percent_rank() OVER v AS c, cume_dist() OVER v AS d, ntile(30) OVER w AS e FROM p "
    "WINDOW w AS (ORDER BY score, id), v AS (PARTITION BY author ORDER BY weight)",
    "SELECT author AS a, string_agg(id::text, ',') AS b FROM (SELECT * FROM p ORDER BY author, score DESC, p.id) x GROUP BY author",
    "SELECT 1 AS a, 2 AS b, json_agg(x) AS d, array_agg(n) FILTER (WHERE n > 1) AS c FROM (SELECT count(*) AS n, author FROM p GROUP BY 2 ORDER BY count(*), 2 DESC) x",
    "SELECT 1 AS a, 2 AS b, (SELECT json_object_agg(k, v) FROM (SELECT id, weight FROM p ORDER BY id DESC LIMIT 5) x (k, v)) AS c",
    "SELECT id AS a, -2 ^ id * 2 + 2 ^ 3 ^ 2 + weight ^ 2 AS b FROM p",
    "SELECT (SELECT count(*) FROM p) AS a, (SELECT max(name) FROM u) AS b",
    "WITH bounds AS (SELECT 2 AS low) SELECT id AS a, (SELECT id + low) AS b FROM p, bounds WHERE score > low",
    "SELECT name AS a, id AS b FROM u UNION ALL SELECT 'total', (SELECT count(*)::int FROM u) UNION ALL SELECT 'none', 0",
    "SELECT id AS a, generate_series(2, id) * 10 AS b FROM u",
    "SELECT n AS a, count(id) AS b FROM generate_series(0, 3) n LEFT JOIN p ON author = n GROUP BY n",
    "SELECT label AS a, id AS b FROM (VALUES ('a', 'first'), ('b', 'second')) v (team, label) JOIN u USING (team)",
    "SELECT id AS a, n AS b, x, y FROM u, unnest(tags, ARRAY[name]) WITH ORDINALITY z (x, y, n)",
    "SELECT u.id AS a, p.id AS b FROM u LEFT JOIN p ON p.author = u.id AND p.id = (SELECT max(id) FROM p q WHERE q.author = u.id)",
    "SELECT u.id AS a, p.id AS b FROM u FULL JOIN p ON p.author = u.id AND u.id < (SELECT count(*) FROM p q WHERE q.score = p.score)",
    SPELLED[0] + "SELECT id AS a, nullif(x, '1') AS b, nullif('2.00', x) AS c, nullif(x, NULL) AS d FROM s",
    "SELECT id AS a, d -> 0::int AS b, d ->> 1::text AS c, d -> 1 -> 'k'::text -> '0'::int AS e, (d -> 0)::int AS f, d -> (2 - 1) AS g, (d -> 1) - 'k' AS h "
    """FROM (SELECT id, concat('[', id, '.0, {"k": ["x"]}]')::jsonb AS d FROM u) x""",
    "SELECT id AS a, id * INTERVAL '1.5' DAY AS b, INTERVAL '1.5 day' AS c, INTERVAL '-2.9' HOUR AS d, INTERVAL '1.5' YEAR AS e, INTERVAL '1.5' MONTH AS f, "
    "INTERVAL '1.5' SECOND AS g, INTERVAL '1.55' SECOND(1) AS h, TIMESTAMP '2024-01-31' + INTERVAL '.5' MINUTE + INTERVAL '1.5' YEAR AS i FROM u",
    "SELECT id AS a, regexp_matches(name, '([a-n])(n)?', 'g')::text AS b FROM u",
    "SELECT id AS a, (regexp_matches(name, '[bn]', 'g'))[1] AS b FROM u",
    "SELECT id AS a, unnest(regexp_matches(name, '(.)(.)', 'g')) AS b FROM u",
    *(f"SELECT author AS a, 1 AS b FROM p {operator} SELECT nullif(id, 3), 1 FROM u" for operator in ("EXCEPT", "EXCEPT ALL", "INTERSECT")),
    "SELECT author AS a, 1 AS b FROM p INTERSECT ALL SELECT id % 3, 1 FROM p",
    "SELECT id AS a, count(*) FILTER (WHERE weight > 0) OVER (PARTITION BY author) AS b, "
    "sum(score) OVER (ORDER BY id ROWS BETWEEN 1 FOLLOWING AND UNBOUNDED FOLLOWING) AS c FROM p",
    "SELECT id AS a, (id % 3, team) IN (SELECT author, 'a' FROM p WHERE id < 6) AS b FROM u WHERE (id, 1.25) NOT IN (SELECT author, score FROM p)",
    "SELECT count(DISTINCT (author, score * weight)) AS a, count(u.*) AS b FROM p LEFT JOIN u ON u.id = author "
    "WHERE (p.id % 3, weight) IN (SELECT id, id * 1 FROM u) OR (author, p.id) IN ((2, 6), (NULL, 4))",
    *(rows + query for rows in SPELLED for query in EQUATING),
    "SELECT grouping(author, weight) * 100 + coalesce(author, 0) AS a, weight AS b, sum(score) AS total FROM p GROUP BY ROLLUP (author, weight)",
    "SELECT u.id AS a, n AS b, place FROM u LEFT JOIN LATERAL unnest(tags) WITH ORDINALITY t (n, place) ON true"]
PULLS = [
    *(f"SELECT author, score, weight > 0 AS heavy, count(*), grouping(score, author) FROM p WHERE id {rows} GROUP BY {groups} ORDER BY 1, 2, 3, 4, 5"
      for rows in ("> 0", "< 0") for groups in ("CUBE (author, score, heavy)", "ROLLUP ((author, score), 3)", "author, ROLLUP (score), CUBE (weight > 0)",
                                                "GROUPING SETS ((author, score), (), heavy, (), ROLLUP (p.author))")),
    "SELECT id, (SELECT count(*) FROM p WHERE author = u.id GROUP BY ROLLUP (score) ORDER BY 1 DESC LIMIT 1) FROM u ORDER BY id",
    "SELECT count(*), (SELECT 1 FROM u WHERE false GROUP BY ()) FROM p GROUP BY ()",
    "SELECT team, max(name) FROM u GROUP BY ROLLUP (team) HAVING count(*) > 1 ORDER BY grouping(team), team",
    "SELECT id, e FROM u LEFT JOIN LATERAL jsonb_array_elements(to_jsonb(tags)) e ON true ORDER BY 1, 2",
    "SELECT width_bucket(score, 0.25, 4.25, 3), width_bucket(weight, 2, 0, 4), width_bucket(id, 2, 9, 7), width_bucket(author, 9, 1.5, 2) FROM p ORDER BY id",
    "SELECT coalesce(sum(id * interval '1 hour'), interval '0'), interval '90' FROM u WHERE id < 0",
    "SELECT z, timestamptz '2024-07-01 12:00+00' AT TIME ZONE z FROM unnest('{HST,AKST,AKDT,PST,PDT,MST,MDT,CST,CDT,est,EDT,WET,BST,CET,CEST,EET,EEST,JST,KST,"
    "AEST,AEDT,NZST,NZDT}'::text[]) z",
    "SELECT u.id, x.* FROM u LEFT JOIN LATERAL (SELECT count(*), sum(score) FROM (SELECT * FROM p WHERE author = u.id ORDER BY id LIMIT 2) p) x ON true ORDER BY 1",
    "SELECT u.id, x.id FROM u LEFT JOIN LATERAL (SELECT id FROM p WHERE id > u.id * 3 ORDER BY id LIMIT 2 OFFSET 1) x ON x.id % 2 = 0 ORDER BY 1, 2",
    "SELECT u.id, x.* FROM u, LATERAL (SELECT p.id, y.n FROM (SELECT * FROM p WHERE author = u.id) p LEFT JOIN LATERAL "
    "(SELECT count(*) AS n FROM (SELECT * FROM p q WHERE q.score = p.score AND q.id > u.id) q) y ON true) x WHERE x.id > 2 ORDER BY 1, 2",
    "SELECT t, x.* FROM u, unnest(tags) t CROSS JOIN LATERAL (SELECT t * 2 AS twice, name) x ORDER BY 1 LIMIT 2",
    "SELECT column_name, d.description FROM information_schema.columns c LEFT JOIN pg_description d ON d.objsubid = c.ordinal_position AND d.objoid = "
    "(SELECT oid FROM pg_class WHERE relname = c.table_name AND relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = c.table_schema)) "
    "WHERE table_name = 'users' ORDER BY 1",
    "SELECT * FROM unnest(ARRAY[1, 2, 3], ARRAY['a'], ARRAY[1, 2, 3]) z (a, b, c)",
    *(f"SELECT id FROM p ORDER BY id {page}" for page in (
        "LIMIT CAST(2 AS bigint) OFFSET (3 - 1) * 2", "LIMIT NULL OFFSET '9'", "OFFSET 1::int8 LIMIT least(5, 2)", "FETCH FIRST (2) ROWS ONLY OFFSET 1")),
    "SELECT id, author = 1 IS NULL, author IS NULL = false, id IN (1, 2) IS TRUE, (author > 1) IS NOT UNKNOWN, author ISNULL, author NOTNULL FROM p ORDER BY 1",
    "WITH x AS MATERIALIZED (SELECT ALL name FROM ONLY u) SELECT name::varchar(2), CAST(12345 AS character varying(3)) FROM x ORDER BY 1",
    *(f"SELECT id FROM p ORDER BY id LIMIT CASE WHEN {test} THEN 2 WHEN 1 <> 1 THEN 1 / 0 END" for test in (
        "1 <= 1 AND NOT 2 < 1", "NULL OR 3 > 2", "NOT (NULL AND true)", "nullif(1, 1) IS NOT NULL")),
    "WITH t AS (SELECT DATE '2024-02-28' + nullif(n, 0) AS t FROM generate_series(0, 4) n) "
    "SELECT (a.t, b.t) OVERLAPS (c.t, d.t::timestamp) FROM t a, t b, t c, t d ORDER BY a.t, b.t, c.t, d.t",
    "SELECT (TIME '10:00', TIME '12:00') OVERLAPS (TIME '11:00', TIME '13:00')",
    "SELECT id, tags && '{2,3}', tags && ARRAY[NULL, 3], ARRAY[name, NULL, 'x']::varchar(2)[] FROM u ORDER BY 1",
    "SELECT u.id, p IS DISTINCT FROM NULL, EXISTS (SELECT FROM p q WHERE q.author = u.id) FROM u LEFT JOIN p ON p.id = u.id * 4 ORDER BY 1",
    "SELECT (SELECT array_to_json(array_agg(x ORDER BY id)) FROM (SELECT id, weight FROM p WHERE author = u.id) x) FROM u ORDER BY id",
    "SELECT generate_series(1, 9, 4), generate_series(1, 2)::text, ARRAY(SELECT generate_series(3, 1))",
    "SELECT * FROM (SELECT id, regexp_matches(team, 'a') FROM u) q ORDER BY 1",
    "SELECT id, regexp_matches(team, 'a') FROM u ORDER BY 1",
    "SELECT id, generate_series(1, id) FROM u WHERE id < 4 ORDER BY 1, 2",
    "SELECT generate_series(1, id) FROM u WHERE id = 3",
    "SELECT id, unnest(tags) FROM u ORDER BY 1, 2",
    "SELECT jsonb_array_elements_text(to_jsonb(tags)) AS t FROM u WHERE id = 1",
    "SELECT regexp_matches('a1 b2', '(.)([0-9])', 'g'), '[5, 6]'::jsonb -> 0::int, INTERVAL '1.5' DAY",
    "SELECT id, (team, id) > ('a', 1), (id, team) <= (3, 'a'), (id, team, 1) = (3, 'a', 1), (team, id) <> ('a', 3) FROM u ORDER BY 1",
    *(f"SELECT id, (id, team) {test} FROM u ORDER BY 1" for test in (
        "IN ((1, 'a'), (3, 'a'), (NULL, 'b'))", "NOT IN (VALUES (1, 'a'), (3, 'a'), (NULL, 'b'))", "IN (SELECT author, 'a' FROM p WHERE id = u.id * 2)")),
    "SELECT id FROM u WHERE id NOT IN ((SELECT author FROM p WHERE id < 0)) AND id IN ((SELECT author FROM p)) AND id IN (VALUES (1), (3))",
    "SELECT count(x), json_agg(id.* ORDER BY id.id) FROM (SELECT NULL::int AS n) x, (SELECT id, team FROM u) id",
    SPELLED[0] + "SELECT count(DISTINCT (x, 1)) FROM s",
    "WITH j AS (SELECT u.id FROM u JOIN p USING (id)) SELECT " + " + ".join(["(SELECT count(*) FROM j)"] * 40),
    "SELECT 1 EXCEPT SELECT 2",
    "SELECT id FROM p EXCEPT SELECT id FROM u INTERSECT SELECT 2 UNION ALL SELECT 3 EXCEPT ALL (SELECT id FROM p ORDER BY id DESC LIMIT 2) ORDER BY 1",
    "SELECT id FROM u WHERE id IN (SELECT author FROM p WHERE p.id > u.id EXCEPT VALUES (2)) ORDER BY id",
    "SELECT DATE '2024-02-29' + TIME '13:25:00.000001', TIME '01:00' + DATE '1969-12-31'",
    "VALUES (1, 'a'), (2, 'b')"]
# By the words that the error must have.
REFUSED = {
    "GROUPING SETS": ["CREATE MATERIALIZED VIEW v AS SELECT id FROM u WHERE 2 IN (SELECT count(*) FROM p WHERE author = u.id GROUP BY ROLLUP (score))"],
    "GROUP BY": ["SELECT team FROM u GROUP BY DISTINCT team"],
    "NATURAL JOIN": ["SELECT * FROM u NATURAL JOIN p", "SELECT * FROM u a NATURAL LEFT JOIN p b WHERE true"],
    "TABLESAMPLE": ["SELECT * FROM u TABLESAMPLE SYSTEM (10)", "SELECT * FROM u a TABLESAMPLE BERNOULLI (10)"],
    "FOR UPDATE": ["SELECT * FROM users FOR UPDATE", "SELECT * FROM users WHERE id = 1 LIMIT 1 FOR NO KEY UPDATE SKIP LOCKED"],
    "Call it in FROM": ["SELECT DISTINCT ON (team) unnest(tags) FROM u ORDER BY team, id"],
    "GENERATE_SERIES": ["SELECT count(*) FROM u GROUP BY generate_series(1, 2)", "SELECT generate_series(1, 2), count(*) FROM u GROUP BY 1",
                        "SELECT id FROM u ORDER BY generate_series(1, 2)"],
    "after ->": ["SELECT '[[1], [2], [3]]'::jsonb -> 2 - 1", "SELECT '[1]'::jsonb -> 0::bigint::int",
                 "CREATE MATERIALIZED VIEW v AS SELECT id, to_jsonb(tags) -> 2 - 1 AS x FROM u"],
    "After - ": ["""SELECT '{"b": 1}'::jsonb - 'a' -> 'b'"""],
    "INTERVAL DAY": ["SELECT '1.5'::interval day", "SELECT INTERVAL '1 day 2 hours' DAY", "SELECT (id || ' hours')::interval day FROM u",
                     "CREATE MATERIALIZED VIEW v AS SELECT id, '36 hours'::interval day FROM u"],
    "WITH TIES": ["SELECT * FROM u ORDER BY team FETCH FIRST 1 ROW WITH TIES"],
    "SELECT INTO": ["SELECT id INTO other FROM u"],
    "without columns": ["SELECT FROM u"],
    "TABLE name": ["TABLE u", "SELECT * FROM (TABLE u) x"],
    "ROWS FROM": ["SELECT * FROM ROWS FROM (generate_series(1, 2))"],
    "USING": ["SELECT id FROM u ORDER BY id USING <", "SELECT * FROM u JOIN p USING (id) AS j", "DELETE FROM users USING p WHERE false"],
    "Nested joins": ["SELECT 1 FROM u JOIN p JOIN users ON true ON true"],
    "around a join": ["SELECT 1 FROM u LEFT JOIN (p JOIN users ON true) ON true"],
    "alias of a join": ["SELECT 1 FROM (u JOIN p ON true) j"],
    "with types": ["SELECT * FROM json_to_record('{}') AS x (a int)"],
    "offset of a window frame": ["SELECT sum(id) OVER (ORDER BY weight RANGE 1.5 PRECEDING) FROM p"],
    "LIMIT": ["SELECT id FROM u LIMIT (SELECT 1)"],
    "column names": ["SELECT a FROM u x (a)", "CREATE MATERIALIZED VIEW v (a) AS SELECT id FROM u"],
    "one side": ["SELECT 1 FROM u LEFT JOIN p ON EXISTS (SELECT 1 FROM p q WHERE q.id = u.id + p.id)"],
    "LATERAL": ["CREATE MATERIALIZED VIEW v AS SELECT u.id, x.score FROM u, LATERAL (SELECT * FROM (SELECT * FROM p WHERE author = u.id) p) x"],
    "subquery's FROM": ["CREATE MATERIALIZED VIEW v AS SELECT id, (SELECT count(*) FROM (SELECT * FROM p WHERE author = u.id) p) AS n FROM u"],
    "reads no stream": ["CREATE MATERIALIZED VIEW v AS SELECT 1 AS a"],
    "GROUPS": ["SELECT sum(id) OVER (ORDER BY id GROUPS 1 PRECEDING) FROM u"],
    "EXCLUDE": ["SELECT sum(id) OVER (ORDER BY id ROWS 1 PRECEDING EXCLUDE TIES) FROM u"],
    "named window": ["SELECT sum(id) OVER (w ORDER BY id) FROM u WINDOW w AS (PARTITION BY team)"],
    "FILTER": ["SELECT array_agg(id) FILTER (WHERE id > 1) OVER () FROM u"],
    "NTH_VALUE": ["SELECT nth_value(id, 2) OVER () FROM u"],
    "row constructor": ["SELECT 1 FROM u WHERE (id, name) IS DISTINCT FROM (1, 'a')"],
    "OVERLAPS": ["SELECT (now(), INTERVAL '1 day') OVERLAPS (now(), now())"],
    "SYMMETRIC": ["SELECT 1 BETWEEN SYMMETRIC 2 AND 0"],
    "NORMALIZED": ["SELECT name IS NOT NORMALIZED FROM u"],
    "OVERLAY": ["SELECT overlay('abc' PLACING 'x' FROM 2)"],
    "VARIADIC": ["SELECT concat(VARIADIC ARRAY['a'])"],
    "XMLELEMENT": ["SELECT xmlelement(NAME a, 'b')"],
    "slice": ["SELECT tags[1:2] FROM u", "SELECT tags[:2] FROM u"],
    "array of arrays": ["SELECT ARRAY[[1], [2]]"],
    "Bit strings": ["SELECT B'01'"],
    "U&": ["SELECT U&'\\0041' UESCAPE '\\'"],
    "type name": ["SELECT point '(1,2)'", "SELECT double precision '1'"],
    "interval": ["SELECT INTERVAL '1 2:03' DAY TO MINUTE"],
    "TIME WITH TIME ZONE": ["SELECT '1:00'::time with time zone"],
    "CHAR(n)": ["SELECT name::char(3) FROM u"],
    "ALTER SCHEMA": ["ALTER SCHEMA other RENAME TO another"],
    **{f"operator {it} ": [f"SELECT id {it} 2 FROM u"] for it in ("|", "#", "<<", ">>")},
    "operator |/ ": ["SELECT |/ 4"],
    "operator <-> ": ["SELECT point(1, 2) <-> point(2, 3)"],
    "UPDATE": ["UPDATE users SET name = 'a'", "WITH x AS (UPDATE users SET name = 'a' RETURNING id) SELECT * FROM x"],
    "ON CONFLICT": ["INSERT INTO users (id) VALUES (1) ON CONFLICT DO NOTHING"],
    "RETURNING": ["INSERT INTO users (id) VALUES (9) RETURNING id", "DELETE FROM users WHERE id = 1 RETURNING *"],
    "without WHERE": ["DELETE FROM users"],
    "NOT NULL": ["CREATE TABLE t (a INT NOT NULL)"],
    "DEFAULT": ["CREATE TABLE t (a INT DEFAULT 1)"],
    "PRIMARY KEY": ["CREATE TABLE t (a INT, PRIMARY KEY (a))"],
    "ALTER TABLE": ["ALTER TABLE users DROP COLUMN name CASCADE"],
    "CREATE FUNCTION": ["CREATE FUNCTION f(int) RETURNS int LANGUAGE sql AS 'SELECT 1'"],
    "CREATE TYPE": ["CREATE TYPE e AS ENUM ('a')"],
    "Options of a plain view": ["CREATE VIEW v AS SELECT * FROM users WITH CHECK OPTION"],
    "An index on": ["CREATE INDEX ON users (name)", "CREATE INDEX ON u (lower(name))"],
    "A UNIQUE index": ["CREATE UNIQUE INDEX ON u (name)"],
    "A partial index": ["CREATE INDEX ON u (name) WHERE id > 1"],
    "CREATE TEMP": ["CREATE TEMP TABLE t (a INT)"],
    "ANALYZE": ["EXPLAIN (ANALYZE) SELECT 1", "EXPLAIN ANALYZE SELECT 1", "ANALYZE"],
    "SCROLL": ["DECLARE c SCROLL CURSOR FOR SELECT 1"],
    **{it.split()[0]: [it] for it in ("TRUNCATE users", "GRANT SELECT ON u TO PUBLIC", "COMMENT ON TABLE users IS 'a'", "LOCK users", "DO 'BEGIN END'",
                                      "PREPARE q AS SELECT 1", "LISTEN a")}}
ALL = "SELECT id, score FROM p ORDER BY id"
# Each is one message of a session.
CURSOR_SCRIPTS = [
    ["BEGIN", f"DECLARE c NO SCROLL CURSOR FOR {ALL}", "FETCH 0 FROM c", "FETCH c", "FETCH FORWARD 2 IN c", "MOVE 2 c", "FETCH RELATIVE 2 c",
     "FETCH ABSOLUTE 9 FROM c", "FETCH ALL c", "FETCH NEXT FROM c", "MOVE ALL IN c", "CLOSE c", "FETCH c", "ROLLBACK"],
    [f"DECLARE c CURSOR FOR {ALL}", f'DECLARE "C" CURSOR WITH HOLD FOR {ALL}', 'FETCH FIRST FROM "C"', "BEGIN", 'FETCH "C"', "ROLLBACK", 'FETCH "C"',
     f'DECLARE "C" CURSOR WITH HOLD FOR {ALL}', "DISCARD ALL", 'FETCH "C"'],
    [f"DECLARE c CURSOR FOR {ALL}; FETCH 2 c", "FETCH c"],
    *(["BEGIN", f"DECLARE a CURSOR FOR {ALL}; DECLARE next CURSOR WITH HOLD FOR {ALL}", "FETCH a; FETCH 3 next; FETCH a", end, "FETCH a", "FETCH next"]
      for end in ("COMMIT", "ROLLBACK")),
    ["BEGIN", f"DECLARE a CURSOR FOR {ALL}", "SAVEPOINT s", f"DECLARE b CURSOR FOR {ALL}", "FETCH a", "ROLLBACK TO s", "FETCH a", "FETCH b", "FETCH a"],
    ["BEGIN", "DECLARE c CURSOR FOR SELECT absent FROM p", "ROLLBACK", "BEGIN", "DECLARE c CURSOR FOR SELECT 1 / (id - id) FROM p", "FETCH c"],
    ["BEGIN READ ONLY", "DECLARE c BINARY CURSOR FOR SELECT 1633837924", "FETCH c", "CLOSE ALL", "FETCH c"]]


@needs_psql
class Constructs(PostgresTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.database = cls.enterClassContext(Postgres())

    def setUp(self):
        super().setUp()
        self.start({"ksql.output.topic.name.prefix": self.id().rpartition(".")[2]})
        self.database.run("DROP SCHEMA public CASCADE; CREATE SCHEMA public")
        for name, columns in TABLES.items():
            view = f"VIEW {name[0]} AS SELECT * FROM {name}"
            self.database.run(f"CREATE TABLE {name} ({columns}); CREATE {view}")
            self.ours(f"CREATE TABLE {name} ({columns}) WITH (kafka_topic='{name}{self.port}', format='JSON', partitions=2); CREATE MATERIALIZED {view}")
        self.change(ROWS)

    def ours(self, text):
        return self.database.run(text, port=self.port)

    def change(self, statements):
        self.database.run(";".join(statements))
        self.ours(";".join(statements))
        self.await_equal({f"SELECT id FROM {it} ORDER BY 1": f"SELECT id FROM {it} ORDER BY 1" for it in "up"})

    def await_equal(self, queries):
        for ours, theirs in queries.items():
            expected = self.database.run(theirs)
            eventually(f"{expected!r} of {theirs}", lambda ours=ours, expected=expected: self.ours(ours) == expected)

    def test_pull_queries_have_the_rows_of_postgresql(self):
        for text in [*(f"SELECT * FROM ({it}) q ORDER BY a, b" for it in VIEWS), *VIEWS[:3], *PULLS]:
            with self.subTest(text):
                self.assertEqual(self.ours(text), self.database.run(text))
        self.assertEqual(self.ours("SELECT explode(generate_series(2, 1)), generate_series(5, 6)[2], coalesce(generate_series(1, 2))"), "2|6|{1,2}\n1|6|{1,2}")
        wire = Wire(self, self.port)
        self.assertEqual(wire.run("SELECT id FROM p ORDER BY 1 LIMIT CAST($1 AS int) OFFSET ($2 - 1) * $1", "2", "3"), ["5", "6"])
        optional = "SELECT id FROM u WHERE $1 = '' OR id > $1::int ORDER BY 1 LIMIT CASE WHEN $2 THEN 1 WHEN $3 > 0 THEN $3 END"
        self.assertEqual([wire.run(optional, *it) for it in (("", "t", "0"), ("1", "f", "2"), ("2", "f", "-1"))], [["1"], ["2", "3"], ["3", "4"]])
        self.assertEqual(wire.run("SELECT ntile($1) OVER (ORDER BY id) FROM u", "2"), ["1", "1", "2", "2"])
        self.assertEqual(wire.run("SELECT DISTINCT ON (team) name FROM u ORDER BY name"), ["42000"])

    def test_views_follow_the_rows_of_postgresql(self):
        queries = {}
        for number, text in enumerate(VIEWS):
            self.assertNotIn("WARNING", self.psql(f"CREATE MATERIALIZED VIEW v{number} AS {text}").replace("ERROR", "WARNING"), text)
            columns = self.database.run(f"\\t off\nSELECT * FROM ({text}) q LIMIT 0").splitlines()[0].replace("|", ", ")
            queries[f"SELECT {columns} FROM v{number} ORDER BY a, b"] = f"SELECT * FROM ({text}) q ORDER BY a, b"
        self.await_equal(queries)
        self.change(CHANGES)
        self.await_equal(queries)

    def test_an_insert_of_several_rows_writes_all_or_none(self):
        self.assertIn("Expected 1 values, but got 2", self.psql("INSERT INTO users (id) VALUES (7), (8, 9)"))
        self.assertEqual(self.psql("INSERT INTO users (id) VALUES (8), (9)").strip(), "INSERT 0 2")
        wire = Wire(self, self.port)
        self.assertEqual(wire.run("INSERT INTO users (id, name) VALUES ($1, $2), ($3, $4)", "10", "x", "11", "y"), [])
        self.await_equal({"SELECT id FROM u WHERE id > 4 ORDER BY 1": "SELECT generate_series(8, 11)"})
        self.assertIn("ONE_ROW", self.ours("EXPLAIN SELECT 1"))

    def test_a_stream_can_be_counted(self):
        self.ours("CREATE STREAM seen (n INT) WITH (kafka_topic='seen', value_format='JSON', partitions=2)")
        self.assertEqual(self.ours("SELECT count(*) FROM seen"), "0")
        self.ours("".join(f"INSERT INTO seen VALUES ({n});" for n in (1, 1, 4)))
        self.assertEqual(self.ours("SELECT count(*) FROM seen; SELECT name, count(*) FROM seen JOIN u ON id = n GROUP BY 1 ORDER BY 1"), "3\nann|2\ndi|1")
        self.assertEqual(self.ours("SELECT n FROM seen ORDER BY n DESC"), "4\n1\n1")

    def test_what_is_missing_is_named(self):
        cases = [(words, text) for words, texts in REFUSED.items() for text in texts]
        self.database.run("CREATE SCHEMA IF NOT EXISTS other; CREATE TABLE IF NOT EXISTS other.t (a INT); ALTER VIEW u RENAME TO shown; CREATE TABLE u AS TABLE users;"
                          + "".join(f"BEGIN; {text}; ROLLBACK;" for _, text in cases))
        answers = re.findall("ERROR:  (.*)", self.psql(*(text for _, text in cases)))
        self.assertEqual(len(answers), len(cases), answers)
        for (words, text), answer in zip(cases, answers, strict=True):
            with self.subTest(text):
                self.assertRegex(answer, f"^0A000: .*{re.escape(words)}")
        wire = Wire(self, self.port)
        for text in ("SELECT 1 +", "SELECT * FORM u", "SELECT (1", "SELECT id FROM u WHERE id = = 1", "SELECT u.id a b FROM u", "CREATE TABEL t (a INT)"):
            self.assertEqual(wire.run(text), ["42601"], text)

    def test_cursors_answer_as_in_postgresql(self):
        for script in CURSOR_SCRIPTS:
            with self.subTest(script):
                ours, theirs = (subprocess.run([*self.database.psql(port=port), "-vON_ERROR_STOP=0", "-vQUIET=off", "-vVERBOSITY=sqlstate", *(f"-c{it}" for it in script)],
                                               env=CLIENT, capture_output=True, timeout=PATIENCE, check=False) for port in (self.port, None))
                self.assertEqual((ours.stdout, ours.stderr), (theirs.stdout, theirs.stderr.replace(b"22012", b"22000")))

    def test_a_cursor_streams_more_than_it_holds(self):
        wire = Wire(self, self.port)
        rows = "SELECT a * 1000 + b, repeat('x', 100) FROM generate_series(0, $1::int) a, generate_series(1, 1000) b ORDER BY 1"
        self.assertEqual(wire.run(f"DECLARE c CURSOR WITH HOLD FOR {rows}", "199"), [])
        self.assertEqual(wire.run("FETCH 2 c") + wire.run("SELECT 7") + wire.run("MOVE 199997 c") + wire.run("FETCH 2 c"), ["1", "2", "7", "200000"])


if __name__ == "__main__":
    unittest.main()
