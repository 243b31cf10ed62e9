"""A private PostgreSQL on loopback, with logical replication and password logins."""

import contextlib
import glob
import hashlib
import json
import os
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import time

from tests.harness.servers import Process, free_port
from tests.harness.waiting import PATIENCE, until

PROGRAMS = max(glob.glob("/usr/lib/postgresql/*/bin/postgres"), default="").removesuffix("/postgres")
# Database and search servers refuse to run as root.
UNPRIVILEGED = ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups"] if os.geteuid() == 0 else []
USER, PASSWORD = "owner", "hunter2-db"
CLIENT = {"PGPASSWORD": PASSWORD, "PGCLIENTENCODING": "UTF8"}


def unprivileged_folder():
    folder = tempfile.mkdtemp(prefix="highwater-peer-")
    if UNPRIVILEGED:
        shutil.chown(folder, "nobody", "nogroup")
    return folder


def literal(text):
    return "'" + text.replace("'", "''") + "'"


def initialized_data():
    """A data directory to copy. It is kept between runs, because initdb costs more than most tests."""
    options = ["-U", USER, "--auth=md5", "--pwfile=password", "-E", "UTF8", "--locale=C", "--no-sync"]
    key = hashlib.sha256(repr((PROGRAMS, os.stat(f"{PROGRAMS}/initdb").st_mtime, options, PASSWORD, os.geteuid())).encode()).hexdigest()[:12]
    kept = os.path.join(tempfile.gettempdir(), f"highwater-postgres-data-{key}")
    if not os.path.exists(kept):
        folder = unprivileged_folder()
        with open(f"{folder}/password", "w", encoding="utf-8") as file:
            file.write(PASSWORD)
        subprocess.run([*UNPRIVILEGED, f"{PROGRAMS}/initdb", "-D", "data", *options], check=True, capture_output=True, cwd=folder)
        os.remove(*glob.glob(f"{folder}/data/pg_wal/0*"))
        with contextlib.suppress(OSError):  # another test was faster
            os.rename(f"{folder}/data", kept)
        shutil.rmtree(folder)
    return kept


def create_data(data):
    """A copy with a system identifier of its own, by which connectors tell servers apart. pg_resetwal corrects the checksum, and begins a log for it."""
    subprocess.run(["cp", "-a", initialized_data(), data], check=True)
    with open(f"{data}/global/pg_control", "r+b") as file:
        file.write((int(time.time()) << 32 | random.SystemRandom().getrandbits(32)).to_bytes(8, sys.byteorder))
    subprocess.run([*UNPRIVILEGED, f"{PROGRAMS}/pg_resetwal", "--force", data], check=True, capture_output=True, cwd=data)


class Postgres:
    wal_level = "logical"

    def __init__(self):
        self.folder, self.port, self.server = unprivileged_folder(), free_port(), None
        create_data(f"{self.folder}/data")
        self.start()

    def start(self):
        """Also after stop() or kill()."""
        settings = ["listen_addresses=127.0.0.1", "unix_socket_directories=", f"wal_level={self.wal_level}", "fsync=off",
                    "max_replication_slots=30", "max_wal_senders=30"]
        command = [*UNPRIVILEGED, "env", "-C", self.folder, f"{PROGRAMS}/postgres", "-D", "data", "-p", str(self.port), *(f"--{pair}" for pair in settings)]

        def is_ready():
            # After a kill, a start fails until the old server's children have ended.
            if self.server is None or self.server.process.poll() is not None:
                self.server = Process(command, f"{self.folder}/log")
            return subprocess.run([f"{PROGRAMS}/pg_isready", "-q", "-h", "127.0.0.1", "-p", str(self.port)], check=False).returncode == 0

        until(PATIENCE, "PostgreSQL's start", is_ready)

    def stop(self):
        self.server.stop(signal.SIGINT)

    def kill(self):
        self.server.kill()

    def psql(self, database="postgres", port=None):
        return [f"{PROGRAMS}/psql", "-XqAt", "-v", "ON_ERROR_STOP=1", "-h", "127.0.0.1", "-p", str(port or self.port), "-U", USER, database]

    @contextlib.contextmanager
    def transaction(self, sql, **where):
        """Has run `sql` on entry, and commits on exit. Gives a function that runs more."""
        with subprocess.Popen(self.psql(**where), stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8", env=CLIENT) as session:
            def run(statements):
                print(f"{statements};\n\\echo done", file=session.stdin, flush=True)
                assert "done\n" in session.stdout, statements

            run(f"BEGIN; {sql}")
            yield run
            run("COMMIT")

    def run(self, sql, check=True, **where):
        done = subprocess.run(self.psql(**where), input=sql, capture_output=True, encoding="utf-8", timeout=PATIENCE, env=CLIENT)
        assert done.returncode == 0 or not check, done.stderr
        return done.stdout.strip()

    def rows(self, query, **where):
        """As dictionaries; none while the table is missing."""
        return json.loads(self.run(f"SELECT json_agg(q) FROM ({query}) q", check=False, **where) or "[]")

    def source(self, name, tables):
        return {"connector.class": "io.debezium.connector.postgresql.PostgresConnector", "topic.prefix": name, "plugin.name": "pgoutput",
                "database.hostname": "127.0.0.1", "database.port": self.port, "database.user": USER, "database.password": PASSWORD,
                "database.dbname": "postgres", "slot.name": name, "publication.name": name, "publication.autocreate.mode": "filtered",
                "table.include.list": tables}

    def sink(self, user_key="connection.user"):
        return {"connector.class": "io.confluent.connect.jdbc.JdbcSinkConnector", "connection.url": f"jdbc:postgresql://127.0.0.1:{self.port}/postgres",
                user_key: USER, "connection.password": PASSWORD, "insert.mode": "upsert", "delete.enabled": "true"}

    def change_event_sink(self, table):
        return self.sink("connection.username") | {"connector.class": "io.debezium.connector.jdbc.JdbcSinkConnector", "schema.evolution": "basic",
                                                   "primary.key.mode": "record_key", "collection.name.format": table}

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.server.stop(signal.SIGQUIT)
        shutil.rmtree(self.folder, ignore_errors=True)
