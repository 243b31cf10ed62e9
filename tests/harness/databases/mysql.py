"""A private MariaDB or MySQL on loopback, with a row binlog and an empty database `shop`.

MariaDB is Debian's. MySQL is downloaded, so only interop tests ask for it. HIGHWATER_MYSQL_FLAVOR=mysql changes the default.
"""

import contextlib
import hashlib
import os
import shutil
import subprocess
import tempfile

from tests.harness.databases.mysql_client import Session, SqlError
from tests.harness.databases.postgres import PASSWORD, UNPRIVILEGED, USER, unprivileged_folder
from tests.harness.downloads import installed
from tests.harness.servers import Process, free_port
from tests.harness.waiting import PATIENCE, until

MARIADB = shutil.which("mariadbd", path=f"{os.environ.get('PATH', '')}:/usr/sbin")
FLAVOR = os.environ.get("HIGHWATER_MYSQL_FLAVOR", "mariadb")
DATABASE = "shop"
UNKNOWN_TABLE, UNKNOWN_COLUMN = 1146, 1054
# Commits reach the kernel, so they survive a kill of the server.
SMALL = ["--innodb-buffer-pool-size=32M", "--innodb-flush-log-at-trx-commit=2", "--innodb-doublewrite=0", "--innodb-use-native-aio=0",
         "--innodb-flush-method=nosync", "--performance-schema=OFF", "--key-buffer-size=1M"]
SMALL_OF = {"mariadb": ["--innodb-log-file-size=16M", "--aria-pagecache-buffer-size=2M", "--debug-no-sync"],
            "mysql": ["--innodb-redo-log-capacity=32M", "--mysqlx=OFF"]}


def literal(value):
    """SQL for None, a number, text or bytes, under any sql_mode."""
    if isinstance(value, str):
        return f"_utf8mb4 X'{value.encode().hex()}'" if "\\" in value or "\0" in value else "'" + value.replace("'", "''") + "'"
    if isinstance(value, bytes):
        return f"X'{value.hex()}'"
    return "NULL" if value is None else repr(value)


def program_of(flavor):
    if flavor == "mariadb":
        return MARIADB
    return f"{installed('mysql')}/bin/mysqld"


def initialized_data(flavor, program, options):
    """A data directory to copy. It is kept between runs, because making one takes seconds."""
    options = [*SMALL, *SMALL_OF[flavor], *(option for option in options if option.replace("_", "-").startswith("--lower-case-table-names"))]
    key = hashlib.sha256(repr((program, os.stat(program).st_mtime, options, os.geteuid())).encode()).hexdigest()[:12]
    kept = os.path.join(tempfile.gettempdir(), f"highwater-{flavor}-data-{key}")
    if not os.path.exists(kept):
        folder = unprivileged_folder()
        command = {"mariadb": ["mariadb-install-db", "--no-defaults", "--auth-root-authentication-method=normal", "--skip-test-db", "--skip-name-resolve"],
                   "mysql": [program, "--no-defaults", "--initialize-insecure"]}[flavor]
        done = subprocess.run([*UNPRIVILEGED, *command, f"--datadir={folder}/data", f"--tmpdir={folder}", *options], capture_output=True, text=True,
                              cwd=folder, timeout=5 * PATIENCE, check=False)
        assert done.returncode == 0, done.stdout + done.stderr
        with contextlib.suppress(FileNotFoundError):
            os.remove(f"{folder}/data/auto.cnf")  # each copy gets its own server_uuid
        with contextlib.suppress(OSError):  # another test was faster
            os.rename(f"{folder}/data", kept)
        shutil.rmtree(folder)
    return kept


class MySql:
    """`options` are the server's, as in "--binlog-row-metadata=FULL"; start() reads them again. MariaDB always has GTIDs.
    Connectors log in as USER, who has all rights. The methods here use root."""

    def __init__(self, flavor=None, gtids=False, options=(), server_id=1):
        self.flavor, self.server = flavor or FLAVOR, None
        self.is_mariadb, self.program = self.flavor == "mariadb", program_of(self.flavor)
        self.options = [f"--server-id={server_id}", *(["--gtid-mode=ON", "--enforce-gtid-consistency=ON"] if gtids and not self.is_mariadb else []), *options]
        data = initialized_data(self.flavor, self.program, options)
        self.folder, self.port = unprivileged_folder(), free_port()
        try:
            subprocess.run(["cp", "-a", "--sparse=always", data, f"{self.folder}/data"], check=True)
            self.start()
            self.sql(f"SET sql_log_bin = 0; CREATE DATABASE {DATABASE}; CREATE USER {USER} IDENTIFIED BY '{PASSWORD}'; GRANT ALL ON *.* TO {USER}", None)
        except BaseException:
            self.__exit__()
            raise

    def start(self):
        """Also after stop() or kill()."""
        command = [*UNPRIVILEGED, self.program, "--no-defaults", f"--datadir={self.folder}/data", f"--tmpdir={self.folder}", f"--port={self.port}",
                   "--bind-address=127.0.0.1", f"--socket={self.folder}/socket", f"--secure-file-priv={self.folder}", "--log-bin=binlog", "--binlog-format=ROW",
                   "--sync-binlog=0", "--character-set-server=utf8mb4", "--default-time-zone=+00:00", "--max-allowed-packet=256M", *SMALL,
                   *SMALL_OF[self.flavor], *self.options]
        self.server = Process(command, f"{self.folder}/log")

        def is_ready():
            assert self.server.process.poll() is None, self.server.output[-5000:]
            with contextlib.suppress(OSError), self.session(None):
                return True

        until(PATIENCE, f"the start of {self.flavor}", is_ready)

    def stop(self):
        self.server.stop()

    def kill(self):
        self.server.kill()

    def session(self, database=DATABASE):
        return Session(self.port, database)

    @contextlib.contextmanager
    def transaction(self, sql, database=DATABASE):
        """Has run `sql` on entry, and commits on exit. Gives a function that runs more."""
        with self.session(database) as session:
            session.sql(f"BEGIN; {sql}")
            yield session.sql
            session.sql("COMMIT")

    def sql(self, statements, database=DATABASE):
        """In a new session. Returns the last result as tuples, or raises SqlError."""
        with self.session(database) as session:
            return session.sql(statements)

    def prepare_xa(self, statements):
        """Runs statements that end with XA PREPARE. No other session can finish the transaction before theirs has ended."""
        with self.session() as session:
            session.sql(statements)
        until(PATIENCE, "the end of the session", lambda: not self.sql(f"SELECT 1 FROM information_schema.processlist WHERE id = {session.id}"))

    def value(self, query, database=DATABASE):
        return self.sql(query, database)[0][0]

    def rows(self, query, database=DATABASE):
        """As dictionaries; none while the table or a column is missing."""
        with self.session(database) as session:
            try:
                return session.rows(query)
            except SqlError as error:
                if error.code not in (UNKNOWN_TABLE, UNKNOWN_COLUMN):
                    raise
                return []

    def position(self):
        """The binlog's file and end."""
        return self.sql("SHOW MASTER STATUS" if self.is_mariadb else "SHOW BINARY LOG STATUS")[0][:2]

    def kill_sessions(self):
        """Those of the connectors. Until a killed thread of MySQL ends, it can write to a new session that has got its file descriptor."""
        with self.session() as session:
            query = f"SELECT id FROM information_schema.processlist WHERE user = '{USER}'"
            killed = set(session.sql(query))
            for number, in killed:
                with contextlib.suppress(SqlError):  # it has ended meanwhile
                    session.sql(f"KILL {number}")
            until(PATIENCE, "the end of the sessions", lambda: killed.isdisjoint(session.sql(query)))

    def source(self, name, tables, server_id=None):
        kind = "mariadb.MariaDbConnector" if self.is_mariadb else "mysql.MySqlConnector"
        return {"connector.class": f"io.debezium.connector.{kind}", "topic.prefix": name, "database.hostname": "127.0.0.1", "database.port": self.port,
                "database.user": USER, "database.password": PASSWORD, "table.include.list": tables,
                "database.server.id": server_id or 1000 + int(hashlib.sha256(name.encode()).hexdigest()[:7], 16)}

    def url(self, database=DATABASE):
        return f"jdbc:{self.flavor}://127.0.0.1:{self.port}/{database}"

    def sink(self, user_key="connection.user", database=DATABASE):
        return {"connector.class": "io.confluent.connect.jdbc.JdbcSinkConnector", "connection.url": self.url(database), user_key: USER,
                "connection.password": PASSWORD, "insert.mode": "upsert", "delete.enabled": "true"}

    def change_event_sink(self, table, database=DATABASE):
        return self.sink("connection.username", database) | {"connector.class": "io.debezium.connector.jdbc.JdbcSinkConnector", "schema.evolution": "basic",
                                                             "primary.key.mode": "record_key", "collection.name.format": table}

    def __enter__(self):
        return self

    def __exit__(self, *_):
        if self.server:
            self.server.kill()
        shutil.rmtree(self.folder, ignore_errors=True)
