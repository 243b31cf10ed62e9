"""What the copy oracles of PostgreSQL and MySQL share: seeded changes of tables, the worker, the order of work and kills, and the comparison."""

import argparse
import random
import subprocess
import time

from tests.harness.connect.connector_fixture import Lab, worker_settings
from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE

RETRIES = {"errors.retry.delay.max.ms": 200}
TOPICS = {"topic.creation.default.partitions": 1, "topic.creation.default.replication.factor": 1, "topic.creation.default.max.message.bytes": 4_000_000}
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


class Oracle:
    """An even seed has an exactly-once source. A subclass has `database` and `tables`; the names `original` and `copies` of databases, and
    `sources` of connectors; and the methods topic_of(table), change(sql), work(transactions), kill(victim) and content(database)."""

    def __init__(self, stack, binary, seed):
        self.rng, self.changes, self.kills = random.Random(seed), 0, 0
        platform = stack.enter_context(Platform(binary, {"group.min.session.timeout.ms": 1000}))
        settings = worker_settings("copy") | {"session.timeout.ms": 4000, "offset.flush.interval.ms": 1000, "producer.compression.type": "lz4",
                                              "value.converter.replace.null.with.default": "false", "producer.max.request.size": 4_000_000,
                                              "connector.client.config.override.policy": "All",
                                              "exactly.once.source.support": "enabled" if seed % 2 == 0 else "disabled"}
        self.lab = Lab(platform.bootstrap, platform.start("connect", settings))

    def count(self, sql):
        self.changes += sql.count(";INSERT") + sql.count(";UPDATE") + sql.count(";DELETE") + sql.count(";TRUNCATE")

    def mark(self, key):
        """Waits until the copies have a new row of each table, and so all that precedes it."""
        self.change("".join(table.insert(key) for table in self.tables))
        query = " UNION ALL ".join(f"SELECT id FROM {table.name} WHERE id = {key}" for table in self.tables)
        for copy in self.copies:
            self.lab.wait(f"the row {key} in {copy}", lambda copy=copy: len(self.database.rows(query, database=copy)) == len(self.tables), interval=0.2)

    def end_offsets(self, tables=None):
        partitions = [f"-t{self.topic_of(table)}:0:-1" for table in tables or self.tables]
        lines = subprocess.run(["kcat", "-Q", "-b", self.lab.bootstrap, *partitions], capture_output=True, text=True, timeout=PATIENCE).stdout
        return {words[0]: int(words[-1]) for words in map(str.split, lines.splitlines()) if words[-1].isdigit()}

    def has_committed_all(self):
        """Otherwise a sink still holds a record that may turn out to be bad."""
        ends = self.end_offsets()
        committed = [entry for name in self.lab.names if name not in self.sources for entry in self.lab.worker.get(f"/connectors/{name}/offsets").json()["offsets"]]
        # A source's transaction marker may be the last offset.
        return len(committed) == len(self.copies) * len(ends) and all(
            entry["offset"]["kafka_offset"] >= ends[entry["partition"]["kafka_topic"]] - 1 for entry in committed)

    def compare(self):
        """Returns the number of values."""
        original = self.content(self.original)
        for copy in self.copies:
            copied = self.content(copy)
            differences = sorted([f"{cell}  (original)" for cell in original - copied] + [f"{cell}  ({copy})" for cell in copied - original])
            assert not differences, f"{len(differences)} differences:\n" + "\n".join(differences[:60])
        return len(original)

    def run(self, victims, transactions):
        """Runs `transactions` before each kill, and compares the copies at the end. Returns a summary."""
        for number, victim in enumerate(victims):
            # Often with the sinks caught up, so that the kill finds them writing and not starting.
            if number % 2 == 0:
                self.mark(LAST_KEY + 1 + number)
            self.work(transactions)
            self.kills += 1
            self.kill(victim)
        self.work(transactions)
        self.mark(LAST_KEY)
        self.lab.wait("the sinks' last commits", self.has_committed_all, interval=0.2)
        return f"{self.changes} statements, {self.kills} kills, {self.compare()} values equal in each copy"


def victims_of(seed, kills, other):
    return random.Random(seed).choices(["worker", "worker", other, "sessions", "server"], k=kills)


def main(description, check):
    """check(seed, arguments) returns a summary."""
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--seeds", type=int, nargs="+", default=[1, 2, 3, 4])
    parser.add_argument("--kills", type=int, default=12)
    parser.add_argument("--transactions", type=int, default=150, help="before each kill")
    parser.add_argument("--large-bytes", type=int, default=1_500_000)
    arguments = parser.parse_args()
    for seed in arguments.seeds:
        begun = time.monotonic()
        summary = check(seed, arguments)
        print(f"{summary}, {time.monotonic() - begun:.0f} s", flush=True)
