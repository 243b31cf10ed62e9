"""Each of PostgreSQL's clients reads the same from a view as from a table of PostgreSQL with the same rows."""

import datetime
import os
import subprocess
import sys
import threading
import unittest
from decimal import Decimal
from pathlib import Path

from tests.harness import downloads
from tests.harness.databases.postgres import PASSWORD, PROGRAMS, USER, Postgres
from tests.sql.support.postgres_port import PostgresTest

downloads.make_importable("postgres-drivers", first=True)
import pandas  # noqa: E402
import psycopg  # noqa: E402
import psycopg2  # noqa: E402
import sqlalchemy  # noqa: E402

DRIVERS = Path(__file__).with_name("drivers")
# By PostgreSQL's type: ours, and the values.
SCALARS = {
    "bool": ("BOOLEAN", True, False, True, False),
    "int4": ("INT", 7, -2**31, 2**31 - 1, 0),
    "int8": ("BIGINT", 2**53 + 1, -2**63, 2**63 - 1, 0),
    "float8": ("DOUBLE", 0.1, -1.7976931348623157e308, 5e-324, 100.0),
    "numeric(30,6)": ("DECIMAL(30, 6)", *map(Decimal, ("19.99", "-123456789012345678901234.000001", "0.00001", "0"))),
    "text": ("STRING", "\\'; DROP TABLE typed; -- $${x} $1", "", 'é😀 "{,}"\n', "NULL"),
    "bytea": ("BYTES", b"\0\xff'\\", b"", bytes(range(256)), b"a"),
    "date": ("DATE", *map(datetime.date.fromisoformat, ("2024-02-29", "1969-12-31", "9999-12-31", "1700-01-01"))),
    "time": ("TIME", *map(datetime.time.fromisoformat, ("13:25:01.5", "00:00", "23:59:59.999", "10:00:10"))),
    "timestamp": ("TIMESTAMP", *map(datetime.datetime.fromisoformat, ("2024-02-29 13:25:01.12", "1969-12-31 23:59:59.999", "2200-01-01", "2000-01-01")))}
# Our type and value, and the JSON.
NESTED = [("MAP<STRING, INT>", "MAP('Key' := 1)", '{"Key":1}'), ("ARRAY<ARRAY<INT>>", "ARRAY[ARRAY[1], ARRAY[2, 3]]", "[[1],[2,3]]"),
          ("STRUCT<a INT, b ARRAY<STRING>>", "STRUCT(a := 1, b := ARRAY['x'])", '{"a":1,"b":["x"]}')]
ALL = "SELECT * FROM typed ORDER BY id"


def fill(connection, nested):
    columns = [values for _, *values in SCALARS.values()]
    for row, arrays in enumerate(([[*it, None] for it in columns], [[]] * 10, [it[:1] for it in columns], [None] * 10)):
        connection.execute(f"INSERT INTO written VALUES ({'%s, ' * 21}{', '.join(nested)})", [row, *(it[row] for it in columns), *arrays])
    connection.execute("INSERT INTO written (id) VALUES (4)")


def definitions(types):
    return ", ".join(f"c{number} {name}" for number, name in enumerate(types))


def read_cursor(cursor):
    cursor.execute(ALL)
    yield [(column.name, column.type_code, column.precision, column.scale) for column in cursor.description]
    yield from (bytes(it) if isinstance(it, memoryview) else it for row in cursor.fetchall() for cell in row
                for it in ([len(cell), *cell] if isinstance(cell, list) else [cell]))
    for condition, value in (("id = ANY(%s)", []), ("NOT c1 = ANY(%s)", []), ("c1 <> ALL(%s)", []),
                             ("c9 + %s = '2000-01-02 00:00:01.5'", datetime.timedelta(1, 1.5))):
        cursor.execute(f"SELECT id FROM typed WHERE {condition} ORDER BY id", [value])
        yield cursor.fetchall()
    for number, (_, *values) in enumerate(SCALARS.values()):
        for value in values:
            cursor.execute(f"SELECT id FROM typed WHERE c{number} = %s ORDER BY id LIMIT %s", [value, 9])
            yield cursor.fetchall()
    cursor.execute("SELECT count(*), max(t.id) FROM public.typed t WHERE id = ANY(%s)", [[1, 2, 9]])
    yield cursor.fetchall(), [column.name for column in cursor.description]
    cursor.connection.rollback()
    cursor.connection.close()


def read_frames(url, driver):
    engine = sqlalchemy.create_engine(url.replace("postgresql", f"postgresql+{driver}", 1))
    query = sqlalchemy.text("SELECT * FROM typed WHERE id < :id ORDER BY id")
    for frame in (pandas.read_sql(query, engine, params={"id": 9}), pandas.read_sql_table("typed", engine).sort_values("id")):
        yield frame.dtypes.to_dict()
        frame["c6"] = frame["c6"].map(bytes, na_action="ignore")
        frame["c16"] = frame["c16"].map(lambda items: [it if it is None else bytes(it) for it in items], na_action="ignore")
        yield from frame.to_dict("list").items()
    inspector = sqlalchemy.inspect(engine)
    yield inspector.get_table_names(), inspector.get_materialized_view_names(), inspector.get_schema_names()
    yield from inspector.get_columns("typed")
    yield inspector.get_pk_constraint("written"), inspector.get_indexes("written"), inspector.get_foreign_keys("written")
    engine.dispose()


def read_server_cursors(url, driver):
    engine = sqlalchemy.create_engine(url.replace("postgresql", f"postgresql+{driver}", 1))
    with engine.connect().execution_options(stream_results=True, max_row_buffer=2) as connection:
        for row in connection.execute(sqlalchemy.text("SELECT * FROM typed WHERE id < :id ORDER BY id"), {"id": 9}):
            yield from (bytes(it) if isinstance(it, memoryview) else it for cell in row for it in (cell if isinstance(cell, list) else [cell]))
    engine.dispose()


def read_binary_cursor(url):
    with psycopg.connect(url) as connection, connection.cursor("rows", binary=True) as cursor:
        cursor.execute(ALL).scroll(1)
        yield [(column.name, column.type_code, column.precision, column.scale) for column in cursor.description]
        yield from (cell for row in cursor for cell in row)


def read_django(url):
    return lines_of("env", f"PYTHONPATH={downloads.installed('django')}", sys.executable, "read_django.py", url)


def lines_of(*command):
    return subprocess.check_output(command, cwd=DRIVERS, encoding="utf-8", env=os.environ | {"CGO_ENABLED": "0"}, timeout=900).splitlines()


def read_jdbc(url):
    return lines_of("java", "-Duser.timezone=Asia/Tokyo", "-cp", f"{downloads.installed('pgjdbc')}/libs/*", "ReadTypes.java", f"jdbc:{url}")


READERS = {
    "psql": lambda url: lines_of(f"{PROGRAMS}/psql", "-X", url, "-c", ALL, "-c", r"\d written"),
    "psycopg 2": lambda url: read_cursor(psycopg2.connect(url).cursor()),
    "psycopg 3, text": lambda url: read_cursor(psycopg.connect(url).cursor()),
    "psycopg 3, binary and prepared": lambda url: read_cursor(psycopg.connect(url, prepare_threshold=0).cursor(binary=True)),
    "psycopg 3, values in the text": lambda url: read_cursor(psycopg.ClientCursor(psycopg.connect(url))),
    "pandas on psycopg 2": lambda url: read_frames(url, "psycopg2"),
    "pandas on psycopg 3": lambda url: read_frames(url, "psycopg"),
    "SQLAlchemy's stream_results on psycopg 2": lambda url: read_server_cursors(url, "psycopg2"),
    "SQLAlchemy's stream_results on psycopg 3": lambda url: read_server_cursors(url, "psycopg"),
    "psycopg 3, a binary cursor": read_binary_cursor,
    "Django": read_django,
    "pgjdbc": read_jdbc,
    "pgx": lambda url: lines_of("go", "run", ".", url)}


class TypesTest(PostgresTest):
    def compare_readers(self, url, readers):
        reference = f"postgresql://127.0.0.1:{self.enterContext(Postgres()).port}/postgres?user={USER}&password={PASSWORD}"
        view = "CREATE MATERIALIZED VIEW typed AS SELECT * FROM written"
        with psycopg.connect(reference) as connection:
            connection.execute(f"CREATE TABLE written (id int PRIMARY KEY, {definitions([*SCALARS, *(f'{it}[]' for it in SCALARS), *['json'] * 3])})")
            fill(connection, [f"'{text}'" for _, _, text in NESTED])
            connection.execute(view)
        with psycopg.connect(url) as connection:
            types = [it[0] for it in SCALARS.values()]
            columns = definitions([*types, *(f"ARRAY<{it}>" for it in types), *(it[0] for it in NESTED)])
            connection.execute(f"CREATE TABLE written (id INT PRIMARY KEY, {columns}) WITH (kafka_topic='written', format='JSON', partitions=2)")
            fill(connection, [value for _, value, _ in NESTED])
            connection.execute(view)
            connection.commit()
            self.assertEqual(len(connection.execute(ALL).fetchall()), 5)
        for name, read in readers.items():
            with self.subTest(name):
                expected = list(map(repr, read(reference)))
                self.assertGreater(len(expected), 30)
                self.assertEqual(list(map(repr, read(url))), expected)
                print(f"{name}: {len(expected)} results are equal")


class Drivers(TypesTest):
    secure = True

    def setUp(self):
        super().setUp()
        self.start()
        user, password = self.platform.auth
        self.url = f"postgresql://127.0.0.1:{self.port}/postgres?user={user}&password={password}&sslmode=verify-full&sslrootcert={self.platform.ca}"

    def test_every_client_reads_every_type(self):
        self.compare_readers(self.url, READERS)

    def test_psycopg_commits_and_rolls_back(self):
        self.psql("CREATE STREAM kept (n INT) WITH (kafka_topic='kept', value_format='JSON', partitions=2)",
                  "CREATE MATERIALIZED VIEW kept_count AS SELECT count(*) AS n FROM kept")
        for number, driver in enumerate((psycopg, psycopg2), 1):
            connection = driver.connect(self.url)
            cursor = connection.cursor()
            for end in connection.rollback, connection.commit:
                cursor.executemany("INSERT INTO kept VALUES (%s)", [(n,) for n in range(100)])
                end()
            cursor.execute("SELECT n FROM kept_count")
            self.assertEqual(cursor.fetchall(), [(100 * number,)])
            cursor.execute("INSERT INTO kept VALUES (0)")
            connection.close()

    def test_psycopg_pipelines_streams_and_cancels(self):
        with psycopg.connect(self.url, autocommit=True) as connection:
            connection.execute("CREATE STREAM live (n INT) WITH (kafka_topic='live', value_format='JSON', partitions=1); SET 'auto.offset.reset' = 'earliest'")
            connection.cursor().executemany("INSERT INTO live VALUES (%s)", [(n,) for n in range(100)])
            rows = connection.cursor().stream("SELECT n FROM live EMIT CHANGES")
            self.assertEqual([next(rows)[0] for _ in range(100)], list(range(100)))
            threading.Thread(target=connection.cancel_safe).start()
            self.assertRaises(psycopg.errors.QueryCanceled, next, rows)
            self.assertEqual(connection.execute("SELECT 1").fetchall(), [(1,)])


if __name__ == "__main__":
    unittest.main()
