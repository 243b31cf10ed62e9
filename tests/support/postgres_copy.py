"""The copy oracle. A seeded workload changes a database, the PostgreSQL source captures it, and table sinks write it to two more
databases, one directly and one through PgBouncer. Workers, poolers, sessions and the server are killed meanwhile. At the end, every
value of both copies must have the same text as the original."""

import argparse
import contextlib
import random
import subprocess
import time

from connector_lab import Lab, worker_settings
from pgbouncer import PgBouncer
from postgres import Postgres, literal
from postgres_values import DECLARATIONS, STRING_VALUES, TEXT_VALUES, VALUES
from services import Platform
from waiting import PATIENCE

COPIES = ("direct", "pooled")
# A schema of the database, the settings of its source, and the values beyond VALUES that those can carry.
FORMS = {
    "usual": ({}, []),
    "strings": ({"decimal.handling.mode": "string", "interval.handling.mode": "string", "hstore.handling.mode": "map"}, [STRING_VALUES]),
    "text": ({"highwater.text.types": ".*"}, [STRING_VALUES, TEXT_VALUES]),
}
FORMATS = "SET DateStyle = ISO; SET TimeZone = UTC; SET IntervalStyle = postgres; SET standard_conforming_strings = on;"
ODD_FORMATS = ("DateStyle = 'SQL, DMY'", "TimeZone = 'Asia/Kathmandu'", "IntervalStyle = sql_standard", "standard_conforming_strings = off")
KEYS = 12  # few, so that they are reused
LAST_KEY = 1000


class Table:
    """Generates statements, and knows which keys exist. `columns` has the type of each, and SQL for its values."""

    def __init__(self, name, columns, rng, partitions=""):
        self.name, self.columns, self.rng, self.keys = name, columns, rng, set()
        definitions = "".join(f", {column} {kind}" for column, (kind, _) in columns.items())
        self.definition = f"CREATE TABLE {name} (id int PRIMARY KEY{definitions}) {partitions};"

    def insert(self, key, pick=None):
        self.keys.add(key)
        values = (f", {(pick or self.rng.choice)(choices)}" for _, choices in self.columns.values())
        return f"INSERT INTO {self.name} (id, {', '.join(self.columns)}) VALUES ({key}{''.join(values)});"

    def insert_every_value(self, first_key):
        count = max(len(choices) for _, choices in self.columns.values())
        return "".join(self.insert(first_key + n, lambda choices, n=n: choices[n % len(choices)]) for n in range(count))

    def move(self, old, new):
        self.keys = self.keys - {old} | {new}
        return f"UPDATE {self.name} SET id = {new} WHERE id = {old};"

    def change(self):
        key, other = self.rng.sample(range(KEYS), 2)
        luck = self.rng.random()
        if key not in self.keys:
            return self.insert(key)
        if luck < 0.04:
            self.keys = {key for key in self.keys if key >= KEYS and self.is_kept()}
            return f"DELETE FROM {self.name} WHERE id < {KEYS};" if self.is_kept() else f"TRUNCATE {self.name};"
        if luck < 0.2:
            self.keys.remove(key)
            return f"DELETE FROM {self.name} WHERE id = {key};"
        if luck < 0.45:
            return self.move(key, -1) + self.move(other, key) + self.move(-1, other) if other in self.keys else self.move(key, other)
        column = self.rng.choice(list(self.columns))
        return f"UPDATE {self.name} SET {column} = {self.rng.choice(self.columns[column][1])} WHERE id = {key};"

    def is_kept(self):
        """A truncate would remove the rows with every value."""
        return self.name.endswith(("scalars", "arrays"))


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


class Oracle:
    def __init__(self, stack, binary, seed, large_bytes):
        self.rng, self.changes, self.kills = random.Random(seed), 0, 0
        self.database = stack.enter_context(Postgres())
        self.pooler = stack.enter_context(PgBouncer(self.database))
        platform = stack.enter_context(Platform(binary, {"group.min.session.timeout.ms": 1000}))
        settings = worker_settings("copy") | {"session.timeout.ms": 4000, "offset.flush.interval.ms": 1000, "producer.compression.type": "lz4",
                                              "value.converter.replace.null.with.default": "false", "producer.max.request.size": 4_000_000,
                                              "connector.client.config.override.policy": "All",
                                              "exactly.once.source.support": "enabled" if seed % 2 == 0 else "disabled"}
        self.lab = Lab(platform.bootstrap, platform.start("connect", settings))
        self.tables = [table for schema in FORMS for table in tables_of(schema, self.rng, large_bytes)]

    def start(self):
        self.database.run(DECLARATIONS + "".join(f"CREATE SCHEMA {schema};" for schema in FORMS) + "".join(table.definition for table in self.tables))
        for copy in COPIES:
            self.database.run(f"CREATE DATABASE {copy} TEMPLATE postgres;" + "".join(f"ALTER DATABASE {copy} SET {odd};" for odd in ODD_FORMATS),
                              database="template1")
        self.change("".join(table.insert_every_value(100) for table in self.tables))
        common = {"errors.retry.delay.max.ms": 200}
        for schema, (forms, _) in FORMS.items():
            self.lab.create(schema, self.database.source(schema, f"{schema}\\..*") | common | forms | {
                "include.unknown.datatypes": "true", "skipped.operations": "none", "publish.via.partition.root": "true",
                "topic.creation.default.partitions": 1, "topic.creation.default.replication.factor": 1,
                "topic.creation.default.max.message.bytes": 4_000_000})
        topics = [self.topic_of(table) for table in self.tables]
        self.lab.wait("the snapshots' topics", lambda: len(self.end_offsets()) == len(topics), interval=0.2)
        urls = {"direct": f"jdbc:postgresql://127.0.0.1:{self.database.port}/direct", "pooled": self.pooler.url("pooled")}
        # Several sinks share the pool's sessions.
        for name, copy, share in [("direct", "direct", topics), *((f"pooled{n}", "pooled", topics[n::3]) for n in range(3))]:
            self.lab.create(name, self.database.change_event_sink("${source.schema}.${source.table}") | common | {
                "connection.url": urls[copy], "topics": ",".join(share), "truncate.enabled": "true", "batch.size": self.rng.choice([7, 3000]),
                "consumer.override.group.instance.id": name})

    @staticmethod
    def topic_of(table):
        return f"{table.name.split('.')[0]}.{table.name}"

    def change(self, sql):
        self.changes += sql.count(";INSERT") + sql.count(";UPDATE") + sql.count(";DELETE") + sql.count(";TRUNCATE")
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
        self.kills += 1
        if victim == "sessions":
            self.database.run("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'highwater-connect'")
            return
        process = {"worker": self.lab.worker, "pooler": self.pooler, "server": self.database}[victim]
        process.kill()
        process.start()
        if victim == "worker":
            process.wait_ready()

    def mark(self, key):
        """Waits until the copies have a new row of each table, and so all that precedes it."""
        self.change("".join(table.insert(key) for table in self.tables))
        query = " UNION ALL ".join(f"SELECT id FROM {table.name} WHERE id = {key}" for table in self.tables)
        for copy in COPIES:
            self.lab.wait(f"the row {key} in {copy}", lambda copy=copy: len(self.database.rows(query, database=copy)) == len(self.tables), interval=0.2)

    def end_offsets(self):
        partitions = [f"-t{self.topic_of(table)}:0:-1" for table in self.tables]
        lines = subprocess.run(["kcat", "-Q", "-b", self.lab.bootstrap, *partitions], capture_output=True, text=True, timeout=PATIENCE).stdout
        return {words[0]: int(words[-1]) for words in map(str.split, lines.splitlines()) if words[-1].isdigit()}

    def has_committed_all(self):
        """Otherwise a sink still holds a record that may turn out to be bad."""
        ends = self.end_offsets()
        committed = [entry for name in self.lab.names if name not in FORMS for entry in self.lab.worker.get(f"/connectors/{name}/offsets").json()["offsets"]]
        # A source's transaction marker may be the last offset.
        return len(committed) == 2 * len(ends) and all(entry["offset"]["kafka_offset"] >= ends[entry["partition"]["kafka_topic"]] - 1 for entry in committed)

    def content(self, database):
        def cells(table):
            values = ", ".join(f"('{column} {kind}', {column}::text)" for column, (kind, _) in table.columns.items())
            return f"""SELECT '{table.name}', id, name, CASE WHEN length(text) > 100 THEN md5(text) ELSE to_json(text)::text END
                       FROM {table.name}, LATERAL (VALUES {values}) cells (name, text);"""

        return set(self.database.run(FORMATS + "".join(map(cells, self.tables)), database=database).split("\n"))

    def compare(self):
        """Returns the number of values."""
        original = self.content("postgres")
        for copy in COPIES:
            copied = self.content(copy)
            differences = sorted([f"{cell}  (original)" for cell in original - copied] + [f"{cell}  ({copy})" for cell in copied - original])
            assert not differences, f"{len(differences)} differences:\n" + "\n".join(differences[:60])
        return len(original)


def check_copies(binary, seed, victims, transactions, large_bytes):
    """Runs `transactions` before each kill. An even seed has an exactly-once source. Returns a summary."""
    with contextlib.ExitStack() as stack:
        oracle = Oracle(stack, binary, seed, large_bytes)
        oracle.start()
        oracle.change("".join(table.insert_every_value(200) for table in oracle.tables))
        for number, victim in enumerate(victims):
            # Often with the sinks caught up, so that the kill finds them writing and not starting.
            if number % 2 == 0:
                oracle.mark(LAST_KEY + 1 + number)
            oracle.work(transactions)
            oracle.kill(victim)
        oracle.work(transactions)
        oracle.mark(LAST_KEY)
        oracle.lab.wait("the sinks' last commits", oracle.has_committed_all, interval=0.2)
        return f"seed {seed}: {oracle.changes} statements, {oracle.kills} kills, {oracle.compare()} values equal in both copies"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default="build/release/bin/highwater")
    parser.add_argument("--seeds", type=int, nargs="+", default=[1, 2, 3, 4])
    parser.add_argument("--kills", type=int, default=12)
    parser.add_argument("--transactions", type=int, default=150, help="before each kill")
    parser.add_argument("--large-bytes", type=int, default=1_500_000)
    arguments = parser.parse_args()
    for seed in arguments.seeds:
        begun = time.monotonic()
        victims = random.Random(seed).choices(["worker", "worker", "pooler", "sessions", "server"], k=arguments.kills)
        summary = check_copies(arguments.binary, seed, victims, arguments.transactions, arguments.large_bytes)
        print(f"{summary}, {time.monotonic() - begun:.0f} s", flush=True)


if __name__ == "__main__":
    main()
