"""The capture sources on the releases of MySQL and PostgreSQL whose logs differ from those of the other tests."""

import subprocess
import unittest
from unittest import mock

from tests.connect.support import mysql_capture, postgres_capture
from tests.harness.databases import mysql, postgres
from tests.harness.downloads import installed
from tests.harness.paths import BINARY


class MySql(mysql_capture.CaptureTest):
    binary = BINARY

    def server(self, package):
        """Each release ignores the options of the others."""
        options = [option.replace("--", "--loose-", 1) for option in mysql.SMALL_OF["mysql"]]
        self.enterContext(mock.patch.dict(mysql.SMALL_OF, {"mysql": options}))
        self.enterContext(mock.patch.object(mysql, "program_of", lambda _: f"{installed(package)}/bin/mysqld"))
        return self.enterContext(mysql.MySql("mysql"))

    def test_a_memory_table_that_a_restart_of_5_7_has_emptied_is_truncated(self):
        server = self.server("mysql-5.7")
        server.sql("CREATE TABLE volatile (id int PRIMARY KEY) ENGINE = MEMORY; INSERT INTO volatile VALUES (1)")
        self.stream("volatile", config={"skipped.operations": "none", "database.ssl.mode": "disabled"}, server=server)
        server.stop()
        server.start()
        server.sql("SELECT * FROM volatile; INSERT INTO volatile VALUES (2)")
        self.assertEqual(self.rows("volatile", 3)[1:], [("t", None), ("c", {"id": 2})])

    def test_the_cascades_of_9_6_are_captured_without_a_warning(self):
        server = self.server("mysql-9.6")
        server.sql("""CREATE TABLE parent (id int PRIMARY KEY); INSERT INTO parent VALUES (1);
                      CREATE TABLE child (id int PRIMARY KEY, FOREIGN KEY (id) REFERENCES parent (id) ON DELETE CASCADE); INSERT INTO child VALUES (1)""")
        self.stream("child", server=server)
        server.sql("DELETE FROM parent")
        self.assertEqual(self.rows("child", 3), [("r", {"id": 1}), ("d", None)])
        self.assertNotIn("A foreign key", self.lab.worker.output)


class Postgres18(postgres_capture.CaptureTest):
    binary = BINARY

    @classmethod
    def setUpClass(cls):
        cls.enterClassContext(mock.patch.object(postgres, "PROGRAMS", f"{installed('postgres-18')}/bin"))
        super().setUpClass()

    def test_stored_generated_columns_are_in_the_snapshot_and_in_changes(self):
        self.database.run("""CREATE TABLE made (a int, g int GENERATED ALWAYS AS (a * 2) STORED PRIMARY KEY, v int GENERATED ALWAYS AS (a * 3) VIRTUAL);
                             INSERT INTO made VALUES (1)""")
        self.capture("made")
        self.rows("made", 1)
        self.database.run("UPDATE made SET a = 2")
        self.assertEqual(self.rows("made", 4), [("r", {"a": 1, "g": 2}), ("d", None), ("c", {"a": 2, "g": 4})])
        self.wait_for_log("Leaving out the generated column public.made.v")

    def test_no_table_is_published_that_would_then_refuse_updates(self):
        self.database.run("""CREATE TABLE kept_plain (id int PRIMARY KEY, n int, twice int GENERATED ALWAYS AS (n * 2));
                             CREATE TABLE kept_virtual (LIKE kept_plain INCLUDING ALL); ALTER TABLE kept_virtual REPLICA IDENTITY FULL;
                             CREATE TABLE kept_stored (id int PRIMARY KEY, n int, twice int GENERATED ALWAYS AS (n * 2) STORED);
                             ALTER TABLE kept_stored REPLICA IDENTITY FULL; CREATE PUBLICATION kept;
                             INSERT INTO kept_plain VALUES (1, 1); INSERT INTO kept_virtual VALUES (1, 1); INSERT INTO kept_stored VALUES (1, 1)""")
        updates = "UPDATE kept_plain SET n = n + 1; UPDATE kept_virtual SET n = n + 1; UPDATE kept_stored SET n = n + 1"
        for table, settings in (("virtual", {}), ("plain", {"replica.identity.autoset.values": "public.kept_plain:FULL"}),
                                ("stored", {"publication.autocreate.mode": "all_tables"})):
            errors = self.lab.errors(self.database.source("refused", f"public.kept_{table}") | postgres_capture.COPY | settings)
            self.assertIn("has a virtual generated column", str(errors))
        self.stream("kept", "public.kept_.*")
        self.database.run(updates)
        self.wait_for_gap("kept", "public.kept_virtual", "has a virtual generated column")
        self.wait_for_gap("kept", "public.kept_stored", 'ALTER PUBLICATION "kept" SET (publish_generated_columns = stored)')
        self.database.run("ALTER PUBLICATION kept SET (publish_generated_columns = stored)")
        self.lab.wait("the row", lambda: self.rows("kept", 1, "kept_stored")[-1] == ("r", {"id": 1, "n": 2, "twice": 4}))
        self.database.run(updates)

    def test_a_snapshot_outlasts_the_users_transaction_timeout(self):
        self.database.run(f"""CREATE TABLE slow (id int PRIMARY KEY); INSERT INTO slow VALUES (1);
                              CREATE USER hurried SUPERUSER PASSWORD '{postgres.PASSWORD}'; ALTER USER hurried SET transaction_timeout = '2s'""")
        self.capture("slow", config={"database.user": "hurried", "snapshot.select.statement.overrides": "public.slow",
                                     "snapshot.select.statement.overrides.public.slow": "SELECT id FROM slow, pg_sleep(3)"})
        self.assertEqual(self.rows("slow", 1), [("r", {"id": 1})])

    def test_a_slot_becomes_a_failover_slot_and_is_awaited_on_the_standby(self):
        primary = self.enterContext(postgres.Postgres())
        primary.run("CREATE TABLE moved (id int PRIMARY KEY); INSERT INTO moved VALUES (1); SELECT pg_create_physical_replication_slot('standby', true)")
        self.capture("moved", server=primary)
        self.wait_for_offset("moved", primary)
        self.capture("moved", config={"slot.failover": "true"}, server=primary)
        self.lab.wait("the altered slot", lambda: primary.rows("SELECT 1 FROM pg_replication_slots WHERE failover AND active"))
        primary.stop()
        standby = self.enterContext(postgres_capture.Copy(primary))
        primary.start()
        subprocess.run(["rm", "-r", "moved", "standby"], check=True, cwd=f"{standby.folder}/data/pg_replslot")
        with open(f"{standby.folder}/data/postgresql.auto.conf", "a", encoding="utf-8") as file:
            file.write("primary_slot_name = standby\nhot_standby_feedback = on\nsync_replication_slots = on\n")
        standby.follow(f"host=127.0.0.1 port={primary.port} user={postgres.USER} password={postgres.PASSWORD} dbname=postgres")
        self.lab.wait("the copied slot", lambda: primary.run("SELECT pg_log_standby_snapshot()") and standby.rows(
            "SELECT 1 FROM pg_replication_slots WHERE synced AND NOT temporary"))
        primary.stop()
        self.capture("moved", config={"slot.failover": "true"}, server=standby)
        self.lab.wait_for_trouble("moved", "once it is promoted")
        standby.run("SELECT pg_promote(); INSERT INTO moved VALUES (2)")
        self.assertEqual(self.rows("moved", 2), [("r", {"id": 1}), ("c", {"id": 2})])

    def test_the_types_of_pgvector_are_captured(self):
        insert = "INSERT INTO embedded VALUES ('[1.5,2]', '[0.5]', '{2:3.5}/4')"
        self.database.run(f"CREATE EXTENSION vector; CREATE TABLE embedded (a vector(2), b halfvec(1), c sparsevec(4)); {insert}")
        self.capture("embedded")
        self.rows("embedded", 1)
        self.database.run(insert)
        self.assertEqual([row for _, row in self.rows("embedded", 2)], [{"a": [1.5, 2], "b": [0.5], "c": {"dimensions": 4, "vector": [[2, 3.5]]}}] * 2)


if __name__ == "__main__":
    unittest.main()
