"""The copy oracle. A seeded workload changes a database, the PostgreSQL source captures it, and table sinks write it to two more
databases, one directly and one through PgBouncer. Workers, poolers, sessions and the server are killed meanwhile. At the end, every
value of both copies must have the same text as the original."""

import contextlib

from tests.connect.support.copy_oracle import RETRIES, TOPICS, Oracle, Table, main, victims_of
from tests.connect.support.postgres_values import DECLARATIONS, STRING_VALUES, TEXT_VALUES, VALUES
from tests.harness.databases.pgbouncer import PgBouncer
from tests.harness.databases.postgres import Postgres, literal

COPIES = ("direct", "pooled")
# A schema of the database, the settings of its source, and the values beyond VALUES that those can carry.
FORMS = {
    "usual": ({"interval.handling.mode": "numeric"}, []),
    "strings": ({"decimal.handling.mode": "string", "interval.handling.mode": "string", "hstore.handling.mode": "map"}, [STRING_VALUES]),
    "text": ({"highwater.text.types": ".*"}, [STRING_VALUES, TEXT_VALUES]),
}
FORMATS = "SET DateStyle = ISO; SET TimeZone = UTC; SET IntervalStyle = postgres; SET standard_conforming_strings = on;"
ODD_FORMATS = ("DateStyle = 'SQL, DMY'", "TimeZone = 'Asia/Kathmandu'", "IntervalStyle = sql_standard", "standard_conforming_strings = off")


def scalar_columns(extras):
    pools = {kind: values + [value for extra in extras for value in extra.get(kind, [])] for kind, values in VALUES.items()}
    return {f"c{n}": (kind, [f"{literal(value)}::{kind}" for value in values] + ["NULL"]) for n, (kind, values) in enumerate(pools.items())}


def array_columns(scalars, has_any_shape):
    columns = {}
    for name, (kind, values) in scalars.items():
        if kind.endswith("vector") and kind != "tsvector":
            continue  # ARRAY[] would take them for arrays
        arrays = [f"ARRAY[{', '.join(values)}]::{kind}[]", "'{}'", "NULL"]
        if has_any_shape:
            arrays += [f"array_fill({values[0]}, '{{2,2}}')", f"array_fill({values[0]}, '{{1}}', '{{-5}}')"]
        columns[name] = (f"{kind}[]", arrays)
    return columns


def large_columns(rng, size):
    """Values that do not compress, so they are stored out of line, and an update of another column does not send them."""
    def series(expression, count):
        return [f"(SELECT {expression} FROM (SELECT n, md5(n || '-{rng.random()}') h FROM generate_series(1, {count}) n) q)" for _ in range(4)]

    number = "('x' || left(h, 12))::bit(48)::int8"
    return {"small": ("int", ["1", "2", "3"]),
            "body": ("text NOT NULL", [*series("string_agg(h, '')", size // 32), "'short'"]),
            "raw": ("bytea", [*series("decode(string_agg(h, ''), 'hex')", 300), "NULL"]),
            "document": ("jsonb", series("jsonb_agg(h)", 200)),
            "floats": ("float8[] NOT NULL", series(f"array_agg({number} / 7.0::float8)", 500)),
            "ids": ("uuid[]", series("array_agg(h::uuid)", 300)),
            "days": ("timestamp[]", series(f"array_agg('epoch'::timestamp + {number} * interval '1 microsecond')", 500)),
            "digits": ("numeric", series(f"(string_agg({number}::text, '') || 1)::numeric", 500)),
            "pairs": ("hstore", series("hstore(array_agg(h), array_agg(h))", 150)),
            "words": ("tsvector", series("array_to_tsvector(array_agg(h))", 200))}


class Evolving(Table):
    """The sink adds new columns itself. A type is widened in the copies first, as an operator would."""

    def __init__(self, name, rng):
        super().__init__(name, {"whole": ("int", ["1", "-7"]), "part": ("real", ["0.5", "1024.25"])}, rng)
        self.added = 0
        self.widenings = [("whole", "bigint", "3000000000"), ("part", "float8", "1234567.891")]

    def alter(self):
        """Statements for the copies, and for the original."""
        if self.widenings and self.rng.random() < 0.5:
            column, kind, value = self.widenings.pop()
            self.columns[column] = (kind, [value])
            sql = f"ALTER TABLE {self.name} ALTER {column} TYPE {kind};"
            return sql, sql + f"UPDATE {self.name} SET {column} = {value} WHERE id % 2 = 0;"
        if len(self.columns) > 4:
            column = list(self.columns)[2]
            del self.columns[column]
            return "", f"ALTER TABLE {self.name} DROP {column};"
        self.added += 1
        kind, default, value = self.rng.choice([("text", "", "'a'"), ("int", "DEFAULT 7", "8"), ("bool", "", "true")])
        self.columns[f"added{self.added}"] = (kind, [value, "NULL"])
        # PostgreSQL sends no event for the rows that get the default.
        return "", f"ALTER TABLE {self.name} ADD added{self.added} {kind} {default}; UPDATE {self.name} SET whole = whole;"


def tables_of(schema, rng, large_bytes):
    scalars = scalar_columns(FORMS[schema][1])
    partitions = "PARTITION BY RANGE (id);" + ";".join(f"CREATE TABLE {schema}.part{n} PARTITION OF {schema}.parts {bounds}" for n, bounds in
                                                       enumerate(["FOR VALUES FROM (0) TO (4)", "FOR VALUES FROM (4) TO (8)", "DEFAULT"]))
    large = large_columns(rng, large_bytes)
    return [Table(f"{schema}.scalars", scalars, rng), Table(f"{schema}.arrays", array_columns(scalars, schema == "text"), rng),
            Table(f"{schema}.large", large, rng), Table(f"{schema}.parts", {name: large[name] for name in ("small", "raw")}, rng, partitions),
            Evolving(f"{schema}.evolving", rng)]


class PostgresOracle(Oracle):
    original, copies, sources = "postgres", COPIES, FORMS

    def __init__(self, stack, binary, seed, large_bytes):
        self.database = stack.enter_context(Postgres())
        self.pooler = stack.enter_context(PgBouncer(self.database))
        super().__init__(stack, binary, seed)
        self.tables = [table for schema in FORMS for table in tables_of(schema, self.rng, large_bytes)]

    def start(self):
        self.database.run(DECLARATIONS + "".join(f"CREATE SCHEMA {schema};" for schema in FORMS) + "".join(table.definition for table in self.tables))
        for copy in COPIES:
            self.database.run(f"CREATE DATABASE {copy} TEMPLATE postgres;" + "".join(f"ALTER DATABASE {copy} SET {odd};" for odd in ODD_FORMATS),
                              database="template1")
        self.change("".join(table.insert_every_value(100) for table in self.tables))
        for schema, (forms, _) in FORMS.items():
            self.lab.create(schema, self.database.source(schema, f"{schema}\\..*") | RETRIES | forms | {
                "highwater.snapshot.altered.tables": "none",  # reading a table again would hide a fault of the stream
                "include.unknown.datatypes": "true", "publish.via.partition.root": "true"} | TOPICS)
        topics = [self.topic_of(table) for table in self.tables]
        self.lab.wait("the snapshots' topics", lambda: len(self.end_offsets()) == len(topics), interval=0.2)
        urls = {"direct": f"jdbc:postgresql://127.0.0.1:{self.database.port}/direct", "pooled": self.pooler.url("pooled")}
        # Several sinks share the pool's sessions.
        for name, copy, share in [("direct", "direct", topics), *((f"pooled{n}", "pooled", topics[n::3]) for n in range(3))]:
            self.lab.create(name, self.database.change_event_sink("${source.schema}.${source.table}") | RETRIES | {
                "connection.url": urls[copy], "topics": ",".join(share), "truncate.enabled": "true", "batch.size": self.rng.choice([7, 3000]),
                "highwater.incomplete.tables": ".*", "consumer.override.group.instance.id": name})

    @staticmethod
    def topic_of(table):
        return f"{table.name.split('.')[0]}.{table.name}"

    def change(self, sql):
        self.count(sql)
        self.database.run(FORMATS + sql)

    def work(self, transactions):
        table = self.rng.choice([table for table in self.tables if isinstance(table, Evolving)])
        for_copies, sql = table.alter()
        for copy in COPIES if for_copies else ():
            self.database.run(for_copies, database=copy)
        for _ in range(transactions):
            sql += "BEGIN;" + "".join(self.rng.choice(self.tables).change() for _ in range(self.rng.randint(1, 5))) + "COMMIT;"
        self.change(sql)

    def kill(self, victim):
        if victim == "sessions":
            self.database.run("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name LIKE 'highwater-connect%'")
            return
        process = {"worker": self.lab.worker, "pooler": self.pooler, "server": self.database}[victim]
        process.kill()
        process.start()
        if victim == "worker":
            process.wait_ready()

    def content(self, database):
        def cells(table):
            values = ", ".join(f"('{column} {kind}', {column}::text)" for column, (kind, _) in table.columns.items())
            return f"""SELECT '{table.name}', id, name, CASE WHEN length(text) > 100 THEN md5(text) ELSE to_json(text)::text END
                       FROM {table.name}, LATERAL (VALUES {values}) cells (name, text);"""

        return set(self.database.run(FORMATS + "".join(map(cells, self.tables)), database=database).split("\n"))


def check_copies(binary, seed, victims, transactions, large_bytes):
    """Runs `transactions` before each kill. An even seed has an exactly-once source. Returns a summary."""
    with contextlib.ExitStack() as stack:
        oracle = PostgresOracle(stack, binary, seed, large_bytes)
        oracle.start()
        oracle.change("".join(table.insert_every_value(200) for table in oracle.tables))
        return f"seed {seed}: {oracle.run(victims, transactions)}"


if __name__ == "__main__":
    main(__doc__, lambda seed, given: check_copies(given.binary, seed, victims_of(seed, given.kills, "pooler"), given.transactions, given.large_bytes))
