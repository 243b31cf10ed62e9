"""The MySQL source and offsets that Debezium wrote, that were edited, or that belong to another server."""

import unittest

from tests.connect.support.mysql_capture import IS_MARIADB, STRICT, CaptureTest, numbers
from tests.harness.databases.mysql import MySql
from tests.harness.paths import BINARY

PRECISE = {"bigint.unsigned.handling.mode": "precise"}
TOO_LARGE = 2**63  # fails the task without PRECISE


class Offsets(CaptureTest):
    binary = BINARY

    def edit_offset(self, name, server=None, **members):
        """To the end of the binlog. Removes the connector."""
        self.set_offset(name, dict(zip(("file", "pos"), (server or self.database).position())) | members)
        self.remove(name)

    def test_no_change_is_missed_after_debeziums_offset_within_a_snapshot(self):
        for name, snapshot, mode in (("blocked", "BLOCKING", "initial"), ("quiet", "INITIAL", "no_data"), ("partial", "INITIAL", "initial")):
            with self.subTest(name):
                self.database.sql(f"CREATE TABLE {name} (id int PRIMARY KEY); INSERT INTO {name} VALUES (1), (2)")
                self.stream(name, config={"snapshot.mode": "no_data"})
                self.edit_offset(name, snapshot=snapshot)
                self.database.sql(f"DELETE FROM {name} WHERE id = 1")
                self.stream(name, config={"snapshot.mode": mode, "tombstones.on.delete": "false"})
                self.database.sql(f"INSERT INTO {name} VALUES (3)")
                self.wait_for_offset(name)
                self.assertEqual("".join(operation for operation, _ in self.rows(name, 1)), "rdc" if name == "partial" else "dc")

    def test_the_rows_that_debezium_has_sent_of_its_last_transaction_are_skipped(self):
        self.database.sql("CREATE TABLE begun (id int PRIMARY KEY)")
        self.stream("begun")
        self.stop("begun")
        file, start = self.database.position()
        self.database.sql("BEGIN; INSERT INTO begun VALUES (1), (2); INSERT INTO begun VALUES (3), (4); INSERT INTO begun VALUES (5); COMMIT")
        begin = next(event[1] for event in self.database.sql(f"SHOW BINLOG EVENTS IN '{file}' FROM {start}") if event[5].startswith("BEGIN"))
        self.set_offset("begun", {"file": file, "pos": begin, "event": 4, "row": 1})
        self.resume("begun")
        self.database.sql("INSERT INTO begun VALUES (6)")
        self.assertEqual(self.ids("begun", 3), [4, 5, 6])
        self.wait_for_offset("begun")
        self.assertNotIn("row", self.offset("begun"))

    def test_what_debezium_has_sent_with_transaction_metadata_is_skipped(self):
        """The offsets of its BEGIN, of a heartbeat after the first rows, and of its END, which still precedes the transaction."""
        for name, event, ids, bounds in (("opened", 0, [1, 2, 3, 9], ["END"]), ("halved", 2, [3, 9], ["END"]), ("ended", 5, [9], [])):
            with self.subTest(name):
                self.database.sql(f"CREATE TABLE {name} (id int PRIMARY KEY)")
                self.stream(name, config={"provide.transaction.metadata": "true"})
                self.stop(name)
                file, start = self.database.position()
                self.database.sql(f"BEGIN; INSERT INTO {name} VALUES (1), (2); INSERT INTO {name} VALUES (3); COMMIT")
                begin = next(row for row in self.database.sql(f"SHOW BINLOG EVENTS IN '{file}' FROM {start}") if row[5].startswith("BEGIN"))
                transaction = begin[5].split()[-1] if IS_MARIADB else f"file={file},pos={begin[1]}"
                self.set_offset(name, {"file": file, "pos": begin[1], "event": event, "transaction_id": transaction})
                self.resume(name)
                self.database.sql(f"INSERT INTO {name} VALUES (9)")
                self.wait_for_offset(name)
                self.assertEqual(self.ids(name, len(ids)), ids)
                self.assertEqual([value["status"] for _, value in self.records(f"{name}.transaction", len(bounds) + 2)], [*bounds, "BEGIN", "END"])

    @unittest.skipUnless(IS_MARIADB, "only MariaDB has annotations, and no BEGIN")
    def test_the_offsets_of_releases_that_do_not_know_mariadb_are_exact(self):
        """Debezium 2.3 counts three events for each statement. Debezium 2.4 stores the end of its last event, by its number here."""
        cases = (("counted", 0, {"event": 6, "row": 1}, 4), ("committed", 0, {"event": 10, "transaction_id": "file=binlog,pos=4"}, 7),
                 ("within", 6, {"row": 1}, 4), ("beaten", 5, {}, 3), ("complete", 9, {"row": 2}, 7))
        for name, event, members, first in cases:
            with self.subTest(name):
                self.database.sql(f"CREATE TABLE {name} (id int PRIMARY KEY)")
                self.stream(name, config={"include.query": str(name == "beaten")})
                self.stop(name)
                file, start = self.database.position()
                self.database.sql(f"BEGIN; {''.join(f'INSERT INTO {name} VALUES ({n}), ({n + 1});' for n in (1, 3, 5))} COMMIT")
                position = self.database.sql(f"SHOW BINLOG EVENTS IN '{file}' FROM {start}")[event][4] if event else start
                self.set_offset(name, {"file": file, "pos": position} | members)
                self.database.sql(f"INSERT INTO {name} VALUES (7)")
                self.resume(name)
                self.wait_for_offset(name)
                self.assertEqual(self.ids(name, 1), list(range(first, 8)))

    def test_a_recovery_does_not_drop_an_interrupted_snapshot(self):
        self.database.sql(f"CREATE TABLE halted (n bigint unsigned); INSERT INTO halted VALUES ({TOO_LARGE})")
        self.capture("halted", config=STRICT)
        self.fails("halted", "bigint.unsigned.handling.mode")
        self.capture("halted", config={"snapshot.mode": "recovery"})
        self.fails("halted", "snapshot did not finish")
        self.capture("halted", config=PRECISE)
        self.assertEqual(self.events("halted", 1)[0]["op"], "r")

    def test_a_position_of_another_server_is_not_looked_up_in_the_history(self):
        old, new = (self.enterContext(MySql(server_id=number)) for number in (5, 6))
        old.sql("CREATE TABLE shifted (before_rename int)")
        self.stream("shifted", server=old)
        old.sql("FLUSH BINARY LOGS; FLUSH BINARY LOGS; ALTER TABLE shifted CHANGE before_rename after_rename int")
        self.wait_for_offset("shifted", old)
        new.sql("FLUSH BINARY LOGS; CREATE TABLE shifted (after_rename int)")
        self.edit_offset("shifted", new)
        new.sql("INSERT INTO shifted VALUES (1)")
        self.capture("shifted", server=new)
        self.fails("shifted", "another server", "snapshot.mode=recovery")
        self.capture("shifted", config={"snapshot.mode": "recovery"}, server=new)
        self.assertEqual(self.rows("shifted", 1), [("c", {"after_rename": 1})])

    @unittest.skipUnless(IS_MARIADB, "only MariaDB has replication domains")
    def test_a_restart_after_a_failover_repeats_no_transaction_of_another_domain(self):
        replica = self.enterContext(MySql(server_id=7))
        create = "SET gtid_domain_id = 1, server_id = 1, gtid_seq_no = 1; CREATE TABLE domains (n bigint unsigned)"
        delivered = "SET gtid_domain_id = 1, server_id = 1, gtid_seq_no = 2; INSERT INTO domains VALUES (0)"
        self.database.sql(f"RESET MASTER; {create}")
        self.stream("domains")
        self.database.sql(delivered)
        self.wait_for_offset("domains")
        self.remove("domains")
        # The second insert fills a batch, so a position on this server is stored before the third one fails the task.
        replica.sql(f"""{create}; SET gtid_domain_id = 2; INSERT INTO domains VALUES (1); INSERT INTO domains SELECT n FROM {numbers(3000)};
                        INSERT INTO domains VALUES ({TOO_LARGE}); {delivered}; INSERT INTO domains VALUES (NULL)""")
        self.capture("domains", config=STRICT, server=replica)
        self.fails("domains", "bigint.unsigned.handling.mode")
        self.capture("domains", config=PRECISE, server=replica)
        self.wait_for_offset("domains", replica)
        self.assertEqual([event["source"]["gtid"] for event in self.events("domains", 3004)].count("1-1-2"), 1)


if __name__ == "__main__":
    unittest.main()
