"""The keys of the PostgreSQL source, and what it does about rows for which the stream has no events, or a wrong order."""

import contextlib
import json
import subprocess
import unittest

from tests.connect.support.postgres_capture import STRICT, CaptureTest, large
from tests.harness.connect.connect_api import JSON
from tests.harness.databases.postgres import PASSWORD
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE

PLACEHOLDER = "__debezium_unavailable_value"
ACCEPT = "highwater.incomplete.tables"
TRUNCATES = {"skipped.operations": "none"}
VIA_ROOT = TRUNCATES | {"publish.via.partition.root": "true"}
SCHEMAS = {f"{part}.converter{key}": value for part in ("key", "value") for key, value in (("", JSON), (".schemas.enable", "true"))}


class Gaps(CaptureTest):
    binary = BINARY

    def setUp(self):
        self.drop_idle_slots()

    def wait_for_equal_copy(self, name):
        """Applies the events by their keys, after a last insert."""
        self.database.run(f"INSERT INTO {name} (id) VALUES (0)")

        def read():
            rows = {}
            for key, event in self.records(f"{name}.public.{name}", 1):
                if event and event["op"] == "t":
                    rows.clear()
                elif event and event["after"]:
                    rows[key["id"]] = event["after"]
                else:
                    rows.pop(key["id"], None)
            return 0 in rows and [rows[key] for key in sorted(rows)]

        self.assertEqual(self.lab.wait("the last insert", read), self.database.rows(f"SELECT * FROM {name} ORDER BY id"))

    def test_rows_that_share_a_deferrable_key_within_a_transaction_all_arrive(self):
        self.database.run("""CREATE TABLE moved (id int PRIMARY KEY DEFERRABLE, n float8); ALTER TABLE moved REPLICA IDENTITY FULL;
                             INSERT INTO moved VALUES (1, 1), (2, 2), (3, 'NaN')""")
        self.stream("moved", config={"provide.transaction.metadata": "true"})
        self.database.run("""
            BEGIN; INSERT INTO moved VALUES (6, 6); ALTER TABLE moved ADD m int; DELETE FROM moved WHERE id = 6; UPDATE moved SET m = 1; COMMIT;
            UPDATE moved SET id = id + 1;
            BEGIN; SET CONSTRAINTS ALL DEFERRED; INSERT INTO moved VALUES (2, 7), (3, 8); DELETE FROM moved WHERE n IN (7, 2); UPDATE moved SET n = 9 WHERE n = 8;
                   UPDATE moved SET id = 2 WHERE id = 4; UPDATE moved SET id = 5 WHERE n = 'NaN'; COMMIT""")
        self.wait_for_equal_copy("moved")

    def test_a_transaction_with_a_deferrable_key_is_resumed_with_its_waiting_rows(self):
        self.database.run("""CREATE TABLE resumed (id int PRIMARY KEY DEFERRABLE, n numeric(5)); ALTER TABLE resumed REPLICA IDENTITY FULL;
                             INSERT INTO resumed SELECT n, n FROM generate_series(1, 3000) n""")
        self.stream("resumed", config=STRICT)
        self.database.run("BEGIN; UPDATE resumed SET id = id + 1; INSERT INTO resumed VALUES (-1, 'NaN'); DELETE FROM resumed WHERE id = -1; COMMIT")
        self.lab.wait_for_failure("resumed")
        self.assertGreater(self.offset("resumed")["open_changes"], 0)
        self.lab.delete_all()
        self.capture("resumed", config=STRICT | {"errors.tolerance": "all"})
        self.lab.wait("the new rows", lambda: sum(operation == "c" for operation, _ in self.rows("resumed", 1)) == 3000)

    def test_a_table_that_takes_a_name_is_truncated_and_read_also_while_the_connector_is_stopped(self):
        reload = "DROP TABLE loaded; CREATE TABLE loaded (id int PRIMARY KEY); INSERT INTO loaded VALUES ({});"
        self.database.run("CREATE TABLE loaded (id int PRIMARY KEY); INSERT INTO loaded VALUES (1), (2)")
        self.stream("loaded", "public.loaded.*", {"skipped.operations": "none"})
        self.database.run(f"BEGIN; {reload.format(3)} COMMIT")
        self.assertEqual(self.rows("loaded", 4)[2:], [("t", None), ("r", {"id": 3})])
        self.lab.wait("the end of the snapshot", lambda: "snapshot_queue" not in self.offset("loaded"))
        self.stop("loaded")
        self.database.run(reload.format(4) + "CREATE TABLE loaded_later (id int PRIMARY KEY); INSERT INTO loaded_later VALUES (5)")
        self.resume("loaded")
        self.assertEqual(self.rows("loaded", 6)[4:], [("t", None), ("r", {"id": 4})])
        self.assertEqual(self.rows("loaded", 1, "loaded_later"), [("r", {"id": 5})])
        self.database.run("CREATE TABLE loaded_new (id int PRIMARY KEY); INSERT INTO loaded_new VALUES (6)")
        self.assertEqual(self.rows("loaded", 1, "loaded_new")[0][1], {"id": 6})

    def test_a_listed_table_is_read_again_when_alter_table_changes_its_values(self):
        self.database.run("CREATE TABLE altered (id int PRIMARY KEY, n int); INSERT INTO altered VALUES (1, 1)")
        self.stream("altered", config={"highwater.snapshot.altered.tables": "public.altered"})
        self.database.run("ALTER TABLE altered ALTER n TYPE int USING n + 1")
        self.assertEqual(self.rows("altered", 2)[1], ("r", {"id": 1, "n": 2}))
        self.lab.wait("the end of the snapshot", lambda: "snapshot_queue" not in self.offset("altered"))
        self.stop("altered")
        self.database.run("ALTER TABLE altered RENAME n TO m")
        self.resume("altered")
        self.assertEqual(self.rows("altered", 3)[-1], ("r", {"id": 1, "m": 2}))

    def test_a_named_table_with_rows_whose_changes_are_not_published_stops_a_copy(self):
        self.database.run("""CREATE TABLE listed (id int PRIMARY KEY); CREATE PUBLICATION listed FOR TABLE listed; INSERT INTO listed VALUES (1);
                             CREATE UNLOGGED TABLE cached (id int); INSERT INTO cached VALUES (1)""")
        self.assertIn("public.cached is unlogged", self.lab.errors(self.database.source("cached", "public.cached") | TRUNCATES)["highwater.copy"])
        self.stream("listed", config=TRUNCATES | {"publication.autocreate.mode": "disabled"})
        self.database.run("ALTER PUBLICATION listed DROP TABLE listed")
        self.assertIn(f"add public.listed to {ACCEPT}", self.lab.wait_for_failure("listed"))

    def test_a_partition_that_leaves_its_table_takes_its_rows_along(self):
        self.database.run("""CREATE TABLE whole (id int PRIMARY KEY) PARTITION BY LIST (id); CREATE TABLE part PARTITION OF whole FOR VALUES IN (1);
                             CREATE TABLE rest PARTITION OF whole DEFAULT; INSERT INTO whole VALUES (1), (2)""")
        self.stream("whole", config={"publish.via.partition.root": "true", "skipped.operations": "none"})
        self.database.run("ALTER TABLE whole DETACH PARTITION part")
        self.assertEqual(self.rows("whole", 4)[2:], [("t", None), ("r", {"id": 2})])

    def test_the_rows_of_an_attached_partition_are_read_and_a_partition_lost_during_a_stop_is_noticed(self):
        attach = "CREATE TABLE {0}{1} (id int PRIMARY KEY); INSERT INTO {0}{1} VALUES ({1}); {2} ALTER TABLE {0} ATTACH PARTITION {0}{1} FOR VALUES IN ({1});"
        self.database.run("""CREATE TABLE grown (id int PRIMARY KEY) PARTITION BY LIST (id); CREATE TABLE grown1 PARTITION OF grown FOR VALUES IN (1);
                             INSERT INTO grown VALUES (1); CREATE TABLE split (id int PRIMARY KEY) PARTITION BY LIST (id)""")
        self.stream("grown", config=VIA_ROOT)
        self.stream("split", "public.split.*")
        self.stop("split")
        self.database.run("BEGIN; CREATE TABLE grown2 PARTITION OF grown FOR VALUES IN (2); INSERT INTO grown VALUES (2); COMMIT; BEGIN;"
                          + attach.format("grown", 3, "") + attach.format("split", 1, "") + "COMMIT")
        self.resume("split")
        self.assertEqual(self.rows("split", 1, "split1"), [("r", {"id": 1})])
        self.rows("grown", 3)
        self.lab.wait("the end of the snapshot", lambda: "snapshot_queue" not in self.offset("grown"))
        self.wait_for_offset("grown")
        self.stop("grown")
        self.database.run("BEGIN;" + attach.format("grown", 4, "COMMIT;"))
        self.resume("grown")
        self.assertEqual([(operation, row["id"]) for operation, row in self.rows("grown", 4)], [("r", 1), ("c", 2), ("r", 3), ("r", 4)])
        self.lab.wait("the end of the snapshot", lambda: "snapshot_queue" not in self.offset("grown"))
        self.stop("grown")
        self.database.run("DROP TABLE grown1")
        self.resume("grown")
        self.wait_for_log("public.grown has lost a partition")
        self.lab.wait("the replacement", lambda: [row and row["id"] for _, row in self.rows("grown", 8)[-4:]] == [None, 2, 3, 4])

    def test_a_dropped_table_is_truncated_unless_the_settings_forbid_that(self):
        self.database.run("CREATE TABLE gone1 (id int PRIMARY KEY); CREATE TABLE gone2 (id int PRIMARY KEY); INSERT INTO gone1 VALUES (1)")
        self.stream("gone", "public.gone.", TRUNCATES)
        self.stream("merged", "public.gone.", TRUNCATES | {"highwater.merged.tables": "true"})
        self.stop("merged")
        self.database.run("INSERT INTO gone1 VALUES (2); DROP TABLE gone1")
        self.assertEqual(self.rows("gone", 3, "gone1"), [("r", {"id": 1}), ("c", {"id": 2}), ("t", None)])
        self.resume("merged")
        self.assertIn("public.gone1 was dropped or renamed, and highwater.merged.tables forbids", self.lab.wait_for_failure("merged"))

    def test_a_replacement_during_a_stop_is_noticed_among_many_tables(self):
        names = [f"many.t{n:0>60}" for n in range(400)]
        self.database.run("CREATE SCHEMA many;" + "".join(f"CREATE TABLE {name} ();" for name in names))
        self.addCleanup(self.database.run, "DROP SCHEMA many CASCADE")
        self.database.run("CREATE TABLE last (id int PRIMARY KEY); INSERT INTO last VALUES (1)")
        self.stream("last", r"many\..*,public.last", TRUNCATES | {"snapshot.include.collection.list": "public.last"})
        self.stop("last")
        stored = self.lab.worker.get("/connectors/last/offsets").json()
        self.assertEqual(self.lab.worker.request("PATCH", "/connectors/last/offsets", stored).status, 200)
        self.database.run("DROP TABLE last; CREATE TABLE last (id int PRIMARY KEY); INSERT INTO last VALUES (2)")
        self.resume("last")
        self.assertEqual(self.rows("last", 3), [("r", {"id": 1}), ("t", None), ("r", {"id": 2})])

    def test_after_a_lost_slot_the_tables_of_a_copy_are_replaced(self):
        self.database.run("CREATE TABLE lost (id int PRIMARY KEY); INSERT INTO lost VALUES (1), (2); CREATE TABLE lost_too AS SELECT 1 AS id")
        self.stream("lost", "public.lost.*", TRUNCATES | {"snapshot.mode": "when_needed"})
        self.stop("lost")
        self.wait_for_slot("lost", False)
        self.database.run("SELECT pg_drop_replication_slot('lost'); DELETE FROM lost WHERE id = 1; DROP TABLE lost_too")
        self.resume("lost")
        self.assertEqual(self.rows("lost", 3)[2][0], "t")
        self.assertEqual(self.rows("lost", 2, "lost_too")[1][0], "t")
        self.assertIn("__highwater.reread.end", self.lab.wait_for_records("lost.public.lost", 4)[3]["headers"])
        self.wait_for_equal_copy("lost")

    def test_a_source_that_sends_truncates_reads_a_table_again_only_if_its_values_have_changed(self):
        self.database.run("CREATE TABLE kept (id int PRIMARY KEY, n int, s varchar(3)); INSERT INTO kept VALUES (1, 1, 'a')")
        self.stream("kept", config=TRUNCATES)
        self.stream("warned", "public.kept")
        self.database.run("ALTER TABLE kept ALTER n SET NOT NULL, ALTER s TYPE varchar(9)")
        known = self.offset("kept")["table_ids"]
        self.database.run("BEGIN; ALTER TABLE kept ADD other int, ADD spare int; ALTER TABLE kept DROP spare; COMMIT")
        self.lab.wait("the next check", lambda: self.offset("kept")["table_ids"] != known)
        self.assertNotIn("public.kept has rows that were not sent", self.lab.worker.output)
        for count, change in enumerate(("ALTER n TYPE int USING n + 1", "RENAME n TO m", "ADD a inet DEFAULT '::1'", "DROP s, ADD s int"), 3):
            self.database.run(f"ALTER TABLE kept {change}")
            self.assertEqual(self.rows("kept", count)[count - 1], ("r", self.database.rows("SELECT * FROM kept")[0]))
        self.assertEqual("".join(operation for operation, _ in self.rows("kept", 6)), "rtrrrr")
        self.wait_for_gap("warned", "public.kept", "may have changed values")

    def wait_for_lock(self, condition):
        self.lab.wait("a wait for a lock", lambda: self.database.rows(f"SELECT 1 FROM pg_locks WHERE NOT granted AND {condition}"))

    @contextlib.contextmanager
    def before_the_locks_of_the_snapshot(self, name):
        """Starts a connector, and holds it between the snapshot of its new slot and its locks. Gives a function that runs SQL then.
        A new slot waits for the open transactions twice, and not for later ones."""
        with contextlib.ExitStack() as first, contextlib.ExitStack() as second, contextlib.ExitStack() as third:
            first.enter_context(self.database.transaction("SELECT txid_current()"))
            self.capture(name)
            self.wait_for_lock("locktype = 'transactionid'")
            second.enter_context(self.database.transaction("SELECT txid_current(); SET application_name = second"))
            first.close()
            self.wait_for_lock("transactionid = (SELECT backend_xid FROM pg_stat_activity WHERE application_name = 'second')")
            run = third.enter_context(self.database.transaction(f"LOCK {name}"))
            second.close()
            self.wait_for_lock("locktype = 'relation'")
            yield run

    def test_a_snapshot_starts_again_if_a_table_is_altered_before_it_is_locked(self):
        changes = {"rewritten": "ALTER TABLE {0} ALTER n TYPE bigint", "narrowed": "ALTER TABLE {0} DROP n", "unlogged": "ALTER TABLE {0} SET UNLOGGED; ALTER TABLE {0} SET LOGGED",
                   "exchanged": "ALTER TABLE {0} RENAME n TO x; ALTER TABLE {0} RENAME m TO n; ALTER TABLE {0} RENAME x TO m",
                   "replaced": "ALTER TABLE {0} RENAME TO former; CREATE TABLE {0} (id int PRIMARY KEY); INSERT INTO {0} VALUES (7)"}
        for name, change in changes.items():
            with self.subTest(name):
                self.database.run(f"CREATE TABLE {name} (id int PRIMARY KEY, n int, m int); INSERT INTO {name} VALUES (1, 2, 3)")
                with self.before_the_locks_of_the_snapshot(name) as run:
                    run(f"DROP PUBLICATION {name}; {change.format(name)}; CREATE PUBLICATION {name} FOR TABLE {name}; INSERT INTO {name} VALUES (4)")
                self.wait_for_offset(name)
                rows = self.database.rows(f"SELECT * FROM {name}")
                self.database.run(f"INSERT INTO {name} VALUES (0)")
                *read, last = self.rows(name, 3)
                self.assertEqual((read, last[1]["id"]), ([("r", row) for row in rows], 0))

    def test_a_table_that_was_altered_during_an_interrupted_snapshot_is_read_after_its_old_changes(self):
        self.database.run("CREATE TABLE late (id int PRIMARY KEY, n int); CREATE PUBLICATION late FOR TABLE late")
        self.database.run("SELECT pg_create_logical_replication_slot('late', 'pgoutput')")
        self.database.run("INSERT INTO late VALUES (1, 1); ALTER TABLE late ALTER n TYPE int USING n + 100")
        self.capture("late", config=TRUNCATES)
        self.assertEqual([row["n"] for _, row in self.rows("late", 3)], [101, 1, 101])

    def test_a_renamed_label_of_an_enum_is_read_again_and_a_new_one_is_not(self):
        self.database.run("CREATE TYPE mood AS ENUM ('sad'); CREATE TABLE felt (id int PRIMARY KEY, m mood); INSERT INTO felt VALUES (1, 'sad')")
        self.stream("felt", config=TRUNCATES)
        known = self.offset("felt")["table_ids"]
        self.database.run("ALTER TYPE mood ADD VALUE 'glad' BEFORE 'sad'")
        self.lab.wait("the next check", lambda: self.offset("felt")["table_ids"] != known)
        self.database.run("ALTER TYPE mood RENAME VALUE 'sad' TO 'blue'")
        self.assertEqual([row["m"] for _, row in self.rows("felt", 2)], ["sad", "blue"])

    def test_a_signalled_table_that_cannot_be_read_is_given_up_while_the_stream_goes_on(self):
        self.database.run(f"""CREATE TABLE denied (id int PRIMARY KEY); INSERT INTO denied VALUES (1); CREATE PUBLICATION denied FOR TABLE denied;
                              CREATE USER blind REPLICATION PASSWORD '{PASSWORD}'""")
        config = {"database.user": "blind", "publication.autocreate.mode": "disabled", "snapshot.mode": "no_data", "signal.enabled.channels": "kafka"}
        self.stream("denied", config=config)
        self.lab.produce("denied-signal", [("denied", {"type": "execute-snapshot", "data": {"data-collections": ["public.denied"]}})])
        self.lab.wait_for_trouble("denied", "permission denied for table denied")
        self.database.run("INSERT INTO denied VALUES (2)")
        self.assertEqual(self.rows("denied", 1), [("c", {"id": 2})])

    def test_tables_with_one_topic_are_a_gap_unless_their_names_are_escaped(self):
        self.database.run("CREATE SCHEMA cn; CREATE TABLE cn.订单 AS SELECT 1 AS id; CREATE TABLE cn.用户 AS SELECT 2 AS id;"
                          "ALTER TABLE cn.订单 REPLICA IDENTITY FULL; ALTER TABLE cn.用户 REPLICA IDENTITY FULL")
        self.capture("names", r"cn\..*")
        self.wait_for_gap("names", "cn.订单", "have the same topic, names.cn.__")
        url = self.lab.worker.url
        listed, health = (subprocess.run([BINARY, *words], capture_output=True, text=True, timeout=PATIENCE).stdout for words in (
            ("connector", "list", "--url", url), ("status", "-b", self.lab.bootstrap, "--connect", url)))
        self.assertRegex(listed, r"(?ms) GAPS$.*^names [^\n]* [12]$")
        self.assertIn("connector names is incomplete: It lists", health)
        self.capture("escaped", r"cn\..*", {"topic.naming.strategy": "io.debezium.schema.SchemaUnicodeTopicNamingStrategy"})
        self.assertEqual([self.records(f"escaped.cn.{table}", 1)[0][1]["after"]["id"] for table in ("_u8ba2_u5355", "_u7528_u6237")], [1, 2])

    def test_keys_are_debeziums_unless_the_offset_is_of_the_first_format(self):
        self.database.run("""CREATE TABLE keyed (tenant int NOT NULL, id int PRIMARY KEY DEFAULT 60 * 60); CREATE UNIQUE INDEX pair ON keyed (tenant, id);
                             ALTER TABLE keyed REPLICA IDENTITY USING INDEX pair; INSERT INTO keyed VALUES (7, 1)""")
        config = SCHEMAS | {"column.propagate.source.type": ".*"}
        self.stream("keyed", config=config)
        self.database.run("UPDATE keyed SET tenant = 8; DELETE FROM keyed")
        records = self.records("keyed.public.keyed", 4)
        self.assertEqual([(key["payload"], key["schema"]["fields"]) for key, _ in records], [({"id": 1}, [{"type": "int32", "optional": False, "field": "id"}])] * 4)
        self.assertIn("parameters", records[0][1]["schema"]["fields"][1]["fields"][1])
        self.wait_for_offset("keyed")
        self.stop("keyed")
        self.resume("keyed", {name: value for name, value in self.offset("keyed").items() if name != "key_format"})
        self.database.run("INSERT INTO keyed VALUES (7, 2)")
        key = self.records("keyed.public.keyed", 5)[4][0]
        self.assertEqual((key["payload"], key["schema"]["fields"][1]["default"], key["schema"]["fields"][1]["parameters"]["__debezium.source.column.type"]),
                         ({"tenant": 7, "id": 2}, 0, "INT4"))
        self.wait_for_offset("keyed")
        self.stop("keyed")
        self.resume("keyed", {"lsn": self.offset("keyed")["lsn"]})
        self.database.run("INSERT INTO keyed VALUES (7, 3)")
        self.assertIn("highwater.key.format", self.lab.wait_for_failure("keyed"))
        self.lab.delete_all()
        self.capture("keyed", config=config | {"highwater.key.format": 1})
        self.assertEqual(self.records("keyed.public.keyed", 6)[5][0]["schema"], key["schema"])

    def test_null_stays_null_unless_the_converter_is_told_to_use_defaults(self):
        self.database.run("""CREATE TABLE dated (due date DEFAULT (CURRENT_DATE + 30), n int DEFAULT (60 * 60), address inet DEFAULT '::1', who text DEFAULT CURRENT_USER,
                                                 wide bigint DEFAULT 5::bigint, today date DEFAULT CURRENT_DATE, made int DEFAULT length('a'), fixed int DEFAULT -3,
                                                 bits bit(5) DEFAULT B'00101',
                                                 twice int GENERATED ALWAYS AS (n * 2) STORED);
                             INSERT INTO dated VALUES (NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL)""")
        self.capture("dated")
        self.assertEqual(list(self.rows("dated", 1)[0][1].values()), [None] * 9)
        self.capture("filled", "public.dated", {"value.converter": "org.apache.kafka.connect.json.JsonConverter", "value.converter.schemas.enable": "false",
                                                "value.converter.replace.null.with.default": "true"})
        self.assertEqual(list(self.records("filled.public.dated", 1)[0][1]["after"].values()), [None, None, None, None, None, 0, 0, -3, "BQ=="])
        self.wait_for_log("Leaving out the generated column public.dated.twice")

    def test_skipped_operations_apply_to_the_parts_of_an_update_of_the_key(self):
        self.database.run("CREATE TABLE archived (id int PRIMARY KEY, n int); INSERT INTO archived VALUES (1, 0)")
        expected = {"d": ["r", "u", "c"], "u": ["r", "d", None, "c"], "c": ["r", "u", "d", None]}
        for skipped in expected:
            self.stream(f"skip_{skipped}", "public.archived", {"skipped.operations": skipped})
        self.database.run("UPDATE archived SET n = 1; UPDATE archived SET id = 2")
        for skipped, operations in expected.items():
            self.wait_for_offset(f"skip_{skipped}")
            self.assertEqual([event and event["op"] for _, event in self.records(f"skip_{skipped}.public.archived", len(operations))], operations)

    def test_large_values_have_debeziums_placeholders_and_follow_a_new_key_after_a_rename(self):
        self.database.run(f"""CREATE EXTENSION hstore; CREATE TABLE big (id int PRIMARY KEY, n int, pairs hstore, ids uuid[]);
                              INSERT INTO big SELECT 1, 0, hstore('a', {large(1)}), array_agg(md5(n::text)::uuid) FROM generate_series(1, 900) n""")
        self.stream("big")
        self.stop("big")
        self.database.run("UPDATE big SET n = 1; UPDATE big SET id = 2; ALTER TABLE big RENAME pairs TO map")
        self.resume("big")
        first, update, _, moved = (row for _, row in self.rows("big", 5))
        self.assertEqual((json.loads(update["pairs"]), update["ids"]), ({PLACEHOLDER: PLACEHOLDER}, ["b68a35a7-17ad-35b3-af2a-ae46edb4545a"]))
        self.assertTrue(moved == first | {"id": 2, "n": 1})

    def test_times_have_each_of_debeziums_modes(self):
        self.database.run("CREATE TABLE timed (d date, t time(3), s timestamp(3)); INSERT INTO timed VALUES ('1970-01-02', '00:00:01.5', '1970-01-01 00:00:02')")
        expected = {"isostring": ["1970-01-02Z", "00:00:01.5Z", "1970-01-01T00:00:02Z"], "microseconds": [1, 1500000, 2000000],
                    "nanoseconds": [1, 1500000000, 2000000000]}
        for mode, values in expected.items():
            self.capture(mode, "public.timed", {"time.precision.mode": mode, "snapshot.mode": "initial_only"})
            self.assertEqual(list(self.rows(mode, 1, "timed")[0][1].values()), values)

    def test_a_signal_with_keys_reads_their_rows_and_deletes_those_without_one(self):
        self.database.run("""CREATE TABLE fixed (word text, raw bytea, at timestamptz NOT NULL, PRIMARY KEY (word, raw));
                             INSERT INTO fixed VALUES ('é', '\\x00ff', now()), ('a', '', now()), ('other', '', now())""")
        self.stream("fixed", config={"snapshot.mode": "no_data", "signal.enabled.channels": "kafka", "incremental.snapshot.chunk.size": 1})
        keys = {"columns": ["raw", "word"], "values": [["\\x00ff", "é"], ["\\x", "a"], ["\\x01", "it's"]]}
        self.lab.produce("fixed-signal", [("fixed", {"type": "execute-snapshot", "data": {"data-collections": ["public.fixed"], "keys": keys}})])
        self.wait_for_log("snapshot of public.fixed is complete")
        self.assertEqual([(key["word"], event and event["op"]) for key, event in self.records("fixed.public.fixed", 4)],
                         [("it's", "d"), ("it's", None), ("a", "r"), ("é", "r")])


if __name__ == "__main__":
    unittest.main()
