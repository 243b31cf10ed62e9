"""Seeded histories of one or two tables, or of the shards or partitions of one: a random schema, then DDL and transactions, as SQL for PostgreSQL or for MySQL and MariaDB.
The server may refuse a change of rows, as for a duplicate in a unique column, but no DDL."""

import dataclasses
import random

KEYS = 8  # few, so that they are reused
MAX_SHARDS = 5
TEXTS = ["''", "'it''s'", "'é😀'", "' 007 '", "'now'", "'NULL'"]
UNSENT_DEFAULTS = ("numeric", "bytea", "bit(5)", "inet")  # PostgreSQL's events have no default for these


@dataclasses.dataclass
class Type:
    family: str  # how values are compared: number, single, time, text or bytes
    values: list
    wider: tuple = ()  # these take its values unchanged
    converted: tuple = ()  # these change them, or their text


def shared_types(double, moment):
    return {"smallint": Type("number", ["-32768", "0", "7"], ("int", "bigint", "decimal(12,4)", double), ("varchar(40)",)),
            "int": Type("number", ["-2147483648", "1", "70000"], ("bigint", "decimal(30,10)", double), ("varchar(40)",)),
            "bigint": Type("number", ["9223372036854775807", "-5"], ("decimal(30,10)",), ("varchar(40)",)),
            "decimal(6,2)": Type("number", ["-9999.99", "0.50"], ("decimal(12,4)",), ("int", double)),
            "decimal(12,4)": Type("number", ["12345678.0001", "-0.5"], ("decimal(30,10)",), ("bigint",)),
            "decimal(30,10)": Type("number", ["99999999999999999999.9999999999", "0"], (), ("varchar(40)",)),
            double: Type("number", ["0.1", "-1.23456789012345e10", "3"]),
            "date": Type("time", ["'1000-01-01'", "'2024-02-29'"], (moment,), ("varchar(40)",)),
            moment: Type("time", ["'1969-12-31 23:59:59.000001'", "'2024-03-31 02:30:00'"], (), ("date",)),
            "time(3)": Type("time", ["'00:00:00'", "'23:59:59.999'"], ("time(6)",)), "time(6)": Type("time", ["'12:00:00.000001'"]),
            "varchar(8)": Type("text", TEXTS, ("varchar(40)", "text")), "varchar(40)": Type("text", [*TEXTS, f"'{'x' * 40}'"], ("text",))}


POSTGRES = shared_types("double precision", "timestamp(6)") | {
    "boolean": Type("number", ["true", "false"], ("int",)), "real": Type("single", ["0.1", "'NaN'", "-3e38"], ("double precision",)),
    "numeric": Type("number", ["1e-40", "123456789012345678901234567890.5"]), "timestamptz": Type("time", ["'2024-01-01 00:00:00.5+05:45'", "'infinity'"]),
    "text": Type("text", [*TEXTS, "'a\\b'", *(f"(SELECT string_agg(md5(n || '{seed}'), '') FROM generate_series(1, 150) n)" for seed in "ab")]),
    "bytea": Type("bytes", ["''", "'\\x00ff5c'"]), "uuid": Type("text", [f"'{digit * 32}'" for digit in "0f"], ("text",)),
    "jsonb": Type("text", ["'null'", """'{"a": [1, "é"]}'"""], ("text",)), "int[]": Type("text", ["'{}'", "'{1,NULL}'"], ("bigint[]",)),
    "bigint[]": Type("text", ["'{9000000000}'"]), "text[]": Type("text", ["""'{"a b",NULL,"NULL"}'""", "'{}'"]), "bit(5)": Type("text", ["B'00101'"]),
    "inet": Type("text", ["'10.0.0.0/8'", "'::1'"])}
MYSQL = shared_types("double", "datetime(6)") | {
    "boolean": Type("number", ["1", "0"], ("smallint", "int"), ("boolean",)), "float": Type("single", ["0.1", "-3e38"], ("double",)),
    "int unsigned": Type("number", ["4294967295", "0"], ("bigint", "bigint unsigned")), "bigint unsigned": Type("number", ["18446744073709551615", "1"]),
    "year": Type("number", ["1901", "2155"], ("int",)), "datetime": Type("time", ["'2001-02-03 04:05:06'"], ("datetime(6)",)),
    "timestamp(3)": Type("time", ["'2038-01-18 03:14:07.5'"], ("datetime(6)",)), "text": Type("text", [*TEXTS, "'a\\\\b'", "repeat('é', 3000)"]),
    "varchar(9) CHARSET latin1": Type("text", ["'é€'", "''"], ("varchar(40)",)), "varbinary(9)": Type("bytes", ["''", "X'00ff5c'"], ("blob",)),
    "blob": Type("bytes", ["X'ff27'"]), "enum('a','b')": Type("text", ["'a'", "'b'"], ("enum('c','b','a')", "varchar(8)")),
    "enum('c','b','a')": Type("text", ["'a'", "'c'"]), "set('x','y')": Type("text", ["''", "'x,y'"]), "json": Type("text", ["'null'", """'{"a": [1, "é"]}'"""], (), ("text",)),
    "bit(5)": Type("bytes", ["5", "31"], ("bit(7)",)), "bit(7)": Type("bytes", ["127"])}


@dataclasses.dataclass
class Column:
    type: str
    is_required: bool = False
    default: str = ""
    rule: str = ""  # a constraint or an expression; DDL leaves such a column alone
    values: list = None  # instead of its type's; none for a column that the server fills


class Table:
    """With `rewrites`, all rows are updated after DDL that changes values, for which a server sends no events."""

    def __init__(self, name, rng, is_postgres, rewrites, generates, parent=None):
        self.name, self.rng, self.is_postgres, self.rewrites = name, rng, is_postgres, rewrites
        self.types, self.count, self.is_linked, self.is_altered = POSTGRES if is_postgres else MYSQL, 0, parent is not None, False
        self.key_type, self.has_tenant = rng.choice(["int", "int", "smallint", "bigint", "varchar(8)"]), parent is not None and rng.random() < 0.5
        self.is_identity = is_postgres and self.key_type == "bigint" and rng.random() < 0.5
        self.columns = {"touched": Column("int", True, rule=" ", values=["0"])}
        if rng.random() < 0.4:
            self.columns["email"] = Column("varchar(40)", rule="UNIQUE", values=[f"'m{n}'" for n in range(KEYS)])
        if generates and rng.random() < 0.3:
            self.columns["twice"] = Column("int", rule="GENERATED ALWAYS AS (touched * 2) STORED", values=[])
        if parent:
            parent.is_linked = True
            self.columns["up"] = Column(parent.key_type, rule=f", FOREIGN KEY (up) REFERENCES {parent.name} (id)", values=[parent.key(n) for n in range(KEYS)])
        for _ in range(rng.randint(1, 5)):
            self.new_column(is_added=False)

    def new_column(self, is_added):
        kind = self.rng.choice(list(self.types))
        column = Column(kind, self.rng.random() < 0.35)
        takes_default = kind not in ("text", "blob", "json", "jsonb") and not kind.endswith("[]")
        if takes_default and (self.rng.random() < 0.3 or (is_added and column.is_required)):
            column.default = self.rng.choice(self.types[kind].values)
        column.is_required &= bool(column.default) or not is_added
        self.count += 1
        self.columns[f"c{self.count}"] = column
        return f"c{self.count}"

    def define(self, name):
        column = self.columns[name]
        nullability = " NOT NULL" if column.is_required else "" if column.rule else " NULL"
        return f"{name} {column.type}{nullability}{f' DEFAULT {column.default}' if column.default else ''} {column.rule}"

    def definition(self):
        return (f"CREATE TABLE {self.name} (id {self.key_type} {'GENERATED ALWAYS AS IDENTITY' * self.is_identity}, {'tenant int, ' * self.has_tenant}"
                f"{', '.join(map(self.define, self.columns))}, PRIMARY KEY ({'tenant, ' * self.has_tenant}id))")

    def families(self):
        return {"id": self.types[self.key_type].family} | {name: self.types[column.type].family for name, column in self.columns.items()}

    def names(self):
        """Of the tables whose rows its copy has."""
        return [self.name]

    def create(self):
        return [self.definition()]

    # -- Rows --

    def key(self, number):
        return f"'k{number}'" if self.key_type.startswith("varchar") else str(number)

    def value(self, column):
        return "NULL" if not column.is_required and self.rng.random() < 0.2 else self.rng.choice(column.values or self.types[column.type].values)

    def insert(self, number, is_marker=False):
        values = {"id": self.key(number)} | ({"tenant": "1"} if self.has_tenant else {})
        for name, column in self.columns.items():
            if column.values != [] and not (column.default and self.rng.random() < 0.3):
                values[name] = "NULL" if is_marker and column.rule.strip() else self.value(column)
        return f"INSERT INTO {self.name} ({', '.join(values)}) {'OVERRIDING SYSTEM VALUE' * self.is_identity} VALUES ({', '.join(values.values())})"

    def fill(self):
        return [self.insert(number) for number in range(KEYS) if self.rng.random() < 0.7]

    def markers(self, number):
        """The statements that insert new rows, by the text of their keys."""
        return {self.key(number).strip("'"): self.insert(number, is_marker=True)}

    def change(self):
        luck, number, other = self.rng.random(), *self.rng.sample(range(KEYS), 2)
        where = f"WHERE id = {self.key(number)}"
        if luck < 0.35:
            return [f"DELETE FROM {self.name} {where}", self.insert(number)]
        if luck < 0.45:
            return [f"DELETE FROM {self.name} {where}"]
        if luck < 0.6 and not self.is_identity:
            return [f"DELETE FROM {self.name} WHERE id = {self.key(other)}", f"UPDATE {self.name} SET id = {self.key(other)} {where}"]
        if luck < 0.65:
            return [self.touch()]
        name = self.rng.choice([name for name, column in self.columns.items() if column.values != []])
        return [f"UPDATE {self.name} SET {name} = {self.value(self.columns[name])} {where}"]

    def touch(self, more=""):
        return f"UPDATE {self.name} SET touched = touched + 1{more}"

    # -- DDL --

    def modify(self, name, postgres):
        return f"ALTER TABLE {self.name} " + (postgres if self.is_postgres else f"MODIFY {self.define(name)} {self.place()}")

    def place(self):
        return "" if self.is_postgres else self.rng.choice(["", "", "FIRST", "AFTER id"])

    def rewrite(self, name):
        """It assigns the column, because PostgreSQL does not send an unchanged large value."""
        return [self.touch(f", {name} = {name}" + " || ''" * (self.is_postgres and self.columns[name].type == "text"))] * self.rewrites

    def retype(self, name):
        column = self.columns[name]
        old = self.types[column.type]
        if not old.wider + old.converted:
            return []
        column.type, column.default = self.rng.choice(old.wider + old.converted), ""
        return [self.modify(name, f"ALTER {name} DROP DEFAULT, ALTER {name} TYPE {column.type} USING {name}::{column.type}"),
                *(self.rewrite(name) if column.type in old.converted else [])]

    def alter(self):
        luck, plain = self.rng.random(), [name for name, column in self.columns.items() if not column.rule]
        if luck < 0.08 and not self.is_linked:
            return [f"TRUNCATE {self.name}"]
        self.is_altered = True
        if luck < 0.13 and not self.is_linked and self.key_type in ("smallint", "int"):
            self.key_type = "bigint"
            return [f"ALTER TABLE {self.name} " + ("ALTER id TYPE bigint" if self.is_postgres else "MODIFY id bigint NOT NULL")]
        if luck < 0.35 or not plain:
            name = self.new_column(is_added=True)
            is_unsent = self.is_postgres and self.columns[name].default and self.columns[name].type in UNSENT_DEFAULTS
            return [f"ALTER TABLE {self.name} ADD {self.define(name)} {self.place()}", *(self.rewrite(name) if is_unsent else [])]
        name = self.rng.choice(plain)
        column = self.columns[name]
        if luck < 0.5:
            del self.columns[name]
            return [f"ALTER TABLE {self.name} DROP {name}"]
        if luck < 0.57:
            self.columns[f"{name}r"] = self.columns.pop(name)
            return [f"ALTER TABLE {self.name} RENAME COLUMN {name} TO {name}r", *self.rewrite(f"{name}r")]
        # The copy's old rows get the default that the column has in its first event.
        before = self.rewrite(name) if column.default else []
        if luck < 0.62:
            column.default = ""
            return [*before, f"ALTER TABLE {self.name} ALTER {name} DROP DEFAULT"]
        if luck < 0.85:
            return before + self.retype(name)
        column.is_required = not column.is_required
        fill = f"UPDATE {self.name} SET {name} = {self.types[column.type].values[0]} WHERE {name} IS NULL"
        return [fill] * column.is_required + [self.modify(name, f"ALTER {name} {'SET' if column.is_required else 'DROP'} NOT NULL")]

    def swap(self, rng):
        """Another table takes the name, with only some of the rows and other values. In MySQL, it may be named as by gh-ost or pt-online-schema-change."""
        name = self.name
        new = f"{name}new" if self.is_postgres else rng.choice([f"{name}new", f"_{name}_gho", f"_{name}_new"])
        columns = ", ".join(["id", *(column for column, one in self.columns.items() if one.values != [])])
        fill = [f"INSERT INTO {new} ({columns}) {'OVERRIDING SYSTEM VALUE' * self.is_identity} SELECT {columns} FROM {name}",
                f"DELETE FROM {new} WHERE id IN ({', '.join(map(self.key, rng.sample(range(KEYS), 3)))})", f"UPDATE {new} SET touched = touched + 100"]
        if self.is_postgres:
            return [f"CREATE TABLE {new} (LIKE {name} INCLUDING ALL)", *fill, "BEGIN", f"DROP TABLE {name}", f"ALTER TABLE {new} RENAME TO {name}", "COMMIT"]
        return [f"CREATE TABLE {new} LIKE {name}", *fill, f"RENAME TABLE {name} TO {name}old, {new} TO {name}", f"DROP TABLE {name}old"]


class Shards(Table):
    """The tables NAME_1, NAME_2 and so on, which have the same DDL and different keys. They reach one copy, NAME."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.columns.pop("email", None)  # it would be unique only within a shard
        self.shards, self.last_shard, self.shard = [1, 2], 2, 0

    def key(self, number):
        return super().key(number + 10 * self.shard)

    def within(self, shard, make):
        name, self.name, self.shard = self.name, f"{self.name}_{shard}", shard
        made = make()
        self.name, self.shard = name, 0
        return made

    def names(self):
        return [f"{self.name}_{shard}" for shard in self.shards]

    def create(self):
        return [self.within(shard, self.definition) for shard in self.shards]

    def fill(self):
        return [sql for shard in self.shards for sql in self.within(shard, lambda: Table.fill(self))]

    def markers(self, number):
        return {key: sql for shard in self.shards for key, sql in self.within(shard, lambda: Table.markers(self, number)).items()}

    def change(self):
        return self.within(self.rng.choice(self.shards), super().change)

    def swap(self, rng):
        return self.within(rng.choice(self.shards), lambda: Table.swap(self, rng))

    def alter(self):
        luck = self.rng.random()
        if luck < 0.15 and len(self.shards) > 1:
            return [f"DROP TABLE {self.name}_{self.shards.pop(self.rng.randrange(len(self.shards)))}"]
        if luck < 0.3 and self.last_shard < MAX_SHARDS:
            self.last_shard += 1
            self.shards.append(self.last_shard)
            return [self.within(self.last_shard, self.definition)]
        statements = super().alter()
        names = [self.rng.choice(self.names())] if statements == [f"TRUNCATE {self.name}"] else self.names()
        return [sql.replace(self.name, name) for name in names for sql in statements]


class Partitioned(Table):
    """In PostgreSQL, with one to three partitions that are published under the table's name, and change without events."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.columns.pop("email", None)  # a unique index must have the partition key
        self.key_type, self.is_identity, self.partitions = "bigint", False, self.rng.randint(1, 3)

    def bounds(self, number):
        return f"FOR VALUES WITH (MODULUS {self.partitions}, REMAINDER {number})"

    def create(self):
        return [f"{self.definition()} PARTITION BY HASH (id)",
                *(f"CREATE TABLE {self.name}p{n} PARTITION OF {self.name} {self.bounds(n)}" for n in range(self.partitions))]

    def swap(self, rng):
        number = rng.randrange(self.partitions)
        part = f"{self.name}p{number}"
        change = [f"DELETE FROM {part} WHERE id % 3 = {rng.randrange(3)}", f"UPDATE {part} SET touched = touched + 100"]
        return rng.choice([
            [f"TRUNCATE {part}", f"ANALYZE {self.name}"], [f"TRUNCATE {', '.join(f'{self.name}p{n}' for n in range(self.partitions))}"],
            [f"ALTER TABLE {part} SET UNLOGGED", *change, f"ALTER TABLE {part} SET LOGGED"], [f"VACUUM FULL {self.name}"],
            [f"ALTER TABLE {self.name} DETACH PARTITION {part}", *change, f"ALTER TABLE {self.name} ATTACH PARTITION {part} {self.bounds(number)}"]])


class History:
    """After DDL that changes values, half of the histories update all rows, and the others leave it to the source to read the table again."""

    def __init__(self, seed, is_postgres, takes_given_copy=True):
        self.seed, self.name, self.rng = seed, f"h{seed}", random.Random(seed)
        self.rewrites = rewrites = seed % 2 == 0
        self.has_given_copy = self.rng.random() < 0.3 and takes_given_copy
        # Before release 18, PostgreSQL publishes no generated columns.
        generates = self.has_given_copy or not is_postgres
        # A generator of their own leaves the other histories as they are without these.
        self.migrations = random.Random(-seed)
        self.is_sharded, self.swap_rate = self.migrations.random() < 0.2, self.migrations.choice([0, 0, 0, 0.06])
        self.is_partitioned = is_postgres and not self.is_sharded and seed % 5 == 1
        self.swap_rate = 0.1 if seed % 5 == 1 else self.swap_rate
        kind = Shards if self.is_sharded else Partitioned if self.is_partitioned else Table
        self.tables = [kind(f"h{seed}a", self.rng, is_postgres, rewrites, generates)]
        if self.rng.random() < 0.25 and kind is Table:
            self.tables.append(Table(f"h{seed}b", self.rng, is_postgres, rewrites, generates, parent=self.tables[0]))
        self.ddl_rate = self.rng.choice([0, 0.1, 0.2, 0.4])

    def first_rows(self):
        return [sql for table in self.tables for sql in table.fill()]

    def changes(self):
        return [sql for _ in range(self.rng.randint(1, 3)) for sql in self.rng.choice(self.tables).change()]

    def step(self):
        """Statements that end outside a transaction."""
        if len(self.tables) == 1 and self.migrations.random() < self.swap_rate:
            return self.tables[0].swap(self.migrations)
        if self.rng.random() < self.ddl_rate:
            return self.rng.choice(self.tables).alter()
        luck = self.rng.random()
        if luck < 0.4:
            return self.changes()
        undone = ["SAVEPOINT s", *self.changes(), "ROLLBACK TO s"] if luck < 0.55 else []
        return ["BEGIN", *self.changes(), *undone, *self.changes(), "ROLLBACK" if luck > 0.9 else "COMMIT"]
