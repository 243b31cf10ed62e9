"""PostgreSQL and MariaDB behind one interface, with values as text."""

import contextlib
from collections.abc import Callable, Sequence

from tests.harness.databases import mysql, postgres
from tests.sql.support.postgres_client import Client

Row = tuple[str | None, ...]
Session = Callable[[str], list[Row]]


class Database:
    def __init__(self, stack: contextlib.ExitStack, kind: str = "postgresql") -> None:
        self.stack, self.is_postgres = stack, kind == "postgresql"
        self.server = stack.enter_context(postgres.Postgres() if self.is_postgres else mysql.MySql(kind))
        self.schema = "public" if self.is_postgres else mysql.DATABASE
        self.run = self.session()

    def session(self) -> Session:
        """Each of its statements sees all earlier commits."""
        if self.is_postgres:
            client = Client(self.stack, self.server.port, user=postgres.USER, password=postgres.PASSWORD)
            return lambda text: list(map(tuple, client.query(text)))
        session = self.stack.enter_context(self.server.session())
        session.sql("SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED")
        return lambda text: [tuple(None if value is None else str(value) for value in row) for row in session.sql(text)]

    def insert(self, table: str, rows: Sequence[Sequence[str | int]]) -> None:
        for first in range(0, len(rows), 5000):
            self.run(f"INSERT INTO {table} VALUES " + ",".join(f"({','.join(map(mysql.literal, row))})" for row in rows[first:first + 5000]))

    def series(self, last: int) -> str:
        """A table whose column `seq` counts from 1."""
        return f"generate_series(1, {last}) seq" if self.is_postgres else f"seq_1_to_{last}"
