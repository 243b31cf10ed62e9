"""Seeded repairs of damaged copies, while an application writes the source and another writer the copy.

The copy has a foreign key and a unique index. Its triggers record each row that is deleted or changed, so a right row that is removed and sent again
counts as harm too. `make test` runs a few seeds; for more:

    python3 -m tests.connect.support.damaged_copies --seeds 100"""

import argparse
import random
import threading
import unittest

from tests.connect.support.verify_fixture import VerifyTest
from tests.harness.connect.connector_fixture import ACCEPTS_GAPS

ROWS, HOT, OTHER = 60, 1000, 5000  # the application writes ids from HOT on, and the other writer those from OTHER on
DAMAGES = ["changed", "missing", "missing child", "deleted", "deleted child", "reused", "adopted", "moved", "other"]
COLUMNS = {"orders": "id int PRIMARY KEY, note varchar(40) UNIQUE", "items": "id int PRIMARY KEY, note varchar(40), parent int"}


class Repair:
    """One seed. Item N belongs to order N."""

    def __init__(self, test, seed):
        self.test, self.random, self.name = test, random.Random(seed), f"seed{seed}"
        servers = [test.mysql, test.postgres]
        self.source, self.copy = servers[seed % 2], servers[(seed + 1 + seed // 2) % 2]
        self.tables = {table: f"{self.name}_{table}" for table in COLUMNS}
        self.kept = {table: {} for table in COLUMNS}  # the rows of the copy that its source lacks
        self.wrong = set()  # (table, id) of the rows that may be changed or deleted
        self.stop, self.errors = threading.Event(), []

    def run_in(self, server, suffix, sql):
        sql = sql.format(audit=f"{self.name}_audit", **{table: name + suffix for table, name in self.tables.items()})
        return server.run(sql) if server is self.test.postgres else server.sql(sql)

    def in_source(self, sql):
        self.run_in(self.source, "", sql)

    def in_copy(self, sql):
        self.run_in(self.copy, "_copy", sql)

    def rows(self, server, table):
        return {row["id"]: tuple(row.values())[1:] for row in server.rows(f"SELECT * FROM {table}")}

    def wait_for_copy(self, kept):
        def is_equal(table, name):
            return self.rows(self.copy, name + "_copy") == self.rows(self.source, name) | kept.get(table, {})

        self.test.lab.wait("the copy", lambda: all(is_equal(table, name) for table, name in self.tables.items()))

    def start(self):
        for table, columns in COLUMNS.items():
            values = ", ".join(f"({n}, 'n{n}'{f', {n}' if table == 'items' else ''})" for n in [*range(ROWS), HOT])
            self.in_source(f"CREATE TABLE {{{table}}} ({columns}); INSERT INTO {{{table}}} VALUES {values}")
            self.in_copy(f"CREATE TABLE {{{table}}} ({columns})")
        schema = "public" if self.source is self.test.postgres else "shop"
        settings = {"topic.creation.default.partitions": self.random.choice([1, 3]), "topic.creation.default.replication.factor": 1}
        if self.source is self.test.postgres:
            settings["status.update.interval.ms"] = 100
        self.test.lab.create(self.name, self.source.source(self.name, ",".join(f"{schema}.{name}" for name in self.tables.values())) | settings)
        topics = [f"{self.name}.{schema}.{name}" for name in self.tables.values()]
        for topic in topics:  # otherwise the sink's consumer could create it, with one partition
            self.test.lab.wait(topic, lambda topic=topic: topic in self.test.lab.worker.get(f"/connectors/{self.name}/topics").text)
        self.test.lab.create(f"{self.name}-copy", self.copy.change_event_sink("${source.table}_copy") | ACCEPTS_GAPS |  # of cascades
                             {"topics": ",".join(topics), "tasks.max": self.random.choice([1, 2])})
        self.wait_for_copy({})

    def damage(self):
        damages = {n: self.random.choice(DAMAGES) for n in self.random.sample(range(ROWS), 18)}
        in_source, in_copy = [], []
        for n, kind in damages.items():
            order, item = f"INSERT INTO {{orders}} VALUES ({n}, 'n{n}')", f"INSERT INTO {{items}} VALUES ({n}, 'n{n}', {n})"
            no_order, no_item = f"DELETE FROM {{orders}} WHERE id = {n}", f"DELETE FROM {{items}} WHERE id = {n}"
            if kind == "changed":
                table = self.random.choice(list(COLUMNS))
                in_copy += [f"UPDATE {{{table}}} SET note = 'wrong{n}' WHERE id = {n}"]
                self.wrong.add((table, n))
            elif kind.startswith("missing"):
                in_copy += [no_item] + [no_order] * (kind == "missing")
            elif kind.startswith("deleted"):  # as if the sink had lost the deletes
                in_source += [no_item] + [no_order] * (kind == "deleted")
                in_copy += [order] * (kind == "deleted") + [item]
                self.wrong |= {("items", n)} | ({("orders", n)} if kind == "deleted" else set())
            elif kind == "moved":  # and the update that gave the item another order
                in_source += [f"UPDATE {{items}} SET parent = {HOT} WHERE id = {n}", no_order]
                in_copy += [order, f"UPDATE {{items}} SET parent = {n} WHERE id = {n}"]
                self.wrong |= {("items", n), ("orders", n)}
            elif kind == "adopted":  # the other writer's item refers to such an order
                in_source += [no_item, no_order]
                in_copy += [order, f"INSERT INTO {{items}} VALUES ({100 + n}, 'other', {n})"]
                self.kept["orders"][n], self.kept["items"][100 + n] = (f"n{n}",), ("other", n)
            else:  # the other writer's order has a new key, or one that the source has given up
                in_source += [no_item, no_order] * (kind == "reused")
                key = n if kind == "reused" else 100 + n
                in_copy += [f"INSERT INTO {{orders}} VALUES ({key}, 'other{n}')"]
                self.kept["orders"][key] = (f"other{n}",)
        self.in_source("; ".join([*in_source, f"UPDATE {{items}} SET note = 'ready' WHERE id = {HOT}"]))
        self.wait_for_copy({})
        self.wait_for_commits()
        self.in_copy("; ".join(in_copy))
        self.in_copy(f"ALTER TABLE {{items}} ADD FOREIGN KEY (parent) REFERENCES {{orders}} (id) {self.random.choice(['', 'ON DELETE CASCADE'])}")

    def wait_for_commits(self):
        """A tombstone may follow its delete, and a rebalance may repeat records. A comparison that finds a difference waits for both."""
        self.in_copy(f"INSERT INTO {{orders}} (id) VALUES ({OTHER}); INSERT INTO {{items}} (id) VALUES ({OTHER})")
        self.test.assertEqual(list(self.test.verify(f"{self.name}-copy").values()), 2 * [("different", f"id={OTHER}: only in the copy")])
        self.in_copy(f"DELETE FROM {{orders}} WHERE id = {OTHER}; DELETE FROM {{items}} WHERE id = {OTHER}")

    def audit(self):
        self.in_copy("CREATE TABLE {audit} (name varchar(10), id int)")
        for table in COLUMNS:
            record = f"INSERT INTO {{audit}} VALUES ('{table}', OLD.id)"
            if self.copy is self.test.postgres:
                self.in_copy(f"""CREATE FUNCTION {{{table}}}_audit() RETURNS trigger LANGUAGE plpgsql AS
                                   $$BEGIN IF NEW IS DISTINCT FROM OLD THEN {record}; END IF; RETURN NULL; END$$;
                                 CREATE TRIGGER audit AFTER UPDATE OR DELETE ON {{{table}}} FOR EACH ROW EXECUTE FUNCTION {{{table}}}_audit()""")
                continue
            same = " AND ".join(f"NEW.{column} <=> OLD.{column}" for column in ["id", "note"] + ["parent"] * (table == "items"))
            self.in_copy(f"CREATE TRIGGER {{{table}}}_delete AFTER DELETE ON {{{table}}} FOR EACH ROW {record}")
            self.in_copy(f"""CREATE TRIGGER {{{table}}}_update AFTER UPDATE ON {{{table}}} FOR EACH ROW
                             INSERT INTO {{audit}} SELECT '{table}', OLD.id FROM DUAL WHERE NOT ({same})""")

    def write(self, seed):
        chance = random.Random(seed)
        try:
            for turn in range(1, 100_000):
                n = HOT + 1 + chance.randrange(5)
                self.in_source(f"UPDATE {{orders}} SET note = 't{turn}' WHERE id = {HOT}; DELETE FROM {{items}} WHERE id = {n}" +
                               f"; INSERT INTO {{items}} VALUES ({n}, 't{turn}', {HOT})" * chance.randrange(2))
                self.in_copy(f"INSERT INTO {{items}} VALUES ({OTHER + turn}, 'other', NULL)")  # the lock on a parent could deadlock with the sink
                self.kept["items"][OTHER + turn] = ("other", None)
                if self.stop.wait(0.03):
                    return
        except Exception as error:
            self.errors.append(error)

    def check(self):
        self.start()
        self.damage()
        self.audit()
        writer = threading.Thread(target=self.write, args=(self.random.random(),))
        writer.start()
        try:
            results = self.test.verify(f"{self.name}-copy", "--repair")
        finally:
            self.stop.set()
            writer.join()
        self.test.assertEqual(self.errors, [])
        self.test.assertNotIn("were not repaired", str(results))
        self.test.assertNotIn("cannot be repaired", str(results))
        self.wait_for_copy(self.kept)
        touched = {(row["name"], row["id"]) for row in self.copy.rows(f"SELECT * FROM {self.name}_audit") if not HOT <= row["id"] < OTHER}
        self.test.assertEqual(touched, self.wrong)
        for name in (f"{self.name}-copy", self.name):
            self.test.assertIsNone(self.test.lab.failure(name))
            self.test.lab.remove(name)
        if self.source is self.test.postgres:
            self.test.lab.wait("the slot's release", lambda: self.source.run(f"SELECT active FROM pg_replication_slots WHERE slot_name = '{self.name}'") == "f")
            self.source.run(f"SELECT pg_drop_replication_slot('{self.name}')")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seeds", type=int, default=20, help="how many")
    parser.add_argument("--first", type=int, default=0)
    arguments = parser.parse_args()
    seeds = range(arguments.first, arguments.first + arguments.seeds)
    cases = type("Seeds", (VerifyTest,), {f"test_seed_{seed:04}": lambda test, seed=seed: Repair(test, seed).check() for seed in seeds})
    result = unittest.TextTestRunner().run(unittest.defaultTestLoader.loadTestsFromTestCase(cases))
    raise SystemExit(not result.wasSuccessful())


if __name__ == "__main__":
    main()
