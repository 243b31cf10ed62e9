"""The tables in PostgreSQL, and seeded changes of their rows."""

import random
from collections.abc import Sequence

from .columns import TYPES, Type

# With the columns of their keys. All have the column k, by which most joins go, and a version that each change renews.
TABLES = {"ta": ("id",), "tb": ("id",), "tc": ("id", "part")}
LAST_ID = 9


class Tables:
    def __init__(self, rng: random.Random, types: Sequence[Type]) -> None:
        self.rng, self.types = rng, types

    def definitions(self) -> str:
        columns = ", ".join(f"c_{it.name} {it.sql}" + f" COLLATE {it.collation}" * bool(it.collation) for it in self.types)
        labels = ", ".join(f"'{it}'" for it in TYPES["mood"].values)
        script = ["CREATE EXTENSION citext", f"CREATE TYPE mood AS ENUM ({labels})"]
        for name, key in TABLES.items():
            script.append(f"CREATE TABLE {name} (k int, {' int, '.join(key)} int, {columns}, version serial, PRIMARY KEY ({', '.join(key)}))")
            script += [self.insert(name) for _ in range(LAST_ID)]
        return "; ".join(script)

    def value(self, of: Type) -> str:
        return of.constant(None if self.rng.random() < 0.2 else self.rng.choice(of.values))

    def link(self) -> str:
        return self.rng.choice(["NULL", "1", "1", "2", "2", "3", "4"])

    def insert(self, table: str) -> str:
        key = [self.rng.randint(1, LAST_ID), self.rng.randint(1, 2)][:len(TABLES[table])]
        return f"INSERT INTO {table} VALUES ({', '.join([self.link(), *map(str, key), *map(self.value, self.types)])}) ON CONFLICT DO NOTHING"

    def change(self) -> str:
        table, row, other = self.rng.choice(list(TABLES)), self.rng.randint(1, LAST_ID), self.rng.randint(1, LAST_ID)
        values = ", ".join(f"c_{it.name} = {self.value(it)}" for it in self.rng.sample(self.types, (len(self.types) + 1) // 2))
        weights = {self.insert(table): 40,
                   f"UPDATE {table} SET version = DEFAULT, {values} WHERE id = {row}": 20,
                   f"UPDATE {table} SET version = DEFAULT, {values} WHERE k = {row % 4 + 1}": 5,
                   f"UPDATE {table} SET version = DEFAULT, k = {self.link()} WHERE id = {row}": 15,
                   f"UPDATE {table} SET version = DEFAULT, id = {other} WHERE id = {row} AND NOT EXISTS (SELECT FROM {table} WHERE id = {other})": 8,
                   f"DELETE FROM {table} WHERE id = {row}": 10,
                   f"DELETE FROM {table}": 0.5,
                   f"TRUNCATE {table}": 0.5}
        return self.rng.choices(list(weights), list(weights.values()))[0]

    def changes(self) -> str:
        return "; ".join(self.change() for _ in range(12))
