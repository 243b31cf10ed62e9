"""Captures the tables, and runs each query as a pull query and as a view while they change."""

import itertools
import os
import random
import re
import shutil
import subprocess
import time
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field
from unittest import mock

from tests.harness.connect.connect_api import cluster_settings
from tests.harness.databases.postgres import PASSWORD, USER, Postgres, literal, unprivileged_folder
from tests.harness.waiting import PATIENCE
from tests.sql.support.converters import avro_converters
from tests.sql.support.postgres_client import Client
from tests.sql.support.postgres_port import PostgresTest
from tests.sql.support.server import eventually

from . import sqlsmith
from .answers import NUMERIC, OWN_TYPES, Answer, Difference, ask, cause_of, compare, ignored_forms
from .columns import FAMILIES, TYPES
from .queries import COMPARISONS, DIRECTIONS, Generator
from .tables import TABLES, Tables
from .tree import Node

LIBC_LOCALE = "en_US.utf8"
COLLATIONS = {"C": "LOCALE 'C.utf8'", "icu": "LOCALE_PROVIDER icu ICU_LOCALE 'en'", "libc": f"LOCALE '{LIBC_LOCALE}'"}
VIEWS_AT_ONCE, VIEW_SHRINKS = 20, 12
MAX_SQLSMITH_ROWS = 1000


@dataclass
class Options:
    seed: int = 1
    queries: int = 200
    families: Sequence[str] = tuple(FAMILIES)
    views: int | None = None  # only so many of the queries also run as views, which cost 50 times as much
    rounds: int = 3  # of changes under each view
    partitions: int = 2
    zone: str = "UTC"
    collation: str = "C"
    patience: float = PATIENCE  # in seconds, for which a view's wrong answer may stay the same
    shrinks: int = 3  # so many differences are shrunk
    ignores: Sequence[str] = ()  # "scale" of a numeric, or a kind of difference


@dataclass
class Report:
    counts: Counter[str] = field(default_factory=Counter)
    refusals: Counter[str] = field(default_factory=Counter)
    examples: dict[str, str] = field(default_factory=dict)  # the shortest query with each refusal
    differences: list[str] = field(default_factory=list)

    def refuse(self, way: str, query: str, error: str) -> None:
        cause = f"{way}: {cause_of(error)}"
        self.refusals[cause] += 1
        self.examples[cause] = min(self.examples.get(cause, query), query, key=len)

    def refused_share(self) -> float:
        return self.refusals.total() / max(self.counts["pull"] + self.counts["view"], 1)

    def __str__(self) -> str:
        lines = [f"{count:5} {cause}\n        {self.examples[cause][:400]}" for cause, count in self.refusals.most_common()]
        return "\n".join([*lines, f"{dict(self.counts)}; {self.refused_share():.1%} refused; {len(self.differences)} differences"])


class GeneratedQueries(PostgresTest):
    def prepare_collations(self) -> None:
        if self.options.collation == "libc" or "libc" in self.options.families:
            if LIBC_LOCALE not in subprocess.run(["locale", "-a"], capture_output=True, text=True, check=True).stdout:
                folder = unprivileged_folder()
                self.addCleanup(shutil.rmtree, folder)
                subprocess.run(["localedef", "-i", "en_US", "-f", "UTF-8", f"{folder}/{LIBC_LOCALE}"], check=True)
                self.enterContext(mock.patch.dict(os.environ, LOCPATH=folder))
        self.database = self.enterContext(Postgres())
        self.database.run(f"DROP DATABASE postgres; CREATE DATABASE postgres TEMPLATE template0 {COLLATIONS[self.options.collation]}", database="template1")
        if "libc" in self.options.families:
            self.database.run(f"CREATE COLLATION english (locale = '{LIBC_LOCALE}')")

    def capture(self, options: Options) -> None:
        self.options, self.report, self.view_numbers = options, Report(), itertools.count()
        self.types = [it for it in TYPES.values() if it.family in {*options.families, "integer", "boolean"}]
        self.tables = Tables(random.Random(options.seed), self.types)
        self.prepare_collations()
        self.theirs = Client(self, self.database.port, options.zone, USER, PASSWORD)
        self.theirs.query(self.tables.definitions() + "; SET jit = off")
        self.own_types = {int(own or 0): int(sent or 0) for own, sent in self.theirs.query(OWN_TYPES)}
        self.citext = int(self.theirs.query("SELECT 'citext'::regtype::oid")[0][0] or 0)
        registry, worker = self.platform.start("registry"), self.platform.start("connect", cluster_settings("generated"))
        config = self.database.source("db", ",".join(f"public.{it}" for it in TABLES)) | avro_converters(registry.url)
        config |= {"highwater.copy": "true", "topic.creation.default.partitions": options.partitions, "topic.creation.default.replication.factor": 1}
        self.assertEqual(worker.put("/connectors/db/config", config).status, 201)
        self.start({"ksql.schema.registry.url": registry.url})
        self.connect()
        for table in TABLES:
            self.platform.tool("console-consumer", "--topic", f"db.public.{table}", "--from-beginning", "--max-messages", "1",
                               "--formatter-property", "print.value=false")
            self.ours.query(f"CREATE SOURCE TABLE {table} WITH (kafka_topic='db.public.{table}', format='AVRO', envelope='DEBEZIUM')")
        self.change()

    def connect(self) -> None:
        self.ours = Client(self, self.port, self.options.zone)

    def change(self) -> None:
        self.theirs.query(self.tables.changes())
        self.await_tables()

    def await_tables(self) -> None:
        for table in TABLES:
            query = f"SELECT version FROM {table} ORDER BY version"
            expected = ask(self.theirs, query)
            deadline = time.monotonic() + PATIENCE
            while (answer := ask(self.ours, query)) != expected:
                self.assertLess(time.monotonic(), deadline, f"{table} has not caught up: {answer}")
                time.sleep(0.05)

    def ask_ours(self, text: str) -> Answer:
        try:
            return ask(self.ours, text)
        except (AssertionError, OSError) as ended:
            self.sql.kill()
            output = self.sql.output
            print(f"seed {self.options.seed}: the server has failed ({ended!r:.100}) at {text}\n{output[-1500:]}", flush=True)
        self.sql.start().wait_ready()
        self.port = int(eventually("the port", lambda: re.findall(r"can connect to 127.0.0.1:(\d+)", self.sql.output.removeprefix(output)))[-1])
        self.connect()
        self.await_tables()
        return Answer([], [], [], " CXX000 Mthe server has crashed or hangs")

    def difference(self, query: Node, ours: Answer, theirs: Answer, *, is_ordered: bool) -> Difference | None:
        ignored = ignored_forms(str(query), self.citext) | ({NUMERIC} if "scale" in self.options.ignores else set())
        found = compare(ours, theirs, ignored, self.own_types, is_ordered=is_ordered)
        return None if found is None or found.kind in self.options.ignores else found

    def pull(self, query: Node, report: Report) -> Difference | None:
        theirs = ask(self.theirs, str(query))
        if theirs.error:
            report.counts["invalid"] += 1
            return None
        report.counts["pull"] += 1
        report.counts["pull with rows"] += bool(theirs.rows)
        ours = self.ask_ours(str(query))
        if ours.error and not ours.is_internal_error():
            report.refuse("pull", str(query), ours.error)
            return None
        return self.difference(query, ours, theirs, is_ordered=bool(query.directions))

    def create_view(self, query: Node, report: Report) -> tuple[str, Difference | None]:
        """No name if it is refused."""
        theirs, name = ask(self.theirs, str(query)), f"v{next(self.view_numbers)}"
        if theirs.error or len(set(theirs.names)) < len(theirs.names):
            return "", None
        report.counts["view"] += 1
        created = self.ask_ours(f"CREATE MATERIALIZED VIEW {name} AS {query}")
        if created.is_internal_error():
            return "", Difference("error", created.error)
        if created.error:
            report.refuse("view", str(query), created.error)
        return "" if created.error else name, None

    def read_view(self, name: str, query: Node, theirs: Answer) -> Difference | None:
        return self.difference(query, self.ask_ours(f"SELECT * FROM {name}"), theirs, is_ordered=False)

    def lasting_differences(self, views: dict[str, Node]) -> dict[str, Difference]:
        expected = {name: answer for name, query in views.items() if not (answer := ask(self.theirs, str(views[name]))).error}
        left: dict[str, Difference] = {}
        names, since = list(expected), time.monotonic()
        while names and (waited := time.monotonic() - since) < self.options.patience:
            time.sleep(min(0.05 + waited / 2, 1))
            before, left = left, {name: found for name in names if (found := self.read_view(name, views[name], expected[name]))}
            names, since = list(left), since if list(left) == list(before) else time.monotonic()
        return left

    def read_parts(self, name: str, query: Node, report: Report) -> Difference | None:
        """A view's key is often its first column, whose stored order then serves these reads."""
        whole = ask(self.theirs, str(query))
        if whole.error or not whole.rows:
            return None
        rng = random.Random(f"{self.options.seed}{query}")
        value, order = rng.choice(whole.rows)[0], rng.choice(DIRECTIONS)
        test = "IS NULL" if value is None else f"{rng.choice(COMPARISONS)} {literal(value)}"
        columns = ", ".join(f"{n + 1}{order}" for n in range(len(whole.names)))
        for rest in (f'WHERE "{whole.names[0]}" {test} ORDER BY {columns}', f"ORDER BY {columns} LIMIT 3"):
            theirs = ask(self.theirs, f"SELECT * FROM ({query}) part {rest}")
            if theirs.error:
                continue
            report.counts["part of a view"] += 1
            if found := self.difference(Node(rest), self.ask_ours(f"SELECT * FROM {name} {rest}"), theirs, is_ordered=True):
                return Difference(found.kind, f"{rest}: {found.detail}")
        return None

    def run_views(self, queries: Sequence[Node], report: Report) -> list[tuple[Node, Difference]]:
        created = [(query, *self.create_view(query, report)) for query in queries]
        found = [(query, failure) for query, _, failure in created if failure]
        views = {name: query for query, name, _ in created if name}
        right = dict(views)
        for changes in range(self.options.rounds + 1):
            if changes and right:
                self.change()
            found += [(right.pop(name), difference) for name, difference in self.lasting_differences(right).items()]
        found += [(query, wrong) for name, query in right.items() if (wrong := self.read_parts(name, query, report))]
        for name in views:
            self.ours.query(f"DROP MATERIALIZED VIEW {name} DELETE TOPIC")
        return found

    def shrink_pull(self, query: Node, difference: Difference) -> tuple[Node, Difference]:
        while True:
            for smaller in query.smaller():
                if (found := self.pull(smaller, Report())) and found.kind == difference.kind:
                    query, difference = smaller, found
                    break
            else:
                return query, difference

    def shrink_view(self, query: Node, difference: Difference) -> tuple[Node, Difference]:
        for _ in range(VIEW_SHRINKS):
            valid = (it for it in query.smaller() if not ask(self.theirs, str(it)).error)
            found = [it for it in self.run_views(list(itertools.islice(valid, VIEWS_AT_ONCE)), Report()) if it[1].kind == difference.kind]
            if not found:
                break
            query, difference = min(found, key=lambda it: len(str(it[0])))
        return query, difference

    def note(self, way: str, query: Node, difference: Difference) -> None:
        if len(self.report.differences) < self.options.shrinks:
            query, difference = (self.shrink_pull if way == "pull" else self.shrink_view)(query, difference)
        self.report.differences.append(f"seed {self.options.seed}, {way}, {difference.kind}: {query}\n    {difference.detail[:500]}")
        print(self.report.differences[-1], flush=True)

    def run_generated(self) -> None:
        generator = Generator(random.Random(self.options.seed), self.types)
        for start in range(0, self.options.queries, VIEWS_AT_ONCE):
            agreed = []
            for query in [generator.statement() for _ in range(min(VIEWS_AT_ONCE, self.options.queries - start))]:
                if difference := self.pull(query, self.report):
                    self.note("pull", query, difference)
                else:
                    agreed.append(query)
            if self.options.views is None or start < self.options.views:
                for query, difference in self.run_views(agreed, self.report):
                    self.note("view", query, difference)
            elif start % 100 == 0:
                self.change()

    def run_for_crashes(self, text: str) -> None:
        for statement in (f"SET LOCAL statement_timeout = 10000; {text}", f"CREATE MATERIALIZED VIEW smith AS {text}"):
            answer = self.ask_ours(statement)
            if answer.is_internal_error():
                self.note("sqlsmith", Node(statement), Difference("error", answer.error))
        if not answer.error:
            self.ours.query("DROP MATERIALIZED VIEW smith DELETE TOPIC")

    def has_few_rows(self, query: Node) -> bool:
        counted = ask(self.theirs, f"SET LOCAL statement_timeout = 300; SELECT count(*) FROM ({query}) counted")
        return not counted.error and int(counted.rows[0][0] or 0) <= MAX_SQLSMITH_ROWS

    def run_sqlsmith(self, count: int) -> None:
        """As written, its queries have no single answer, so only crashes and internal errors count."""
        result_types = {str(name): str(of) for name, of in self.theirs.query(sqlsmith.RESULT_TYPES)}
        report, agreed = Report(), []
        for text in sqlsmith.selects(self.database.port, self.options.seed, count):
            self.report.counts["sqlsmith"] += 1
            self.run_for_crashes(text)
            query = Node(sqlsmith.tamed(text, result_types))
            if not self.has_few_rows(query):
                continue
            refused = report.refusals.total()
            if difference := self.pull(query, report):
                self.note("pull", query, difference)
            elif report.refusals.total() == refused:
                self.report.counts["sqlsmith compared"] += 1
                agreed.append(query)
        for query, difference in self.run_views(sorted(agreed, key=lambda it: len(str(it)))[:VIEWS_AT_ONCE], report):
            self.note("view", query, difference)
        self.report.counts["sqlsmith views"] += report.counts["view"]
