"""The MySQL source and servers that are restarted, replaced, reset or set up wrongly."""

import os
import shutil
import signal
import subprocess
import unittest

from tests.connect.support.mysql_capture import COPY, IS_MARIADB, CaptureTest
from tests.connect.support.refused_queries import QueryRefuser
from tests.harness.connect.connect_api import wait_for_states
from tests.harness.databases.mysql import MySql
from tests.harness.databases.postgres import PASSWORD, USER
from tests.harness.paths import BINARY
from tests.harness.security.certificates import RSA, Authority

RESET = "RESET MASTER" if IS_MARIADB else "RESET BINARY LOGS AND GTIDS"
REPLICA = "SLAVE" if IS_MARIADB else "REPLICA"


class Servers(CaptureTest):
    binary = BINARY
    gtids = True

    def follow(self, name, **options):
        """Returns when the stream has delivered the row 1."""
        (options.get("server") or self.database).sql(f"CREATE TABLE {name} (id int PRIMARY KEY, n int)")
        self.stream(name, **options)
        (options.get("server") or self.database).sql(f"INSERT INTO {name} VALUES (1, 0)")
        self.rows(name, 1)

    def purge(self, server):
        server.sql("FLUSH BINARY LOGS")
        newest = server.position()[0]
        self.lab.wait("the purge", lambda: len(server.sql(f"PURGE BINARY LOGS TO '{newest}'; SHOW BINARY LOGS")) == 1)

    def test_the_stream_continues_after_lost_connections_a_crash_and_silence(self):
        self.follow("outage", config={"highwater.silence.timeout.ms": 600})
        self.database.kill_sessions()
        self.database.sql("INSERT INTO outage VALUES (2, 0)")
        self.rows("outage", 2)
        self.database.server.send(signal.SIGSTOP)
        try:
            self.lab.wait_for_trouble("outage", "Reading the binlog after")
        finally:
            self.database.kill()
            self.database.start()
        self.database.sql("INSERT INTO outage VALUES (3, 0)")
        self.assertEqual(self.ids("outage", 3), [1, 2, 3])

    def tear_binlog(self, name, server, is_crash=True):
        """While the connector is stopped, a file of the binlog comes to end within an event. The row 2 precedes that, and the row 3 follows."""
        server.sql(f"CREATE TABLE {name}_other (text text)")
        self.follow(name, server=server)
        self.stop(name)
        server.prepare_xa(f"XA START 'x'; INSERT INTO {name} VALUES (4, 0); XA END 'x'; XA PREPARE 'x'")
        server.sql(f"INSERT INTO {name} VALUES (2, 0); INSERT INTO {name}_other VALUES (repeat('x', 9000))")
        file, end = server.position()
        (server.kill if is_crash else server.stop)()
        os.truncate(f"{server.folder}/data/{file}", end - 1000)
        server.start()
        server.sql(f"INSERT INTO {name} VALUES (3, 0)")
        self.resume(name)

    @unittest.skipUnless(IS_MARIADB, "MySQL cuts off a torn event when it starts")
    def test_a_torn_event_is_passed_with_a_gap_unless_a_commit_is_likely_lost(self):
        server = self.enterContext(MySql(options=["--sync-binlog=1"]))
        self.tear_binlog("torn", server)
        self.assertEqual(self.ids("torn", 3), [1, 2, 3])
        self.has_gap("torn", "*", "ends within an event")
        self.wait_for_offset("torn", server)
        self.stop("torn")
        server.sql("XA COMMIT 'x'")
        self.resume("torn")  # it searches the torn file for the rows
        self.assertEqual(self.ids("torn", 4), [1, 2, 3, 4])
        self.remove("torn")

        self.tear_binlog("damaged", server, is_crash=False)
        self.fails("damaged", "truncated in the middle of event", "reset the connector's offsets")
        server.sql("XA ROLLBACK 'x'")

        server.options.append("--sync-binlog=0")
        self.tear_binlog("unsure", server)
        self.assertIn("reset the connector's offsets", self.lab.wait_for_failure("unsure"))
        server.sql("XA ROLLBACK 'x'")
        self.stop("unsure")
        self.assertEqual(self.lab.worker.delete("/connectors/unsure/offsets").status, 200)
        self.resume("unsure")
        wait_for_states(self.lab.worker, "unsure", "RUNNING", "RUNNING")
        self.lab.wait("the snapshot", lambda: ("r", {"id": 3, "n": 0}) in self.rows("unsure", 1))

    @unittest.skipUnless(IS_MARIADB, "MySQL cuts off a torn event when it starts")
    def test_commits_behind_a_damaged_event_are_not_skipped_silently(self):
        """The server's recovery stops at that event, so the next file's GTIDs lack the commits behind it."""
        server = self.enterContext(MySql(options=["--sync-binlog=1", "--max-allowed-packet=1M"]))
        server.sql("CREATE TABLE filler (text text)")

        def damage(name, length, filler_rows=0, config=None):
            self.follow(name, server=server, config=config)
            self.stop(name)
            file, start = server.position()
            server.sql(f"INSERT INTO {name} VALUES (2, 0);" + "INSERT INTO filler VALUES (repeat('x', 60000));" * filler_rows + "FLUSH ENGINE LOGS")
            server.kill()
            with open(f"{server.folder}/data/{file}", "r+b") as binlog:
                binlog.seek(start + 9)
                binlog.write(length.to_bytes(4, "little"))
            server.start()
            self.resume(name)

        damage("zeroed", 0)
        self.fails("zeroed", "bogus data", "reset the connector's offsets")
        damage("distant", 2_000_000, filler_rows=20)
        self.fails("distant", "truncated in the middle of event", "reset the connector's offsets")
        damage("near", 500_000, config=COPY)  # it looks like a tear
        self.lab.wait("the lost row", lambda: ("r", {"id": 2, "n": 0}) in self.rows("near", 1))

    def test_settings_that_do_not_sync_commits_are_reported(self):
        self.follow("unsynced")
        self.wait_for_log("The server has innodb_flush_log_at_trx_commit=2 and sync_binlog=0, so a crash can undo")

    def test_a_proxy_may_refuse_to_show_those_settings(self):
        relay = QueryRefuser(self.database.port, b"'innodb_flush_log_at_trx_commit'")
        self.addCleanup(relay.close)
        self.follow("proxied", config={"database.port": relay.port, "database.ssl.mode": "disabled"})
        self.wait_for_log("The server does not show whether it syncs commits")

    def test_a_second_stream_with_the_same_server_id_is_no_gap(self):
        self.follow("first", config={"database.server.id": 77})
        self.capture("second", config={"database.server.id": 77})
        trace = self.lab.wait_for_failure("first")
        self.assertIn("its own database.server.id", trace)
        self.assertNotIn("offsets", trace)

    def test_a_purged_binlog_fails_the_task_only_if_it_had_further_transactions(self):
        self.follow("purged")
        self.stop("purged")
        self.purge(self.database)
        self.database.sql("INSERT INTO purged VALUES (2, 0)")
        self.resume("purged")
        self.assertEqual(self.ids("purged", 2), [1, 2])
        self.stop("purged")
        self.database.sql("INSERT INTO purged VALUES (3, 0)")
        self.purge(self.database)
        self.resume("purged")
        self.fails("purged", "was purged", "snapshot.mode=when_needed")
        self.capture("purged", config={"snapshot.mode": "when_needed"})
        self.assertEqual(self.ids("purged", 5), [1, 2, 1, 2, 3])

    def test_a_new_snapshot_after_a_purge_replaces_the_tables(self):
        self.database.sql("CREATE TABLE lost_too (id int)")
        self.follow("lost", tables="shop.lost.*")
        self.set_offset("lost", self.offset("lost") | {"snapshot": "INITIAL"})
        self.database.sql("DELETE FROM lost; INSERT INTO lost VALUES (2, 0); DROP TABLE lost_too")
        self.purge(self.database)
        self.resume("lost")
        self.fails("lost", "was purged", "in copy mode")
        self.capture("lost", "shop.lost.*", {"skipped.operations": "none"})
        self.assertEqual(self.rows("lost", 3)[1:], [("t", None), ("r", {"id": 2, "n": 0})])
        self.assertEqual([record["headers"][0] for record in self.lab.consume("lost.shop.lost")[1:]], ["__highwater.reread.begin", "__highwater.reread.end"])
        self.assertEqual(self.rows("lost", 1, "lost_too"), [("t", None)])

    def test_a_binlog_that_was_reset_fails_the_task_even_after_it_has_grown(self):
        self.database.sql(RESET)
        self.follow("reset")
        self.remove("reset")
        self.database.sql(RESET)
        self.capture("reset")
        self.fails("reset", "beyond the end of the server's binlog")
        # The same statements give the same positions and GTIDs.
        self.database.sql(f"DROP TABLE reset; {RESET}")
        self.database.sql("CREATE TABLE reset (id int PRIMARY KEY, n int)")
        self.database.sql("INSERT INTO reset VALUES (7, 0); INSERT INTO reset VALUES (8, 0)")
        self.capture("reset")
        self.fails("reset", "is not the one that the connector has read")

    def test_an_xa_commit_whose_rows_were_purged_is_a_gap(self):
        self.database.sql("CREATE TABLE xa (id int PRIMARY KEY)")
        with self.database.session() as session:
            session.sql("XA START 'x'; INSERT INTO xa VALUES (1); XA END 'x'; XA PREPARE 'x'")
            self.purge(self.database)
            self.stream("xa")
            session.sql("XA COMMIT 'x'")
        self.has_gap("xa", "*", "The XA transaction X'78'", "purged")

    def test_the_stream_continues_on_a_replica_but_on_no_other_server(self):
        primary = self.enterContext(MySql(gtids=True, server_id=5))
        replica = self.enterContext(MySql(gtids=True, server_id=6, options=["--log-slave-updates"]))
        replica.sql(f"FLUSH BINARY LOGS; CHANGE MASTER TO master_host = '127.0.0.1', master_port = {primary.port}, master_user = '{USER}', "
                    f"master_password = '{PASSWORD}', master_use_gtid = slave_pos" if IS_MARIADB else
                    f"FLUSH BINARY LOGS; CHANGE REPLICATION SOURCE TO source_host = '127.0.0.1', source_port = {primary.port}, source_user = '{USER}', "
                    f"source_password = '{PASSWORD}', source_auto_position = 1, source_ssl = 1")
        self.follow("moved", server=primary)
        self.remove("moved")
        for server in (replica, self.database):
            self.capture("moved", server=server)
            self.fails("moved", "snapshot.mode=when_needed", *["does not have the transactions"] * (server is replica))
        primary.sql("ALTER TABLE moved DROP n; INSERT INTO moved VALUES (2)")
        replica.sql(f"START {REPLICA}")
        self.lab.wait("the replica", lambda: replica.rows("SELECT id FROM moved WHERE id = 2"))
        primary.kill()
        self.capture("moved", server=replica)
        replica.sql(f"STOP {REPLICA}; INSERT INTO moved VALUES (3)")
        self.rows("moved", 3)
        self.stop("moved")
        self.resume("moved")
        replica.sql("INSERT INTO moved VALUES (4)")
        self.assertEqual([row for _, row in self.rows("moved", 4)], [{"id": 1, "n": 0}, {"id": 2}, {"id": 3}, {"id": 4}])

    @unittest.skipIf(IS_MARIADB, "MariaDB always has GTIDs")
    def test_without_gtids_a_purge_and_another_server_fail_the_task(self):
        server = self.enterContext(MySql())
        self.follow("plain", server=server)
        self.remove("plain")
        self.capture("plain")
        self.fails("plain", "without GTIDs the position cannot be found")
        self.purge(server)
        self.capture("plain", server=server)
        self.fails("plain", "was purged; the server's oldest file is binlog.000002")

    def test_changes_without_their_whole_rows_are_gaps(self):
        self.database.sql("CREATE TABLE other (n int)")
        for name, setting, words in (("statement", "binlog_format = 'STATEMENT'", "as a statement"), ("minimal", "binlog_row_image = 'MINIMAL'", "lacks the column")):
            self.follow(name, config={"errors.tolerance": "all"})
            self.database.sql(f"SET {setting}; INSERT INTO other VALUES (1)")
            self.database.sql(f"INSERT INTO {name} VALUES (2, 0)")
            self.rows(name, 2)
            self.database.sql(f"SET {setting}; UPDATE {name} SET n = 1")
            self.has_gap(name, f"shop.{name}", f"shop.{name} at binlog.", words, setting.split()[0])
            self.remove(name)

    def test_wrong_settings_and_missing_rights_fail_the_start(self):
        for setting, wrong, right in (("binlog_format", "MIXED", "ROW"), ("binlog_row_image", "NOBLOB", "FULL")):
            self.database.sql(f"SET GLOBAL {setting} = '{wrong}'")
            try:
                self.capture("wrong")
                self.fails("wrong", f"{setting}={wrong}", f"{setting}={right}")
            finally:
                self.database.sql(f"SET GLOBAL {setting} = '{right}'")
        self.database.sql(f"CREATE USER reader IDENTIFIED BY '{PASSWORD}'; GRANT SELECT, REPLICATION CLIENT ON *.* TO reader")
        for config, words in (({"database.user": "reader"}, "REPLICATION SLAVE"), ({"database.password": "other"}, "Access denied"),
                              ({"snapshot.mode": "recovery"}, "needs an offset")):
            self.capture("wrong", config=config)
            self.fails("wrong", words)

    def test_tls_verifies_the_server_and_a_filtered_binlog_is_a_gap(self):
        authority, stranger = (Authority(os.path.join(self.platform.folder, name), RSA) for name in ("authority", "stranger"))
        server = self.enterContext(MySql())
        identity, trusted = (shutil.copy(path, server.folder) for path in (authority.issue("/CN=localhost"), authority.certificate))
        os.chmod(identity, 0o644)
        server.sql(f"ALTER USER {USER} REQUIRE X509; CREATE DATABASE ignored; CREATE TABLE ignored.t (n int)")
        server.stop()
        server.options += [f"--ssl-cert={identity}", f"--ssl-key={identity}", f"--ssl-ca={trusted}", "--binlog-ignore-db=ignored"]
        server.start()
        store = os.path.join(authority.folder, "client.p12")
        subprocess.run(["openssl", "pkcs12", "-export", "-in", authority.issue("/CN=client"), "-passout", "pass:store-secret", "-out", store], check=True)
        tls = {"database.ssl.mode": "verify_identity", "database.ssl.truststore": authority.certificate, "database.ssl.keystore": store,
               "database.ssl.keystore.password": "store-secret"}
        self.follow("secure", config=tls, server=server)
        self.capture("ignored", "ignored.t", tls, server)
        self.has_gap("ignored", "ignored.t", "binlog-ignore-db")
        self.remove("ignored")
        self.capture("untrusted", "shop.secure", tls | {"database.ssl.truststore": stranger.certificate}, server)
        self.fails("untrusted", "certificate")


if __name__ == "__main__":
    unittest.main()
