"""The copy oracle of MySQL and MariaDB; HIGHWATER_MYSQL_FLAVOR chooses. A seeded workload changes a database, the source captures it, and the
JDBC sink writes it to another. The worker, sessions and the server are killed meanwhile, first within the snapshot. At the end, every value of
the copy must equal the original. Seeds 1 and 2 resume by position. Seeds 3 and 4 have GTIDs, fail over to new replicas, and compress the binlog."""

import contextlib

from tests.connect.support.copy_oracle import KEYS, RETRIES, TOPICS, Oracle, Table, main, victims_of
from tests.connect.support.mysql_capture import numbers
from tests.harness.databases.mysql import DATABASE, FLAVOR, PASSWORD, USER, MySql, literal
from tests.harness.waiting import PATIENCE, until

COPY, SOURCE = "copied", "origin"
TEXTS = ["", "it's", "back\\slash\0", "é😀", " both ", "NULL"]
BYTES = [b"", b"\0", b"\xff'\\\0"]
INTEGER_BITS = {"tinyint": 8, "smallint": 16, "mediumint": 24, "int": 32, "bigint": 64}
VALUES = {
    **{kind: [-(1 << bits - 1), 0, (1 << bits - 1) - 1] for kind, bits in INTEGER_BITS.items()},
    **{f"{kind} unsigned": [0, 1 << bits - 1, (1 << bits) - 1] for kind, bits in INTEGER_BITS.items()},
    "boolean": [0, 1, 2], "float": [0.1, -3.4e38, 1e-30, 16777216, 1234.5677], "double": [0.1, -1.7976931348623157e308, 5e-324],
    "decimal(65, 30)": ["9" * 35 + "." + "9" * 30, "-0." + "0" * 29 + "1", 0], "decimal(9, 2)": ["-1234567.89", "0.50"],
    "bit(1)": [0, 1], "bit(11)": [1, 1024], "bit(64)": [1, (1 << 64) - 2], "year": [1901, 2155],
    "date": ["1000-01-01", "1582-10-10", "1969-12-31", "9999-12-31"], "time": ["-838:59:59", "00:00:00", "838:59:59"],
    "time(6)": ["-00:00:00.000001", "25:00:00.5"], "datetime": ["1000-01-01 00:00:00", "2024-03-31 02:30:00"],
    "datetime(3)": ["1969-12-31 23:59:59.999"], "datetime(6)": ["1969-12-31 23:59:59.000001", "9999-12-31 23:59:59.999999"],
    "timestamp(6) NULL": ["1970-01-02 00:00:00.000001", "2038-01-18 03:14:07.999999"],
    "char(20)": TEXTS, "varchar(300) DEFAULT 'usual'": TEXTS, "mediumtext": TEXTS, "varchar(9) CHARSET latin1": ["é€", "\x81"],
    "varchar(9) CHARSET utf16": ["é😀"], "text CHARSET sjis": ["日本語"], "binary(5)": BYTES, "varbinary(300)": BYTES, "blob": BYTES,
    "enum('a', 'it''s', 'é', '2')": ["a", "it's", "é", "2"], "set('x', 'y', 'z')": ["", "y", "x,z"],
    "json": ["null", '"é\\n"', '{"a": [1, 2.5, {"b": null}], "long": 18446744073709551615}', "[]"]}
SHAPES = ["ST_GeomFromText('POINT(1 2)')", "ST_GeomFromText('LINESTRING(0 0, 1 1.5)', 3857)", "NULL"]
COMPRESSED = {"mariadb": ["--log-bin-compress=ON", "--log-bin-compress-min-len=10"],
              "mysql": ["--binlog-transaction-compression=ON", "--binlog-row-value-options=PARTIAL_JSON"]}
# The snapshot reads this table last, and waits in it while a session holds the lock.
GATE = "waiting"


class Changing(Table):
    """TRUNCATE commits, and waits for a snapshot or a prepared transaction. So only work() uses it, between transactions."""

    def is_kept(self):
        return True


class Evolving(Changing):
    """The sink adds new columns itself. A type is widened in the copy first, as an operator would."""

    def __init__(self, rng):
        super().__init__("evolving", {"whole": ("int", ["1", "-7"]), "label": ("varchar(20)", ["'é'", "'x'"]), "touched": ("int", ["0"])}, rng)
        self.added, self.is_wide = [], False

    def place(self):
        return self.rng.choice(["", "FIRST", "AFTER id", "AFTER touched"])

    def add(self, table):
        kind, value = self.rng.choice([("text", "'a'"), ("int DEFAULT 7", "8"), ("smallint unsigned", "65535"), ("enum('p', 'q')", "'q'")])
        self.added.append(f"added{self.rng.getrandbits(32)}")
        self.columns[self.added[-1]] = (kind, [value, "NULL"])
        return f"ALTER TABLE {table} ADD {self.added[-1]} {kind} {self.place()};"

    def alter(self):
        """Statements for the copy, and for the original. The server sends no events for the values that DDL fills in, hence the UPDATE."""
        for_copy, sql = self.alteration()
        return for_copy, sql + "UPDATE evolving SET touched = touched + 1;"

    def alteration(self):
        luck = self.rng.random()
        if luck < 0.15 and not self.is_wide:
            self.is_wide, self.columns["whole"] = True, ("bigint", ["3000000000", "-7"])
            return ("ALTER TABLE evolving MODIFY whole bigint;",) * 2
        if luck < 0.3:
            return "", f"ALTER TABLE evolving MODIFY label varchar(20) CHARSET {self.rng.choice(['latin1', 'utf8mb4', 'utf16'])} {self.place()};"
        if luck < 0.45:  # as online schema change tools do it
            return "", ("CREATE TABLE _evolving_new LIKE evolving; INSERT INTO _evolving_new SELECT * FROM evolving;" + self.add("_evolving_new")
                        + "RENAME TABLE evolving TO _old, _evolving_new TO evolving; DROP TABLE _old;")
        if luck < 0.75 and self.added:
            old = self.added.pop(0)
            column = self.columns.pop(old)
            if luck < 0.6:
                return "", f"ALTER TABLE evolving DROP {old};"
            self.added.append(f"{old}r")
            self.columns[f"{old}r"] = column
            return "", f"ALTER TABLE evolving RENAME COLUMN {old} TO {old}r;"
        return "", self.add("evolving")


def tables_of(rng, large_bytes):
    scalars = {f"c{n}": (kind, [*map(literal, values), "NULL"]) for n, (kind, values) in enumerate(VALUES.items())} | {"shape": ("geometry", SHAPES)}
    small = {"small": ("int", ["1", "2", "3"])}
    large = small | {"body": ("longtext NOT NULL", [f"repeat(md5({n}), {large_bytes // 32})" for n in range(2)] + ["'short'"] * 6),
                     "document": ("json", [f"json_object('n', {n}, 'list', json_array(1, 2), 'text', repeat('t', 500))" for n in range(2)])}
    return [Changing("scalars", scalars, rng), Changing("large", large, rng), Changing("parts", small, rng, "PARTITION BY HASH (id) PARTITIONS 3"),
            Evolving(rng), Changing(GATE, small, rng)]


class MySqlOracle(Oracle):
    original, copies, sources = DATABASE, (COPY,), (SOURCE,)

    def __init__(self, stack, binary, seed, large_bytes):
        self.stack, self.has_gtids, self.servers, self.prepared = stack, uses_gtids(seed), 0, 0
        self.options = ["--default-time-zone=+05:45", "--log-slave-updates=ON", "--relay-log=relay", "--max-binlog-size=2M",
                        *(COMPRESSED[FLAVOR] if self.has_gtids else []), *(["--binlog-row-metadata=FULL"] if seed % 3 == 0 else [])]
        if FLAVOR == "mariadb":
            self.options.append("--sync-binlog=1")  # a kill can tear an event, which may hide lost commits otherwise
        self.database = self.new_server()
        super().__init__(stack, binary, seed)
        self.tables = tables_of(self.rng, large_bytes)

    def new_server(self):
        self.servers += 1
        return self.stack.enter_context(MySql(gtids=self.has_gtids, options=self.options, server_id=self.servers))

    def start(self, victim):
        """Kills the victim when the snapshot has sent rows that are deleted before its next attempt."""
        definitions = "".join(table.definition for table in self.tables)
        self.database.sql(f"CREATE DATABASE {COPY}; {definitions} USE {COPY}; {definitions}")
        self.change("".join(table.insert_every_value(first) for table in self.tables for first in (100, 300)))
        # More than one batch of the source.
        self.change(f"INSERT INTO large (id, body) SELECT 10000 + n, repeat('b', 10000) FROM {numbers(300)};" + self.transactions(20))
        with self.database.session() as gate:
            gate.sql("SELECT get_lock('gate', 0)")
            self.lab.create(SOURCE, self.database.source(SOURCE, ",".join(f"{DATABASE}.{table.name}" for table in self.tables)) | RETRIES | TOPICS | {
                "highwater.copy": "true", "highwater.snapshot.altered.tables": "none",  # reading a table again would hide a fault of the stream
                "bigint.unsigned.handling.mode": "precise", "snapshot.select.statement.overrides": f"{DATABASE}.{GATE}",
                f"snapshot.select.statement.overrides.{DATABASE}.{GATE}": f"SELECT * FROM {DATABASE}.{GATE} WHERE get_lock('gate', {PATIENCE}) AND release_lock('gate')"})
            self.lab.wait("the snapshot's last table", lambda: self.database.sql("SELECT 1 FROM information_schema.processlist WHERE state = 'User lock'"))
            self.lab.wait("the snapshot's first rows", lambda: any(self.end_offsets(self.tables[1:2]).values()), interval=0.2)
            self.change("".join(f"DELETE FROM {table.name} WHERE id >= 300;" for table in self.tables) + self.transactions(20))
            self.kills += 1
            self.kill(victim)
        self.lab.wait("the snapshot's topics", lambda: len(self.end_offsets()) == len(self.tables), interval=0.2)
        self.lab.create(COPY, self.database.change_event_sink("${source.table}", COPY) | RETRIES | {
            "topics": ",".join(map(self.topic_of, self.tables)), "highwater.incomplete.tables": ".*", "truncate.enabled": "true", "batch.size": self.rng.choice([7, 3000]),
            "consumer.override.group.instance.id": COPY})

    @staticmethod
    def topic_of(table):
        return f"{SOURCE}.{DATABASE}.{table.name}"

    def change(self, sql):
        self.count(sql)
        self.database.sql(sql)

    def statements(self, tables=None):
        return "".join(self.rng.choice(tables or self.tables).change() for _ in range(self.rng.randint(1, 5)))

    def undone(self, tables=None):
        """Statements that will be rolled back."""
        keys = [set(table.keys) for table in self.tables]
        sql = self.statements(tables)
        for table, before in zip(self.tables, keys):
            table.keys = before
        return sql

    def prepare(self, statements):
        """The id of an XA transaction, and the statements that prepare it."""
        self.prepared += 1
        name = f"'x{self.prepared}'"
        return name, f"XA START {name};{statements}XA END {name}; XA PREPARE {name};"

    def transaction(self):
        luck = self.rng.random()
        if luck < 0.1:
            return f"BEGIN;{self.undone()}ROLLBACK;"
        if luck < 0.2:
            return f"BEGIN;{self.statements()}SAVEPOINT s;{self.undone()}ROLLBACK TO s;{self.statements()}COMMIT;"
        if luck < 0.26:
            name, sql = self.prepare(self.statements() if luck < 0.23 else self.undone())
            return f"{sql}XA {'COMMIT' if luck < 0.23 else 'ROLLBACK'} {name};"
        if luck < 0.3:
            return f"UPDATE large SET document = json_set(document, '$.n', {self.rng.randrange(99)}, '$.list[1]', 'v') WHERE id = {self.rng.randrange(KEYS)};"
        return self.statements() if luck < 0.4 else f"BEGIN;{self.statements()}COMMIT;"

    def transactions(self, count):
        return "".join(self.transaction() for _ in range(count))

    def work(self, transactions):
        _, _, parts, evolving, _ = self.tables
        for _ in range(2):
            for_copy, sql = evolving.alter()
            if for_copy:
                self.database.sql(for_copy, COPY)
            if self.rng.random() < 0.3:
                parts.keys, sql = set(), sql + "TRUNCATE parts;"
            self.change(sql + self.transactions(transactions // 2))

    def kill(self, victim):
        """Meanwhile an XA transaction is prepared."""
        name, sql = self.prepare(self.tables[2].insert(2000 + self.prepared))
        self.count(sql)
        self.database.prepare_xa(sql)
        if victim == "sessions":
            self.database.kill_sessions()
        elif victim == "failover":
            self.fail_over()
        else:
            process = self.lab.worker if victim == "worker" else self.database
            process.kill()
            process.start()
            if victim == "worker":
                process.wait_ready()
        until(PATIENCE, "the prepared transaction", lambda: self.database.sql("XA RECOVER"))
        self.change(f"XA COMMIT {name}")

    def fail_over(self):
        """A new replica, whose files and positions differ, takes the server's port."""
        old, new = self.database, self.new_server()
        account = f"HOST = '127.0.0.1', @PORT = {old.port}, @USER = '{USER}', @PASSWORD = '{PASSWORD}'"
        if old.is_mariadb:
            follow = f"CHANGE MASTER TO @{account}, @USE_GTID = slave_pos".replace("@", "MASTER_")
        else:
            follow = f"CHANGE REPLICATION SOURCE TO @{account}, @AUTO_POSITION = 1, GET_@PUBLIC_KEY = 1".replace("@", "SOURCE_")
        new.sql(f"FLUSH BINARY LOGS; {follow}; START REPLICA")
        with old.session() as frozen:
            frozen.sql("FLUSH TABLES WITH READ LOCK")  # the sink's commits must reach the replica too
            executed = frozen.value("SELECT @@gtid_binlog_pos" if old.is_mariadb else "SELECT @@gtid_executed")
            wait = "master_gtid_wait" if old.is_mariadb else "wait_for_executed_gtid_set"
            assert new.value(f"SELECT {wait}('{executed}', {PATIENCE - 10})") == 0, new.rows("SHOW REPLICA STATUS")
            old.kill()
        new.sql("STOP REPLICA; RESET REPLICA ALL")
        new.stop()
        new.port, self.database = old.port, new
        new.start()

    def content(self, database):
        def text(column, kind):
            if kind.startswith(("bit", "binary", "varbinary", "blob", "geometry")):
                return f"hex({column})"
            return f"{column} + 0e0" if kind == "float" else f"md5({column})" if kind.startswith("longtext") else column

        cells = set()
        for table in self.tables:
            texts = ", ".join(text(column, kind) for column, (kind, _) in table.columns.items())
            for key, *values in self.database.sql(f"SELECT id, {texts} FROM {table.name}", database):
                cells |= {f"{table.name} {key} {column} {kind}: {value!r}" for (column, (kind, _)), value in zip(table.columns.items(), values)}
        return cells


def uses_gtids(seed):
    return (seed - 1) // 2 % 2 == 1


def check_copy(binary, seed, victims, transactions, large_bytes):
    """The first victim is killed within the snapshot. Returns a summary."""
    with contextlib.ExitStack() as stack:
        oracle = MySqlOracle(stack, binary, seed, large_bytes)
        oracle.start(victims[0])
        oracle.change("".join(table.insert_every_value(200) for table in oracle.tables))
        return f"{FLAVOR}, seed {seed}, by {'GTID' if oracle.has_gtids else 'position'}: {oracle.run(victims[1:], transactions)}"


def check_seed(seed, given):
    victims = [("worker", "server", "sessions")[seed % 3], *victims_of(seed, given.kills - 1, "sessions")]
    if uses_gtids(seed):
        victims[2::5] = ["failover"] * len(victims[2::5])
    return check_copy(given.binary, seed, victims, given.transactions, given.large_bytes)


if __name__ == "__main__":
    main(__doc__, check_seed)
