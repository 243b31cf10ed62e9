"""Random DDL on a real MySQL or MariaDB. The catalog of mysql_schema follows what the binlog says, and must then agree with
information_schema and with the column list of a row event. It must also agree after reading SHOW CREATE TABLE.

    python3 -m tests.connect.support.mysql_ddl --flavor mysql --seeds 20 --statements 500"""

import argparse
import contextlib
import json
import random
import re
import struct
import subprocess

from tests.harness.databases.mysql import MySql
from tests.harness.databases.mysql_client import SqlError
from tests.harness.paths import BUILD

DRIVER = BUILD / "bin/mysql_catalog"
DATABASES = ("one", "two")
TABLES = ("t", "u", "`v w`", "two.t", "`two`.`1x`")
COLUMNS = ("a", "b", "c", "d", "e", "f", "g", "é", "2nd", "comment", "x y")
CHARSETS = ("latin1", "utf8mb4", "utf8", "cp1251", "binary")
COLLATIONS = ("latin1_bin", "utf8mb4_general_ci", "ascii_general_ci", "'greek_bin'")
# Types, and defaults that suit them.
NUMBERS = ("INT", "INTEGER(5)", "TINYINT(1)", "INT1", "INT2", "SMALLINT", "MIDDLEINT", "INT3", "INT4", "INT8", "BIGINT", "DEC", "DECIMAL(7)", "NUMERIC(9,3)",
           "FIXED(4,1)", "FLOAT", "FLOAT(24)", "FLOAT(25)", "FLOAT(30,2)", "FLOAT4", "FLOAT8", "REAL", "DOUBLE PRECISION")
TEXTS = ("CHAR", "CHARACTER(4)", "CHAR VARYING(5)", "VARCHAR(9)", "VARCHAR(900)", "TINYTEXT", "TEXT", "TEXT(70)", "LONGTEXT", "LONG", "LONG VARCHAR",
         "ENUM('x','y ','it''s')", r"""ENUM('x', 'a\\b', 'a,b', '\n')""", "SET('x','')")
STRINGS = ("NCHAR", "NCHAR(3)", "NATIONAL VARCHAR(4)", "NCHAR VARYING(4)", "NVARCHAR(6)", "BINARY", "BINARY(3)", "VARBINARY(8)", "TEXT UNICODE",
           "SET('x',0x41,b'1000010') CHARSET utf8mb4")
TIMES = ("DATETIME", "DATETIME(3)", "TIMESTAMP", "TIMESTAMP", "TIMESTAMP(6)")
OTHERS = ("BOOL", "BOOLEAN", "SERIAL", "BIT", "BIT(9)", "DATE", "TIME", "TIME(2)", "YEAR", "TINYBLOB", "BLOB(300)", "LONG VARBINARY", "JSON", "POINT", "GEOMETRY")
SPATIAL = ("point", "geometry")
QUERY_EVENT, TABLE_MAP_EVENT = 2, 19


class Statements:
    """Many are invalid, which the server decides."""

    def __init__(self, seed, mariadb):
        self.random, self.mariadb, self.present = random.Random(seed), mariadb, []

    def pick(self, *choices):
        return self.random.choice(choices)

    def maybe(self, chance, *choices):
        return self.pick(*choices) if self.random.random() < chance else ""

    def if_mariadb(self, chance, *choices):
        return self.maybe(chance if self.mariadb else 0, *choices)

    def quoted(self, names):
        name = self.pick(*names)
        name = name.upper() if self.random.random() < 0.1 else name
        return f"`{name}`" if " " in name or self.random.random() < 0.3 else name

    def old(self):
        return self.quoted(self.present if self.present and self.random.random() < 0.9 else COLUMNS)

    def new(self):
        free = [name for name in COLUMNS if name not in self.present]
        return self.quoted(free if free and self.random.random() < 0.8 else COLUMNS)

    def charset(self):
        return self.pick(f"CHARACTER SET {self.pick(*CHARSETS)}", f"CHARSET {self.pick(*CHARSETS)}", f"COLLATE {self.pick(*COLLATIONS)}")

    def definition(self):
        kind, defaults = self.pick(
            (f"{self.pick(*NUMBERS)} {self.maybe(0.4, 'UNSIGNED', 'ZEROFILL', 'SIGNED')}", ("1", "+2", "false", "'3'", "1e1", "0x01", "(1 + 1)")),
            ("INT", ("0",)),
            (f"{self.pick(*TEXTS)} {self.maybe(0.5, self.charset(), self.charset(), 'BINARY', 'ASCII', 'BYTE')}", ("'x'", "_latin1'x'", "'' 'x'", "N'x'")),
            (self.pick(*STRINGS), ("'x'", "x'41'")),
            (self.pick(*TIMES), ("NOW()", "CURRENT_TIMESTAMP ON UPDATE LOCALTIME", "'2020-01-02 03:04:05'", "TIMESTAMP '2020-01-02 03:04:05'")),
            (self.if_mariadb(0.3, "UUID", "INET4", "INET6", "TEXT COMPRESSED") or self.pick(*OTHERS), ("NULL",)))
        attributes = [self.maybe(0.5, "NOT NULL", "NOT NULL", "NULL"), self.maybe(0.25, f"DEFAULT {self.pick(*defaults)}"),
                      self.maybe(0.15, "UNIQUE", "UNIQUE KEY", "UNIQUE", "PRIMARY KEY", "KEY"), self.maybe(0.1, "COMMENT 'a, (b'"),
                      self.maybe(0.05, "INVISIBLE", "/*!50100 INVISIBLE */", "/*!99999 NOT NULL */", "AUTO_INCREMENT UNIQUE", "SERIAL DEFAULT VALUE")]
        if "SERIAL" in kind + attributes[-1] or "AUTO" in attributes[-1]:
            attributes[0] = ""  # MariaDB's SHOW CREATE TABLE cannot express a nullable counter
        self.random.shuffle(attributes)
        return f"{kind} {self.maybe(0.04, 'AS (NULL)', 'GENERATED ALWAYS AS (NULL) STORED') or ' '.join(filter(None, attributes))}"

    def parts(self):
        return "(" + ", ".join(self.maybe(0.03, f"(({self.old()} IS NULL))") or self.old() + self.maybe(0.1, "(1)", " DESC") for _ in range(self.pick(1, 1, 2))) + ")"

    def index_name(self):
        return self.pick("i", "j", self.old(), self.old(), self.old(), "a_2", "`PRIMARY`")

    def index(self):
        name = self.if_mariadb(0.15, "IF NOT EXISTS ") + self.maybe(0.4, self.index_name())
        kind = self.pick("PRIMARY KEY", f"UNIQUE {name}", f"UNIQUE KEY {name}", f"CONSTRAINT {self.index_name()} UNIQUE", f"INDEX {name}")
        return self.maybe(0.1, f"FOREIGN KEY ({self.old()}) REFERENCES absent (a) ON DELETE CASCADE") or f"{kind} {self.parts()} {self.maybe(0.1, 'USING HASH')}"

    def option(self):
        return self.pick(f"DEFAULT {self.charset()}", self.charset(), "ENGINE=InnoDB", "ENGINE MyISAM", "COMMENT = 'x' ROW_FORMAT DYNAMIC",
                         self.if_mariadb(1, "WITH SYSTEM VERSIONING") or "AUTO_INCREMENT 5")

    def clause(self):
        column, place = self.maybe(0.5, "COLUMN"), self.maybe(0.4, "FIRST", f"AFTER {self.old()}", f"AFTER {self.old()}")
        exists, absent, first, second = self.if_mariadb(0.2, "IF EXISTS"), self.if_mariadb(0.2, "IF NOT EXISTS"), self.old(), self.old()
        return self.pick(
            *[f"ADD {column} {absent} {self.new()} {self.definition()} {place}"] * 3,
            f"ADD {column} {absent} ({self.new()} {self.definition()}, {self.new()} {self.definition()})",
            *[f"DROP {column} {exists} {first}"] * 2,
            f"DROP {first}, ADD {first} {self.definition()} {place}",
            *[f"MODIFY {column} {exists} {first} {self.definition()} {place}"] * 2,
            f"CHANGE {column} {exists} {first} {self.new()} {self.definition()} {place}",
            f"CHANGE {first} {second} {self.definition()} {place}, CHANGE {second} {first} {self.definition()}",
            f"RENAME COLUMN {exists} {first} TO {self.new()}",
            f"RENAME COLUMN {first} TO {second}, RENAME COLUMN {second} TO {first}",
            f"ALTER {column} {first} {self.pick('SET DEFAULT 1', 'DROP DEFAULT', 'SET INVISIBLE', 'SET VISIBLE')}",
            *[f"ADD {self.index()}"] * 2,
            self.pick("DROP PRIMARY KEY", f"DROP KEY {exists} {self.index_name()}", f"DROP CONSTRAINT {self.index_name()}"),
            f"RENAME INDEX {self.index_name()} TO {self.index_name()}",
            self.pick(f"CONVERT TO CHARACTER SET {self.pick(*CHARSETS, 'DEFAULT')}", self.option()),
            self.pick(f"RENAME {self.pick('', 'TO', 'AS')} {self.pick(*TABLES)}", "FORCE", "ALGORITHM=COPY", f"ORDER BY {first}",
                      self.if_mariadb(1, "ADD SYSTEM VERSIONING", "DROP SYSTEM VERSIONING") or "LOCK = SHARED"))

    def create(self, table):
        self.present = self.random.sample(COLUMNS, self.pick(2, 3, 4))
        elements = [f"`{name}` {self.definition()}" for name in self.present] + [self.index() for _ in range(self.pick(0, 1, 2))]
        body = f"({', '.join(elements)}) {self.maybe(0.5, self.option())}"
        body = self.if_mariadb(0.08, "(a INT PRIMARY KEY, b TIMESTAMP(6) AS ROW START, c TIMESTAMP(6) AS ROW END, PERIOD FOR SYSTEM_TIME (b, c)) WITH SYSTEM VERSIONING",
                               "(a INT NOT NULL, b DATE, c DATE, PERIOD FOR p (b, c), UNIQUE (a, p WITHOUT OVERLAPS))") or body
        body = self.maybe(0.2, f"LIKE {self.pick(*TABLES)}", f"AS SELECT * FROM {self.pick(*TABLES)}", "(a INT KEY) PARTITION BY HASH (a) PARTITIONS 2") or body
        return f"CREATE {self.if_mariadb(0.5, 'OR REPLACE')} TABLE {self.maybe(0.1, 'IF NOT EXISTS')} {table} {body}"

    def next(self, tables):
        table, other = self.pick(*TABLES), self.pick(*TABLES)
        known = tables.get(("" if "." in table else "one.") + table.replace("`", ""))
        if not known:
            return self.create(table)
        self.present = [column["name"] for column in known["columns"]]
        if self.random.random() < 0.8:
            clauses = ", ".join(self.clause() for _ in range(self.pick(1, 1, 2, 3)))
            return f"{self.if_mariadb(0.05, 'SET STATEMENT lock_wait_timeout=9 FOR')} ALTER TABLE {table} {clauses}"
        return self.pick(f"DROP TABLE IF EXISTS {table}, absent", f"RENAME TABLE {table} TO spare, {other} TO {table}, spare TO {other}",
                         f"CREATE {self.if_mariadb(0.3, 'OR REPLACE')} UNIQUE INDEX {self.index_name()} ON {table} {self.parts()}",
                         f"DROP INDEX {self.index_name()} ON {table}", f"ALTER DATABASE {self.pick('', 'two')} {self.charset()}", self.create(table))

    def setting(self):
        return self.pick(f"sql_mode = '{self.pick('', 'STRICT_ALL_TABLES', 'ANSI_QUOTES,REAL_AS_FLOAT', 'NO_BACKSLASH_ESCAPES')}'",
                         f"explicit_defaults_for_timestamp = {self.pick(0, 1, 1)}",
                         "system_versioning_alter_history = KEEP" if self.mariadb else f"sql_generate_invisible_primary_key = {self.pick(0, 0, 1)}")


class Catalog(contextlib.AbstractContextManager):
    def __init__(self, server):
        major, minor, patch = map(int, re.findall(r"\d+", server.value("SELECT version()"))[:3])
        self.process = subprocess.Popen([DRIVER, server.flavor, str(major * 10000 + minor * 100 + patch), "utf8mb4"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.tables = {}

    def apply(self, statement, database, sql_mode=0, explicit_defaults=True, failed=False):
        event = {"statement": statement, "database": database, "sql_mode": sql_mode, "explicit_defaults": explicit_defaults, "failed": failed}
        print(json.dumps(event), file=self.process.stdin, flush=True)
        answer = json.loads(self.process.stdout.readline())
        assert "error" not in answer, f"{answer['error']}: {statement}"
        self.tables = answer["tables"]

    def __exit__(self, *_):
        self.process.communicate()


def new_events(binlog):
    """Types and bodies, without checksums."""
    while header := binlog.read(19):
        kind, size = struct.unpack_from("<4xB4xI", header)
        yield kind, binlog.read(size - 19)[:-4]


def query_of(body):
    database_size, error, status_size = struct.unpack_from("<8xBHH", body)
    database, statement = body[13 + status_size:][:database_size], body[14 + status_size + database_size:]
    assert body[18] == 1, "sql_mode is the second status variable"
    return {"statement": statement.decode(), "database": database.decode(), "sql_mode": struct.unpack_from("<Q", body, 19)[0], "failed": error != 0}


def logged_columns(body):
    """The names in a table map event with full metadata. All its counts and lengths are below 251 here."""
    at = 8
    for _ in ("database", "table"):
        at += body[at] + 2
    count = body[at]
    at += 1 + count
    at += 1 + body[at] + (count + 7) // 8
    while body[at] != 4:
        at += 2 + body[at + 1]
    at, names = at + 2, []
    for _ in range(count):
        names.append(body[at + 1:][:body[at]].decode())
        at += 1 + body[at]
    return names


def text(value):
    return value.decode() if isinstance(value, bytes) else value or ""


def charset_name(name):
    return text(name).split("_")[0].replace("utf8mb3", "utf8")


def label_of(literal):
    if literal.startswith("x"):
        return bytes.fromhex(literal[2:-1]).decode()
    return re.sub(r"''|\\.", lambda found: {"\\n": "\n"}.get(found[0], found[0][1]), literal[1:-1])


def check_column(ours, theirs, mariadb):
    kind, full, extra = text(theirs["DATA_TYPE"]), text(theirs["COLUMN_TYPE"]), text(theirs["EXTRA"])
    kind = "geometry" if kind in SPATIAL else re.sub(r"^(tiny|medium|long)(?=text|blob)", "", kind)
    listed = kind in ("enum", "set")
    default = theirs["COLUMN_DEFAULT"]
    expected = {"name": theirs["COLUMN_NAME"], "type": kind, "unsigned": " unsigned" in full, "zerofill": " zerofill" in full,
                "charset": charset_name(theirs["CHARACTER_SET_NAME"]) or ("binary" if listed else ""), "nullable": theirs["IS_NULLABLE"] == "YES",
                "auto_increment": "auto_increment" in extra, "generated": " GENERATED" in extra, "invisible": "INVISIBLE" in extra,
                "comment": text(theirs["COLUMN_COMMENT"]), "has_default": default is not None and not (mariadb and default == "NULL"),
                "labels": [label_of(literal) for literal in re.findall(r"x?'(?:[^']|'')*'", full)] if listed else []}
    actual = ours | {"charset": charset_name(ours["charset"])}
    # The servers show defaults that never apply. Without explicit_defaults_for_timestamp, any ALTER TABLE may give an old timestamp one.
    if expected["generated"] or expected["auto_increment"] or "COMPRESSED" in full or (kind == "timestamp" and not expected["nullable"]):
        del expected["has_default"]
    if kind == "decimal":
        expected |= {"length": int(theirs["NUMERIC_PRECISION"]), "scale": int(theirs["NUMERIC_SCALE"])}
    elif kind in ("time", "datetime", "timestamp"):
        expected["length"] = int(theirs["DATETIME_PRECISION"]) or None
    elif kind == "bit":
        expected["length"] = int(theirs["NUMERIC_PRECISION"])
    different = {name: (actual[name], value) for name, value in expected.items() if actual[name] != value}
    assert not different, f"column {ours['name']} {full}, ours and the server's: {different}"


def check_table(session, name, ours, mariadb):
    where = "WHERE table_schema = '{}' AND table_name = '{}'".format(*name.split("."))
    columns = session.rows(f"SELECT * FROM information_schema.columns {where} ORDER BY ordinal_position")
    declared = ours["columns"][:-2] if ours["implicit_period"] else ours["columns"]
    assert [column["name"] for column in declared] == [column["COLUMN_NAME"] for column in columns], (declared, columns)
    for pair in zip(declared, columns, strict=True):
        check_column(*pair, mariadb)
    assert charset_name(ours["charset"]) == charset_name(session.sql(f"SELECT table_collation FROM information_schema.tables {where}")[0][0]), "the table's character set"
    unique = {}
    for index, column in session.sql(f"SELECT index_name, column_name FROM information_schema.statistics {where} AND non_unique = 0 ORDER BY seq_in_index"):
        if not (ours["implicit_period"] and column == "row_end"):
            unique.setdefault(index.lower(), []).append(text(column))
    assert {index.lower(): parts for index, parts in ours["unique"].items()} == unique, (ours["unique"], unique)
    required = {column["COLUMN_NAME"] for column in columns if column["IS_NULLABLE"] == "NO"}
    keys = [unique["primary"]] if "primary" in unique else [parts for parts in unique.values() if required.issuperset(parts)]
    assert ours["key"] in (keys or [[]]), (ours["key"], keys)


def check_row_event(session, binlog, quoted, ours):
    """Returns whether the table accepted a row of defaults."""
    with contextlib.suppress(SqlError):
        session.sql(f"INSERT IGNORE INTO {quoted} () VALUES ()")
        session.sql(f"DELETE FROM {quoted}")
    maps = [logged_columns(body) for kind, body in new_events(binlog) if kind == TABLE_MAP_EVENT]
    names = [column["name"] for column in ours["columns"]]
    for logged in maps:
        assert logged[:len(names)] == names and len(logged) <= len(names) + ours["hidden"], (logged, names, ours["hidden"])
    return bool(maps)


def compare(server, seed, count):
    """Returns how many statements the server logged, and how many row events were compared."""
    statements, history, row_events = Statements(seed, server.is_mariadb), [], 0
    file, start = server.position()
    with server.session() as session, server.session() as reader, Catalog(server) as catalog, Catalog(server) as snapshot, \
            open(f"{server.folder}/data/{file}", "rb") as binlog:
        binlog.seek(int(start))
        reader.sql("SET sql_mode = '', foreign_key_checks = 0")
        session.sql("SET foreign_key_checks = 0;" + "".join(f"DROP DATABASE IF EXISTS {name}; CREATE DATABASE {name};" for name in DATABASES) + "USE one")
        try:
            for number in range(count):
                if number % 10 == 0:
                    session.sql(f"SET {statements.setting()}")
                with contextlib.suppress(SqlError):
                    session.sql(statements.next(catalog.tables))
                before, explicit = catalog.tables, bool(int(session.sql("SELECT @@explicit_defaults_for_timestamp")[0][0]))
                queries = [query_of(body) for kind, body in new_events(binlog) if kind == QUERY_EVENT]
                for query in queries:
                    history.append(query | {"explicit_defaults": explicit})
                    catalog.apply(**history[-1])
                if not queries:
                    continue
                names = {name for name, in reader.sql(f"SELECT concat(table_schema, '.', table_name) FROM information_schema.tables WHERE table_schema IN {DATABASES}")}
                assert names == set(catalog.tables), (names, set(catalog.tables))
                for name, table in catalog.tables.items():
                    if table == before.get(name) and name.split(".")[1] not in queries[-1]["statement"].replace("`", "").split():
                        continue
                    quoted = "`{}`.`{}`".format(*name.split("."))
                    check_table(reader, name, table, server.is_mariadb)
                    snapshot.apply(text(reader.sql(f"SHOW CREATE TABLE {quoted}")[0][1]), name.split(".")[0])
                    check_table(reader, name, snapshot.tables[name], server.is_mariadb)
                    row_events += check_row_event(reader, binlog, quoted, table)
        except AssertionError as error:
            raise AssertionError(f"{server.flavor}, seed {seed}: {error}\nafter\n" + "\n".join(map(str, history[-8:]))) from error
    return len(history), row_events


def start(flavor):
    return MySql(flavor, options=["--binlog-row-metadata=FULL"])


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--flavor", choices=("mariadb", "mysql"), default="mariadb")
    parser.add_argument("--first-seed", type=int, default=1)
    parser.add_argument("--seeds", type=int, default=10)
    parser.add_argument("--statements", type=int, default=300)
    arguments = parser.parse_args()
    with start(arguments.flavor) as server:
        totals = [compare(server, arguments.first_seed + n, arguments.statements) for n in range(arguments.seeds)]
    print("{}: the catalog followed {} statements and agreed with {} row events".format(arguments.flavor, *map(sum, zip(*totals, strict=True))))


if __name__ == "__main__":
    main()
