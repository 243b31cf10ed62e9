"""Seeded queries over the sources and over each other, each with a batch query that must give the same rows."""

import dataclasses
import enum
import random
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from .expressions import Expression, Scope, call, labelled
from .model import SECOND, Column, Order, Query, Relation, Source, Type

LONG_GRACE = "GRACE PERIOD 100 DAYS"  # longer than any input
RETENTION = "RETENTION 200 DAYS, "
COUNT = call(Type.BIGINT, "COUNT(*)")


class Join(enum.Enum):
    STREAM = enum.auto()
    LOOKUP = enum.auto()  # of a stream in a table
    TABLE = enum.auto()
    FOREIGN_KEY = enum.auto()


class Result(enum.Enum):
    ROWS = enum.auto()
    REPARTITIONED = enum.auto()
    GROUPS = enum.auto()
    WINDOWS = enum.auto()
    WINDOWS_BY_KEY = enum.auto()


@dataclass(frozen=True)
class Shape:
    of_table: bool
    result: Result
    joins: tuple[Join, ...] = ()


# Queries take these in turn, so that a small set has all of them.
SHAPES = [
    Shape(False, Result.ROWS), Shape(False, Result.REPARTITIONED), Shape(True, Result.ROWS), Shape(False, Result.GROUPS),
    Shape(True, Result.GROUPS), Shape(False, Result.WINDOWS_BY_KEY), Shape(False, Result.WINDOWS),
    Shape(False, Result.ROWS, (Join.STREAM,)), Shape(False, Result.ROWS, (Join.LOOKUP,)), Shape(True, Result.ROWS, (Join.TABLE,)),
    Shape(True, Result.ROWS, (Join.FOREIGN_KEY,)), Shape(False, Result.WINDOWS, (Join.STREAM,)), Shape(False, Result.WINDOWS, (Join.LOOKUP,)),
    Shape(True, Result.GROUPS, (Join.FOREIGN_KEY,)), Shape(False, Result.WINDOWS_BY_KEY), Shape(False, Result.WINDOWS),
    Shape(False, Result.GROUPS, (Join.STREAM,)), Shape(True, Result.GROUPS, (Join.TABLE,)),
    Shape(False, Result.ROWS, (Join.STREAM, Join.LOOKUP)), Shape(False, Result.REPARTITIONED, (Join.LOOKUP, Join.STREAM)),
    Shape(True, Result.ROWS, (Join.TABLE, Join.TABLE)), Shape(True, Result.ROWS, (Join.FOREIGN_KEY, Join.TABLE)),
    Shape(False, Result.ROWS, (Join.STREAM, Join.STREAM)), Shape(False, Result.ROWS, (Join.STREAM,)), Shape(True, Result.GROUPS)]


def columns_of(relation: Relation, alias: str) -> list[Expression]:
    return [Expression(f"{alias}.{each.name}", f"{alias}.{each.name}", each.type, each.is_label, each.is_exact) for each in relation.columns]


def flat(column: str) -> str:
    return column.replace(".", "_")


class Alignment(enum.IntEnum):
    """Where the server keeps records of several partitions in time order (docs/streams.md)."""

    NONE = 0
    REPARTITIONS = 1
    RESULTS = 2  # also in the topic of a PARTITION BY


class Builder:
    """Builds one query, clause by clause."""

    def __init__(self, rng: random.Random, shape: Shape, relations: Sequence[Relation], alignment: Alignment) -> None:
        self.rng, self.shape, self.relations, self.alignment = rng, shape, relations, alignment
        self.inputs: list[Relation] = []
        partitions = relations[0].partitions
        first = self.choose(shape.of_table, lambda each: not shape.joins or (each.key_width == 1 and each.partitions == partitions))
        self.first = columns_of(first, "a")
        self.columns, self.key = list(self.first), self.first[: first.key_width]
        self.key_columns = list(self.key)  # all that the server takes for the key
        self.sql = self.batch = f"{first.name} a"
        self.time, self.order, self.is_moved, self.keeps_rows = "a.ts", first.order, False, True

    def choose(self, is_table: bool, fits: Callable[[Relation], bool], is_constant: bool = False) -> Relation:
        found = [each for each in self.relations if each.is_table == is_table and each not in self.inputs and fits(each)
                 and (isinstance(each, Source) and each.is_constant) == is_constant]
        sources = [each for each in found if isinstance(each, Source)]
        self.inputs.append(self.rng.choice(sources if self.rng.random() < 0.5 else found))
        return self.inputs[-1]

    def moved(self, order: Order) -> Order:
        self.is_moved = True
        return order if order == Order.ALL and self.alignment >= Alignment.REPARTITIONS else Order.NONE

    def rekey(self, key: list[Expression]) -> None:
        if key != self.key:
            self.order, self.key_columns = self.moved(self.order), list(key)
        self.key = key

    def short_grace(self) -> str:
        return f"GRACE PERIOD {self.rng.choice([0, 0, 1, 10])} SECONDS"

    def stream_label(self, columns: list[Expression]) -> Expression:
        return columns[0] if self.rng.random() < 0.5 else Scope(self.rng, columns).label()

    def add_join(self, kind: str, right: Relation, alias: str, on: tuple[Expression, Expression], within: str = "", during: str = "") -> None:
        condition = f"ON {on[0].sql} = {on[1].sql}"
        self.sql += f" {kind} JOIN {right.name} {alias} {within}{condition}"
        self.batch += f" {kind} JOIN {right.name}{'_history' * (right.is_table and bool(during))} {alias} {condition}{during}"
        self.columns += columns_of(right, alias)
        self.key_columns.append(on[1])
        if kind == "RIGHT":
            self.key = [on[1]]
        elif kind == "FULL OUTER":
            self.key = [labelled(call(Type.STRING, "ROWKEY", *on, batch="COALESCE({}, {})"))]

    def join_kind(self, allows_outer: bool) -> str:
        return self.rng.choice(["INNER", "LEFT", *["RIGHT", "FULL OUTER"] * (allows_outer and len(self.shape.joins) == 1)])

    def join_stream(self, alias: str) -> None:
        right = self.choose(False, lambda each: True)
        columns = columns_of(right, alias)
        on = self.stream_label(self.first), self.stream_label(columns)
        self.rekey([on[0]])
        is_ordered = self.order == Order.ALL == (right.order if on[1] == columns[0] else self.moved(right.order))
        kind = self.join_kind(True) if is_ordered else "INNER"
        before, after = self.rng.choice([(5, 5), (20, 20), (60, 60), (0, 30), (30, 2)])
        span = f"{before} SECONDS" if before == after else f"({before} SECONDS, {after} SECONDS)"
        self.add_join(kind, right, alias, on, f"WITHIN {span} {self.short_grace() if is_ordered else LONG_GRACE} ",
                      f" AND {alias}.ts BETWEEN {self.time} - {before * SECOND} AND {self.time} + {after * SECOND}")
        self.time = f"GREATEST({self.time}, {alias}.ts)"
        # A row without a partner comes when its window has closed, with its own time.
        self.order = Order.ALL if is_ordered and kind == "INNER" else Order.NONE

    def join_lookup(self, alias: str) -> None:
        self.rekey([self.stream_label(self.first)])
        right = self.choose(True, lambda each: isinstance(each, Source) and each.partitions == self.inputs[0].partitions,
                            is_constant=self.order != Order.ALL)
        self.add_join(self.join_kind(False), right, alias, (self.key[0], columns_of(right, alias)[0]),
                      during=f" AND {self.time} >= {alias}.ts AND {self.time} < {alias}.until")

    def join_table(self, alias: str, by_foreign_key: bool) -> None:
        foreign_keys = [column for column in self.first[1:] if column.is_label] * by_foreign_key
        right = self.choose(True, lambda each: each.key_width == 1 and (bool(foreign_keys) or each.partitions == self.inputs[0].partitions))
        self.add_join(self.join_kind(not foreign_keys), right, alias, (self.rng.choice(foreign_keys or self.key), columns_of(right, alias)[0]))

    def filter(self, scope: Scope) -> list[Expression]:
        """Its second part passes the markers, and enough rows for the queries that read this one."""
        label, bound = next(column for column in scope.columns if column.is_label), self.rng.choice(["k13", "k2", "k3"])
        return [call(Type.BOOLEAN, f"({{}} OR {{}} >= '{bound}')", scope.condition(), label)] * (self.rng.random() < 0.5)

    def build(self, name: str) -> Query:
        for join, alias in zip(self.shape.joins, "bc"):
            if join == Join.STREAM:
                self.join_stream(alias)
            elif join == Join.LOOKUP:
                self.join_lookup(alias)
            else:
                self.join_table(alias, join == Join.FOREIGN_KEY)
        scope = Scope(self.rng, self.columns)
        is_grouped = self.shape.result not in (Result.ROWS, Result.REPARTITIONED)
        return (self.aggregate if is_grouped else self.project)(name, scope, self.filter(scope))

    def project(self, name: str, scope: Scope, where: list[Expression]) -> Query:
        partition = ""
        if self.shape.result == Result.REPARTITIONED:
            self.rekey([self.rng.choice([column for column in scope.columns if column.is_label and column not in self.key_columns] or self.key)])
            partition = f" PARTITION BY {self.key[0].sql}"
        # One column of each input shows a missing partner.
        values = [scope.label(), *(self.rng.choice(columns_of(each, alias)) for each, alias in zip(self.inputs, "abc")),
                  *(scope.value() for _ in range(self.rng.randint(1, 4)))]
        selected = self.key + [dataclasses.replace(each, sql=f"AS_VALUE({each.sql})") if each in self.key_columns else each for each in values]
        sql, batch = clause("WHERE", where)
        is_mixed = self.is_moved and (bool(self.shape.joins) or self.alignment < Alignment.RESULTS)
        order = Order.NONE if is_mixed else min(self.order, Order.PARTITION)
        time = "" if self.shape.of_table else f", {self.time} AS ts"
        return self.query(name, selected, f" FROM {self.sql}{sql}{partition} EMIT CHANGES", f"{time} FROM {self.batch}{batch}",
                          self.shape.of_table, order=order)

    def aggregate(self, name: str, scope: Scope, where: list[Expression]) -> Query:
        of_table = self.shape.of_table
        self.rekey(self.key if self.shape.result == Result.WINDOWS_BY_KEY else scope.group_key())
        # PostgreSQL groups the rows of a subquery, which has the columns, the key and the window.
        keys = [f"key{index}" for index in range(len(self.key))]
        key = [dataclasses.replace(each, batch=name) for each, name in zip(self.key, keys)]
        arguments = Scope(self.rng, [dataclasses.replace(each, batch=flat(each.batch)) for each in self.columns])
        values = [COUNT, *(arguments.aggregate(of_table) for _ in range(self.rng.randint(1, 3)))]
        having = [call(Type.BOOLEAN, "COUNT(*) > 0")] * of_table + self.filter(Scope(self.rng, [key[0], *values]))
        window = "" if self.shape.result == Result.GROUPS else self.rng.choice(["TUMBLING", "HOPPING", "SESSION"])
        is_final = bool(window) and self.order != Order.NONE and self.rng.random() < 0.4
        (where_sql, where_batch), (having_sql, having_batch) = clause("WHERE", where), clause("HAVING", having)
        inner = [f"{each.batch} AS {flat(each.batch)}" for each in self.columns] + [f"{each.batch} AS {key}" for each, key in zip(self.key, keys)]
        rows = f"SELECT {', '.join(inner)}{f', {self.time} AS ts' * bool(window)} FROM {self.batch}{where_batch}"
        window_sql, rows, bounds = self.window(window, rows, keys) if window else ("", rows, [])
        present = " AND ".join(f"{key} IS NOT NULL" for key in keys)
        return self.query(name, key + bounds + values,
                          f" FROM {self.sql}{window_sql}{where_sql} GROUP BY {', '.join(each.sql for each in key)}{having_sql} "
                          f"EMIT {'FINAL' if is_final else 'CHANGES'}",
                          f" FROM ({rows}) r WHERE {present} GROUP BY {', '.join(keys + ['w'] * bool(window))}{having_batch}",
                          True, window=window, is_final=is_final)

    def window(self, kind: str, rows: str, keys: list[str]) -> tuple[str, str, list[Expression]]:
        """The clause; the rows with their window in `w`; its bounds."""
        size = self.rng.choice([3, 10, 20, 60] if kind == "SESSION" else [5, 30, 60, 3600])
        advance = self.rng.choice([size // 5, size * 2 // 5, size // 2]) if kind == "HOPPING" else size
        span = {"TUMBLING": f"SIZE {size} SECONDS", "HOPPING": f"SIZE {size} SECONDS, ADVANCE BY {advance} SECONDS", "SESSION": f"{size} SECONDS"}
        self.keeps_rows = self.order == Order.NONE or self.rng.random() < 0.6
        sql = f" WINDOW {kind} ({span[kind]}, {RETENTION * self.keeps_rows}{LONG_GRACE if self.order == Order.NONE else self.short_grace()})"
        size, advance = size * SECOND, advance * SECOND
        if kind == "SESSION":
            in_time = f"OVER (PARTITION BY {', '.join(keys)} ORDER BY ts)"
            rows = f"SELECT *, COUNT(*) FILTER (WHERE gap > {size}) {in_time} AS w FROM (SELECT *, ts - lag(ts) {in_time} AS gap FROM ({rows}) r) r"
            start, end = "MIN(ts)", "MAX(ts)"
        else:
            rows = f"SELECT * FROM ({rows}) r, generate_series(ts / {advance} * {advance}, ts - {size} + 1, -{advance}) w"
            start, end = "w", f"w + {size}"
        return sql, rows, [Expression("WINDOWSTART", start, Type.BIGINT), Expression("WINDOWEND", end, Type.BIGINT)]

    def query(self, name: str, selected: list[Expression], sql: str, batch: str, is_table: bool, order: Order = Order.NONE, window: str = "",
              is_final: bool = False) -> Query:
        columns = [Column(f"c{index}", each.type, each.is_label, each.is_exact) for index, each in enumerate(selected)]
        return Query(name=name, is_table=is_table, columns=columns, partitions=self.inputs[0].partitions, key_width=len(self.key), order=order,
                     select="SELECT " + ", ".join(f"{each.sql} AS {column.name}" for each, column in zip(selected, columns)) + sql,
                     batch="SELECT " + ", ".join(f"{each.batch} AS {column.name}" for each, column in zip(selected, columns)) + batch,
                     inputs=self.inputs, window=window, is_final=is_final, keeps_rows=self.keeps_rows,
                     properties=self.rng.choice([{}, {"cache.max.bytes.buffering": "0"}, {"cache.max.bytes.buffering": "1000000"}]))


def clause(word: str, conditions: list[Expression]) -> tuple[str, str]:
    if not conditions:
        return "", ""
    return f" {word} " + " AND ".join(each.sql for each in conditions), f" {word} " + " AND ".join(each.batch for each in conditions)


def generate_queries(rng: random.Random, sources: list[Source], count: int, alignment: Alignment) -> list[Query]:
    """A query may read earlier ones, in chains of up to four."""
    queries: list[Query] = []
    for number in range(count):
        readable = [each for each in queries if not each.window and len(each.lineage()) < 4]
        queries.append(Builder(rng, SHAPES[number % len(SHAPES)], [*sources, *readable], alignment).build(f"q{number}"))
    return queries
