"""Pools, an ORM, a shell and readers of data frames, with their default settings: each lists and reads the same as from PostgreSQL."""

import asyncio
import shutil
import sys
import tempfile
import unittest
from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace
from urllib.parse import urlsplit

from tests.harness import downloads
from tests.harness.databases.pgbouncer import PGBOUNCER, PgBouncer
from tests.harness.databases.postgres import PASSWORD, USER, unprivileged_folder
from tests.sql.interop.postgres_drivers import ALL, DRIVERS, SCALARS, TypesTest, lines_of, read_jdbc

TOOLS = downloads.make_importable("postgres-tools")
import asyncpg  # noqa: E402
import polars  # noqa: E402
import pyodbc  # noqa: E402
from pgcli.pgexecute import PGExecute  # noqa: E402


def plain_url(url: str) -> str:
    return f"postgresql://{USER}:{PASSWORD}@127.0.0.1:{urlsplit(url).port}/postgres"


async def read_asyncpg(url: str) -> list[object]:
    """The pool resets its connection after each call."""
    async with asyncpg.create_pool(plain_url(url), min_size=1, max_size=1) as pool:
        found: list[object] = [cell for row in await pool.fetch(ALL) for cell in row.items()]
        for number, (_, *values) in enumerate(SCALARS.values()):
            found.append(await pool.fetch(f"SELECT id FROM typed WHERE c{number} = ANY($1) ORDER BY id", values[:2]))
        found.append(await pool.fetch("SELECT tablename FROM pg_tables WHERE schemaname = ANY($1)", ["public"]))
        await pool.execute("SET TIME ZONE 'Asia/Tokyo'")
        found.append(await pool.fetchval("SHOW timezone") == "Asia/Tokyo")
        async with pool.acquire() as connection, connection.transaction():
            found += [row["id"] async for row in connection.cursor(ALL, prefetch=2)]
        return found


def read_sequelize(url: str) -> list[str]:
    return lines_of("env", f"NODE_PATH={downloads.installed('sequelize')}/node_modules", "node", "read_sequelize.cjs", plain_url(url))


def read_old_pgx(url: str) -> list[str]:
    with tempfile.TemporaryDirectory() as folder:
        shutil.copy(DRIVERS / "main.go", folder)
        Path(folder, "go.mod").write_text("module old\ngo 1.23.0\nrequire github.com/jackc/pgx/v5 v5.7.5\n", encoding="utf-8")
        return lines_of("go", "-C", folder, "run", "-mod=mod", ".", url)


def read_through_pgbouncer(url: str) -> list[str]:
    port, folder = urlsplit(url).port, unprivileged_folder()
    with PgBouncer(SimpleNamespace(port=port, folder=folder), mode="session") as bouncer:
        lines = read_jdbc(url.replace(f":{port}/", f":{bouncer.port}/"))
    shutil.rmtree(folder)
    return lines


def read_pgcli(url: str) -> Iterator[object]:
    """What it asks for its completions, and what it prints."""
    session = PGExecute(dsn=plain_url(url))
    yield session.search_path(), "public" in session.schemata(), "postgres" in session.databases(), list(session.foreignkeys())
    for listing in (session.tables, session.views, session.table_columns, session.view_columns, session.datatypes):
        yield from (it for it in listing() if it[0] == "public")
    yield [it for it in session.functions() if it.schema_name == "public"]
    session.conn.close()
    with tempfile.TemporaryDirectory() as home:
        lines = lines_of("env", f"HOME={home}", f"XDG_CONFIG_HOME={home}", f"PYTHONPATH={TOOLS}", sys.executable, "-m", "pgcli", plain_url(url),
                            "-c", ALL, "-c", r"\d written")
    yield from (line for line in lines if line.startswith("|"))


def read_polars(url: str) -> Iterator[object]:
    """Both engines use COPY. The first reads no long numbers and no arrays of dates, times or bytes, not even from PostgreSQL."""
    readable = "id, c0, c1, c2, c3, CASE WHEN id <> 1 THEN c4 END AS c4, c5, c6, c7, c8, c9, c10, c11, c12, c13, c15, c20, c21, c22"
    for engine, columns in (("connectorx", readable), ("adbc", "*")):
        frame = polars.read_database_uri(f"SELECT {columns} FROM typed", plain_url(url), engine=engine)
        yield frame.schema
        yield from frame.sort("id").to_dict(as_series=False).items()
    yield polars.read_database_uri("SELECT matviewname::text FROM pg_matviews", plain_url(url)).rows()


def read_odbc(url: str) -> Iterator[object]:
    cursor = pyodbc.connect(driver="{PostgreSQL Unicode}", server="127.0.0.1", port=urlsplit(url).port, database="postgres", uid=USER, pwd=PASSWORD).cursor()
    yield from cursor.tables(schema="public").fetchall()
    yield from (tuple(row)[:18] for row in cursor.columns("written").fetchall())
    yield cursor.primaryKeys("written").fetchall(), [tuple(row)[:10] for row in cursor.statistics("written").fetchall()]
    yield from (cell for row in cursor.execute(ALL).fetchall() for cell in row)
    yield [column[:2] for column in cursor.description]
    yield cursor.execute("SELECT id FROM typed WHERE c1 = ? AND c5 <> ?", 7, "é").fetchall()
    cursor.connection.close()


class Tools(TypesTest):
    def test_every_tool_lists_and_reads_every_type(self) -> None:
        self.start()
        readers = {"asyncpg": lambda url: asyncio.run(read_asyncpg(url)), "Sequelize": read_sequelize, "pgx 5.7": read_old_pgx,
                   "PgBouncer": read_through_pgbouncer, "pgcli": read_pgcli, "Polars": read_polars, "ODBC": read_odbc}
        for name, is_installed in (("PgBouncer", PGBOUNCER), ("ODBC", "PostgreSQL Unicode" in pyodbc.drivers())):
            if not is_installed:
                del readers[name]
                with self.subTest(name):
                    self.skipTest("needs Debian's pgbouncer and odbc-postgresql")
        self.compare_readers(f"postgresql://127.0.0.1:{self.port}/postgres?user={USER}&password={PASSWORD}", readers)


if __name__ == "__main__":
    unittest.main()
