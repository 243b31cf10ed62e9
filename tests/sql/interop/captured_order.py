"""The Debian package index is captured from PostgreSQL with a collation of ICU and of the C library, and from MariaDB. Queries that depend on
its types and collations must give the database's names and text without a notice: as pull queries, and as views before and after changes."""

import datetime
import os
import re
import subprocess
import tempfile
import time
import unittest
from collections.abc import Callable
from unittest import mock

from tests.harness import corpus
from tests.harness.connect.connect_api import cluster_settings, create
from tests.harness.databases import mysql, postgres
from tests.sql.interop.captured_view import await_true
from tests.sql.support.answers import AnswersTest
from tests.sql.support.converters import avro_converters
from tests.sql.support.postgres_client import Client

TABLE = """CREATE TABLE packages (name varchar(200) PRIMARY KEY, maintainer varchar(400), section varchar(50), summary varchar(400), homepage varchar(400),
source varchar(200), bytes bigint, kibibytes int, price decimal(9, 2), uploaded {})"""
CHANGES = ["UPDATE packages SET maintainer = UPPER(maintainer), price = price * 3, summary = CONCAT('É', summary) WHERE name LIKE 'ab%' OR name LIKE 'zs%'",
           "DELETE FROM packages WHERE name LIKE 'ba%' OR name LIKE '0%' OR name LIKE 'zz%'"]
# Both databases have these. No answer depends on the place of NULL, or on the choice among spellings that a collation equates.
VIEWS = [
    "SELECT name, bytes FROM packages ORDER BY name LIMIT 200",
    "SELECT name, maintainer FROM packages ORDER BY maintainer DESC, name LIMIT 200",
    "SELECT section, MIN(name) AS least_name, MAX(name) AS greatest_name, MAX(uploaded) AS latest FROM packages GROUP BY section ORDER BY section",
    "SELECT MIN(name) AS name, COUNT(*) AS n, SUM(price) AS total FROM packages GROUP BY maintainer ORDER BY 1",
    "SELECT name, uploaded FROM packages WHERE maintainer >= 'e' AND maintainer < 'F' ORDER BY uploaded, name",
    "SELECT section, SUM(bytes) AS bytes, ROUND(AVG(price), 4) AS mean, COUNT(DISTINCT maintainer) AS people FROM packages GROUP BY section ORDER BY 1"]
PULLS = [
    "SELECT * FROM packages ORDER BY name",
    "SELECT name FROM packages ORDER BY maintainer, name",
    "SELECT name FROM packages ORDER BY summary DESC, name",
    "SELECT name, homepage FROM packages WHERE homepage IS NOT NULL ORDER BY homepage, name LIMIT 500 OFFSET 20000",
    "SELECT name FROM packages WHERE name > 'libc++' AND name <= 'LIBCA' ORDER BY name DESC",
    "SELECT name FROM packages WHERE name > 'g++' ORDER BY name LIMIT 300",
    "SELECT name FROM packages WHERE name IN ('bash', 'ZSH', 'g++', 'vim ') ORDER BY name",
    "SELECT COUNT(*) AS n FROM packages WHERE summary BETWEEN 'gnu' AND 'Python'",
    "SELECT MIN(maintainer) AS a, MAX(maintainer) AS b, MIN(summary) AS c, MAX(summary) AS d, MIN(homepage) AS e FROM packages",
    "SELECT COUNT(DISTINCT summary) AS a, COUNT(DISTINCT maintainer) AS b, COUNT(DISTINCT LOWER(maintainer)) AS c, COUNT(homepage) AS d FROM packages",
    "SELECT DISTINCT section FROM packages ORDER BY section DESC",
    "SELECT MIN(name) AS name, COUNT(*) AS n FROM packages GROUP BY LEFT(summary, 3) ORDER BY 1",
    "SELECT name FROM packages WHERE summary LIKE '%gnome%' OR maintainer LIKE 'J_r_m%' OR maintainer LIKE '%é%' ORDER BY name",
    "SELECT name, UPPER(maintainer) AS a, LOWER(maintainer) AS b, CHAR_LENGTH(maintainer) AS n FROM packages "
    "WHERE OCTET_LENGTH(maintainer) > CHAR_LENGTH(maintainer) ORDER BY name",
    "SELECT s.name, COUNT(*) AS n FROM packages p JOIN packages s ON s.name = p.source AND s.maintainer = p.maintainer GROUP BY s.name ORDER BY 1",
    "SELECT p.name FROM packages p WHERE p.source IS NOT NULL AND p.source NOT IN (SELECT name FROM packages) AND p.section = 'admin' ORDER BY 1",
    "SELECT name FROM packages WHERE (maintainer, bytes) IN (SELECT maintainer, MAX(bytes) FROM packages GROUP BY maintainer) ORDER BY name",
    "SELECT name, DENSE_RANK() OVER (ORDER BY maintainer) AS place FROM packages WHERE section = 'utils' ORDER BY name",
    "SELECT SUM(bytes) AS a, SUM(kibibytes) AS b, SUM(price * kibibytes) AS c, ROUND(AVG(bytes), 6) AS d, MIN(price) AS e FROM packages",
    "SELECT CAST(uploaded AS date) AS day, COUNT(*) AS n, MIN(uploaded) AS earliest FROM packages GROUP BY 1 ORDER BY 1",
    "SELECT name, uploaded FROM packages WHERE uploaded > '2024-01-01 00:00:00.000500' ORDER BY uploaded, name LIMIT 300"]

Answer = tuple[list[str], list[list[str | None]]]


def inserts(literal: Callable[[str], str]) -> list[str]:
    """Many uploads differ only in their microseconds."""
    rows = []
    for package in corpus.packages():
        size = int(package.get("size", 0))
        uploaded = datetime.datetime(2024, 1, 1) + datetime.timedelta(hours=size % 997 * 7, microseconds=size % 2003)
        values = [package["package"], package.get("maintainer", "nobody"), package.get("section", "none"), package.get("description", "none")[:390],
                  package.get("homepage"), package.get("source", "").partition(" ")[0], str(size), package.get("installed-size"),
                  f"{size % 99991 / 100:.2f}", str(uploaded)]
        rows.append(f"({', '.join(literal(it) if it else 'NULL' for it in values)})")
    return [f"INSERT INTO packages VALUES {', '.join(rows[at:at + 5000])}" for at in range(0, len(rows), 5000)]


def mariadb_text(value: object) -> str | None:
    """PostgreSQL's protocol has no zeros at the end of a time."""
    return None if value is None else re.sub(r"^(\d{4}-\d\d-\d\d \d\d:\d\d:\d\d)(?:\.0+|(\.\d*[1-9])0*)$", r"\1\2", str(value))


class CapturedOrder(AnswersTest):
    def compare(self, source: dict[str, object], ask: Callable[[str], Answer]) -> None:
        registry, worker = self.platform.start("registry"), self.platform.start("connect", cluster_settings(self._testMethodName))
        for service in registry, worker:
            self.addCleanup(service.stop)
        self.start({"ksql.schema.registry.url": registry.url})
        prefix, started = str(source["topic.prefix"]), time.monotonic()
        create(worker, prefix, source | avro_converters(registry.url))
        await_true("the topic", lambda: any(it.startswith(f"{prefix}.") for it in self.topics()))
        topic = next(it for it in self.topics() if it.startswith(f"{prefix}."))
        self.platform.tool("console-consumer", "--topic", topic, "--from-beginning", "--max-messages", "1", errors="replace")
        self.read(f"CREATE SOURCE TABLE packages WITH (kafka_topic='{topic}', format='AVRO', envelope='DEBEZIUM')")
        [[count]] = ask("SELECT COUNT(*) FROM packages")[1]
        self.await_answer("SELECT COUNT(*) FROM packages", [count])
        print(f"{prefix}: {count} rows in {time.monotonic() - started:.0f} s", flush=True)
        for query in VIEWS + PULLS:
            self.assert_equal(query, ask(query))
        for number, query in enumerate(VIEWS):
            self.read(f"CREATE MATERIALIZED VIEW {prefix}{number} AS {query}")
        for changes in [], CHANGES:
            for change in changes:
                ask(change)
            for number, query in enumerate(VIEWS):
                self.await_equal(f"SELECT * FROM {prefix}{number}", ask(query))

    def assert_equal(self, query: str, expected: Answer) -> None:
        with self.subTest(query):
            client = Client(self, self.port)
            rows = client.query(query)
            self.assertEqual((client.names, client.notices), (expected[0], []))
            self.assertTrue(rows)
            self.assertEqual([pair for pair in zip(rows, expected[1], strict=True) if pair[0] != pair[1]][:3], [])

    def await_equal(self, query: str, expected: Answer) -> None:
        with self.subTest(query):
            rows = sorted(expected[1], key=repr)
            self.await_outcome(query, lambda found, notices, _error: sorted(found, key=repr) == rows and not notices)

    def compare_with_postgresql(self, name: str, locale: str) -> None:
        database = self.enterContext(postgres.Postgres())
        database.run(f"DROP DATABASE postgres; CREATE DATABASE postgres TEMPLATE template0 {locale}", database="template1")
        database.run(";".join([TABLE.format("timestamptz"), *inserts(postgres.literal)]))
        client = Client(self, database.port, user=postgres.USER, password=postgres.PASSWORD)

        def ask(query: str) -> Answer:
            rows = client.query(query)
            return client.names, rows

        self.compare(database.source(name, "public.packages"), ask)

    def test_icu(self) -> None:
        self.compare_with_postgresql("icu", "LOCALE_PROVIDER icu ICU_LOCALE 'en-US'")

    @unittest.skipUnless(os.path.exists("/usr/share/i18n/locales/en_US"), "needs Debian's locales")
    def test_c_library(self) -> None:
        folder = self.enterContext(tempfile.TemporaryDirectory())
        os.chmod(folder, 0o755)
        subprocess.run(["localedef", "-i", "en_US", "-f", "UTF-8", f"{folder}/en_US.UTF-8"], check=True)
        self.enterContext(mock.patch.dict(os.environ, LOCPATH=folder))
        self.compare_with_postgresql("libc", "LOCALE 'en_US.UTF-8'")

    @unittest.skipUnless(mysql.MARIADB, "needs Debian's mariadb-server")
    def test_mariadb(self) -> None:
        database = self.enterContext(mysql.MySql("mariadb"))
        session = self.enterContext(database.session())
        # By default, MariaDB rounds a mean to four more places than its values have.
        for statement in "SET div_precision_increment = 20", TABLE.format("datetime(6)"), *inserts(mysql.literal):
            session.sql(statement)

        def ask(query: str) -> Answer:
            rows = session.sql(query)
            return list(session.names), [list(map(mariadb_text, row)) for row in rows]

        self.compare(database.source("maria", ".*[.]packages"), ask)


if __name__ == "__main__":
    unittest.main()
