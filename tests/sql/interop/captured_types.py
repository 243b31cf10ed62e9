"""Django, node-postgres and rust-postgres read the same from captured jsonb, json, uuid, smallint and enum columns as from PostgreSQL."""

import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from tests.harness import downloads
from tests.harness.databases.postgres import PASSWORD, USER
from tests.sql.support.captured_types import FIRST_ID, CapturedTypesTest
from tests.sql.support.postgres_client import Client
from tests.sql.support.server import eventually

DRIVERS = Path(__file__).with_name("drivers")
VIEW = "CREATE MATERIALIZED VIEW shown AS SELECT * FROM tickets"


def lines_of(*command: str | Path, **environment: str) -> list[str]:
    return subprocess.check_output(command, cwd=DRIVERS, encoding="utf-8", env=os.environ | environment, timeout=900).splitlines()


def read_django(url: str, table: str) -> list[str]:
    return lines_of(sys.executable, "read_tickets.py", url, table, FIRST_ID, PYTHONPATH=str(downloads.installed("django")))


def read_node(url: str, table: str) -> list[str]:
    return lines_of("node", "read_tickets.cjs", url, table, FIRST_ID, NODE_PATH=f"{downloads.installed('node-postgres')}/node_modules")


def read_rust(url: str, table: str) -> list[str]:
    """Cargo writes its lock beside the sources, so they are copied."""
    with tempfile.TemporaryDirectory() as folder:
        shutil.copytree(DRIVERS / "rust", folder, dirs_exist_ok=True)
        return lines_of("cargo", "run", "-q", "--manifest-path", f"{folder}/Cargo.toml", url, table, FIRST_ID, CARGO_TARGET_DIR=f"{downloads.CACHE}/rust-postgres")


class Drivers(CapturedTypesTest):
    def test_each_driver_reads_the_table_and_a_view(self) -> None:
        self.capture_tickets()
        self.database.run(VIEW)
        client = Client(self, self.port)
        client.query(VIEW)
        eventually("the view", lambda: client.query("SELECT COUNT(*) FROM shown") == [["5"]])
        for read in (read_django, read_node, read_rust):
            for table in ("tickets", "shown"):
                with self.subTest(read.__name__, table=table):
                    expected = read(f"postgresql://{USER}:{PASSWORD}@127.0.0.1:{self.database.port}/postgres", table)
                    self.assertGreater(len(expected), 7)
                    self.assertEqual(read(f"postgresql://ann@127.0.0.1:{self.port}/postgres", table), expected)
                    print(f"{read.__name__}, {table}: {len(expected)} results are equal")


if __name__ == "__main__":
    unittest.main()
