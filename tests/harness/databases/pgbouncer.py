"""PgBouncer on loopback, in front of a private PostgreSQL."""

import shutil

from tests.harness.databases.postgres import PASSWORD, UNPRIVILEGED, USER
from tests.harness.servers import Server, free_port

PGBOUNCER = shutil.which("pgbouncer") or shutil.which("pgbouncer", path="/usr/sbin")


class PgBouncer:
    """Hands out its `sessions` in turn. In transaction mode, it resets none of them."""

    def __init__(self, database, sessions=2, mode="transaction"):
        self.port = free_port()
        self.base = f"{database.folder}/pgbouncer-{self.port}"
        with open(f"{self.base}.users", "w", encoding="utf-8") as file:
            file.write(f'"{USER}" "{PASSWORD}"\n')
        with open(f"{self.base}.ini", "w", encoding="utf-8") as file:
            file.write(f"[databases]\n* = host=127.0.0.1 port={database.port}\n[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = {self.port}\n"
                       f"unix_socket_dir =\nauth_type = md5\nauth_file = {self.base}.users\npool_mode = {mode}\n"
                       f"default_pool_size = {sessions}\nserver_round_robin = 1\nserver_login_retry = 0.2\n")
        self.start()

    def start(self):
        """Also after kill()."""
        self.server = Server([*UNPRIVILEGED, PGBOUNCER, f"{self.base}.ini"], self.port, f"{self.base}.log")

    def kill(self):
        self.server.kill()

    def url(self, database="postgres"):
        return f"jdbc:postgresql://127.0.0.1:{self.port}/{database}"

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.kill()
