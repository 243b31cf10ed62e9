"""How the PostgreSQL source reads a table again for a declared copy, what it lists as gaps otherwise, and what validation names."""

import collections
import json
import random
import threading
import unittest

from tests.connect.support.held_streams import StreamHolder
from tests.connect.support.postgres_capture import COPY, DEFAULT_MODE, EVENTS, CaptureTest
from tests.harness.connect.connect_api import JSON
from tests.harness.databases.postgres import PASSWORD, Postgres
from tests.harness.paths import BINARY
from tests.harness.servers import free_port

BEGIN, END = "__highwater.reread.begin", "__highwater.reread.end"
NO_UNKNOWN = {"include.unknown.datatypes": "false"}
EXISTING = {"publication.autocreate.mode": "disabled"}


class DefaultPostgres(Postgres):
    wal_level = "replica"


class Rereads(CaptureTest):
    binary = BINARY

    def replacements(self, name, count=1):
        """The topic's events, each with the names of its marks, once that many replacements have ended."""
        def read():
            events = [(json.loads(record["payload"]), set(record.get("headers", [])[::2]) & {BEGIN, END})
                      for record in self.lab.consume(f"{name}.public.{name}") if record["payload"]]
            return sum(END in marks for _, marks in events) >= count and events

        return self.lab.wait(f"the end of a replacement of {name}", read, interval=0.2)

    def test_a_replacement_continues_where_its_task_has_failed(self):
        self.database.run("CREATE TABLE resumed (id int PRIMARY KEY, n numeric(5)); INSERT INTO resumed VALUES (0, 0)")
        config = COPY | {"incremental.snapshot.chunk.size": 2}
        self.stream("resumed", config=config)
        self.database.run("""BEGIN; DROP TABLE resumed; CREATE TABLE resumed (id int PRIMARY KEY, n numeric(5));
                             INSERT INTO resumed VALUES (1, 1), (2, 2), (3, 'NaN'), (4, 4); COMMIT""")
        self.assertIn("does not fit", self.lab.wait_for_failure("resumed"))
        self.lab.delete_all()
        self.capture("resumed", config=config | {"errors.tolerance": "all"})
        self.assertEqual([(event["op"], (event["after"] or {}).get("id"), marks) for event, marks in self.replacements("resumed")],
                         [("r", 0, set()), ("t", None, {BEGIN}), ("r", 1, set()), ("r", 2, set()), ("r", 4, {END})])

    def test_a_table_without_a_key_is_replaced_under_load_with_each_row_once(self):
        self.database.run("""CREATE TABLE loose (id int, n int); ALTER TABLE loose REPLICA IDENTITY FULL;
                             INSERT INTO loose SELECT i / 2, 0 FROM generate_series(0, 5999) i""")
        self.stream("loose", config=COPY | {"snapshot.mode": "no_data"})
        is_done, rng = threading.Event(), random.Random(1)

        def write():
            while not is_done.is_set():
                self.database.run("".join(f"""INSERT INTO loose VALUES ({rng.randrange(3000)}, 1); UPDATE loose SET n = n + 1 WHERE id = {rng.randrange(3000)};
                                              DELETE FROM loose WHERE id = {rng.randrange(3000)}; SELECT pg_sleep(0.005);""" for _ in range(10)))

        writer = threading.Thread(target=write)
        writer.start()
        try:
            self.database.run("ALTER TABLE loose ALTER n TYPE int USING n + 100")
            self.lab.wait("the replacement", lambda: "snapshot of public.loose is complete" in self.lab.worker.output)
        finally:
            is_done.set()
            writer.join()
        self.wait_for_offset("loose")
        events, copy = self.replacements("loose"), collections.Counter()
        for event, _ in events[max(place for place, (_, marks) in enumerate(events) if BEGIN in marks) + 1:]:
            for row, change in ((event["before"], -1), (event["after"], 1)):
                if row:
                    copy[row["id"], row["n"]] += change
                    self.assertGreaterEqual(copy[row["id"], row["n"]], 0, event)
        self.assertEqual(+copy, collections.Counter((row["id"], row["n"]) for row in self.database.rows("SELECT * FROM loose")))

    def test_no_truncate_event_precedes_the_right_to_read_the_new_table(self):
        self.database.run(f"""CREATE USER reader REPLICATION PASSWORD '{PASSWORD}'; CREATE TABLE granted (id int PRIMARY KEY); INSERT INTO granted VALUES (1);
                              CREATE TABLE beside (id int PRIMARY KEY); GRANT SELECT ON granted, beside TO reader; CREATE PUBLICATION granted FOR TABLE granted, beside""")
        self.stream("granted", "public.granted,public.beside", COPY | EXISTING | {"database.user": "reader"})
        self.database.run("BEGIN; DROP TABLE granted; CREATE TABLE granted (id int PRIMARY KEY); ALTER PUBLICATION granted ADD TABLE granted; COMMIT")
        self.wait_for_gap("granted", "public.granted", "permission denied")
        self.database.run("INSERT INTO beside VALUES (7)")
        self.assertEqual(self.rows("granted", 1, "beside"), [("c", {"id": 7})])
        self.assertEqual(self.rows("granted", 1), [("r", {"id": 1})])
        self.database.run("GRANT SELECT ON granted TO reader")
        self.assertEqual([(event["op"], marks) for event, marks in self.replacements("granted")[1:]], [("t", {BEGIN}), ("t", {END})])
        self.lab.wait("the end of the gap", lambda: not self.gaps("granted"))

    def test_rows_with_a_converted_key_are_replaced(self):
        self.database.run("CREATE TABLE shifted (id int PRIMARY KEY); INSERT INTO shifted VALUES (1)")
        self.stream("shifted", config=COPY)
        self.database.run("ALTER TABLE shifted ALTER id TYPE int USING id + 10")
        self.assertEqual([event["after"] for event, _ in self.replacements("shifted")], [{"id": 1}, None, {"id": 11}])

    def test_a_table_that_gets_its_first_key_is_replaced(self):
        self.database.run("CREATE TABLE notes (w text); ALTER TABLE notes REPLICA IDENTITY FULL; INSERT INTO notes VALUES ('a')")
        self.stream("notes", config=COPY)
        self.rows("notes", 1)
        self.database.run("ALTER TABLE notes ADD id serial PRIMARY KEY")
        self.assertEqual([event["after"] for event, _ in self.replacements("notes")], [{"w": "a"}, None, {"w": "a", "id": 1}])

    def test_a_table_that_was_away_between_two_checks_is_replaced(self):
        self.database.run("CREATE TABLE away (id int PRIMARY KEY); INSERT INTO away VALUES (1), (2), (3)")
        self.stream("away", config=COPY)
        self.database.run("BEGIN; ALTER TABLE away RENAME TO hidden; DELETE FROM hidden WHERE id = 1; ALTER TABLE hidden RENAME TO away; COMMIT")
        self.assertEqual([event["after"] for event, _ in self.replacements("away")[3:]], [None, {"id": 2}, {"id": 3}])
        self.database.run("BEGIN; ALTER PUBLICATION away DROP TABLE away; DELETE FROM away WHERE id = 2; ALTER PUBLICATION away ADD TABLE away; COMMIT")
        self.assertEqual([event["after"] for event, _ in self.replacements("away", 2)[-2:]], [None, {"id": 3}])

    def test_an_added_column_that_events_lack_is_a_gap(self):
        self.database.run("CREATE TABLE wider (id int PRIMARY KEY); CREATE PUBLICATION wider FOR TABLE wider")
        self.stream("wider", config=COPY | NO_UNKNOWN | {"column.exclude.list": "public.wider.unwanted", "column.mask.with.2.chars": "public.wider.unwanted_pin"})
        self.database.run("ALTER TABLE wider ADD twice int GENERATED ALWAYS AS (id * 2) STORED, ADD words tsvector, ADD unwanted tsvector, ADD unwanted_pin int")
        self.assertRegex(self.wait_for_gap("wider", "public.wider"), "generated column public.wider.twice.*public.wider.words is left out")
        self.assertNotIn("unwanted", self.gaps("wider")["public.wider"])
        self.database.run("ALTER TABLE wider DROP twice, DROP words")
        self.lab.wait("the end of the gap", lambda: not self.gaps("wider"))

    def test_a_table_is_read_again_once_a_setting_gives_its_column_a_type(self):
        self.database.run("CREATE TABLE worded (id int PRIMARY KEY, words tsvector); INSERT INTO worded VALUES (1, 'a')")
        self.stream("worded", config=COPY | NO_UNKNOWN)
        self.wait_for_gap("worded", "public.worded", "highwater.text.types")
        self.capture("worded", config=COPY)
        self.assertEqual(self.rows("worded", 2)[:2], [("r", {"id": 1}), ("r", {"id": 1, "words": "'a'"})])

    def test_rows_that_an_open_transaction_wrote_before_their_table_was_published_arrive(self):
        self.database.run("CREATE TABLE early (id int PRIMARY KEY); CREATE PUBLICATION early")
        self.stream("early", "public.earl.", COPY | EXISTING)
        with self.database.transaction("INSERT INTO early VALUES (1)"):
            self.database.run("ALTER PUBLICATION early ADD TABLE early")
            self.lab.wait_for_trouble("early", "the end of a transaction that has written to the table")
        self.lab.wait("the row", lambda: self.rows("early", 1)[-1][1] == {"id": 1})

    def test_rows_that_are_read_after_alter_table_follow_the_older_changes_of_a_stream_that_stands_still(self):
        self.database.run("CREATE TABLE behind (id int PRIMARY KEY, n int)")
        relay = StreamHolder(self.database.port)
        self.addCleanup(relay.close)
        self.stream("behind", config=COPY | {"database.port": relay.port, "heartbeat.interval.ms": 500})
        with relay.holding():
            self.database.run("INSERT INTO behind VALUES (1, 1); ALTER TABLE behind RENAME n TO m")
            self.wait_for_log("may have changed values of public.behind")
            # These heartbeats outlast the time for which a chunk waits for the stream.
            self.records("__debezium-heartbeat.behind", len(self.lab.consume("__debezium-heartbeat.behind")) + 4)
        self.assertEqual(self.rows("behind", 2), [("c", {"id": 1, "n": 1}), ("r", {"id": 1, "m": 1})])

    def test_a_table_that_is_renamed_into_the_filters_is_read(self):
        self.database.run("CREATE SCHEMA staged; CREATE PUBLICATION staged FOR TABLES IN SCHEMA staged")
        self.stream("staged", "staged.final", COPY | EXISTING)
        self.database.run("BEGIN; CREATE TABLE staged.draft (id int PRIMARY KEY); INSERT INTO staged.draft VALUES (1); ALTER TABLE staged.draft RENAME TO final; COMMIT")
        self.assertEqual(self.records("staged.staged.final", 1)[0][1]["after"], {"id": 1})

    def test_a_table_that_only_a_schema_matches_is_a_gap_until_it_can_be_published(self):
        self.database.run("CREATE SCHEMA app; CREATE TABLE app.t (id int PRIMARY KEY); INSERT INTO app.t VALUES (1)")
        self.stream("app", config=COPY | {"table.include.list": None, "schema.include.list": "app"})
        self.database.run("CREATE TABLE app.saved AS SELECT * FROM app.t")
        self.wait_for_gap("app", "app.saved", "give it a primary key or REPLICA IDENTITY FULL")
        self.assertRegex(self.lab.worker.get("/metrics").text, r'highwater_connect_table_gap\{[^}]*connector="app",task="0",table="app.saved"\} 1')
        self.stop("app")
        self.resume("app")
        self.wait_for_gap("app", "app.saved")
        self.database.run("UPDATE app.saved SET id = 2; ALTER TABLE app.saved REPLICA IDENTITY FULL")
        self.assertEqual([event["after"] for _, event in self.records("app.app.saved", 2)], [None, {"id": 2}])
        self.lab.wait("the end of the gap", lambda: not self.gaps("app"))

    def test_without_a_declared_copy_gaps_are_listed_and_outlast_a_restart(self):
        self.database.run("".join(f"CREATE TABLE lax{n} (id int PRIMARY KEY, n numeric(5)); INSERT INTO lax{n} VALUES (1, 1);" for n in range(5)))
        self.stream("lax", "public.lax.")
        self.database.run("""DROP TABLE lax0; TRUNCATE lax1; ALTER TABLE lax2 RENAME n TO m; INSERT INTO lax3 VALUES (2, 'NaN');
                             CREATE UNLOGGED TABLE lax5 AS SELECT 1 AS id""")
        expected = {"public.lax0": "dropped", "public.lax1": "truncated", "public.lax2": "ALTER TABLE", "public.lax3": "has null", "public.lax5": "unlogged"}
        for _ in range(2):
            for table, words in expected.items():
                self.wait_for_gap("lax", table, words)
            self.assertEqual(set(self.gaps("lax")), set(expected))
            self.stop("lax")
            self.resume("lax")
        self.assertEqual(self.rows("lax", 2, "lax3")[1], ("c", {"id": 2, "n": None}))

    def test_a_table_is_replaced_when_its_publication_has_deletes_again(self):
        self.database.run("CREATE TABLE kept (id int PRIMARY KEY); INSERT INTO kept VALUES (1), (2)")
        self.stream("kept", config=COPY)
        self.database.run("ALTER PUBLICATION kept SET (publish = 'insert, update, truncate'); DELETE FROM kept WHERE id = 1")
        self.wait_for_gap("kept", "public.kept", "leaves out deletes")
        self.stop("kept")
        self.resume("kept")
        self.wait_for_gap("kept", "public.kept")
        self.database.run("ALTER PUBLICATION kept SET (publish = 'insert, update, delete, truncate')")
        self.assertEqual([event["after"] for event, _ in self.replacements("kept")[2:]], [None, {"id": 2}])

    def test_validation_names_all_obstacles_and_refuses_only_a_copy(self):
        self.database.run(f"""CREATE SCHEMA v; CREATE USER plain PASSWORD '{PASSWORD}'; GRANT USAGE ON SCHEMA v TO plain;
                              CREATE TABLE v.hidden (id int PRIMARY KEY); CREATE TABLE v.secured (id int PRIMARY KEY); CREATE TABLE v.loose (words tsvector);
                              CREATE TABLE v.outside AS SELECT 1 AS id; ALTER TABLE v.secured ENABLE ROW LEVEL SECURITY;
                              GRANT SELECT ON v.secured, v.loose, v.outside TO plain;
                              CREATE PUBLICATION v FOR TABLE v.hidden, v.secured, v.loose WITH (publish = 'insert, update')""")
        config = self.database.source("v", "v.hidden,v.secured,v.loose,v.outside") | EXISTING | {"database.user": "plain"}
        obstacles = ["cannot use replication", "leaves out deletes", "may not read v.hidden", "rows of v.secured", "v.outside is not in the publication"]
        refusal = self.lab.worker.put("/connectors/v/config", config | COPY)
        warnings = self.lab.worker.put(f"/connector-plugins/{config['connector.class']}/config/validate", config | EVENTS | {"name": "v"})
        self.assertEqual((refusal.status, warnings.json()["error_count"]), (400, 0))
        for words in obstacles:
            self.assertIn(words, refusal.text)
            self.assertIn(words, self.lab.errors(config | COPY)["highwater.copy"])
        for words in (*obstacles, "refuses updates and deletes of v.loose", "v.loose.words is left out"):
            self.assertIn(words, warnings.text)

    def test_a_source_without_optional_settings_is_a_copy(self):
        self.database.run("""CREATE TABLE usual (id int PRIMARY KEY, n int DEFAULT 7, span interval, words tsvector, gone int);
                             INSERT INTO usual VALUES (1, 1, NULL, NULL, 1)""")
        self.stream("usual", config=DEFAULT_MODE | {"publication.autocreate.mode": None})
        self.stream("changes", "public.usual", DEFAULT_MODE | {"snapshot.mode": "no_data"})
        self.assertEqual([self.lab.worker.get(f"/connectors/{name}/status").json()["capture"] for name in ("usual", "changes")],
                         [{"mode": "copy"}, {"mode": "events", "reason": "snapshot.mode=no_data leaves out the existing rows"}])
        self.database.run("TRUNCATE usual; INSERT INTO usual VALUES (2, NULL, '1 mon', 'a', 2)")
        row = {"id": 2, "n": None, "span": "P0Y1M0DT0H0M0S", "words": "'a'"}
        self.assertEqual(self.rows("usual", 3)[1:3], [("t", None), ("c", row | {"gone": 2})])
        self.database.run("ALTER TABLE usual DROP gone")
        self.lab.wait("the row without the column", lambda: self.rows("usual", 4)[-1] == ("r", row))
        self.assertEqual(self.gaps("usual"), {})
        self.wait_for_gap("changes", "public.usual", "was truncated")

    def test_a_copy_needs_a_key_that_identifies_its_rows(self):
        self.database.run("""CREATE TABLE chosen (id int PRIMARY KEY, customer int, code int NOT NULL UNIQUE);
                             INSERT INTO chosen VALUES (1, 1, 1), (2, 1, 2)""")
        config = self.database.source("chosen", "public.chosen")
        for column, words in ("customer", "No unique index"), ("code", "REPLICA IDENTITY FULL"):
            key = {"message.key.columns": f"public.chosen:{column}"}
            self.assertIn(words, self.lab.errors(config | COPY | key)["highwater.copy"])
            self.assertEqual(self.lab.errors(config | key), {})
        self.database.run("ALTER TABLE chosen REPLICA IDENTITY FULL")
        self.stream("chosen", config=COPY | key)
        self.database.run("ALTER TABLE chosen REPLICA IDENTITY DEFAULT; DELETE FROM chosen WHERE id = 1")
        self.assertEqual(self.rows("chosen", 4)[2:4], [("t", None), ("r", {"id": 2, "customer": 1, "code": 2})])

    def test_a_sink_stops_if_its_rows_have_a_key_that_the_source_shares(self):
        self.database.run("""CREATE TABLE ordered (id int PRIMARY KEY, customer int NOT NULL); ALTER TABLE ordered REPLICA IDENTITY FULL;
                             INSERT INTO ordered VALUES (1, 1), (2, 1)""")
        schemas = {f"{part}.converter": JSON for part in ("key", "value")}
        self.stream("ordered", config=DEFAULT_MODE | schemas | {"message.key.columns": "public.ordered:customer"})
        schemas["topics"] = "ordered.public.ordered"
        self.lab.create("by-key", self.database.change_event_sink("by_key") | schemas)
        self.assertRegex(self.lab.wait_for_failure("by-key"), "No unique index of public.ordered.*add ordered.public.ordered to the sink's")
        self.stop("by-key")
        self.lab.create("by-id", self.database.change_event_sink("by_id") | schemas | {"primary.key.mode": "record_value", "primary.key.fields": "id"})
        self.lab.wait("both rows", lambda: len(self.database.rows("TABLE by_id")) == 2)
        self.stop("by-id")
        # Only a repair tells whether the shared key has cost the copy a row.
        self.database.run("DELETE FROM ordered WHERE id = 2; CREATE UNIQUE INDEX ON ordered (customer)")
        self.wait_for_gap("ordered", "public.ordered", "did not identify its rows")
        self.lab.wait("the end of the key's gap", lambda: "key_gaps" not in self.offset("ordered"))
        self.resume("by-key")
        self.assertIn("--repair", self.lab.wait_for_failure("by-key"))

    def test_the_default_wal_level_is_named_with_its_remedy(self):
        with DefaultPostgres() as server:
            refusal = self.lab.errors(server.source("wal", "public.wal") | COPY)["highwater.copy"]
            self.capture("wal", server=server)
            for text in (refusal, self.lab.wait_for_failure("wal")):
                self.assertRegex(text, "has wal_level=replica.*ALTER SYSTEM SET wal_level = logical")
            self.assertIn("set highwater.copy=false", refusal)

    def validation(self, name, config):
        return self.lab.worker.put(f"/connector-plugins/{config['connector.class']}/config/validate", config | {"name": name}).text

    def test_validation_names_the_setting_of_a_failed_login_or_a_missing_table(self):
        self.database.run("CREATE TABLE named (id int PRIMARY KEY) PARTITION BY HASH (id)")
        config = self.database.source("named", "public.named")
        self.assertNotIn("table.include.list", self.lab.warnings(config))
        for key, value in ("database.password", "mistyped"), ("database.user", "nobody"), ("database.dbname", "absent"):
            self.assertIn(key, self.lab.warnings(config | {key: value}))
        self.assertIn("database.port may be wrong", self.lab.warnings(config | {"database.port": free_port()})["database.hostname"])
        self.assertRegex(self.lab.warnings(config | {"table.include.list": "public.named,public.nmaed"})["table.include.list"], ": public.nmaed$")
        self.assertIn("write SCHEMA.named", self.lab.errors(config | {"table.include.list": "named"})["table.include.list"])
        self.assertEqual(self.lab.worker.put("/connectors/named/config", config | {"table.include.list": "named"}).status, 400)

    def test_a_second_connector_on_one_slot_is_warned_and_refused(self):
        self.database.run("CREATE TABLE sharing (id int PRIMARY KEY)")
        self.stream("sharing")
        config, warning = self.database.source("sharing", "public.sharing"), "Another connector has the same slot.name"
        self.assertIn(warning, self.validation("second", config))
        self.assertNotIn(warning, self.validation("sharing", config))
        self.assertNotIn(warning, self.validation("second", config | {"slot.name": "second"}))
        self.lab.create("second", config)
        self.assertIn("give this one its own slot.name", self.lab.wait_for_failure("second"))

    def test_a_filter_that_cannot_change_the_publication_is_warned(self):
        self.database.run("CREATE TABLE whole (id int PRIMARY KEY); CREATE PUBLICATION whole FOR ALL TABLES")
        self.addCleanup(self.database.run, "DROP PUBLICATION whole")
        config, warning = self.database.source("whole", "public.whole"), "already exists FOR ALL TABLES"
        self.assertIn(warning, self.validation("whole", config | {"publication.autocreate.mode": "filtered"}))
        self.assertNotIn(warning, self.validation("whole", config | EXISTING))

    def test_validation_names_a_user_who_may_not_create_the_publication(self):
        self.database.run(f"CREATE USER owning REPLICATION PASSWORD '{PASSWORD}'; CREATE TABLE owned (id int PRIMARY KEY); ALTER TABLE owned OWNER TO owning")
        config = self.database.source("owned", "public.owned") | {"database.user": "owning"} | COPY
        self.assertIn("may not create the publication", self.lab.errors(config)["highwater.copy"])
        self.database.run("GRANT CREATE ON DATABASE postgres TO owning")
        self.assertEqual(self.lab.errors(config), {})

    def test_validation_warns_of_a_transform_that_would_lose_truncate_events(self):
        self.database.run("CREATE TABLE packed (id int PRIMARY KEY)")
        config = self.database.source("packed", "public.packed") | {
            "name": "packed", "transforms": "flat", "transforms.flat.type": "io.debezium.transforms.ExtractNewRecordState"}
        path = f"/connector-plugins/{config['connector.class']}/config/validate"
        self.assertNotIn("needs truncate events", self.lab.worker.put(path, config).text)
        self.lab.wait("the warning", lambda: "transform flat drops" in self.lab.worker.put(path, config | COPY).text)

    def start_with_signals(self, name, config):
        """Returns a function that sends signals for the table in one transaction."""
        self.database.run(f"""CREATE TABLE {name} (id int PRIMARY KEY); INSERT INTO {name} VALUES (1);
                              CREATE TABLE {name}_signals (id serial PRIMARY KEY, type text, data text)""")
        self.capture(name, config=config | {"signal.data.collection": f"public.{name}_signals"})
        self.rows(name, 1)
        data = json.dumps({"data-collections": [f"public.{name}"]})
        return lambda *types: self.database.run(f"INSERT INTO {name}_signals (type, data) VALUES " + ", ".join(f"('{one}', '{data}')" for one in types))

    def test_a_signal_that_stops_a_required_read_leaves_a_gap(self):
        send = self.start_with_signals("halted", COPY)
        send("execute-snapshot", "pause-snapshot")
        self.wait_for_offset("halted")
        self.database.run("ALTER TABLE halted ADD n int DEFAULT 7")
        self.wait_for_log("public.halted has rows that were not sent to Kafka")
        send("stop-snapshot")
        self.wait_for_offset("halted")
        self.assertIn("a signal has stopped", self.gaps("halted").get("public.halted", ""))
        send("execute-snapshot")
        self.assertEqual(self.rows("halted", 2)[1], ("r", {"id": 1, "n": 7}))
        self.lab.wait("the end of the gap", lambda: not self.gaps("halted"))

    def test_a_signal_right_after_alter_table_closes_its_gap(self):
        send = self.start_with_signals("prompt", {"status.update.interval.ms": None})
        self.database.run("ALTER TABLE prompt ADD n int DEFAULT 7")
        send("execute-snapshot")
        self.wait_for_log("ALTER TABLE may have changed values of public.prompt")
        self.wait_for_log("The incremental snapshot of public.prompt is complete")
        self.lab.wait("the end of the gap", lambda: not self.gaps("prompt"))

    def test_null_in_a_column_of_a_domain_stays_null(self):
        self.database.run("""CREATE DOMAIN five AS int DEFAULT 5; CREATE TABLE typed (id int PRIMARY KEY, plain five, own five DEFAULT 6);
                             INSERT INTO typed VALUES (1, NULL, NULL)""")
        self.capture("typed")
        self.assertEqual(self.rows("typed", 1), [("r", {"id": 1, "plain": None, "own": None})])


if __name__ == "__main__":
    unittest.main()
