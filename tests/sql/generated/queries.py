"""Seeded queries that have one answer, apart from the order of rows and the choice among equal values."""

import itertools
import random
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace

from tests.harness.databases.postgres import literal

from .columns import AGGREGATES, COMPARABLE, OPERATIONS, SUMS, TYPES, Form, Type
from .tables import TABLES
from .tree import QUERY, Node, listed, node

COMPARISONS = ["=", "=", "<>", "<", "<=", ">", ">="]
DIRECTIONS = ["", "", " DESC", " NULLS FIRST", " DESC NULLS LAST"]
FRAMES_OF_PEERS = ["", "", " RANGE BETWEEN UNBOUNDED PRECEDING AND UNBOUNDED FOLLOWING", " RANGE BETWEEN CURRENT ROW AND UNBOUNDED FOLLOWING"]
FRAMES_OF_ROWS = [" ROWS 1 PRECEDING", " ROWS UNBOUNDED PRECEDING", " ROWS BETWEEN 1 PRECEDING AND 2 FOLLOWING", " ROWS BETWEEN 2 PRECEDING AND 1 PRECEDING"]

# Each node's kind is the name of its type.
Scope = list[Node]


@dataclass
class Rows:
    """A FROM clause, or a part of one."""
    text: Node
    columns: Scope
    key: list[str] | None  # columns that tell all rows apart


@dataclass
class Query:
    text: Node
    types: list[str]


class Generator:
    """`depth` limits the nesting of queries, and `size` that of expressions."""

    def __init__(self, rng: random.Random, types: Sequence[Type]) -> None:
        self.rng, self.types = rng, [it.name for it in types]
        self.numbers = itertools.count()
        self.named: list[tuple[str, list[str]]] = []  # the queries of WITH, and their types

    def chance(self, share: float) -> bool:
        return self.rng.random() < share

    def one_of(self, *choices: tuple[float, Callable[[], Node]]) -> Node:
        return self.rng.choices([it for _, it in choices], [weight for weight, _ in choices])[0]()

    def any_type(self, scope: Scope) -> str:
        return self.rng.choice(scope).kind if scope else "int"

    def constant(self, of: str) -> Node:
        return node(TYPES[of].constant(None if self.chance(0.05) else self.rng.choice(TYPES[of].values)), kind=of)

    def column(self, of: str, scope: Scope) -> Node:
        found = [it for it in scope if it.kind == of]
        return self.rng.choice(found) if found else self.constant(of)

    def forms(self, forms: Sequence[Form], of: str | None = None) -> list[Form]:
        return [it for it in forms if of in (None, it[0]) and all(each in self.types for each in (it[0], *it[2:]))]

    def call(self, form: Form, scope: Scope, size: int) -> Node:
        return node(form[1], *(self.value(it, scope, size) for it in form[2:]), kind=form[0])

    def value(self, of: str, scope: Scope, size: int, depth: int = 0) -> Node:
        if size <= 0 or self.chance(0.4):
            return self.column(of, scope)

        def combined(template: str) -> Node:
            second = self.constant(of) if self.chance(0.5) else self.value(of, scope, size - 1)
            return node(template, self.value(of, scope, size - 1, depth), second, kind=of)

        forms = self.forms(OPERATIONS, of)
        return self.one_of(
            (5 * bool(forms), lambda: self.call(self.rng.choice(forms), scope, size - 1)),
            (3, lambda: combined(self.rng.choice(["COALESCE", "COALESCE", "NULLIF", "GREATEST", "LEAST"]) + "($0, $1)")),
            (1, lambda: node("CASE WHEN $0 THEN $1 ELSE $2 END", self.condition(scope, size - 1, depth), self.value(of, scope, size - 1),
                             self.constant(of), kind=of)),
            (4 * (of == "bool"), lambda: self.condition(scope, size - 1, depth)),
            (3 * (depth > 0), lambda: self.scalar_subquery(of, scope, depth - 1)))

    def comparable(self, of: str) -> str:
        others = [it for group in COMPARABLE if of in group for it in group if it in self.types]
        return self.rng.choice(others) if others and self.chance(0.25) else of

    def condition(self, scope: Scope, size: int, depth: int = 0) -> Node:
        of = self.any_type(scope)

        def test(template: str, *others: Node) -> Node:
            return node(f"({template})", self.value(of, scope, size), *others, kind="bool")

        def operand() -> Node:
            untyped = node(literal(self.rng.choice(TYPES[of].values)))
            return self.one_of((1, lambda: untyped), (1, lambda: self.constant(of)), (2, lambda: self.value(self.comparable(of), scope, size - 1, depth)))

        def part() -> Node:
            return self.condition(scope, size - 1, depth)

        sign, negation = self.rng.choice(COMPARISONS), self.rng.choice(["", "NOT "])
        return self.one_of(
            (6, lambda: test(f"$0 {sign} $1", operand())),
            (2, lambda: test(f"$0 IS {negation}NULL")),
            (1, lambda: test(f"$0 IS {negation}DISTINCT FROM $1", operand())),
            (1, lambda: test(f"$0 {negation}IN ($1, $2)", operand(), operand())),
            (0.5, lambda: test(f"($0, $1) {sign} ($2, $3)", self.column("int", scope), operand(), self.column("int", scope))),
            (1, lambda: test(f"$0 {negation}BETWEEN $1 AND $2", operand(), operand())),
            (3 * (size > 0), lambda: node(self.rng.choice(["($0 OR $1)", "($0 OR $1)", "($0 AND $1)", "(NOT $0 OR $1)"]), part(), part(), kind="bool")),
            (2 * (depth > 0), lambda: node(f"({negation}EXISTS ($0))", self.select(depth - 1, scope).text, kind="bool")),
            (3 * (depth > 0), lambda: test(self.rng.choice([f"$0 {negation}IN ($1)"] * 2 + [f"$0 {sign} ANY ($1)", f"$0 {sign} ALL ($1)"]),
                                           self.select(depth - 1, scope * self.chance(0.4), [of]).text)))

    def scalar_subquery(self, of: str, outer: Scope, depth: int) -> Node:
        outer = outer * self.chance(0.7)
        if self.forms(AGGREGATES, of) and self.chance(0.75):
            rows = self.source(depth)
            total = self.aggregate(rows.columns, of)
            return node("($0)", node("SELECT $0 FROM $1$2", listed("", [total], least=1), rows.text, self.where(rows, outer, depth), kind=QUERY), kind=of)
        return node("($0)", self.ordered(self.plain(depth, outer, [of]), " LIMIT 1").text, kind=of)

    def aggregate(self, scope: Scope, of: str | None = None, forms: Sequence[Form] = AGGREGATES) -> Node:
        # By name first, since there are many forms of MIN and COUNT.
        found = self.forms(forms, of)
        name = self.rng.choice(found + list({it[1]: it for it in found}.values()) * 4)[1]
        form = self.rng.choice([it for it in found if it[1] == name])
        filters = [node(" FILTER (WHERE $0)", self.condition(scope, 0))] * self.chance(0.15)
        return node("$0$1", node(form[1], *self.call(form, scope, 1).children), listed("", filters), kind=form[0])

    def derived(self, template: str, types: list[str], *children: Node) -> Rows:
        alias = f"s{next(self.numbers)}"
        return Rows(node(f"{template} {alias}", *children), [node(f"{alias}.x{n}", kind=it) for n, it in enumerate(types)], None)

    def source(self, depth: int) -> Rows:
        if self.named and self.chance(0.5):
            return self.derived(*self.rng.choice(self.named))
        if depth > 0 and self.chance(0.3):
            query = self.query(depth - 1)
            return self.derived("($0)", query.types, query.text)
        table, alias = self.rng.choice(list(TABLES)), f"t{next(self.numbers)}"
        key = [f"{alias}.{it}" for it in TABLES[table]]
        columns = [node(it, kind="int") for it in (*key, f"{alias}.k", f"{alias}.k")] + [node(f"{alias}.c_{it}", kind=it) for it in self.types]
        return Rows(node(f"{table} {alias}"), columns, key)

    def link(self, left: Scope, right: Scope, sign: str = "=") -> Node:
        shared = [it.kind for it in right if any(it.kind == other.kind for other in left)]
        of = "int" if not shared or ("int" in shared and self.chance(0.5)) else self.rng.choice(shared)
        other = self.comparable(of)
        if not any(it.kind == other for it in right):
            other = of
        return node(f"$0 {sign} $1", self.value(of, left, self.chance(0.15)), self.column(other, right), kind="bool")

    def join(self, left: Rows, depth: int) -> Rows:
        """Its text is only that of the join."""
        kind = self.rng.choices(["JOIN", "LEFT JOIN", "RIGHT JOIN", "FULL JOIN", "CROSS JOIN", "LATERAL", "UNNEST"], [8, 8, 3, 4, 1, 2, "ints" in self.types])[0]
        if kind == "LATERAL":
            query = self.select(0, left.columns)
            right = self.derived("($0)", query.types, query.text)
            text = node(self.rng.choice([" CROSS JOIN LATERAL $0", " LEFT JOIN LATERAL $0 ON true"]), right.text)
        elif kind == "UNNEST":
            right = self.derived("unnest($0)", ["int"], self.column("ints", left.columns))
            text = node(" CROSS JOIN $0 (x0)", right.text)
        else:
            right = self.source(depth)
            sign = "=" if kind == "FULL JOIN" or self.chance(0.85) else self.rng.choice(["<", ">=", "<>", "IS NOT DISTINCT FROM"])
            conditions = [self.link(left.columns, right.columns, sign)]
            if self.chance(0.3):
                conditions.append(self.link(left.columns, right.columns) if self.chance(0.3) else self.condition(left.columns + right.columns, 1))
            text = node(f" {kind} $0$1", right.text, listed(" ON ", conditions * (kind != "CROSS JOIN"), " AND ", least=1))
            if kind != "CROSS JOIN" and left.key and right.key and not left.text.children and self.chance(0.15):
                text = node(f" {kind} $0 USING (k)", right.text)
        return Rows(text, left.columns + right.columns, left.key + right.key if left.key and right.key else None)

    def sources(self, depth: int, outer: Scope) -> Rows:
        rows = first = self.source(depth)
        joins = []
        for _ in range(self.rng.choices([0, 1, 2], [5, 4, 1] if depth > 0 and not outer else [6, 1, 0])[0]):
            rows = self.join(rows, depth)
            joins.append(rows.text)
        return Rows(node("$0$1", first.text, listed("", joins, " ")), rows.columns, rows.key)

    def where(self, rows: Rows, outer: Scope, depth: int) -> Node:
        conditions = [self.link(outer, rows.columns, "=" if self.chance(0.8) else self.rng.choice(COMPARISONS))] if outer else []
        if self.chance(0.45):
            conditions.append(self.condition(rows.columns + outer * self.chance(0.2), 1, depth))
        return listed(" WHERE ", conditions, " AND ")

    def result(self, start: str, items: Sequence[Node], rows: Rows, *clauses: Node) -> Query:
        named = listed("", [node(f"$0 AS x{n}", it) for n, it in enumerate(items)], least=1)
        template = f"{start} $0 FROM $1" + "".join(f"${n + 2}" for n in range(len(clauses)))
        return Query(node(template, named, rows.text, *clauses, kind=QUERY), [it.kind for it in items])

    def items(self, scope: Scope, types: list[str] | None, depth: int) -> list[Node]:
        return [self.value(it, scope, self.rng.choice([0, 1, 2]), depth) for it in types or [self.any_type(scope) for _ in range(self.rng.randint(1, 4))]]

    def plain(self, depth: int, outer: Scope, types: list[str] | None) -> Query:
        rows = self.sources(depth, outer)
        return self.result("SELECT DISTINCT" if self.chance(0.15) else "SELECT", self.items(rows.columns, types, depth), rows, self.where(rows, outer, depth))

    def grouped(self, depth: int, outer: Scope, types: list[str] | None) -> Query:
        rows = self.sources(depth, outer)
        # A key's text must be the same in each of its places, so it does not shrink.
        keys = [self.value(self.any_type(rows.columns), rows.columns, self.chance(0.3)) for _ in range(self.rng.choice([0, 1, 1, 1, 2]))]
        keys = [node(str(it), kind=it.kind) for it in keys]
        wanted: Sequence[str | None] = [it for it in types or [] if self.forms(AGGREGATES, it)] or [None] * self.rng.randint(1, 3)
        totals = [self.aggregate(rows.columns, it) for it in wanted]
        items = self.items(keys + totals, types, 0) if types or self.chance(0.2) else keys[self.chance(0.15):] + totals
        having = [self.condition([*keys, self.aggregate(rows.columns)], 0)] * self.chance(0.2)
        return self.result("SELECT", items, rows, self.where(rows, outer, depth), listed(" GROUP BY ", keys), listed(" HAVING ", having))

    def window(self, rows: Rows) -> Node:
        of = self.any_type(rows.columns)
        parts = listed("PARTITION BY ", [self.column(self.any_type(rows.columns), rows.columns)] * self.chance(0.6))
        order = f" ORDER BY {self.column(self.any_type(rows.columns), rows.columns)}{self.rng.choice(DIRECTIONS)}"
        total = self.aggregate(rows.columns, forms=SUMS)
        choices = [(total, ""), (total, order + self.rng.choice(FRAMES_OF_PEERS)),
                   (node(self.rng.choice(["rank()", "dense_rank()"]), kind="big"), order)]
        if "double" in self.types:
            choices += [(node(self.rng.choice(["percent_rank()", "cume_dist()"]), kind="double"), order)] * self.chance(0.3)
        if rows.key:
            order += "".join(f", {it}" for it in rows.key)
            name = self.rng.choice(["lag($0)", "lead($0)", "lag($0, 2)", "first_value($0)", "last_value($0)"])
            choices += [(self.rng.choice([node("row_number()", kind="big"), node("ntile(3)", kind="int")]), order), (total, order + self.rng.choice(FRAMES_OF_ROWS)),
                        (node(name, self.column(of, rows.columns), kind=of), order + self.rng.choice(["", *FRAMES_OF_ROWS]))]
        call, rest = self.rng.choice(choices)
        return node(f"$0 OVER ($1{rest})", node("$0", call), parts, kind=call.kind)

    def windowed(self, depth: int) -> Query:
        rows = self.sources(depth, [])
        items = self.items(rows.columns, None, 0)[:2] + [self.window(rows) for _ in range(self.rng.choice([1, 1, 2]))]
        return self.result("SELECT", items, rows, self.where(rows, [], 0))

    def first_of_each(self, depth: int) -> Query:
        rows = self.sources(depth, [])
        items = self.rng.choices(rows.columns, k=3)
        order = ", ".join(f"{it}{self.rng.choice(DIRECTIONS)}" for it in items)
        return self.result(f"SELECT DISTINCT ON ({items[0]})", items, rows, self.where(rows, [], 0), node(f" ORDER BY {order}"))

    def ordered(self, query: Query, limit: str) -> Query:
        directions = tuple(self.rng.choice(DIRECTIONS) for _ in range(8))
        return Query(Node(f"$0 ORDER BY $order{limit}", (query.text,), QUERY, directions=directions), query.types)

    def select(self, depth: int, outer: Scope, types: list[str] | None = None) -> Query:
        query = (self.grouped if self.chance(0.35) else self.plain)(depth, outer, types)
        return self.ordered(query, f" LIMIT {self.rng.randint(1, 4)}") if self.chance(0.1) else query

    def combined(self, depth: int) -> Query:
        left = self.select(depth, [])
        right = self.select(0, [], [self.comparable(it) if it in ("small", "int") and self.chance(0.3) else it for it in left.types])
        operator = self.rng.choices(["UNION ALL", "UNION", "INTERSECT", "EXCEPT", "INTERSECT ALL", "EXCEPT ALL"], [4, 3, 2, 2, 1, 1])[0]
        first, second = ("($0)" if left.text.directions else "$0"), ("($1)" if right.text.directions else "$1")
        types = [mine if theirs == "small" else theirs for mine, theirs in zip(left.types, right.types, strict=True)]
        return Query(node(f"{first} {operator} {second}", left.text, right.text, kind=QUERY), types)

    def query(self, depth: int) -> Query:
        shape = self.rng.choices(["select", "windowed", "combined", "first"], [12, 4, 3, 1])[0]
        if shape == "first":
            return self.first_of_each(depth)
        if shape == "select":
            return self.select(depth, [])
        query = self.windowed(depth) if shape == "windowed" else self.combined(depth)
        return self.ordered(query, f" LIMIT {self.rng.randint(1, 6)}") if self.chance(0.1) else query

    def statement(self) -> Node:
        self.numbers, self.named = itertools.count(), []
        if self.chance(0.03):
            return node(f"SELECT * FROM {self.rng.choice(list(TABLES))}", kind=QUERY)
        shared = self.query(0) if self.chance(0.1) else None
        if shared:
            self.named.append(("shared", shared.types))
        query = self.query(self.rng.choice([1, 1, 2]))
        if "ORDER BY" not in str(query.text) and self.chance(0.2):
            query = self.ordered(query, "")
        text = without_last_name(query.text) if self.chance(0.3) else query.text
        return node("WITH shared AS ($1) $0", text, shared.text, kind=QUERY) if shared else text


def without_last_name(query: Node) -> Node:
    """The server must then choose the name that PostgreSQL does."""
    if query.separator:
        return replace(query, children=(*query.children[:-1], query.children[-1].children[0]))
    return replace(query, children=(without_last_name(query.children[0]), *query.children[1:]))
